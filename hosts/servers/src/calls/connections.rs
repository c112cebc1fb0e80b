//! Follows the turns on each connection: tells requests from their continuations and their replies, and carries a
//! strike from its request to the access at which it has its effect.

use super::call::{Action, Call, Callee, Turn};
use super::choice::Choice;
use super::{Calls, Occasion, Setback, words};
use crate::file::Process;
use crate::packets::requests::{self, Dialect};
use simulator::internal::call::CallEffect;
use simulator::{Duration, Endpoint, Time};
use squall_linux::{CallError, Interference, StreamEnd};
use squall_net::addresses::to_endpoint;
use std::net::SocketAddr;

/// What stands for a client or a test, if it is not known which.
const CLIENT: &str = "client";
/// Bytes that follow a reply within this time are a part of it.
const REPLY_TIME: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(super) struct Conversation {
    /// The row of the request that has had no reply yet.
    unanswered: Option<usize>,
    /// Whether that request was decoded. The bytes that follow it are then a part of it, unless they can be decoded.
    is_decoded: bool,
    answered_at: Option<Time>,
    /// For each end, the bytes that its latest message of HTTP has announced, and that it has not sent yet.
    unsent: [usize; 2],
    dialects: [Dialect; 2],
    waiting: Option<Waiting>,
}

/// A strike at a request whose effect comes later.
struct Waiting {
    choice: Choice,
    /// The request in words, such as "`COMMIT` from api to db".
    request: String,
}

impl Conversation {
    /// Takes the strike that waits, if its effect is one of these.
    fn take_waiting(&mut self, effects: &[CallEffect]) -> Option<Waiting> {
        self.waiting.take_if(|it| effects.contains(&it.choice.effect))
    }

    /// Returns the effects that land when this end next reads.
    fn list_effects_of_receive(&self, end: StreamEnd) -> &'static [CallEffect] {
        use CallEffect::{KillAfterReply, KillCallee, TooManyRequests, Unavailable};
        if end.has_accepted {
            &[KillCallee, TooManyRequests, Unavailable]
        } else if self.unanswered.is_none() {
            &[KillAfterReply]
        } else {
            // What comes before the reply is an interim one.
            &[]
        }
    }
}

/// Returns the answer that a proxy gives for an effect.
fn find_answer(effect: CallEffect) -> &'static [u8] {
    macro_rules! answer {
        ($head:literal) => {
            concat!(
                "HTTP/1.1 ",
                $head,
                "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
            )
            .as_bytes()
        };
    }
    match effect {
        CallEffect::TooManyRequests => answer!("429 Too Many Requests\r\nRetry-After: 1"),
        CallEffect::Unavailable => answer!("503 Service Unavailable"),
        CallEffect::InternalError => answer!("500 Internal Server Error"),
        _ => answer!("504 Gateway Timeout"),
    }
}

/// Finds who listens on a port of a machine. Returns `None` if nobody ever has.
fn find_listener(machine: Endpoint, port: u16, occasion: &Occasion<'_>) -> Option<Callee> {
    let run = occasion.run;
    let process = match machine.node() {
        Some(node) => Some(run.record().contacts.find_listener(run.file, node, port)?),
        None => None,
    };
    Some(describe_peer(process, machine, port, occasion))
}

fn describe_peer(process: Option<&'static Process>, machine: Endpoint, port: u16, occasion: &Occasion<'_>) -> Callee {
    Callee {
        name: match (process, machine.node()) {
            (Some(process), _) => &process.name,
            (None, Some(_)) => "peer",
            (None, None) => CLIENT,
        },
        process,
        is_local: machine == occasion.party.at,
        port,
    }
}

impl Calls {
    pub(super) fn intercept_connect(&mut self, to: SocketAddr, occasion: &mut Occasion<'_>) -> Option<Interference> {
        let is_local = to.ip().is_loopback() || to.ip().is_unspecified();
        let machine = if is_local {
            occasion.party.at
        } else {
            to_endpoint(to.ip())?
        };
        let call = Call {
            caller: occasion.party,
            action: Action::Connect(find_listener(machine, to.port(), occasion)?),
        };
        let row = self.table.count(&call, occasion);
        let choice = self.choose(&call, row, occasion)?;
        self.land(choice, occasion);
        self.tell(choice, &words::describe_refusal(&call), occasion);
        Some(Interference::Fail(CallError::Refused))
    }

    pub(super) fn intercept_send(
        &mut self,
        end: StreamEnd,
        bytes: &[u8],
        occasion: &mut Occasion<'_>,
    ) -> Option<Interference> {
        let conversation = self.conversations.entry(end.id).or_default();
        // The request has had no effect yet, and its reply is still to come.
        if end.has_accepted && requests::is_interim_reply(bytes) {
            return None;
        }
        let unsent = &mut conversation.unsent[usize::from(end.has_accepted)];
        if *unsent > 0 {
            *unsent = unsent.saturating_sub(bytes.len());
            return self.finish_message(end, occasion);
        }
        if !end.has_accepted {
            let turn = if end.is_unused { Turn::Opening } else { Turn::Request };
            let callee = find_listener(end.peer, end.port, occasion);
            let callee = callee.unwrap_or_else(|| describe_peer(None, end.peer, end.port, occasion));
            return self.intercept_message(end, bytes, callee, turn, occasion);
        }
        if let Some(row) = conversation.unanswered.take() {
            return self.intercept_reply(end, bytes, row, occasion);
        }
        // A reply may take several writes.
        if conversation
            .answered_at
            .is_some_and(|at| occasion.now <= at + REPLY_TIME)
        {
            return None;
        }
        let caller = occasion.run.record().contacts.callers.get(&end.id).copied();
        let mut callee = describe_peer(caller.and_then(|(_, process)| process), end.peer, end.port, occasion);
        callee.name = caller.map_or(callee.name, |(name, _)| name);
        self.intercept_message(end, bytes, callee, Turn::Unasked, occasion)
    }

