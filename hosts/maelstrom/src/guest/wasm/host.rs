//! What a call of the guest, a running module, works with: its state, its memory, its fuel, and the port to its node.
//!
//! Fuel is wasmtime's count of instructions. The guest gets a fresh allowance for each event of the simulator, and is
//! stopped as an endless loop if it uses that up.

use super::descriptor_table::Descriptors;
use super::errors::{BAD_ADDRESS, Failed, INVALID};
use super::stack::Stack;
use crate::guest::{Boot, Clocks, Ending, Limits, Output, SocketCall, SocketUse};
use simulator::Stream;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use wasmtime::{Caller, Error, Memory, ResourceLimiter, Trap, WasmBacktrace};

/// The fuel that a call costs, beside one for each byte that it moves. A loop of calls must run out in time too.
const CALL_FUEL: u64 = 2_000;
/// How long Go's runtime sleeps, twice, before it reports a panic.
pub(super) const NAP: u64 = 1_000_000;
const TABLE_ELEMENTS_MAX: usize = 1 << 20;
/// How many calls in an event are searched for a function of the user.
const SAMPLES_MAX: u32 = 1_000;

/// What the guest shares with its node.
#[derive(Debug, Default)]
pub(super) struct Port {
    pub clocks: Clocks,
    /// Whether an event has begun for which the guest has not had its fuel yet.
    pub is_fresh: bool,
    pub stdin: VecDeque<u8>,
    pub output: Output,
    /// The bytes of output in this event.
    pub written: usize,
    /// The monotonic time at which the guest wants to go on.
    pub deadline: Option<u64>,
}

pub(super) struct State {
    pub port: Arc<Mutex<Port>>,
    pub memory: Option<Memory>,
    pub limits: Limits,
    pub arguments: Vec<String>,
    pub random: Stream,
    pub descriptors: Descriptors,
    /// The last monotonic time that the guest has read.
    pub last_read: u64,
    pub yields: u32,
    naps: u32,
    pub is_go: bool,
    /// Where the user's code was at a call that came late in this event's allowance of work.
    pub busy_stack: Option<Stack>,
    samples: u32,
    socket_use: Option<SocketUse>,
    /// Set before a call ends the guest.
    pub ending: Option<Ending>,
}

impl State {
    pub(super) fn new(boot: Boot, arguments: Vec<String>, is_go: bool, port: Arc<Mutex<Port>>) -> Self {
        Self {
            port,
            memory: None,
            limits: boot.limits,
            arguments,
            random: boot.random,
            descriptors: Descriptors::new(boot.files, is_go),
            last_read: 0,
            yields: 0,
            naps: 0,
            is_go,
            busy_stack: None,
            samples: 0,
            socket_use: None,
            ending: None,
        }
    }

    fn end(&mut self, ending: Ending) -> Error {
        self.ending = Some(ending);
        Error::msg("the guest has ended")
    }
}

impl ResourceLimiter for State {
    fn memory_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, Error> {
        if desired as u64 <= self.limits.memory {
            return Ok(true);
        }
        let most = self.limits.memory >> 20;
        Err(self.end(Ending::Memory(format!(
            "asked for more than {most} MiB of memory (`system.memory`)"
        ))))
    }

    fn table_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, Error> {
        if desired <= TABLE_ELEMENTS_MAX {
            return Ok(true);
        }
        Err(self.end(Ending::Memory(format!(
            "asked for a table of more than {TABLE_ELEMENTS_MAX} elements"
        ))))
    }

    fn tables(&self) -> usize {
        8
    }
}

/// The arguments of a call, unsigned and padded with zeros.
pub(super) type Arguments = [u64; 9];

/// The guest during one of its calls.
pub(super) struct Host<'a>(pub Caller<'a, State>);

