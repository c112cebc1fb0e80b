//! The explanation of a trace as text: the violation, the nodes, how it happened, and each node's last events.

use crate::html::escape;
use simulator::internal::trace::format::Trace;
use simulator::trace::format::TraceHeader;
use squall_base::ranges::ranged;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, DIM, GOOD, strip_str};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped, hanging, indented, wrapped};
use squall_base::{exit, plain, shell};
use squall_engine::internal::capsule::Capsule;
use squall_run::binding;
use squall_run::verdict::FailureKind;
use squall_story::chronicle::Chronicle;
use squall_story::explain::{self, Columns, Explanation, NodeSummary, Question, Reported, Sentence, render_sentences};
use squall_story::timeline::seconds;
use std::fmt::Write as _;
use std::iter::once;

/// The default number of recent events shown per node.
pub const LAST: usize = 6;

/// The least width at which an event's description is shown beside the nodes' columns.
const DESCRIPTION_LEAST: usize = 24;

/// Returns the command line that applies a command, such as `explain`, to the same run and moment.
pub type CommandLine<'a> = &'a dyn Fn(&str) -> String;

/// An explanation in the parts that a page lays out differently.
pub(crate) struct Parts {
    /// The violation and the nodes.
    pub before: String,
    /// What the steps leave out.
    pub omissions: String,
    /// The steps, with the names of their places.
    pub steps: Vec<Sentence>,
    /// A hint on what the system could report.
    pub hint: String,
    /// The last events or lines of each node, under their heading.
    pub end: String,
}

impl Parts {
    /// Explains a trace for a file. `files` says which of its neighbours are of this run.
    pub(crate) fn of_trace(trace: &Trace, files: Option<&str>, command: CommandLine<'_>, layout: Layout) -> Self {
        let question = Question { at: None, last: LAST };
        let chronicle = Chronicle::new(trace);
        let (explanation, reported) = chronicle
            .explain_within(question, explain::LINES)
            .expect("no event was asked for");
        let mut parts = Self::new(&explanation, &reported, &chronicle, files, command, layout);
        parts.end += &render_end(&explanation, &reported, &chronicle, true, layout);
        parts
    }

    fn new(
        explanation: &Explanation,
        reported: &Reported,
        chronicle: &Chronicle,
        files: Option<&str>,
        command: CommandLine<'_>,
        layout: Layout,
    ) -> Self {
        let hint = reported
            .hint
            .map(|hint| hanging(&format!("hint: {hint}"), layout.width - 2));
        Self {
            before: head(explanation, chronicle, files, layout)
                + &render_moment(explanation, reported, chronicle, layout),
            omissions: describe_omissions(explanation, reported, &command("explain")),
            steps: name_places(&explanation.story, chronicle),
            hint: hint.map_or_else(String::new, |hint| indented(&hint, 2))
                + &suggest_debugger(chronicle, command).unwrap_or_default(),
            end: head_end(explanation, reported),
        }
    }

    /// Renders all but the end.
    pub(crate) fn render_story(&self, layout: Layout) -> String {
        let Self {
            before,
            omissions,
            hint,
            ..
        } = self;
        let steps = render_sentences(&self.steps, layout);
        format!("{before}\n{DIM}How it happened{DIM:#}\n{omissions}{steps}{hint}")
    }

    /// Renders it whole, without colours.
    pub(crate) fn to_plain_text(&self, layout: Layout) -> String {
        strip_str(&(self.render_story(layout) + &self.end)).to_string()
    }

    /// Renders the steps as a list that wraps on a phone, and the rest with its tables preformatted.
    pub(crate) fn to_html(&self) -> String {
        let plain = |text: &str| escape(&strip_str(text).to_string());
        let mut list = String::new();
        for step in &self.steps {
            let lines = Vec::from_iter(step.parts().into_iter().map(plain)).join("<br>");
            let _ = write!(
                list,
                "<li>{}  #{}  {}  {lines}",
                seconds(step.t),
                step.seq,
                plain(&step.place)
            );
        }
        let after = format!("{}{}{}", self.omissions, self.hint, self.end);
        format!(
            "<pre>{}</pre><ol>{list}</ol><pre>{}</pre>",
            plain(&self.before),
            plain(after.trim_start_matches('\n'))
        )
    }
}

