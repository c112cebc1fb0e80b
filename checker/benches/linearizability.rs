//! Measures the CPU time and peak memory of checking large histories. The history is already in memory; parsing is
//! measured separately.
//!
//! `make bench-checker` runs every row. `cargo bench -p checker --bench linearizability -- WORD…` runs the rows whose
//! names contain one of the words; `smoke` selects rows of at most 10,000 operations. Each row runs in its own process.
//! A row that ends as *unknown* exhausted its default budget, so its time is the time to spend that budget. `--seeds N`
//! runs each row with N seeds and reports the median time, the worst time and the number of unknown verdicts.
//!
//! The histories come from the deterministic generator in `tests/suite/support/long.rs`: clients take turns at random,
//! and a broken history has a single stale response. Rows are named
//! `model-kKEYS-VALUES-cCLIENTS-uUNKNOWN-OPERATIONS-ok|bad`, or `isolation-LEVEL-TRANSACTIONS` for list-append
//! transactions from `tests/suite/support/appends.rs`.

// A benchmark measures elapsed time and computes rates.
#![allow(clippy::float_arithmetic, missing_docs)]

#[path = "../tests/suite/support"]
#[expect(dead_code, reason = "the tests use the rest")]
mod support {
    pub mod appends;
    pub mod draws;
    pub mod long;
    pub mod oracle;
}

use std::process::Command;

use checker::history::History;
use checker::internal::history::jsonl;
use checker::internal::linearizability::{Guide, check_history_guided};
use checker::linearizability::{Options, Verdict};
use checker::transactions::{self, IsolationVerdict};
use rustix::time::{ClockId, clock_gettime};
use support::appends;
use support::long::{self, Long, Shape};
use support::oracle::{Values, initial};

/// The flag with which the benchmark re-executes itself to run one row.
const ROW: &str = "--row";

/// The name prefix of the list-append rows: `isolation-LEVEL-TRANSACTIONS`.
const ISOLATION: &str = "isolation-";

/// The flag that sets the number of seeds per row.
const SEEDS: &str = "--seeds";

/// How many transactions are checked at each level.
const ISOLATION_SIZES: [usize; 2] = [10_000, 1_000_000];

/// One row: a history, and whether the order in which its operations took effect is given.
#[derive(Clone, Copy)]
struct Row {
    shape: Shape,
    is_guided: bool,
}

impl Row {
    fn name(&self) -> String {
        let Shape {
            model,
            clients,
            keys,
            values,
            unknown,
            operations,
            is_broken,
        } = self.shape;
        let values = match values {
            Values::Distinct => "distinct".to_owned(),
            Values::Few(count) => format!("v{count}"),
        };
        let guided = if self.is_guided { "-guided" } else { "" };
        let verdict = if is_broken { "bad" } else { "ok" };
        format!("{model}-k{keys}-{values}-c{clients}-u{unknown}-{operations}{guided}-{verdict}")
    }
}

