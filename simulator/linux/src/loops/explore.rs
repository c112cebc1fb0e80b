//! Finds the instructions of an endless loop, and among them the place at which its thread is to give way.
//!
//! The place must not depend on where the timer has caught the thread. So it is chosen from *all* instructions that the
//! loop keeps running. New code is run in single steps. Known code runs at full speed, with a breakpoint behind each
//! branch that it has not taken yet, until none of those is reached any more. That spoils the run.

use crate::abi::PAGE_BYTES;
use crate::host::Host;
use squall_base::clock::cpu_time_of;
use squall_places::{Flow, Step, decode_step};
use squall_tracer::{BREAKPOINT, Stop, Tracee};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::time::Duration;

/// After this many steps through known code, the thread runs at full speed. No breakpoint notices a new target of an
/// indirect jump, so a round of an interpreter must fit in here.
const IDLE_STEPS_MAX: usize = 4_000;
/// A computation that takes this many steps to get to know is no loop that waits.
const STEPS_MAX: usize = 400_000;
const INSTRUCTION_BYTES_MAX: usize = 15;
/// An address this near to the stack pointer is taken for a local variable.
const FRAME_BYTES_MAX: u64 = 4_096;

/// How far a field lies from the start of its structure.
const FIELD_OFFSET_MAX: u32 = 256;

/// For how much CPU time of its real process a thread runs at full speed, before it is taken to go nowhere else.
#[derive(Clone, Copy)]
pub(super) struct Patience {
    pub process: u32,
    pub cpu: Duration,
}

pub(super) enum Shape {
    /// The thread has made a call after all.
    Finite,
    Loop(LoopPlace),
    /// The loop is too long, or its code cannot be decoded.
    Unreadable,
}

/// An instruction that a loop passes in each round.
#[derive(Clone, Copy)]
pub(super) struct LoopPlace {
    pub address: u64,
    /// The stack pointer with which the loop runs it.
    pub stack: u64,
    /// Whether the loop has a way out, and reads any memory that could make it take that.
    pub has_exit: bool,
    /// Whether the loop reads what another thread could be meant to change.
    pub polls: bool,
    /// Whether the place is in an interpreter, which other loops pass too.
    pub is_interpreted: bool,
}

enum Reached {
    /// The thread stands before one of the addresses.
    Breakpoint,
    Stop,
    Nothing,
}

/// An instruction of the loop.
struct Seen {
    step: Step,
    /// The highest stack pointer with which it has run.
    stack: u64,
    /// The address and the value that it has last read, if it reads any.
    operand: Option<(u64, [u8; 4])>,
    has_other_address: bool,
    has_other_value: bool,
    /// Whether it has read where its last value pointed, as it does in a walk along a list.
    follows_links: bool,
}

/// Examines the loop of a thread. A branch that it does not take within the `patience` is left out.
pub(super) fn explore(tracee: &mut Tracee, patience: Patience, host: &mut dyn Host) -> io::Result<Shape> {
    let mut seen = BTreeMap::new();
    let mut idle_steps = 0;
    for _ in 0..STEPS_MAX {
        let known = seen.len();
        if tracee.is_at_breakpoint() || !note_instruction(tracee, &mut seen) {
            return Ok(Shape::Unreadable);
        }
        idle_steps = if seen.len() > known { 0 } else { idle_steps + 1 };
        let address = tracee.instruction_pointer();
        host.note_computing();
        if tracee.single_step()?.is_some() {
            return Ok(Shape::Finite);
        }
        // With the prefix `rep`, a step copies only one byte.
        let step = seen[&address].step;
        if tracee.instruction_pointer() == address && matches!(step.flow, Flow::Next) {
            run_to(tracee, &[step.next], patience, host)?;
        }
        if idle_steps > IDLE_STEPS_MAX {
            match run_to(tracee, &list_exits(&seen), patience, host)? {
                Reached::Breakpoint => idle_steps = 0,
                Reached::Stop => return Ok(Shape::Finite),
                Reached::Nothing => return Ok(classify(&seen)),
            }
        }
    }
    Ok(Shape::Unreadable)
}

/// Runs a thread until it comes to one of the `addresses`, or until the `patience` is used up.
fn run_to(tracee: &mut Tracee, addresses: &[u64], patience: Patience, host: &mut dyn Host) -> io::Result<Reached> {
    let mut replaced = BTreeMap::new();
    for address in addresses {
        match tracee.memory().patch_byte(*address, BREAKPOINT) {
            Ok(BREAKPOINT) | Err(_) => {}
            Ok(byte) => _ = replaced.insert(*address, byte),
        }
    }
    let until = cpu_time_of(patience.process).unwrap_or_default() + patience.cpu;
    let reached = loop {
        match tracee.resume()? {
            Stop::Computing if cpu_time_of(patience.process).is_some_and(|cpu| cpu < until) => host.note_computing(),
            Stop::Computing => break Reached::Nothing,
            Stop::Fault(libc::SIGTRAP) if replaced.contains_key(&(tracee.instruction_pointer() - 1)) => {
                tracee.rewind();
                break Reached::Breakpoint;
            }
            _ => break Reached::Stop,
        }
    };
    for (address, byte) in replaced {
        // That fails only if the thread has ended.
        _ = tracee.memory().patch_byte(address, byte);
    }
    Ok(reached)
}

