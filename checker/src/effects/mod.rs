//! "Exactly once, eventually": what must follow from requests that carry unique identifiers.
//!
//! A request is an `add` of its identifier, and a refused one has the answer `false`. An observation is a `read` whose
//! [`Key`] names an effect and its [`Rule`], and whose result has each identifier as often as the effect has happened.
//!
//! Too many is wrong in any observation. Too few is wrong only in one that is marked as final, and without that the
//! verdict is unknown. When an observation may be final is for the recorder to say.
//!
//! A request of unknown outcome has succeeded once an effect shows it that
//! [follows only a success](Rule::proves_success).

mod rule;

pub use rule::{Anomaly, Attempts, Count, CountError, Key, Outcome, Rule};

use crate::findings::{Kind, Report, Tally};
use crate::history::{Atom, History, Op, OperationId, Output, Value};
use crate::models::ModelMismatch;
use rule::describe_times;
use std::collections::BTreeMap;

/// The name of the model.
pub const MODEL: &str = "effects";
/// The name of the finding for [`Anomaly::Missing`].
pub const MISSING: &str = "missing";

const DUPLICATED: Kind = Kind::forbidden("duplicated", "identifiers whose effect has happened too often");
const UNEXPECTED: Kind = Kind::forbidden("unexpected", "identifiers that have an effect, and must have none");
const LACKING: Kind = Kind::forbidden(MISSING, "identifiers whose effect has happened too seldom");
const TOTALS: &[&str] = &["effects", "identifiers", "confirmed", "observations"];

/// The requests under one identifier.
#[derive(Default)]
struct Requests {
    attempts: Attempts,
    ids: Vec<OperationId>,
}

/// The observations of one effect that have a result, in the order of their calls.
struct Observed<'h> {
    key: Key<'h>,
    reads: Vec<OperationId>,
}

/// The first observation which shows that the request of an identifier has succeeded.
#[derive(Clone, Copy)]
struct Proof<'h> {
    effect: &'h str,
    read: OperationId,
}

/// Returns whether a history has an observation of an effect.
pub fn is_of_effects(history: &History) -> bool {
    history.keys().iter().any(|key| read_key(history, *key).is_some())
}

/// Checks each effect against the rule in its key, or `only` the one of that name.
///
/// # Errors
/// If an operation is neither a request nor an observation.
pub fn check(history: &History, only: Option<&str>) -> Result<Report, ModelMismatch> {
    let (requests, mut effects) = sort_operations(history)?;
    let proofs = find_proofs(history, &effects);
    effects.retain(|effect| only.is_none_or(|name| name == effect.key.name));
    let mut tally = Tally::new(MODEL, &[DUPLICATED, UNEXPECTED, LACKING], TOTALS);
    tally.add("effects", effects.len());
    tally.add("identifiers", requests.len());
    tally.add(
        "confirmed",
        requests.values().filter(|it| it.attempts.is_confirmed).count(),
    );
    if tally.total("confirmed") == 0 {
        tally.doubt("record a test in which requests succeed", || {
            "no request was confirmed".to_owned()
        });
    }
    if effects.is_empty() {
        tally.doubt("record a read of each effect", || "no effect was observed".to_owned());
    }
    for effect in &effects {
        tally.add("observations", effect.reads.len());
        let judge = Judge {
            history,
            effect,
            requests: &requests,
            proofs: &proofs,
        };
        let peaks = judge.find_peaks();
        judge.find_excess(&peaks, &mut tally);
        let finals = &history.import().final_reads;
        match effect.reads.iter().rfind(|read| finals.contains(read)) {
            Some(last) => judge.find_missing(*last, &peaks, &mut tally),
            None => tally.doubt("observe it when its time is up, and mark that read as final", || {
                format!("no final observation of `{}` has a result", effect.key.name)
            }),
        }
    }
    Ok(tally.finish())
}

fn find_proofs<'h>(history: &History, effects: &[Observed<'h>]) -> BTreeMap<Atom, Proof<'h>> {
    let mut proofs: BTreeMap<Atom, Proof<'h>> = BTreeMap::new();
    for Observed { key, reads } in effects.iter().filter(|effect| effect.key.rule.proves_success()) {
        for &read in reads {
            let proof = Proof { effect: key.name, read };
            for identifier in count_identifiers(history, read).into_keys() {
                let first = proofs.entry(identifier).or_insert(proof);
                if history.call(read) < history.call(first.read) {
                    *first = proof;
                }
            }
        }
    }
    proofs
}

