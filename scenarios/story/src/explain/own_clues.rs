//! Selects steps by what the system itself reports in them: its events, the changes of its state and its log records.
//!
//! Nothing here knows what a field means. A step counts if it mentions a value at fault, if it is unusual, or if it is
//! among the last in which the failing node did anything.

use super::changes::{Change, read_changes};
use super::evidence::Evidence;
use super::past::Past;
use super::suspects::has_text;
use crate::timeline::Row;
use checker::sort;
use serde_json::Value;
use simulator::trace::{LogLevel, LogRecord, OwnEvent};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of a node's reporting steps that are searched, counted from the explained one.
const SEARCHED_MAX: usize = 2_000;
/// The maximum number of steps that each rule selects of one node.
const SELECTED_MAX: usize = 2;
/// The maximum number of kinds of events of which a node's latest is told.
const NAMES_MAX: usize = 4;

/// What a node reported in one step.
struct Report {
    root: Row,
    events: Vec<OwnEvent>,
    changes: Vec<Change>,
    records: Vec<LogRecord>,
}

impl Report {
    fn has_text(&self, text: &str) -> bool {
        let mut fields = self.events.iter().flat_map(|event| event.fields.values());
        self.changes.iter().any(|change| change.has_text(text))
            || fields.any(|value| has_text(value, text))
            || self.records.iter().any(|record| record.text.contains(text))
    }
}

/// Collects the clues in a node's reports. If it `is_culprit`, they include its last steps.
pub(crate) fn find(past: Past<'_>, node: usize, is_culprit: bool) -> Evidence {
    let reports = read_reports(past, node);
    let suspects = &past.scene.units.suspects;
    let latest = |fits: &dyn Fn(&Report) -> bool, most: usize| -> Vec<Row> {
        let fitting = reports.iter().filter(|report| fits(report));
        fitting.take(most).map(|report| report.root).collect()
    };
    let mut found = find_setbacks(past, node, &reports);
    for text in &suspects.texts {
        // The first step took the value in. The last put it where it was found, or overwrote it.
        found.events.extend(latest(&|report| report.has_text(text), 1));
        found.events.extend(
            reports
                .iter()
                .rfind(|report| report.has_text(text))
                .map(|report| report.root),
        );
    }
    let in_event = |event: &OwnEvent| suspects.has_number(&Value::Object(event.fields.clone()));
    found
        .events
        .extend(latest(&|report| report.events.iter().any(in_event), SELECTED_MAX));
    let is_warning = |record: &LogRecord| record.level <= LogLevel::Warn;
    found
        .events
        .extend(latest(&|report| report.records.iter().any(is_warning), SELECTED_MAX));
    found.events.extend(find_rare_events(&reports));
    // The entries of a replicated log are followed by their own reports, and its state changes with every one.
    if !past.scene.tells.log {
        let in_change = |change: &Change| change.has_number(suspects);
        found
            .events
            .extend(latest(&|report| report.changes.iter().any(in_change), SELECTED_MAX));
    }
    if is_culprit {
        let acts = |report: &Report| !report.events.is_empty() || !past.scene.tells.log;
        found.events.extend(latest(&acts, SELECTED_MAX + 1));
    }
    found
}

/// Finds the last step in which a counter that the failure's message speaks of passed a number that it names, as
/// `decided 511 → 512` does for "decided … at index 511".
pub(crate) fn find_crossing(past: Past<'_>, node: usize) -> Option<Row> {
    let message = &past.scene.violated.as_ref().filter(|_| past.is_failure())?.message;
    let numbers = &past.scene.units.suspects.numbers;
    let crosses = |change: &Change| {
        let ends = [&change.before, &change.after].map(|value| value.as_ref()?.as_u64());
        let [Some(before), Some(after)] = ends else {
            return false;
        };
        let is_passed = |(name, number): &(String, u64)| name != "key" && (before..after).contains(number);
        message.split_whitespace().any(|word| word == change.path) && numbers.iter().any(is_passed)
    };
    let reports = read_reports(past, node);
    Some(reports.iter().find(|report| report.changes.iter().any(crosses))?.root)
}

/// Returns the steps in which a node reported anything, latest first.
fn read_reports(past: Past<'_>, node: usize) -> Vec<Report> {
    let units = &past.scene.units;
    let roots = (0..=past.focus)
        .rev()
        .filter(|row| units.root(*row) == *row && past.node_of(*row) == Some(node));
    let reports = roots.map(|root| Report {
        root,
        events: units.rows(root).filter_map(|row| past.event(row).to_own()).collect(),
        changes: read_changes(past.scene.timeline, root).list,
        records: past.event(root).log_records(),
    });
    let is_silent =
        |report: &Report| report.events.is_empty() && report.changes.is_empty() && report.records.is_empty();
    reports.filter(|report| !is_silent(report)).take(SEARCHED_MAX).collect()
}

/// Returns the latest step with each of the node's rarest kinds of events. A view change says more than a heartbeat.
fn find_rare_events(reports: &[Report]) -> Vec<Row> {
    // For each name, how often it occurs and its latest step.
    let mut names: BTreeMap<&str, (usize, Row)> = BTreeMap::new();
    for report in reports {
        for event in &report.events {
            names.entry(&event.name).or_insert((0, report.root)).0 += 1;
        }
    }
    let mut names: Vec<(usize, Row)> = names.into_values().collect();
    sort::by_any_key(&mut names, |(count, root)| (*count, std::cmp::Reverse(*root)));
    names.into_iter().take(NAMES_MAX).map(|(_, root)| root).collect()
}

/// Finds the latest steps that took back something which otherwise grows, such as a counter or a log.
///
/// A queue or a count of retries goes back about as often as forward, or to where it began, and is left alone.
fn find_setbacks(past: Past<'_>, node: usize, reports: &[Report]) -> Evidence {
    // For each path, the steps that moved it forward and those that moved it back.
    let mut moves: BTreeMap<String, [BTreeSet<Row>; 2]> = BTreeMap::new();
    for report in reports {
        for change in report
            .changes
            .iter()
            .filter(|change| change.is_forward() || change.is_backward())
        {
            moves.entry(change.generalize_path()).or_default()[usize::from(change.is_backward())].insert(report.root);
        }
    }
    let is_setback = |change: &&Change| {
        let is_rare = |[forward, back]: &[BTreeSet<Row>; 2]| back.len() <= SELECTED_MAX && forward.len() > back.len();
        change.is_backward() && moves.get(&change.generalize_path()).is_some_and(is_rare)
    };
    let mut found = Evidence::default();
    for report in reports
        .iter()
        .filter(|report| report.changes.iter().any(|change| is_setback(&change)))
        .take(SELECTED_MAX)
    {
        found.events.push(report.root);
        let fall = |change: &Change| {
            let (before, after) = (change.before.as_ref()?.as_u64()?, change.after.as_ref()?.as_u64()?);
            // Below the top of the state, a lower number is usually part of another item that took the place.
            let path = change.shorten_path();
            (after > 0 && !path.contains('[')).then(|| format!("{path} fell from {before} to {after}"))
        };
        let fall = report.changes.iter().filter(is_setback).find_map(fall);
        let seq = past.event(report.root).seq;
        let remark = fall.map(|fall| super::phrases::plain(&format!("{}'s {fall} in #{seq}", past.name(node))));
        found.remarks.extend(remark);
    }
    found
}
