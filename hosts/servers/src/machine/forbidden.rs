//! A line or a function that `expect.never` rules out. The engine would know only the name of its situation.

use crate::endings::{place_on, summarize};
use simulator::{Endpoint, Time};
use squall_base::names::MUST_NOT_HAPPEN;
use squall_base::plain;
use squall_hosting::add_lines;
use squall_linux::JobId;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;

/// How many further lines are shown. They usually have the stack of an exception.
const FURTHER_LINES_MAX: usize = 20;

/// What shows that a situation has been reached.
pub(super) enum Evidence {
    Line(String),
    Function(&'static str),
}

pub(super) struct Sighting {
    pub situation: &'static str,
    pub job: JobId,
    pub process: &'static str,
    pub evidence: Evidence,
    /// What the job has printed after it in the same event.
    pub further: Vec<String>,
}

/// Returns whether a situation is ruled out at a time of the run. The boot counts as its first instant.
pub(super) fn is_forbidden(situation: &str, time: Option<Time>, scenario: &Scenario) -> bool {
    let expect = &scenario.expect;
    expect.never.iter().any(|name| name == situation) && time.map_or(0, |time| time.0) >= expect.never_from_ns
}

impl Sighting {
    pub(super) fn add(&mut self, line: &str) {
        if self.further.len() < FURTHER_LINES_MAX {
            self.further.push(plain::line(line).into_owned());
        }
    }

    pub(super) fn describe(&self, at: Endpoint, time: Option<Time>) -> Failure {
        let Self { situation, process, .. } = self;
        let (words, deed) = match &self.evidence {
            Evidence::Line(line) => (summarize(line), format!("printed: {}", plain::line(line))),
            Evidence::Function(name) => (Some("entered".to_owned()), format!("entered {}", plain::line(name))),
        };
        let words = words.unwrap_or_else(|| "no-words".to_owned());
        let message = format!("`{situation}` was reached, which `[expect] never` rules out: {process} on {at} {deed}");
        let rule = format!("{situation}/{process}/{words}");
        let mut failure = Failure::new(FailureKind::Safety, MUST_NOT_HAPPEN, &rule, message);
        if let Evidence::Line(line) = &self.evidence {
            failure = failure.with_line(Some(line));
        }
        failure.time = time.map(|time| time.0);
        add_lines(&mut failure.details, "and then", &self.further);
        place_on(failure, at)
    }
}
