//! SQL for PostgreSQL, as a *simple query*. Its statements are one transaction, unless they say otherwise.
//!
//! Only `ReadyForQuery` ends an answer. Rows and tags come before the commit, which can still fail.

use super::answer::{Answer, Content, Meaning, decode_text};
use super::exchange::{Exchange, Input, Session, Step};
use super::request::{Filling, Request, spell};
use super::scram::Scram;
use super::url::{Flaw, Url};
use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::authentication::{md5_hash, sasl::SCRAM_SHA_256};
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Message};
use postgres_protocol::message::frontend;
use serde_json::Value;
use std::io;

/// The errors that roll a transaction back for certain: serialization, deadlock, a lock, and a read-only server.
const ROLLED_BACK: [&str; 4] = ["40001", "40P01", "55P03", "25006"];
/// The classes of the errors that a wrong statement gets, and of those that users may want to list.
const OF_MISTAKES: [&str; 8] = ["0A", "21", "22", "23", "25", "3F", "42", "P0"];
/// The first bytes of the messages that a server may send. Another protocol's text would pass for a huge length.
const LETTERS: &[u8] = b"ACDEGHIKNRSTZcd";

const LOG_IN: &str = "check the user, the password and the database in the `url`, and that pg_hba.conf lets them in \
                      from other hosts. TLS needs a client program in `command`";

pub(super) struct Postgres {
    url: Url,
    query: Vec<u8>,
    /// Whether a procedure may commit a part of the work unseen.
    has_procedure: bool,
    phase: Phase,
}

enum Phase {
    Unopened(Scram),
    Login(Scram),
    Idle,
    Query(Results),
}

/// What has come of a query so far.
#[derive(Default)]
struct Results {
    /// The rows of the current statement, if it has any columns.
    rows: Option<Vec<Value>>,
    /// The tag and the rows of the last statement that reads or changes data.
    last: Option<(String, Option<Vec<Value>>)>,
    /// The tag of each statement that may change rows, and each answer `f`. A later statement must not hide these.
    outcomes: Vec<String>,
    /// Whether any statement has inserted, updated or deleted a row.
    has_changed: bool,
    has_committed: bool,
    has_rolled_back: bool,
    error: Option<ServerError>,
}

#[derive(Default)]
struct ServerError {
    code: String,
    message: String,
    /// Whether it ends the connection. The transaction may have committed all the same.
    is_fatal: bool,
}

impl Postgres {
    pub(super) fn new(request: &Request, filling: &Filling<'_>, url: &Url, session: Session) -> Result<Self, Flaw> {
        let sql = request.fill(&request.send, filling, quote);
        let remedy = "write statements of SQL, as in \"INSERT INTO items VALUES ({element})\"";
        if sql.trim().is_empty() {
            return Err(Flaw::new("the request is empty", remedy));
        }
        let mut query = BytesMut::new();
        frontend::query(&sql, &mut query).map_err(|error| Flaw::new(error.to_string(), remedy))?;
        Ok(Self {
            url: url.clone(),
            query: query.into(),
            has_procedure: has_procedure(&sql),
            phase: match session {
                Session::New { nonce } => Phase::Unopened(Scram {
                    nonce: format!("{nonce:016x}"),
                }),
                Session::Open => Phase::Idle,
            },
        })
    }

