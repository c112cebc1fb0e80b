//! One boot of a node or of a client: a kernel and its jobs. It does not know what a job is for. `output` has what
//! becomes of the lines that they write, and `forbidden` those that `expect.never` rules out.

mod forbidden;
mod functions;
mod output;

use crate::disk::IdealDisk;
use crate::drains::OpenRequests;
use crate::file::{Command, Process, Readiness};
use crate::settings::is_durable;
use crate::setup::Setup;
use crate::{console, loops, races};
use output::{EventOwner, Job};
use simulator::internal::delays::Delays;
use simulator::internal::volume::VOLUME_BYTES_MAX;
use simulator::{Endpoint, LocalTime, Ratio, StopSignal, Stream, SyncToken};
use squall_engine::internal::machine::Identity;
use squall_fs::{FileError, Volume, VolumeCopy};
use squall_hosting::endings::{Crash, JobEnd, describe_limit};
use squall_hosting::hosted::MachineContext;
use squall_hosting::linux::{self, Event, HostedKernel, Stop};
use squall_hosting::settings::{TASK_DELAYS, make_delays};
use squall_linux::{Boot, JobId, Limit, Reading, Rules, SharedDisk};
use squall_net::packet::Packet;
use squall_net::sockets::{LinkCopies, Wiring};
use squall_run::verdict::Failure;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::sync::Arc;

/// What a sync of an ideal disk takes, in nanoseconds. Without any time, a program that only syncs would stop the
/// clock.
const SYNC_NS: u64 = 100_000;

/// The shortest and the longest pause before TCP sends again, until a machine is exposed. Those of the scenario would
/// keep its runs from sharing a boot with those of others.
const RETRY: u64 = 20_000_000;
const RETRY_MAX: u64 = 400_000_000;

const NO_DELAYS: Delays = Delays { ppm: 0, longest: 0 };

/// What a job has done that its owner must deal with.
pub(crate) enum Notice {
    /// The client has written a line that may be a reply.
    Reply(String),
    /// An observer has written a line.
    Captured(String),
    /// A process of it has crashed. That comes before the end which follows from it.
    Crashed(JobId, Box<Crash>),
    Ended(JobId, Box<JobEnd>),
}

/// What the patterns of a machine's processes have found.
#[derive(Clone, Default)]
pub(crate) struct Seen {
    pub is_leader: Option<bool>,
    pub situations: Vec<&'static str>,
    /// The job whose thread has last reached a situation.
    pub last_job: Option<JobId>,
}

pub(crate) struct Machine {
    pub me: Endpoint,
    pub setup: Rc<Setup>,
    pub kernel: HostedKernel,
    pub volume: Volume,
    pub seen: Seen,
    /// How many packets it has sent to other machines.
    pub sent: u64,
    /// The version of the latest upgrade of the whole node.
    pub version: u32,
    pub requests: OpenRequests,
    jobs: BTreeMap<JobId, Job>,
    ideal_disk: Option<IdealDisk>,
    /// When the syncs of that disk end.
    synced_at: Option<LocalTime>,
}

/// What a machine boots with.
pub(crate) struct Start {
    pub me: Endpoint,
    pub boots: u32,
    pub reading: Reading,
    pub seed: u64,
    pub version: u32,
    pub volume: Volume,
    /// Whether its disk is empty, and so needs the files of its commands.
    pub is_new: bool,
}

