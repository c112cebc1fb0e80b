//! Whether runs of real servers have tested them. A test program is opaque, so its exit code alone does not tell.

use super::Omission;
use squall_base::counts::counted;
use squall_run::run::activity::{Activity, Basis, KNOWN_OUTAGE};

/// How many runs a report is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Extent {
    /// One run, which is no sample of its scenario.
    Run,
    /// A sweep, for which `find_omissions` has the graver doubts.
    Sweep,
}

/// Returns what makes a sweep with these counts inconclusive.
pub(super) fn find_omissions(counts: &Activity) -> Vec<Omission> {
    let first_scenario = 0;
    let mut omissions = Vec::new();
    if let Some(message) = describe_no_contact(counts) {
        omissions.push(Omission::new(first_scenario, "servers", message));
    }
    if let Some(message) = describe_no_overlap(counts) {
        omissions.push(Omission::new(first_scenario, "faults", message));
    }
    if let Some(message) = list_never(Basis::Verdict, counts, NO_VERDICT, MEND_FIRST)
        .into_iter()
        .next()
    {
        omissions.push(Omission::new(first_scenario, "test", message));
    }
    omissions
}

/// Returns the names of which `basis` was awaited, and in how many runs, if it has happened for none of them.
fn find_all_in_vain(basis: Basis, counts: &Activity) -> Option<(String, String)> {
    let all = basis.list(counts);
    let runs = all.iter().map(|(_, _, awaited)| *awaited).max()?;
    let names: Vec<&str> = all.iter().map(|(name, ..)| *name).collect();
    let is_in_vain = all.iter().all(|(_, happened, _)| *happened == 0);
    is_in_vain.then(|| (names.join(", "), counted(runs, "run")))
}

fn describe_no_contact(counts: &Activity) -> Option<String> {
    let (names, runs) = find_all_in_vain(Basis::Contact, counts)?;
    Some(format!(
        "no client or test reached a server in {runs}: {names} never had a connection to one. Check the host names \
         and the ports, and that the servers listen on more than 127.0.0.1"
    ))
}

fn describe_no_overlap(counts: &Activity) -> Option<String> {
    let (names, runs) = find_all_in_vain(Basis::Overlap, counts)?;
    Some(format!(
        "no test of the phase \"faults\" met a fault: {names} had ended before the first one in all of {runs} with \
         faults. Computing takes no simulated time, so set `repeat = true`, or have it wait between its steps"
    ))
}

/// Returns warnings about runs that have passed, but may have tested less than the user thinks.
pub fn list_doubts(counts: &Activity, extent: Extent) -> Vec<String> {
    let mut doubts = Vec::new();
    match describe_no_contact(counts) {
        Some(message) => doubts.extend((extent == Extent::Run).then_some(message)),
        None => doubts.extend(list_never(
            Basis::Load,
            counts,
            "has not reached a server",
            CHECK_ADDRESS,
        )),
    }
    match describe_no_overlap(counts) {
        Some(message) => doubts.extend((extent == Extent::Run).then_some(message)),
        None => doubts.extend(list_seldom(
            Basis::Overlap,
            counts,
            "had ended before the first fault",
            REPEAT,
        )),
    }
    // A test that is idle for one of the reasons above needs no second warning.
    if extent == Extent::Sweep && doubts.is_empty() && find_omissions(counts).is_empty() {
        doubts.extend(list_never(
            Basis::Strain,
            counts,
            "has not used the network after a fault",
            REPEAT,
        ));
    } else if extent == Extent::Run {
        doubts.extend(list_never(Basis::Verdict, counts, NO_VERDICT, MEND_FIRST));
    }
    doubts.extend(list_partly_excused(counts));
    for (volume, struck, _) in Basis::SparedVolume.list(counts) {
        if struck > 0 {
            doubts.push(format!(
                "not tested: {}, {SHARED}",
                super::faults::name_volume_faults(volume)
            ));
        }
    }
    doubts.extend(list_never(Basis::Role, counts, "has matched no line", CHECK_PATTERN));
    // One run often misses a situation.
    if extent == Extent::Sweep {
        doubts.extend(list_never(
            Basis::Situation,
            counts,
            "has matched no line",
            CHECK_PATTERN,
        ));
    }
    doubts.extend(list_never(Basis::Call, counts, "has not been called", CHECK_FUNCTION));
    doubts.extend(list_never(
        Basis::LoopEnd,
        counts,
        "was still in a loop at the end",
        MAY_NOT_WAIT,
    ));
    doubts.extend(describe_timed_runs(counts));
    doubts.extend(list_unknown_functions(counts));
    doubts.extend(list_never(
        Basis::Drain,
        counts,
        "never obeyed its stop signal with a request to answer",
        NOT_DRAINED,
    ));
    doubts.extend(list_never(Basis::Hold, counts, "had no thread held", NOTHING_TO_HOLD));
    doubts.extend(list_never(
        Basis::PlainCode,
        counts,
        "had code without holds",
        OF_NO_FILE,
    ));
    doubts.extend(list_seldom(
        Basis::Service,
        counts,
        "mostly failed without any fault",
        CHECK_CLIENT,
    ));
    doubts
}

