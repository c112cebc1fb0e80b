//! Finds the scripted faults (those with `at`) that other scripted faults may keep from happening as written.
//!
//! This is a forecast from the file alone. Faults that repeat or wait for a situation can be in the way too, which only
//! a run shows: see `squall_run::run::Deviation`.

use crate::spec::fault::description::NodeState;
use crate::spec::fault::{Fault, FaultKind, When};
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::syntax::quantity::duration;
use crate::syntax::warning::Warning;

/// The longest time for which one scripted fault keeps one node in a state.
#[derive(Clone, Copy)]
struct Span {
    fault: usize,
    state: NodeState,
    /// The node, if the file names it.
    node: Option<u32>,
    from_ns: u64,
    until_ns: u64,
}

fn list_spans(scenario: &Scenario, index: usize, nodes: u32) -> Vec<Span> {
    let Fault { when, kind, .. } = scenario.faults[index];
    let (When::At { ns }, Some(lasts), Some(state)) = (when, kind.lasts(), kind.describe().state) else {
        return Vec::new();
    };
    let length_ns = match kind {
        FaultKind::CrashLoop { up, times, .. } => u64::from(times) * (lasts.max_ns + up.max_ns),
        // One node is down at a time.
        FaultKind::RollingRestart { gap, .. } | FaultKind::Upgrade { gap, .. } => {
            u64::from(nodes) * (lasts.max_ns + gap.max_ns) - gap.max_ns
        }
        _ => lasts.max_ns,
    };
    let named = kind
        .target()
        .or_else(|| kind.victims())
        .map(Target::nodes)
        .unwrap_or_default();
    let hit: Vec<Option<u32>> = match kind {
        FaultKind::PowerLoss { .. } => (0..nodes).map(Some).collect(),
        // Of the nodes of a process, only one is hit.
        _ if named.is_empty() || named.len() > 1 && kind.group().is_empty() => vec![None],
        _ => named.nodes().map(|node| Some(node.0.into())).collect(),
    };
    let span = |node| Span {
        fault: index,
        state,
        node,
        from_ns: ns,
        until_ns: ns + length_ns,
    };
    hit.into_iter().map(span).collect()
}

/// Returns the warnings for a scenario with one size of the cluster.
pub(crate) fn find_overlaps(scenario: &Scenario) -> Vec<Warning> {
    let nodes = scenario.cluster.nodes.largest() + scenario.cluster.spares.largest();
    let mut spans: Vec<Span> = (0..scenario.faults.len())
        .flat_map(|index| list_spans(scenario, index, nodes))
        .collect();
    spans.retain(|span| span.from_ns < scenario.time.chaos_ns);
    spans.sort_by_key(|span| span.from_ns);
    let max_down = scenario.max_down(nodes);
    let check = |(place, span): (usize, &Span)| {
        // A fault fires before the end of another one that is due at the same instant.
        let is_active = |other: &&Span| other.fault != span.fault && other.until_ns >= span.from_ns;
        let active: Vec<&Span> = spans[..place].iter().filter(is_active).collect();
        let index = span.fault;
        let kind = &scenario.faults[index].kind;
        let victims = kind.group().len().max(1);
        let (why, remedy) =
            find_same_node(span, &active).or_else(|| find_too_many(span, victims, &active, max_down))?;
        let at = duration(span.from_ns);
        let what = format!("`fault.{index}` ({} at {at}) {why}", kind.name());
        Some(Warning::new(&format!("fault.{index}.at"), &what, &remedy))
    };
    spans.iter().enumerate().filter_map(check).collect()
}

/// Returns the problem and its remedy if one of the `active` faults holds the node of `span`.
fn find_same_node(span: &Span, active: &[&Span]) -> Option<(String, String)> {
    let node = span.node?;
    let is_in_the_way =
        |other: &&&Span| other.state == span.state || (other.state, span.state) == (NodeState::Down, NodeState::Paused);
    let other = active
        .iter()
        .filter(is_in_the_way)
        .find(|other| other.node == span.node)?;
    let fault = other.fault;
    let until = duration(other.until_ns);
    let skipped = |state| format!("is skipped if `fault.{fault}` still keeps n{node} {state}, as it may until {until}");
    let why = match other.state {
        NodeState::Down => skipped("down"),
        NodeState::Paused => skipped("paused"),
        NodeState::Frozen => skipped("with a frozen clock"),
        NodeState::Stalled if span.until_ns >= other.until_ns => return None,
        NodeState::Stalled => {
            format!("replaces the stall of `fault.{fault}` on n{node}, which then ends before {until}")
        }
    };
    Some((
        why,
        format!("start it after {until}, or write one fault for the whole time"),
    ))
}

/// Returns the problem and its remedy if the `active` faults keep so many nodes down that `victims` more may not be.
fn find_too_many(span: &Span, victims: u32, active: &[&Span], max_down: u32) -> Option<(String, String)> {
    let down = active.iter().filter(|other| other.state == NodeState::Down).count() as u32;
    let why = if victims == 1 {
        format!("is skipped if earlier faults still keep {max_down} of the nodes down, the limit of `max_down`")
    } else {
        format!("is skipped if earlier faults still keep {down} of the nodes down: `max_down` allows {max_down} in all")
    };
    let needed = down + victims;
    let remedy = format!("write max_down = {needed} in a `crash` fault, or start it later");
    (span.state == NodeState::Down && needed > max_down).then_some((why, remedy))
}
