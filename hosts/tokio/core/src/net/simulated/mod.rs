//! What the public sockets hold in a simulation: handles to entries in the tables of their machine.
//!
//! A handle takes the machine's lock once for each call, makes its task wait, and frees its entry when it is dropped.

mod datagrams;
mod listener;
mod stream;

pub(super) use datagrams::Datagrams;
pub(super) use listener::{Listener, Unconnected};
pub(super) use stream::Stream;

use crate::machine::readiness::Readiness;
use std::io::{self, ErrorKind};
use std::task::{Context, Poll, ready};
use tokio::io::{Interest, Ready};

/// Whether a call takes what it reads, or leaves it for the next.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Mode {
    Take,
    Peek,
}

/// Calls `poll`, unless the task must yield because it has spent Tokio's cooperative budget. So a task whose socket is
/// always ready lets the others run. Only a call that completes costs anything.
#[inline(always)]
fn spend_budget<T>(context: &mut Context<'_>, poll: impl FnOnce(&Context<'_>) -> Poll<T>) -> Poll<T> {
    let permit = ready!(tokio::task::coop::poll_proceed(context));
    let result = ready!(poll(context));
    permit.made_progress();
    Poll::Ready(result)
}

pub(super) fn would_block<T>(result: &io::Result<T>) -> bool {
    matches!(result, Err(error) if error.kind() == ErrorKind::WouldBlock)
}

/// Returns the flags that Tokio reports to a task with this interest.
fn select_flags(interest: Interest) -> Readiness {
    let mut flags = Readiness::EMPTY;
    if interest.is_readable() {
        flags |= Readiness::READABLE | Readiness::READ_CLOSED;
    }
    if interest.is_writable() {
        flags |= Readiness::WRITABLE | Readiness::WRITE_CLOSED;
    }
    if interest.is_error() {
        flags |= Readiness::ERROR;
    }
    flags
}

fn to_tokio(flags: Readiness) -> Ready {
    let pairs = [
        (Readiness::READABLE, Ready::READABLE),
        (Readiness::WRITABLE, Ready::WRITABLE),
        (Readiness::READ_CLOSED, Ready::READ_CLOSED),
        (Readiness::WRITE_CLOSED, Ready::WRITE_CLOSED),
        (Readiness::ERROR, Ready::ERROR),
    ];
    let mut ready = Ready::EMPTY;
    for (ours, tokios) in pairs {
        if flags.has(ours) {
            ready |= tokios;
        }
    }
    ready
}
