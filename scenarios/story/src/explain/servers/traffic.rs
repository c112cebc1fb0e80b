//! Reads the packets of real servers as exchanges: a request with its answer, and what became of each.
//!
//! The end that has opened a connection asks, and the other answers. A connection whose packets do not take turns, such
//! as that of a replica or a subscriber, is a *stream*, and each of its packets is an exchange by itself. While two
//! requests are open, nothing says which of them is answered, so those packets are exchanges by themselves too.

use crate::explain::past::Past;
use crate::explain::word::has_word;
use crate::lookup::LookupMap;
use crate::timeline::{Row, strikes};
use checker::internal::sort;
use simulator::internal::call::CallEffect;

/// A connection is a stream if at least so many of its packets are out of turn, and they are this share of all.
const OUT_OF_TURN_MIN: usize = 3;
const OUT_OF_TURN_ONE_IN: usize = 4;
/// A request may wait for so many nanoseconds without anything being wrong.
const RECENT: u64 = 1_000_000_000;
/// What is sent more nanoseconds later is told at its own moment, since other steps may come between.
pub(super) const PROMPT_MAX: u64 = 30_000_000;
/// How a trace begins a message that a server sends unasked: a push of Redis, and a notification of PostgreSQL.
const UNASKED: [&str; 2] = ["(push) ", "NOTIFY "];
/// Binary data is large if so many bytes of strings were found in it, or if it has none and so many bytes.
const LARGE_TEXT: usize = 1_000;
const LARGE_BINARY: u64 = 16 << 10;

/// What a program has written to a connection in one turn, or a datagram.
#[derive(Clone)]
pub(super) struct Message {
    /// The event of its send.
    pub row: Row,
    pub from: usize,
    pub to: usize,
    /// One line for each command or reply. It is empty if the bytes cannot be read.
    pub text: String,
    /// The headers of a message of HTTP, each as `Name: value`.
    pub headers: Vec<String>,
    /// Why it has not arrived at its first try, as the trace says it.
    pub loss: Option<String>,
    /// When it has reached the other machine, with all bytes before it.
    pub arrival: Option<Row>,
    /// Whether that machine no longer had the connection.
    pub is_rejected: bool,
    pub is_large: bool,
    /// The bytes that a partial write took and was offered, if its sender has sent nothing more on the connection.
    pub partial_write: Option<(u64, u64)>,
}

impl Message {
    /// Returns its text, and each header.
    pub(super) fn texts(&self) -> impl Iterator<Item = &str> {
        [&self.text].into_iter().chain(&self.headers).map(String::as_str)
    }

    pub(super) fn has_word(&self, word: &str) -> bool {
        self.texts().any(|text| has_word(text, word))
    }

    pub(super) fn is_disturbed(&self) -> bool {
        self.loss.is_some() || self.is_rejected
    }
}

pub(super) struct Exchange {
    /// The number of its TCP connection.
    pub connection: Option<u64>,
    /// The request, or a message that needs no answer.
    pub first: Message,
    pub is_request: bool,
    pub answer: Option<Message>,
    /// The event in which the asker has closed the connection, if that was before any answer had reached it.
    pub hang_up: Option<Row>,
    /// Whether it has hung up only because its process has ended.
    pub has_died: bool,
    /// Whether it has no answer only because it has begun just before the explained event.
    pub is_recent: bool,
}

impl Exchange {
    pub(super) fn messages(&self) -> impl Iterator<Item = &Message> {
        [&self.first].into_iter().chain(&self.answer)
    }

    /// Returns whether a message of it was lost or rejected, or its asker has waited in vain.
    pub(super) fn is_disturbed(&self) -> bool {
        let is_unanswered = self.is_request && self.answer.is_none() && !self.is_recent;
        self.messages().any(Message::is_disturbed) || is_unanswered || self.hang_up.is_some()
    }

    pub(super) fn involves(&self, lane: usize) -> bool {
        self.first.from == lane || self.first.to == lane
    }
}

/// The packets with data of one connection.
#[derive(Default)]
struct Connection {
    /// The lane that has opened it.
    opener: Option<usize>,
    /// The event in which one end has closed it first, and the lane of that.
    closed: Option<(Row, usize)>,
    messages: Vec<Message>,
    /// The indices of those that have not arrived yet.
    underway: Vec<usize>,
}

