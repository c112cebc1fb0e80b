//! The simulator as a node's kernel sees it, and what Squall's code in the node's process has to say.

use super::tasks;
use crate::machine::packet::Packet;
use crate::sim::labels;
use crate::sim::message::{Command, Message, Order};
use crate::sim::node::host::Report;
use crate::sim::node::run::Run;
use crate::sim::node::{Ctx, Reported};
use serde_json::{Value, json};
use simulator::delays::Delay;
use simulator::{Endpoint, Stream};
use squall_base::names::{DISTURBANCE, intern};
use squall_fs::{Controller, Device};
use squall_hosting::network;
use squall_linux::{End, Heard, Host, Memory, Panic};
use std::io::Write;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// The real ID of the node's process that is running, or 0.
static RUNNING: AtomicU32 = AtomicU32::new(0);

/// Returns the ID of the node's process for which this one waits. It means something only if this one makes one run.
pub(in crate::sim) fn find_running_process() -> Option<u32> {
    Some(RUNNING.load(Relaxed)).filter(|id| *id != 0)
}

/// It lasts for one event.
pub(super) struct NodeWorld<'a, 'c> {
    pub ctx: &'a mut Ctx<'c>,
    pub run: &'a Run,
    pub reported: &'a mut Reported,
    pub order: Order,
    pub is_mid_line: &'a mut bool,
    /// The first panic that Squall's hook has seen.
    pub panic: Option<Panic>,
    /// Whether the host of a test has returned an error.
    pub has_failed: bool,
}

impl Host for NodeWorld<'_, '_> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        network::send(to, packet, self.ctx);
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, fields);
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

    /// Passes the bytes on to the run's own output, from where they get into its trace.
    fn print(&mut self, bytes: &[u8]) {
        let time = simulator::Duration(self.ctx.now().0);
        let label = labels::write(&format!("{} t={time}", self.run.network.name_of(self.ctx.id())));
        let mut labelled = Vec::new();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            if !std::mem::replace(self.is_mid_line, !part.ends_with(b"\n")) {
                labelled.extend(label.bytes());
            }
            labelled.extend(part);
        }
        // A closed standard error is no fault of the node.
        _ = std::io::stderr().write_all(&labelled);
    }

    fn note_real_file(&mut self, path: &str, is_declared: bool) {
        squall_engine::real_files::note(path, is_declared);
    }

    fn note_running(&mut self, process: Option<u32>) {
        RUNNING.store(process.unwrap_or(0), Relaxed);
    }

    fn hear(&mut self, message: &[u8]) -> Heard {
        match serde_json::from_slice(message) {
            Ok(Message::Begin) => return Heard::Reply(serde_json::to_vec(&self.order).expect("it has only numbers")),
            Ok(Message::Returned(result)) => return Heard::Ends(End::Returned(result)),
            Ok(Message::Refused { call, advice }) => return Heard::Ends(End::Refused(intern(&call), advice)),
            Ok(Message::Reads(path)) => return Heard::Declares(path),
            Ok(Message::Adopts(path)) => return Heard::Adopts(path),
            Ok(Message::Panicked { message, place }) => _ = self.panic.get_or_insert(Panic::of_rust(message, &place)),
            Ok(Message::Disturbed { kind, length, words }) => self.ctx.trace(intern(&kind), || match length {
                Some(length) => json!({ DISTURBANCE: words, "nanoseconds": length }),
                None => json!({ DISTURBANCE: words }),
            }),
            Ok(Message::Command(command)) => {
                self.has_failed |= matches!(command, Command::Fail { .. });
                let script = self.run.script.as_ref().expect("only a test has commands");
                let (kind, words) = script.obey(command);
                self.ctx.trace(kind, || json!({ DISTURBANCE: words }));
            }
            Ok(message) => {
                if let Some(report) = Report::from_message(message) {
                    self.reported.take(report, self.ctx);
                }
            }
            // A program has made this call by chance.
            Err(_) => {}
        }
        Heard::Reply(Vec::new())
    }

    fn delay_task(&mut self, delay: Delay, memory: Memory<'_>) {
        tasks::hand_over_delay(delay, memory);
    }
}
