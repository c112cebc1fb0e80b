//! Checks the reports about a run against the ground truth.

use super::counted::{Claim, Events};
use super::held::{Core, Faults, GroundTruth, Observation, ObservedNode};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use simulator::internal::trace::format::Trace;
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::Scenario;
use squall::system::PlantedBug;
use squall::verdict::{Failure, FailureKind};
use squall_story::chronicle::Chronicle;
use squall_story::explain::{Explanation, NodeSummary, Question};
use squall_story::export::{mermaid, perfetto};
use squall_story::timeline::faults;
use squall_story::timeline::state::{self, life::Life};
use squall_story::view;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;

/// Returns whether a run fails with a property violation or a panic, rather than by running out of time.
#[cfg_attr(not(feature = "bugs"), expect(dead_code, reason = "only planted bugs fail"))]
pub fn fails(scenario: &Scenario, seed: u64, bug: &'static PlantedBug) -> bool {
    let options = RunOptions {
        bug: Some(bug),
        ..RunOptions::default()
    };
    run(scenario, seed, options).failure.is_some()
}

/// The outcome of checking one run.
#[derive(Default)]
pub struct Findings {
    /// All discrepancies.
    pub wrong: Vec<String>,
    /// How many claims of each sort were counted again.
    pub claims: BTreeMap<&'static str, usize>,
}

/// Checks what is said of a run, whose trace it takes out of the report.
pub fn check(report: &mut RunReport, seen: &GroundTruth, scenario: &str, thorough: bool) -> Findings {
    let mut trace = Trace {
        header: report.trace_header(scenario),
        footer: report.trace_footer(),
        events: std::mem::take(&mut report.trace),
    };
    let timeline = Chronicle::new(&trace);
    let mut told = Told {
        report,
        seen,
        timeline: &timeline,
        events: Events(&trace.events),
        found: Findings::default(),
    };
    if report.trace_left_out > 0 {
        told.say(format!("{} events were left out of the trace", report.trace_left_out));
        return told.found;
    }
    let lives = state::list_lives(&timeline);
    told.every_step(&lives);
    told.faults();
    told.failure();
    told.explained(None);
    if thorough {
        for part in 1..4 {
            let look = seen.looks.get(seen.looks.len() * part / 4);
            told.explained(look);
        }
        told.page(&trace);
        told.exported(&trace);
    }
    let mut found = told.found;
    if thorough {
        // Some sentences are only told of a system that reports no log, which this trace then looks like.
        trace.events.retain(|event| !REPORTS.contains(&&*event.kind));
        let story = Chronicle::new(&trace)
            .explain(Question { at: None, last: 0 })
            .unwrap()
            .story;
        found.add(Events(&trace.events).check_story(&story));
    }
    found
}

/// The properties whose violation `raft-kv` reports only at the end of the run.
const DEFERRED: [&str; 7] = [
    "contract",
    "loss-detected",
    "acknowledged-durable",
    "committed-acknowledged",
    "fit-after-loss",
    "proposal-outcome",
    "lease-promise",
];

/// The property that fails in the first step after a deadline, whichever node or client takes that step.
const DEADLINE: &str = "steady";

/// The events by which a node reports its log and its role.
const REPORTS: [&str; 10] = [
    "role",
    "vote",
    "recovered",
    "append",
    "truncate",
    "compact",
    "snapshot",
    "install",
    "commit",
    "apply",
];

impl Findings {
    fn add(&mut self, claims: Vec<Claim>) {
        for Claim {
            sort,
            is_true,
            sentence,
        } in claims
        {
            *self.claims.entry(sort).or_default() += 1;
            if !is_true {
                self.wrong.push(format!("`{sort}` is not so in {sentence:?}"));
            }
        }
    }
}

struct Told<'t> {
    report: &'t RunReport,
    seen: &'t GroundTruth,
    timeline: &'t Chronicle,
    events: Events<'t>,
    found: Findings,
}

