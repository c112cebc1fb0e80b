//! Tests isolation levels against brute force, which checks every order of a tiny history's transactions against the
//! level's definition.

use std::collections::{BTreeMap, BTreeSet};

use crate::support::draws::Draws;
use checker::history::{History, Op, Output, OwnedValue};
use checker::transactions::{IsolationVerdict, Level, check, check_isolation};

/// A step of a transaction: a key, and the value read, written or appended.
#[derive(Clone, Debug)]
enum Step {
    Read(usize, Vec<i64>),
    /// Overwrites a register.
    Write(usize, i64),
    Append(usize, i64),
}

#[derive(Clone, Debug)]
struct Txn {
    client: u32,
    call: u64,
    returned: u64,
    /// Whether the outcome is unknown, in which case the reads carry no information.
    is_unknown: bool,
    steps: Vec<Step>,
    /// The revision of the transaction's register writes, if the database reported one.
    revision: Option<i64>,
}

type State = BTreeMap<usize, Vec<i64>>;

/// Generates transactions of a weakly isolated database: each reads at one moment and writes at another, and some
/// responses are corrupted.
fn draw(seed: u64, are_lists: bool) -> Vec<Txn> {
    let mut draws = Draws::new(seed);
    let count = 2 + draws.below(4) as usize;
    let keys = 1 + draws.below(3) as usize;
    let bend = [0, 0, 60, 250][draws.below(4) as usize];
    // Long transactions are indexed, and checked by other code than short ones.
    let steps_max = if seed % 5 == 4 { 50 } else { 3 + seed % 2 };
    let (keys, bend) = if steps_max > 32 {
        (keys * 12, bend / 20)
    } else {
        (keys, bend)
    };
    let mut txns = Vec::new();
    let mut serial = 0;
    for _ in 0..count {
        let call = draws.below(12);
        let lasts = 1 + draws.below(6);
        let mut steps = Vec::new();
        for _ in 0..1 + draws.below(steps_max) {
            let key = draws.below(keys as u64) as usize;
            serial += 1;
            steps.push(match draws.below(2) {
                0 => Step::Read(key, Vec::new()),
                _ if are_lists => Step::Append(key, serial),
                _ => Step::Write(key, serial),
            });
        }
        txns.push(Txn {
            client: 0,
            call,
            returned: call + lasts,
            is_unknown: draws.below(8) == 0,
            steps,
            revision: None,
        });
    }
    // Overlapping transactions get different clients.
    txns.sort_by_key(|txn| txn.call);
    let mut free: Vec<u64> = Vec::new();
    for txn in &mut txns {
        let client = free.iter().position(|&end| end <= txn.call).unwrap_or_else(|| {
            free.push(0);
            free.len() - 1
        });
        free[client] = txn.returned;
        txn.client = client as u32;
    }
    // Execute each transaction's reads and writes at their times.
    let mut moments: Vec<(u64, usize, bool)> = Vec::new();
    for (index, txn) in txns.iter().enumerate() {
        let span = txn.returned - txn.call;
        let begin = txn.call + draws.below(span + 1);
        let end = begin + draws.below(txn.returned - begin + 1);
        moments.push((begin, index, false));
        moments.push((end, index, true));
    }
    moments.sort();
    let mut states: Vec<State> = vec![State::new()];
    let mut begun: BTreeMap<usize, State> = BTreeMap::new();
    for (moment, (_, index, is_end)) in (0..).zip(moments) {
        if !is_end {
            let stale = if draws.below(6) == 0 {
                draws.below(states.len() as u64) as usize
            } else {
                states.len() - 1
            };
            begun.insert(index, states[stale].clone());
            continue;
        }
        let tells = !are_lists && seed.is_multiple_of(3) && !txns[index].is_unknown && draws.below(4) > 0;
        txns[index].revision = tells.then_some(moment);
        let mut seen = begun.remove(&index).expect("it has begun");
        let mut state = states.last().expect("the first").clone();
        for step in &mut txns[index].steps {
            match step {
                Step::Read(key, read) => {
                    *read = seen.get(key).cloned().unwrap_or_default();
                    if draws.per_mille(bend) {
                        let other = &states[draws.below(states.len() as u64) as usize];
                        *read = other.get(key).cloned().unwrap_or_default();
                        // Sometimes return an intermediate or nonexistent value.
                        match draws.below(4) {
                            0 => drop(read.pop()),
                            1 => read.push(1 + draws.below(serial as u64) as i64),
                            _ => {}
                        }
                        if !are_lists {
                            read.truncate(1);
                        }
                    }
                }
                &mut Step::Append(key, value) => {
                    seen.entry(key).or_default().push(value);
                    state.entry(key).or_default().push(value);
                }
                &mut Step::Write(key, value) => {
                    seen.insert(key, vec![value]);
                    state.insert(key, vec![value]);
                }
            }
        }
        if !txns[index].is_unknown || draws.below(2) == 0 {
            states.push(state);
        }
    }
    txns
}

