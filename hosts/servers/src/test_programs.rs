//! The programs of `[[test]]`: when each starts, and what its end means. They share the machine of the first client.

use crate::basis::has_fault_struck;
use crate::endings::{self, RecentCrash};
use crate::file::{Names, Phase, Test};
use crate::machine::Machine;
use crate::python_start;
use crate::servers::find_excuse_of_test;
use simulator::{Duration, LocalTime, Time, Topic};
use squall_hosting::endings::{Cause, Crash, JobEnd, describe_exit};
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;
use squall_linux::{Command, End, JobId};
use squall_run::verdict::{Failure, FailureKind};

/// What the start of a program takes, beside `workload.think`. In the simulation it would take no time at all.
const START: Duration = Duration::from_millis(50);
/// How often the last tests look whether the servers are ready again.
const LOOK_EVERY: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub(crate) struct Tests {
    /// In the order in which they begin.
    copies: Vec<Copy>,
    /// When to look again whether the next can begin.
    next_look: Option<Time>,
}

#[derive(Clone)]
struct Copy {
    test: &'static Test,
    /// The place of the test in the file.
    place: usize,
    number: u16,
    job: JobId,
    state: State,
    /// Whether its first start has been made in the boot, and waits to go on.
    is_preloaded: bool,
    attempt: Attempt,
}

/// One start of a test.
#[derive(Clone, Default)]
struct Attempt {
    /// What its machine had sent until then, and how often known failures had ended a server.
    sent: u64,
    known_endings: usize,
    /// The servers that were down for one then. A refusal may arrive when its server is up again.
    down_at_start: Vec<JobId>,
    /// The latest crash of one of its processes, which may explain its exit code.
    crash: Option<RecentCrash>,
    /// The latest child that has missed a tool, and how the run ends if the test fails for that.
    missing_tool: Option<(RecentCrash, Failure)>,
    /// When it is taken for the known hang that it may be.
    cut_off_at: Option<Time>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// It starts at this time, if its turn has come.
    Due(Time),
    Running,
    Over,
}

/// Where a run stands.
#[derive(Clone, Copy)]
pub(crate) enum Stage {
    /// Before its first event.
    Boot,
    Run {
        now: Time,
        are_servers_ready: bool,
    },
}

impl Tests {
    /// Their jobs have the numbers from `first_job` on.
    pub(crate) fn new(tests: &'static [Test], first_job: JobId) -> Self {
        let mut tests: Vec<(usize, &Test)> = tests.iter().enumerate().collect();
        tests.sort_by_key(|(_, test)| test.phase);
        let numbered = tests
            .into_iter()
            .flat_map(|(place, test)| (1..=test.copies).map(move |number| (place, test, number)));
        let copies = numbered.zip(first_job..).map(|((place, test, number), job)| Copy {
            test,
            place,
            number,
            job,
            state: State::Due(Time::ZERO),
            is_preloaded: false,
            attempt: Attempt::default(),
        });
        let copies: Vec<Copy> = copies.collect();
        Self {
            next_look: (!copies.is_empty()).then_some(Time::ZERO),
            copies,
        }
    }

