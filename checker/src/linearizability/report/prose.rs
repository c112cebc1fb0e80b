//! Formats a refusal as aligned, wrapped text.

use std::fmt;

use super::refusal::{Attempt, OperationLine, Refusal};
use crate::sort;
use crate::text::wrapped;

/// The default width of a refusal, in columns.
const WIDTH: usize = 100;

/// The maximum number of core lines shown. The rest are only counted.
const LINES_SHOWN_MAX: usize = 40;

impl fmt::Display for OperationLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}  {}  {}", self.client_name, self.described, self.interval())
    }
}

/// [`Refusal::text`], a hundred columns wide.
impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(WIDTH))
    }
}

/// More lines of context than this follow the core, which they would otherwise hide.
const CONTEXT_AMONG_CORE_MAX: usize = 4;

impl Refusal {
    /// Formats the refusal for a terminal of `width` columns: the stuck operation, core and context, the reason, the
    /// nearest orders, and the time. Operation lines are never wrapped.
    pub fn text(&self, width: usize) -> String {
        let is_shown = self.said_by.is_none();
        let mut text = String::from(if self.is_first {
            "first operation that cannot be placed:\n"
        } else if !is_shown {
            "the history is impossible when this operation returns (possibly earlier; the budget ran out):\n"
        } else {
            "operation that cannot be placed (possibly not the first; the budget ran out):\n"
        });
        push_lines(&mut text, &[(&self.stuck, "")]);
        let minimal = if self.is_core_minimal {
            "a minimal set"
        } else {
            "possibly not a minimal set"
        };
        let operations = match self.core.len() {
            1 => "this operation".to_owned(),
            count => format!("these {count} operations"),
        };
        let heading = format!("no order explains {operations}, whatever the others did ({minimal}):");
        if is_shown {
            text += &wrapped(&heading, width, "");
            text.push('\n');
        }
        let core = self.core.iter().map(|line| (line, ""));
        let context = self.context.iter().map(|line| (line, "  (for context)"));
        let mut lines: Vec<(&OperationLine, &str)> = core.chain(context).collect();
        sort::by_key(&mut lines, |(line, _)| (line.call, line.id.index() as u64));
        if self.context.len() > CONTEXT_AMONG_CORE_MAX {
            sort::by_key(&mut lines, |(_, note)| u64::from(!note.is_empty()));
        }
        push_lines(&mut text, &lines);
        if !self.disturbances.is_empty() {
            let told: Vec<String> = self.disturbances.iter().map(ToString::to_string).collect();
            text += &wrapped(&format!("meanwhile: {}", told.join(", ")), width, "");
            text.push('\n');
        }
        text += &wrapped(&self.sentence, width, "");
        text.push('\n');
        if !self.attempts.is_empty() {
            text += "the nearest orders, and why each is refused:\n";
        }
        for attempt in &self.attempts {
            text += &wrapped(&refused(attempt, &self.stuck), width, "  ");
            text.push('\n');
        }
        let end = self.stuck.returned.map_or_else(String::new, |returned| {
            format!(" at {}", self.stuck.clock.time(returned))
        });
        let (event, events, length) = (self.event, self.events, self.legal_prefix.len());
        let plural = if length == 1 { "" } else { "s" };
        let moment = if self.is_first {
            format!(
                "it became impossible{end}, with event {event} of {events} (calls and returns); the longest legal prefix has {length} operation{plural}"
            )
        } else {
            format!("it is impossible{end}, with event {event} of {events} (calls and returns), and possibly earlier")
        };
        text + &wrapped(&moment, width, "")
    }
}

fn refused(attempt: &Attempt, stuck: &OperationLine) -> String {
    let more = if attempt.length > attempt.last.len() {
        "…, "
    } else {
        ""
    };
    let last: Vec<String> = attempt
        .described
        .iter()
        .map(|described| format!("`{described}`"))
        .collect();
    let order = if last.is_empty() {
        "nothing".to_owned()
    } else {
        format!("{more}{}", last.join(", "))
    };
    format!(
        "after {order} the key holds {}: `{}` cannot follow",
        attempt.state, stuck.described
    )
}

fn push_lines(text: &mut String, lines: &[(&OperationLine, &str)]) {
    let shown = &lines[..lines.len().min(LINES_SHOWN_MAX)];
    let widest = |length: fn(&OperationLine) -> usize| shown.iter().map(|(line, _)| length(line)).max().unwrap_or(0);
    let client_width = widest(|line| line.client_name.to_string().len());
    let width = widest(|line| line.described.chars().count());
    for (line, note) in shown {
        let client = line.client_name.to_string();
        let described = &line.described;
        let interval = line.interval();
        *text += &format!("  {client:<client_width$}  {described:<width$}  {interval}{note}\n");
    }
    if lines.len() > shown.len() {
        *text += &format!("  … and {} more\n", lines.len() - shown.len());
    }
}
