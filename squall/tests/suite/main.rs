//! Integration tests of the scenarios, the service and the repository's rules. They share one binary, because each
//! additional binary would link everything again.

mod aimed;
mod architecture;
mod assumptions;
mod builds;
mod catalogue;
mod catch_up;
#[path = "../support/claims.rs"]
mod claims;
mod cues;
mod disks;
mod documented_names;
#[path = "../support/environment.rs"]
mod environment;
mod fault_keys;
mod fault_kinds;
mod faults;
mod groups;
mod known_verdicts;
mod layers;
mod leases;
mod lives;
mod modules;
mod named;
mod page_cache;
mod progress;
mod regressions;
mod scripted;
mod shapes;
mod single_store;
mod strictness;
mod swarm_classes;
mod triggers;
mod verdicts;
#[cfg(feature = "bugs")]
mod wording;
mod workloads;
