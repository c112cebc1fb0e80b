//! One run of a [`Sim`](super::Sim): the faults that its code asks for, and which of its clients are done.
//!
//! The test's cuts and stopped hosts are kept here and not in the simulator, where the end of the random faults would
//! undo them.

use super::Plan;
use crate::binary::Binary;
use crate::error::{Error, format_error};
use crate::lock;
use crate::machine::addresses::to_ip;
use crate::machine::with_current;
use crate::message::{self, Command, Message};
use serde_json::json;
use simulator::{ClientId, Endpoint, FaultAction, NodeId, Target, Time};
use squall_base::names::DISTURBANCE;
use squall_run::system::hooks::TestScript;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;
use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, OnceLock};

/// The property that all clients return `Ok` in time, and no host returns an error.
const TEST: &str = "test";

pub(crate) const STAYS_DOWN: &str = "its program stays down until the test restarts it";

/// Set in a host's own process.
static OF_PROCESS: OnceLock<Arc<Script>> = OnceLock::new();

thread_local! {
    /// Each run has a new thread.
    static CURRENT: RefCell<Option<Arc<Script>>> = const { RefCell::new(None) };
}

/// The state of one run of a test, which its hosts and clients change and the engine asks after each event.
pub(crate) struct Script {
    plan: &'static Plan,
    /// When the random faults end, in nanoseconds, or 0 without any.
    faults_end: u64,
    state: Mutex<ScriptState>,
}

#[derive(Default)]
struct ScriptState {
    /// From whom to whom nothing gets through.
    cuts: BTreeSet<(Endpoint, Endpoint)>,
    /// The hosts whose machine is up without their program.
    stopped: BTreeSet<NodeId>,
    /// The hosts that the test has crashed, and that have not booted since.
    killed: BTreeSet<NodeId>,
    faults: VecDeque<FaultAction>,
    unfinished: BTreeSet<ClientId>,
    failure: Option<Failure>,
}

/// Drops all packets between two hosts or clients until [`repair`]. TCP then sends them again.
///
/// # Panics
/// Like the other functions that take names, it panics if one is unknown, or outside a task of a [`Sim`](super::Sim).
#[track_caller]
pub fn partition(one: &str, other: &str) {
    let script = Script::current();
    let link = (script.find(one), script.find(other));
    script.command(Command::Cut(vec![link, (link.1, link.0)]));
}

/// Drops all packets from one host or client to another. Unlike [`partition`], it leaves the opposite direction open.
#[track_caller]
pub fn partition_oneway(from: &str, to: &str) {
    let script = Script::current();
    script.command(Command::Cut(vec![(script.find(from), script.find(to))]));
}

/// Lets packets pass between two hosts or clients again, in both directions.
#[track_caller]
pub fn repair(one: &str, other: &str) {
    let script = Script::current();
    script.command(Command::Repair(script.find(one), script.find(other)));
}

/// Stops a host until [`restart`], as soon as the calling task waits. Its connections end and new ones are refused.
/// What it has not synced to its disk may be lost.
#[track_caller]
pub fn crash(host: &str) {
    let script = Script::current();
    script.command(Command::Crash(script.find_host(host)));
}

/// Starts a host's program anew, as soon as the calling task waits. If it is running, it [crashes](crash) first.
#[track_caller]
pub fn restart(host: &str) {
    let script = Script::current();
    script.command(Command::Restart(script.find_host(host)));
}

/// Returns the address of a host or a client, for code that takes no names.
#[track_caller]
pub fn lookup(name: &str) -> IpAddr {
    to_ip(Script::current().find(name))
}

/// Adds a line to the explanation of a failure. That also causes an event of the simulator, after which the engine
/// collects the script's faults and verdict.
fn tell(kind: &'static str, words: impl Into<String>) {
    let fields = json!({ DISTURBANCE: words.into() });
    with_current(|machine| machine.lock().notes.push((kind, fields)));
}

