//! What one version of a machine makes of the entries and snapshots of another, and of its own awkward ones.
#![cfg(feature = "replica")]
#![expect(clippy::disallowed_types, reason = "users' machines have hash maps")]

use raft_core::replica::{Error, Output, Proposal, Replica, Request, Response, decode_request, decode_snapshot};
use raft_core::{Config, DurableState, Machine, Message, NodeId, Options, Raft, RequestId, Time};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};

/// Keeps its commands, and replies with the previous one.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
struct Keeps<T: Kept, const JSON: bool = false> {
    kept: Vec<Vec<T>>,
}

trait Kept: Clone + Serialize + DeserializeOwned {}
impl<T: Clone + Serialize + DeserializeOwned> Kept for T {}

impl<T: Kept, const JSON: bool> Default for Keeps<T, JSON> {
    fn default() -> Self {
        Self { kept: Vec::new() }
    }
}

impl<T: Kept> Machine for Keeps<T> {
    type Command = T;
    type Query = ();
    type Reply = Option<T>;

    const SESSION_LIFETIME: u64 = 10;
    const RETIRED_FIELDS: &'static [&'static str] = &["retired"];

    fn apply(&mut self, command: T) -> Option<T> {
        let previous = self.query(());
        self.kept.push(vec![command]);
        previous
    }

    fn query(&self, (): ()) -> Option<T> {
        self.kept.last().map(|last| last[0].clone())
    }
}