fn count_identifiers(history: &History, read: OperationId) -> BTreeMap<Atom, u32> {
    let mut counts = BTreeMap::new();
    if let Some(Output::Value(list)) = history.operation(read).output {
        for identifier in history.items(list) {
            *counts.entry(*identifier).or_default() += 1;
        }
    }
    counts
}

fn read_key(history: &History, key: Atom) -> Option<Key<'_>> {
    match history.value(key) {
        Value::Text(key) => Key::parse(key),
        _ => None,
    }
}

fn sort_operations(history: &History) -> Result<(BTreeMap<Atom, Requests>, Vec<Observed<'_>>), ModelMismatch> {
    const OPERATIONS: &str = "a request is an `add`, and an observation is a `read` of a list with a key such as \
                              \"shipped ok=1 refused=0\"";
    let mut requests: BTreeMap<Atom, Requests> = BTreeMap::new();
    let mut effects: Vec<Observed<'_>> = Vec::new();
    let mut ids: Vec<OperationId> = history.ids().collect();
    crate::sort::by_key(&mut ids, |id| history.call(*id));
    for id in ids {
        let operation = history.operation(id);
        let effect = read_key(history, operation.op.key());
        match (operation.op, effect, operation.output) {
            (Op::Add { value, .. }, _, output) => {
                let Requests { attempts, ids } = requests.entry(value).or_default();
                ids.push(id);
                attempts.begun += 1;
                match output {
                    Some(Output::Done(false)) => attempts.refused += 1,
                    Some(_) => attempts.is_confirmed = true,
                    None => {}
                }
            }
            (Op::Read { .. }, Some(key), output @ (None | Some(Output::Value(Atom::List(_))))) => {
                let known = effects.iter().position(|it| it.key == key);
                let place = known.unwrap_or(effects.len());
                if known.is_none() {
                    let reads = Vec::new();
                    effects.push(Observed { key, reads });
                }
                effects[place].reads.extend(output.map(|_| id));
            }
            _ => return Err(ModelMismatch::new(history, id, MODEL, OPERATIONS)),
        }
    }
    Ok((requests, effects))
}

/// The most times that any observation has an identifier, and the first observation that has it so often.
#[derive(Clone, Copy)]
struct Peak {
    times: u32,
    read: OperationId,
}

struct Judge<'a> {
    history: &'a History,
    effect: &'a Observed<'a>,
    requests: &'a BTreeMap<Atom, Requests>,
    proofs: &'a BTreeMap<Atom, Proof<'a>>,
}

