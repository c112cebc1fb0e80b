//! Polls the effects after the last request, and says which observation of each is final.
//!
//! The clock of `within` starts when no fault can delay an effect any longer. An effect is watched for all of that time
//! even if nothing is missing, since a message that is delivered again makes a duplicate as late as it would have made
//! the effect itself.

use super::{Effect, SharedLedger, identifier};
use crate::workload::effect::measure_watch;
use crate::workload::{Workload, list_items, to_operation, to_reply};
use checker::internal::effects::{Anomaly, Outcome};
use checker::internal::sort;
use serde_json::{Value, json};
use simulator::trace::format_value;
use simulator::{Duration, Time};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::Aftermath;
use std::collections::{BTreeMap, BTreeSet};

/// The client looks at the clock this often, so that the run sees it make progress.
const TICK: Duration = Duration::from_millis(500);
/// The pause after the first observation. Each may start a process, so the next pause is [`GROWTH`] times as long.
const PAUSE_FIRST: Duration = Duration::from_millis(1_000);
const GROWTH: u64 = 4;
/// The pause after an observation without a result.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(2_000);
/// How long an observer may fail after its final observation was due.
const PATIENCE: Duration = Duration::from_millis(20_000);

#[derive(Clone, Debug)]
pub(super) struct Watch {
    effects: &'static [Effect],
    ledger: SharedLedger,
    clients: u16,
    /// How long TCP may hold a message back after the faults, because it has backed off during them.
    retransmission: Duration,
    /// A run that goes on after one finding can show another, which matters if the first may be known.
    ends_at_excess: bool,
    pub aftermath: Aftermath,
    /// Whether a process has yet to come back from a restart.
    pub is_restarting: bool,
    now: Time,
    /// The effects that have yet to settle, with the one that was last observed first. `None` before the clock starts.
    polls: Option<Vec<Poll>>,
    /// The effects that have had a final observation.
    settled: Vec<Poll>,
    /// The identifiers of unknown outcome that an effect has shown to have succeeded.
    proven: BTreeSet<String>,
}

#[derive(Clone, Debug)]
struct Poll {
    effect: &'static Effect,
    due: Time,
    pause: Duration,
    /// From when an observation that lacks nothing is final.
    deadline: Time,
    /// From when any observation is.
    last_deadline: Time,
}

impl Watch {
    pub(super) fn new(workload: &Workload, clients: u16) -> Self {
        Self {
            effects: workload.settings.effects,
            ledger: workload.ledger.clone(),
            clients,
            retransmission: workload.retransmission,
            ends_at_excess: !workload.has_known_failures,
            aftermath: Aftermath::default(),
            is_restarting: false,
            now: Time::ZERO,
            polls: None,
            settled: Vec::new(),
            proven: BTreeSet::new(),
        }
    }

    pub(super) fn measure(&self) -> Duration {
        measure_watch(self.effects)
    }

    /// Returns when to observe, or to ask again.
    pub(super) fn find_due(&mut self, now: Time) -> Time {
        self.now = now;
        if self.polls.is_none() && !self.is_restarting && self.ledger.lock().finished == self.clients {
            self.polls = Some(self.effects.iter().map(|effect| self.start(effect)).collect());
        }
        let Some(polls) = &mut self.polls else {
            return now + TICK;
        };
        // A slow observer of another effect may have kept this one from its turn, so that is no reason to give up.
        polls.retain(|poll| poll.due <= poll.last_deadline + PATIENCE);
        sort::by_any_key(polls, |poll| poll.due);
        polls.first().map_or(now, |poll| poll.due.min(now + TICK))
    }

    fn start(&self, effect: &'static Effect) -> Poll {
        let Aftermath {
            faults_end,
            calm_from,
            has_faults,
        } = self.aftermath;
        let start = self.now.max(calm_from);
        // That TCP has backed off is not known, so only a run that would fail otherwise waits for it.
        let delivered = if has_faults {
            faults_end + self.retransmission
        } else {
            start
        };
        Poll {
            effect,
            due: start,
            pause: PAUSE_FIRST,
            deadline: start + effect.within,
            last_deadline: start.max(delivered) + effect.within,
        }
    }

    /// Returns the observation that is due. It counts as failed until its reply says otherwise.
    pub(super) fn draw(&mut self) -> Option<Operation> {
        let poll = self.polls.as_mut()?.first_mut()?;
        poll.due = self.now + PAUSE_AFTER_ERROR;
        Some(to_operation(&json!({ "type": "observe", "effect": poll.effect.name })))
    }

