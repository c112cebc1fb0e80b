//! Follows the heads of HTTP/1 from one packet to the next.
//!
//! A packet is shown by itself, but the rest of a header has no name by which its value could be masked. Only the
//! earlier packets of its connection tell that it is one.

use httparse::{EMPTY_HEADER, Request, Response, Status};
use memchr::memmem;
use squall_net::packet::Segment;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Ends the first line of a request, and begins that of a response.
const VERSION: &[u8] = b"HTTP/1.";
const END_OF_HEAD: &[u8] = b"\r\n\r\n";
/// Stands for the part of a request's first line before its version.
const REQUEST_START: &[u8] = b"GET / ";
const HEADERS_MAX: usize = 256;
/// How much is kept of a line that has not ended. Its name comes first.
const LINE_BYTES_MAX: usize = 256;
/// How many unfinished heads are followed, and how many packets are remembered in case they are sent again.
const ENTRIES_MAX: usize = 4_096;

/// Where in a head a packet begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InHead {
    /// At the start of a header, or of the empty line.
    AtLine,
    WithinLine,
}

/// One direction of a connection: the number of the connection, and the end that receives.
pub(super) type Direction = (u64, usize);

#[derive(Clone, Default)]
pub(super) struct Heads {
    /// What the parser needs of each unfinished head: its first line from the version on, and its unfinished line.
    open: BTreeMap<Direction, Vec<u8>>,
    /// The packets that began in a head, by their offsets.
    continuations: BTreeMap<(Direction, u64), InHead>,
}

impl Heads {
    /// Takes the next segment of a direction. Returns where it begins, if that is in a head.
    pub(super) fn read(&mut self, direction: Direction, segment: &Segment) -> Option<InHead> {
        if segment.is_repeated {
            return self.continuations.get(&(direction, segment.offset)).copied();
        }
        let before = self.open.remove(&direction).unwrap_or_default();
        let joined;
        let (start, bytes) = if before.is_empty() {
            (
                ends_request_line(&segment.bytes).then_some(InHead::WithinLine),
                &*segment.bytes,
            )
        } else {
            joined = [&before, &*segment.bytes].concat();
            (locate(&before, &joined), &*joined)
        };
        if let Some(head) = find_unfinished(bytes) {
            self.open.insert(direction, abridge(head));
        }
        if let Some(start) = start {
            self.continuations.insert((direction, segment.offset), start);
        }
        // The oldest connections come first.
        if self.open.len() > ENTRIES_MAX {
            self.open.pop_first();
        }
        if self.continuations.len() > ENTRIES_MAX {
            self.continuations.pop_first();
        }
        start
    }
}

/// Returns where the first version of HTTP begins.
fn find_version(bytes: &[u8]) -> Option<usize> {
    // Preparing the search costs more than running it over a packet.
    static FINDER: LazyLock<memmem::Finder<'static>> = LazyLock::new(|| memmem::Finder::new(VERSION));
    FINDER.find(bytes)
}

/// Returns where the bytes that follow `before` begin, unless the two, `joined`, turn out to be no head.
fn locate(before: &[u8], joined: &[u8]) -> Option<InHead> {
    // A packet of any protocol may end with `H`. And after half of the empty line, no header is left.
    if !joined.starts_with(VERSION) || before.ends_with(b"\n\r") {
        return None;
    }
    parse(joined)?;
    Some(if before.ends_with(b"\n") {
        InHead::AtLine
    } else {
        InHead::WithinLine
    })
}

/// Returns whether bytes begin with only the end of a request's first line, which was cut before its version.
fn ends_request_line(bytes: &[u8]) -> bool {
    let Some(version) = find_version(bytes) else {
        return false;
    };
    let before = &bytes[..version];
    // A whole line has a method and a path. A response has no line break right after its version.
    let words = before.split(|byte| *byte == b' ').filter(|word| !word.is_empty());
    let after = bytes.get(version + VERSION.len() + 1).copied();
    words.count() < 2 && !before.contains(&b'\n') && after == Some(b'\r')
}

/// Parses a head from its version on. Returns `None` if it is none.
fn parse(head: &[u8]) -> Option<Status<usize>> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    if let Ok(status) = Response::new(&mut headers).parse(head) {
        return Some(status);
    }
    let request = [REQUEST_START, head].concat();
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    Request::new(&mut headers).parse(&request).ok()
}

/// Returns the head with which `bytes` end, from its version on, if that is not complete.
fn find_unfinished(bytes: &[u8]) -> Option<&[u8]> {
    // Most packets are of another protocol, and need only this one search.
    if let Some(first) = find_version(bytes) {
        let last_end = memmem::find_iter(&bytes[first..], END_OF_HEAD).last();
        let rest = &bytes[first + last_end.unwrap_or(0)..];
        let mut heads = memmem::find_iter(rest, VERSION).map(|start| &rest[start..]);
        if let Some(head) = heads.find(|head| parse(head) == Some(Status::Partial)) {
            return Some(head);
        }
    }
    let mut starts = (1..VERSION.len()).map(|length| &VERSION[..length]);
    starts.find(|start| bytes.ends_with(start))
}

/// Leaves out the whole headers of an unfinished head, and the middle of a long last line.
fn abridge(head: &[u8]) -> Vec<u8> {
    let first_end = memchr::memchr(b'\n', head).map_or(0, |at| at + 1);
    let last_start = memchr::memrchr(b'\n', head).map_or(0, |at| at + 1);
    let mut last = head[last_start..].to_vec();
    if last.len() > LINE_BYTES_MAX {
        // The last byte may be half of a line break.
        last.drain(LINE_BYTES_MAX - 1..last.len() - 1);
    }
    [&head[..first_end], &last].concat()
}
