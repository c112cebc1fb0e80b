//! The order in which each client polled and sent.
//!
//! A client has a position in each key that it polled, and another in each key that it sent to. As in Jepsen, an assign
//! or subscribe keeps the positions of the keys that it names and drops the others. A crash drops all. So does, for
//! polls, whatever may have moved the consumer unseen: a seek, or a poll or assignment of unknown outcome.

use std::collections::{BTreeMap, BTreeSet};

use super::accesses::{Access, Accesses, Action, Record};
use super::log::{EmptyPolls, Log};
use super::{
    INT_NONMONOTONIC_POLL, INT_NONMONOTONIC_SEND, INT_POLL_SKIP, INT_SEND_SKIP, NONMONOTONIC_POLL, NONMONOTONIC_SEND,
    POLL_SKIP,
};
use crate::findings::{Kind, Tally, cite};
use crate::history::{Atom, History, OperationId};

/// Reports the clients that went back or skipped ahead. Returns the polls that reached the end of a key.
pub(super) fn judge(history: &History, accesses: &Accesses<'_>, log: &Log<'_>, tally: &mut Tally) -> EmptyPolls {
    let mut judge = Judge {
        history,
        log,
        tally,
        empty_polls: EmptyPolls::default(),
    };
    let mut sessions = BTreeMap::<u32, Session<'_>>::new();
    for access in &accesses.all {
        judge.follow(sessions.entry(access.client).or_default(), access);
    }
    for session in sessions.values_mut() {
        judge.end_assignment(session);
    }
    judge.empty_polls
}

#[derive(Clone, Copy)]
struct Position {
    offset: i64,
    by: OperationId,
}

/// Two successive positions of a client in one key.
struct Step {
    key: Atom,
    from: Position,
    to: Position,
}

#[derive(Default)]
struct Session<'a> {
    polled: BTreeMap<Atom, Position>,
    sent: BTreeMap<Atom, Position>,
    is_subscribed: bool,
    /// The keys that its polls are known to ask for.
    assigned: BTreeSet<Atom>,
    /// The polls since the assignment last changed.
    polls: Vec<(OperationId, &'a [Record])>,
}

struct Judge<'a> {
    history: &'a History,
    log: &'a Log<'a>,
    tally: &'a mut Tally,
    empty_polls: EmptyPolls,
}

impl Judge<'_> {
    fn follow<'s>(&mut self, session: &mut Session<'s>, access: &'s Access<'_>) {
        match &access.action {
            &Action::Send { key, value, offset } => {
                let Some(offset) = offset.or_else(|| self.log.find_offset(key, value)) else {
                    return;
                };
                let to = Position { offset, by: access.id };
                if let Some(&from) = session.sent.get(&key) {
                    self.judge_send(&Step { key, from, to });
                }
                // A send of unknown outcome may be overtaken by the client's later sends.
                if access.is_completed {
                    session.sent.insert(key, to);
                }
            }
            Action::Poll { records } if access.is_completed => self.follow_poll(session, access.id, records),
            Action::Poll { .. } => session.polled.clear(),
            Action::Assign { keys, .. } | Action::Subscribe { keys } => {
                self.end_assignment(session);
                let keys: BTreeSet<_> = keys.iter().copied().collect();
                let rewinds = matches!(access.action, Action::Assign { rewinds: true, .. });
                let stays = access.is_completed && !rewinds;
                session.polled.retain(|key, _| stays && keys.contains(key));
                session.sent.retain(|key, _| keys.contains(key));
                session.is_subscribed = matches!(access.action, Action::Subscribe { .. });
                if access.is_completed {
                    session.assigned = keys;
                }
            }
            Action::Crash => {
                self.end_assignment(session);
                *session = Session::default();
            }
        }
    }

    fn follow_poll<'s>(&mut self, session: &mut Session<'s>, id: OperationId, records: &'s [Record]) {
        session.polls.push((id, records));
        for batch in records.chunk_by(|one, next| one.key == next.key) {
            session.assigned.insert(batch[0].key);
            for (index, &Record { key, offset, .. }) in batch.iter().enumerate() {
                let to = Position { offset, by: id };
                let Some(from) = session.polled.insert(key, to) else {
                    continue;
                };
                // A rebalance may also come between two polls of one transaction, and the history does not show it.
                let is_internal = index > 0 || from.by == id && !session.is_subscribed;
                let (back, skip) = if is_internal {
                    (INT_NONMONOTONIC_POLL, INT_POLL_SKIP)
                } else {
                    (NONMONOTONIC_POLL, POLL_SKIP)
                };
                self.judge_step(&Step { key, from, to }, back, Some(skip));
            }
        }
    }

    fn judge_send(&mut self, step: &Step) {
        if step.from.by == step.to.by {
            self.judge_step(step, INT_NONMONOTONIC_SEND, Some(INT_SEND_SKIP));
        } else {
            // Other clients send in between.
            self.judge_step(step, NONMONOTONIC_SEND, None);
        }
    }

    /// Reports `step` as `back` if it does not rise, and as `skip` if it jumps over a known offset.
    fn judge_step(&mut self, step: &Step, back: Kind, skip: Option<Kind>) {
        let (history, log) = (self.history, self.log);
        let Step { key, from, to } = *step;
        let tell = || {
            let (key, first, second) = (history.value(key), from.offset, to.offset);
            let (one, other) = (cite(history, from.by), cite(history, to.by));
            if from.by == to.by {
                format!("In key {key}, {one} got offset {first} and next offset {second}")
            } else {
                format!("In key {key}, {one} got offset {first}, and next {other} got offset {second}")
            }
        };
        if to.offset <= from.offset {
            self.tally.record(back, &[from.by, to.by], || tell() + ".");
        } else if let Some(skip) = skip
            && let skipped @ [(_, first), ..] = log.list_between(key, from.offset, to.offset)
        {
            self.tally
                .record(skip, &[from.by, to.by, log.find_witness(key, *first)], || {
                    let slot = log.describe_slot(key, *first);
                    match skipped.len() {
                        1 => format!("{}, although {slot}.", tell()),
                        count => format!("{}, over {count} known offsets: {slot}.", tell()),
                    }
                });
        }
    }

    /// Finds for each assigned key the latest poll without it, and forgets the assignment. A key stays in question only
    /// while the polls hold it, so the work is linear in what they returned.
    fn end_assignment(&mut self, session: &mut Session<'_>) {
        let mut keys = std::mem::take(&mut session.assigned);
        for (id, records) in session.polls.drain(..).rev() {
            keys.retain(|key| {
                let is_held = records.binary_search_by_key(key, |record| record.key).is_ok();
                if !is_held {
                    let latest = self.empty_polls.entry(*key).or_insert(id);
                    if self.history.call(id) > self.history.call(*latest) {
                        *latest = id;
                    }
                }
                is_held
            });
        }
    }
}
