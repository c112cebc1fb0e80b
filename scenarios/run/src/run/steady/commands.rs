//! Checks that a leader obeys the operator, a simulated administrator who asks for random leadership transfers and
//! changes of members. The leader must be settled: undisturbed for an election timeout.
//!
//! Only a leader that goes on leading as if it had not been asked is blamed. Any change of leader, or another command,
//! may be a good reason not to finish, and ends the wait without a verdict.

use super::blame;
use crate::operation::Operation;
use crate::system::Steadiness;
use crate::verdict::Failure;
use simulator::{Duration, NodeId, Step, Time};
use std::collections::BTreeSet;

/// What a step means for the commands.
#[derive(Clone, Copy, Debug)]
pub(super) enum CommandEvent<'a> {
    Nothing,
    /// A command has reached the step's node. All attempts at one command have the same `number`.
    Asked {
        number: usize,
        command: &'a Operation,
    },
    /// The operator has learned that its command is done.
    Done,
}

/// Follows the operator's commands and the leader, to find a command that the leader has ignored.
#[derive(Clone, Debug)]
pub(super) struct CommandWatch {
    promised: Steadiness,
    /// The longest election timeout.
    patience: Duration,
    leader: Option<NodeId>,
    /// When the leader last changed, or a command before the latest arrived anywhere.
    last_disturbed: Time,
    /// The voters, unless a change before the latest command is unconfirmed. Then nothing says what makes sense to ask.
    voters: Option<BTreeSet<u16>>,
    latest: Option<Command>,
}

/// The latest attempt at a command.
#[derive(Clone, Debug)]
struct Command {
    number: usize,
    operation: Operation,
    arrival: Step,
    /// Whether the leader still has to carry it out.
    is_owed: bool,
}

impl CommandWatch {
    pub(super) fn new(promised: Steadiness, patience: Duration, founders: u16) -> Self {
        Self {
            promised,
            patience,
            leader: None,
            last_disturbed: Time(0),
            voters: Some((0..founders).collect()),
            latest: None,
        }
    }

    /// Returns the failure of a command that is overdue when `step` comes, and otherwise records the step. `leads` is
    /// whether the step's node leads after it.
    pub(super) fn find_ignored(&mut self, step: &Step, leads: bool, event: CommandEvent<'_>) -> Option<Failure> {
        // Either the leader no longer leads, or another node does.
        let has_leader_changed = step.node.is_some() && leads != (step.node == self.leader);
        if let Some(latest) = &mut self.latest {
            if latest.is_owed && step.time.0 - latest.arrival.time.0 > self.patience.0 {
                return Some(latest.describe(self.leader?, self.patience));
            }
            if has_leader_changed {
                latest.is_owed = false;
            }
        }
        if has_leader_changed {
            self.leader = step.node.filter(|_| leads);
            self.last_disturbed = step.time;
        }
        match event {
            CommandEvent::Asked { number, command } => self.note(step, leads, number, command),
            // This settles only a change of members. A transfer may be acknowledged when it begins, so it stays owed
            // until the leader changes.
            CommandEvent::Done => {
                let confirmed = self.latest.take_if(|latest| latest.operation.changes_members())?;
                self.voters = list_voters(&confirmed.operation);
                self.last_disturbed = step.time;
            }
            CommandEvent::Nothing => {}
        }
        None
    }

    /// Records that a command has reached a node. The node owes it only if it leads, and has done so undisturbed.
    fn note(&mut self, step: &Step, leads: bool, number: usize, command: &Operation) {
        if let Some(earlier) = self.latest.take_if(|latest| latest.number != number) {
            self.last_disturbed = self.last_disturbed.max(earlier.arrival.time);
            // That change was never confirmed, so the voters are now unknown.
            if earlier.operation.changes_members() {
                self.voters = None;
            }
        }
        let is_settled = step.time.0 - self.last_disturbed.0 >= self.patience.0;
        self.latest = Some(Command {
            number,
            operation: command.clone(),
            arrival: *step,
            is_owed: leads && is_settled && self.is_promised(command),
        });
    }

    /// Returns whether the system promises to obey this command, and obeying would change anything.
    fn is_promised(&self, command: &Operation) -> bool {
        let Some(voters) = &self.voters else { return false };
        match command {
            Operation::Transfer { to } => {
                self.promised.transfers && voters.contains(to) && Some(NodeId(*to)) != self.leader
            }
            _ => self.promised.changes_members && list_voters(command).is_some_and(|wanted| wanted != *voters),
        }
    }
}

