use super::*;
use proptest::prelude::*;
use raft_kv::find;
use simulator::{TraceEvent, TraceSink};
use squall_engine::internal::divergence;
use squall_run::run::{RunOptions, RunRequest, guarded};
use squall_run::verdict::FailureKind;
use squall_scenario::scenario::parse;

pub(super) fn calm() -> Scenario {
    let short = [("time.chaos".to_owned(), "200ms".to_owned())];
    parse("calm", find("calm").unwrap().text, &short, &raft_kv::known()).unwrap()
}

pub(super) fn plan(scenarios: &[Scenario], seeds: Seeds) -> Sweep<'_> {
    Sweep {
        scenarios,
        seeds,
        bug: None,
        jobs: 1,
        time: None,
        max_fail: 1,
        verify_every: 0,
        isolation: None,
    }
}

pub(super) fn outcome(signature: Option<&str>) -> JobOutcome {
    let failure = signature.map(|place| Failure::new(FailureKind::Safety, "p", place, String::new()));
    let tally = Tally {
        runs: 1,
        failed: u64::from(failure.is_some()),
        ..Tally::default()
    };
    JobOutcome {
        tally,
        failure,
        follow_up: None,
    }
}

#[test]
fn a_range_of_seeds_wraps() {
    assert_eq!(
        Seeds::Range {
            first: u64::MAX,
            count: 2
        }
        .at(1),
        0
    );
}

#[test]
fn a_sample_is_run_twice_and_every_run_is_counted() {
    let scenarios = [calm(), calm()];
    let seeds = Seeds::Range { first: 6, count: 5 };
    let report = sweep(
        &Sweep {
            verify_every: 2,
            ..plan(&scenarios, seeds)
        },
        &AtomicBool::new(false),
        &mut (),
    );
    assert!(report.groups.is_empty(), "{:?}", report.groups);
    let counts = |tally: &Tally| (tally.runs, tally.verified, tally.failed);
    assert_eq!(
        report.scenarios.iter().map(counts).collect::<Vec<_>>(),
        [(5, 3, 0), (5, 3, 0)]
    );
    assert!(!report.stopped_early && !report.interrupted);
}

#[test]
fn a_timed_sweep_does_not_run_its_whole_opening_twice() {
    let scenarios = [calm(), calm(), calm()];
    let sweep = Sweep {
        verify_every: 3,
        ..plan(&scenarios, Seeds::Range { first: 0, count: 3 })
    };
    let jobs = jobs::Jobs::new(&sweep, &SweepState::new(3).with_shares(&[], true));
    let tasks = (0..9).filter_map(|index| jobs::Task::of_turn(index, &jobs.schedule));
    let twice = Vec::from_iter(tasks.filter(|task| jobs.runs_twice(task)).map(|task| task.index));
    assert_eq!(twice, [0, 5, 7], "one in each round, and one of each scenario");
}

#[test]
fn an_interrupted_sweep_and_one_without_time_start_nothing() {
    let scenarios = [calm()];
    let seeds = Seeds::Range { first: 0, count: 1000 };
    let report = sweep(&plan(&scenarios, seeds.clone()), &AtomicBool::new(true), &mut ());
    assert!(report.interrupted && report.scenarios[0].runs == 0);
    let no_time = Sweep {
        time: Some(Duration::ZERO),
        ..plan(&scenarios, seeds)
    };
    let report = sweep(&no_time, &AtomicBool::new(false), &mut ());
    assert!(!report.interrupted && report.scenarios[0].runs == 0);
}

#[test]
fn the_shortest_time_is_good_for_one_run_on_each_thread() {
    let scenarios = [calm()];
    let hardly_any_time = Sweep {
        time: Some(Duration::from_nanos(1)),
        jobs: 2,
        ..plan(&scenarios, Seeds::Range { first: 0, count: 1000 })
    };
    let report = sweep(&hardly_any_time, &AtomicBool::new(false), &mut ());
    assert_eq!((report.scenarios[0].runs, report.out_of_time), (2, 998));
}

#[test]
fn a_panic_in_a_run_is_its_failure() {
    let mut broken = calm();
    // A scenario file cannot express this. The core rejects it with an assertion.
    broken.cluster.heartbeat_ns = 2 * broken.cluster.election.max_ns;
    let scenarios = [broken];
    let report = sweep(
        &plan(&scenarios, Seeds::List(vec![3])),
        &AtomicBool::new(false),
        &mut (),
    );
    assert_eq!(
        (report.groups[0].failure.kind, report.groups.len()),
        (FailureKind::Panic, 1)
    );
    assert!(
        report.groups[0].failure.signature.starts_with("panic/"),
        "{:?}",
        report.groups[0].failure
    );
}