impl Judge<'_> {
    fn infer_outcome(&self, identifier: Atom, requests: &Requests) -> Outcome {
        let is_proven = self.proofs.contains_key(&identifier);
        self.effect.key.rule.infer(requests.attempts.outcome(), is_proven)
    }

    /// Returns the proof of a success, if this effect would allow so many `times` without it.
    fn find_decisive_proof(&self, identifier: Atom, requests: &Requests, times: u32) -> Option<Proof<'_>> {
        let outcome = requests.attempts.outcome();
        let is_decisive = self.infer_outcome(identifier, requests) != outcome
            && self.effect.key.rule.judge(Some(outcome), times).is_none();
        self.proofs.get(&identifier).copied().filter(|_| is_decisive)
    }

    fn find_peaks(&self) -> BTreeMap<Atom, Peak> {
        let mut peaks: BTreeMap<Atom, Peak> = BTreeMap::new();
        for &read in &self.effect.reads {
            for (identifier, times) in count_identifiers(self.history, read) {
                if peaks.get(&identifier).is_none_or(|peak| times > peak.times) {
                    peaks.insert(identifier, Peak { times, read });
                }
            }
        }
        peaks
    }

    fn find_excess(&self, peaks: &BTreeMap<Atom, Peak>, tally: &mut Tally) {
        for (&identifier, &Peak { times, read }) in peaks {
            let requests = self.requests.get(&identifier);
            // A request that began after the observation explains nothing in it.
            let requests = requests.filter(|it| Some(self.history.call(it.ids[0])) <= self.history.returned(read));
            let outcome = requests.map(|it| self.infer_outcome(identifier, it));
            let kind = match self.effect.key.rule.judge(outcome, times) {
                Some(Anomaly::Duplicated) => DUPLICATED,
                Some(Anomaly::Unexpected) => UNEXPECTED,
                Some(Anomaly::Missing) | None => continue,
            };
            let proof = requests.and_then(|it| self.find_decisive_proof(identifier, it, times));
            let mut shown_by = [requests.map_or(&[][..], |it| &it.ids), &[read]].concat();
            shown_by.extend(proof.map(|it| it.read).filter(|it| *it != read));
            tally.record(kind, &shown_by, || {
                let demand = match requests {
                    Some(requests) => self.describe_demand(requests, proof),
                    None => "Nobody has asked for that.".to_owned(),
                };
                format!("{}. {demand}", self.describe_count(identifier, times, read))
            });
        }
    }

    fn find_missing(&self, last: OperationId, peaks: &BTreeMap<Atom, Peak>, tally: &mut Tally) {
        let Key { name, rule, lost_until } = self.effect.key;
        let counts = count_identifiers(self.history, last);
        for (&identifier, requests) in self.requests {
            let began = self.history.call(requests.ids[0]);
            if Some(began) <= lost_until || began > self.history.call(last) {
                continue;
            }
            let times = counts.get(&identifier).copied().unwrap_or(0);
            let earlier = peaks
                .get(&identifier)
                .filter(|peak| peak.times > times && self.history.returned(peak.read) <= Some(self.history.call(last)));
            let outcome = self.infer_outcome(identifier, requests);
            let is_short = rule.judge(Some(outcome), times) == Some(Anomaly::Missing);
            // A request whose effect was seen has succeeded, whether or not its client has heard so.
            let is_gone =
                outcome == Outcome::Unknown && earlier.is_some() && times < rule.count(Outcome::Confirmed).min();
            if !is_short && !is_gone {
                continue;
            }
            let proof = self.find_decisive_proof(identifier, requests, times);
            // The request may have succeeded only after this effect was last observed.
            if proof.is_some_and(|proof| self.history.call(proof.read) > self.history.call(last)) {
                tally.doubt("observe it again, and mark that read as final", || {
                    let identifier = self.history.value(identifier);
                    format!("no final observation of `{name}` has a result since {identifier} was seen to succeed")
                });
                continue;
            }
            let mut shown_by = [&requests.ids[..], &[last]].concat();
            let witness = earlier.map(|peak| peak.read).or(proof.map(|proof| proof.read));
            shown_by.extend(witness.filter(|read| *read != last));
            tally.record(LACKING, &shown_by, || match earlier {
                Some(peak) => format!(
                    "{}, but {} by {}. What `{name}` has shown must stay.",
                    self.describe_count(identifier, peak.times, peak.read),
                    describe_times(times),
                    self.describe_end(last)
                ),
                None => format!(
                    "{}. {}",
                    self.describe_count(identifier, times, last),
                    self.describe_demand(requests, proof)
                ),
            });
        }
    }

    fn describe_end(&self, id: OperationId) -> String {
        self.history.clock().time(self.history.returned(id).unwrap_or(0))
    }

    fn describe_count(&self, identifier: Atom, times: u32, read: OperationId) -> String {
        format!(
            "`{}` has happened {} for {} by {}",
            self.effect.key.name,
            describe_times(times),
            self.history.value(identifier),
            self.describe_end(read)
        )
    }

    fn describe_demand(&self, requests: &Requests, proof: Option<Proof<'_>>) -> String {
        let outcome = requests.attempts.outcome();
        let ending = match outcome {
            Outcome::Confirmed => "was confirmed",
            Outcome::Refused => "was refused",
            Outcome::Unknown => "has an unknown outcome",
        };
        let repeats = match requests.attempts.begun {
            1 => String::new(),
            begun => format!(" after {begun} attempts"),
        };
        let rule = self.effect.key.rule;
        if let Some(Proof { effect, .. }) = proof {
            let count = rule.count(Outcome::Confirmed).describe();
            return format!(
                "Its request {ending}{repeats}, but `{effect}` shows that it has succeeded, so that must \
                 happen {count}."
            );
        }
        let count = rule.count(outcome).describe();
        format!("Its request {ending}{repeats}, so that must happen {count}.")
    }
}
