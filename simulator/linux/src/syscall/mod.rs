//! System calls. `table` says of each whether it is simulated, passed on to Linux or refused, and `reference` writes
//! that down for the manual.
//!
//! A handler is a function named as in Linux's manual. It takes the [`Caller`](caller::Caller) and typed
//! `arguments`, checks them, and leaves the rest to the kernel's objects. A call that must wait is usually made again
//! from its start, so a handler changes nothing before its last chance to wait, or keeps count in the thread's
//! `Progress`.

mod aio;
mod arguments;
mod caller;
mod clone;
mod contents;
mod control;
mod copy;
mod descriptors;
mod exec;
mod futex;
mod inotify;
mod io;
mod loader;
mod locks;
mod machine;
mod memory;
mod memory_limits;
mod messages;
mod names;
mod open;
mod poll;
mod process;
pub(crate) mod reference;
mod signals;
mod socket_options;
mod sockets;
mod status;
pub(crate) mod table;
mod time;
mod timers;
pub(crate) mod trapped;
mod users;
mod wait;

pub(crate) use caller::dispatch::dispatch;
