//! Eventual consistency: replicas that converge pass, each planted fault is named, and the counts agree with
//! definitions that look at every read and every subset.

use std::collections::BTreeSet;

use crate::support::draws::Draws;
use checker::eventual::{Error, check};
use checker::findings::{EXAMPLES_MAX, Report, Verdict};
use checker::history::{History, Op, OperationId, Output, OwnedValue, Value};

/// Writes a history in which each operation follows the one before.
#[derive(Clone, Default)]
struct Script {
    history: History,
    now: u64,
    key: OwnedValue,
    finals: Vec<OperationId>,
}

fn list(items: &[i64]) -> OwnedValue {
    OwnedValue::List(items.iter().copied().map(OwnedValue::Integer).collect())
}

impl Script {
    fn run(&mut self, client: u32, op: &Op<OwnedValue>, output: Option<Output<Value<'_>>>) -> OperationId {
        self.now += 2;
        let id = self.history.invoke(client, self.now - 1, op.borrowed());
        if let Some(output) = output {
            self.history.complete(id, self.now, output);
        }
        id
    }

    fn try_add(mut self, value: i64, output: Option<Output<Value<'_>>>) -> Self {
        let (key, value) = (self.key.clone(), OwnedValue::Integer(value));
        self.run(0, &Op::Add { key, value }, output);
        self
    }

    fn add(self, value: i64) -> Self {
        self.try_add(value, Some(Output::Ok))
    }

    fn add_unanswered(self, value: i64) -> Self {
        self.try_add(value, None)
    }

    fn remove(mut self, value: i64) -> Self {
        let (key, value) = (self.key.clone(), OwnedValue::Integer(value));
        self.run(0, &Op::Remove { key, value }, Some(Output::Ok));
        self
    }

    fn read_value(mut self, value: Option<&OwnedValue>) -> Self {
        let key = self.key.clone();
        self.run(1, &Op::Read { key }, value.map(|value| Output::Value(value.as_value())));
        self
    }

    fn read(self, items: &[i64]) -> Self {
        self.read_value(Some(&list(items)))
    }

    fn total(self, total: i64) -> Self {
        self.read_value(Some(&OwnedValue::Integer(total)))
    }

    /// Marks the last operation as final.
    fn mark(mut self) -> Self {
        self.finals.extend(self.history.id(self.history.len() - 1));
        self
    }

    fn on(mut self, key: i64) -> Self {
        self.key = OwnedValue::Integer(key);
        self
    }

    fn check(&self) -> Report {
        check(&self.history, None, None, Some(&self.finals)).expect("the operations fit")
    }
}

fn script() -> Script {
    Script::default()
}

/// The verdict and the findings in a line: `inconsistent: lost 1, stale 2`.
pub fn summarize(report: &Report) -> String {
    let verdict = match report.verdict {
        Verdict::Consistent => "consistent",
        Verdict::Inconsistent => "inconsistent",
        _ => "unknown",
    };
    let findings = report.findings.iter();
    let findings: Vec<_> = findings.map(|it| format!("{} {}", it.name, it.count)).collect();
    format!("{verdict}: {}", findings.join(", ")).trim_end().to_owned()
}

#[track_caller]
fn expect(script: &Script, summary: &str) {
    let report = script.check();
    assert_eq!(summarize(&report), summary, "{report:#?}");
}

#[test]
fn an_element_that_arrives_late_is_stale_and_not_lost() {
    let report = script().add(11).read(&[]).read(&[11]).check();
    assert_eq!(summarize(&report), "consistent: stale 1");
    assert_eq!(
        report.findings[0].examples,
        [
            "11 was added by `add 11` by client 0 [1, 2], but is missing from `read -> []` by client 1 [3, 4]; the \
          later `read -> [11]` by client 1 [5, 6] holds it."
        ]
    );
}

#[test]
fn each_fate_of_an_element_is_named() {
    expect(&script().add(1).add(2).read(&[2]), "inconsistent: lost 1");
    expect(
        &script().add(1).read_value(Some(&OwnedValue::Null)),
        "inconsistent: lost 1",
    );
    expect(&script().add_unanswered(1).read(&[1]).read(&[]), "inconsistent: lost 1");
    expect(
        &script().add(1).add_unanswered(2).read(&[1]),
        "consistent: never-read 1",
    );
    expect(&script().add(1).read(&[1, 1]).read(&[1, 1]), "consistent: duplicated 1");
    expect(&script().add(1).read(&[1, 9]), "inconsistent: unexpected 1");
    expect(&script().read(&[1]).add(1).read(&[1]), "inconsistent: unexpected 1");
    expect(&script().add(1).add(1).read(&[1]), "consistent:");
    let other_key = script().on(1).add(1).read(&[1]).on(2).read(&[1]);
    expect(&other_key, "inconsistent: unexpected 1");
    let diverged = script().add(1).read(&[]).mark().read(&[1]).mark();
    expect(&diverged, "inconsistent: diverged 1, stale 1");
}

