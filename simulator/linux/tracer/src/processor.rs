//! Hides what differs between two runs on one processor: its counter, its random numbers and the number of the core.
//!
//! Linux makes `rdtsc` and `cpuid` fault, and they are completed here. `rdrand` cannot be made to fault, but programs
//! ask `cpuid` before they use it, and it can be replaced by an invalid instruction. The model and the other features
//! stay real, unless the thread is shown the `fixed_processor`.

use crate::fixed_processor;
use crate::memory::Memory;
use crate::tracee::{ARITHMETIC_FLAGS, Call, Tracee};
use std::arch::x86_64::{__cpuid_count, CpuidResult};
use std::cell::RefCell;
use std::collections::BTreeMap;

pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// Makes `cpuid` fault until the next `execve`. It fails on a processor that cannot do that.
pub(crate) const HIDE: Call = Call {
    number: libc::SYS_arch_prctl,
    arguments: [ARCH_SET_CPUID, 0, 0, 0, 0, 0],
};

const RDRAND: u32 = 1 << 30;
const RDSEED: u32 = 1 << 18;
/// Transactions, which any interrupt aborts.
const HLE_AND_RTM: u32 = 1 << 4 | 1 << 11;
/// Instructions that wait for the real counter, and that tell the real core.
const WAITPKG_AND_RDPID: u32 = 1 << 5 | 1 << 22;
/// AMD's instruction for further counters.
const RDPRU: u32 = 1 << 4;

/// `rdrand` and `rdseed` are the opcode `0f c7`, and a byte whose lowest three bits are a register. With this in the
/// other five bits they become `cmpxchg8b` of a register, which is invalid, and so in no program.
const REPLACED: u8 = 0xc8;
const REGISTER_BITS: u8 = 7;

thread_local! {
    /// The C library asks a hundred times at each start, and in a virtual machine each real answer is slow.
    static ANSWERS: RefCell<BTreeMap<(u32, u32), CpuidResult>> = const { RefCell::new(BTreeMap::new()) };
}

pub(crate) enum Instruction {
    /// `rdtsc`, or `rdtscp`, which also tells the core.
    Counter { tells_core: bool },
    /// `cpuid`.
    Identify,
}

/// Returns whether this machine lets `cpuid` be answered. If not, programs find its random numbers.
pub fn hides_processor() -> bool {
    // SAFETY: It takes only numbers, and allows what is allowed already.
    unsafe { libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, 1_usize) == 0 }
}

/// Returns the thread's next instruction, if it is one of those that are made to fault.
pub(crate) fn decode(tracee: &Tracee) -> Option<Instruction> {
    let mut code = [0; 3];
    tracee.memory().read(tracee.registers.rip, &mut code).ok()?;
    match code {
        [0x0f, 0x31, _] => Some(Instruction::Counter { tells_core: false }),
        [0x0f, 0x01, 0xf9] => Some(Instruction::Counter { tells_core: true }),
        [0x0f, 0xa2, _] => Some(Instruction::Identify),
        _ => None,
    }
}

/// A `rdrand` or `rdseed` that has been replaced.
pub(crate) struct RandomInstruction {
    len: u64,
    register: usize,
    bits: u32,
}

/// Returns the thread's next instruction, if it is a replaced one.
pub(crate) fn decode_random(tracee: &Tracee) -> Option<RandomInstruction> {
    const OPERAND_SIZE: u8 = 0x66;
    let read = |distance: u64| tracee.memory().read_byte(tracee.registers.rip + distance);
    let is_short = read(0)? == OPERAND_SIZE;
    // The prefix REX has a bit for 64-bit operands, and the fourth bit of the register.
    let rex = Some(read(is_short.into())?).filter(|byte| byte & 0xf0 == 0x40);
    let opcode = u64::from(is_short) + u64::from(rex.is_some());
    let last = read(opcode + 2)?;
    let rex = rex.unwrap_or(0);
    ([read(opcode)?, read(opcode + 1)?, last & !REGISTER_BITS] == [0x0f, 0xc7, REPLACED]).then(|| RandomInstruction {
        len: opcode + 3,
        register: usize::from((rex & 1) << 3 | last & REGISTER_BITS),
        bits: if rex & 8 != 0 {
            64
        } else if is_short {
            16
        } else {
            32
        },
    })
}

