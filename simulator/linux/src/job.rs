//! Programs that a host starts side by side on one node, as a supervisor would.
//!
//! A job is a command with all processes that descend from it. They share its output, so the host knows whose each line
//! is. When its first process ends, the others are killed, and the node goes on. `shutdown` has the
//! other ways in which a job ends, and `preload` lets one load its code ahead of time.

mod preload;
mod shutdown;
mod volumes;

pub use preload::EarlyDraws;
pub use volumes::Tmpfs;

use crate::clock::KernelTime;
use crate::container::{Container, Root};
use crate::copy::Copier;
use crate::exit::Exit;
use crate::fd::File;
use crate::fd::pipe::{Pipe, PipeEnd};
use crate::fd::table::Fd;
use crate::fs::device::Device;
use crate::host::{Destination, End, Host, HypercallReply};
use crate::kernel::Kernel;
use crate::launcher::Launcher;
use crate::pid::{Namespace, Pid};
use preload::Preload;
use shutdown::Shutdown;
use squall_fs::{Mount, MountTable};
use squall_tracer::exchange;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::process::CommandExt;
use std::time::Duration;

/// The folder in which a job finds `sdk.jsonl`, the file for the assertions of Antithesis's SDKs.
pub const SDK_FOLDER: &str = "/dev/antithesis";

/// Linux allows a command 2 MiB, and JSON may take more.
const COMMAND_BYTES_MAX: usize = 4 << 20;

/// The host's number for a job. It may use one again once that job has ended.
pub type JobId = u16;

/// Where a job writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Channel {
    /// Its standard output.
    Output,
    /// Its standard error.
    Errors,
    /// The file in [`SDK_FOLDER`].
    Assertions,
}

/// What a job runs.
#[derive(Clone, Debug, Default)]
pub struct Command {
    /// The path of the program, and its arguments.
    pub words: Vec<String>,
    /// Its whole environment.
    pub variables: Vec<(String, String)>,
    /// Whether the host [feeds](Kernel::feed_job) it. Its standard output is then no part of its log.
    pub has_input: bool,
    /// Its working directory, which is created if it is missing. By default it is the root of the node's disk.
    pub directory: Option<String>,
    /// Whether no fault of the disk reaches its files.
    pub is_spared: bool,
    /// The image that it runs in, if any.
    pub container: Option<Container>,
    /// The host name that it sees in place of the node's.
    pub host_name: Option<String>,
    /// Its volumes. For a shared one, the kernel must [have](Kernel::share_disk) the shared disk.
    pub mounts: Vec<Mount>,
    /// Its mounts in memory.
    pub tmpfs: Vec<Tmpfs>,
    /// A running job whose container, mounts and host name it has in place of its own, as with `docker exec`. If that
    /// job has a container, this one shares its process IDs, and is killed when it ends. The host is told of that kill.
    pub joins: Option<JobId>,
}

pub(crate) struct Job {
    pub leader: Pid,
    /// Until the first process has asked for it.
    command: Option<Command>,
    container: Option<Container>,
    /// Whether it has started that container, and has not only joined it.
    owns_container: bool,
    mounts: MountTable,
    host_name: Option<String>,
    input: Option<PipeEnd>,
    is_spared: bool,
    preload: Option<Preload>,
    shutdown: Option<Shutdown>,
    /// Whether it has made the call after which its host wants to kill it.
    is_struck: bool,
}

/// The jobs of a node. Other modules can look at a job, but only this one can change it.
#[derive(Default)]
pub(crate) struct Jobs {
    running: BTreeMap<JobId, Job>,
    /// When each job has last got an error of the disk. The entry outlives its job.
    disk_errors: BTreeMap<JobId, KernelTime>,
    /// The jobs that have got `EIO` since their host last asked.
    with_io_error: BTreeSet<JobId>,
}

impl Jobs {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            running: copier.copy_map(&self.running, Job::copy),
            disk_errors: self.disk_errors.clone(),
            with_io_error: self.with_io_error.clone(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.running.is_empty()
    }
}

