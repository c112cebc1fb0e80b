//! What a kernel needs of its host, and how it tells the host that its first process has ended.

use crate::job::{Channel, JobEnd, JobId};
use serde_json::{Value, json};
use simulator::delays::Delay;
use simulator::{Endpoint, Stream};
use squall_base::names::DISTURBANCE;
use squall_fs::{Controller, Device};
use squall_net::Port;
use squall_net::packet::Packet;
use squall_tracer::Memory;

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

    /// Learns that a job has ended by itself.
    fn end_job(&mut self, _job: JobId, _end: JobEnd) {}

    /// Learns of a real file that this boot reads for the first time.
    fn note_real_file(&mut self, _path: &str, _is_declared: bool) {}

    /// Learns the real ID of the process that is about to run, or that none runs any more.
    fn note_running(&mut self, _process: Option<u32>) {}

    /// Takes what the host's own code in a process has given to [`exchange`](crate::exchange).
    fn hear(&mut self, _message: &[u8]) -> Heard {
        Heard::Reply(Vec::new())
    }

    /// Has the host's own code in the first process hold up one of its tasks.
    fn delay_task(&mut self, _delay: Delay, _memory: Memory<'_>) {}
}

/// What a host makes of a message.
#[derive(Debug)]
pub enum Heard {
    /// The sender gets these bytes.
    Reply(Vec<u8>),
    /// The node may read this real file or folder from now on.
    Declares(String),
    /// The node has had this folder for long, so no crash takes it.
    Adopts(String),
    /// The node cannot go on.
    Ends(End),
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
    /// It has met a limit. The text has the remedy.
    Exceeded(Limit, String),
    /// The process of this name has computed for longer than [allowed](crate::Kernel::limit_computing), without a call.
    Stuck(String),
}

/// A limit that ends a run without a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// A limit of the real machine, such as one of `ulimit`.
    RealMachine,
    /// The memory of a simulated node, or the size of its files.
    Memory,
}

impl Port for &mut dyn Host {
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
