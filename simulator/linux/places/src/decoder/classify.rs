//! Picks the instructions of a function at which another thread could interfere.
//!
//! The instructions are read in the order of their addresses, not along the control flow. So a kind is a guess. A wrong
//! one makes a hold less likely to find a race, and does no harm.

use super::callee::{self, Callee};
use crate::functions::Functions;
use crate::image::Image;
use crate::instruction::PlaceKind;
use iced_x86::{
    FlowControl, Instruction, InstructionInfo, InstructionInfoFactory, Mnemonic, OpAccess, OpKind, Register,
};

/// A store is an update if the same operand was loaded at most so many instructions before.
const UPDATE_DISTANCE_MAX: usize = 32;
/// Go checks the stack guard within so many instructions of an entry.
const GO_PROLOGUE_LEN: usize = 6;
/// The position of `stackguard0` in `g`, Go's structure for each of its own threads.
const GO_STACK_GUARD: u64 = 16;

pub(super) struct Context<'a> {
    pub(super) image: &'a Image,
    pub(super) functions: &'a Functions,
    pub(super) is_go: bool,
    /// The address of the flag that turns Go's write barrier on.
    pub(super) write_barrier: Option<u64>,
}

/// What a register is known to point to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pointer {
    Unknown,
    /// An address of the file.
    Address(u64),
    /// Whatever this slot of the GOT points to: a global variable or a function.
    Slot(u64),
    ThreadLocal,
}

/// What a memory operand refers to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Memory {
    /// The stack, thread-local storage or a constant.
    Private,
    Global,
    Shared,
}

/// The base, index, scale and displacement of a memory operand.
type Operand = (Register, Register, u32, u64);

struct Classifier<'a> {
    context: &'a Context<'a>,
    has_frame_pointer: bool,
    /// By the number of each general register.
    pointers: [Pointer; 16],
    /// The loads so far, each with the index of its instruction.
    loads: Vec<(usize, Operand)>,
}

/// Returns the address and the kind of each place.
pub(super) fn list_places(context: &Context<'_>, instructions: &[Instruction]) -> Vec<(u64, PlaceKind)> {
    let mut classifier = Classifier {
        context,
        has_frame_pointer: context.is_go || has_frame_pointer(instructions),
        pointers: [Pointer::Unknown; 16],
        loads: Vec::new(),
    };
    let mut factory = InstructionInfoFactory::new();
    let mut places = Vec::new();
    for (index, instruction) in instructions.iter().enumerate() {
        let info = factory.info(instruction);
        if let Some(kind) = classifier.classify(index, instruction, info) {
            places.push((instruction.ip(), kind));
        }
        classifier.track_pointers(instruction, info);
    }
    places
}

/// Looks for `push rbp` and `mov rbp, rsp`. A compiler may put a few other instructions between them, but no `push`.
fn has_frame_pointer(instructions: &[Instruction]) -> bool {
    let is_push = |it: &Instruction| it.mnemonic() == Mnemonic::Push;
    let mut pushes = instructions.split_inclusive(is_push);
    let saves_rbp = pushes.next().and_then(<[_]>::last).map(Instruction::op0_register) == Some(Register::RBP);
    saves_rbp
        && pushes.next().unwrap_or_default().iter().take(8).any(|it| {
            it.mnemonic() == Mnemonic::Mov && it.op0_register() == Register::RBP && it.op1_register() == Register::RSP
        })
}

fn is_write(access: OpAccess) -> bool {
    matches!(
        access,
        OpAccess::Write | OpAccess::CondWrite | OpAccess::ReadWrite | OpAccess::ReadCondWrite
    )
}