impl Told<'_> {
    fn say(&mut self, what: String) {
        if self.found.wrong.len() < 50 {
            self.found.wrong.push(what);
        }
    }

    /// Returns the last row of the trace that was recorded by the end of a step.
    fn row(&self, look: &Observation) -> usize {
        let after = self
            .events
            .0
            .partition_point(|event| (event.t, event.seq) <= (look.time, look.until));
        after.saturating_sub(1)
    }

    fn every_step(&mut self, lives: &[Life]) {
        for look in &self.seen.looks {
            let Some((node, Some(held))) = &look.node else { continue };
            if look.crashed {
                continue;
            }
            let row = self.row(look);
            let life = &lives[*node];
            let log = life.log_at(row).unwrap_or_default();
            let members = life.members_at(row).cloned().unwrap_or_default();
            let state = life.state_at(row);
            let said = ReportedNode {
                stand: state.name().to_owned(),
                paused: state.paused,
                term: state.term,
                vote: state.vote,
                commit: state.commit,
                applied: state.applied,
                last: state.last,
                snapshot: Some(state.snapshot),
                spans: std::iter::once((log.start.term, log.start.index))
                    .chain(log.terms.iter().copied())
                    .collect(),
                from: log.start.index.max(1),
            };
            let mut wrong = said.against(held);
            if let Some(core) = &held.core {
                let set = |list: &[u64]| list.iter().copied().collect::<BTreeSet<u64>>();
                let (voters, outgoing) = (set(&members.voters), set(&members.outgoing));
                let all = &(&voters | &outgoing) | &set(&members.learners);
                if members.index != core.members.0 || voters != core.members.1 || outgoing != core.members.2 {
                    wrong.push(format!("members {members:?} are {:?}", core.members));
                }
                if !outgoing.is_empty() || all != core.members.3 {
                    let missing: Vec<_> = core.members.3.symmetric_difference(&all).collect();
                    if !missing.is_empty() {
                        wrong.push(format!("members {members:?} are {:?}", core.members));
                    }
                }
            }
            wrong
                .into_iter()
                .for_each(|what| self.say(format!("event {}, n{node}: {what}", look.seq)));
        }
    }

    fn faults(&mut self) {
        let bands = faults::list_bands(self.timeline);
        let looks = self
            .seen
            .looks
            .iter()
            .filter_map(|look| Some((look, look.faults.as_ref()?)));
        let mut wrong = Vec::new();
        for (look, held) in looks {
            let row = self.row(look);
            let mut said = Faults::default();
            for band in bands.iter().filter(|band| band.is_in_force(row)) {
                let lanes = band.lanes.iter().copied();
                match &*band.kind {
                    "crash" => said.down.extend(lanes),
                    "pause" => said.paused.extend(lanes),
                    "network" => said.network = true,
                    "cut" => said.cut.extend(pairs(&band.label)),
                    _ => {}
                }
            }
            // A node that exited on its own is down, but not because of a fault.
            let own = held
                .down
                .difference(&said.down)
                .copied()
                .filter(|node| self.stopped_itself(*node, row));
            said.down.extend(own.collect::<Vec<_>>());
            if said != *held {
                wrong.push(format!("event {}: the faults {said:?} are {held:?}", look.seq));
            }
        }
        wrong.into_iter().for_each(|what| self.say(what));
    }

    /// Returns whether the node's last stop up to this row was a voluntary exit.
    fn stopped_itself(&self, node: usize, row: usize) -> bool {
        let events = self.events.0[..=row].iter().rev();
        let mut stops = events.filter(|event| event.node.map(usize::from) == Some(node));
        stops
            .find(|event| matches!(&*event.kind, "crash" | "exit"))
            .is_some_and(|event| event.kind == "exit")
    }

    /// The failing event is a step of the failing node, or the return of the operation that cannot be linearized.
    fn failure(&mut self) {
        let violated = self.timeline.violated();
        let Some(failure) = &self.report.failure else {
            if violated.is_some() {
                self.say("a run that passed has a violation".to_owned());
            }
            return;
        };
        let Some(event) = failure.event else {
            if violated.is_some() {
                self.say("a failure of no event has a violation".to_owned());
            }
            return;
        };
        let Some(violated) = violated else {
            return self.say("the violation is not in the trace".to_owned());
        };
        let nodes: Vec<u64> = failure.nodes.iter().map(|node| u64::from(*node)).collect();
        if (violated.event, Some(violated.at)) != (event, failure.time)
            || (&violated.nodes, &violated.entries, &violated.operations)
                != (&nodes, &failure.entries, &failure.operations)
        {
            self.say(format!("{violated:?} is not {failure:?}"));
        }
        let last = self.seen.looks.last().expect("a run has steps");
        let of_clients = failure.property == squall_run::run::LINEARIZABLE;
        let at_rest = failure.signature == "committed-durable/copies-lost";
        if of_clients || at_rest {
            return;
        }
        if last.seq != event && !DEFERRED.contains(&&*failure.property) {
            self.say(format!("the run stopped at {} and not at {event}: {failure}", last.seq));
        }
        let step = self.seen.looks.iter().find(|look| look.seq == event);
        let Some(step) = step.filter(|step| step.time == violated.at) else {
            return self.say(format!("no step has the event and the time of {failure}"));
        };
        let node = step.node.as_ref().map(|(node, _)| *node as u32);
        if node != failure.node && failure.property != DEADLINE || failure.nodes.first() != failure.node.as_ref() {
            self.say(format!("the step is of {node:?} and not of {:?}", failure.node));
        }
    }

    /// Returns each node's latest observed state at the end of an event.
    fn nodes_at(&self, until: u64) -> Vec<Option<&ObservedNode>> {
        let mut nodes: Vec<Option<&ObservedNode>> = vec![None; self.timeline.nodes()];
        let mut open = vec![false; nodes.len()];
        for look in self.seen.looks.iter().rev().skip_while(|look| look.seq > until) {
            let Some((node, held)) = &look.node else { continue };
            if look.crashed && nodes[*node].is_none() {
                open[*node] = true;
            }
            if let (Some(held), None) = (held, nodes[*node]) {
                nodes[*node] = Some(held);
            }
        }
        // A node that panicked was in the middle of a step, which the probe did not observe.
        let panicked = self
            .report
            .failure
            .as_ref()
            .is_some_and(|failure| failure.kind == FailureKind::Panic);
        let last = self.events.0.iter().rev().find_map(|event| event.node);
        if let Some(node) = last.filter(|_| panicked) {
            open[usize::from(node)] = true;
        }
        nodes
            .into_iter()
            .zip(open)
            .map(|(held, open)| held.filter(|_| !open))
            .collect()
    }

    /// Checks `explain` at an observed event, or else at the failure or the end.
    fn explained(&mut self, look: Option<&Observation>) {
        let question = Question {
            at: look.map(|look| look.until),
            last: 3,
        };
        let Ok(told) = self.timeline.explain(question) else {
            return;
        };
        let failed_at = self.report.failure.as_ref().and_then(|failure| failure.event);
        let Some(moment) = &told.moment else {
            return self.say("no moment is explained".to_owned());
        };
        if look.is_none()
            && let (Some(failure), Some(event)) = (&self.report.failure, failed_at)
        {
            let at = moment.t;
            if Some(at) != failure.time || moment.seq > event {
                self.say(format!("event {} is explained, and {failure} failed", moment.seq));
            }
            if let Some(node) = failure.node
                && failure.signature != "committed-durable/copies-lost"
                && (moment.place != format!("n{node}") && !moment.text.contains(&format!("meanwhile n{node} "))
                    || moment.seq != event)
            {
                self.say(format!(
                    "#{} {} is explained, and {failure} failed",
                    moment.seq, moment.place
                ));
            }
            if let Ok((chain, _)) = self.timeline.why(event)
                && chain.last().map(|last| last.seq) != Some(moment.seq)
            {
                self.say(format!("--why ends at {:?}, the story at {}", chain.last(), moment.seq));
            }
        }
        let until = match (look, failed_at) {
            (Some(look), _) => look.seq,
            (None, Some(event)) => event,
            (None, None) => u64::MAX,
        };
        self.explained_nodes(&told, until);
        self.found.add(self.events.check_story(&told.story));
        if look.is_some() {
            let (chain, _) = self.timeline.why(moment.seq).expect("the moment is in the trace");
            self.found.add(self.events.check_cycles(&chain));
        }
    }

    fn explained_nodes(&mut self, told: &Explanation, until: u64) {
        let held = self.nodes_at(until);
        let mut wrong = Vec::new();
        for (node, (said, held)) in told.nodes.iter().zip(&held).enumerate() {
            let Some(held) = held else { continue };
            // A paused node resumes without a step of its own when all faults end. The per-step and fault checks cover
            // pauses.
            let said = ReportedNode {
                paused: held.paused,
                ..ReportedNode::of(said)
            };
            let found = said.against(held);
            wrong.extend(
                found
                    .into_iter()
                    .map(|what| format!("explain at {until}, n{node}: {what}")),
            );
        }
        wrong.extend(wrong_ingredients(told, &held));
        let leaders: BTreeSet<String> = (0..held.len())
            .filter(|node| {
                held[*node]
                    .and_then(|held| held.core.as_ref())
                    .is_some_and(|core| core.role == "leader")
            })
            .map(|node| format!("n{node}"))
            .collect();
        for remark in &told.remarks {
            if remark == "no node leads" || remark.contains(" leads") || remark.contains(" nodes lead: ") {
                let said: BTreeSet<String> = remark
                    .split(|c: char| !c.is_ascii_alphanumeric())
                    .filter(|word| word.strip_prefix('n').is_some_and(|rest| rest.parse::<u16>().is_ok()))
                    .map(str::to_owned)
                    .collect();
                if said != leaders && held.iter().all(Option::is_some) {
                    wrong.push(format!("explain at {until}: {remark:?}, and {leaders:?} lead"));
                }
            }
            wrong.extend(wrong_origin(remark, &held));
        }
        wrong.into_iter().for_each(|what| self.say(what));
    }

    /// Checks the page: each node's state in the initial view, and the verdict on the history.
    fn page(&mut self, trace: &Trace) {
        let page = view::page(trace, view::SIZE_MAX);
        let data = page_data(&page.html);
        let stands = stands(&page.html);
        let mut wrong = Vec::new();
        let whole = page.shown == page.events;
        let failed_at = self.report.failure.as_ref().and_then(|failure| failure.event);
        if let Some(focus) = data["focus"].as_u64().filter(|_| whole) {
            let event = &self.events.0[focus as usize];
            let until = failed_at.unwrap_or(u64::MAX);
            let judged = failed_at.is_none_or(|at| event.seq >= at);
            // If the failure is not tied to an event, the page opens at the end.
            let is_timed = failed_at.is_some();
            let time = self.report.failure.as_ref().and_then(|failure| failure.time);
            if is_timed && (!judged || Some(event.t) != time) {
                wrong.push(format!(
                    "the page opens at {}, and the run failed at {failed_at:?}",
                    event.seq
                ));
            }
            for (node, held) in self.nodes_at(until).into_iter().enumerate() {
                let (Some(held), Some(said)) = (held, ReportedNode::of_page(&data["lives"][node], focus, &stands))
                else {
                    continue;
                };
                let said = ReportedNode {
                    paused: held.paused,
                    ..said
                };
                let found = said.against(held);
                wrong.extend(
                    found
                        .into_iter()
                        .map(|what| format!("page at {}, n{node}: {what}", event.seq)),
                );
            }
        }
        let refused = self
            .report
            .failure
            .as_ref()
            .is_some_and(|failure| failure.property == squall_run::run::LINEARIZABLE && failure.event.is_some());
        if refused == data["refusal"].is_null() {
            wrong.push(format!(
                "the page shows {}, and the run's verdict is {refused}",
                data["refusal"]
            ));
        }
        let verdict = data["linearizability"].as_str().unwrap_or_default();
        if self.report.failure.is_none() && !verdict.is_empty() && !verdict.ends_with(": linearizable") {
            wrong.push(format!("a run that passed is {verdict}"));
        }
        wrong.into_iter().for_each(|what| self.say(what));
    }

    /// Checks the Perfetto counters and the violation in the Mermaid diagram.
    fn exported(&mut self, trace: &Trace) {
        let written = |write: fn(&Chronicle, &mut dyn std::io::Write) -> std::io::Result<()>| {
            let mut out = Vec::new();
            write(&Chronicle::new(trace), &mut out).map(|()| String::from_utf8(out).expect("text"))
        };
        let perfetto: Value = serde_json::from_str(&written(perfetto::write).expect("it is written")).expect("JSON");
        let mut wrong = Vec::new();
        let (mut at, mut last) = (0_usize, vec![None; self.timeline.nodes()]);
        for event in perfetto["traceEvents"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|event| event["ph"] == "C")
        {
            let node = event["pid"].as_u64().unwrap_or(1) as usize - 1;
            last[node] = Some((event["args"]["term"].as_u64(), event["args"]["commit"].as_u64()));
            at += 1;
        }
        for (node, held) in self.nodes_at(u64::MAX).into_iter().enumerate() {
            let core = held.and_then(|held| held.core.as_ref());
            if let (Some(core), Some(said)) = (core, last[node])
                && said != (Some(core.term), Some(core.commit))
            {
                wrong.push(format!(
                    "perfetto's last counter of n{node} of {at} is {said:?}, it was {} and {}",
                    core.term, core.commit
                ));
            }
        }
        let mermaid = written(mermaid::write).expect("it is written");
        let is_change = self.report.failure.as_ref().is_some_and(Failure::is_conformance);
        let shows = mermaid.contains(if is_change {
            ": BEHAVIOUR CHANGED "
        } else {
            ": VIOLATION "
        });
        let of_node = self
            .report
            .failure
            .as_ref()
            .is_some_and(|failure| failure.node.is_some());
        if shows != of_node {
            wrong.push(format!(
                "mermaid shows a violation: {shows}, there is one of a node: {of_node}"
            ));
        }
        wrong.into_iter().for_each(|what| self.say(what));
    }
}

