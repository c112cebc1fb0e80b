//! Maelstrom's workloads: `script` draws the requests and reads the replies, `history` and `judge` check what the
//! clients saw, and `figures` measures it. `paced` makes the clients behave like Maelstrom's. `settings` chooses one of
//! the workloads in `service`, `levels` maps the consistency models, and `protocol` has what clients and nodes share.
//! `durability` has what a system claims to keep over a restart, and `losses` what a restart then excuses. `current`
//! holds every read of a set or a counter to what was known before it. `effects` is the one workload that is not
//! Maelstrom's.
//!
//! The operations of `lin-kv` are the engine's own, and so is its check. The engine has no words for the others. Such a
//! request travels as an [`Operation::Append`] of its JSON text, and its reply as a [`Reply::Value`] of the same kind.

mod current;
mod durability;
mod effect;
pub mod effects;
pub mod figures;
mod history;
mod judge;
pub mod levels;
mod losses;
mod paced;
pub mod protocol;
mod refusals;
mod replies;
mod script;
mod service;
pub mod settings;

pub use durability::{DURABLE, Durability, keep_page_cache};
pub use paced::START_SPREAD;
pub use service::Service;
pub use settings::{Settings, SettingsError};

use checker::history::History;
use checker::transactions::Level;
use protocol::strip_numbers;
use serde_json::{Value, json};
use simulator::internal::supervisor::Restart;
use simulator::{ClientId, Duration, NodeId, Ratio, Time};
use squall_base::plain;
use squall_run::operation::{Operation, Reply};
use squall_run::system::Answer;
use squall_run::system::own_workload::{Figures, Loss, MeasuredRun, OperationRecord, OwnScript, OwnWorkload};
use squall_run::verdict::Failure;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Scenario, nearest};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// About how many requests a sweep of a test with a rate makes by default.
const SWEPT_REQUESTS: u64 = 10_000;

/// The workload of one run.
pub struct Workload {
    settings: Settings,
    /// Whether the nodes speak Maelstrom's protocol themselves. A real server has a client that translates.
    is_for_program: bool,
    durability: Durability,
    /// Whether a restart ends all of the system at once.
    is_one_process: bool,
    /// The nodes whose restarts excuse no loss.
    lossless_nodes: Vec<NodeId>,
    /// How often a request has a value that programs tend to mishandle: zero, empty or repeated.
    edge_values: Ratio,
    /// With `workload.chained`, the share of reads in `lin-kv`. All other requests are then compare-and-sets.
    chained_reads: Option<Ratio>,
    /// For `kafka`, the highest offset of each key that any client has had acknowledged.
    acknowledged: Arc<Mutex<BTreeMap<String, u64>>>,
    key_pool: Arc<Mutex<paced::KeyPool>>,
    /// When each client has got its last write through.
    last_writes: Arc<Mutex<Vec<Time>>>,
    /// For `effects`, how the requests of all clients have ended.
    ledger: effects::SharedLedger,
    /// How long TCP may take to deliver a message once the faults have ended.
    retransmission: Duration,
    has_known_failures: bool,
}

impl Workload {
    /// Returns the workload of a run of `scenario`.
    pub fn new(settings: Settings, scenario: &Scenario) -> Self {
        let edge_values_ppm = match scenario.workload.edge_values_ppm {
            // A scenario with a rate imitates Maelstrom, whose registers hold small numbers that repeat, 0 among them.
            0 if settings.rate.is_some() && settings.service == Service::LinKv => 200_000,
            ppm => ppm,
        };
        let mix = scenario.workload.mix;
        let total = u64::from(mix.read) + u64::from(mix.write) + u64::from(mix.cas) + u64::from(mix.append);
        let reads = Ratio::from_ppm((1_000_000 * u64::from(mix.read) / total.max(1)) as u32);
        let is_chained = scenario.workload.is_chained && settings.has_cas;
        Self {
            settings,
            is_for_program: false,
            durability: Durability::of(scenario),
            is_one_process: scenario.cluster.nodes.largest() == 1,
            lossless_nodes: Vec::new(),
            edge_values: Ratio::from_ppm(edge_values_ppm),
            chained_reads: is_chained.then_some(reads),
            acknowledged: Arc::default(),
            key_pool: Arc::default(),
            last_writes: Arc::default(),
            ledger: effects::SharedLedger::default(),
            retransmission: crate::network::catch_up(scenario),
            has_known_failures: !scenario.expect.known_failures.is_empty(),
        }
    }

