//! A capsule stores the user's commands, and the shrinker removes them.

use crate::server::{Flaw, describe, describe_shop, draw, run};
use crate::shop::Shop;
use squall_engine::internal::capsule::{Capsule, compare};
use squall_engine::internal::shrink::{Options, ShrinkObserver, ShrinkProgress, shrink};
use squall_engine::run::RunOptions;
use squall_engine::workload::Commands;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

fn capture() -> Capsule {
    let scenario = describe(Flaw::KeepsCancelled, describe_shop().draw(draw), &[]);
    let capsule = Capsule::of_seed("shop", &scenario, 1, None).unwrap();
    let stored = Capsule::parse("shop", &capsule.to_json()).unwrap();
    let details = |report: squall_engine::run::RunReport| report.failure.unwrap().details;
    assert_eq!(details(stored.run(RunOptions::default())), details(run(&scenario, 1)));
    stored
}

#[test]
fn the_shrinker_leaves_the_commands_that_matter() {
    let options = Options {
        jobs: 1,
        time: None,
        attempts: 1_000,
    };
    let shrunk = shrink(&capture(), &options, &AtomicBool::new(false), &mut ()).unwrap();
    let tasks = shrunk.capsule.run_plan.clients.iter().flat_map(|client| &client.tasks);
    let commands: Vec<String> = tasks.map(|task| task.operation.to_string()).collect();
    assert!(commands.len() <= 4, "{commands:?}");
    assert!(
        commands.iter().any(|command| command.starts_with("Place {\"amount\":")),
        "{commands:?}"
    );
}

#[test]
fn a_capsule_whose_commands_no_longer_decode_says_where() {
    let renamed = capture().to_json().replace("Cancel", "Revoke");
    let error = Capsule::parse("shop", &renamed).unwrap_err().to_string();
    for words in [
        "`course.clients[",
        "].tasks[",
        "unknown variant `Revoke`",
        "#[serde(alias)]",
    ] {
        assert!(error.contains(words), "{words}: {error}");
    }
}

#[test]
fn a_run_whose_history_is_undecided_is_not_shrunk() {
    let workload = describe_shop().reads(|_| true).draw(draw);
    let capsule = Capsule::of_seed("shop", &describe(Flaw::KeepsCancelled, workload, &[]), 1, None).unwrap();
    assert_eq!(capsule.signature(), Some("linearizable/budget"));
    let options = Options {
        jobs: 1,
        time: None,
        attempts: 10,
    };
    let shrunk = shrink(&capsule, &options, &AtomicBool::new(false), &mut ()).unwrap();
    assert_eq!(shrunk.attempts, 0);
}

/// While this is set, the check of a history does not end. The watchdog gives such a check all the time it wants.
static IS_ENDLESS: AtomicBool = AtomicBool::new(false);

/// Makes all checks endless from the first attempts on.
struct Saboteur {
    is_unverified: bool,
}

impl ShrinkObserver for Saboteur {
    fn progress(&mut self, _: &ShrinkProgress) {
        IS_ENDLESS.store(true, Ordering::Relaxed);
    }

    fn note_unverified(&mut self) {
        self.is_unverified = true;
    }
}

#[test]
fn the_time_limit_ends_shrinking_however_long_a_check_takes() {
    let initial = || {
        while IS_ENDLESS.load(Ordering::Relaxed) {
            std::hint::spin_loop();
        }
        Shop::default()
    };
    let scenario = describe(
        Flaw::KeepsCancelled,
        Commands::new(initial, Shop::apply).draw(draw),
        &[],
    );
    let capsule = Capsule::of_seed("shop", &scenario, 1, None).unwrap();
    let options = Options {
        jobs: 1,
        time: Some(Duration::from_secs(1)),
        attempts: 1,
    };
    let mut saboteur = Saboteur { is_unverified: false };
    let shrunk = shrink(&capsule, &options, &AtomicBool::new(false), &mut saboteur).unwrap();
    IS_ENDLESS.store(false, Ordering::Relaxed);
    assert!(saboteur.is_unverified);
    assert!(!shrunk.capsule.outcome.marks.is_empty());
    assert!(!compare(&shrunk.capsule, RunOptions::default()).0.stale);
    assert_eq!(shrunk.capsule.signature(), capsule.signature());
}
