//! How real servers find each other, keep their places, and notice a lost disk.

use super::Cluster;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

/// Starts a node that is given only the first three addresses.
fn start_founder(cluster: &mut Cluster, id: usize) {
    let [a, b, c, ..] = cluster.ports[..] else {
        panic!("too few ports")
    };
    cluster.start(id, &format!("--nodes {a},{b},{c}"));
}

#[test]
fn a_new_member_joins_without_a_restart_and_its_address_is_kept() {
    let mut cluster = Cluster::new(4);
    (1..=3).for_each(|id| start_founder(&mut cluster, id));
    cluster.ask("put a 1");
    cluster.assert_refuses("members 1 4", "no address of n4: start n4");
    cluster.start(4, "--founders 3");
    (1..=3).for_each(|id| cluster.assert_logged_by(id, "n4 is at 127.0.0.1"));
    cluster.ask("members 1 2 3 4");
    cluster.assert_logged_by(4, "leads term");

    // With node 4 down, only their files can tell the others where it is.
    (1..=4).for_each(|id| cluster.kill(id));
    (1..=3).for_each(|id| start_founder(&mut cluster, id));
    cluster.ask("members 1 2 4");
    cluster.start(4, "--founders 3");
    (2..=3).for_each(|id| cluster.kill(id));
    cluster.ask("put b 2");
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn a_node_may_move_but_not_change_its_disk() {
    let mut cluster = super::start_one();
    let elsewhere = Cluster::new(3).ports.clone();
    let greet = |cluster: &Cluster, address: String, disk: u64| {
        let roster = serde_json::json!({
            "id": 9,
            "nodes": { "9": { "address": address, "disk": disk, "version": "any" } },
            "cluster": { "founders": [1], "is_founded": false, "is_inherited": false },
        });
        let roster = roster.to_string();
        cluster.send(&[b"\xFE", roster.as_bytes(), b"\n"].concat());
    };
    // One that listens on every interface is taken to be where it came from.
    greet(&cluster, format!("0.0.0.0:{}", elsewhere[0]), 7);
    cluster.assert_logged(&format!("n9 is at 127.0.0.1:{}", elsewhere[0]));
    greet(&cluster, format!("127.0.0.1:{}", elsewhere[1]), 7);
    cluster.assert_logged(&format!("n9 is at 127.0.0.1:{}", elsewhere[1]));
    greet(&cluster, format!("127.0.0.1:{}", elsewhere[2]), 8);
    let log = fs::read_to_string(cluster.path("1.err")).unwrap();
    assert!(log.contains("n9 is ignored: it has lost its data"), "{log}");
}

#[test]
fn a_node_without_a_past_first_waits_for_its_peers() {
    let mut cluster = Cluster::new(2);
    let _silent = TcpListener::bind(("127.0.0.1", cluster.ports[1])).unwrap();
    let start = tokio::time::Instant::now();
    cluster.start(1, "--founders 1");
    cluster.assert_logged("n1 leads");
    // A slow machine can only make it later.
    assert!(start.elapsed().as_secs() >= 2);
}

#[test]
fn a_crowd_of_clients_does_not_shut_out_a_peer() {
    let _alone = super::CROWD.lock();
    let mut cluster = Cluster::new(2);
    cluster.start(1, "");
    cluster.assert_logged("listens on");
    let connect = |_| TcpStream::connect(("127.0.0.1", cluster.ports[0])).unwrap();
    let crowd: Vec<TcpStream> = (0..600).map(connect).collect();
    cluster.assert_logged("512 connections are open");
    // The two need each other. The first of the crowd has a place.
    cluster.start(2, "");
    loop {
        writeln!(&crowd[0], r#"{{"get":"a"}}"#).unwrap();
        let line = BufReader::new(&crowd[0]).lines().next().unwrap().unwrap();
        if line == r#"{"value":""}"# {
            break;
        }
        assert!(line.contains("retry"), "{line}");
    }
    // Silent clients lose their places after a minute, which would let the peer in too.
    writeln!(&crowd[1], "garbage").unwrap();
    assert!(BufReader::new(&crowd[1]).lines().next().is_some());
}

#[test]
fn a_wiped_node_refuses_to_run_and_is_replaced() {
    let mut cluster = Cluster::new(4);
    (1..=3).for_each(|id| start_founder(&mut cluster, id));
    cluster.ask("put a 1");
    cluster.wait_until_acquainted(&[1, 3], 2);
    cluster.kill(2);

    fs::remove_file(cluster.path("2/log")).unwrap();
    cluster.assert_refuses(
        "serve --id 2 --data 2 --founders 3",
        "n2 has lost its data: the file `log` is gone",
    );
    fs::remove_dir_all(cluster.path("2")).unwrap();
    // The others must remember across their own restarts, and a second try must not pass for a first.
    for id in [1, 3] {
        cluster.kill(id);
        start_founder(&mut cluster, id);
    }
    for _ in 0..2 {
        start_founder(&mut cluster, 2);
        cluster.assert_logged_by(2, "start a node with a new id");
        assert_eq!(cluster.running[2].take().unwrap().wait().unwrap().code(), Some(1));
    }

    cluster.start(4, "--founders 3");
    for id in [1, 3] {
        cluster.assert_logged_by(id, "n4 is at");
    }
    cluster.ask("members 1 3 4");
    cluster.kill(1);
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn a_damaged_or_missing_roster_is_refused() {
    let mut cluster = super::start_one();
    cluster.kill(1);
    fs::write(cluster.path("1/peers"), "{").unwrap();
    cluster.assert_refuses("serve --id 1 --data 1", "peers: it is damaged");
    fs::remove_file(cluster.path("1/peers")).unwrap();
    cluster.assert_refuses("serve --id 1 --data 1", "peers: it is gone");
}

#[test]
fn a_peer_of_release_5_or_earlier_is_refused_with_a_remedy() {
    let mut cluster = super::start_one();
    cluster.send(&[raft_core::wire::VERSION]);
    cluster.assert_logged("without a greeting, as servers before release 5 do: upgrade it");
    let roster = format!(
        r#"{{"id":9,"nodes":{{"9":{{"address":"127.0.0.1:{}","disk":7}}}}}}"#,
        cluster.ports[0]
    );
    cluster.send(&[b"\xFE", roster.as_bytes(), b"\n"].concat());
    cluster.assert_logged("n9 is ignored: it runs release 5 of the server: upgrade it");
    assert!(!fs::read_to_string(cluster.path("1/peers")).unwrap().contains(r#""9":"#));
}

impl Cluster {
    /// Waits until each of `nodes` has stored what it knows of `other`.
    pub(super) fn wait_until_acquainted(&self, nodes: &[usize], other: usize) {
        for node in nodes {
            let path = self.path(&format!("{node}/peers"));
            let knows = super::wait_until(|| {
                fs::read_to_string(&path).is_ok_and(|text| text.contains(&format!("\"{other}\":")))
            });
            assert!(knows, "node {node} has not heard of node {other}");
        }
    }
}
