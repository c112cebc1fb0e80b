//! The default scenarios find the classic mistakes of a store, blame none that has no mistake, and say which rule of
//! the file system a failure needs.

mod store;

use crate::lab::{assert_has, listen};
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::shrink::describe_needed_rules;
use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, guarded};
use squall_engine::scenario::{self, Scenario};
use squall_engine::verdict::{Failure, FailureKind};
use squall_tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{Error, Host, Service};
use squall_tokio::sync::mpsc;
use std::sync::atomic::AtomicBool;
use store::{MISTAKES, Mistake, Store};

const RUNS: u64 = 50;
/// The default scenarios of a single server that have crashes.
const SCENARIOS: [&str; 5] = ["crashes", "unsynced-names", "failing-disks", "disk-errors", "swarm"];

struct Server {
    mistake: Option<Mistake>,
}

/// A line, and where its answer goes.
type Request = (String, mpsc::UnboundedSender<String>);

async fn answer(stream: TcpStream, requests: mpsc::UnboundedSender<Request>) -> Result<(), Error> {
    let mut stream = BufReader::new(stream);
    let (done, mut answers) = mpsc::unbounded_channel();
    let mut line = String::new();
    while stream.read_line(&mut line).await? > 0 && line.pop() == Some('\n') {
        requests.send((std::mem::take(&mut line), done.clone()))?;
        let text = answers.recv().await.unwrap_or_default();
        stream.write_all(format!("{text}\n").as_bytes()).await?;
    }
    Ok(())
}

impl Service for Server {
    type Client = BufReader<TcpStream>;

    fn name(&self) -> &'static str {
        format!("store-{}", self.mistake.map_or(99, |it| it as u8)).leak()
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn is_single(&self) -> bool {
        true
    }

    fn has_own_processes(&self) -> bool {
        false
    }

    async fn serve(&self, _: Host) -> Result<(), Error> {
        let mut store = Store::open(self.mistake).await?;
        let (requests, mut queue) = mpsc::unbounded_channel::<Request>();
        let listener = listen().await;
        squall_tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let requests = requests.clone();
                squall_tokio::spawn(async move { _ = answer(stream, requests).await });
            }
        });
        while let Some((line, done)) = queue.recv().await {
            _ = done.send(match line.split_once('=') {
                Some((key, text)) => store.set(key, text).await.map(|()| String::new())?,
                None => store.get(&line),
            });
        }
        Ok(())
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<Self::Client, Error> {
        Ok(BufReader::new(TcpStream::connect(host.address(node, 7)).await?))
    }

    async fn call(&self, server: &mut Self::Client, operation: Operation, _: Attempt) -> Result<Reply, Error> {
        let request = match &operation {
            Operation::Read { key } => format!("k{key}\n"),
            Operation::Write { key, value } => format!("k{key}={value}\n"),
            _ => unreachable!("a register is only read and written"),
        };
        server.write_all(request.as_bytes()).await?;
        let mut line = String::new();
        server.read_line(&mut line).await?;
        let value = line.strip_suffix('\n').ok_or("the server has hung up")?.into();
        Ok(match operation {
            Operation::Read { .. } => Reply::Value { value },
            _ => Reply::Done,
        })
    }
}

fn load(mistake: Option<Mistake>, names: &[&str], set: &[(&str, &str)]) -> Vec<Scenario> {
    let info = squall_tokio::sim::register(Server { mistake }).info();
    let set: Vec<_> = set
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect();
    let parse = |name: &&str| {
        let builtin = info.scenario(name).unwrap();
        scenario::parse(name, builtin.text, &set, &info.known).unwrap_or_else(|error| panic!("{error}"))
    };
    names.iter().map(parse).collect()
}

/// Runs the scenarios in turn, and returns the number of the first run that fails, with its failure.
fn find_failure(scenarios: &[Scenario], runs: std::ops::Range<u64>) -> Option<(u64, Failure)> {
    let count = scenarios.len() as u64;
    runs.into_iter().find_map(|run| {
        let report = guarded(&scenarios[(run % count) as usize], run / count, RunOptions::default());
        Some((run, report.failure?))
    })
}

#[test]
fn the_store_without_a_mistake_passes() {
    assert_eq!(find_failure(&load(None, &SCENARIOS, &[]), 0..RUNS), None);
}

#[test]
fn each_classic_mistake_falls_within_fifty_runs() {
    let is_found = |mistake: &Mistake| {
        let found = find_failure(&load(Some(*mistake), &SCENARIOS, &[]), 0..RUNS);
        found.is_some_and(|(_, failure)| matches!(failure.kind, FailureKind::Safety | FailureKind::Liveness))
    };
    assert_eq!(
        Vec::from_iter(MISTAKES.iter().filter(|mistake| !is_found(mistake))),
        [&MISTAKES[0]; 0]
    );
}

/// Prints the runs needed for each mistake, which the crate's README sums up.
#[test]
#[ignore = "it is a measurement, and takes a minute or two"]
fn measure() {
    for mistake in MISTAKES.map(Some).into_iter().chain([None]) {
        let scenarios = load(mistake, &SCENARIOS, &[]);
        // Other seeds than those of the tests.
        let count_runs = |sweep: u64| {
            let first = 100_000 * sweep;
            find_failure(&scenarios, first..first + 4 * RUNS).map(|(run, _)| run - first + 1)
        };
        let runs: Vec<_> = (1..=10).map(count_runs).collect();
        println!("{mistake:?}: {runs:?}");
        assert_eq!(runs.iter().all(Option::is_none), mistake.is_none());
    }
}

/// Returns the failure of a mistake, and the lines on what it needs.
fn explain(mistake: Mistake, scenario: &str) -> (String, String) {
    let scenarios = load(Some(mistake), &[scenario], &[]);
    let (seed, failure) = find_failure(&scenarios, 0..RUNS).unwrap();
    let capsule = Capsule::of_seed(scenario, &scenarios[0], seed, None).unwrap();
    (
        failure.message,
        describe_needed_rules(&capsule, &AtomicBool::new(false)).join("\n"),
    )
}

#[test]
fn a_report_tells_a_bug_on_ext4_from_one_that_only_posix_allows() {
    let (message, needs) = explain(Mistake::NoSyncOfNewDirectory, "unsynced-names");
    assert!(
        !message.contains("unrelated") && !message.contains("`disk."),
        "{message}"
    );
    assert_has(
        &needs,
        &["it needs: a name or a length is saved only", "unlikely on ext4"],
    );

    let (_, needs) = explain(Mistake::NoSyncOfLog, "unsynced-names");
    assert_has(&needs, &["it can happen on ext4"]);
    assert!(!needs.contains("directory_sync"), "{needs}");

    let (_, needs) = explain(Mistake::NoSyncBeforeRename, "crashes");
    assert_has(&needs, &["`disk.safe_replace=true`", "unlikely on ext4"]);

    let (_, needs) = explain(Mistake::TrustsOrderOfListing, "crashes");
    assert_has(&needs, &["`disk.ordered_listings=true`", "it can happen on ext4"]);
}

#[test]
fn the_setting_that_a_report_names_turns_its_rule_off() {
    for (mistake, setting) in [
        (Mistake::TrustsLength, ("disk.safe_append", "true")),
        (Mistake::TrustsOrderOfListing, ("disk.ordered_listings", "true")),
        (Mistake::NoSyncOfNewDirectory, ("disk.directory_sync", "false")),
    ] {
        let scenarios = load(Some(mistake), &SCENARIOS[..2], &[setting]);
        assert_eq!(find_failure(&scenarios, 0..12), None, "{mistake:?}");
    }
}
