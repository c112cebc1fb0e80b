//! Prints results in the requested format and writes the files that go with them. A write error is reported but does
//! not change the verdict.

use crate::error::Done;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout};
use clap::Args;
use serde::Serialize;
use squall_base::atomic_file::AppendFile;
use squall_base::file_error::FileError;
use squall_base::notices::attempt;
use squall_base::{exit, plain};
use squall_report::bugs::catalogue::{list_bugs, render_catalogue};
use squall_report::ci::{SUMMARY_MAX, Suite};
use squall_search::store::draft::{Draft, create_parent};
use squall_search::subject::Subject;
use squall_search::sweep::Group;
use std::path::PathBuf;

/// Options that write report files for CI.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Reports {
    /// Write the results as JUnit XML, with the seed and replay command of each failure
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a summary in Markdown
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    /// Append the Markdown summary to this file
    #[arg(long, value_name = "FILE", env = "GITHUB_STEP_SUMMARY")]
    step_summary: Option<PathBuf>,
}

impl Reports {
    /// Opens the files up front, so that a bad path is reported before anything runs.
    pub(crate) fn drafts(&self, global: &Global) -> Drafts {
        Drafts {
            junit: Draft::beside(self.junit.as_deref(), global),
            markdown: Draft::beside(self.markdown.as_deref(), global),
            step_summary: self.step_summary.clone().filter(|path| !path.as_os_str().is_empty()),
        }
    }
}

/// Files that are yet to be written.
#[derive(Debug)]
pub(crate) struct Drafts {
    junit: Option<Draft>,
    markdown: Option<Draft>,
    step_summary: Option<PathBuf>,
}

impl Drafts {
    /// Returns whether a report that quotes the stories of failures is going to be printed or written.
    pub(crate) fn quote_stories(&self, global: &Global) -> bool {
        let is_printed = matches!(global.format, OutputFormat::Junit | OutputFormat::Markdown);
        is_printed || self.junit.is_some() || self.markdown.is_some() || self.step_summary.is_some()
    }
}

/// Prints a verdict in the requested format, then writes the requested files. Write errors are reported but do not
/// change the verdict.
pub(crate) fn publish(
    global: &Global,
    drafts: Drafts,
    json: &impl Serialize,
    suite: &Suite,
    human: impl FnOnce() -> String,
) {
    let line = suite.in_short();
    match global.format {
        OutputFormat::Junit => output::raw_verdict(&line, || suite.junit()),
        OutputFormat::Github => output::raw_verdict(&line, || suite.annotations()),
        OutputFormat::Markdown => output::raw_verdict(&line, || plain::output(&suite.markdown())),
        OutputFormat::Human | OutputFormat::Json => output::verdict(global, json, &line, human),
    }
    let Drafts {
        junit,
        markdown,
        step_summary,
    } = drafts;
    if let Some(draft) = junit {
        attempt(global, || draft.write(|out| out.write_all(suite.junit().as_bytes())));
    }
    if let Some(draft) = markdown {
        attempt(global, || draft.write(|out| out.write_all(suite.markdown().as_bytes())));
    }
    // GitHub shows this file on the job's page. Other commands of the step may have used some of its room.
    if let Some(path) = step_summary {
        let used = std::fs::metadata(&path).map_or(0, |file| file.len());
        let summary = suite.markdown_within((SUMMARY_MAX as u64).saturating_sub(used) as usize);
        if summary.is_empty() {
            let text = format_args!("{}: the summary is left out: GitHub takes only 1 MiB", path.display());
            output::notice(global, &text);
        }
        attempt(global, || {
            let opened = create_parent(&path).and_then(|()| AppendFile::open(&path));
            let added = opened.and_then(|mut file| file.add(summary.as_bytes()));
            added.map_err(|error| FileError::not_added(&path, error))
        });
    }
}

/// Prints failing runs that were found earlier or elsewhere, each with its replay line.
pub(crate) fn announce(global: &Global, subjects: &[Subject], groups: &[Group]) {
    for group in groups {
        let Some(seed) = group.seed else { continue };
        let subject = &*subjects[group.scenario].with_follow_up(group.follow_up.as_ref());
        let replay = subject.replay_of(seed, &group.failure);
        output::found(global, group.seed, &subject.scenario.name, &group.failure, &replay);
    }
}

/// Says that the results are those of `writer`, a build other than this one.
pub(crate) fn notice_other_build(global: &Global, writer: &str) {
    output::notice(
        global,
        &format_args!(
            "these runs were made by another build, {writer}: none is run again here, and only that binary can add \
             missing seeds or a failure's missing files"
        ),
    );
}

/// Prints the system's bugs, for `bugs list` and `list bugs`.
pub(crate) fn publish_bug_list(global: &Global) -> Done {
    let entries = list_bugs(global.system());
    output::result(global, &entries, || render_catalogue(&entries, layout()))?;
    Ok(exit::PASSED)
}
