//! Checks the results of runs against a scenario's expectations.
//!
//! For a single run, this module decides whether the outcome counts as a failure, since a scenario may expect a
//! violation.
//!
//! For a sweep, it decides whether coverage is missing. Each coverage goal has an expected rate. A missed goal is a
//! finding once there are enough runs that the odds of missing it are below one in a million ([`ACCIDENT`]). With fewer
//! runs, coverage is reported as thin, along with the number of runs needed. Anything that a scenario enables but that
//! cannot have an effect is always a finding.

mod goals;
mod probability;
mod tags;

pub use goals::{Goal, RatedGoal, due};
pub use probability::{ACCIDENT, runs_needed};
pub use tags::tags;

use crate::tally::Tally;
use squall_run::nemesis::explain_unmatched;
use squall_run::situations::Situation;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::{self, Fires, Ineffective, Rate, Scenario, Verdict, When, idle_after_runs, numbered};

/// Returns the failure to report if the run did not end as `[expect] verdict` specifies.
///
/// A run that ends as expected passes, even if it ends in a violation. A run that passes when a violation is expected
/// is inconclusive, with the signature `expectation/no-…`. A panic is never expected. A run that ends
/// in a failure of `expect.known` passes.
pub fn judged(scenario: &Scenario, ended: Option<Failure>) -> Option<Failure> {
    let is_known = ended.as_ref().is_some_and(|failure| failure.is_known(scenario));
    let (expected, name) = match scenario.expect.verdict {
        _ if is_known => return None,
        Verdict::Pass => return ended,
        Verdict::SafetyViolation => (FailureKind::Safety, "safety-violation"),
        Verdict::LivenessViolation => (FailureKind::Liveness, "liveness-violation"),
        Verdict::Inconclusive => (FailureKind::Inconclusive, "inconclusive"),
        other => unreachable!("{other:?} is no kind of failure"),
    };
    match ended {
        // A scenario expects something of a run, and after a failed boot there has been none.
        Some(failure) if failure.kind == expected && !failure.is_failed_boot() => None,
        Some(failure) => Some(failure),
        None => {
            let message = format!("the scenario expects `verdict = \"{name}\"`, and the run passed");
            Some(Failure::new(
                FailureKind::Inconclusive,
                "expectation",
                &format!("no-{name}"),
                message,
            ))
        }
    }
}

/// The coverage goals that a scenario's runs missed.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// Misses that bad luck cannot explain.
    pub findings: Vec<Failure>,
    /// Misses with too few runs to draw a conclusion.
    pub thin: Vec<MissedGoal>,
}

/// A coverage goal that has not been met yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MissedGoal {
    /// A fault class, a situation, or the number of a `[[fault]]`.
    pub what: String,
    /// The fraction of runs expected to meet the goal.
    pub rate: Rate,
    /// The number of runs after which a miss becomes a finding.
    pub enough: u64,
}

/// Checks a scenario's runs against its coverage goals.
pub fn coverage(scenario: &Scenario, tally: &Tally) -> Coverage {
    let mut coverage = Coverage::default();
    if tally.runs == 0 {
        return coverage;
    }
    // What cannot have an effect is a finding after any number of runs.
    let has_crashed = tally.exposure.count(simulator::FaultClass::Crash) > 0;
    let ineffective = idle_after_runs(scenario, has_crashed);
    for part in &ineffective {
        let failure = describe_ineffective(scenario, part);
        // Several parts may be about one subject, which is reported once.
        if coverage
            .findings
            .iter()
            .all(|finding| finding.signature != failure.signature)
        {
            coverage.findings.push(failure);
        }
    }
    // A generic scenario is written for any system. Its rates assume files, peers, timers and clients, which a correct
    // system may lack, so they are not enforced. The sweep's summary still names the faults that hit nothing.
    if scenario.expect.is_generic {
        return coverage;
    }
    for RatedGoal { what, rate } in due(scenario) {
        let name = what.name();
        let is_reported = ineffective.iter().any(|part| part.subject == name);
        if occurred(what, tally) || is_reported {
            continue;
        }
        let enough = runs_needed(rate);
        if let Some(finding) = find_unmatched_call(scenario, what, tally, enough) {
            coverage.findings.push(finding);
        } else if tally.runs < enough {
            // So few runs may have missed the goal by chance. It is noted, but is no finding.
            coverage.thin.push(MissedGoal {
                what: name,
                rate,
                enough,
            });
        } else {
            coverage
                .findings
                .push(describe_missed_goal(scenario, what, rate, tally.runs));
        }
    }
    coverage
}

/// Returns whether any of the tallied runs has met a goal.
fn occurred(what: Goal, tally: &Tally) -> bool {
    match what {
        Goal::Class(class) => tally.exposure.count(class) > 0,
        Goal::Situation(situation) => tally.situations.count(situation) > 0,
        Goal::Fault(number) => tally.runs_with_effect.get(number).is_some_and(|runs| *runs > 0),
    }
}

const UNFIRED: &str = "fault-never-fired";
const UNREACHED: &str = "situation-never-reached";

