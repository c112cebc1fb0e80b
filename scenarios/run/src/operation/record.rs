//! What a client remembers of one operation.

use super::{Operation, Reply};
use simulator::Time;

/// One operation as the client saw it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationRecord {
    /// The client's process ID at the time.
    pub process: u32,
    /// The time of the invocation.
    pub call: Time,
    /// The event number of the invocation.
    pub event: u64,
    /// The operation that was invoked.
    pub operation: Operation,
    /// The response time and reply, or `None` if the outcome is unknown.
    pub returned: Option<(Time, Reply)>,
    /// The event number of the return, or `None` while the operation is in flight.
    pub end: Option<u64>,
    /// The command's session and sequence number.
    pub command: (u32, u64),
    /// The last applied log index of the state that produced the reply.
    pub applied: Option<u64>,
}

impl OperationRecord {
    /// Returns the number in the client's name, such as 1 for `c1`. Unlike `process`, it stays after a timeout.
    pub fn client(&self) -> u32 {
        self.command.0
    }

    /// Returns whether the client took a refusal as final. The operation has then failed, and must have no effect.
    pub fn is_refused(&self) -> bool {
        matches!(self.returned, Some((_, Reply::NotLeader { .. } | Reply::Refused)))
    }
}