    fn intercept_message(
        &mut self,
        end: StreamEnd,
        bytes: &[u8],
        callee: Callee,
        turn: Turn,
        occasion: &mut Occasion<'_>,
    ) -> Option<Interference> {
        let conversation = self.conversations.entry(end.id).or_default();
        let request = requests::read_request(bytes, &mut conversation.dialects[usize::from(end.has_accepted)]);
        if request.is_none() && conversation.is_decoded && conversation.unanswered.is_some() {
            return None;
        }
        conversation.unsent[usize::from(end.has_accepted)] = request.as_ref().map_or(0, |it| it.unsent);
        let call = Call {
            caller: occasion.party,
            action: Action::Send {
                callee,
                bytes,
                request: request.as_ref(),
                turn,
            },
        };
        let row = self.table.count(&call, occasion);
        if turn != Turn::Unasked {
            conversation.unanswered = Some(row);
            conversation.is_decoded = request.is_some();
        }
        let choice = self.choose(&call, row, occasion)?;
        let request = words::describe_request(&call);
        if choice.effect == CallEffect::LoseRequest {
            self.land(choice, occasion);
            self.tell(choice, &words::describe_fate(&request, choice), occasion);
            return Some(Interference::Reset);
        }
        self.conversations.entry(end.id).or_default().waiting = Some(Waiting { choice, request });
        if choice.effect == CallEffect::LateReply {
            let of_server = occasion
                .party
                .process
                .map(|_| (occasion.party.job, Setback::Wait(choice.lasts)));
            self.setbacks.extend(of_server);
            return Some(Interference::DelayInput(std::time::Duration::from_nanos(
                choice.lasts.0,
            )));
        }
        self.finish_message(end, occasion)
    }

    fn intercept_reply(
        &mut self,
        end: StreamEnd,
        bytes: &[u8],
        row: usize,
        occasion: &mut Occasion<'_>,
    ) -> Option<Interference> {
        use CallEffect::{GatewayTimeout, InternalError, LateReply, LoseReply};
        let conversation = self.conversations.entry(end.id).or_default();
        let reply = requests::read_reply(bytes);
        conversation.answered_at = Some(occasion.now);
        conversation.unsent[1] = reply.unsent;
        let waiting = conversation.take_waiting(&[LoseReply, LateReply, InternalError, GatewayTimeout]);
        let Some(Waiting { choice, request }) = waiting else {
            self.table[row].count_answer(reply.kind.as_deref());
            return self.finish_message(end, occasion);
        };
        let (kind, interference) = match choice.effect {
            LoseReply => (None, Some(Interference::Reset)),
            LateReply => (reply.kind.as_deref(), None),
            effect => (Some(effect.name()), Some(Interference::Answer(find_answer(effect)))),
        };
        self.table[row].count_answer(kind);
        self.land(choice, occasion);
        self.tell(choice, &words::describe_fate(&request, choice), occasion);
        interference
    }

    /// Kills or holds a process that has sent the last bytes of a message, if a strike waits for that.
    fn finish_message(&mut self, end: StreamEnd, occasion: &mut Occasion<'_>) -> Option<Interference> {
        let conversation = self.conversations.get_mut(&end.id)?;
        if conversation.unsent[usize::from(end.has_accepted)] > 0 {
            return None;
        }
        let is_reply = end.has_accepted && conversation.answered_at.is_some();
        if is_reply && let Some(waiting) = conversation.take_waiting(&[CallEffect::KillCalleeAfterReply]) {
            let done = format!("answered {}", waiting.request);
            return self.kill_server(waiting.choice, done, occasion);
        }
        let waiting = conversation.take_waiting(&[CallEffect::Kill, CallEffect::Hold])?;
        self.kill_server(waiting.choice, format!("sent {}", waiting.request), occasion)
    }

    /// Returns whether a strike lands when this end next reads.
    pub(crate) fn awaits_receive(&self, end: StreamEnd) -> bool {
        self.conversations.get(&end.id).is_some_and(|conversation| {
            let effects = conversation.list_effects_of_receive(end);
            conversation
                .waiting
                .as_ref()
                .is_some_and(|it| effects.contains(&it.choice.effect))
        })
    }

    pub(super) fn intercept_receive(&mut self, end: StreamEnd, occasion: &mut Occasion<'_>) -> Option<Interference> {
        if occasion.party.process.is_none() {
            self.served_at = occasion.now;
        }
        let conversation = self.conversations.get_mut(&end.id)?;
        let Waiting { choice, request } = conversation.take_waiting(conversation.list_effects_of_receive(end))?;
        if choice.effect == CallEffect::KillAfterReply {
            return self.kill_server(choice, format!("read the reply to {request}"), occasion);
        }
        if choice.effect == CallEffect::KillCallee {
            return self.kill_server(choice, format!("read {request}"), occasion);
        }
        self.table[choice.row].count_answer(Some(choice.effect.name()));
        self.land(choice, occasion);
        self.tell(choice, &words::describe_fate(&request, choice), occasion);
        Some(Interference::Answer(find_answer(choice.effect)))
    }

    /// Kills or holds the job of an access. A test may have been handed a server's connection, and is never struck.
    fn kill_server(&mut self, choice: Choice, done: String, occasion: &mut Occasion<'_>) -> Option<Interference> {
        occasion.party.process?;
        Some(self.strike_after(choice, done, occasion))
    }
}
