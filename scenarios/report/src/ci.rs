//! Reports for CI: JUnit XML, GitHub annotations and a Markdown summary. Each failure comes with its seed and replay
//! command. A result is converted to a [`Suite`], which renders all three.

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use squall_base::plain;
use squall_base::text::style::strip_str;
use squall_engine::verdict::{Failure, FailureKind};
use squall_engine::{expectation, scenario};
use squall_search::store::failures::STORY;
use squall_search::store::files;
use std::borrow::Cow;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

/// The maximum length of an annotation, in characters. GitHub truncates at 64 KiB.
const ANNOTATION_MAX: usize = 8_000;

/// The most lines of a story that a report quotes.
const STORY_LINES_MAX: usize = 200;

/// The wording of [`Remark::FailedLikeAnother`].
const LIKE_ANOTHER: &str = "same signature as in another scenario";

/// A command's results as a test suite.
#[derive(Debug)]
pub struct Suite {
    /// The command, such as `squall run`.
    pub name: Cow<'static, str>,
    /// The verdict and the amount of work done, in one line.
    pub verdict: String,
    /// The noun for a passing case, such as `capsule`.
    pub of: &'static str,
    /// The scenarios and failures.
    pub cases: Vec<Case>,
}

/// A scenario or a failure.
#[derive(Debug, Default)]
pub struct Case {
    /// The scenario's name.
    pub scenario: String,
    /// The scenario's path, if it came from a file.
    pub file: Option<String>,
    /// A short description of the runs.
    pub extent: String,
    /// The case's own failure. The case passed if it has neither this nor a remark.
    pub failed: Option<CaseFailure>,
    /// Why the case did not pass, though it has no failure of its own.
    pub remark: Option<Remark>,
    /// The wall time of the scenario's runs, summed over threads.
    pub time: Option<Duration>,
}

/// Why a scenario without a failure of its own did not pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remark {
    /// The sweep ended before it counted a run of this scenario.
    NotRun,
    /// Runs failed, but only with signatures that are reported under other scenarios.
    FailedLikeAnother,
}

/// The details of a failed case.
#[derive(Debug)]
pub struct CaseFailure {
    /// The first failure with this signature.
    pub failure: Failure,
    /// `None` for a failure of the sweep as a whole.
    pub seed: Option<String>,
    /// The command line that replays the failure.
    pub replay: Option<String>,
    /// The directory with the trace and the page.
    pub artefacts: Option<String>,
}

impl Suite {
    /// Returns the fallback output: the verdict and the replay command of each failure.
    pub fn in_short(&self) -> String {
        let failed = self.cases.iter().filter_map(|case| case.failed.as_ref());
        let replays = failed.filter_map(|failed| Some(format!("\n     replay: {}", failed.replay.as_ref()?)));
        self.verdict.clone() + &replays.collect::<String>()
    }

    /// Renders the suite as JUnit XML.
    pub fn junit(&self) -> String {
        let mut report = Report::new(&*self.name);
        let mut suite = TestSuite::new(&*self.name);
        suite.set_system_out(format!("{}\n", plain::block(&self.verdict)));
        suite.add_test_cases(self.cases.iter().map(Case::junit));
        if let Some(time) = self
            .cases
            .iter()
            .filter_map(|case| case.time)
            .reduce(Duration::saturating_add)
        {
            suite.set_time(time);
        }
        report.add_test_suite(suite);
        report.to_string().expect("a report of strings serializes to XML")
    }

    /// Renders the suite as GitHub workflow commands: one error per failure, and a notice.
    pub fn annotations(&self) -> String {
        let mut text = String::new();
        for case in &self.cases {
            let Some(failed) = &case.failed else { continue };
            let title = format!("{}: {}", case.scenario, failed.failure.signature);
            let file = case
                .file
                .as_ref()
                .map_or_else(String::new, |file| format!("file={},", property(file)));
            let line = case.line().map_or_else(String::new, |line| format!("line={line},"));
            let message: String = failed.text().chars().take(ANNOTATION_MAX).collect();
            let _ = writeln!(
                text,
                "::error {file}{line}title={}::{}",
                property(&title),
                data(&message)
            );
        }
        let _ = writeln!(text, "::notice title={}::{}", self.name, data(&self.verdict));
        text
    }

