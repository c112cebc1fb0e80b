//! Reads HTTP/1 as `POST /orders item=7` and `201 Created`. The headers are kept apart from that text.

use super::{GAP, SHOWN_BYTES_MAX, read_lines, shorten, show_value};
use crate::secrets::show_header;
use httparse::{EMPTY_HEADER, Header, Request, Response, Status};

const HEADERS_MAX: usize = 100;
const HEADER_BYTES_MAX: usize = 200;
/// So many bytes after a size are taken for the beginning of a chunk, although its end is not in the packet.
const PARTIAL_BYTES_MIN: usize = 1_000;

/// Returns the first line and the body of a request or a response, if the packet begins with one.
pub(super) fn read(bytes: &[u8]) -> Option<Vec<String>> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let (first_line, body) = if bytes.starts_with(b"HTTP/1.") {
        let mut response = Response::new(&mut headers);
        let status = response.parse(bytes).ok()?;
        let line = format!("{} {}", response.code?, response.reason.unwrap_or_default());
        (line, read_body(bytes, status, response.headers))
    } else {
        let mut request = Request::new(&mut headers);
        let status = request.parse(bytes).ok()?;
        // Up to its version, a request looks like any two words.
        request.version?;
        let line = format!("{} {}", request.method?, request.path?);
        (line, read_body(bytes, status, request.headers))
    };
    let message = format!("{} {}", show_value(first_line.as_bytes()), show_value(&body));
    Some(vec![message.trim_end().to_owned()])
}

/// Returns the headers of a request or a response without their credentials, as far as the packet has whole ones.
pub(super) fn read_headers(bytes: &[u8]) -> Vec<String> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let is_http = if bytes.starts_with(b"HTTP/1.") {
        Response::new(&mut headers).parse(bytes).is_ok()
    } else {
        Request::new(&mut headers).parse(bytes).is_ok()
    };
    let mut shown = Vec::new();
    let mut length = 0;
    for header in headers.iter().take_while(|header| is_http && !header.name.is_empty()) {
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

/// Returns as much of the body as the packet has.
fn read_body(bytes: &[u8], head: Status<usize>, headers: &[Header<'_>]) -> Vec<u8> {
    let Status::Complete(start) = head else {
        return Vec::new();
    };
    let mut rest = &bytes[start..];
    if !headers
        .iter()
        .any(|it| it.name.eq_ignore_ascii_case("transfer-encoding"))
    {
        return rest.to_vec();
    }
    let mut body = Vec::new();
    while let Ok(Status::Complete((start, length @ 1..))) = httparse::parse_chunk_size(rest) {
        let chunk = &rest[start..];
        let length = chunk.len().min(usize::try_from(length).unwrap_or(usize::MAX));
        body.extend(&chunk[..length]);
        rest = chunk.get(length + "\r\n".len()..).unwrap_or_default();
    }
    body
}