#[test]
fn an_element_whose_add_failed_is_unexpected() {
    let text = "{:process 0 :type :invoke :f :add :value 1}\n{:process 0 :type :fail :f :add :value 1}\n\
        {:process 1 :type :invoke :f :read :value nil}\n{:process 1 :type :ok :f :read :value [1]}\n";
    let report = check(&History::read(text.as_bytes()).unwrap(), None, None, None).unwrap();
    assert_eq!(summarize(&report), "inconsistent: unexpected 1");
    let example = &report.findings[0].examples[0];
    assert!(example.contains("failed, such as `add 1` by client 0"), "{example}");
}

#[test]
fn without_reads_at_the_end_nothing_is_lost_and_nothing_has_converged() {
    expect(&script(), "unknown:");
    expect(&script().read(&[]), "unknown:");
    expect(&script().add(1), "unknown: never-read 1");
    expect(&script().add(1).read(&[1]).add(2), "unknown: never-read 1");
    expect(&script().add(1).read(&[]).add(2), "unknown: unsettled 1, never-read 1");
    expect(&script().add(1).read(&[1]).on(2).add(1), "unknown: never-read 1");
    let unanswered = script().add(1).read(&[]).read_value(None).mark();
    expect(&unanswered, "unknown: unsettled 1");
    assert!(unanswered.check().notes[0].contains("1 did not complete"));
    // The mark is the test's word that the system had time.
    expect(
        &script().add(1).read(&[]).mark().add(2),
        "inconsistent: lost 1, never-read 1",
    );
}

#[test]
fn last_reads_that_overlap_and_disagree_show_no_convergence() {
    for (calls, summary) in [
        ([10, 11], "unknown: unsettled 1, stale 1"),
        ([10, 10], "unknown: unsettled 1"),
        ([11, 10], "inconsistent: lost 1"),
    ] {
        for order in [[0, 1], [1, 0]] {
            let mut script = script().add(1);
            for client in order {
                let id = script
                    .history
                    .invoke(client as u32, calls[client], Op::read(Value::Null));
                let read = list(&[1][..client]);
                script.history.complete(id, 20, Output::Value(read.as_value()));
            }
            expect(&script, summary);
        }
    }
}

#[test]
fn a_removed_element_is_never_lost_and_must_settle() {
    expect(&script().add(1).remove(1).read(&[]), "consistent:");
    expect(&script().add(1).remove(1).add(1).read(&[1]), "consistent:");
    expect(&script().add(1).remove(1).read(&[1]), "unknown: unsettled 1");
    expect(&script().add(1).remove(1).add(1).read(&[]), "unknown: unsettled 1");
    let disagreeing = script().add_unanswered(1).remove(1).read(&[]).mark().read(&[1]).mark();
    expect(&disagreeing, "unknown: unsettled 1");
    expect(&script().add(1).add(2).remove(1).read(&[]), "inconsistent: lost 1");
}

#[test]
fn initial_values_count_and_misfits_are_refused() {
    let from = |script: Script, initial: OwnedValue| check(&script.history, None, Some(&initial), None);
    let summary = |script, initial| summarize(&from(script, initial).unwrap());
    assert_eq!(summary(script().add(1).read(&[1, 5]), list(&[5, 5])), "consistent:");
    assert_eq!(summary(script().add(1).read(&[1]), list(&[5])), "inconsistent: lost 1");
    let unmentioned = OwnedValue::List(vec![OwnedValue::Text("a".to_owned())]);
    assert_eq!(summary(script().add(1).read(&[1]), unmentioned), "inconsistent: lost 1");
    assert_eq!(summary(script().add(1).total(6), OwnedValue::Integer(5)), "consistent:");
    assert!(matches!(from(script().total(1), list(&[])), Err(Error::Initial { .. })));
    for mixed in [script().read(&[]).total(1), script().total(1).remove(1)] {
        let error = from(mixed, OwnedValue::Null).unwrap_err();
        assert!(matches!(error, Error::Mismatch(mismatch) if mismatch.id.index() == 1));
    }
    let other = check(&History::new(), Some("queue"), None, None);
    assert!(matches!(other, Err(Error::Model { .. })));
}

