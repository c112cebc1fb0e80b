//! A request of HTTP/1.1. Only a status of 2xx says what has become of it.

use super::answer::{Answer, Content, Meaning, Redirect, decode_text};
use super::exchange::{Exchange, Input, Step};
use super::request::{Filling, Request, spell};
use super::url::{Flaw, Protocol, Url};
use crate::loose_json::list_tokens;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Buf as _;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Number, Value};
use ureq_proto::client::state::{RecvBody, RecvResponse};
use ureq_proto::client::{Call, RecvBodyResult, RecvResponseResult, SendRequestResult};
use ureq_proto::http::{self, Response, Uri, header};
use ureq_proto::{BodyMode, Error};

/// What is encoded in a value: all but the unreserved characters of RFC 3986.
const IN_VALUE: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// What is encoded in the user's own path, which may have a query in a language such as SQL.
const IN_PATH: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'<')
    .add(b'>')
    .add(b'`')
    .add(b'{')
    .add(b'}');
const HEAD_BYTES_MAX: usize = 64 << 10;

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const SPELLING: &str =
    "write a method and a path, as in \"GET /items/{key}\". `headers` and `body` are keys of their own";

pub(super) struct Http {
    request: &'static Request,
    unsent: Option<Vec<u8>>,
    /// `None` once the answer is complete.
    phase: Option<Phase>,
}

enum Phase {
    Head(Call<RecvResponse>),
    Body(Call<RecvBody>, Box<Response<Vec<u8>>>),
}

/// Returns the bytes of a request, and the parser of its answer.
pub(super) fn encode(
    request: &Request,
    filling: &Filling<'_>,
    url: &Url,
    redirect: Option<&Redirect>,
) -> Result<(Vec<u8>, Call<RecvResponse>), Flaw> {
    let parts = request.send.trim().split_once(' ');
    let Some((method, path)) = parts.filter(|(method, path)| {
        method.bytes().all(|it| it.is_ascii_uppercase()) && path.starts_with('/') && !path.contains('\n')
    }) else {
        return Err(Flaw::new("this is no request of HTTP", SPELLING));
    };
    let path = path.strip_suffix(" HTTP/1.1").unwrap_or(path);
    let path = match redirect {
        Some(redirect) => redirect.path.clone(),
        None => {
            let path = request.fill(path, filling, encode_value);
            format!("{}{}", url.path, utf8_percent_encode(&path, IN_PATH))
        }
    };
    let mut headers: Vec<(&str, String)> = Vec::new();
    for (name, value) in &request.headers {
        if ["content-length", "transfer-encoding", "expect"].contains(&&*name.to_ascii_lowercase()) {
            return Err(Flaw::new(format!("the client chooses the header {name}"), "remove it"));
        }
        headers.push((name, request.fill(value, filling, |_, value| spell(value))));
    }
    if !url.user.is_empty() || url.password.is_some() {
        let login = format!("{}:{}", url.user, url.password.as_deref().unwrap_or_default());
        add_default(
            &mut headers,
            "authorization",
            format!("Basic {}", STANDARD.encode(login)),
        );
    }
    let body = request.body.as_ref().map(|body| {
        let kind = add_default(&mut headers, "content-type", guess_type(body).to_owned());
        if kind.contains("json") {
            request.fill(body, filling, quote_in_json)
        } else if kind.starts_with(FORM) {
            request.fill(body, filling, encode_value)
        } else {
            request.fill(body, filling, |_, value| spell(value))
        }
    });
    // Without a length, these methods would get a chunked body, which small servers cannot read.
    let body = body.or_else(|| matches!(method, "POST" | "PUT" | "PATCH").then(String::new));
    headers.extend(body.as_ref().map(|body| ("content-length", body.len().to_string())));
    let mut head = http::Request::builder()
        .method(method)
        .uri(format!("http://{}:{}{path}", url.host, url.port));
    for (name, value) in headers {
        head = head.header(name, value);
    }
    let invalid = |error: &dyn std::error::Error| Flaw::new(format!("the request is invalid: {error}"), SPELLING);
    let head = head.body(()).map_err(|error| invalid(&error))?;
    write(head, body.as_deref()).map_err(|error| invalid(&error))
}

/// Adds a header unless the user has, and returns its value.
fn add_default<'a>(headers: &mut Vec<(&'a str, String)>, name: &'a str, value: String) -> String {
    if let Some((_, own)) = headers.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)) {
        return own.to_ascii_lowercase();
    }
    headers.push((name, value.clone()));
    value
}

fn guess_type(body: &str) -> &'static str {
    let body = body.trim();
    let is_object = body
        .strip_prefix('{')
        .is_some_and(|it| it.trim_start().starts_with(['"', '}']));
    if is_object || body.starts_with(['[', '"']) {
        JSON
    } else if body.contains('=') && !body.contains(char::is_whitespace) {
        FORM
    } else {
        "text/plain"
    }
}

