//! Histories: the invocations and responses that a system's clients observed, with their times.
//!
//! A history stores operations and their values, and is independent of the model it is checked against. With the
//! feature `formats`, [`History::read`] reads one from a file.

pub use checker_core::history::{
    Atom, ClientName, Clock, Disturbance, History, Import, List, ListId, Note, Op, OpInfo, Operation, OperationId,
    Output, OwnedValue, TextId, Value,
};
#[cfg(feature = "formats")]
pub use checker_core::history::{EventOrder, Format, HistoryError, Keys, Place, ReadOptions, TimeUnit};
