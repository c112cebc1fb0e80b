//! A node's requests to Maelstrom's services, such as `lin-kv`, and their replies, while they are on their way.
//!
//! They do not cross the simulator's network, so no partition reaches them. They wait for the node's own timer, and are
//! lost if it crashes.

use super::failure::Fault;
use super::line::{Envelope, parse_name};
use super::{Ctx, Node, numbers, write_reply};
use serde_json::{Value, json};
use squall_hosting::workload::figures::SERVICE_REQUEST;
use squall_hosting::workload::protocol::strip_numbers;
use std::collections::BTreeMap;

// How often a delay covers the distance between a node and a service.
const ONE_WAY: u32 = 1;
const THERE_AND_BACK: u32 = 2;

#[derive(Default)]
pub(super) struct Calls {
    /// By their arrival on the monotonic clock, and their number.
    under_way: BTreeMap<(u64, u64), Call>,
    count: u64,
}

enum Call {
    Request(Request),
    Reply {
        /// A whole line for the program.
        line: String,
        /// What the service really held, if it answered from an old state.
        newer: Option<Value>,
    },
}

struct Request {
    service: String,
    source: String,
    body: Value,
}

impl Calls {
    pub(super) fn next_arrival(&self) -> Option<u64> {
        self.under_way.keys().next().map(|(at, _)| *at)
    }
}

impl Node {
    /// Sends the program's request on its way to a service.
    pub(super) fn ask_service(&mut self, envelope: &Envelope<'_>, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        let request = Request {
            service: envelope.dest.to_string(),
            source: envelope.src.to_string(),
            body: envelope.exact_body(),
        };
        // Some nodes answer whatever they do not expect with an error. Answering that in turn would never end.
        if request.body["type"]
            .as_str()
            .is_some_and(|kind| kind == "error" || kind.ends_with("_ok"))
        {
            return Ok(());
        }
        ctx.trace("call", || show_exchange("of", &envelope.dest, envelope.body()));
        self.reached.push(SERVICE_REQUEST.name);
        self.config.shared().has_messages = true;
        let (min, max) = self.config.latency;
        // If all requests take equally long, they arrive in the order in which they were sent. Carrying each out at
        // once then gives the same replies, and saves an event.
        if min == max {
            return self.serve(&request, THERE_AND_BACK, ctx);
        }
        self.dispatch(Call::Request(request), ONE_WAY);
        Ok(())
    }

    /// Lets all that is due arrive.
    pub(super) fn deliver_calls(&mut self, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        let now = self.clocks.monotonic;
        while let Some(due) = self.calls.under_way.first_entry().filter(|call| call.key().0 <= now) {
            match due.remove() {
                Call::Request(request) => self.serve(&request, ONE_WAY, ctx)?,
                Call::Reply { line, newer } => {
                    ctx.trace("reply", || show_reply(&line, newer));
                    self.push(&line);
                }
            }
        }
        Ok(())
    }

    /// Carries out a request. The reply arrives after this many `trips` between the node and the service.
    fn serve(&mut self, request: &Request, trips: u32, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        let Request { service, source, body } = request;
        let reply = self
            .config
            .shared()
            .services
            .handle(service, ctx.id(), body, &mut self.random);
        let newer = self.config.shared().services.find_newer(service, body, &reply);
        let line = numbers::restore(&write_reply(service, source, body["msg_id"].clone(), reply));
        // The reply's bytes count towards the node's limit on traffic, but it is no line that the node wrote.
        self.count_traffic(line.len(), 0)?;
        // A node may forward a client's request with the client still as its `src`. The reply then goes to the client.
        if parse_name(source, 'c', self.config.clients).is_some() {
            return self.route(line.as_bytes(), ctx);
        }
        self.dispatch(Call::Reply { line, newer }, trips);
        Ok(())
    }

    /// Lets a request or a reply arrive after the latency of this many `trips`.
    fn dispatch(&mut self, call: Call, trips: u32) {
        let (min, max) = self.config.latency;
        let delay: u64 = (0..trips).map(|_| self.random.duration(min, max).0).sum();
        self.calls.count += 1;
        self.calls
            .under_way
            .insert((self.clocks.monotonic + delay, self.calls.count), call);
    }
}

fn show_reply(line: &str, newer: Option<Value>) -> Value {
    let shown = Envelope::parse(line).map(|it| show_exchange("from", &it.src, it.body()));
    let mut shown = shown.unwrap_or_default();
    if let Some(newer) = newer {
        shown["holds"] = newer;
    }
    shown
}

/// Returns a request or a reply for the trace: the service in `field`, and the body without its message IDs. The ID of
/// the request stands beside the body, so that `explain` can find the call that a reply answers.
fn show_exchange(field: &str, service: &str, mut body: Value) -> Value {
    let id = body
        .get("in_reply_to")
        .filter(|_| field == "from")
        .or(body.get("msg_id"))
        .cloned();
    strip_numbers(&mut body);
    json!({ field: service, "with": body, "msg_id": id })
}
