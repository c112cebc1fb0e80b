//! A forked run leaves nothing behind, and reports what a run on a thread does.

use crate::lab::*;
use squall_engine::check::Check;
use squall_engine::run::{RunOptions, RunReport, guarded};
use squall_engine::scenario::Scenario;
use squall_tokio::sim::Sim;
use std::collections::HashSet;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

/// Calls `test` as `check!` does: in a new process, whose runs are forked.
pub(crate) fn forked(scenario: &Scenario, test: impl Fn() -> Result<(), String>) -> Result<(), String> {
    Check::of_scenario("lab", scenario.clone()).run_test(&test)
}

fn show(mut report: RunReport) -> String {
    let history = std::mem::take(&mut report.history);
    let times = history
        .operations()
        .map(|operation| (operation.client, operation.call, operation.returned));
    let operations: Vec<_> = history.ids().map(|id| history.describe(id)).zip(times).collect();
    let trace = serde_json::to_string(&std::mem::take(&mut report.trace)).unwrap();
    format!("{report:?}\n{:?} {operations:?}\n{trace}", history.clock())
}

#[test]
fn a_report_arrives_whole() {
    let crash = fault("crash", "100ms", "target = \"n1\"\nfor = \"100ms\"");
    let scenario = describe(crate::http::Registers { is_split: true }, &crate::http::ROUGH, &crash);
    let options = RunOptions {
        trace: true,
        run_plan: true,
        sightings: true,
        marks: 7.try_into().ok(),
        ..RunOptions::default()
    };
    let sent = forked(&scenario, || Err(show(guarded(&scenario, 1, options))));
    assert_eq!(sent.unwrap_err(), show(guarded(&scenario, 1, options)));
}

#[test]
fn a_run_after_others_equals_the_first_of_a_process() {
    static TABLE: LazyLock<HashSet<u8>> = LazyLock::new(|| (0..40).collect());
    static BOOTS: AtomicU32 = AtomicU32::new(0);
    let scenario = nodes(&[], "", |host| async move {
        let task = squall_tokio::task::id();
        say(
            &host,
            format!(
                "{:?} {} {task} {}",
                *TABLE,
                BOOTS.fetch_add(1, SeqCst),
                std::process::id()
            ),
        );
        forever().await
    });
    let last_of = |seeds: &[u64]| {
        let run = || {
            seeds
                .iter()
                .map(|seed| said(&pass(&scenario, *seed)))
                .collect::<Vec<_>>()
                .pop()
        };
        forked(&scenario, || Err(format!("{:?}", run()))).unwrap_err()
    };
    let alone = last_of(&[3]);
    assert_eq!(last_of(&[1, 2, 3]), alone);
    assert_ne!(last_of(&[2]), alone);
}

#[test]
fn a_hasher_that_is_seeded_with_addresses_is_the_same_in_each_fork() {
    let scenario = nodes(&[], "", |host| async move {
        say(&host, foldhash::fast::RandomState::default().hash_one(1));
        forever().await
    });
    let compare = || {
        let on_another_thread = std::thread::scope(|scope| scope.spawn(|| pass(&scenario, 1)).join().unwrap());
        assert_eq!(said(&on_another_thread), said(&pass(&scenario, 1)));
        Ok(())
    };
    forked(&scenario, compare).unwrap();
}

