//! Counts what a run has exercised beside its faults, for the account of a sweep or a test.
//!
//! Users can write a run's report and a sweep's tally as literals, so neither can grow. The counts travel in the
//! [`Exposure`] that both have, under names such as `tried/cas`, and journals store them under those names.

use super::{Run, outage};
use crate::operation::{Operation, Reply};
use crate::system::Runnable;
use crate::system::hooks::HostHooks;
use crate::workloads::client::Client;
use simulator::{Duration, Exposure, NodeId};
use squall_base::names::{CATCH_UP, PROGRESS};
use squall_scenario::scenario::Scenario;
use std::borrow::Cow;

/// Ends the subject of each [`Counter::Excused`] for which a known failure is the excuse.
pub const KNOWN_OUTAGE: &str = "failed while a known failure kept a server down";

/// A family of counts, with one for each subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Counter {
    /// The runs whose workload had a kind of operation, whether or not they drew it.
    Planned,
    /// The operations of a kind that clients began.
    Tried,
    /// Those of them that got a result, except the ones that count as `Mismatched`.
    Succeeded,
    /// Those of `Tried` that are starts of a test program, under the same kind.
    TestStarted,
    /// The compare-and-sets that changed nothing. They are answered, but say nothing of the swap.
    Mismatched,
    /// The runs that ended while a node was in the middle of its script: test code that holds the run's only checks.
    MidScript,
    /// The runs with a number of nodes.
    Size,
    /// The runs that failed, by their number of nodes and their signature, as in `3/linearizable/kv`.
    Failed,
    /// The runs that had to meet a demand of `[expect]`, such as `progress`.
    Demanded,
    /// Those of them that have put it to the test.
    Tested,
    /// The runs in which `time.heal_majority` has healed a node.
    Healed,
    /// The runs in which the code under test has declared an assertion that is meant to be reached.
    Declared,
    /// Those of them that have reached it.
    Reached,
    /// The faults of a kind that a host injects itself, such as [`PARTIAL_IO_FAULT`].
    Injected,
    /// The runs that have met a failure of `expect.known`, by its signature.
    Known,
    /// How often a host has started a process again that had ended by itself.
    Restarted,
    /// How often a host has seen something bad and let the run go on, by a phrase such as `db exited after …`.
    Excused,
    /// The runs in which something was meant to happen that a pass rests on, by a [`Basis`] and a name.
    Awaited,
    /// Those of them in which it has.
    Happened,
}

/// Something that a pass of real servers rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Basis {
    /// A client or a test, such as `the test load`, has reached a server.
    Contact,
    /// The same for a test that runs during the faults, and so is there for nothing else.
    Load,
    /// Such a test was still running when the first fault struck. Runs without a fault do not count.
    Overlap,
    /// Such a test has also heard from a server, or tried to, after the first fault.
    Strain,
    /// A test has had a result of its own, and has not only failed while a known failure kept a server down.
    Verdict,
    /// A pattern of a role, such as `leader` of a process, has matched a line.
    Role,
    /// The pattern of a situation has matched a line.
    Situation,
    /// The function of a situation has been called.
    Call,
    /// A file that a process has loaded has the function of a situation. If so, the name is the place of that situation
    /// in the system file. Otherwise it is a whole warning, which begins with that place and a colon.
    Function,
    /// In a run without faults, most operations of a kind have succeeded.
    Service,
    /// In a run that draws holds, a thread has been held.
    Hold,
    /// Such a run has found no generated code in a process. Only the processes that have some are counted.
    PlainCode,
    /// A thread has left its loop without calls before the end of the run. Only those that have not are counted.
    LoopEnd,
    /// A run has needed no real timer to find a spin loop. Only those that have are counted, by each word of their
    /// `system.loops`.
    KnownLoop,
}

