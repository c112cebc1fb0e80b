//! A command of Redis, in version 2 of its protocol.

use super::answer::{Answer, Content, Meaning, Redirect, decode_text};
use super::exchange::{Exchange, Input, Session, Step};
use super::request::{Filling, Request, spell};
use super::url::{Flaw, Url};
use bytes::Buf as _;
use redis_protocol::resp2::types::{OwnedFrame, Resp2Frame as _};
use redis_protocol::resp2::{decode, encode};
use serde_json::Value;
use std::collections::VecDeque;

/// The errors that Redis gives in place of running a command.
const BEFORE_ANY_COMMAND: [&str; 7] = [
    "ASK",
    "BUSY",
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "MOVED",
    "TRYAGAIN",
];
/// Those that it gives in place of running a write. A script gets them too, and may have written before.
const BEFORE_A_WRITE: [&str; 4] = ["MISCONF", "NOREPLICAS", "OOM", "READONLY"];
/// The errors that a wrong request gets.
const OF_MISTAKES: [&str; 5] = ["CROSSSLOT", "ERR", "NOPERM", "NOSCRIPT", "WRONGTYPE"];
/// The decoder is recursive, and no result is more than one list.
const LISTS_MAX: usize = 64;

const LOG_IN: &str = "check the user, the password and the database in the `url`";

pub(super) struct Redis {
    /// The commands of the login, and then the user's. The first is the one that is sent or awaited.
    commands: VecDeque<Vec<String>>,
    is_sent: bool,
    reply: Scan,
}

/// Finds the end of a reply that arrives in pieces. The decoder would start again at the first item for each piece.
#[derive(Default)]
struct Scan {
    /// The bytes that have been found complete.
    length: usize,
    /// The values and lists among those, and the items that the lists have announced.
    found: u64,
    announced: u64,
    lists: usize,
}

enum Scanned {
    Complete,
    Incomplete,
    TooManyLists,
    Garbled,
}

impl Scan {
    /// `bytes` must begin with those of the last call.
    fn advance(&mut self, bytes: &[u8]) -> Scanned {
        // The reply itself is the one that no list announces.
        while self.found <= self.announced {
            let rest = &bytes[self.length..];
            self.length += if rest.starts_with(b"*") {
                let Some(end) = memchr::memmem::find(rest, b"\r\n") else {
                    return Scanned::Incomplete;
                };
                let Ok(items) = String::from_utf8_lossy(&rest[1..end]).parse::<i64>() else {
                    return Scanned::Garbled;
                };
                // A missing list has the length -1.
                self.announced = self.announced.saturating_add(items.max(0).cast_unsigned());
                self.lists += 1;
                end + 2
            } else {
                match decode::decode_range(rest) {
                    Ok(Some((_, length))) => length,
                    Ok(None) => return Scanned::Incomplete,
                    Err(_) => return Scanned::Garbled,
                }
            };
            self.found += 1;
            if self.lists > LISTS_MAX {
                return Scanned::TooManyLists;
            }
        }
        Scanned::Complete
    }
}

impl Redis {
    pub(super) fn new(request: &Request, filling: &Filling<'_>, url: &Url, session: Session) -> Result<Self, Flaw> {
        // The words are split before the values are put in, so a value stays within its argument.
        let Some(words) = shlex::split(&request.send).filter(|words| !words.is_empty()) else {
            let remedy = "write one command, as in \"SADD set {element}\", and close each quotation mark";
            return Err(Flaw::new("this is no command of Redis", remedy));
        };
        let is_separated = request
            .send
            .split_whitespace()
            .any(|word| word.ends_with(';') && words.iter().any(|it| it == word));
        if is_separated || words[0].eq_ignore_ascii_case("MULTI") {
            let remedy = "join them in a script, as in \"EVAL 'return redis.call(…)' 0\", or use a client program";
            return Err(Flaw::new("a request is one command of Redis, and not several", remedy));
        }
        let mut commands = VecDeque::new();
        if let Session::New { .. } = session {
            if let Some(password) = &url.password {
                let user = Some(&*url.user).filter(|user| !user.is_empty());
                let words = ["AUTH"].into_iter().chain(user).chain([password.as_str()]);
                commands.push_back(words.map(str::to_owned).collect());
            }
            if !matches!(&*url.database(), "" | "0") {
                commands.push_back(vec!["SELECT".to_owned(), url.database()]);
            }
        }
        let fill = |word: &String| request.fill(word, filling, |_, value| spell(value));
        commands.push_back(words.iter().map(fill).collect());
        Ok(Self {
            commands,
            is_sent: false,
            reply: Scan::default(),
        })
    }
}

