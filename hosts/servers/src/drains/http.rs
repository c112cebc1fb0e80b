//! Pairs the requests and the responses of HTTP/1 on one connection, whose bytes come in pieces of any size.
//!
//! A body is only counted. See section 6.3 of RFC 9112 for where it ends.

use super::pieces::{HEAD_BYTES_MAX, keep, skip, take_line};
use crate::identifiers::generalize;
use httparse::{EMPTY_HEADER, Header, Status};
use std::collections::VecDeque;

const HEADERS_MAX: usize = 100;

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
    /// It ends with the connection.
    UntilClose,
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
    /// Takes what belongs to the current body. Returns whether that is complete.
    fn skip_body(&mut self, bytes: &mut &[u8]) -> bool {
        while let Some(body) = self.body {
            self.body = match body {
                Body::Length(0) => None,
                Body::Chunk(0) => Some(Body::ChunkSize),
                _ if bytes.is_empty() => return false,
                Body::UntilClose => {
                    *bytes = &[];
                    return false;
                }
                Body::Length(left) => Some(Body::Length(skip(bytes, left))),
                Body::Chunk(left) => Some(Body::Chunk(skip(bytes, left))),
                Body::ChunkSize => {
                    match take_line(&mut self.pending, bytes).map(|line| httparse::parse_chunk_size(&line)) {
                        None => return false,
                        Some(Ok(Status::Complete((_, 0)))) => Some(Body::Trailers),
                        Some(Ok(Status::Complete((_, size)))) => Some(Body::Chunk(size.saturating_add(2))),
                        // Nobody can tell where such a message ends, so it is not held against the server.
                        Some(_) => None,
                    }
                }
                Body::Trailers => match take_line(&mut self.pending, bytes) {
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
        keep(&mut head, bytes);
        head
    }
}

impl Exchanges {
    /// Takes what the server has read. What is no HTTP is left out.
    pub(super) fn read(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() && !self.is_lost {
            if self.requests.body.is_none() {
                let known = self.requests.pending.len();
                let head = self.requests.extend_head(bytes);
                let mut headers = [EMPTY_HEADER; HEADERS_MAX];
                let mut request = httparse::Request::new(&mut headers);
                match request.parse(&head) {
                    Ok(Status::Complete(end)) => bytes = &bytes[end - known..],
                    Ok(Status::Partial) if head.len() < HEAD_BYTES_MAX => {
                        return self.requests.pending = head;
                    }
                    _ => return,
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
                    // A stream of events has no end to wait for.
                    _ if kind.starts_with("text/event-stream") => return self.lose(),
                    (_, None) => Some(Body::UntilClose),
                    (_, body) => body,
                };
            }
            if self.responses.skip_body(&mut bytes) {
                self.open.pop_front();
            }
        }
    }

    /// Returns whether the next bytes would begin a request.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_lost && self.requests.body.is_none() && self.requests.pending.is_empty()
    }

    /// Takes the end of the connection that the server has brought about itself.
    pub(super) fn close(&mut self) {
        if matches!(self.responses.body, Some(Body::UntilClose)) {
            self.lose();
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
