//! Correct services of unusual shape pass, and a pass is earned.

use crate::lab::*;
use squall_engine::internal::tally::Tally;
use squall_engine::internal::{account, expectation};
use squall_engine::prelude::*;
use squall_engine::run::{RunOptions, guarded};
use squall_engine::scenario::{self, Scenario};
use squall_tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use squall_tokio::net::{TcpStream, UdpSocket};
use squall_tokio::sim::{Error, Host, Node, Service};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Any node answers, and none has files or promises to remember.
    Diskless,
    /// One server keeps registers in memory.
    Cache,
    /// n2 does that for a cluster, and claims a long election timeout.
    OnThird,
    /// The nodes learn of each other every half a minute, and have no clients.
    SlowGossip,
    /// `Cache`, with the wrong claim that a write may be retried.
    RetriesWrites,
    /// `Cache`, with the wrong claim that it survives a restart.
    Forgetful,
    /// `Forgetful`, with an election timeout that has no spread.
    FixedTimeout,
    /// One server that refuses all writes.
    Locked,
}

const SLOW: Duration = Duration::from_millis(30_000);

async fn gossip(host: Host) -> Result<(), Error> {
    let socket = UdpSocket::bind("0.0.0.0:7").await?;
    let mut ticks = squall_tokio::time::interval(std::time::Duration::from_nanos(SLOW.0));
    let mut peers = BTreeSet::new();
    let mut buffer = [0];
    loop {
        squall_tokio::select! {
            _ = ticks.tick() => for peer in host.addresses(7) {
                socket.send_to(&[1], peer).await?;
            },
            received = socket.recv_from(&mut buffer) => {
                peers.insert(received?.1);
                host.set_state(peers.len());
            }
        }
    }
}

async fn answer(stream: TcpStream, registers: Rc<RefCell<BTreeMap<String, String>>>) -> Option<()> {
    let mut lines = BufReader::new(stream).lines();
    loop {
        let line = lines.next_line().await.ok()??;
        // A request that was cut short has no semicolon.
        let request = line.strip_suffix(';')?;
        if let Some((key, value)) = request.split_once('=') {
            registers.borrow_mut().insert(key.to_owned(), value.to_owned());
        }
        let reply = registers.borrow().get(request).cloned().unwrap_or_default() + "\n";
        lines.get_mut().write_all(reply.as_bytes()).await.ok()?;
    }
}

impl Service for Kind {
    type Client = BufReader<TcpStream>;

    fn name(&self) -> &'static str {
        format!("{self:?}").to_lowercase().leak()
    }

    fn models(&self) -> &'static [Model] {
        match self {
            Self::Diskless | Self::SlowGossip => &[],
            _ => &[Model::Register],
        }
    }

    fn is_single(&self) -> bool {
        matches!(self, Self::Cache | Self::RetriesWrites | Self::Forgetful | Self::Locked)
    }

    fn shape(&self) -> SystemShape {
        let any = SystemShape::default();
        match self {
            Self::Diskless | Self::Forgetful | Self::FixedTimeout | Self::Locked => any,
            Self::Cache | Self::RetriesWrites => any.volatile(),
            Self::OnThird => any.volatile().nodes(3..),
            Self::SlowGossip => any.without_clients(),
        }
    }

    fn election_timeout(&self) -> Option<std::ops::RangeInclusive<Duration>> {
        match self {
            Self::OnThird => Some(Duration::from_millis(600)..=Duration::from_millis(1_200)),
            Self::FixedTimeout => Some(Duration::from_millis(1_500)..=Duration::from_millis(1_500)),
            _ => None,
        }
    }

    fn is_idempotent(&self, operation: &Operation) -> bool {
        *self == Self::RetriesWrites || matches!(operation, Operation::Read { .. })
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        if *self == Self::SlowGossip {
            return gossip(host).await;
        }
        let listener = listen().await;
        let registers = Rc::default();
        loop {
            squall_tokio::task::spawn_local(answer(listener.accept().await?.0, Rc::clone(&registers)));
        }
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<Self::Client, Error> {
        assert_ne!(*self, Self::SlowGossip);
        let node = if *self == Self::OnThird { NodeId(2) } else { node };
        Ok(BufReader::new(TcpStream::connect(host.address(node, 7)).await?))
    }

    async fn call(&self, server: &mut Self::Client, operation: Operation, _: Attempt) -> Result<Reply, Error> {
        let request = match &operation {
            Operation::Write { .. } if *self == Self::Locked => return Ok(Reply::Refused),
            Operation::Write { key, value } => format!("{key}={value};\n"),
            Operation::Read { key } => format!("{key};\n"),
            _ => unreachable!(),
        };
        server.write_all(request.as_bytes()).await?;
        let mut line = String::new();
        server.read_line(&mut line).await?;
        let value = line.strip_suffix('\n').ok_or("the server has hung up")?.into();
        Ok(if matches!(operation, Operation::Read { .. }) {
            Reply::Value { value }
        } else {
            Reply::Done
        })
    }

    fn obstacle(&self, all: &Survivors<'_, Node>) -> Option<Obstacle> {
        let is_lonely = all.up().any(|(_, node)| node.state() != Some(&all.count()));
        (*self == Self::SlowGossip && is_lonely).then(|| Obstacle {
            place: "lonely",
            sentence: "a node does not know all its peers".to_owned(),
            is_late: false,
        })
    }

    fn catch_up(&self, _: &Cluster<'_>) -> Duration {
        if *self == Self::SlowGossip {
            SLOW
        } else {
            Duration::ZERO
        }
    }
}

