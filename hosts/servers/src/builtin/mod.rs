//! A built-in client: it carries out the requests of the system file inside the simulator, one at a time.
//!
//! `connections` has its sockets, and `attempt` takes a request through one of them. This module chooses the server,
//! follows redirects, and tells a mistake in the system file from an outcome. A request is sent again only after a
//! redirect that [allows it](crate::protocols::Judgement).

mod attempt;
mod connections;

use crate::basis::has_fault_struck;
use crate::doubts::describe_mistake;
use crate::machine::Machine;
use crate::protocols::{self, Answer, Filling, Flaw, Judgement, Operation, Redirect, Request, Session, Url, Yield};
use crate::secrets;
use attempt::{Attempt, Trouble};
use connections::{Caller, Connections};
use serde_json::Value;
use simulator::{Endpoint, NodeId, Time};
use squall_base::plain;
use squall_hosting::hosted::MachineContext;
use squall_hosting::workload::protocol::is_result;
use squall_net::addresses::{to_endpoint, to_ip};
use squall_net::packet::Packet;
use squall_run::binding;
use squall_run::verdict::Failure;
use std::net::SocketAddr;

const REDIRECTS_MAX: u8 = 5;
/// A request that gets this many doubtful answers before any fault, and no other, will never work.
const DOUBTS_MAX: u32 = 3;
const SHOWN_BYTES_MAX: usize = 300;
const CHECK_OBSERVER: &str = "check the request, and the output of its server with SQUALL_PRINT=all";

/// Its state is not copied with a boot, since requests begin after that.
#[derive(Default)]
pub(crate) struct BuiltinClient {
    /// `None` until the first request, when the machine has the run's network.
    connections: Option<Connections>,
    current: Option<(Task, Attempt)>,
}

/// An operation of the workload, with the request that carries it out.
pub(crate) struct Task {
    pub request: &'static Request,
    pub operation: &'static Operation,
    pub body: Value,
    /// The node that the workload wants to ask.
    pub node: NodeId,
    pub sequence: u64,
    pub began: Time,
    pub redirects: u8,
}

/// A task that is over, and the body of its reply.
pub(crate) struct Finished {
    pub task: Task,
    pub reply: Value,
}

/// What comes of a task after an attempt.
enum Progress {
    Attempt(Attempt),
    Reply(Value),
    Mistake(Failure),
}

impl BuiltinClient {
    pub(crate) fn owns(&self, packet: &Packet) -> bool {
        self.connections.as_ref().is_some_and(|it| it.owns(packet))
    }

    pub(crate) fn find_deadline(&self) -> Option<Time> {
        self.connections.as_ref()?.find_deadline()
    }

    pub(crate) fn find_task(&self) -> Option<&Task> {
        self.current.as_ref().map(|(task, _)| task)
    }

    /// Handles an event, with its packet. A `new` task replaces the current one, whose connection is closed, so that
    /// its answer cannot be taken for the next.
    pub(crate) fn advance(
        &mut self,
        new: Option<Task>,
        packet: Option<(Endpoint, Packet)>,
        machine: &Machine,
        context: &mut dyn MachineContext,
    ) -> Option<Finished> {
        if new.is_none() && self.connections.is_none() {
            return None;
        }
        let task = new.as_ref().or(self.find_task());
        let caller = &mut Caller {
            name: if task.is_some_and(Task::is_observation) {
                "observer"
            } else {
                "client"
            },
            now: context.true_time().expect("requests begin after the boot"),
            machine,
            context,
        };
        let connections = self.connections.get_or_insert_with(|| Connections::new(machine));
        connections.receive(packet, caller);
        let mut next = self.current.take().map(|(task, it)| (task, Progress::Attempt(it)));
        if let Some(task) = new {
            if let Some((_, Progress::Attempt(abandoned))) = next {
                connections.close(abandoned.key);
            }
            let progress = task.begin(None, connections, caller);
            next = Some((task, progress));
        }
        let mut finished = None;
        while let Some((mut task, progress)) = next.take() {
            match progress {
                Progress::Attempt(mut attempt) => match attempt.advance(connections, caller).transpose() {
                    Some(result) => {
                        let progress = task.end(attempt, result, connections, caller);
                        next = Some((task, progress));
                    }
                    None => self.current = Some((task, attempt)),
                },
                Progress::Reply(reply) => finished = Some(Finished { task, reply }),
                Progress::Mistake(failure) => machine.setup.record().halt(failure),
            }
        }
        connections.flush(caller);
        finished
    }
}

