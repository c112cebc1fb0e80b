use super::added_fault::AddedFault;
use super::needs::Needs;
use super::*;
use raft_kv::find;
use simulator::Time;
use squall_engine::internal::capsule::Capsule;
use squall_run::situations::{Landmark, Sighting, Situation};
use squall_scenario::scenario::parse;

fn scenario(name: &str) -> Scenario {
    parse(name, find(name).unwrap().text, &[], &raft_kv::known()).unwrap()
}

fn sighted() -> RunOptions {
    RunOptions {
        sightings: true,
        ..RunOptions::default()
    }
}

/// Returns the first futures that have two branches, and every run before them.
fn twice_branched(swarm: &Scenario) -> (Vec<CandidateOutcome>, Vec<CandidateOutcome>) {
    let (mut search, mut before) = (
        Search::new(std::slice::from_ref(swarm), Strategy::Branch, 0, Some(8)),
        Vec::new(),
    );
    loop {
        let outcomes = search.propose().run(swarm, sighted());
        if outcomes[0].candidate.branch_points.len() == 2 {
            return (outcomes, before);
        }
        outcomes.iter().for_each(|outcome| search.learn(outcome));
        before.extend(outcomes);
        assert!(before.len() < 300, "no branch was branched");
    }
}

#[test]
fn a_search_is_the_same_on_any_number_of_threads() {
    let explored = |jobs| {
        let exploration = Exploration {
            scenarios: &[scenario("pairwise")],
            strategy: Strategy::Branch,
            seed: 1 << 40,
            plain: Some(8),
            bug: None,
            jobs,
            runs: Some(55),
            time: None,
            max_fail: 0,
        };
        let report = explore(&exploration, &AtomicBool::new(false), |_, _| {});
        assert!(report.runs == 55 && report.steered > 8, "{report:?}");
        (report.steered, report.states, report.events, report.failed)
    };
    assert_eq!(explored(1), explored(3));
}

#[test]
fn a_future_shares_its_parents_past_and_is_the_same_on_a_copy_alone_and_as_a_capsule() {
    let swarm = scenario("pairwise");
    let (futures, before) = twice_branched(&swarm);
    assert_ne!(futures[0].sightings, futures[1].sightings);
    for future in futures {
        let mut parent = future.candidate.clone();
        let at = parent.branch_points.pop().unwrap().at;
        let parent = before.iter().find(|run| run.candidate == parent).unwrap();
        let past = parent.sightings.partition_point(|sighting| sighting.at <= at);
        assert_eq!(future.sightings[..past], parent.sightings[..past]);

        let alone = future.candidate.run(&swarm, sighted());
        assert_eq!((alone.events, &alone.sightings), (future.events, &future.sightings));
        let capsule = Capsule::of_candidate("pairwise", &swarm, &future.candidate, None).unwrap();
        assert_eq!(capsule.run(sighted()).sightings, future.sightings);
        assert!(capsule.origin.steered);
    }
}

#[test]
fn an_early_branch_of_a_fast_cluster_is_a_valid_scenario() {
    let fast = [
        ("cluster.election", "2ms..4ms"),
        ("cluster.heartbeat", "1ms"),
        ("network.latency", "50us..100us"),
        ("disk.sync", "50us..100us"),
    ];
    let fast = fast.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let known = raft_kv::known();
    let calm = parse("calm", find("calm").unwrap().text, &fast, &known).unwrap();
    let mut candidate = Candidate::of_seed(0, 0);
    let (at, seed, faults) = (Time(1), 0, Vec::new());
    candidate
        .branch_points
        .push(candidate::BranchPoint { at, seed, faults });
    parse("calm", &candidate.resolve(&calm).to_toml(), &[], &known).unwrap();
}

#[test]
fn the_archive_returns_to_what_is_rare() {
    let mut run = Batch(vec![Candidate::of_seed(0, 0)])
        .run(&scenario("gusts"), sighted())
        .remove(0);
    let mut archive = archive::Archive::default();
    for seed in 0..200 {
        let situation = if seed == 77 {
            Situation::FigureEight
        } else {
            Situation::LeaderElected
        };
        run.candidate.seed = seed;
        run.sightings = vec![Sighting {
            landmark: Landmark::Situation(situation),
            at: Time(5),
        }];
        archive.add(&run, &[situation]);
    }
    let stream = &mut Stream::new(0, "test", 0);
    let rare = (0..20).filter(|_| archive.draw(stream).unwrap().run.seed == 77);
    assert!(rare.count() >= 18);
}

#[test]
fn a_needed_ingredient_is_told_from_bystanders() {
    let mut needs = Needs::default();
    for run in 0..300 {
        let reached = [Situation::LeaseHeld; 1];
        needs.add(&[run % 10, 10 + run % 3], &reached[..usize::from(run % 10 == 4)]);
    }
    assert_eq!(needs.draw(&mut Stream::new(0, "test", 0)), [4]);
}

#[test]
fn a_written_scenario_gets_no_kind_of_fault_that_it_lacks() {
    for (name, has_faults) in [("calm", false), ("leader-isolation", true)] {
        let scenario = scenario(name);
        for variant in 0..20 {
            let fault = AddedFault { on: None, variant }.fault(&scenario, false, Time(1));
            assert_eq!(fault.is_some(), has_faults);
            assert!(fault.is_none_or(|fault| scenario.faults.iter().any(|own| own.kind.name() == fault.kind.name())));
        }
    }
}

#[test]
fn a_branch_keeps_late_commands_and_an_expected_failure_is_not_branched() {
    let mut written = scenario("membership-churn");
    let late = written.time.chaos_ns - 5;
    written.operator.as_mut().unwrap().every.min_ns = late;
    let mut candidate = Candidate::of_seed(0, 0);
    candidate.branch_points.push(candidate::BranchPoint {
        at: Time(1),
        seed: 0,
        faults: Vec::new(),
    });
    assert!(candidate.resolve(&written).time.chaos_ns > late);

    let mut failing = scenario("gusts");
    failing.expect.verdict = squall_scenario::scenario::Verdict::LivenessViolation;
    let outcomes = Batch::of(Candidate::of_seed(0, 0)).run(&failing, sighted());
    assert_eq!(outcomes[0].branchable_until, Time(0));
}
