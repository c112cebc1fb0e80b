//! The README's procedures for a rolling upgrade and for going back, with two versions of the ticket office.

use super::{Cluster, list_followers};
use std::fs;

const OLD: &str = env!("CARGO_BIN_EXE_tickets");
const NEW: &str = env!("CARGO_BIN_EXE_tickets-next");
const ISSUE: &str = r#"command '{"do":"issue","holder":"Ann"}'"#;
const URGENT: &str = r#"command '{"do":"issue","holder":"Bo","urgent":true}'"#;
/// A slow machine must not make a running member look as if it were down.
const FLAGS: &str = "--snapshot-every 4 --election-timeout 1s";

impl Cluster {
    /// Later commands use this binary too.
    fn restart_as(&mut self, id: usize, binary: &'static str) {
        self.kill(id);
        self.binary = binary;
        self.start(id, FLAGS);
    }
}

fn start_as(binaries: [&'static str; 3]) -> Cluster {
    let mut cluster = Cluster::new(3);
    for (id, binary) in (1..).zip(binaries) {
        cluster.restart_as(id, binary);
    }
    cluster
}

#[test]
fn a_cluster_is_upgraded_and_goes_back_one_node_at_a_time() {
    let mut cluster = start_as([OLD; 3]);
    let mut issued = 0;
    for binary in [NEW, OLD, NEW] {
        for id in 1..=3 {
            cluster.restart_as(id, binary);
            cluster.wait_until_healthy(&[1, 2, 3]);
            // Clients are upgraded last.
            cluster.binary = OLD;
            issued += 1;
            assert_eq!(cluster.ask(ISSUE), format!(r#"{{"ticket":{issued}}}"#));
        }
    }
    cluster.assert_refuses(URGENT, "this version has no field `urgent`");
    cluster.binary = NEW;
    cluster.ask(URGENT);
    cluster.wait_until_healthy(&[1, 2, 3]);

    // Now there is no way back, and the attempt changes nothing.
    cluster.kill(1);
    let log = fs::read(cluster.path("1/log")).unwrap();
    cluster.binary = OLD;
    cluster.assert_refuses("serve --id 1 --data 1", "this version has no field `urgent`");
    assert_eq!(fs::read(cluster.path("1/log")).unwrap(), log);
}

/// Returns a cluster whose leader is new, and whose first follower is old.
fn start_mixed() -> (Cluster, usize) {
    let mut cluster = start_as([NEW; 3]);
    let [old, _] = list_followers(cluster.wait_until_healthy(&[1, 2, 3]));
    cluster.restart_as(old, OLD);
    cluster.binary = NEW;
    // A command is committed after its start, so the old node has been heard once it has that.
    cluster.wait_for_status(|status| status["nodes"][old - 1]["role"] == "follower");
    cluster.wait_until_healthy(&[1, 2, 3]);
    (cluster, old)
}

#[test]
fn a_leader_refuses_what_a_running_member_cannot_read() {
    let (cluster, old) = start_mixed();
    cluster.assert_refuses(
        URGENT,
        &format!("n{old} cannot read the command (this version has no field `urgent`)"),
    );
    cluster.assert_refuses(r#"command '{"do":"withdraw"}'"#, "unknown variant `withdraw`");
    // The new client sends `urgent: false`, which means nothing new.
    assert_eq!(cluster.ask(ISSUE), r#"{"ticket":1}"#);
    cluster.wait_until_healthy(&[1, 2, 3]);
}

#[test]
fn a_member_that_was_down_stays_behind_until_it_is_upgraded() {
    let (mut cluster, old) = start_mixed();
    cluster.kill(old);
    assert_eq!(cluster.ask(URGENT), r#"{"ticket":1}"#);
    cluster.restart_as(old, OLD);
    cluster.assert_logged_by(old, "stays behind, since entry");
    assert!(cluster.ask("status").contains("this version has no field `urgent`"));

    cluster.restart_as(old, NEW);
    let leader = cluster.wait_until_healthy(&[1, 2, 3]);
    cluster.kill(leader);
    assert_eq!(cluster.ask(r#"query '"urgent"'"#), r#"{"urgent":[1]}"#);
}