fn encode_value(_: &str, value: &Value) -> String {
    utf8_percent_encode(&spell(value), IN_VALUE).to_string()
}

/// Spells a value for the place after the JSON `before`, which may end within a string.
fn quote_in_json(before: &str, value: &Value) -> String {
    let quotes = before.replace(r"\\", "").replace("\\\"", "").matches('"').count();
    if quotes.is_multiple_of(2) {
        return value.to_string();
    }
    let quoted = Value::from(spell(value)).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

fn write(head: http::Request<()>, body: Option<&str>) -> Result<(Vec<u8>, Call<RecvResponse>), Error> {
    let mut call = Call::new(head)?;
    call.allow_non_standard_methods(true);
    if body.is_some() {
        call.force_send_body();
    }
    let mut call = call.proceed();
    let mut bytes = vec![0; HEAD_BYTES_MAX];
    let length = call.write(&mut bytes)?;
    bytes.truncate(length);
    let body = body.unwrap_or_default();
    bytes.extend(body.bytes());
    let call = match call.proceed()? {
        Some(SendRequestResult::RecvResponse(call)) => Some(call),
        Some(SendRequestResult::SendBody(mut call)) => {
            call.consume_direct_write(body.len())?;
            call.proceed()
        }
        Some(SendRequestResult::Await100(_)) | None => None,
    };
    Ok((bytes, call.ok_or(Error::OutputOverflow)?))
}

impl Http {
    pub(super) fn new(
        request: &'static Request,
        filling: &Filling<'_>,
        url: &Url,
        redirect: Option<&Redirect>,
    ) -> Result<Self, Flaw> {
        let (bytes, call) = encode(request, filling, url, redirect)?;
        Ok(Self {
            request,
            unsent: Some(bytes),
            phase: Some(Phase::Head(call)),
        })
    }

    /// Returns the answer if it is complete.
    fn read(&mut self, input: &mut Input) -> Result<Option<Answer>, Error> {
        loop {
            let (phase, used) = match self.phase.take().expect("the answer is not complete") {
                Phase::Head(mut call) => {
                    let allows_partial_redirect = false;
                    match call.try_response(&input.bytes, allows_partial_redirect)? {
                        // An interim answer is used up without a result.
                        (used, None) => (Phase::Head(call), used),
                        (used, Some(head)) => {
                            let response = Box::new(head.map(|()| Vec::new()));
                            let must_close = match call.proceed() {
                                Some(RecvResponseResult::RecvBody(call)) => {
                                    input.bytes.advance(used);
                                    self.phase = Some(Phase::Body(call, response));
                                    continue;
                                }
                                Some(RecvResponseResult::Redirect(call)) => call.must_close_connection(),
                                Some(RecvResponseResult::Cleanup(call)) => call.must_close_connection(),
                                None => true,
                            };
                            input.bytes.advance(used);
                            return Ok(Some(self.conclude(&response, must_close, true)));
                        }
                    }
                }
                Phase::Body(mut call, mut response) => {
                    let mut part = vec![0; input.bytes.len()];
                    let (used, length) = call.read(&input.bytes, &mut part)?;
                    response.body_mut().extend(&part[..length]);
                    let has_length = call.body_mode() != BodyMode::CloseDelimited;
                    if call.can_proceed() && (has_length || input.has_ended) {
                        input.bytes.advance(used);
                        let must_close = match call.proceed() {
                            Some(RecvBodyResult::Redirect(call)) => call.must_close_connection(),
                            Some(RecvBodyResult::Cleanup(call)) => call.must_close_connection(),
                            None => true,
                        };
                        return Ok(Some(self.conclude(&response, must_close, has_length)));
                    }
                    (Phase::Body(call, response), used)
                }
            };
            input.bytes.advance(used);
            self.phase = Some(phase);
            if used == 0 {
                return Ok(None);
            }
        }
    }

    /// Without `has_length`, only the end of the connection has ended the body.
    fn conclude(&self, response: &Response<Vec<u8>>, must_close: bool, has_length: bool) -> Answer {
        let status = response.status().as_u16();
        let body = decode_text(response.body());
        let body = body.trim();
        let json = parse_json(body);
        let words: Vec<&str> = body.split_whitespace().collect();
        let text = format!(
            "{status} {}",
            if body.is_empty() {
                "(empty)".to_owned()
            } else {
                words.join(" ")
            }
        );
        let is_cut = !has_length
            && json.is_none()
            && (body.starts_with(['{', '[', '"']) || body.is_empty() && self.request.pointer.is_some());
        let answer = match (status, &self.request.pointer) {
            (_, _) if is_cut && status < 300 => {
                Answer::new(text, Meaning::Lost).advise("that JSON is cut short or invalid")
            }
            (200..300, Some(pointer)) => {
                let picked = json.and_then(|json| pick(&json, pointer));
                let shown = picked.as_ref().map_or_else(|| "(nothing)".to_owned(), Value::to_string);
                let absent = Content::Absent(
                    "`pointer` finds nothing in it. Correct that, or list \"200 (nothing)\" under `missing`, \
                     `mismatch` or `refused`",
                );
                Answer {
                    aliases: vec![format!("{status} {shown}")],
                    ..Answer::new(text, Meaning::Done(picked.map_or(absent, Content::Value)))
                }
            }
            (200..300, None) => Answer::new(text, Meaning::Done(read_body(body, json))),
            // A timeout and a limit on the rate say nothing against the request.
            (408 | 429, _) => Answer::new(text, Meaning::Failed),
            (300..400, _) => Answer {
                redirect: read_redirect(response),
                ..Answer::new(text, Meaning::Failed).advise(
                    "a write follows a redirect only if its status is listed under `refused`, which says that it has \
                     had no effect. No request follows one to TLS, or to an unknown host",
                )
            },
            (400..500, _) => Answer::new(text, Meaning::Failed).suspect(),
            // A proxy may have passed the request on, and a server may have failed after its commit.
            _ => Answer::new(text, Meaning::Lost),
        };
        Answer {
            keeps_connection: !must_close,
            ..answer
        }
    }
}

impl Exchange for Http {
    fn advance(&mut self, input: &mut Input) -> Step {
        if let Some(bytes) = self.unsent.take() {
            return Step::Send(bytes);
        }
        match self.read(input) {
            Ok(answer) => answer.map_or(Step::Wait, Step::from),
            Err(_) => Answer::garbled(&input.bytes).into(),
        }
    }
}

/// Parses JSON. A number that would be rounded or spelt otherwise, such as an identifier of 128 bits, becomes a text.
fn parse_json(body: &str) -> Option<Value> {
    let mut exact = String::with_capacity(body.len());
    for token in list_tokens(body) {
        let is_number = token.starts_with(|it: char| it == '-' || it.is_ascii_digit());
        if is_number
            && token
                .parse::<Number>()
                .is_ok_and(|it| it.is_f64() && it.to_string() != token)
        {
            exact.extend(["\"", token, "\""]);
        } else {
            exact += token;
        }
    }
    serde_json::from_str(&exact).ok()
}

/// Reads a body as JSON, or else as one value on each line.
fn read_body(body: &str, json: Option<Value>) -> Content {
    match json {
        Some(json @ (Value::Array(_) | Value::Object(_) | Value::Null | Value::Bool(_))) => Content::Value(json),
        Some(text @ Value::String(_)) => Content::Value(vec![text].into()),
        _ if body.is_empty() => Content::Empty,
        // A number stays as it is spelt, since a long identifier would lose digits.
        _ => Content::Value(body.lines().map(str::trim).filter(|line| !line.is_empty()).collect()),
    }
}

/// Follows a JSON pointer (RFC 6901). A `*` leads into each item of a list or an object, and makes the result a list.
fn pick(json: &Value, pointer: &str) -> Option<Value> {
    let split = pointer.match_indices("/*").find_map(|(start, _)| {
        let rest = &pointer[start + "/*".len()..];
        (rest.is_empty() || rest.starts_with('/')).then_some((&pointer[..start], rest))
    });
    let Some((head, rest)) = split else {
        return json.pointer(pointer).cloned();
    };
    let items: Vec<&Value> = match json.pointer(head)? {
        Value::Array(items) => items.iter().collect(),
        Value::Object(named) => named.values().collect(),
        // Go writes an empty list so.
        Value::Null => Vec::new(),
        _ => return None,
    };
    let mut picked = Vec::new();
    for item in items {
        match pick(item, rest)? {
            Value::Array(inner) => picked.extend(inner),
            value => picked.push(value),
        }
    }
    Some(picked.into())
}

fn read_redirect(response: &Response<Vec<u8>>) -> Option<Redirect> {
    // 303 points to the result of a request, which is not to be sent there.
    if !matches!(response.status().as_u16(), 301 | 302 | 307 | 308) {
        return None;
    }
    let location = response.headers().get(header::LOCATION)?.to_str().ok()?;
    let uri: Uri = location.parse().ok()?;
    let server = match uri.authority() {
        Some(authority) => {
            let url = Url::parse(&format!("{}://{authority}", uri.scheme_str()?)).ok();
            Some(
                url.filter(|url| url.protocol == Protocol::Http)
                    .map(|url| (url.host, url.port))?,
            )
        }
        None => None,
    };
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let path = format!("{}{query}", uri.path());
    Some(Redirect { server, path })
}
