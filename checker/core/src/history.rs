//! What the checks use of `checker-history`.

pub use checker_history::{
    Atom, ClientName, Clock, DISTURBANCES_MAX, Disturbance, History, Import, LIST_DEPTH_MAX, List, ListId, Note,
    OPERATIONS, OPERATIONS_MAX, Op, OpInfo, Operation, OperationId, Output, OwnedValue, SHOWN_CHARS_MAX,
    SHOWN_ITEMS_MAX, TextId, Value,
};
#[cfg(feature = "formats")]
pub use checker_history::{
    EventOrder, Format, HistoryError, Keys, NotAValue, Place, ReadOptions, TimeUnit, edn, jepsen, jsonl,
};
