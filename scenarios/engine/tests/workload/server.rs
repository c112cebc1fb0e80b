//! A server that keeps the shop in memory, as a system. The guide quotes its functions.

use crate::shop::{Command, Outcome, Shop};
use serde::Serialize;
use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, RunReport, guarded};
use squall_engine::scenario::{self, Scenario};
use squall_engine::workload::{self, Commands, Past, Stream, Workload};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

pub fn describe_shop() -> Commands<Shop, Command, Outcome> {
    Commands::new(Shop::default, Shop::apply).reads(|command| *command == Command::Count)
}

pub fn draw(random: &mut Stream, past: &Past<Command, Outcome>) -> Command {
    let amount = random.range(1, 3);
    match (random.below(4), past.replies().next_back()) {
        (0 | 1, Some(&Outcome::Placed { order })) => Command::Cancel { order },
        (0, _) => Command::Restock { amount },
        (1, _) => Command::Count,
        _ => Command::Place {
            order: past.unique(),
            amount,
        },
    }
}

#[derive(Clone, Copy, PartialEq)]
pub enum Flaw {
    None,
    /// A cancelled order stays, and can be cancelled again.
    KeepsCancelled,
    /// A retry is executed again.
    NoSessions,
    /// The first copy of a request is executed and not answered.
    AnswersOnlyRetries,
    NeverAnswersCancel,
    /// The shop is empty again once the faults of [`describe`] have ended.
    ForgetsInTheEnd,
    /// From then on it answers only reads.
    ReadsInTheEnd,
    /// Every second request is refused, and has no effect.
    RefusesHalf,
}

#[derive(Clone, Debug, Serialize)]
pub struct Request {
    session: u32,
    sequence: u64,
    command: Command,
}

#[derive(Clone, Debug, Serialize)]
pub struct Response {
    sequence: u64,
    outcome: Option<Outcome>,
}

impl Payload for Request {}
impl Payload for Response {}

pub struct Node {
    flaw: Flaw,
    shop: Shop,
    requests: u64,
    sessions: BTreeMap<u32, (u64, Outcome)>,
}

impl Process for Node {
    type Config = Flaw;
    type Message = Never;
    type Request = Request;
    type Response = Response;

    fn boot(flaw: &Flaw, _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self {
        Self {
            flaw: *flaw,
            shop: Shop::default(),
            requests: 0,
            sessions: BTreeMap::new(),
        }
    }

    fn on_message(&mut self, _: NodeId, message: Never, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Context<'_, Self>) {
        let sequence = request.sequence;
        self.requests += 1;
        let outcome = match self.sessions.get(&request.session) {
            _ if self.flaw == Flaw::RefusesHalf && self.requests.is_multiple_of(2) => None,
            Some((latest, _)) if *latest > sequence => return,
            Some((latest, outcome)) if *latest == sequence && self.flaw != Flaw::NoSessions => Some(outcome.clone()),
            earlier => {
                let is_first = earlier.is_none_or(|(latest, _)| *latest < sequence);
                let Some(outcome) = self.execute(request.command, ctx.now()) else {
                    return;
                };
                self.sessions.insert(request.session, (sequence, outcome.clone()));
                if is_first && matches!(self.flaw, Flaw::AnswersOnlyRetries | Flaw::NoSessions) {
                    return;
                }
                Some(outcome)
            }
        };
        ctx.respond(client, Response { sequence, outcome });
    }
}

impl Node {
    fn execute(&mut self, command: Command, now: LocalTime) -> Option<Outcome> {
        match (self.flaw, &command) {
            (Flaw::NeverAnswersCancel, Command::Cancel { .. }) => None,
            (Flaw::KeepsCancelled, Command::Cancel { .. }) => Some(self.shop.clone().apply(command)),
            (Flaw::ForgetsInTheEnd, _) if now.0 >= 2_000_000_000 => Some(Shop::default().apply(command)),
            (Flaw::ReadsInTheEnd, _) if now.0 >= 2_000_000_000 && !matches!(command, Command::Count) => None,
            _ => Some(self.shop.apply(command)),
        }
    }
}

pub struct Server {
    name: &'static str,
    flaw: Flaw,
    workload: Workload,
}

impl System for Server {
    type Process = Node;

    fn name(&self) -> &'static str {
        self.name
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    fn workload(&self) -> Option<Workload> {
        Some(self.workload.clone())
    }

    fn shape(&self) -> SystemShape {
        SystemShape::default().nodes([1]).volatile()
    }

    fn boot(&self, _: &Cluster<'_>, _: NodeId) -> Flaw {
        self.flaw
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        Some(Request {
            session: attempt.session,
            sequence: attempt.sequence,
            command: workload::command(&operation)?,
        })
    }

    fn answer(&self, response: Response) -> Answer {
        match response.outcome {
            Some(outcome) => Answer::new(response.sequence, workload::reply(&outcome)),
            None => Answer::new(response.sequence, Reply::Refused),
        }
    }
}

pub fn register(flaw: Flaw, workload: Workload) -> &'static squall_engine::system::Info {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let name = format!("shop-{}", COUNT.fetch_add(1, Ordering::Relaxed)).leak();
    squall_engine::register(Server { name, flaw, workload })
}

/// Returns a scenario of two seconds without faults, in which three clients send up to 20 commands each.
pub fn describe(flaw: Flaw, workload: Workload, set: &[(&str, &str)]) -> Scenario {
    let text = "schema = \"squall-scenario/1\"\nname = \"shop\"\ncluster.nodes = 1\ntime.chaos = \"2s\"\n\
                [workload]\nclients = 3\noperations = 20\nthink = \"0ms..5ms\"";
    let set: Vec<_> = set
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect();
    scenario::parse("shop", text, &set, &register(flaw, workload).known).unwrap_or_else(|error| panic!("{error}"))
}

pub fn run(scenario: &Scenario, seed: u64) -> RunReport {
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    guarded(scenario, seed, options)
}
