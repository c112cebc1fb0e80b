//! The programs of `[[test]]`: when each starts, and what its end means. They share the machine of the first client.

use crate::file::{Names, Phase, Test};
use crate::machine::{Machine, Port};
use crate::record::TEST;
use simulator::{Duration, Time, Topic};
use squall_base::names::intern;
use squall_engine::prelude::Broken;
use squall_engine::verdict::FailureKind;
use squall_hosting::linux::{blame_gap, describe_exit, quote_last_words};
use squall_linux::{End, JobEnd, JobId};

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
    number: u16,
    job: JobId,
    state: State,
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
    /// Before its first event. All servers are ready.
    WarmUp,
    Run {
        now: Time,
        are_servers_ready: bool,
    },
}

impl Tests {
    /// Their jobs have the numbers from `first_job` on.
    pub(crate) fn new(tests: &'static [Test], first_job: JobId) -> Self {
        let mut tests: Vec<&Test> = tests.iter().collect();
        tests.sort_by_key(|test| test.phase);
        let numbered = tests
            .into_iter()
            .flat_map(|test| (1..=test.copies).map(move |number| (test, number)));
        let copies = numbered.zip(first_job..).map(|((test, number), job)| Copy {
            test,
            number,
            job,
            state: State::Due(Time::ZERO),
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

    pub(crate) fn is_setup_over(&self) -> bool {
        self.find_unfinished().is_none_or(|test| test.phase != Phase::Setup)
    }

    pub(crate) fn find_deadline(&self) -> Option<Time> {
        self.next_look
    }

    /// Starts the tests whose time has come, and returns whether there were any.
    pub(crate) fn start_due(&mut self, machine: &mut Machine, stage: Stage, port: &mut dyn Port) -> bool {
        let Some(first) = self.copies.iter().position(|copy| copy.state != State::Over) else {
            self.next_look = None;
            return false;
        };
        let phase = self.copies[first].test.phase;
        let Stage::Run { now, are_servers_ready } = stage else {
            return phase == Phase::Setup && self.copies[first].start(machine, port);
        };
        let scenario = &machine.setup.scenario;
        let faults_end = Time(scenario.time.chaos_ns);
        let settle = Duration(scenario.time.settle_ns);
        let quiet = Duration((2 * scenario.cluster.election.max_ns).min(settle.0 / 2));
        if now >= faults_end + settle {
            self.time_out(machine, &format!("{settle} after the faults ended (`time.settle`)"));
            return false;
        }
        self.next_look = Some(faults_end + settle);
        if phase != Phase::Faults {
            // A server need not print its line again after a restart, so the wait for that has an end.
            let has_waited = are_servers_ready || now >= faults_end + Duration(settle.0 / 2);
            if now >= faults_end + quiet && has_waited {
                return self.copies[first].start(machine, port);
            }
            self.next_look = Some((faults_end + quiet).max(now + LOOK_EVERY));
            return false;
        }
        let mut has_started = false;
        for copy in self.copies.iter_mut().filter(|copy| copy.test.phase == Phase::Faults) {
            match copy.state {
                State::Due(at) if at <= now => has_started |= copy.start(machine, port),
                State::Due(at) => self.next_look = self.next_look.min(Some(at)),
                State::Running | State::Over => {}
            }
        }
        has_started
    }

    /// Fails the first test that is not over by a time, which `when` describes.
    pub(crate) fn time_out(&mut self, machine: &Machine, when: &str) {
        if let Some(copy) = self.copies.iter().find(|copy| copy.state != State::Over) {
            let message = format!("the test {} has not ended {when}", copy.test.name);
            let details = quote_last_words(&machine.kernel.job_tail(copy.job));
            let broken = Broken::new(intern(&copy.test.name), message).reported_as(FailureKind::Liveness, details);
            machine.setup.record().violate(TEST, broken);
        }
        // The run goes on only if it skips this property.
        self.copies.clear();
        self.next_look = None;
    }

    pub(crate) fn take_end(
        &mut self,
        machine: &Machine,
        job: JobId,
        ended: &JobEnd,
        stage: Stage,
        port: &mut dyn Port,
    ) {
        let Some(copy) = self.copies.iter_mut().find(|copy| copy.job == job) else {
            return;
        };
        let how = describe_exit(&ended.end);
        port.tell("test-ends", &format!("{} has {how}", copy.describe()));
        copy.state = State::Over;
        let scenario = &machine.setup.scenario;
        let mut record = machine.setup.record();
        if ended.end == End::Exited(0) {
            let (_, passed) = record.tests.entry(&copy.test.name).or_default();
            *passed += 1;
            record.has_checked |= copy.test.phase != Phase::Setup;
        } else if let Some(gap) = &ended.gap {
            record.halt(blame_gap(gap, &copy.describe(), "failed", &ended.last_words));
        } else {
            let broken = Broken::new(intern(&copy.test.name), format!("{} has {how}", copy.describe()));
            let details = quote_last_words(&ended.last_words);
            record.violate(TEST, broken.reported_as(FailureKind::Safety, details));
        }
        if let Stage::Run { now, .. } = stage
            && copy.test.repeats
        {
            let think = scenario.workload.think;
            // Shrinking makes this decision 0, and fewer starts are the simpler run.
            let saved = port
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

    /// Starts it unless it runs, and returns whether it has.
    fn start(&mut self, machine: &mut Machine, port: &mut dyn Port) -> bool {
        if std::mem::replace(&mut self.state, State::Running) == State::Running {
            return false;
        }
        port.tell("test-starts", &format!("starts {}", self.describe()));
        machine.setup.record().tests.entry(&self.test.name).or_default().0 += 1;
        let names = Names {
            number: self.number,
            ..machine.setup.names_on(machine.me)
        };
        let has_input = false;
        let command = self.test.command.fill(&names, has_input);
        machine.start(self.job, &self.test.name, command, None);
        true
    }
}
