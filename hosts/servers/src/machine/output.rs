//! A machine as the owner of its kernel. Most of that is what becomes of the lines that its jobs write.
//!
//! A node or client may print 500,000 lines and 256 MiB in ten simulated seconds, with at most 100,000 writes in one
//! second.

use super::forbidden::{Evidence, Sighting, is_forbidden};
use super::{Notice, Seen};
use crate::assertions::{self, Line, Outcome};
use crate::calls::{Party, Stage};
use crate::disk::IdealDisk;
use crate::drains::OpenRequests;
use crate::file::{Pattern, Process, Readiness};
use crate::setup::Setup;
use crate::{console, packets, races, real_view};
use serde_json::{Value, json};
use simulator::trace::LogLevel;
use simulator::{Endpoint, StopSignal, Stream};
use squall_base::{log_lines, plain};
use squall_engine::internal::account::NOT_EXERCISED;
use squall_fs::{Controller, Device};
use squall_hosting::endings::{JobEnd, is_missing_program};
use squall_hosting::hosted::MachineContext;
use squall_hosting::linux::Owner;
use squall_linux::{
    Access, Channel, Contact, End, Injection, Interference, JobId, Observation, Reached, StreamEnd, Traffic,
};
use squall_net::packet::{Body, Link, Packet};
use squall_run::binding;
use squall_run::verdict::{Failure, FailureKind};
use std::collections::BTreeMap;
use std::io::Write;
use std::rc::Rc;
use std::sync::Arc;

/// Beyond this, a line is taken without waiting for its end. A reply may hold a whole set.
const LINE_BYTES_MAX: usize = 8 << 20;
/// How much of a line is logged, and searched for patterns.
const LOGGED_BYTES_MAX: usize = 4 << 10;
/// How much of one machine's log goes into a trace.
const TRACED_BYTES_MAX: usize = 16 << 20;
/// How many lines of one event can fail the run. A server may print the same known one in a loop.
const FORBIDDEN_MAX: usize = 100;
/// The most kinds of lines that are remembered of a boot.
const ROUTINE_MAX: usize = 2_000;

#[derive(Clone)]
pub(super) struct Job {
    name: &'static str,
    process: Option<&'static Process>,
    writes_replies: bool,
    /// Whether its owner gets the lines of its standard output, which are then no log.
    pub is_captured: bool,
    pub is_ready: bool,
    /// Whether its health check has yet to pass. Until then, `is_ready` only says that the check is worth a try.
    pub awaits_health: bool,
    /// Whether it has had its stop signal.
    pub is_stopping: bool,
    /// Whether the event is to end as soon as it has read a request, for its stop signal.
    pub awaits_request: bool,
    /// Whether a request has waited for its answer since then, or since that signal.
    pub has_met_request: bool,
    /// For each channel, what it has written after its last line feed.
    unfinished: [Vec<u8>; 3],
}

impl Job {
    pub(super) fn new(
        name: &'static str,
        process: Option<&'static Process>,
        writes_replies: bool,
        is_ready: bool,
    ) -> Self {
        Self {
            name,
            process,
            writes_replies,
            is_captured: false,
            is_ready,
            awaits_health: false,
            is_stopping: false,
            awaits_request: false,
            has_met_request: false,
            unfinished: Default::default(),
        }
    }
}

/// It lasts for one event.
pub(super) struct EventOwner<'a> {
    pub context: &'a mut dyn MachineContext,
    pub me: Endpoint,
    pub setup: &'a Setup,
    pub jobs: &'a mut BTreeMap<JobId, Job>,
    pub seen: &'a mut Seen,
    pub sent: &'a mut u64,
    pub requests: &'a mut OpenRequests,
    pub ideal_disk: Option<&'a mut IdealDisk>,
    pub notices: Vec<Notice>,
    pub forbidden: Vec<Sighting>,
}

