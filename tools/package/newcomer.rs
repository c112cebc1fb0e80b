//! The binary of the new crate that `test-install` builds: the store of `examples/outside`, and a system that panics.

use outside::{CopyingStore, Request, Response};
use squall::prelude::*;

/// Panics when it boots: inside Squall if `PANIC_IN` is `squall`, and otherwise in this file.
struct Panicking;

impl Process for Panicking {
    type Config = ();
    type Message = Never;
    type Request = Request;
    type Response = Response;

    fn boot(_: &(), _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self {
        if std::env::var("PANIC_IN").is_ok_and(|place| place == "squall") {
            // The assertion that refuses this bound is located in the simulator.
            squall::simulator::Stream::new(0, "panic", 0).below(0);
        }
        panic!("the user's own fault")
    }

    fn on_message(&mut self, _: NodeId, _: Never, _: &mut Context<'_, Self>) {}

    fn on_request(&mut self, _: ClientId, _: Request, _: &mut Context<'_, Self>) {}
}

impl System for Panicking {
    type Process = Self;

    fn name(&self) -> &'static str {
        "panicking"
    }

    fn models(&self) -> &'static [Model] {
        CopyingStore.models()
    }

    fn boot(&self, _: &Cluster<'_>, _: NodeId) {}

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        CopyingStore.request(operation, attempt)
    }

    fn answer(&self, response: Response) -> Answer {
        CopyingStore.answer(response)
    }
}

fn main() -> std::process::ExitCode {
    squall::main([CopyingStore.into(), Panicking.into()])
}
