//! Anomalies planted in correct histories are found at exactly the levels that forbid them, each with its name and
//! shortest cycle.

use crate::support::appends;
use checker::history::{History, Op, Output, OwnedValue};
use checker::internal::transactions::picture;
use checker::transactions::{Anomaly, IsolationReport, IsolationVerdict, Level, check, check_isolation};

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
        for level in appends::LEVELS {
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
    plant(&mut history, &own(txns));
    found(&history, level)
        .iter()
        .map(|anomaly| format!("{} {}", anomaly.name, anomaly.cycle.len()))
        .collect()
}

#[test]
fn what_needs_no_cycle_is_named_at_every_level() {
    let (one, two, read) = ("['append','x',1]", "['append','x',1],['append','x',2]", "['r','x']");
    for level in appends::LEVELS {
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

fn check_within(txns: &[Txn], level: Level, memory_max: u64) -> IsolationReport {
    let mut history = History::new();
    plant(&mut history, txns);
    check_isolation(&history, &[], level, 10_000_000, memory_max, None).unwrap()
}

fn own(txns: &[(u32, &str, &str)]) -> Vec<Txn> {
    txns.iter()
        .map(|txn| (txn.0, txn.1.to_owned(), txn.2.to_owned()))
        .collect()
}

/// The kinds of anomalies in `txns`, with their counts.
fn count(level: Level, txns: &[Txn]) -> Vec<String> {
    check_within(txns, level, 1 << 30)
        .counts
        .iter()
        .map(ToString::to_string)
        .collect()
}

#[test]
fn many_mild_anomalies_hide_no_worse_one() {
    let mut txns: Vec<Txn> = (0..20)
        .map(|key| (0, format!("['append',{key},1],['r',{key}]"), "[]".to_owned()))
        .collect();
    txns.extend(own(&[(1, "['append','a',1]", "null"), (2, "['r','a']", "[1]")]));
    // The circular reads use the list with the aborted item.
    txns.extend(own(&[
        (3, "['append','a',2],['r','b']", "[1]"),
        (4, "['append','b',1],['r','a']", "[1,2]"),
    ]));
    let findings = check_within(&txns, Level::Serializable, 1 << 30);
    assert_eq!(
        count(Level::Serializable, &txns),
        ["at least 1 G1a", "at least 1 G1c", "20 internal"]
    );
    assert_eq!(
        Vec::from_iter(findings.counts.iter().map(|kind| kind.examples)),
        [1, 1, 6]
    );
    let mut history = History::new();
    plant(&mut history, &txns);
    let examples = found(&history, Level::Serializable);
    assert_eq!(
        Vec::from_iter(examples.iter().take(3).map(|one| one.name)),
        ["G1a", "G1c", "internal"]
    );
    assert_eq!(findings.verdict, IsolationVerdict::Inconsistent(examples));
}

#[test]
fn a_cycle_hides_no_other_kind_in_its_component_or_in_a_later_one() {
    // Twelve write skews, then a dirty write, circular reads and a read skew that all share one transaction.
    let mut txns: Vec<Txn> = Vec::new();
    for pair in 0..12 {
        for (read, written) in [("x", "y"), ("y", "x")] {
            let accesses = format!("['r','{read}{pair}'],['append','{written}{pair}',1]");
            txns.push((txns.len() as u32, accesses, "[]".to_owned()));
        }
    }
    txns.extend(own(&[
        (
            30,
            "['append','a',1],['append','b',2],['append','c',1],['r','d'],['append','e',1],['append','f',1]",
            "[1]",
        ),
        (31, "['append','a',2],['append','b',1]", ""),
        (32, "['r','a'],['r','b']", "[1,2],[1,2]"),
        (33, "['r','c'],['append','d',1]", "[1]"),
        (34, "['r','e'],['r','f']", "[1],[]"),
    ]));
    let expected = [
        "at least 1 G0",
        "at least 1 G1c",
        "at least 1 G-single",
        "at least 12 G2-item",
    ];
    assert_eq!(count(Level::Serializable, &txns), expected);
    assert_eq!(count(Level::ReadUncommitted, &txns), expected[..1]);
}

#[test]
fn an_aborted_item_may_be_read_and_vanish_at_read_uncommitted() {
    let txns = own(&[
        (0, "['append','x',6]", "null"),
        (1, "['r','x']", "[6]"),
        (2, "['append','x',7]", ""),
        (1, "['r','x']", "[7]"),
    ]);
    assert_eq!(
        check_within(&txns, Level::ReadUncommitted, 1 << 30).verdict,
        IsolationVerdict::Consistent
    );
    assert_eq!(
        count(Level::ReadCommitted, &txns),
        ["at least 1 G1a", "at least 1 incompatible-order"]
    );
}

#[test]
fn the_levels_of_awdit_forbid_what_their_namesakes_allow() {
    let missed = own(&[
        (0, "['w','x',10]", ""),
        (0, "['r','x'],['w','x',11]", "10"),
        (0, "['r','x']", "10"),
    ]);
    assert!(count(Level::ReadAtomic, &missed).is_empty());
    assert!(count(Level::MonotonicReadCommitted, &missed).is_empty());
    assert_eq!(
        count(Level::StrongSessionReadAtomic, &missed),
        ["at least 1 missed-own-write"]
    );
    let back = own(&[
        (0, "['w','x',1]", ""),
        (0, "['w','x',2],['w','y',2]", ""),
        (1, "['r','x'],['r','y'],['r','x']", "1,2,1"),
    ]);
    assert!(count(Level::StrongSessionReadCommitted, &back).is_empty());
    assert_eq!(
        count(Level::MonotonicReadCommitted, &back),
        ["at least 1 non-monotonic-read"]
    );
    let future = own(&[(0, "['r','x']", "1"), (0, "['w','x',1]", "")]);
    assert!(count(Level::ReadCommitted, &future).is_empty());
    assert_eq!(
        count(Level::StrongSessionReadCommitted, &future),
        ["at least 1 G1c-process"]
    );
}

#[test]
fn a_check_that_outgrows_its_memory_is_unknown() {
    // Each client adds an entry to every vector clock.
    let txns: Vec<Txn> = (0..1_000)
        .map(|client| (client, format!("['w','x',{client}]"), String::new()))
        .collect();
    for (level, memory_max, fits) in [
        (Level::Causal, 1 << 30, true),
        (Level::Causal, 1 << 20, false),
        (Level::Serializable, 1 << 20, true),
        (Level::ReadCommitted, 1 << 10, false),
    ] {
        let findings = check_within(&txns, level, memory_max);
        assert_eq!(findings.is_out_of_memory, !fits, "{level} in {memory_max} bytes");
        assert_eq!(matches!(findings.verdict, IsolationVerdict::Unknown(_)), !fits);
    }
}

#[test]
fn thousands_of_readers_and_writers_of_one_register_are_refused_in_little_memory() {
    let txn = |client| {
        (
            client,
            if client % 2 == 0 {
                "['r','x']".to_owned()
            } else {
                format!("['w','x',{client}]")
            },
            if client % 2 == 0 { "[]" } else { "" }.to_owned(),
        )
    };
    let mut txns: Vec<Txn> = (0..2_000).map(txn).collect();
    txns.extend(own(&[
        (2_000, "['r','y'],['w','y',1]", "[]"),
        (2_001, "['r','y'],['w','y',2]", "[]"),
    ]));
    let findings = check_within(&txns, Level::Serializable, 4 << 20);
    assert!(
        matches!(&findings.verdict, IsolationVerdict::Inconsistent(found) if found[0].about == "lost update"),
        "{findings:?}"
    );
}

#[test]
fn many_readers_of_an_initial_value_come_before_its_writers() {
    let readers = (0..10).map(|client| (client, "['r','x']".to_owned(), "[]".to_owned()));
    let with = |txns| readers.clone().chain(own(txns)).collect::<Vec<Txn>>();
    let (first, second) = ((10, "['r','x'],['w','x',1]", "[]"), (11, "['r','x'],['w','x',2]", "[]"));
    let (fine, lost) = ([first, (11, "['w','x',2]", "")], [first, second]);
    for level in [Level::SnapshotIsolation, Level::Serializable] {
        assert_eq!(
            check_within(&with(&fine), level, 1 << 30).verdict,
            IsolationVerdict::Consistent
        );
        assert_eq!(count(level, &with(&lost)).len(), 1);
    }
    let stale = [(10, "['w','x',1]", ""), (10, "['r','x']", "[]")];
    assert_eq!(
        count(Level::StrongSessionSerializable, &with(&stale)),
        ["at least 1 G-single-process"]
    );
}
