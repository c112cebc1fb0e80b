//! The list of a system's bugs.

use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::table::Table;
use squall_base::text::wrapped;
use squall_engine::system::{Info, NotPlanted, PlantedBug};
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
    /// The documented bugs that this one is modelled on.
    origin: &'static str,
    /// The property that it breaks; null for a control.
    breaks: Option<&'static str>,
    exposed_by: &'static str,
    masked_by: &'static str,
}

/// Lists a system's planted bugs, then those that are not planted.
pub fn list_bugs(system: &Info) -> Vec<BugListing> {
    let planted = system.bugs.iter().chain(system.ladder).map(BugListing::planted);
    planted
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
            origin: "",
            breaks: None,
            exposed_by: "",
            masked_by: "",
        }
    }
}

/// Renders the list for the terminal.
pub fn render_catalogue(entries: &[BugListing], layout: Layout) -> String {
    let mut table = Table::new(
        2,
        [
            "bug",
            "what is wrong, what it breaks, what exposes it and what hides it",
        ],
    );
    for bug in entries {
        if !bug.planted {
            add_rows(
                &mut table,
                bug.name,
                &format!("{}: not planted: {}.", bug.title, bug.about),
                layout,
            );
            continue;
        }
        let breaks = bug.breaks.unwrap_or("nothing: a control");
        let mut about = format!("{}: {}. Breaks: {breaks}.", bug.title, bug.about);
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
