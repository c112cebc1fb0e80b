//! A process: what its threads share, and its place in its family. `exit` has its end.
//!
//! Families exist only here. The real processes are all children of the run's process, so none of them learns of
//! another's end at a moment that the real machine chooses.

use crate::abi::Rlimit;
use crate::container::{Credentials, Root};
use crate::copy::Copier;
use crate::crash::ending::SurvivedSignal;
use crate::crash::setbacks::Setbacks;
use crate::fd::table::Descriptors;
use crate::fs::Folder;
use crate::fs::address_space::AddressSpace;
use crate::fs::regular::Content;
use crate::job::JobId;
use crate::pid::Pid;
use crate::signal::{Actions, Disposition, Pending, SignalSet};
use crate::thread::ThreadId;
use squall_fs::MountTable;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

const RESOURCES: usize = 16;
const DESCRIPTORS_MAX: u64 = 65_536;
const STACK_BYTES: u64 = 8 << 20;

/// What a process was started with.
#[derive(Clone, Default)]
pub(crate) struct Program {
    /// The absolute path of its executable.
    pub path: String,
    /// That executable, unless it is the one of which the first process is a copy.
    pub content: Option<Content>,
    pub arguments: Vec<Vec<u8>>,
    pub environment: Vec<Vec<u8>>,
}

pub(crate) struct Process {
    pub pid: Pid,
    /// Its first thread.
    pub leader: ThreadId,
    pub family: Family,
    /// The job that it or one of its ancestors was started for.
    pub job: Option<JobId>,
    /// Whether a signal has stopped it.
    pub is_stopped: bool,
    /// The status of a stop or of a continuation for which its parent has not waited yet.
    pub unreported: Option<i32>,
    /// The thread that waits in `vfork` until this process starts a program or ends.
    pub vfork_parent: Option<ThreadId>,
    /// The thread of its parent that has started or adopted it.
    pub parent_thread: Option<ThreadId>,
    /// The signal that it gets when that thread ends, or 0.
    pub death_signal: i32,
    /// Whether it adopts the orphans among its descendants.
    pub is_subreaper: bool,
    /// Whether it ignores the signals for which it has no handler, as process 1 of a container does.
    pub is_unkillable: bool,
    pub survived_signal: Option<SurvivedSignal>,
    pub has_executed: bool,
    pub program: Rc<Program>,
    pub space: Rc<AddressSpace>,
    pub descriptors: Descriptors,
    pub working_directory: Folder,
    /// Only a process in a container has a root of its own.
    pub root: Option<Root>,
    pub mounts: MountTable,
    pub credentials: Credentials,
    pub umask: u32,
    pub actions: Actions,
    /// The signals that any of its threads may take.
    pub pending: Pending,
    /// The signals that others have sent to end it. Dying of one is no crash.
    pub expected_signals: SignalSet,
    pub setbacks: Setbacks,
    pub limits: [Rlimit; RESOURCES],
    pub nice: i32,
    /// The uptime of the machine when it began.
    pub started_at: Duration,
    /// The CPU time of all its threads, and of the children that it has waited for.
    pub cpu_time: Duration,
    pub children_cpu_time: Duration,
}

/// What `wait` and `kill` select processes by.
#[derive(Clone, Copy)]
pub(crate) struct Family {
    pub parent: Pid,
    pub group: Pid,
    pub session: Pid,
    /// The signal that its parent gets when it ends, or 0.
    pub exit_signal: i32,
}

/// A process that has ended, and for which its parent has not waited yet.
#[derive(Clone)]
pub(crate) struct Zombie {
    pub pid: Pid,
    pub family: Family,
    /// As `wait4` gives it.
    pub status: i32,
    /// Its real user.
    pub user: u32,
    pub cpu_time: Duration,
}

impl Process {
    pub(crate) fn first(
        pid: Pid,
        leader: ThreadId,
        descriptors: Descriptors,
        actions: Actions,
        space: Rc<AddressSpace>,
        started_at: Duration,
    ) -> Self {
        let unlimited = Rlimit {
            soft: libc::RLIM_INFINITY,
            hard: libc::RLIM_INFINITY,
        };
        let mut limits = [unlimited; RESOURCES];
        limits[libc::RLIMIT_STACK as usize].soft = STACK_BYTES;
        limits[libc::RLIMIT_NOFILE as usize] = Rlimit {
            soft: DESCRIPTORS_MAX,
            hard: DESCRIPTORS_MAX,
        };
        let path = std::env::current_exe().unwrap_or_default();
        Self {
            pid,
            leader,
            family: Family {
                parent: Pid::INIT,
                group: pid,
                // A container's runtime calls `setsid` for each command.
                session: if pid.is_in_container() { pid } else { Pid::INIT },
                exit_signal: libc::SIGCHLD,
            },
            job: None,
            is_stopped: false,
            unreported: None,
            vfork_parent: None,
            parent_thread: None,
            death_signal: 0,
            is_subreaper: false,
            is_unkillable: pid.leads_container(),
            survived_signal: None,
            has_executed: false,
            program: Rc::new(Program {
                path: squall_base::spelling::of_path(path),
                ..Program::default()
            }),
            space,
            descriptors,
            working_directory: Folder::root(),
            root: None,
            mounts: MountTable::default(),
            credentials: Credentials::default(),
            umask: 0o022,
            actions,
            pending: Pending::default(),
            expected_signals: SignalSet::default(),
            setbacks: Setbacks::default(),
            limits,
            nice: 0,
            started_at,
            cpu_time: Duration::ZERO,
            children_cpu_time: Duration::ZERO,
        }
    }

