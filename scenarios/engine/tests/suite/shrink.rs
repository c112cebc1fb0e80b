//! Tests that a shrunk capsule fails as before, is smaller, and is the same on every machine.

use crate::{load, load_builtin, shrink_within};
use simulator::{DecisionSource, FaultAction, NodeId, Target, Time};
use squall_engine::internal::capsule::{Capsule, Outcome, ScheduledFault, compare};
use squall_engine::internal::shrink::*;
use squall_engine::run::RunOptions;
use std::sync::atomic::AtomicBool;

fn failing(name: &str, seed: u64, bug: &str) -> Capsule {
    // The tests rely on particular runs, so these do not follow the defaults.
    let mut settings = vec![("system.core_options", "false"), ("system.flow_control", "false")];
    if name == "leader-isolation" {
        settings.extend([("workload.think", "2ms..30ms"), ("fault.0.every", "1500ms..3s")]);
    }
    let scenario = load_builtin(name, &settings);
    let capsule = Capsule::of_seed(name, &scenario, seed, Some(raft_kv::bug(bug).unwrap()));
    let capsule = capsule.unwrap_or_else(|error| panic!("{error}"));
    assert!(capsule.signature().is_some(), "{name} {seed} passes with {bug}");
    capsule
}

fn shrunk(capsule: &Capsule, jobs: usize, attempts: u64) -> Shrunk {
    shrink_within(capsule, jobs, attempts).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn a_stale_read_comes_down_to_a_few_operations() {
    let capsule = failing("lossy-network", 0, "A1");
    let shrunk = shrunk(&capsule, 2, 1_500);
    assert_eq!(shrunk.capsule.signature(), capsule.signature());
    let (before, after) = (shrunk.before, shrunk.after);
    assert!(
        after.events < before.events && after.decisions * 4 < before.decisions,
        "{before:?} {after:?}"
    );
    assert!(after.operations <= 3 && after.faults == 0, "{after:?}");
    let again = Capsule::parse("shrunk", &shrunk.capsule.to_json()).unwrap();
    assert_eq!(again, shrunk.capsule, "what was shrunk is a capsule like any other");
}

/// Returns a run that never recovers, with these settings. The contract would end it with another failure.
fn stalling(name: &str, seed: u64, bug: &str, settings: &[(&str, &str)]) -> Capsule {
    let settings = [settings, &[("expect.skip", r#"["contract", "no-spinning"]"#)]].concat();
    let scenario = load_builtin(name, &settings);
    let capsule = Capsule::of_seed(name, &scenario, seed, Some(raft_kv::bug(bug).unwrap())).unwrap();
    assert!(capsule.signature().unwrap().starts_with("recovers/"));
    capsule
}

#[test]
fn what_comes_before_a_stall_is_removed_within_a_few_attempts() {
    let capsule = stalling("calm", 0, "E12", &[]);
    let Shrunk { before, after, .. } = shrunk(&capsule, 1, 25);
    assert_eq!((after.clients, after.operations), (1, 0), "{after:?}");
    assert!(after.events * 20 < before.events, "{before:?} {after:?}");
}

/// The events of the run that the search has reached.
struct Reached(u64);

impl ShrinkObserver for Reached {
    fn progress(&mut self, progress: &ShrinkProgress) {
        self.0 = progress.now.events;
    }
}

/// Returns the result of so many attempts, and the events of the run at which the search stopped.
fn stop_after(capsule: &Capsule, attempts: u64) -> (Shrunk, u64) {
    let options = Options {
        jobs: 1,
        time: None,
        attempts,
    };
    let mut reached = Reached(0);
    let result = shrink(capsule, &options, &AtomicBool::new(false), &mut reached).unwrap();
    (result, reached.0)
}

#[test]
fn a_search_that_stops_at_a_longer_run_returns_the_given_one() {
    let given = shrunk(&failing("leader-isolation", 0, "R4"), 1, 52).capsule;
    // The last of these attempts finds a run that costs less, but has more events.
    let (result, reached) = stop_after(&given, 24);
    assert!(reached > result.before.events, "this test needs a search that grows");
    assert_eq!(result.after, result.before);
}

#[test]
fn a_whole_search_ends_by_itself_and_leaves_no_fault_that_the_failure_can_do_without() {
    let result = shrunk(&failing("leader-isolation", 1, "L2"), 1, 2_000);
    assert!(result.finished && result.attempts < 1_000, "{}", result.attempts);
    assert_eq!(result.after.faults, 1, "{:?}", result.after);
}

#[test]
fn the_search_in_a_stall_takes_no_run_that_is_longer_than_the_given_one() {
    let given = shrunk(&stalling("gusts", 6, "E12", &[]), 1, 7).capsule;
    // The first attempt removes the faults. That run stalls too and costs less, but has more events.
    let (result, reached) = stop_after(&given, 1);
    assert_eq!(reached, result.before.events);
}

#[test]
fn the_search_in_a_long_stall_ends_when_it_gains_nothing() {
    // The deadline counts in election timeouts, and the client retries all that time.
    let slow = [("cluster.election", "5s..10s"), ("time.settle", "600s")];
    let capsule = stalling("gusts", 9, "E19", &slow);
    let result = shrunk(&capsule, 1, 200);
    assert!(result.after.events > 3_000, "the stall stays long: {:?}", result.after);
    assert!(result.finished, "{} attempts", result.attempts);
}

#[test]
fn the_result_does_not_depend_on_the_number_of_threads() {
    let capsule = failing("slow-links", 0, "Q1");
    // The first search is cut short, and the second ends by itself.
    for attempts in [30, u64::MAX] {
        let (one, three) = (shrunk(&capsule, 1, attempts), shrunk(&capsule, 3, attempts));
        assert_eq!((one.attempts, &one.capsule), (three.attempts, &three.capsule));
        assert_eq!([one.finished, three.finished], [attempts > 30; 2]);
    }
}

#[test]
fn what_passes_or_has_become_stale_is_not_shrunk() {
    let mut capsule = failing("slow-links", 0, "Q1");
    let try_it = |capsule: &Capsule| shrink_within(capsule, 1, 5).map(|shrunk| shrunk.after);
    capsule.outcome.signature = Some("linearizable/kv".to_owned());
    assert!(matches!(try_it(&capsule), Err(ShrinkError::Stale { .. })));
    capsule.outcome.signature = None;
    assert_eq!(try_it(&capsule), Err(ShrinkError::Passes));
}

#[test]
fn a_panic_on_another_line_is_the_same_failure_if_its_file_and_text_are() {
    let now = failing("gusts", 21, "S5");
    let edited = |from: &str, to: &str| {
        let mut old = now.clone();
        for text in [&mut old.outcome.signature, &mut old.outcome.message]
            .into_iter()
            .flatten()
        {
            *text = text.replace(".rs:", ".rs:1").replace(from, to);
        }
        old
    };
    let outcome = |old: &Capsule| compare(old, RunOptions::default()).0.outcome;
    let moved = edited("", "");
    assert_ne!(moved.signature(), now.signature());
    assert_eq!(outcome(&moved), Outcome::Reproduced);
    assert_eq!(shrunk(&moved, 1, 5).capsule.signature(), now.signature());
    assert_eq!(outcome(&edited(".rs", "2.rs")), Outcome::Another);
    assert_eq!(outcome(&edited(": ", ": not ")), Outcome::Another);
}

#[test]
fn a_node_that_goes_takes_what_is_about_it_along_and_the_others_close_up() {
    let mut capsule = failing("slow-links", 0, "Q1");
    let strike = |target: u16| ScheduledFault {
        at: Time(5),
        after: 0,
        action: FaultAction::Crash {
            target: Target::Node(NodeId(target)),
            restart_after: None,
        },
    };
    capsule.run_plan.faults = vec![strike(1), strike(2)];
    let without = edits::without_node(&capsule, 1).unwrap();
    assert_eq!(without.run_plan.faults, [strike(1)]);
    let nodes = capsule.scenario.cluster.nodes.largest();
    assert_eq!(without.scenario.cluster.nodes.options(), [nodes - 1]);
    let last = format!("n{}", nodes - 1);
    let names = without
        .run_plan
        .decisions
        .iter()
        .map(|(subject, ..)| subject.to_string());
    assert!(names.into_iter().all(|name| !name.contains(&last)));
}

#[test]
fn an_excerpt_keeps_the_last_faults_in_order_and_closes_the_gaps() {
    const MS: u64 = 1_000_000;
    let fault = |(ms, node)| ScheduledFault {
        at: Time(ms * MS),
        after: 0,
        action: FaultAction::Restart { node: NodeId(node) },
    };
    let mut capsule = failing("calm", 0, "E4");
    capsule.scenario.time.chaos_ns = 9_000 * MS;
    capsule.run_plan.faults = [(1_000, 0), (5_000, 1), (5_010, 2), (8_000, 0)].map(fault).into();
    let excerpt = edits::excerpt(&capsule, 5_000 * MS, 400 * MS, 500 * MS);
    assert_eq!(excerpt.run_plan.faults, [(400, 1), (410, 2), (910, 0)].map(fault));
    assert_eq!(excerpt.scenario.time.chaos_ns, 1_410 * MS);
}

#[test]
fn the_end_of_a_fault_that_was_removed_does_not_stay() {
    let mut capsule = failing("lossy-network", 0, "A1");
    let node = NodeId(0);
    let ends = [FaultAction::Restart { node }, FaultAction::Resume { node }];
    for action in ends.clone() {
        let end = ScheduledFault {
            at: Time(1),
            after: 0,
            action,
        };
        capsule.run_plan.faults.insert(0, end);
    }
    let left = shrunk(&capsule, 1, 20).capsule.run_plan.faults;
    assert!(left.iter().all(|fault| !ends.contains(&fault.action)), "{left:?}");
}

#[test]
fn losses_that_would_leave_no_quorum_do_not_happen() {
    let crash = |node| FaultAction::Crash {
        target: Target::Node(NodeId(node)),
        restart_after: None,
    };
    let mut capsule = failing("calm", 0, "E4");
    assert_eq!(capsule.size().nodes, 3);
    capsule.bug = None;
    capsule.scenario.end_faults_at(1_000_000_000);
    capsule.run_plan.losses = [2, 0, 1].map(crash).into();
    let report = capsule.run(RunOptions {
        run_plan: true,
        ..Default::default()
    });
    assert_eq!(report.failure, None);
    assert_eq!(report.run_plan.unwrap().losses, [crash(2)]);
}

#[test]
fn a_crash_that_waited_for_a_situation_still_strikes_when_nearly_all_before_it_is_gone() {
    // The crash falls between the writes of a vote and its term. At a fixed time, any removal makes it miss them.
    let capsule = failing("transfer-cut", 0, "E2");
    let shrunk = shrunk(&capsule, 2, 1_000);
    let (before, after) = (shrunk.before, shrunk.after);
    assert!(
        after.events * 20 < before.events && after.faults <= 3,
        "{before:?} {after:?}"
    );
    let is_at_disk = |strike: &ScheduledFault| matches!(strike.action, FaultAction::CrashAtDisk { .. });
    assert!(shrunk.capsule.run_plan.faults.iter().any(is_at_disk));
}

#[test]
fn settings_that_are_tried_are_ones_that_a_file_may_have() {
    let capsule = failing("stale-node", 0, "S1");
    let tried = [edits::sooner_snapshots, edits::quieter, edits::plainer].map(|of| of(&capsule));
    assert!(tried.iter().all(|some| !some.is_empty()));
    for candidate in tried.iter().flatten() {
        let read = load("candidate", &candidate.scenario.to_toml(), &[]);
        assert_eq!(read, candidate.scenario);
    }
}

#[test]
fn a_remix_is_a_shorter_legal_run_that_destroys_no_more_than_its_capsule() {
    let damage = |capsule: &Capsule| -> Vec<_> {
        let actions = capsule.run_plan.faults.iter().map(|fault| &fault.action);
        let destroys = |action: &&FaultAction| matches!(action, FaultAction::Wipe { .. } | FaultAction::Disk { .. });
        actions.filter(destroys).map(FaultAction::target).collect()
    };
    let (mut damaged, mut fewer_nodes) = (0, 0);
    for name in ["wiped-disks", "lying-disks", "membership-churn", "partial-partition"] {
        let set = [("time.chaos", "6s"), ("workload.clients", "2"), ("cluster.nodes", "5")];
        let scenario = load_builtin(name, &set);
        let capsule = Capsule::of_seed(name, &scenario, 1, None).unwrap();
        let limits = edits::Limits::new(&capsule, Some(&scenario));
        let mixer = edits::Mixer::new(&capsule, &limits);
        for number in 0..12 {
            let remix = mixer.mix(number);
            remix.check().unwrap();
            assert!(remix.scenario.time.chaos_ns * 2 <= capsule.scenario.time.chaos_ns);
            let mut allowed = damage(&capsule);
            for target in damage(&remix) {
                let place = allowed.iter().position(|other| *other == target);
                allowed.swap_remove(place.unwrap_or_else(|| panic!("{name} {number} damages {target:?} once more")));
                damaged += 1;
            }
            fewer_nodes += usize::from(remix.size().nodes < capsule.size().nodes);
            let failure = remix.run_by(&DecisionSource::Drawn, number, Default::default()).failure;
            assert_eq!(failure.map(|failure| failure.message), None, "{name} {number}");
        }
    }
    assert!(damaged > 0 && fewer_nodes > 0, "{damaged} {fewer_nodes}");
}
