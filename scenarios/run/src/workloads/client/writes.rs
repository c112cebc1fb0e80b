//! Follows the writes of a client, for whoever measures how long none has succeeded.

use super::Client;
use crate::operation::Operation;
use simulator::Time;

/// What happens to a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WriteEvent {
    Began,
    /// It was refused for good, or the client gave up.
    Failed,
    /// It got a result. That of a compare-and-set may be that it has changed nothing.
    Succeeded,
}

/// A place in the writes of one client.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteCursor {
    /// The index of the next record. One past the last stands for the operation in flight.
    record: usize,
    /// How many of the earlier records have an unknown outcome.
    unknown: usize,
    is_open: bool,
}

impl WriteCursor {
    /// Returns whether the last event was the beginning of a write.
    pub(crate) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Returns the client's next event, or `None` if there is none yet.
    #[inline]
    pub(crate) fn advance(&mut self, client: &Client) -> Option<(Time, WriteEvent)> {
        while let Some(record) = client.history.get(self.record) {
            if !self.is_open && client.is_write(&record.operation) {
                self.is_open = true;
                return Some((record.call, WriteEvent::Began));
            }
            self.record += 1;
            self.unknown += usize::from(record.returned.is_none());
            if std::mem::take(&mut self.is_open) {
                return Some(match record.returned {
                    None => (client.gave_up_at[self.unknown - 1], WriteEvent::Failed),
                    Some((at, _)) if record.is_refused() => (at, WriteEvent::Failed),
                    Some((at, _)) => (at, WriteEvent::Succeeded),
                });
            }
        }
        let current = client.current.as_ref()?;
        if self.is_open || !client.is_write(&current.operation) {
            return None;
        }
        self.is_open = true;
        Some((current.call, WriteEvent::Began))
    }
}

impl Client {
    #[inline]
    pub(super) fn is_write(&self, operation: &Operation) -> bool {
        match &self.own {
            Some(own) => own.script.is_write(operation),
            None => operation.is_write(),
        }
    }
}

impl Client {
    /// Returns when the client gave up each operation whose outcome is unknown, in order.
    pub(crate) fn gave_up_at(&self) -> &[Time] {
        &self.gave_up_at
    }
}