    /// Renders the suite as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = format!("### {}: {}\n\n", self.name, cell(&self.verdict));
        let failures = self.cases.iter().filter_map(|case| Some((case, case.failed.as_ref()?)));
        let failures: Vec<_> = failures.collect();
        if !failures.is_empty() {
            text += "| failure | scenario | seed | runs |\n|---|---|---|---|\n";
        }
        for (case, failed) in &failures {
            let seed = failed
                .seed
                .as_deref()
                .map_or_else(|| "–".to_owned(), |seed| format!("`{seed}`"));
            let signature = cell(&failed.failure.signature);
            let _ = writeln!(
                text,
                "| {signature} | {} | {seed} | {} |",
                cell(&case.scenario),
                cell(&case.extent)
            );
        }
        for case in self
            .cases
            .iter()
            .filter(|case| case.remark == Some(Remark::FailedLikeAnother))
        {
            let _ = writeln!(
                text,
                "| {LIKE_ANOTHER} | {} | – | {} |",
                cell(&case.scenario),
                cell(&case.extent)
            );
        }
        for (_, failed) in &failures {
            let details = failed.text_with_story();
            let fence = fence(&details);
            let _ = writeln!(
                text,
                "\n<details><summary>{}</summary>\n\n{fence}text\n{}{fence}\n\n</details>",
                cell(&failed.failure.signature),
                details
            );
        }
        let passed = self
            .cases
            .iter()
            .filter(|case| case.failed.is_none() && case.remark.is_none())
            .count();
        if passed > 0 {
            let s = if passed == 1 { "" } else { "s" };
            let _ = writeln!(text, "\n{passed} {}{s} passed.", self.of);
        }
        text + "\n"
    }
}

impl Case {
    /// Returns the line of the scenario file to annotate: the unmet expectation, or else the scenario's name.
    fn line(&self) -> Option<usize> {
        let path = self.file.as_deref().map(Path::new).filter(|path| path.is_file())?;
        let text = files::read_scenario(path).ok()?;
        let key = expectation::key_of(&self.failed.as_ref()?.failure);
        key.and_then(|key| scenario::line_of(&text, &key))
            .or_else(|| scenario::line_of(&text, "name"))
    }

    fn junit(&self) -> TestCase {
        let Some(failed) = &self.failed else {
            let status = match self.remark {
                None => TestCaseStatus::success(),
                Some(Remark::NotRun) => TestCaseStatus::skipped(),
                Some(Remark::FailedLikeAnother) => {
                    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
                    status.set_message(LIKE_ANOTHER);
                    status
                }
            };
            let mut case = TestCase::new(&*plain::line(&self.extent), status);
            case.set_classname(&*plain::line(&self.scenario));
            case.time = self.time;
            return case;
        };
        let kind = match failed.failure.kind {
            FailureKind::Inconclusive | FailureKind::Harness | FailureKind::Panic => NonSuccessKind::Error,
            FailureKind::Safety | FailureKind::Liveness | FailureKind::NonDeterminism => NonSuccessKind::Failure,
        };
        let mut status = TestCaseStatus::non_success(kind);
        status.set_message(&*plain::block(&strip_str(&failed.failure.message).to_string()));
        status.set_type(&*plain::line(&failed.failure.signature));
        status.set_description(failed.text_with_story());
        let mut case = TestCase::new(&*plain::line(&failed.failure.signature), status);
        case.set_classname(&*plain::line(&self.scenario));
        case.time = self.time;
        let named = [
            ("seed", &failed.seed),
            ("replay", &failed.replay),
            ("artefacts", &failed.artefacts),
        ];
        for (name, value) in named {
            if let Some(value) = value {
                case.add_property((name, &*plain::line(value)));
            }
        }
        case.set_system_out(failed.text());
        case
    }
}

impl CaseFailure {
    /// Returns the full description, followed by the story from the artifact directory if there is one.
    fn text_with_story(&self) -> String {
        let mut text = self.text();
        let path = self.artefacts.as_ref().map(|folder| Path::new(folder).join(STORY));
        if let Some(story) = path.and_then(|path| std::fs::read_to_string(path).ok()) {
            let _ = writeln!(text, "\n{STORY} (of the shrunk run, if the failure was shrunk):\n");
            let mut lines = story.lines();
            for line in lines.by_ref().take(STORY_LINES_MAX) {
                let _ = writeln!(text, "{}", plain::block(line));
            }
            if lines.next().is_some() {
                text += "… continued in the file\n";
            }
        }
        text
    }