    /// Returns the workload for nodes that speak Maelstrom's protocol. Only their runs report [`figures`].
    #[must_use]
    pub fn for_program(self) -> Self {
        Self {
            is_for_program: true,
            ..self
        }
    }

    /// Returns the workload for a system in which a restart of these nodes excuses no loss.
    #[must_use]
    pub fn with_lossless_nodes(self, lossless_nodes: Vec<NodeId>) -> Self {
        Self { lossless_nodes, ..self }
    }

    /// Returns the workload for a system with several processes, even if it has only one node.
    #[must_use]
    pub fn for_several_processes(self) -> Self {
        Self {
            is_one_process: false,
            ..self
        }
    }
}

impl OwnWorkload for Workload {
    fn script(&self, client: ClientId, draw: &Parameters) -> Box<dyn OwnScript> {
        match self.settings.service {
            Service::Effects => Box::new(effects::Script::new(self, client, draw.clients)),
            _ => Box::new(script::Script::new(self, client, draw)),
        }
    }

    fn follows_model(&self) -> bool {
        self.settings.service == Service::LinKv
    }

    fn has_keys(&self) -> bool {
        matches!(
            self.settings.service,
            Service::LinKv | Service::TxnRegister | Service::TxnList | Service::Kafka
        )
    }

    fn can_chain(&self) -> bool {
        self.settings.service == Service::LinKv && self.settings.has_cas
    }