/// Returns the exchanges up to the explained event that are large or have any text, in order.
pub(super) fn list_exchanges(past: Past<'_>) -> Vec<Exchange> {
    let mut exchanges = Vec::new();
    for (id, connection) in read_connections(past) {
        exchanges.extend(connection.into_exchanges(past, id));
    }
    exchanges.retain(|exchange| exchange.first.is_large || exchange.messages().any(|it| !it.text.is_empty()));
    sort::by_any_key(&mut exchanges, |exchange| exchange.first.row);
    exchanges
}

/// Returns the packets as the trace has them, grouped into those that one end of a connection has sent in a row.
pub(super) fn list_turns(past: Past<'_>) -> Vec<Vec<Message>> {
    let mut turns = Vec::new();
    for (id, connection) in read_connections(past) {
        let of_connection = connection
            .messages
            .chunk_by(|one, next| id.is_some() && one.from == next.from);
        turns.extend(of_connection.map(<[Message]>::to_vec));
    }
    turns
}

fn read_connections(past: Past<'_>) -> LookupMap<Option<u64>, Connection> {
    let timeline = past.scene.timeline;
    // All datagrams are filed under `None`.
    let mut connections: LookupMap<Option<u64>, Connection> = LookupMap::default();
    for (id, opener) in &timeline.opened_in_boot {
        connections.entry(Some(*id)).or_default().opener = timeline.lane(*opener);
    }
    // For each send of data that is on its way, its connection.
    let mut sends: LookupMap<Row, Option<u64>> = LookupMap::default();
    for row in 0..=past.scene.steps.end(past.focus) {
        match &*past.event(row).kind {
            "send" => sends.extend(take_send(past, row, &mut connections).map(|id| (row, id))),
            "deliver" | "request" | "response" | "drop" => {
                if let Some(send) = timeline.cause(row)
                    && let Some(id) = sends.remove(&send)
                {
                    connections.entry(id).or_default().take_outcome(past, id, send, row);
                }
            }
            _ => {}
        }
    }
    connections
}

/// Notes a packet that is sent. If it has data, returns its connection.
fn take_send(past: Past<'_>, row: Row, connections: &mut LookupMap<Option<u64>, Connection>) -> Option<Option<u64>> {
    let timeline = past.scene.timeline;
    let fields = past.event(row).fields.unpack();
    let packet = fields.value("message")?;
    let from = timeline.lane_of(past.event(row))?;
    let to = timeline.lane(fields.text("to")?.parse().ok()?)?;
    let id = packet["tcp"].as_u64();
    let connection = connections.entry(id).or_default();
    match &*fields.text("type")? {
        "connect" => {
            connection.opener = Some(from);
            return None;
        }
        "close" => {
            connection.closed.get_or_insert((row, from));
            return None;
        }
        "data" => {}
        _ => return None,
    }
    if packet["resent"] != true {
        connection.underway.push(connection.messages.len());
        let text = packet["text"].as_str().unwrap_or_default();
        connection.messages.push(Message {
            row,
            from,
            to,
            text: text.to_owned(),
            headers: serde_json::from_value(packet["headers"].clone()).unwrap_or_default(),
            is_large: text.len() >= LARGE_TEXT && text.contains(" … ")
                || packet["bytes"].as_u64() >= Some(LARGE_BINARY),
            loss: None,
            arrival: None,
            is_rejected: false,
            partial_write: None,
        });
    }
    Some(id)
}

impl Connection {
    /// Notes that the packet of the event `send` has arrived or was dropped, in the event `row`.
    fn take_outcome(&mut self, past: Past<'_>, id: Option<u64>, send: Row, row: Row) {
        let steps = &past.scene.steps;
        let own = self.messages.binary_search_by_key(&send, |message| message.row).ok();
        if past.event(row).kind == "drop" {
            if let Some(own) = own {
                self.messages[own].loss = past.event(row).fields.text("reason");
            }
            // Nobody sends a datagram again.
            self.underway.retain(|index| id.is_some() || Some(*index) != own);
            return;
        }
        if steps.of_kind(row, "waits-for-earlier-bytes").next().is_some() {
            return;
        }
        // A reset in place of the reply comes after the receiver has read the request.
        let loses_reply = |it| strikes::read_effect(past.event(it)) == Some(CallEffect::LoseReply);
        let is_rejected = !steps.rows(row).any(loses_reply)
            && steps.of_kind(row, "send").any(|reply| {
                let fields = past.event(reply).fields.unpack();
                fields.text("type").is_some_and(|it| it == "reset")
                    && fields.value("message").is_some_and(|it| it["tcp"].as_u64() == id)
            });
        // Bytes of TCP arrive in order, so those that were sent before this packet are there too.
        let from = past.scene.timeline.lane_of(past.event(send));
        for index in std::mem::take(&mut self.underway) {
            let message = &mut self.messages[index];
            if Some(index) == own || id.is_some() && Some(message.from) == from && message.row <= send {
                message.arrival = Some(row);
                message.is_rejected = is_rejected;
            } else {
                self.underway.push(index);
            }
        }
    }