/// A node's state as a tool reports it.
#[derive(Debug)]
struct ReportedNode {
    stand: String,
    paused: bool,
    term: u64,
    vote: Option<u64>,
    commit: u64,
    applied: u64,
    last: u64,
    snapshot: Option<u64>,
    /// Each term with its last index, in ascending order. Term 0 means unknown.
    spans: Vec<(u64, u64)>,
    /// The first entry that the report covers.
    from: u64,
}

impl ReportedNode {
    fn of(said: &NodeSummary) -> Self {
        let elected = said
            .elected
            .as_ref()
            .expect("a trace of a replicated log tells of elections");
        let log = said.log.as_ref().expect("it tells of its logs");
        Self {
            stand: said.stand.to_owned(),
            paused: said.paused,
            term: elected.term,
            vote: elected.vote,
            commit: log.commit,
            applied: log.applied,
            last: log.last,
            snapshot: None,
            spans: log.spans.iter().map(|(term, _, last)| (*term, *last)).collect(),
            from: log.spans.first().map_or(u64::MAX, |(_, first, _)| *first),
        }
    }

    /// Reads the state that the page shows at a row.
    fn of_page(life: &Value, row: u64, stands: &[String]) -> Option<Self> {
        let rows = life["row"].as_array()?;
        let at = rows
            .iter()
            .rposition(|from| from.as_u64().is_some_and(|from| from <= row))?;
        let number = |column: &str| life[column][at].as_u64();
        let logs = life["logs"].as_array()?;
        // Each log is a prefix of the previous one's spans, followed by its own.
        let mut spans: Vec<(u64, u64)> = Vec::new();
        for log in logs
            .iter()
            .take_while(|log| log[0].as_u64().is_some_and(|from| from <= row))
        {
            spans.truncate(log[1].as_u64()? as usize);
            let own = log[2].as_array()?.iter();
            spans.extend(own.filter_map(|span| Some((span[0].as_u64()?, span[1].as_u64()?))));
        }
        Some(Self {
            stand: stands.get(number("stand")? as usize)?.clone(),
            paused: number("paused")? == 1,
            term: number("term")?,
            vote: number("vote"),
            commit: number("commit")?,
            applied: number("applied")?,
            last: number("last")?,
            snapshot: number("snapshot"),
            spans,
            from: 1,
        })
    }

