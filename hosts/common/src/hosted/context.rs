//! The simulator as a machine sees it during one event, whether the machine is a node or a client.

use crate::linux;
use crate::network::{self, Wired};
use crate::stalls::Stalls;
use serde_json::{Value, json};
use simulator::internal::call::CallFaults;
use simulator::trace::LogLevel;
use simulator::{Client, ClientContext, Context, Duration, Endpoint, Exposure, LocalTime, Stream, Time};
use squall_base::names::DISTURBANCE;
use squall_fs::{Controller, Device};
use squall_linux::Reading;
use squall_net::packet::Packet;
use std::borrow::Cow;

/// Replaces the secrets in a text.
pub type Mask = fn(&str) -> Cow<'_, str>;

/// What a machine can do in the simulator during one event.
pub trait MachineContext {
    /// Reads the machine's clock.
    fn read_clock(&mut self) -> Reading;

    /// Returns the time of the run, or `None` in the boot.
    fn true_time(&self) -> Option<Time>;

    /// Puts a packet on the network.
    fn send(&mut self, to: Endpoint, packet: Packet);

    /// Adds an event to the trace. Call it without a trace too, since each event takes a number.
    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value);

    /// Adds to the digest how a program has ended.
    fn digest_outcome(&mut self, outcome: &str);

    /// Returns whether there is a trace.
    fn is_traced(&self) -> bool;

    /// Attaches a line that a job has printed to the current event.
    fn log(&mut self, level: LogLevel, job: &str, line: &str);

    /// Returns the machine's stream of recorded decisions.
    fn stream(&mut self) -> &mut Stream;

    /// Carries out an operation on the simulator's disk, which only a node has. Returns whether it is over.
    fn serve_disk(&mut self, _controller: &mut Controller, _device: &Device) -> bool {
        false
    }

    /// Returns whether nothing has an effect any more.
    fn has_lost_power(&self) -> bool {
        false
    }

    /// Returns the effects that the run's faults have had so far. Only a client may know them.
    fn exposure(&self) -> Option<&Exposure> {
        None
    }

    /// Returns the faults that wait for calls, and the counts to which their effects are added.
    fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure);

    /// Cuts the power of a node. Nothing that it does in the rest of the event has an effect.
    fn cut_power(&mut self, _restart_after: Duration) {
        unreachable!("only a node has a power supply");
    }

    /// Adds a line to the story.
    fn tell(&mut self, kind: &'static str, words: &str) {
        self.trace(kind, &|| json!({ DISTURBANCE: words }));
    }

    /// Adds a line to the story about the process or the test `name`.
    fn tell_of(&mut self, kind: &'static str, name: &str, words: &str) {
        self.trace(kind, &|| json!({ DISTURBANCE: words, "name": name }));
    }
}

/// The context of a node.
pub struct NodeMachineContext<'a, 'c, P: Wired> {
    /// The simulator's context of the node.
    pub ctx: &'a mut Context<'c, P>,
    /// How many clients the world has.
    pub clients: usize,
    /// Hides secrets.
    pub mask: Mask,
    /// In the boot, how far the node's clock is ahead. That world has exact clocks, but the run's will not.
    pub boot_offset: Option<LocalTime>,
}

impl<P: Wired> MachineContext for NodeMachineContext<'_, '_, P> {
    fn read_clock(&mut self) -> Reading {
        let reading = linux::read_clock(self.ctx);
        let offset = self.boot_offset.unwrap_or(LocalTime::ZERO);
        Reading {
            local: LocalTime(reading.local.0 + offset.0),
            ..reading
        }
    }

    fn true_time(&self) -> Option<Time> {
        self.boot_offset.is_none().then(|| self.ctx.true_time())
    }

    fn send(&mut self, to: Endpoint, packet: Packet) {
        if !network::is_absent_client(to, self.clients) {
            network::send(to, packet, self.ctx);
        }
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, || mask_fields(fields(), self.mask));
    }

    fn digest_outcome(&mut self, outcome: &str) {
        self.ctx.digest_outcome(outcome.as_bytes());
    }

    fn is_traced(&self) -> bool {
        self.ctx.tracing()
    }

    fn log(&mut self, level: LogLevel, job: &str, line: &str) {
        if self.ctx.tracing() {
            self.ctx.log(level, job, &(self.mask)(line));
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

    fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure) {
        self.ctx.call_faults()
    }

    fn cut_power(&mut self, restart_after: Duration) {
        self.ctx.cut_power(restart_after);
    }
}

/// The context of a client, whose clock shows the true time.
pub struct ClientMachineContext<'a, 'c, C: Client> {
    /// The simulator's context of the client.
    pub ctx: &'a mut ClientContext<'c, C>,
    /// What makes its requests late. The boot has no such fault.
    pub stalls: Option<&'a mut Stalls>,
    /// Hides secrets.
    pub mask: Mask,
}

impl<C: Client<Request = Packet>> MachineContext for ClientMachineContext<'_, '_, C> {
    fn read_clock(&mut self) -> Reading {
        Reading {
            local: LocalTime(self.ctx.now().0),
            stepped: 0,
        }
    }

    fn true_time(&self) -> Option<Time> {
        self.stalls.is_some().then(|| self.ctx.now())
    }

    fn send(&mut self, to: Endpoint, packet: Packet) {
        let node = to.node().expect("a client has no route to another");
        match &mut self.stalls {
            Some(stalls) => {
                let stall = stalls.find_delay(&packet, self.ctx.now());
                self.ctx.send_stalled(node, packet, stall);
            }
            None => self.ctx.send(node, packet),
        }
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, || mask_fields(fields(), self.mask));
    }

    fn digest_outcome(&mut self, outcome: &str) {
        self.ctx.digest_outcome(outcome.as_bytes());
    }

    fn is_traced(&self) -> bool {
        self.ctx.tracing()
    }

    fn log(&mut self, level: LogLevel, job: &str, line: &str) {
        if self.ctx.tracing() {
            self.ctx.log(level, job, &(self.mask)(line));
        }
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }

    fn exposure(&self) -> Option<&Exposure> {
        Some(self.ctx.exposure())
    }

    fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure) {
        self.ctx.call_faults()
    }
}

/// Masks all texts in the fields of an event.
fn mask_fields(mut fields: Value, mask: Mask) -> Value {
    match &mut fields {
        Value::String(text) => *text = mask(text).into_owned(),
        Value::Array(items) => {
            for item in items {
                *item = mask_fields(item.take(), mask);
            }
        }
        Value::Object(named) => {
            for field in named.values_mut() {
                *field = mask_fields(field.take(), mask);
            }
        }
        _ => {}
    }
    fields
}