    fn find_setting_without(&self, kind: &str) -> Option<&'static str> {
        match kind {
            "cas" => Some("system.cas=false"),
            "commit_offsets" | "list_committed_offsets" => Some("system.commits=false"),
            _ => None,
        }
    }

    fn graded_seeds(&self) -> Option<u64> {
        let requests = self.settings.rate? * self.settings.faults_end.0.div_ceil(1_000_000_000);
        Some((SWEPT_REQUESTS / requests.max(1)).clamp(2, 20))
    }

    fn find_isolation(&self) -> Option<&'static str> {
        self.settings.find_isolation()
    }

    /// Returns the options with which `squall check` judges a saved history as the run does. There are none for a
    /// workload whose rule only this crate has, or unless `system.isolation` is a single level that the checker knows.
    fn check_options(&self) -> Option<String> {
        let duplicates = if self.settings.forbids_duplicates {
            " --no-duplicates"
        } else {
            ""
        };
        let level = match self.settings.service {
            Service::Effects => return Some("--model effects".to_owned()),
            Service::Echo | Service::UniqueIds => return None,
            Service::Kafka => return Some("--model kafka".to_owned()),
            Service::LinKv => return Some("--model kv".to_owned()),
            // The checker has no level for current reads. This is the nearest, and fails whenever the run does.
            service if self.settings.has_current_reads => {
                let model = if service.is_set() { "set" } else { "counter" };
                return Some(format!("--model {model}{duplicates}"));
            }
            Service::Broadcast | Service::GSet | Service::GCounter | Service::PnCounter => "eventual",
            Service::TxnRegister | Service::TxnList => self.settings.isolation.parse::<Level>().ok()?.name(),
        };
        let initial = if self.settings.service == Service::TxnRegister {
            " --initial null"
        } else {
            ""
        };
        Some(format!("--consistency {level}{initial}{duplicates}"))
    }

    /// The checks of transactions and logs tell a read of an aborted write from one of a value that nobody wrote. An
    /// effect has a rule for refusals.
    fn records_refusal(&self, operation: &Operation) -> bool {
        to_body(operation).is_some_and(|body| matches!(body["type"].as_str(), Some("txn" | "send" | "do")))
    }

    fn record(&self, records: &[&OperationRecord]) -> History {
        match self.settings.service {
            Service::Effects => effects::judge::record(&self.settings, records, None),
            _ => history::record(&self.settings, records),
        }
    }

    fn judge(&self, records: &[&OperationRecord], history: &History) -> Option<Failure> {
        match self.settings.service {
            Service::Effects => effects::judge::judge(self, records, history),
            _ => judge::judge(self, records, history),
        }
    }

    fn excuse(
        &self,
        failure: &Failure,
        records: &[OperationRecord],
        restarts: &[Restart],
        judge: &dyn Fn(&[OperationRecord]) -> Option<Failure>,
    ) -> Option<Loss> {
        losses::excuse(self, failure, records, restarts, judge)
    }

    fn record_excused(&self, records: &[OperationRecord], restarts: &[Restart]) -> Option<History> {
        let unclaimed = losses::list_unclaimed(self, records, restarts);
        (self.settings.service == Service::Effects).then(|| losses::record_effects(self, records, &unclaimed))
    }

    fn explain_refusals(
        &self,
        records: &[OperationRecord],
        find_code: &dyn Fn(&OperationRecord) -> Option<u64>,
        failure: &mut Failure,
    ) {
        refusals::explain(self, records, find_code, failure);
    }

    /// Sets, counters and logs are judged by what their last reads return, unless every read counts.
    fn needs_whole_run(&self) -> bool {
        self.settings.service.is_eventual() && !self.settings.has_current_reads
    }

    fn measure(&self, run: &MeasuredRun<'_>) -> Option<Figures> {
        // The figures count messages, which the byte streams of a real server do not have.
        if !self.is_for_program {
            return None;
        }
        figures::describe(&self.settings, run)
    }
}

fn to_operation(body: &Value) -> Operation {
    let value = body.to_string().into();
    Operation::Append { key: 0, value }
}

/// Returns the body of the request for an operation, or `None` for an operator's command.
pub fn to_body(operation: &Operation) -> Option<Value> {
    let parse = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
    Some(match operation {
        Operation::Read { key } => json!({ "type": "read", "key": key }),
        Operation::Write { key, value } => json!({ "type": "write", "key": key, "value": parse(value) }),
        Operation::Cas { key, from, to } => json!({ "type": "cas", "key": key, "from": parse(from), "to": parse(to) }),
        // A stored run can be edited, so this text need not be a JSON object.
        Operation::Append { value, .. } => Some(parse(value)).filter(Value::is_object).unwrap_or_else(|| json!({})),
        _ => return None,
    })
}

/// Wraps the body of a response. One that answers nothing gets the number 0, which no request has.
pub fn to_answer(body: Value) -> Answer {
    let sequence = body["in_reply_to"].as_u64().unwrap_or(0);
    Answer::new(sequence, to_reply(body))
}

fn to_reply(mut body: Value) -> Reply {
    strip_numbers(&mut body);
    let value = body.to_string().into();
    Reply::Value { value }
}

fn to_response(reply: &Reply) -> Value {
    match reply {
        Reply::Value { value } => serde_json::from_str(value).unwrap_or_default(),
        _ => Value::Null,
    }
}

/// Returns the items of a list. Go writes an empty one as `null`, or leaves it out.
fn list_items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Says that `name` is none of the `known` names of `what`.
pub fn describe_unknown(what: &str, name: &str, known: &[&'static str]) -> String {
    let meant = nearest(name, known).map_or_else(String::new, |near| format!(" (did you mean {near}?)"));
    let name = plain::shorten(name, 64);
    format!("there is no {what} \"{name}\"{meant}: choose from {}", known.join(", "))
}
