//! The simulator's process around a guest, which is one running copy of the user's program. It turns events into lines
//! and time for the guest, and the guest's lines into effects.
//!
//! | module | owns |
//! |---|---|
//! | `line`, `numbers`, `setup` | a message, its long numbers, and the requests that begin each boot |
//! | `clients`, `ledger` | replies to clients, and what became of each request |
//! | `grading` | whether a run has its availability, and keeps its thresholds |
//! | `services`, `disk_service`, `reports` | the addresses other than nodes and clients |
//! | `calls` | the way to a service and back |
//! | `context` | the simulator, as a guest on the simulated Linux needs it |
//! | `failure` | what a run says when a guest ends or breaks the protocol |

mod calls;
mod clients;
mod context;
mod disk_service;
mod failure;
mod grading;
mod ledger;
mod line;
mod numbers;
mod reports;
mod services;
mod setup;

pub(crate) use failure::{PROGRAM, Unbroken};
pub(crate) use line::Line;

use crate::guest::{Boot, Clocks, Ending, Guest, OUTPUT_MAX, Output, Stop, native};
use crate::settings::Settings;
use crate::source::{Source, Variant};
use crate::text::quote;
use calls::Calls;
use context::EventContext;
use disk_service::DiskService;
use failure::{Fault, OutputTail};
use ledger::Ledger;
use line::{Envelope, Words, parse_name};
use reports::{Reports, Slot};
use serde_json::{Value, json};
use services::Services;
use simulator::Endpoint;
use simulator::internal::delays::Delays;
use simulator::trace::LogLevel;
use squall_engine::internal::account::UNCLAIMED_DATA;
use squall_engine::internal::machine::{self, Identity};
use squall_fs::{Controller, Device, FileError, Files, Volume};
use squall_hosting::incidents::Incidents;
use squall_hosting::settings::make_delays;
use squall_hosting::to_file_error;
use squall_hosting::workload::figures::{CLIENT_REQUEST, PEER_MESSAGE};
use squall_hosting::workload::{Durability, START_SPREAD};
use squall_run::prelude::*;
use squall_run::run::activity::{Activity, Counter};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const SECOND: u64 = 1_000_000_000;
/// How long a supervisor waits before it restarts a program that has given up on its disk.
const RESTART_AFTER: Duration = Duration::from_millis(500);
/// The most bytes that a node may write or get from services in a second, and the most messages. They all take memory.
const BYTES_A_SECOND_MAX: usize = 64 << 20;
const LINES_A_SECOND_MAX: usize = 200_000;
/// The length beyond which a line of standard error is logged without waiting for its end.
const LOG_LINE_BYTES_MAX: usize = 1 << 16;

/// The share of events after which a thread of a native program is late.
const DELAYS_PPM: u64 = 50_000;

/// What the nodes of one run have in common.
#[derive(Clone)]
pub(crate) struct NodeConfig {
    program: Result<(Settings, Arc<Variant>), String>,
    clients: u16,
    /// Whether this scenario is a default one, and restarts are left out because `system.durable` is not set.
    lacks_claim: bool,
    /// What the wall clock reads when the run begins, in nanoseconds since 1970.
    date: u64,
    /// The machine of each node.
    machines: Arc<[Identity]>,
    /// The least and greatest latency between a node and a service, such as Maelstrom's key-value stores.
    latency: (Duration, Duration),
    shared: Arc<Mutex<Shared>>,
    /// How the threads of a native program are held up, and what starts its processes.
    delays: Delays,
    starter: native::Starter,
    /// `expect.known`.
    known_failures: Arc<[String]>,
}

/// What outlives a node's crash.
#[derive(Debug, Default)]
struct Shared {
    services: Services,
    ledger: Ledger,
    words: Words,
    incidents: Incidents,
    volumes: BTreeMap<NodeId, Volume>,
    /// How many lines the nodes have got, which is the `id` of the next.
    delivered: u64,
    /// Whether any node has sent a message to a node or a service.
    has_messages: bool,
    /// Whether any node has synced a file or used the service `disk`. A mere write may be to a log or a cache.
    has_stored_data: bool,
    /// The nodes that have reported a log.
    with_logs: BTreeSet<NodeId>,
    /// For each index or key, the first node that has reported a decided value, and that value.
    decided: BTreeMap<Slot, (NodeId, Value)>,
}