#[test]
fn counts_are_full_and_examples_are_few() {
    let report = (0..50).fold(script(), Script::add).read(&[7]).check();
    assert_eq!(summarize(&report), "inconsistent: lost 49");
    assert_eq!(report.findings[0].examples.len(), EXAMPLES_MAX);
    assert_eq!(report.total("acknowledged"), Some(50));
    assert_eq!(report.total("stable"), Some(1));
}

#[test]
fn lost_and_stale_agree_with_a_look_at_every_read() {
    let mut seen = [0, 0];
    for seed in 0..500 {
        let mut draws = Draws::new(seed);
        let mut history = History::new();
        // All adds are called first, so that every read may hold any element. No two calls are at one time.
        let mut known = Vec::new();
        for element in 0..4 {
            let id = history.invoke(element as u32, element as u64, Op::add(Value::Null, element));
            let returned = draws.per_mille(700).then(|| 4 + draws.below(60));
            if let Some(returned) = returned {
                history.complete(id, returned, Output::Ok);
            }
            known.push(returned.unwrap_or(u64::MAX));
        }
        let mut reads = Vec::new();
        for call in [10, 25, 40, 55, 70] {
            let held: Vec<i64> = (0..4).filter(|_| draws.per_mille(700)).collect();
            let returned = call + draws.below(40);
            let id = history.invoke(call as u32, call, Op::read(Value::Null));
            history.complete(id, returned, Output::Value(list(&held).as_value()));
            for &element in &held {
                known[element as usize] = returned.min(known[element as usize]);
            }
            reads.push((call, held));
        }
        let mut expected = [0, 0];
        for element in 0..4 {
            let misses = |(call, held): &(u64, Vec<i64>)| known[element as usize] < *call && !held.contains(&element);
            expected[0] += usize::from(misses(&reads[4]));
            expected[1] += usize::from(reads[4].1.contains(&element) && reads.iter().any(misses));
        }
        let report = check(&history, None, None, None).unwrap();
        let counts = ["lost", "stale"].map(|name| report.finding(name).map_or(0, |finding| finding.count));
        assert_eq!(counts, expected, "seed {seed}: {report:#?}");
        seen = [seen[0] + counts[0], seen[1] + counts[1]];
    }
    assert!(seen[0] > 100 && seen[1] > 100, "{seen:?}");
}

/// Runs three replicas that gossip at random, and in the end fully. `view` is what a replica with some adds returns.
/// Returns the history so far, and the adds that took effect.
fn gossip(seed: u64, amount: fn(&mut Draws, i64) -> i64, view: fn(&[i64]) -> OwnedValue) -> (Script, Vec<i64>) {
    let mut draws = Draws::new(seed);
    let mut replicas = [const { BTreeSet::new() }; 3];
    let mut adds = vec![amount(&mut draws, 0)];
    replicas[0].insert(0);
    let mut script = script().add(adds[0]);
    for serial in 1..60 {
        let at = draws.below(3) as usize;
        let value = amount(&mut draws, serial);
        match draws.below(10) {
            roll @ 0..4 => {
                replicas[at].insert(adds.len());
                adds.push(value);
                script = script.try_add(value, (roll > 0).then_some(Output::Ok));
            }
            4 => script = script.add_unanswered(value),
            5 | 6 => {
                let news = replicas[draws.below(3) as usize].clone();
                replicas[at].extend(news);
            }
            _ => {
                let held: Vec<_> = replicas[at].iter().map(|&add| adds[add]).collect();
                script = script.read_value(Some(&view(&held)));
            }
        }
    }
    (script, adds)
}

#[test]
fn replicated_sets_pass_and_planted_faults_are_named() {
    let mut stale = 0;
    for seed in 0..100 {
        let (script, all) = gossip(seed, |_, serial| serial, list);
        let end = |first: &[i64], last: &[i64]| script.clone().read(first).mark().read(last).mark().check();
        let good = end(&all, &all);
        assert_eq!(good.verdict, Verdict::Consistent, "seed {seed}: {good:#?}");
        stale += usize::from(good.finding("stale").is_some());
        for (report, name) in [
            (end(&all[1..], &all[1..]), "lost"),
            (end(&all[1..], &all), "diverged"),
            (end(&[&all[..], &[-1]].concat(), &all), "unexpected"),
        ] {
            let forbidden = report.findings.iter().filter(|finding| finding.is_forbidden);
            let forbidden: Vec<_> = forbidden.map(|finding| (finding.name, finding.count)).collect();
            assert_eq!(forbidden, [(name, 1)], "seed {seed}");
        }
    }
    assert!(stale > 50, "{stale}");
}

