//! Names places in a run, and its processes, so that each replay finds them again.
//!
//! The survey and the debugger must count alike: a tick for each stretch, fault and end of any process, for each crash
//! of a node, and for the end of the run.

use crate::machine::Machine;
use squall_linux::{Debuggee, DebuggeeId};
use std::collections::BTreeMap;

/// Something that a run has shown its visitor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tick {
    /// The number of the latest boundary, from 1. It is 0 in the boot, which a replay from a snapshot leaves out.
    pub boundary: u64,
    /// It is 0 for that boundary itself.
    pub index: u64,
}

impl Tick {
    pub(super) fn is_in_boot(self) -> bool {
        self.boundary == 0
    }
}

/// One program in one process, among all of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Life {
    pub id: DebuggeeId,
    /// How often its machine had crashed before.
    crashes: u32,
}

#[derive(Default)]
pub(super) struct Ticks {
    pub now: Tick,
    /// By the numbers of the machines.
    crashes: BTreeMap<u16, u32>,
}

impl Ticks {
    pub(super) fn pass_boundary(&mut self) {
        self.now = Tick {
            boundary: self.now.boundary + 1,
            index: 0,
        };
    }

    pub(super) fn advance(&mut self) {
        self.now.index += 1;
    }

    /// Call it when the node's processes have been looked at for the last time.
    pub(super) fn count_crash(&mut self, machine: &Machine) {
        let node = machine.me.node().expect("only a node crashes");
        *self.crashes.entry(node.0).or_default() += 1;
    }

    pub(super) fn identify(&self, process: Debuggee<'_>) -> Life {
        let id = process.id();
        let crashes = self.crashes.get(&id.machine).copied().unwrap_or_default();
        Life { id, crashes }
    }
}
