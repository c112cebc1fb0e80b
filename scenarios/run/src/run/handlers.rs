//! Tells a debugger where a system's handlers are.
//!
//! It needs addresses, because gdb finds a method of a trait neither by its name nor by a pattern.

use simulator::Process;

/// A method of a system's [`Process`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Handler {
    /// The kinds of the events at a node for which it is called.
    pub kinds: &'static [&'static str],
    /// The name of the method.
    pub name: &'static str,
    /// Where its code begins in this process. An optimised build may run an inlined copy instead.
    pub address: usize,
}

/// Returns the address of each event handler of `P`.
pub(super) fn locate<P: Process>() -> Vec<Handler> {
    let handler = |kinds, name, code: *const ()| Handler {
        kinds,
        name,
        address: code.addr(),
    };
    vec![
        handler(&["boot", "restart"], "boot", P::boot as *const ()),
        handler(&["deliver"], "on_message", P::on_message as *const ()),
        handler(&["request"], "on_request", P::on_request as *const ()),
        handler(&["timer"], "on_timer", P::on_timer as *const ()),
        handler(&["sync"], "on_sync", P::on_sync as *const ()),
        handler(&["sync-failed"], "on_sync_failed", P::on_sync_failed as *const ()),
        handler(&["worked"], "on_worked", P::on_worked as *const ()),
    ]
}
