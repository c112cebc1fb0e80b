//! Logs in the style of Kafka: a correct broker passes, and each planted anomaly is named.

use std::collections::BTreeMap;

use crate::eventual::summarize;
use crate::support::draws::Draws;
use checker::findings::Report;
use checker::history::{History, Op, Output, OwnedValue, Value};
use checker::internal::kafka::{check, is_kafka};

/// Writes a history in which each operation follows the one before. Accesses and outputs are written as JSON.
#[derive(Clone, Default)]
struct Script {
    history: History,
    client: u32,
}

fn parse(json: &str) -> OwnedValue {
    json.parse().expect("a value")
}

impl Script {
    fn run(mut self, accesses: &str, output: Option<Output<Value<'_>>>) -> Self {
        let now = 2 * self.history.len() as u64;
        let accesses = parse(&format!("[{accesses}]"));
        let id = (self.history).invoke(self.client, now + 1, Op::txn(Value::Null, accesses.as_value()));
        if let Some(output) = output {
            self.history.complete(id, now + 2, output);
        }
        self
    }

    fn txn(self, accesses: &str, answers: &str) -> Self {
        self.run(accesses, Some(Output::Value(parse(&format!("[{answers}]")).as_value())))
    }

    fn by(mut self, client: u32) -> Self {
        self.client = client;
        self
    }