impl NodeConfig {
    pub(crate) fn new(cluster: &Cluster<'_>) -> Self {
        let settings = Settings::read(cluster.scenario);
        // Services are as far away as other nodes.
        let latency = cluster.scenario.network.latency;
        let shared = Shared {
            ledger: Ledger::new(Duration(cluster.scenario.workload.timeout_ns)),
            ..Shared::default()
        };
        let machines: Arc<[Identity]> = (0..cluster.nodes())
            .map(|node| Identity::new(cluster, Endpoint::Node(NodeId(node)), 0, None))
            .collect();
        // A user who has chosen other scenarios than the default ones has also chosen their faults.
        let lacks_claim = Durability::of(cluster.scenario) == Durability::Unstated
            && settings.as_ref().is_ok_and(|it| it.must_survive(cluster.scenario));
        // A test with a rate is graded by its latencies, to which Maelstrom adds no such delays.
        let is_graded = settings.as_ref().is_ok_and(|settings| settings.workload.rate.is_some());
        let delays = make_delays(if is_graded { 0 } else { DELAYS_PPM }, cluster.scenario);
        let choices = cluster.scenario.named_choices();
        let program = settings.and_then(|settings| {
            let source = Source::load(settings.program, settings.is_native, &choices, &machines[0])?;
            Ok((settings, source.choose(&choices)?))
        });
        Self {
            program,
            lacks_claim,
            date: machine::read_date(cluster).as_nanos() as u64,
            machines,
            clients: cluster.clients(),
            latency: (Duration(latency.min_ns), Duration(latency.max_ns)),
            shared: Arc::new(Mutex::new(shared)),
            delays,
            starter: native::Starter::default(),
            known_failures: cluster.scenario.expect.known_failures.as_slice().into(),
        }
    }

    fn settings(&self) -> Option<&Settings> {
        self.program.as_ref().ok().map(|(settings, _)| settings)
    }

    /// Adds what has gone wrong without failing the run to its activity, and whether it has left stored data untested.
    pub(crate) fn count_activity(&self, counts: &mut Activity) {
        let shared = self.shared();
        shared.incidents.count(counts);
        if self.lacks_claim && shared.has_stored_data {
            Counter::Awaited.add(counts, UNCLAIMED_DATA, 1);
        }
    }

    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

type Ctx<'a> = Context<'a, Node>;

pub(crate) struct Node {
    config: NodeConfig,
    /// `None` once it has ended.
    guest: Option<Box<dyn Guest>>,
    /// What the guest has written after its last whole lines.
    output: Output,
    /// Whether the guest has got input since it last ran.
    has_new_input: bool,
    /// The guest's clocks, and the node's own reading at which they were set.
    clocks: Clocks,
    read_at: LocalTime,
    /// The unanswered requests of the setup, which is `init` and perhaps `topology`. The first has been sent.
    setup: VecDeque<Value>,
    /// The clients' requests that wait for the setup.
    held: Vec<String>,
    calls: Calls,
    random: Stream,
    volume: Volume,
    /// The device of the guest's own file calls.
    device: Device,
    disk: Controller,
    disk_service: DiskService,
    /// Whether a sync has failed since its start.
    pub has_failed_sync: bool,
    traffic: Traffic,
    /// For each type of reply to clients, how many have lacked `in_reply_to`. `None` once that type is not suspect.
    unnumbered: BTreeMap<&'static str, Option<u32>>,
    /// What has happened in this event that the run counts, such as a message to a peer.
    reached: Vec<&'static str>,
    pub reports: Reports,
    output_tail: OutputTail,
    fault: Option<Fault>,
}

/// What a guest has written or asked for in one second of its monotonic clock.
#[derive(Default)]
struct Traffic {
    second: u64,
    bytes: usize,
    lines: usize,
}

impl Process for Node {
    type Config = NodeConfig;
    type Message = Line;
    type Request = Line;
    type Response = Line;