    /// Returns the full description, with the seed and replay command before the details.
    fn text(&self) -> String {
        let mut text = format!("{}: {}\n", self.failure.kind.name(), strip_str(&self.failure.message));
        for (name, value) in [
            ("seed", &self.seed),
            ("replay", &self.replay),
            ("artifacts", &self.artefacts),
        ] {
            if let Some(value) = value {
                let _ = writeln!(text, "{name}: {value}");
            }
        }
        let _ = writeln!(text, "at: {}", self.failure);
        if !self.failure.details.is_empty() {
            let _ = writeln!(text, "{}", strip_str(self.failure.details.trim_end()));
        }
        plain::block(&text).into_owned()
    }
}

/// Escapes the message of a workflow command.
fn data(text: &str) -> String {
    plain::block(text.trim_end())
        .replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Escapes a property of a workflow command.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

/// Escapes text for a Markdown table cell or heading.
fn cell(text: &str) -> String {
    let special = |c: char| "\\`*_[]<>|#".contains(c);
    let mut out = String::new();
    let text: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    for c in plain::line(&text).chars() {
        if special(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

/// Returns a code fence that no line of `text` can close.
fn fence(text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(longest.max(2) + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suite() -> Suite {
        let failure = Failure {
            details: "  line one ```\n  100% of \u{1b}[31mit\u{1b}[0m".to_owned(),
            ..Failure::new(
                FailureKind::Safety,
                "linearizable",
                "kv",
                "no <order> & none | at all".to_owned(),
            )
        };
        let failed = CaseFailure {
            failure,
            seed: Some("0x0000000000000007".to_owned()),
            replay: Some("squall run './a,b:c.toml' --seed 0x0000000000000007".to_owned()),
            artefacts: None,
        };
        let case = |scenario: &str, failed| Case {
            scenario: scenario.to_owned(),
            file: Some("a,b:c.toml".to_owned()),
            extent: "5 runs".to_owned(),
            failed,
            ..Case::default()
        };
        Suite {
            name: "squall sweep".into(),
            verdict: "FAIL 1 of 10 runs failed".to_owned(),
            of: "scenario",
            cases: vec![case("calm", None), case("storm", Some(failed))],
        }
    }

    #[test]
    fn junit_is_read_back_with_seed_and_replay_line() {
        let xml = suite().junit();
        let report = Report::deserialize_from_str(&xml).unwrap_or_else(|error| panic!("{error}\n{xml}"));
        let suite = &report.test_suites[0];
        assert_eq!((suite.tests, suite.failures, suite.errors), (2, 1, 0));
        let failed = &suite.test_cases[1];
        assert_eq!(
            (failed.name.as_str(), failed.classname.as_ref().unwrap().as_str()),
            ("linearizable/kv", "storm")
        );
        let properties: Vec<_> = failed
            .properties
            .iter()
            .map(|one| (one.name.as_str(), one.value.as_str()))
            .collect();
        let replay = "squall run './a,b:c.toml' --seed 0x0000000000000007";
        assert_eq!(properties, [("seed", "0x0000000000000007"), ("replay", replay)]);
        let TestCaseStatus::NonSuccess { message, .. } = &failed.status else {
            panic!("{failed:?}");
        };
        assert_eq!(message.as_ref().unwrap().as_str(), "no <order> & none | at all");
        assert!(failed.system_out.as_ref().unwrap().as_str().contains(replay));
    }

    #[test]
    fn an_annotation_is_one_line_whose_parts_can_be_told_apart() {
        let text = suite().annotations();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 2, "{text}");
        let (properties, message) = lines[0].strip_prefix("::error ").unwrap().split_once("::").unwrap();
        assert_eq!(properties, "file=a%2Cb%3Ac.toml,title=storm%3A linearizable/kv");
        assert!(
            message.contains("%0Aseed: 0x0000000000000007%0Areplay: squall run './a,b:c.toml'"),
            "{message}"
        );
        assert!(
            message.contains("100%25 of it") && !message.contains('\u{1b}'),
            "{message}"
        );
        assert_eq!(lines[1], "::notice title=squall sweep::FAIL 1 of 10 runs failed");
    }

    #[test]
    fn a_summary_in_markdown_keeps_its_table_and_its_fences() {
        let text = suite().markdown();
        assert!(
            text.contains("| linearizable/kv | storm | `0x0000000000000007` | 5 runs |"),
            "{text}"
        );
        assert_eq!(
            text.matches("````").count(),
            2,
            "a longer fence than the text has: {text}"
        );
        assert!(text.contains("1 scenario passed."), "{text}");
        assert_eq!(cell("a|b\n<c>"), "a\\|b \\<c\\>");
    }
}
