//! Turns a world's events into lines, and either buffers them up to a limit or passes them to a sink.
//!
//! If the receiver wants [remarks](super::remarks), the lines of a step are [held](super::held) until the next begins.

use super::held::{HeldLines, RECORDS_MAX};
use super::line::{EventFields, Head, LineWriter};
use super::sends::RecentSends;
use super::states::ShownState;
use super::{EventLine, Fields, LogLevel, LogRecord, TraceEvent, TraceSink, is_handled};
use crate::id::{Endpoint, NodeId};
use crate::logs::Listener;
use crate::time::Time;
use litemap::LiteMap;
use serde::Serialize;

/// A step with more bytes of lines than this is released early, and its state is shown with the node's next one.
const HELD_BYTES_MAX: usize = 32 << 20;

pub(crate) struct Recorder {
    pub on: bool,
    pub left_out: u64,
    pub recorded: u64,
    writer: LineWriter,
    sends: RecentSends,
    output: Output,
    /// Present if the output wants remarks. It is boxed to keep the kernel of an untraced world small.
    remarks: Option<Box<Remarks>>,
}

enum Output {
    Sink(Box<dyn TraceSink>),
    Memory {
        events: Vec<TraceEvent>,
        /// The most events that may be kept, and how many more fit, counting those that are held.
        bound: usize,
        room: usize,
    },
}

#[derive(Default)]
struct Remarks {
    held: HeldLines,
    states: LiteMap<NodeId, ShownState>,
    listener: Listener,
    /// What was logged during polls. It goes with the next event of the same node or client.
    early: LiteMap<Endpoint, Vec<LogRecord>>,
}

impl Clone for Recorder {
    /// A forked world starts with an empty trace. It records only if the original records to memory, because a sink
    /// belongs to a single run.
    fn clone(&self) -> Self {
        match self.output {
            Output::Memory { bound, .. } => Self::new(self.on, bound),
            Output::Sink(_) => Self::new(false, 0),
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.release();
    }
}

impl Recorder {
    pub fn new(on: bool, bound: usize) -> Self {
        let output = Output::Memory {
            events: Vec::new(),
            bound,
            room: bound,
        };
        let mut recorder = Self::with_output(output);
        recorder.switch(on);
        recorder
    }

    /// Creates a recorder that passes all events to `sink`.
    pub fn to(sink: Box<dyn TraceSink>) -> Self {
        let mut recorder = Self::with_output(Output::Sink(sink));
        recorder.switch(true);
        recorder
    }

    fn with_output(output: Output) -> Self {
        Self {
            on: false,
            left_out: 0,
            recorded: 0,
            writer: LineWriter::default(),
            sends: RecentSends::default(),
            output,
            remarks: None,
        }
    }

    /// Starts or stops recording.
    pub fn switch(&mut self, on: bool) {
        self.release();
        self.on = on;
        self.remarks = match &mut self.output {
            _ if !on => None,
            Output::Memory { .. } => Some(Box::default()),
            Output::Sink(sink) => sink.wants_remarks().then(|| {
                let remarks = Box::<Remarks>::default();
                sink.share_held(remarks.held.clone());
                remarks
            }),
        };
    }

    /// Records an event, if the recorder is on; `fields` is called only then.
    #[inline]
    pub fn record<F: Serialize>(
        &mut self,
        seq: u64,
        now: Time,
        at: Option<Endpoint>,
        kind: &'static str,
        cause: Option<u64>,
        fields: impl FnOnce() -> F,
    ) {
        if self.on {
            self.push(seq, now, at, kind, cause, fields);
        }
    }

    #[cold]
    #[inline(never)]
    fn push<F: Serialize>(
        &mut self,
        seq: u64,
        now: Time,
        at: Option<Endpoint>,
        kind: &'static str,
        cause: Option<u64>,
        fields: impl FnOnce() -> F,
    ) {
        self.write_line(seq, now, at, kind, cause, &fields());
    }

    /// Apart from `push`, which is compiled once for each place that records.
    #[inline(never)]
    fn write_line(
        &mut self,
        seq: u64,
        now: Time,
        at: Option<Endpoint>,
        kind: &'static str,
        cause: Option<u64>,
        fields: &dyn EventFields,
    ) {
        if self.make_room() {
            let head = Head::new(seq, now, at, kind, cause);
            self.writer.line(&head, fields);
            self.pass_on(head);
            self.attach_early(at, kind);
        }
    }

    /// Records that a message is sent. The recorder must be on.
    pub fn record_send(&mut self, seq: u64, now: Time, from: Endpoint, cause: Option<u64>, fields: &dyn EventFields) {
        if self.make_room() {
            let head = Head::new(seq, now, Some(from), "send", cause);
            self.writer.line(&head, fields);
            if let Some(fields) = self.writer.last_fields() {
                self.sends.remember(seq, fields);
            }
            self.pass_on(head);
        }
    }