    fn into_exchanges(self, past: Past<'_>, connection: Option<u64>) -> Vec<Exchange> {
        // The last part of a long trace may lack the beginning of a connection.
        let opener = self.opener.or(self.messages.first().map(|message| message.from));
        let mut messages = self.messages;
        if let Some(id) = connection {
            note_partial_writes(past, id, &mut messages);
        }
        let mut messages = join_bodies(past, messages);
        if messages
            .first()
            .is_some_and(|it| super::are_peers(past, it.from, it.to))
        {
            remove_fragments(&mut messages);
        }
        let out_of_turn = messages.windows(2).filter(|pair| pair[0].from == pair[1].from).count();
        let is_stream = connection.is_none() || out_of_turn >= OUT_OF_TURN_MIN.max(messages.len() / OUT_OF_TURN_ONE_IN);
        let mut exchanges: Vec<Exchange> = Vec::new();
        // The index of the latest request, until it has an answer.
        let mut open: Option<usize> = None;
        let requests = find_lone_requests(&messages, opener.filter(|_| !is_stream));
        for message in messages {
            let is_request = requests.binary_search(&message.row).is_ok();
            let is_asker = Some(message.from) == opener;
            let is_unasked = is_push(&message.text);
            let has_arrived = |index: &mut usize| exchanges[*index].first.arrival.is_some_and(|it| it < message.row);
            if !is_asker
                && !is_unasked
                && let Some(index) = open.take_if(has_arrived)
            {
                exchanges[index].answer = Some(message);
                continue;
            }
            if is_asker {
                open = is_request.then_some(exchanges.len());
            }
            exchanges.push(Exchange {
                connection,
                first: message,
                is_request,
                answer: None,
                hang_up: None,
                has_died: false,
                is_recent: false,
            });
        }
        if let Some(last) = exchanges.iter_mut().rfind(|exchange| exchange.is_request) {
            let answered = last.answer.as_ref().map(|answer| answer.arrival.unwrap_or(Row::MAX));
            // A program that fails closes all its connections, and one that closes at once has wanted no answer.
            let has_waited = |closed: &Row| {
                *closed < past.scene.steps.root(past.focus) && past.event(*closed).t > past.event(last.first.row).t
            };
            let by_asker = self
                .closed
                .filter(|(_, lane)| Some(*lane) == opener)
                .map(|(row, _)| row);
            last.hang_up = by_asker.filter(|closed| answered.is_none_or(|it| *closed < it) && has_waited(closed));
            last.has_died = last.hang_up.is_some_and(|closed| ends_process(past, closed));
            let age = past.event(past.focus).t.saturating_sub(past.event(last.first.row).t);
            last.is_recent = age <= RECENT;
        }
        exchanges
    }
}

/// Notes a partial write in the last message of each end. After any earlier one, the rest has followed.
fn note_partial_writes(past: Past<'_>, connection: u64, messages: &mut [Message]) {
    let steps = &past.scene.steps;
    let mut senders = Vec::new();
    for message in messages.iter_mut().rev() {
        if senders.contains(&message.from) {
            continue;
        }
        senders.push(message.from);
        for row in steps.of_kind(steps.root(message.row), "partial-write") {
            let fields = past.event(row).fields.unpack();
            let number = |name| fields.value(name).and_then(|value| value.as_u64());
            if number("tcp") == Some(connection) {
                // A longer text shows that the program has written more in the same step.
                let taken = number("bytes").filter(|taken| message.text.len() as u64 <= *taken);
                message.partial_write = taken.zip(number("of"));
            }
        }
    }
}

