//! Cuts a new template off from the real machine, and hands it to its tracer. All copies inherit what is set here.

use crate::filter::{self, Filter};
use crate::needs::Need;
use crate::{SHARED_FILE, check, processor, vdso};
use libc::{c_int, pid_t, rlimit};
use std::io;

/// Confines the calling process, which must be a fresh fork of `parent`.
pub(crate) fn confine(parent: pid_t, shared_file: c_int, filter: &Filter) -> io::Result<()> {
    die_with(parent).map_err(|error| Need::Prctl.blame(error))?;
    set_up(shared_file).map_err(|error| Need::Setup.blame(error))?;
    check_timer().map_err(|error| Need::Timer.blame(error))?;
    // The next two steps need a tracer: without one, a trapped instruction is fatal and a filtered call fails.
    stop_for_tracer().map_err(|error| Need::Ptrace.blame(error))?;
    trap_instructions().map_err(|error| Need::Prctl.blame(error))?;
    filter::install(filter).map_err(|error| Need::Seccomp.blame(error))
}

fn set_up(shared_file: c_int) -> io::Result<()> {
    set_up_signals()?;
    fix_addresses();
    share_file(shared_file)?;
    blank_descriptors()?;
    map_clock_page()?;
    // A core dump would be a real file. This size is too small for one, and also keeps it from a helper program.
    set_limit(libc::RLIMIT_CORE, 1)?;
    // The addresses in a new program depend on the limit of its stack.
    set_limit(libc::RLIMIT_STACK, 8 << 20)?;
    // A node has the memory that the simulation gives it, as far as the hard limits allow.
    set_limit(libc::RLIMIT_AS, libc::RLIM_INFINITY)?;
    set_limit(libc::RLIMIT_DATA, libc::RLIM_INFINITY)
}

/// Each copy needs a timer, without which a thread that spins would never stop. This only turns the timer off.
fn check_timer() -> io::Result<()> {
    let off = [0_u64; 4];
    // SAFETY: The call reads one `itimerval`, and writes nothing.
    check(unsafe { libc::syscall(libc::SYS_setitimer, libc::ITIMER_VIRTUAL, off.as_ptr(), 0_usize) })
}

fn die_with(parent: pid_t) -> io::Result<()> {
    // SAFETY: The call takes only numbers.
    check(unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as usize) })?;
    // If the parent has died before that, no signal will come.
    // SAFETY: The call takes nothing.
    if unsafe { libc::getppid() } != parent {
        return Err(io::Error::from_raw_os_error(libc::ESRCH));
    }
    Ok(())
}

fn set_up_signals() -> io::Result<()> {
    // Signals are blocked only in the tracer's books, since its own must always arrive.
    let none = 0_u64;
    // SAFETY: The call reads one mask of eight bytes, and writes nothing.
    check(unsafe {
        libc::syscall(
            libc::SYS_rt_sigprocmask,
            libc::SIG_SETMASK,
            &raw const none,
            0_usize,
            8_usize,
        )
    })?;
    // The terminal sends its signals to a process group, and those are meant for the parent.
    // SAFETY: The call takes only numbers.
    check(unsafe { libc::setpgid(0, 0) })
}

/// Turns off address space layout randomization for the programs that the copies will start, if the system allows it.
fn fix_addresses() {
    // Docker's default seccomp profile forbids this flag. `layout` then does the work.
    // SAFETY: The call takes only a number.
    _ = unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong) };
}

/// Puts the file in memory at its fixed descriptor, which stays open across `execve`.
fn share_file(shared_file: c_int) -> io::Result<()> {
    // SAFETY: The call takes only numbers. Whoever has owned that descriptor loses it, as all owners are about to.
    check(unsafe { libc::dup2(shared_file, SHARED_FILE) })?;
    // dup2(2) does nothing if both numbers are the same, and then `FD_CLOEXEC` would stay.
    // SAFETY: The call takes only numbers.
    check(unsafe { libc::fcntl(SHARED_FILE, libc::F_SETFD, 0) })
}

pub(crate) fn list_descriptors(folder: &str) -> io::Result<Vec<c_int>> {
    let mut descriptors = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(|error| Need::Proc.blame(error))? {
        descriptors.extend(entry?.file_name().to_str().and_then(|name| name.parse::<c_int>().ok()));
    }
    Ok(descriptors)
}

/// Replaces each inherited descriptor by one that allows nothing. Its number stays taken, since a value may own it.
fn blank_descriptors() -> io::Result<()> {
    let inherited = list_descriptors("/proc/self/fd")?;
    // SAFETY: The path is a C string.
    let blank = unsafe { libc::open(c"/dev/null".as_ptr(), libc::O_PATH | libc::O_CLOEXEC) };
    check(blank)?;
    for descriptor in inherited {
        // The listing has its own descriptor too, whose number `blank` has got since. dup3(2) refuses equal numbers.
        if ![blank, SHARED_FILE].contains(&descriptor) {
            // SAFETY: The owner of the descriptor gets errors from now on, and nothing worse.
            check(unsafe { libc::dup3(blank, descriptor, libc::O_CLOEXEC) })?;
        }
    }
    Ok(())
}

fn map_clock_page() -> io::Result<()> {
    let [address, len, access, flags, file, offset] = vdso::MAP_CLOCK_PAGE.arguments;
    // SAFETY: The page lies far below all that Linux maps by itself, so it replaces nothing.
    check(unsafe { libc::syscall(libc::SYS_mmap, address, len, access, flags, file, offset) })
}

/// Sets a soft limit, as far as the hard limit allows.
fn set_limit(resource: libc::__rlimit_resource_t, value: u64) -> io::Result<()> {
    let mut limit = rlimit {
        rlim_cur: 0,
        rlim_max: 0,
    };
    // SAFETY: The call writes one limit.
    check(unsafe { libc::getrlimit(resource, &raw mut limit) })?;
    limit.rlim_cur = value.min(limit.rlim_max);
    // SAFETY: The call reads one limit.
    check(unsafe { libc::setrlimit(resource, &raw const limit) })
}

/// Makes the parent the tracer, and waits until that has set its options.
fn stop_for_tracer() -> io::Result<()> {
    // SAFETY: The request takes only numbers.
    check(unsafe { libc::ptrace(libc::PTRACE_TRACEME, 0, 0_usize, 0_usize) })?;
    // SAFETY: The call takes only a number, and this signal runs no handler.
    check(unsafe { libc::raise(libc::SIGSTOP) })
}

/// Makes `rdtsc` and `cpuid` fault, so that the tracer can answer them.
fn trap_instructions() -> io::Result<()> {
    // SAFETY: The call takes only numbers.
    check(unsafe { libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV as usize) })?;
    // Not every processor can trap `cpuid`. The tracer's user learns of that from `hides_processor`.
    // SAFETY: The call takes only numbers.
    _ = unsafe { libc::syscall(processor::HIDE.number, processor::HIDE.arguments[0], 0_usize) };
    Ok(())
}
