//! Multi-decree Paxos as a system under test. `protocol.rs` is a simulator process that knows nothing about scenarios,
//! faults, clients or checks, and this file is its whole adapter to Squall. `words.rs` defines its situations and
//! property, and `mutants.rs` its planted bugs.
//!
//! ```text
//! cargo run -p paxos -- sweep --seeds 0..100
//! cargo run -p paxos -- sweep crashes --seeds 0..100 --bug promise-forgotten
//! ```

mod info;
mod mutants;
mod protocol;
mod words;

pub use info::{info, system};
pub use mutants::Mutant;
use protocol::{Node, NodeConfig, Response};
use squall::prelude::*;
use words::{Agreement, MESSAGE_KINDS, SOMETIMES};

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct Paxos;

impl System for Paxos {
    type Process = Node;

    fn name(&self) -> &'static str {
        "paxos"
    }

    fn about(&self) -> &'static str {
        "a replicated state machine on multi-decree Paxos (Lamport 2001)"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> NodeConfig {
        NodeConfig {
            nodes: cluster.founders(),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Command> {
        Command::new(session, sequence, operation)
    }

    fn answer(&self, response: Response) -> Answer {
        match response {
            Response::Reply { sequence, reply } => Answer::new(sequence, reply),
            Response::Elsewhere { sequence, proposer } => Answer::new(sequence, Reply::NotLeader { leader: proposer }),
        }
    }

    fn status(&self, node: &Node) -> Option<NodeStatus> {
        let (word, epoch) = node.stand();
        let is_primary = Some(node.is_primary());
        Some(NodeStatus {
            word,
            epoch,
            is_primary,
        })
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        let (founders, (least, most)) = (cluster.founders(), protocol::SILENCE_MS);
        Assumptions::usual(cluster.scenario)
            .lose_at_most((founders - 1) / 2, (0..founders).map(NodeId))
            .elect_after(Duration::from_millis(least)..=Duration::from_millis(most))
    }

    fn steadiness(&self, _: &Cluster<'_>) -> Steadiness {
        let promised = Steadiness::default().keep_leader().answer_within(4);
        promised.stop_syncing_after(Duration::from_millis(protocol::SILENCE_MS.0))
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        &SOMETIMES
    }

    fn observe<T: Reporter>(&self, node: &mut Node, tell: &mut T) -> Result<(), T::Stop> {
        node.take_events()
            .into_iter()
            .for_each(|event| tell.sometimes(SOMETIMES[event as usize].name));
        for (slot, session, sequence) in node.take_applied() {
            tell.took_effect((session, sequence), slot);
        }
        Ok(())
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        vec![OwnProperty::new::<Agreement>("agreement", Agreement::ABOUT)]
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &MESSAGE_KINDS
    }

    fn inspect(&self, node: &Node) -> impl serde::Serialize {
        node
    }

    fn copy(&self, node: &Node) -> Option<Node> {
        Some(node.clone())
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}