impl Machine {
    /// Boots a machine for these commands. It has an ideal disk and no faults until it is [exposed](Self::expose).
    pub(crate) fn boot(setup: &Rc<Setup>, start: Start, commands: &[&Command]) -> Result<Self, Box<Failure>> {
        let Start { me, boots, .. } = start;
        let cluster = setup.cluster_at(me);
        let number = count_before(me, setup);
        // Shrinking can make the seed the same for all machines, so the machine and its boot count too.
        let index = u64::from(number) << 32 | u64::from(boots);
        let mut disk = IdealDisk::new(
            &start.volume,
            setup.scenario.disk.model,
            Stream::new(start.seed, "server-disk", index),
        );
        disk.prepare(setup, me, boots, start.is_new, commands);
        if start.is_new {
            setup.containers.borrow_mut().note_wipe(me);
        }
        let readable = commands.iter().flat_map(|command| command.readable.iter().cloned());
        let boot = Boot {
            node: number,
            identity: linux::convert_identity(Identity::new(&cluster, me, boots, None)),
            wiring: Wiring {
                clients: Arc::new(u64::from(setup.file.count_warm_clients()).into()),
                retry: RETRY,
                retry_max: RETRY_MAX,
                ..without_faults(setup.network.wire(me, &cluster))
            },
            reading: shift(start.reading, setup),
            random: Stream::new(start.seed, "server-machine", index),
            delays: NO_DELAYS,
            rules: Rules {
                has_clock_nudges: true,
                ..linux::find_rules(&cluster)
            },
            volume: start.volume.clone(),
            declared: readable.chain(setup.file.readable.iter().cloned()).collect(),
            has_program: false,
        };
        let launcher = setup.launcher().map(Rc::as_ref);
        let mut kernel = HostedKernel::boot(me.to_string(), boot, launcher, "")?;
        kernel.mount(Arc::clone(&setup.file.mounts));
        if setup.file.confines_reads {
            kernel.confine_reads();
        }
        if commands.iter().any(|command| !command.mounts.is_empty()) {
            kernel.share_disk(&setup.shared_disk);
        }
        kernel.expect_loops(loops::list(&setup.scenario));
        Ok(Self {
            me,
            setup: Rc::clone(setup),
            kernel,
            volume: start.volume,
            seen: Seen::default(),
            sent: 0,
            version: start.version,
            requests: OpenRequests::default(),
            jobs: BTreeMap::new(),
            ideal_disk: Some(disk),
            synced_at: None,
        })
    }

    /// Makes all that a node has written durable, as it would be some time after a real start.
    pub(crate) fn settle(&mut self, now: LocalTime) {
        self.end_ideal_syncs(now);
        if let Some(disk) = &mut self.ideal_disk {
            disk.sync_all();
        }
    }

    /// Gives it the scenario's network. A node also gets the simulator's disk, and the faults of sockets and threads.
    pub(crate) fn expose(&mut self) {
        let cluster = self.setup.cluster_at(self.me);
        let wiring = self.setup.network.wire(self.me, &cluster);
        if self.me.node().is_none() {
            return self.kernel.rewire(without_faults(wiring), NO_DELAYS);
        }
        self.ideal_disk = None;
        let delays = make_delays(cluster.number(TASK_DELAYS.name), cluster.scenario);
        self.kernel.rewire(wiring, delays);
        // A server that makes no claim about restarts is not failed for the lack of `SO_REUSEADDR`, unless the user's
        // own scenario asks for them.
        if cluster.scenario.expect.is_generic && !is_durable(cluster.scenario) {
            self.kernel.free_lingering_ports();
        }
        let has_only_fixtures = self.me.node().is_some_and(|it| self.setup.file.has_only_fixtures(it));
        if races::are_drawn(self.setup.file, cluster.scenario) && !has_only_fixtures {
            races::begin(&mut self.kernel, cluster.scenario, self.setup.file.nodes);
        }
        self.watch_functions();
    }

    /// Gives its programs other random bytes than the other runs of the same boot have.
    pub(crate) fn reseed(&mut self, seed: u64) {
        let index = count_before(self.me, &self.setup).into();
        self.kernel.reseed(Stream::new(seed, "server-machine", index));
    }

    /// Returns a copy for the run of `setup`, with `volume` as its disk. It must be [exposed](Self::expose) before it
    /// runs, since it has the original's network until then.
    pub(crate) fn copy(
        &mut self,
        setup: &Rc<Setup>,
        volume: &Volume,
        shared: &SharedDisk,
        links: &mut LinkCopies,
    ) -> io::Result<Self> {
        Ok(Self {
            me: self.me,
            setup: Rc::clone(setup),
            kernel: self
                .kernel
                .copy(&mut VolumeCopy::new(&self.volume, volume), Some(shared), links)?,
            volume: volume.clone(),
            seen: self.seen.clone(),
            sent: self.sent,
            version: self.version,
            // Those of a boot are not followed.
            requests: OpenRequests::default(),
            jobs: self.jobs.clone(),
            ideal_disk: self.ideal_disk.as_ref().map(|disk| disk.copy(volume)),
            synced_at: self.synced_at,
        })
    }

