//! A node does not spin. One that keeps a deadline in the past is woken again at once. The simulator would call that a
//! livelock only after 16 million events, and never if a nanosecond passes each time.

use super::KvNode;
use simulator::{NodeId, StepKind};
use squall_run::system::{Broken, Moment, Property};

/// The most timers that all nodes together may fire in one millisecond, which is the shortest heartbeat interval.
const TIMERS_MAX: u32 = 900;

#[derive(Clone, Default)]
pub struct NoSpinning {
    millisecond: u64,
    timers: u32,
}

impl NoSpinning {
    #[inline(never)]
    fn fired(&mut self, node: NodeId, nanoseconds: u64) -> Result<(), Broken> {
        let millisecond = nanoseconds / 1_000_000;
        let timers = if millisecond == self.millisecond {
            self.timers + 1
        } else {
            1
        };
        *self = Self { millisecond, timers };
        if timers > TIMERS_MAX {
            return Err(Broken::new(
                "timer",
                format!("{timers} timers fired within a millisecond, the last of them on {node}."),
            )
            .of(node));
        }
        Ok(())
    }
}

impl Property<KvNode> for NoSpinning {
    #[inline]
    fn judge(&mut self, moment: &Moment<'_, KvNode>) -> Result<(), Broken> {
        match moment
            .step()
            .filter(|step| matches!(step.kind, StepKind::Timer))
            .and_then(|step| step.node)
        {
            Some(node) => self.fired(node, moment.now().0),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{NoSpinning, NodeId};

    #[test]
    fn timers_may_be_many_but_not_dense() {
        let passes = |pause: u64| {
            let mut property = NoSpinning::default();
            (0..10_000).all(|timer| property.fired(NodeId(0), timer * pause).is_ok())
        };
        assert!(passes(10_000) && !passes(1_000));
    }
}