    fn boot(config: &NodeConfig, _: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        // When a failing run is minimized, `ctx.random()` may give every node the same number. The node's ID and the
        // count of its boots then keep the streams apart.
        let id = ctx.id();
        let seed = ctx.random();
        let stream_index = u64::from(id.0) << 32 | u64::from(ctx.boots());
        let mut random = Stream::new(seed, "program-node", stream_index);
        let volume = config.shared().volumes.entry(id).or_default().clone();
        let files = Files::new(&volume);
        let identity = config.machines[id.index()].clone().at_boot(ctx.boots());
        // In lock-step, `now` is a clock of the protocol and not of the machine. Nodes rely on where it begins.
        let is_lockstep = config.program.as_ref().is_ok_and(|(_, variant)| variant.is_lockstep());
        let uptime = if is_lockstep {
            SECOND
        } else {
            identity.uptime.as_nanos() as u64 + ctx.now().0
        };
        let mut node = Self {
            config: config.clone(),
            guest: None,
            output: Output::default(),
            has_new_input: false,
            clocks: Clocks {
                monotonic: uptime,
                // Programs seed their generators with the time, and real ones never start in the same nanosecond.
                wall: config.date + ctx.now().0 + random.below(1_000_000),
            },
            read_at: ctx.now(),
            setup: VecDeque::new(),
            held: Vec::new(),
            calls: Calls::default(),
            random,
            volume,
            device: files.device.clone(),
            disk: Controller::default(),
            disk_service: DiskService::default(),
            has_failed_sync: false,
            traffic: Traffic::default(),
            unnumbered: BTreeMap::new(),
            reached: Vec::new(),
            reports: Reports::new(config.shared().with_logs.contains(&id)),
            output_tail: OutputTail::default(),
            fault: None,
        };
        match &config.program {
            Ok((settings, variant)) => {
                node.guest = Some(variant.start(Boot {
                    node: id,
                    identity,
                    random: Stream::new(seed, "program-guest", stream_index),
                    files,
                    limits: settings.limits,
                    volume: node.volume.clone(),
                    delays: config.delays,
                    starter: config.starter.clone(),
                }));
                node.setup = setup::list_requests(settings, id, ctx.nodes().len() as u16);
                node.go_on_with_setup(id);
            }
            Err(why) => node.end(Ending::Unavailable(format!("could not be started: {why}")), ctx),
        }
        config.shared().ledger.note_boot(id);
        // A scenario with a rate of requests imitates Maelstrom, whose nodes do not all start at the same moment.
        let delay = match config.settings().and_then(|settings| settings.workload.rate) {
            Some(_) => node.random.duration(Duration::ZERO, START_SPREAD),
            None => Duration::ZERO,
        };
        // The guest starts in an event of its own, in which it can fail like in any other.
        ctx.set_timer(Some(ctx.now() + delay));
        node
    }

    fn on_message(&mut self, _: NodeId, message: Line, ctx: &mut Ctx<'_>) {
        self.push(message.text());
        self.advance(ctx);
    }

