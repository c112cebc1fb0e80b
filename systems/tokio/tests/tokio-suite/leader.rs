//! Faults find the leader by what the programs send, and not by what TCP adds to that.

use crate::lab::*;
use squall_engine::run::{RunOptions, guarded};
use squall_engine::simulator::{FaultAction, NodeId, Target};
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{Error, Host};
use squall_tokio::task::spawn_local;
use std::time::Duration;

/// Asks both peers, each over a new connection.
async fn ask_all(host: &Host) -> Result<(), Error> {
    let mut peers = host.addresses(7);
    peers.remove(host.id().into());
    let (mut one, mut other) = squall_tokio::try_join!(TcpStream::connect(peers[0]), TcpStream::connect(peers[1]))?;
    squall_tokio::try_join!(one.write_u8(0), other.write_u8(0))?;
    squall_tokio::try_join!(one.read_u8(), other.read_u8())?;
    Ok(())
}

/// n0 asks only once, like a candidate that is refused. Later n1 asks twice in a row, like one that wins.
async fn elect(host: Host) -> Result<(), Error> {
    let listener = listen().await;
    spawn_local(async move {
        loop {
            let mut stream = listener.accept().await.unwrap().0;
            stream.read_u8().await.unwrap();
            stream.write_u8(0).await.unwrap();
        }
    });
    let (wait, rounds) = [(300, 1), (600, 2), (0, 0)][usize::from(host.id())];
    squall_tokio::time::sleep(Duration::from_millis(wait)).await;
    for _ in 0..rounds {
        ask_all(&host).await?;
    }
    forever().await
}

#[test]
fn a_handshake_is_no_round_of_answers() {
    let set = [("cluster.nodes", "3"), ("network.infer_leader", "true")];
    let fault =
        "[[fault]]\nkind = \"isolate\"\nwhen = \"leader:new\"\ntarget = \"observed\"\nafter = \"1s\"\nfor = \"1ms\"";
    let options = RunOptions {
        run_plan: true,
        ..RunOptions::default()
    };
    let report = guarded(&nodes(&set, fault, elect), 0, options);
    assert_eq!(report.failure, None);
    let mut faults = report.run_plan.unwrap().faults;
    faults.retain(|fault| matches!(fault.action, FaultAction::Isolate { .. }));
    let hit: Vec<_> = faults.iter().filter_map(|fault| fault.action.target()).collect();
    assert_eq!(hit, [Target::Node(NodeId(1))]);
}
