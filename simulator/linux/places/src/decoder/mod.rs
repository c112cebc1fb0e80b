//! Decodes instructions with `iced-x86`. `boundaries` finds a function's instructions, and `classify` picks the places
//! among them, for which `callee` judges each call. `random` finds `rdrand` and `rdseed`.

mod boundaries;
mod callee;
mod classify;
mod random;

pub(crate) use random::list_random_instructions;

use crate::functions::Functions;
use crate::image::Image;
use crate::instruction::{Flow, Place, Step};
use iced_x86::{
    Decoder, DecoderOptions, FlowControl, InstructionInfoFactory, InstructionInfoOptions, Mnemonic, OpAccess, OpKind,
};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// How much of Go's code is searched for the flag of the write barrier. The runtime comes first, and uses it often.
const BARRIER_SEARCH_LEN: usize = 1 << 19;

/// The places of a file's functions. Each function is decoded when it is first asked for.
pub(crate) struct Places {
    of_functions: Vec<OnceLock<Box<[Place]>>>,
    write_barrier: Option<u64>,
}

impl Places {
    pub(crate) fn new(image: &Image, functions: &Functions) -> Self {
        Self {
            of_functions: vec![OnceLock::new(); functions.list.len()],
            write_barrier: find_write_barrier(image, functions),
        }
    }

    pub(crate) fn list(&self, image: &Image, functions: &Functions, index: usize) -> &[Place] {
        let Some(places) = self.of_functions.get(index) else {
            return &[];
        };
        places.get_or_init(|| self.decode(image, functions, index).unwrap_or_default())
    }

    fn decode(&self, image: &Image, functions: &Functions, index: usize) -> Option<Box<[Place]>> {
        let function = functions.list[index];
        let code = image.code_at_offset(function.offset).get(..function.len as usize)?;
        let entry = image.to_address(function.offset)?;
        let instructions = boundaries::list_instructions(code, entry..entry.checked_add(function.len)?);
        let context = classify::Context {
            image,
            functions,
            is_go: functions.find_in_go(index).is_some(),
            write_barrier: self.write_barrier,
        };
        let places = classify::list_places(&context, &instructions).into_iter();
        let places = places.map(|(address, kind)| Place {
            offset: function.offset + (address - entry),
            kind,
        });
        Some(places.collect())
    }
}

/// Finds the address of `runtime.writeBarrier`, for which a stripped program has no symbol. Go tests this flag before
/// each store of a pointer, and so compares no other variable with zero as often.
fn find_write_barrier(image: &Image, functions: &Functions) -> Option<u64> {
    let (_, first) = functions.go.as_ref()?.list_functions().next()?;
    let code = image.code_at_address(first.start);
    let mut counts = BTreeMap::<u64, usize>::new();
    for (position, window) in code.windows(7).take(BARRIER_SEARCH_LEN).enumerate() {
        // `cmp dword [rip + distance], 0`
        if let [0x83, 0x3d, a, b, c, d, 0] = *window {
            let next = first.start.wrapping_add(position as u64 + 7);
            let distance = i32::from_le_bytes([a, b, c, d]);
            *counts.entry(next.wrapping_add_signed(distance.into())).or_default() += 1;
        }
    }
    counts
        .into_iter()
        .max_by_key(|&(_, count)| count)
        .map(|(address, _)| address)
}

pub(crate) fn decode_step(code: &[u8], address: u64) -> Option<Step> {
    let instruction = Decoder::try_with_ip(64, code, address, DecoderOptions::NONE)
        .ok()?
        .decode();
    if instruction.is_invalid() {
        return None;
    }
    let flow = match instruction.flow_control() {
        FlowControl::UnconditionalBranch => Flow::Jump(instruction.near_branch_target()),
        FlowControl::ConditionalBranch => Flow::Branch(instruction.near_branch_target()),
        FlowControl::IndirectBranch => Flow::IndirectJump,
        FlowControl::Return => Flow::Return,
        // The decoder counts `syscall` among the calls.
        _ if instruction.mnemonic() == Mnemonic::Call => Flow::Call,
        _ => Flow::Next,
    };
    let mut factory = InstructionInfoFactory::new();
    let info = factory.info_options(&instruction, InstructionInfoOptions::NO_REGISTER_USAGE);
    let reads_memory = (0..instruction.op_count()).any(|operand| {
        // The operands of string instructions, such as `cmpsb`, have kinds of their own.
        let kinds = [OpKind::Memory, OpKind::MemorySegRSI, OpKind::MemoryESRDI];
        let is_read = matches!(
            info.op_access(operand),
            OpAccess::Read | OpAccess::CondRead | OpAccess::ReadWrite | OpAccess::ReadCondWrite
        );
        is_read && kinds.contains(&instruction.op_kind(operand))
    });
    Some(Step {
        next: instruction.next_ip(),
        flow,
        reads_memory,
    })
}
