//! The list of a system's bugs.

use serde::Serialize;
use squall_base::program;
use squall_base::text::layout::Layout;
use squall_base::text::table::Table;
use squall_base::text::wrapped;
use squall_run::run::registry::Info;
use squall_run::system::{NotPlanted, PlantedBug};
use std::fmt::Write as _;

/// One element of the JSON array that `squall bugs list` prints.
#[derive(Debug, Serialize)]
pub struct BugListing {
    /// The ID to pass to `--bug`.
    name: &'static str,
    /// The long name.
    title: &'static str,
    /// A description of the bug, or the reason it is not planted.
    about: &'static str,
    /// Whether `--bug` accepts this bug.
    planted: bool,
    /// Whether it is on the ladder, by which a search is measured.
    ladder: bool,
    /// The situations that a run must reach, in this order, before the bug is enabled.
    after: &'static [&'static str],
    /// The documented bugs that this one is modelled on.
    origin: &'static str,
    /// The property that it breaks; null for a control.
    breaks: Option<&'static str>,
    exposed_by: &'static str,
    masked_by: &'static str,
}

/// Lists a system's planted bugs, then its ladder, then the bugs that are not planted.
pub fn list_bugs(system: &Info) -> Vec<BugListing> {
    let rung = |bug| BugListing {
        ladder: true,
        ..BugListing::planted(bug)
    };
    let planted = system.bugs.iter().map(BugListing::planted);
    planted
        .chain(system.ladder.iter().map(rung))
        .chain(system.not_planted.iter().map(BugListing::not_planted))
        .collect()
}

impl BugListing {
    fn planted(bug: &PlantedBug) -> Self {
        Self {
            name: bug.id,
            title: bug.name,
            about: bug.about,
            planted: true,
            ladder: false,
            after: bug.after,
            origin: bug.origin,
            breaks: bug.breaks,
            exposed_by: bug.exposed_by,
            masked_by: bug.masked_by,
        }
    }

    fn not_planted(bug: &NotPlanted) -> Self {
        Self {
            name: bug.id,
            title: bug.name,
            about: bug.reason,
            planted: false,
            ladder: false,
            after: &[],
            origin: "",
            breaks: None,
            exposed_by: "",
            masked_by: "",
        }
    }
}

/// Renders the list for the terminal: the planted bugs, the ladder and the bugs that are not planted, each in a table.
pub fn render_catalogue(entries: &[BugListing], layout: Layout) -> String {
    let select = |planted: bool, ladder: bool| -> Vec<&BugListing> {
        let is_wanted = |bug: &&BugListing| (bug.planted, bug.ladder) == (planted, ladder);
        entries.iter().filter(is_wanted).collect()
    };
    let mut text = render_table(&select(true, false), layout);
    let others = [(LADDER, select(true, true)), (NOT_PLANTED, select(false, false))];
    for (heading, bugs) in others.iter().filter(|(_, bugs)| !bugs.is_empty()) {
        let heading = wrapped(&program::named(heading), layout.width).join("\n");
        let _ = write!(text, "\n{heading}\n\n{}", render_table(bugs, layout));
    }
    text
}

const LADDER: &str = "The ladder: bugs that are enabled only after several rare situations, to measure a search \
                      (`squall bugs run --ladder`).";

const NOT_PLANTED: &str = "Not planted: documented bugs that --bug does not take.";

fn render_table(entries: &[&BugListing], layout: Layout) -> String {
    let about = match entries.first() {
        Some(bug) if !bug.planted => "why it is not planted",
        _ => "what is wrong, what it breaks, what exposes it and what hides it",
    };
    let mut table = Table::new(2, ["bug", about]);
    for bug in entries {
        if !bug.planted {
            add_rows(&mut table, bug.name, &format!("{}: {}.", bug.title, bug.about), layout);
            continue;
        }
        let breaks = bug.breaks.unwrap_or("nothing: a control");
        let mut about = format!("{}. Breaks: {breaks}.", bug.about);
        if bug.title != bug.name {
            about = format!("{}: {about}", bug.title);
        }
        if !bug.exposed_by.is_empty() {
            let _ = write!(about, " Exposed by: {}.", bug.exposed_by);
        }
        if !bug.masked_by.is_empty() {
            let _ = write!(about, " Hidden by: {}.", bug.masked_by);
        }
        if !bug.origin.is_empty() {
            let _ = write!(about, " Modelled on: {}.", bug.origin);
        }
        add_rows(&mut table, bug.name, &about, layout);
    }
    table.text()
}

fn add_rows(table: &mut Table, id: &str, about: &str, layout: Layout) {
    for (line, part) in wrapped(about, layout.width - 6).into_iter().enumerate() {
        table.row([if line == 0 { id } else { "" }, &part]);
    }
}
