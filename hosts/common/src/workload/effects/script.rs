//! One client's requests. It keeps to an identifier while the outcome is unknown, with growing pauses.
//!
//! After the faults, it gets a new identifier confirmed, which shows that the service has recovered. It then returns to
//! those that are still unknown. When all clients are done, the first of them [watches](super::watch) the effects.

use super::SharedLedger;
use super::identifier::{self, Phase};
use super::watch::Watch;
use crate::workload::protocol::is_definite;
use crate::workload::{Workload, list_items, to_body, to_operation, to_response};
use checker::internal::effects::{Attempts, Outcome};
use serde_json::{Value, json};
use simulator::trace::format_value;
use simulator::{ClientId, Duration, NodeId, Stream, Time};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::{Aftermath, OwnScript};

/// The pause after a request without a result. It doubles with each further one.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(1_000);
/// A refusal leaves an earlier attempt unknown, and may only mean that the server is down. But it may also be the
/// answer to every repeat, so the client puts an identifier off after this many.
const REFUSALS_MAX: u32 = 6;
/// How often an identifier is sent in a row after the faults. One that is never answered must not hold up the run.
const LATE_ATTEMPTS_MAX: u32 = 4;

#[derive(Clone, Debug)]
pub(in crate::workload) struct Script {
    client: u16,
    ledger: SharedLedger,
    stage: Stage,
    /// The identifiers that it has sent, with the latest at the end.
    sent: Vec<String>,
    /// How many requests in a row have had no result.
    failures: u32,
    /// How often the latest identifier was sent after the faults.
    late_attempts: u32,
    /// The first identifier of `sent` that was made after the faults.
    first_late: Option<usize>,
    /// When the next of the last requests is due. `None` from a request's start until its end is known.
    due: Option<Time>,
    /// Only the first client has one.
    watch: Option<Watch>,
}

#[derive(Clone, Debug)]
enum Stage {
    /// No identifier that was made after the faults has been confirmed yet.
    Asking,
    /// The attempts that are left for the unknown identifiers, with the next at the end.
    Resolving(Vec<String>),
    Finished,
}

impl Script {
    pub(in crate::workload) fn new(workload: &Workload, client: ClientId, clients: u16) -> Self {
        Self {
            client: client.0,
            ledger: workload.ledger.clone(),
            stage: Stage::Asking,
            sent: Vec::new(),
            failures: 0,
            late_attempts: 0,
            first_late: None,
            due: None,
            watch: (client.0 == 0).then(|| Watch::new(workload, clients)),
        }
    }

    fn count_attempts(&self, id: &str) -> Attempts {
        self.ledger.lock().requests.get(id).copied().unwrap_or_default()
    }

    fn is_unknown(&self, id: &str) -> bool {
        self.count_attempts(id).outcome() == Outcome::Unknown
    }

    fn find_pause(&self) -> Duration {
        match self.failures {
            0 => Duration::ZERO,
            failures => Duration(PAUSE_MIN.0 << (failures - 1).min(16)).min(PAUSE_MAX),
        }
    }

    /// Returns the identifier to send next, until one that was made after the faults is confirmed.
    fn choose_late_identifier(&mut self) -> String {
        self.late_attempts += 1;
        let open = self.sent.last().filter(|id| self.is_unknown(id));
        if let Some(open) = open.filter(|_| self.late_attempts <= LATE_ATTEMPTS_MAX) {
            return open.clone();
        }
        self.late_attempts = 1;
        let made = self.sent.len() - *self.first_late.get_or_insert(self.sent.len());
        identifier::make(self.client, Phase::Recovery, made as u32 + 1)
    }

    /// Moves on after a definite answer to `id`.
    fn advance(&mut self, id: &str, is_confirmed: bool) {
        if let Stage::Resolving(left) = &mut self.stage {
            // The service has recovered, so a refusal is its last word too.
            left.retain(|other| other != id);
        } else if is_confirmed && self.first_late.is_some() {
            let unknown = self.sent.iter().rev().filter(|id| self.is_unknown(id));
            let attempts = unknown.flat_map(|id| std::iter::repeat_n(id.clone(), LATE_ATTEMPTS_MAX as usize));
            self.stage = Stage::Resolving(attempts.collect());
        }
    }