/// Returns the signatures of all that a sweep would report.
fn sweep(scenarios: &[Scenario], seeds: u64) -> BTreeSet<String> {
    let mut failures = Vec::new();
    let mut tallies = Vec::new();
    for scenario in scenarios {
        let mut tally = Tally::default();
        for seed in 0..seeds {
            let report = guarded(scenario, seed, RunOptions::default());
            tally.merge(&Tally::of(&report));
            failures.extend(
                report
                    .failure
                    .inspect(|failure| println!("{} {seed}: {}", scenario.name, failure.message)),
            );
        }
        failures.extend(expectation::coverage(scenario, &tally).findings);
        tallies.push(tally);
    }
    failures.extend(
        account::find_omissions(scenarios, &tallies)
            .into_iter()
            .map(|omission| omission.failure),
    );
    failures.into_iter().map(|failure| failure.signature).collect()
}

fn pass_default_runs(runs: u64) {
    for kind in [Kind::Diskless, Kind::Cache, Kind::OnThird, Kind::SlowGossip] {
        let info = squall_tokio::sim::register(kind).info();
        let all = info.scenarios.iter();
        let all: Vec<_> = all
            .map(|builtin| scenario::parse(builtin.name, builtin.text, &[], &info.known).unwrap())
            .collect();
        assert_eq!(
            sweep(&all, runs.div_ceil(all.len() as u64)),
            BTreeSet::new(),
            "{kind:?}"
        );
    }
}

#[test]
fn correct_systems_of_unusual_shape_pass_their_default_scenarios() {
    pass_default_runs(10);
}

#[test]
#[ignore = "takes minutes; `make shapes` runs it"]
fn correct_systems_of_unusual_shape_pass_a_thousand_runs() {
    pass_default_runs(1_000);
}

fn describe_failure(kind: Kind, set: &[(&str, &str)], faults: &str) -> String {
    let scenario = describe(kind, set, faults);
    let mut failures = (0..10).filter_map(|seed| guarded(&scenario, seed, RunOptions::default()).failure);
    failures.next().unwrap().message
}

#[test]
fn a_timeout_without_spread_excuses_no_wrong_answer() {
    // A client stays with one node, so only a crash shows it that its writes are in that node's memory alone.
    let crashes = [0, 1, 2].map(|node| fault("crash", "3s", &format!("target = \"n{node}\"\nfor = \"100ms\"")));
    let set = [("cluster.nodes", "3"), ("time.chaos", "6s")];
    let message = describe_failure(Kind::FixedTimeout, &set, &crashes.concat());
    assert!(
        message.contains("no linearization") && !message.contains("assumes"),
        "{message}"
    );
}

#[test]
fn a_stall_says_how_often_its_request_was_refused() {
    let set = [
        ("cluster.nodes", "1"),
        ("time.chaos", "1s"),
        ("recovery.firm", "[\"time.settle\"]"),
    ];
    assert_has(&describe_failure(Kind::Locked, &set, ""), &["has been refused"]);
}

#[test]
fn an_abandoned_request_arrives_after_its_retry_over_tcp() {
    for (share, expected) in [("0%", vec![]), ("10%", vec!["linearizable/register"])] {
        let set = [
            ("cluster.nodes", "1"),
            ("workload.timeout", "200ms"),
            ("workload.keys", "1"),
            ("workload.late_requests", share),
            ("system.resets", "0%"),
        ];
        assert_eq!(
            Vec::from_iter(sweep(&[describe(Kind::RetriesWrites, &set, "")], 10)),
            expected
        );
    }
}

/// n1 waits for two bytes, and n0 sends `SENT`.
async fn script<const SENT: usize>(host: Host) -> Result<(), Error> {
    if host.id() == 0 {
        let (mut stream, _) = listen().await.accept().await?;
        stream.write_all(&[0; SENT]).await?;
        return forever().await;
    }
    assert_eq!(TcpStream::connect("n0:7").await?.read_u16().await?, 0);
    forever().await
}

#[test]
fn a_script_that_hangs_before_its_assertion_is_no_pass() {
    assert_eq!(sweep(&[nodes(&[], "", script::<2>)], 3), BTreeSet::new());
    assert_eq!(
        Vec::from_iter(sweep(&[nodes(&[], "", script::<1>)], 3)),
        ["not-exercised/script"]
    );
}

#[test]
fn a_long_election_timeout_slows_the_clients_down_where_there_are_faults() {
    let think = |kind: Kind, name: &str| {
        let info = squall_tokio::sim::register(kind).info();
        let scenario = scenario::parse(name, info.scenario(name).unwrap().text, &[], &info.known).unwrap();
        scenario.workload.think.max_ns
    };
    let factors = ["partitions", "calm", "swarm"].map(|name| think(Kind::OnThird, name) / think(Kind::Diskless, name));
    assert_eq!(factors, [4, 1, 1]);
}

#[test]
fn each_claimed_kind_of_fault_meets_each_other_in_the_swarm() {
    for (kind, has_restarts) in [(Kind::Diskless, true), (Kind::Forgetful, true), (Kind::Cache, false)] {
        let claimed = crate::claims::assert_claimed_faults_meet(squall_tokio::sim::register(kind).info(), &[]);
        assert_eq!(claimed.contains("restarts"), has_restarts, "{kind:?}");
    }
}
