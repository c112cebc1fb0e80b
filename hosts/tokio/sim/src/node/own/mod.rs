//! One boot of a node in processes of its own, on the kernel of `squall-linux`.
//!
//! `owner` connects that kernel to the simulator. `guest` is Squall's code in the node's first process, and `tasks` the
//! part of that which holds up single tasks. `crashes` judges those, and `waits` explains a node that is stuck.

mod crashes;
mod guest;
mod owner;
mod tasks;
mod waits;

pub(crate) use squall_hosting::linux::find_running_process;
pub(crate) use squall_linux::hides_processor;

use super::run::Run;
use super::{Ctx, Reported, Stop};
use crate::binary::{check_declared, locate};
use crate::machine::packet::Packet;
use crate::message::Order;
use crate::os;
use crate::runtime::{read_delays, unsupported};
use crate::script::STAYS_DOWN;
use owner::NodeOwner;
use serde_json::json;
use simulator::{Endpoint, LocalTime, NodeId, Stream, SyncToken};
use squall_base::names::DISTURBANCE;
use squall_fs::FileError;
use squall_hosting::endings::{Cause, JobEnd, describe_crash, describe_death, describe_exit, describe_panic};
use squall_hosting::linux::{self, Event, HostedKernel, convert_identity, read_clock, traces_calls};
use squall_hosting::{is_recent, network};
use squall_linux::{Boot, End, Launcher, Rules};
use squall_run::panics;
use squall_run::verdict::Failure;
use std::cell::RefCell;
use std::io;
use std::sync::Arc;

const SHARE: &str =
    ", or let the nodes share a process with `Sim::own_processes(false)` or `Service::has_own_processes`";

/// Which nodes of a run have processes of their own, and what starts those.
#[derive(Clone)]
pub(super) struct Processes {
    is_own: Vec<bool>,
    launcher: Option<Arc<io::Result<Launcher>>>,
}

impl Processes {
    pub(super) fn prepare(run: &Arc<Run>) -> Self {
        let has_binary = |node: NodeId| {
            run.script
                .as_ref()
                .is_some_and(|script| script.find_binary(node).is_some())
        };
        let nodes = (0..run.cluster.as_cluster().nodes()).map(NodeId);
        let is_own: Vec<bool> = nodes
            .map(|node| run.service.has_own_processes() || has_binary(node))
            .collect();
        let run = Arc::clone(run);
        // If this is a forked run, the owner of a held lock does not exist here, and the run must start again.
        let launch = || Launcher::new(move || guest::live(&run), traces_calls(), os::report_endless_wait);
        Self {
            launcher: is_own.contains(&true).then(launch).map(Arc::new),
            is_own,
        }
    }

    pub(super) fn has_one_for(&self, node: NodeId) -> bool {
        self.is_own[node.index()]
    }

    pub(super) fn start(&self, run: &Run, mut random: Stream, ctx: &mut Ctx<'_>) -> OwnLife {
        let node = ctx.id();
        let cluster = run.cluster.as_cluster().at(node);
        let identity = run.identify(node.into(), ctx.boots());
        let order = Order {
            node: node.0,
            is_wiped: ctx.wiped(),
            cores: identity.cores,
            seed: random.next_u64(),
        };
        let has_program = !run.script.as_ref().is_some_and(|script| script.is_stopped(node));
        if !has_program {
            ctx.trace("stays-down", || json!({ DISTURBANCE: STAYS_DOWN }));
        }
        let boot = Boot {
            node: node.0,
            identity: convert_identity(identity),
            wiring: run.network.wire(node.into(), &cluster),
            reading: read_clock(ctx),
            random,
            delays: read_delays(&cluster),
            rules: Rules {
                user_scheduler: Some(tasks::hand_over_delay),
                ..linux::find_rules(&cluster)
            },
            volume: run.volumes[node.index()].clone(),
            declared: list_declared(run),
            has_program,
        };
        let launcher = self.launcher.as_deref().expect("this node needs one");
        let booted = HostedKernel::boot(run.network.name_of(node), boot, launcher.as_ref(), SHARE);
        OwnLife {
            state: match (booted, find_missing(run)) {
                (Ok(mut kernel), None) => {
                    kernel.confine_reads();
                    State::Running(Box::new(RefCell::new(kernel)))
                }
                (Err(failure), _) | (_, Some(failure)) => State::Unstarted(failure),
            },
            order,
            is_traced: false,
            is_mid_line: false,
            known_crash: None,
        }
    }
}