fn rows() -> Vec<Row> {
    let mut rows = Vec::new();
    let mut add =
        |model: &'static str, keys: u64, values: Values, clients: &[u32], unknown: &[u64], operations: &[usize]| {
            for &operations in operations {
                for &clients in clients {
                    for &unknown in unknown {
                        for is_broken in [false, true] {
                            let shape = Shape {
                                model,
                                clients,
                                keys,
                                values,
                                unknown,
                                operations,
                                is_broken,
                            };
                            rows.push(Row {
                                shape,
                                is_guided: false,
                            });
                        }
                    }
                }
            }
        };
    let distinct = Values::Distinct;
    let sizes = [1_000, 10_000, 100_000, 1_000_000];
    add("register", 1, distinct, &[5, 20, 100], &[0, 20], &sizes);
    add("cas-register", 1, distinct, &[5, 20, 100], &[0, 20], &sizes);
    add("cas-register", 1000, distinct, &[5, 20, 100], &[0, 20], &[1_000_000]);
    add(
        "cas-register",
        1,
        Values::Few(5),
        &[5, 20],
        &[0, 20],
        &[1_000, 10_000, 1_000_000],
    );
    add("append-list", 1000, distinct, &[5, 20], &[0, 20], &[100_000]);
    add("queue", 1, distinct, &[5, 20], &[0, 20], &sizes);
    add("stack", 1, distinct, &[20], &[0], &[10_000]);
    add("priority-queue", 1, distinct, &[20], &[0], &[10_000]);
    add("set", 1000, distinct, &[20], &[0], &[10_000, 100_000]);
    add("bank", 1, distinct, &[5, 20], &[0], &[1_000, 10_000]);
    let unknown = [0, 20];
    add(
        "register",
        1,
        Values::Few(5),
        &[20],
        &unknown,
        &[1_000, 10_000, 1_000_000],
    );
    add("set", 1, Values::Few(5), &[5, 20], &unknown, &[1_000, 10_000]);
    add("set", 1, distinct, &[5, 20], &unknown, &[1_000, 10_000]);
    add("bank", 1, Values::Few(5), &[20], &unknown, &[1_000, 10_000]);
    add("transactions", 1, distinct, &[5, 20], &unknown, &[1_000, 10_000]);
    add("transactions", 1, Values::Few(5), &[5, 20], &unknown, &[1_000]);
    let guided = rows
        .iter()
        .filter(|row| row.shape.model == "bank" && !row.shape.is_broken)
        .copied()
        .collect::<Vec<_>>();
    rows.extend(guided.into_iter().map(|row| Row { is_guided: true, ..row }));
    rows
}

fn main() {
    let arguments: Vec<String> = std::env::args()
        .skip(1)
        .filter(|argument| argument != "--bench")
        .collect();
    if let [flag, name, seed] = &arguments[..]
        && flag == ROW
    {
        let seed = seed.parse().expect("a seed");
        let row = rows().into_iter().find(|row| row.name() == *name);
        let measured = row.map_or_else(|| measure_isolation(name, seed), |row| measure(row, seed));
        return println!("{measured}");
    }
    let seeds = match &arguments[..] {
        [flag, seeds, ..] if flag == SEEDS => Some(seeds.parse::<u64>().expect("how many seeds")),
        _ => None,
    };
    let words = &arguments[if seeds.is_some() { 2 } else { 0 }..];
    println!("{:<48} {:>10} {:>9}  verdict", "history", "CPU", "peak");
    let program = std::env::current_exe().expect("a running program has a file");
    let linearizability = rows().into_iter().map(|row| (row.name(), row.shape.operations));
    let levels = appends::LEVELS
        .into_iter()
        .flat_map(|level| ISOLATION_SIZES.map(|size| (format!("{ISOLATION}{}-{size}", level.name()), size)));
    for (name, operations) in linearizability.chain(levels) {
        let wanted = |word: &String| name.contains(word.as_str()) || word == "smoke" && operations <= 10_000;
        if !words.is_empty() && !words.iter().any(wanted) {
            continue;
        }
        let of_seed = |seed: u64| {
            let output = Command::new(&program)
                .args([ROW, &name, &seed.to_string()])
                .output()
                .expect("the benchmark starts itself");
            String::from_utf8_lossy(&output.stdout).into_owned()
        };
        match seeds {
            None => print!("{name:<48} {}", of_seed(1)),
            Some(seeds) => println!("{name:<48} {}", summary(&(1..=seeds).map(of_seed).collect::<Vec<_>>())),
        }
    }
    if words.is_empty() {
        println!("{}", parsing());
    }
}

/// Returns the median and the worst result of [`measure`] over several seeds.
fn summary(lines: &[String]) -> String {
    let first = |line: &String, place: usize| {
        let number = line
            .split_whitespace()
            .nth(place)
            .and_then(|word| word.parse::<f64>().ok());
        number.unwrap_or(f64::NAN)
    };
    let sorted = |place: usize| {
        let mut numbers: Vec<f64> = lines.iter().map(|line| first(line, place)).collect();
        numbers.sort_by(f64::total_cmp);
        numbers
    };
    let (times, peaks) = (sorted(0), sorted(2));
    let unknown = lines.iter().filter(|line| line.contains("unknown")).count();
    let wrong = lines.iter().filter(|line| line.contains("WRONG")).count();
    format!(
        "median {:>8.1} ms, worst {:>8.1} ms, at most {} MiB; {unknown} of {} unknown{}",
        times[times.len() / 2],
        times[times.len() - 1],
        peaks[peaks.len() - 1],
        lines.len(),
        if wrong > 0 { ", WRONG" } else { "" }
    )
}

