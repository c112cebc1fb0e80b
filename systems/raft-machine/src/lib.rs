//! Simulates any [`Machine`] on [`raft_core::replica::Replica`], the replica that a real server runs too.
//!
//! Describe the clients' [`Request`]s and your invariants with a [`Simulation`], and pass it to `squall::main` or
//! `squall::check!`. `squall new machine NAME` writes a whole crate, and the guide's page "Your own state machine"
//! explains it. Every run checks:
//!
//! | property | holds if |
//! |---|---|
//! | `linearizable` | the clients' replies are those of one machine that executes each command once |
//! | `snapshot-complete` | a snapshot decodes to the live state |
//! | `encoding-complete` | each command, query and reply decodes to what was encoded |
//! | `replicas-agree` | replicas give equal replies, and are equal after the same entry |
//! | each of your [invariants](Simulation::invariant) | it is true after each command |
//! | `recovers`, and the properties of logs | the cluster serves again after the faults, and Raft keeps its promises |

#![warn(unreachable_pub)]

// A map for contributors, along the path of a request:
//
// - `simulation` is the builder, and `system` what the engine sees of it, with `settings` and `recovery`.
// - `protocol` carries requests and responses, and `message` Raft's messages.
// - `node` drives the replica. It writes to `disk`, tells `report` what the core does, and feeds `checks`.
// - `blame` names the command at which a machine has panicked.

mod blame;
mod checks;
mod disk;
mod machine;
mod message;
mod node;
mod protocol;
mod recovery;
mod report;
mod settings;
mod simulation;
mod system;

pub use machine::{Past, Plain, Request, Simulated};
pub use raft_core::Machine;
pub use simulation::Simulation;
pub use squall::simulator::Stream;
