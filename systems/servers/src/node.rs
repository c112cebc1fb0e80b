//! A node as the simulator's process. It passes each event on to the node's machine.

use crate::backlog::Backlog;
use crate::dump;
use crate::machine::{Port, Start};
use crate::run::Run;
use crate::servers::Servers;
use crate::settings::has_first_boot_faults;
use send_wrapper::SendWrapper;
use serde_json::Value;
use simulator::Endpoint;
use simulator::trace::LogLevel;
use squall_engine::prelude::*;
use squall_fs::{Controller, Device, FileError};
use squall_hosting::{linux, network, to_file_error};
use squall_linux::Reading;
use squall_net::packet::Packet;
use std::cell::RefCell;
use std::rc::Rc;

/// The nanoseconds by which a node may be late to read a connection after a pause.
const LATE_READ_MAX: u64 = 50_000_000;

/// A run stays on one thread, but the engine's types do not say so.
pub(crate) type SharedRun = SendWrapper<Rc<Run>>;

pub(crate) struct Node {
    pub run: Rc<Run>,
    id: NodeId,
    backlog: Backlog,
}

type Ctx<'a> = Context<'a, Node>;

impl Process for Node {
    type Config = SharedRun;
    type Message = Packet;
    type Request = Packet;
    type Response = Packet;

    // The engine asks for this of a system with clients of its own.
    const POLLS_TIMER: bool = true;

    fn boot(run: &SharedRun, _: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let node = Self {
            run: Rc::clone(run),
            id: ctx.id(),
            backlog: Backlog::default(),
        };
        let volume = &run.volumes[node.id.index()];
        // The first power cut may come before the node's first use of the simulator's disk.
        drop(ctx.mount(|| volume.share()));
        if ctx.boots() > 1 {
            node.start(ctx);
        } else if has_first_boot_faults(&run.setup.scenario) {
            run.skip_warm_up();
            node.start(ctx);
        } else if run.note_first_boot(ctx.now()) {
            run.warm_up(ctx.random());
        }
        ctx.set_timer(Some(ctx.now()));
        node
    }

    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Ctx<'_>) {
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn on_request(&mut self, from: ClientId, packet: Packet, ctx: &mut Ctx<'_>) {
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.advance(None, ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.end_sync(token, Ok(()), ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Ctx<'_>) {
        self.end_sync(token, Err(to_file_error(error)), ctx);
    }

    fn is_primary(&self) -> bool {
        self.find_is_leader() == Some(true)
    }
}

impl Node {
    /// Returns its processes. There are none if they could not be started.
    pub(crate) fn servers(&self) -> &RefCell<Option<Servers>> {
        &self.run.nodes[self.id.index()]
    }

    pub(crate) fn find_is_leader(&self) -> Option<bool> {
        self.servers().borrow().as_ref()?.machine.seen.is_leader
    }

    fn start(&self, ctx: &mut Ctx<'_>) {
        let setup = &self.run.setup;
        let start = Start {
            me: self.id.into(),
            boots: ctx.boots(),
            reading: linux::read_clock(ctx),
            seed: ctx.random(),
            volume: self.run.volumes[self.id.index()].clone(),
            is_new: ctx.boots() == 1 || ctx.wiped(),
        };
        match Servers::boot(setup, self.id, start) {
            Ok(mut servers) => {
                servers.machine.expose();
                let clients = self.run.clients.len();
                servers.await_ready(&mut NodePort { ctx, clients });
                self.servers().replace(Some(servers));
            }
            Err(failure) => setup.record().halt(*failure),
        }
        let is_killed = false;
        setup.network.boot(is_killed, ctx);
    }

    fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, ctx: &mut Ctx<'_>) {
        if let Some(servers) = &mut *self.servers().borrow_mut() {
            servers.machine.end_sync(token, result, ctx.now());
        }
        self.advance(None, ctx);
    }

    fn advance(&mut self, packet: Option<(Endpoint, Packet)>, ctx: &mut Ctx<'_>) {
        dump::write_if_due(&self.run);
        self.run.stop_if_halted();
        if let Some(servers) = &mut *self.run.nodes[self.id.index()].borrow_mut() {
            let scenario = &self.run.setup.scenario;
            let now = ctx.now();
            let port = &mut NodePort {
                ctx,
                clients: self.run.clients.len(),
            };
            // That is no fault, so it must stay well below the servers' timeouts.
            let longest = LATE_READ_MAX.min(scenario.cluster.election.min_ns / 8);
            let packet = self.backlog.admit(packet, longest, port);
            servers.advance(packet.or_else(|| self.backlog.release(now)), port);
            ctx.set_timer(self.backlog.plan(servers.find_deadline()));
        }
        dump::write_if_due(&self.run);
        self.run.stop_if_halted();
    }
}

impl Drop for Node {
    /// The simulator crashes a node by dropping it.
    fn drop(&mut self) {
        if let Some(servers) = self.servers().take() {
            let network = &self.run.setup.network;
            network.crash(self.id, servers.machine.kernel.sockets());
            network.forget_absent_clients(self.id, self.run.clients.len());
        }
    }
}

struct NodePort<'a, 'c> {
    ctx: &'a mut Ctx<'c>,
    clients: usize,
}

impl Port for NodePort<'_, '_> {
    fn read_clock(&mut self) -> Reading {
        linux::read_clock(self.ctx)
    }

    fn true_time(&self) -> Option<Time> {
        Some(self.ctx.true_time())
    }

    fn send(&mut self, to: Endpoint, packet: Packet) {
        if !network::is_absent_client(to, self.clients) {
            network::send(to, packet, self.ctx);
        }
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, || crate::secrets::mask_fields(fields()));
    }

    fn is_traced(&self) -> bool {
        self.ctx.tracing()
    }

    fn log(&mut self, level: LogLevel, job: &str, line: &str) {
        if self.ctx.tracing() {
            self.ctx.log(level, job, &crate::secrets::mask(line));
        }
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }

    fn serve_disk(&mut self, controller: &mut Controller, device: &Device) -> bool {
        controller.serve(device, self.ctx)
    }

    fn has_lost_power(&self) -> bool {
        self.ctx.has_lost_power()
    }
}
