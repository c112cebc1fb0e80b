//! One boot of a node as a Tokio runtime in the run's process, whose main task is the service's `serve`.

use super::host::{Host, Listener, Report};
use super::run::Run;
use super::{Ctx, Reported, Stop};
use crate::error::format_error;
use crate::machine::disk::Disk;
use crate::machine::packet::Packet;
use crate::machine::{Environment, Machine};
use crate::runtime::{Owner, Runtime};
use serde_json::Value;
use simulator::internal::process::Polled;
use simulator::{Endpoint, LocalTime, NodeId, Stream, SyncToken};
use squall_base::log_lines::is_runtime_error_of_rust;
use squall_fs::FileError;
use squall_hosting::{is_recent, network};
use squall_run::panics::Swallowed;
use std::cell::Cell;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use tokio::task::JoinHandle;

pub(super) struct SharedLife {
    runtime: Runtime,
    /// The task of `serve`, or `None` once the process has stopped.
    main: Option<JoinHandle<()>>,
    /// What `serve` has returned.
    result: Rc<Cell<Option<Result<(), String>>>>,
    /// Whether `serve` itself, and not a task that it has spawned, waits to read from a connection.
    is_reading: Rc<Cell<bool>>,
    disk: Disk,
}

impl SharedLife {
    pub(super) fn start(run: &Run, random: Stream, ctx: &Ctx<'_>) -> Self {
        let id = ctx.id();
        let runtime = run.start(id.into(), ctx.boots(), ctx.now().0, random);
        let machine = runtime.machine.clone();
        let host = Host {
            cluster: Arc::clone(&run.cluster),
            listener: Listener::Machine(machine.clone()),
            me: id.into(),
            is_wiped: ctx.wiped(),
        };
        let result = Rc::<Cell<_>>::default();
        let service = run.service;
        let result_of_task = Rc::clone(&result);
        let is_reading = Rc::<Cell<bool>>::default();
        let is_task_reading = Rc::clone(&is_reading);
        let main = runtime.spawn(async move {
            let ended = watch_reads(service.serve(host.clone()), &machine, &is_task_reading).await;
            result_of_task.set(Some(ended.map_err(|error| format_error(&*error))));
            // Any report makes the simulator handle an event, in which `advance` finds this task finished.
            host.report(Report::End);
        });
        Self {
            runtime,
            main: Some(main),
            result,
            is_reading,
            disk: Disk::new(run.volumes[id.index()].clone()),
        }
    }

    pub(super) fn deadline(&self) -> Option<LocalTime> {
        self.runtime.deadline().map(LocalTime)
    }

    pub(super) fn poll_timer(&mut self, now: LocalTime) -> Polled<LocalTime> {
        if self.runtime.poll(now.0) {
            Polled::Due
        } else {
            Polled::Idle(self.deadline())
        }
    }

    pub(super) fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        if result.is_err() {
            self.disk.controller.failed_at = Some(now);
        }
        self.disk.end_sync(token, result);
    }

    pub(super) fn is_reading(&self) -> bool {
        self.is_reading.get()
    }

    pub(super) fn stalled_until(&self) -> Option<LocalTime> {
        let state = self.runtime.machine.lock();
        Some(LocalTime(state.clock.to_local(state.sockets.stalled_until()?)))
    }

    /// Runs the tasks for one event. Then stops the process if `serve` is over, or sets its timer.
    pub(super) fn advance(
        &mut self,
        run: &Run,
        mut packet: Option<(Endpoint, Packet)>,
        reported: &mut Reported,
        ctx: &mut Ctx<'_>,
    ) -> Option<Box<Stop>> {
        let main = self.main.as_ref()?;
        let disk = &mut self.disk;
        let me = ctx.id().into();
        let now = ctx.now().0;
        let mut port = NodePort { ctx, disk, reported };
        run.admit(&mut packet, me, &mut port);
        self.runtime.run(now, &mut packet, &mut port);
        if main.is_finished() {
            return Some(Box::new(self.stop(ctx)));
        } else if let Some(panic) = self.runtime.panic.take() {
            // Tokio has caught the panic of another task. Raise it again, so that it fails the run.
            panic.resume();
        }
        ctx.set_timer(self.deadline());
        None
    }

    /// Ends the process, because `serve` has returned or panicked.
    #[cold]
    fn stop(&mut self, ctx: &mut Ctx<'_>) -> Stop {
        let follows_disk_error = is_recent(self.disk.controller.failed_at, ctx.now());
        let is_excused =
            |panic: &Swallowed| follows_disk_error && !is_runtime_error_of_rust(&panic.message_and_place().0);
        if let Some(panic) = self.runtime.panic.take().filter(|panic| !is_excused(panic)) {
            panic.resume();
        }
        let stop = Stop::of_serve(self.result.take(), follows_disk_error);
        ctx.trace("stop", || &stop.fields);
        self.main = None;
        network::exit(&self.runtime.machine.lock().sockets, ctx);
        self.runtime.stop();
        stop
    }

    /// Notes the connections that a crash leaves behind. A process that has stopped has already ended them.
    pub(super) fn crash(&self, run: &Run, node: NodeId) {
        if self.main.is_some() {
            run.network.crash(node, &self.runtime.machine.lock().sockets);
        }
    }
}

/// Runs `future`, and keeps in `is_reading` whether its latest turn has ended in a read from a connection.
async fn watch_reads<F: Future + Unpin>(mut future: F, machine: &Machine, is_reading: &Cell<bool>) -> F::Output {
    std::future::poll_fn(|context| {
        let before = machine.count_blocked_reads();
        let polled = Pin::new(&mut future).poll(context);
        is_reading.set(polled.is_pending() && machine.count_blocked_reads() > before);
        polled
    })
    .await
}

struct NodePort<'a, 'c> {
    ctx: &'a mut Ctx<'c>,
    disk: &'a mut Disk,
    reported: &'a mut Reported,
}

impl Environment for NodePort<'_, '_> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        network::send(to, packet, self.ctx);
    }

    fn note(&mut self, kind: &'static str, fields: Value) {
        self.ctx.trace(kind, || fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }
}

impl Owner for NodePort<'_, '_> {
    type Report = Report;

    fn trace(&mut self, kind: &'static str, fields: impl FnOnce() -> Value) {
        self.ctx.trace(kind, fields);
    }

    fn report(&mut self, report: Report) {
        self.reported.take(report, self.ctx);
    }

    fn serve_disk(&mut self, machine: &Machine, has_jobs: bool) -> bool {
        (has_jobs || self.disk.has_sync_ended()) && self.disk.serve(machine, self.ctx)
    }

    fn has_lost_power(&self) -> bool {
        self.ctx.has_lost_power()
    }
}
