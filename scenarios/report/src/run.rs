//! The result of one run: as JSON, whose keys are stable, as text, and as a CI suite.

use crate::calls::Calls;
use crate::ci::{Case, CaseFailure, Suite};
use crate::counts::{Counts, Recovered};
use crate::headline::{headline, headline_of};
use crate::incidents::{Incidents, render_warnings};
use crate::outage::RunOutage;
use crate::scope::Scope;
use crate::unchecked::Unchecked;
use serde::Serialize;
use serde_json::Value;
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::{counted, grouped, indented, span, wrapped};
use squall_base::{TOOL, plain};
use squall_engine::internal::account::{AssertionCount, Extent, ProgressCount, count_assertions, list_doubts};
use squall_engine::internal::expectation;
use squall_engine::internal::judge::Judgement;
use squall_run::run::activity::Counter;
use squall_run::run::{Deviation, RunReport, find_own_workload, registry};
use squall_run::setup::Parameters;
use squall_run::system::own_workload::Figures;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;
use squall_scenario::swarm;
use squall_search::code::Code;
use squall_search::subject::Subject;
use std::borrow::Cow;
use std::fmt::Write as _;
use std::path::PathBuf;

/// The JSON output of `squall run` and `squall replay` for one run.
///
/// Times are nanoseconds of virtual time. Seeds are strings, because not every JSON parser handles 64-bit integers.
#[derive(Debug, Serialize)]
pub struct RunResult {
    /// `squall-run/1`.
    pub schema: &'static str,
    /// The name and version of the tool that wrote this.
    pub tool: &'static str,
    /// The scenario's own name.
    pub scenario: String,
    /// `0x` and 16 hexadecimal digits.
    pub seed: String,
    /// `pass`, `fail`, or `incomplete` if the run has no verdict.
    pub verdict: &'static str,
    /// The reason the run failed; null if it passed.
    pub failure: Option<Failure>,
    /// The failure that makes the run pass, if the scenario expects a violation or knows this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<Failure>,
    /// The properties that were left out.
    #[serde(skip_serializing_if = "Unchecked::is_empty")]
    unchecked: Unchecked,
    /// The levels of isolation that transactions were held to, if the workload has any.
    #[serde(skip_serializing_if = "Option::is_none")]
    isolation: Option<String>,
    /// The command line that replays the run.
    pub replay: String,
    /// The warnings that were printed before the run, and then the `doubts`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The warnings about what a run that has passed has tested.
    #[serde(skip)]
    doubts: Vec<String>,
    #[serde(flatten)]
    incidents: Incidents,
    /// The scripted faults and commands that did not happen once and at their time.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deviations: Vec<Deviation>,
    /// The parameters that the seed drew, and the system's settings.
    #[serde(rename = "draw")]
    draw_json: Value,
    #[serde(skip)]
    draw: Parameters,
    /// Whether the nodes report a replicated log.
    #[serde(skip)]
    is_log: bool,
    /// With `[swarm]`, the scenario that the seed drew, as a standalone file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drawn: Option<String>,
    /// The drawn settings that differ from the original scenario, and the faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub swarm: Vec<String>,
    /// Whether a swarm drew the settings, rather than only lists of alternatives.
    #[serde(skip)]
    is_swarm: bool,
    /// Events handled.
    pub events: u64,
    /// True time at the end.
    pub end_ns: u64,
    /// Operations that clients started; absent if the system has no clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operations: Option<usize>,
    /// The number of operations with an unknown outcome.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown_outcomes: Option<usize>,
    /// Log entries committed.
    pub committed: u64,
    /// What the system's own workload measures, such as messages and latencies.
    #[serde(skip_serializing_if = "Option::is_none")]
    figures: Option<Figures>,
    /// The assertions in the code under test that are meant to be reached, and whether each was.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assertions: Vec<AssertionCount>,
    /// For each test program of a system file, how often it has passed.
    #[serde(skip)]
    tests: Vec<String>,
    #[serde(skip)]
    has_own_workload: bool,
    #[serde(skip)]
    scope: Scope,
    /// The options with which `check` judges the history of an own workload.
    #[serde(skip)]
    check_options: Option<String>,
    /// The time from the end of the faults to each `[recovery]` milestone, in election timeouts.
    pub recovery: Recovered,
    /// The longest time without a successful write while clients were trying; null if none tried.
    outage: Option<RunOutage>,
    /// With `expect.progress`, whether the run has put that demand to the test.
    #[serde(skip_serializing_if = "Option::is_none")]
    progress_tested: Option<bool>,
    /// With `expect.catch_up`, whether the run has put that demand to the test.
    #[serde(skip_serializing_if = "Option::is_none")]
    catch_up_tested: Option<bool>,
    /// With `time.heal_majority`, the nodes that were healed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    healed: Vec<String>,
    /// How often each fault class fired.
    pub faults: Counts,
    /// Planned faults that found no target.
    pub faults_skipped: u64,
    /// The calls of real programs, with their answers and their faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    calls: Option<Calls>,
    /// How often each situation was reached.
    pub situations: Counts,
    /// The digest of all events.
    pub digest: String,
    /// A caveat for comparing this digest with others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest_note: Option<&'static str>,
    /// The trace that was written.
    pub trace: Option<PathBuf>,
    /// The history that was written.
    pub history: Option<PathBuf>,
    /// The comparison with the recorded trace, when replaying one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<ReplayComparison>,
}

