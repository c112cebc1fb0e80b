//! Finds where a function's instructions begin. A mistake here puts a breakpoint into data or into an instruction.
//!
//! *Recursive descent* follows the control flow from the entry, and so finds only code. But it misses the cases of a
//! `switch` and the handlers of exceptions. A *linear sweep* decodes one instruction after another, and finds those
//! too. But handwritten assembly may keep tables within a function, and most bytes decode as some instruction. So the
//! sweep is used only if nothing about it suggests data.

use iced_x86::{Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic, OpKind, Register};
use std::collections::BTreeMap;
use std::ops::Range;

const LOCK_PREFIX: u8 = 0xf0;

struct Body<'a> {
    code: &'a [u8],
    addresses: Range<u64>,
    decoder: Decoder<'a>,
}

/// Returns the instructions of a function whose `code` lies at `addresses`, sorted and without overlaps.
pub(super) fn list_instructions(code: &[u8], addresses: Range<u64>) -> Vec<Instruction> {
    let mut body = Body {
        code,
        addresses,
        decoder: Decoder::new(64, code, DecoderOptions::NONE),
    };
    let swept = body.sweep().filter(|instructions| body.is_all_code(instructions));
    swept.or_else(|| body.descend()).unwrap_or_default()
}

impl Body<'_> {
    fn code_at(&self, address: u64) -> &[u8] {
        &self.code[(address - self.addresses.start) as usize..]
    }

    /// Returns `None` for an instruction that is invalid, or that goes past the function's end.
    fn decode(&mut self, address: u64) -> Option<Instruction> {
        self.decoder
            .set_position((address - self.addresses.start) as usize)
            .ok()?;
        self.decoder.set_ip(address);
        Some(self.decoder.decode()).filter(|instruction| !instruction.is_invalid())
    }

    /// Returns the target of a direct jump or call, if it is within the function.
    fn find_target(&self, instruction: &Instruction) -> Option<u64> {
        let target = instruction.near_branch_target();
        (instruction.op0_kind() == OpKind::NearBranch64 && self.addresses.contains(&target)).then_some(target)
    }

    fn sweep(&mut self) -> Option<Vec<Instruction>> {
        let mut instructions = Vec::new();
        let mut address = self.addresses.start;
        while address < self.addresses.end {
            let instruction = self.decode(address)?;
            address = instruction.next_ip();
            instructions.push(instruction);
        }
        Some(instructions)
    }

    fn is_all_code(&self, swept: &[Instruction]) -> bool {
        // Without a computed jump or an exception, only data and padding are beyond the reach of recursive descent.
        let may_hide_code = swept.iter().any(|instruction| {
            instruction.flow_control() == FlowControl::IndirectBranch || instruction.mnemonic() == Mnemonic::Call
        });
        let is_start = |address: u64| swept.binary_search_by_key(&address, Instruction::ip).is_ok();
        // A program with one thread may jump over a `lock` prefix, as glibc does.
        let is_boundary = |address: u64| is_start(address) || self.follows_lock(address) && is_start(address - 1);
        may_hide_code
            && swept.last().is_some_and(can_end_function)
            && swept.iter().all(|instruction| {
                self.find_target(instruction).is_none_or(is_boundary)
                    && !self.looks_like_data(instruction)
                    && self.find_data(instruction).is_none()
            })
    }

    fn follows_lock(&self, address: u64) -> bool {
        address > self.addresses.start && self.code_at(address - 1)[0] == LOCK_PREFIX
    }

    /// Returns whether no compiler writes this instruction into a program. Two zeros decode as `add [rax], al`.
    fn looks_like_data(&self, instruction: &Instruction) -> bool {
        let is_privileged = instruction.is_privileged() && instruction.mnemonic() != Mnemonic::Hlt;
        is_privileged || self.code_at(instruction.ip()).starts_with(&[0, 0])
    }

    /// Returns the address within the function that an instruction reads or takes, and which may therefore be data.
    fn find_data(&self, instruction: &Instruction) -> Option<u64> {
        let is_fixed = matches!(instruction.memory_base(), Register::RIP | Register::None);
        let has_memory = instruction.op_kinds().any(|kind| kind == OpKind::Memory);
        // In `lea rax, [rcx * 4 + 0x1200]`, the number is no address.
        let is_lea = instruction.mnemonic() == Mnemonic::Lea;
        let is_arithmetic = is_lea && instruction.memory_base() == Register::None;
        let address = instruction.memory_displacement64();
        // A function may pass itself as a callback.
        let is_within = self.addresses.contains(&address) && !(is_lea && address == self.addresses.start);
        (has_memory && is_fixed && !is_arithmetic && is_within).then_some(address)
    }

    /// Returns `None` if even the control flow leads into something that is not plainly code.
    fn descend(&mut self) -> Option<Vec<Instruction>> {
        let mut reached = BTreeMap::new();
        let mut data = Vec::new();
        let mut pending = vec![self.addresses.start];
        while let Some(address) = pending.pop() {
            if address == self.addresses.end || reached.contains_key(&address) {
                continue;
            }
            let instruction = self.decode(address).filter(|it| !self.looks_like_data(it))?;
            reached.insert(address, instruction);
            data.extend(self.find_data(&instruction));
            let target = self.find_target(&instruction);
            pending.extend(target);
            // A call may never return, and then data may follow it. A call within the function may be there only to
            // push the address of that data.
            let is_call = instruction.mnemonic() == Mnemonic::Call;
            let is_before_data = data.contains(&instruction.next_ip());
            let is_inner = target.is_some_and(|target| target != self.addresses.start);
            if can_fall_through(&instruction) && !(is_call && (is_before_data || is_inner)) {
                pending.push(instruction.next_ip());
            }
        }
        let mut instructions: Vec<Instruction> = Vec::new();
        for instruction in reached.into_values() {
            match instructions.last() {
                Some(last) if last.next_ip() > instruction.ip() => {
                    // The instruction after a `lock` prefix is left out: `lock int3` would be invalid.
                    if instruction.ip() != last.ip() + 1 || !self.follows_lock(instruction.ip()) {
                        return None;
                    }
                }
                _ => instructions.push(instruction),
            }
        }
        Some(instructions)
    }
}

fn can_fall_through(instruction: &Instruction) -> bool {
    let leaves = matches!(
        instruction.flow_control(),
        FlowControl::UnconditionalBranch | FlowControl::IndirectBranch | FlowControl::Return | FlowControl::Exception
    );
    !leaves && !matches!(instruction.mnemonic(), Mnemonic::Int3 | Mnemonic::Hlt)
}

/// A function ends by leaving, with a call that never returns, or with padding.
fn can_end_function(instruction: &Instruction) -> bool {
    !can_fall_through(instruction) || matches!(instruction.mnemonic(), Mnemonic::Call | Mnemonic::Nop)
}
