//! A property that watches parts of a node is shown each of their changes and each restart, and nothing else.

use serde_json::Value as Json;
use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, RunReport, run};
use squall_engine::scenario;
use std::cell::RefCell;

/// A store on one node that counts its requests. It forgets all in a crash.
#[derive(Default)]
struct Counter {
    reads: Watched<u64>,
    writes: Watched<u64>,
    ticks: u64,
}

#[derive(Clone, serde::Serialize)]
struct Numbered(u64, bool);

impl Payload for Numbered {}

impl Process for Counter {
    type Config = ();
    type Message = Never;
    type Request = Numbered;
    type Response = Numbered;

    fn boot((): &(), _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Some(ctx.now()));
        Self::default()
    }

    fn on_message(&mut self, _: NodeId, _: Never, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.ticks += 1;
        ctx.set_timer(Some(ctx.now() + Duration::from_millis(5)));
    }

    fn on_request(&mut self, from: ClientId, request: Numbered, ctx: &mut Context<'_, Self>) {
        **if request.1 { &mut self.writes } else { &mut self.reads } += 1;
        ctx.respond(from, request);
    }
}

/// What a property has seen: whether the node had just restarted, and its counts.
type Sight = (bool, u64, u64);

thread_local! {
    static SIGHTS: RefCell<[Vec<Sight>; 2]> = RefCell::default();
}

#[derive(Clone)]
struct Look(usize);

impl Property<Counter> for Look {
    fn judge(&mut self, moment: &Moment<'_, Counter>) -> Result<(), Broken> {
        let sight = moment
            .node()
            .map(|(_, node)| (moment.has_restarted(), *node.reads, *node.writes));
        SIGHTS.with_borrow_mut(|sights| sights[self.0].extend(sight));
        match moment.step() {
            Some(_) => Ok(()),
            None => Err(Broken::new("end", "the run is over").witness(1, "n0 starts")),
        }
    }
}

struct Counting;

impl System for Counting {
    type Process = Counter;

    fn name(&self) -> &'static str {
        "counting"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn boot(&self, _: &Cluster<'_>, _: NodeId) {}

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Numbered> {
        Some(Numbered(attempt.sequence, !matches!(operation, Operation::Read { .. })))
    }

    fn answer(&self, Numbered(sequence, is_write): Numbered) -> Answer {
        let value = Value::default();
        Answer::new(sequence, if is_write { Reply::Done } else { Reply::Value { value } })
    }

    fn properties(&self) -> Vec<OwnProperty<Counter>> {
        let watching = OwnProperty::with("watching", "", |_| Look(1))
            .watching(|node: &Counter| &node.reads)
            .watching(|node| &node.writes);
        vec![OwnProperty::with("always", "", |_| Look(0)), watching]
    }
}

const SCENARIO: &str = r#"
schema = "squall-scenario/1"
name = "counting"
about = "One node that crashes."
cluster.nodes = 1
time.chaos = "2s"
expect.properties = ["always", "watching"]

[[fault]]
kind = "crash"
target = "any"
every = "300ms..500ms"
for = "20ms"
"#;

fn run_counting(options: RunOptions) -> RunReport {
    // Other tests of this program expect raft-kv to be the default system.
    raft_kv::known();
    let known = squall_engine::register(Counting).known;
    let scenario = scenario::parse("counting", SCENARIO, &[], &known).unwrap();
    run(&scenario, 0, options)
}

/// Checks the types and fields of a value against a schema, which must describe every field.
fn validate(value: &Json, schema: &Json) {
    match (schema["type"].as_str(), value) {
        (Some("array"), Json::Array(items)) => {
            for item in items {
                validate(item, &schema["items"]);
            }
        }
        (Some("object"), Json::Object(fields)) => {
            for name in schema["required"].as_array().unwrap() {
                assert!(fields.contains_key(name.as_str().unwrap()), "{value} lacks {name}");
            }
            for (name, field) in fields {
                validate(field, &schema["properties"][name]);
            }
        }
        (Some("integer"), _) if value.is_u64() => {}
        (Some("string"), Json::String(_)) => {}
        _ => panic!("{value} does not match {schema}"),
    }
}

#[test]
fn its_witnesses_are_traced_as_the_schema_describes_them() {
    let report = run_counting(RunOptions {
        trace: true,
        ..RunOptions::default()
    });
    let violation = report.trace.iter().find(|event| event.kind == "violation").unwrap();
    let witnesses = &violation.fields.to_map()["witnesses"];
    assert_eq!(witnesses[0]["about"], "n0 starts");
    let schema = simulator::internal::trace::json_schema();
    let mut kinds = schema["$defs"]["event"]["allOf"].as_array().unwrap().iter();
    let form = kinds.find(|form| form["if"]["properties"]["kind"]["const"] == "violation");
    validate(witnesses, &form.unwrap()["then"]["properties"]["witnesses"]);
}

#[test]
fn it_sees_what_a_property_of_every_event_sees_without_the_repetitions() {
    let failure = run_counting(RunOptions::default()).failure.unwrap();
    assert_eq!(failure.signature, "watching/end");
    let [mut always, watching] = SIGHTS.take();
    let events = always.len();
    always.dedup_by(|next, last| !next.0 && (next.1, next.2) == (last.1, last.2));
    assert_eq!(watching, always);
    assert!(watching.iter().filter(|sight| sight.0).count() > 2 && watching.len() + 300 < events);
}
