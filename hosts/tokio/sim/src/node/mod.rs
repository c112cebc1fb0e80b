//! The simulator's process around a node's program: it passes events on, and judges how the program ends.
//!
//! Each *boot* of the program, from its start to a crash, is either `shared`, as a runtime in the run's process, or has
//! its `own` process. Either calls `serve`, the function of the user's `Service` that runs a node as `main` would.
//!
//! The other modules below this one name `Node` in their interfaces. `service` is the user's trait, and `host` is what
//! its tasks report to. `run` is what all nodes and clients share.

pub(super) mod host;
#[cfg_attr(
    not(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64")),
    path = "own/elsewhere.rs"
)]
mod own;
pub(super) mod run;
pub(super) mod service;
mod shared;

#[cfg(unix)]
pub(super) use own::find_running_process;
pub(super) use own::hides_processor;

use super::error::explain_missing_file;
use super::runtime::unsupported;
use crate::machine::packet::Packet;
use host::{Report, State};
use own::{OwnLife, Processes};
use run::Run;
use serde_json::Value;
use shared::SharedLife;
use simulator::Endpoint;
use simulator::internal::process::Polled;
use squall_fs::FileError;
use squall_hosting::incidents::Excuse;
use squall_hosting::{RESTART_AFTER, add_lines, to_file_error};
use squall_run::logbook::Logbook;
use squall_run::prelude::*;
use squall_run::verdict::{Failure, FailureKind};
use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// What a node boots with.
#[derive(Clone)]
pub struct NodeConfig {
    pub(crate) run: Arc<Run>,
    processes: Processes,
}

impl NodeConfig {
    /// Call this before any node or client of the run has begun.
    pub(crate) fn new(run: Run) -> Self {
        let run = Arc::new(run);
        Self {
            processes: Processes::prepare(&run),
            run,
        }
    }
}

/// A node of a [`Service`](super::Service), as its properties see it.
pub struct Node {
    run: Arc<Run>,
    id: NodeId,
    life: Life,
    pub(crate) reported: Reported,
    /// How the program has ended, if it should not have.
    fault: Option<Stop>,
}

#[expect(clippy::large_enum_variant, reason = "a box would slow every event of the fast way")]
enum Life {
    Shared(SharedLife),
    Own(OwnLife),
}

/// How a program has ended by itself.
#[derive(Default)]
struct Stop {
    /// Such as "`serve` returned `Ok`".
    how: String,
    /// For the trace.
    fields: Value,
    /// Whether a signal has ended it, which no supervisor excuses.
    is_fatal: bool,
    output_tail: String,
    /// The names of its other processes, which have ended with it.
    left_running: Vec<String>,
    /// Whether it has chosen to stop, just after an error of its disk.
    follows_disk_error: bool,
    /// What the run fails with in place of `keeps-running`, if more is known of the cause.
    instead: Option<Failure>,
}

impl Stop {
    /// Describes the end of `serve`, which has panicked if it has no result.
    fn of_serve(result: Option<Result<(), String>>, follows_disk_error: bool) -> Self {
        let (how, fields) = match result {
            Some(Ok(())) => ("returned `Ok`".to_owned(), serde_json::json!({})),
            Some(Err(error)) => (
                format!("returned the error \"{error}\""),
                serde_json::json!({ "error": error }),
            ),
            None => ("panicked".to_owned(), serde_json::json!({ "by": "panic" })),
        };
        Self {
            how: format!("`serve` {how}"),
            fields,
            follows_disk_error,
            ..Self::default()
        }
    }
}

/// What the tasks have reported.
#[derive(Default)]
pub(crate) struct Reported {
    pub status: Option<NodeStatus>,
    pub progress: Option<NodeProgress>,
    pub state: Option<Arc<dyn State>>,
    pub reached: Vec<&'static str>,
    pub logbook: Option<Logbook>,
}

