//! Makes the clocks of a traced process show the tracer's time.
//!
//! A process reads the clock through the vDSO, a small library that Linux maps into it, and makes no system call. So
//! each function of that library is overwritten with a jump to a few instructions of ours. Those for the usual
//! clocks read a page that the tracer fills in. The others make the system call.

use crate::SHARED_FILE;
use crate::clock_page::{NUDGE_NANOSECONDS, NUDGES, READINGS_PER_NUDGE};
use crate::tracee::{Call, Tracee};
use std::ffi::CStr;
use std::io;

/// Where each process has the page. That is far below what Linux maps by itself, and the sanitizers leave it free.
pub(crate) const CLOCK_PAGE: u64 = 0x7e80_0000_0000;
/// Where each process has room for the arguments of the calls that the tracer [injects](Tracee::inject).
pub const SCRATCH: u64 = CLOCK_PAGE + 4_096;
/// That room holds any path.
pub const SCRATCH_BYTES: usize = 4_096;
/// Those two are the start of the [`SHARED_FILE`].
pub const MAPPED_BYTES: u64 = SCRATCH - CLOCK_PAGE + SCRATCH_BYTES as u64;

pub(crate) const MAP_CLOCK_PAGE: Call = Call {
    number: libc::SYS_mmap,
    arguments: [
        CLOCK_PAGE,
        MAPPED_BYTES,
        (libc::PROT_READ | libc::PROT_WRITE) as u64,
        (libc::MAP_SHARED | libc::MAP_FIXED) as u64,
        SHARED_FILE as u64,
        0,
    ],
};

const STUBS_BYTES: usize = 256;

// The stubs lie at fixed offsets, which `FUNCTIONS` repeats. They are only data here.
std::arch::global_asm!(
    ".pushsection .rodata.squall_vdso_stubs, \"a\"",
    ".globl squall_vdso_stubs",
    ".hidden squall_vdso_stubs",
    ".balign 16",
    "squall_vdso_stubs:",
    // `clock_gettime`, with the clock in edi and the place for the time in rsi. Each set of clocks is a mask of bits.
    "cmp edi, 31",
    "ja 3f",
    "movabs rax, {page}",
    "sub qword ptr [rax + 32], 1",
    "js 7f",
    "8: mov ecx, {monotonic}",
    "bt ecx, edi",
    "jc 2f",
    "mov ecx, {wall}",
    "bt ecx, edi",
    "jnc 3f",
    "add rax, 16",
    "2: movups xmm0, [rax]",
    "movups [rsi], xmm0",
    "xor eax, eax",
    "ret",
    "3: mov eax, {clock_gettime}",
    "syscall",
    "ret",
    // The readings are used up, but a nudge may be on offer.
    "7: mov ecx, {monotonic} | {wall}",
    "bt ecx, edi",
    "jnc 3b",
    "cmp qword ptr [rax + {nudges}], 0",
    "jle 3b",
    "dec qword ptr [rax + {nudges}]",
    "mov qword ptr [rax + 32], {readings_per_nudge}",
    "add qword ptr [rax + 8], {nudge_nanoseconds}",
    "add qword ptr [rax + 24], {nudge_nanoseconds}",
    "jmp 8b",
    ".org squall_vdso_stubs + 120",
    // `gettimeofday`, with the place for the time in rdi. The kernel answers those that want a time zone in rsi.
    "test rdi, rdi",
    "jz 4f",
    "test rsi, rsi",
    "jnz 4f",
    "movabs rax, {page}",
    "sub qword ptr [rax + 32], 1",
    "js 4f",
    "mov rcx, [rax + 16]",
    "mov [rdi], rcx",
    "mov eax, [rax + 24]",
    "xor edx, edx",
    "mov ecx, 1000",
    "div ecx",
    "mov [rdi + 8], rax",
    "xor eax, eax",
    "ret",
    "4: mov eax, {gettimeofday}",
    "syscall",
    "ret",
    ".org squall_vdso_stubs + 184",
    // `time`, which may have a place in rdi too.
    "movabs rax, {page}",
    "sub qword ptr [rax + 32], 1",
    "js 6f",
    "mov rax, [rax + 16]",
    "test rdi, rdi",
    "jz 5f",
    "mov [rdi], rax",
    "5: ret",
    "6: mov eax, {time}",
    "syscall",
    "ret",
    ".org squall_vdso_stubs + 224",
    "mov eax, {getcpu}",
    "syscall",
    "ret",
    ".org squall_vdso_stubs + 232",
    "mov eax, {clock_getres}",
    "syscall",
    "ret",
    ".org squall_vdso_stubs + 240",
    // `getrandom` fails, so that the C library makes the system call.
    "mov rax, {unsupported}",
    "ret",
    ".org squall_vdso_stubs + {bytes}",
    ".popsection",
    page = const CLOCK_PAGE,
    nudges = const 8 * NUDGES,
    readings_per_nudge = const READINGS_PER_NUDGE,
    nudge_nanoseconds = const NUDGE_NANOSECONDS,
    monotonic = const 1 << libc::CLOCK_MONOTONIC
        | 1 << libc::CLOCK_MONOTONIC_RAW
        | 1 << libc::CLOCK_MONOTONIC_COARSE
        | 1 << libc::CLOCK_BOOTTIME,
    wall = const 1 << libc::CLOCK_REALTIME | 1 << libc::CLOCK_REALTIME_COARSE,
    clock_getres = const libc::SYS_clock_getres,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time = const libc::SYS_time,
    getcpu = const libc::SYS_getcpu,
    unsupported = const -libc::ENOSYS,
    bytes = const STUBS_BYTES,
);