#[test]
fn a_lock_that_was_held_during_the_fork_only_costs_another_fork() {
    static LOCK: Mutex<()> = Mutex::new(());

    /// Has another thread hold the lock until the first fork has sent an event.
    struct Releasing(
        Option<(std::sync::mpsc::SyncSender<()>, std::thread::JoinHandle<()>)>,
        u64,
    );

    impl simulator::TraceSink for Releasing {
        fn record(&mut self, event: simulator::EventLine<'_>) {
            assert!(
                std::mem::replace(&mut self.1, event.seq) < event.seq,
                "an event came twice"
            );
            if let Some((release, holder)) = self.0.take() {
                drop(release);
                holder.join().unwrap();
            }
        }
    }

    let scenario = nodes(&[], "", |_| async {
        drop(LOCK.lock());
        forever().await
    });
    let test = || {
        let (release, released) = std::sync::mpsc::sync_channel(0);
        let holder = std::thread::spawn(move || {
            let _held = LOCK.lock();
            released.iter().count();
        });
        release.send(()).unwrap();
        let sink = Box::new(Releasing(Some((release, holder)), 0));
        let report = squall_run::run::RunRequest::new(&scenario, 1, RunOptions::default())
            .with_sink(Some(sink))
            .execute_guarded();
        report.failure.map_or(Ok(()), |failure| Err(failure.message))
    };
    forked(&scenario, test).unwrap();
}

#[test]
fn a_node_that_ends_its_process_fails_only_its_run() {
    let sim = Sim::new()
        .host("server", || async {
            eprintln!("no configuration");
            std::process::exit(3)
        })
        .client("alice", forever);
    assert_fails(sim, &["process/exited", "exit status: 3", "no configuration"]);
}

#[test]
fn what_a_node_prints_is_in_the_story() {
    let sim = Sim::new().host("server", forever).client("alice", || async {
        println!("\x1b[32mabout\x1b[0m to fail");
        panic!("failed")
    });
    assert_fails(sim, &["printed: about to fail"]);
}

#[test]
fn a_panic_hook_of_the_program_hides_no_panic() {
    for is_blocking in [false, true] {
        let client = move || async move {
            std::panic::set_hook(Box::new(|_| {}));
            let task: squall_tokio::task::JoinHandle<()> = if is_blocking {
                squall_tokio::task::spawn_blocking(|| panic!("unheard"))
            } else {
                squall_tokio::spawn(async { panic!("unheard") })
            };
            _ = task.await;
            Ok(())
        };
        assert_fails(Sim::new().client("alice", client), &["unheard", "sandbox.rs:"]);
    }
}

#[test]
fn each_case_of_a_test_is_simulated_whatever_their_order() {
    let scenario = nodes(&[], "", |_| forever());
    let cases: HashSet<String> = (0..20).map(|case| case.to_string()).collect();
    let simulate = |case: &String| forked(&scenario, || Err(case.clone())).unwrap_err();
    assert_eq!(cases.iter().map(simulate).collect::<HashSet<_>>(), cases);
}

#[test]
fn fastrand_follows_the_seed_on_every_thread() {
    let scenario = nodes(&[], "", |host| async move {
        say(&host, fastrand::u32(..));
        say(&host, squall_tokio::task::spawn_blocking(|| fastrand::u32(..)).await?);
        forever().await
    });
    let [first, again, other] = [1, 1, 2].map(|seed| said(&pass(&scenario, seed)));
    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
fn the_watchdog_names_the_event_in_which_a_forked_run_is_stuck() {
    let scenario = nodes(&[], "", |host| async move {
        while std::hint::black_box(host.id() == 1) {}
        forever().await
    });
    let check = Check::of_scenario("lab", scenario).stuck_after(Duration::from_millis(500));
    assert_has(
        &check.run_test(&|| check.seed(1)).unwrap_err(),
        &["process/timeout", "on n1"],
    );
}

squall_engine::check! {
    /// The double run would find the static changed, if it were shared.
    the_macro_forks_too(register_counting_nodes(), "../../hosts/common/scenarios/single/calm.toml", cases = 2)
}

fn register_counting_nodes() -> squall_engine::Registered {
    static BOOTS: AtomicU32 = AtomicU32::new(0);
    let serve = |_| async {
        assert_eq!(BOOTS.fetch_add(1, SeqCst), 0);
        forever().await
    };
    squall_tokio::sim::register(make_lab(serve, |_| async { Ok(()) }))
}