/// Returns whether a process ends in the step of an event.
fn ends_process(past: Past<'_>, row: Row) -> bool {
    let steps = &past.scene.steps;
    steps.of_kind(steps.root(row), "process-ends").next().is_some()
}

/// Returns whether a server has sent all of a packet without being asked.
fn is_push(text: &str) -> bool {
    let is_unasked = |line: &str| UNASKED.iter().any(|start| line.starts_with(start));
    !text.is_empty() && text.lines().all(is_unasked)
}

/// Returns the events of the requests to which the next answer, if there is one, surely belongs.
///
/// Of several packets in a row, each may be a request, a part of one, or a message that needs no answer.
fn find_lone_requests(messages: &[Message], asker: Option<usize>) -> Vec<Row> {
    let in_turn = Vec::from_iter(
        messages
            .iter()
            .filter(|it| Some(it.from) == asker || !is_push(&it.text)),
    );
    let mut turns = in_turn.chunk_by(|one, next| one.from == next.from).peekable();
    let mut requests = Vec::new();
    let mut may_be_behind = false;
    while let Some(turn) = turns.next() {
        let Some(last) = turn.last().filter(|last| Some(last.from) == asker) else {
            continue;
        };
        let answers = turns.peek().map_or(0, |next| next.len());
        // The server may still owe an answer from the turn before.
        let is_lone = turn.len() == 1 && !(may_be_behind && answers > 1);
        if is_lone || answers == 0 {
            requests.push(last.row);
        }
        may_be_behind = !is_lone;
    }
    requests
}

/// Removes the strings found in the binary traffic of a cluster's members. They only repeat the clients' words.
fn remove_fragments(messages: &mut [Message]) {
    let is_binary = messages.iter().filter(|it| it.text.is_empty()).count() * 2 > messages.len();
    for message in messages {
        match find_request_line(&message.text) {
            Some(line) if message.text.contains('…') => message.text = format!("{line} …"),
            // Of one that a fault has touched, they say which write it has kept from a member.
            None if is_binary && !message.is_disturbed() => message.text.clear(),
            _ => {}
        }
    }
}

/// Returns the method and the path with which a request of HTTP begins.
pub(super) fn find_request_line(text: &str) -> Option<&str> {
    let (method, rest) = text.split_once(' ')?;
    let path = rest.split([' ', '\n']).next().filter(|path| path.starts_with('/'))?;
    let is_method = matches!(method, "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE");
    is_method.then(|| &text[..method.len() + 1 + path.len()])
}

/// Returns whether a text begins as a response of HTTP does, such as `404 Not Found`.
fn begins_response(text: &str) -> bool {
    matches!(
        text.as_bytes(),
        [b'1'..=b'5', b'0'..=b'9', b'0'..=b'9', b' ', b'A'..=b'Z', ..]
    )
}

/// Joins the head of a message of HTTP, such as `POST /orders` or `200 OK`, with what was written in later turns.
fn join_bodies(past: Past<'_>, messages: Vec<Message>) -> Vec<Message> {
    let is_head = |text: &str| {
        text.split_once(' ').is_some_and(|(code, reason)| {
            code.len() == 3 && code.parse::<u16>().is_ok() && reason.chars().all(|it| it.is_alphabetic() || it == ' ')
        })
    };
    let mut joined: Vec<Message> = Vec::new();
    for message in messages {
        // A later part is an event of a stream, whose time may be what matters.
        let is_prompt = |head: &Message| past.event(message.row).t - past.event(head.row).t <= PROMPT_MAX;
        let may_be_body = !message.is_disturbed() && !begins_response(&message.text);
        match joined.last_mut() {
            Some(head) if head.from == message.from && is_head(&head.text) && may_be_body && is_prompt(head) => {
                let body = if message.text.is_empty() { "…" } else { &message.text };
                head.text = format!("{} {body}", head.text);
            }
            Some(head)
                if head.from == message.from
                    && find_request_line(&head.text).is_some()
                    && find_request_line(&message.text).is_none() =>
            {
                // A request is there only when all its parts are.
                if message.is_disturbed() && !head.is_disturbed() {
                    head.loss = message.loss;
                    head.arrival = message.arrival;
                    head.is_rejected = message.is_rejected;
                }
                head.is_large |= message.is_large;
                head.text.push(' ');
                head.text += if message.text.is_empty() { "…" } else { &message.text };
            }
            _ => joined.push(message),
        }
    }
    joined
}
