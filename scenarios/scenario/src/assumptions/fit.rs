//! Fits a generic scenario to the shape of one system, by taking out what the system does not have or claim.

use crate::assumptions::shape::SystemShape;
use crate::ineffective::idle;
use crate::spec::fault::FaultKind;
use crate::spec::known::KnownNames;
use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::PermanentLoss;
use crate::text::derived::reread;
use crate::text::parse::parse;
use simulator::DiskModel;

impl SystemShape {
    /// Returns the text of a built-in scenario for a system of this shape, or `None` if none of its faults is left.
    /// A scenario that is not generic, or that fits already, keeps its text.
    #[doc(hidden)]
    pub fn fit(&self, name: &str, text: &'static str, known: &KnownNames) -> Option<&'static str> {
        // Reading every scenario takes a noticeable time in an unoptimised build, and most need no change.
        if *self == Self::default() || !text.contains("generic") {
            return Some(text);
        }
        // An invalid scenario is reported with its place when it is loaded.
        let Some(given) = parse(name, text, &[], known)
            .ok()
            .filter(|given| given.expect.is_generic)
        else {
            return Some(text);
        };
        let mut fitted = given.clone();
        self.fit_sizes(&mut fitted);
        if self.is_diskless() {
            // Every cluster has n0, and in many it leads first.
            self.limit_restarts(&mut fitted, 0, 0);
            remove_disk_faults(&mut fitted);
        }
        if self.needs_peers() {
            fitted.recovery.lasting = PermanentLoss::None;
        }
        if !self.has_clients() {
            fitted
                .faults
                .retain(|fault| !matches!(fault.kind, FaultKind::CutClients { .. }));
        }
        if let Some(timeout) = self.own_timeout_ns {
            slow_down_clients(&mut fitted, timeout);
        }
        if fitted == given {
            return Some(text);
        }
        // They may name what has just been taken out.
        fitted.expect.fired = None;
        fitted.expect.reach.clear();
        remove_unfit_faults(&mut fitted);
        if fitted.faults.is_empty() && !given.faults.is_empty() {
            return None;
        }
        Some(fitted.to_toml().leak())
    }

    fn fit_sizes(&self, scenario: &mut Scenario) {
        let cluster = &mut scenario.cluster;
        let mut sizes = cluster.nodes.options().to_vec();
        sizes.retain(|size| self.supports(*size));
        let nearest = self.nearest_size(cluster.nodes.largest());
        cluster.nodes = Choice::among(sizes).unwrap_or(Choice::one(nearest));

        // A spare is a node too, and a system that cannot change its members takes it for one of them.
        let spares = cluster.spares.largest();
        if !cluster
            .nodes
            .options()
            .iter()
            .all(|nodes| self.supports(nodes + spares))
        {
            cluster.spares = Choice::one(0);
        }
        if let Some(operator) = &mut scenario.operator {
            operator.min_voters = operator.min_voters.min(cluster.nodes.smallest());
        }
    }
}

/// Gives a system with a long election timeout as many requests for each timeout as the scenario was written for. With
/// more, a run would spend most of its work on a cluster in which nothing changes.
fn slow_down_clients(scenario: &mut Scenario, timeout_ns: u64) {
    // The fault phase stays as long as it is, and must still have enough requests.
    const FACTOR_MAX: u64 = 8;
    // A swarm paces its own clients, and where nothing goes wrong there is nothing to test but busy ones.
    if scenario.swarm.is_some() || scenario.name == "calm" || scenario.expect.is_steady {
        return;
    }
    let factor = (timeout_ns / scenario.cluster.election.max_ns).clamp(1, FACTOR_MAX);
    scenario.workload.think.min_ns *= factor;
    scenario.workload.think.max_ns *= factor;
}

/// Removes the settings that matter only to a system that recovers from its disks.
fn remove_disk_faults(scenario: &mut Scenario) {
    scenario.disk.error_ppm = 0;
    scenario.disk.torn_ppm = 0;
    scenario.disk.reorder_ppm = 0;
    scenario.disk.model = DiskModel::default();
}

/// Removes the faults that name a node which the cluster no longer has, or that can have no effect at its size.
fn remove_unfit_faults(scenario: &mut Scenario) {
    let whole = scenario.clone();
    if reread(&whole.name, &whole, &[]).is_err() {
        scenario.faults.retain(|fault| {
            let mut alone = whole.clone();
            alone.faults = vec![*fault];
            reread(&alone.name, &alone, &[]).is_ok()
        });
    }
    let ineffective = idle(scenario);
    scenario.retain_faults(|index, _| ineffective.iter().all(|one| one.subject != format!("fault.{index}")));
}
