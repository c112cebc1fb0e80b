//! A client as the engine sees it. It passes each operation and each event on to the client's machine.

use crate::basis;
use crate::client_machine::{ClientMachine, read_clock};
use crate::dump;
use crate::machine::Port;
use crate::node::{Node, SharedRun};
use crate::test_programs::Stage;
use serde_json::Value;
use simulator::trace::LogLevel;
use simulator::{ClientContext, ClientOf, Endpoint, Topic};
use squall_engine::prelude::*;
use squall_engine::system::own_client::{Outcome, OwnClient};
use squall_hosting::stalls::Stalls;
use squall_hosting::workload::to_body;
use squall_linux::Reading;
use squall_net::packet::Packet;
use std::cell::RefCell;
use std::fmt;
use std::panic::AssertUnwindSafe;

pub(crate) struct Client {
    run: AssertUnwindSafe<SharedRun>,
    id: ClientId,
    stalls: Stalls,
}

impl Client {
    pub(crate) fn new(run: SharedRun, id: ClientId) -> Self {
        run.setup.network.add_client();
        Self {
            run: AssertUnwindSafe(run),
            id,
            stalls: Stalls::default(),
        }
    }

    /// Returns its machine, which boots with the first operation unless the warm-up has had it.
    fn machine(&self) -> &RefCell<Option<ClientMachine>> {
        &self.run.clients[self.id.index()]
    }

    fn advance<C: ClientOf<Node>>(&mut self, packet: Option<(Endpoint, Packet)>, ctx: &mut ClientContext<'_, C>) {
        self.run.stop_if_halted();
        let are_servers_ready = self.run.are_servers_ready();
        self.run.follow_first_boot(are_servers_ready);
        let stage = Stage::Run {
            now: ctx.now(),
            are_servers_ready,
        };
        if let Some(machine) = &mut *self.run.clients[self.id.index()].borrow_mut() {
            let stalls = &mut self.stalls;
            machine.advance(packet, stage, &mut ClientPort { ctx, stalls });
        }
        dump::write_if_due(&self.run);
        self.run.stop_if_halted();
    }
}

impl<C: ClientOf<Node>> OwnClient<C> for Client {
    fn call(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    ) {
        if self.machine().borrow().is_none() {
            let seed = ctx.stream().on(Topic::Process, Stream::next_u64);
            match ClientMachine::boot(&self.run.setup, self.id, seed, ctx.now()) {
                Ok(mut client) => {
                    client.machine.expose();
                    self.machine().replace(Some(client));
                }
                Err(failure) => self.run.setup.record().halt(*failure),
            }
        }
        if let Some(ClientMachine {
            machine,
            driven: Some(driven),
            ..
        }) = &mut *self.machine().borrow_mut()
        {
            let body = to_body(&operation).expect("the system has accepted this operation");
            driven.call(machine, node, body, attempt.sequence, ctx.now());
        }
        self.stalls.begin_call(ctx.now(), stall);
        self.advance(None, ctx);
    }

    fn receive(&mut self, from: NodeId, packet: Packet, ctx: &mut ClientContext<'_, C>) {
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn deadline(&self) -> Option<Time> {
        self.machine().borrow().as_ref()?.find_deadline()
    }

    /// Its code runs only in events, since any call may need a decision.
    fn poll(&mut self, _: Time) -> bool {
        true
    }

    fn wake(&mut self, ctx: &mut ClientContext<'_, C>) {
        self.advance(None, ctx);
    }

    fn take_outcome(&mut self, now: Time) -> Option<Outcome> {
        self.machine().borrow_mut().as_mut()?.driven.as_mut()?.take_outcome(now)
    }

    fn find_lasting_error(&self) -> Option<String> {
        self.machine().borrow().as_ref()?.driven.as_ref()?.find_lasting_error()
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the machine of {}", self.id)
    }
}

struct ClientPort<'a, 'c, C: simulator::Client> {
    ctx: &'a mut ClientContext<'c, C>,
    stalls: &'a mut Stalls,
}

impl<C: ClientOf<Node>> Port for ClientPort<'_, '_, C> {
    fn read_clock(&mut self) -> Reading {
        read_clock(self.ctx.now())
    }

    fn true_time(&self) -> Option<Time> {
        Some(self.ctx.now())
    }

    fn has_fault_struck(&self) -> bool {
        basis::has_fault_struck(self.ctx.exposure())
    }

    fn send(&mut self, to: Endpoint, packet: Packet) {
        let stall = self.stalls.find_delay(&packet, self.ctx.now());
        let node = to.node().expect("a client has no route to another");
        self.ctx.send_stalled(node, packet, stall);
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
}
