//! Files that have lost what their node had acknowledged, and writes that it never did.

use super::{Cluster, list_followers, start_one, start_three};
use serde_json::{Value, json};
use std::fs;

impl Cluster {
    /// Changes the records of a stopped node's log, without the zeros after them.
    fn edit_log(&self, id: usize, edit: impl FnOnce(&mut Vec<u8>)) {
        let path = self.path(&format!("{id}/log"));
        let mut bytes = fs::read(&path).unwrap();
        bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1);
        edit(&mut bytes);
        fs::write(path, bytes).unwrap();
    }

    fn flip_middle(&self, name: &str) {
        let mut bytes = fs::read(self.path(name)).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        fs::write(self.path(name), bytes).unwrap();
    }
}

#[test]
fn a_follower_says_what_is_damaged_and_gets_it_again() {
    let mut cluster = start_three("--snapshot-every 100");
    while !cluster.path("1/snapshot").exists() {
        cluster.ask("load --seconds 1 --writes --clients 1 --think 5");
    }
    let damages: [fn(&Cluster, usize); 4] = [
        |cluster, id| cluster.edit_log(id, |bytes| bytes.truncate(8_200)),
        |cluster, id| cluster.edit_log(id, |bytes| bytes[..8_192].fill(0)),
        |cluster, id| cluster.edit_log(id, |bytes| bytes.fill(0)),
        |cluster, id| cluster.flip_middle(&format!("{id}/snapshot")),
    ];
    for (value, damage) in damages.into_iter().enumerate() {
        cluster.ask(&format!("put a {value}"));
        let [victim, _] = list_followers(cluster.wait_until_healthy(&[1, 2, 3]));
        cluster.kill(victim);
        damage(&cluster, victim);
        cluster.start(victim, "--snapshot-every 100");
        cluster.assert_logged_by(victim, " is damaged");
        cluster.assert_logged_by(victim, "has caught up, and votes again");
        cluster.wait_until_healthy(&[1, 2, 3]);
        assert!(cluster.path(&format!("{victim}/log.damaged")).exists());
    }
}

#[test]
fn a_damaged_node_elects_nobody_who_lacks_what_it_has_lost() {
    let mut cluster = start_three("");
    let leader = cluster.wait_until_healthy(&[1, 2, 3]);
    let [behind, victim] = list_followers(leader);
    cluster.kill(behind);
    cluster.ask("put a acknowledged");
    cluster.kill(leader);
    cluster.kill(victim);
    cluster.edit_log(victim, |bytes| {
        let value = bytes.windows(12).rposition(|it| it == b"acknowledged").unwrap();
        // The last two records have second copies, so this goes back further.
        bytes[value - 1_024..].fill(0);
    });
    // The first start replaces the log by one that is whole.
    for warning in ["log is damaged at byte", "was damaged"] {
        cluster.kill(victim);
        cluster.start(victim, "");
        cluster.assert_logged_by(victim, warning);
        cluster.wait_for_status(|status| status["nodes"][victim - 1]["role"] == "follower");
    }
    cluster.start(behind, "");
    cluster.assert_refuses("get a", "no answer in 10 s");
    assert!(cluster.ask("status").contains("does not vote until it has entry"));
    cluster.start(leader, "");
    assert_eq!(cluster.ask("get a"), "acknowledged");
}

