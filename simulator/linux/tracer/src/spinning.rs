//! Finds out whether a thread spins: whether it goes round in a loop that only another thread can end.
//!
//! Such a thread makes no system call, so it would never give up its turn. A timer of CPU time interrupts it, and it is
//! then run one instruction at a time. It spins if its registers go through the same values three times, and the
//! memory that it names stays the same. The timer is real, but decides nothing: such a thread always stops at the same
//! step of its loop, and any other just goes on.

use crate::tracee::{ARITHMETIC_FLAGS, TRAP_FLAG, Tracee};
use iced_x86::{Decoder, DecoderOptions, OpKind, Register};
use libc::{c_int, user_regs_struct};
use std::io;

/// The signal of the timer. It never reaches the program.
pub(crate) const TICK: c_int = libc::SIGVTALRM;
/// Its `itimerval`: a millisecond, again and again. It goes on in a new program.
pub(crate) const TIMER: [u64; 4] = [0, 1_000, 0, 1_000];
/// The instructions that a round of a loop may have, for each tick for which the thread has run. Single steps are a
/// thousand times slower, so a thread that only computes must not pay for many.
const STEPS_PER_TICK: usize = 64;
/// Most computations are over within this many ticks, and most spin loops are short. So the first looks take fewer.
const EARLY_TICKS: usize = 16;
const EARLY_STEPS_PER_TICK: usize = 12;
const STEPS_MAX: usize = 1 << 15;

pub(crate) const INSTRUCTION_BYTES_MAX: usize = 15;
/// The instruction that puts the flags on the stack. It may have a prefix for their size.
const PUSHF: u8 = 0x9c;

/// What tells two states of a thread apart. The first 16 are in the order in which instructions number them.
type Registers = [u64; 19];
/// Where it has the address of the instruction.
const INSTRUCTION: usize = 16;

pub(crate) enum Watched {
    /// With a number that is the same whenever the thread spins in the same way.
    Spins(u64),
    Works,
    /// It has stopped for another reason, with this status.
    Stopped(c_int),
}

impl Tracee {
    /// Looks at a thread that the timer has interrupted for the `ticks`-th time since it last stopped.
    pub(crate) fn watch(&mut self, ticks: usize) -> io::Result<Watched> {
        // A thread that has spun before will probably do so again, in a loop of that length.
        // A long computation is examined ever more rarely, at the ticks that are powers of two.
        let most = match ticks {
            1 => self.last_round,
            _ if !ticks.is_power_of_two() => 0,
            ..=EARLY_TICKS => (EARLY_STEPS_PER_TICK * ticks).max(self.last_round),
            _ => (STEPS_PER_TICK * ticks).min(STEPS_MAX).max(self.last_round),
        };
        let mut round: Vec<Registers> = Vec::new();
        // How many steps of the later rounds have been like those of the first.
        let mut repeated = 0;
        let mut operands = Vec::new();
        self.load_registers()?;
        while round.len() < most || repeated > 0 {
            // Reading the clock counts down a number in memory, and at zero makes the time move.
            // A step over a breakpoint would look like any other step.
            if self.is_reading_clock() || self.is_at_breakpoint() {
                break;
            }
            let registers = select(&self.registers, self.hash_vector_registers()?);
            if !round.is_empty() && round[repeated % round.len()] == registers {
                repeated += 1;
            } else {
                // What looked like later rounds was a part of the first.
                let len = round.len();
                for step in 0..std::mem::take(&mut repeated) {
                    round.push(round[step % len]);
                }
                round.push(registers);
            }
            // Two rounds would not do: two numbers in a row may leave the same flags, but never three.
            if repeated == round.len() {
                operands = self.read_operands(&round);
            } else if repeated == 2 * round.len() {
                // A loop may count in memory alone. How far it has come would then depend on the timer.
                if operands != self.read_operands(&round) {
                    break;
                }
                self.last_round = 2 * round.len();
                return self.stop_at_fixed_point(&round);
            }
            if let Some(status) = self.step()? {
                return Ok(Watched::Stopped(status));
            }
        }
        Ok(Watched::Works)
    }

    /// Runs a thread that is at the last step of `round` to the same step as in any other run of the seed.
    ///
    /// Where the timer has caught it must not matter. If the loop tries several locks in turn, that would decide which
    /// one the thread gets later. So it stops where the sequence of its states is the least.
    fn stop_at_fixed_point(&mut self, round: &[Registers]) -> io::Result<Watched> {
        let from = |start: usize| round[start..].iter().chain(&round[..start]).map(rank);
        let least = (0..round.len()).min_by(|one, other| from(*one).cmp(from(*other)));
        let least = least.expect("a round has a step");
        for _ in 0..(least + 1) % round.len() {
            if let Some(status) = self.step()? {
                return Ok(Watched::Stopped(status));
            }
        }
        Ok(Watched::Spins(
            round[least].iter().fold(0, |sum, word| sum.wrapping_add(*word)),
        ))
    }

    /// Returns what lies in the memory that the instructions of a round name.
    fn read_operands(&self, round: &[Registers]) -> Vec<[u8; 8]> {
        let operands = round.iter().filter_map(|registers| self.read_operand_with(registers));
        operands.map(|(_, value)| value).collect()
    }

