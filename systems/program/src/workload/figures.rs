//! What a run has cost: messages for each operation, latencies, and how long a set takes to spread an element.

use super::Service;
use crate::node::{CLIENT_REQUEST, PEER_MESSAGE, SERVICE_REQUEST};
use checker::history::{Atom, History, Op, Output};
use squall_base::text::{counted, span};
use squall_engine::run::RunReport;
use squall_engine::situations::{Situation, Sometimes};
use squall_engine::system::own_workload::Figures;
use std::collections::BTreeSet;

pub(super) fn measure(service: Service, report: &RunReport) -> Option<Figures> {
    let count = |it: Sometimes| Situation::from_name(it.name).map_or(0, |it| report.situations.count(it));
    // A service answers each request.
    let messages = count(PEER_MESSAGE) + 2 * count(SERVICE_REQUEST);
    let (operations, succeeded) = (
        count(CLIENT_REQUEST),
        (report.operations - report.unknown_outcomes) as u64,
    );
    let tenths = (10 * messages).checked_div(operations)?;
    let mut figures = Figures::default();
    let nodes = report.draw.all_nodes().into();
    let counts = [
        ("nodes", nodes),
        ("operations", operations),
        ("succeeded", succeeded),
        ("server_messages", messages),
    ];
    figures.values.extend(counts);
    figures.phrases.push(counted(nodes, "node"));
    figures
        .phrases
        .push(format!("{succeeded} of {operations} delivered requests succeeded"));
    figures
        .phrases
        .push(format!("{}.{} messages an operation", tenths / 10, tenths % 10));
    let mut add = |label: &str, [median_name, max_name]: [&'static str; 2], mut times: Vec<u64>| {
        times.sort_unstable();
        let (max, median) = (*times.last()?, times[times.len() / 2]);
        figures.values.extend([(median_name, median), (max_name, max)]);
        figures.phrases.push(format!(
            "{label}: median {}, at most {}",
            span(median.into()),
            span(max.into())
        ));
        Some(())
    };
    let latencies = report
        .history
        .operations()
        .filter_map(|it| Some(it.returned? - it.call));
    add("latency", ["latency_median_ns", "latency_max_ns"], latencies.collect())?;
    if service.is_set() {
        add(
            "stable",
            ["stable_median_ns", "stable_max_ns"],
            list_stable_latencies(&report.history),
        );
    }
    Some(figures)
}

/// Returns, for each acknowledged element, the time from its acknowledgement to the last read that began and missed it.
fn list_stable_latencies(history: &History) -> Vec<u64> {
    let to_number = |atom: &Atom| match atom {
        Atom::Integer(number) => Some(*number),
        _ => None,
    };
    let reads = history.operations().filter_map(|it| match it.output? {
        Output::Value(Atom::List(list)) => Some((it.call, history.list(list).iter().filter_map(to_number).collect())),
        _ => None,
    });
    let reads: Vec<(u64, BTreeSet<i64>)> = reads.collect();
    let adds = history.operations().filter(|it| matches!(it.op, Op::Add { .. }));
    let latency = |add: checker::history::Operation| {
        let (element, known) = (to_number(&add.op.arguments().next()?)?, add.returned?);
        let missed = reads.iter().rfind(|(_, elements)| !elements.contains(&element));
        Some(missed.map_or(0, |(call, _)| call.saturating_sub(known)))
    };
    adds.filter_map(latency).collect()
}
