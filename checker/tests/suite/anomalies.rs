//! Anomalies planted in correct histories are found at exactly the levels that forbid them, each with its name and
//! shortest cycle.

use crate::support::appends;
use checker::history::{History, Op, Output, OwnedValue};
use checker::transactions::{Anomaly, IsolationVerdict, Level, check, picture};

/// A transaction: its client, its accesses and its answers, as JSON with single quotes. The answer `null` aborts it.
type Txn = (u32, String, String);

/// Adds transactions that are all concurrent, except for those of the same client.
fn plant(history: &mut History, txns: &[Txn]) {
    let json = |text: &str| format!("[{}]", text.replace('\'', "\"")).parse::<OwnedValue>().unwrap();
    for (place, (client, accesses, answers)) in txns.iter().enumerate() {
        let call = 100 + 10 * txns[..place].iter().filter(|txn| txn.0 == *client).count() as u64;
        let id = history.invoke(100 + client, call, Op::txn(None::<i64>, json(accesses).as_value()));
        let read = json(answers);
        let output = if answers == "null" {
            Output::Done(false)
        } else {
            Output::Value(read.as_value())
        };
        history.complete(id, call + 5, output);
    }
}

fn found(history: &History, level: Level) -> Vec<Anomaly> {
    match check(history, &[], level, 10_000_000).unwrap().verdict {
        IsolationVerdict::Consistent => Vec::new(),
        IsolationVerdict::Inconsistent(anomalies) => anomalies,
        IsolationVerdict::Unknown(why) => panic!("{why}"),
    }
}

/// Builds a ring of transactions in which each depends on its predecessor by the corresponding edge, with a separate
/// key per edge.
fn ring(edges: &[&str]) -> Vec<Txn> {
    let mut txns = vec![(Vec::new(), Vec::new()); edges.len() + 1];
    for (from, edge) in edges.iter().enumerate() {
        let (to, witness) = ((from + 1) % edges.len(), edges.len());
        let (writers, reader, read) = match *edge {
            "ww" => (vec![from, to], witness, "[0,1]"),
            "wr" => (vec![from], to, "[0]"),
            _ => (vec![to], from, "[]"),
        };
        for (item, writer) in writers.into_iter().enumerate() {
            txns[writer].0.push(format!("['append','k{from}',{item}]"));
        }
        txns[reader].0.push(format!("['r','k{from}']"));
        txns[reader].1.push(read);
    }
    (0..)
        .zip(txns)
        .map(|(client, (accesses, answers))| (client, accesses.join(","), answers.join(",")))
        .collect()
}

/// Returns the literature's name for a ring at `level`, or `None` if the level allows it.
fn name_of(edges: &[&str], level: Level) -> Option<&'static str> {
    let count = |kind| edges.iter().filter(|edge| **edge == kind).count();
    let is_adjacent = (0..edges.len()).any(|at| edges[at] == "rw" && edges[(at + 1) % edges.len()] == "rw");
    match (count("rw"), count("ww"), count("wr"), level) {
        (0, _, 0, _) => Some("G0"),
        (0, ..) => Some("G1c"),
        (1, 0, 1, Level::ReadAtomic | Level::Causal) => Some("fractured-read"),
        (1, 0, _, Level::Causal) => Some("causal"),
        _ if level < Level::SnapshotIsolation => None,
        (1, ..) => Some("G-single"),
        _ if !is_adjacent => Some("G-nonadjacent"),
        _ => (level >= Level::Serializable).then_some("G2-item"),
    }
}