impl Exchange for Redis {
    fn advance(&mut self, input: &mut Input) -> Step {
        if !std::mem::replace(&mut self.is_sent, true) {
            return Step::Send(encode_command(&self.commands[0]));
        }
        match self.reply.advance(&input.bytes) {
            Scanned::Complete => self.reply = Scan::default(),
            Scanned::Incomplete => return Step::Wait,
            Scanned::Garbled => return Answer::garbled(&input.bytes).into(),
            Scanned::TooManyLists => {
                let absent = Content::Absent("it must be one value or one list, and not lists within lists");
                let answer = Answer::new("(nested lists)".to_owned(), Meaning::Done(absent));
                return Answer {
                    keeps_connection: false,
                    ..answer
                }
                .into();
            }
        }
        let Ok(Some((frame, length))) = decode::decode(&input.bytes) else {
            return Answer::garbled(&input.bytes).into();
        };
        input.bytes.advance(length);
        let command = self.commands.pop_front().expect("a command was sent");
        match (frame, self.commands.is_empty()) {
            (OwnedFrame::Error(error), true) => read_error(&error, &command[0]).into(),
            (OwnedFrame::Error(error), false) => Answer::new(error, Meaning::Unsent).advise(LOG_IN).into(),
            // `SET … NX` and `SET … XX` answer so if their condition fails.
            (OwnedFrame::Null, true) if is_plain_set(&command) => {
                Answer::new(show(&Value::Null), Meaning::Done(Content::Unchanged)).into()
            }
            (frame, true) => {
                let value = to_value(&frame);
                Answer::new(show(&value), Meaning::Done(Content::Value(value))).into()
            }
            (_, false) => Step::Send(encode_command(&self.commands[0])),
        }
    }
}

fn is_plain_set(command: &[String]) -> bool {
    command[0].eq_ignore_ascii_case("SET") && !command.iter().any(|word| word.eq_ignore_ascii_case("GET"))
}

fn encode_command(words: &[String]) -> Vec<u8> {
    let arguments = words.iter().map(|word| OwnedFrame::BulkString(word.clone().into()));
    let frame = OwnedFrame::Array(arguments.collect());
    let mut bytes = vec![0; frame.encode_len(false)];
    encode::encode(&mut bytes, &frame, false).expect("the buffer has the frame's length");
    bytes
}

fn read_error(error: &str, command: &str) -> Answer {
    let command = command.to_ascii_uppercase();
    let is_script = command.starts_with("EVAL") || command.starts_with("FCALL");
    let code = error.split(' ').next().unwrap_or_default();
    let is_refusal = BEFORE_ANY_COMMAND.contains(&code) || BEFORE_A_WRITE.contains(&code) && !is_script;
    let meaning = if is_refusal { Meaning::Refused } else { Meaning::Failed };
    let answer = Answer {
        redirect: read_redirect(error),
        ..Answer::new(error.to_owned(), meaning)
    };
    match code {
        "NOAUTH" => answer.advise(LOG_IN),
        "DENIED" => answer.advise("start Redis with --protected-mode no, or with a password"),
        _ if OF_MISTAKES.contains(&code) => answer.suspect(),
        _ => answer,
    }
}

/// Reads `MOVED SLOT HOST:PORT`.
fn read_redirect(error: &str) -> Option<Redirect> {
    let (_, server) = error.strip_prefix("MOVED ")?.split_once(' ')?;
    let (host, port) = server.rsplit_once(':')?;
    Some(Redirect {
        server: Some((host.to_owned(), port.parse().ok()?)),
        path: String::new(),
    })
}

fn to_value(frame: &OwnedFrame) -> Value {
    match frame {
        OwnedFrame::SimpleString(bytes) | OwnedFrame::BulkString(bytes) => decode_text(bytes).into(),
        // An error within a list is no value, and an object is never taken for one.
        OwnedFrame::Error(error) => serde_json::json!({ "error": error }),
        OwnedFrame::Integer(number) => (*number).into(),
        OwnedFrame::Array(items) => items.iter().map(to_value).collect(),
        OwnedFrame::Null => Value::Null,
    }
}

/// Spells a value as traces do.
fn show(value: &Value) -> String {
    match value {
        Value::Null => "(nil)".to_owned(),
        Value::Array(items) if items.is_empty() => "(empty)".to_owned(),
        Value::Array(items) => items.iter().map(show).collect::<Vec<_>>().join(" "),
        _ => spell(value),
    }
}
