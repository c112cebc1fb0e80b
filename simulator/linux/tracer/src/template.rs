//! A traced copy of this process that never changes, and from which any number of further copies are made.
//!
//! It is made before a run's code has touched a static. So each boot of a node begins as a new process would.

use crate::affinity::{self, Binding};
use crate::clock_page::{ClockPage, NUMBERS};
use crate::confinement::{confine, list_descriptors};
use crate::filter::Filter;
use crate::guest::{MESSAGE, exchange, try_exchange};
use crate::needs::{self, Need};
use crate::relay::HARMLESS_CALL;
use crate::tracee::{Call, Stop, Tracee};
use crate::{allocator, check, traps, vdso};
use libc::{c_int, pid_t};
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

/// The calls that a new copy may make before it is handed over. They concern only its own signals and memory.
const OWN_CALLS: [i64; 5] = [
    libc::SYS_rt_sigprocmask,
    libc::SYS_brk,
    libc::SYS_mmap,
    libc::SYS_mprotect,
    libc::SYS_munmap,
];

/// A stopped process that makes copies of itself.
#[derive(Debug)]
pub struct Template {
    tracee: Tracee,
    inherited: Vec<c_int>,
    /// Keeps the calling thread on the processor of the copies.
    binding: Option<Binding>,
}

/// A copy of the template, which has not called `main` yet.
#[derive(Debug)]
pub struct Copy {
    /// Its only thread.
    pub tracee: Tracee,
    /// Where its C library keeps the ID of that thread.
    pub thread_id_at: u64,
}

/// What the template is to do.
struct Task<'a> {
    parent: pid_t,
    shared_file: c_int,
    filter: &'a Filter,
    unset: &'a [String],
    main: &'a dyn Fn(),
}

impl Template {
    /// Forks the template. Each of its copies calls `main`, on its only thread, and without the variables `unset`.
    /// They stop at their calls as the `filter` says.
    ///
    /// `main` is `'static` because the copies reuse the stacks of this process's other threads. The calling thread is
    /// bound to its processor meanwhile: it takes turns with the copies, and waking another processor is slow.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Deadlock`] if another thread held a lock of `std` at the instant of the fork, so that
    /// it is worth trying again. The start tries all that tracing needs of the machine, and the error has a
    /// [`Missing`](crate::Missing) if any of that is refused.
    pub fn start(filter: &Filter, unset: &[String], main: impl Fn() + 'static) -> io::Result<Self> {
        // This comes first, since a template that cannot be killed would have to be waited for.
        check_signals().map_err(|error| Need::Signals.blame(error))?;
        // SAFETY: The name is a C string, and nothing else owns the new descriptor.
        let shared_file = unsafe {
            let descriptor = libc::memfd_create(c"squall".as_ptr(), libc::MFD_CLOEXEC);
            check(descriptor).map_err(|error| Need::MemoryFile.blame(error))?;
            File::from_raw_fd(descriptor)
        };
        shared_file.set_len(vdso::MAPPED_BYTES)?;
        // Each copy has the file as `SHARED_FILE`. Its first page is that of the clock.
        let page = Arc::new(ClockPage::map(&shared_file)?);
        for number in 0..NUMBERS {
            if filter.always_traces(number as i64) && filter.always_traces(HARMLESS_CALL) {
                page.allow_relaying(number);
            }
        }
        let binding = Some(Binding::new());
        let task = Task {
            // SAFETY: It takes nothing. The function of the C library may be one that a simulation has replaced.
            parent: unsafe { libc::syscall(libc::SYS_getpid) } as pid_t,
            shared_file: shared_file.as_raw_fd(),
            filter,
            unset,
            main: &main,
        };
        // The template must be the same with and without shared traps.
        traps::lift();
        // SAFETY: The child sees all other threads stopped for ever, which can block safe code but not break it. The
        // template starts no thread, and its copies use only `main`.
        let id = unsafe { libc::fork() };
        check(id).map_err(|error| Need::Fork.blame(error))?;
        if id == 0 {
            serve_as_template(&task);
        }
        let mut template = Self {
            tracee: Tracee::new(id, page),
            inherited: Vec::new(),
            binding,
        };
        template.take_control()?;
        Ok(template)
    }

    fn take_control(&mut self) -> io::Result<()> {
        let status = self.tracee.wait()?;
        if !libc::WIFSTOPPED(status) {
            return Err(explain_end(ExitStatus::from_raw(status)));
        }
        // The copies inherit these. With the first, Linux kills them all if the calling thread ends.
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACESYSGOOD
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEEXEC;
        // SAFETY: It takes only numbers.
        check(unsafe { libc::ptrace(libc::PTRACE_SETOPTIONS, self.tracee.id, 0_usize, options as usize) })
            .map_err(|error| Need::Ptrace.blame(error))?;
        self.check_memory().map_err(|error| Need::ProcessMemory.blame(error))?;
        vdso::redirect(&self.tracee).map_err(|error| Need::Ptrace.blame(error))?;
        self.inherited = list_descriptors(&format!("/proc/{}/fd", self.tracee.id))?;
        self.run_until_idle().map(drop)
    }

    fn check_memory(&self) -> io::Result<()> {
        let mut byte = [0];
        self.tracee.memory().read(vdso::SCRATCH, &mut byte)?;
        self.tracee.memory().write(vdso::SCRATCH, &byte)
    }

    /// Returns the page from which all copies read the time.
    pub fn clock_page(&self) -> Arc<ClockPage> {
        Arc::clone(&self.tracee.page)
    }

    /// Returns the descriptors that a copy has from this process. They allow nothing, but a value may own each.
    pub fn inherited_descriptors(&self) -> &[i32] {
        &self.inherited
    }

