//! What tasks do in a node that has a process of its own. No machine is current there, and Tokio's I/O is its own.
//!
//! `squall-tokio-sim` installs a [`Supervisor`] in such a process. Without one, nothing here has an effect.

use super::task_name::TaskName;
use simulator::internal::delays::Delay;
use std::cell::Cell;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::task::{Context, Waker};

static SUPERVISOR: OnceLock<&'static dyn Supervisor> = OnceLock::new();

thread_local! {
    /// The peer of the connection that is being polled, and whether for reading.
    static POLLED: Cell<Option<(SocketAddr, bool)>> = const { Cell::new(None) };
}

/// Holds up tasks, and learns what they wait for. Its times are nanoseconds since the start of the process.
pub trait Supervisor: Sync {
    fn now(&self) -> u64;
    /// Returns the delay that is to hit the next task, if there is one.
    fn take_delay(&self) -> Option<Delay>;
    /// Takes back a delay that has not hit yet.
    fn pass_on(&self, delay: Delay);
    /// Wakes a task when its delay is over, and returns when that is.
    fn hold(&self, name: TaskName, delay: Delay, waker: &Waker) -> u64;
    /// Learns of a task, and returns a number by which to [forget](Self::forget) it.
    fn register(&self, waker: &Waker) -> u64;
    fn forget(&self, number: u64);
    /// Returns whether the run is over. A task that is woken then only lets itself be [asked](Self::ask).
    fn is_asking(&self) -> bool;
    fn ask(&self, name: TaskName, poll: &mut dyn FnMut(&mut Context<'_>));
    fn note_panic(&self, name: TaskName, message: &str);
}

pub fn supervise(supervisor: &'static dyn Supervisor) {
    SUPERVISOR.get_or_init(|| supervisor);
}

#[inline]
pub(crate) fn find_supervisor() -> Option<&'static dyn Supervisor> {
    SUPERVISOR.get().copied()
}

/// Polls a real connection. If its task is being asked, [`describe_socket`] names the connection meanwhile.
pub(crate) fn poll_connection<T>(stream: &tokio::net::TcpStream, reads: bool, poll: impl FnOnce() -> T) -> T {
    if !find_supervisor().is_some_and(Supervisor::is_asking) {
        return poll();
    }
    POLLED.set(stream.peer_addr().ok().map(|peer| (peer, reads)));
    let result = poll();
    POLLED.set(None);
    result
}

/// Says for what the calling task polls a connection, if it does.
pub fn describe_socket() -> Option<String> {
    let (peer, reads) = POLLED.get()?;
    let what = if reads { "bytes from" } else { "room to write to" };
    Some(match super::addresses::to_endpoint(peer.ip()) {
        Some(endpoint) => format!("{what} {endpoint}:{}", peer.port()),
        None => format!("{what} {peer}"),
    })
}
