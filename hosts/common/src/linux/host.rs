//! The only implementation of the kernel's [`Host`], and what it leaves to the owner of a kernel.

use super::monitor::Monitor;
use crate::endings::JobEnd;
use serde_json::Value;
use simulator::internal::pulse::Pulse;
use simulator::{Endpoint, Stream};
use squall_engine::internal::real_files;
use squall_fs::{Controller, Device};
use squall_linux::{
    Access, Channel, Contact, Death, Destination, End, Host, HypercallReply, Injection, Interference, JobId,
    Observation, ProcessInfo, Reached, StreamEnd, Traffic,
};
use squall_net::packet::{Link, Packet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// The real ID of the guest process that is running, or 0.
static RUNNING: AtomicU32 = AtomicU32::new(0);

/// Returns the ID of the guest process for which this one waits. It means something only if this one makes one run.
pub fn find_running_process() -> Option<u32> {
    Some(RUNNING.load(Relaxed)).filter(|id| *id != 0)
}

/// Whoever has booted a kernel, during one event.
pub trait Owner {
    /// Puts a packet on the network.
    fn send(&mut self, to: Endpoint, packet: Packet);

    /// Adds an event to the trace, if there is one.
    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value);

    /// Returns the node's stream of recorded decisions.
    fn stream(&mut self) -> &mut Stream;

    /// Carries out the operation that waits in `device`, and returns whether it is over.
    fn serve_disk(&mut self, controller: &mut Controller, device: &Device) -> bool;

    /// Returns whether nothing has an effect any more.
    fn has_lost_power(&self) -> bool;

    /// Takes what the first process or one of its descendants has written to its standard output or error.
    fn print(&mut self, _bytes: &[u8]) {}

    /// Takes what a job has written. Returns whether the event is to end here, so that a fault can strike at this line.
    fn take_output(&mut self, _job: JobId, _channel: Channel, _bytes: &[u8]) -> bool {
        false
    }

    /// Learns that a process of a job has begun to listen on a TCP port.
    fn note_listening(&mut self, _job: JobId) {}

    /// Learns that a process of a job has opened a socket of the Internet, or listens on one of Unix.
    fn note_socket(&mut self, _job: JobId) {}

    /// Learns how a process of a job gets in touch with others.
    fn note_contact(&mut self, _job: JobId, _contact: Contact) {}

    /// Learns that a job has ended by itself.
    fn end_job(&mut self, _job: JobId, _end: JobEnd) {}

    /// Learns of a real file that this boot reads for the first time.
    fn note_real_file(&mut self, _path: &str, _is_declared: bool) {}

    /// Learns a new fact that the node has found out about a real path.
    fn observe(&mut self, _observation: Observation) {}

    /// Learns that a confined node was kept from this real path.
    fn note_refusal(&mut self, _path: &str) {}

    /// Learns that a process has looked up a host name that nobody has.
    fn note_unknown_name(&mut self, _name: &str) {}

    /// Learns that a thread is about to run a watched function, which has this index among those of its job.
    fn note_function(&mut self, _job: JobId, _function: usize) -> Reached {
        Reached::Unwatch
    }

    /// Learns that a fault which the kernel has drawn has struck.
    fn note_injection(&mut self, _injection: Injection) {}

    /// Learns that a process of a job is about to touch a file or a connection, and may interfere with that.
    fn intercept(&mut self, _job: JobId, _access: Access<'_>) -> Option<Interference> {
        None
    }

    /// Returns whether a job's next read of a connection would meet interference, or end the event.
    fn awaits_receive(&mut self, _job: JobId, _end: StreamEnd) -> bool {
        false
    }

    /// Learns what a job has read or written as a server. Returns whether the event is to end after this call.
    fn note_traffic(&mut self, _job: JobId, _link: &Arc<Link>, _traffic: Traffic<'_>) -> bool {
        false
    }

    /// Learns of an access that a job does not get to make, because it is about to be killed.
    fn note_prevented(&mut self, _job: JobId, _access: Access<'_>) {}

    /// Answers a message from the owner's own code in a process that belongs to no job.
    fn answer_hypercall(&mut self, _message: &[u8]) -> HypercallReply {
        HypercallReply::Bytes(Vec::new())
    }
}

/// A kernel's host, during one event.
pub(super) struct EventHost<'a> {
    monitor: &'a mut Monitor,
    owner: &'a mut dyn Owner,
}

impl<'a> EventHost<'a> {
    pub(super) fn new(monitor: &'a mut Monitor, owner: &'a mut dyn Owner) -> Self {
        Self { monitor, owner }
    }
}

