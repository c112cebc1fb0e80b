//! Answers common calls inside the process: an `epoll` that has nothing to report, a `read` of a connection or a pipe,
//! a `futex` that wakes one thread, and `getpid`.
//!
//! A stop costs a hundred times as much as such an answer. The instruction before a `syscall` is replaced by a jump to
//! a stub. The stub compares the call with the [answers](crate::Answers) that the tracer has offered, and either skips
//! the `syscall`, [relays](crate::relay) the call, or goes back to the `syscall`. So a thread still seems to stop only in
//! the program's own code, where stack traces and signal handlers expect it.
//!
//! The stub clears an answer as it uses it. A loop of such calls therefore keeps stopping.

use crate::call_site::{
    CODE_BYTES, DISPLACED_BYTES_MAX, JUMP_BYTES, find_displaced, is_jump_to_stub, list_stubs, make_jump,
};
use crate::clock_page::{
    BUFFER, BUFFER_BYTES_MAX, CALL, EMPTY_EPOLL, EMPTY_STREAM, FUTEXES, INPUT, INPUT_BYTES, MARK, NEXT, POLLS,
    PROCESS_ID, READINGS, READY_STREAM, RELAYABLE, RELAYABLE_END, RENEWED_READINGS, RESULT, SAVED, WAKES, WORD,
};
use crate::layout::{MAPPINGS_END, PAGE_BYTES};
use crate::memory::Memory;
use crate::relay::HARMLESS_CALL;
use crate::tracee::{Call, SYSCALL_BYTES, Tracee};
use crate::vdso::CLOCK_PAGE;
use std::io;

const NOP: u8 = 0x90;
/// Linux leaves at least 128 MiB between the mappings and the top of the stack.
const STACK_BYTES_MAX: u64 = 120 << 20;

/// The jump behind the `syscall` follows the stub, then the jump to it, and then the address behind it.
const STUB_BYTES: usize = 896;