/// The comparison of a replayed run with its recorded trace.
#[derive(Debug, Serialize)]
pub struct ReplayComparison {
    /// Whether the digests are equal.
    pub same: bool,
    /// The digest in the trace's footer.
    pub recorded_digest: String,
    /// The verdict in the trace's footer.
    pub recorded_verdict: String,
    /// The tool that recorded the trace.
    pub recorded_by: String,
    /// The first event that differs, if the digests do.
    pub first_difference: Option<String>,
}

impl RunResult {
    /// Builds the result of a run of `subject`.
    pub fn new(subject: &Subject, report: &RunReport) -> Self {
        let failure = expectation::judged(&subject.scenario, report.failure.clone());
        let replay = match &failure {
            Some(failure) => subject.replay_of(report.seed, failure),
            None => subject
                .with_loops(report.spin_loops.as_deref())
                .replay_line(report.seed),
        };
        let expected = if failure.is_none() {
            report.failure.clone()
        } else {
            None
        };
        let own = find_own_workload(&subject.scenario);
        let scope = Scope::of([&subject.scenario]);
        let expected_situations = subject.scenario.expect.reach.iter().map(|it| it.name.clone());
        let expected_situations: Vec<String> = expected_situations.collect();
        // A run that ends early has tested less for that reason.
        let doubts = match report.failure {
            None => list_doubts(&report.activity, Extent::Run),
            Some(_) => Vec::new(),
        };
        Self {
            schema: "squall-run/1",
            tool: TOOL,
            scenario: subject.scenario.name.clone(),
            seed: format_seed(report.seed),
            verdict: Judgement::of_run(failure.as_ref().map(|failure| failure.kind)).status(),
            failure,
            expected,
            unchecked: Unchecked::new([&subject.scenario]),
            isolation: Unchecked::new([&subject.scenario]).isolation(),
            replay,
            warnings: [&subject.warnings[..], &doubts].concat(),
            doubts,
            incidents: Incidents::of(&report.activity),
            deviations: Vec::new(),
            draw_json: draw_json(
                &report.draw,
                report.resolved.as_deref().unwrap_or(&subject.scenario),
                scope,
            ),
            draw: report.draw,
            // A system with a workload of its own may or may not keep a log.
            is_log: !registry::of(&subject.scenario).log_properties.is_empty()
                && (own.is_none() || report.committed > 0),
            drawn: report.resolved.as_ref().map(|drawn| drawn.to_toml()),
            is_swarm: subject.scenario.swarm.is_some(),
            swarm: report
                .resolved
                .as_ref()
                .map_or_else(Vec::new, |drawn| swarm::difference(&subject.scenario, drawn)),
            events: report.events,
            end_ns: report.end.0,
            operations: scope.has_clients.then_some(report.operations),
            unknown_outcomes: scope.has_clients.then_some(report.unknown_outcomes),
            committed: report.committed,
            assertions: count_assertions(&report.activity),
            tests: describe_tests(report),
            has_own_workload: own.is_some()
                || !squall_run::binding::traits_of(subject.scenario.known.system).uses_models,
            scope,
            check_options: own.as_ref().and_then(|own| own.check_options()),
            figures: own.and_then(|own| report.measure(&*own)),
            recovery: scope.filter_recovery(report.recovered.map(Option::unwrap_or_default)),
            outage: report.outage.map(RunOutage::new),
            progress_tested: ProgressCount::of(&report.activity).map(|count| count.tested > 0),
            catch_up_tested: ProgressCount::of_catching_up(&report.activity).map(|count| count.tested > 0),
            healed: Counter::Healed
                .list(&report.activity)
                .map(|(node, _)| node.to_owned())
                .collect(),
            faults: scope.filter_faults(Counts::of_faults_in_run(report)),
            faults_skipped: report.exposure.skipped(),
            calls: Calls::of(&report.activity),
            situations: scope.filter_situations(Counts::of_situations(&report.situations), &expected_situations),
            digest: report.digest.to_string(),
            digest_note: None,
            trace: None,
            history: None,
            comparison: None,
        }
    }