impl Classifier<'_> {
    fn classify(&mut self, index: usize, instruction: &Instruction, info: &InstructionInfo) -> Option<PlaceKind> {
        match instruction.mnemonic() {
            Mnemonic::Call => {
                return match self.judge_callee(instruction) {
                    Callee::Atomic => Some(PlaceKind::Atomic),
                    Callee::Other => Some(PlaceKind::Access),
                    Callee::Ignored => None,
                };
            }
            // A function that ends by giving a lock jumps to `pthread_mutex_unlock`.
            Mnemonic::Jmp if self.judge_callee(instruction) == Callee::Atomic => return Some(PlaceKind::Atomic),
            _ => {}
        }
        // String instructions have operands of other kinds, and so are left out. With `rep`, a single step ends at the
        // same instruction, and a breakpoint would be hit again for each byte.
        let operand = (0..instruction.op_count()).find(|&it| instruction.op_kind(it) == OpKind::Memory)?;
        if instruction.has_lock_prefix() || instruction.mnemonic() == Mnemonic::Xchg {
            return Some(PlaceKind::Atomic);
        }
        let access = info.op_access(operand);
        let memory = self.locate(instruction);
        // `lea`, `nop` and the prefetches only look like accesses.
        let is_access = !matches!(access, OpAccess::None | OpAccess::NoMemAccess);
        if !is_access || memory == Memory::Private || self.is_go_check(index, instruction) {
            return None;
        }
        let operand = (
            instruction.memory_base(),
            instruction.memory_index(),
            instruction.memory_index_scale(),
            instruction.memory_displacement64(),
        );
        if !is_write(access) {
            self.loads.push((index, operand));
            return Some(PlaceKind::Access);
        }
        // The base register may have been written since. Unoptimised code loads the same pointer again for each use.
        let mut recent = self
            .loads
            .iter()
            .rev()
            .take_while(|(at, _)| index - at <= UPDATE_DISTANCE_MAX);
        if memory == Memory::Global || recent.any(|(_, loaded)| *loaded == operand) {
            Some(PlaceKind::Update)
        } else {
            Some(PlaceKind::Access)
        }
    }

    fn judge_callee(&self, instruction: &Instruction) -> Callee {
        let Context { image, functions, .. } = self.context;
        // For several calls of one function, Rust loads its address from the GOT into a register.
        match self.find_pointer(instruction.op0_register()) {
            Pointer::Slot(slot) => callee::judge_slot(image, functions, slot),
            _ => callee::judge(image, functions, instruction),
        }
    }

    fn find_pointer(&self, register: Register) -> Pointer {
        if register.is_gpr64() {
            self.pointers[register.number()]
        } else {
            Pointer::Unknown
        }
    }

    fn locate(&self, instruction: &Instruction) -> Memory {
        let pointer = match instruction.memory_base() {
            _ if matches!(instruction.memory_segment(), Register::FS | Register::GS) => Pointer::ThreadLocal,
            Register::RSP => return Memory::Private,
            Register::RBP if self.has_frame_pointer => return Memory::Private,
            Register::RIP | Register::None => Pointer::Address(instruction.memory_displacement64()),
            base => self.find_pointer(base),
        };
        match pointer {
            Pointer::ThreadLocal => Memory::Private,
            Pointer::Address(address) if self.context.image.is_constant(address) => Memory::Private,
            Pointer::Address(_) | Pointer::Slot(_) => Memory::Global,
            Pointer::Unknown => Memory::Shared,
        }
    }

    /// Returns whether Go's compiler has added an access: to check the stack guard, the write barrier, or for nil.
    fn is_go_check(&self, index: usize, instruction: &Instruction) -> bool {
        if !self.context.is_go {
            return false;
        }
        let displacement = instruction.memory_displacement64();
        match instruction.mnemonic() {
            // Since Go 1.17, `r14` points to `g`. Before, that pointer was loaded from thread-local storage.
            Mnemonic::Cmp if instruction.memory_base() == Register::R14 => {
                index < GO_PROLOGUE_LEN && displacement == GO_STACK_GUARD
            }
            Mnemonic::Cmp => Some(displacement) == self.context.write_barrier,
            Mnemonic::Test => instruction.op1_register() == Register::AL,
            _ => false,
        }
    }

    fn track_pointers(&mut self, instruction: &Instruction, info: &InstructionInfo) {
        for used in info.used_registers() {
            if used.register().is_gpr() && is_write(used.access()) {
                self.pointers[used.register().full_register().number()] = Pointer::Unknown;
            }
        }
        let is_call = instruction.mnemonic() == Mnemonic::Call;
        if is_call && !self.context.is_go {
            // A function keeps `rbx`, `rbp` and `r12` to `r15`. One of Go keeps no register.
            self.pointers[..Register::RBX.number()].fill(Pointer::Unknown);
            self.pointers[Register::RSI.number()..Register::R12.number()].fill(Pointer::Unknown);
        } else if !matches!(
            instruction.flow_control(),
            FlowControl::Next | FlowControl::ConditionalBranch
        ) {
            self.pointers.fill(Pointer::Unknown);
        }
        if !instruction.op0_register().is_gpr64() || instruction.op1_kind() != OpKind::Memory {
            return;
        }
        let address = instruction.memory_displacement64();
        let is_relative = instruction.memory_base() == Register::RIP;
        // `fs:0` holds the address of thread-local storage, and Go keeps the address of `g` beside it.
        let is_thread = instruction.memory_segment() == Register::FS && (address == 0 || self.context.is_go);
        self.pointers[instruction.op0_register().number()] = match instruction.mnemonic() {
            Mnemonic::Lea if is_relative => Pointer::Address(address),
            Mnemonic::Mov if is_relative && self.context.image.is_in_got(address) => Pointer::Slot(address),
            Mnemonic::Mov if is_thread => Pointer::ThreadLocal,
            _ => Pointer::Unknown,
        };
    }
}