impl Task {
    pub(crate) fn is_observation(&self) -> bool {
        self.operation.yields == Yield::Identifiers
    }

    /// Begins an attempt, on an idle connection if there is one.
    fn begin(&self, redirect: Option<&Redirect>, connections: &mut Connections, caller: &mut Caller<'_>) -> Progress {
        let machine = caller.machine;
        let names = machine.setup.names_on(self.node.into());
        let blame = |key: &str, flaw: Flaw| Progress::Mistake(describe(machine, key, &flaw.what, flaw.remedy));
        let mut url = match Url::parse(&names.fill(&self.request.url)) {
            Ok(url) => url,
            Err(flaw) => return blame(&self.request.url_key, flaw),
        };
        if let Some((host, port)) = redirect.and_then(|it| it.server.clone()) {
            (url.host, url.port) = (host, port);
        }
        let Some(node) = self.resolve(&url.host, machine) else {
            let what = format!("no node or process is called \"{}\"", plain::line(&url.host));
            let remedy = "write {node}, or the name of a [[process]]. A client runs on a machine of its own, so it \
                          cannot use localhost";
            return blame(&self.request.url_key, Flaw { what, remedy });
        };
        let destination = (SocketAddr::new(to_ip(node.into()), url.port), url);
        self.doubt_server(node, destination.0.port(), machine);
        let idle = connections.take_idle(&destination);
        let session = match idle {
            Some(_) => Session::Open,
            // A nonce need only be new. A random one would be a decision that shrinking has to remove.
            None => Session::New {
                nonce: machine.setup.network.count_connections(),
            },
        };
        let filling = Filling {
            body: &self.body,
            values: self.operation.values,
            fill_names: &|text| names.fill(text),
        };
        let exchange = match protocols::begin(self.request, &filling, &destination.1, redirect, session) {
            Ok(exchange) => exchange,
            Err(flaw) => return blame(&self.request.key, flaw),
        };
        match idle.map_or_else(|| connections.connect(destination.0, caller), Ok) {
            Ok(key) => Progress::Attempt(Attempt::new(destination, key, exchange, caller)),
            Err(error) => self.take_trouble(error.into(), destination.0, machine),
        }
    }

    /// Returns a node that has a name or an address. Among several, the workload's own choice decides.
    fn resolve(&self, host: &str, machine: &Machine) -> Option<NodeId> {
        let directory = machine.kernel.sockets().wiring.directory;
        let addresses = host.parse().map_or_else(|_| directory.look_up_all(host), |ip| vec![ip]);
        let nodes = addresses.into_iter().filter_map(|ip| to_endpoint(ip)?.node());
        let nodes: Vec<NodeId> = nodes.filter(|node| node.0 < directory.nodes).collect();
        if nodes.contains(&self.node) {
            return Some(self.node);
        }
        nodes.get(self.node.index().checked_rem(nodes.len())?).copied()
    }