// Like a `syscall`, it changes only rax, rcx and r11. It uses no stack, since that of a goroutine may have no room.
std::arch::global_asm!(
    ".pushsection .rodata.squall_fast_path, \"a\"",
    ".globl squall_fast_path, squall_fast_path_copy, squall_fast_path_after_copy",
    ".hidden squall_fast_path, squall_fast_path_copy, squall_fast_path_after_copy",
    ".globl squall_fast_path_word, squall_fast_path_buffer, squall_fast_path_without_operands",
    ".hidden squall_fast_path_word, squall_fast_path_buffer, squall_fast_path_without_operands",
    "squall_fast_path:",
    "movabs rcx, {page}",
    // A compiler may rely on the flags after the call.
    "mov r11, rax",
    "lahf",
    "seto al",
    "mov [rcx + {flags}], rax",
    "mov rax, r11",
    "cmp rax, {getpid}",
    "je 6f",
    "cmp rax, {futex}",
    "je 7f",
    // The page has a descriptor plus one, so that 0 names none.
    "mov r11d, edi",
    "inc r11",
    "cmp rax, {read}",
    "je 3f",
    "cmp rax, {epoll_wait}",
    "je 2f",
    "cmp rax, {epoll_pwait}",
    "jne 5f",
    // A mask could let a pending signal through.
    "test r8, r8",
    "jnz 5f",
    // The timeout must be 0, and the buffer must have room.
    "2: test r10d, r10d",
    "jnz 5f",
    "test edx, edx",
    "jle 5f",
    "cmp r11, [rcx + {epoll}]",
    "jne 5f",
    "cmp qword ptr [rcx + {ready_stream}], 0",
    "jne 5f",
    "cmp qword ptr [rcx + {polls}], 0",
    "je 5f",
    "dec qword ptr [rcx + {polls}]",
    "xor eax, eax",
    "jmp 4f",
    // A read of no bytes returns 0.
    "3: test rdx, rdx",
    "jle 5f",
    "cmp r11, [rcx + {ready_stream}]",
    "je 22f",
    "cmp r11, [rcx + {empty_stream}]",
    "jne 5f",
    "mov qword ptr [rcx + {empty_stream}], 0",
    "mov rax, {again}",
    "jmp 4f",
    "22: cmp rdx, [rcx + {input_bytes}]",
    "jb 5f",
    "mov r11, rcx",
    "mov [r11 + {flags} + 8], rsi",
    "mov [r11 + {flags} + 16], rdi",
    "mov rdi, rsi",
    "lea rsi, [r11 + {input}]",
    "mov rcx, [r11 + {input_bytes}]",
    "squall_fast_path_copy:",
    "rep movsb",
    "mov qword ptr [r11 + {ready_stream}], 0",
    "mov rax, [r11 + {input_bytes}]",
    // After a copy that has faulted, rax still has the number of `read`, which is 0.
    "squall_fast_path_after_copy:",
    "mov rcx, r11",
    "mov rsi, [rcx + {flags} + 8]",
    "mov rdi, [rcx + {flags} + 16]",
    "test rax, rax",
    "jz 5f",
    "jmp 4f",
    "6: mov r11, [rcx + {process_id}]",
    "test r11, r11",
    "jz 5f",
    "mov qword ptr [rcx + {process_id}], 0",
    "mov rax, r11",
    "jmp 4f",
    "7: cmp esi, {wake}",
    "jne 5f",
    "cmp edx, 1",
    "jne 5f",
    "cmp qword ptr [rcx + {wakes}], 0",
    "je 5f",
    // Such an address is an error, and must not be taken for that of a woken waiter.
    "test dil, {mark}",
    "jnz 5f",
    "lea r11, [rcx + {futexes} - 8]",
    "8: add r11, 8",
    "cmp qword ptr [r11], 0",
    "je 5f",
    "cmp [r11], rdi",
    "jne 8b",
    "mov rax, [rcx + {wakes}]",
    "or [r11], rax",
    "dec qword ptr [rcx + {wakes}]",
    "mov eax, 1",
    // The call is answered.
    "4: mov r11, [rcx + {renewed_readings}]",
    "cmp r11, [rcx + {readings}]",
    "cmovl r11, [rcx + {readings}]",
    "mov [rcx + {readings}], r11",
    "lea r11, [rip + 20f]",
    "jmp 9f",
    // It is not. One that may not stop the thread is left to the program's own `syscall`.
    "5: cmp rax, [rcx + {relayable_end}]",
    "jae 29f",
    "bt [rcx + {relayable}], rax",
    "jnc 29f",
    "mov r11, rcx",
    "mov [r11 + {call}], rax",
    "mov [r11 + {call} + 8], rdi",
    "mov [r11 + {call} + 16], rsi",
    "mov [r11 + {call} + 24], rdx",
    "mov [r11 + {call} + 32], r10",
    "mov [r11 + {call} + 40], r8",
    "mov [r11 + {call} + 48], r9",
    "mov [r11 + {call} + 56], rsp",
    // The buffer that the call reads is to have its address in rsi, and its length in rcx.
    "xor ecx, ecx",
    "mov [r11 + {word} - 8], rcx",
    "cmp rax, {write}",
    "je 26f",
    "cmp rax, {pwrite}",
    "je 26f",
    "cmp rax, {sendto}",
    "je 26f",
    "cmp rax, {nanosleep}",
    "je 25f",
    "cmp rax, {futex}",
    "jne 27f",
    "and esi, {futex_command}",
    "cmp esi, {wait}",
    "je 24f",
    "cmp esi, {wait_bitset}",
    "jne 27f",
    "24:",
    "squall_fast_path_word:",
    "mov esi, [rdi]",
    "mov [r11 + {word} - 16], rdi",
    "mov qword ptr [r11 + {word} - 8], 4",
    "mov [r11 + {word}], rsi",
    "mov rdi, r10",
    "test rdi, rdi",
    "jz 27f",
    "25: mov rsi, rdi",
    "mov ecx, {timespec_bytes}",
    "jmp 27f",
    "26: cmp rdx, {buffer_bytes_max}",
    "cmovbe rcx, rdx",
    "27: mov [r11 + {buffer} - 16], rsi",
    "mov [r11 + {buffer} - 8], rcx",
    "lea rdi, [r11 + {buffer}]",
    "squall_fast_path_buffer:",
    "rep movsb",
    "jmp 28f",
    "squall_fast_path_without_operands:",
    "mov qword ptr [r11 + {buffer} - 8], 0",
    "28: mov rdi, [r11 + {call} + 8]",
    "mov rsi, [r11 + {call} + 16]",
    "mov rax, [rip + 23f]",
    "mov [r11 + {next}], rax",
    // Adding 127 overflows exactly if the flag for that was set.
    "mov rax, [r11 + {flags}]",
    "add al, 127",
    "sahf",
    "mov eax, {harmless_call}",
    "syscall",
    "movabs rcx, {page}",
    "mov rax, [rcx + {result}]",
    "mov rcx, [rip + 23f]",
    "jmp 20f",
    "29: lea r11, [rip + 21f]",
    "9: mov rcx, [rcx + {flags}]",
    "xchg rax, rcx",
    "add al, 127",
    "sahf",
    "mov rax, rcx",
    "jmp r11",
    ".org squall_fast_path + {bytes}",
    "20:",
    ".org squall_fast_path + {bytes} + {jump_bytes}",
    "21:",
    ".org squall_fast_path + {bytes} + 2 * {jump_bytes}",
    "23:",
    ".popsection",
    page = const CLOCK_PAGE,
    read = const libc::SYS_read,
    epoll_wait = const libc::SYS_epoll_wait,
    epoll_pwait = const libc::SYS_epoll_pwait,
    getpid = const libc::SYS_getpid,
    futex = const libc::SYS_futex,
    wake = const libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
    process_id = const 8 * PROCESS_ID,
    flags = const 8 * SAVED,
    ready_stream = const 8 * READY_STREAM,
    input_bytes = const 8 * INPUT_BYTES,
    input = const 8 * INPUT,
    polls = const 8 * POLLS,
    readings = const 8 * READINGS,
    renewed_readings = const 8 * RENEWED_READINGS,
    mark = const MARK,
    wakes = const 8 * WAKES,
    futexes = const 8 * FUTEXES,
    epoll = const 8 * EMPTY_EPOLL,
    empty_stream = const 8 * EMPTY_STREAM,
    relayable_end = const 8 * RELAYABLE_END,
    relayable = const 8 * RELAYABLE,
    call = const 8 * CALL,
    next = const 8 * NEXT,
    result = const 8 * RESULT,
    word = const 8 * WORD,
    buffer = const 8 * BUFFER,
    buffer_bytes_max = const BUFFER_BYTES_MAX,
    timespec_bytes = const size_of::<libc::timespec>(),
    write = const libc::SYS_write,
    pwrite = const libc::SYS_pwrite64,
    sendto = const libc::SYS_sendto,
    nanosleep = const libc::SYS_nanosleep,
    futex_command = const libc::FUTEX_CMD_MASK,
    wait = const libc::FUTEX_WAIT,
    wait_bitset = const libc::FUTEX_WAIT_BITSET,
    harmless_call = const HARMLESS_CALL,
    again = const -libc::EAGAIN,
    bytes = const STUB_BYTES,
    jump_bytes = const JUMP_BYTES,
);

