//! Runs a server and a client that are given as closures.

use serde_json::Value;
use simulator::TraceEvent;
use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, RunReport};
use squall_engine::scenario::{self, Scenario};
use squall_tokio::net::TcpListener;
use squall_tokio::sim::{Error, Host, Service, Sim};
use std::pin::Pin;
use std::sync::atomic::{AtomicU32, Ordering};

pub(crate) type Work = Pin<Box<dyn Future<Output = Result<(), Error>>>>;
type Program = Box<dyn Fn(Host) -> Work + Send + Sync + std::panic::RefUnwindSafe>;

struct Lab {
    name: &'static str,
    serve: Program,
    call: Program,
    has_own_processes: bool,
}

impl Service for Lab {
    type Client = Host;

    fn name(&self) -> &'static str {
        self.name
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    fn has_own_processes(&self) -> bool {
        self.has_own_processes
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        (self.serve)(host).await
    }

    async fn connect(&self, host: Host, _: NodeId) -> Result<Host, Error> {
        Ok(host)
    }

    async fn call(&self, host: &mut Host, _: Operation, _: Attempt) -> Result<Reply, Error> {
        (self.call)(host.clone()).await.map(|()| Reply::Done)
    }

    fn resolve(name: &str) -> Option<NodeId> {
        (name == "server").then_some(NodeId(0))
    }
}

/// Two nodes and one client for two seconds, a millisecond apart and never late, with whatever `set` changes or adds.
pub(crate) fn describe(service: impl Service, set: &[(&str, &str)], more: &str) -> Scenario {
    let text = format!(
        "schema = \"squall-scenario/1\"\nname = \"lab\"\nsystem.task_delays = \"0%\"\n\
         [cluster]\nnodes = 2\n[time]\nchaos = \"2s\"\n\
         settle = \"20s\"\n[network]\nlatency = \"1ms\"\nclient_latency = \"1ms\"\n[workload]\nclients = 1\n{more}"
    );
    let set: Vec<_> = set
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect();
    let known = squall_tokio::sim::register(service).info().known;
    scenario::parse("lab", &text, &set, &known).unwrap_or_else(|error| panic!("{error}"))
}

pub(crate) fn with_client<
    S: Future<Output = Result<(), Error>> + 'static,
    C: Future<Output = Result<(), Error>> + 'static,
>(
    set: &[(&str, &str)],
    more: &str,
    serve: fn(Host) -> S,
    call: fn(Host) -> C,
) -> Scenario {
    describe(make_lab(serve, call), set, more)
}

pub(crate) fn make_lab<S, C>(serve: fn(Host) -> S, call: fn(Host) -> C) -> impl Service
where
    S: Future<Output = Result<(), Error>> + 'static,
    C: Future<Output = Result<(), Error>> + 'static,
{
    make_lab_with(serve, call, false)
}

fn make_lab_with<S, C>(serve: fn(Host) -> S, call: fn(Host) -> C, has_own_processes: bool) -> Lab
where
    S: Future<Output = Result<(), Error>> + 'static,
    C: Future<Output = Result<(), Error>> + 'static,
{
    static COUNT: AtomicU32 = AtomicU32::new(0);
    Lab {
        name: format!("lab-{}", COUNT.fetch_add(1, Ordering::Relaxed)).leak(),
        serve: Box::new(move |host| Box::pin(serve(host))),
        call: Box::new(move |host| Box::pin(call(host))),
        has_own_processes,
    }
}

/// Describes nodes whose client does nothing.
pub(crate) fn nodes<S: Future<Output = Result<(), Error>> + 'static>(
    set: &[(&str, &str)],
    more: &str,
    serve: fn(Host) -> S,
) -> Scenario {
    let set = [set, &[("workload.operations", "1")]].concat();
    with_client(&set, more, serve, |_| async { Ok(()) })
}

/// The same, with a process for each node.
pub(crate) fn own_nodes<S: Future<Output = Result<(), Error>> + 'static>(
    set: &[(&str, &str)],
    serve: fn(Host) -> S,
) -> Scenario {
    let set = [set, &[("workload.operations", "1")]].concat();
    describe(make_lab_with(serve, |_| async { Ok(()) }, true), &set, "")
}

pub(crate) fn run(scenario: &Scenario, seed: u64) -> RunReport {
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    squall_engine::run::guarded(scenario, seed, options)
}

#[track_caller]
pub(crate) fn pass(scenario: &Scenario, seed: u64) -> RunReport {
    let report = run(scenario, seed);
    assert_eq!(report.failure, None, "seed {seed}");
    report
}

pub(crate) fn list<'a>(report: &'a RunReport, kind: &'a str) -> impl Iterator<Item = &'a TraceEvent> {
    report.trace.iter().filter(move |event| event.kind == kind)
}

/// Tells the test something, through the trace.
pub(crate) fn say(host: &Host, what: impl serde::Serialize) {
    host.trace("says", serde_json::json!({ "what": what }));
}

pub(crate) fn said(report: &RunReport) -> Vec<Value> {
    list(report, "says")
        .map(|event| event.fields.get("what").unwrap().clone())
        .collect()
}

pub(crate) async fn listen() -> TcpListener {
    TcpListener::bind("0.0.0.0:7").await.unwrap()
}

pub(crate) async fn forever() -> Result<(), Error> {
    std::future::pending().await
}

/// A fault at one moment.
pub(crate) fn fault(kind: &str, at: &str, more: &str) -> String {
    format!("[[fault]]\nkind = \"{kind}\"\nat = \"{at}\"\n{more}\n")
}

/// Runs a test whose capsules are not kept.
pub(crate) fn try_sim(sim: Sim) -> Result<(), String> {
    // The test's own process must find the same folder, so its name cannot be random.
    let test = std::thread::current().name().unwrap().replace(':', "-");
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    _ = std::fs::remove_dir_all(&folder);
    sim.keeping_in(folder).try_run()
}

/// Asserts that the text has these parts, wherever its lines break.
#[track_caller]
pub(crate) fn assert_has(text: &str, parts: &[&str]) {
    let joined = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(joined.contains(part), "no \"{part}\" in:\n{text}");
    }
}

/// Asserts that a test fails, and that its report has these parts.
#[track_caller]
pub(crate) fn assert_fails(sim: Sim, parts: &[&str]) {
    assert_has(&try_sim(sim).unwrap_err(), parts);
}

/// Runs one ignored test of this program, which must pass, and returns what a user would see on standard error.
pub(crate) fn read_errors_of(test: &str, variables: &[(&str, &str)]) -> String {
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    command.args([test, "--exact", "--ignored"]).env_remove("SQUALL_PRINT");
    let output = command.envs(variables.iter().copied()).output().unwrap();
    let results = String::from_utf8_lossy(&output.stdout);
    assert!(results.contains("1 passed"), "{results}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}
