//! Client sessions, which make a command take effect exactly once (thesis, section 6.3). The table belongs to the state
//! machine, not the core: it changes only when entries are applied, and every snapshot must contain it.
//!
//! A client numbers its operations. The table keeps the response to the latest one, so that a command that was proposed
//! twice takes effect once and gets the same response both times.

use crate::types::Index;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The id of a client's session.
pub type SessionId = u64;

/// The sessions of all clients, each with its latest response. The age of a session is counted in log entries, so that
/// every replica forgets it at the same entry.
///
/// ```
/// use raft_core::sessions::{Admission, Sessions};
///
/// let mut sessions = Sessions::new(Some(100));
/// sessions.open(7, 1);
/// assert_eq!(sessions.admit(7, 1, 2), Admission::New);
/// sessions.record(7, 1, "done", 2);
/// assert_eq!(sessions.admit(7, 1, 3), Admission::Repeated(&"done"));
/// sessions.expire(200);
/// assert_eq!(sessions.admit(7, 2, 200), Admission::Unknown);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Sessions<R> {
    sessions: BTreeMap<SessionId, Session<R>>,
    /// A session expires once it has been unused for more than this many entries.
    lifetime: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
struct Session<R> {
    /// The index of the last entry that used the session.
    used: Index,
    /// The number of the latest operation; 0 before the first.
    sequence: u64,
    response: Option<R>,
}

/// What the state machine must do with a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission<'a, R> {
    /// The command is new. Apply it, and keep the response with [`Sessions::record`].
    New,
    /// The command was applied before. Change nothing, and answer with this response.
    Repeated(&'a R),
    /// The client has moved on to a later operation. Change nothing; no answer is expected.
    Stale,
    /// The session was never opened, or has expired. Refuse the command and change nothing, since it may have been
    /// applied before.
    Unknown,
}

impl<R> Sessions<R> {
    /// Creates an empty table. [`expire`](Self::expire) removes sessions unused for more than `lifetime` entries;
    /// `None` keeps them forever.
    #[must_use]
    pub fn new(lifetime: Option<u64>) -> Self {
        Self {
            sessions: BTreeMap::new(),
            lifetime,
        }
    }

    /// Opens a session at log position `index`, unless it is already open.
    pub fn open(&mut self, id: SessionId, index: Index) {
        self.sessions.entry(id).or_insert(Session {
            used: index,
            sequence: 0,
            response: None,
        });
    }

    /// Forgets a session and its response. Its commands are refused from now on, as if it had expired.
    pub fn close(&mut self, id: SessionId) {
        self.sessions.remove(&id);
    }

    /// Decides how to handle operation number `sequence` (at least 1), from the entry at `index`.
    pub fn admit(&mut self, id: SessionId, sequence: u64, index: Index) -> Admission<'_, R> {
        let Some(session) = self.sessions.get_mut(&id) else {
            return Admission::Unknown;
        };
        session.used = index;
        match &session.response {
            Some(response) if sequence == session.sequence => Admission::Repeated(response),
            _ if sequence > session.sequence => Admission::New,
            _ => Admission::Stale,
        }
    }

    /// Records the response to an applied operation. Returns the response that it replaces.
    pub fn record(&mut self, id: SessionId, sequence: u64, response: R, index: Index) -> Option<R> {
        let session = self.sessions.get_mut(&id)?;
        assert!(sequence > session.sequence, "an operation is applied once");
        (session.used, session.sequence) = (index, sequence);
        session.response.replace(response)
    }

    /// Removes the sessions that have expired as of `index`. Every replica must call this at the same entries.
    /// Returns those that had a response, as [`iter`](Self::iter) does.
    pub fn expire(&mut self, index: Index) -> Vec<(SessionId, u64, R)> {
        let Some(lifetime) = self.lifetime else {
            return Vec::new();
        };
        let expired = self
            .sessions
            .extract_if(.., |_, session| index.saturating_sub(session.used) > lifetime);
        expired
            .filter_map(|(id, session)| Some((id, session.sequence, session.response?)))
            .collect()
    }

    /// Whether sessions have a lifetime.
    #[must_use]
    pub fn can_expire(&self) -> bool {
        self.lifetime.is_some()
    }

    /// The number of a session's latest operation, and the response to it.
    #[must_use]
    pub fn latest(&self, id: SessionId) -> Option<(u64, &R)> {
        let session = self.sessions.get(&id)?;
        session.response.as_ref().map(|response| (session.sequence, response))
    }

    /// All sessions with a response, each with the number of its latest operation.
    pub fn iter(&self) -> impl Iterator<Item = (SessionId, u64, &R)> {
        self.sessions
            .iter()
            .filter_map(|(id, session)| Some((*id, session.sequence, session.response.as_ref()?)))
    }
}

#[cfg(feature = "replica")]
impl<R> Sessions<R> {
    pub(crate) fn lifetime(&self) -> Option<u64> {
        self.lifetime
    }

    /// Returns the last entry that used a session, if it is open.
    pub(crate) fn last_use(&self, id: SessionId) -> Option<Index> {
        self.sessions.get(&id).map(|session| session.used)
    }

    pub(crate) fn last_uses(&self) -> impl Iterator<Item = (Index, SessionId)> {
        self.sessions.iter().map(|(id, session)| (session.used, *id))
    }

    /// CBOR and JSON write a response such as `None` or `()` just like the lack of one. But a session has a response
    /// exactly if it has executed an operation, so this gives such sessions back the response that `read_null` returns.
    pub(crate) fn restore_null_responses(&mut self, read_null: impl Fn() -> Option<R>) {
        for session in self.sessions.values_mut() {
            if session.sequence > 0 && session.response.is_none() {
                session.response = read_null();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thesis_6_3_a_command_that_is_applied_twice_takes_effect_once() {
        let mut sessions = Sessions::new(None);
        sessions.open(1, 1);
        assert_eq!(sessions.admit(1, 1, 2), Admission::New);
        sessions.record(1, 1, 'a', 2);
        assert_eq!(sessions.admit(1, 1, 3), Admission::Repeated(&'a'));
        assert_eq!(sessions.admit(1, 2, 4), Admission::New);
        assert_eq!(sessions.record(1, 2, 'b', 4), Some('a'));
        assert_eq!(sessions.admit(1, 1, 5), Admission::Stale);
        assert_eq!(sessions.latest(1), Some((2, &'b')));
    }

    #[test]
    fn thesis_6_3_sessions_expire_by_log_time_and_are_refused_then() {
        let mut sessions = Sessions::new(Some(10));
        sessions.open(1, 1);
        sessions.open(2, 5);
        sessions.expire(12);
        assert_eq!(sessions.admit(1, 1, 12), Admission::<()>::Unknown);
        assert_eq!(sessions.admit(2, 1, 12), Admission::New);
        sessions.open(1, 13);
        assert_eq!(sessions.admit(1, 1, 13), Admission::New);
        assert_eq!(sessions.sessions.len(), 2);
    }
}
