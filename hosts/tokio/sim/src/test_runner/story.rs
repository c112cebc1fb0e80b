//! Tells the story of a [`Sim`](crate::Sim)'s capsule, with the test's names in place of `n0` and `c0`.
//!
//! A capsule is a saved run that has failed. Its story is the steps that led there, and its page shows the run in HTML.

use crate::script::Plan;
use simulator::Endpoint;
use simulator::internal::trace::format::Trace;
use squall_base::atomic_file;
use squall_base::text::counted;
use squall_base::text::layout::Layout;
use squall_base::text::style::strip_str;
use squall_engine::internal::capsule::Capsule;
use squall_run::run::RunOptions;
use squall_run::verdict::FailureKind;
use squall_story::chronicle::Chronicle;
use squall_story::explain::{LINES, Question, render_sentences};
use squall_story::view;
use std::cell::Cell;
use std::error::Error;
use std::path::{Path, PathBuf};

thread_local! {
    static PLAN: Cell<Option<&'static Plan>> = const { Cell::new(None) };
}

/// Sets the test whose capsules this thread explains. A `Check` takes only a plain function for that.
pub(super) fn tell_of(plan: &'static Plan) {
    PLAN.set(Some(plan));
}

pub(super) fn explain(capsule: &Path) -> String {
    let plan = PLAN.get().expect("a test names itself before it runs");
    tell(plan, capsule).unwrap_or_else(|error| format!("warning: no story of {}: {error}\n", capsule.display()))
}

/// Replays the capsule at `path` with a trace, writes its page, and returns its story.
fn tell(plan: &Plan, path: &Path) -> Result<String, Box<dyn Error>> {
    let capsule = Capsule::parse("the capsule", &std::fs::read_to_string(path)?)?;
    let report = capsule.run(RunOptions {
        trace: true,
        ..RunOptions::default()
    });
    // Only a traced run finds out what its hosts wait for.
    let stuck = report
        .failure
        .as_ref()
        .filter(|failure| failure.kind == FailureKind::Liveness);
    let waits = stuck.map(|failure| rename(plan, &failure.details)).unwrap_or_default();
    let trace = Trace {
        header: report.trace_header(&capsule.scenario.name),
        footer: squall_engine::internal::judge::judge_trace(&capsule.scenario, &report),
        events: report.trace,
    };
    // Explain the failure itself, without a list of each node's last events.
    let question = Question { at: None, last: 0 };
    let (mut explanation, reported) = Chronicle::new(&trace).explain_within(question, LINES)?;
    for sentence in &mut explanation.story {
        for words in [&mut sentence.place, &mut sentence.text]
            .into_iter()
            .chain(&mut sentence.reported)
        {
            *words = rename(plan, words);
        }
    }
    let mut story = strip_str(&render_sentences(&explanation.story, Layout::PLAIN)).to_string();
    if explanation.story_left_out > 0 {
        let steps = counted(explanation.story_left_out as u64, "more step");
        story += &format!("  (left out: {steps} that may matter; the page has them all)\n");
    } else if reported.story_is_abridged {
        story += "  (left out: steps that seem minor; the page has them all)\n";
    }
    if !waits.is_empty() {
        story += &format!("\n{waits}\n");
    }
    let legend: Vec<String> = plan.names.iter().map(|(name, id)| format!("{id} is {name}")).collect();
    let page = match write_page(path, &trace) {
        Ok(page) => format!("page:    {} ({})", page.display(), legend.join(", ")),
        Err(error) => format!("warning: no page: {error}"),
    };
    Ok(format!("\nHow it happened\n{story}\n{page}\n"))
}

/// Writes the page of a trace into the folder `stories` beside its capsule.
fn write_page(capsule: &Path, trace: &Trace) -> Result<PathBuf, Box<dyn Error>> {
    let folder = capsule.with_file_name("stories");
    atomic_file::create_folder(&folder)?;
    // Capsules are committed, and what is made from them is not.
    atomic_file::write(&folder.join(".gitignore"), b"*\n")?;
    let page = folder
        .join(capsule.file_stem().unwrap_or_default())
        .with_extension("html");
    atomic_file::write(&page, view::page(trace, view::SIZE_MAX).html.as_bytes())?;
    Ok(page)
}

/// Replaces each word such as `n0` by its name. Text in quotes is the program's own, and stays.
fn rename(plan: &Plan, text: &str) -> String {
    let mut renamed = String::new();
    let mut is_quoted = false;
    for piece in text.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        let name = word.parse::<Endpoint>().map_or("", |endpoint| plan.name_of(endpoint));
        renamed += if is_quoted || name.is_empty() { word } else { name };
        renamed += &piece[word.len()..];
        is_quoted ^= piece.ends_with('"');
    }
    renamed
}