    /// Records the arrival of the message that event `send` has sent. If it `is_as_sent`, `fields` are those of that
    /// event. The recorder must be on.
    pub fn record_arrival(
        &mut self,
        seq: u64,
        now: Time,
        to: Endpoint,
        kind: &'static str,
        (send, is_as_sent): (u64, bool),
        fields: &dyn EventFields,
    ) {
        if self.make_room() {
            let head = Head::new(seq, now, Some(to), kind, Some(send));
            match self.sends.find(send).filter(|_| is_as_sent) {
                Some(known) => self.writer.repeat(&head, known),
                None => _ = self.writer.line(&head, fields),
            }
            self.pass_on(head);
            self.attach_early(Some(to), kind);
        }
    }

    /// Notes that the message of event `send` was changed on its way.
    pub fn forget_send(&mut self, send: u64) {
        self.sends.forget(send);
    }

    fn attach_early(&mut self, at: Option<Endpoint>, kind: &str) {
        let (Some(remarks), Some(at)) = (
            self.remarks
                .as_mut()
                .filter(|it| !it.early.is_empty() && is_handled(kind)),
            at,
        ) else {
            return;
        };
        // A new process has not written those of its predecessor.
        for record in remarks
            .early
            .remove(&at)
            .into_iter()
            .flatten()
            .filter(|_| kind != "restart")
        {
            remarks.held.add_record(record.level, &record.target, &record.text);
        }
    }

    pub fn begin_poll(&mut self) {
        if let Some(remarks) = &mut self.remarks {
            remarks.held.set_polling(true);
            remarks.listener.start(&remarks.held);
        }
    }

    pub fn end_poll(&mut self, at: Endpoint) {
        if let Some(remarks) = &mut self.remarks {
            remarks.listener.stop();
            let early = remarks.early.entry(at).or_default();
            early.extend(remarks.held.set_polling(false));
            early.truncate(RECORDS_MAX + 1);
        }
    }

    fn make_room(&mut self) -> bool {
        match &mut self.output {
            Output::Memory { room: 0, .. } => {
                self.left_out += 1;
                return false;
            }
            Output::Memory { room, .. } => *room -= 1,
            Output::Sink(_) => {}
        }
        self.recorded += 1;
        true
    }

    /// Holds or outputs the line that was just written.
    fn pass_on(&mut self, head: Head) {
        let json = self.writer.last_line();
        let Some(remarks) = &mut self.remarks else {
            return self.output.take(head, json);
        };
        let begins_step = is_handled(head.kind);
        // All nodes boot before the world's owner can look at the first.
        if begins_step && head.kind != "boot" {
            remarks.held.drain(|head, json| self.output.take(head, json));
        }
        if remarks.held.push(head, json, begins_step) > HELD_BYTES_MAX {
            remarks.held.drain(|head, json| self.output.take(head, json));
        }
        if begins_step {
            remarks.listener.start(&remarks.held);
        }
    }

    /// Marks the end of a handler: what is logged from now on belongs to no event.
    #[inline(always)]
    pub fn end_event(&mut self) {
        if let Some(remarks) = &mut self.remarks {
            remarks.listener.stop();
        }
    }

    #[inline(always)]
    pub fn wants_remarks(&self) -> bool {
        self.remarks.is_some()
    }

    /// Attaches a log record to the event being handled.
    pub fn log(&mut self, level: LogLevel, target: &str, text: &str) {
        if let Some(remarks) = &self.remarks {
            remarks.held.add_record(level, target, text);
        }
    }

    /// Attaches the changes of a node's state to the event that it has just handled; `state` is called only if there is
    /// one. `boots` counts the starts of the node.
    pub fn show_state<S: Serialize>(&mut self, node: NodeId, boots: u32, state: impl FnOnce() -> S) {
        if let Some(remarks) = self.remarks.as_mut().filter(|it| it.held.awaits_state(node.0)) {
            let shown = remarks.states.entry(node).or_default();
            let update = shown.update(&mut self.writer, boots, &state());
            remarks.held.set_state(node.0, update);
        }
    }

    /// Outputs the lines that are held.
    fn release(&mut self) {
        self.end_event();
        if let Some(remarks) = &self.remarks {
            remarks.held.drain(|head, json| self.output.take(head, json));
        }
    }

    pub fn take(&mut self) -> Vec<TraceEvent> {
        self.release();
        match &mut self.output {
            Output::Memory { events, bound, room } => {
                *room = *bound;
                std::mem::take(events)
            }
            Output::Sink(_) => Vec::new(),
        }
    }
}

impl Output {
    fn take(&mut self, head: Head, json: &str) {
        let Head { seq, kind, .. } = head;
        match self {
            Self::Sink(sink) => sink.record(EventLine { seq, kind, json }),
            Self::Memory { events, .. } => events.push(TraceEvent {
                seq,
                t: head.t,
                node: head.node,
                client: head.client,
                kind: kind.into(),
                cause: head.cause,
                fields: Fields::of_line(json),
            }),
        }
    }
}
