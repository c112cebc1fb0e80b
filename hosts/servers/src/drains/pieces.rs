//! Takes lines and counted bytes from a stream that comes in pieces of any size.

/// How much is kept of a line, or of the beginning of a message.
pub(super) const HEAD_BYTES_MAX: usize = 64 << 10;

/// Takes a line, whose beginning is `pending`. Returns it once it is complete.
pub(super) fn take_line(pending: &mut Vec<u8>, bytes: &mut &[u8]) -> Option<Vec<u8>> {
    let end = bytes.iter().position(|byte| *byte == b'\n');
    let (line, rest) = bytes.split_at(end.map_or(bytes.len(), |end| end + 1));
    keep(pending, line);
    *bytes = rest;
    end.map(|_| std::mem::take(pending))
}

/// Adds as many of the bytes as there is room for.
pub(super) fn keep(head: &mut Vec<u8>, bytes: &[u8]) {
    head.extend(&bytes[..bytes.len().min(HEAD_BYTES_MAX.saturating_sub(head.len()))]);
}

/// Skips up to `left` bytes, and returns how many are then left.
pub(super) fn skip(bytes: &mut &[u8], left: u64) -> u64 {
    let skipped = left.min(bytes.len() as u64);
    *bytes = &bytes[skipped as usize..];
    left - skipped
}
