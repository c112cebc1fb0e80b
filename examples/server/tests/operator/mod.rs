//! The procedures in the server's README, and the slips that an operator makes in them.

use super::{Cluster, list_followers, start_one, start_three};
use serde_json::Value;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

/// Starts node 1 as a cluster of its own, with one value.
fn start_first_of_three() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.start(1, &format!("--nodes {}", cluster.ports[0]));
    cluster.ask("put a first");
    cluster
}

#[test]
fn new_nodes_that_are_told_to_found_join_the_cluster_that_exists() {
    let mut cluster = start_first_of_three();
    for id in [2, 3] {
        cluster.start(id, "");
    }
    // n2 may hear of it from n1, or from n3.
    cluster.assert_logged_by(2, " has one that began with n1. It joins that one");
    cluster.assert_logged("n2 is at");
    cluster.assert_logged("n3 is at");
    cluster.wait_for_status(|status| (1..3).all(|at| status["nodes"][at]["cluster"] == status["cluster"]));

    // They have no entries yet, and remember all the same that they are no founders.
    (1..=3).for_each(|id| cluster.kill(id));
    (2..=3).for_each(|id| cluster.start(id, ""));
    cluster.assert_refuses("get a", "no answer in 10 s");
    cluster.start(1, "");
    cluster.ask("members 1 2 3");
    cluster.wait_until_healthy(&[1, 2, 3]);
    cluster.kill(1);
    assert_eq!(cluster.ask("get a"), "first");
}

#[test]
fn new_nodes_wait_for_a_founder_that_is_down_and_join_its_cluster() {
    let mut cluster = start_first_of_three();
    cluster.kill(1);
    (2..=3).for_each(|id| cluster.start(id, ""));
    (2..=3).for_each(|id| cluster.assert_logged_by(id, "it has not met n1"));
    cluster.start(1, "");
    cluster.wait_for_status(|status| (1..3).all(|at| status["nodes"][at]["member"] == "no"));
    assert_eq!(cluster.ask("get a"), "first");
}

#[test]
fn a_node_of_another_cluster_is_refused_and_stops_nobody() {
    let mut other = start_three("");
    other.ask("put a other");
    (1..=3).for_each(|id| other.kill(id));
    let mut cluster = start_three("");
    cluster.kill(3);
    cluster.copy(other.path("3").to_str().unwrap(), "3");
    cluster.start(3, "");
    for id in [1, 2] {
        cluster.assert_logged_by(id, "n3 is ignored: it is of the cluster");
    }
    assert_eq!(cluster.ask("get a"), "1");
    assert!(cluster.ask("status").contains("it is of another cluster"));
}

#[test]
fn nodes_that_do_not_run_never_become_a_majority() {
    let mut cluster = Cluster::new(5);
    (1..=3).for_each(|id| cluster.start(id, "--founders 3"));
    cluster.ask("put a 1");
    cluster.assert_refuses("members 1 4 5", "`status`");
    let members = |status: Value| [0, 1, 2, 3, 4].map(|at| status["nodes"][at]["member"].clone());
    let status = cluster.wait_for_status(|status| !status["leader"].is_null());
    assert_eq!(members(status), ["voter", "voter", "voter", "learner", "learner"]);

    cluster.kill(3);
    cluster.assert_refuses("members 1 3", "`status`");
    cluster.start(4, "--join");
    cluster.ask("members 1 2 4");
    cluster.kill(1);
    assert_eq!(cluster.ask("get a"), "1");
}

/// Recovers node `id` from its directory, and grows it to three again.
fn recover_and_grow(cluster: &mut Cluster, id: usize) {
    let report = cluster.ask(&format!("recover --id {id} --data {id}"));
    assert!(report.contains("is now the only member of the new cluster"), "{report}");
    for other in list_followers(id) {
        fs::remove_dir_all(cluster.path(&other.to_string())).unwrap();
        cluster.start(other, "--join");
    }
    cluster.start(id, "");
    cluster.ask("members 1 2 3");
    cluster.wait_until_healthy(&[1, 2, 3]);
    cluster.kill(id);
}

