//! The verdict of a traced run, as its judge gave it.
//!
//! The footer has how the run ended, and the exit code that the judge made of that. The two differ if the scenario
//! expects a failure. A trace of an earlier release, or one that a program has put together, has no exit code. For
//! those, `recall_headline` repeats what the judge of that time did. It need not learn new signatures.

use super::Chronicle;
use squall_base::{exit, names};

impl Chronicle {
    /// Returns the word that heads the run's result, such as `PASS`.
    pub fn headline(&self) -> &'static str {
        if let Some(code) = self
            .footer
            .counts
            .get(exit::IN_TRACE)
            .and_then(|code| u8::try_from(*code).ok())
        {
            return exit::headline(code);
        }
        match self.violated {
            _ if !self.footer.is_missing() => recall_headline(&self.footer.verdict, self.find_expected()),
            None => "CUT SHORT",
            // A trace that is truncated after the violation still shows the verdict.
            Some(ref it) => recall_headline(&format!("{}/{}", it.property, it.rule), self.find_expected()),
        }
    }

    /// Says why the headline is not what the run's end suggests, if its scenario is the reason.
    pub fn describe_expectation(&self) -> Option<String> {
        let expected = self.find_expected()?;
        let how = match (self.passed(), self.headline()) {
            (true, "INCONCLUSIVE") => "and the run passed",
            (false, "PASS") => "and the run has ended so",
            _ => return None,
        };
        Some(format!("the scenario expects `verdict = \"{expected}\"`, {how}"))
    }

    /// Returns `[expect] verdict`, unless that is a pass.
    fn find_expected(&self) -> Option<&str> {
        let verdict = self.scenario.expected_verdict.as_deref();
        verdict.filter(|it| ["safety-violation", "liveness-violation", "inconclusive"].contains(it))
    }
}

fn recall_headline(signature: &str, expected: Option<&str>) -> &'static str {
    let (property, rule) = signature.split_once('/').unwrap_or((signature, ""));
    let ended = match (property, rule) {
        ("pass", _) if expected.is_none() => return "PASS",
        ("pass", _) => return "INCONCLUSIVE",
        ("capsule" | "commands" | "not-exercised" | "run" | "swarm" | names::UNSUPPORTED, _)
        | (names::LINEARIZABLE, "budget")
        | (names::RECOVERS, "unanswered" | "unexplained")
        | ("runs-on", "disk-full" | "queue-full")
        | (names::PROCESS, "not-started")
        | ("program", "unavailable")
        | (_, "undecided") => "inconclusive",
        // No scenario can expect these.
        ("deterministic" | "harness" | "panic" | "program" | names::PROCESS, _) => return "FAIL",
        _ if is_liveness(signature) || property == names::THRESHOLD => "liveness-violation",
        _ => "safety-violation",
    };
    match ended {
        _ if expected == Some(ended) => "PASS",
        "inconclusive" => "INCONCLUSIVE",
        _ => "FAIL",
    }
}

/// Returns whether `signature` is that of a run that did not make progress.
pub(crate) fn is_liveness(signature: &str) -> bool {
    let name = signature.split('/').next().unwrap_or(signature);
    [names::RECOVERS, names::PROGRESS, names::CATCH_UP, "runs-on"].contains(&name)
}