impl Host for EventHost<'_> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        self.owner.send(to, packet);
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.owner.trace(kind, fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.owner.stream()
    }

    fn serve_disk(&mut self, controller: &mut Controller, device: &Device) -> bool {
        self.owner.serve_disk(controller, device)
    }

    fn has_lost_power(&self) -> bool {
        self.owner.has_lost_power()
    }

    fn take_output(&mut self, writer: ProcessInfo<'_>, destination: Destination, bytes: &[u8]) -> bool {
        self.monitor.add_output(writer, destination, bytes);
        match destination {
            Destination::Job { job, channel, .. } => return self.owner.take_output(job, channel, bytes),
            Destination::Console => self.owner.print(bytes),
            // The bytes have reached their file or pipe already.
            Destination::Redirected => {}
        }
        false
    }

    fn note_fault(&mut self, process: ProcessInfo<'_>, death: Death) {
        self.monitor.examine_fault(process, death);
    }

    fn note_end(&mut self, process: ProcessInfo<'_>, end: &End, death: Option<Death>) {
        self.monitor.examine_end(process, end, death);
    }

    fn note_removal(&mut self, process: ProcessInfo<'_>) {
        self.monitor.forget_process(process);
    }

    fn note_listening(&mut self, job: JobId) {
        self.owner.note_listening(job);
    }

    fn note_socket(&mut self, job: JobId) {
        self.owner.note_socket(job);
    }

    fn note_contact(&mut self, job: JobId, contact: Contact) {
        self.owner.note_contact(job, contact);
    }

    fn end_job(&mut self, job: JobId, first: ProcessInfo<'_>, end: End) {
        self.owner.end_job(job, self.monitor.describe_end(first, end));
    }

    fn note_real_file(&mut self, path: &str, is_declared: bool) {
        real_files::note(path, is_declared);
        self.owner.note_real_file(path, is_declared);
    }

    fn observe(&mut self, observation: Observation) {
        self.owner.observe(observation);
    }

    fn note_unknown_name(&mut self, name: &str) {
        self.owner.note_unknown_name(name);
    }

    fn note_refusal(&mut self, path: &str) {
        self.owner.note_refusal(path);
    }

    fn note_function(&mut self, job: JobId, function: usize) -> Reached {
        self.owner.note_function(job, function)
    }

    fn note_injection(&mut self, injection: Injection) {
        self.owner.note_injection(injection);
    }

    fn intercept(&mut self, job: JobId, access: Access<'_>) -> Option<Interference> {
        self.owner.intercept(job, access)
    }

    fn awaits_receive(&mut self, job: JobId, end: StreamEnd) -> bool {
        self.owner.awaits_receive(job, end)
    }

    fn note_traffic(&mut self, job: JobId, link: &Arc<Link>, traffic: Traffic<'_>) -> bool {
        self.owner.note_traffic(job, link, traffic)
    }

    fn note_prevented(&mut self, job: JobId, access: Access<'_>) {
        self.owner.note_prevented(job, access);
    }

    fn note_computing(&mut self) {
        // The watchdog takes any change for progress. It would otherwise count the single steps through a loop, and on
        // a loaded machine the wait for the thread, and end the run before the kernel can.
        let pulse = Pulse::of_this_thread();
        let mut beat = pulse.read();
        beat.time.0 += 1;
        pulse.show(beat);
    }

    fn note_running(&mut self, process: Option<u32>) {
        RUNNING.store(process.unwrap_or(0), Relaxed);
    }

    fn answer_hypercall(&mut self, message: &[u8]) -> HypercallReply {
        self.owner.answer_hypercall(message)
    }
}

/// The owner after a run, which only collects hypercalls. No digest depends on its stream.
pub(super) struct AfterRun {
    stream: Stream,
    pub hypercalls: Vec<Vec<u8>>,
}

impl AfterRun {
    pub(super) fn new() -> Self {
        Self {
            stream: Stream::new(0, "after-run", 0),
            hypercalls: Vec::new(),
        }
    }
}

impl Owner for AfterRun {
    fn send(&mut self, _: Endpoint, _: Packet) {}

    fn trace(&mut self, _: &'static str, _: &dyn Fn() -> Value) {}

    fn stream(&mut self) -> &mut Stream {
        &mut self.stream
    }

    fn serve_disk(&mut self, _: &mut Controller, _: &Device) -> bool {
        false
    }

    fn has_lost_power(&self) -> bool {
        false
    }

    fn answer_hypercall(&mut self, message: &[u8]) -> HypercallReply {
        self.hypercalls.push(message.to_vec());
        HypercallReply::Bytes(Vec::new())
    }
}