    /// Returns the first test that is not over.
    pub(crate) fn find_unfinished(&self) -> Option<&'static Test> {
        Some(self.copies.iter().find(|copy| copy.state != State::Over)?.test)
    }

    pub(crate) fn list_running(&self) -> impl Iterator<Item = &'static str> {
        let running = self.copies.iter().filter(|copy| copy.state == State::Running);
        running.map(|copy| copy.test.name.as_str())
    }

    pub(crate) fn is_setup_over(&self) -> bool {
        self.find_unfinished().is_none_or(|test| test.phase != Phase::Setup)
    }

    pub(crate) fn find_deadline(&self) -> Option<Time> {
        let running = self.copies.iter().filter(|copy| copy.state == State::Running);
        running
            .filter_map(|copy| copy.attempt.cut_off_at)
            .chain(self.next_look)
            .min()
    }

    /// Lets the tests of `faults` load their code at the end of the boot, where that is possible. Returns whether there
    /// were any. A later start cannot be made early, because a program reads the clock as it loads.
    pub(crate) fn preload(&mut self, machine: &mut Machine) -> bool {
        for copy in self.copies.iter_mut().filter(|copy| copy.test.phase == Phase::Faults) {
            let command = copy.fill_command(machine);
            if let Some(draws) = python_start::find_early_draws(&command) {
                machine.start(copy.job, &copy.test.name, command, None);
                // A start that the real machine refuses ends the run.
                copy.is_preloaded = machine.kernel.has_job(copy.job);
                if copy.is_preloaded {
                    machine.kernel.preload_job(copy.job, draws);
                }
            }
        }
        self.copies.iter().any(|copy| copy.is_preloaded)
    }

    /// Returns the copy whose job has crashed or ended. One that is only preloaded starts anew, and is judged then.
    fn find_started(&mut self, job: JobId) -> Option<&mut Copy> {
        self.copies
            .iter_mut()
            .find(|copy| copy.job == job && !copy.is_preloaded)
    }

    /// Starts the tests whose time has come, and returns whether there were any.
    pub(crate) fn start_due(&mut self, machine: &mut Machine, stage: Stage, context: &mut dyn MachineContext) -> bool {
        for copy in self.copies.iter_mut().filter(|copy| copy.state == State::Running) {
            if copy
                .attempt
                .cut_off_at
                .is_some_and(|at| context.true_time() >= Some(at))
            {
                copy.time_out(machine, "in half of the time that was left", context);
            }
        }
        let Some(first) = self.copies.iter().position(|copy| copy.state != State::Over) else {
            self.next_look = None;
            return false;
        };
        let phase = self.copies[first].test.phase;
        let Stage::Run { now, are_servers_ready } = stage else {
            let are_all_ready = machine.setup.record().order.has_all_come_up;
            return self.start_setup(machine, are_all_ready, context);
        };
        let scenario = &machine.setup.scenario;
        let faults_end = Time(scenario.time.chaos_ns);
        let settle = Duration(scenario.time.settle_ns);
        let quiet = Duration((2 * scenario.cluster.election.max_ns).min(settle.0 / 2));
        if now >= faults_end + settle {
            self.time_out(
                machine,
                &format!("{settle} after the faults ended (`time.settle`)"),
                context,
            );
            return false;
        }
        self.next_look = Some(faults_end + settle);
        // A server need not print its line again after a restart, so the wait for that has an end.
        let has_waited = are_servers_ready || now >= faults_end + Duration(settle.0 / 2);
        // After faults in the first start, a process may have begun only at the end of the last test of `setup`.
        let awaits_boot = self.copies[0].test.phase == Phase::Setup && !machine.setup.record().was_ready;
        if phase != Phase::Faults || awaits_boot && !has_waited {
            let is_quiet = now >= faults_end + quiet;
            if !is_quiet || !has_waited {
                self.next_look = Some((faults_end + quiet).max(now + LOOK_EVERY));
            }
            return match phase {
                Phase::Setup => is_quiet && self.start_setup(machine, has_waited, context),
                Phase::Faults => false,
                Phase::End => is_quiet && has_waited && self.copies[first].start(machine, context),
            };
        }
        let mut has_started = false;
        for copy in self.copies.iter_mut().filter(|copy| copy.test.phase == Phase::Faults) {
            match copy.state {
                State::Due(at) if at <= now => has_started |= copy.start(machine, context),
                State::Due(at) => self.next_look = self.next_look.min(Some(at)),
                State::Running | State::Over => {}
            }
        }
        has_started
    }

    /// Starts the tests of `setup` that have nothing left to wait for, and returns whether there were any.
    fn start_setup(&mut self, machine: &mut Machine, are_all_ready: bool, context: &mut dyn MachineContext) -> bool {
        let mut has_started = false;
        for copy in self.copies.iter_mut().filter(|copy| copy.test.phase == Phase::Setup) {
            let setup = &machine.setup;
            let may_start = setup
                .record()
                .order
                .may_start_test(setup.file, copy.test, are_all_ready);
            if may_start && copy.state != State::Over {
                has_started |= copy.start(machine, context);
            }
        }
        has_started
    }

    /// Fails the tests that are not over by a time, which `when` describes.
    pub(crate) fn time_out(&mut self, machine: &mut Machine, when: &str, context: &mut dyn MachineContext) {
        // A test that has not begun is to blame only if no other can have held it up.
        let is_any_running = self.list_running().next().is_some();
        let first = self.copies.iter().position(|copy| copy.state != State::Over);
        for (index, copy) in self.copies.iter_mut().enumerate() {
            if copy.state == State::Running || Some(index) == first && !is_any_running {
                copy.time_out(machine, when, context);
            }
            machine.setup.record().order.note_end_of_test(copy.place);
        }
        // The run goes on only if it skips this property, or knows the failure.
        self.copies.clear();
        self.next_look = None;
    }

    pub(crate) fn take_crash(
        &mut self,
        machine: &Machine,
        job: JobId,
        crash: &Crash,
        context: &mut dyn MachineContext,
    ) {
        let Some(copy) = self.find_started(job) else {
            return;
        };
        let name = &copy.test.name;
        let now = machine.now(context);
        if let Some(excuse) = find_excuse_of_test(crash) {
            if excuse == Excuse::MissingTool {
                let failure = endings::describe_crash_of_test(crash, name, &copy.describe());
                copy.attempt.missing_tool = Some((RecentCrash::new(crash, now), failure));
            }
            return machine.setup.record().incidents.excuse(name, excuse);
        }
        let earlier = copy.attempt.crash.replace(RecentCrash::new(crash, now));
        if earlier.is_some_and(|earlier| earlier.is_repeated_by(crash, now)) {
            return;
        }
        let failure = endings::describe_crash_of_test(crash, name, &copy.describe());
        // A test may raise an exception for a server that is down, but has no reason to use an invalid address.
        if matches!(crash.cause, Cause::Panic(_)) {
            copy.fail(machine, failure);
        } else {
            machine.setup.fail(failure);
        }
    }

    pub(crate) fn take_end(
        &mut self,
        machine: &Machine,
        job: JobId,
        ended: &JobEnd,
        stage: Stage,
        context: &mut dyn MachineContext,
    ) {
        let Some(copy) = self.find_started(job) else {
            return;
        };
        let how = describe_exit(&ended.end);
        context.tell_of("test-ends", &copy.test.name, &format!("{} has {how}", copy.describe()));
        copy.state = State::Over;
        let scenario = &machine.setup.scenario;
        copy.judge_end(machine, ended, machine.now(context));
        let mut record = machine.setup.record();
        record.order.note_end_of_test(copy.place);
        let before_faults = &mut record.coverage.tests_before_faults;
        if context.exposure().is_some_and(has_fault_struck) {
            before_faults.remove(copy.test.name.as_str());
        } else {
            before_faults.insert(&copy.test.name);
        }
        if let Stage::Run { now, .. } = stage
            && copy.test.repeats
        {
            let think = scenario.workload.think;
            // Shrinking makes this decision 0, and fewer starts are the simpler run.
            let saved = context
                .stream()
                .on(Topic::Process, |stream| stream.range(0, think.max_ns - think.min_ns));
            let next = now + START + Duration(think.max_ns - saved);
            if next < Time(scenario.time.chaos_ns) {
                copy.state = State::Due(next);
            }
        }
    }
}

