//! Names a request by what it does, without its values, and a reply by its status.
//!
//! Every send of a run passes here, so this reads only the first few words. The other modules show whole packets.

use crate::identifiers::generalize;
use httparse::{EMPTY_HEADER, Header, Status};
use std::collections::BTreeMap;

const HEADERS_MAX: usize = 100;
/// The longest word that is taken for a command.
const VERB_BYTES_MAX: usize = 24;
/// How much of a statement is searched for its table.
const STATEMENT_BYTES_MAX: usize = 2_000;
/// How many prepared statements of a connection are remembered.
const STATEMENTS_MAX: usize = 200;
/// The commands of Redis whose first argument is a command too.
const WITH_SUBCOMMAND: [&str; 8] = [
    "CLIENT", "CLUSTER", "CONFIG", "FUNCTION", "REPLCONF", "SCRIPT", "SENTINEL", "XGROUP",
];

/// The beginning of a request.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Request {
    /// Such as `POST /orders/#`, `HSET job:#` or `UPDATE orders`.
    pub name: String,
    pub is_http: bool,
    /// The bytes of its body that are still to come.
    pub unsent: usize,
}

/// The beginning of a reply.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Reply {
    /// The status of HTTP, or the first word of an error.
    pub kind: Option<String>,
    /// The bytes of its body that are still to come.
    pub unsent: usize,
}

/// What the earlier bytes of one direction of a connection tell about the next.
#[derive(Default)]
pub(crate) struct Dialect {
    /// Whether a request was one of HTTP, Redis or PostgreSQL. A word is then only a part of a body.
    is_framed: bool,
    /// The name of the request for each prepared statement of PostgreSQL.
    statements: Statements,
}

type Statements = BTreeMap<Vec<u8>, String>;

impl Request {
    pub(crate) fn verb(&self) -> &str {
        self.name.split(' ').next().unwrap_or_default()
    }
}

/// Returns the request with which some bytes begin, if they can be decoded.
pub(crate) fn read_request(bytes: &[u8], dialect: &mut Dialect) -> Option<Request> {
    let named = |name| Request {
        name,
        ..Request::default()
    };
    let framed = read_http(bytes).or_else(|| name_command(bytes, dialect).map(named));
    // HTTP/2 begins with a line of text too.
    dialect.is_framed |= framed.is_some() || bytes.starts_with(b"PRI * HTTP/2");
    if dialect.is_framed {
        return framed;
    }
    read_verb(bytes).map(|verb| named(verb.to_owned()))
}

/// Names the command of Redis or PostgreSQL with which some bytes begin.
pub(crate) fn name_command(bytes: &[u8], dialect: &mut Dialect) -> Option<String> {
    name_redis(bytes).or_else(|| name_postgres(bytes, &mut dialect.statements))
}

pub(crate) fn read_reply(bytes: &[u8]) -> Reply {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    if bytes.starts_with(b"HTTP/1.")
        && let Ok(head) = response.parse(bytes)
    {
        return Reply {
            kind: response.code.map(|code| code.to_string()),
            // The answer to a HEAD announces a body too. Its connection's later replies then go unnoticed for a while.
            unsent: count_unsent(bytes, head, response.headers),
        };
    }
    let kind = match bytes {
        [b'-', error @ ..] => read_verb(error),
        [b'E', _, _, _, _, b'S', ..] => Some("ERROR"),
        _ => None,
    };
    Reply {
        kind: kind.map(str::to_owned),
        unsent: 0,
    }
}

fn read_http(bytes: &[u8]) -> Option<Request> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let head = request.parse(bytes).ok()?;
    // Up to its version, a request looks like any two words.
    request.version?;
    let path = request.path?.split('?').next()?;
    Some(Request {
        name: format!("{} {}", request.method?, generalize(path)),
        is_http: true,
        unsent: count_unsent(bytes, head, request.headers),
    })
}

fn count_unsent(bytes: &[u8], head: Status<usize>, headers: &[Header<'_>]) -> usize {
    let length = headers.iter().find(|it| it.name.eq_ignore_ascii_case("content-length"));
    let length = length.and_then(|it| str::from_utf8(it.value).ok()?.trim().parse::<usize>().ok());
    match (head, length) {
        (Status::Complete(start), Some(length)) => length.saturating_sub(bytes.len() - start),
        _ => 0,
    }
}

/// Returns the first word of a protocol of text lines, such as that of memcached, NATS or SMTP.
fn read_verb(bytes: &[u8]) -> Option<&str> {
    let end = bytes
        .iter()
        .take(VERB_BYTES_MAX)
        .position(|byte| b" \r\n".contains(byte))?;
    let is_verb = end >= 2
        && bytes[..end]
            .iter()
            .all(|byte| byte.is_ascii_alphabetic() || *byte == b'_');
    // A chunk of HTTP begins with its size.
    let is_size = bytes[end] == b'\r' && bytes[..end].iter().all(u8::is_ascii_hexdigit);
    // Encrypted bytes begin like this now and then, but do not go on as a line of text.
    let mut line = bytes.iter().take_while(|byte| **byte != b'\n');
    let is_line = bytes.contains(&b'\n') && line.all(|byte| !byte.is_ascii_control() || b"\t\r".contains(byte));
    str::from_utf8(&bytes[..end])
        .ok()
        .filter(|_| is_verb && is_line && !is_size)
}

fn name_redis(bytes: &[u8]) -> Option<String> {
    let mut rest = bytes;
    let mut name = name_words(&take_command(&mut rest)?)?;
    // Every transaction begins alike.
    if name == "MULTI"
        && let Some(first) = take_command(&mut rest).and_then(|words| name_words(&words))
    {
        name = format!("MULTI {first}");
    }
    Some(name)
}

/// Takes an array of strings in RESP, as far as the bytes have it.
fn take_command<'a>(rest: &mut &'a [u8]) -> Option<Vec<&'a [u8]>> {
    let count = take_length(rest, b'*')?;
    let mut words = Vec::new();
    while words.len() < count
        && let Some(length) = take_length(rest, b'$')
    {
        words.push(&rest[..length.min(rest.len())]);
        *rest = rest.get(length.saturating_add(2)..).unwrap_or_default();
    }
    Some(words)
}