/// Renders an explanation up to the heading of its columns.
pub fn render_story(
    explanation: &Explanation,
    reported: &Reported,
    chronicle: &Chronicle,
    command: CommandLine<'_>,
    layout: Layout,
) -> String {
    let parts = Parts::new(explanation, reported, chronicle, None, command, layout);
    parts.render_story(layout) + &parts.end
}

/// Renders what follows [`render_story`]: the last lines of real servers, or else the columns.
pub fn render_end(
    explanation: &Explanation,
    reported: &Reported,
    chronicle: &Chronicle,
    legend: bool,
    layout: Layout,
) -> String {
    if reported.last_lines.is_empty() {
        render_columns(&explanation.columns, legend, layout)
    } else {
        render_named(&reported.last_lines, chronicle, layout)
    }
}

/// Renders sentences, with what runs on each machine of a system file beside its name.
pub fn render_named(told: &[Sentence], chronicle: &Chronicle, layout: Layout) -> String {
    render_sentences(&name_places(told, chronicle), layout)
}

fn name_places(told: &[Sentence], chronicle: &Chronicle) -> Vec<Sentence> {
    let mut named = told.to_vec();
    for sentence in &mut named {
        sentence.place = chronicle.name_place(&sentence.place);
    }
    named
}

/// Says what a story has left out, and how to get a longer one.
fn describe_omissions(explanation: &Explanation, reported: &Reported, command: &str) -> String {
    let is_of_servers = !reported.last_lines.is_empty();
    let what = match explanation.story_left_out {
        0 if !reported.story_is_abridged => return String::new(),
        0 if !is_of_servers => {
            return "  (left out: steps that seem minor; raise `explain --lines`, or use `view`)\n".to_owned();
        }
        0 => "steps that seem minor".to_owned(),
        count => format!("{} that may matter", counted(count as u64, "more step")),
    };
    // A step takes about three lines, so this is well above the length of the story.
    let lines = (explanation.story.len() * 8).next_multiple_of(300).clamp(300, 10_000);
    if lines <= reported.lines_allowed {
        // The story has not used the lines that it had, or it has the most that `--lines` takes.
        return format!("  (left out: {what})\n");
    }
    // The command has a line of its own and is never wrapped, so that it can be pasted.
    format!("  (left out: {what}; this tells more)\n  {command} --lines {lines}\n")
}

/// Renders the nodes, and where to look first.
fn render_moment(explanation: &Explanation, reported: &Reported, chronicle: &Chronicle, layout: Layout) -> String {
    let mut text = String::new();
    if let Some(moment) = &explanation.moment {
        let _ = writeln!(
            text,
            "\n{DIM}The nodes{DIM:#} at {}, event {}",
            seconds(moment.t),
            moment.seq
        );
        text += &nodes(explanation, chronicle, layout);
        text += &render_state(explanation, reported, layout);
        text += &indented(&hanging(&explanation.remarks.join("\n"), layout.width - 2), 2);
    }
    if !reported.leads.is_empty() {
        let _ = writeln!(text, "\n{DIM}Where to look first{DIM:#}");
        text += &indented(&hanging(&reported.leads.join("\n"), layout.width - 2), 2);
    }
    text
}

/// Renders the heading of the last events or lines.
fn head_end(explanation: &Explanation, reported: &Reported) -> String {
    if !reported.last_lines.is_empty() {
        return format!("\n{DIM}The last lines of each node{DIM:#}\n");
    }
    let whose = match (explanation.columns.nodes.len(), explanation.nodes.len()) {
        (shown, all) if shown < all => format!("{shown} of the {all} nodes"),
        _ => "each node".to_owned(),
    };
    format!("\n{DIM}The last events of {whose} (--legend explains the symbols){DIM:#}\n")
}