    /// Gives a client's request to the guest, or holds it back until the guest has answered its setup.
    fn on_request(&mut self, from: ClientId, request: Line, ctx: &mut Ctx<'_>) {
        let line = format!(r#"{{"src":"{from}","dest":"{}","body":{}}}"#, ctx.id(), request.text());
        self.reached.push(CLIENT_REQUEST.name);
        self.note_request(from, &request, ctx);
        if self.setup.is_empty() {
            self.push(&line);
        } else {
            ctx.trace(
                "held",
                || json!({ "until": format!("{}_ok", self.setup[0]["type"].as_str().unwrap_or_default()) }),
            );
            self.held.push(line);
        }
        self.advance(ctx);
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.advance(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.end_sync(token, Ok(()), ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Ctx<'_>) {
        self.disk.failed_at = Some(ctx.now());
        self.has_failed_sync = true;
        self.end_sync(token, Err(to_file_error(error)), ctx);
    }

    fn is_primary(&self) -> bool {
        self.reports
            .status
            .is_some_and(|status| status.is_primary == Some(true))
    }
}

impl Node {
    pub(crate) fn tell<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        for name in self.reached.drain(..) {
            tell.sometimes(name);
        }
        self.reports.tell(tell)
    }

    fn push(&mut self, line: &str) {
        let Some(guest) = &mut self.guest else { return };
        self.has_new_input = true;
        let mut shared = self.config.shared();
        guest.push(&line::set_id(line, shared.delivered));
        shared.delivered += 1;
    }

    fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, ctx: &mut Ctx<'_>) {
        self.config.shared().has_stored_data = true;
        if let Some(guest) = &mut self.guest {
            guest.end_sync(token, result, ctx.now());
        }
        self.device.complete(token, result);
        self.disk_service.complete(token, result);
        self.advance(ctx);
    }

    /// Moves the guest's clocks as the node's has moved, except that the monotonic one ignores a step back.
    fn read_clock(&mut self, now: LocalTime) {
        let before = std::mem::replace(&mut self.read_at, now);
        self.clocks.wall = self.clocks.wall + now.0 - before.0;
        self.clocks.monotonic += now.0.saturating_sub(before.0);
    }

    /// Runs the guest and its requests to the disk until all of them wait.
    fn advance(&mut self, ctx: &mut Ctx<'_>) {
        self.read_clock(ctx.now());
        if let Some(guest) = &mut self.guest {
            guest.begin_event(self.clocks);
        }
        if let Err(fault) = self.deliver_calls(ctx).and_then(|()| self.run_guest(ctx)) {
            self.guest = None;
            self.fault = Some(fault);
        }
    }

    /// Runs the guest and carries out what it writes, again and again until neither it nor its disk can go on. Then
    /// sets the timer for its deadline or the next reply of a service.
    fn run_guest(&mut self, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        // After a cut of the power its writes would vanish, and a guest that saw that might rightly fail.
        while let Some(guest) = self.guest.as_mut().filter(|_| !ctx.has_lost_power()) {
            self.has_new_input = false;
            let old_stdout = self.output.stdout.len();
            let old_stderr = self.output.stderr.len();
            let stop = guest.run(
                &mut self.output,
                &mut EventContext {
                    ctx,
                    disk: &mut self.disk,
                },
            );
            self.count_traffic(self.output.stderr.len() - old_stderr, 0)?;
            self.take_stderr(matches!(stop, Stop::Ended(_)), ctx);
            self.take_stdout(old_stdout, ctx)?;
            let has_crashed = self.judge_crashes(&stop, ctx);
            let deadline = match stop {
                _ if has_crashed => break,
                Stop::Waits(deadline) => deadline,
                Stop::Ended(ending) => {
                    self.end(ending, ctx);
                    break;
                }
            };
            while let Some((id, reply)) = self.disk_service.advance(&mut self.disk, ctx) {
                let line = write_reply("disk", &ctx.id().to_string(), id, reply);
                self.count_traffic(line.len(), 0)?;
                self.push(&line);
            }
            let has_file_result = self.disk.serve(&self.device, ctx);
            if !has_file_result && !self.has_new_input {
                let next = deadline.into_iter().chain(self.calls.next_arrival()).min();
                // Nothing that is due after a year can matter, and the sum must not overflow.
                let wait = next.map(|at| at.saturating_sub(self.clocks.monotonic));
                let wait = wait.filter(|wait| *wait < 365 * 86_400 * SECOND);
                ctx.set_timer(wait.map(|wait| ctx.now() + Duration(wait)));
                break;
            }
        }
        Ok(())
    }

    /// Logs the whole lines of standard error, and an unfinished one too if it is very long or the guest's last.
    fn take_stderr(&mut self, is_last: bool, ctx: &mut Ctx<'_>) {
        let stderr = &mut self.output.stderr;
        let whole = if is_last || stderr.len() > LOG_LINE_BYTES_MAX {
            stderr.len()
        } else {
            measure_lines(stderr)
        };
        for line in String::from_utf8_lossy(&stderr[..whole]).lines() {
            ctx.log(LogLevel::Info, "stderr", line);
            if let Some(exception) = self.output_tail.push(line) {
                self.config.shared().ledger.note_exception(ctx.id(), &exception);
            }
        }
        stderr.drain(..whole);
    }

    /// Routes the whole lines of standard output, and keeps an unfinished one. The first `old` bytes are left from the
    /// last call, and so have no line feed.
    fn take_stdout(&mut self, old: usize, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        let mut stdout = std::mem::take(&mut self.output.stdout);
        let whole = match measure_lines(&stdout[old..]) {
            0 => 0,
            new => old + new,
        };
        for line in stdout[..whole].split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii) {
            if !line.is_empty() {
                self.count_traffic(line.len(), 1)?;
                self.route(line, ctx)?;
            }
        }
        if stdout.len() - whole > OUTPUT_MAX {
            let what = format!("wrote more than {} MiB without a line feed", OUTPUT_MAX >> 20);
            return Err(Fault::of_protocol("flood", what));
        }
        stdout.drain(..whole);
        self.output.stdout = stdout;
        Ok(())
    }