    fn try_advance(&mut self, input: &mut BytesMut) -> io::Result<Step> {
        loop {
            let phase = std::mem::replace(&mut self.phase, Phase::Idle);
            match phase {
                Phase::Unopened(scram) => {
                    self.phase = Phase::Login(scram);
                    return self.start_up();
                }
                Phase::Idle => {
                    self.phase = Phase::Query(Results::default());
                    return Ok(Step::Send(std::mem::take(&mut self.query)));
                }
                Phase::Login(_) | Phase::Query(_) => self.phase = phase,
            }
            if input.first().is_some_and(|letter| !LETTERS.contains(letter)) || input.get(1).is_some_and(|it| *it > 0) {
                return Err(io::ErrorKind::InvalidData.into());
            }
            let step = match (Message::parse(input)?, &mut self.phase) {
                (None, _) => Some(Step::Wait),
                (Some(Message::ReadyForQuery(_)), Phase::Login(_)) => {
                    self.phase = Phase::Idle;
                    None
                }
                (Some(message), Phase::Login(scram)) => log_in(message, &self.url, scram)?,
                (Some(message), Phase::Query(results)) => results.take(message, self.has_procedure)?.map(Step::from),
                (Some(_), Phase::Unopened(_) | Phase::Idle) => unreachable!("these phases send"),
            };
            if let Some(step) = step {
                return Ok(step);
            }
        }
    }

    fn start_up(&self) -> io::Result<Step> {
        let database = self.url.database();
        let mut parameters = vec![("user", find_user(&self.url)), ("client_encoding", "UTF8")];
        parameters.extend((!database.is_empty()).then_some(("database", &*database)));
        let mut bytes = BytesMut::new();
        frontend::startup_message(parameters, &mut bytes)?;
        Ok(Step::Send(bytes.into()))
    }
}

impl Exchange for Postgres {
    fn advance(&mut self, input: &mut Input) -> Step {
        self.try_advance(&mut input.bytes)
            .unwrap_or_else(|_| Answer::garbled(&input.bytes).into())
    }
}

/// Returns whether a statement may be a `CALL` or a `DO`. One too many only turns a refusal into an unknown outcome.
fn has_procedure(sql: &str) -> bool {
    let starts = sql.split([';', '\n', '\r']).flat_map(|line| line.split("*/"));
    let mut first_words = starts.filter_map(|it| {
        it.trim_start()
            .split(|it: char| !it.is_alphanumeric() && it != '_')
            .next()
    });
    first_words.any(|word| word.eq_ignore_ascii_case("CALL") || word.eq_ignore_ascii_case("DO"))
}

fn find_user(url: &Url) -> &str {
    if url.user.is_empty() { "postgres" } else { &url.user }
}

/// Takes a message of the login. Returns `None` if it needs no reaction.
fn log_in(message: Message, url: &Url, scram: &Scram) -> io::Result<Option<Step>> {
    let give_up = |why: &str| Ok(Some(Answer::new(why.to_owned(), Meaning::Unsent).advise(LOG_IN).into()));
    let mut bytes = BytesMut::new();
    match (message, url.password.as_deref()) {
        (Message::ErrorResponse(body), _) => {
            let error = ServerError::read(&body)?;
            // A server that is starting or full turns a sound login away too.
            let is_passing = error.code.starts_with("57") || error.code.starts_with("53");
            let answer = Answer::new(error.spell(), Meaning::Unsent);
            return Ok(Some(if is_passing { answer } else { answer.advise(LOG_IN) }.into()));
        }
        (Message::AuthenticationCleartextPassword, Some(password)) => {
            frontend::password_message(password.as_bytes(), &mut bytes)?;
        }
        (Message::AuthenticationMd5Password(body), Some(password)) => {
            let hash = md5_hash(find_user(url).as_bytes(), password.as_bytes(), body.salt());
            frontend::password_message(hash.as_bytes(), &mut bytes)?;
        }
        (Message::AuthenticationSasl(body), Some(_)) if body.mechanisms().any(|it| Ok(it == SCRAM_SHA_256))? => {
            frontend::sasl_initial_response(SCRAM_SHA_256, scram.write_first().as_bytes(), &mut bytes)?;
        }
        (Message::AuthenticationSaslContinue(body), Some(password)) => {
            let Some(last) = scram.write_last(&String::from_utf8_lossy(body.data()), password) else {
                return give_up("(an invalid challenge of SCRAM)");
            };
            frontend::sasl_response(last.as_bytes(), &mut bytes)?;
        }
        (
            Message::AuthenticationOk
            | Message::AuthenticationSaslFinal(_)
            | Message::BackendKeyData(_)
            | Message::ParameterStatus(_)
            | Message::NoticeResponse(_),
            _,
        ) => return Ok(None),
        (_, None) => return give_up("(the server asks for a password)"),
        (_, Some(_)) => return give_up("(the server asks for another login than SCRAM, MD5 or a password)"),
    }
    Ok(Some(Step::Send(bytes.into())))
}