impl Memory<'_> {
    /// Makes the `rdrand` or `rdseed` whose last byte is at `address` cause a [`Stop::Random`](crate::Stop::Random).
    pub fn replace_random_instruction(self, address: u64) {
        if let Some(last) = self.read_byte(address) {
            // This fails only if the process is gone.
            _ = self.patch_byte(address, REPLACED | last & REGISTER_BITS);
        }
    }
}

fn identify(leaf: u32, subleaf: u32) -> CpuidResult {
    let mut it = __cpuid_count(leaf, subleaf);
    match (leaf, subleaf) {
        (1, _) => {
            // The upper byte is the number of the core.
            it.ebx &= 0x00ff_ffff;
            it.ecx &= !RDRAND;
        }
        (7, 0) => {
            it.ebx &= !(RDSEED | HLE_AND_RTM);
            it.ecx &= !WAITPKG_AND_RDPID;
        }
        (0x8000_0008, _) => it.ebx &= !RDPRU,
        // These leaves tell where the core lies among the others.
        (0xb | 0x1f | 0x8000_0026, _) => it.edx = 0,
        (0x8000_001e, _) => {
            it.eax = 0;
            it.ebx &= !0xff;
            it.ecx &= !0xff;
        }
        _ => {}
    }
    it
}

impl Tracee {
    /// Completes the instruction of a [`Stop::Counter`](crate::Stop::Counter).
    pub fn answer_counter(&mut self, count: u64) {
        let tells_core = matches!(decode(self), Some(Instruction::Counter { tells_core: true }));
        // The counter is returned in two halves, and `rdtscp` adds the number of the core.
        self.registers.rax = count & 0xffff_ffff;
        self.registers.rdx = count >> 32;
        if tells_core {
            self.registers.rcx = 0;
        }
        self.registers.rip += if tells_core { 3 } else { 2 };
        self.has_changed_registers = true;
    }

    /// Completes the instruction of a [`Stop::Random`](crate::Stop::Random).
    pub fn answer_random(&mut self, number: u64) {
        const CARRY: u64 = 1;
        let Some(RandomInstruction { len, register, bits }) = decode_random(self) else {
            return;
        };
        let it = &mut self.registers;
        #[rustfmt::skip]
        let registers = [
            &mut it.rax, &mut it.rcx, &mut it.rdx, &mut it.rbx, &mut it.rsp, &mut it.rbp, &mut it.rsi, &mut it.rdi,
            &mut it.r8, &mut it.r9, &mut it.r10, &mut it.r11, &mut it.r12, &mut it.r13, &mut it.r14, &mut it.r15,
        ];
        // A result of 32 bits clears the upper half of its register, but one of 16 bits leaves the rest.
        let kept = if bits == 16 { *registers[register] & !0xffff } else { 0 };
        *registers[register] = kept | number >> (64 - bits);
        // The carry flag says that there was a number.
        it.eflags = it.eflags & !ARITHMETIC_FLAGS | CARRY;
        it.rip += len;
        self.has_changed_registers = true;
    }

    /// Shows this thread and its descendants the same processor on every machine, where that is possible:
    /// see [`describe_processor`](crate::describe_processor).
    pub fn fix_processor(&mut self) {
        self.has_fixed_processor = fixed_processor::is_possible();
    }

    /// Completes a `cpuid`.
    pub(crate) fn answer_identity(&mut self) {
        let it = &mut self.registers;
        let question = (it.rax as u32, it.rcx as u32);
        let answer = if self.has_fixed_processor {
            fixed_processor::identify(question.0, question.1)
        } else {
            ANSWERS.with_borrow_mut(|known| {
                *known
                    .entry(question)
                    .or_insert_with(|| identify(question.0, question.1))
            })
        };
        [it.rax, it.rbx, it.rcx, it.rdx] = [answer.eax, answer.ebx, answer.ecx, answer.edx].map(u64::from);
        it.rip += 2;
        self.has_changed_registers = true;
    }
}