impl Reported {
    fn take(&mut self, report: Report, ctx: &mut Ctx<'_>) {
        match report {
            // It only serves to cause an event. The boot learns of the end from the task itself.
            Report::End => {}
            Report::Status(status) => self.status = Some(status),
            Report::Progress(progress) => self.progress = Some(progress),
            Report::State(state) => self.state = Some(state),
            Report::Sometimes(name) => self.reached.push(name),
            Report::Event(kind, fields) => ctx.trace(kind, || fields),
            Report::Recovered(found) => self.logbook = Some(Logbook::new(*found, ctx)),
            Report::Logged(write) => {
                let logbook = self.logbook.as_mut();
                write(logbook.expect("call `Host::open_logbook` before `Host::log`"), ctx);
            }
        }
    }
}

type Ctx<'a> = Context<'a, Node>;

impl Process for Node {
    type Config = NodeConfig;
    type Message = Packet;
    type Request = Packet;
    type Response = Packet;

    const POLLS_TIMER: bool = true;

    fn boot(NodeConfig { run, processes }: &NodeConfig, _: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let id = ctx.id();
        // Minimizing a failed run can make this draw the same for all nodes, so the node and its boot count too.
        let random = Stream::new(
            ctx.random(),
            "tokio-node",
            u64::from(id.0) << 32 | u64::from(ctx.boots()),
        );
        let life = if processes.has_one_for(id) {
            Life::Own(processes.start(run, random, ctx))
        } else {
            Life::Shared(SharedLife::start(run, random, ctx))
        };
        // Peers may still hold connections from before a crash. If a `Sim` test has asked for it, they are always told.
        let is_killed = run.script.as_ref().is_some_and(|script| script.take_kill(id));
        run.network.boot(is_killed, ctx);
        // The program starts in an event of its own, in which it can fail like in any other.
        ctx.set_timer(match &life {
            Life::Shared(life) => life.deadline(),
            Life::Own(_) => Some(ctx.now()),
        });
        Self {
            run: Arc::clone(run),
            id,
            life,
            reported: Reported::default(),
            fault: None,
        }
    }

    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Ctx<'_>) {
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn on_request(&mut self, from: ClientId, packet: Packet, ctx: &mut Ctx<'_>) {
        self.run.has_requests.store(true, Ordering::Relaxed);
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.advance(None, ctx);
    }

    fn poll_timer(&mut self, now: LocalTime) -> Polled<LocalTime> {
        match &mut self.life {
            Life::Shared(life) => life.poll_timer(now),
            // Its code runs only in events, since any call may need a decision.
            Life::Own(_) => Polled::Due,
        }
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.end_sync(token, Ok(()), ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Ctx<'_>) {
        self.end_sync(token, Err(to_file_error(error)), ctx);
    }

    fn is_primary(&self) -> bool {
        self.reported
            .status
            .is_some_and(|status| status.is_primary == Some(true))
    }
}

impl Node {
    /// Returns what the node has last given to [`Host::set_state`](super::Host::set_state), if that is a `T`. From a
    /// process of its own, the state comes as a `serde_json::Value`.
    pub fn state<T: Any>(&self) -> Option<&T> {
        let state = (self.reported.state.as_deref()? as &dyn Any).downcast_ref();
        // Otherwise a property would pass without ever having seen the state.
        if state.is_none() && matches!(self.life, Life::Own(_)) {
            let message = format!(
                "the state of a node with a process of its own is a `serde_json::Value`, and no `{}`. Read that. Or: {}",
                std::any::type_name::<T>(),
                host::SHARE
            );
            squall_run::panics::raise(unsupported("state", message));
        }
        state
    }

    /// Returns whether `serve` waits to read, while the node has published no state and no client has reached any node.
    pub(crate) fn is_waiting_unobserved(&self) -> bool {
        let is_reading = matches!(&self.life, Life::Shared(life) if life.is_reading());
        is_reading && self.reported.state.is_none() && !self.run.has_requests.load(Ordering::Relaxed)
    }

