//! One running copy of a program, as a state machine: lines and the time go in, and it runs until it waits.
//!
//! Squall's first trial of a program uses the first value of each of `system.choices`. The program's hash does not
//! cover a file whose name contains a choice.
//!
//! Standard input is a pipe that never ends. Each node has its own date and, except in lock-step, its own uptime. With
//! `--native`, Python or JavaScript, it also has a process ID, a host name and `system.cores`.

#![cfg_attr(not(feature = "wasm"), expect(dead_code, reason = "only a module has some of these"))]

mod child;
pub(crate) mod confinement;
pub(crate) mod lockstep;
#[cfg_attr(
    not(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64")),
    path = "native/elsewhere.rs"
)]
pub(crate) mod native;
mod readable;
mod step_meter;
#[cfg_attr(not(feature = "wasm"), path = "wasm/absent.rs")]
pub(crate) mod wasm;
pub(crate) mod wrapped;

use serde_json::Value;
use simulator::internal::delays::Delays;
use simulator::{LocalTime, NodeId, Stream, SyncToken};
use squall_engine::internal::machine::Identity;
use squall_fs::{Device, FileError, Files, Volume};
use squall_hosting::incidents::Excuse;
use squall_run::verdict::Failure;

/// The most bytes that a guest may write in one event.
pub(crate) const OUTPUT_MAX: usize = 8 << 20;

/// The command that makes a module of a Go program.
pub(crate) const BUILD: &str = "GOOS=wasip1 GOARCH=wasm go build -o node.wasm .";

/// What a user is told whose executable is refused.
pub(crate) const NATIVE: &str = "On Linux, --native runs any executable unchanged";

/// What a module may use.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Bytes of memory.
    pub memory: u64,
    /// Instructions in one event.
    pub work: u64,
}

/// What a guest starts with.
pub(crate) struct Boot {
    pub node: NodeId,
    pub identity: Identity,
    pub random: Stream,
    pub files: Files,
    pub limits: Limits,
    /// The rest is for a simulated Linux, which has many threads and a view of the files for each.
    pub volume: Volume,
    pub delays: Delays,
    pub starter: native::Starter,
}

/// A node's clocks, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clocks {
    /// Never runs backwards. Deadlines are on this clock.
    pub monotonic: u64,
    /// Since 1970.
    pub wall: u64,
}

/// What a guest has written and nobody has taken yet.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
    /// Its first call that sends over a socket, or else the first that listens.
    pub socket_call: Option<SocketCall>,
    /// What has gone wrong in any of its processes and threads, on a simulated Linux.
    pub crashes: Vec<Crash>,
}

/// A crash of a guest's process or thread, which the guest may have survived.
#[derive(Debug)]
pub(crate) struct Crash {
    /// How the guest ends for it, unless it ends by itself in this event.
    pub ending: Ending,
    /// What tells it from other crashes, as the last part of a signature.
    pub identity: String,
    /// A sentence about it, with the lines that show it.
    pub report: String,
    /// Why it is no failure, at any time and just after an error of the disk.
    pub excuse: Option<Excuse>,
    pub excuse_after_disk_error: Option<Excuse>,
}

/// What a guest does with a socket. The numbers are those by which a module announces it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SocketUse {
    Listens = 1,
    Sends = 2,
}

#[derive(Debug)]
pub(crate) struct SocketCall {
    pub usage: SocketUse,
    /// The function, and the user's own that have called it.
    pub place: String,
}

/// Why a guest has stopped running.
#[derive(Debug)]
pub(crate) enum Stop {
    /// It waits for input, for its files, or until this deadline.
    Waits(Option<u64>),
    Ended(Ending),
}

/// How a guest has ended. Each text completes a sentence that begins with the node's name.
#[derive(Clone, Debug)]
pub(crate) enum Ending {
    Exit(String),
    Trap(String),
    /// A panic, an uncaught exception or the report of a sanitizer.
    Panic(String),
    Endless(String),
    Memory(String),
    /// It has written more than [`OUTPUT_MAX`], or reads none of its input.
    Flood(String),
    /// It has broken the protocol of lock-step.
    Unfit(String),
    /// It could not be started, which says nothing about its protocol.
    Unavailable(String),
    /// Its simulated Linux cannot go on, or lacks what it needs. The message of this failure names the node itself.
    Halted(Box<Failure>),
}

impl Ending {
    fn flood() -> Self {
        Self::Flood(format!("wrote more than {} MiB in one event", OUTPUT_MAX >> 20))
    }
}

pub(crate) trait Guest {
    /// Gives the guest a line of input, without its line feed.
    fn push(&mut self, line: &str);

    /// Begins an event, with a fresh allowance of work and output.
    fn begin_event(&mut self, clocks: Clocks);

    /// Takes the result of a sync that it has begun through its [`NodeContext`].
    fn end_sync(&mut self, _token: SyncToken, _result: Result<(), FileError>, _now: LocalTime) {}

    /// Runs the guest until it stops. After an ending, this is not called again.
    fn run(&mut self, output: &mut Output, node: &mut dyn NodeContext) -> Stop;
}

/// The node of a guest, for one that needs the simulator while it runs.
pub(crate) trait NodeContext {
    /// Returns the node's clock, and the nanoseconds by which steps have moved it.
    fn read_clock(&mut self) -> (LocalTime, i64);
    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value);
    fn stream(&mut self) -> &mut Stream;
    /// Carries out the operation that waits in `device`, and returns whether there was one.
    fn serve_disk(&mut self, device: &Device) -> bool;
    fn has_lost_power(&self) -> bool;
}
