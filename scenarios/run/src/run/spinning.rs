//! Ends a run in which a node spins: it keeps a deadline in the past, and is woken again at once.
//!
//! The simulator calls that a livelock only after 16 million events, and never if a nanosecond passes each time. The
//! run would then end at `time.max_events`, much later and without a verdict.

use super::Checked;
use crate::verdict::{Failure, FailureKind};
use simulator::{Step, Time};

/// The most timers that one node may fire within [`WINDOW_NS`]. A node that yields through its timer stays far below.
const TIMERS_MAX: u32 = 100_000;
const WINDOW_NS: u64 = 1_000_000;

/// Counts one node's timers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Spin {
    since: Time,
    timers: u32,
}

impl Spin {
    /// Counts a step in which the node handled its timer.
    #[inline]
    pub(super) fn count(&mut self, step: &Step) -> Checked {
        if step.time.0 - self.since.0 > WINDOW_NS {
            self.since = step.time;
            self.timers = 0;
        }
        self.timers += 1;
        if self.timers > TIMERS_MAX {
            Err(report(step))
        } else {
            Ok(())
        }
    }
}

#[cold]
fn report(step: &Step) -> Box<Failure> {
    let node = step.node.expect("a node has handled its timer");
    let message = format!(
        "the timer of {node} has fired {TIMERS_MAX} times within a millisecond: the node sets it to a time that has \
         come, and does nothing to move that deadline on"
    );
    Box::new(Failure {
        event: Some(step.seq),
        time: Some(step.time.0),
        node: Some(node.0.into()),
        nodes: vec![node.0.into()],
        ..Failure::new(FailureKind::Liveness, "runs-on", "spinning", message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::{NodeId, StepKind};

    #[test]
    fn timers_may_be_many_but_not_dense() {
        let fire = |pause: u64| {
            let mut spin = Spin::default();
            (0..3 * u64::from(TIMERS_MAX)).try_for_each(|seq| {
                let (time, node, kind) = (Time(seq * pause), Some(NodeId(2)), StepKind::Timer);
                spin.count(&Step { time, seq, node, kind })
            })
        };
        assert_eq!(fire(11), Ok(()));
        for pause in [0, 1] {
            let failure = fire(pause).unwrap_err();
            assert_eq!((&*failure.signature, failure.node), ("runs-on/spinning", Some(2)));
        }
    }
}