fn history(txns: &[Txn], are_lists: bool) -> History {
    let text = |name: &str| OwnedValue::Text(name.to_owned());
    let integer = |value: i64| OwnedValue::Integer(value);
    let mut history = History::new();
    for txn in txns {
        let access = |step: &Step| {
            OwnedValue::List(match step {
                Step::Read(key, _) => vec![text("r"), integer(*key as i64)],
                Step::Write(key, value) => {
                    let hint =
                        |revision| OwnedValue::List(vec![OwnedValue::List(vec![text("revision"), integer(revision)])]);
                    [text("w"), integer(*key as i64), integer(*value)]
                        .into_iter()
                        .chain(txn.revision.map(hint))
                        .collect()
                }
                Step::Append(key, value) => vec![text("append"), integer(*key as i64), integer(*value)],
            })
        };
        let asked = OwnedValue::List(txn.steps.iter().map(access).collect());
        let id = history.invoke(txn.client, txn.call, Op::txn(None::<i64>, asked.as_value()));
        let answer = |step: &Step| match step {
            Step::Read(_, read) if are_lists => Some(OwnedValue::List(read.iter().copied().map(integer).collect())),
            Step::Read(_, read) => Some(read.last().copied().map_or(OwnedValue::Null, integer)),
            Step::Write(..) | Step::Append(..) => None,
        };
        if !txn.is_unknown {
            let answer = OwnedValue::List(txn.steps.iter().filter_map(answer).collect());
            history.complete(id, txn.returned, Output::Value(answer.as_value()));
        }
    }
    history
}

/// A brute-force search over all orders of the transactions that may have committed.
struct Brute<'t> {
    txns: &'t [Txn],
    level: Level,
}