impl Results {
    /// Takes a message, and returns the answer if that is complete.
    fn take(&mut self, message: Message, has_procedure: bool) -> io::Result<Option<Answer>> {
        match message {
            Message::RowDescription(_) => self.rows = Some(Vec::new()),
            Message::DataRow(row) => self.rows.get_or_insert_default().push(read_row(&row)?),
            Message::CommandComplete(body) => {
                let tag = body.tag()?;
                self.has_committed |= matches!(tag, "COMMIT" | "COMMIT PREPARED" | "PREPARE TRANSACTION");
                self.has_changed |= is_change(tag) && !tag.ends_with(" 0");
                self.has_rolled_back |= tag == "ROLLBACK";
                self.end_statement(tag);
            }
            Message::ErrorResponse(body) => {
                let error = ServerError::read(&body)?;
                if error.is_fatal {
                    return Ok(Some(Answer::new(error.spell(), Meaning::Lost)));
                }
                self.error = Some(error);
            }
            Message::CopyInResponse(_) | Message::CopyOutResponse(_) => {
                let answer = Answer::new("COPY".to_owned(), Meaning::Lost);
                return Ok(Some(answer.advise("COPY needs a client program in `command`")));
            }
            Message::ReadyForQuery(body) => {
                let is_idle = body.status() == b'I';
                // Closing the connection rolls back a transaction that is still open.
                return Ok(Some(Answer {
                    keeps_connection: is_idle,
                    ..std::mem::take(self).conclude(is_idle, has_procedure)
                }));
            }
            _ => {}
        }
        Ok(None)
    }

    fn end_statement(&mut self, tag: &str) {
        let rows = self.rows.take();
        let single = rows.as_deref().and_then(|rows| match rows {
            [value] => value.as_str(),
            _ => None,
        });
        self.outcomes.extend(is_change(tag).then(|| tag.to_owned()));
        self.outcomes.extend(single.filter(|it| *it == "f").map(str::to_owned));
        // A function without a result, such as `pg_notify`, gives one empty value, which replaces no earlier result.
        let has_result = self
            .last
            .as_ref()
            .is_some_and(|(tag, rows)| rows.is_some() || tag.starts_with("UPDATE"));
        if has_result && single == Some("") && !is_change(tag) {
            return;
        }
        // Only the tags of statements on data end with a count, unlike `BEGIN`, `SET` and `COMMIT`.
        if rows.is_some() || tag.ends_with(|it: char| it.is_ascii_digit()) || self.last.is_none() {
            self.last = Some((tag.to_owned(), rows));
        }
    }

    fn conclude(self, is_idle: bool, has_procedure: bool) -> Answer {
        if let Some(error) = self.error {
            let meaning = if self.has_committed {
                Meaning::Lost
            } else if ROLLED_BACK.contains(&&*error.code) && !has_procedure {
                Meaning::Refused
            } else {
                // An error of the disk or of a replica may come after the commit record is written.
                Meaning::Failed
            };
            let is_suspect = meaning != Meaning::Refused && OF_MISTAKES.iter().any(|it| error.code.starts_with(it));
            let answer = Answer::new(error.spell(), meaning);
            return if is_suspect { answer.suspect() } else { answer };
        }
        let (tag, rows) = self.last.unwrap_or_default();
        let alias = match rows.as_deref() {
            Some([Value::Null]) => Some("NULL".to_owned()),
            Some([value]) => Some(spell(value)),
            _ => None,
        };
        let is_futile = is_change(&tag) && !self.has_changed;
        let content = match rows {
            _ if !is_idle || self.has_rolled_back => Content::Absent("its transaction is not committed: add COMMIT"),
            _ if is_futile && tag.starts_with("INSERT") => Content::Changed { is_skipped: true },
            _ if is_futile => Content::Unchanged,
            Some(rows) => Content::Value(rows.into()),
            None => Content::Changed { is_skipped: false },
        };
        // An INSERT that is skipped is the usual way to make sure that a row exists.
        let is_miss = |tag: &String| tag.ends_with(" 0") && !tag.starts_with("INSERT");
        Answer {
            has_missed: self.outcomes.iter().any(is_miss),
            aliases: alias.into_iter().chain(self.outcomes).collect(),
            ..Answer::new(tag, Meaning::Done(content))
        }
    }
}

