//! Chooses the process that a debugger sees, and the tick at which it first does.

use crate::visit::survey::{Candidate, IncidentKind, Survey};
use crate::visit::ticks::Tick;
use simulator::{Duration, Endpoint, NodeId};
use squall_base::plain;
use squall_run::run::inspection::{Moment, Visit};
use std::collections::BTreeSet;

/// Programs that mostly start the one that the user means.
const WRAPPERS: [&str; 8] = [
    "sh",
    "ash",
    "bash",
    "dash",
    "busybox",
    "tini",
    "docker-init",
    "dumb-init",
];
/// How long after a fault an end is taken to follow from it. Go pauses for some milliseconds while it panics.
const DYING_MAX: Duration = Duration::from_millis(100);
/// The most processes that a message lists.
const LISTED_MAX: usize = 12;

impl Candidate {
    pub(super) fn describe(&self) -> String {
        let Self { job, machine, .. } = self;
        format!("{job} on {machine} ({}, ID {})", self.program, self.number)
    }

    fn is_on(&self, node: &str) -> bool {
        self.machine.to_string() == node || self.job == node
    }
}

/// `name` is that of a `[[process]]`, a `[[test]]` or a program, or else the ID of a process.
pub(super) fn choose(survey: &Survey, visit: &Visit, name: Option<&str>) -> Result<(Candidate, Tick), String> {
    let node = visit.node.as_deref();
    let boundary = &survey.boundary;
    let of_incidents = survey.incidents.iter().map(|it| &it.process);
    let is_job = boundary
        .running
        .iter()
        .chain(of_incidents)
        .any(|it| name == Some(it.job));
    let has_name = |it: &Candidate| match name {
        // A test may run a program that has the name of a server.
        Some(name) if is_job => it.job == name,
        Some(name) => it.program == name || it.number.to_string() == name,
        // A test that fails says little, so the servers are meant.
        None => node.is_some() || it.machine.node().is_some(),
    };
    let is_meant = |it: &Candidate| has_name(it) && node.is_none_or(|node| it.is_on(node));
    let mut running: Vec<&Candidate> = boundary.running.iter().filter(|it| is_meant(it)).collect();
    if visit.moment == Moment::Failure
        && let Some(found) = find_crash(survey, &is_meant, running.is_empty())
    {
        return Ok(found);
    }
    // Among several nodes, that of the failure is meant.
    let failed = survey.failure.as_ref().and_then(|failure| failure.node);
    narrow(&mut running, |it| {
        failed.is_some_and(|node| it.machine == Endpoint::Node(NodeId(node as u16)))
    });
    narrow(&mut running, |it| !WRAPPERS.contains(&it.program.as_str()));
    let jobs: BTreeSet<(Endpoint, &str)> = running.iter().map(|it| (it.machine, it.job)).collect();
    let event = boundary.last_event + 1;
    match &running[..] {
        [] => Err(format!(
            "{} does not run{} before event {event}. Choose another moment with --at, or one of these with \
             --process: {}",
            name.map_or("a process".into(), plain::line),
            node.map(|node| format!(" on {}", plain::line(node)))
                .unwrap_or_default(),
            list(boundary.running.iter())
        )),
        _ if jobs.len() > 1 => Err(format!(
            "several processes run before event {event}. Choose one with --process and --node: {}",
            list(running.iter().copied())
        )),
        [first, others @ ..] => {
            if !others.is_empty() {
                let others = list(others.iter().copied());
                (visit.notify)(&format!("--process ID chooses one of the others: {others}"));
            }
            Ok(((*first).clone(), boundary.tick))
        }
    }
}

/// Keeps only the preferred processes, if there are any.
fn narrow(processes: &mut Vec<&Candidate>, is_preferred: impl Fn(&Candidate) -> bool) {
    if processes.iter().any(|it| is_preferred(it)) {
        processes.retain(|it| is_preferred(it));
    }
}

fn list<'a>(processes: impl ExactSizeIterator<Item = &'a Candidate>) -> String {
    let more = processes.len().saturating_sub(LISTED_MAX);
    let mut listed: Vec<String> = processes.take(LISTED_MAX).map(Candidate::describe).collect();
    listed.extend((more > 0).then(|| format!("and {more} more")));
    if listed.is_empty() {
        "none".to_owned()
    } else {
        listed.join(", ")
    }
}

/// Returns where a process crashes in the step of the failure. If all that are meant `have_ended` by then, it returns
/// the last end.
fn find_crash(survey: &Survey, is_meant: &dyn Fn(&Candidate) -> bool, have_ended: bool) -> Option<(Candidate, Tick)> {
    let meant = || survey.incidents.iter().filter(|it| is_meant(&it.process));
    // The first crash is the cause of those of its parents.
    let in_failure = meant().find(|it| it.tick > survey.boundary.tick && it.kind == IncidentKind::Crash);
    let last = meant()
        .rfind(|it| it.kind == IncidentKind::Crash)
        .or(meant().next_back());
    let end = in_failure.or(last.filter(|_| have_ended))?;
    // A runtime such as Go's handles the signal, and exits far from the faulty line.
    let fault = meant().rfind(|it| it.kind == IncidentKind::Fault && it.process.life == end.process.life);
    let fault = fault.filter(|it| it.tick.is_in_boot() == end.tick.is_in_boot() && end.time <= it.time + DYING_MAX);
    Some((end.process.clone(), fault.unwrap_or(end).tick))
}
