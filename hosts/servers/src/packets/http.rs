//! Reads HTTP/1 as `POST /orders item=7` and `201 Created`. The headers are kept apart from that text.

use super::{GAP, SHOWN_BYTES_MAX, read_lines, shorten, show_value};
use crate::secrets::{InHead, show_header};
use httparse::{EMPTY_HEADER, Header, Request, Response, Status};

const HEADERS_MAX: usize = 100;
const HEADER_BYTES_MAX: usize = 200;
/// So many bytes after a size are taken for the beginning of a chunk, although its end is not in the packet.
const PARTIAL_BYTES_MIN: usize = 1_000;

/// As much of the head of a request or a response as a packet has.
struct Head<'a> {
    first_line: String,
    /// Only whole ones.
    headers: Vec<Header<'a>>,
    /// What follows it in the packet.
    rest: &'a [u8],
}

impl<'a> Head<'a> {
    fn parse(bytes: &'a [u8]) -> Option<Self> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let (first_line, status) = if bytes.starts_with(b"HTTP/1.") {
            let mut response = Response::new(&mut headers);
            let status = response.parse(bytes).ok()?;
            let line = format!("{} {}", response.code?, response.reason.unwrap_or_default());
            (line, status)
        } else {
            let mut request = Request::new(&mut headers);
            let status = request.parse(bytes).ok()?;
            // Up to its version, a request looks like any two words.
            request.version?;
            (format!("{} {}", request.method?, request.path?), status)
        };
        Some(Self {
            first_line,
            headers: headers.into_iter().take_while(|it| !it.name.is_empty()).collect(),
            rest: match status {
                Status::Complete(start) => &bytes[start..],
                Status::Partial => &[],
            },
        })
    }

    fn find_header(&self, name: &str) -> Option<&'a [u8]> {
        let header = self.headers.iter().find(|it| it.name.eq_ignore_ascii_case(name));
        header.map(|it| it.value)
    }

    /// Returns as much of the body as the packet has, and what follows that.
    fn split_body(&self) -> (Vec<u8>, &'a [u8]) {
        // An interim response has no body, nor has the answer to a HEAD, whatever length it announces.
        if Self::parse(self.rest).is_some() {
            return (Vec::new(), self.rest);
        }
        if self.find_header("transfer-encoding").is_some() {
            return split_chunked(self.rest);
        }
        let length = self.find_header("content-length");
        let length = length.and_then(|it| str::from_utf8(it).ok()?.trim().parse().ok());
        let split = length.and_then(|length| self.rest.split_at_checked(length));
        let (body, rest) = split.unwrap_or((self.rest, &[]));
        (body.to_vec(), rest)
    }
}

/// Returns the messages with which a packet begins, each with its body, and the bytes after them.
fn split_messages(mut bytes: &[u8]) -> (Vec<(Head<'_>, Vec<u8>)>, &[u8]) {
    let mut messages = Vec::new();
    while let Some(head) = Head::parse(bytes) {
        let (body, rest) = head.split_body();
        messages.push((head, body));
        bytes = rest;
    }
    (messages, bytes)
}

/// Returns the first line and the body of each request or response, if the packet begins with one.
pub(super) fn read(bytes: &[u8]) -> Option<Vec<String>> {
    let (messages, rest) = split_messages(bytes);
    if messages.is_empty() {
        return None;
    }
    let mut shown = Vec::new();
    for (head, body) in messages {
        let message = format!("{} {}", show_value(head.first_line.as_bytes()), show_value(&body));
        shown.push(message.trim_end().to_owned());
    }
    shown.extend(read_lines(rest));
    Some(shown)
}

/// Returns the headers of a packet's requests or responses, without their credentials.
pub(super) fn read_headers(bytes: &[u8]) -> Vec<String> {
    let (messages, _) = split_messages(bytes);
    let mut shown = Vec::new();
    let mut length = 0;
    for header in messages.iter().flat_map(|(head, _)| &head.headers) {
        if length > SHOWN_BYTES_MAX {
            shown.push(GAP.to_owned());
            break;
        }
        let line = shorten(
            &show_header(header.name, &String::from_utf8_lossy(header.value)),
            HEADER_BYTES_MAX,
        );
        length += line.len();
        shown.push(line);
    }
    shown
}

/// Returns the lines of a packet that goes on with a head, and the bytes after that head. A part of a header cannot be
/// told from a credential, so only whole ones are shown.
pub(super) fn read_rest_of_head(bytes: &[u8], start: InHead) -> (Vec<String>, &[u8]) {
    let mut shown = Vec::new();
    let mut end = 0;
    for whole in bytes.split_inclusive(|byte| *byte == b'\n') {
        let is_rest = end == 0 && start == InHead::WithinLine;
        end += whole.len();
        let line = String::from_utf8_lossy(whole.trim_ascii_end());
        let is_whole = !is_rest && whole.ends_with(b"\n");
        match line.split_once(':').filter(|_| is_whole) {
            Some((name, value)) => shown.push(shorten(&show_header(name, value.trim()), HEADER_BYTES_MAX)),
            None if line.is_empty() && is_whole => break,
            None if line.is_empty() => {}
            None => shown.push(GAP.to_owned()),
        }
    }
    (shown, &bytes[end..])
}

/// Returns the chunks of a packet that goes on with a chunked body, such as the events of a watch, without their sizes.
pub(super) fn read_chunks(bytes: &[u8]) -> Option<Vec<String>> {
    let mut chunks: Vec<&[u8]> = Vec::new();
    let mut rest = bytes;
    while let Some(first) = rest.first() {
        let Status::Complete((start, length)) = httparse::parse_chunk_size(rest).ok()? else {
            return None;
        };
        if !first.is_ascii_hexdigit() {
            return None;
        }
        let Some((chunk, after)) = rest[start..].split_at_checked(usize::try_from(length).ok()?) else {
            chunks.push(Some(&rest[start..]).filter(|part| part.len() >= PARTIAL_BYTES_MIN)?);
            break;
        };
        chunks.push(if chunk.is_empty() { b"(end of the body)" } else { chunk });
        rest = after.strip_prefix(b"\r\n")?;
    }
    // Lines of numbers, as memcached answers them, may look like a size and its chunk.
    let is_numbers = |chunk: &&[u8]| chunk.iter().all(|it| it.is_ascii_digit() || it.is_ascii_whitespace());
    if chunks.iter().all(is_numbers) {
        return None;
    }
    Some(chunks.into_iter().flat_map(read_lines).collect())
}

/// Returns as much of a chunked body as the packet has, and what follows its trailers.
fn split_chunked(mut rest: &[u8]) -> (Vec<u8>, &[u8]) {
    let mut body = Vec::new();
    while let Ok(Status::Complete((start, length @ 1..))) = httparse::parse_chunk_size(rest) {
        let chunk = &rest[start..];
        let length = chunk.len().min(usize::try_from(length).unwrap_or(usize::MAX));
        body.extend(&chunk[..length]);
        rest = chunk.get(length + "\r\n".len()..).unwrap_or_default();
    }
    let end = memchr::memmem::find(rest, b"\r\n\r\n").map_or(rest.len(), |at| at + "\r\n\r\n".len());
    (body, &rest[end..])
}
