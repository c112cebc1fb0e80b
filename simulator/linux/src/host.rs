//! What a kernel needs of its host, and how it tells the host that its first process has ended.

use crate::crash::{Death, ProcessInfo};
use crate::fs::observation::Observation;
use crate::intercept::{Access, Interference, StreamEnd, Traffic};
use crate::job::{Channel, JobId};
use crate::loops::Loop;
use serde_json::{Value, json};
use simulator::{Endpoint, Stream};
use squall_base::names::DISTURBANCE;
use squall_fs::{Controller, Device};
use squall_net::Environment;
use squall_net::packet::{Link, Packet};
use std::sync::Arc;

/// The simulator's context of a node, as far as its kernel needs it.
pub trait Host {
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

    /// Takes what a process has written in one call. For the output of a job, returns whether the event is to end here,
    /// so that a fault can strike at this line.
    fn take_output(&mut self, _writer: ProcessInfo<'_>, _destination: Destination, _bytes: &[u8]) -> bool {
        false
    }

    /// Learns that a process goes on although a thread has not recovered from a fault, such as an invalid address.
    fn note_fault(&mut self, _process: ProcessInfo<'_>, _death: Death) {}

    /// Learns that a process is ending by an exit or a signal, with the signal if that may mean a crash.
    fn note_end(&mut self, _process: ProcessInfo<'_>, _end: &End, _death: Option<Death>) {}

    /// Learns that a process is about to be removed, after its own end or with its job.
    fn note_removal(&mut self, _process: ProcessInfo<'_>) {}

    /// Learns that a process of a job has begun to listen on a TCP port.
    fn note_listening(&mut self, _job: JobId) {}

    /// Learns that a process of a job has opened a socket of the Internet, or listens on one of Unix.
    fn note_socket(&mut self, _job: JobId) {}

    /// Learns how a process of a job gets in touch with others.
    fn note_contact(&mut self, _job: JobId, _contact: Contact) {}

    /// Learns that a job ends by itself, with its first process. Its other processes are killed next.
    fn end_job(&mut self, _job: JobId, _first: ProcessInfo<'_>, _end: End) {}

    /// Learns of a real file that this boot reads for the first time.
    fn note_real_file(&mut self, _path: &str, _is_declared: bool) {}

    /// Learns a new fact that a node with [mounts](crate::Kernel::mount) has found out about a real path.
    fn observe(&mut self, _observation: Observation) {}

    /// Learns that a [confined](crate::Kernel::confine_reads) node was kept from this real path.
    fn note_refusal(&mut self, _path: &str) {}

    /// Learns that a process has looked up a host name that nobody has.
    fn note_unknown_name(&mut self, _name: &str) {}

    /// Learns that a thread is about to run a [watched](crate::Kernel::watch_functions) function, which has this index.
    fn note_function(&mut self, _job: JobId, _function: usize) -> Reached {
        Reached::Unwatch
    }

    /// Learns that something [drawn](crate::Kernel::draw_races) has struck.
    fn note_injection(&mut self, _injection: Injection) {}

    /// Learns that a process of a job is about to touch a file or a connection, and may interfere with that.
    fn intercept(&mut self, _job: JobId, _access: Access<'_>) -> Option<Interference> {
        None
    }

    /// Returns whether a job's next read of a connection would meet interference, or end the event. Otherwise the host
    /// may learn of that read only when the thread next stops.
    fn awaits_receive(&mut self, _job: JobId, _end: StreamEnd) -> bool {
        false
    }

    /// Learns what a job has read or written as a server. Returns whether the event is to end after this call.
    fn note_traffic(&mut self, _job: JobId, _link: &Arc<Link>, _traffic: Traffic<'_>) -> bool {
        false
    }

    /// Learns of an access that a job does not get to make, because it is [about to be killed](Interference::Kill).
    fn note_prevented(&mut self, _job: JobId, _access: Access<'_>) {}

    /// Learns that a thread still computes, and that the kernel's own limit is watching it.
    fn note_computing(&mut self) {}

    /// Learns the real ID of the process that is about to run, or that none runs any more.
    fn note_running(&mut self, _process: Option<u32>) {}

    /// Answers a hypercall: a message that the host's own code in a guest process has sent with
    /// [`exchange`](crate::exchange).
    fn answer_hypercall(&mut self, _message: &[u8]) -> HypercallReply {
        HypercallReply::Bytes(Vec::new())
    }
}

/// What a host has the kernel do at a watched function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reached {
    /// End the event here, so that a fault can strike.
    EndEvent,
    /// Report no further call of it. Each costs about 20 µs.
    Unwatch,
    /// Let the thread go on.
    GoOn,
}

/// How a process gets in touch with others over sockets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contact {
    /// It binds this TCP port.
    Binds(u16),
    /// It tries to connect to this TCP port, on any machine.
    Calls(u16),
    /// It binds a socket of UDP or Unix, or has connected one of Unix.
    Other,
}

/// A fault that the kernel draws itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Injection {
    /// A thread is held at an instruction.
    Hold,
    /// A call has become slow.
    SlowSite,
}

/// Where a process has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// The standard output or error that the node's first process has started with.
    Console,
    /// A channel of a job.
    Job {
        /// It need not be the writer's job, since processes can send each other descriptors.
        job: JobId,
        /// Which one.
        channel: Channel,
        /// Whether the bytes are a log, and neither replies nor assertions.
        is_log: bool,
    },
    /// A file or a pipe that stands for the writer's standard error. The host only gets a copy, to look for crashes.
    Redirected,
}

/// What a host has the kernel do for a hypercall.
#[derive(Debug)]
pub enum HypercallReply {
    /// Return these bytes to the caller.
    Bytes(Vec<u8>),
    /// Let the node read this real file or folder from now on.
    AllowReading(String),
    /// Create this folder on the node's disk as if it had always been there, so that no crash takes it.
    CreateFolder(String),
    /// End the node.
    End(End),
}

/// Why a node cannot go on. Its other processes end with the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Its first process has exited with this code.
    Exited(i32),
    /// This signal has ended its first process.
    Killed(i32),
    /// The host's own function in that process has returned this.
    Returned(Result<(), String>),
    /// A process has made this call, which cannot be simulated for this reason.
    Refused(&'static str, String),
    /// A real file or folder that was declared for it cannot be read. The text has the remedy.
    Unreadable(String),
    /// It has met a limit. The text has the remedy.
    Exceeded(Limit, String),
    /// A thread has computed for longer than [allowed](crate::Kernel::limit_computing), without a call.
    Stuck(Box<Loop>),
}

/// A limit that ends a run without a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// A limit of the real machine, such as one of `ulimit`.
    RealMachine,
    /// The memory of a simulated node, or the size of its files.
    Memory,
    /// How much the jobs of a node may print.
    Output,
}

impl Environment for &mut dyn Host {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        Host::send(*self, to, packet);
    }

    fn note(&mut self, kind: &'static str, fields: Value) {
        self.trace(kind, &|| fields.clone());
    }

    fn stream(&mut self) -> &mut Stream {
        Host::stream(*self)
    }
}

/// Traces a disturbance. A failure's explanation shows its `words`, and what the node did during its `length`.
pub(crate) fn disturb(host: &mut dyn Host, kind: &'static str, length: Option<u64>, words: &dyn Fn() -> String) {
    host.trace(kind, &|| match length {
        Some(length) => json!({ DISTURBANCE: words(), "nanoseconds": length }),
        None => json!({ DISTURBANCE: words() }),
    });
}