/// Returns the voters that a command asks for, if it names them all, as the random operator's changes do.
fn list_voters(command: &Operation) -> Option<BTreeSet<u16>> {
    match command {
        Operation::Change { voters, .. } => Some(voters.iter().copied().collect()),
        _ => None,
    }
}

impl Command {
    /// Returns the failure of a `leader` that has not obeyed this command within `patience`.
    fn describe(&self, leader: NodeId, patience: Duration) -> Failure {
        let (place, lapse, task) = match &self.operation {
            Operation::Transfer { to } => ("no-transfer", "still leads", format!("hand over to {}", NodeId(*to))),
            _ => (
                "no-change",
                "has not confirmed the change",
                "change the members".to_owned(),
            ),
        };
        let message = format!(
            "{leader} {lapse} {patience} after the operator asked it to {task}, in event {}. No fault has been \
             injected, and the system promises to obey within an election timeout",
            self.arrival.seq
        );
        blame(leader, place, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::StepKind;

    const TRANSFER: Operation = Operation::Transfer { to: 1 };

    fn change(voters: &[u16]) -> Operation {
        let (voters, learners) = (voters.to_vec(), Vec::new());
        Operation::Change { voters, learners }
    }

    /// Returns the signature of the first failure. n0 leads from time 0, and has 10 ns for a command.
    fn judge(promised: Steadiness, steps: &[(u64, u16, bool, CommandEvent<'_>)]) -> Option<String> {
        let mut watch = CommandWatch::new(promised, Duration(10), 3);
        let (first, last) = (
            [(0, 0, true, CommandEvent::Nothing)],
            [(99, 2, false, CommandEvent::Nothing)],
        );
        let mut all = first.iter().chain(steps).chain(&last);
        all.find_map(|&(seq, node, leads, event)| {
            let (time, node, kind) = (Time(seq), Some(NodeId(node)), StepKind::Timer);
            let failure = watch.find_ignored(&Step { time, seq, node, kind }, leads, event)?;
            Some(failure.signature)
        })
    }

    fn ask(time: u64, command: &Operation) -> (u64, u16, bool, CommandEvent<'_>) {
        let number = time as usize;
        (time, 0, true, CommandEvent::Asked { number, command })
    }

    #[test]
    fn a_transfer_must_end_the_reign_and_a_change_must_be_confirmed() {
        let both = Steadiness::default().transfer_on_command().change_members_on_command();
        let (done, gone) = ((20, 0, true, CommandEvent::Done), (20, 0, false, CommandEvent::Nothing));
        assert_eq!(judge(both, &[ask(10, &TRANSFER), done]).unwrap(), "steady/no-transfer");
        assert_eq!(judge(both, &[ask(10, &TRANSFER), gone]), None);
        assert_eq!(judge(both, &[ask(10, &change(&[0, 1]))]).unwrap(), "steady/no-change");
        assert_eq!(judge(both, &[ask(10, &change(&[0, 1])), done]), None);
        assert_eq!(judge(both, &[ask(10, &change(&[0, 1])), gone]), None);
    }

    #[test]
    fn a_transfer_is_owed_only_to_a_known_voter() {
        let (transfers, done) = (
            Steadiness::default().transfer_on_command(),
            (11, 0, true, CommandEvent::Done),
        );
        let (keeps, removes, later) = (change(&[0, 1]), change(&[0, 2]), ask(30, &TRANSFER));
        assert!(judge(transfers, &[ask(10, &keeps), done, later]).is_some());
        assert_eq!(judge(transfers, &[ask(10, &keeps), later]), None);
        assert_eq!(judge(transfers, &[ask(10, &removes), done, later]), None);
    }

    #[test]
    fn nothing_is_owed_without_a_promise_or_a_settled_leader() {
        let transfers = Steadiness::default().transfer_on_command();
        assert_eq!(judge(transfers, &[ask(10, &change(&[0, 1]))]), None);
        assert_eq!(judge(transfers, &[ask(9, &TRANSFER)]), None);
        assert_eq!(judge(transfers, &[ask(10, &Operation::Transfer { to: 0 })]), None);
        assert_eq!(
            judge(transfers, &[ask(10, &Operation::Campaign), ask(19, &TRANSFER)]),
            None
        );
        assert_eq!(judge(transfers, &[ask(10, &TRANSFER), ask(19, &change(&[0, 1]))]), None);
    }
}
