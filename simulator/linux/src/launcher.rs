//! Starts the first process of each boot of one run, as a copy of the run's process from before any node had run.

use crate::fs::backing::{Backings, SavedBacking};
use crate::limits;
use crate::syscall::{table, trapped};
use rustix::io::Errno;
use rustix::process::Resource;
use squall_base::clock::add_delegated_time;
use squall_tracer::{ClockPage, Filter, MAPPED_BYTES, Missing, SHARED_FILE, Template};
use std::io::{self, ErrorKind};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// An HTTP client would look for the real machine's proxy in the simulated network.
const PROXIES: [&str; 3] = ["http_proxy", "https_proxy", "all_proxy"];
/// How often to fork if another thread always holds a lock of `std`.
const FORKS_MAX: u32 = 50;

/// The first start of a template is the probe of the machine. What that has found missing is not tried again.
static MISSING: OnceLock<Missing> = OnceLock::new();

/// What all kernels of one run start from. It must stay on the thread that has made it, and so must they.
#[derive(Debug)]
pub struct Launcher {
    template: Mutex<Template>,
    pub(crate) clock_page: Arc<ClockPage>,
    pub(crate) backings: Backings,
    pub(crate) traces_calls: bool,
}

/// What the memory that all processes of a [`Launcher`] share has held at some moment.
#[derive(Debug)]
pub struct SavedMemory(Vec<SavedBacking>);

impl Launcher {
    /// Prepares processes that each call `main`. With `traces_calls`, the trace gets each of their system calls.
    ///
    /// `on_held_lock` is called whenever a copy has turned out useless, because another thread held a lock of `std`.
    ///
    /// # Errors
    /// Fails if the system does not allow tracing. The error then has a [`Missing`].
    pub fn new(main: impl Fn() + Clone + 'static, traces_calls: bool, on_held_lock: fn()) -> io::Result<Self> {
        if let Some(missing) = MISSING.get() {
            return Err(missing.need.into());
        }
        let mut unset = Vec::new();
        for name in PROXIES {
            unset.extend([name.to_owned(), name.to_uppercase()]);
        }
        limits::allow_file_size(MAPPED_BYTES)?;
        limits::raise(Resource::Nproc);
        // Each traced process has the shared file at a fixed, high descriptor.
        if limits::raise(Resource::Nofile) <= SHARED_FILE as u64 {
            return Err(Errno::MFILE.into());
        }
        // A trace is to show every call, also those that Linux could take without a stop.
        let mut untraced = if traces_calls {
            Vec::new()
        } else {
            table::list_untraced()
        };
        if limits::find_memory_cap().is_some() {
            // These calls may now fail for the real machine's sake, which the kernel must see.
            untraced.retain(|call| ![libc::SYS_mmap, libc::SYS_mremap, libc::SYS_brk].contains(&call.number));
        }
        if squall_tracer::chooses_addresses() {
            untraced.retain(|call| ![libc::SYS_mmap, libc::SYS_mremap].contains(&call.number));
        }
        let filter = Filter {
            untraced,
            trapped: trapped::list(),
            trapped_clone_flags: trapped::NAMESPACES as u32,
        };
        let mut forks = 1;
        let template = loop {
            match Template::start(&filter, &unset, main.clone()) {
                Err(error) if error.kind() == ErrorKind::Deadlock && forks < FORKS_MAX => {
                    on_held_lock();
                    // This real pause decides nothing in a run. It lets the other thread release its lock.
                    std::thread::park_timeout(Duration::from_millis(forks.into()));
                    forks += 1;
                }
                Err(error) if let Some(missing) = Missing::find_in(&error) => {
                    MISSING.get_or_init(|| missing);
                    return Err(error);
                }
                started => break started?,
            }
        };
        Ok(Self {
            clock_page: template.clock_page(),
            backings: Backings::default(),
            template: Mutex::new(template),
            traces_calls,
        })
    }

    /// Returns the advice for an error of starting a launcher, a kernel or a job, if a limit of the real machine has
    /// caused that.
    pub fn explain_limit(error: &io::Error) -> Option<&'static str> {
        limits::explain(error)
    }

    /// Returns what its processes share with us: the files that they map, and their shared memory.
    pub fn save_memory(&self) -> SavedMemory {
        SavedMemory(self.backings.save())
    }

    /// Makes that memory as it was. Only [copies](crate::Kernel::copy) of the kernels of that moment may run then.
    pub fn restore_memory(&self, SavedMemory(files): &SavedMemory) {
        for file in files {
            file.restore();
        }
    }

    /// Lets the calling thread run on any processor, while the launcher waits for another run.
    pub fn release_processor(&self) {
        self.template().release_processor();
    }

    /// Keeps the calling thread and the processes that it starts on one processor again.
    pub fn claim_processor(&self) {
        self.template().claim_processor();
    }

    pub(crate) fn template(&self) -> MutexGuard<'_, Template> {
        self.template.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        add_delegated_time(self.template().end());
    }
}