#[test]
fn two_runs_that_differ_are_a_failure_of_their_own() {
    let scenario = calm();
    let run = |seed| guarded(&scenario, seed, RunOptions::default());
    assert_eq!(divergence::compare_reports(&scenario, None, &run(1), &run(1)), None);
    let failure = divergence::compare_reports(&scenario, None, &run(1), &run(2)).unwrap();
    assert_eq!(
        (failure.kind, failure.signature.as_str()),
        (FailureKind::NonDeterminism, "non-determinism/digest")
    );
    assert!(failure.details.contains("not known"), "{}", failure.details);
}

/// Runs `calm` and streams its trace to `sink`.
fn tell(sink: Box<dyn TraceSink>) {
    RunRequest::new(&calm(), 1, RunOptions::default())
        .with_sink(Some(sink))
        .execute_guarded();
}

#[test]
fn two_runs_of_one_seed_part_nowhere_and_others_at_an_event_that_is_named() {
    assert_eq!(divergence::of_runs(tell, tell), None);
    let other = |sink| {
        RunRequest::new(&calm(), 2, RunOptions::default())
            .with_sink(Some(sink))
            .execute_guarded();
    };
    let place = divergence::of_runs(tell, other).unwrap();
    assert!(place.starts_with("after ") && place.lines().count() == 3, "{place}");
}

#[test]
fn a_run_parts_from_a_trace_at_the_first_event_that_differs() {
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    let trace = guarded(&calm(), 1, options).trace;
    let against = |trace: &[TraceEvent]| {
        let lines = trace.iter().map(|event| serde_json::to_string(event).unwrap());
        let mut lines = lines.collect::<Vec<_>>().into_iter();
        divergence::of_run(move || lines.next(), tell)
    };
    assert_eq!(against(&trace), None);
    let mut bent = trace.clone();
    bent[9].t += 1;
    bent[20].t += 1;
    let place = against(&bent).unwrap();
    assert!(place.starts_with("after 9 equal events:\n  {"), "{place}");
    let place = against(&trace[..5]).unwrap();
    assert!(
        place.starts_with("after 5 equal events:\n  (the trace ends)\n  {"),
        "{place}"
    );
    let mut longer = trace.clone();
    longer.push(trace[0].clone());
    let place = against(&longer).unwrap();
    assert!(place.ends_with("\n  (the trace ends)"), "{place}");
}

#[test]
fn failures_are_grouped_and_the_lowest_seed_stands_for_its_group() {
    let scenarios = [calm()];
    let sweep = Sweep {
        max_fail: 0,
        ..plan(&scenarios, Seeds::Range { first: 100, count: 9 })
    };
    let mut fold = Fold::new(&sweep, SweepState::new(sweep.scenarios.len()));
    for (index, place) in [(3, Some("a")), (1, Some("b")), (0, None), (2, Some("a"))] {
        fold.early.insert(index, outcome(place));
        fold.fold_ready(&mut ());
    }
    let groups: Vec<_> = fold
        .groups
        .iter()
        .map(|group| (&*group.failure.signature, group.count, group.seed))
        .collect();
    assert_eq!(groups, [("p/b", 1, Some(101)), ("p/a", 2, Some(102))]);
}

proptest! {
    /// The fold, including an early stop, does not depend on the order in which outcomes arrive.
    #[test]
    fn the_fold_does_not_depend_on_the_order_of_arrival(
        fails in prop::collection::vec(prop::option::weighted(0.2, 0_u8..4), 1..40),
        order in any::<prop::sample::Index>(),
        stride in 1_usize..40,
        max_fail in 0_usize..4,
    ) {
        let scenarios = [calm()];
        let sweep = Sweep { max_fail, ..plan(&scenarios, Seeds::Range { first: 0, count: 40 }) };
        let folded = |indices: &[usize]| {
            let mut fold = Fold::new(&sweep, SweepState::new(sweep.scenarios.len()));
            for &index in indices {
                fold.early.insert(index as u64, outcome(fails[index].map(|place| place.to_string()).as_deref()));
                fold.fold_ready(&mut ());
            }
            let groups: Vec<_> = fold.groups.iter().map(|group| (group.failure.clone(), group.count, group.seed)).collect();
            (groups, fold.tallies[0].runs, fold.failed, fold.is_over)
        };
        let in_turn: Vec<usize> = (0..fails.len()).collect();
        let mut shuffled = in_turn.clone();
        shuffled.rotate_left(order.index(fails.len()));
        shuffled.sort_by_key(|index| (index * stride) % fails.len());
        prop_assert_eq!(folded(&in_turn), folded(&shuffled));
    }
}
