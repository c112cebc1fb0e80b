//! Tells the loops of an interpreted program apart, although all of them run the same native instructions.
//!
//! An interpreter goes to the handler of each bytecode instruction by an indirect jump. A *round* is the sequence of
//! the handlers between two passes of one of them. It follows from the bytecode of the loop, and its hash from that
//! and from the interpreter's build. Two loops with the same instructions and other operands have the same round.
//!
//! A loop right after the spin loop, with no system call between, may lose up to 20 ms. With a loop right before it,
//! the timer is needed up to three times, and the program's loops cost more CPU time.

use super::explore::decode;
use crate::host::Host;
use squall_places::Flow;
use squall_tracer::{Stop, Tracee};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;

/// The jumps that are recorded of a new loop, and the most single steps for that.
const JUMPS_RECORDED: usize = 768;
const STEPS_RECORDED_MAX: usize = 100_000;
/// A loop may have branches, so a look at a thread takes this many rounds before it gives up.
const ROUNDS_PER_LOOK: usize = 8;
const STEPS_PER_LOOK_MAX: usize = 20_000;
/// How far an interpreter moves on in the bytecode with one instruction, and back with the jump of a loop.
const INSTRUCTION_BYTES_MAX: u64 = 64;
const LOOP_BYTES_MAX: u64 = 4_096;

/// What a look at a thread has found.
pub(super) enum Look {
    /// The thread has made the wanted round with this hash.
    Round(u32),
    /// It is in another loop, or in none.
    Other,
    /// It has come to a breakpoint or to a stop first.
    Interrupted(Option<Stop>),
}

/// Steps through the jumps that an interpreter makes with one stack pointer. Those of its helpers are left out.
struct Walk<'a> {
    tracee: &'a mut Tracee,
    stack: u64,
    steps_left: usize,
    is_jump: BTreeMap<u64, bool>,
}

/// An interpreter at the start of a handler.
struct Dispatch {
    handler: u64,
    registers: [u64; 27],
}

impl<'a> Walk<'a> {
    fn new(tracee: &'a mut Tracee, stack: u64, steps_left: usize) -> Self {
        Self {
            tracee,
            stack,
            steps_left,
            is_jump: BTreeMap::new(),
        }
    }

    /// Returns the address of the next handler, or why there is none.
    fn step_to_handler(&mut self) -> io::Result<Result<u64, Look>> {
        while self.steps_left > 0 {
            self.steps_left -= 1;
            if self.tracee.is_at_breakpoint() {
                return Ok(Err(Look::Interrupted(None)));
            }
            let address = self.tracee.instruction_pointer();
            let is_jump = self.tracee.stack_pointer() == self.stack
                && *self.is_jump.entry(address).or_insert_with(|| {
                    decode(self.tracee, address).is_some_and(|step| matches!(step.flow, Flow::IndirectJump))
                });
            if let Some(stop) = self.tracee.single_step()? {
                return Ok(Err(Look::Interrupted(Some(stop))));
            }
            if is_jump {
                return Ok(Ok(self.tracee.instruction_pointer()));
            }
        }
        Ok(Err(Look::Other))
    }
}

/// Runs a thread that stands at the start of a handler, until it has made one of the `wanted` rounds.
pub(super) fn look(tracee: &mut Tracee, wanted: &[u32]) -> io::Result<Look> {
    let place = tracee.instruction_pointer();
    let stack = tracee.stack_pointer();
    let mut walk = Walk::new(tracee, stack, STEPS_PER_LOOK_MAX);
    for _ in 0..ROUNDS_PER_LOOK {
        let mut round = vec![place];
        loop {
            match walk.step_to_handler()? {
                Ok(handler) if handler == place => break,
                Ok(handler) => round.push(handler),
                Err(look) => return Ok(look),
            }
        }
        if wanted.contains(&hash(&round)) {
            return Ok(Look::Round(hash(&round)));
        }
    }
    Ok(Look::Other)
}

/// Watches a thread in an endless loop. Returns the handler with which its round begins, and the hash of that round.
/// `stack` is the interpreter's stack pointer. Where the timer has caught the thread does not matter.
pub(super) fn find(tracee: &mut Tracee, stack: u64, host: &mut dyn Host) -> io::Result<Option<(u64, u32)>> {
    let mut walk = Walk::new(tracee, stack, STEPS_RECORDED_MAX);
    let mut dispatches = Vec::new();
    while dispatches.len() < JUMPS_RECORDED
        && let Ok(handler) = walk.step_to_handler()?
    {
        host.note_computing();
        let registers = walk.tracee.list_registers();
        dispatches.push(Dispatch { handler, registers });
    }
    let handlers: Vec<u64> = dispatches.iter().map(|it| it.handler).collect();
    let mut counts: BTreeMap<&[u64], usize> = BTreeMap::new();
    let mut last_passes = BTreeMap::new();
    for (index, handler) in handlers.iter().enumerate() {
        if let Some(last) = last_passes.insert(handler, index) {
            *counts.entry(&handlers[last..index]).or_default() += 1;
        }
    }
    // A round with a rare branch may be missing from a look.
    let most = counts.values().copied().max().unwrap_or_default();
    counts.retain(|_, count| *count >= 2 && 4 * *count > most);
    // Each pass of the handler costs a stop, so take one that code outside loops never runs. Among those, the longest
    // round says most about the loop.
    let back_jumps = list_back_jumps(&dispatches);
    let best = counts
        .into_keys()
        .max_by_key(|round| (back_jumps.contains(&round[0]), round.len(), Reverse(*round)));
    Ok(best.map(|round| (round[0], hash(round))))
}

/// Returns the handlers that jump back in the bytecode. The register that most often moves on by a little is taken for
/// the pointer into that. If the interpreter keeps it in memory, the result is arbitrary, which only costs speed.
fn list_back_jumps(dispatches: &[Dispatch]) -> BTreeSet<u64> {
    let count_advances = |register: &usize| {
        let moves = dispatches.windows(2);
        let distances = moves.map(|pair| pair[1].registers[*register].wrapping_sub(pair[0].registers[*register]));
        distances.filter(|it| (1..=INSTRUCTION_BYTES_MAX).contains(it)).count()
    };
    // The first 15 are the general registers.
    let pointer = (0..15).max_by_key(count_advances).expect("there are registers");
    let mut handlers = BTreeSet::new();
    for pair in dispatches.windows(2) {
        if (1..=LOOP_BYTES_MAX).contains(&pair[0].registers[pointer].wrapping_sub(pair[1].registers[pointer])) {
            handlers.insert(pair[0].handler);
        }
    }
    handlers
}

/// Hashes the distances from the first handler, which do not depend on where the interpreter is mapped.
fn hash(round: &[u64]) -> u32 {
    let distances = round.iter().map(|handler| handler.wrapping_sub(round[0]) as u32);
    distances.fold(1, |hash: u32, distance| {
        (hash ^ distance).wrapping_mul(0x0100_0193).rotate_left(13)
    })
}
