//! Crashes at a disk operation. An armed crash counts a node's writes, discards, and the starts and completions of its
//! syncs, and fires at one of them.
//!
//! A process always handles an event to its end, so a crash that fires voids the remaining effects of that event. The
//! world then kills the process before anything else happens. A harness gets the same reports as if the node had
//! crashed just after the event.

use super::Kernel;
use crate::exposure::FaultClass;
use crate::id::NodeId;
use crate::process::Payload;
use crate::random::Ratio;
use crate::time::Duration;

/// A crash that waits for a disk operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ArmedCrash {
    /// The number of operations to let through first.
    pub skip: u32,
    /// The fraction of the interrupted operation that takes effect, in parts per million.
    pub part: u32,
    pub restart_after: Option<Duration>,
}

impl ArmedCrash {
    /// Returns how many bytes of an interrupted write take effect.
    pub fn of(self, len: usize) -> usize {
        let kept = len as u64 * u64::from(self.part) / u64::from(Ratio::ONE.ppm());
        usize::try_from(kept).expect("it is at most the length")
    }
}

/// A node whose power has just been cut.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FiredCrash {
    pub node: NodeId,
    pub restart_after: Option<Duration>,
    /// Whether a strike at a call has asked for it. It is then a power cut, whatever `disk.kill` says.
    pub is_strike: bool,
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Arms a crash on a node, replacing any that was armed there.
    pub fn arm_crash(&mut self, node: NodeId, crash: ArmedCrash) {
        let before = self.nodes[node.index()].armed_crash.replace(crash);
        self.armed_crashes += u32::from(before.is_none());
    }

    pub fn disarm_crashes(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.armed_crash = None);
        self.armed_crashes = 0;
    }

    /// Counts a disk operation of a node, and returns the crash that fires at it.
    #[cold]
    pub fn count_operation(&mut self, node: NodeId) -> Option<ArmedCrash> {
        let crash = self.nodes[node.index()].armed_crash.as_mut()?;
        if crash.skip > 0 {
            crash.skip -= 1;
            return None;
        }
        let crash = *crash;
        self.nodes[node.index()].armed_crash = None;
        self.armed_crashes -= 1;
        self.exposure.add(FaultClass::DiskCrash);
        self.fired_crash = Some(FiredCrash {
            node,
            restart_after: crash.restart_after,
            is_strike: false,
        });
        Some(crash)
    }
}
