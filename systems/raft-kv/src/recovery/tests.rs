//! Tests of which survivors can win an election, and how much can be in flight to a member at once.

use super::super::RaftKv;
use super::{Elector, can_elect, window};
use raft_core::{Configuration, EntryId, NodeId};
use squall::register;
use squall_run::system::Cluster;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Flips, parse};

fn ids(ids: &[u64]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

fn elector(id: u64, (term, index): (u64, u64), members: &Configuration) -> Elector {
    Elector {
        id: NodeId(id),
        votes: true,
        last: EntryId { term, index },
        members: members.clone(),
    }
}

/// Returns the in-flight window under these settings, when upgrades flip those in `flipped`.
fn window_under(settings: &[(&str, &str)], flipped: &[&str], largest: u64) -> u64 {
    let overrides: Vec<(String, String)> = settings
        .iter()
        .map(|(name, value)| (format!("cluster.{name}"), (*value).to_owned()))
        .collect();
    let info = register(RaftKv);
    let calm = info.scenario("calm").unwrap();
    let scenario = parse("calm", calm.text, &overrides, &info.known).unwrap();
    let flipped = flipped.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let draw = Parameters::new(&scenario, 0);
    let cluster = Cluster {
        flips: Flips::try_from(flipped).ok(),
        ..Cluster::new(&scenario, &draw)
    };
    window(&cluster, largest)
}

#[test]
fn an_upgrade_may_leave_one_entry_under_way_at_a_time() {
    let of = |entries: u32, inflight: u32, names: &[&str]| {
        let settings = [
            ("max_entries_per_append", &*entries.to_string()),
            ("max_inflight", &inflight.to_string()),
        ];
        window_under(&settings, names, 8)
    };
    assert_eq!(of(64, 16, &[]), 64 * 16);
    assert_eq!(of(64, 16, &["pre-vote", "compression"]), 64 * 16);
    assert_eq!(of(64, 16, &["window"]), 64);
    assert_eq!(of(64, 16, &["batches"]), 16);
    assert_eq!(of(64, 16, &["batches", "window"]), 1);
    assert_eq!(
        of(1, 1, &["batches", "window"]),
        1,
        "a flip to more is no help to those that are not flipped"
    );
}

#[test]
fn of_large_entries_few_go_into_one_append() {
    let of = |bytes: u32, largest| {
        let settings = [
            ("max_entries_per_append", "64"),
            ("max_inflight", "2"),
            ("max_bytes_per_append", &*format!("{bytes}B")),
        ];
        window_under(&settings, &[], largest)
    };
    assert_eq!(of(256, 16 << 10), 2, "one that is too large goes alone");
    assert_eq!(of(64 << 10, 8 << 10), 2 * 8);
    assert_eq!(of(64 << 10, 8), 2 * 64);
}

#[test]
fn of_a_majority_that_stays_the_newest_log_can_win() {
    let members = Configuration::of(ids(&[0, 1, 2]));
    let mut stay = vec![elector(1, (2, 5), &members), elector(2, (1, 9), &members)];
    assert!(can_elect(&stay));
    stay[0].votes = false;
    assert!(!can_elect(&stay), "one of three votes");
}

/// A removed node may never learn of its removal, and keeps its old configuration forever. That one must keep a quorum
/// too, whichever other node can win.
#[test]
fn whoever_stays_has_a_quorum_of_the_members_that_it_knows() {
    let (old, new) = (Configuration::of(ids(&[0, 1, 2])), Configuration::of(ids(&[3, 4, 5])));
    let mut stay = vec![
        elector(0, (1, 5), &old),
        elector(3, (2, 9), &new),
        elector(4, (2, 9), &new),
    ];
    assert!(!can_elect(&stay), "node 0 alone of its three");
    stay.push(elector(2, (1, 5), &old));
    assert!(can_elect(&stay));
}

/// The swarm's seed 0x5304b: the entry that makes node 2 a voter is on node 3 alone, and the log of node 2 is newer.
#[test]
fn a_learner_that_is_to_vote_and_has_the_newest_log_blocks_the_others() {
    let old = Configuration {
        learners: ids(&[0, 2]),
        ..Configuration::of(ids(&[1, 3, 4]))
    };
    let joint = Configuration {
        outgoing: ids(&[1, 3, 4]),
        ..Configuration::of(ids(&[0, 2, 3]))
    };
    let mut stay = vec![
        elector(2, (5, 171), &old),
        elector(3, (3, 171), &joint),
        elector(4, (3, 158), &old),
    ];
    assert!(!can_elect(&stay));
    // Node 1 would win in the old configuration, where it has the newest log. Node 3 would win if node 2's log were not
    // newer.
    stay.push(elector(1, (7, 173), &old));
    assert!(can_elect(&stay));
    stay.pop();
    stay[0].last = EntryId { term: 3, index: 170 };
    assert!(can_elect(&stay));
}
