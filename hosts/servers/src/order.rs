//! How far the first start of a cluster has come, for the processes and tests that have `after`.
//!
//! Machines cannot wake each other, so one that waits looks here again [after a while](LOOK_EVERY). That works alike in
//! the world of a boot and in a run that starts under faults.

use crate::file::{File, Process, Step, Test};
use simulator::{Duration, NodeId};
use squall_linux::JobId;
use std::collections::BTreeSet;

pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(20);

#[derive(Clone, Default)]
pub(crate) struct Order {
    /// The processes that have ever been started, and those that are ready now.
    started: BTreeSet<(NodeId, JobId)>,
    ready: BTreeSet<(NodeId, JobId)>,
    /// The places of the tests that are over. A failure ends the run, unless it is known.
    ended: BTreeSet<usize>,
    /// Whether the boot has stopped waiting for processes.
    pub has_all_come_up: bool,
    /// Whether the first failure of the boot was that of a test.
    pub has_test_failed: bool,
}

impl Order {
    /// Returns whether a process may start. Only its very first start waits for anything.
    pub(crate) fn may_start(&self, file: &File, node: NodeId, job: JobId) -> bool {
        let after = &file.processes[usize::from(job)].after;
        self.started.contains(&(node, job)) || after.iter().all(|step| self.is_done(file, *step))
    }

    /// Returns whether a test of `setup` may start. With `are_all_ready`, it waits for no process any more.
    pub(crate) fn may_start_test(&self, file: &File, test: &Test, are_all_ready: bool) -> bool {
        let is_done = |step: &Step| are_all_ready && matches!(step, Step::Process(_)) || self.is_done(file, *step);
        (are_all_ready || test.has_own_order) && test.after.iter().all(is_done)
    }

    pub(crate) fn is_done(&self, file: &File, step: Step) -> bool {
        match step {
            Step::Process(place) => {
                let nodes = &file.processes[place].nodes;
                nodes.iter().all(|node| self.ready.contains(&(*node, place as JobId)))
            }
            Step::Test(place) => self.ended.contains(&place),
        }
    }

    /// Returns each process that is not ready now, with its node and its job.
    pub(crate) fn list_unready<'f>(&self, file: &'f File) -> Vec<(NodeId, JobId, &'f Process)> {
        let mut unready = Vec::new();
        for (job, process) in (0..).zip(&file.processes) {
            let nodes = process.nodes.iter().filter(|node| !self.ready.contains(&(**node, job)));
            unready.extend(nodes.map(|node| (*node, job, process)));
        }
        unready
    }

    /// Returns a number that grows with the first start of each process, and with the end of each test.
    pub(crate) fn count_steps(&self) -> usize {
        self.started.len() + self.ended.len()
    }

    pub(crate) fn note_start(&mut self, node: NodeId, job: JobId) {
        self.started.insert((node, job));
    }

    pub(crate) fn note_readiness(&mut self, node: NodeId, job: JobId, is_ready: bool) {
        if is_ready {
            self.ready.insert((node, job));
        } else {
            self.ready.remove(&(node, job));
        }
    }

    pub(crate) fn note_crash(&mut self, node: NodeId) {
        self.ready.retain(|(other, _)| *other != node);
    }

    pub(crate) fn note_end_of_test(&mut self, place: usize) {
        self.ended.insert(place);
    }
}