#[test]
fn a_cluster_is_restored_from_the_backup_of_one_follower() {
    let mut cluster = start_three("--snapshot-every 3");
    let [follower, _] = list_followers(cluster.wait_until_healthy(&[1, 2, 3]));
    cluster.kill(follower);
    cluster.copy(&follower.to_string(), "backup");
    cluster.start(follower, "");
    cluster.ask("put a 2");

    (1..=3).for_each(|id| cluster.kill(id));
    cluster.copy("backup", &follower.to_string());
    recover_and_grow(&mut cluster, follower);
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn one_node_goes_on_after_a_lost_majority_and_refuses_the_old_members() {
    let mut cluster = start_three("");
    cluster.assert_refuses("recover --id 2 --data 2", "another server uses it");
    cluster.assert_refuses("recover --id 2 --data nowhere", "is no directory");
    (1..=3).for_each(|id| cluster.kill(id));
    cluster.copy("1", "old");
    recover_and_grow(&mut cluster, 2);
    cluster.start(2, "");
    cluster.kill(1);
    cluster.copy("old", "1");
    cluster.start(1, "");
    cluster.assert_logged_by(2, "n1 is ignored: it is of the cluster");
    assert_eq!(cluster.ask("get a"), "1");
    cluster.assert_refuses("members 1 2 3", "n1 and n2 are of different clusters");
}

fn open_session(cluster: &Cluster) -> u64 {
    let opened: Value = serde_json::from_str(&cluster.send(b"{\"propose\":{\"open\":{}}}\n")).unwrap();
    opened["opened"].as_u64().unwrap()
}

fn put_in_session(cluster: &Cluster, session: u64) -> String {
    let put = format!(r#"{{"propose":{{"put":{{"session":{session},"sequence":1,"key":"b","value":"x"}}}}}}"#);
    cluster.send(format!("{put}\n").as_bytes())
}

#[test]
fn a_restored_cluster_gives_nobody_the_session_of_another() {
    let mut cluster = start_one();
    cluster.kill(1);
    cluster.copy("1", "backup");
    let mut sessions = Vec::new();
    for _ in 0..2 {
        cluster.kill(1);
        cluster.copy("backup", "1");
        cluster.start(1, "");
        cluster.ask("get a");
        sessions.push(open_session(&cluster));
    }
    assert_eq!(put_in_session(&cluster, sessions[1]), "\"done\"\n");
    assert_eq!(put_in_session(&cluster, sessions[0]), "\"expired\"\n");
}

#[test]
fn a_closed_session_executes_nothing() {
    let cluster = start_one();
    let session = open_session(&cluster);
    let close = format!("{{\"close\":{session}}}\n");
    assert_eq!(cluster.send(close.as_bytes()), "\"done\"\n");
    assert_eq!(put_in_session(&cluster, session), "\"expired\"\n");
}

#[test]
fn status_shows_a_node_that_is_down_and_logs_have_times() {
    let mut cluster = start_three("");
    cluster.kill(3);
    cluster.ask("put a 2");
    let leader = cluster.wait_until_healthy(&[1, 2]);
    // The caller need not know every address.
    let status = cluster.ask(&format!("status --nodes {}", cluster.ports[0]));
    let rows: Vec<Vec<&str>> = status.lines().map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(rows[1 + leader][2..4], ["voter", "leader"], "{status}");
    assert_eq!(rows[1 + leader][7], cluster.ask("--version"));
    assert_eq!(rows[4][2..4], ["voter", "-"]);
    assert!(rows[4][6].parse::<u64>().unwrap() >= 2, "{status}");

    let log = fs::read_to_string(cluster.path("1.err")).unwrap();
    let shape = log[..31].replace(|it: char| it.is_ascii_digit(), "0");
    assert_eq!(shape, "0000-00-00T00:00:00.000Z info: ");
    (1..=2).for_each(|id| cluster.kill(id));
    cluster.assert_refuses("status", "no node has told its status");
    cluster.assert_refuses(
        "serve --id 1 --data 1 --heartbeat 1s",
        "at most half of `--election-timeout`",
    );
}

#[test]
fn a_majority_on_empty_directories_serves_nothing_and_loses_nothing() {
    let mut cluster = start_three("");
    (1..=3).for_each(|id| cluster.kill(id));
    for id in [1, 2] {
        fs::rename(cluster.path(&id.to_string()), cluster.path(&format!("volume-{id}"))).unwrap();
        cluster.start(id, "");
    }
    // They log this after a second, which is time for several elections.
    (1..=2).for_each(|id| cluster.assert_logged_by(id, "serves nothing yet"));
    let status = cluster.wait_for_status(|status| status["nodes"][1]["problem"].is_string());
    assert!(
        status["nodes"][1]["problem"]
            .as_str()
            .unwrap()
            .ends_with("it has not met n3")
    );
    for (at, port) in cluster.ports[..2].iter().enumerate() {
        assert_eq!(status["nodes"][at]["term"], 0);
        let mut stream = TcpStream::connect(("127.0.0.1", *port)).unwrap();
        writeln!(stream, r#"{{"get":"a"}}"#).unwrap();
        let answer = BufReader::new(stream).lines().next().unwrap().unwrap();
        assert_eq!(answer, r#"{"retry":null}"#);
    }

    cluster.start(3, "");
    for id in [1, 2] {
        cluster.assert_logged_by(id, "has lost its data");
        cluster.kill(id);
    }
    for id in [1, 2] {
        fs::remove_dir_all(cluster.path(&id.to_string())).unwrap();
        fs::rename(cluster.path(&format!("volume-{id}")), cluster.path(&id.to_string())).unwrap();
        cluster.start(id, "");
    }
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn a_founder_that_answers_but_stores_nothing_holds_up_the_founding() {
    let mut cluster = Cluster::new(3);
    let forgetful = TcpListener::bind(("127.0.0.1", cluster.ports[2])).unwrap();
    let address = forgetful.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in forgetful.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            _ = stream.skip_until(b'\n');
            let roster = serde_json::json!({
                "id": 3,
                "nodes": { "3": { "address": address, "disk": 7, "version": "any" } },
                "cluster": { "founders": [1, 2, 3], "is_founded": false, "is_inherited": false },
            });
            _ = writeln!(stream.get_mut(), "{roster}");
        }
    });
    (1..=2).for_each(|id| cluster.start(id, ""));
    cluster.wait_until_acquainted(&[1, 2], 3);
    (1..=2).for_each(|id| cluster.assert_logged_by(id, "serves nothing yet"));
}
