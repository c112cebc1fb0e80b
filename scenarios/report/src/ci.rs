//! Reports for CI: GitHub annotations, a Markdown summary and, in `junit`, XML. Each failure has its seed and replay
//! command. A result is converted to a [`Suite`], which renders all three.

use crate::markdown::{fence, inline};
use squall_base::plain;
use squall_base::text::style::strip_str;
use squall_engine::internal::expectation;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario;
use squall_search::code::LazyCode;
use squall_search::store::failures::STORY;
use squall_search::subject::read_scenario;
use std::borrow::Cow;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

/// GitHub cuts an annotation's message at this many characters. We count bytes, escapes included, which is never less.
const ANNOTATION_MAX: usize = 4_096;

/// The most characters that GitHub allows in an annotation's title.
const TITLE_MAX: usize = 255;

/// GitHub shows this many error annotations of a step. Later ones are only in its log.
const ERRORS_MAX: usize = 10;

/// GitHub drops the whole summary of a step if it has more bytes than this.
pub const SUMMARY_MAX: usize = 1 << 20;

/// The most bytes of a heading or a table's cell, before escaping.
const CELL_MAX: usize = 500;

/// The fewest bytes to which a summary shortens a failure's description. If there is no room for that, it is left out.
const DESCRIPTION_MIN: usize = 2_000;

/// Ends a text that was shortened.
const CUT: &str = "…\n";

/// Ends a summary that leaves failures out.
const LEFT_OUT: &str = "\nThere is no room here for all failures. `--junit FILE` has them all.\n";

/// The most lines of a story that a report quotes.
const STORY_LINES_MAX: usize = 200;

/// The wording of [`Remark::FailedLikeAnother`].
pub(crate) const LIKE_ANOTHER: &str = "same signature as in another scenario";

/// The wording of [`Remark::OutOfTime`].
pub const OUT_OF_TIME: &str = "--time was up";

/// A command's results as a test suite.
#[derive(Debug)]
pub struct Suite {
    /// The command, such as `squall run`.
    pub name: Cow<'static, str>,
    /// The verdict and the amount of work done, in one line. Known failures and warnings follow in further lines.
    pub verdict: String,
    /// Lines that say what the verdict rests on, for the summary in Markdown. May be empty.
    pub account: String,
    /// The noun for a passing case, such as `capsule`.
    pub of: &'static str,
    /// The code that made the runs.
    pub code: LazyCode,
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
    /// The time was up before all its runs were made. The command may pass without them.
    OutOfTime,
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
    /// The story of a failure that has no such directory.
    pub story: Option<String>,
}

impl Suite {
    /// Returns the fallback output: the verdict and the replay command of each failure.
    pub fn in_short(&self) -> String {
        let failed = self.cases.iter().filter_map(|case| case.failed.as_ref());
        let replays = failed.filter_map(|failed| Some(format!("\n     replay: {}", failed.replay.as_ref()?)));
        self.verdict.clone() + &replays.collect::<String>()
    }

    /// Lists the cases that have a failure of their own.
    fn failures(&self) -> impl Iterator<Item = (&Case, &CaseFailure)> {
        self.cases.iter().filter_map(|case| Some((case, case.failed.as_ref()?)))
    }

    /// Describes each case for which the time was too short.
    fn list_out_of_time(&self) -> Vec<&str> {
        let cases = self.cases.iter().filter(|case| case.remark == Some(Remark::OutOfTime));
        cases.map(|case| &*case.extent).collect()
    }

    /// Renders the suite as GitHub workflow commands: one error per failure, and a notice.
    pub fn annotations(&self) -> String {
        let mut text = String::new();
        for (case, failed) in self.failures() {
            let title = format!("{}: {}", case.scenario, failed.failure.signature);
            let file = case
                .file
                .as_ref()
                .map_or_else(String::new, |file| format!("file={},", property(file)));
            let line = case.line().map_or_else(String::new, |line| format!("line={line},"));
            let _ = writeln!(
                text,
                "::error {file}{line}title={}::{}",
                property(&cut(&title, TITLE_MAX)),
                fit_annotation(|bytes| failed.text_within(bytes))
            );
        }
        let unshown = self.failures().skip(ERRORS_MAX);
        let unshown: Vec<&str> = unshown.map(|(_, failed)| &*failed.failure.signature).collect();
        if !unshown.is_empty() {
            let list = format!(
                "GitHub shows {ERRORS_MAX} errors. The log also has:\n{}",
                unshown.join("\n")
            );
            let message = fit_annotation(|bytes| cut(&list, bytes));
            let _ = writeln!(text, "::warning title={}::{message}", self.name);
        }
        let out_of_time = self.list_out_of_time();
        if !out_of_time.is_empty() {
            let list = format!("{OUT_OF_TIME} for:\n{}", out_of_time.join("\n"));
            let message = fit_annotation(|bytes| cut(&list, bytes));
            let _ = writeln!(text, "::warning title={}::{message}", self.name);
        }
        let verdict = fit_annotation(|bytes| cut(&format!("{}\ncode: {}", self.verdict, *self.code), bytes));
        let _ = writeln!(text, "::notice title={}::{verdict}", self.name);
        text
    }

