//! A paused run continues as the whole run would, or in other ways.

use crate::load_builtin;
use simulator::Time;
use squall_engine::run::run;
use squall_engine::scenario::Scenario;
use squall_engine::swarm;
use squall_engine::system::PlantedBug;
use squall_run::run::*;
use squall_run::setup::Parameters;

const SEED: u64 = 1;

fn stale_reads() -> (Scenario, Option<&'static PlantedBug>) {
    let scenario = load_builtin("leader-isolation", &[]);
    let scenario = swarm::resolve(&scenario, SEED)
        .expect("nothing is overridden")
        .into_owned();
    (scenario, Some(raft_kv::bug("L2").expect("a planted bug")))
}

#[test]
fn standing_still_on_the_way_changes_nothing() {
    let (scenario, bug) = stale_reads();
    let options = RunOptions {
        bug,
        ..RunOptions::default()
    };
    let whole = run(&scenario, SEED, options).failure.expect("it fails");
    let draw = Parameters::new(&scenario, SEED);
    let mut fork = Fork::new(&scenario, &draw, SEED, bug).unwrap();
    for tenths in 0..=30 {
        fork.advance(Time(tenths * 100_000_000)).unwrap();
    }
    assert_eq!(*fork.advance(Time::MAX).unwrap_err(), whole);
}

#[test]
fn what_is_on_its_way_is_decided_and_what_is_not_yet_drawn_is_open() {
    let (scenario, bug) = stale_reads();
    let draw = Parameters::new(&scenario, SEED);
    let mut fork = Fork::new(&scenario, &draw, SEED, bug).unwrap();
    let failed_at = 3_070_083_444;
    let until = Time(failed_at + 250_000_000);
    fork.advance(Time(2_000_000_000)).unwrap();
    let early: Vec<_> = (0..6).map(|number| fork.future(number, until, false)).collect();
    assert!(early.iter().any(Option::is_none), "{early:?}");
    assert_eq!(early[3], fork.future(3, until, false), "a number is one future");
    fork.advance(Time(failed_at - 1_000)).unwrap();
    for number in 0..6 {
        let late = fork.future(number, until, false).expect("the read is on its way");
        assert_eq!(late.signature, "read-freshness/stale-read");
    }
}

#[test]
fn a_run_that_passes_is_over_however_often_it_stands_still() {
    let (scenario, _) = stale_reads();
    let draw = Parameters::new(&scenario, SEED);
    let mut fork = Fork::new(&scenario, &draw, SEED, None).unwrap();
    for seconds in [19, 20, 20, 21] {
        fork.advance(Time(seconds * 1_000_000_000)).unwrap();
    }
    fork.advance(Time::MAX).unwrap();
    assert!(fork.future(1, Time::MAX, true).is_none());
}