unsafe extern "C" {
    safe static squall_vdso_stubs: [u8; STUBS_BYTES];
}

/// The functions of the vDSO, each with the offset of its stub. Old kernels lack the last.
const FUNCTIONS: [(&CStr, u64); 6] = [
    (c"__vdso_clock_gettime", 0),
    (c"__vdso_gettimeofday", 120),
    (c"__vdso_time", 184),
    (c"__vdso_getcpu", 224),
    (c"__vdso_clock_getres", 232),
    (c"__vdso_getrandom", 240),
];

/// Overwrites the vDSO of a stopped process.
pub(crate) fn redirect(tracee: &Tracee) -> io::Result<()> {
    let vector = std::fs::read(format!("/proc/{}/auxv", tracee.id))?;
    // Without a vDSO, every reading is a system call anyway.
    let Some(base) = look_up(&vector, libc::AT_SYSINFO_EHDR) else {
        return Ok(());
    };
    let base = tracee.find_moved(base);
    let memory = tracee.memory();
    let entries = find_entries();
    let stubs = base + find_room(&entries).ok_or_else(|| io::Error::other("this kernel's vDSO has an unknown form"))?;
    for (index, word) in (0..).zip(squall_vdso_stubs.as_chunks().0) {
        memory.poke(stubs + 8 * index, *word)?;
    }
    for (offset, stub) in entries {
        const JUMP: u8 = 0xe9;
        const JUMP_BYTES: u64 = 5;
        let entry = base + offset;
        // A function may be as short as the jump, so the bytes after that stay.
        let mut word = [0; 8];
        memory.read(entry, &mut word)?;
        word[0] = JUMP;
        word[1..5].copy_from_slice(&((stubs + stub).wrapping_sub(entry + JUMP_BYTES) as u32).to_ne_bytes());
        memory.poke(entry, word)?;
    }
    Ok(())
}

fn look_up(vector: &[u8], key: u64) -> Option<u64> {
    let pairs = vector.as_chunks::<8>().0.as_chunks::<2>().0;
    let [_, value] = pairs.iter().find(|[known, _]| u64::from_ne_bytes(*known) == key)?;
    Some(u64::from_ne_bytes(*value))
}

/// Returns the offset of each function in the vDSO, with that of its stub. All processes have the same vDSO as ours.
fn find_entries() -> Vec<(u64, u64)> {
    // SAFETY: These take C strings, and load nothing.
    unsafe {
        let base = libc::getauxval(libc::AT_SYSINFO_EHDR);
        let library = libc::dlopen(c"linux-vdso.so.1".as_ptr(), libc::RTLD_LAZY | libc::RTLD_NOLOAD);
        let mut entries = Vec::new();
        for (name, stub) in FUNCTIONS.into_iter().filter(|_| !library.is_null()) {
            let address = libc::dlsym(library, name.as_ptr());
            if !address.is_null() {
                entries.push((address.addr() as u64 - base, stub));
            }
        }
        entries
    }
}

/// Returns an offset in the vDSO at which the stubs disturb nothing: behind its code, on the last page of that.
fn find_room(entries: &[(u64, u64)]) -> Option<u64> {
    entries.first()?;
    // SAFETY: The vDSO has functions, so it is mapped, and begins with the headers of an ELF file.
    let (start, end) = unsafe {
        let base = std::ptr::with_exposed_provenance::<u8>(libc::getauxval(libc::AT_SYSINFO_EHDR) as usize);
        let header = base.cast::<libc::Elf64_Ehdr>().read();
        let first = base.add(header.e_phoff as usize).cast::<libc::Elf64_Phdr>();
        let segments = std::slice::from_raw_parts(first, header.e_phnum.into());
        let loaded = segments
            .iter()
            .find(|segment| segment.p_type == libc::PT_LOAD)?
            .p_filesz;
        // The headers of its sections follow. They are mapped too, and no running program reads them.
        let whole = header.e_shoff + u64::from(header.e_shnum) * u64::from(header.e_shentsize);
        (loaded.next_multiple_of(16), whole.max(loaded).next_multiple_of(4096))
    };
    (start + STUBS_BYTES as u64 <= end).then_some(start)
}