    /// Renders the suite as Markdown that fits into the summary of a step on GitHub.
    pub fn markdown(&self) -> String {
        self.markdown_within(SUMMARY_MAX)
    }

    /// Renders the suite as Markdown of at most `bytes`, or as nothing if not even the verdict fits.
    ///
    /// The table of failures comes first, and their descriptions share the room that it leaves.
    pub fn markdown_within(&self, bytes: usize) -> String {
        // A heading is one line, but known failures and warnings each have their own in the verdict.
        let mut text = format!("### {}: {}\n\n", self.name, cell(&self.verdict.replace('\n', "; ")));
        let has_passed = |case: &&Case| case.failed.is_none() && case.remark.is_none();
        let ending = match self.cases.iter().filter(has_passed).count() {
            0 => "\n".to_owned(),
            1 => format!("\n1 {} passed.\n\n", self.of),
            passed => format!("\n{passed} {}s passed.\n\n", self.of),
        };
        let ending = format!("{ending}Code: {}\n\n", cell(&self.code.to_string()));
        let limit = bytes.saturating_sub(LEFT_OUT.len() + ending.len());
        if text.len() > limit {
            return String::new();
        }
        let failures = self.failures().count();
        for row in self.list_rows() {
            if text.len() + row.len() > limit {
                return text + LEFT_OUT + &ending;
            }
            text += &row;
        }
        for (before, (_, failed)) in self.failures().enumerate() {
            let room = limit - text.len();
            let details = failed.fold_within((room / (failures - before)).max(DESCRIPTION_MIN));
            if details.len() > room {
                return text + LEFT_OUT + &ending;
            }
            text += &details;
        }
        // These give way to the failures. The verdict has the number of cases that were out of time.
        let blocks = [
            (format!("{OUT_OF_TIME} for"), &self.list_out_of_time().join("\n")),
            ("The verdict rests on this".to_owned(), &self.account),
        ];
        for (heading, lines) in blocks {
            if lines.is_empty() || text.len() + DESCRIPTION_MIN > limit {
                continue;
            }
            let list = crate::markdown::block("text", &cut(lines, (limit - text.len()) / 4));
            let paragraph = format!("\n{heading}:\n\n{list}\n");
            if text.len() + paragraph.len() <= limit {
                text += &paragraph;
            }
        }
        text + &ending
    }

    /// Returns the lines of the Markdown table of failures.
    fn list_rows(&self) -> Vec<String> {
        let row = |case: &Case, failure: &str, seed: Option<&str>| {
            let seed = seed.map_or_else(
                || "–".to_owned(),
                |seed| crate::markdown::code(seed).replace('|', "\\|"),
            );
            let [failure, scenario, extent] = [failure, &case.scenario, &case.extent].map(cell);
            format!("| {failure} | {scenario} | {seed} | {extent} |\n")
        };
        let own = self
            .failures()
            .map(|(case, failed)| row(case, &failed.failure.signature, failed.seed.as_deref()));
        let alike = self
            .cases
            .iter()
            .filter(|case| case.remark == Some(Remark::FailedLikeAnother));
        let mut rows: Vec<String> = own.chain(alike.map(|case| row(case, LIKE_ANOTHER, None))).collect();
        if !rows.is_empty() {
            rows.insert(
                0,
                "| failure | scenario | seed | tried |\n|---|---|---|---|\n".to_owned(),
            );
        }
        rows
    }
}

impl Case {
    /// Returns the case of the runs that were not made. It counts as an error, because a CI server shows a suite as
    /// green if its cases have passed or were skipped.
    pub fn of_rest(name: &str, why: &str, message: String) -> Self {
        Self {
            scenario: name.to_owned(),
            extent: why.to_owned(),
            failed: Some(CaseFailure {
                failure: Failure::new(FailureKind::Inconclusive, "sweep", why, message),
                seed: None,
                replay: None,
                artefacts: None,
                story: None,
            }),
            ..Self::default()
        }
    }

