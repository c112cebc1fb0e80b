//! Finds where a run diverges from another run or a recorded trace. Both sides are streamed, and neither is stored.

use crate::capsule::Capsule;
use checker::internal::sort;
use serde_json::Value;
use simulator::{EventLine, TraceEvent, TraceSink};
use squall_run::run::{RunOptions, RunReport, RunRequest};
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};

/// How many events one of two runs may be ahead of the other.
const AHEAD: usize = 64;

/// How many pairs of traced runs look for a difference. A hash set of two items has the same order every other time.
const PAIRS: usize = 8;

/// What usually makes two runs differ.
pub(crate) const CAUSES: &str = "\
the usual causes:
  the order of a HashMap or HashSet: use BTreeMap or BTreeSet
  Instant::now or SystemTime::now: use Context::now
  rand::rng or Uuid::new_v4: use Context::random
  a static, a thread-local or a thread: keep all state in the process";

/// What the reader must know of a difference that only some pairs of runs have.
const SELDOM: &str = "not every pair of runs differs, as with a clock that counts seconds. So a replay may pass \
although nothing is mended: repeat it, or sweep many seeds with --verify-determinism all";

/// Makes a run again, and sends its trace to a sink.
type TracedRun<'a> = dyn Fn(Box<dyn TraceSink>) -> RunReport + Sync + 'a;

/// Returns a failure if two runs of one seed differ. The seed is repeated with tracing to find the first difference.
pub fn compare_reports(
    scenario: &Scenario,
    bug: Option<&'static PlantedBug>,
    one: &RunReport,
    other: &RunReport,
) -> Option<Failure> {
    let traced = |sink| {
        let options = RunOptions {
            bug,
            ..RunOptions::default()
        };
        RunRequest::new(scenario, one.seed, options)
            .with_sink(Some(sink))
            .execute_guarded()
    };
    compare(scenario, one, other, &traced)
}

/// Like [`compare_reports`], for two runs of a capsule.
pub(crate) fn compare_replays(capsule: &Capsule, one: &RunReport, other: &RunReport) -> Option<Failure> {
    let traced = |sink| capsule.run_recorded(RunOptions::default(), Some(sink));
    compare(&capsule.scenario, one, other, &traced)
}

/// Returns a failure if two runs differ.
fn compare(scenario: &Scenario, one: &RunReport, other: &RunReport, traced: &TracedRun<'_>) -> Option<Failure> {
    if one.digest == other.digest && one.failure == other.failure {
        return None;
    }
    // A limit on CPU time may stop one of two equal runs, which says nothing about determinism.
    if [one, other]
        .iter()
        .any(|report| report.failure.as_ref().is_some_and(Failure::is_endless))
    {
        return one.failure.clone().or_else(|| other.failure.clone());
    }
    let digests = if one.digest == other.digest {
        "they have one digest, but end differently".to_owned()
    } else {
        format!("digests {} and {}", one.digest.short(), other.digest.short())
    };
    let mut message = format!("two runs of one seed differ: {digests}");
    let mut details = Vec::new();
    let is_one_sided = one.failure.is_some() != other.failure.is_some();
    // A check that only one of them has failed may name the cause better than the first different event does.
    if is_one_sided || one.digest == other.digest {
        let leads = if is_one_sided {
            ["Only one fails,", ""]
        } else {
            ["One fails", "The other fails"]
        };
        for (lead, failure) in leads.iter().zip(one.failure.iter().chain(&other.failure)) {
            message += &format!(". {lead} as {}: {}", failure.signature, failure.message);
            details.extend(Some(failure.details.trim_end().to_owned()).filter(|text| !text.is_empty()));
        }
        details.dedup();
    }
    let found = (0..PAIRS).find_map(|pair| Some((pair, find_first_difference(traced)?)));
    details.push(match &found {
        // A guess from the first different event may point away from that failure.
        Some((_, place)) if is_one_sided => format!("two more runs first differ here, which may be unrelated, {place}"),
        Some((_, place)) => format!("{place}{}", suggest_cause(place).unwrap_or_default()),
        None => "more runs with tracing showed no difference that matters, so the first one is not known".to_owned(),
    });
    if is_one_sided || found.is_none_or(|(pair, _)| pair > 0) {
        details.push(SELDOM.to_owned());
    }
    let causes = squall_run::run::find_nondeterminism_causes(scenario).unwrap_or(CAUSES);
    Some(Failure {
        details: format!("{}\n{causes}", details.join("\n")),
        ..Failure::new(FailureKind::NonDeterminism, "non-determinism", "digest", message)
    })
}

/// Makes two more runs, and describes their first different events. If the runs end alike, such events are harmless:
/// a trace shows more than a digest covers, such as the order of a hash set in a command.
fn find_first_difference(traced: &TracedRun<'_>) -> Option<String> {
    let mut one = None;
    let mut other = None;
    let place = of_runs(|sink| one = Some(traced(sink)), |sink| other = Some(traced(sink)))?;
    // The words of a failure may quote such a command too.
    let [one, other] = [one?, other?].map(|report| (report.digest, report.failure.map(|failure| failure.signature)));
    (one != other).then_some(place)
}