/// Renders the heading, which names the run and the violation.
fn head(explanation: &Explanation, chronicle: &Chronicle, files: Option<&str>, layout: Layout) -> String {
    let mut text = String::new();
    let run = format!("{}  {}", explanation.seed, explanation.scenario);
    let caveats = explanation
        .cut_short
        .clone()
        .into_iter()
        .chain(chronicle.describe_expectation());
    let caveats: String = caveats
        .map(|caveat| indented(&wrapped(&caveat, layout.width - 5).join("\n"), 5))
        .collect();
    let mark = chronicle.headline();
    let style = if mark == "PASS" { GOOD } else { BAD };
    let Some(property) = &explanation.property else {
        return format!("{style}{mark}{style:#} {run}\n{caveats}");
    };
    let fits = mark.len() + 1 + run.len() + 2 + explanation.verdict.len() <= layout.width;
    let gap = if fits { "  " } else { "\n     " };
    let _ = writeln!(
        text,
        "{style}{mark}{style:#} {run}{gap}{BAD}{}{BAD:#}",
        explanation.verdict
    );
    text += &caveats;
    if let Some(message) = &explanation.message {
        text += &indented(&paragraphs(message, layout.width - 5), 5);
    }
    let labelled = |label, said: &str| layout.label(label, &[wrapped(said, layout.width - 14).join("\n            ")]);
    if let Some(about) = property.about {
        let source = property
            .source
            .map_or_else(String::new, |source| format!(" ({source})"));
        let rule = format!("{}: {about}{source}", property.name);
        text.push('\n');
        text += &labelled("property", &rule);
    }
    if let Some(bug) = &explanation.bug {
        text += &labelled("planted", bug);
    }
    if let Some(shrunk) = describe_shrinking(&chronicle.header) {
        text += &labelled("shrunk", &shrunk);
    } else if chronicle.has_struck_servers() {
        // The story tells the faults nearest to the failure, and only shrinking shows which of them it needs.
        text += &labelled("faults", "may be harmless, since this run is not shrunk");
    }
    if let Some(files) = files {
        text += &labelled("files", files);
    }
    if let Some(operations) = &explanation.operations {
        text.push('\n');
        text += &indented(&hanging(operations, layout.width - 2), 2);
    }
    text
}

/// Tells how to look into the processes of a system file whose run has failed.
fn suggest_debugger(chronicle: &Chronicle, command: CommandLine<'_>) -> Option<String> {
    let options = chronicle.header.run.as_ref()?.get("options")?.as_array()?;
    let system = options.iter().find(|pair| pair[0] == "system")?[1].as_str()?;
    if chronicle.headline() != exit::headline(FailureKind::Safety.exit_code()) {
        return None;
    }
    let mut line = command("debug");
    // A trace can be explained without its system file, but not run.
    if binding::find_given_declaration().is_none() {
        let _ = write!(line, " --system {}", shell::quote(system));
    }
    Some(format!(
        "  hint: GDB can stop a process here, and run it backwards:\n    {}\n",
        plain::line(&line)
    ))
}

/// Says that a trace is of a shrunk run, if it is. Its heading has the seed of the original, whose failure the reader
/// has probably just seen with other nodes and numbers.
fn describe_shrinking(header: &TraceHeader) -> Option<String> {
    let capsule = Capsule::parse("the header", header.run.as_ref()?.get("capsule")?.as_str()?).ok()?;
    let (before, after) = (capsule.origin.size, capsule.size());
    after.is_shrunk_from(&before).then(|| {
        format!(
            "from {} to {} (event numbers go higher, because effects such as sends are numbered too); nodes and \
             clients may have other names than in the original run",
            counted(before.events, "event"),
            grouped(after.events)
        )
    })
}

/// Wraps each line separately.
fn paragraphs(text: &str, width: usize) -> String {
    let lines: Vec<String> = text.lines().flat_map(|line| wrapped(line, width)).collect();
    lines.join("\n")
}

