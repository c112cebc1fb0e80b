//! A server within the test's process, whose machine misbehaves on request.

use super::Cluster;
use raft_core::NodeId;
use raft_server::{Machine, MachineClient, Options, serve_machine};
use serde::{Deserialize, Serialize, Serializer};
use std::fs;
use std::io::ErrorKind;
use std::sync::Barrier;
use tokio::sync::watch;

/// A snapshot of a machine that `Holds` meets the test here when it begins, and again before it goes on.
static GATE: Barrier = Barrier::new(2);

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
enum Mood {
    #[default]
    Works,
    Holds,
    Fails,
}

#[derive(Default, Serialize, Deserialize)]
struct Moody {
    #[serde(serialize_with = "act_on")]
    mood: Mood,
}

fn act_on<S: Serializer>(mood: &Mood, serializer: S) -> Result<S::Ok, S::Error> {
    match mood {
        Mood::Works => {}
        Mood::Holds => _ = [GATE.wait(), GATE.wait()],
        Mood::Fails => return Err(serde::ser::Error::custom("not today")),
    }
    Mood::Works.serialize(serializer)
}

impl Machine for Moody {
    /// The reply is the text.
    type Command = (Mood, String);
    /// The reply is a text of this length.
    type Query = usize;
    type Reply = String;

    fn apply(&mut self, (mood, text): (Mood, String)) -> String {
        self.mood = mood;
        text
    }

    fn query(&self, len: usize) -> String {
        "text"[..len].to_owned()
    }
}

struct Served {
    cluster: Cluster,
    client: MachineClient<Moody>,
    /// The last entry of the latest snapshot.
    snapshots: watch::Receiver<u64>,
}

/// Starts a lone node, on which a snapshot is due after each command of a thousand bytes.
fn serve() -> Served {
    let cluster = Cluster::new(1);
    let id = NodeId(1);
    let addresses = raft_server::Addresses::from([(id, ([127, 0, 0, 1], cluster.ports[0]).into())]);
    let mut options = Options::new(id, vec![id], addresses.clone(), cluster.path("1"));
    options.snapshot_bytes = 1_000;
    let (publish, snapshots) = watch::channel(0);
    // That this compiles shows that a server can move between threads.
    tokio::spawn(serve_machine::<Moody>(options, move |status| {
        publish.send_replace(status.snapshot_index);
    }));
    Served {
        cluster,
        client: MachineClient::new(addresses, id),
        snapshots,
    }
}

impl Served {
    async fn echo(&mut self, mood: Mood, bytes: usize) {
        let text = "x".repeat(bytes);
        assert_eq!(self.client.command(&(mood, text.clone())).await.unwrap(), text);
    }

    async fn wait_for_snapshot_after(&mut self, index: u64) -> u64 {
        *self.snapshots.wait_for(|last| *last > index).await.unwrap()
    }
}

#[tokio::test]
async fn a_query_that_panics_fails_only_its_caller() {
    let mut served = serve();
    let error = served.client.query(&9).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("has panicked on this query"), "{error}");
    assert_eq!(served.client.query(&2).await.unwrap(), "te");
}

#[tokio::test]
async fn commands_are_answered_while_a_snapshot_is_made() {
    let mut served = serve();
    served.echo(Mood::Holds, 1_000).await;
    tokio::task::spawn_blocking(|| GATE.wait()).await.unwrap();
    served.echo(Mood::Works, 1).await;
    assert_eq!(*served.snapshots.borrow(), 0);
    GATE.wait();
    served.wait_for_snapshot_after(0).await;
}

#[tokio::test]
async fn a_snapshot_that_fails_is_reported_and_tried_again() {
    let mut served = serve();
    served.echo(Mood::Fails, 1_000).await;
    let Served { cluster, .. } = &served;
    let mut status = cluster.shell("until \"$0\" status | grep -q 'log keeps growing.*not today'; do :; done");
    let waited = tokio::task::spawn_blocking(move || status.status()).await;
    assert!(waited.unwrap().unwrap().success());
    served.echo(Mood::Works, 1_000).await;
    served.wait_for_snapshot_after(0).await;
}

#[tokio::test]
async fn a_closed_session_leaves_no_reply_in_the_snapshot() {
    let mut served = serve();
    let path = served.cluster.path("1/snapshot");
    served.echo(Mood::Works, 100_000).await;
    let first = served.wait_for_snapshot_after(0).await;
    assert!(fs::metadata(&path).unwrap().len() > 100_000);
    served.client.close().await.unwrap();
    served.echo(Mood::Works, 1_000).await;
    served.wait_for_snapshot_after(first).await;
    assert!(fs::metadata(&path).unwrap().len() < 10_000);
}
