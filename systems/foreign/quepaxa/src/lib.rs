//! quepaxa 0.5 under Squall: a key-value service with sessions on a replicated log without elections. `node` drives the
//! library as its guide describes, and this file is the adapter to Squall.

mod info;
mod mutants;
mod node;

pub use info::info;
pub use mutants::Mutant;
pub use node::{Message, Response, Server, ServerConfig, Snapshot};

use squall::decided::DecidedAgrees;
use squall::prelude::*;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct QuepaxaKv;

impl System for QuepaxaKv {
    type Process = Server;

    fn name(&self) -> &'static str {
        "quepaxa"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on quepaxa 0.5"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> ServerConfig {
        ServerConfig {
            members: cluster.founders(),
            snapshot_every: cluster.number("snapshot_every"),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Command> {
        Command::new(session, sequence, operation)
    }

    fn answer(&self, Response(sequence, reply, slots): Response) -> Answer {
        Answer {
            sequence,
            reply,
            applied: Some(slots),
        }
    }

    fn settings(&self) -> &'static [Setting] {
        const SETTINGS: [Setting; 1] = [Setting::count(
            "snapshot_every",
            50,
            (0, 1_000_000),
            "slots between snapshots; 0: never",
        )
        .drawn(&[
            SettingValue::Number(0),
            SettingValue::Number(5),
            SettingValue::Number(50),
        ])];
        &SETTINGS
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &node::KINDS
    }

    fn properties(&self) -> Vec<OwnProperty<Server>> {
        vec![OwnProperty::new::<DecidedAgrees>(
            DecidedAgrees::NAME,
            DecidedAgrees::ABOUT,
        )]
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}
