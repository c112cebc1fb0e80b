//! Keeps a program from buffering the file of its assertions. A line in a buffer would be lost if the process is killed
//! or never ends, and with it a false assertion.
//!
//! The file seems to be a terminal, so stdio and Python flush each line. A stream of C++ asks no such question, so its
//! buffer is turned off while it opens the file.

use crate::crash::symbols::read_word;
use squall_tracer::Tracee;

/// How many words of the stack may lie between the call `open` and the frame of `std::filebuf::open`.
const STACK_WORDS: u64 = 256;

/// The places of some fields of libstdc++'s `std::filebuf`, in words. Its ABI has been frozen since GCC 3.4.
const VIRTUAL_TABLE: usize = 0;
const LOCALE: usize = 7;
const FILE: usize = 13;
const BUFFER: usize = 19;
const BUFFER_SIZE: usize = 20;
const CODECVT: usize = 25;
/// `BUFSIZ` of glibc and of musl.
const DEFAULT_SIZES: [u64; 2] = [8_192, 1_024];

/// If the thread is opening a file for a `std::filebuf`, does what `pubsetbuf(nullptr, 0)` would have done before.
///
/// The callers of `open` need the object afterwards, so its address is in a register or near the top of the stack.
pub(crate) fn unbuffer_stream(tracee: &Tracee) {
    let memory = tracee.memory();
    let stack = (0..STACK_WORDS).map_while(|index| read_word(tracee, tracee.stack_pointer() + 8 * index));
    for address in tracee.list_registers().into_iter().chain(stack) {
        let mut words = [0_u64; CODECVT + 1];
        if memory.read(address, bytemuck::bytes_of_mut(&mut words)).is_ok() && is_unopened_filebuf(&words) {
            // Memory that cannot be written was no stream after all.
            _ = memory.write(address + 8 * BUFFER_SIZE as u64, &1_u64.to_ne_bytes());
            return;
        }
    }
}

fn is_unopened_filebuf(words: &[u64; CODECVT + 1]) -> bool {
    // Between these lie the six pointers into the buffer, and a mutex that is never used.
    let mut unset = words[VIRTUAL_TABLE + 1..LOCALE].iter().chain(&words[LOCALE + 1..=FILE]);
    let pointers = [words[VIRTUAL_TABLE], words[LOCALE], words[CODECVT]];
    unset.all(|word| *word == 0)
        && pointers
            .iter()
            .all(|pointer| *pointer != 0 && pointer.is_multiple_of(8))
        && words[BUFFER] == 0
        && DEFAULT_SIZES.contains(&words[BUFFER_SIZE])
}
