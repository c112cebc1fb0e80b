//! Validates a campaign's forecast of how many new failures will appear if the number of runs is doubled.
//!
//! Each run draws a planted bug, a built-in scenario and a seed, which yields many known failures with very different
//! frequencies. The first half of each campaign makes the forecast, and the second half is checked against it.
//!
//! ```sh
//! cargo run --release -p squall-generators -- risk CAMPAIGNS RUNS    # RUNS in each half
//! ```

use simulator::Stream;
use squall::run::{RunOptions, guarded};
use squall::scenario::{Scenario, parse};
use squall_search::campaign::risk::Frequencies;
use std::collections::BTreeMap;

/// How many runs showed each failure.
type Counts = BTreeMap<String, u64>;

fn half(draws: &mut Stream, scenarios: &[Scenario], runs: u64) -> Counts {
    let mut counts = Counts::new();
    for _ in 0..runs {
        let scenario = draws.pick(scenarios).expect("there are scenarios");
        let bug = draws.pick(raft_kv::info().bugs).expect("there are planted bugs");
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        if let Some(failure) = guarded(scenario, draws.next_u64(), options).failure {
            *counts.entry(failure.signature).or_default() += 1;
        }
    }
    counts
}

#[derive(clap::Args)]
pub struct Arguments {
    /// Number of campaigns
    campaigns: u64,
    /// Number of runs in each half of a campaign
    runs: u64,
}

/// Prints a row for each campaign.
pub fn print_table(&Arguments { campaigns, runs }: &Arguments) {
    let known = raft_kv::known();
    let scenario = |name: &str, text| parse(name, text, &[], &known).expect("a built-in scenario is valid");
    let builtin = raft_kv::builtin().iter();
    let scenarios: Vec<Scenario> = builtin.map(|builtin| scenario(builtin.name, builtin.text)).collect();
    println!("| campaign | failures seen | once | forecast | shown | |\n|--:|--:|--:|--:|--:|---|");
    let mut held = 0;
    for campaign in 0..campaigns {
        let mut draws = Stream::new(campaign, "risk", 0);
        let (first, second) = (half(&mut draws, &scenarios, runs), half(&mut draws, &scenarios, runs));
        let new = second
            .keys()
            .filter(|signature| !first.contains_key(*signature))
            .count() as u64;
        let seen = Frequencies {
            runs,
            counts: first.into_values().collect(),
        };
        let forecast = seen.forecast(runs);
        let holds = (forecast.least..=forecast.most).contains(&new);
        held += u64::from(holds);
        println!(
            "| {} | {} | {} | {}.{} ({} to {}) | {new} | {} |",
            campaign + 1,
            seen.counts.len(),
            seen.counts.iter().filter(|count| **count == 1).count(),
            forecast.tenths / 10,
            forecast.tenths % 10,
            forecast.least,
            forecast.most,
            if holds { "" } else { "missed" }
        );
    }
    println!("\nThe interval held in {held} of {campaigns} campaigns.");
}
