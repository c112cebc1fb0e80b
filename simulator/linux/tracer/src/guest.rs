//! What the code in a traced process needs: a way to talk to its tracer.

/// The number of a system call that Linux does not have. Its arguments are those of [`exchange`], as two pairs of an
/// address and a length.
pub const MESSAGE: i64 = 0x5351;

/// Hands `message` to the tracer, and returns how many bytes of `reply` it has filled.
pub fn exchange(message: &[u8], reply: &mut [u8]) -> usize {
    // SAFETY: A tracer only reads the first buffer and writes the second. Without one, the call fails.
    let filled = unsafe {
        libc::syscall(
            MESSAGE,
            message.as_ptr(),
            message.len(),
            reply.as_mut_ptr(),
            reply.len(),
        )
    };
    usize::try_from(filled).unwrap_or(0)
}