    /// Returns the address that the thread's next instruction names, and what lies there.
    pub fn read_operand(&self) -> Option<(u64, [u8; 4])> {
        self.read_operand_with(&select(&self.registers, 0))
    }

    fn read_operand_with<const LEN: usize>(&self, registers: &Registers) -> Option<(u64, [u8; LEN])> {
        let mut code = [0; INSTRUCTION_BYTES_MAX];
        self.memory().read(registers[INSTRUCTION], &mut code).ok()?;
        let address = locate_operand(&code, registers, self.registers.fs_base)?;
        let mut value = [0; LEN];
        self.memory().read(address, &mut value).ok()?;
        Some((address, value))
    }

    /// A loop may compute with nothing else.
    fn hash_vector_registers(&self) -> io::Result<u64> {
        // SAFETY: They are only numbers, and the request writes one set of them.
        let vectors = unsafe {
            let mut vectors: libc::user_fpregs_struct = std::mem::zeroed();
            crate::check(libc::ptrace(libc::PTRACE_GETFPREGS, self.id, 0_usize, &raw mut vectors))?;
            vectors
        };
        let words = vectors.xmm_space.iter().chain(&vectors.st_space);
        Ok(words.fold(0, |hash: u64, word| {
            hash.wrapping_mul(0x100_0000_01b3) ^ u64::from(*word)
        }))
    }

    /// Runs one instruction, for which the registers must have been loaded. Returns the status if the thread has
    /// stopped for another reason.
    pub(crate) fn step(&mut self) -> io::Result<Option<c_int>> {
        self.pause_if_wanted()?;
        let saves_flags = self.is_at_pushf();
        loop {
            let status = self.run(libc::PTRACE_SINGLESTEP, 0)?;
            match (libc::WIFSTOPPED(status), status >> 8) {
                (true, libc::SIGTRAP) => break,
                // The instruction has not run yet.
                (true, TICK) => {}
                (true, libc::SIGSYS) => {
                    self.drop_pending_step()?;
                    return Ok(Some(status));
                }
                _ => return Ok(Some(status)),
            }
        }
        self.load_registers()?;
        self.note_fired()?;
        if saves_flags {
            self.clear_saved_trap_flag()?;
        }
        Ok(None)
    }

    /// A step over a trapped call raises two signals. The `SIGTRAP` of the step waits behind the `SIGSYS`, and would
    /// later look like the program's own. This drops it, and leaves the thread as it was.
    fn drop_pending_step(&mut self) -> io::Result<()> {
        let mut info = [0_u8; crate::SIGNAL_INFO_BYTES];
        // SAFETY: The request writes one `siginfo_t`.
        crate::check(unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, self.id, 0_usize, info.as_mut_ptr()) })?;
        self.stop_at_signal(&info)
    }

    fn is_at_pushf(&self) -> bool {
        let mut code = [0; 2];
        // Without a second byte, it is no `pushf`: something must follow that.
        let is_readable = self.memory().read(self.registers.rip, &mut code).is_ok();
        is_readable && matches!(code, [PUSHF, _] | [0x66 | 0x40..=0x4f, PUSHF])
    }

    /// A single step works by a flag, which the thread has just saved with its own. When it restores them, it would get
    /// a `SIGTRAP` that looks like its own fault.
    fn clear_saved_trap_flag(&mut self) -> io::Result<()> {
        let mut flags = [0; 2];
        self.memory().read(self.registers.rsp, &mut flags)?;
        let cleared = u16::from_ne_bytes(flags) & !TRAP_FLAG;
        self.memory().write(self.registers.rsp, &cleared.to_ne_bytes())
    }
}

/// Orders the states of a thread. The order decides where a thread stops, so saved runs rely on it.
fn rank(registers: &Registers) -> Registers {
    [
        INSTRUCTION,
        4,
        5,
        0,
        3,
        1,
        2,
        6,
        7,
        8,
        9,
        10,
        11,
        12,
        13,
        14,
        15,
        17,
        18,
    ]
    .map(|place| registers[place])
}

/// Returns the address in memory that the instruction at the start of `code` names.
fn locate_operand(code: &[u8], registers: &Registers, thread_base: u64) -> Option<u64> {
    let instruction = Decoder::with_ip(64, code, registers[INSTRUCTION], DecoderOptions::NONE).decode();
    let operand = instruction.op_kinds().position(|kind| kind == OpKind::Memory)?;
    instruction.virtual_address(operand as u32, 0, |register, _, _| match register {
        Register::FS => Some(thread_base),
        _ if register.is_segment_register() => Some(0),
        _ => register.is_gpr().then(|| registers[register.full_register().number()]),
    })
}

fn select(it: &user_regs_struct, vectors: u64) -> Registers {
    [
        it.rax,
        it.rcx,
        it.rdx,
        it.rbx,
        it.rsp,
        it.rbp,
        it.rsi,
        it.rdi,
        it.r8,
        it.r9,
        it.r10,
        it.r11,
        it.r12,
        it.r13,
        it.r14,
        it.r15,
        it.rip,
        it.eflags & ARITHMETIC_FLAGS,
        vectors,
    ]
}