    fn term_at(&self, index: u64) -> Option<u64> {
        self.spans
            .iter()
            .find(|(_, last)| index <= *last)
            .map(|(term, _)| *term)
            .filter(|term| *term > 0)
    }

    /// Returns the first entry whose term is misreported, with its actual term.
    fn differs_at(&self, core: &Core) -> Option<(u64, Option<u64>)> {
        // Within a span the term stays the same, so the first difference lies where a span of either log begins.
        let first = self.from.min(core.last() + 1);
        let begins = self.spans.iter().chain(&core.spans).map(|(_, last)| last + 1);
        let index = begins
            .chain([first, core.start.0, core.start.0 + 1])
            .filter(|index| *index >= first && self.term_at(*index) != core.term_at(*index))
            .min()?;
        Some((index, core.term_at(index)))
    }

    /// Returns the discrepancies from the observed state.
    fn against(&self, held: &ObservedNode) -> Vec<String> {
        let mut wrong = Vec::new();
        if self.paused != held.paused {
            wrong.push(format!("paused {} is {}", self.paused, held.paused));
        }
        let Some(core) = &held.core else {
            if self.stand != "crashed" && self.stand != "absent" {
                wrong.push(format!("it is a {}, and down", self.stand));
            }
            return wrong;
        };
        if self.stand != core.role {
            wrong.push(format!("role {} is {}", self.stand, core.role));
        }
        let numbers = [
            ("term", Some(self.term), Some(core.term)),
            ("vote", self.vote, core.vote),
            ("commit", Some(self.commit), Some(core.commit)),
            ("applied", Some(self.applied), Some(core.applied)),
            ("last entry", Some(self.last), Some(core.last())),
            ("snapshot", self.snapshot, self.snapshot.map(|_| core.snapshot)),
        ];
        let differ = numbers.into_iter().filter(|(_, said, is)| said != is);
        wrong.extend(differ.map(|(what, said, is)| format!("{what} {said:?} is {is:?}")));
        if let Some((index, is)) = self.differs_at(core) {
            let said = self.term_at(index);
            wrong.push(format!(
                "entry {index} of term {said:?} is {is:?} ({:?} of {:?})",
                self.spans, core.start
            ));
        }
        wrong
    }
}