#[test]
fn a_torn_write_on_every_node_needs_no_operator() {
    let mut cluster = start_three("");
    for id in 1..=3 {
        cluster.kill(id);
        // The first sector of the write has not reached the disk, and the second has.
        cluster.edit_log(id, |bytes| {
            bytes.resize(bytes.len().next_multiple_of(512) + 1_024, 0);
            bytes.extend([7; 512]);
        });
    }
    for id in 1..=3 {
        cluster.start(id, "");
        cluster.assert_logged_by(id, "torn write at byte");
    }
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn a_small_last_record_has_a_second_copy_and_a_large_one_is_missed() {
    for bytes in [10, 10_000] {
        let mut cluster = start_one();
        let opened: Value = serde_json::from_str(&cluster.send(b"{\"propose\":{\"open\":{}}}\n")).unwrap();
        let value = "x".repeat(bytes);
        let put = json!({ "session": opened["opened"], "sequence": 1, "key": "b", "value": value });
        let line = format!("{}\n", json!({ "propose": { "put": put } }));
        assert_eq!(cluster.send(line.as_bytes()), "\"done\"\n");
        cluster.kill(1);
        cluster.edit_log(1, |bytes| *bytes.last_mut().unwrap() ^= 1);
        if bytes > 10 {
            cluster.assert_refuses("serve --id 1 --data 1", "log is damaged at byte");
        } else {
            cluster.start(1, "");
            cluster.assert_logged("taken from its second copy");
            assert_eq!(cluster.ask("get b"), value);
        }
    }
}

#[test]
fn a_lone_node_refuses_damage_and_can_be_recovered() {
    let mut cluster = start_one();
    cluster.ask("put b lost");
    cluster.ask("put c later");
    cluster.kill(1);
    cluster.edit_log(1, |bytes| {
        let value = bytes.windows(4).rposition(|it| it == b"lost").unwrap();
        bytes[value] ^= 1;
    });
    let damaged = fs::read(cluster.path("1/log")).unwrap();
    cluster.assert_refuses("serve --id 1 --data 1", "no other node that could mend it. `recover`");
    assert_eq!(fs::read(cluster.path("1/log")).unwrap(), damaged);

    assert!(cluster.ask("recover --id 1 --data 1").contains("are lost"));
    assert_eq!(fs::read(cluster.path("1/log.damaged")).unwrap(), damaged);
    cluster.start(1, "");
    assert_eq!([cluster.ask("get a"), cluster.ask("get b")], ["1", ""]);
}

#[test]
fn a_file_from_another_directory_or_a_changed_roster_is_refused() {
    let mut clusters = [Cluster::new(1), Cluster::new(1)];
    for cluster in &mut clusters {
        cluster.start(1, "--snapshot-every 2");
        while !cluster.path("1/snapshot").exists() {
            cluster.ask("put a 1");
        }
        cluster.kill(1);
    }
    let [cluster, other] = &clusters;
    for name in ["1/log", "1/snapshot", "1/peers"] {
        let own = fs::read(cluster.path(name)).unwrap();
        fs::copy(other.path(name), cluster.path(name)).unwrap();
        cluster.assert_refuses(
            "serve --id 1 --data 1",
            &format!("{name}: it is from another directory"),
        );
        fs::write(cluster.path(name), own).unwrap();
    }
    let roster = fs::read_to_string(cluster.path("1/peers")).unwrap();
    fs::write(cluster.path("1/peers"), roster.replace("127.0.0.1", "127.0.0.3")).unwrap();
    cluster.assert_refuses("serve --id 1 --data 1", "peers: it is damaged");
}

#[test]
fn the_records_outlast_the_head_of_their_log() {
    let mut cluster = start_one();
    cluster.kill(1);
    cluster.edit_log(1, |bytes| bytes[..8_192].fill(0));
    cluster.ask("recover --id 1 --data 1");
    cluster.start(1, "");
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn a_node_without_its_mark_does_not_guess() {
    let mut cluster = start_three("");
    cluster.kill(1);
    fs::write(cluster.path("1/mark"), "").unwrap();
    cluster.assert_refuses("serve --id 1 --data 1", "n1 cannot tell what it has lost");
}

#[test]
fn a_leader_notices_a_follower_that_is_put_back_to_an_earlier_copy() {
    // A slow machine must not change the leader, since only the one that had the acknowledgements can tell.
    let mut cluster = start_three("--election-timeout 2s");
    let [follower, _] = list_followers(cluster.wait_until_healthy(&[1, 2, 3]));
    let directory = follower.to_string();
    cluster.kill(follower);
    cluster.copy(&directory, "copy");
    cluster.start(follower, "--election-timeout 2s");
    cluster.ask("put a 2");
    cluster.wait_until_healthy(&[1, 2, 3]);
    cluster.kill(follower);
    cluster.copy("copy", &directory);
    cluster.start(follower, "--election-timeout 2s");
    cluster.assert_logged_by(follower, "as in an earlier copy of the directory");
}