    /// Like [`of_rest`](Self::of_rest), for the runs that a signal has prevented.
    pub fn of_interruption(name: &str) -> Self {
        Self::of_rest(name, "interrupted", "a signal came first".to_owned())
    }

    /// Returns the line of the scenario file to annotate: the unmet expectation, or else the scenario's name.
    fn line(&self) -> Option<usize> {
        let path = self.file.as_deref().map(Path::new).filter(|path| path.is_file())?;
        let text = read_scenario(path).ok()?;
        let key = expectation::key_of(&self.failed.as_ref()?.failure);
        key.and_then(|key| scenario::line_of(&text, &key))
            .or_else(|| scenario::line_of(&text, "name"))
    }
}

impl CaseFailure {
    /// Returns the description and the story as a Markdown block that unfolds. It has about `bytes` at most.
    fn fold_within(&self, bytes: usize) -> String {
        let fold = |details: &str| {
            // This is HTML, in which a backslash escapes nothing.
            let summary = crate::html::escape(&plain::line(&cut(&self.failure.signature, CELL_MAX)));
            let fence = fence(details);
            format!("\n<details><summary>{summary}</summary>\n\n{fence}text\n{details}{fence}\n\n</details>\n")
        };
        let whole = self.text_with_story();
        let folded = fold(&whole);
        if folded.len() <= bytes {
            return folded;
        }
        // A part needs no longer fence than the whole. If the fences alone are too long, the caller leaves it out.
        let room = bytes
            .saturating_sub(folded.len() - whole.len())
            .max(DESCRIPTION_MIN / 2);
        fold(&cut(&(self.text_within(room) + &self.story()), room))
    }

    /// Returns the full description, followed by the story.
    pub(crate) fn text_with_story(&self) -> String {
        self.text() + &self.story()
    }

    /// Quotes the story, which may be in the artifact directory.
    fn story(&self) -> String {
        if let Some(story) = &self.story {
            return quote_story("The story", story, "`explain` has the rest");
        }
        let path = self.artefacts.as_ref().map(|folder| Path::new(folder).join(STORY));
        let Some(story) = path.and_then(|path| std::fs::read_to_string(path).ok()) else {
            return String::new();
        };
        let heading = format!("{STORY} (of the shrunk run, if the failure was shrunk)");
        quote_story(&heading, &story, "continued in the file")
    }

    /// Returns the full description, with the seed and replay command before the details.
    pub(crate) fn text(&self) -> String {
        self.describe(&strip_str(&self.failure.message).to_string())
    }

    /// Returns at most `bytes` of the description. A long message gives way to the seed and the replay command.
    fn text_within(&self, bytes: usize) -> String {
        let whole = self.text();
        if whole.len() <= bytes {
            return whole;
        }
        let message = plain::block(&strip_str(&self.failure.message).to_string()).into_owned();
        cut(&self.describe(cut(&message, bytes / 4).trim_end()), bytes)
    }

    fn describe(&self, message: &str) -> String {
        let mut text = format!("{}: {message}\n", self.failure.label());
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

/// Returns the beginning of a story under its heading. `rest` says where a long one goes on.
fn quote_story(heading: &str, story: &str, rest: &str) -> String {
    let mut text = format!("\n{heading}:\n\n");
    let mut lines = story.lines();
    for line in lines.by_ref().take(STORY_LINES_MAX) {
        let _ = writeln!(text, "{}", plain::block(line));
    }
    if lines.next().is_some() {
        let _ = writeln!(text, "… {rest}");
    }
    text
}

/// Shortens `text` to at most `bytes`, and marks it if anything is lost.
fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    text[..text.floor_char_boundary(bytes.saturating_sub(CUT.len()))].to_owned() + CUT
}

/// Returns an escaped message that GitHub will not cut. `within` gives the text for a number of bytes.
fn fit_annotation(within: impl Fn(usize) -> String) -> String {
    let mut bytes = ANNOTATION_MAX;
    loop {
        let message = data(&within(bytes));
        if message.len() <= ANNOTATION_MAX {
            return message;
        }
        // Escapes have made it longer.
        bytes -= bytes / 8;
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
    inline(&cut(text, CELL_MAX))
}

#[cfg(test)]
mod tests;