/// Returns the path of the scenario key that a failure is about, if it is an unmet expectation.
pub fn key_of(failure: &Failure) -> Option<String> {
    match failure.signature.split_once('/')? {
        (UNREACHED, _) => Some("expect.reach".to_owned()),
        (UNFIRED, place) => Some(match place.strip_prefix("fault-") {
            Some(fault) => format!("fault.{}.kind", fault.split('-').next()?),
            None => "expect.fired".to_owned(),
        }),
        _ => None,
    }
}

/// Returns the finding for a fault `call` that has struck in no run, if the goal is one. Its pattern is most likely
/// wrong, so it gets `enough` runs only if it has a rate of its own, or waits for a situation first.
fn find_unmatched_call(scenario: &Scenario, what: Goal, tally: &Tally, enough: u64) -> Option<Failure> {
    let Goal::Fault(number) = what else { return None };
    let fault = &scenario.faults[number];
    let may_be_rare = fault.fires != Fires::Derived || matches!(fault.when, When::Reached(_));
    if may_be_rare && tally.runs < enough {
        return None;
    }
    let message = format!(
        "{}. Change its keys, or give the call's rate if it is rare, as in fires = \"1/100\"",
        describe_unmatched_call(scenario, number, tally)?
    );
    let place = format!("fault-{number}-call");
    Some(Failure::new(FailureKind::Inconclusive, UNFIRED, &place, message))
}

/// Returns a warning for each fault `call` that has struck in no run, but is no finding. A rate excuses a rare call for
/// hundreds of runs, and would excuse a mistyped pattern just as long.
pub fn list_unmatched_calls(scenario: &Scenario, tally: &Tally) -> Vec<String> {
    // A swarm's faults are not counted by position.
    if tally.runs == 0 || scenario.swarm.is_some() {
        return Vec::new();
    }
    let findings = coverage(scenario, tally).findings;
    let mut warnings = Vec::new();
    for number in 0..scenario.faults.len() {
        let key = Some(format!("fault.{number}.kind"));
        if !occurred(Goal::Fault(number), tally) && findings.iter().all(|finding| key_of(finding) != key) {
            warnings.extend(describe_unmatched_call(scenario, number, tally));
        }
    }
    warnings
}

/// Says why the fault at this position has struck in no run, if it is a `call`.
fn describe_unmatched_call(scenario: &Scenario, number: usize, tally: &Tally) -> Option<String> {
    let fault = &scenario.faults[number];
    let has_waited = match fault.when {
        // Cues are not counted, so one may have come.
        When::Reached(trigger) => {
            Situation::from_name(trigger.situation).is_none_or(|it| tally.situations.count(it) > 0)
        }
        When::At { .. } | When::Every(_) => true,
    };
    Some(format!(
        "in scenario `{}`, {} (kind = \"call\") struck in no run: {}",
        scenario.name,
        numbered("fault", number),
        explain_unmatched(fault, has_waited, &tally.activity)?
    ))
}

/// Returns the finding for a goal that none of `runs` has met, although it should at this `rate`.
fn describe_missed_goal(scenario: &Scenario, what: Goal, rate: Rate, runs: u64) -> Failure {
    let name = &scenario.name;
    let (kind, place, never) = match what {
        Goal::Class(class) => {
            let never = format!(
                "faults of class `{}` ({}) and in {runs} runs none fired",
                class.name(),
                class.about()
            );
            (UNFIRED, class.name().to_owned(), never)
        }
        Goal::Situation(situation) => {
            let never = format!(
                "`{}` ({}) and in {runs} runs it was never reached",
                situation.name(),
                situation.about()
            );
            (UNREACHED, situation.name().to_owned(), never)
        }
        Goal::Fault(number) => {
            let kind = scenario.faults[number].kind.name();
            let fault = numbered("fault", number);
            // A warning about one of this fault's keys may say why it had no effect.
            let own = format!("fault.{number}.");
            let warning = scenario::find_warnings(scenario)
                .into_iter()
                .find(|warning| warning.path.starts_with(&own));
            let cause = match warning {
                Some(warning) => format!(" ({})", warning.what),
                None if scenario.faults[number].is_exclusive => {
                    " (it is `exclusive`, so it is dropped if another fault takes its turn, or if a further cue comes \
                     before its `after` has passed; `fires = \"off\"` allows that)"
                        .to_owned()
                }
                None => String::new(),
            };
            let never = format!("{fault} (kind = \"{kind}\") to have an effect, and in {runs} runs it had none{cause}");
            (UNFIRED, format!("fault-{number}-{kind}"), never)
        }
    };
    let message = format!(
        "scenario `{name}` expects {never}; it is expected in at least {rate} of all runs, so bad luck does not explain it"
    );
    Failure::new(FailureKind::Inconclusive, kind, &place, message)
}

/// Returns the finding for a fault or a goal that the rest of its scenario rules out.
fn describe_ineffective(scenario: &Scenario, part: &Ineffective) -> Failure {
    let Ineffective { subject, remedy, .. } = part;
    let message = format!("scenario `{}`: {part}; {remedy}", scenario.name);
    let kind = if Situation::from_name(subject).is_some() {
        UNREACHED
    } else {
        UNFIRED
    };
    let place = subject.replace('.', "-");
    Failure::new(FailureKind::Inconclusive, kind, &place, message)
}