    /// Returns the run's failure, whether or not it was expected.
    pub fn ended(&self) -> Option<&Failure> {
        self.failure.as_ref().or(self.expected.as_ref())
    }

    /// Judges the run. One that differs from the trace that it repeats has failed, however it ends.
    pub fn judge(&self) -> Judgement {
        if self.comparison.as_ref().is_some_and(|comparison| !comparison.same) {
            return Judgement::of_run(Some(FailureKind::NonDeterminism));
        }
        Judgement::of_failure(self.failure.as_ref())
    }

    /// Makes the run fail because it differs from a second run of its seed.
    pub fn set_nondeterministic(&mut self, failure: Failure, replay: String) {
        self.failure = Some(failure);
        self.replay = replay;
        self.verdict = self.judge().status();
    }

    /// Builds the CI suite: one case for the run, and another if the digest differs from the recorded one.
    pub fn suite(&self, name: Cow<'static, str>, subject: &Subject) -> Suite {
        let failed = |failure: &Failure| CaseFailure {
            failure: failure.clone(),
            seed: Some(self.seed.clone()),
            replay: Some(self.replay.clone()),
            artefacts: self.trace.as_ref().map(|path| path.display().to_string()),
            story: None,
        };
        let case = |failed| Case {
            scenario: self.scenario.clone(),
            file: subject.file(),
            extent: format!("seed {}", self.seed),
            failed,
            ..Case::default()
        };
        let mut cases = vec![case(self.failure.as_ref().map(failed))];
        if let Some(comparison) = self.comparison.as_ref().filter(|comparison| !comparison.same) {
            let message = format!(
                "the digest is not the recorded one. The verdict was {}, and is now {}. {}",
                comparison.recorded_verdict,
                self.ended().map_or("pass", |failure| &failure.signature),
                comparison.describe_difference()
            );
            let failure = Failure::new(FailureKind::NonDeterminism, "deterministic", "digest", message);
            cases.push(case(Some(failed(&failure))));
        }
        let passed = cases.iter().all(|case| case.failed.is_none());
        let verdict = self
            .failure
            .as_ref()
            .map_or_else(String::new, |failure| format!("  {failure}"));
        // Without this, a run that passes but differs from its trace would seem to fail.
        let verdict = if !passed && self.failure.is_none() {
            "  passes, but is not the recorded run".to_owned()
        } else {
            verdict
        };
        let word = self.judge().headline();
        Suite {
            name,
            account: String::new(),
            of: "scenario",
            code: Code::here(Some(&subject.scenario)),
            verdict: format!(
                "{word} {}  {}{verdict}{}{}",
                self.seed,
                self.scenario,
                self.unchecked.clause(),
                self.incidents.describe_for_ci(&self.doubts)
            ),
            cases,
        }
    }

    /// Renders the result for the terminal. With `all`, includes zero counters.
    pub fn text(&self, all: bool, layout: Layout) -> String {
        self.head(layout) + &self.rest(all, layout)
    }

    /// Renders the verdict and, for a failure, the replay command.
    pub fn head(&self, layout: Layout) -> String {
        let mut text = String::new();
        let unchecked = self.incidents.clause() + &self.unchecked.clause();
        let pass = headline(Judgement::Passed);
        let _ = match (&self.failure, &self.expected) {
            (Some(failure), _) => write!(
                text,
                "{}{}",
                render_failure(&self.seed, &self.scenario, failure, layout),
                indented(&format!("replay: {}", self.replay), 5)
            ),
            (None, None) => writeln!(text, "{pass} {}  {}{unchecked}", self.seed, self.scenario),
            (None, Some(failure)) => {
                writeln!(
                    text,
                    "{pass} {}  {}  as expected: {failure}{unchecked}",
                    self.seed, self.scenario
                )
            }
        };
        text
    }

