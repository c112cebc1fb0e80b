//! The capsule file format: strictly parsed JSON with a schema. Errors give the location and a remedy.
//!
//! A capsule stores one run so that it replays without a seed. It has a scenario with every choice fixed, and a run
//! plan (`course` in the file): the faults, the operations, and the small random decisions such as each latency. It
//! also records its `source`, the scenario that its seed was drawn from, which only a retry reads, and the
//! `real_files` that its run read. That of a system file also has the `real_view` of its programs.

use super::{Capsule, FAULTS_MAX, Origin, Recorded, RunPlan, system_text};
use crate::real_files::{RealFile, RealView};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use simulator::internal::decision::DECISIONS_MAX;
use simulator::{FaultError, Topic};
use squall_base::program;
use squall_run::operation::Operation;
use squall_run::operation::objects::Call;
use squall_run::run::registry;
use squall_run::setup::Parameters;
use squall_run::system::UnknownBug;
use squall_run::workloads::script::Script;
use squall_scenario::scenario::{Flip, Flips, Model, Scenario, ScenarioError, ScenarioSource, parse_of_capsule};
use std::sync::Arc;

/// The format that this version reads and writes.
pub const SCHEMA: &str = "squall-capsule/1";
/// The maximum file size, in bytes.
pub const BYTES_MAX: usize = 256 << 20;
/// The maximum number of operations across all clients.
const OPERATIONS_MAX: usize = 1_000_000;

/// An error in parsing or validating a capsule.
#[derive(Debug, thiserror::Error)]
pub enum CapsuleError {
    /// The file is too large.
    #[error("{bytes} bytes are too many: a capsule has at most {BYTES_MAX}; is this the right file?")]
    TooLong {
        /// The actual size, in bytes.
        bytes: usize,
    },
    /// The text is not JSON or does not match the schema.
    #[error("{0}; `{p} schema capsule` prints the format, and `{p} shrink` writes such files", p = program::name())]
    Json(#[from] serde_json::Error),
    /// The file has a different schema version.
    #[error("`schema` is `{found}`, but this version reads `{SCHEMA}`: recreate the capsule from its seed")]
    Version {
        /// The version named in the file.
        found: String,
    },
    /// The embedded scenario is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The embedded scenario still has random choices.
    #[error("`scenario`: {what} needs a seed, but a capsule has none: {remedy}")]
    Open {
        /// The part that would need a seed.
        what: &'static str,
        /// How to fix the file.
        remedy: &'static str,
    },
    /// The capsule's bug is not planted in this build.
    #[error("`bug`: {0}")]
    Bug(#[from] UnknownBug),
    /// A fault is invalid for this cluster.
    #[error("`course.{list}[{index}]`: {error}")]
    Fault {
        /// `faults` or `losses`.
        list: &'static str,
        /// The fault's zero-based index in the list.
        index: usize,
        /// The reason the fault is invalid.
        error: FaultError,
    },
    /// An operation or a list of operations is invalid.
    #[error("`course.{place}`: {what}")]
    RunPlan {
        /// The path of the invalid value under `course`.
        place: String,
        /// The problem and how to fix it.
        what: String,
    },
}

/// The top-level JSON object.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    schema: String,
    origin: Origin,
    bug: Option<String>,
    outcome: Recorded,
    scenario: String,
    #[serde(rename = "course")]
    run_plan: RunPlan,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    source: Option<ScenarioSource>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    real_files: Vec<RealFile>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    real_view: Option<RealView>,
}

#[derive(Deserialize)]
struct Head {
    schema: String,
}

impl Capsule {
    /// Parses a capsule. `source` names the input in error messages.
    ///
    /// # Errors
    /// Returns the first error found. No input causes a panic, and any capsule that parses can be run.
    pub fn parse(source: &str, text: &str) -> Result<Self, CapsuleError> {
        if text.len() > BYTES_MAX {
            return Err(CapsuleError::TooLong { bytes: text.len() });
        }
        // The version comes first: a file of another one would only give a confusing error about some field.
        let head: Head = serde_json::from_str(text)?;
        if head.schema != SCHEMA {
            let found = head.schema.chars().take(60).collect();
            return Err(CapsuleError::Version { found });
        }
        let file: File = serde_json::from_str(text)?;
        let name = format!("{source}, in the text of `scenario`");
        let mut scenario = parse_of_capsule(&name, &file.scenario, &registry::default().known)?;
        let mut source = file.source;
        if system_text::replace_by_hash(&mut scenario) {
            // The source has that text too. One that this build cannot read is of no use to a retry either.
            source = source.and_then(|mut source| {
                source.scenario = system_text::rewrite_stored(&source.scenario, &source.set, &scenario)?;
                Some(source)
            });
        }
        check_fixed(&scenario)?;
        check_run_plan(&file.run_plan, &scenario)?;
        Ok(Self {
            origin: file.origin,
            bug: file
                .bug
                .as_deref()
                .map(|bug| registry::of(&scenario).bug(bug))
                .transpose()?,
            scenario,
            run_plan: file.run_plan,
            outcome: file.outcome,
            source: source.map(Arc::new),
            real_files: file.real_files.into(),
            real_view: file.real_view.map(Arc::new),
        })
    }

