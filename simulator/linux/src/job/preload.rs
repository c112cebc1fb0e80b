//! Lets a job load its code before its time has come, so that a snapshot has it loaded.
//!
//! A preloaded job runs until its first call that anybody could notice, or that would give it random bytes. It waits
//! there until the host releases it. Up to then it has only read files and set up its own memory.
//!
//! Runtimes draw random bytes as they start, and all copies of the job would share those. So the host names the draws
//! that may be made early. One of them may seed a generator, whose state is replaced at the release.

use super::JobId;
use crate::fd::File;
use crate::fd::table::Fd;
use crate::fs::address_space::list_mappings;
use crate::fs::regular::Content;
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::syscall::table;
use memchr::memmem;
use squall_tracer::{Call, MESSAGE};

/// A larger mapping is not searched for the generator's state.
const SEARCHED_BYTES_MAX: u64 = 256 << 20;

/// The calls that a job may make early, whatever their arguments are.
#[rustfmt::skip]
const HARMLESS: &[i64] = &[
    MESSAGE, libc::SYS_execve, libc::SYS_chdir, libc::SYS_getcwd,
    libc::SYS_stat, libc::SYS_lstat, libc::SYS_fstat, libc::SYS_newfstatat, libc::SYS_statx, libc::SYS_access,
    libc::SYS_readlink, libc::SYS_readlinkat, libc::SYS_getdents64, libc::SYS_lseek, libc::SYS_close,
    libc::SYS_mprotect, libc::SYS_madvise, libc::SYS_brk, libc::SYS_mremap,
    libc::SYS_arch_prctl, libc::SYS_set_tid_address, libc::SYS_set_robust_list, libc::SYS_rseq,
    libc::SYS_rt_sigaction, libc::SYS_rt_sigprocmask, libc::SYS_prlimit64,
    libc::SYS_getpid, libc::SYS_gettid, libc::SYS_getuid, libc::SYS_geteuid, libc::SYS_getgid, libc::SYS_getegid,
    libc::SYS_uname, libc::SYS_sysinfo, libc::SYS_sched_getaffinity, libc::SYS_clock_gettime, libc::SYS_clock_getres,
];

/// How a runtime uses `getrandom` as it starts. Only calls with `GRND_NONBLOCK` count, in this order and once each.
#[derive(Debug)]
pub struct EarlyDraws {
    /// The lengths of the draws that all copies of a job may share.
    pub shared: &'static [usize],
    /// The length of the draw that seeds the generator.
    pub seed_len: usize,
    /// Returns the bytes of the generator's state for a seed. They must change with its first use.
    pub derive_state: fn(&[u8]) -> Vec<u8>,
    /// Returns pieces of a state in the form in which the runtime hands it to a program that asks for it.
    pub derive_exports: fn(&[u8]) -> Vec<Vec<u8>>,
}

#[derive(Clone)]
pub(super) struct Preload {
    allowed: &'static EarlyDraws,
    stage: Stage,
    /// The lengths of `allowed` that may still be drawn.
    lens_left: Vec<usize>,
    /// How many bytes each draw has had, with those of `execve`.
    lens_drawn: Vec<usize>,
    seed: Option<Vec<u8>>,
    /// The address of the generator's state, once the job waits.
    state_at: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Loading,
    Waiting,
    /// Its next call gets the run's own random bytes.
    Released,
}

impl Preload {
    fn admit_draw(&mut self, len: usize, flags: u64) -> bool {
        let place = self.lens_left.iter().position(|left| *left == len);
        // A program that asks for bytes itself is ready to wait for them.
        let Some(place) = place.filter(|_| flags & u64::from(libc::GRND_NONBLOCK) != 0) else {
            return false;
        };
        self.lens_left.drain(..=place);
        true
    }
}

impl Kernel {
    /// Makes a job that has just been started wait at its first call that could be noticed.
    pub fn preload_job(&mut self, id: JobId, allowed: &'static EarlyDraws) {
        self.jobs.running.get_mut(&id).expect("the job runs").preload = Some(Preload {
            allowed,
            stage: Stage::Loading,
            lens_left: [allowed.shared, &[allowed.seed_len]].concat(),
            lens_drawn: Vec::new(),
            seed: None,
            state_at: None,
        });
    }

    /// Returns whether a preloaded job has not yet come to the call at which it waits.
    pub fn is_preloading(&self) -> bool {
        let mut preloads = self.jobs.running.values().filter_map(|job| job.preload.as_ref());
        preloads.any(|preload| preload.stage == Stage::Loading)
    }

    /// Lets a preloaded job go on in the next event. Returns `false` if it would not be like a job that starts now: it
    /// has ended, is still loading, or has used or copied its generator. The host must then kill and restart it.
    pub fn release_job(&mut self, id: JobId) -> bool {
        let Some(preload) = self.find_preload(id) else {
            return false;
        };
        if preload.stage != Stage::Waiting || preload.seed.is_some() && preload.state_at.is_none() {
            return false;
        }
        preload.stage = Stage::Released;
        self.threads.wake_for_peers();
        true
    }

