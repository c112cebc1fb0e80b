//! Exports the story of a failure as a sequence diagram, for use in documentation or an issue.
//!
//! The diagram follows `squall explain`: the story's messages become arrows and their effects become notes.

use crate::explain::{self, Question, Sentence};
use crate::timeline::Timeline;
use simulator::{Endpoint, TraceEvent};
use std::collections::BTreeSet;
use std::io::{self, Write};

/// The maximum length of a note, in characters.
const NOTE_MAX: usize = 160;

/// Writes the diagram.
pub(crate) fn write(timeline: &Timeline<'_>, out: &mut dyn Write) -> io::Result<()> {
    let told = explain::explain(timeline, Question { at: None, last: 0 });
    let story = told.map(|told| told.story).unwrap_or_default();
    let steps: Vec<Step<'_>> = story.iter().filter_map(|one| Step::of(timeline, one)).collect();
    let header = &timeline.trace.header;
    let verdict = timeline
        .cut_short()
        .unwrap_or_else(|| timeline.trace.footer.verdict.clone());
    writeln!(
        out,
        "%% {} seed {}: {}",
        plain(&header.scenario),
        plain(&header.seed),
        plain(&verdict)
    )?;
    writeln!(out, "sequenceDiagram")?;
    let taking_part: BTreeSet<usize> = steps.iter().flat_map(|step| [step.at, step.from]).flatten().collect();
    let is_shown = |lane: &usize| *lane < timeline.nodes() || taking_part.contains(lane);
    for lane in (0..timeline.lanes.len()).filter(is_shown) {
        let sort = match timeline.lanes[lane] {
            Endpoint::Node(_) => "participant",
            Endpoint::Client(_) => "actor",
        };
        writeln!(out, "    {sort} {}", timeline.lanes[lane])?;
    }
    for step in &steps {
        step.write(timeline, out)?;
    }
    if let Some(note) = violation(timeline) {
        writeln!(out, "    {note}")?;
    }
    Ok(())
}

/// A sentence of the story.
struct Step<'a> {
    event: &'a TraceEvent,
    /// The lane of the event. `from` is the lane of the sender that triggered it.
    at: Option<usize>,
    from: Option<usize>,
    told: &'a Sentence,
}

impl<'a> Step<'a> {
    fn of(timeline: &'a Timeline<'_>, told: &'a Sentence) -> Option<Self> {
        let event = timeline.events.iter().find(|event| event.seq == told.seq)?;
        Some(Self {
            event,
            at: timeline.lane_of(event),
            from: timeline.peer_of(event).filter(|_| event.kind != "send"),
            told,
        })
    }

    fn write(&self, timeline: &Timeline<'_>, out: &mut dyn Write) -> io::Result<()> {
        let Some(at) = self.at else {
            if timeline.lanes.is_empty() {
                return writeln!(out, "    %% {}", plain(&self.told.text));
            }
            let last = timeline.nodes().saturating_sub(1);
            let over = format!("{},{}", timeline.lanes[0], timeline.lanes[last]);
            return writeln!(out, "    Note over {over}: {}", plain(&self.told.text));
        };
        let name = timeline.lanes[at];
        let Some(from) = self.from else {
            return writeln!(out, "    Note over {name}: {}", plain(&self.told.text));
        };
        let sort = self.event.fields.text("type").unwrap_or(self.event.kind.clone());
        let arrow = if self.event.kind == "drop" { "-x" } else { "->>" };
        writeln!(out, "    {}{arrow}{name}: {}", timeline.lanes[from], plain(&sort))?;
        // The arrow shows the message and the note shows the reaction.
        match self.told.text.split_once(": ") {
            Some((_, effects)) => writeln!(out, "    Note over {name}: {}", plain(effects)),
            None => Ok(()),
        }
    }
}

fn violation(timeline: &Timeline<'_>) -> Option<String> {
    let judged = timeline.events[timeline.failing()?];
    let lane = timeline.lane_of(judged).filter(|lane| *lane < timeline.nodes())?;
    let property = timeline.violated()?.property;
    let what = match squall_base::names::is_conformance(&property) {
        true => "BEHAVIOUR CHANGED",
        false => "VIOLATION",
    };
    Some(format!(
        "Note over {}: {what} {}",
        timeline.lanes[lane],
        plain(&property)
    ))
}

/// Escapes characters that are special in Mermaid as entities.
fn plain(text: &str) -> String {
    let mut plain = String::new();
    for c in text.chars().take(NOTE_MAX) {
        match c {
            ';' => plain.push_str("#59;"),
            '"' => plain.push_str("#quot;"),
            '#' => plain.push_str("#35;"),
            '<' => plain.push_str("#lt;"),
            '>' => plain.push_str("#gt;"),
            '%' => plain.push_str("#37;"),
            c if c.is_control() => plain.push(' '),
            c => plain.push(c),
        }
    }
    if text.chars().count() > NOTE_MAX {
        plain.push('…');
    }
    plain
}
