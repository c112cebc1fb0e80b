//! Assembles the page's HTML: the content security policy, a no-script summary, the data, the style and the scripts.

use super::contents::{Contents, shortened};
use super::origin;
use crate::explain::{Explanation, Sentence};
use html_escape::encode_quoted_attribute;
use serde_json::{Map, Value, json};
use squall_base::plain;
use squall_base::recorded_scenario::RecordedScenario;
use squall_base::shell::quote_argument;

const TEMPLATE: &str = include_str!("page/page.html");
const STYLE: &str = include_str!("page/style.css");
/// The scripts, in dependency order.
const SCRIPTS: &[&str] = &[
    include_str!("page/data.js"),
    include_str!("page/theme.js"),
    include_str!("page/view.js"),
    include_str!("page/link.js"),
    include_str!("page/axis.js"),
    include_str!("page/faults.js"),
    include_str!("page/tracks.js"),
    include_str!("page/lives.js"),
    include_str!("page/messages.js"),
    include_str!("page/density.js"),
    include_str!("page/diagram.js"),
    include_str!("page/clients.js"),
    include_str!("page/servers.js"),
    include_str!("page/overview.js"),
    include_str!("page/range.js"),
    include_str!("page/marks.js"),
    include_str!("page/play.js"),
    include_str!("page/moments.js"),
    include_str!("page/panels.js"),
    include_str!("page/toolbar.js"),
    include_str!("page/keys.js"),
    include_str!("page/mouse.js"),
    include_str!("page/main.js"),
];
/// Lets a browser use only the page's own script and style. After a change to either, a test prints its new hash.
const POLICY: &str = "default-src 'none'; \
                      script-src 'sha256-ZQHLzU7BAHQyeRfX9cRHR7VMeDAe2QKabw45FgU3TwU='; \
                      style-src 'sha256-OW8C0VHfuyGMS4CjkEwN84uBk96zTOmzPXdEgyTeDoU='; \
                      img-src data:; base-uri 'none'; form-action 'none'";
/// The maximum size of a story sentence, in bytes.
const STEP_MAX: usize = 1_000;
/// The maximum size of the scenario or any other text in the page header, in bytes.
const TEXT_MAX: usize = 64 << 10;
/// The maximum size of a one-line text in the page header, in bytes. A trace is untrusted, so everything has a bound.
const LINE_MAX: usize = 2_000;
/// The most counters of the run that the page header lists.
const COUNTS_MAX: usize = 200;
/// The most events in the summary's chain of causes.
const CAUSES_MAX: usize = 40;

/// A page without its event data.
#[derive(Debug)]
pub(crate) struct Frame {
    head: Value,
    title: String,
    summary: String,
}

impl Frame {
    /// Builds the frame for one trace.
    pub(crate) fn new(contents: &Contents<'_>) -> Self {
        let header = &contents.timeline.header;
        let footer = &contents.timeline.footer;
        let short = |text: &str| shortened(text.to_owned(), LINE_MAX);
        let cut_short = contents.timeline.cut_short();
        let verdict = if cut_short.is_some() {
            "CUT SHORT"
        } else {
            contents.timeline.headline()
        };
        let expectation = contents.timeline.describe_expectation();
        let run = header.run.as_ref();
        let run_field = |name: &str| run.and_then(|run| run.get(name)).and_then(Value::as_str);
        let counts: Vec<_> = footer
            .counts
            .iter()
            .filter(|(name, _)| *name != squall_base::exit::IN_TRACE)
            .take(COUNTS_MAX)
            .map(|(name, count)| json!([short(name), count]))
            .collect();
        let expectation = expectation.map(|text| format!("Note that {text}."));
        let parts = [contents.timeline.stale.clone(), expectation, contents.message()];
        let message = parts
            .into_iter()
            .flatten()
            .reduce(|before, part| format!("{before} {part}"));
        // `pass` beside another headline would be a second verdict.
        let ending = if contents.timeline.passed() && verdict != "PASS" {
            &header.scenario
        } else {
            &footer.verdict
        };
        let head = json!({
            "verdict": verdict,
            "signature": short(cut_short.as_ref().unwrap_or(ending)),
            "message": message.map(|text| shortened(text, TEXT_MAX)),
            "scenario": short(&header.scenario),
            "seed": short(&header.seed),
            "digest": short(&footer.digest),
            "tool": short(&header.tool),
            "bug": run_field("bug").map(short),
            "replay": contents.replay().filter(|line| line.len() <= TEXT_MAX),
            "has_relative_paths": run.is_some_and(origin::has_relative_paths),
            "shrunk": origin::describe_shrinking(header),
            "toml": run_field("toml").map(|toml| shortened(without_system_text(toml), TEXT_MAX)),
            "counts": counts,
            "story": contents.story.as_ref().map_or_else(Vec::new, |(explanation, _)| list_steps(explanation)),
            "servers": describe_servers(contents),
        });
        let title = format!("{verdict} {} {} · Squall", short(&header.scenario), short(&header.seed));
        let summary = contents.summary();
        Self { head, title, summary }
    }