    fn send(self, value: i64, offset: i64) -> Self {
        self.txn(&format!(r#"["send","a",{value}]"#), &offset.to_string())
    }

    /// Polls `pairs` of offset and value from the key "a".
    fn poll(self, pairs: &str) -> Self {
        self.txn(r#"["poll"]"#, &format!(r#"[["a",[{pairs}]]]"#))
    }

    fn assign(self, keys: &str) -> Self {
        self.txn(&format!(r#"["assign",[{keys}]]"#), "null")
    }

    fn check(&self) -> Report {
        check(&self.history).expect("the operations fit")
    }
}

const ALL: &str = "[0,10],[2,11],[5,12]";

/// Client 0 has sent three messages, and client 1 is assigned their key.
fn sent() -> Script {
    Script::default()
        .send(10, 0)
        .send(11, 2)
        .send(12, 5)
        .by(1)
        .assign(r#""a""#)
}

/// Client 1 has also polled them, and client 2 is next.
fn polled() -> Script {
    sent().poll(ALL).by(2)
}

#[track_caller]
fn expect(script: &Script, summary: &str) {
    let report = script.check();
    assert_eq!(summarize(&report), summary, "{report:#?}");
}

#[test]
fn each_anomaly_of_the_log_is_named() {
    expect(&polled(), "consistent:");
    expect(
        &polled().send(13, 5).poll("[5,13]"),
        "inconsistent: inconsistent-offsets 1",
    );
    expect(&polled().send(12, 5), "inconsistent: inconsistent-offsets 1");
    expect(&sent().poll("[2,11],[5,12]"), "inconsistent: lost-write 1");
    expect(&polled().poll("[6,12]"), "inconsistent: duplicate 1");
    expect(&polled().send(12, 6).poll("[6,12]"), "consistent:");
    expect(&polled().poll("[6,13]"), "inconsistent: unexpected 1");
    expect(&polled().poll("[6,13]").send(13, 6), "inconsistent: unexpected 1");
    let send = r#"["send","a",13]"#;
    expect(&polled().run(send, None).poll("[6,13]"), "consistent:");
    expect(&polled().run(send, None), "consistent:");
    let aborted = || polled().run(send, Some(Output::Done(false)));
    expect(&aborted().poll("[6,13]"), "inconsistent: aborted-read 1");
    expect(&aborted().send(13, 6).poll("[6,13]"), "consistent:");
    let own = polled().txn(r#"["send","a",13],["poll"]"#, r#"6,[["a",[[6,13]]]]"#);
    expect(&own, "inconsistent: precommitted-read 1");
}

#[test]
fn a_message_is_unseen_only_if_a_later_poll_reached_the_end() {
    let behind = || sent().poll("[0,10],[2,11]");
    expect(&behind(), "unknown: never-polled 1");
    expect(&behind().poll(""), "inconsistent: unseen 1");
    expect(&behind().txn(r#"["poll"]"#, "[]").assign(""), "inconsistent: unseen 1");
    expect(&behind().assign(r#""b""#).poll(""), "unknown: never-polled 1");
    expect(&behind().poll("").poll("[5,12]"), "consistent:");
    expect(&sent().poll(ALL).poll("").send(13, 6), "unknown: never-polled 1");
    expect(&Script::default().poll(""), "unknown:");
}

#[test]
fn polls_neither_skip_nor_go_back() {
    expect(&polled().poll("[0,10],[5,12]"), "inconsistent: int-poll-skip 1");
    expect(&polled().poll("[2,11],[0,10]"), "inconsistent: int-nonmonotonic-poll 1");
    expect(
        &polled().poll("[2,11]").poll("[2,11]"),
        "inconsistent: nonmonotonic-poll 1",
    );
    let twice = r#"[["a",[[0,10]]]],[["a",[[5,12]]]]"#;
    expect(
        &polled().txn(r#"["poll"],["poll"]"#, twice),
        "inconsistent: int-poll-skip 1",
    );
    let report = polled().poll("[0,10]").poll("").poll("[5,12]").check();
    assert_eq!(summarize(&report), "inconsistent: poll-skip 1");
    assert_eq!(
        report.findings[0].examples,
        [concat!(
            r#"In key "a", `txn [["poll"]] -> [[["a", [[0, 10]]]]]` by client 2 [11, 12] got offset 0, and next "#,
            r#"`txn [["poll"]] -> [[["a", [[5, 12]]]]]` by client 2 [15, 16] got offset 5, although offset 2 holds "#,
            r#"11 for `txn [["send", "a", 11]] -> [2]` by client 0 [3, 4]."#
        )]
    );
}

#[test]
fn only_what_moves_a_consumer_excuses_a_jump() {
    let jump = |between: fn(Script) -> Script| between(polled().poll("[2,11]")).poll("[0,10]");
    expect(&jump(|it| it.assign(r#""a","b""#)), "inconsistent: nonmonotonic-poll 1");
    let failed = |it: Script| it.run(r#"["assign",[]]"#, Some(Output::Done(false)));
    expect(&jump(failed), "inconsistent: nonmonotonic-poll 1");
    expect(&jump(|it| it.assign(r#""b""#).assign(r#""a""#)), "consistent:");
    expect(
        &jump(|it| it.txn(r#"["assign",["a"]]"#, r#""seek-to-beginning""#)),
        "consistent:",
    );
    expect(&jump(|it| it.run(r#"["assign",["a"]]"#, None)), "consistent:");
    expect(&jump(|it| it.run(r#"["crash"]"#, None)), "consistent:");
    expect(&jump(|it| it.run(r#"["poll"]"#, None)), "consistent:");
    expect(&jump(|it| it.by(3)), "consistent:");
    let subscribed = jump(|it| it.txn(r#"["subscribe",["a"]]"#, "null"));
    expect(&subscribed, "consistent: nonmonotonic-poll 1");
    assert!(subscribed.check().notes[0].contains("rebalance"));
    let within = subscribed.poll("[2,11],[2,11]");
    expect(&within, "inconsistent: int-nonmonotonic-poll 1, nonmonotonic-poll 1");
}

#[test]
fn sends_do_not_go_back_and_transactions_are_disclosed() {
    let rest = |script: Script| script.by(3).poll("[6,13],[7,14],[8,15]");
    expect(
        &rest(polled().send(13, 6).send(15, 8).send(14, 7)),
        "inconsistent: nonmonotonic-send 1",
    );
    let overtaken = polled().run(r#"["send","a",15]"#, None).send(13, 6).send(14, 7);
    expect(&rest(overtaken), "consistent:");
    let back = polled().send(13, 6).txn(r#"["send","a",15],["send","a",14]"#, "8,7");
    expect(&rest(back), "inconsistent: int-nonmonotonic-send 1");
    let apart = rest(
        polled()
            .txn(r#"["send","a",13],["send","a",15]"#, "6,8")
            .by(4)
            .send(14, 7),
    );
    expect(&apart, "unknown: int-send-skip 1");
    assert!(apart.check().notes[0].contains("was not checked"));
    assert_eq!(polled().check().notes, [""; 0]);
}

#[test]
fn other_shapes_are_refused_with_their_place() {
    assert!(is_kafka(&sent().history));
    assert!(!is_kafka(&Script::default().txn(r#"["r","send"]"#, "1").history));
    for (accesses, answers) in [
        (r#"["r","x"]"#, "1"),
        (r#"["send","a"]"#, "1"),
        (r#"["send","a",1]"#, r#""x""#),
        (r#"["send","a",1]"#, "1,2"),
        (r#"["poll"]"#, r#"[["a",[[null,1]]]]"#),
        (r#"["assign",["a"]]"#, r#""seek-to-end""#),
    ] {
        let mismatch = check(&sent().txn(accesses, answers).history).expect_err(accesses);
        assert_eq!((mismatch.id.index(), mismatch.model), (4, "kafka"));
    }
}

/// A change to the pairs of offset and value that a poll returns for one key, which are at least three.
type Fault = fn(&mut Vec<[i64; 2]>);

/// Runs a correct broker with sparse offsets, three keys and three clients. In the end two new clients poll everything,
/// and `fault` changes what the second gets of key 0.
fn run_broker(seed: u64, steps: i64, fault: Fault) -> Script {
    let mut draws = Draws::new(seed);
    let mut script = Script::default();
    let mut logs: [Vec<[i64; 2]>; 3] = Default::default();
    let mut positions: [BTreeMap<usize, usize>; 3] = Default::default();
    for value in 0..steps {
        let client = draws.below(3) as usize;
        script = script.by(client as u32);
        let position = &mut positions[client];
        let is_opening = value < 3;
        let key = if is_opening { 0 } else { draws.below(3) as usize };
        let send = format!(r#"["send",{key},{value}]"#);
        script = match if is_opening { 1 } else { draws.below(12) } {
            roll @ 0..4 => {
                let offset = logs[key].last().map_or(0, |last| last[0] + 1) + draws.below(3) as i64;
                logs[key].push([offset, value]);
                script.run(&send, (roll > 0).then_some(Output::value(&[Value::from(offset)])))
            }
            4 => script.run(&send, draws.per_mille(500).then_some(Output::Done(false))),
            5 => {
                position.clear();
                script.run(r#"["crash"]"#, None)
            }
            6 | 7 => {
                let keys: Vec<usize> = (0..3).filter(|_| draws.per_mille(700)).collect();
                position.retain(|key, _| keys.contains(key));
                for &key in &keys {
                    let committed = draws.below(logs[key].len() as u64 + 1) as usize;
                    position.entry(key).or_insert(committed);
                }
                script.txn(&format!(r#"["assign",{keys:?}]"#), "null")
            }
            _ => {
                let mut batches = Vec::new();
                for (&key, from) in position {
                    let to = logs[key].len().min(*from + draws.below(4) as usize);
                    batches.push(format!("[{key},{:?}]", &logs[key][*from..to]));
                    *from = to;
                }
                script.txn(r#"["poll"]"#, &format!("[{}]", batches.join(",")))
            }
        };
    }
    for client in [3, 4] {
        let answer = format!("[[0,{:?}],[1,{:?}],[2,{:?}]]", logs[0], logs[1], logs[2]);
        script = script.by(client).txn(r#"["assign",[0,1,2]]"#, r#""seek-to-beginning""#);
        script = script.txn(r#"["poll"]"#, &answer).txn(r#"["poll"]"#, "[]");
        fault(&mut logs[0]);
    }
    script
}

#[test]
fn a_correct_broker_passes_and_planted_faults_are_named() {
    let faults: [(Fault, &str); 6] = [
        (|_| {}, "consistent:"),
        (
            |pairs| pairs.retain(|pair| pair[1] != 1),
            "inconsistent: int-poll-skip 1",
        ),
        (
            |pairs| pairs.insert(0, pairs[0]),
            "inconsistent: int-nonmonotonic-poll 1",
        ),
        (|pairs| pairs.push([9999, 0]), "inconsistent: duplicate 1"),
        (|pairs| pairs.push([9999, -1]), "inconsistent: unexpected 1"),
        (
            |pairs| pairs[0][1] = 1,
            "inconsistent: inconsistent-offsets 1, duplicate 1",
        ),
    ];
    for seed in 0..40 {
        for (fault, summary) in faults {
            let report = run_broker(seed, 120, fault).check();
            assert_eq!(summarize(&report), summary, "seed {seed}: {report:#?}");
        }
    }
}

#[test]
#[ignore = "a million operations take some seconds"]
fn a_million_operations_are_checked() {
    expect(&run_broker(1, 1_000_000, |_| {}), "consistent:");
}