    /// Starts a job. One for a `process` has patterns, and one that `has_input` writes replies.
    pub(crate) fn start(
        &mut self,
        id: JobId,
        name: &'static str,
        mut command: squall_linux::Command,
        process: Option<&'static Process>,
    ) {
        if let Some(process) = process.filter(|_| command.joins.is_none()) {
            self.renew_container(id, process);
        }
        if let Some(container) = &mut command.container {
            let owner = command.joins.unwrap_or(id);
            container.generation = self.setup.containers.borrow().find_generation(self.me, owner);
        }
        let is_ready = process.is_none_or(|process| matches!(process.ready, Readiness::AtOnce));
        self.jobs
            .insert(id, Job::new(name, process, command.has_input, is_ready));
        let launcher = self.setup.launcher().expect("this machine has booted");
        if let Err(failure) = self.kernel.start_job(id, command, launcher) {
            self.setup.record().halt(*failure);
        }
    }

    /// Returns the version of the latest upgrade that has reached a process. With an odd one, it starts with its second
    /// command.
    pub(crate) fn find_version(&self, job: JobId) -> u32 {
        let own = self.setup.containers.borrow().find_own_version(self.me, job);
        // The versions of a node's upgrades only rise.
        own.max(self.version)
    }

    /// Gives a process that is about to start a new container, if its last start was with another image.
    fn renew_container(&self, job: JobId, process: &Process) {
        let version = self.find_version(job);
        let mut containers = self.setup.containers.borrow_mut();
        if let Some(command) = containers.note_start(self.me, job, process, version) {
            let unused = Stream::new(0, "server-disk", 0);
            let mut disk = IdealDisk::new(&self.volume, self.setup.scenario.disk.model, unused);
            disk.fill_container(&self.setup, self.me, command, containers.find_generation(self.me, job));
        }
    }

    /// Turns the standard output of a job that has just been started into notices.
    pub(crate) fn capture_output(&mut self, id: JobId) {
        self.jobs.get_mut(&id).expect("the job runs").is_captured = true;
    }

    pub(crate) fn is_running(&self, id: JobId) -> bool {
        self.jobs.contains_key(&id)
    }

    pub(crate) fn is_ready(&self, id: JobId) -> bool {
        self.jobs.get(&id).is_some_and(|job| job.is_ready && !job.awaits_health)
    }

    /// Returns whether a job would be ready if it had no health check.
    pub(crate) fn seems_ready(&self, id: JobId) -> bool {
        self.jobs.get(&id).is_some_and(|job| job.is_ready)
    }

    /// Leaves it to a health check whether a job is ready.
    pub(crate) fn set_health(&mut self, id: JobId, is_healthy: bool) {
        if let Some(job) = self.jobs.get_mut(&id) {
            job.awaits_health = !is_healthy;
            job.is_ready |= is_healthy;
        }
    }

    /// Has an event end as soon as a running job has read a request. Returns whether it has one to answer now.
    pub(crate) fn await_request(&mut self, id: JobId) -> bool {
        self.requests.forget_ended(id);
        let job = self.jobs.get_mut(&id).expect("the job runs");
        job.has_met_request |= !self.requests.list_unanswered(id).is_empty();
        job.awaits_request = !job.has_met_request;
        job.has_met_request
    }

    /// Sends its stop signal to a running job.
    pub(crate) fn terminate(&mut self, id: JobId, signal: StopSignal) {
        self.await_request(id);
        self.kernel.terminate_job(id, signal.number().into());
        let job = self.jobs.get_mut(&id).expect("the job runs");
        job.is_stopping = true;
        job.awaits_request = false;
    }

    pub(crate) fn kill(&mut self, id: JobId, context: &mut dyn MachineContext) {
        let (kernel, mut owner) = self.split(context);
        kernel.kill_job(id, &mut owner);
        self.jobs.remove(&id);
    }

