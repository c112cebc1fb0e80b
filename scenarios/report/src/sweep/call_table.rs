//! The table of calls in `report.html`: a row for each call, and a narrow column for each fault.

use crate::calls::{CallCounts, Calls};
use crate::html::{describe_names, escape};
use simulator::internal::call::CallEffect;
use squall_base::text::{compact, counted, grouped};
use std::cmp::Reverse;
use std::fmt::Write as _;

/// The head is repeated after this many rows, so that one is always on the screen.
const ROWS_PER_HEAD: usize = 12;

/// The most answers in a cell.
const ANSWERS_MAX: usize = 6;

/// Renders the section, or nothing if no call has a pair.
pub(super) fn render(calls: &Calls) -> String {
    let Some(summary) = calls.describe("in red") else {
        return String::new();
    };
    let rows: Vec<&CallCounts> = calls.rows.iter().filter(|row| !row.faults.is_empty()).collect();
    let mut effects = CallEffect::ALL.to_vec();
    effects.retain(|effect| rows.iter().any(|row| row.faults.contains_key(effect.name())));

    let mut head = "<thead><tr><th>call</th><th>made</th>".to_owned();
    for effect in &effects {
        let (name, about) = (effect.name(), escape(effect.about()));
        let _ = write!(head, "<th class=\"upright\" title=\"{about}\">{name}</th>");
    }
    head += "<th class=\"prose\">answers</th></tr></thead>\n";

    let mut page = format!(
        "<h2>Calls</h2>\n<p>The sweep {}.</p>\n<p class=\"soft\">How often each fault struck each call, in all scenarios. \
         A cell is empty if the fault does not suit the call.</p>\n<div class=\"wide\"><table class=\"calls\">",
        summary.join("; ")
    );
    for block in rows.chunks(ROWS_PER_HEAD) {
        page += &head;
        page.extend(block.iter().map(|row| render_row(row, &effects)));
    }
    page += "</table></div>\n";
    let unpaired = (calls.rows.len() - rows.len()) as u64;
    if unpaired > 0 {
        let _ = writeln!(
            page,
            "<p class=\"soft\">results.json also has {} that no fault suits, such as those on a dependency's files.</p>",
            counted(unpaired, "call")
        );
    }
    let meanings = describe_names(effects.iter().map(|effect| (effect.name(), effect.about())));
    page + &format!("<details><summary>What each fault does</summary>{meanings}</details>\n")
}

fn render_row(row: &CallCounts, effects: &[CallEffect]) -> String {
    let mut html = format!("<tr><th>{}</th><td>{}</td>", escape(&row.name), grouped(row.made));
    for effect in effects {
        let name = effect.name();
        html += &match row.faults.get(name) {
            None => "<td></td>".to_owned(),
            Some(0) => format!("<td class=\"untried\" title=\"{name}: never tried\">0</td>"),
            Some(count) => format!("<td class=\"h1\" title=\"{name}\">{}</td>", compact(*count)),
        };
    }
    let mut answers: Vec<(&String, &u64)> = row.answers.iter().collect();
    answers.sort_by_key(|(_, count)| Reverse(**count));
    html += "<td class=\"prose\">";
    for (answer, count) in answers.iter().take(ANSWERS_MAX) {
        let (answer, count) = (escape(answer), grouped(**count));
        let _ = write!(html, "{answer}&nbsp;<span class=\"soft\">×{count}</span> ");
    }
    if answers.len() > ANSWERS_MAX {
        let _ = write!(html, "and {} more", answers.len() - ANSWERS_MAX);
    }
    html + "</td></tr>\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_run::call_table::CallRow;
    use squall_run::run::activity::Activity;

    #[test]
    fn a_programs_words_stay_text_and_a_call_without_a_pair_has_no_row() {
        let mut activity = Activity::default();
        let request = CallRow {
            name: "api → db: GET /<img src=x>".to_owned(),
            made: 1,
            answers: vec![("<b>".to_owned(), 1)],
            effects: vec![(CallEffect::Kill, 2), (CallEffect::LoseReply, 0)],
        };
        request.count(&mut activity);
        let unpaired = CallRow {
            name: "db: write wal".to_owned(),
            ..CallRow::default()
        };
        unpaired.count(&mut activity);
        let page = render(&Calls::of(&activity).unwrap());
        for part in [
            "&lt;img src=x&gt;",
            "&lt;b&gt;",
            "lose-reply: never tried",
            "also has 1 call ",
        ] {
            assert!(page.contains(part), "{part} in {page}");
        }
        for part in ["<img", "<b>", "write wal", "ENOSPC"] {
            assert!(!page.contains(part), "{part} in {page}");
        }
    }
}
