//! Which instructions before a `syscall` can make way for the jump to a [stub](crate::fast_path), and where that lies.

use crate::layout::{MAPPINGS_END, OF_PROGRAM, PAGE_BYTES};
use crate::spinning::INSTRUCTION_BYTES_MAX;
use iced_x86::{Decoder, DecoderOptions};

const JUMP: u8 = 0xe9;
pub(crate) const JUMP_BYTES: usize = 5;
/// `mov eax, NUMBER`.
const MOVE_NUMBER: u8 = 0xb8;
/// How Go ends its `Syscall6` since 1.19. The last two instructions make room for the jump.
const OF_GO: [u8; 12] = [0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf];
pub(crate) const DISPLACED_BYTES_MAX: usize = 6;
/// How much of the code before a `syscall` is looked at.
pub(crate) const CODE_BYTES: usize = 64;

/// A jump reaches twice as far.
const DISTANCE: u64 = 1 << 30;
/// How many pages are tried for a stub.
const TRIES: u64 = 8;
/// The stubs of all libraries begin their tries in this many pages.
const LIBRARY_PAGES: u64 = 251;

/// Returns the instructions at the end of `code` that can run anywhere, and to which no jump leads but to the first.
pub(crate) fn find_displaced(code: &[u8; CODE_BYTES], number: i64) -> Option<&[u8]> {
    let len = match *code {
        _ if code.ends_with(&OF_GO) => DISPLACED_BYTES_MAX,
        [.., MOVE_NUMBER, low, high, 0, 0] if i64::from(u16::from_le_bytes([low, high])) == number => JUMP_BYTES,
        // `mov rax, [rsp + 8]` of older Go, and `mov [rsp + 8], r11` of the cancellation points of musl and glibc 2.41.
        [.., 0x48, 0x8b, 0x44, 0x24, 0x08] | [.., 0x4c, 0x89, 0x5c, 0x24, 0x08] => JUMP_BYTES,
        _ => return None,
    };
    let start = CODE_BYTES - len;
    begins_instruction(code, start).then_some(&code[start..])
}

/// Returns whether an instruction surely begins at `place`, in code that ends with a whole one.
///
/// The same bytes may be the tail of a longer instruction, and code cannot be decoded backwards. But one of the first
/// bytes begins an instruction, so it is enough that all readings from there which fit the end agree.
fn begins_instruction(code: &[u8], place: usize) -> bool {
    let mut has_reading = false;
    for first in 0..INSTRUCTION_BYTES_MAX {
        let mut decoder = Decoder::with_ip(64, &code[first..], first as u64, DecoderOptions::NONE);
        let reading = Vec::from_iter(&mut decoder);
        if reading.iter().any(iced_x86::Instruction::is_invalid) {
            continue;
        } else if reading.iter().all(|instruction| instruction.ip() != place as u64) {
            return false;
        }
        has_reading = true;
    }
    has_reading
}

/// Returns the addresses at which the stub of a call may lie. Linux gives none of them to a program, which may count on
/// getting back a range that it has freed.
pub(crate) fn list_stubs(site: u64) -> impl Iterator<Item = u64> {
    let first = if site < DISTANCE || OF_PROGRAM.contains(&site) {
        // This is below the program. One that is not position-independent lies low.
        Some(site.saturating_sub(DISTANCE).max(site / 2) & !(PAGE_BYTES - 1))
    } else {
        // This is between the libraries and the stack.
        let is_in_reach = (MAPPINGS_END - DISTANCE..MAPPINGS_END).contains(&site);
        is_in_reach.then_some(MAPPINGS_END + (1 + site % LIBRARY_PAGES) * PAGE_BYTES)
    };
    first
        .into_iter()
        .flat_map(|first| (0..TRIES).map(move |index| first + index * PAGE_BYTES))
}

/// Returns whether `code`, which ends at the `syscall` at `site`, is the jump to that call's stub.
pub(crate) fn is_jump_to_stub(code: &[u8], site: u64) -> bool {
    code[0] == JUMP && list_stubs(site).any(|stub| make_jump(site - JUMP_BYTES as u64, stub) == code)
}

pub(crate) fn make_jump(from: u64, to: u64) -> [u8; JUMP_BYTES] {
    let [a, b, c, d] = (to.wrapping_sub(from + JUMP_BYTES as u64) as u32).to_le_bytes();
    [JUMP, a, b, c, d]
}