/// Notes the instruction that the thread is about to run. Returns `false` if that cannot be decoded.
fn note_instruction(tracee: &Tracee, seen: &mut BTreeMap<u64, Seen>) -> bool {
    let address = tracee.instruction_pointer();
    let Some(step) = seen.get(&address).map(|it| it.step).or_else(|| decode(tracee, address)) else {
        return false;
    };
    let operand = step.reads_memory.then(|| tracee.read_operand()).flatten();
    let entry = seen.entry(address).or_insert(Seen {
        step,
        stack: 0,
        operand,
        has_other_address: false,
        has_other_value: false,
        follows_links: false,
    });
    entry.stack = entry.stack.max(tracee.stack_pointer());
    if let Some(((last_address, last_value), (address, value))) = entry.operand.zip(operand) {
        entry.has_other_address |= last_address != address;
        entry.has_other_value |= last_value != value;
        // Only the lower half of a pointer has been read.
        entry.follows_links |= (address as u32).wrapping_sub(u32::from_ne_bytes(last_value)) < FIELD_OFFSET_MAX;
        entry.operand = operand;
    }
    true
}

pub(super) fn decode(tracee: &Tracee, address: u64) -> Option<Step> {
    let mut code = [0; INSTRUCTION_BYTES_MAX];
    // The instruction may be the last of its mapping.
    let on_page = code.len().min((PAGE_BYTES - address % PAGE_BYTES) as usize);
    let mut lengths = [code.len(), on_page].into_iter();
    let len = lengths.find(|len| tracee.memory().read(address, &mut code[..*len]).is_ok())?;
    decode_step(&code[..len], address)
}

/// Returns where an instruction may go on within its function.
fn list_successors(step: &Step) -> Vec<u64> {
    match step.flow {
        Flow::Next | Flow::Call => vec![step.next],
        Flow::Jump(target) => vec![target],
        Flow::Branch(target) => vec![step.next, target],
        Flow::Return | Flow::IndirectJump => Vec::new(),
    }
}

/// Returns the instructions behind the branches that the loop has not taken.
fn list_exits(seen: &BTreeMap<u64, Seen>) -> Vec<u64> {
    let branches = seen.values().filter(|it| matches!(it.step.flow, Flow::Branch(_)));
    let mut exits: Vec<u64> = branches.flat_map(|it| list_successors(&it.step)).collect();
    // The C library jumps over a prefix `lock`, so a breakpoint may lie within a known instruction.
    exits.retain(|exit| {
        seen.range(..=exit)
            .next_back()
            .is_none_or(|(_, it)| it.step.next <= *exit)
    });
    exits
}

fn classify(seen: &BTreeMap<u64, Seen>) -> Shape {
    let jumps_anywhere = |it: &Seen| matches!(it.step.flow, Flow::IndirectJump);
    let reads_memory = seen.values().any(|it| it.step.reads_memory);
    let (address, stack) = choose_place(seen);
    Shape::Loop(LoopPlace {
        address,
        stack,
        has_exit: reads_memory && (seen.values().any(jumps_anywhere) || !list_exits(seen).is_empty()),
        polls: polls(seen),
        is_interpreted: seen.values().any(|it| it.stack == stack && jumps_anywhere(it)),
    })
}

/// Returns an instruction of the outermost loop, with its stack pointer. Between two passes of that the thread makes a
/// whole round, and so looks at all that it waits for.
fn choose_place(seen: &BTreeMap<u64, Seen>) -> (u64, u64) {
    // The functions that the loop calls are deeper in the stack. They have other callers too.
    let stack = seen.values().map(|it| it.stack).max().unwrap_or_default();
    let own = seen.iter().filter(|(_, it)| it.stack == stack);
    // An instruction of an inner loop is on a shorter cycle than one of the loop around it.
    let outermost = own.min_by_key(|(address, _)| (std::cmp::Reverse(measure_cycle(seen, **address)), **address));
    (*outermost.expect("a loop has an instruction").0, stack)
}

/// Returns the number of instructions on the shortest way from `start` back to it, or 0 if there is none.
fn measure_cycle(seen: &BTreeMap<u64, Seen>, start: u64) -> usize {
    let mut visited = BTreeSet::new();
    let mut queue = VecDeque::from([(start, 1)]);
    while let Some((address, length)) = queue.pop_front() {
        for next in list_successors(&seen[&address].step) {
            if next == start {
                return length;
            } else if seen.contains_key(&next) && visited.insert(next) {
                queue.push_back((next, length + 1));
            }
        }
    }
    0
}

/// Returns whether the loop keeps reading a value that it does not change itself.
fn polls(seen: &BTreeMap<u64, Seen>) -> bool {
    // A search through a list that has a cycle reads each entry, and its own arguments, again and again.
    let walks = seen.values().any(|it| it.follows_links);
    seen.values().any(|it| {
        let Some((address, _)) = it.operand.filter(|_| !it.follows_links) else {
            return false;
        };
        if it.has_other_address {
            // It may look at several queues in turn.
            return !walks;
        }
        let is_argument = walks && address.abs_diff(it.stack) < FRAME_BYTES_MAX;
        !it.has_other_value && !is_argument
    })
}