impl EventOwner<'_> {
    fn job(&mut self, id: JobId) -> &mut Job {
        self.jobs.get_mut(&id).expect("only a running job does anything")
    }

    fn take_line(&mut self, id: JobId, channel: Channel, bytes: &[u8]) {
        let line = String::from_utf8_lossy(bytes);
        let line = line.trim_end();
        if channel == Channel::Assertions {
            for object in assertions::split(line) {
                self.take_sdk_line(id, object);
            }
        } else if channel == Channel::Output && self.job(id).is_captured {
            self.notices.push(Notice::Captured(line.to_owned()));
        } else if channel == Channel::Output && self.job(id).writes_replies && line.trim_start().starts_with('{') {
            self.notices.push(Notice::Reply(line.to_owned()));
        } else if !line.is_empty() {
            // Loggers colour their lines even if they go to a file.
            let plain = anstream::adapter::strip_str(&line[..line.floor_char_boundary(LOGGED_BYTES_MAX)]);
            self.take_log_line(id, &plain.to_string());
        }
    }

    fn take_log_line(&mut self, id: JobId, line: &str) {
        let Job { name, process, .. } = *self.job(id);
        self.log(name, line);
        let Some(process) = process else {
            // In a pipeline or after `!`, the test may pass all the same.
            if is_missing_program(line) {
                let line = self.setup.file.mounts.show_real_paths(line);
                binding::warn_once(&plain::line(&format!("{name} has not found a program: {line}")));
            }
            return;
        };
        let matches = |pattern: &Pattern| pattern.is_match(line);
        let job = self.job(id);
        job.is_ready = job.is_ready || matches!(&process.ready, Readiness::Prints(pattern) if matches(pattern));
        // If both match, the node leads.
        for (key, pattern) in [("follower", &process.follower), ("leader", &process.leader)] {
            if pattern.as_ref().is_some_and(matches) {
                self.seen.is_leader = Some(key == "leader");
                self.setup.record().coverage.roles.insert((name, key));
            }
        }
        for sighting in self.forbidden.iter_mut().filter(|sighting| sighting.job == id) {
            sighting.add(line);
        }
        for (situation, _) in process.situations.lines.iter().filter(|(_, pattern)| matches(pattern)) {
            self.reach(situation.name, id, Evidence::Line(line.to_owned()));
        }
    }

    pub(super) fn reach(&mut self, situation: &'static str, job: JobId, evidence: Evidence) {
        self.setup.record().coverage.situations.insert(situation);
        if !is_forbidden(situation, self.context.true_time(), &self.setup.scenario) {
            self.seen.situations.push(situation);
            self.seen.last_job = Some(job);
        } else if self.forbidden.len() < FORBIDDEN_MAX {
            // Unlike for other situations, the event goes on, so that the lines after this one are printed.
            let process = self.job(job).name;
            self.forbidden.push(Sighting {
                situation,
                job,
                process,
                evidence,
                further: Vec::new(),
            });
        }
    }

    fn log(&mut self, job: &str, line: &str) {
        let time = simulator::Duration(self.context.read_clock().local.0);
        // The boot has a time of its own, which also begins at 0.
        let clock = if self.setup.is_booting() { "boot+" } else { "t=" };
        let kept = format!("{clock}{time} {job}: {}", self.setup.file.mounts.show_real_paths(line));
        if self.setup.prints {
            // A closed standard error is no fault of the node.
            _ = std::io::stderr().write_all(format!("{} {}\n", self.me, plain::line(&kept)).as_bytes());
        }
        let mut record = self.setup.record();
        let log = record.logs.entry(self.me).or_default();
        log.add(kept);
        let fits = log.all_bytes <= TRACED_BYTES_MAX;
        let is_booting = self.setup.is_booting();
        if is_booting && record.routine.len() < ROUTINE_MAX {
            record.routine.insert(log_lines::to_pattern(line));
        }
        if fits && self.context.is_traced() {
            // The lines of a boot are told only if it fails, and then none of them is routine.
            let is_routine = !is_booting && record.routine.contains(&log_lines::to_pattern(line));
            let level = if is_routine { LogLevel::Debug } else { LogLevel::Info };
            self.context.log(level, job, line);
        }
    }

    fn take_sdk_line(&mut self, id: JobId, line: &str) {
        let name = self.job(id).name;
        match assertions::read(line) {
            Line::Assertion(assertion) => {
                // As a line of the log, it can match the pattern of a situation, for which a fault can wait.
                if assertion.outcome == Outcome::Reached {
                    self.take_log_line(id, &format!("reached: {}", assertion.id));
                } else if assertion.outcome != Outcome::NotReached {
                    self.setup.digest_outcome(name, "a false assertion", self.context);
                }
                self.setup
                    .record()
                    .note_assertion(assertion, name, self.me, &self.setup.scenario);
            }
            Line::SetupComplete => self.job(id).is_ready = true,
            Line::Event(event, details) => self
                .context
                .trace("event", &|| json!({ "name": event, "details": details })),
            Line::Unreadable(what) => {
                let message = format!("{name} on {} has written {what}. It may be a false assertion", self.me);
                let failure = Failure::new(
                    FailureKind::Inconclusive,
                    NOT_EXERCISED,
                    "unreadable-assertion",
                    message,
                );
                self.setup.record().doubt.get_or_insert(failure);
            }
            Line::Ignored => {}
        }
    }
}

