//! A property that watches parts of a node is shown each of their changes and each restart, and nothing else.

use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, run};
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
            None => Err(Broken::new("end", "the run is over")),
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

#[test]
fn it_sees_what_a_property_of_every_event_sees_without_the_repetitions() {
    // Other tests of this program expect raft-kv to be the default system.
    raft_kv::known();
    let known = squall_engine::register(Counting).known;
    let scenario = scenario::parse("counting", SCENARIO, &[], &known).unwrap();
    let failure = run(&scenario, 0, RunOptions::default()).failure.unwrap();
    assert_eq!(failure.signature, "watching/end");
    let [mut always, watching] = SIGHTS.take();
    let events = always.len();
    always.dedup_by(|next, last| !next.0 && (next.1, next.2) == (last.1, last.2));
    assert_eq!(watching, always);
    assert!(watching.iter().filter(|sight| sight.0).count() > 2 && watching.len() + 300 < events);
}