impl<T: Kept> Machine for Keeps<T, true> {
    type Command = T;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: T) {}

    fn query(&self, (): ()) {}

    fn encode<V: Serialize>(value: &V) -> Result<Vec<u8>, String> {
        serde_json::to_vec(value).map_err(|error| error.to_string())
    }

    fn decode<V: DeserializeOwned>(bytes: &[u8]) -> Result<V, String> {
        serde_json::from_slice(bytes).map_err(|error| error.to_string())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Job {
    #[serde(alias = "title")]
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    limit: Option<u8>,
    weight: f32,
    color: Color,
    tags: HashSet<String>,
    parts: HashMap<String, Step>,
    #[serde(skip_deserializing)]
    shown: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Color {
    #[default]
    Red,
    #[serde(other)]
    Other,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "do")]
enum Step {
    Run {
        #[serde(flatten)]
        job: Box<Job>,
    },
    Wait,
}

/// A machine of JSON values stands for any other version.
fn write(command: &Value) -> Proposal {
    Proposal::command::<Keeps<Value>>(1, 1, command).unwrap()
}

fn read(command: &Value) -> Result<(), String> {
    let read = Proposal::read::<Keeps<Job>>(write(command).bytes());
    read.map(drop).map_err(|unreadable| unreadable.why)
}

#[test]
fn a_field_that_would_be_skipped_is_named_wherever_it_is() {
    let run = json!({ "do": "Run", "name": "x" });
    for (command, name) in [
        (json!({ "urgent": false }), "urgent"),
        (json!({ "later": null }), "later"),
        (json!({ "title": "renamed", "urgent": [1] }), "urgent"),
        (json!({ "parts": { "a": { "do": "Run", "urgent": true } } }), "urgent"),
        // Another variant has a field of this name.
        (
            json!({ "parts": { "a": run, "b": { "do": "Wait", "name": "x" } } }),
            "name",
        ),
    ] {
        let why = format!("this version has no field `{name}`");
        assert_eq!(read(&command), Err(why.clone()));
        let bytes = Proposal::command::<Keeps<Value, true>>(1, 1, &command).unwrap();
        assert_eq!(Proposal::read::<Keeps<Job, true>>(bytes.bytes()).unwrap_err().why, why);
    }
}

#[test]
fn a_value_that_would_be_flattened_is_named() {
    for (command, name) in [
        (json!({ "color": "Green" }), "color"),
        (json!({ "weight": 0.1 }), "weight"),
    ] {
        assert_eq!(
            read(&command),
            Err(format!("this version cannot hold the value of `{name}`"))
        );
    }
}

#[test]
fn what_only_looks_different_is_read() {
    let tags: Vec<String> = (0..50).map(|number| number.to_string()).collect();
    for command in [
        json!({}),
        json!({ "title": "renamed", "limit": null, "weight": 0.5 }),
        json!({ "tags": tags, "parts": { "a": { "do": "Wait" }, "b": { "do": "Run", "title": "x" } } }),
        json!({ "shown": "is only written", "retired": 1 }),
    ] {
        assert_eq!(read(&command), Ok(()), "{command}");
    }
}

#[test]
fn a_client_may_send_an_unknown_field_only_if_it_is_empty() {
    let encode = |value: Value| Keeps::<Value>::encode(&value).unwrap();
    let decode = |bytes: &[u8]| decode_request::<Keeps<Job>, Job>(bytes);
    assert!(
        decode(&encode(
            json!({ "later": null, "by": 0, "weight": 0.1, "color": "Green" })
        ))
        .is_ok()
    );
    assert!(decode(&encode(json!({ "urgent": true }))).is_err());
    // The decoder skips tags and the parts of a text without a limit, so nothing else may recurse into them.
    let deep = [
        &[0xA1, 0x61, b'x'][..],
        &[0xC6; 200_000],
        &[0x7F; 200_000],
        &[0xFF; 200_000],
    ]
    .concat();
    assert!(decode(&deep).is_err());
}

#[derive(Clone, Serialize, Deserialize)]
struct Old {
    name: String,
}

#[derive(Clone, Serialize, Deserialize)]
struct New {
    name: String,
    #[serde(default)]
    urgent: bool,
}

fn new(urgent: bool) -> New {
    let name = "x".to_owned();
    New { name, urgent }
}

#[test]
fn a_command_that_uses_nothing_new_stays_readable_for_the_old_version() {
    let body = Keeps::<Old>::encode(&json!({ "name": "x" })).unwrap();
    let sent = Proposal::encoded_command::<Keeps<New>>(1, 1, &body).unwrap();
    assert!(Proposal::read::<Keeps<Old>>(sent.bytes()).is_ok());

    for urgent in [false, true] {
        let proposal = Proposal::command::<Keeps<New>>(1, 1, &new(urgent)).unwrap();
        let unreadable = Proposal::read::<Keeps<Old>>(proposal.bytes()).unwrap_err();
        let reduced = proposal.reduce::<Keeps<New>>(&unreadable);
        assert_eq!(
            reduced.map(|it| it.bytes().clone()),
            (!urgent).then(|| sent.bytes().clone())
        );
    }
}

#[test]
fn the_leader_alone_draws_a_default_that_is_not_empty() {
    #[derive(Clone, Serialize, Deserialize)]
    struct Stamped {
        #[serde(default = "read_clock")]
        at: u64,
    }
    fn read_clock() -> u64 {
        7
    }
    let body = Keeps::<Old>::encode(&json!({})).unwrap();
    let proposal = Proposal::encoded_command::<Keeps<Stamped>>(1, 1, &body).unwrap();
    assert_eq!(proposal.bytes(), write(&json!({ "at": 7 })).bytes());
}

/// A replica with an instant disk. Node 1 is the only voter, and node 2 a learner.
struct Node<M: Machine> {
    replica: Replica<M>,
    disk: DurableState,
    now: Time,
    sent: Vec<Message>,
    unreadable: Vec<Error>,
}

impl<M: Machine> Node<M> {
    fn start(id: u64, disk: DurableState, snapshot_threshold: Option<u64>) -> Result<Self, Error> {
        let mut config = Config::new(NodeId(id), vec![NodeId(1)], 1);
        config.members.learners = vec![NodeId(2)];
        config.snapshot_threshold = snapshot_threshold;
        config.snapshot_tail = 0;
        config.snapshot_chunk_bytes = 16;
        let mut node = Self {
            replica: Replica::new(
                Raft::restore(config, disk.clone(), Time(0))
                    .unwrap()
                    .with_options(Options::none()),
            )?,
            disk,
            now: Time(1_000_000_000),
            sent: Vec::new(),
            unreadable: Vec::new(),
        };
        node.replica.timeout(node.now);
        node.drain()?;
        Ok(node)
    }

    fn lead(snapshot_threshold: Option<u64>) -> Self {
        Self::start(1, DurableState::default(), snapshot_threshold).unwrap()
    }

    fn drain(&mut self) -> Result<Option<Response<M::Reply>>, Error> {
        let mut answer = None;
        while let Some(output) = self.replica.poll_output(self.now)? {
            match output {
                Output::Persist(write) => {
                    self.disk.apply(&write);
                    self.replica.persisted(self.now, write.id);
                    self.sent.extend(write.then);
                }
                Output::Send(message) => self.sent.push(message),
                Output::Respond(_, response) => answer = Some(response),
                Output::Unreadable(error) => self.unreadable.push(error),
                _ => {}
            }
        }
        Ok(answer)
    }

    fn ask(&mut self, request: Request<M>) -> Response<M::Reply> {
        self.replica.request(self.now, RequestId(1), request);
        self.drain().unwrap().unwrap()
    }

    fn open(&mut self, id: Option<u64>) -> u64 {
        match self.ask(Request::Propose(Proposal::open::<M>(id).unwrap())) {
            Response::Opened(session) => session,
            _ => panic!("no session"),
        }
    }

    fn command(&mut self, session: u64, sequence: u64, command: M::Command) -> Response<M::Reply> {
        self.ask(Request::Command {
            session,
            sequence,
            command,
        })
    }

    fn deliver_to<N: Machine>(&mut self, other: &mut Node<N>) {
        for message in self.sent.drain(..) {
            other.replica.receive(other.now, message);
            other.drain().unwrap();
        }
    }
}

#[test]
fn an_old_follower_neither_stores_nor_acknowledges_what_it_cannot_read() {
    for threshold in [None, Some(1)] {
        let mut leader = Node::<Keeps<New>>::lead(threshold);
        let session = leader.open(None);
        leader.command(session, 1, new(true));
        leader.sent.clear();
        let mut follower = Node::<Keeps<Old>>::start(2, DurableState::default(), None).unwrap();
        for _ in 0..50 {
            leader.now = leader.now.after(50_000_000);
            leader.replica.timeout(leader.now);
            leader.drain().unwrap();
            leader.deliver_to(&mut follower);
            follower.deliver_to(&mut leader);
        }
        let why = "this version has no field `urgent`".to_owned();
        let error = match threshold {
            None => Error::Entry(3, why),
            Some(_) => Error::Snapshot(3, why),
        };
        assert_eq!(follower.unreadable, std::slice::from_ref(&error));
        assert!(leader.replica.raft().peers()[0].match_index() < 3);
        assert!(follower.replica.raft().log().last_index() < 3);
        // Nor does it start from the leader's disk.
        assert_eq!(Node::<Keeps<Old>>::start(1, leader.disk, None).err(), Some(error));
    }
}

#[test]
fn a_reply_of_null_is_repeated_after_a_snapshot() {
    let mut node = Node::<Keeps<u8>>::lead(Some(1));
    let (used, unused) = (node.open(None), node.open(None));
    assert!(matches!(node.command(used, 1, 7), Response::Reply { reply: None, .. }));
    let mut node = Node::<Keeps<u8>>::start(1, node.disk, None).unwrap();
    assert!(matches!(node.command(used, 1, 7), Response::Reply { reply: None, .. }));
    assert_eq!(node.command(unused, 0, 7), Response::Superseded);
}

/// Text that is borrowed while it is read, as by many a `Deserialize` that is not derived.
#[derive(Clone, Serialize)]
struct Text(String);

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Reader;
        impl serde::de::Visitor<'_> for Reader {
            type Value = Text;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("text")
            }
            fn visit_str<E>(self, text: &str) -> Result<Text, E> {
                Ok(Text(text.to_owned()))
            }
        }
        from.deserialize_str(Reader)
    }
}

