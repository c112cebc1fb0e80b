//! What the code in a traced process needs: a way to talk to its tracer.
//!
//! A message is an `ioctl` on a descriptor that cannot exist. A call with a number of its own would not do: the seccomp
//! profile of a container refuses unknown numbers before a tracer sees them.

use crate::tracee::Call;
use std::io;

/// The number that a [`Call`] has if it is a message. No call of Linux has it, and Linux never sees it. The
/// arguments are those of [`exchange`], as two pairs of an address and a length.
pub const MESSAGE: i64 = 400;

const NO_DESCRIPTOR: u64 = u64::MAX;
const REQUEST: u64 = u32::from_be_bytes(*b"SQLL") as u64;

/// Hands `message` to the tracer, and returns how many bytes of `reply` it has filled.
pub fn exchange(message: &[u8], reply: &mut [u8]) -> usize {
    try_exchange(message, reply).unwrap_or(0)
}

pub(crate) fn try_exchange(message: &[u8], reply: &mut [u8]) -> io::Result<usize> {
    // SAFETY: A tracer only reads the first buffer and writes the second. Without one, the call fails.
    let filled = unsafe {
        libc::syscall(
            libc::SYS_ioctl,
            NO_DESCRIPTOR,
            REQUEST,
            message.as_ptr(),
            message.len(),
            reply.as_mut_ptr(),
            reply.len(),
        )
    };
    usize::try_from(filled).map_err(|_| io::Error::last_os_error())
}

/// Returns a call as the tracer's user is to see it.
pub(crate) fn decode(call: Call) -> Call {
    match (call.number, call.arguments) {
        (libc::SYS_ioctl, [NO_DESCRIPTOR, REQUEST, buffers @ ..]) => Call::new(MESSAGE, &buffers),
        _ => call,
    }
}
