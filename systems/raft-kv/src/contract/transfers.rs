//! The target of a transfer is told to campaign once, as soon as it has caught up, and the leader has no lease from
//! then on. The operator gets an answer within an election timeout (thesis, sections 3.10 and 6.4.1).

use super::leadership::Leadership;
use super::words::{Words, describe_deadline, name_nodes};
use super::{Turn, Verdict};
use raft_core::{Body, Input, NodeId, Outcome, Refusal, RequestId, Term};

#[derive(Clone, Debug, Default)]
pub struct Transfers {
    pending: Option<Transfer>,
    /// The last term in which a target was told to campaign.
    ordered_in: Option<Term>,
}

#[derive(Clone, Copy, Debug)]
struct Transfer {
    id: RequestId,
    /// The target, until it is told.
    untold: Option<NodeId>,
    deadline: u64,
}

impl Transfers {
    pub fn is_under_way(&self) -> bool {
        self.pending.is_some()
    }

    /// Returns whether the leader has given up its lease for the rest of its term.
    pub fn has_ordered(&self, turn: &Turn<'_>) -> bool {
        self.ordered_in == Some(turn.after.term)
    }

    #[inline(always)]
    pub fn check(&mut self, turn: &Turn<'_>, is_accepted: bool, leadership: &Leadership) -> Verdict {
        if let (&Input::Transfer { id, to }, true) = (turn.input, is_accepted) {
            self.pending = Some(Transfer {
                id,
                untold: Some(to),
                deadline: turn.now + turn.config.election_timeout_max,
            });
        }
        self.check_order(turn, leadership)?;
        require!(
            !self.has_ordered(turn) || turn.after.lease_until.is_none(),
            "lease-after-transfer",
            "holds a lease after telling another node to campaign"
        );
        let Some(Transfer { id, deadline, .. }) = self.pending else {
            return Ok(());
        };
        std::hint::cold_path();
        let (outcome, is_deposed) = (turn.outcome(id), turn.after.term > turn.before.term);
        let is_right = match outcome {
            None => turn.leads() && turn.awaits(deadline),
            Some(Outcome::Transferred) => is_deposed,
            Some(Outcome::Unknown) => !turn.leads() && !is_deposed,
            Some(outcome) => outcome == Outcome::Refused(Refusal::TransferTimedOut) && turn.now >= deadline,
        };
        require!(
            is_right,
            "transfer-outcome",
            "is {} and answers {} to a transfer whose time is up {}",
            turn.after.role.words(),
            outcome.words(),
            describe_deadline(Some(deadline), turn.now)
        );
        self.pending.take_if(|_| outcome.is_some());
        Ok(())
    }

    fn check_order(&mut self, turn: &Turn<'_>, leadership: &Leadership) -> Verdict {
        let Some(transfer) = self.pending.as_mut().filter(|_| turn.leads()) else {
            return Ok(());
        };
        std::hint::cold_path();
        let due = transfer
            .untold
            .take_if(|target| leadership.vouched_for(*target) == turn.before.last_index);
        let told = || {
            turn.sent()
                .filter(|sent| sent.body == Body::TimeoutNow)
                .map(|sent| sent.to)
        };
        require!(
            told().eq(due),
            "transfer-order",
            "tells {} to campaign instead of {}",
            name_nodes(told()),
            name_nodes(due)
        );
        if due.is_some() {
            self.ordered_in = Some(turn.after.term);
        }
        Ok(())
    }
}