#[derive(Clone, Serialize, Deserialize)]
struct Tree(Vec<Tree>, Text);

#[test]
fn a_command_that_is_admitted_stops_no_snapshot() {
    let mut node = Node::<Keeps<Tree>>::lead(Some(1));
    let session = node.open(None);
    let mut tree = Tree(Vec::new(), Text("x".repeat(5_000)));
    for depth in 1.. {
        if let Response::BadCommand(why) = node.command(session, depth, tree.clone()) {
            assert_eq!((depth, &why[..]), (128, "values are nested more than 256 deep"));
            break;
        }
        tree = Tree(vec![tree], Text(String::new()));
        // Only the last two are kept, to save time.
        if depth % 2 == 0 && depth < 124 {
            node = Node::lead(Some(1));
            node.open(None);
        }
    }
    Node::<Keeps<Tree>>::start(1, node.disk, None).unwrap();
}

#[test]
fn a_snapshot_that_is_too_deep_is_an_error_and_no_overflow() {
    let decode = |depth: usize| {
        let sessions = json!({ "sessions": {}, "lifetime": null });
        let flat = Keeps::<u8>::encode(&json!({ "machine": { "kept": [["?"]] }, "sessions": sessions })).unwrap();
        let place = flat.iter().position(|byte| *byte == b'?').unwrap() - 1;
        let bytes = [&flat[..place], &vec![0x81; depth], &flat[place..]].concat();
        decode_snapshot::<Keeps<Value>>(1, &bytes).map(drop)
    };
    assert_eq!(decode(508), Ok(()));
    let why = "values are nested more than 512 deep".to_owned();
    assert_eq!(decode(100_000), Err(Error::Snapshot(1, why)));
}

