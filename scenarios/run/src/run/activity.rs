//! Counts what a run has exercised beside its faults, for the account of a sweep or a test.

use super::Run;
use super::outage::{self, Outage};
use crate::operation::{Operation, Reply};
use crate::system::Runnable;
use crate::system::hooks::HostHooks;
use crate::workloads::client::Client;
use simulator::{Duration, NodeId};
use squall_base::names::{CATCH_UP, PROGRESS};
use squall_scenario::scenario::Scenario;
use std::borrow::Cow;

pub use crate::activity::*;

impl<S: Runnable> Run<'_, S> {
    /// Returns the longest outage so far, or `None` if no client has tried to write.
    pub(super) fn find_longest_outage(&self) -> Option<Outage> {
        let pause_max = Duration(self.scenario.workload.timeout_ns);
        let clients: Vec<&Client> = self.list_clients().collect();
        outage::find_longest(&clients, pause_max, self.world.now())
    }

    /// Counts what the run has exercised so far.
    pub(super) fn count_activity(&self) -> Activity {
        let mut operations = Operations::default();
        // `workload.mix` does not apply to a system that draws its own operations, or has no clients.
        if self.own_workload.is_none() && self.system.description().shape.has_clients() {
            operations.plan(self.scenario);
        }
        for client in self.list_clients() {
            operations.count(client);
        }
        let mut counts = Activity::default();
        operations.add_to(&mut counts);
        if let Some(watch) = &self.progress {
            Counter::Demanded.add(&mut counts, PROGRESS, 1);
            Counter::Tested.add(&mut counts, PROGRESS, watch.was_tested().into());
        }
        if let Some(watch) = &self.catch_up {
            Counter::Demanded.add(&mut counts, CATCH_UP, 1);
            Counter::Tested.add(&mut counts, CATCH_UP, watch.was_tested.into());
        }
        for node in &self.healed {
            Counter::Healed.add(&mut counts, &node.to_string(), 1);
        }
        for node in self.world.nodes() {
            if self
                .world
                .process(node)
                .is_some_and(|process| self.system.host_hooks().is_mid_script(process))
            {
                Counter::MidScript.add(&mut counts, &node.to_string(), 1);
            }
        }
        let config = self.world.node_config(NodeId(0));
        self.system
            .host_hooks()
            .count_activity(config, self.world.exposure(), &mut counts);
        counts
    }
}

/// The operations of one run, by kind.
#[derive(Default)]
struct Operations(Vec<Kind>);

struct Kind {
    name: Cow<'static, str>,
    tried: u64,
    succeeded: u64,
    mismatched: u64,
}

impl Operations {
    fn find_or_add(&mut self, name: Cow<'static, str>) -> &mut Kind {
        let known = self.0.iter().position(|kind| kind.name == name);
        let index = known.unwrap_or(self.0.len());
        if known.is_none() {
            self.0.push(Kind {
                name,
                tried: 0,
                succeeded: 0,
                mismatched: 0,
            });
        }
        &mut self.0[index]
    }

    /// Adds the kinds of `workload.mix`. Other models have no mix, and their kinds are known once they are drawn.
    fn plan(&mut self, scenario: &Scenario) {
        let mix = scenario.workload.mix;
        for (name, weight) in [
            ("read", mix.read),
            ("write", mix.write),
            ("cas", mix.cas),
            ("append", mix.append),
        ] {
            if weight > 0 && scenario.workload.model.stores_strings() {
                self.find_or_add(name.into());
            }
        }
    }

    /// Counts a client's operations by kind and result. One that is still in flight counts as tried.
    fn count(&mut self, client: &Client) {
        for record in client.recorded() {
            let kind = self.find_or_add(client.name_kind(&record.operation));
            kind.tried += 1;
            let changes_nothing = matches!(&record.operation, Operation::Cas { from, to, .. } if from == to);
            match record.returned {
                Some((_, Reply::Swapped { swapped })) if !swapped || changes_nothing => kind.mismatched += 1,
                Some(_) if !record.is_refused() => kind.succeeded += 1,
                // It was refused or never answered, and so counts only as tried.
                _ => {}
            }
        }
        if let Some(operation) = client.waits_for() {
            self.find_or_add(client.name_kind(operation)).tried += 1;
        }
    }

    fn add_to(&self, counts: &mut Activity) {
        for kind in &self.0 {
            Counter::Planned.add(counts, &kind.name, 1);
            Counter::Tried.add(counts, &kind.name, kind.tried);
            Counter::Succeeded.add(counts, &kind.name, kind.succeeded);
            if kind.mismatched > 0 {
                Counter::Mismatched.add(counts, &kind.name, kind.mismatched);
            }
        }
    }
}