impl std::ops::Index<&JobId> for Jobs {
    type Output = Job;

    fn index(&self, id: &JobId) -> &Job {
        &self.running[id]
    }
}

impl Job {
    fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            leader: self.leader,
            command: self.command.clone(),
            container: self.container.clone(),
            owns_container: self.owns_container,
            mounts: self.mounts.clone(),
            host_name: self.host_name.clone(),
            input: self.input.as_ref().map(|input| input.copy(copier)),
            is_spared: self.is_spared,
            preload: self.preload.clone(),
            shutdown: self.shutdown.clone(),
            is_struck: self.is_struck,
        }
    }
}

impl Launcher {
    /// Prepares the processes of jobs: see [`new`](Self::new).
    ///
    /// # Errors
    /// Fails if the system does not allow tracing.
    pub fn for_jobs(traces_calls: bool) -> io::Result<Self> {
        Self::new(become_program, traces_calls, || {})
    }
}

/// The `main` of a job's first process: it asks for its command, and says why if it cannot become that.
fn become_program() {
    let mut reply = vec![0; COMMAND_BYTES_MAX];
    let len = exchange(&[], &mut reply);
    let (words, variables, directory): (Vec<String>, Vec<(String, String)>, Option<String>) =
        serde_json::from_slice(&reply[..len]).expect("the kernel answers with a command");
    if let Some(directory) = directory
        && let Err(error) = enter_directory(&directory)
    {
        exchange(format!("cannot enter {directory}: {error}").as_bytes(), &mut []);
        return;
    }
    let mut command = std::process::Command::new(&words[0]);
    let error = command.args(&words[1..]).env_clear().envs(variables).exec();
    exchange(format!("cannot start {}: {error}", words[0]).as_bytes(), &mut []);
}

/// Runs in a job's first process, whose calls are simulated. So no real folder is created.
fn enter_directory(path: &str) -> io::Result<()> {
    if std::env::set_current_dir(path).is_err() {
        std::fs::create_dir_all(path)?;
        std::env::set_current_dir(path)?;
    }
    Ok(())
}

impl Kernel {
    /// Starts a job, whose code runs in the next event. The launcher must be one [for jobs](Launcher::for_jobs).
    ///
    /// # Errors
    /// Fails if the system refuses another process, or if a program has put a file in the way of a mount.
    ///
    /// # Panics
    /// Panics if the job runs already, or if the one that it joins does not.
    pub fn start_job(&mut self, id: JobId, mut command: Command, launcher: &Launcher) -> io::Result<()> {
        assert!(!self.jobs.running.contains_key(&id), "the job {id} runs already");
        let owns_container = command.container.is_some() && command.joins.is_none();
        let (namespace, mounts) = match command.joins {
            Some(other) => {
                let other = self.jobs.running.get(&other).expect("the job to join runs");
                command.container.clone_from(&other.container);
                command.host_name.clone_from(&other.host_name);
                (other.leader.namespace, other.mounts.clone())
            }
            None => {
                let mounts = self.mount_for_job(id, &command)?;
                let namespace = command
                    .container
                    .as_ref()
                    .map(|it| self.threads.make_namespace(it.has_init));
                (namespace.unwrap_or(Namespace::NODE), mounts)
            }
        };
        let leader = self.copy_template(launcher, namespace)?;
        let mut files = vec![
            (Fd(1), File::Device(Device::OfJob(id, Channel::Output)), libc::O_WRONLY),
            (Fd(2), File::Device(Device::OfJob(id, Channel::Errors)), libc::O_WRONLY),
        ];
        // Without input, the job keeps `/dev/null` as its standard input.
        let mut input = None;
        if command.has_input {
            let pipe = Pipe::new(self.open_files.make_id());
            pipe.borrow_mut().lift_capacity();
            files.push((Fd(0), File::Pipe(PipeEnd::new(&pipe, libc::O_RDONLY)), libc::O_RDONLY));
            input = Some(PipeEnd::new(&pipe, libc::O_WRONLY));
        }
        let process = self.processes.get(leader);
        process.job = Some(id);
        process.mounts = mounts.clone();
        process.working_directory.on_disk = Some(mounts.root());
        if let Some(container) = &command.container {
            let shared_folder = container.shared_folder.as_deref().map(Into::into);
            process.root = Some(Root { shared_folder });
            if owns_container && container.has_init {
                process.family.parent = namespace.init();
                process.family.session = namespace.init();
            }
            process.credentials = container.credentials();
        }
        for (fd, file, flags) in files {
            process
                .descriptors
                .replace(fd, self.open_files.open(file, flags), false);
        }
        let job = Job {
            leader,
            is_spared: command.is_spared,
            container: command.container.take(),
            owns_container,
            mounts,
            host_name: command.host_name.take(),
            command: Some(command),
            input,
            preload: None,
            shutdown: None,
            is_struck: false,
        };
        self.jobs.running.insert(id, job);
        Ok(())
    }

