//! Finds the instructions `rdrand` and `rdseed` of a file.

use super::boundaries::list_instructions;
use crate::functions::Functions;
use crate::image::Image;
use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic};
use std::cell::LazyCell;

/// A decoder that starts within an instruction falls into step with the real ones long before this many bytes.
const LEAD_BYTES: usize = 256;

/// Returns the offset of the last byte of each, which names its register.
pub(crate) fn list_random_instructions(image: &Image) -> Vec<u64> {
    let functions = LazyCell::new(|| Functions::read(image));
    let mut found = Vec::new();
    for (start, code) in image.list_code() {
        for opcode in memchr::memmem::find_iter(code, &[0x0f, 0xc7]) {
            let Some(lead @ [.., 0xf0..=0xff]) = code.get(opcode.saturating_sub(LEAD_BYTES)..opcode + 3) else {
                continue;
            };
            // Most of these bytes are parts of other instructions. That is far cheaper to see without the functions.
            let last = Decoder::new(64, lead, DecoderOptions::NONE).into_iter().last();
            let offset = start + opcode as u64 + 2;
            if last.as_ref().is_some_and(is_random) && ends_random_instruction(image, &functions, offset) {
                found.push(offset);
            }
        }
    }
    found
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