    /// Checks that the capsule's file would parse: no random choices remain, and the run plan refers only to things
    /// that exist.
    ///
    /// # Errors
    /// Same as [`parse`](Self::parse).
    pub fn check(&self) -> Result<(), CapsuleError> {
        check_fixed(&self.scenario)?;
        check_run_plan(&self.run_plan, &self.scenario)
    }

    /// Serializes the capsule. [`parse`](Self::parse) reads the result back to an equal value.
    pub fn to_json(&self) -> String {
        let file = File {
            schema: SCHEMA.to_owned(),
            origin: self.origin.clone(),
            bug: self.bug.map(|bug| bug.id.to_owned()),
            outcome: self.outcome.clone(),
            scenario: self.scenario.to_toml(),
            run_plan: self.run_plan.clone(),
            source: self.source.as_deref().cloned(),
            real_files: self.real_files.to_vec(),
            real_view: self.real_view.as_deref().cloned(),
        };
        serde_json::to_string_pretty(&file).expect("a capsule is JSON: its keys are texts") + "\n"
    }
}

/// Checks that the scenario has no random choices left.
fn check_fixed(scenario: &Scenario) -> Result<(), CapsuleError> {
    let open = |what, remedy| Err(CapsuleError::Open { what, remedy });
    // If drawing the choices changes nothing, there were none.
    let mut fixed = scenario.clone();
    Parameters::new(scenario, 0).fix(&mut fixed);
    let has_lists = !scenario.alternatives.is_empty();
    if has_lists || fixed.cluster != scenario.cluster || fixed.workload != scenario.workload {
        return open("a list of choices", "write one value in place of each list");
    }
    if !scenario.faults.is_empty() {
        return open("a `[[fault]]`", "list what it does in `course.faults`, and remove it");
    }
    if scenario.swarm.is_some() {
        return open("a `[swarm]`", "write out what it draws, and remove the section");
    }
    Ok(())
}

/// Checks that the run plan refers only to things that exist in the scenario.
fn check_run_plan(run_plan: &RunPlan, scenario: &Scenario) -> Result<(), CapsuleError> {
    // The scenario has no choices left, so every seed gives the same parameters.
    let draw = Parameters::new(scenario, 0);
    let nodes = draw.all_nodes();
    let clients = draw.clients;
    // Operators are clients to the simulator, so a fault may name them too.
    let actors = clients + u16::from(scenario.operator.is_some()) + scenario.orders.len() as u16;

    if run_plan.faults.len() > FAULTS_MAX || run_plan.operations() > OPERATIONS_MAX {
        return reject(
            "faults",
            format!("at most {FAULTS_MAX} faults and {OPERATIONS_MAX} operations"),
        );
    }
    for (index, fault) in run_plan.faults.iter().enumerate() {
        fault.action.check(nodes, actors).map_err(|error| CapsuleError::Fault {
            list: "faults",
            index,
            error,
        })?;
    }

    // Losses are the faults that keep nodes away for good, after all other faults have ended.
    for (index, loss) in run_plan.losses.iter().enumerate() {
        loss.check(nodes, actors).map_err(|error| CapsuleError::Fault {
            list: "losses",
            index,
            error,
        })?;
    }
    if run_plan.clients.len() > usize::from(clients) {
        return reject(
            "clients",
            format!("{} lists for {clients} clients: remove some", run_plan.clients.len()),
        );
    }
    let commands = squall_run::run::find_own_workload(scenario).filter(|workload| workload.carries_commands());
    for (client, tasks) in run_plan.clients.iter().enumerate() {
        for (number, task) in tasks.tasks.iter().enumerate() {
            let error = match &commands {
                Some(commands) => commands.find_unfit_command(&task.operation),
                None => operation_error(&task.operation, scenario.workload.model, draw.keys),
            };
            if let Some(what) = error {
                return reject(&format!("clients[{client}].tasks[{number}]"), what);
            }
        }
    }
    for (number, task) in run_plan.orders.iter().flat_map(|orders| &orders.tasks).enumerate() {
        if !is_valid_command(&task.operation, nodes) {
            let what = format!("an operator changes members, transfers or campaigns, among {nodes} nodes from 0");
            return reject(&format!("orders.tasks[{number}]"), what);
        }
    }
    // Flips are the settings that an upgrade toggles, one node at a time.
    let has_leases = scenario.log_rules().lease;
    if has_leases && run_plan.flips.is_some_and(|flips| flips.has(Flip::CheckQuorum)) {
        let what = "`check-quorum` is flipped on some voters, but `cluster.lease` depends on it: remove one of the two";
        return reject("flips", what.to_owned());
    }
    if run_plan.decisions.len() > DECISIONS_MAX {
        return reject("decisions", format!("at most {DECISIONS_MAX}"));
    }
    Ok(())
}

/// Returns the error for the value at `place` in the run plan.
fn reject(place: &str, what: String) -> Result<(), CapsuleError> {
    Err(CapsuleError::RunPlan {
        place: place.to_owned(),
        what,
    })
}

/// Returns whether the random operator could issue this command in a cluster of `nodes`.
fn is_valid_command(operation: &Operation, nodes: u16) -> bool {
    match operation {
        Operation::Change { voters, learners } => {
            !voters.is_empty() && voters.iter().chain(learners).all(|node| *node < nodes)
        }
        Operation::Transfer { to } => *to < nodes,
        Operation::Campaign => true,
        _ => false,
    }
}

/// Returns the reason a client of this model cannot invoke the operation, if there is one.
fn operation_error(operation: &Operation, model: Model, keys: u16) -> Option<String> {
    let (key, fits) = match operation {
        Operation::Read { key }
        | Operation::Write { key, .. }
        | Operation::Cas { key, .. }
        | Operation::Append { key, .. } => (key, model.stores_strings()),
        Operation::Call { key, call } => (key, belongs_to(call, model)),
        Operation::Own(command) => {
            return Some(format!(
                "`{}` is a command of a `workload` that the system no longer has: restore that, or delete the capsule",
                command.name
            ));
        }
        _ => return Some("this is an operator command: move it to `course.orders`".to_owned()),
    };
    if !fits {
        return Some(format!("this is not an operation of the model `{}`", model.name()));
    }
    let keys = Script::keys_max(model, keys);
    (*key >= keys).then(|| format!("key {key} is beyond the {keys} that `workload.keys` allows"))
}

fn belongs_to(call: &Call, model: Model) -> bool {
    let model_of_call = match call {
        Call::Counter(_) => Model::Counter,
        Call::Set(_) => Model::Set,
        Call::Queue(_) => Model::Queue,
        Call::Stack(_) => Model::Stack,
        Call::PriorityQueue(_) => Model::PriorityQueue,
        Call::List(_) => Model::AppendList,
        Call::Log(_) => Model::EventLog,
        Call::Registers(_) => Model::Transactions,
        Call::Bank(_) => Model::Bank,
        Call::Lock(_) => Model::Lock,
        Call::Order(_) => Model::Orders,
    };
    model_of_call == model
}

/// Returns the format's JSON Schema (draft 2020-12). It describes only the kind of each action and operation; the
/// parser is stricter.
// Inline, so that only a program that prints the schema compiles this code.
#[inline]
pub fn json_schema() -> Value {
    let count = json!({ "type": "integer", "minimum": 0 });
    let topics: Vec<&str> = Topic::ALL.iter().map(|(name, _)| *name).collect();
    // A decision's key is its topic, and perhaps the node, client or link that it is about, as in `delay n0>n1`.
    let topics = format!("^({})( [nc][0-9]+(>[nc][0-9]+)?)?$", topics.join("|"));
    let action = json!({ "type": "object", "required": ["kind"], "properties": { "kind": { "type": "string" } } });
    let operation = json!({ "type": "object", "required": ["op"], "properties": { "op": { "type": "string" } } });
    let tasks = closed_object(
        json!({ "tasks": { "type": "array", "items": { "$ref": "#/$defs/task" } }, "rest": count }),
        &["rest"],
    );
    let size = ["nodes", "clients", "faults", "operations", "decisions", "events"];
    let size: serde_json::Map<String, Value> = size.iter().map(|key| ((*key).to_owned(), count.clone())).collect();
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": SCHEMA,
        "title": "A Squall capsule: one run as data",
        "$defs": {
            "task": closed_object(json!({ "pause": count, "operation": operation }), &[]),
            "tasks": tasks,
            "strike": closed_object(json!({ "at": count, "after": count, "action": action }), &["after"]),
        },
        "type": "object",
        "additionalProperties": false,
        "required": ["schema", "origin", "bug", "outcome", "scenario", "course"],
        "properties": {
            "schema": { "const": SCHEMA },
            "origin": closed_object(json!({
                "tool": { "type": "string" },
                "scenario": { "type": "string" },
                "seed": { "type": "string", "pattern": "^0x[0-9a-f]{16}$" },
                "steered": { "type": "boolean" },
                "size": closed_object(Value::Object(size), &[]),
            }), &["steered"]),
            "bug": { "type": ["string", "null"] },
            "outcome": closed_object(json!({
                "verdict": { "enum": ["pass", "fail"] },
                "signature": { "type": ["string", "null"] },
                "message": { "type": ["string", "null"] },
                "judged": closed_object(json!({
                    "event": count,
                    "time": count,
                    "nodes": { "type": "array", "items": count },
                    "entries": { "type": "array", "items": count },
                    "operations": { "type": "array", "items": count },
                }), &[]),
                "digest": { "type": "string" },
                "events": count,
                "end": count,
                "marks": closed_object(json!({ "every": count, "digests": { "type": "string" } }), &[]),
            }), &["message", "judged", "marks"]),
            "scenario": { "type": "string", "description": "A scenario file with every choice fixed, and no faults or swarm." },
            "course": closed_object(json!({
                "faults": { "type": "array", "items": { "$ref": "#/$defs/strike" } },
                "losses": { "type": "array", "items": action },
                "clients": { "type": "array", "items": { "$ref": "#/$defs/tasks" } },
                "orders": { "$ref": "#/$defs/tasks" },
                "damageable": { "type": "array", "items": count },
                "flips": { "type": "array", "minItems": 1, "items": { "enum": Flips::ALL.names() } },
                "decisions": {
                    "type": "object",
                    "propertyNames": { "pattern": topics },
                    "additionalProperties": {
                        "type": "array",
                        "items": { "type": "array", "items": count, "minItems": 2, "maxItems": 3 },
                    },
                },
            }), &["losses", "orders", "damageable", "flips", "decisions"]),
            "source": closed_object(json!({
                "scenario": { "type": "string", "description": "The scenario that the seed was drawn from." },
                "set": { "type": "array", "items": { "type": "array", "items": { "type": "string" } } },
            }), &["set"]),
            "real_files": {
                "type": "array",
                "description": "The files of the real machine that the run read.",
                "items": closed_object(json!({ "path": { "type": "string" }, "blake3": { "type": "string" } }), &[]),
            },
            "real_view": describe_real_view(),
        },
    })
}

fn describe_real_view() -> Value {
    let text = json!({ "type": "string" });
    let number = json!({ "type": "integer", "minimum": 0 });
    let program = closed_object(json!({ "path": text, "blake3": text }), &[]);
    let facts = json!({
        "found": { "enum": ["missing", "folder", "file"] },
        "bytes": number,
        "mode": number,
        "modified": number,
        "blake3": text,
        "link": text,
        "names": { "type": "array", "items": text },
    });
    let path = closed_object(
        facts,
        &["found", "bytes", "mode", "modified", "blake3", "link", "names"],
    );
    let view = json!({
        "processor": text,
        "programs": { "type": "object", "additionalProperties": program },
        "paths": { "type": "object", "additionalProperties": path },
    });
    closed_object(view, &[])
}

/// Returns the schema of an object that has only these properties, and must have all but the `optional` ones.
#[inline]
fn closed_object(properties: Value, optional: &[&str]) -> Value {
    let keys = properties.as_object().into_iter().flat_map(|keys| keys.keys());
    let required: Vec<&String> = keys.filter(|key| !optional.contains(&key.as_str())).collect();
    let mut schema = json!({ "type": "object", "additionalProperties": false, "required": required });
    schema["properties"] = properties;
    schema
}
