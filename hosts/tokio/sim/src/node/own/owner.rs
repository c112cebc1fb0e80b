//! A node as the owner of its kernel: the simulator's context, and what Squall's code in the node's process has to say.

use crate::labels;
use crate::machine::packet::Packet;
use crate::message::{Command, Message, Order};
use crate::node::host::Report;
use crate::node::run::Run;
use crate::node::{Ctx, Reported};
use serde_json::{Value, json};
use simulator::{Endpoint, Stream};
use squall_base::names::{DISTURBANCE, intern};
use squall_fs::{Controller, Device};
use squall_hosting::linux::Owner;
use squall_hosting::network;
use squall_hosting::panics::Panic;
use squall_linux::{End, HypercallReply};
use std::io::Write;

/// It lasts for one event.
pub(super) struct NodeOwner<'a, 'c> {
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

impl Owner for NodeOwner<'_, '_> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        network::send(to, packet, self.ctx);
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, fields);
    }

    fn note_refusal(&mut self, path: &str) {
        squall_engine::internal::real_files::note_hidden(path);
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

    fn answer_hypercall(&mut self, message: &[u8]) -> HypercallReply {
        match serde_json::from_slice(message) {
            Ok(Message::Begin) => {
                return HypercallReply::Bytes(serde_json::to_vec(&self.order).expect("it has only numbers"));
            }
            Ok(Message::Returned(result)) => return HypercallReply::End(End::Returned(result)),
            Ok(Message::Refused { call, advice }) => return HypercallReply::End(End::Refused(intern(&call), advice)),
            Ok(Message::Unreadable(advice)) => return HypercallReply::End(End::Unreadable(advice)),
            Ok(Message::Reads(path)) => return HypercallReply::AllowReading(path),
            Ok(Message::Adopts(path)) => return HypercallReply::CreateFolder(path),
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
        HypercallReply::Bytes(Vec::new())
    }
}