    /// Builds the frame for two traces from the first one's frame and the `compared` summary.
    pub(crate) fn comparing(contents: &Contents<'_>, compared: Value) -> Self {
        let mut frame = Self::new(contents);
        frame.head["compared"] = compared;
        frame
    }

    /// Returns the size of the page without its data, in bytes.
    pub(crate) fn size(&self) -> usize {
        // No count of events has more digits than this one.
        self.page("", usize::MAX).len()
    }

    /// Renders the complete HTML file around `data`, which encodes `shown` events.
    pub(crate) fn page(&self, data: &str, shown: usize) -> String {
        let script = format!("(() => {{\n\"use strict\";\n{}}})();\n", SCRIPTS.concat());
        let mut head = self.head.clone();
        make_harmless(&mut head);
        head["shown"] = shown.into();
        let title = plain::line(&self.title);
        let summary = plain::block(&self.summary);
        let parts: [(&str, &str); 7] = [
            ("policy", POLICY),
            ("title", &encode_quoted_attribute(&title)),
            ("style", STYLE),
            ("summary", &encode_quoted_attribute(&summary)),
            ("head", &json_in_html(&head)),
            ("data", data),
            ("script", &script),
        ];
        filled(TEMPLATE, &parts)
    }
}

fn list_steps(explanation: &Explanation) -> Vec<Value> {
    let step = |step: &Sentence| {
        let text = shortened(step.to_string(), STEP_MAX);
        json!({ "seq": step.seq, "t": step.t, "place": step.place, "text": text })
    };
    explanation.story.iter().map(step).collect()
}

/// Returns what `page/servers.js` shows of the real servers of a system file, or null for any other system.
fn describe_servers(contents: &Contents<'_>) -> Value {
    let timeline = contents.timeline;
    if !timeline.scenario.is_of_servers() {
        return Value::Null;
    }
    let lanes = timeline.lanes.iter().enumerate();
    let names: Map<String, Value> = lanes
        .map(|(lane, it)| (it.to_string(), timeline.name_lane(lane).into()))
        .collect();
    let reported = contents.story.as_ref().map(|(_, reported)| reported);
    json!({
        "names": names,
        "leads": reported.map_or(&[][..], |it| &it.leads),
        "messages": reported.map_or(&[][..], |it| &it.messages),
    })
}

/// Replaces each `{{name}}` in the template. Substituted text is not scanned again.
fn filled(template: &str, parts: &[(&str, &str)]) -> String {
    let mut page = String::with_capacity(template.len() + parts.iter().map(|(_, text)| text.len()).sum::<usize>());
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) = after.split_once("}}").expect("the template closes its braces");
        let part = parts
            .iter()
            .find(|(part, _)| *part == name)
            .expect("the template names its parts");
        page.push_str(before);
        page.push_str(part.1);
        rest = after;
    }
    page.push_str(rest);
    page
}

/// Leaves out the key of a scenario that has the hash of its system file, or in a trace of be3b190 the text, with any
/// secrets.
fn without_system_text(toml: &str) -> String {
    let mut shown = toml.to_owned();
    if let Some(span) = RecordedScenario::read(toml).system_file {
        shown.replace_range(span, "");
    }
    shown
}

/// Makes visible any characters that could reverse or hide parts of the document's strings.
fn make_harmless(value: &mut Value) {
    match value {
        Value::String(text) => *text = plain::block(text).into_owned(),
        Value::Array(items) => items.iter_mut().for_each(make_harmless),
        Value::Object(fields) => fields.values_mut().for_each(make_harmless),
        _ => {}
    }
}

/// Serializes JSON for a script element, escaping anything that could close the element or open a comment.
fn json_in_html(value: &Value) -> String {
    value
        .to_string()
        .replace('<', "\\u003c")
        .replace('>', "\\u003e")
        .replace('&', "\\u0026")
}