impl Script {
    /// Makes the script for a run of the test `plan`, and sets it as the calling thread's current one.
    pub(crate) fn begin(plan: &'static Plan, scenario: &Scenario) -> Arc<Self> {
        let state = ScriptState {
            unfinished: (0..plan.sim.clients.len() as u16).map(ClientId).collect(),
            failure: find_misfit(plan, scenario),
            ..ScriptState::default()
        };
        let script = Arc::new(Self {
            plan,
            faults_end: if plan.sim.faults.is_empty() {
                0
            } else {
                scenario.time.chaos_ns
            },
            state: Mutex::new(state),
        });
        CURRENT.set(Some(Arc::clone(&script)));
        script
    }

    #[track_caller]
    pub(crate) fn current() -> Arc<Self> {
        let current = OF_PROCESS.get().cloned().or_else(|| CURRENT.with_borrow(Clone::clone));
        current.expect("call this in a task of a `Sim`'s host or client")
    }

    /// Makes this the script of all threads of a host's own process. There it is only a copy, which knows the names.
    pub(crate) fn adopt_process(self: &Arc<Self>) {
        OF_PROCESS.get_or_init(|| Arc::clone(self));
    }

    /// Carries out a command, or from a host's own process has the run do that.
    fn command(&self, command: Command) {
        if message::is_guest() {
            return message::tell(&Message::Command(command));
        }
        let (kind, words) = self.obey(command);
        tell(kind, words);
    }

    /// Returns the kind and the words of the line that tells of the command.
    pub(crate) fn obey(&self, command: Command) -> (&'static str, String) {
        let mut state = lock(&self.state);
        match command {
            Command::Cut(links) => {
                state.cuts.extend(&links);
                let words = match links[..] {
                    [(from, to)] => format!("cuts the link from {from} to {to}"),
                    _ => format!("cuts the link between {} and {}", links[0].0, links[0].1),
                };
                ("partition", words)
            }
            Command::Repair(one, other) => {
                state.cuts.retain(|cut| *cut != (one, other) && *cut != (other, one));
                ("repair", format!("repairs the link between {one} and {other}"))
            }
            Command::Crash(node) => {
                state.reboot(node);
                state.stopped.insert(node);
                ("crash-host", format!("crashes {node}"))
            }
            Command::Restart(node) => {
                state.reboot(node);
                state.stopped.remove(&node);
                ("restart-host", format!("restarts {node}"))
            }
            Command::Fail { who, error, cause } => {
                let name = self.plan.name_of(who);
                let words = format!("returns the error \"{error}\"");
                let rule = format!("{name}-fails{cause}");
                let failure = Failure::new(FailureKind::Safety, TEST, &rule, format!("{name} {words}"));
                // Only the first error is the run's failure.
                state.failure.get_or_insert(failure);
                ("fails", words)
            }
        }
    }

    #[track_caller]
    fn find(&self, name: &str) -> Endpoint {
        let names = &self.plan.names;
        let Some((_, endpoint)) = names.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) else {
            let known: Vec<&str> = names.iter().map(|(known, _)| known.as_str()).collect();
            panic!(
                "no host or client is called \"{name}\"; the test has {}",
                known.join(", ")
            );
        };
        *endpoint
    }

    #[track_caller]
    fn find_host(&self, host: &str) -> NodeId {
        let Some(node) = self.find(host).node() else {
            panic!("{host} is a client, and only a host can crash or restart");
        };
        node
    }

    pub(crate) fn find_binary(&self, node: NodeId) -> Option<&'static Binary> {
        self.plan.sim.hosts[node.index()].binary.as_ref()
    }

    /// Returns whether the test has stopped a host's program.
    pub(crate) fn is_stopped(&self, node: NodeId) -> bool {
        lock(&self.state).stopped.contains(&node)
    }

    /// Returns whether a node boots because the test has crashed it, and forgets that.
    pub(crate) fn take_kill(&self, node: NodeId) -> bool {
        lock(&self.state).killed.remove(&node)
    }

    pub(crate) fn is_cut(&self, from: Endpoint, to: Endpoint) -> bool {
        lock(&self.state).cuts.contains(&(from, to))
    }

    /// Runs a host's program after a boot, unless the test has stopped it.
    pub(crate) async fn run_host(&self, node: NodeId) {
        if self.is_stopped(node) {
            tell("stays-down", STAYS_DOWN);
        } else if let Err(error) = (self.plan.sim.hosts[node.index()].start)().await {
            self.fail(node.into(), &error);
        }
    }

    /// Runs a client's program, and records how it ends.
    pub(crate) async fn run_client(self: Arc<Self>, client: ClientId) {
        match (self.plan.sim.clients[client.index()].start)().await {
            Ok(()) => {
                lock(&self.state).unfinished.remove(&client);
                with_current(|machine| machine.lock().notes.push(("finished", json!({}))));
            }
            Err(error) => self.fail(client.into(), &error),
        }
    }

    fn fail(&self, who: Endpoint, error: &Error) {
        self.command(Command::Fail {
            who,
            error: format_error(&**error),
            cause: name_cause(&**error),
        });
    }
}