    fn read_outcome(&mut self, id: &str, response: &Value) -> Result<Reply, String> {
        let is_confirmed = response["type"] == "do_ok";
        if !is_confirmed && response["type"] != "error" {
            let response = format_value(response, 200);
            return Err(format!("must have the type `do_ok` or `error`, but is {response}"));
        }
        if !is_confirmed && !response["code"].as_u64().is_some_and(is_definite) {
            return Ok(Reply::Unknown);
        }
        if let Some(attempts) = self.ledger.lock().requests.get_mut(id) {
            attempts.is_confirmed |= is_confirmed;
            attempts.refused += u32::from(!is_confirmed);
        }
        self.advance(id, is_confirmed);
        if !is_confirmed {
            return Ok(Reply::Refused);
        }
        self.failures = 0;
        Ok(Reply::Done)
    }
}

fn ask(id: &str) -> Operation {
    to_operation(&json!({ "type": "do", "id": id }))
}

/// Returns the identifier of a `do`.
fn find_identifier(operation: &Operation) -> Option<String> {
    Some(to_body(operation)?["id"].as_str()?.to_owned())
}

impl OwnScript for Script {
    fn draw(&mut self, _: &mut Stream) -> Operation {
        ask(&identifier::make(
            self.client,
            Phase::Faults,
            self.sent.len() as u32 + 1,
        ))
    }

    /// A timeout is never reported to a script, so each request counts as failed until its reply says otherwise.
    fn note_invoked(&mut self, operation: &Operation) {
        let Some(id) = find_identifier(operation) else { return };
        self.ledger.lock().requests.entry(id.clone()).or_default().begun += 1;
        self.failures += 1;
        self.due = None;
        if self.sent.last() != Some(&id) {
            self.sent.push(id);
        }
    }

    fn find_repeat(&self) -> Option<(Operation, Duration)> {
        let id = self.sent.last()?;
        let is_open = self.is_unknown(id) && self.count_attempts(id).refused < REFUSALS_MAX;
        is_open.then(|| (ask(id), self.find_pause()))
    }

    fn note_aftermath(&mut self, aftermath: Aftermath) {
        if let Some(watch) = &mut self.watch {
            watch.aftermath = aftermath;
        }
    }

    fn note_restarting(&mut self, is_restarting: bool) {
        if let Some(watch) = &mut self.watch {
            watch.is_restarting = is_restarting;
        }
    }

    /// The last requests begin at once. It is the observations that wait.
    fn wait(&self) -> Duration {
        self.watch.as_ref().map_or(Duration::ZERO, Watch::measure)
    }

    fn find_due(&mut self, faults_end: Time, now: Time) -> Time {
        if matches!(&self.stage, Stage::Resolving(left) if left.is_empty()) {
            self.stage = Stage::Finished;
            self.ledger.lock().finished += 1;
        }
        match (&self.stage, &mut self.watch) {
            (Stage::Finished, Some(watch)) => watch.find_due(now),
            (Stage::Finished, None) => faults_end,
            _ => {
                let pause = self.find_pause();
                *self.due.get_or_insert(now + pause)
            }
        }
    }

    fn draw_last(&mut self) -> Option<(Operation, Option<NodeId>)> {
        let operation = match &mut self.stage {
            Stage::Asking => ask(&self.choose_late_identifier()),
            Stage::Resolving(left) => ask(&left.pop()?),
            Stage::Finished => self.watch.as_mut()?.draw()?,
        };
        Some((operation, None))
    }

    /// Each stage counts as more than any that follows it.
    fn count_left(&self) -> usize {
        match &self.stage {
            Stage::Asking => usize::MAX - 1,
            Stage::Resolving(left) => usize::MAX / 2 + left.len(),
            Stage::Finished => self.watch.as_ref().map_or(0, Watch::count_left),
        }
    }

    fn read_reply(&mut self, operation: &Operation, reply: Reply) -> Result<Reply, String> {
        let response = to_response(&reply);
        match (find_identifier(operation), &mut self.watch) {
            (Some(id), _) => self.read_outcome(&id, &response),
            (None, Some(watch)) => watch.read_reply(&response),
            // Only an edited capsule has such an operation.
            (None, None) => Ok(Reply::Unknown),
        }
    }

    fn is_write(&self, operation: &Operation) -> bool {
        find_identifier(operation).is_some()
    }

    fn show_operation(&self, operation: &Operation) -> Value {
        let request = to_body(operation).unwrap_or_default();
        match find_identifier(operation) {
            Some(id) => json!({ "op": "do", "id": id }),
            None => json!({ "op": "observe", "effect": request["effect"] }),
        }
    }

    fn show_reply(&self, reply: &Reply) -> Value {
        match reply {
            Reply::Value { .. } => list_items(&to_response(reply)["value"]).into(),
            _ => json!(reply),
        }
    }

    fn copy(&self) -> Box<dyn OwnScript> {
        Box::new(self.clone())
    }
}