fn list_declared(run: &Run) -> Vec<String> {
    let paths = run.service.reading().into_iter().map(|path| locate(&path));
    // A closure's process reads the symbols of the test for a backtrace.
    let paths = paths.chain(std::env::current_exe());
    paths.map(|path| path.to_string_lossy().into_owned()).collect()
}

/// Returns the failure of a run that declares something which does not exist.
fn find_missing(run: &Run) -> Option<Box<Failure>> {
    let mut declared = run.service.reading().into_iter();
    let advice = declared.find_map(|path| check_declared(&locate(&path)).err())?;
    Some(Box::new(unsupported("reading", advice)))
}

pub(super) struct OwnLife {
    state: State,
    order: Order,
    is_traced: bool,
    /// Whether the last line that it has printed has no end yet.
    is_mid_line: bool,
    /// Its latest crash that `expect.known` accepts, and the time of that.
    known_crash: Option<(Box<Failure>, LocalTime)>,
}

enum State {
    /// No process could be started, which ends the run like this.
    Unstarted(Box<Failure>),
    /// It is asked what it waits for through a shared reference.
    Running(Box<RefCell<HostedKernel>>),
    /// With what it had found missing.
    Stopped(Vec<String>),
}

impl OwnLife {
    fn kernel(&self) -> Option<&RefCell<HostedKernel>> {
        match &self.state {
            State::Running(kernel) => Some(kernel),
            State::Unstarted(_) | State::Stopped(_) => None,
        }
    }