#[test]
fn replicated_counters_pass_and_a_wrong_final_read_is_named() {
    let mut stale = 0;
    for seed in 0..100 {
        // The amounts are even, so no odd total is right.
        let amount = |draws: &mut Draws, _| 2 * draws.below(10) as i64 - 6;
        let (script, all) = gossip(seed, amount, |held| OwnedValue::Integer(held.iter().sum()));
        let sum = all.iter().sum();
        let good = script.clone().total(sum).mark().check();
        assert_eq!(good.verdict, Verdict::Consistent, "seed {seed}: {good:#?}");
        stale += usize::from(good.finding("stale").is_some());
        let bad = script.total(sum + 1).mark().total(sum).mark().check();
        assert!(
            summarize(&bad).starts_with("inconsistent: wrong-final-read 1"),
            "{bad:#?}"
        );
    }
    assert!(stale > 50, "{stale}");
}

#[test]
fn each_fault_of_a_counter_is_named() {
    let two = || script().add(2).add(3);
    expect(&two().total(2).total(5), "consistent: stale 1");
    expect(&two().total(6).total(5), "inconsistent: impossible-read 1");
    expect(&two().total(-1).total(5), "inconsistent: impossible-read 1");
    expect(&two().total(7), "inconsistent: impossible-read 1");
    expect(&script().total(1).add(1).total(1), "inconsistent: impossible-read 1");
    expect(
        &two().try_add(1, Some(Output::value(9))).total(6),
        "inconsistent: impossible-read 1",
    );
    expect(&two().add(-4).total(-4).total(1), "consistent: stale 1");
    expect(&two().total(2), "unknown: unsettled 1, stale 1");
    expect(&two().total(5).add(1), "unknown:");
    expect(&two().total(5).mark().add(1).total(6), "consistent:");
    expect(
        &two().total(2).mark().add(1).total(6),
        "inconsistent: wrong-final-read 1",
    );
    let late = two().add_unanswered(4).total(5).mark().total(9).mark();
    expect(&late, "consistent: final-reads-differ 1");
    let huge = script().add(i64::MAX).add(i64::MAX).add(i64::MIN).total(i64::MAX - 1);
    expect(&huge, "consistent:");
    assert_eq!(
        two().total(2).mark().check().findings[0].examples,
        ["`read -> 2` by client 1 [5, 6] is marked as final, but the acknowledged adds make the total 5."]
    );
}

#[test]
fn final_reads_agree_with_trying_every_subset() {
    for seed in 0..150 {
        let mut draws = Draws::new(seed);
        let (mut script, mut sums) = (script().add(1), BTreeSet::from([1]));
        let unit = 1 + draws.below(3) as i64;
        for _ in 0..draws.below(8) {
            let amount = unit * [0, 3, 3, 3, -3, 7, -11, 1][draws.below(8) as usize];
            script = script.add_unanswered(amount);
            sums.extend(sums.clone().iter().map(|sum| sum + amount));
        }
        for total in sums.first().unwrap() - 2..sums.last().unwrap() + 3 {
            let is_right = sums.contains(&total);
            let expected = if is_right {
                Verdict::Consistent
            } else {
                Verdict::Inconsistent
            };
            assert_eq!(
                script.clone().total(total).mark().check().verdict,
                expected,
                "seed {seed}, total {total}"
            );
        }
    }
}

#[test]
fn too_many_sums_leave_a_final_read_undecided() {
    let script = (0..38).fold(script().add(1), |script, power| script.add_unanswered(3i64.pow(power)));
    expect(&script.clone().total(1 + 3i64.pow(30)).mark(), "unknown: unsettled 1");
    expect(
        &script.total(-1).mark(),
        "inconsistent: wrong-final-read 1, impossible-read 1",
    );
}

#[test]
#[ignore = "a million operations take some seconds"]
fn a_million_operations_are_checked() {
    // Half a million reads each miss half a million elements: a check of every pair would never end.
    let all: Vec<i64> = (0..500_000).collect();
    let set = all.iter().fold(script(), |script, &value| script.add(value).read(&[]));
    expect(&set.read(&all), "consistent: stale 500000");
    let counter = all.iter().fold(script().add(1), |script, value| {
        script.add_unanswered(value % 7 - 3).total(1)
    });
    expect(&counter.total(77).mark(), "consistent:");
}