impl Brute<'_> {
    fn holds(&self) -> bool {
        let unknown: Vec<usize> = (0..self.txns.len())
            .filter(|&index| self.txns[index].is_unknown)
            .collect();
        (0..1u32 << unknown.len()).any(|chosen| {
            let left_out = |index: usize| {
                unknown
                    .iter()
                    .position(|&one| one == index)
                    .is_some_and(|place| chosen >> place & 1 == 0)
            };
            let there: Vec<usize> = (0..self.txns.len()).filter(|&index| !left_out(index)).collect();
            match self.level {
                Level::ReadUncommitted => permutations(&there).any(|order| self.has_no_dirty_write(&order)),
                Level::RepeatableRead
                | Level::Serializable
                | Level::StrongSessionSerializable
                | Level::StrictSerializable => self.one_by_one(&there, &mut Vec::new(), &State::new()),
                Level::SnapshotIsolation | Level::StrongSessionSnapshotIsolation => {
                    self.snapshots(&there, &mut Vec::new(), &mut BTreeMap::new(), &State::new())
                }
                _ => self.by_commits(&there),
            }
        })
    }

    fn has_sessions(&self) -> bool {
        matches!(
            self.level,
            Level::StrongSessionReadCommitted
                | Level::MonotonicReadCommitted
                | Level::StrongSessionReadAtomic
                | Level::Causal
                | Level::StrongSessionSnapshotIsolation
                | Level::StrongSessionSerializable
        )
    }

    /// Whether a transaction may see more of others than it did at an earlier read.
    fn allows_changes(&self) -> bool {
        self.allows_missing_own_writes() || self.level == Level::MonotonicReadCommitted
    }

    fn allows_missing_own_writes(&self) -> bool {
        matches!(
            self.level,
            Level::ReadUncommitted | Level::ReadCommitted | Level::StrongSessionReadCommitted
        )
    }

    /// Whether the committed transactions wrote in `order`, one after the other, as far as any read shows. A read may
    /// hold anything else that some transaction wrote.
    fn has_no_dirty_write(&self, order: &[usize]) -> bool {
        let written = |txns: &[usize], key: usize| -> Vec<i64> {
            let of_key = |step: &Step| match *step {
                Step::Write(other, value) | Step::Append(other, value) if other == key => Some(value),
                _ => None,
            };
            txns.iter()
                .flat_map(|&txn| &self.txns[txn].steps)
                .filter_map(of_key)
                .collect()
        };
        let (all, is_list) = (Vec::from_iter(0..self.txns.len()), !self.has_registers());
        let reads_well = |txn: &Txn| {
            let mut own = State::new();
            txn.steps.iter().all(|step| match step {
                Step::Write(..) => true,
                &Step::Append(key, value) => {
                    own.entry(key).or_default().push(value);
                    true
                }
                Step::Read(key, read) => {
                    let (anyone, committed) = (written(&all, *key), written(order, *key));
                    let own = own.get(key).cloned().unwrap_or_default();
                    let is_twice = |item: &i64| read.iter().filter(|other| *other == item).count() > 1;
                    let mut others = self.without_own(read, &own);
                    others.retain(|item| committed.contains(item));
                    read.iter().all(|item| anyone.contains(item))
                        && !own.iter().any(is_twice)
                        && (!is_list || committed.starts_with(&others))
                }
            })
        };
        let is_hinted =
            |(place, &later): (usize, &usize)| order[..place].iter().all(|&one| !self.must_precede(later, one));
        self.txns.iter().filter(|txn| !txn.is_unknown).all(reads_well) && order.iter().enumerate().all(is_hinted)
    }

    fn has_registers(&self) -> bool {
        self.txns
            .iter()
            .flat_map(|txn| &txn.steps)
            .any(|step| matches!(step, Step::Write(..)))
    }

    /// Returns `read` without the reader's `own` appends at its end.
    fn without_own(&self, read: &[i64], own: &[i64]) -> Vec<i64> {
        let others = read
            .iter()
            .rposition(|item| !own.contains(item))
            .map_or(0, |place| place + 1);
        read[..others].to_vec()
    }

    /// Whether `one` must come before `other` by the order of clients or real time.
    fn precedes(&self, one: usize, other: usize) -> bool {
        let (one, other) = (&self.txns[one], &self.txns[other]);
        let is_session = self.has_sessions() && one.client == other.client && one.call < other.call;
        let is_real = self.level == Level::StrictSerializable && one.returned < other.call;
        !one.is_unknown && (is_session || is_real)
    }

    /// Like [`precedes`](Self::precedes), but also considers the revisions of a key that both wrote.
    fn must_precede(&self, one: usize, other: usize) -> bool {
        let revisions = self.txns[one].revision.zip(self.txns[other].revision);
        self.precedes(one, other)
            || revisions
                .is_some_and(|(first, second)| first < second && !self.writes(one).is_disjoint(&self.writes(other)))
    }

    /// Applies `txn` to `state`, reading from the snapshot `seen`. Returns `None` if its reads do not match.
    fn after(&self, txn: usize, seen: &State, state: &State) -> Option<State> {
        let (mut seen, mut state) = (seen.clone(), state.clone());
        for step in &self.txns[txn].steps {
            match step {
                Step::Read(key, read) => {
                    let is_right = seen.get(key).map_or(&[][..], Vec::as_slice) == read.as_slice();
                    if !is_right && !self.txns[txn].is_unknown {
                        return None;
                    }
                }
                &Step::Append(key, value) => {
                    seen.entry(key).or_default().push(value);
                    state.entry(key).or_default().push(value);
                }
                &Step::Write(key, value) => {
                    seen.insert(key, vec![value]);
                    state.insert(key, vec![value]);
                }
            }
        }
        Some(state)
    }

    fn one_by_one(&self, there: &[usize], done: &mut Vec<usize>, state: &State) -> bool {
        if done.len() == there.len() {
            return true;
        }
        for &next in there {
            let is_free = !done.contains(&next)
                && there
                    .iter()
                    .all(|&other| done.contains(&other) || other == next || !self.must_precede(other, next));
            if let Some(after) = is_free.then(|| self.after(next, state, state)).flatten() {
                done.push(next);
                if self.one_by_one(there, done, &after) {
                    return true;
                }
                done.pop();
            }
        }
        false
    }

    fn writes(&self, txn: usize) -> BTreeSet<usize> {
        let key = |step: &Step| match step {
            Step::Read(..) => None,
            Step::Write(key, _) | Step::Append(key, _) => Some(*key),
        };
        self.txns[txn].steps.iter().filter_map(key).collect()
    }

    /// Interleaves begins and commits. A transaction's writes must not conflict with those committed since it began.
    fn snapshots(
        &self,
        there: &[usize],
        ended: &mut Vec<usize>,
        begun: &mut BTreeMap<usize, (State, usize)>,
        state: &State,
    ) -> bool {
        if ended.len() == there.len() {
            return true;
        }
        for &next in there {
            if ended.contains(&next) {
                continue;
            }
            if let Some((seen, since)) = begun.get(&next).cloned() {
                let is_alone = ended[since..]
                    .iter()
                    .all(|&other| self.writes(other).is_disjoint(&self.writes(next)));
                if let Some(after) = is_alone.then(|| self.after(next, &seen, state)).flatten() {
                    ended.push(next);
                    if self.snapshots(there, ended, begun, &after) {
                        return true;
                    }
                    ended.pop();
                }
            } else if there
                .iter()
                .all(|&other| ended.contains(&other) || other == next || !self.must_precede(other, next))
                && self.after(next, state, state).is_some()
            {
                begun.insert(next, (state.clone(), ended.len()));
                if self.snapshots(there, ended, begun, state) {
                    return true;
                }
                begun.remove(&next);
            }
        }
        false
    }

    /// Whether there is an order of commits that the axioms of the level allow (Biswas and Enea 2019).
    fn by_commits(&self, there: &[usize]) -> bool {
        permutations(there).any(|order| self.is_allowed(&order))
    }

    fn is_allowed(&self, order: &[usize]) -> bool {
        let place = |txn: usize| order.iter().position(|&one| one == txn).expect("it is there");
        // Each transaction's external reads: the key, its writer (`None` for the initial state), and the length of the
        // list.
        let mut views: Vec<(usize, usize, Option<usize>, usize)> = Vec::new();
        for &txn in order {
            if self.txns[txn].is_unknown {
                continue;
            }
            let mut own: BTreeMap<usize, Vec<i64>> = BTreeMap::new();
            let mut before: BTreeMap<usize, Vec<i64>> = BTreeMap::new();
            for step in &self.txns[txn].steps {
                match step {
                    &Step::Write(key, value) => drop(own.insert(key, vec![value])),
                    &Step::Append(key, value) => own.entry(key).or_default().push(value),
                    Step::Read(key, read) => {
                        let Some(outside) = self.outside(*key, read, &own, &before) else {
                            return false;
                        };
                        let Some(outside) = outside else { continue };
                        before.insert(*key, outside.clone());
                        let Some(writer) = self.wrote_last(order, txn, *key, &outside) else {
                            return false;
                        };
                        views.push((txn, *key, writer, outside.len()));
                    }
                }
            }
        }
        // A list contains the appends of all commits up to its writer, in commit order.
        let seen = |one: usize, other: usize| {
            let direct = |one: usize, other: usize| {
                views
                    .iter()
                    .any(|&(txn, _, writer, _)| txn == other && writer == Some(one))
                    || self.precedes(one, other)
            };
            if self.level == Level::Causal {
                let mut reached = vec![one];
                let mut next = 0;
                while next < reached.len() {
                    for &to in order {
                        if direct(reached[next], to) && !reached.contains(&to) {
                            reached.push(to);
                        }
                    }
                    next += 1;
                }
                one != other && reached.contains(&other)
            } else {
                direct(one, other)
            }
        };
        for (index, &(txn, key, writer, _)) in views.iter().enumerate() {
            if writer.is_some_and(|writer| place(writer) >= place(txn)) {
                return false;
            }
            if self.allows_missing_own_writes() {
                continue;
            }
            for &other in order {
                let writes = other != txn && Some(other) != writer && self.writes(other).contains(&key);
                let is_before = writer.is_some_and(|writer| place(other) < place(writer));
                let is_seen = if self.level == Level::MonotonicReadCommitted {
                    views[..index]
                        .iter()
                        .any(|&(reader, _, writer, _)| reader == txn && writer == Some(other))
                } else {
                    seen(other, txn)
                };
                if writes && is_seen && !is_before {
                    return false;
                }
            }
        }
        let kept = |&one: &usize| {
            order
                .iter()
                .all(|&other| !self.must_precede(one, other) || place(one) < place(other))
        };
        order.iter().all(kept)
    }

    /// Returns the part of a read that came from other transactions: `None` if it contradicts the transaction's own
    /// steps, and `Some(None)` if it shows nothing new.
    fn outside(
        &self,
        key: usize,
        read: &[i64],
        own: &BTreeMap<usize, Vec<i64>>,
        before: &BTreeMap<usize, Vec<i64>>,
    ) -> Option<Option<Vec<i64>>> {
        let (sees_own, repeats) = (!self.allows_missing_own_writes(), !self.allows_changes());
        let compare = |outside: Vec<i64>| match before.get(&key) {
            Some(before) if repeats => (*before == outside).then_some(None),
            _ => Some(Some(outside)),
        };
        if self.has_registers() {
            return match own.get(&key) {
                Some(own) if own == read => Some(None),
                Some(_) if sees_own => None,
                _ => compare(read.to_vec()),
            };
        }
        if BTreeSet::from_iter(read).len() < read.len() {
            return None;
        }
        let own = own.get(&key).cloned().unwrap_or_default();
        if sees_own && !read.ends_with(&own) {
            return None;
        }
        compare(self.without_own(read, &own))
    }

    /// Returns the last writer, in commit order, of version `read` of `key`: `Some(None)` for the empty initial
    /// version, and `None` if there is no writer.
    fn wrote_last(&self, order: &[usize], reader: usize, key: usize, read: &[i64]) -> Option<Option<usize>> {
        let Some(&last) = read.last() else {
            return Some(None);
        };
        let mut held: Vec<i64> = Vec::new();
        for &txn in order {
            let mut is_writer = false;
            for step in &self.txns[txn].steps {
                match *step {
                    Step::Write(other, value) if other == key => {
                        held = vec![value];
                        is_writer = true;
                    }
                    Step::Append(other, value) if other == key => {
                        held.push(value);
                        is_writer = true;
                    }
                    _ => {}
                }
            }
            if is_writer && held.last() == Some(&last) {
                return (held == read && txn != reader).then_some(Some(txn));
            }
        }
        None
    }
}

