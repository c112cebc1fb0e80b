//! A property of each server's own log. It fails where entries are lost, long before two servers disagree.

use super::Server;
use squall::system::{Broken, Moment, Property};

#[derive(Clone, Debug, Default)]
pub(crate) struct DecidedHeld;

impl DecidedHeld {
    pub const NAME: &str = "decided-held";
    pub const ABOUT: &str = "the decided index never falls, and a log holds all entries that its indices count";
}

impl Property<Server> for DecidedHeld {
    fn judge(&mut self, moment: &Moment<'_, Server>) -> Result<(), Broken> {
        let Some((
            node,
            Server {
                paxos: Some(paxos),
                applied,
                ..
            },
        )) = moment.node()
        else {
            return Ok(());
        };
        let (decided, accepted) = (paxos.get_decided_idx(), paxos.get_accepted_idx());
        // The last entry may be a stop sign, which is stored apart; the one before it is in the log.
        let inner = accepted.checked_sub(2).filter(|index| *index >= decided);
        let (rule, message) = if decided < *applied {
            (
                "applied-undecided",
                format!("{node} has applied {applied} entries, and takes {decided} for decided"),
            )
        } else if accepted < decided {
            (
                "beyond-log",
                format!("{node} takes {decided} entries for decided, and has {accepted}"),
            )
        } else if inner.is_some_and(|index| paxos.read(index).is_none()) {
            (
                "gap",
                format!("{node} counts {accepted} accepted entries, and has fewer"),
            )
        } else {
            return Ok(());
        };
        Err(Broken::new(rule, message).of(node))
    }
}