/// Renders columns, each a heading followed by its cells. The first `left` are aligned left. Columns that do not fit
/// continue in another table, which repeats the first.
fn tables(columns: &[Vec<String>], left: usize, width: usize) -> String {
    let widest = |column: &Vec<String>| column.iter().map(|cell| cell.chars().count()).max().unwrap_or(0);
    let fits = |count: &usize| {
        fold_rows(&columns[..*count])
            .iter()
            .map(|column| widest(column) + 2)
            .sum::<usize>()
            <= width + 2
    };
    let count = (2..=columns.len()).rfind(fits).unwrap_or(2);
    let (shown, rest) = columns.split_at(count);
    let folded = fold_rows(shown);
    let row = |number: usize| folded.iter().map(move |column| column[number].as_str());
    let mut table = Table::new(left, row(0));
    (1..folded[0].len()).for_each(|number| table.row(row(number)));
    match rest {
        [] => table.text(),
        _ => table.text() + "\n" + &tables(&[&shown[..1], rest].concat(), left.saturating_sub(count) + 1, width),
    }
}

/// Joins the rows of a large cluster that differ only in the first column, which names the node.
fn fold_rows(columns: &[Vec<String>]) -> Vec<Vec<String>> {
    const NAMES_WIDTH: usize = 20;
    let (names, others) = columns.split_first().expect("the first column names the nodes");
    let rows = 1..names.len();
    if rows.len() <= explain::FEW_NODES {
        return columns.to_vec();
    }
    // The first row of each kind, and the nodes that share it.
    let mut groups: Vec<(usize, Vec<String>)> = Vec::new();
    for row in rows {
        let name = names[row].trim().to_owned();
        match groups
            .iter_mut()
            .find(|(first, _)| others.iter().all(|column| column[*first] == column[row]))
        {
            Some((_, nodes)) => nodes.push(name),
            None => groups.push((row, vec![name])),
        }
    }
    let mut folded: Vec<Vec<String>> = columns.iter().map(|column| vec![column[0].clone()]).collect();
    for (row, nodes) in groups {
        // Names that do not fit continue below, in rows that are otherwise empty.
        for (number, line) in wrapped(&ranged(&nodes).join(" "), NAMES_WIDTH).iter().enumerate() {
            folded[0].push(format!("{}{line}", if number == 0 { "  " } else { "    " }));
            for (cells, column) in folded[1..].iter_mut().zip(others) {
                cells.push(if number == 0 {
                    column[row].clone()
                } else {
                    String::new()
                });
            }
        }
    }
    folded
}

