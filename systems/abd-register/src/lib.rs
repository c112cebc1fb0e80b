//! The smallest system under test: a replicated register. `protocol.rs` is a simulator process that knows nothing about
//! scenarios, faults, clients or checks, and this file is its whole adapter to Squall. `words.rs` defines its setting,
//! situation and property, and `mutants.rs` its planted bugs.
//!
//! ```text
//! cargo run -p abd-register -- sweep crashes --seeds 0..100 --bug older-overwrites
//! ```

mod info;
mod mutants;
#[doc(hidden)]
pub mod protocol;
mod words;

pub use info::{info, system};
pub use mutants::Mutant;
use protocol::{Replica, ReplicaConfig, Request, Response};
use squall::prelude::*;
use words::{FAST_READS, READ_REPAIRED, TagsGrow};

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct AbdRegister;

impl System for AbdRegister {
    type Process = Replica;

    fn name(&self) -> &'static str {
        "abd-register"
    }

    fn about(&self) -> &'static str {
        "registers on a majority of replicas, without a leader (Attiya, Bar-Noy and Dolev 1995)"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> ReplicaConfig {
        ReplicaConfig {
            replicas: cluster.founders(),
            fast_reads: cluster.flag("fast_reads"),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        let (key, write) = match operation {
            Operation::Read { key } => (key, None),
            Operation::Write { key, value } => (key, Some(value)),
            _ => return None,
        };
        let sequence = attempt.sequence;
        Some(Request { sequence, key, write })
    }

    fn is_idempotent(&self, operation: &Operation) -> bool {
        // A retried write is a second write, which may undo a write in between.
        matches!(operation, Operation::Read { .. })
    }

    fn answer(&self, response: Response) -> Answer {
        let reply = response.read.map_or(Reply::Done, |value| Reply::Value { value });
        Answer::new(response.sequence, reply)
    }

    fn settings(&self) -> &'static [Setting] {
        &[FAST_READS]
    }

    fn steadiness(&self, _: &Cluster<'_>) -> Steadiness {
        let idle = Duration::from_millis(200);
        let promised = Steadiness::default().answer_within(4);
        promised.stop_syncing_after(idle).stop_sending_after(idle)
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        &[READ_REPAIRED]
    }

    fn observe<T: Reporter>(&self, replica: &mut Replica, tell: &mut T) -> Result<(), T::Stop> {
        (0..replica.take_repairs()).for_each(|_| tell.sometimes(READ_REPAIRED.name));
        Ok(())
    }

    fn properties(&self) -> Vec<OwnProperty<Replica>> {
        let about = "a replica never replaces a value with an older one";
        vec![OwnProperty::new::<TagsGrow>("tags-grow", about).watching(|replica: &Replica| &replica.registers)]
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &["query", "found", "store", "stored"]
    }

    fn inspect(&self, replica: &Replica) -> impl serde::Serialize {
        replica
    }

    fn copy(&self, replica: &Replica) -> Option<Replica> {
        Some(replica.clone())
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}