/// Says that a real timer has had a part in these runs, if it has.
pub fn describe_timed_runs(counts: &Activity) -> Option<String> {
    let all = Basis::KnownLoop.list(counts);
    // A run may have several loops, and another run others.
    let runs = all.iter().map(|(_, _, runs)| *runs).max()?;
    let words: Vec<&str> = all.iter().map(|(word, ..)| *word).collect();
    let at_least = if all.len() > 1 { "at least " } else { "" };
    Some(describe_timer(
        &format!("{at_least}{}", counted(runs, "run")),
        &words.join(","),
    ))
}

/// Says that a real timer has found the `loops` in some `runs`, and how to do without it.
pub fn describe_timer(runs: &str, loops: &str) -> String {
    format!(
        "a real timer has decided {runs}: a computation outlasted --stuck-after, and was taken for a loop that waits. \
         If it only needs more time, raise that limit. Otherwise add this to [system] in the system file, and no run \
         waits for the timer: loops = \"{loops}\""
    )
}

const NO_VERDICT: &str = "has only failed while a known failure kept a server down,";
const MEND_FIRST: &str = "That may hide another bug: run more seeds, or mend the known one";
const SHARED: &str = "since several machines use it. To test it, mount it only on one node and in tests of `setup`";
const CHECK_ADDRESS: &str = "Check the host name and the port that it uses";
const REPEAT: &str = "Set `repeat = true`, or have it wait between its steps";
const CHECK_PATTERN: &str = "Compare it with the lines that SQUALL_PRINT=all shows";
const CHECK_FUNCTION: &str = "Calls in the boot do not count, nor do those that the compiler has inlined";
const NOT_DRAINED: &str = "So `drains` is untested. It must exit within its `stop_grace`, and get requests of HTTP/1, Redis or \
     PostgreSQL, over TCP and without TLS";
const NOTHING_TO_HOLD: &str = "So no race between instructions was looked for. That needs `system.holds`, and their \
                               own code must run during the faults";
const OF_NO_FILE: &str = "Code from a JIT compiler or the simulated disk is switched only at system calls, so its other \
                          races were not looked for";
const MAY_NOT_WAIT: &str = "Squall took that for a wait. If the thread is not meant to poll, it is stuck";
const CHECK_CLIENT: &str = "The servers may be called ready too early, or be too slow for the client. \
                            SQUALL_PRINT=all and `run --trace FILE` show the errors";

fn list_never(basis: Basis, counts: &Activity, what: &str, remedy: &str) -> Vec<String> {
    let never = basis.list(counts).into_iter().filter(|(_, happened, _)| *happened == 0);
    let describe = |(name, _, runs)| format!("{name} {what} in {}. {remedy}", counted(runs, "run"));
    never.map(describe).collect()
}

/// Describes each test that was excused in some runs. The fault that brings on a known failure may cause another too.
fn list_partly_excused(counts: &Activity) -> Vec<String> {
    let mut tests = Basis::Verdict.list(counts);
    tests.retain(|(_, judged, runs)| (1..*runs).contains(judged));
    let describe = |(name, judged, runs): (&str, u64, u64)| {
        let excused = runs - judged;
        format!("{name} {KNOWN_OUTAGE}, in {excused} of {runs} runs. That may hide another bug")
    };
    tests.into_iter().map(describe).collect()
}

/// Returns a warning for each function that no run has found. A library may be loaded in only some runs.
fn list_unknown_functions(counts: &Activity) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut done = Vec::new();
    // A place sorts before the warnings that begin with it.
    for (name, found, _) in Basis::Function.list(counts) {
        let place = name.split(": ").next().unwrap_or(name);
        if found == 0 && !done.contains(&place) {
            warnings.push(name.to_owned());
        }
        done.push(place);
    }
    warnings
}

/// Describes each name for which `basis` has failed to happen in most runs.
fn list_seldom(basis: Basis, counts: &Activity, what: &str, remedy: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, happened, awaited) in basis.list(counts) {
        if 2 * happened < awaited {
            let runs = counted(awaited, "run");
            lines.push(format!("{name} {what}, in {} of {runs}. {remedy}", awaited - happened));
        }
    }
    lines
}