/// Renders one row per node, with the state that the nodes in this trace report and the property's ingredients.
fn nodes(explanation: &Explanation, chronicle: &Chronicle, layout: Layout) -> String {
    let tells = explanation.tells;
    let log = |node: &NodeSummary| {
        let spans = node.log.iter().flat_map(|log| &log.spans).map(|(term, first, last)| {
            let term = if *term == 0 { "?".to_owned() } else { format!("T{term}") };
            if first == last {
                format!("{term}:{last}")
            } else {
                format!("{term}:{first}–{last}")
            }
        });
        let spans: Vec<String> = spans.collect();
        let cut = node
            .log
            .as_ref()
            .is_some_and(|log| log.spans.first().map_or(log.last > 0, |(_, first, _)| *first > 1));
        format!("{}{}", if cut { "… " } else { "" }, spans.join(" "))
    };
    let dash = || "–".to_owned();
    let number = |number: Option<u64>| number.map_or_else(dash, |number| number.to_string());
    let of_log = |node: &NodeSummary, of: &dyn Fn(&explain::LogSummary) -> u64| number(node.log.as_ref().map(of));
    let stand = |node: &NodeSummary| format!("{}{}", node.stand, if node.paused { ", paused" } else { "" });
    let vote = |node: &NodeSummary| {
        let vote = node.elected.as_ref().and_then(|elected| elected.vote);
        vote.map_or_else(dash, |vote| format!("n{vote}"))
    };
    let is_term = |node: &NodeSummary| {
        let term = node.elected.as_ref().map(|elected| elected.term);
        term.is_some() && node.epoch.is_none_or(|epoch| Some(epoch) == term)
    };
    type Cell<'c> = Box<dyn Fn(&NodeSummary) -> String + 'c>;
    // Each column has a name, a flag for whether this trace has data for it, and a cell renderer.
    let role = if tells.words || !tells.roles { "state" } else { "role" };
    let all: [(&str, bool, Cell<'_>); 9] = [
        (
            "  node",
            true,
            Box::new(|node| format!("  {}", chronicle.name_place(&node.node))),
        ),
        (role, true, Box::new(stand)),
        ("log by terms", tells.log, Box::new(log)),
        (
            "epoch",
            tells.epochs && !explanation.nodes.iter().all(is_term),
            Box::new(|node| number(node.epoch)),
        ),
        (
            "term",
            tells.roles,
            Box::new(|node| number(node.elected.as_ref().map(|elected| elected.term))),
        ),
        ("vote", tells.roles, Box::new(vote)),
        ("commit", tells.log, Box::new(|node| of_log(node, &|log| log.commit))),
        ("applied", tells.log, Box::new(|node| of_log(node, &|log| log.applied))),
        ("last", tells.log, Box::new(|node| of_log(node, &|log| log.last))),
    ];
    let mut columns: Vec<Vec<String>> = Vec::new();
    for (name, _, cell) in all.iter().filter(|(_, told, _)| *told) {
        columns.push(
            once((*name).to_owned())
                .chain(explanation.nodes.iter().map(cell))
                .collect(),
        );
    }
    for column in &explanation.ingredients {
        let cells = column.cells.iter().map(|cell| cell.clone().unwrap_or_else(dash));
        columns.push(once(column.name.clone()).chain(cells).collect());
    }
    tables(&columns, if tells.log { 3 } else { 2 }, layout.width)
}

/// Renders the state that the system shows of each node, as a table of its own.
fn render_state(explanation: &Explanation, reported: &Reported, layout: Layout) -> String {
    if reported.state.is_empty() {
        return String::new();
    }
    let names = explanation.nodes.iter().map(|node| format!("  {}", node.node));
    let mut columns = vec![once("  node".to_owned()).chain(names).collect::<Vec<_>>()];
    for column in &reported.state {
        let cells = column
            .cells
            .iter()
            .map(|cell| cell.as_deref().unwrap_or("–").to_owned());
        columns.push(once(column.name.clone()).chain(cells).collect());
    }
    format!("\n{}", tables(&columns, columns.len(), layout.width))
}

/// Truncates `text` to at most `most` characters at a word boundary.
fn cut(text: &str, most: usize) -> String {
    if text.chars().count() <= most {
        return text.to_owned();
    }
    let end = text.char_indices().nth(most.saturating_sub(2)).map_or(0, |(at, _)| at);
    let words = text[..end].rfind(' ').map_or(&text[..end], |space| &text[..space]);
    format!("{words} …")
}

/// Renders one line per event: the time, the event number, a cell in its node's column, and a description.
pub fn render_columns(columns: &Columns, legend: bool, layout: Layout) -> String {
    let mut text = String::new();
    if legend {
        text += &indented(&hanging(&columns.legend.join("\n"), layout.width - 2), 2);
    }
    let cells = columns.lines.iter().map(|line| line.cell.chars().count());
    let cell = cells.chain(columns.nodes.iter().map(String::len)).max().unwrap_or(1);
    let (times, seqs) = (
        columns
            .lines
            .iter()
            .map(|line| seconds(line.t).len())
            .max()
            .unwrap_or(0),
        columns
            .lines
            .iter()
            .map(|line| line.seq.to_string().len())
            .max()
            .unwrap_or(0),
    );
    let names: Vec<String> = columns.nodes.iter().map(|node| format!("{node:<cell$}")).collect();
    let indent = times + seqs + 5;
    let _ = writeln!(text, "{DIM}{:indent$}  {}{DIM:#}", "", names.join("  ").trim_end());
    let room = layout
        .width
        .saturating_sub(indent + (cell + 2) * columns.nodes.len() + 2);
    // With many nodes, the description gets a line of its own.
    let (gap, room) = match room {
        ..DESCRIPTION_LEAST => ("\n      ", layout.width - 6),
        _ => ("  ", room),
    };
    for line in &columns.lines {
        let shown = |node: usize| {
            if node == line.node {
                format!("{:<cell$}", line.cell)
            } else {
                format!("{:<cell$}", "·")
            }
        };
        let cells: Vec<String> = (0..columns.nodes.len()).map(shown).collect();
        let cells = cells.join("  ");
        let _ = writeln!(
            text,
            "  {DIM}{:>times$}  #{:<seqs$}{DIM:#}  {}{gap}{}",
            seconds(line.t),
            line.seq,
            if gap.starts_with('\n') {
                cells.trim_end()
            } else {
                &cells
            },
            cut(&line.text, room)
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_of_a_large_cluster_that_are_alike_share_a_row() {
        let mut columns = [vec!["  node".to_owned()], vec!["state".to_owned()]];
        for node in 0..25 {
            columns[0].push(format!("  n{node}"));
            columns[1].push(if node == 12 { "down" } else { "up" }.to_owned());
        }
        assert_eq!(
            strip_str(&tables(&columns, 2, 80)).to_string(),
            "  node            state\n  n0–n11 n13–n24  up\n  n12             down\n"
        );
    }

    #[test]
    fn a_run_without_a_verdict_is_not_headed_as_a_failure() {
        let header = serde_json::to_string(&TraceHeader::new("squall", "calm", 1, 1, 1)).unwrap();
        let verdict = r#"{"seq":1,"t":0,"kind":"verdict","property":"linearizable","message":"","details":""}"#;
        for (signature, heading) in [
            ("linearizable/budget", "INCONCLUSIVE "),
            ("linearizable/commands", "FAIL "),
        ] {
            let footer = format!(r#"{{"verdict":"{signature}","digest":"00","events":1,"end":0}}"#);
            let trace = simulator::internal::trace::format::read(format!("{header}\n{verdict}\n{footer}\n").as_bytes())
                .unwrap();
            let story = Parts::of_trace(&trace, None, &str::to_owned, Layout::PLAIN).to_plain_text(Layout::PLAIN);
            assert!(story.starts_with(heading), "{story}");
        }
    }

    #[test]
    fn on_a_page_the_steps_are_a_list_whatever_the_texts_say() {
        let header = serde_json::to_string(&TraceHeader::new("squall", "calm", 1, 1, 1)).unwrap();
        let log = r#"[{"level":"warn","target":"a","text":"<; log: b"}]"#;
        let timer = format!(r#"{{"seq":1,"t":0,"node":0,"kind":"timer","squall:log":{log}}}"#);
        let verdict = r#"{"seq":2,"t":0,"kind":"verdict","details":"x\nHow it happened\ny"}"#;
        let footer = r#"{"verdict":"p/r","digest":"00","events":2,"end":0}"#;
        let trace =
            simulator::internal::trace::format::read(format!("{header}\n{timer}\n{verdict}\n{footer}\n").as_bytes());
        let html = Parts::of_trace(&trace.unwrap(), None, &str::to_owned, Layout::PLAIN).to_html();
        assert_eq!(html.matches("<li>").count(), 1, "{html}");
        assert!(html.contains("<ol><li>0.000000000 s  #1  n0  "), "{html}");
        assert!(html.contains("<br>log: WARN a: &lt;; log: b</ol>"), "{html}");
    }

    #[test]
    fn what_does_not_fit_continues_below() {
        let columns = [["node", "n0"], ["role", "up"], ["lease", "1 s"]].map(|cells| cells.map(String::from).to_vec());
        let at = |width| strip_str(&tables(&columns, 2, width)).to_string();
        assert_eq!(at(17), "node  role  lease\nn0    up      1 s\n");
        assert_eq!(at(16), "node  role\nn0    up\n\nnode  lease\nn0      1 s\n");
    }
}
