//! The folders of whole clusters of release 99978be: `server` of the key-value store, and `machine` of the shop that
//! `squall new machine` wrote.
//!
//! Both have the same past. Session 2 sent two commands, and session 5 sent 77. Each node then took a snapshot and
//! dropped its first entries, so only the snapshot knows of session 2. Node 1 was restarted, session 84 sent three
//! commands, and all nodes were killed. The ports in `peers` are not used, because a node's options win over them.

// Neither a formatter nor a new lint may change a frozen file.
#[rustfmt::skip]
#[allow(warnings, reason = "the file is frozen")]
#[path = "../../../../squall/tests/released/99978be/machine-crate/lib.rs"]
mod shop;

use crate::Cluster;
use raft_core::NodeId;
use raft_server::{Addresses, MachineClient, Options, serve_machine};
use shop::{Command, Query, Reply, Shop};
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::runtime::Builder;
use tokio::time::{Duration, sleep};

/// Returns a cluster that is not yet running, with copies of the three folders in `name`.
fn copy_stored(name: &str) -> Cluster {
    let cluster = Cluster::new(3);
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../squall/tests/released/99978be");
    for node in ["1", "2", "3"] {
        fs::create_dir(cluster.path(node)).unwrap();
        for file in ["lock", "log", "peers"] {
            fs::copy(stored.join(name).join(node).join(file), cluster.path(node).join(file)).unwrap();
        }
    }
    cluster
}

fn list_addresses(cluster: &Cluster) -> Addresses {
    let sockets = cluster
        .ports
        .iter()
        .map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, *port)));
    (1..).map(NodeId).zip(sockets).collect()
}

/// Sends a request, as a client of the release spells it, to one node after another until the leader answers.
async fn send_to_leader(cluster: &Cluster, line: &str) -> String {
    loop {
        for address in list_addresses(cluster).into_values() {
            let Ok(mut stream) = TcpStream::connect(address).await else {
                continue;
            };
            stream.write_all(format!("{line}\n").as_bytes()).await.unwrap();
            let answer = BufReader::new(stream).lines().next_line().await.unwrap().unwrap();
            if !answer.starts_with(r#"{"retry""#) && answer != r#""unknown""# {
                return answer;
            }
        }
        sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn a_released_cluster_gives_back_its_values_and_sessions() {
    let mut cluster = copy_stored("server");
    // Every node is needed for a majority twice. The second time, it reads what its first start made of the files.
    for nodes in [[1, 2], [2, 3], [3, 1]] {
        for id in nodes {
            cluster.start(id, "");
        }
        assert_eq!(cluster.ask("get early"), "in the snapshot");
        assert_eq!(cluster.ask("get count"), "x".repeat(77));
        // This comes before the repeated command, which would make up for a lost last entry.
        assert_eq!(cluster.ask("get late"), "expected, appended");
        // The first and the last session repeat their last commands.
        let refused =
            r#"{"propose":{"put":{"session":2,"sequence":2,"key":"early","value":"x","mode":{"expect":"y"}}}}"#;
        assert_eq!(send_to_leader(&cluster, refused).await, r#""differs""#);
        let appended =
            r#"{"propose":{"put":{"session":84,"sequence":3,"key":"late","value":", appended","mode":"append"}}}"#;
        assert_eq!(send_to_leader(&cluster, appended).await, r#""done""#);
        assert_eq!(cluster.ask("get late"), "expected, appended");
        for id in nodes {
            cluster.kill(id);
        }
    }
}

#[test]
fn a_released_cluster_remembers_the_disks_of_its_nodes() {
    let mut cluster = copy_stored("server");
    fs::remove_dir_all(cluster.path("3")).unwrap();
    cluster.start(1, "");
    cluster.start(2, "");
    assert_eq!(cluster.ask("get early"), "in the snapshot");
    // The others have not met node 3 since they started, so only the stored `peers` tells them that it had a disk.
    cluster.start(3, "");
    cluster.assert_logged_by(3, "n3 has lost its data");
}

/// Runs two of the shop's nodes until `work` is done.
fn serve_shop(cluster: &Cluster, nodes: [u64; 2], work: impl Future<Output = ()>) {
    let [one, other] = nodes.map(|id| {
        let addresses = list_addresses(cluster);
        let founders = addresses.keys().copied().collect();
        let options = Options::new(NodeId(id), founders, addresses, cluster.path(&id.to_string()));
        serve_machine::<Shop>(options, |_| {})
    });
    // The nodes' tasks end with the runtime, which frees their ports.
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        tokio::select! {
            ended = async { tokio::try_join!(one, other) } => panic!("a node has stopped: {ended:?}"),
            () = work => {}
        }
    });
    drop(runtime);
    cluster.wait_for_free_ports();
}

#[test]
fn a_released_machine_gives_back_its_state_and_its_replies() {
    let cluster = copy_stored("machine");
    let connect = || MachineClient::<Shop>::new(list_addresses(&cluster), NodeId(1));
    for nodes in [[1, 2], [2, 3], [3, 1]] {
        serve_shop(&cluster, nodes, async {
            // This comes before the repeated commands, which would make up for a lost last entry.
            assert_eq!(connect().query(&Query::Stock).await.unwrap(), Reply::Stock(87));
            // `Order(3)` was answered with `Ordered(1)`, and `Order(7)` with `Ordered(3)`.
            let first = r#"{"propose":{"command":{"session":2,"sequence":2,"body":"oWVPcmRlcgM="}}}"#;
            assert_eq!(send_to_leader(&cluster, first).await, r#"{"reply":"oWdPcmRlcmVkAQ=="}"#);
            let last = r#"{"propose":{"command":{"session":84,"sequence":3,"body":"oWVPcmRlcgc="}}}"#;
            assert_eq!(send_to_leader(&cluster, last).await, r#"{"reply":"oWdPcmRlcmVkAw=="}"#);
            assert_eq!(connect().query(&Query::Stock).await.unwrap(), Reply::Stock(87));
        });
    }
    serve_shop(&cluster, [1, 2], async {
        let mut client = connect();
        // Order 1 is in the snapshot. Orders 2 and 3 came after it, and order 2 was cancelled.
        assert_eq!(client.command(&Command::Cancel(1)).await.unwrap(), Reply::Stock(90));
        assert_eq!(client.command(&Command::Cancel(2)).await.unwrap(), Reply::Refused);
        assert_eq!(client.command(&Command::Cancel(3)).await.unwrap(), Reply::Stock(97));
        assert_eq!(client.command(&Command::Order(1)).await.unwrap(), Reply::Ordered(4));
    });
}
