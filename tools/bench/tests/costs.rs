//! What every event costs, in figures that do not depend on a machine: the bytes moved and the allocations made.

use checker::properties::{Fact, Observation};
use raft_core::{Input, Output};
use raft_kv::internal::{RaftMessage, Request, Response};
use simulator::{Process, Step, World};
use squall::run::RunOptions;
use squall::scenario;
use squall::system::Info;
use squall_run::run::{Conformance, screen};

fn measure_slot<P: Process>() -> usize {
    World::<P>::EVENT_BYTES
}

/// Up to 128 bytes, a move is a few instructions. Beyond that it is a call of `memmove`.
#[test]
fn the_values_of_every_event_are_small() {
    let sizes = [
        (
            "a queued event of raft-kv",
            measure_slot::<raft_kv::internal::KvNode>(),
            128,
        ),
        (
            "one of the register",
            measure_slot::<abd_register::protocol::Replica>(),
            80,
        ),
        ("a message", size_of::<RaftMessage>(), 104),
        ("a request", size_of::<Request>(), 72),
        ("a response", size_of::<Response>(), 48),
        ("an input", size_of::<Input>(), 104),
        ("an output", size_of::<Output>(), 128),
        ("an observation", size_of::<Observation<'_>>(), 64),
        ("a fact", size_of::<Fact>(), 32),
        ("a step", size_of::<Step>(), 40),
    ];
    for (name, bytes, _) in sizes {
        println!("{bytes:>4} bytes: {name}");
    }
    assert!(sizes.iter().all(|(_, bytes, most)| bytes <= most), "{sizes:?}");
}

/// Returns the allocations in 100 events of a scenario's first seeds, as a sweep runs them.
fn count_allocations(system: &Info, name: &str) -> u64 {
    let scenario = scenario::parse(name, system.scenario(name).unwrap().text, &[], &system.known).unwrap();
    let mut events = 0;
    let counted = allocation_counter::measure(|| {
        for seed in 0..4 {
            let report = screen(&scenario, seed, RunOptions::default(), Conformance::Skipped);
            assert_eq!(report.failure, None);
            events += report.events;
        }
    });
    100 * counted.count_total / events
}

#[test]
fn an_event_allocates_little() {
    let counts = [
        ("storm", count_allocations(raft_kv::info(), "storm"), 100),
        ("the register", count_allocations(abd_register::info(), "crashes"), 50),
    ];
    for (name, count, _) in counts {
        println!("{count:>4} allocations in 100 events: {name}");
    }
    assert!(counts.iter().all(|(_, count, most)| count <= most), "{counts:?}");
}