#[test]
fn every_ring_of_up_to_five_dependencies_is_named_at_every_level() {
    for (length, code) in (2..=5).flat_map(|length| (0..3_usize.pow(length)).map(move |code| (length, code))) {
        let edges: Vec<&str> = (0..length)
            .map(|at| ["ww", "wr", "rw"][code / 3_usize.pow(at) % 3])
            .collect();
        let mut history = appends::history(5, 100, code as u64);
        plant(&mut history, &ring(&edges));
        for level in Level::ALL {
            let anomalies = found(&history, level);
            let names: Vec<&str> = anomalies.iter().map(|anomaly| anomaly.name).collect();
            assert_eq!(names, name_of(&edges, level).as_slice(), "{edges:?} at {level}");
            for anomaly in anomalies.iter().filter(|anomaly| anomaly.name.starts_with('G')) {
                assert_eq!((anomaly.cycle.len(), anomaly.is_shortest), (edges.len(), true));
                for (id, link) in anomaly.transactions.iter().zip(&anomaly.cycle) {
                    assert_eq!(link.edge, edges[id.index() - 100]);
                }
            }
        }
    }
}

/// The names of the anomalies of `txns` among correct transactions.
fn names(level: Level, txns: &[(u32, &str, &str)]) -> Vec<String> {
    let mut history = appends::history(5, 100, 1);
    plant(
        &mut history,
        &Vec::from_iter(txns.iter().map(|txn| (txn.0, txn.1.to_owned(), txn.2.to_owned()))),
    );
    found(&history, level)
        .iter()
        .map(|anomaly| format!("{} {}", anomaly.name, anomaly.cycle.len()))
        .collect()
}

#[test]
fn what_needs_no_cycle_is_named_at_every_level() {
    let (one, two, read) = ("['append','x',1]", "['append','x',1],['append','x',2]", "['r','x']");
    for level in Level::ALL {
        assert_eq!(names(level, &[(0, one, "null"), (1, read, "[1]")]), ["G1a 0"]);
        assert!(names(level, &[(0, one, "null"), (0, one, ""), (0, read, "[1]")]).is_empty());
        assert_eq!(names(level, &[(0, two, ""), (1, read, "[1]")]), ["G1b 0"]);
        assert_eq!(
            names(level, &[(0, one, ""), (1, read, "[1,1]")]),
            ["duplicate-elements 0"]
        );
        assert_eq!(
            names(level, &[(0, "['r','x'],['append','x',1]", "[1]")]),
            ["future-read 0"]
        );
        let internal = names(level, &[(0, "['append','x',1],['r','x']", "[]")]);
        assert_eq!(
            internal,
            (level > Level::ReadCommitted).then_some("internal 0").as_slice()
        );
        let stale = match level {
            Level::Causal => Some("causal 2"),
            Level::StrongSessionSnapshotIsolation | Level::StrongSessionSerializable => Some("G-single-process 2"),
            Level::StrictSerializable => Some("G-single-realtime 2"),
            _ => None,
        };
        assert_eq!(names(level, &[(0, one, ""), (0, read, "[]")]), stale.as_slice());
    }
}

#[test]
fn a_read_of_ones_own_append_orders_it_before_unread_ones() {
    let first = (0, "['append','x',1],['r','x'],['append','y',1]", "[1]");
    assert_eq!(
        names(Level::Serializable, &[first, (1, "['r','y'],['append','x',2]", "[]")]),
        ["G-single 2"]
    );
}

#[test]
fn the_shortest_cycle_is_found_in_a_component_of_thousands() {
    for (edge, name) in [("wr", "G1c"), ("rw", "G2-item")] {
        let mut txns = ring(&[edge; 3_000]);
        txns[2_002].1 += ",['append','back',0]";
        txns[2_000].1 += ",['r','back']";
        txns[2_000].2 += ",[0]";
        let mut history = History::new();
        plant(&mut history, &txns);
        let anomalies = found(&history, Level::Serializable);
        assert_eq!((anomalies[0].name, anomalies[0].cycle.len()), (name, 3));
        assert_eq!(picture(&anomalies).matches("marker-end").count(), 3);
    }
}