fn permutations(items: &[usize]) -> impl Iterator<Item = Vec<usize>> {
    let mut all = vec![Vec::new()];
    for &item in items {
        all = all
            .into_iter()
            .flat_map(|order| {
                (0..=order.len()).map(move |place| {
                    let mut longer = order.clone();
                    longer.insert(place, item);
                    longer
                })
            })
            .collect();
    }
    all.into_iter()
}

/// Compares the checker with brute force at every level, counting the histories that satisfy each.
fn compare(seeds: std::ops::Range<u64>) {
    for are_lists in [true, false] {
        let mut held = [0u64; Level::ALL.len()];
        let mut unknown = 0;
        for seed in seeds.clone() {
            let txns = draw(seed, are_lists);
            let history = history(&txns, are_lists);
            for (place, level) in Level::ALL.iter().copied().enumerate() {
                let report = check_isolation(&history, &[], level, 1_000_000, 1 << 30, None).expect("transactions");
                let brute = Brute { txns: &txns, level }.holds();
                held[place] += u64::from(brute);
                let verdict = match &report.verdict {
                    IsolationVerdict::Consistent => true,
                    IsolationVerdict::Inconsistent(anomalies) => {
                        assert!(!anomalies.is_empty() && anomalies.iter().all(|one| !one.sentence.is_empty()));
                        false
                    }
                    IsolationVerdict::Unknown(_) => {
                        unknown += 1;
                        continue;
                    }
                };
                assert_eq!(
                    verdict, brute,
                    "{level}, seed {seed}, lists {are_lists}: {txns:#?}\n{:?}",
                    report.verdict
                );
            }
        }
        let named: Vec<(&str, u64)> = Level::ALL.iter().map(|level| level.name()).zip(held).collect();
        println!(
            "lists {are_lists}: of {} held {named:?}, unknown {unknown}",
            seeds.end - seeds.start
        );
        // Every level accepts some histories and rejects others, and weaker levels accept more.
        assert!(held.iter().all(|&count| count > 0 && count < seeds.end - seeds.start));
        assert_eq!(unknown, 0);
        let count = |name: &str| named.iter().find(|(other, _)| *other == name).expect("a level").1;
        for (weaker, stronger) in [
            ("read-uncommitted", "read-committed"),
            ("read-committed", "monotonic-read-committed"),
            ("read-committed", "read-atomic"),
            ("monotonic-read-committed", "strong-session-read-atomic"),
            ("read-atomic", "strong-session-read-atomic"),
            ("snapshot-isolation", "repeatable-read"),
            ("serializable", "strict-serializable"),
        ] {
            assert!(count(weaker) > count(stronger), "{weaker} and {stronger}");
        }
    }
}

