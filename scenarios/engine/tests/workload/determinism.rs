//! Two runs of one seed differ only now and then, beside differences that do no harm.

use crate::server::{Flaw, describe, run};
use crate::shop::{Command, Outcome, Shop};
use serde::{Deserialize, Serialize};
use squall_engine::internal::divergence::compare_reports;
use squall_engine::workload::Commands;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Stands for a clock that counts seconds.
static HAS_TICKED: AtomicBool = AtomicBool::new(false);
static DRAWN: AtomicU64 = AtomicU64::new(0);

/// A command whose name in the trace is another in each run, as the order of a hash set is. No node sees that name.
#[derive(Clone, Serialize, Deserialize)]
struct Noisy(Command);

impl std::fmt::Debug for Noisy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Noise{}", DRAWN.fetch_add(1, Ordering::Relaxed))
    }
}

#[test]
fn a_failure_of_only_one_run_is_shown_in_full_and_harmless_differences_are_not() {
    let apply = |shop: &mut Shop, Noisy(command)| match command {
        Command::Count if HAS_TICKED.load(Ordering::Relaxed) => Outcome::Stock(1_000),
        _ => shop.apply(command),
    };
    let workload = Commands::new(Shop::default, apply).draw(|_, _| Noisy(Command::Count));
    let scenario = describe(Flaw::None, workload, &[("workload.operations", "2")]);
    let passed = run(&scenario, 1);
    HAS_TICKED.store(true, Ordering::Relaxed);
    let failed = run(&scenario, 1);
    assert_eq!(passed.digest, failed.digest);

    let failure = compare_reports(&scenario, None, &passed, &failed).unwrap();
    assert!(
        failure.message.contains("Only one fails, as linearizable/commands"),
        "{failure:?}"
    );
    for words in ["`apply` replies `{\"Stock\":1000}`", "a replay may pass"] {
        assert!(failure.details.contains(words), "{words}: {}", failure.details);
    }
    assert!(!failure.details.contains("equal events"), "{}", failure.details);
}