    /// Returns the most milliseconds that are left, which is never 0 before the end.
    pub(super) fn count_left(&self) -> usize {
        let Some(polls) = &self.polls else {
            return usize::MAX / 4;
        };
        let end = polls.iter().map(|poll| poll.last_deadline + PATIENCE).max();
        end.map_or(0, |end| 1 + (end.0.saturating_sub(self.now.0) / 1_000_000) as usize)
    }

    /// Returns the reply to record: the identifiers in `value`, and in `final` whether nothing more may be waited for.
    pub(super) fn read_reply(&mut self, response: &Value) -> Result<Reply, String> {
        let Some(polls) = self.polls.as_mut().filter(|polls| !polls.is_empty()) else {
            return Ok(Reply::Unknown);
        };
        let poll = &mut polls[0];
        if response["type"] == "error" {
            let text = response["text"].as_str();
            let error = text.map_or_else(|| format!("error {}", response["code"]), str::to_owned);
            self.ledger.lock().errors.insert(&poll.effect.name, error);
            return Ok(Reply::Unknown);
        }
        let seen = read_identifiers(response)?;
        let proven_before = self.proven.len();
        if poll.effect.rule.proves_success() {
            self.proven.extend(list_unknown(&seen, &self.ledger));
        }
        let anomalies = list_anomalies(poll.effect, &seen, &self.proven, &self.ledger);
        // `now` is when the observation began. What it lacks may have happened while it was on its way.
        let deadline = if anomalies.contains(&Anomaly::Missing) {
            poll.last_deadline
        } else {
            poll.deadline
        };
        let is_final = self.now >= deadline;
        poll.due = deadline.min(self.now + poll.pause);
        poll.pause = Duration(poll.pause.0.saturating_mul(GROWTH)).min(poll.effect.within.max(PAUSE_FIRST));
        if self.ends_at_excess && anomalies.iter().any(|anomaly| *anomaly != Anomaly::Missing) {
            polls.clear();
        } else {
            let settled = is_final.then(|| polls.remove(0));
            if self.proven.len() > proven_before {
                // More is now asked of the effects that have settled, and they may have happened since.
                polls.extend(self.settled.drain(..).map(|poll| Poll {
                    due: self.now,
                    last_deadline: poll.last_deadline.max(self.now),
                    ..poll
                }));
            }
            self.settled.extend(settled);
        }
        Ok(to_reply(json!({ "value": seen, "final": is_final })))
    }
}

/// Returns those of the identifiers whose requests have an unknown outcome.
fn list_unknown(seen: &[&str], ledger: &SharedLedger) -> Vec<String> {
    let requests = &ledger.lock().requests;
    let asked = seen.iter().filter_map(|id| requests.get_key_value(*id));
    let unknown = asked.filter(|(_, attempts)| attempts.outcome() == Outcome::Unknown);
    unknown.map(|(id, _)| id.clone()).collect()
}

fn list_anomalies(effect: &Effect, seen: &[&str], proven: &BTreeSet<String>, ledger: &SharedLedger) -> Vec<Anomaly> {
    let requests = &ledger.lock().requests;
    let mut counts: BTreeMap<&str, u32> = requests.keys().map(|id| (id.as_str(), 0)).collect();
    for id in seen {
        *counts.entry(id).or_default() += 1;
    }
    let anomalies = counts.into_iter().filter_map(|(id, times)| {
        let outcome = requests.get(id).map(|attempts| attempts.outcome());
        let outcome = outcome.map(|outcome| effect.rule.infer(outcome, proven.contains(id)));
        effect.rule.judge(outcome, times)
    });
    anomalies.collect()
}

/// Returns the identifier in each text of a reply, such as `order:ID`. A text without one stands for itself.
fn read_identifiers(response: &Value) -> Result<Vec<&str>, String> {
    // Go writes an empty list as `null`. A reply without the field is a mistake, and must not read as a loss.
    let list = response.get("value").filter(|list| list.is_array() || list.is_null());
    let texts = list.and_then(|list| list_items(list).iter().map(Value::as_str).collect::<Option<Vec<_>>>());
    let Some(texts) = texts.filter(|_| response["type"] == "observe_ok") else {
        let response = format_value(response, 200);
        return Err(format!(
            "must be an `error`, or an `observe_ok` with a list of texts in `value`, but is {response}"
        ));
    };
    let mut seen = Vec::new();
    for text in texts {
        let mut found = identifier::find_all(text);
        seen.push(found.next().unwrap_or(text));
        // They may be several effects, or several columns of one.
        if found.next().is_some() {
            let text = format_value(&text.into(), 200);
            return Err(format!(
                "has several identifiers in {text}. Give one text or line, with one identifier, for each time that \
                 the effect has happened"
            ));
        }
    }
    Ok(seen)
}