#[test]
fn hints_show_what_no_read_shows() {
    let level = Level::ReadCommitted;
    let crossed = |hint: &str| {
        let txn = |first, second| format!("['w','{first}',1],['w','{second}',2{hint}]");
        names(level, &[(0, &txn('x', 'y'), ""), (1, &txn('y', 'x'), "")])
    };
    assert!(crossed("").is_empty());
    assert_eq!(crossed(",[['prev',1]]"), ["G0 2"]);
    let twice = [
        (0, "['w','x',1,[['prev',null]]]", ""),
        (1, "['w','x',2,[['prev',null]]]", ""),
    ];
    assert_eq!(names(level, &twice), ["incompatible-order 0"]);
    assert_eq!(
        names(
            level,
            &[(0, "['w','x',1]", "null"), (1, "['w','x',2,[['prev',1]]]", "")]
        ),
        ["dirty-update 0"]
    );
}

#[test]
fn hints_are_read_from_json_and_from_the_completions_of_jepsen() {
    let edn = "{:process 0 :type :invoke :f :txn :value [[:w :x 1]]}
        {:process 0 :type :ok :f :txn :value [[:w :x 1 {:revision 9}]]}
        {:process 1 :type :invoke :f :txn :value [[:w :x 2 {:prev nil}]]}
        {:process 1 :type :ok :f :txn :value [[:w :x 2 {:revision 8}]]}";
    let json = r#"{"client":0,"op":"txn","key":null,"value":[["w","x",1,{"revision":9}]],"output":[],"call":1,"return":2}
        {"client":1,"op":"txn","key":null,"value":[["w","x",2,{"revision":8}]],"output":[],"call":3,"return":4}"#;
    for text in [edn, json] {
        let history = History::read(text.as_bytes()).unwrap();
        assert!(found(&history, Level::Serializable).is_empty());
        assert_eq!(found(&history, Level::StrictSerializable)[0].name, "G0-realtime");
    }
}

#[test]
fn read_committed_forbids_reading_any_own_write_but_the_latest() {
    let of = |accesses, answer| names(Level::ReadCommitted, &[(0, accesses, answer)]);
    assert_eq!(of("['w','x',1],['r','x'],['w','x',2]", "2"), ["future-read 0"]);
    assert_eq!(of("['w','x',1],['w','x',2],['r','x']", "1"), ["internal 0"]);
}

#[test]
fn no_write_comes_between_a_version_and_the_write_that_replaced_it() {
    let revisions = [
        "['w','x',1,[['revision',1]]]",
        "['w','x',2,[['revision',2]]]",
        "['w','x',3,[['revision',3],['prev',1]]]",
    ];
    assert_eq!(
        names(Level::ReadCommitted, &revisions.map(|txn| (0, txn, ""))),
        ["G0 2"]
    );
    let in_turn = ["['w','x',1]", "['w','x',2]", "['w','x',3,[['prev',1]]]"].map(|txn| (0, txn, ""));
    assert!(names(Level::Serializable, &in_turn).is_empty());
    assert_eq!(names(Level::StrictSerializable, &in_turn).len(), 1);
    let intermediate = [
        (0, "['w','x',1],['w','x',2,[['prev',1]]]", ""),
        (1, "['w','x',3,[['prev',1]]]", ""),
    ];
    assert_eq!(names(Level::ReadCommitted, &intermediate), ["dirty-update 0"]);
}

#[test]
fn an_own_item_that_is_read_twice_is_a_duplicate() {
    let txn = (0, "['append','x',1],['append','x',2],['r','x']", "[2,2,1]");
    assert_eq!(names(Level::ReadCommitted, &[txn]), ["duplicate-elements 0"]);
}

#[test]
fn nothing_and_the_empty_list_are_one_value() {
    assert!(names(Level::Serializable, &[(0, "['r','x'],['r','x']", "null,[]")]).is_empty());
}

#[test]
fn a_list_that_a_lost_transaction_may_have_overwritten_is_not_refused() {
    let lost = r#"{"client":0,"op":"txn","key":null,"value":[["w","x",[7]]],"call":1,"return":null}"#;
    let mut history = History::read(lost.as_bytes()).unwrap();
    plant(
        &mut history,
        &[(0, "['append','x',1],['r','x']".to_owned(), "[7,1]".to_owned())],
    );
    assert!(matches!(
        check(&history, &[], Level::Serializable, 1_000).unwrap().verdict,
        IsolationVerdict::Unknown(_)
    ));
}