impl Copy {
    fn describe(&self) -> String {
        match self.test.copies {
            1 => format!("the test {}", self.test.name),
            _ => format!("copy {} of the test {}", self.number, self.test.name),
        }
    }

    fn judge_end(&self, machine: &Machine, ended: &JobEnd, now: LocalTime) {
        let name = &self.test.name;
        let has_passed = ended.end == End::Exited(0);
        if !has_passed
            && !self
                .attempt
                .crash
                .as_ref()
                .is_some_and(|crash| crash.explains(ended, now))
        {
            // A test that has said more since then has done without the tool.
            let missing_tool = self
                .attempt
                .missing_tool
                .as_ref()
                .filter(|(crash, _)| crash.is_last_word_of(ended));
            let of_tool = missing_tool.map(|(_, failure)| failure.clone());
            let of_other = of_tool.or_else(|| endings::find_other_party(ended, &self.describe(), "failed"));
            let of_test = || endings::describe_exit_of_test(ended, name, &self.describe());
            self.fail(machine, of_other.unwrap_or_else(of_test));
        }
        let mut record = machine.setup.record();
        record.has_checked |= self.test.phase != Phase::Setup;
        let has_failed_run = record.has_failed();
        let (started, passed) = record.tests.entry(name).or_default();
        if has_passed && self.attempt.crash.is_none() {
            *passed += 1;
            record.coverage.tests_with_verdict.insert(name);
        } else if !has_failed_run {
            // A sweep in which a test never passes would be inconclusive, although the reason is known.
            *started -= 1;
        }
    }