    /// Writes to the standard input of a job. Returns how many bytes now wait there.
    pub fn feed_job(&mut self, id: JobId, bytes: &[u8]) -> usize {
        let Some(input) = self.jobs.running.get(&id).and_then(|job| job.input.as_ref()) else {
            return 0;
        };
        let mut pipe = input.pipe.borrow_mut();
        // A program that has closed its input simply gets nothing.
        _ = pipe.write(bytes);
        pipe.measure_input()
    }

    /// Closes the standard input of a job, which then reads to its end.
    pub fn close_input(&mut self, id: JobId) {
        if let Some(job) = self.jobs.running.get_mut(&id) {
            job.input = None;
        }
    }

    pub(crate) fn find_input(&self, id: JobId) -> Option<&PipeEnd> {
        self.jobs.running.get(&id)?.input.as_ref()
    }

    /// Kills all processes of a job, if it runs. The host is not told of that end.
    pub fn kill_job(&mut self, id: JobId, host: &mut dyn Host) {
        // This may come between two events, and the other machines must learn that its locks are gone. If catching up
        // fails, it does so again in the next event.
        let has_caught_up = self.catch_up().is_ok();
        self.remove_job(id, host);
        if has_caught_up {
            self.publish(host);
        }
    }

    pub(crate) fn remove_job(&mut self, id: JobId, host: &mut dyn Host) {
        let Some(&Job {
            leader, owns_container, ..
        }) = self.jobs.running.get(&id)
        else {
            return;
        };
        let pids = self.list_processes_of(id);
        if owns_container {
            self.kill_joined_jobs(id, leader.namespace, host);
            self.threads.forget_namespace(leader.namespace);
        }
        if leader.is_in_container() {
            // Process 1 must not adopt what only the end of a job kills. PostgreSQL would take that for a crash.
            self.processes.zombies.retain(|it| !pids.contains(&it.family.parent));
            for pid in &pids {
                self.processes.get(*pid).family.parent = Pid::INIT;
            }
        }
        for pid in pids {
            self.remove_process(pid, Exit::Signal(libc::SIGKILL), host);
        }
        self.jobs.running.remove(&id);
    }

    /// Returns the command of a container whose process 1 is an [init](Container::has_init).
    pub(crate) fn find_child_of_init(&self, namespace: Namespace) -> Option<Pid> {
        let mut jobs = self.jobs.running.values();
        let job = jobs.find(|job| job.owns_container && job.leader.namespace == namespace)?;
        Some(job.leader).filter(|leader| !leader.leads_container())
    }

    fn kill_joined_jobs(&mut self, owner: JobId, namespace: Namespace, host: &mut dyn Host) {
        let leaders = self.jobs.running.iter().map(|(id, job)| (*id, job.leader));
        let joined: Vec<_> = leaders
            .filter(|(id, leader)| *id != owner && leader.namespace == namespace)
            .collect();
        for (id, leader) in joined {
            host.end_job(id, self.describe_process(leader), End::Killed(libc::SIGKILL));
            self.remove_job(id, host);
        }
    }