    /// Returns a child, with what fork(2) says that it inherits.
    pub(crate) fn fork(
        &self,
        pid: Pid,
        leader: ThreadId,
        exit_signal: i32,
        space: Rc<AddressSpace>,
        started_at: Duration,
    ) -> Self {
        Self {
            pid,
            leader,
            family: Family {
                parent: self.pid,
                exit_signal,
                ..self.family
            },
            job: self.job,
            is_stopped: false,
            unreported: None,
            vfork_parent: None,
            parent_thread: None,
            death_signal: 0,
            is_subreaper: false,
            is_unkillable: pid.leads_container(),
            survived_signal: None,
            has_executed: false,
            program: Rc::clone(&self.program),
            space,
            descriptors: self.descriptors.clone(),
            working_directory: self.working_directory.clone(),
            root: self.root.clone(),
            mounts: self.mounts.clone(),
            credentials: self.credentials.clone(),
            umask: self.umask,
            actions: self.actions.clone(),
            pending: Pending::default(),
            expected_signals: SignalSet::default(),
            setbacks: self.setbacks.fork(),
            limits: self.limits,
            nice: self.nice,
            started_at,
            cpu_time: Duration::ZERO,
            children_cpu_time: Duration::ZERO,
        }
    }

    /// It must not share its address space.
    fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let program = copier.share(&self.program, |copier| Program {
            content: self.program.content.as_ref().map(|content| content.copy(copier)),
            ..Program::clone(&self.program)
        });
        Self {
            program,
            space: Rc::new(AddressSpace::clone(&self.space)),
            descriptors: self.descriptors.copy(copier),
            working_directory: self.working_directory.clone(),
            root: self.root.clone(),
            mounts: self.mounts.clone(),
            credentials: self.credentials.clone(),
            actions: self.actions.clone(),
            pending: self.pending.clone(),
            setbacks: self.setbacks.clone(),
            survived_signal: self.survived_signal.clone(),
            ..*self
        }
    }

    pub(crate) fn find_disposition(&self, signal: i32) -> Disposition {
        match self.actions.find_disposition(signal) {
            // pid_namespaces(7): process 1 gets only the signals that it handles, and these two from outside.
            Disposition::Terminate | Disposition::Stop if self.is_unkillable && !SignalSet::UNBLOCKABLE.has(signal) => {
                Disposition::Ignore
            }
            disposition => disposition,
        }
    }

    /// Returns the soft limit of a resource.
    pub(crate) fn limit(&self, resource: u32) -> u64 {
        self.limits[resource as usize].soft
    }

    /// Returns the file name of its executable, for a story.
    pub(crate) fn name(&self) -> String {
        let path = match &self.program.content {
            // The cache has a file of an image under only one of its hard links.
            Some(Content::Real(real)) if real.image.is_some() => &real.path,
            _ => &self.program.path,
        };
        let name = path.rsplit('/').next().unwrap_or_default();
        squall_base::plain::line(name).to_string()
    }
}

/// The table of a node's processes.
pub(crate) struct Processes {
    /// When this one ends, the node does, unless it is of a job.
    pub first: Pid,
    running: BTreeMap<Pid, Process>,
    /// In the order in which they have ended.
    pub zombies: Vec<Zombie>,
    /// How many signals have been sent to any of them. A `signalfd` has its edges by this.
    pub signals_sent: u64,
    address_spaces: u64,
}

impl Processes {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            running: copier.copy_map(&self.running, Process::copy),
            zombies: self.zombies.clone(),
            ..*self
        }
    }

    pub(crate) fn new(first: Pid) -> Self {
        Self {
            first,
            running: BTreeMap::new(),
            zombies: Vec::new(),
            signals_sent: 0,
            address_spaces: 0,
        }
    }

    /// Returns an empty address space, or a copy of that of the process `parent`.
    pub(crate) fn make_address_space(&mut self, parent: Option<Pid>) -> Rc<AddressSpace> {
        self.address_spaces += 1;
        let mut space = parent.map_or_else(
            || AddressSpace::new(0),
            |parent| AddressSpace::clone(&self[parent].space),
        );
        space.id = self.address_spaces;
        Rc::new(space)
    }

    pub(crate) fn insert(&mut self, process: Process) {
        self.running.insert(process.pid, process);
    }

    pub(crate) fn remove(&mut self, pid: Pid) -> Process {
        self.running.remove(&pid).expect("a process ends once")
    }

    pub(crate) fn find(&self, pid: Pid) -> Option<&Process> {
        self.running.get(&pid)
    }

    #[inline(never)]
    pub(crate) fn get(&mut self, pid: Pid) -> &mut Process {
        self.running.get_mut(&pid).expect("a process outlives its threads")
    }

    /// Returns the effective user and group of a process, or else those of `fallback`.
    pub(crate) fn identify(&self, pid: Pid, fallback: Pid) -> (u32, u32) {
        let credentials = &self.find(pid).unwrap_or(&self[fallback]).credentials;
        (credentials.user.effective, credentials.group.effective)
    }

    pub(crate) fn list(&self) -> impl Iterator<Item = &Process> {
        self.running.values()
    }

    pub(crate) fn list_mut(&mut self) -> impl Iterator<Item = &mut Process> {
        self.running.values_mut()
    }

    /// Returns all processes with their families, zombies too.
    pub(crate) fn list_families(&self) -> impl Iterator<Item = (Pid, Family)> {
        let running = self.list().map(|process| (process.pid, process.family));
        running.chain(self.zombies.iter().map(|zombie| (zombie.pid, zombie.family)))
    }

    pub(crate) fn find_family(&self, pid: Pid) -> Option<Family> {
        let (_, family) = self.list_families().find(|(other, _)| *other == pid)?;
        Some(family)
    }
}

impl std::ops::Index<Pid> for Processes {
    type Output = Process;

    #[inline(never)]
    fn index(&self, pid: Pid) -> &Process {
        &self.running[&pid]
    }
}