/// CPU seconds of this process.
fn cpu() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// Returns the peak memory of this process in MiB, if the OS reports it.
fn peak() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM"))?;
    let kib: u64 = line.split_whitespace().nth(1)?.parse().ok()?;
    Some(kib >> 10)
}

fn measure(row: Row, seed: u64) -> String {
    let Long { history, order } = long::history(row.shape, seed);
    // Exclude the generator's memory from the peak. If the reset fails, the peak is overestimated, never
    // underestimated.
    let _ = std::fs::write("/proc/self/clear_refs", "5");
    let guide = Guide {
        order: row.is_guided.then_some(&order[..]),
        ..Guide::default()
    };
    let before = cpu();
    let options = Options {
        steps_max: Options::steps_for(&history),
        initial: initial(row.shape.model),
        ..Options::default()
    };
    let report =
        check_history_guided(&history, row.shape.model, &options, guide).expect("the operations fit the model");
    let spent = (cpu() - before) * 1e3;
    let verdict = match report.verdict {
        Verdict::Linearizable(_) => "linearizable",
        Verdict::NotLinearizable(_) => "not linearizable",
        Verdict::Unknown(_) => "unknown",
    };
    let is_expected = match report.verdict {
        Verdict::Linearizable(_) => !row.shape.is_broken,
        Verdict::NotLinearizable(_) => row.shape.is_broken,
        Verdict::Unknown(_) => true,
    };
    let unexpected = if is_expected { "" } else { "  WRONG" };
    let methods: Vec<&str> = report.methods.iter().map(|(method, _)| method.name()).collect();
    let peak = peak().map_or_else(|| "?".to_owned(), |mib| format!("{mib} MiB"));
    format!(
        "{spent:>7.1} ms {peak:>9}  {verdict} ({}){unexpected}",
        methods.join(", ")
    )
}

/// Measures list-append transactions that each took effect atomically, so every isolation level holds.
fn measure_isolation(name: &str, seed: u64) -> String {
    let (level, size) = name
        .strip_prefix(ISOLATION)
        .and_then(|row| row.rsplit_once('-'))
        .expect("a row by its name");
    let history = appends::history(20, size.parse().expect("how many transactions"), seed);
    let _ = std::fs::write("/proc/self/clear_refs", "5");
    let before = cpu();
    let report = transactions::check(&history, &[], level.parse().expect("a level"), 10_000_000).expect("transactions");
    let spent = (cpu() - before) * 1e3;
    let verdict = match report.verdict {
        IsolationVerdict::Consistent => "consistent",
        IsolationVerdict::Inconsistent(_) => "inconsistent  WRONG",
        IsolationVerdict::Unknown(_) => "unknown",
    };
    let peak = peak().map_or_else(|| "?".to_owned(), |mib| format!("{mib} MiB"));
    format!("{spent:>7.1} ms {peak:>9}  {verdict}")
}

/// Measures the throughput of the JSON Lines parser.
fn parsing() -> String {
    let shape = Shape {
        model: "cas-register",
        clients: 20,
        keys: 1,
        values: Values::Distinct,
        unknown: 20,
        operations: 500_000,
        is_broken: false,
    };
    let mut bytes = Vec::new();
    jsonl::write(&long::history(shape, 1).history, &mut bytes).expect("memory does not fail");
    let before = cpu();
    let history = History::read(&bytes[..]).expect("what was written is read");
    let spent = cpu() - before;
    let rate = bytes.len() as f64 / spent / 1e6;
    format!(
        "reading JSON Lines: {rate:.0} MB/s ({} operations, {} MB)",
        history.operations().len(),
        bytes.len() / 1_000_000
    )
}
