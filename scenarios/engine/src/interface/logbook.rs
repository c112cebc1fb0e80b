//! Instrumentation for a node of a replicated log. One call produces both the `Observation`s that properties and
//! situations use, and the trace events that stories and the viewer use.
//!
//! An adapter for a third-party library records each action as it happens, in the algorithm's order, and calls
//! [`tell`](Logbook::tell) from [`System::observe`](crate::system::System::observe) to pass them on. Observations that
//! require knowledge of the library, such as the meaning of its messages, are added with [`note`](Logbook::note). The
//! [kit](crate::kit) makes most of these calls for you.
//!
//! A follower that accepts one entry from its leader, and later learns that it is committed:
//!
//! ```
//! # extern crate squall_engine as squall;
//! use squall::logbook::{LogWrite, Logbook, RecoveredState, Role, digest};
//! use squall::prelude::*;
//!
//! // In `Process::boot`, with what the disk holds.
//! fn booted<P: Process>(ctx: &mut Context<'_, P>) -> Logbook {
//!     Logbook::new(RecoveredState::default(), ctx)
//! }
//!
//! // After each input: role and term first, then the log. Keep the result with the write's sync token.
//! fn accepted<P: Process>(book: &mut Logbook, command: &[u8], ctx: &mut Context<'_, P>) -> LogWrite {
//!     let entries = vec![EntryMark { index: 1, term: 1, digest: digest(command, 0) }];
//!     book.set_role(Role::Follower, 1, None, ctx);
//!     book.appended(&entries, ctx);
//!     LogWrite { hard: Some((1, None)), installed: None, entries }
//! }
//!
//! // In `Process::on_sync`, before the acknowledgement leaves.
//! fn synced(book: &mut Logbook, write: LogWrite) {
//!     book.durable(write);
//! }
//!
//! // The commit index, then each entry with the hash of the state after it.
//! fn committed<P: Process>(book: &mut Logbook, entry: EntryMark, state: u64, ctx: &mut Context<'_, P>) {
//!     book.committed(entry.index, ctx);
//!     book.applied(entry, state, ctx);
//! }
//! ```

pub use squall_run::logbook::{LogWrite, Logbook, Members, PROPERTIES, ProposalOutcome, RecoveredState, Role, digest};
