//! Answers common calls inside the process: an `epoll` that has nothing to report, a `read` of a connection or a pipe,
//! a `futex` that wakes one thread, `getpid`, and a `nanosleep` that is over already.
//!
//! A stop costs a hundred times as much as such an answer. The instruction before a `syscall` is replaced by a jump to
//! a stub. The stub compares the call with the [answers](crate::Answers) that the tracer has offered, and either skips
//! the `syscall`, [relays](crate::relay) the call, or goes back to the `syscall`. So a thread still seems to stop only
//! in the program's own code, where stack traces and signal handlers expect it.
//!
//! The stub clears an answer as it uses it. A loop of such calls therefore keeps stopping.

use crate::call_site::{
    CODE_BYTES, DISPLACED_BYTES_MAX, JUMP_BYTES, find_displaced, is_jump_to_stub, list_stubs, make_jump,
};
use crate::clock_page::{
    BUFFER, BUFFER_BYTES_MAX, CALL, EMPTY_EPOLL, EMPTY_STREAM, FUTEXES, INPUT, INPUT_BYTES, MARK, NANOSECONDS, NEXT,
    POLLS, PROCESS_ID, READINGS, READY_STREAM, RELAYABLE, RELAYABLE_END, RENEWED_READINGS, RESULT, SAVED,
    SLEEP_NANOSECONDS, SLEEPS, WAKES, WORD,
};
use crate::layout::{MAPPINGS_END, PAGE_BYTES};
use crate::memory::Memory;
use crate::relay::{HARMLESS_CALL, PATH_BYTES};
use crate::tracee::{Call, SYSCALL_BYTES, Tracee};
use crate::vdso::CLOCK_PAGE;
use std::io;

const NOP: u8 = 0x90;
/// Linux leaves at least 128 MiB between the mappings and the top of the stack.
const STACK_BYTES_MAX: u64 = 120 << 20;

/// The jump behind the `syscall` follows the stub, then the jump to it, and then the address behind it.
const STUB_BYTES: usize = 1_024;

std::arch::global_asm!(
    include_str!("stub.s"),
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
    sleeps = const 8 * SLEEPS,
    sleep_nanoseconds = const 8 * SLEEP_NANOSECONDS,
    monotonic_nanoseconds = const 8 * NANOSECONDS[0],
    wall_nanoseconds = const 8 * NANOSECONDS[1],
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
    connect = const libc::SYS_connect,
    epoll_ctl = const libc::SYS_epoll_ctl,
    setsockopt = const libc::SYS_setsockopt,
    poll = const libc::SYS_poll,
    openat = const libc::SYS_openat,
    newfstatat = const libc::SYS_newfstatat,
    page_bytes = const PAGE_BYTES,
    path_bytes = const PATH_BYTES,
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
    safe static squall_fast_path_seconds: u8;
    safe static squall_fast_path_nanoseconds: u8;
    safe static squall_fast_path_unanswered: u8;
    safe static squall_fast_path_word: u8;
    safe static squall_fast_path_buffer: u8;
    safe static squall_fast_path_without_operands: u8;
    safe static squall_fast_path_output: u8;
    safe static squall_fast_path_after_output: u8;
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
    /// Returns whether the thread has stopped at a call whose place has one of these `patches`.
    pub fn is_at_fast_path(&self, patches: &[Patch]) -> bool {
        patches.iter().any(|patch| patch.address + 8 == self.syscall_at)
    }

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
            (&squall_fast_path_seconds, &squall_fast_path_unanswered),
            (&squall_fast_path_nanoseconds, &squall_fast_path_unanswered),
            (&squall_fast_path_word, &squall_fast_path_without_operands),
            (&squall_fast_path_buffer, &squall_fast_path_without_operands),
            (&squall_fast_path_output, &squall_fast_path_after_output),
        ] {
            let stub = self.registers.rip.wrapping_sub(find_offset(copy));
            let mut code = [0; STUB_BYTES];
            // A stub begins its page, behind the displaced instructions. That rules most faults out at no cost.
            if stub % PAGE_BYTES <= DISPLACED_BYTES_MAX as u64
                && self.memory().read(stub, &mut code).is_ok()
                && code == squall_fast_path
            {
                if std::ptr::eq(copy, &squall_fast_path_output) {
                    self.page.set_result(-i64::from(libc::EFAULT) as u64, 0, &[]);
                }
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