    /// Counts the guest's traffic, and fails if it floods the simulation.
    fn count_traffic(&mut self, more_bytes: usize, more_lines: usize) -> Result<(), Fault> {
        let second = self.clocks.monotonic / SECOND;
        if self.traffic.second != second {
            self.traffic = Traffic {
                second,
                ..Traffic::default()
            };
        }
        self.traffic.bytes += more_bytes;
        self.traffic.lines += more_lines;
        let what = if self.traffic.bytes > BYTES_A_SECOND_MAX {
            format!("wrote or asked for {} MiB", BYTES_A_SECOND_MAX >> 20)
        } else if self.traffic.lines > LINES_A_SECOND_MAX {
            format!("wrote {LINES_A_SECOND_MAX} messages")
        } else {
            return Ok(());
        };
        Err(Fault::of_protocol("flood", format!("{what} within one second")))
    }

    /// Sends a message to another node, and counts it for the run's figures and coverage.
    fn send_to_peer(&mut self, peer: NodeId, message: Line, ctx: &mut Ctx<'_>) {
        self.config.shared().ledger.count_message(message.kind);
        ctx.send(peer, message);
        self.reached.push(PEER_MESSAGE.name);
        self.config.shared().has_messages = true;
        self.reports.note_message();
    }

    /// Carries a line that the program has written to its destination: a node, a client, a service or the harness.
    fn route(&mut self, line: &[u8], ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        let malformed = |why: String| {
            let why = quote(&why);
            let line = quote(&String::from_utf8_lossy(line));
            let what = format!("wrote a line that is no message ({why}); logs belong on standard error: {line}");
            Fault::of_protocol("malformed-line", what)
        };
        let text = str::from_utf8(line).map_err(|_| malformed("it is not UTF-8".to_owned()))?;
        let envelope = Envelope::parse(text).map_err(malformed)?;
        self.check_envelope(&envelope, text, ctx)?;
        if let Some(node) = parse_name(&envelope.dest, 'n', ctx.nodes().len() as u16) {
            let message = Line::new(text, &envelope, &mut self.config.shared().words);
            self.send_to_peer(NodeId(node), message, ctx);
            return Ok(());
        }
        if let Some(client) = parse_name(&envelope.dest, 'c', self.config.clients) {
            let reply = Line::new(text, &envelope, &mut self.config.shared().words).for_client();
            return self.respond(ClientId(client), &reply, ctx);
        }
        match &*envelope.dest {
            // A report to the harness, such as the node's role or an entry of its log.
            "squall" => {
                let taken = self.reports.take(envelope.body(), &mut self.config.shared(), ctx);
                taken.map_err(|objection| Fault::of_objection(objection, text))?;
            }
            "disk" => {
                self.config.shared().has_stored_data = true;
                self.disk_service.submit(envelope.body(), &self.volume)?;
            }
            // The made-up client that has sent `init` and `topology`.
            client if client == setup::name_client(self.config.clients) => {
                let reply = envelope.body();
                let awaited = self.setup.front();
                if awaited.is_some_and(|request| request["msg_id"] != reply["in_reply_to"]) {
                    ctx.trace("answers-nothing", || json!({ "with": reply }));
                }
                self.take_setup_reply(&reply, ctx.id())?;
            }
            service if services::NAMES.contains(&service) => self.ask_service(&envelope, ctx)?,
            other => {
                let what = format!(
                    "sent a message to \"{}\", which does not exist: {}",
                    quote(other),
                    quote(text)
                );
                return Err(Fault::of_protocol("unknown-destination", what));
            }
        }
        Ok(())
    }