fn is_change(tag: &str) -> bool {
    matches!(tag.split(' ').next(), Some("INSERT" | "UPDATE" | "DELETE" | "MERGE"))
}

/// Returns the only column of a row, or else the list of all.
fn read_row(row: &DataRowBody) -> io::Result<Value> {
    let to_text = |range: std::ops::Range<usize>| decode_text(&row.buffer()[range]);
    let mut columns: Vec<Value> = row.ranges().map(|range| Ok(range.map(to_text).into())).collect()?;
    Ok(if columns.len() == 1 {
        columns.remove(0)
    } else {
        columns.into()
    })
}

impl ServerError {
    fn read(body: &ErrorResponseBody) -> io::Result<Self> {
        let mut error = Self::default();
        let mut fields = body.fields();
        while let Some(field) = fields.next()? {
            let value = String::from_utf8_lossy(field.value_bytes()).into_owned();
            match field.type_() {
                b'C' => error.code = value,
                b'M' => error.message = value,
                // `S` is translated, and old servers lack `V`.
                b'S' | b'V' => error.is_fatal |= matches!(&*value, "FATAL" | "PANIC"),
                _ => {}
            }
        }
        Ok(error)
    }

    fn spell(&self) -> String {
        format!("{} {}", self.code, self.message)
    }
}

/// Spells a value for the place after the SQL `before`. Parameters would allow only one statement, and no `'k{key}'`.
fn quote(before: &str, value: &Value) -> String {
    let text = spell(value);
    match find_opening(before) {
        Some("'") => text.replace('\'', "''"),
        Some("e'") => text.replace('\\', r"\\").replace('\'', "''"),
        Some("\"") => text.replace('"', "\"\""),
        // Nothing of a value belongs into a comment, which it could end.
        Some(_) => String::new(),
        None if value.is_string() => postgres_protocol::escape::escape_literal(&text),
        // After a minus, the sign would begin a comment.
        None if text.starts_with('-') => format!("({text})"),
        None => text,
    }
}

/// Returns what has opened the string, the name or the comment in which some SQL ends. A body in dollar quotes counts
/// as SQL, which it mostly is.
fn find_opening(sql: &str) -> Option<&'static str> {
    const PAIRS: [(&str, &str); 5] = [("e'", "'"), ("'", "'"), ("\"", "\""), ("--", "\n"), ("/*", "*/")];
    let sql = sql.to_ascii_lowercase().into_bytes();
    let mut open: Option<(&'static str, &str)> = None;
    let mut at = 0;
    while at < sql.len() {
        let rest = &sql[at..];
        match open {
            Some(("e'", _)) if rest.starts_with(b"\\") || rest.starts_with(b"''") => at += 2,
            Some((_, end)) if rest.starts_with(end.as_bytes()) => {
                at += end.len();
                open = None;
            }
            Some(_) => at += 1,
            None => {
                // The `e` of `like'a'` is no prefix.
                let is_in_word = at > 0 && sql[at - 1].is_ascii_alphanumeric() && rest[0] == b'e';
                open = PAIRS
                    .into_iter()
                    .find(|(start, _)| rest.starts_with(start.as_bytes()) && !is_in_word);
                at += open.map_or(1, |(start, _)| start.len());
            }
        }
    }
    open.map(|(start, _)| start)
}
