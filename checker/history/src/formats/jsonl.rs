//! Histories as JSON Lines: one operation per line, in any order.
//!
//! ```json
//! {"client":1,"op":"write","key":"r","value":1,"call":4,"return":8}
//! {"client":4,"op":"read","key":"r","output":null,"call":2,"return":3}
//! {"client":2,"op":"cas","key":"r","from":2,"to":4,"ok":true,"call":5,"return":10}
//! {"client":1,"op":"cas","key":"r","from":0,"to":2,"call":44,"return":null}
//! {"client":0,"op":"append","key":"0","value":"x","call":2,"return":3}
//! ```
//!
//! [`OPERATIONS`](crate::OPERATIONS) lists every operation, its arguments (`value`, or `from` and `to`) and
//! its possible responses: a value (`output`), a boolean (`ok`), or neither. A field that an operation does not use may
//! be null.
//!
//! `return: null` marks an unknown outcome, in which case `output` and `ok` are omitted. A client is a number or a
//! name, and a time is a number or a date of ISO 8601. Keys and values may be any JSON. An object becomes a list of
//! pairs sorted by name, and numbers compare by value. A client may continue after an unknown outcome, but has only one
//! operation in flight at a time. An overlap is an error, because it nearly always means that the recorder mixed up two
//! sessions, which would make any verdict meaningless. Other fields are named in [`History::import`], and are an error
//! if they may say something about the operation.
//!
//! The objects may also be in an array, or span several lines each. [`History::read`] also takes them as the rows of a
//! table, and reads objects with `type` and `process` as Jepsen's events:
//! `{"type":"invoke","process":"c1","f":"read","value":null}`.
//!
//! [`History::import`]: crate::History::import
//! [`History::read`]: crate::History::read

pub use super::syntax::lines::LINE_BYTES_MAX;
pub use super::write::write;