impl Basis {
    fn prefix(self) -> &'static str {
        match self {
            Self::Contact => "contact/",
            Self::Load => "load/",
            Self::Overlap => "overlap/",
            Self::Strain => "strain/",
            Self::Verdict => "verdict/",
            Self::Role => "role/",
            Self::Situation => "situation/",
            Self::Call => "call/",
            Self::Function => "function/",
            Self::Service => "service/",
            Self::Hold => "hold/",
            Self::LoopEnd => "loop-end/",
            Self::KnownLoop => "known-loop/",
            Self::PlainCode => "plain-code/",
        }
    }

    /// Counts a run in which this was awaited of `name`.
    pub fn count(self, counts: &mut Exposure, name: &str, has_happened: bool) {
        let subject = [self.prefix(), name].concat();
        Counter::Awaited.add(counts, &subject, 1);
        Counter::Happened.add(counts, &subject, has_happened.into());
    }

    /// Returns each name, with the runs in which this has happened and those in which it was awaited.
    pub fn list(self, counts: &Exposure) -> Vec<(&str, u64, u64)> {
        let mut all = Vec::new();
        for (subject, awaited) in Counter::Awaited.list(counts) {
            if let Some(name) = subject.strip_prefix(self.prefix()) {
                all.push((name, Counter::Happened.get(counts, subject), awaited));
            }
        }
        all
    }
}

/// Counts that one run has met a known failure, however often it does.
pub fn count_known(counts: &mut Exposure, signature: &str) {
    if Counter::Known.get(counts, signature) == 0 {
        Counter::Known.add(counts, signature, 1);
    }
}

/// A read or a write that has handled only a part of its bytes.
pub const PARTIAL_IO_FAULT: &str = "partial-io";

impl Counter {
    fn prefix(self) -> &'static str {
        match self {
            Self::Planned => "planned/",
            Self::Tried => "tried/",
            Self::Succeeded => "succeeded/",
            Self::TestStarted => "test-started/",
            Self::Mismatched => "mismatched/",
            Self::MidScript => "mid-script/",
            Self::Size => "size/",
            Self::Failed => "failed/",
            Self::Demanded => "demanded/",
            Self::Tested => "tested/",
            Self::Healed => "healed/",
            Self::Declared => "declared/",
            Self::Reached => "reached/",
            Self::Injected => "injected/",
            Self::Known => "known/",
            Self::Restarted => "restarted/",
            Self::Excused => "excused/",
            Self::Awaited => "awaited/",
            Self::Happened => "happened/",
        }
    }

    /// Adds to the count of `subject`.
    pub fn add(self, counts: &mut Exposure, subject: &str, more: u64) {
        counts.add_named(&[self.prefix(), subject].concat(), more);
    }

    /// Returns the count of `subject`.
    pub fn get(self, counts: &Exposure, subject: &str) -> u64 {
        counts.count_named(&[self.prefix(), subject].concat())
    }

    /// Returns each subject with its count, in alphabetical order.
    pub fn list(self, counts: &Exposure) -> impl Iterator<Item = (&str, u64)> {
        let all = counts.named().iter();
        all.filter_map(move |(name, count)| Some((name.strip_prefix(self.prefix())?, *count)))
    }
}

impl<S: Runnable> Run<'_, S> {
    /// Returns the run's faults together with its other counts.
    pub(super) fn count_activity(&self) -> Exposure {
        let mut operations = Operations::default();
        // `workload.mix` does not apply to a system that draws its own operations, or has no clients.
        if self.own_workload.is_none() && self.system.description().shape.has_clients() {
            operations.plan(self.scenario);
        }
        let mut clients = Vec::new();
        for client in self.world.clients().filter_map(|id| self.world.client(id).client()) {
            operations.count(client);
            clients.push(client);
        }
        let mut counts = self.world.exposure().clone();
        operations.add_to(&mut counts);
        let pause_max = Duration(self.scenario.workload.timeout_ns);
        if let Some(longest) = outage::find_longest(&clients, pause_max, self.world.now()) {
            longest.write(&mut counts);
        }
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
        self.system.host_hooks().count_activity(config, &mut counts);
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

    fn add_to(&self, counts: &mut Exposure) {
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
