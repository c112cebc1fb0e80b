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

use crate::scenario::{self, Ineffective, Rate, Scenario, Verdict};
use crate::situations::Situation;
use crate::tally::Tally;
use crate::verdict::{Failure, FailureKind};

/// Returns the failure to report if the run did not end as `[expect] verdict` specifies.
///
/// A run that ends as expected passes, even if it ends in a violation. A run that passes when a violation is expected
/// is inconclusive, with the signature `expectation/no-…`. A panic is never expected.
pub fn judged(scenario: &Scenario, ended: Option<Failure>) -> Option<Failure> {
    let (expected, name) = match scenario.expect.verdict {
        Verdict::Pass => return ended,
        Verdict::SafetyViolation => (FailureKind::Safety, "safety-violation"),
        Verdict::LivenessViolation => (FailureKind::Liveness, "liveness-violation"),
        Verdict::Inconclusive => (FailureKind::Inconclusive, "inconclusive"),
    };
    match ended {
        Some(failure) if failure.kind == expected => None,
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
    let idle = scenario::idle(scenario);
    for idle in &idle {
        let Ineffective { subject, remedy, .. } = idle;
        let message = format!("scenario `{}`: {idle}; {remedy}", scenario.name);
        let kind = if Situation::from_name(subject).is_some() {
            UNREACHED
        } else {
            UNFIRED
        };
        let place = subject.replace('.', "-");
        let failure = Failure::new(FailureKind::Inconclusive, kind, &place, message);
        if coverage
            .findings
            .iter()
            .all(|finding| finding.signature != failure.signature)
        {
            coverage.findings.push(failure);
        }
    }
    for RatedGoal { what, rate } in due(scenario) {
        let name = what.name();
        if occurred(what, tally) || idle.iter().any(|idle| idle.subject == name) {
            continue;
        }
        let enough = runs_needed(rate);
        if tally.runs < enough {
            coverage.thin.push(MissedGoal {
                what: name,
                rate,
                enough,
            });
        } else {
            coverage.findings.push(silent(scenario, what, rate, tally.runs));
        }
    }
    coverage
}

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
pub(crate) fn key_of(failure: &Failure) -> Option<String> {
    match failure.signature.split_once('/')? {
        (UNREACHED, _) => Some("expect.reach".to_owned()),
        (UNFIRED, place) => Some(match place.strip_prefix("fault-") {
            Some(fault) => format!("fault.{}.kind", fault.split('-').next()?),
            None => "expect.fired".to_owned(),
        }),
        _ => None,
    }
}

fn silent(scenario: &Scenario, what: Goal, rate: Rate, runs: u64) -> Failure {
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
            let fault = scenario::numbered("fault", number);
            let never = format!("{fault} (kind = \"{kind}\") to have an effect, and in {runs} runs it had none");
            (UNFIRED, format!("fault-{number}-{kind}"), never)
        }
    };
    let message = format!("scenario `{name}` expects {never}; at a rate of {rate} that is no accident");
    Failure::new(FailureKind::Inconclusive, kind, &place, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft_kv::find;
    use crate::scenario::parse;

    fn scenario(overrides: &[(&str, &str)]) -> Scenario {
        let overrides: Vec<_> = overrides
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect();
        parse("calm", find("calm").unwrap().text, &overrides, &crate::raft_kv::known()).unwrap()
    }

    fn failure(kind: FailureKind) -> Option<Failure> {
        Some(Failure::new(kind, "p", "q", String::new()))
    }

    #[test]
    fn a_run_that_ends_as_expected_passes_and_one_that_passes_then_does_not() {
        let expects = scenario(&[("expect.verdict", "safety-violation")]);
        assert_eq!(judged(&expects, failure(FailureKind::Safety)), None);
        assert_eq!(
            judged(&expects, None).unwrap().signature,
            "expectation/no-safety-violation"
        );
        assert_eq!(
            judged(&expects, failure(FailureKind::Panic)),
            failure(FailureKind::Panic)
        );
        assert_eq!(
            judged(&scenario(&[]), failure(FailureKind::Safety)),
            failure(FailureKind::Safety)
        );
        assert_eq!(judged(&scenario(&[]), None), None);
    }

    fn tally(runs: u64) -> Tally {
        Tally {
            runs,
            ..Tally::default()
        }
    }

    fn signatures(found: &Coverage) -> Vec<&str> {
        found
            .findings
            .iter()
            .map(|finding| finding.signature.as_str())
            .collect()
    }

    fn thin(found: &Coverage) -> Vec<(&str, u64)> {
        found
            .thin
            .iter()
            .map(|thin| (thin.what.as_str(), thin.enough))
            .collect()
    }

    const REACH: &str = "[{ name = \"two-leaders\", rate = \"1/2\" }, \"election-lost\"]";

    #[test]
    fn a_situation_that_stays_away_is_a_finding_after_so_many_runs_as_its_rate_asks_for() {
        let expects = scenario(&[("expect.reach", REACH)]);
        let few = coverage(&expects, &tally(19));
        assert_eq!(
            (signatures(&few), thin(&few)),
            (vec![], vec![("two-leaders", 20), ("election-lost", 90)])
        );
        let some = coverage(&expects, &tally(20));
        assert_eq!(
            (signatures(&some), thin(&some)),
            (vec!["situation-never-reached/two-leaders"], vec![("election-lost", 90)])
        );
        let mut reached = tally(90);
        reached.situations.reached(Situation::TwoLeaders, 1);
        assert_eq!(
            signatures(&coverage(&expects, &reached)),
            ["situation-never-reached/election-lost"]
        );
        reached.situations.reached(Situation::ElectionLost, 1);
        assert_eq!(signatures(&coverage(&expects, &reached)), [""; 0]);
    }

    #[test]
    fn what_is_switched_on_is_due_without_being_named() {
        let lossy = scenario(&[("network.loss", "2%")]);
        let found = coverage(&lossy, &tally(20));
        assert_eq!(signatures(&found), ["fault-never-fired/loss"], "{found:?}");
        assert_eq!(coverage(&scenario(&[]), &tally(1_000)).findings, []);
    }

    #[test]
    fn each_fault_is_due_for_itself() {
        let text = "schema = \"squall-scenario/1\"\nname = \"two\"\n[[fault]]\nkind = \"crash\"\nevery = \"1s\"\nfor = \"1s\"\n\
                    [[fault]]\nkind = \"crash\"\nwhen = \"leader-elected\"\nfor = \"1s\"\nfires = \"1/2\"\n";
        let two = parse("two", text, &[], &crate::raft_kv::known()).unwrap();
        let one_strikes = Tally {
            runs_with_effect: vec![20, 0],
            ..tally(20)
        };
        assert_eq!(
            signatures(&coverage(&two, &one_strikes)),
            ["fault-never-fired/fault-1-crash"]
        );
        let both = Tally {
            runs_with_effect: vec![20, 1],
            ..tally(20)
        };
        assert_eq!(signatures(&coverage(&two, &both)), [""; 0]);
    }

    #[test]
    fn a_link_that_hardly_loses_anything_may_lose_nothing() {
        let impaired = |loss: &str| {
            let text = format!(
                "schema = \"squall-scenario/1\"\nname = \"one\"\n[[fault]]\nkind = \"impair\"\nevery = \"1s\"\nfor = \"1s\"\nloss = \"{loss}\"\n"
            );
            let silent = Tally {
                runs_with_effect: vec![0],
                ..tally(50)
            };
            let found = coverage(&parse("one", &text, &[], &crate::raft_kv::known()).unwrap(), &silent);
            signatures(&found).into_iter().map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(impaired("50%"), ["fault-never-fired/fault-0-impair"]);
        assert_eq!(impaired("0.1%"), [""; 0]);
    }

    #[test]
    fn what_can_have_no_effect_is_a_finding_after_a_single_run() {
        let expects = scenario(&[("expect.fired", "[\"pause\"]"), ("disk.torn", "10%")]);
        let found = coverage(&expects, &tally(1));
        assert_eq!(
            (signatures(&found), thin(&found)),
            (vec!["fault-never-fired/torn-write", "fault-never-fired/pause"], vec![])
        );
        assert_eq!(coverage(&expects, &tally(0)).findings, [], "nothing was run");
    }
}
