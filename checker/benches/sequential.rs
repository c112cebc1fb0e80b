//! Measures the CPU time of deciding sequential consistency, on histories from `tests/suite/support/lagging.rs`.
//!
//! `cargo bench -p checker --bench sequential -- [FIRST_SEED [SEEDS [WORD]]]` runs the rows whose names contain the
//! word with five seeds from 0, unless told otherwise. For each row and flaw it prints the worst time and how many
//! seeds were left undecided. All rows have 10,000 operations of 30 clients that write distinct values.

// A benchmark measures elapsed time.
#![allow(clippy::float_arithmetic, missing_docs)]

#[path = "../tests/suite/support"]
#[expect(dead_code, reason = "the tests use the rest")]
mod support {
    pub mod draws;
    pub mod lagging;
}

use checker::internal::consistency::{SequentialOutcome, decide_sequential};
use checker::linearizability::Options;
use checker::models::CasRegister;
use rustix::time::{ClockId, clock_gettime};
use support::lagging::{self, Flaw, Lagging};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| word != "--bench").collect();
    let number = |place: usize, default| {
        arguments
            .get(place)
            .map_or(default, |word| word.parse().expect("a number"))
    };
    let seeds = number(0, 0)..number(0, 0) + number(1, 5);
    println!("{:<40}{:>20}{:>20}{:>20}", "", "consistent", "a read goes back", "fork");
    for (name, shape) in list_rows() {
        if arguments.get(2).is_some_and(|word| !name.contains(word)) {
            continue;
        }
        print!("{name:<40}");
        let flaws = [Flaw::None, Flaw::ReadGoesBack, Flaw::Fork];
        for flaw in flaws.into_iter().filter(|&flaw| flaw != Flaw::Fork || shape.keys > 1) {
            let times: Vec<(f64, bool)> = seeds
                .clone()
                .map(|seed| measure(Lagging { flaw, ..shape }, seed))
                .collect();
            let worst = times.iter().map(|&(time, _)| time).fold(0.0, f64::max);
            let undecided = times.iter().filter(|&&(_, is_decided)| !is_decided).count();
            print!("{:>20}", format!("{:.0} ms, {undecided} open", worst * 1e3));
        }
        println!();
    }
}

/// Returns the rows, named `kKEYS-lagLAG-MIX[-skewed]`.
fn list_rows() -> Vec<(String, Lagging)> {
    let mut rows = Vec::new();
    for keys in [1, 3, 10, 100, 1_000] {
        // Skewed clocks with a hundred keys or more often exhaust the budget, which would be all that they measure.
        let skewed = (keys <= 10).then_some((10, true));
        for (lag, is_skewed) in [(10, false), (300, false)].into_iter().chain(skewed) {
            for (mix, cas, unknown) in [("plain", 0, 0), ("unknown", 0, 50), ("cas-unknown", 250, 50)] {
                let name = format!("k{keys}-lag{lag}-{mix}{}", if is_skewed { "-skewed" } else { "" });
                let shape = Lagging {
                    operations: 10_000,
                    clients: 30,
                    keys,
                    values: 0,
                    lag,
                    cas,
                    unknown,
                    is_concurrent: true,
                    is_skewed,
                    flaw: Flaw::None,
                };
                rows.push((name, shape));
            }
        }
    }
    rows
}

/// Returns the CPU seconds for one history, and whether it was decided.
fn measure(shape: Lagging, seed: u64) -> (f64, bool) {
    let history = lagging::history(shape, seed);
    let before = read_cpu_time();
    let outcome = decide_sequential(&history, &CasRegister::default(), &Options::default(), 1 << 30, None);
    let spent = read_cpu_time() - before;
    let is_consistent = match outcome.expect("the operations fit the model") {
        SequentialOutcome::Consistent(_) => true,
        SequentialOutcome::Inconsistent(_) => false,
        _ => return (spent, false),
    };
    assert_eq!(is_consistent, shape.flaw == Flaw::None, "{shape:?}, seed {seed}");
    (spent, true)
}

fn read_cpu_time() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}
