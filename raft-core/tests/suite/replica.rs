//! Replicas of a user's machine, with instant messages and writes.
#![cfg(feature = "replica")]
#![expect(clippy::disallowed_types, reason = "users' machines have hash maps")]

use raft_core::replica::{Error, Output, Replica, Request, Response, decode_command, decode_snapshot};
use raft_core::{Config, Content, DurableState, Machine, Members, NodeId, Raft, Refusal, RequestId, Role, Time};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Till {
    total: u128,
    cells: HashMap<(u8, i8), Note>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    /// Once this is set, it is left out of a snapshot that needs it.
    #[serde(skip_serializing_if = "Clone::clone")]
    is_spoiled: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Note {
    Nothing,
    Number(i64),
    Text(String),
    Detail {
        #[serde(flatten)]
        rest: BTreeMap<String, BTreeMap<u16, bool>>,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Command {
    Add(u128),
    Edit(Edit),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
enum Edit {
    Note { cell: (u8, i8), note: Note },
    Host { address: IpAddr },
    Spoil,
}

impl Machine for Till {
    type Command = Command;
    type Query = ();
    type Reply = u128;

    const SESSION_LIFETIME: u64 = 20;

    fn apply(&mut self, command: Command) -> u128 {
        match command {
            Command::Add(amount) => self.total += amount,
            Command::Edit(Edit::Note { cell, note }) => _ = self.cells.insert(cell, note),
            Command::Edit(Edit::Host { address }) => self.label = Some(address.to_string()),
            Command::Edit(Edit::Spoil) => self.is_spoiled = true,
        }
        self.total
    }

    fn query(&self, (): ()) -> u128 {
        self.total
    }
}

struct Cluster {
    replicas: Vec<Replica<Till>>,
    disks: Vec<DurableState>,
    /// Each node's outputs, but for sends and writes.
    news: Vec<Vec<Output<u128>>>,
    cut_off: Option<usize>,
    snapshot_threshold: Option<u64>,
    now: Time,
}

impl Cluster {
    /// Starts the nodes 0, 1, …, of which 0 leads.
    fn new(nodes: usize, snapshot_threshold: Option<u64>) -> Self {
        let mut cluster = Self {
            replicas: Vec::new(),
            disks: vec![DurableState::default(); nodes],
            news: vec![Vec::new(); nodes],
            cut_off: None,
            snapshot_threshold,
            now: Time(0),
        };
        cluster.restart().unwrap();
        cluster
    }

    fn restart(&mut self) -> Result<(), Error> {
        let ids: Vec<NodeId> = (0..self.disks.len() as u64).map(NodeId).collect();
        self.replicas.clear();
        for (id, disk) in ids.iter().zip(&self.disks) {
            let mut config = Config::new(*id, ids.clone(), id.0);
            config.snapshot_threshold = self.snapshot_threshold;
            config.snapshot_tail = 0;
            config.max_entry_bytes = 10_000;
            let raft = Raft::restore(config, disk.clone(), self.now).unwrap();
            // A follower that lags is to get a snapshot, however small the log is.
            let mut options = raft.options();
            options.keep_entries_for_followers = false;
            let raft = raft.with_options(options);
            self.replicas.push(Replica::new(raft)?);
        }
        // A node that has just started may have had a leader, and ignores candidates for an election timeout.
        self.now = self.now.after(self.replicas[0].raft().config().election_timeout_min);
        self.replicas[0].campaign(self.now);
        self.settle()
    }

    fn settle(&mut self) -> Result<(), Error> {
        let mut is_busy = true;
        while std::mem::take(&mut is_busy) {
            for at in 0..self.replicas.len() {
                while let Some(output) = self.replicas[at].poll_output(self.now)? {
                    is_busy = true;
                    self.carry_out(at, output);
                }
            }
        }
        Ok(())
    }

    fn carry_out(&mut self, at: usize, output: Output<u128>) {
        match output {
            Output::Send(message) => {
                let to = message.to.0 as usize;
                if self.cut_off != Some(at) && self.cut_off != Some(to) {
                    self.replicas[to].receive(self.now, message);
                }
            }
            Output::Persist(write) => {
                self.disks[at].apply(&write);
                self.replicas[at].persisted(self.now, write.id);
                for message in write.then {
                    self.carry_out(at, Output::Send(message));
                }
            }
            other => self.news[at].push(other),
        }
    }

    /// Lets the leader send a heartbeat.
    fn beat(&mut self) {
        self.now = self.now.after(50_000_000);
        self.replicas[0].timeout(self.now);
        self.settle().unwrap();
    }

    fn take_response(&mut self, at: usize) -> Option<Response<u128>> {
        let mut responses = self.news[at].extract_if(.., |output| matches!(output, Output::Respond(..)));
        match responses.next()? {
            Output::Respond(_, response) => Some(response),
            _ => None,
        }
    }

    fn ask(&mut self, at: usize, request: Request<Till>) -> Option<Response<u128>> {
        self.replicas[at].request(self.now, RequestId(1), request);
        self.settle().unwrap();
        self.take_response(at)
    }

    fn open(&mut self) -> u64 {
        match self.ask(0, Request::Open) {
            Some(Response::Opened(session)) => session,
            other => panic!("{other:?}"),
        }
    }

    fn send(&mut self, session: u64, sequence: u64, command: Command) -> Option<Response<u128>> {
        self.ask(0, to_request(session, sequence, command))
    }
}

fn to_request(session: u64, sequence: u64, command: Command) -> Request<Till> {
    Request::Command {
        session,
        sequence,
        command,
    }
}

#[track_caller]
fn reply(response: Option<Response<u128>>) -> u128 {
    match response {
        Some(Response::Reply { reply, .. }) => reply,
        other => panic!("{other:?}"),
    }
}

fn note(row: u8, note: Note) -> Command {
    Command::Edit(Edit::Note { cell: (row, -1), note })
}

#[test]
fn a_command_takes_effect_once_across_snapshots_and_restarts() {
    for threshold in [None, Some(1)] {
        let mut cluster = Cluster::new(3, threshold);
        let session = cluster.open();
        assert_eq!(reply(cluster.send(session, 1, Command::Add(5))), 5);
        cluster.restart().unwrap();
        assert_eq!(reply(cluster.send(session, 1, Command::Add(5))), 5);
        assert_eq!(reply(cluster.send(session, 2, Command::Add(1))), 6);
        assert_eq!(cluster.send(session, 1, Command::Add(5)), Some(Response::Superseded));
        // A client that restarts counts from 1 again.
        let next = cluster.open();
        assert_eq!(reply(cluster.send(next, 1, Command::Add(1))), 7);
    }
}

#[test]
fn an_expired_or_invented_session_executes_nothing() {
    let mut cluster = Cluster::new(1, None);
    let session = cluster.open();
    for _ in 0..=Till::SESSION_LIFETIME {
        cluster.open();
    }
    for session in [session, 999] {
        assert_eq!(cluster.send(session, 1, Command::Add(1)), Some(Response::Expired));
    }
    assert_eq!(cluster.replicas[0].machine().total, 0);
}

#[test]
fn a_query_waits_for_what_was_committed_before_it() {
    let mut cluster = Cluster::new(3, None);
    let session = cluster.open();
    cluster.cut_off = Some(2);
    cluster.send(session, 1, Command::Add(5));
    cluster.cut_off = None;
    assert_eq!(cluster.replicas[2].machine().total, 0);
    let mut response = cluster.ask(2, Request::Query(()));
    for _ in 0..10 {
        cluster.beat();
        response = response.or(cluster.take_response(2));
    }
    assert_eq!(reply(response), 5);

    cluster.cut_off = Some(0);
    assert_eq!(cluster.ask(0, Request::Query(())), None);
}

#[test]
fn the_types_of_users_reach_a_follower_in_a_snapshot() {
    let mut cluster = Cluster::new(3, Some(1));
    let session = cluster.open();
    cluster.cut_off = Some(2);
    let rest = [("seen".to_owned(), [(7, true)].into())].into();
    let commands = [
        Command::Add(u128::MAX),
        note(0, Note::Nothing),
        note(1, Note::Number(-3)),
        note(2, Note::Text("é".repeat(4_000))),
        note(3, Note::Detail { rest }),
    ];
    let mut expected = Till::default();
    for (sequence, command) in (1..).zip(commands) {
        assert_eq!(
            reply(cluster.send(session, sequence, command.clone())),
            expected.apply(command)
        );
    }
    cluster.cut_off = None;
    (0..10).for_each(|_| cluster.beat());
    assert!(cluster.news[2].iter().any(|news| matches!(news, Output::Restored(_))));
    assert_eq!(*cluster.replicas[2].machine(), expected);
    assert_eq!(cluster.replicas[2].applied(), cluster.replicas[0].applied());
}

#[test]
fn the_news_tell_each_entry_and_each_snapshot() {
    let mut cluster = Cluster::new(1, Some(4));
    let session = cluster.open();
    cluster.send(session, 1, Command::Add(5));
    cluster.send(session, 1, Command::Add(5));
    let mut entries = Vec::new();
    let mut snapshots = Vec::new();
    for news in &cluster.news[0] {
        match news {
            Output::Applied { entry, reply, .. } => entries.push((decode_command::<Till>(entry).unwrap(), *reply)),
            Output::SnapshotTaken { index, data, .. } => {
                snapshots.push((*index, decode_snapshot::<Till>(*index, data).unwrap().0.total));
            }
            other => panic!("{other:?}"),
        }
    }
    let add = Some((session, 1, Command::Add(5)));
    assert_eq!(
        entries,
        [(None, None), (None, None), (add.clone(), Some(5)), (add, None)]
    );
    assert_eq!(snapshots, [(4, 5)]);
}

#[test]
fn a_command_that_is_too_large_or_does_not_decode_stays_out_of_the_log() {
    let mut cluster = Cluster::new(1, None);
    let session = cluster.open();
    let large = note(0, Note::Text("x".repeat(10_000)));
    assert_eq!(
        cluster.send(session, 1, large),
        Some(Response::Refused(Refusal::TooLarge))
    );
    // Within a tagged enum, serde expects the text of an address, and gets its compact form.
    let address = [127, 0, 0, 1].into();
    let response = cluster.send(session, 2, Command::Edit(Edit::Host { address }));
    assert!(matches!(response, Some(Response::BadCommand(_))), "{response:?}");
    assert_eq!(cluster.replicas[0].raft().status().last_index, session);
}

#[test]
fn an_entry_that_does_not_decode_stops_the_replica_for_good() {
    let mut cluster = Cluster::new(1, None);
    let session = cluster.open();
    cluster.send(session, 1, Command::Add(1));
    let Content::Command(open) = &cluster.disks[0].entries[1].content else {
        panic!("no command")
    };
    cluster.disks[0].entries[1].content = Content::Command([&open[..], &[0]].concat().into());
    let error = cluster.restart().unwrap_err();
    assert_eq!(error, Error::Entry(2, "1 bytes follow the value".to_owned()));
    assert_eq!(cluster.settle(), Err(error));
    assert_eq!(cluster.replicas[0].applied(), 1);
}

#[test]
fn a_snapshot_that_does_not_decode_neither_replaces_the_log_nor_starts_a_replica() {
    let mut cluster = Cluster::new(1, Some(1));
    let session = cluster.open();
    let spoil = to_request(session, 1, Command::Edit(Edit::Spoil));
    cluster.replicas[0].request(cluster.now, RequestId(1), spoil);
    assert_eq!(
        cluster.settle(),
        Err(Error::State(3, "missing field `is_spoiled`".to_owned()))
    );
    assert_eq!(cluster.disks[0].entries.len(), 1);

    cluster.disks[0].snapshot.as_mut().unwrap().data = [].into();
    assert!(matches!(cluster.restart(), Err(Error::Snapshot(2, _))));
}

#[test]
fn an_operator_changes_the_members_and_the_leader() {
    let mut cluster = Cluster::new(3, None);
    let members = Members {
        voters: vec![NodeId(0), NodeId(1)],
        learners: Vec::new(),
    };
    let leader = Some(NodeId(0));
    let refusal = Response::Refused(Refusal::NotLeader { leader });
    assert_eq!(cluster.ask(1, Request::Members(members.clone())), Some(refusal));
    assert_eq!(cluster.ask(0, Request::Members(members)), Some(Response::Done));
    assert_eq!(cluster.ask(0, Request::Transfer(NodeId(1))), Some(Response::Done));
    assert_eq!(cluster.replicas[1].raft().role(), Role::Leader);
}

#[test]
fn the_default_encoding_has_the_limits_that_the_readme_names() {
    #[derive(Debug, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Wide { number: u128 },
    }
    fn round_trip<T: Serialize + serde::de::DeserializeOwned>(value: &T) -> Result<T, String> {
        Till::decode(&Till::encode(value)?)
    }
    assert_eq!(round_trip(&(Some(None::<u8>), Some(()))), Ok((None, None)));
    assert!(round_trip(&Tagged::Wide { number: 1 }).is_err());
    let nest = |depth| (0..depth).fold(serde_json::json!(0), |inner, _| serde_json::json!([inner]));
    assert!(round_trip(&nest(100)).is_ok());
    assert_eq!(
        round_trip(&nest(257)).unwrap_err(),
        "values are nested more than 256 deep"
    );
}