    fn time_out(&mut self, machine: &mut Machine, when: &str, context: &mut dyn MachineContext) {
        let name = &self.test.name;
        machine.setup.digest_outcome(name, "a timeout", context);
        self.fail(
            machine,
            endings::describe_hang(name, when, &machine.kernel.job_tail(self.job)),
        );
        machine.setup.record().order.note_end_of_test(self.place);
        let was_running = std::mem::replace(&mut self.state, State::Over) == State::Running;
        if was_running && !machine.setup.record().has_failed() {
            machine.kill(self.job, context);
            let mut record = machine.setup.record();
            record.has_checked |= self.test.phase != Phase::Setup;
            record.tests.entry(name).or_default().0 -= 1;
        }
    }

    /// Fails the run, unless the failure is known, or may only follow from one that is or from a missing dependency.
    fn fail(&self, machine: &Machine, failure: Failure) {
        let mut record = machine.setup.record();
        // A test under faults must expect a server to be down for a while, but not for good.
        let mut down = self.attempt.down_at_start.clone();
        down.extend(record.known_outages.keys().map(|(_, job)| *job));
        if self.test.phase != Phase::Faults {
            down.extend(record.known_endings.iter().skip(self.attempt.known_endings));
        }
        let has_met_outage = down.iter().any(|server| record.contacts.may_be_missed(*server));
        let may_be_excused = machine.sent > self.attempt.sent
            && failure.kind != FailureKind::Inconclusive
            && !failure.is_known(&machine.setup.scenario);
        if may_be_excused && record.dependencies.take_blame().is_some() {
            // The run ends as inconclusive, and names the dependency.
            return;
        }
        if may_be_excused && has_met_outage {
            record.incidents.excuse(&self.test.name, Excuse::KnownOutage);
            record.coverage.tests_excused.insert(&self.test.name);
        } else {
            record.coverage.tests_with_verdict.insert(&self.test.name);
            record.fail(failure, &machine.setup.scenario);
        }
    }

    /// A test that is known to hang gets only half of the time that is left, so that the tests after it still run.
    fn find_cut_off(&self, machine: &Machine, context: &dyn MachineContext) -> Option<Time> {
        let scenario = &machine.setup.scenario;
        let from = context.true_time()?.0.max(scenario.time.chaos_ns);
        let left = (scenario.time.chaos_ns + scenario.time.settle_ns).saturating_sub(from);
        let is_known = endings::describe_hang(&self.test.name, "", "").is_known(scenario);
        is_known.then_some(Time(from + left / 2))
    }

    /// Starts it unless it runs, and returns whether it has.
    fn start(&mut self, machine: &mut Machine, context: &mut dyn MachineContext) -> bool {
        if std::mem::replace(&mut self.state, State::Running) == State::Running {
            return false;
        }
        context.tell("test-starts", &format!("starts {}", self.describe()));
        machine.setup.record().tests.entry(&self.test.name).or_default().0 += 1;
        let down_at_start = machine
            .setup
            .record()
            .known_outages
            .keys()
            .map(|(_, job)| *job)
            .collect();
        self.attempt = Attempt {
            sent: machine.sent,
            known_endings: machine.setup.record().known_endings.len(),
            down_at_start,
            crash: None,
            missing_tool: None,
            cut_off_at: self.find_cut_off(machine, context),
        };
        if std::mem::take(&mut self.is_preloaded) {
            if machine.kernel.release_job(self.job) {
                return true;
            }
            machine.kill(self.job, context);
        }
        let command = self.fill_command(machine);
        machine.start(self.job, &self.test.name, command, None);
        true
    }

    fn fill_command(&self, machine: &Machine) -> Command {
        let names = Names {
            number: self.number,
            ..machine.setup.names_on(machine.me)
        };
        let has_input = false;
        self.test.command.fill(&names, has_input)
    }
}