/// Returns the cells of a property's own columns that contradict the observed nodes.
fn wrong_ingredients(told: &Explanation, held: &[Option<&ObservedNode>]) -> Vec<String> {
    let mut wrong = Vec::new();
    for column in &told.ingredients {
        for ((node, cell), held) in (0_u64..).zip(&column.cells).zip(held) {
            let Some((said, core)) = cell.as_ref().zip(held.and_then(|held| held.core.as_ref())) else {
                continue;
            };
            let (_, voters, outgoing, all) = &core.members;
            let snapshot = format!("up to {}", core.snapshot);
            let is = match &*column.name {
                "snapshot" => snapshot.as_str(),
                "sees itself as" if voters.contains(&node) => "voter",
                "sees itself as" if outgoing.contains(&node) => "outgoing voter",
                "sees itself as" if all.contains(&node) => "learner",
                "sees itself as" => "non-member",
                _ => continue,
            };
            if said != is {
                wrong.push(format!("n{node}: {} {said} is {is}", column.name));
            }
        }
    }
    wrong
}

/// Returns a discrepancy if a remark about a leader's first commit, or about the snapshot behind a state, is false.
fn wrong_origin(remark: &str, held: &[Option<&ObservedNode>]) -> Option<String> {
    let number = |text: &str| text.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u64>().ok();
    let node = number(remark.strip_prefix('n')?)?;
    let core = held.get(node as usize)?.as_ref()?.core.as_ref()?;
    let after = |words: &str| number(remark.split_once(words)?.1);
    let holds = match (
        after("its own term, which begins at entry "),
        after("a snapshot up to entry "),
    ) {
        (Some(first), _) => {
            let is_own = |index: u64| core.term_at(index) == Some(core.term);
            core.role == "leader" && core.commit < first && is_own(first) && !is_own(first - 1)
        }
        (_, Some(index)) => core.snapshot >= index && core.applied >= index,
        _ => true,
    };
    (!holds).then(|| format!("{remark:?} is not so"))
}

