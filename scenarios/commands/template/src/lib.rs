//! A small replicated store. `node.rs` is the protocol, and this file describes it to Squall.

mod node;

use node::{Config, Node, PRIMARY, Response};
use serde::Serialize;
use squall::decided::DecidedAgrees;
use squall::prelude::*;

/// Returns the system, for `squall::main` and `squall::check!`. Squall's run loop is compiled here, once for both.
pub fn system() -> squall::Registered {
    Adapter.into()
}

squall::planted_bugs! {
    /// Deliberate bugs. A scenario that does not find them would not find yours.
    pub enum Mutant {
        SendBeforeSync = "send-before-sync", "the primary sends entries before its sync", breaks "decided-agrees";
        WaitForTimer = "wait-for-timer", "the primary sends new entries only when its timer fires", breaks "steady";
    }
}

const MILLISECOND: u64 = 1_000_000;

/// A key of `[system]` in a scenario file, and of `--set system.resend=20ms`.
const RESEND: Setting = Setting::duration(
    "resend",
    100 * MILLISECOND,
    (10 * MILLISECOND, 200 * MILLISECOND),
    "how long the primary waits before it sends to a backup again",
)
.drawn(&[
    SettingValue::Number(20 * MILLISECOND),
    SettingValue::Number(200 * MILLISECOND),
]);

struct Adapter;

impl System for Adapter {
    type Process = Node;

    fn name(&self) -> &'static str {
        "my-store"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Kv, Model::Register]
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> Config {
        Config {
            resend: Duration(cluster.number(RESEND.name)),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Command> {
        Command::new(attempt.session, attempt.sequence, operation)
    }

    fn answer(&self, response: Response) -> Answer {
        Answer::new(response.sequence, response.reply)
    }

    // The methods below are optional.

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        // No backup can take the primary's place, so it may crash but must come back.
        let nodes = cluster.nodes();
        Assumptions::usual(cluster.scenario)
            .lose_at_most(0, [PRIMARY])
            .lose_at_most((nodes - 1) / 2, (0..nodes).map(NodeId))
    }

    fn steadiness(&self, _: &Cluster<'_>) -> Steadiness {
        // While nothing goes wrong, no request waits for a timer.
        Steadiness::default().answer_within(4)
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        vec![
            OwnProperty::new::<DecidedAgrees>(DecidedAgrees::NAME, DecidedAgrees::ABOUT),
            OwnProperty::new::<AppliedIsDurable>("applied-is-durable", "a node applies only what it has on disk"),
        ]
    }

    fn settings(&self) -> &'static [Setting] {
        &[RESEND]
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }

    fn status(&self, node: &Node) -> Option<NodeStatus> {
        Some(NodeStatus {
            word: if node.is_primary() { "primary" } else { "backup" },
            epoch: 0,
            is_primary: Some(node.is_primary()),
        })
    }

    fn inspect(&self, node: &Node) -> impl Serialize {
        // Stories and pages show what each event changes in this.
        #[derive(Serialize)]
        struct State<'a> {
            log: &'a [Command],
            durable: usize,
        }
        State {
            log: &node.log,
            durable: node.durable,
        }
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &["replicate", "stored"]
    }

    fn copy(&self, node: &Node) -> Option<Node> {
        Some(node.clone())
    }
}

/// A property is checked after every event, whether or not a client would notice.
#[derive(Clone, Default)]
struct AppliedIsDurable;

impl Property<Node> for AppliedIsDurable {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else {
            return Ok(());
        };
        let (applied, durable) = (node.decided.len(), node.durable as u64);
        if applied > durable {
            let message = format!("{id} has applied {applied} entries, and has only {durable} on disk");
            return Err(Broken::new("ahead", message).of(id));
        }
        Ok(())
    }
}