/// Says how two events differ, and what usually causes that. They are the last two lines of `place`, as JSON. Returns
/// `None` if one is missing because its trace has ended.
fn suggest_cause(place: &str) -> Option<&'static str> {
    let mut events = place.lines().rev().map(|line| serde_json::from_str::<Value>(line).ok());
    let mut one = events.next()??;
    let mut other = events.next()??;
    // Keys with this prefix are remarks that the harness attaches to an event, and no part of the event itself.
    for event in [&mut one, &mut other] {
        event.as_object_mut()?.retain(|key, _| !key.starts_with("squall:"));
    }
    Some(if one["t"] != other["t"] {
        "\nthe time differs; the likely cause is a delay taken from the real clock or from an unseeded generator"
    } else if one["to"] != other["to"] || one["kind"] != other["kind"] {
        "\nthings happen in another order; the likely cause is a HashMap, a HashSet or an unseeded order of tasks"
    } else if have_same_characters(&one, &other, |_| true) {
        "\nonly the order within the event differs; the likely cause is iterating over a HashMap or HashSet"
    // A message that is shown in hexadecimal is left out, since any change in it may look like another number.
    } else if one["message"]["hex"].is_null() && have_same_characters(&one, &other, |letter| !letter.is_ascii_digit()) {
        "\nonly a number differs; the likely cause is the real clock or an unseeded generator"
    } else {
        "\nthe content differs; the likely cause is a HashMap, a HashSet, the real clock or an unseeded choice"
    })
}

/// Returns whether the texts of two events are anagrams, if only the characters that `counts` accepts are looked at.
fn have_same_characters(one: &Value, other: &Value, counts: fn(&char) -> bool) -> bool {
    let [one, other] = [one, other].map(|event| {
        let mut characters: Vec<char> = event.to_string().chars().filter(counts).collect();
        sort::ascending(&mut characters);
        characters
    });
    one == other
}

/// Describes the first differing events of two runs, or returns `None` if they match. Each closure must send its trace
/// to the given sink. The first runs on a separate thread.
pub fn of_runs(one: impl FnOnce(Box<dyn TraceSink>) + Send, other: impl FnOnce(Box<dyn TraceSink>)) -> Option<String> {
    let (sender, receiver) = sync_channel(AHEAD);
    #[expect(
        clippy::disallowed_methods,
        reason = "two runs of one seed, which know nothing of each other"
    )]
    std::thread::scope(|scope| {
        scope.spawn(move || one(Box::new(ForwardingSink(Some(sender)))));
        of_run(move || receiver.recv().ok(), other)
    })
}

/// Like [`of_runs`], but compares a run with the trace lines that `expected` yields.
pub fn of_run(
    expected: impl FnMut() -> Option<String> + Send + 'static,
    run: impl FnOnce(Box<dyn TraceSink>),
) -> Option<String> {
    let comparison = TraceComparison {
        expected: Some(Box::new(expected)),
        equal: 0,
        found: None,
    };
    let comparison = Arc::new(Mutex::new(comparison));
    run(Box::new(ComparingSink(Arc::clone(&comparison))));
    let mut comparison = comparison.lock().unwrap_or_else(PoisonError::into_inner);
    comparison.ends();
    comparison.found.take()
}

/// Forwards events to another thread until the receiver is dropped.
struct ForwardingSink(Option<SyncSender<String>>);

impl TraceSink for ForwardingSink {
    fn record(&mut self, event: EventLine<'_>) {
        self.0.take_if(|sender| sender.send(event.json.to_owned()).is_err());
    }
}

struct ComparingSink(Arc<Mutex<TraceComparison>>);

impl TraceSink for ComparingSink {
    fn record(&mut self, event: EventLine<'_>) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take(Some(event.json));
    }
}

struct TraceComparison {
    /// Yields the other side's events. `None` once the two have diverged.
    expected: Option<Box<dyn FnMut() -> Option<String> + Send>>,
    equal: u64,
    found: Option<String>,
}

impl TraceComparison {
    /// Compares the run's next event, or its end if that is `None`, with the other side's. Keeps the first difference.
    fn take(&mut self, event: Option<&str>) {
        let Some(expected) = &mut self.expected else { return };
        let other = expected();
        if other.as_deref() == event || is_same(other.as_deref(), event) {
            self.equal += 1;
            return;
        }
        let shown = |line: Option<&str>| line.unwrap_or("(the trace ends)").to_owned();
        let one = shown(other.as_deref());
        let other = shown(event);
        self.found = Some(format!("after {} equal events:\n  {one}\n  {other}", self.equal));
        self.expected = None;
    }

    /// Checks that the other side ends when the run does.
    fn ends(&mut self) {
        self.take(None);
    }
}

/// Returns whether two lines are the same JSON, ignoring key order, whitespace and remarks.
fn is_same(one: Option<&str>, other: Option<&str>) -> bool {
    let value = |line: &str| TraceEvent::of_line(line).ok();
    match (one.and_then(value), other.and_then(value)) {
        (Some(one), Some(other)) => one == other,
        _ => false,
    }
}