impl Contents<'_> {
    /// Returns the failure message: why the history is not linearizable, or else what the run noted last. A trace in
    /// the oldest format gets a warning about what it lacks.
    fn message(&self) -> Option<String> {
        let events = self.timeline.events.iter().rev();
        let noted = events
            .filter(|event| matches!(&*event.kind, "violation" | "verdict"))
            .find_map(|event| Some(event.fields.get("message")?.as_str()?.to_owned()));
        let refusal = self.operations.refusal.as_ref().map(|(sentence, _)| sentence.clone());
        let message = refusal.or(noted);
        if !self.timeline.header.is_first_schema() {
            return message;
        }
        let before = message.map_or_else(String::new, |message| message + " ");
        Some(format!("{before}({})", crate::timeline::first_schema::CAVEAT))
    }

    /// Returns the command that reproduces the run, if the header has enough information.
    fn replay(&self) -> Option<String> {
        let header = &self.timeline.header;
        let run = header.run.as_ref()?;
        let program = quote_argument(run.get("program").and_then(Value::as_str).unwrap_or("squall"));
        let mut options = String::new();
        let mut has_file = false;
        for pair in run.get("options").and_then(Value::as_array).into_iter().flatten() {
            let (name, value) = (pair.get(0)?.as_str()?, pair.get(1)?.as_str()?);
            options += &format!(" {} {}", quote_argument(&format!("--{name}")), quote_argument(value));
            has_file |= name == "system";
        }
        // An older trace has only the name of its system file's system, which no command accepts.
        if self.timeline.scenario.is_of_servers() && !has_file {
            return None;
        }
        // A capsule is a file that lists a run's faults and random outcomes. No seed reproduces its run.
        if run.get("capsule").is_some() {
            let file = run.get("file")?.as_str()?;
            return Some(format!("{program} replay {}{options}", quote_argument(file)));
        }
        let name = run.get("name")?.as_str()?;
        let mut line = format!(
            "{program} run {} --seed {}",
            quote_argument(name),
            quote_argument(&header.seed)
        );
        for pair in run.get("set").and_then(Value::as_array).into_iter().flatten() {
            let (key, value) = (pair.get(0)?.as_str()?, pair.get(1)?.as_str()?);
            line.push_str(&format!(" --set {}", quote_argument(&format!("{key}={value}"))));
        }
        if let Some(bug) = run.get("bug").and_then(Value::as_str) {
            line.push_str(&format!(" --bug {}", quote_argument(bug)));
        }
        if let Some(system) = run.get("system").and_then(Value::as_str).filter(|_| !has_file) {
            line.push_str(&format!(" --system {}", quote_argument(system)));
        }
        Some(line + &options)
    }

    /// Returns the summary that is shown when scripts are disabled.
    fn summary(&self) -> String {
        let header = &self.timeline.header;
        let footer = &self.timeline.footer;
        let expected = || {
            Some(format!(
                "{}: {}",
                self.timeline.headline(),
                self.timeline.describe_expectation()?
            ))
        };
        let mut lines = vec![
            format!(
                "verdict   {}",
                self.timeline
                    .cut_short()
                    .or_else(expected)
                    .unwrap_or_else(|| footer.verdict.clone())
            ),
            format!("scenario  {}", header.scenario),
            format!("seed      {}", header.seed),
            format!("digest    {}", footer.digest),
            format!("trace     {} lines", self.timeline.events.len()),
        ];
        lines.extend(origin::describe_shrinking(header).map(|text| format!("shrunk    {text}")));
        lines.extend(self.replay().map(|line| format!("replay    {line}")));
        lines.extend(self.message().map(|message| format!("\n{message}")));
        let chain = std::iter::successors(self.focus(), |row| self.timeline.cause(*row));
        let chain: Vec<String> = chain
            .take(CAUSES_MAX)
            .map(|row| {
                let event = &self.timeline.events[row];
                let type_field = event.fields.get("type").unwrap_or_default();
                let message = type_field.as_str().unwrap_or("");
                let at = event.place().map_or_else(String::new, |place| place.to_string());
                format!(
                    "{:>10}  {:>16} ns  {at:<4}  {} {message}",
                    event.seq, event.t, event.kind
                )
            })
            .collect();
        if !chain.is_empty() {
            lines.push(format!("\nHow it happened, latest first:\n{}", chain.join("\n")));
        }
        shortened(lines.join("\n"), TEXT_MAX)
    }
}