/// Returns the names and descriptions of the anomalies in consecutive transactions, given as `(client, steps, answer)`.
fn anomalies(level: Level, txns: &[(u32, &str, &str)]) -> Vec<(&'static str, String)> {
    let line = |(place, (client, steps, answer)): (usize, &(u32, &str, &str))| {
        let (call, end) = (2 * place, 2 * place + 1);
        format!(
            r#"{{"client":{client},"op":"txn","key":null,"value":{steps},"output":{answer},"call":{call},"return":{end}}}"#
        )
    };
    let lines: Vec<String> = txns.iter().enumerate().map(line).collect();
    let history = History::read(lines.join("\n").as_bytes()).expect("the lines are sound");
    match check(&history, &[], level, 1_000)
        .expect("they are transactions")
        .verdict
    {
        IsolationVerdict::Inconsistent(anomalies) => {
            anomalies.into_iter().map(|one| (one.name, one.sentence)).collect()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_read_is_fractured_only_where_another_part_was_seen() {
    let own = [(1, r#"[["w","a",7]]"#, "[]"), (1, r#"[["r","a"]]"#, "[null]")];
    assert_eq!(anomalies(Level::Causal, &own)[0].0, "causal");
    let part = [
        (1, r#"[["w","a",7],["w","b",7]]"#, "[]"),
        (2, r#"[["r","a"],["r","b"]]"#, "[7,null]"),
    ];
    assert_eq!(anomalies(Level::Causal, &part)[0].0, "fractured-read");
    assert_eq!(anomalies(Level::ReadAtomic, &part)[0].0, "fractured-read");
}

#[test]
fn what_is_wrong_with_a_list_is_told_once_and_as_it_is() {
    let told = |appended: &str, read: &str| {
        let found = anomalies(Level::Serializable, &[(1, appended, "[]"), (2, r#"[["r","l"]]"#, read)]);
        assert_eq!(found.len(), 1, "{found:?}");
        found.into_iter().next().expect("it is one")
    };
    assert_eq!(told(r#"[["append","l",7]]"#, "[[7,7]]").0, "duplicate-elements");
    let both = r#"[["append","l",7],["append","l",8]]"#;
    let (name, sentence) = told(both, "[[7]]");
    assert_eq!(name, "G1b");
    assert!(
        sentence.contains("up to 7, to which") && !sentence.contains("overwrote"),
        "{sentence}"
    );
    let (name, sentence) = told(both, "[[8]]");
    assert_eq!(name, "missing-element");
    assert!(sentence.contains("without 7"), "{sentence}");
    assert_eq!(
        anomalies(
            Level::Serializable,
            &[(1, both, "[]"), (2, r#"[["r","l"]]"#, "[[8,7]]")]
        )[0]
        .0,
        "incompatible-order"
    );
}

#[test]
fn a_level_is_known_by_its_name_and_by_those_of_elle() {
    for &level in Level::ALL {
        assert_eq!(level.to_string().parse(), Ok(level));
    }
    assert_eq!(":PL-2.99".parse(), Ok(Level::RepeatableRead));
    assert_eq!("strong-serializable".parse(), Ok(Level::StrictSerializable));
    assert!("PL-2+".parse::<Level>().is_err());
}

#[test]
fn every_level_says_what_every_order_says() {
    compare(0..400);
}

/// Run by `make fuzz-checker`.
#[test]
#[ignore = "it takes long: `make fuzz-checker`"]
fn every_level_says_what_every_order_says_of_a_hundred_thousand_histories() {
    // Work in batches so that an interrupted run reports its progress. Half the histories use lists, and half
    // registers.
    for part in 0..50 {
        let first = (1 << 32) + part * 1_000;
        compare(first..first + 1_000);
        println!("{} histories so far", (part + 1) * 2_000);
    }
}