    fn end(
        &mut self,
        attempt: Attempt,
        result: Result<Box<Answer>, Trouble>,
        connections: &mut Connections,
        caller: &mut Caller<'_>,
    ) -> Progress {
        let machine = caller.machine;
        let (address, url) = attempt.destination.clone();
        if result.as_ref().is_ok_and(|answer| answer.keeps_connection) {
            connections.keep(attempt.destination, attempt.key);
        } else {
            connections.close(attempt.key);
        }
        let answer = match result {
            Ok(answer) => answer,
            Err(trouble) => return self.take_trouble(trouble, address, machine),
        };
        let (mut body, advice, redirect) = match answer.judge(self.request, self.operation) {
            Judgement::Reply { body, advice, redirect } => (body, advice, redirect),
            Judgement::Unreadable(remedy) => {
                let what = format!(
                    "the answer `{}` to `{}` cannot be read",
                    show(&answer),
                    self.operation.name
                );
                return Progress::Mistake(describe(machine, &self.request.key, &what, remedy));
            }
        };
        if let Some(mut redirect) = redirect.filter(|_| self.redirects < REDIRECTS_MAX) {
            let (host, _) = redirect.server.get_or_insert((url.host, url.port));
            if self.resolve(host, machine).is_some() {
                self.redirects += 1;
                return self.begin(Some(&redirect), connections, caller);
            }
        }
        if is_result(&body) {
            machine.setup.record().doubts.note_result(&self.request.key);
            return Progress::Reply(body);
        }
        let shown = show(&answer);
        let advice = advice.or(self.is_observation().then_some(CHECK_OBSERVER));
        if let Some(mistake) = advice.and_then(|advice| self.doubt(&shown, advice, caller)) {
            return Progress::Mistake(mistake);
        }
        body["text"] = shown.into();
        Progress::Reply(body)
    }

    /// Notes an answer that a wrong request would get. Returns the mistake once there can be no other cause.
    fn doubt(&self, answer: &str, advice: &str, caller: &Caller<'_>) -> Option<Failure> {
        let name = self.operation.name;
        let what = format!("`{name}` has never had a result, and its last answer is `{answer}`");
        let mistake = describe(caller.machine, &self.request.key, &what, advice);
        let setup = &caller.machine.setup;
        let times = setup.record().doubts.note_doubt(&self.request.key, mistake.clone());
        // What an observer reads, such as a table, may not exist until the first effect has happened.
        if self.is_observation() || caller.context.exposure().is_some_and(has_fault_struck) {
            return None;
        }
        if times == 0 {
            let code = answer.split(' ').next().unwrap_or_default();
            let place = setup.file.name_place(&self.request.key);
            binding::warn_once(&format!(
                "{place}: `{name}` gets the answer `{code}` without any fault. Such an outcome counts as unknown, \
                 which weakens the check: if it means \"no effect\", list it under `refused`"
            ));
        }
        (times >= DOUBTS_MAX).then_some(mistake)
    }

    fn take_trouble(&self, trouble: Trouble, server: SocketAddr, machine: &Machine) -> Progress {
        let node = to_endpoint(server.ip())
            .and_then(Endpoint::node)
            .expect("servers are on nodes");
        let port = server.port();
        Progress::Reply(match trouble {
            Trouble::Refused => protocols::describe_unsent(&format!("{node} refuses the connection to port {port}")),
            Trouble::Broken(error) => {
                protocols::describe_unknown(&format!("the connection to {node} has failed: {error}"))
            }
            Trouble::TooLong => {
                let what = format!("an answer to `{}` has more than 8 MiB", self.operation.name);
                return Progress::Mistake(describe(machine, &self.request.key, &what, "ask for less"));
            }
        })
    }

    /// Notes whether a process has ever listened where the request goes.
    fn doubt_server(&self, node: NodeId, port: u16, machine: &Machine) {
        let key = format!("{} {node}:{port}", self.request.url_key);
        let mut record = machine.setup.record();
        if record.contacts.find_listener(machine.setup.file, node, port).is_some() {
            return record.doubts.note_result(&key);
        }
        let what = format!("no process has ever listened on port {port} of {node}");
        let remedy = if self.request.url.contains("{node}") {
            "correct the port. If the server runs on only some nodes, write its name in place of {node}"
        } else {
            "correct the port or the host"
        };
        let mistake = describe(machine, &self.request.url_key, &what, remedy);
        record.doubts.note_doubt(&key, mistake);
    }
}

/// Returns the beginning of an answer, without its secrets.
fn show(answer: &Answer) -> String {
    // Masking comes first, since the beginning of a secret would not be recognised.
    let masked = secrets::mask_start(&answer.text, answer.text.floor_char_boundary(2 * SHOWN_BYTES_MAX));
    plain::shorten(&masked, SHOWN_BYTES_MAX)
}

fn describe(machine: &Machine, key: &str, what: &str, remedy: &str) -> Failure {
    describe_mistake(&machine.setup.file.name_place(key), what, remedy)
}