fn take_length(rest: &mut &[u8], mark: u8) -> Option<usize> {
    let after_mark = rest.strip_prefix(&[mark])?;
    let end = after_mark.iter().position(|byte| !byte.is_ascii_digit())?;
    let length = str::from_utf8(&after_mark[..end]).ok()?.parse().ok()?;
    *rest = after_mark[end..].strip_prefix(b"\r\n")?;
    Some(length)
}

fn name_words(words: &[&[u8]]) -> Option<String> {
    let word = |index: usize| str::from_utf8(words.get(index)?).ok();
    let is_command = |it: &&str| {
        it.len() <= VERB_BYTES_MAX
            && it
                .bytes()
                .all(|byte| byte.is_ascii_alphabetic() || b"._-".contains(&byte))
    };
    let command = word(0).filter(is_command)?.to_ascii_uppercase();
    let key = match command.as_str() {
        name if WITH_SUBCOMMAND.contains(&name) => {
            let subcommand = word(1).filter(is_command).unwrap_or_default();
            return Some(format!("{command} {}", subcommand.to_ascii_uppercase()));
        }
        // Their first argument may be a password.
        "AUTH" | "ECHO" | "HELLO" | "MIGRATE" | "PING" => None,
        "EVAL" | "EVALSHA" | "FCALL" => word(3).filter(|_| word(2) != Some("0")),
        _ => word(1),
    };
    // Applications name their kinds of key with colons. Any other key may be a mere value.
    Some(match key.filter(|key| key.contains(':')) {
        Some(key) => format!("{command} {}", generalize(key)),
        None => command,
    })
}

/// Names the first of a client's messages that has a statement. See "Message Formats" in PostgreSQL's manual.
fn name_postgres(bytes: &[u8], statements: &mut Statements) -> Option<String> {
    let mut rest = bytes;
    while let Some((&[letter, a, b, c, d], after)) = rest.split_first_chunk() {
        // No message has 16 MiB, while the same four bytes of any text would say so.
        let length = (u32::from_be_bytes([a, b, c, d]) as usize)
            .checked_sub(4)
            .filter(|_| a == 0)?;
        let (body, later) = after.split_at(length.min(after.len()));
        let mut strings = body.split(|byte| *byte == 0);
        match letter {
            b'Q' => return name_statement(strings.next()?),
            // Parse.
            b'P' => {
                let statement = strings.next()?;
                let name = name_statement(strings.next()?)?;
                if statements.len() < STATEMENTS_MAX {
                    statements.insert(statement.to_vec(), name.clone());
                }
                return Some(name);
            }
            // Bind. The statement may have been prepared before the faults began.
            b'B' => {
                let known = statements.get(strings.nth(1)?);
                return Some(known.map_or("EXECUTE", String::as_str).to_owned());
            }
            // Close and Describe.
            b'C' | b'D' => rest = later,
            _ => return None,
        }
    }
    None
}

/// Returns the verb of a statement, with its first table or else its function.
fn name_statement(statement: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(&statement[..statement.len().min(STATEMENT_BYTES_MAX)]);
    // What follows a quote may be a value.
    let text = text.split('\'').next()?;
    let is_of_name = |letter: char| letter.is_alphanumeric() || "_.\"".contains(letter);
    let words: Vec<&str> = text.split(|it| !is_of_name(it)).filter(|it| !it.is_empty()).collect();
    let verb = words
        .first()
        .filter(|it| it.len() <= VERB_BYTES_MAX && it.bytes().all(|it| it.is_ascii_alphabetic()))?;
    let verb = verb.to_ascii_uppercase();
    let is_before_table = |word: &str| {
        ["FROM", "INTO", "UPDATE"]
            .iter()
            .any(|it| word.eq_ignore_ascii_case(it))
    };
    let table = words
        .windows(2)
        .find(|pair| is_before_table(pair[0]))
        .map(|pair| pair[1]);
    let function = words.get(1).copied().filter(|word| text.contains(&format!("{word}(")));
    Some(match table.or(function) {
        Some(table) => format!("{verb} {}", generalize(&table.replace('"', ""))),
        None => verb,
    })
}

/// Returns whether the bytes are just an interim reply of HTTP, such as `100 Continue`. `101` is a final one.
pub(crate) fn is_interim_reply(bytes: &[u8]) -> bool {
    if !bytes.starts_with(b"HTTP/1.1 10") {
        return false;
    }
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    let is_whole = response.parse(bytes) == Ok(Status::Complete(bytes.len()));
    is_whole && response.code != Some(101)
}