    /// Returns when each of the node's connections that has backed off will have tried again.
    pub(crate) fn stalled_until(&self) -> Option<LocalTime> {
        match &self.life {
            Life::Shared(life) => life.stalled_until(),
            Life::Own(life) => life.stalled_until(),
        }
    }

    /// Adds to `details` what the node waits for, if that is known. The run must be over.
    pub(crate) fn add_waits(&self, details: &mut String) {
        if let Life::Own(life) = &self.life {
            add_lines(details, &format!("At the end, on {}", self.id), &life.describe_waits());
        }
    }

    /// Adds to `details` what the node has asked for and the simulation lacks.
    pub(crate) fn add_gaps(&self, details: &mut String) {
        if let Life::Own(life) = &self.life {
            add_lines(
                details,
                &format!("What may have troubled {}", self.run.network.name_of(self.id)),
                &life.describe_gaps(),
            );
        }
    }

    fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, ctx: &mut Ctx<'_>) {
        match &mut self.life {
            Life::Shared(life) => life.end_sync(token, result, ctx.now()),
            Life::Own(life) => life.end_sync(token, result, ctx.now()),
        }
        self.advance(None, ctx);
    }

    /// Runs the program for one event.
    #[inline]
    fn advance(&mut self, packet: Option<(Endpoint, Packet)>, ctx: &mut Ctx<'_>) {
        let stop = match &mut self.life {
            Life::Shared(life) => life.advance(&self.run, packet, &mut self.reported, ctx),
            Life::Own(life) => life.advance(&self.run, packet, &mut self.reported, ctx),
        };
        if let Some(stop) = stop {
            self.judge(*stop, ctx);
        }
    }

    #[cold]
    fn judge(&mut self, stop: Stop, ctx: &mut Ctx<'_>) {
        ctx.set_timer(None);
        if stop.follows_disk_error || self.run.service.is_supervised() && !stop.is_fatal {
            let name = self.run.network.name_of(self.id);
            let mut incidents = self.run.incidents();
            if stop.follows_disk_error {
                incidents.excuse(&name, Excuse::DiskError);
            }
            incidents.restart(&name);
            ctx.restart(RESTART_AFTER);
        } else if let Some(failure) = stop.instead {
            squall_run::panics::raise(failure);
        } else {
            // `KeepsRunning` fails the run with this.
            self.fault = Some(stop);
        }
    }
}

impl Drop for Node {
    /// The simulator crashes a node by dropping it.
    fn drop(&mut self) {
        match &self.life {
            Life::Shared(life) => life.crash(&self.run, self.id),
            Life::Own(life) => life.crash(&self.run, self.id),
        }
    }
}

/// The property that a program ends only after an error of the disk.
#[derive(Clone, Default)]
pub(crate) struct KeepsRunning;

impl Property<Node> for KeepsRunning {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((
            id,
            Node {
                fault: Some(stop), run, ..
            },
        )) = moment.node()
        else {
            return Ok(());
        };
        let Stop { how, output_tail, .. } = stop;
        let mut details = Vec::new();
        if !output_tail.is_empty() {
            details.push(format!("it last printed:\n{output_tail}"));
        }
        if !stop.left_running.is_empty() && !stop.is_fatal {
            details.push(format!(
                "It has left other processes behind, which end with it: {}. If it means to go into the background, \
                 have it stay in the foreground.",
                stop.left_running.join(", ")
            ));
        } else if let Some(hint) = explain_missing_file(how).or(explain_missing_file(output_tail)) {
            details.push(hint.to_owned());
        } else if run.script.is_none() && !stop.is_fatal {
            details.push(
                "If something restarts your server whenever it stops, say so in `Service::is_supervised`.".to_owned(),
            );
        }
        let name = run.network.name_of(id);
        let rule = if stop.is_fatal { "dies" } else { "stops" };
        let broken = Broken::new(
            rule,
            if stop.is_fatal {
                format!("{name} has died: {how}")
            } else {
                format!("{name} has stopped with no recent error of its disk: {how}")
            },
        );
        Err(broken.of(id).reported_as(FailureKind::Safety, details.join("\n")))
    }
}
