//! The events of a cluster's boot, which a trace holds one by one inside events of the run's first instant.
//!
//! If the boot has failed, it is all that has happened, so its events are unwrapped and keep their own times. Otherwise
//! they are left out: thousands of events at time 0 would crowd out the run.

use super::basics::place;
use simulator::{Endpoint, TraceEvent};
use squall_base::names::{BOOT_EVENT, BOOTED};

/// Holds back the events of a boot until its outcome is known.
#[derive(Default)]
pub(super) struct BootFilter {
    held: Vec<TraceEvent>,
    /// When a failed boot has ended. The events after it are moved there from time 0.
    failed_at: Option<u64>,
    /// The TCP connections of a boot that has succeeded, each with the machine that has opened it.
    pub opened: Vec<(u64, Endpoint)>,
}

impl BootFilter {
    /// Passes on those events that the next one of the trace has made due.
    pub(super) fn push(&mut self, event: &TraceEvent, pass_on: &mut dyn FnMut(&TraceEvent)) {
        if event.kind == BOOT_EVENT {
            return self.held.push(event.clone());
        }
        if event.kind == BOOTED {
            self.opened = std::mem::take(&mut self.held).iter().filter_map(read_connect).collect();
        }
        self.flush(pass_on);
        match self.failed_at {
            Some(end) => pass_on(&TraceEvent {
                t: event.t.saturating_add(end),
                ..event.clone()
            }),
            None => pass_on(event),
        }
    }

    /// Passes on the events of a boot that has not succeeded. Call it at the end too, since a trace may be cut there.
    pub(super) fn flush(&mut self, pass_on: &mut dyn FnMut(&TraceEvent)) {
        for wrapper in std::mem::take(&mut self.held) {
            let event = unwrap(&wrapper).unwrap_or(wrapper);
            self.failed_at = self.failed_at.max(Some(event.t));
            pass_on(&event);
        }
    }
}

fn read_connect(wrapper: &TraceEvent) -> Option<(u64, Endpoint)> {
    let event = wrapper.fields.value("event")?;
    let is_connect = event["kind"] == "send" && event["type"] == "connect";
    event["message"]["tcp"]
        .as_u64()
        .filter(|_| is_connect)
        .zip(place(wrapper))
}

fn unwrap(wrapper: &TraceEvent) -> Option<TraceEvent> {
    let event = TraceEvent::of_line(&wrapper.fields.value("event")?.to_string()).ok()?;
    // The run has its own `boot` of each node, and a second one would count as a restart.
    (event.kind != "boot").then_some(event)
}