    pub(super) fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        if let Some(kernel) = self.kernel() {
            kernel.borrow_mut().end_sync(token, result, now);
        }
    }

    pub(super) fn stalled_until(&self) -> Option<LocalTime> {
        self.kernel()?.borrow().stalled_until()
    }

    /// Looking up the places of tasks is slow, and shrinking makes hundreds of runs. So only a traced run says this.
    pub(super) fn describe_waits(&self) -> Vec<String> {
        let kernel = self.kernel().filter(|_| self.is_traced);
        kernel
            .map(|kernel| waits::describe_waits(&mut kernel.borrow_mut()))
            .unwrap_or_default()
    }

    /// Returns a line for each thing that the node has asked for and the simulation lacks.
    pub(super) fn describe_gaps(&self) -> Vec<String> {
        match &self.state {
            State::Running(kernel) => kernel.borrow().describe_gaps(),
            State::Stopped(gaps) => gaps.clone(),
            State::Unstarted(_) => Vec::new(),
        }
    }

    /// Notes the connections that a crash leaves behind.
    pub(super) fn crash(&self, run: &Run, node: NodeId) {
        if let Some(kernel) = self.kernel() {
            run.network.crash(node, kernel.borrow().sockets());
        }
    }

    /// Runs the node for one event. Then sets its timer, or returns how it has ended.
    pub(super) fn advance(
        &mut self,
        run: &Run,
        mut packet: Option<(Endpoint, Packet)>,
        reported: &mut Reported,
        ctx: &mut Ctx<'_>,
    ) -> Option<Box<Stop>> {
        let me = ctx.id();
        let kernel = match &mut self.state {
            State::Running(kernel) => kernel.get_mut(),
            State::Unstarted(failure) => panics::raise(Failure::clone(failure)),
            State::Stopped(_) => return None,
        };
        self.is_traced = ctx.tracing();
        if let Some(script) = &run.script
            && packet.take_if(|(from, _)| script.is_cut(*from, me.into())).is_some()
        {
            ctx.trace("lost-in-partition", || json!({}));
        }
        let reading = read_clock(ctx);
        let mut owner = NodeOwner {
            ctx,
            run,
            reported,
            order: self.order,
            is_mid_line: &mut self.is_mid_line,
            panic: None,
            has_failed: false,
        };
        let Event {
            crashes: mut all, stop, ..
        } = kernel.run(reading, packet, &mut owner);
        let follows_disk_error = is_recent(kernel.disk_failed_at(), reading.local);
        // A refused call comes first, since it is no fault of the program. A sanitizer's report stands all the same.
        if let Some(linux::Stop::Halted(failure)) = &stop
            && !all.iter().any(|crash| matches!(crash.cause, Cause::Sanitizer(_)))
        {
            panics::raise(Failure::clone(failure));
        }
        if let Some(panic) = owner.panic.take() {
            all.insert(0, kernel.report_panic(panic));
        }
        let death = crashes::take_death(&mut all);
        for crash in &all {
            if let Some(failure) = crashes::judge(crash, kernel, run, me, follows_disk_error, stop.is_some()) {
                if !run
                    .incidents()
                    .admit(&failure, &run.cluster.as_cluster().scenario.expect.known_failures)
                {
                    panics::raise(failure);
                }
                self.known_crash = Some((Box::new(failure), reading.local));
            }
        }
        if owner.has_failed
            && let Some(failure) = kernel.blame_gap("returned an error")
        {
            panics::raise(failure);
        }
        let Some(stop) = stop else {
            ctx.set_timer(kernel.deadline());
            return None;
        };
        kernel.shut_down(&mut owner);
        let ended = match stop {
            linux::Stop::Ended(ended) => ended,
            linux::Stop::Halted(failure) => panics::raise(*failure),
        };
        let name = run.network.name_of(me);
        let is_deliberate = death.as_ref().is_none_or(|death| death.cause.is_deliberate());
        let mut stop = describe_end(&ended, follows_disk_error && is_deliberate);
        let known = self
            .known_crash
            .take()
            .filter(|(_, at)| is_recent(Some(*at), reading.local));
        stop.instead = match &death {
            Some(death) => {
                stop.is_fatal = true;
                stop.how = format!("its process {}", describe_death(death));
                death.gap.as_ref().map(|_| describe_crash(death, &name))
            }
            None => known
                .map(|(failure, _)| *failure)
                .or_else(|| ended.blame_gap(&name, "stopped"))
                .or(ended
                    .logged
                    .as_ref()
                    .map(|panic| describe_panic(panic, &kernel.describe_gaps()))),
        };
        ctx.trace("stop", || &stop.fields);
        network::exit(kernel.sockets(), ctx);
        let mut gaps = kernel.describe_gaps();
        gaps.extend(describe_memory_cap());
        self.state = State::Stopped(gaps);
        Some(Box::new(stop))
    }
}

/// The processes inherit the run's cap. Linux itself answers their calls for memory, so we miss any that fails.
fn describe_memory_cap() -> Option<String> {
    let mebibytes = rustix::process::getrlimit(rustix::process::Resource::As).current? >> 20;
    Some(format!(
        "Each of its processes could reserve only {mebibytes} MiB. For more, raise `--run-memory` or `ulimit -v`"
    ))
}

fn describe_end(ended: &JobEnd, follows_disk_error: bool) -> Stop {
    let of_process = |fields, is_fatal| Stop {
        how: format!("its process {}", describe_exit(&ended.end)),
        fields,
        is_fatal,
        follows_disk_error,
        ..Stop::default()
    };
    let stop = match &ended.end {
        End::Returned(result) => Stop::of_serve(Some(result.clone()), follows_disk_error),
        End::Exited(code) => of_process(json!({ "code": code }), false),
        End::Killed(signal) => of_process(json!({ "signal": signal }), true),
        halt => unreachable!("{halt:?} ends the run"),
    };
    Stop {
        output_tail: ended.output_tail.clone(),
        left_running: ended.left_running.clone(),
        ..stop
    }
}