unsafe extern "C" {
    safe static squall_fast_path: [u8; STUB_BYTES];
    safe static squall_fast_path_copy: u8;
    safe static squall_fast_path_after_copy: u8;
    safe static squall_fast_path_word: u8;
    safe static squall_fast_path_buffer: u8;
    safe static squall_fast_path_without_operands: u8;
}

/// The change by which one place of a process has got its fast path.
#[derive(Clone, Copy, Debug)]
pub struct Patch {
    /// The address of the page with its stub.
    pub stub: u64,
    address: u64,
    original: [u8; 8],
    patched: [u8; 8],
}

impl Patch {
    /// Restores the program's own code, unless that has been unmapped or replaced. The stub stays, and is not used.
    pub fn undo(&self, memory: Memory<'_>) {
        let mut word = [0; 8];
        if memory.read(self.address, &mut word).is_ok() && word == self.patched {
            // This fails only if the process is gone.
            _ = memory.poke(self.address, self.original);
        }
    }
}

impl Tracee {
    /// Gives the place of the call at which the thread has stopped a fast path, if its code is of a known form. Returns
    /// whether it has one now, and adds a new one to `patches`. The thread stays at its call.
    ///
    /// No thread of the process may stand within the two instructions before that `syscall`.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn add_fast_path(&mut self, number: i64, patches: &mut Vec<Patch>) -> io::Result<bool> {
        let site = self.syscall_at;
        let mut before = [0; CODE_BYTES];
        if self.memory().read(site - before.len() as u64, &mut before).is_err() {
            return Ok(false);
        }
        // Another thread, or the parent of a fork, has been here.
        if is_jump_to_stub(&before[before.len() - JUMP_BYTES..], site) {
            return Ok(true);
        }
        let Some(displaced) = find_displaced(&before, number) else {
            return Ok(false);
        };
        // The call may be one that waits, and a process can be copied only while one of its calls is open.
        let state = self.save_state();
        let stub = self.add_stub(site, displaced)?;
        self.restore_state(state)?;
        let Some(stub) = stub else {
            return Ok(false);
        };
        let original = *before.last_chunk::<8>().expect("it has more than a word");
        let mut patched = original;
        patched[8 - displaced.len()..].fill(NOP);
        patched[8 - JUMP_BYTES..].copy_from_slice(&make_jump(site - JUMP_BYTES as u64, stub));
        let address = site - 8;
        patches.push(Patch {
            stub,
            address,
            original,
            patched,
        });
        // Code in a shared mapping cannot be changed.
        Ok(self.memory().poke(address, patched).is_ok())
    }

    /// If the thread has faulted as a stub has copied from or to its memory, has the stub go on without that copy. The
    /// call then fails with `EFAULT`, as it would without a stub. Returns whether that is so.
    pub(crate) fn abandon_copy(&mut self) -> bool {
        let find_offset = |label: &u8| (std::ptr::from_ref(label).addr() - squall_fast_path.as_ptr().addr()) as u64;
        for (copy, after) in [
            (&squall_fast_path_copy, &squall_fast_path_after_copy),
            (&squall_fast_path_word, &squall_fast_path_without_operands),
            (&squall_fast_path_buffer, &squall_fast_path_without_operands),
        ] {
            let stub = self.registers.rip.wrapping_sub(find_offset(copy));
            let mut code = [0; STUB_BYTES];
            // A stub begins its page, behind the displaced instructions. That rules most faults out at no cost.
            if stub % PAGE_BYTES <= DISPLACED_BYTES_MAX as u64
                && self.memory().read(stub, &mut code).is_ok()
                && code == squall_fast_path
            {
                self.registers.rip = stub + find_offset(after);
                self.has_changed_registers = true;
                return true;
            }
        }
        false
    }

    /// Returns whether an address lies in the operand of the jump to a stub. The program's file may have an instruction
    /// there, but a breakpoint would change where the jump leads.
    pub(crate) fn is_within_jump(&self, address: u64) -> bool {
        let mut code = [0; 2 * (JUMP_BYTES - 1)];
        let start = address.wrapping_sub(JUMP_BYTES as u64 - 1);
        self.memory().read(start, &mut code).is_ok()
            && (code.windows(JUMP_BYTES).zip(address + 1..)).any(|(bytes, site)| is_jump_to_stub(bytes, site))
    }

    /// Returns the address of the new stub, unless Linux refuses it.
    fn add_stub(&mut self, site: u64, displaced: &[u8]) -> io::Result<Option<u64>> {
        let Some(stub) = self.map_stub(site)? else {
            return Ok(None);
        };
        let mut code = [displaced, &squall_fast_path].concat();
        code.extend(make_jump(stub + code.len() as u64, site + SYSCALL_BYTES));
        code.extend(make_jump(stub + code.len() as u64, site));
        code.extend((site + SYSCALL_BYTES).to_ne_bytes());
        self.memory().write(stub, &code)?;
        let access = (libc::PROT_READ | libc::PROT_EXEC) as u64;
        let result = self.inject(Call::new(libc::SYS_mprotect, &[stub, PAGE_BYTES, access]))?;
        Ok((result == 0).then_some(stub))
    }

    /// Returns whether the stack may grow down to the stubs of libraries.
    fn has_large_stack(&self) -> bool {
        let mut limit = libc::rlimit {
            rlim_cur: u64::MAX,
            rlim_max: 0,
        };
        // SAFETY: It writes one limit.
        unsafe { libc::prlimit(self.id, libc::RLIMIT_STACK, std::ptr::null(), &raw mut limit) };
        limit.rlim_cur > STACK_BYTES_MAX
    }

    fn map_stub(&mut self, site: u64) -> io::Result<Option<u64>> {
        let access = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
        for stub in list_stubs(site) {
            if stub > MAPPINGS_END && self.has_large_stack() {
                break;
            }
            if self.inject(Call::new(libc::SYS_mmap, &[stub, PAGE_BYTES, access, flags, u64::MAX]))? == stub as i64 {
                return Ok(Some(stub));
            }
        }
        Ok(None)
    }
}