impl Owner for EventOwner<'_> {
    fn send(&mut self, to: Endpoint, mut packet: Packet) {
        *self.sent += 1;
        packets::prepare(&mut packet);
        if to.node().is_none() && matches!(packet.body, Body::Unreachable { .. }) {
            self.setup.record().coverage.datagrams -= 1;
        }
        self.context.send(to, packet);
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.context.trace(kind, fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.context.stream()
    }

    fn serve_disk(&mut self, controller: &mut Controller, device: &Device) -> bool {
        match &mut self.ideal_disk {
            Some(disk) => controller.serve_on(device, *disk),
            None => self.context.serve_disk(controller, device),
        }
    }

    fn has_lost_power(&self) -> bool {
        self.context.has_lost_power()
    }

    fn note_real_file(&mut self, path: &str, is_declared: bool) {
        if self.setup.is_booting() {
            self.setup.record().real_files.push((path.to_owned(), is_declared));
        }
        if !is_declared {
            binding::warn_once(&format!(
                "a process has read the real file {}, so runs may differ on another machine. Put it beside the \
                 system file, or into `files`",
                plain::line(path)
            ));
        }
    }

    fn observe(&mut self, observation: Observation) {
        real_view::note(&observation);
        if self.setup.is_booting() {
            self.setup.record().observations.push(Rc::new(observation));
        }
    }

    fn note_unknown_name(&mut self, name: &str) {
        self.setup.record().unknown_names.note(name);
    }

    fn note_refusal(&mut self, path: &str) {
        squall_engine::internal::real_files::warn_of_hidden(path, "the system file");
    }

    fn take_output(&mut self, id: JobId, channel: Channel, bytes: &[u8]) -> bool {
        if id == console::JOB {
            console::print(channel, bytes);
            return false;
        }
        let situations_before = self.seen.situations.len();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            let unfinished = &mut self.job(id).unfinished[channel as usize];
            unfinished.extend(part);
            let is_whole = channel == Channel::Assertions && assertions::is_whole(unfinished);
            if is_whole || part.ends_with(b"\n") || unfinished.len() > LINE_BYTES_MAX {
                let line = std::mem::take(unfinished);
                self.take_line(id, channel, &line);
            }
        }
        self.seen.situations.len() > situations_before
    }

    fn note_injection(&mut self, injection: Injection) {
        let mut record = self.setup.record();
        record.incidents.inject(races::name(injection));
        record.reach_of_holds.note(injection);
    }

    fn intercept(&mut self, id: JobId, access: Access<'_>) -> Option<Interference> {
        if console::is_open() {
            return None;
        }
        let at = self.me;
        let is_beside_fixture = at
            .node()
            .is_some_and(|node| self.setup.file.find_fixture(node).is_some());
        let job = self.job(id);
        let party = Party {
            is_beside_fixture,
            at,
            job: id,
            name: job.name,
            process: job.process,
            stage: match (job.is_ready && !job.awaits_health, job.is_stopping) {
                (false, _) => Stage::Starting,
                (true, false) => Stage::Serving,
                (true, true) => Stage::Stopping,
            },
        };
        if let (Access::File(operation, path), Some(process)) = (access, party.process) {
            let written = &mut self.setup.record().written_volumes;
            written.note(&self.setup.volumes, process, at, operation, path);
        }
        let run = self.setup.surroundings();
        let interference = self.setup.calls().intercept(party, access, run, self.context)?;
        if let Access::Send(end, _) | Access::Receive(end) = access
            && matches!(interference, Interference::Reset | Interference::Answer(_))
        {
            self.requests.forget(end.id);
        }
        Some(interference)
    }

    fn awaits_receive(&mut self, id: JobId, end: StreamEnd) -> bool {
        self.job(id).awaits_request && end.has_accepted || self.setup.calls().awaits_receive(end)
    }

    fn note_traffic(&mut self, id: JobId, link: &Arc<Link>, traffic: Traffic<'_>) -> bool {
        if self.setup.is_booting() || self.job(id).process.is_none() || !self.requests.note(id, link, traffic) {
            return false;
        }
        let job = self.job(id);
        job.has_met_request |= job.awaits_request || job.is_stopping;
        std::mem::take(&mut job.awaits_request)
    }

    fn note_prevented(&mut self, id: JobId, access: Access<'_>) {
        self.setup.calls().note_prevented(self.me, id, access);
    }

    fn note_function(&mut self, id: JobId, function: usize) -> Reached {
        self.enter_function(id, function)
    }

    fn note_listening(&mut self, id: JobId) {
        let job = self.job(id);
        job.is_ready |= job
            .process
            .is_some_and(|process| matches!(process.ready, Readiness::Listens));
    }

    fn note_contact(&mut self, id: JobId, contact: Contact) {
        let server = self.job(id).process.map(|_| id);
        self.setup.record().contacts.note(server, contact);
    }

    fn note_socket(&mut self, id: JobId) {
        if self.job(id).process.is_some() {
            self.setup.record().with_sockets.insert(id);
        }
    }

    fn end_job(&mut self, id: JobId, end: JobEnd) {
        if id == console::JOB {
            self.jobs.remove(&id);
            return console::end(Ok(end.end));
        }
        for channel in [Channel::Output, Channel::Errors, Channel::Assertions] {
            let line = std::mem::take(&mut self.job(id).unfinished[channel as usize]);
            self.take_line(id, channel, &line);
        }
        if self.job(id).process.is_some_and(|process| process.leader.is_some()) {
            self.seen.is_leader = None;
        }
        let name = self.job(id).name;
        self.setup.digest_outcome(name, &format!("{:?}", end.end), self.context);
        self.requests.note_end(id, matches!(end.end, End::Killed(_)));
        // A process that never reacts to its signal may be killed when its clients are done, which shows nothing.
        if self.jobs.remove(&id).is_some_and(|job| job.has_met_request)
            && end.end != End::Killed(StopSignal::Kill.number().into())
        {
            self.setup.record().coverage.drains.insert(name, true);
        }
        self.notices.push(Notice::Ended(id, Box::new(end)));
    }
}
