//! Exports the story of a failure as a sequence diagram, for use in documentation or an issue.
//!
//! The diagram follows `squall explain`: the story's messages become arrows and their effects become notes.
//! A *lane* is the index of a node or a client, with the nodes first.

use crate::chronicle::{Chronicle, Event};
use crate::explain::{Question, Sentence};
use simulator::Endpoint;
use std::collections::BTreeSet;
use std::io::{self, Write};

/// The maximum length of a note, in characters.
const NOTE_MAX: usize = 160;

/// Writes the diagram.
pub fn write(chronicle: &Chronicle, out: &mut dyn Write) -> io::Result<()> {
    // Explain the failure itself, without the last events of each node.
    let explanation = chronicle.explain(Question { at: None, last: 0 });
    let story = explanation.map(|explanation| explanation.story).unwrap_or_default();
    let steps: Vec<Step<'_>> = story.iter().filter_map(|one| Step::of(chronicle, one)).collect();
    let header = &chronicle.header;
    let verdict = chronicle
        .cut_short()
        .unwrap_or_else(|| chronicle.footer.verdict.clone());
    writeln!(
        out,
        "%% {} seed {}: {}",
        escape(&header.scenario),
        escape(&header.seed),
        escape(&verdict)
    )?;
    writeln!(out, "sequenceDiagram")?;
    let taking_part: BTreeSet<usize> = steps.iter().flat_map(|step| [step.at, step.from]).flatten().collect();
    // Every node gets a column, but a client only if the story mentions it.
    for lane in (0..chronicle.lanes.len()).filter(|lane| *lane < chronicle.nodes() || taking_part.contains(lane)) {
        let keyword = match chronicle.lanes[lane] {
            Endpoint::Node(_) => "participant",
            Endpoint::Client(_) => "actor",
        };
        writeln!(out, "    {keyword} {}", chronicle.lanes[lane])?;
    }
    for step in &steps {
        step.write(chronicle, out)?;
    }
    if let Some(note) = violation_note(chronicle) {
        writeln!(out, "    {note}")?;
    }
    Ok(())
}

/// A sentence of the story.
struct Step<'a> {
    event: &'a Event,
    /// The lane of the event. `from` is the lane of the sender that triggered it.
    at: Option<usize>,
    from: Option<usize>,
    sentence: &'a Sentence,
}

impl<'a> Step<'a> {
    fn of(chronicle: &'a Chronicle, sentence: &'a Sentence) -> Option<Self> {
        let event = chronicle.events.iter().find(|event| event.seq == sentence.seq)?;
        Some(Self {
            event,
            at: chronicle.lane_of(event),
            from: chronicle.peer_of(event).filter(|_| event.kind != "send"),
            sentence,
        })
    }

    /// Writes the step as an arrow if a message caused it, and otherwise as a note.
    fn write(&self, chronicle: &Chronicle, out: &mut dyn Write) -> io::Result<()> {
        let Some(at) = self.at else {
            // An event without a place, such as a partition, is noted across all nodes.
            if chronicle.lanes.is_empty() {
                return writeln!(out, "    %% {}", escape(&self.sentence.to_string()));
            }
            let last = chronicle.nodes().saturating_sub(1);
            let over = format!("{},{}", chronicle.lanes[0], chronicle.lanes[last]);
            return writeln!(out, "    Note over {over}: {}", escape(&self.sentence.to_string()));
        };
        let name = chronicle.lanes[at];
        let Some(from) = self.from else {
            return writeln!(out, "    Note over {name}: {}", escape(&self.sentence.to_string()));
        };
        let label = self.event.fields.text("type").unwrap_or(self.event.kind.to_string());
        let arrow = if self.event.kind == "drop" { "-x" } else { "->>" };
        writeln!(out, "    {}{arrow}{name}: {}", chronicle.lanes[from], escape(&label))?;
        // The arrow has shown the arrival, and a note shows the rest.
        match self.sentence.describe_reaction().as_str() {
            "" => Ok(()),
            reaction => writeln!(out, "    Note over {name}: {}", escape(reaction)),
        }
    }
}

/// Returns the closing note that names the violated property, if the run failed at a node.
fn violation_note(chronicle: &Chronicle) -> Option<String> {
    let judged = &chronicle.events[chronicle.failing()?];
    // The node that is blamed need not be the one in whose step the check failed.
    let violation = chronicle.events.iter().rfind(|event| event.kind == "violation")?;
    let lane = chronicle
        .lane_of(violation)
        .or(chronicle.lane_of(judged))
        .filter(|lane| *lane < chronicle.nodes())?;
    let property = chronicle.violated()?.property;
    // A conformance check holds a node to its exact behaviour, which a correct change may alter too.
    let what = if squall_base::names::is_conformance(&property) {
        "BEHAVIOUR CHANGED"
    } else {
        "VIOLATION"
    };
    Some(format!(
        "Note over {}: {what} {}",
        chronicle.lanes[lane],
        escape(&property)
    ))
}

/// Escapes characters that are special in Mermaid as entities, and cuts the text at [`NOTE_MAX`].
fn escape(text: &str) -> String {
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
