//! Finds the instructions `rdrand` and `rdseed` of a file.

use super::boundaries::list_instructions;
use crate::functions::Functions;
use crate::image::Image;
use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic};
use std::cell::LazyCell;

/// A decoder that starts within an instruction falls into step with the real ones long before this many bytes.
const LEAD_BYTES: u64 = 256;
/// Most files have none, so their code is searched in pieces, and not kept.
const PIECE_BYTES: u64 = 1 << 16;

/// Returns the offset of the last byte of each, which names its register.
pub(crate) fn list_random_instructions(image: &Image) -> Vec<u64> {
    let functions = LazyCell::new(|| Functions::read(image));
    let mut found = Vec::new();
    for segment in image.list_code() {
        for start in segment.clone().step_by(PIECE_BYTES as usize) {
            // An instruction that begins in this piece may end in the next.
            let piece = image.read(start, (segment.end - start).min(PIECE_BYTES + 2));
            for opcode in memchr::memmem::find_iter(&piece, &[0x0f, 0xc7]) {
                let offset = start + opcode as u64 + 2;
                if piece.get(opcode + 2).is_some_and(|last| *last >= 0xf0)
                    && seems_random_instruction(image, offset)
                    && ends_random_instruction(image, &functions, offset)
                {
                    found.push(offset);
                }
            }
        }
    }
    found
}

/// Such bytes are mostly parts of other instructions, which is far cheaper to see without the table of functions.
fn seems_random_instruction(image: &Image, offset: u64) -> bool {
    let start = offset.saturating_sub(LEAD_BYTES);
    let lead = image.read(start, offset + 1 - start);
    let last = Decoder::new(64, &lead, DecoderOptions::NONE).into_iter().last();
    last.as_ref().is_some_and(is_random)
}

/// Only a function's own boundaries tell code from a table of constants.
fn ends_random_instruction(image: &Image, functions: &Functions, offset: u64) -> bool {
    let Some(function) = functions.find(offset).map(|index| functions.list[index]) else {
        return false;
    };
    let code = &image.code_at_offset(function.offset)[..function.len as usize];
    let instructions = list_instructions(code, function.offset..function.offset + function.len);
    instructions
        .iter()
        .any(|it| is_random(it) && it.next_ip() == offset + 1)
}

fn is_random(instruction: &Instruction) -> bool {
    matches!(instruction.mnemonic(), Mnemonic::Rdrand | Mnemonic::Rdseed)
}
