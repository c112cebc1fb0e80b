//! Executes runs for the tool, in one process and without artifacts. This file is compiled into the mutated workspace,
//! not into the tool.

mod protocol;

use protocol::{Finding, HUNG, Kind, RUN_PATIENCE, Request, Response, SLOW, View};
use squall::scenario::Scenario;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use squall_base::clock::{Stopwatch, ThreadStopwatch};
use squall_run::run::{MUST_NOT_HAPPEN, Probe, RunRequest, registry};
use squall::run::RunOptions;
use squall::system::Info;
use squall::internal::tally::Tally;
use squall::verdict::{Failure, FailureKind};
use squall_run::verdict::{LINEARIZABLE, RECOVERS};
use squall::internal::expectation;
use squall_run::panics;

/// The number of the current run if it has a mutant, and otherwise 0.
static RUN: AtomicU64 = AtomicU64::new(0);
/// The number of events so far.
static EVENTS: AtomicU64 = AtomicU64::new(0);

fn main() {
    let patience = std::env::args().nth(1).and_then(|millis| millis.parse().ok());
    let patience = Duration::from_millis(patience.expect("the CPU time of one event, in milliseconds"));
    std::thread::spawn(move || exit_if_stuck(&EVENTS, patience, HUNG));
    std::thread::spawn(move || exit_if_stuck(&RUN, patience * RUN_PATIENCE, SLOW));
    let systems = [
        raft_kv::info(),
        paxos::info(),
        primary_backup::info(),
        abd_register::info(),
    ];
    assert!(
        systems[0].bugs.is_empty(),
        "the worker stands for a build without raft-kv's planted bugs: let no dependency switch them on"
    );
    let parse_all = |system: &'static Info| {
        system.scenarios.iter().map(|builtin| {
            let scenario = squall::scenario::parse(builtin.name, builtin.text, &[], &system.known);
            scenario.unwrap_or_else(|error| panic!("{error}"))
        })
    };
    let scenarios: Vec<Scenario> = systems.into_iter().flat_map(parse_all).collect();
    let listed = scenarios.iter().map(|scenario| protocol::Scenario {
        system: scenario.known.system.to_owned(),
        name: scenario.name.clone(),
        share: registry::of(scenario).share_of(&scenario.name).into(),
        is_swarm: scenario.swarm.is_some(),
    });
    print_line(&listed.collect::<Vec<_>>());
    for (line, number) in std::io::stdin().lines().map_while(Result::ok).zip(1..) {
        let request: Request = serde_json::from_str(&line).expect("a request");
        RUN.store(request.mutant.map_or(0, |_| number), Relaxed);
        let response = execute(scenarios[request.run.scenario].clone(), request);
        RUN.store(0, Relaxed);
        print_line(&response);
    }
}

fn print_line(value: &impl serde::Serialize) {
    println!("{}", serde_json::to_string(value).expect("plain data"));
}

/// Exits with `code` once a mutant has kept `counter` unchanged for `patience` of CPU time.
fn exit_if_stuck(counter: &AtomicU64, patience: Duration, code: i32) {
    let (mut seen, mut since) = (0, Stopwatch::start());
    loop {
        std::thread::sleep(Duration::from_millis(50));
        let count = counter.load(Relaxed);
        if RUN.load(Relaxed) == 0 || count != seen {
            (seen, since) = (count, Stopwatch::start());
        } else if since.cpu() > Some(patience) {
            std::process::exit(code);
        }
    }
}

fn execute(mut scenario: Scenario, request: Request) -> Response {
    let system = registry::of(&scenario);
    let expect = &mut scenario.expect;
    match request.view {
        View::Harness => {}
        View::Generic => expect.properties.retain(|name| !is_specific(system, name)),
        View::Clients => expect.properties = vec![LINEARIZABLE.to_owned(), RECOVERS.to_owned()],
    }
    if request.view != View::Harness {
        // Either would keep the contract running, and a panic in it would count as a kill.
        expect.never.clear();
        expect.reach.clear();
    }
    let watch = ThreadStopwatch::start();
    let count = || EVENTS.store(EVENTS.load(Relaxed) + 1, Relaxed);
    let probe = match system.name {
        "raft-kv" => Probe::new::<raft_kv::RaftKv>(move |_, _| count()),
        "paxos" => Probe::new::<paxos::Paxos>(move |_, _| count()),
        "primary-backup" => Probe::new::<primary_backup::PrimaryBackup>(move |_, _| count()),
        _ => Probe::new::<abd_register::AbdRegister>(move |_, _| count()),
    };
    let probe = probe;
    switch::select(request.mutant, request.is_probed);
    count();
    let report = panics::caught(|| {
        RunRequest::new(&scenario, request.run.seed, RunOptions::default())
            .with_probe(probe)
            .execute()
    });
    let mut response = Response::default();
    let failure = match report {
        Ok(report) => {
            let thin = expectation::coverage(&scenario, &Tally::of(&report)).thin;
            response.missed = thin.into_iter().map(|goal| (goal.what, goal.enough)).collect();
            response.digest = report.digest.to_string();
            expectation::judged(&scenario, report.failure)
        }
        Err(failure) => Some(*failure),
    };
    Response {
        finding: failure.and_then(|failure| classify(system, failure)),
        infected: switch::infected(),
        micros: watch.cpu().as_micros() as u64,
        ..response
    }
}

fn is_specific(system: &Info, property: &str) -> bool {
    system.specific_properties().any(|name| name == property)
}

/// Classifies a failure. A checker that gives up has found nothing.
fn classify(system: &Info, failure: Failure) -> Option<Finding> {
    let kind = match (failure.kind, &*failure.property) {
        (_, "run" | "runs-on") => Kind::Hang,
        (FailureKind::Inconclusive | FailureKind::NonDeterminism, _) => return None,
        (FailureKind::Safety, LINEARIZABLE) => Kind::History,
        _ if failure.is_conformance() => Kind::Conformance,
        (FailureKind::Safety, name) if is_specific(system, name) || name == MUST_NOT_HAPPEN => Kind::OwnProperty,
        (FailureKind::Safety, _) => Kind::Property,
        (FailureKind::Liveness, _) => Kind::Liveness,
        (FailureKind::Panic | FailureKind::Harness, _) => Kind::Panic,
    };
    Some(Finding {
        kind,
        signature: failure.signature,
        message: failure.message,
    })
}