    /// Renders the text after the verdict. With `all`, includes zero counters.
    pub fn rest(&self, all: bool, layout: Layout) -> String {
        let mut text = layout.label("drawn", &drawn(&self.draw, self.has_own_workload, self.scope));
        if !self.swarm.is_empty() {
            text += &layout.label(if self.is_swarm { "swarm" } else { "settings" }, &self.swarm);
        }
        let mut ran = vec![
            counted(self.events, "event"),
            format!("{} simulated", span(self.end_ns.into())),
        ];
        if let (Some(all), Some(unknown)) = (self.operations, self.unknown_outcomes) {
            let all = counted(all as u64, "operation");
            ran.push(format!("{all} ({} of unknown outcome)", grouped(unknown as u64)));
        }
        if self.is_log {
            let noun = if self.committed == 1 { "entry" } else { "entries" };
            ran.push(format!("{} {noun} committed", grouped(self.committed)));
        }
        text += &layout.label("ran", &ran);
        if !self.tests.is_empty() {
            text += &layout.label("passed", &self.tests);
        }
        for (label, items) in self.incidents.describe() {
            text += &layout.label(label, &items);
        }
        text += &render_warnings(&self.doubts, layout);
        if !self.healed.is_empty() {
            text += &layout.label("healed", &[self.healed.join(" ")]);
        }
        if let Some(outage) = &self.outage {
            text += &layout.label("outage", &[outage.text()]);
        }
        // A run that has failed for another reason ended too early to tell.
        if self.progress_tested == Some(false) && self.ended().is_none() {
            let why = "progress: no fault fired, or no healthy majority got writes for the whole bound after one";
            text += &layout.fit(&layout.label("unchecked", &[why.to_owned()]), 12);
        }
        if self.catch_up_tested == Some(false) && self.ended().is_none() {
            let why = "catch-up: no follower lagged under load, or its link could not bring it up to date in time";
            text += &layout.fit(&layout.label("unchecked", &[why.to_owned()]), 12);
        }
        if let Some(figures) = &self.figures {
            text += &layout.label("figures", &figures.phrases);
        }
        for (label, items) in describe_assertions(&self.assertions) {
            text += &layout.label(label, &items);
        }
        // The line of a pass has said it already.
        if let Some(clause) = self.unchecked.describe().filter(|_| self.failure.is_some()) {
            text += &layout.fit(&layout.label("properties", &[clause]), 12);
        }
        text += &layout.label("faults", &self.faults.words(all));
        for deviation in &self.deviations {
            let lines = wrapped(&deviation.to_string(), layout.width - 12);
            text += &layout.label("scripted", &[lines.join(&format!("\n{:12}", ""))]);
        }
        if let Some(calls) = &self.calls {
            text += &calls.text(all, "see --verbose", layout);
        }
        text += &layout.label("situations", &self.situations.words(all));
        let digest = std::iter::once(self.digest.clone()).chain(self.digest_note.map(|note| format!("({note})")));
        text += &layout.fit(&layout.label("digest", &digest.collect::<Vec<_>>()), 12);
        for (label, path) in [("trace", &self.trace), ("history", &self.history)] {
            if let Some(path) = path {
                text += &layout.label(label, &[path.display().to_string()]);
            }
        }
        if let (Some(path), Some(options)) = (&self.history, &self.check_options) {
            let file = squall_base::shell::quote(&path.display().to_string());
            let command = format!("{} check {file} {options}", squall_base::program::name());
            text += &layout.label("check", &[command]);
        }
        if let Some(comparison) = &self.comparison {
            text += &comparison.text(layout);
        }
        if self.failure.is_none() {
            text += &layout.label("replay", std::slice::from_ref(&self.replay));
        }
        text
    }
}

impl ReplayComparison {
    fn text(&self, layout: Layout) -> String {
        if self.same {
            return layout.label("comparison", &[format!("{GOOD}same{GOOD:#} digest as in the trace")]);
        }
        let mut text = layout.label(
            "comparison",
            &[format!(
                "{BAD}different{BAD:#} digest: the trace has {}",
                self.recorded_digest
            )],
        );
        text += &indented(
            &format!(
                "recorded by {}, with the verdict {}",
                self.recorded_by, self.recorded_verdict
            ),
            12,
        );
        text + &indented(&self.describe_difference(), 12)
    }