    /// Returns the `struct sigaction` that a copy has for `signal`, in the form that the system call has.
    pub fn inherited_action(&self, signal: i32) -> [u64; 4] {
        let mut action = [0; 4];
        // SAFETY: It writes one action, whose mask has eight bytes.
        unsafe { libc::syscall(libc::SYS_rt_sigaction, signal, 0_usize, action.as_mut_ptr(), 8_usize) };
        action
    }

    /// Makes a copy, as a child of this process.
    ///
    /// # Errors
    /// Fails if the system refuses another process.
    pub fn spawn(&mut self) -> io::Result<Copy> {
        self.tracee.answer(0);
        let copy = self.run_until_idle()?;
        let mut copy = copy.ok_or_else(|| io::Error::from_raw_os_error(libc::EAGAIN))?;
        // The calls up to the message are those of the C library's `fork`, or of another library's handler of that.
        loop {
            match copy.tracee.resume()? {
                Stop::Call(call) if call.number == MESSAGE => {
                    copy.tracee.answer(0);
                    return Ok(copy);
                }
                Stop::Call(call) if OWN_CALLS.contains(&call.number) => {}
                Stop::Call(_) => copy.tracee.answer(-i64::from(libc::ENOSYS)),
                Stop::Computing => {}
                stop => return Err(io::Error::other(format!("it has stopped: {stop:?}"))),
            }
        }
    }

    /// Runs the template until it waits for the next order, and returns the copy that it has made.
    fn run_until_idle(&mut self) -> io::Result<Option<Copy>> {
        let mut copy = None;
        loop {
            let Call { number, mut arguments } = match self.tracee.resume()? {
                Stop::Call(call) => call,
                Stop::Counter => {
                    self.tracee.answer_counter(0);
                    continue;
                }
                Stop::Ended(status) => return Err(explain_end(status)),
                stop => return Err(io::Error::other(format!("its template has stopped: {stop:?}"))),
            };
            match number {
                MESSAGE => return Ok(copy),
                // As our own child, the copy leaves its CPU time to us.
                libc::SYS_clone => {
                    arguments[0] |= libc::CLONE_PARENT as u64;
                    let thread_id_at = arguments[3];
                    let spawned = self.tracee.spawn(Call { number, arguments })?;
                    self.tracee
                        .answer(spawned.as_ref().map_or_else(|error| *error, |it| it.id.into()));
                    copy = spawned.ok().map(|tracee| Copy { tracee, thread_id_at });
                }
                // This is what our own standard output had in its buffer.
                libc::SYS_write => self.tracee.answer(arguments[2] as i64),
                // The template has only one thread, so a lock for which it waits was held by another thread at the
                // fork.
                libc::SYS_futex if is_wait(arguments[1] as c_int) => return Err(ErrorKind::Deadlock.into()),
                _ => {}
            }
        }
    }

    /// Lets the calling thread run on any processor, until it uses the template [again](Self::claim_processor).
    pub fn release_processor(&mut self) {
        self.binding = None;
    }

    /// Binds the calling thread and all further copies to the processor on which that runs now.
    pub fn claim_processor(&mut self) {
        self.binding.get_or_insert_with(Binding::new);
        affinity::bring_here(self.tracee.id);
    }

    /// Ends the template, and returns the CPU time that it has used.
    pub fn end(&mut self) -> Duration {
        self.tracee.kill(std::iter::empty())
    }
}

impl Drop for Template {
    fn drop(&mut self) {
        self.end();
    }
}

/// Sends the signal 0 to the calling thread, which only checks that the calls are allowed.
fn check_signals() -> io::Result<()> {
    // SAFETY: They take only numbers.
    unsafe {
        check(libc::syscall(libc::SYS_kill, libc::syscall(libc::SYS_getpid), 0))?;
        check(libc::syscall(libc::SYS_tkill, libc::syscall(libc::SYS_gettid), 0))
    }
}

fn explain_end(status: ExitStatus) -> io::Error {
    match (status.code(), status.signal()) {
        (Some(code), _) => needs::from_exit_code(code),
        // seccomp(2): a filter may kill instead of refusing. The call that such filters forbid most often is `ptrace`.
        (None, Some(libc::SIGSYS)) => Need::Ptrace.into(),
        (None, _) => io::Error::other(format!("its template has ended with {status}")),
    }
}

fn give_up(error: &io::Error) -> ! {
    // SAFETY: It takes only a number.
    unsafe { libc::_exit(needs::to_exit_code(error)) }
}

fn is_wait(operation: c_int) -> bool {
    matches!(
        operation & libc::FUTEX_CMD_MASK,
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET
    )
}

/// It is `extern`, so that a panic aborts instead of unwinding into the parent's code.
extern "C" fn serve_as_template(task: &Task<'_>) -> ! {
    allocator::enter_copy();
    if let Err(error) = confine(task.parent, task.shared_file, task.filter) {
        give_up(&error);
    }
    // Each of these takes a lock that the copies will need. The tracer sees it if one is held.
    _ = io::stdout().flush();
    _ = io::stderr().flush();
    drop(std::panic::take_hook());
    for name in task.unset.iter().map(String::as_str).chain(["RUST_BACKTRACE"]) {
        // SAFETY: This process has one thread.
        unsafe { std::env::remove_var(name) };
    }
    loop {
        // The template rests in this call until the tracer wants another copy. If the call did not reach the
        // tracer, the template would fork without end.
        if try_exchange(&[], &mut []).is_err() {
            give_up(&Need::Ioctl.into());
        }
        // SAFETY: This process has one thread. `_exit` leaves alone what belongs to the parent.
        unsafe {
            if libc::fork() == 0 {
                exchange(&[], &mut []);
                (task.main)();
                libc::_exit(0);
            }
        }
    }
}