    /// Returns the host name that a process sees.
    pub(crate) fn find_host_name(&self, pid: Pid) -> &str {
        let own = self.processes[pid].job.and_then(|id| self.jobs[&id].host_name.as_ref());
        own.unwrap_or(&self.identity.host_name)
    }

    /// Returns whether a process of a job has got an error of the disk within so many nanoseconds.
    pub fn has_met_disk_error(&self, id: JobId, within: u64) -> bool {
        self.jobs
            .disk_errors
            .get(&id)
            .is_some_and(|at| self.clock.now() <= *at + Duration::from_nanos(within))
    }

    /// Returns whether a call of the job has failed with `EIO` since this was last asked.
    pub fn take_io_error(&mut self, id: JobId) -> bool {
        self.jobs.with_io_error.remove(&id)
    }

    pub(crate) fn note_io_error(&mut self, pid: Pid) {
        let job = self.processes.find(pid).and_then(|process| process.job);
        self.jobs.with_io_error.extend(job);
    }

    pub(crate) fn note_disk_error(&mut self, pid: Pid) {
        if let Some(job) = self.processes.find(pid).and_then(|process| process.job) {
            self.jobs.disk_errors.insert(job, self.clock.now());
        }
    }

    /// Returns whether no fault of the disk may reach the files of a process.
    pub(crate) fn is_spared(&self, pid: Pid) -> bool {
        let job = self.processes.find(pid).and_then(|process| process.job);
        job.and_then(|id| self.jobs.running.get(&id))
            .is_some_and(|job| job.is_spared)
    }

    pub(crate) fn note_strike(&mut self, pid: Pid) {
        if let Some(job) = self.processes[pid].job.and_then(|id| self.jobs.running.get_mut(&id)) {
            job.is_struck = true;
        }
    }

    /// Returns whether a job has made the call after which it is to be [killed](crate::Interference::Kill).
    pub fn is_struck(&self, id: JobId) -> bool {
        self.jobs.running.get(&id).is_some_and(|job| job.is_struck)
    }

    /// Returns whether a job runs.
    pub fn has_job(&self, id: JobId) -> bool {
        self.jobs.running.contains_key(&id)
    }

    fn list_processes_of(&self, id: JobId) -> Vec<Pid> {
        let of_job = self.processes.list().filter(|process| process.job == Some(id));
        of_job.map(|process| process.pid).collect()
    }

    /// Answers the hypercalls of [`become_program`].
    pub(crate) fn answer_hypercall_of_job(&mut self, id: JobId, message: &[u8]) -> HypercallReply {
        let job = self.jobs.running.get_mut(&id).expect("a job outlives its processes");
        // In a shutdown, the others may outlive the first process.
        let has_executed = self.processes.find(job.leader).is_none_or(|first| first.has_executed);
        match job.command.take() {
            Some(command) => HypercallReply::Bytes(
                serde_json::to_vec(&(command.words, command.variables, command.directory)).expect("it has only texts"),
            ),
            // A program has made this call by chance.
            None if has_executed => HypercallReply::Bytes(Vec::new()),
            None => HypercallReply::End(End::Refused("exec", String::from_utf8_lossy(message).into_owned())),
        }
    }

    /// Takes one write to a channel of a job. Returns whether the bytes belong to the job's log.
    pub(crate) fn write_for_job(
        &mut self,
        id: JobId,
        channel: Channel,
        bytes: &[u8],
        writer: Pid,
        host: &mut dyn Host,
    ) -> bool {
        // Another job may have been sent the descriptor, and outlive this one.
        let Some(job) = self.jobs.running.get(&id) else {
            return false;
        };
        // The standard output of a job that is fed has its replies, and is no log.
        let is_log = channel == Channel::Errors || channel == Channel::Output && job.input.is_none();

        let destination = Destination::Job {
            job: id,
            channel,
            is_log,
        };
        if host.take_output(self.describe_process(writer), destination, bytes) {
            self.events.cut_short();
            self.note_last_writer();
        }
        is_log
    }
}