    /// One replay cannot tell a changed program from one that is not deterministic, so this names both.
    fn describe_difference(&self) -> String {
        if simulator::Digest::is_of_first_release(&self.recorded_digest) {
            let remedy = "The trace is stale: the digest of release 1 cannot be compared. Write this run with --trace, \
                          and `squall diff` compares the steps of the two.";
            return squall_base::program::named(remedy).into_owned();
        }
        format!(
            "The code has changed since it was recorded, or is not deterministic.\nThe trace, and then this run: {}",
            self.first_difference.as_deref().unwrap_or("no recorded event differs")
        )
    }
}

/// Renders a failure's heading, message and details.
pub fn render_failure(seed: &str, scenario: &str, failure: &Failure, layout: Layout) -> String {
    const INDENT: usize = 5;
    let what = failure.to_string();
    let (scenario, what) = (plain::line(scenario), plain::line(&what));
    let head = format!("{} {seed}  {scenario}  {BAD}{what}{BAD:#}\n", headline_of(failure));
    let message = wrapped(
        &format!("{}: {}", failure.label(), failure.message),
        layout.width - INDENT,
    )
    .join("\n");
    // A refusal is prose. Other details, such as a backtrace or two lines of a trace, must stay whole.
    let details = match failure.property == squall_base::names::LINEARIZABLE {
        true => squall_base::text::hanging(&failure.details, layout.width - INDENT),
        false => failure.details.clone(),
    };
    let mut text = layout.fit(&head, INDENT) + &indented(&plain::block(&message), INDENT) + &indented(&details, INDENT);
    for other in &failure.others {
        let also = format!("also {}: {}", other.signature, other.message);
        text += &indented(&wrapped(&plain::line(&also), layout.width - INDENT).join("\n"), INDENT);
    }
    text
}

/// Returns the drawn parameters as JSON, with the system's settings in scenario file syntax.
fn draw_json(draw: &Parameters, scenario: &Scenario, scope: Scope) -> Value {
    let mut told = serde_json::to_value(draw).expect("numbers and words have a JSON form");
    told["settings"] = scenario.settings_json().collect::<serde_json::Map<_, _>>().into();
    if let Some(told) = told.as_object_mut() {
        told.retain(|key, _| match key.as_str() {
            "clients" | "sticky" | "operations" | "value_bytes" => scope.has_clients,
            "keys" => scope.has_keys,
            _ => true,
        });
    }
    told
}

fn drawn(draw: &Parameters, has_own_workload: bool, scope: Scope) -> Vec<String> {
    let spares = match draw.spares {
        0 => String::new(),
        spares => format!(" and {}", counted(spares.into(), "spare")),
    };
    let mut phrases = vec![counted(draw.nodes.into(), "node") + &spares];
    if !scope.has_clients {
        return phrases;
    }
    phrases.push(counted(draw.clients.into(), "client") + if draw.sticky { " (sticky)" } else { "" });
    if scope.has_keys {
        phrases.push(counted(draw.keys.into(), "key"));
    }
    if !has_own_workload {
        phrases.push(counted(draw.operations.into(), "operation") + " each");
        phrases.push(format!("{} B values", draw.value_bytes));
    }
    phrases
}

fn describe_tests(report: &RunReport) -> Vec<String> {
    let counts = &report.activity;
    let describe =
        |(kind, started): (&str, u64)| format!("{kind} {} of {started}", Counter::Succeeded.get(counts, kind));
    Counter::TestStarted.list(counts).map(describe).collect()
}

/// Returns the labelled lines that count the assertions in the code under test, and name those that were not reached.
pub(crate) fn describe_assertions(all: &[AssertionCount]) -> Vec<(&'static str, Vec<String>)> {
    let unreached = all.iter().filter(|count| count.runs == 0);
    let unreached: Vec<String> = unreached.map(|it| format!("\"{}\"", plain::line(&it.id))).collect();
    let mut lines = Vec::new();
    if !all.is_empty() {
        let reached = format!("{} of {} reached", all.len() - unreached.len(), all.len());
        lines.push(("assertions", vec![reached]));
    }
    if !unreached.is_empty() {
        lines.push(("unreached", unreached));
    }
    lines
}