#[test]
fn a_session_expires_by_its_last_use_also_after_a_snapshot() {
    for threshold in [None, Some(1)] {
        let mut node = Node::<Keeps<u8>>::lead(threshold);
        let (busy, idle, closed) = (node.open(Some(1 << 52)), node.open(None), node.open(None));
        let taken = Proposal::open::<Keeps<u8>>(Some(busy)).unwrap();
        assert_eq!(node.ask(Request::Propose(taken)), Response::Unknown);
        node.ask(Request::Propose(Proposal::close::<Keeps<u8>>(closed).unwrap()));
        assert_eq!(node.command(closed, 1, 0), Response::Expired);
        for sequence in 1..10 {
            node = Node::start(1, node.disk, threshold).unwrap();
            node.open(None);
            assert!(matches!(node.command(busy, sequence, 0), Response::Reply { .. }));
        }
        assert_eq!(node.command(idle, 1, 0), Response::Expired);
    }
}

#[test]
fn a_snapshot_job_gives_the_state_as_of_its_beginning() {
    let mut node = Node::<Keeps<u8>>::lead(None);
    let session = node.open(None);
    for round in [1, 3] {
        node.command(session, round, round as u8);
        let job = node.replica.prepare_snapshot().unwrap();
        node.command(session, round + 1, round as u8 + 1);
        node.replica.snapshot_made(node.now, job.run().unwrap());
        node.drain().unwrap();
    }
    let snapshot = node.disk.snapshot.unwrap();
    let (machine, sessions) = decode_snapshot::<Keeps<u8>>(0, &snapshot.data).unwrap();
    assert_eq!(machine.kept, [[1], [2], [3]]);
    assert_eq!(sessions.latest(session), Some((3, &Some(2))));
    assert_eq!((snapshot.last.index, node.disk.entries.len()), (5, 1));
}