    /// Comes before each call. Returns whether the caller must wait for a [peer](crate::thread::Wait::Peer) first.
    pub(crate) fn awaits_release(&mut self, pid: Pid, call: Call) -> bool {
        let Some(id) = self.processes[pid].job else {
            return false;
        };
        match self.find_preload(id).map(|preload| preload.stage) {
            None => false,
            Some(Stage::Loading) if self.admit_early(id, pid, call) => false,
            Some(Stage::Loading) => {
                self.begin_waiting(id, pid);
                true
            }
            Some(Stage::Waiting) => true,
            Some(Stage::Released) => {
                self.redraw(id, pid);
                false
            }
        }
    }

    /// Notes the random bytes that a process has got, if it is being preloaded.
    pub(crate) fn note_draw(&mut self, pid: Pid, bytes: &[u8]) {
        if let Some(preload) = self.processes[pid].job.and_then(|id| self.find_preload(id)) {
            preload.lens_drawn.push(bytes.len());
            // A later `execve` has replaced the generator with the rest of the program.
            preload.seed = (bytes.len() == preload.allowed.seed_len).then(|| bytes.to_vec());
        }
    }

    fn find_preload(&mut self, id: JobId) -> Option<&mut Preload> {
        self.jobs.running.get_mut(&id)?.preload.as_mut()
    }

    fn admit_early(&mut self, id: JobId, pid: Pid, call: Call) -> bool {
        const WRITING: i32 = libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC;
        let [first, second, third, fourth, ..] = call.arguments;
        match call.number {
            libc::SYS_open => second as i32 & WRITING == 0,
            libc::SYS_openat => third as i32 & WRITING == 0,
            libc::SYS_read | libc::SYS_pread64 => self.is_stored_file(pid, Fd(first as i32)),
            libc::SYS_mmap => fourth as i32 & libc::MAP_SHARED == 0 || third as i32 & libc::PROT_WRITE == 0,
            libc::SYS_ioctl => [libc::TCGETS, libc::TIOCGWINSZ, libc::FIOCLEX].contains(&second),
            libc::SYS_fcntl => [libc::F_GETFD, libc::F_SETFD, libc::F_GETFL].contains(&(second as i32)),
            // `pthread_once` wakes whoever may wait, although there is no other thread.
            libc::SYS_futex => second as i32 == libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
            libc::SYS_getrandom => self
                .find_preload(id)
                .is_some_and(|it| it.admit_draw(second as usize, third)),
            // The calls that Linux takes stop only for a trace, which must not change the run.
            number => HARMLESS.contains(&number) || table::is_native(number),
        }
    }

    /// A device or a file of `/proc` may have random bytes.
    fn is_stored_file(&self, pid: Pid, fd: Fd) -> bool {
        let open = self.processes[pid].descriptors.find(fd);
        open.is_some_and(|open| match &*open.file.borrow() {
            File::Regular(regular) => matches!(regular.content, Content::Real(_) | Content::Disk(_)),
            _ => false,
        })
    }

    fn begin_waiting(&mut self, id: JobId, pid: Pid) {
        let preload = self.find_preload(id).expect("the job is loading");
        let state = preload.seed.as_deref().map(preload.allowed.derive_state);
        let derive_exports = preload.allowed.derive_exports;
        let state_at = state.and_then(|state| self.find_only_state(pid, &state, &derive_exports(&state)));
        let preload = self.find_preload(id).expect("the job is loading");
        preload.stage = Stage::Waiting;
        preload.state_at = state_at;
    }

    /// Returns the address of a generator's state in the memory that a process has allocated. Returns `None` if the
    /// process also has a copy or an export of it, which would stay the same in all runs.
    fn find_only_state(&self, pid: Pid, state: &[u8], exports: &[Vec<u8>]) -> Option<u64> {
        let mut addresses = Vec::new();
        let tracee = &self.threads[self.processes[pid].leader].tracee;
        for mapping in list_mappings(tracee) {
            let len = mapping.addresses.end - mapping.addresses.start;
            if mapping.access != "rw-p" || !matches!(&*mapping.path, "" | "[heap]") || len > SEARCHED_BYTES_MAX {
                continue;
            }
            let mut bytes = vec![0; len as usize];
            if tracee.memory().read(mapping.addresses.start, &mut bytes).is_err() {
                continue;
            }
            if exports.iter().any(|piece| memmem::find(&bytes, piece).is_some()) {
                return None;
            }
            addresses.extend(memmem::find_iter(&bytes, state).map(|offset| mapping.addresses.start + offset as u64));
        }
        addresses.pop().filter(|_| addresses.is_empty())
    }

    /// Makes the early draws again, and seeds the generator with the last. So the generator, and each later draw on
    /// this node, has the bytes that it would have had without the preload.
    fn redraw(&mut self, id: JobId, pid: Pid) {
        let job = self.jobs.running.get_mut(&id).expect("the job runs");
        let preload = job.preload.take().expect("the job is released");
        let mut seed = Vec::new();
        for len in preload.lens_drawn {
            seed = self.draw_bytes(len);
        }
        if let Some(address) = preload.state_at {
            let memory = self.threads[self.processes[pid].leader].tracee.memory();
            // This fails only if the real machine has killed the process, which its next stop reports.
            _ = memory.write(address, &(preload.allowed.derive_state)(&seed));
        }
    }
}
