//! Parts for putting a consensus library under test, so that an adapter holds only what is its library's own. Each
//! part works without the others.
//!
//! | part | what it does |
//! |---|---|
//! | [`Service`] | the state machine and its clients: sessions, waiting requests, reads at an index, snapshots |
//! | [`Journal`] | records of any type on disk, and the messages that wait for their sync |
//! | [`DurableLog`] | a journal of Raft's hard state, entries and snapshots, which reports to the checkers |
//! | [`MemoryLog`] | what a durable log recovers, and the storage of a library that asks for one |
//! | [`defaults!`] | the methods of [`System`](crate::system::System) that are alike for all libraries |
//! | [`settings!`] | a struct of settings that scenarios can set |
//! | [`Mistake`] | the usual mistakes of a driver, planted in these parts |
//!
//! A node's `Process` has [`Request`] and [`Response`] as its types, and [`Options`] in its configuration. With a
//! Raft library, it calls the parts like this:
//!
//! | when | call |
//! |---|---|
//! | at boot | [`DurableLog::recover`] and [`Service::new`]; [`Service::restore`] if there is a snapshot |
//! | a request arrives | [`Service::proposed`] or [`Service::read`] if the library takes it, else [`Service::refuse`] |
//! | after each input | [`set_role`] on the log's `book`, [`DurableLog::stage`] with what to store, [`committed`], [`Service::apply`] for each committed entry, and [`DurableLog::flush`] with what to send |
//! | a sync completes | [`DurableLog::synced`], or [`DurableLog::sync_failed`] |
//! | after a flush or a sync | [`DurableLog::release`], until it returns `None` |
//! | [a snapshot is due](Service::is_snapshot_due) | [`Service::snapshot`] and [`DurableLog::compact`] |
//!
//! Report after each input; several inputs may share a flush. A message may leave early by [`DurableLog::send`] if it
//! depends on no write.
//!
//! Any other replicated log takes a [`Journal`] in place of the durable log, and applies entries with
//! [`Service::execute`] and [`Service::decide`]. `squall new system NAME --library` writes a whole adapter.
//!
//! Where a library's Raft is not the paper's:
//!
//! - A run may have *spares*: nodes that are started, but are not among the initial members. A swarm adds some even if
//!   the members never change. Clients ask them too, so let a spare refuse its requests.
//! - If the library hides its state, feed the `Logbook` from the calls that it makes to your storage.
//! - The properties count entries from 1 and allow one leader in a term. Translate: add 1 to indices that start at 0,
//!   and report a ballot of term and node as one number.
//! - A leader's snapshot in a `Change` replaces the whole log, so put the entries that the library keeps into the same
//!   change. Dropping a committed entry breaks `committed-immutable`: a leader may have counted that copy.
//! - If the library's storage trait has a blocking `sync`, record the writes and return at once. Then `flush` them
//!   together with the library's messages. Such a library may commit before the simulated sync completes. So report its
//!   commit index with `Logbook::commit_synced`, which returns the index up to which you may apply entries, and repeat
//!   that call after each sync.
//! - The properties expect a node to restart as a follower that knows only its snapshot to be committed. If your node
//!   may resume as leader, the properties raise false alarms: use `decided` in `defaults!` instead.
//! - If the library cannot handle a clock that steps back, give it the highest reading of `Context::now` so far.
//! - Declare what the library assumes, if the entries `assumptions` and `peers` of `defaults!` do not cover it. If the
//!   cluster starts from a single node, add `members(FIELD)` to `defaults!` even without membership changes.
//!
//! [`set_role`]: crate::logbook::Logbook::set_role
//! [`committed`]: crate::logbook::Logbook::committed

pub use squall_run::kit::{
    Acknowledgement, Change, DurableLog, HardState, Journal, LogMark, MemoryLog, Mistake, Options, Request, Response,
    SNAPSHOT_EVERY, Service, State, Storable, Vote, assume_peers, can_lose, decode, defaults, encode, require,
    scenarios_with_peers, settings,
};
