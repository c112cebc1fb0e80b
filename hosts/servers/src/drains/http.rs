//! Pairs the requests and the responses of HTTP/1 on one connection, whose bytes come in pieces of any size.
//!
//! A body is only counted. See section 6.3 of RFC 9112 for where it ends.

use crate::identifiers::generalize;
use httparse::{EMPTY_HEADER, Header, Status};
use std::collections::VecDeque;

const HEADERS_MAX: usize = 100;
const HEAD_BYTES_MAX: usize = 64 << 10;

#[derive(Default)]
pub(super) struct Exchanges {
    requests: Stream,
    responses: Stream,
    /// The requests whose responses are not complete, the oldest first.
    open: VecDeque<Exchange>,
    /// Whether the connection has gone on with another protocol, as after `Upgrade`.
    is_lost: bool,
}

struct Exchange {
    /// Such as `POST /orders/#`.
    name: String,
    /// Whether the server has read all of its body.
    is_read: bool,
}

/// One direction of the connection.
#[derive(Default)]
struct Stream {
    /// The head or the line that is not complete yet.
    pending: Vec<u8>,
    /// `None` between two messages, and in a head.
    body: Option<Body>,
}

#[derive(Clone, Copy)]
enum Body {
    /// So many bytes are left.
    Length(u64),
    ChunkSize,
    /// So many bytes are left of a chunk, with the end of its line.
    Chunk(u64),
    Trailers,
}

fn find_header<'a>(headers: &[Header<'a>], name: &str) -> Option<&'a str> {
    let header = headers.iter().find(|it| it.name.eq_ignore_ascii_case(name))?;
    str::from_utf8(header.value).ok().map(str::trim)
}

/// Returns the body that the headers announce, if they say where it ends.
fn find_body(headers: &[Header<'_>]) -> Option<Body> {
    if find_header(headers, "transfer-encoding").is_some_and(|it| it.to_ascii_lowercase().ends_with("chunked")) {
        return Some(Body::ChunkSize);
    }
    find_header(headers, "content-length")?.parse().ok().map(Body::Length)
}

impl Stream {
    /// Takes a line. Returns it once it is complete.
    fn take_line(&mut self, bytes: &mut &[u8]) -> Option<Vec<u8>> {
        let end = bytes.iter().position(|byte| *byte == b'\n');
        let (line, rest) = bytes.split_at(end.map_or(bytes.len(), |end| end + 1));
        self.pending
            .extend(&line[..line.len().min(HEAD_BYTES_MAX.saturating_sub(self.pending.len()))]);
        *bytes = rest;
        end.map(|_| std::mem::take(&mut self.pending))
    }

    /// Takes what belongs to the current body. Returns whether that is complete.
    fn skip_body(&mut self, bytes: &mut &[u8]) -> bool {
        while let Some(body) = self.body {
            self.body = match body {
                Body::Length(0) => None,
                Body::Chunk(0) => Some(Body::ChunkSize),
                _ if bytes.is_empty() => return false,
                Body::Length(left) => Some(Body::Length(skip(bytes, left))),
                Body::Chunk(left) => Some(Body::Chunk(skip(bytes, left))),
                Body::ChunkSize => match self.take_line(bytes).map(|line| httparse::parse_chunk_size(&line)) {
                    None => return false,
                    Some(Ok(Status::Complete((_, 0)))) => Some(Body::Trailers),
                    Some(Ok(Status::Complete((_, size)))) => Some(Body::Chunk(size.saturating_add(2))),
                    // Nobody can tell where such a message ends, so it is not held against the server.
                    Some(_) => None,
                },
                Body::Trailers => match self.take_line(bytes) {
                    Some(line) if line.trim_ascii().is_empty() => None,
                    _ => Some(Body::Trailers),
                },
            };
        }
        true
    }

    /// Adds bytes to the head, and returns all of that.
    fn extend_head(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut head = std::mem::take(&mut self.pending);
        head.extend(&bytes[..bytes.len().min(HEAD_BYTES_MAX - head.len())]);
        head
    }
}

/// Skips up to `left` bytes, and returns how many are then left.
fn skip(bytes: &mut &[u8], left: u64) -> u64 {
    let skipped = left.min(bytes.len() as u64);
    *bytes = &bytes[skipped as usize..];
    left - skipped
}

impl Exchanges {
    /// Takes what the server has read. Returns `false` if that is no HTTP.
    pub(super) fn read(&mut self, mut bytes: &[u8]) -> bool {
        while !bytes.is_empty() && !self.is_lost {
            if self.requests.body.is_none() {
                let known = self.requests.pending.len();
                let head = self.requests.extend_head(bytes);
                let mut headers = [EMPTY_HEADER; HEADERS_MAX];
                let mut request = httparse::Request::new(&mut headers);
                match request.parse(&head) {
                    Ok(Status::Complete(end)) => bytes = &bytes[end - known..],
                    Ok(Status::Partial) if head.len() < HEAD_BYTES_MAX => {
                        self.requests.pending = head;
                        return true;
                    }
                    _ => return false,
                }
                let path = request.path.and_then(|it| it.split('?').next()).unwrap_or_default();
                self.open.push_back(Exchange {
                    name: format!("{} {}", request.method.unwrap_or_default(), generalize(path)),
                    is_read: false,
                });
                self.requests.body = find_body(request.headers);
            }
            // The server may have answered before it has read the body. No request is open then.
            if self.requests.skip_body(&mut bytes)
                && let Some(latest) = self.open.back_mut()
            {
                latest.is_read = true;
            }
        }
        true
    }

    /// Takes what the server has written.
    pub(super) fn write(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let Some(oldest) = self.open.front() else {
                // An error for what was only the beginning of a head.
                return self.requests.pending.clear();
            };
            if self.responses.body.is_none() {
                let known = self.responses.pending.len();
                let head = self.responses.extend_head(bytes);
                let mut headers = [EMPTY_HEADER; HEADERS_MAX];
                let mut response = httparse::Response::new(&mut headers);
                match response.parse(&head) {
                    Ok(Status::Complete(end)) => bytes = &bytes[end - known..],
                    Ok(Status::Partial) if head.len() < HEAD_BYTES_MAX => return self.responses.pending = head,
                    _ => return self.lose(),
                }
                let kind = find_header(response.headers, "content-type").unwrap_or_default();
                self.responses.body = match (response.code.unwrap_or_default(), find_body(response.headers)) {
                    (100 | 102..200, _) => continue,
                    (101, _) => return self.lose(),
                    (204 | 304, _) => None,
                    _ if oldest.name.starts_with("HEAD ") => None,
                    // A stream of events has no end to wait for, and neither has a body that lasts until the close.
                    _ if kind.starts_with("text/event-stream") => return self.lose(),
                    (_, None) => return self.lose(),
                    (_, body) => body,
                };
            }
            if self.responses.skip_body(&mut bytes) {
                self.open.pop_front();
            }
        }
    }

    fn lose(&mut self) {
        self.open.clear();
        self.is_lost = true;
    }

    pub(super) fn list_unanswered(&self) -> impl Iterator<Item = &str> {
        self.open.iter().filter(|it| it.is_read).map(|it| it.name.as_str())
    }
}
