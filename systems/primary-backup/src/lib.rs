//! Primary-backup replication as a system under test. `protocol.rs` is a simulator process that knows nothing about
//! scenarios, faults, clients or checks, and this file is its whole adapter to Squall. `words.rs` defines its setting,
//! situations and property, and `mutants.rs` its planted bugs.
//!
//! ```text
//! cargo run -p primary-backup -- sweep --seeds 0..100
//! cargo run -p primary-backup -- sweep crashes --seeds 0..100 --bug joined-forgotten
//! ```

mod info;
mod mutants;
mod protocol;
mod words;

pub use info::{info, system};
pub use mutants::Mutant;
use protocol::{Node, NodeConfig, Response};
use squall::prelude::*;
use std::collections::BTreeSet;
use words::{AnsweredIsKept, COPIES, MESSAGE_KINDS, MODELS, SOMETIMES};

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct PrimaryBackup;

impl System for PrimaryBackup {
    type Process = Node;

    fn name(&self) -> &'static str {
        "primary-backup"
    }

    fn about(&self) -> &'static str {
        "a primary and its backups, in views that a majority agrees on (Lamport, Malkhi and Zhou 2009)"
    }

    fn models(&self) -> &'static [Model] {
        &MODELS
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> NodeConfig {
        NodeConfig {
            nodes: cluster.founders(),
            copies: cluster.number("copies") as u16,
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Command> {
        Command::new(session, sequence, operation)
    }

    fn answer(&self, response: Response) -> Answer {
        match response {
            Response::Reply { sequence, reply } => Answer::new(sequence, reply),
            Response::Elsewhere { sequence, primary } => Answer::new(sequence, Reply::NotLeader { leader: primary }),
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

    fn settings(&self) -> &'static [Setting] {
        &[COPIES]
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
        Ok(())
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        vec![OwnProperty::new::<AnsweredIsKept>(
            "answered-is-kept",
            AnsweredIsKept::ABOUT,
        )]
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Node>,
        _: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        let holds = |node: &Node| node.latest().members.iter().any(|member| !lost.contains(member));
        let mut left = all.each().filter(|(node, _)| !lost.contains(node));
        2 * lost.len() < all.count() && left.all(|(_, node)| node.is_some_and(holds))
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