    pub(crate) fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        self.kernel.end_sync(token, result, now);
    }

    fn end_ideal_syncs(&mut self, now: LocalTime) {
        self.synced_at = None;
        for token in self.ideal_disk.iter_mut().flat_map(IdealDisk::end_syncs) {
            self.kernel.end_sync(token, Ok(()), now);
        }
    }

    /// Returns its own clock, which began before the run's.
    pub(crate) fn now(&self, context: &mut dyn MachineContext) -> LocalTime {
        shift(context.read_clock(), &self.setup).local
    }

    /// Returns when it next has something to do, or when its owner has at `also`. Unlike `also`, the result is on the
    /// clock of its context.
    pub(crate) fn find_deadline(&self, also: Option<LocalTime>) -> Option<LocalTime> {
        let next = [self.kernel.deadline(), self.synced_at, also]
            .into_iter()
            .flatten()
            .min()?;
        Some(self.to_simulator_time(next))
    }

    pub(crate) fn to_simulator_time(&self, own: LocalTime) -> LocalTime {
        LocalTime(own.0.saturating_sub(self.setup.head_start.get()))
    }

    /// Runs its jobs for one event.
    pub(crate) fn advance(
        &mut self,
        packet: Option<(Endpoint, Packet)>,
        context: &mut dyn MachineContext,
    ) -> Vec<Notice> {
        let reading = shift(context.read_clock(), &self.setup);
        if self.synced_at.is_some_and(|at| at <= reading.local) {
            self.end_ideal_syncs(reading.local);
        }
        let are_faults_over = context
            .true_time()
            .is_some_and(|now| now.0 >= self.setup.scenario.time.chaos_ns);
        if are_faults_over && self.kernel.end_races() {
            self.setup.record().reach_of_holds.examine(&self.kernel);
        }
        let (kernel, mut owner) = self.split(context);
        let Event { crashes, stop, endless } = kernel.run(reading, packet, &mut owner);
        let EventOwner {
            notices: later,
            forbidden,
            ..
        } = owner;
        if let Some(found) = endless {
            loops::note(*found);
        }
        for sighting in forbidden {
            self.setup.fail(sighting.describe(self.me, context.true_time()));
        }
        let to_notice = |crash: Crash| {
            Some(Notice::Crashed(
                crash.job.filter(|job| *job != console::JOB)?,
                Box::new(crash),
            ))
        };
        let mut notices: Vec<Notice> = crashes.into_iter().filter_map(to_notice).collect();
        // After a cut of the power, a call fails only because the disk is gone. No code has run since.
        if context.has_lost_power() {
            notices.extend(later.into_iter().filter(|notice| matches!(notice, Notice::Ended(..))));
            return notices;
        }
        for notice in &notices {
            if let Notice::Crashed(job, _) = notice {
                self.setup.digest_outcome(&job.to_string(), "a crash", context);
            }
        }
        notices.extend(later);
        if let Some(Stop::Halted(failure)) = stop {
            console::end(Err(failure.message.clone()));
            self.setup.record().halt(*failure);
        }
        if let Some(disk) = &self.ideal_disk {
            if disk.has_syncs() {
                self.synced_at.get_or_insert(LocalTime(reading.local.0 + SYNC_NS));
            }
            if disk.held_bytes > VOLUME_BYTES_MAX {
                let advice = "its files take more than 2 GiB. Have it write less";
                let failure = describe_limit(&self.me.to_string(), Limit::Memory, advice);
                self.setup.record().halt(failure);
            }
        }
        notices
    }

    fn split<'a>(&'a mut self, context: &'a mut dyn MachineContext) -> (&'a mut HostedKernel, EventOwner<'a>) {
        let owner = EventOwner {
            context,
            me: self.me,
            setup: &self.setup,
            jobs: &mut self.jobs,
            seen: &mut self.seen,
            sent: &mut self.sent,
            requests: &mut self.requests,
            ideal_disk: self.ideal_disk.as_mut(),
            notices: Vec::new(),
            forbidden: Vec::new(),
        };
        (&mut self.kernel, owner)
    }
}

/// Returns the number of a machine in its run. The nodes come first.
fn count_before(machine: Endpoint, setup: &Setup) -> u16 {
    match machine {
        Endpoint::Node(node) => node.0,
        Endpoint::Client(client) => setup.file.nodes + client.0,
    }
}

fn without_faults(wiring: Wiring) -> Wiring {
    Wiring {
        partial: Ratio::ZERO,
        resets: Ratio::ZERO,
        accept_errors: Ratio::ZERO,
        ..wiring
    }
}

fn shift(reading: Reading, setup: &Setup) -> Reading {
    Reading {
        local: LocalTime(reading.local.0 + setup.head_start.get()),
        ..reading
    }
}