impl Host<'_> {
    pub(super) fn state(&mut self) -> &mut State {
        self.0.data_mut()
    }

    pub(super) fn port(&self) -> MutexGuard<'_, Port> {
        self.0.data().port.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn end(&mut self, ending: Ending) -> Failed {
        self.state().end(ending).into()
    }

    /// Refills the guest's fuel if a new event has begun, and charges it for one call.
    pub(super) fn settle_fuel(&mut self) -> Result<(), Failed> {
        if std::mem::take(&mut self.port().is_fresh) {
            self.0.set_fuel(self.0.data().limits.work)?;
            let state = self.state();
            state.yields = 0;
            state.naps = 0;
            state.samples = 0;
            state.busy_stack = None;
        }
        // With only a quarter left, this may be an endless loop, whose place the failure should name.
        if self.0.get_fuel()? < self.0.data().limits.work / 4 {
            self.sample_stack();
        }
        self.charge(CALL_FUEL)
    }

    fn capture_stack(&self) -> Stack {
        Stack::new(&WasmBacktrace::capture(&self.0))
    }

    /// Remembers where the user's code is, in case the fuel then runs out where the stack does not show that.
    fn sample_stack(&mut self) {
        if self.state().busy_stack.is_none() && self.state().samples < SAMPLES_MAX {
            self.state().samples += 1;
            self.state().busy_stack = Some(self.capture_stack()).filter(Stack::has_own_function);
        }
    }

    /// Tells the node of a call on a socket, unless it knows of one that says as much.
    pub(super) fn note_socket(&mut self, usage: SocketUse) {
        if self.state().socket_use < Some(usage) {
            self.state().socket_use = Some(usage);
            let place = self.capture_stack().describe_call();
            self.port().output.socket_call = Some(SocketCall { usage, place });
        }
    }

    pub(super) fn charge(&mut self, fuel: u64) -> Result<(), Failed> {
        let left = self.0.get_fuel()?.checked_sub(fuel);
        Ok(self.0.set_fuel(left.ok_or_else(|| Error::from(Trap::OutOfFuel))?)?)
    }

    /// Borrows `len` bytes of the guest's memory at `at`.
    pub(super) fn bytes(&mut self, at: u64, len: u64) -> Result<&mut [u8], Failed> {
        let memory = self.0.data().memory.ok_or(BAD_ADDRESS)?;
        if at.saturating_add(len) > memory.data_size(&self.0) as u64 {
            return Err(BAD_ADDRESS);
        }
        self.charge(len)?;
        Ok(&mut memory.data_mut(&mut self.0)[at as usize..][..len as usize])
    }

    pub(super) fn put(&mut self, at: u64, bytes: &[u8]) -> Result<(), Failed> {
        self.bytes(at, bytes.len() as u64)?.copy_from_slice(bytes);
        Ok(())
    }

    pub(super) fn put_u32(&mut self, at: u64, value: usize) -> Result<(), Failed> {
        self.put(at, &(value as u32).to_le_bytes())
    }

    /// Reads an unsigned number of `len` bytes.
    pub(super) fn get(&mut self, at: u64, len: u64) -> Result<u64, Failed> {
        Ok(read_number(self.bytes(at, len)?))
    }

    pub(super) fn get_path(&mut self, at: u64, len: u64) -> Result<String, Failed> {
        String::from_utf8(self.bytes(at, len)?.to_vec()).map_err(|_| INVALID)
    }

    /// Reads the clocks. They stand still during an event, except that no two readings are equal, as on real machines.
    pub(super) fn read_clocks(&mut self) -> Clocks {
        let clocks = self.port().clocks;
        let monotonic = clocks.monotonic.max(self.state().last_read + 1);
        self.state().last_read = monotonic;
        let wall = clocks.wall + (monotonic - clocks.monotonic);
        Clocks { monotonic, wall }
    }

    /// Lets a [`NAP`] of Go pass on the guest's clock alone, so that a panic stays in the event that caused it. Returns
    /// whether it has.
    pub(super) fn take_nap(&mut self) -> bool {
        let state = self.state();
        let is_taken = state.is_go && state.descriptors.is_stdin_nonblocking && state.naps < 2;
        if is_taken {
            state.naps += 1;
            state.last_read += NAP;
        }
        is_taken
    }

    /// Waits until the `deadline`, or for input if it `is_reading`.
    pub(super) async fn wait(&mut self, deadline: Option<u64>, is_reading: bool) {
        let port = Arc::clone(&self.0.data().port);
        std::future::poll_fn(move |_| {
            let mut port = port.lock().unwrap_or_else(PoisonError::into_inner);
            let is_over =
                deadline.is_some_and(|at| at <= port.clocks.monotonic) || is_reading && !port.stdin.is_empty();
            port.deadline = deadline.filter(|_| !is_over);
            if is_over { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

/// Reads an unsigned number of up to eight bytes, the lowest first.
pub(super) fn read_number(bytes: &[u8]) -> u64 {
    bytes
        .iter()
        .rev()
        .fold(0, |number, byte| number << 8 | u64::from(*byte))
}
