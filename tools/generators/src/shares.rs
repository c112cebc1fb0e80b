//! The command `shares`: computes how `sweep --time` divides its time among scenarios. Those that find more rare bugs
//! get more time.
//!
//! Every scenario gets the same amount of work to find each planted bug, with generic checks only. Bugs that are found
//! quickly are ignored. Each other bug is worth one point, called a vote, which is split among the scenarios in
//! proportion to how often they found it. Work is counted in events, so the table is the same on every machine.
//!
//! Of raft-kv's scenarios, only the swarms are measured. Most others were written to find its planted bugs, so their
//! success says nothing about unknown bugs.

use squall::run::{RunOptions, guarded};
use squall::scenario::{Scenario, parse};
use squall::system::{Info, PlantedBug};
use squall::verdict::FailureKind;
use squall_run::system::SHARE_MAX;
use std::collections::{BTreeMap, BTreeSet};

/// What it takes to set up a run and to judge its end, in events.
const OVERHEAD: u64 = 1_000;
/// A bug is sought until this many runs have failed.
const FINDS: u64 = 10;
/// A bug whose finds take less work than this needs no help from the table.
const COMMON: u64 = 126_000;
/// The share of a scenario with `expect.steady`. It checks what no other does, so its share is fixed.
const STEADY: u64 = 12;
/// The share of the generic `swarm`, which is over half of the time. It is there for systems that report nothing, whose
/// bugs must reach a client to be seen. The example systems do report, so they cannot measure its worth.
const SWARM: u64 = 400;
/// The parts of a vote.
const VOTE: u64 = 1_000;

#[derive(clap::Args)]
pub struct Arguments {
    /// Measure the generic scenarios on the example systems, instead of raft-kv's
    #[arg(long)]
    generic: bool,
    /// The most work for one bug in one scenario, in events
    #[arg(long)]
    events: u64,
    /// How many times as much work goes by votes as into one run of each scenario
    #[arg(long)]
    weight: u64,
}

/// What one scenario has done.
#[derive(Clone, Copy, Default)]
struct Account {
    runs: u64,
    work: u64,
    finds: u64,
}

/// Prints the table, as the Rust expression that `System::shares` returns.
pub fn print_table(arguments: &Arguments) {
    let systems = match arguments.generic {
        true => vec![paxos::info(), primary_backup::info(), abd_register::info()],
        false => vec![raft_kv::info()],
    };
    // With `finds` in parts of a vote.
    let mut totals = BTreeMap::<String, Account>::new();
    let (mut round, mut steady) = (0, BTreeSet::new());
    for system in &systems {
        let mut scenarios = load(system);
        let work = |scenario| guarded(scenario, 0, RunOptions::default()).events + OVERHEAD;
        round += scenarios.iter().map(work).sum::<u64>() / systems.len() as u64;
        let is_steady = |scenario: &mut Scenario| scenario.expect.is_steady;
        steady.extend(scenarios.extract_if(.., is_steady).map(|scenario| scenario.name));
        scenarios.retain(|scenario| {
            if arguments.generic {
                scenario.name != "swarm"
            } else {
                scenario.swarm.is_some()
            }
        });
        for bug in system.bugs.iter().filter(|bug| bug.is_harmful()) {
            let accounts = seek(bug, &scenarios, arguments.events);
            let sum = |of: fn(&Account) -> u64| accounts.iter().map(of).sum::<u64>();
            let (work, finds) = (sum(|account| account.work), sum(|account| account.finds));
            eprintln!("{} {}: {finds} finds in {work} events", system.name, bug.id);
            if work < COMMON {
                continue;
            }
            for (scenario, account) in scenarios.iter().zip(&accounts) {
                let total = totals.entry(scenario.name.clone()).or_default();
                total.runs += account.runs;
                total.work += account.work;
                total.finds += account.finds * VOTE / finds.max(1);
            }
        }
    }
    totals.retain(|_, total| total.runs > 0);
    let votes: u64 = totals.values().map(|total| total.finds).sum();
    println!("// Written by `make shares`. The comments give each scenario's part of the rare bugs' votes.\n&[");
    for (name, total) in &totals {
        let share = arguments.weight * round * total.finds / votes.max(1) / (total.work / total.runs);
        if share > 1 {
            let (share, permille) = (share.min(SHARE_MAX.into()), 1_000 * total.finds / votes);
            println!("    ({name:?}, {share}), // {}.{} %", permille / 10, permille % 10);
        }
    }
    for name in steady {
        println!("    ({name:?}, {STEADY}),");
    }
    if arguments.generic {
        println!("    (\"swarm\", {SWARM}),");
    }
    println!("]");
}

/// Returns a system's scenarios with generic checks only.
fn load(system: &Info) -> Vec<Scenario> {
    let specific: Vec<&str> = system.specific_properties().collect();
    let loaded = system.scenarios.iter().map(|builtin| {
        let mut scenario = parse(builtin.name, builtin.text, &[], &system.known).expect("a built-in scenario is valid");
        scenario.expect.properties.retain(|name| !specific.contains(&&**name));
        scenario.expect.never.clear();
        scenario
    });
    loaded.collect()
}

/// Runs the scenario that has had least work, until the bug has been found often enough or each has had `events`.
fn seek(bug: &'static PlantedBug, scenarios: &[Scenario], events: u64) -> Vec<Account> {
    let options = RunOptions {
        bug: Some(bug),
        ..RunOptions::default()
    };
    // Other seeds for each bug, and none that a sweep begins with.
    let first_seed = bug
        .id
        .bytes()
        .fold(1, |seed: u64, byte| seed.wrapping_mul(257) ^ u64::from(byte))
        << 20;
    let (mut accounts, mut finds) = (vec![Account::default(); scenarios.len()], 0);
    // Starting elsewhere for each bug, so that the first scenarios do not get all the finds of those found soon.
    let start = (first_seed >> 20) as usize;
    while finds < FINDS {
        let order = (0..scenarios.len()).map(|place| (place + start) % scenarios.len());
        let next = order.min_by_key(|index| accounts[*index].work);
        let Some(index) = next.filter(|index| accounts[*index].work < events) else {
            break;
        };
        let (scenario, account) = (&scenarios[index], &mut accounts[index]);
        let report = guarded(scenario, first_seed + account.runs, options);
        let failure = squall_engine::internal::expectation::judged(scenario, report.failure);
        let found = u64::from(failure.is_some_and(|failure| failure.kind != FailureKind::Inconclusive));
        account.runs += 1;
        account.work += report.events + OVERHEAD;
        account.finds += found;
        finds += found;
    }
    accounts
}