/// Parses `n3` or `n0–n7`.
pub fn parse_nodes(word: &str) -> Option<std::ops::RangeInclusive<usize>> {
    let (first, last) = word.split_once('–').unwrap_or((word, word));
    Some(first.strip_prefix('n')?.parse().ok()?..=last.strip_prefix('n')?.parse().ok()?)
}

/// Parses a cut's label into the links between nodes that it cuts.
fn pairs(label: &str) -> Vec<(usize, usize)> {
    let (from, to, one_way) = match (label.split_once('∥'), label.split_once('⇥')) {
        (Some((from, to)), _) => (from, to, false),
        (None, Some((from, to))) => (from, to, true),
        (None, None) => return Vec::new(),
    };
    let nodes = |side: &str| -> Vec<usize> { side.split_whitespace().filter_map(parse_nodes).flatten().collect() };
    let (from, to) = (nodes(from), nodes(to));
    let there = from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to)));
    let back = there.clone().filter(|_| !one_way).map(|(from, to)| (to, from));
    there.chain(back).filter(|(from, to)| from != to).collect()
}

fn between<'h>(html: &'h str, before: &str, after: &str) -> Option<&'h str> {
    let (_, rest) = html.split_once(before)?;
    rest.split_once(after).map(|(text, _)| text)
}

/// Returns the status names in the page's script, indexed by their numbers in the data.
fn stands(html: &str) -> Vec<String> {
    let list = between(html, "const STANDS = ", ";").expect("the script has a list of them");
    serde_json::from_str(list).expect("texts")
}

fn page_data(html: &str) -> Value {
    let data = between(html, r#"id="data">"#, "</script>").expect("data");
    let base64: String = serde_json::from_str(data).expect("a text");
    let mut text = String::new();
    flate2::read::GzDecoder::new(&STANDARD.decode(base64).expect("base64")[..])
        .read_to_string(&mut text)
        .expect("gzip");
    serde_json::from_str(&text).expect("JSON")
}