impl ScriptState {
    /// Asks the simulator to crash a host's machine and to boot it again at once, unless that is under way.
    fn reboot(&mut self, node: NodeId) {
        if self.killed.insert(node) {
            let crash = FaultAction::Crash {
                target: Target::Node(node),
                restart_after: None,
            };
            self.faults.extend([crash, FaultAction::Restart { node }]);
        }
    }
}

/// Returns the first words of an error's root cause, such as `-connection-refused`, for the name of the failure.
/// Shrinking a run preserves that name, and without these words could end at a different error.
fn name_cause(mut error: &dyn std::error::Error) -> String {
    const WORDS_MAX: usize = 3;
    const LETTERS_MAX: usize = 16;
    while let Some(cause) = error.source() {
        error = cause;
    }
    let text = error.to_string().to_lowercase();
    // What is no plain word is usually a value, which may change as the run shrinks.
    let words = text.split([' ', ':']).take(WORDS_MAX).take_while(|word| {
        (1..=LETTERS_MAX).contains(&word.len()) && word.chars().all(|letter| letter.is_ascii_alphabetic())
    });
    words.flat_map(|word| ["-", word]).collect()
}

/// Returns a failure if the scenario is not one of this test. Without this, the shrinker would take away the client for
/// which another one waits, and take that for the same failure.
fn find_misfit(plan: &Plan, scenario: &Scenario) -> Option<Failure> {
    // Compare with the test's own scenario without random faults. `about` holds a hash of its faults and settings.
    let calm = plan.calm.get()?;
    let fits = scenario.about == calm.about
        && scenario.cluster.nodes == calm.cluster.nodes
        && scenario.workload.clients == calm.workload.clients
        && scenario.network.client_latency == calm.network.client_latency;
    let message = "the test has had other hosts, clients, faults or settings since this capsule was saved: delete it";
    (!fits).then(|| Failure::new(FailureKind::Inconclusive, "capsule", "misfit", message.to_owned()))
}

impl TestScript for Script {
    fn take_fault(&self) -> Option<FaultAction> {
        lock(&self.state).faults.pop_front()
    }

    fn find_verdict(&self) -> Option<Result<(), Box<Failure>>> {
        let mut state = lock(&self.state);
        match state.failure.take() {
            Some(failure) => Some(Err(Box::new(failure))),
            None => state.unfinished.is_empty().then_some(Ok(())),
        }
    }

    fn deadline(&self) -> Time {
        Time(self.faults_end + self.plan.sim.timeout.as_nanos() as u64)
    }

    fn time_out(&self) -> Failure {
        let state = lock(&self.state);
        let names: Vec<&str> = state
            .unfinished
            .iter()
            .map(|client| self.plan.name_of((*client).into()))
            .collect();
        let message = format!(
            "{} did not finish within {:?} of simulated time. If that is too short, raise `Sim::timeout`",
            names.join(" and "),
            self.plan.sim.timeout
        );
        Failure::new(FailureKind::Liveness, TEST, &format!("{}-hangs", names[0]), message)
    }
}