    /// Checks the answer to `init` or `topology`, and goes on. A reply to anything else is ignored.
    fn take_setup_reply(&mut self, reply: &Value, id: NodeId) -> Result<(), Fault> {
        let Some(request) = self
            .setup
            .pop_front_if(|request| request["msg_id"] == reply["in_reply_to"])
        else {
            return Ok(());
        };
        let asked = request["type"].as_str().unwrap_or_default();
        if reply["type"] != format!("{asked}_ok") {
            let what = format!("answered `{asked}` with {}", quote(&reply.to_string()));
            return Err(Fault::of_protocol("unfit-answer", what));
        }
        self.go_on_with_setup(id);
        Ok(())
    }

    /// Gives the guest the next request of its setup or, after the last, the clients' requests that have waited.
    fn go_on_with_setup(&mut self, id: NodeId) {
        let client = setup::name_client(self.config.clients);
        match self.setup.front() {
            Some(body) => self.push(&format!(r#"{{"src":"{client}","dest":"{id}","body":{body}}}"#)),
            None => {
                for line in std::mem::take(&mut self.held) {
                    self.push(&line);
                }
            }
        }
    }
}

/// Returns the length of the whole lines at the start of `bytes`.
fn measure_lines(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1)
}

fn write_reply(from: &str, to: &str, id: Value, mut body: Value) -> String {
    if !id.is_null() {
        body["in_reply_to"] = id;
    }
    json!({ "src": from, "dest": to, "body": body }).to_string()
}

/// Says why the cluster has not recovered from the faults yet: a node has not answered its setup, or a member has
/// applied less of the log than its leader.
pub(crate) fn find_obstacle(all: &Survivors<'_, Node>) -> Option<Obstacle> {
    if let Some((id, request)) = all.up().find_map(|(id, node)| Some((id, node.setup.front()?))) {
        let asked = request["type"].as_str().unwrap_or_default();
        let number = &request["msg_id"];
        return Some(Obstacle {
            place: "no-setup",
            sentence: format!(
                "{id} has not answered `{asked}`: it must write a whole line with `{asked}_ok` and `in_reply_to` \
                 {number}, and flush it"
            ),
            is_late: false,
        });
    }
    // A deposed leader may not know it yet, so the highest term counts. Without a leader, nobody can be behind.
    let leaders = all.up().filter(|(_, node)| node.is_primary());
    let (leader, leader_node) = leaders.max_by_key(|(_, node)| node.reports.status.map(|status| status.epoch))?;
    // Unless the leader has reported who the members are, all nodes are.
    let reported = leader_node.reports.members();
    let members = all.each().map(|(id, _)| id).filter(|id| {
        let id = u32::from(id.0);
        reported.is_none_or(|members| members.voters.contains(&id) || members.learners.contains(&id))
    });
    let leader_applied = leader_node.reports.progress().applied;
    all.member_behind((leader, leader_applied), members, |node| {
        node.reports.progress().applied
    })
}
