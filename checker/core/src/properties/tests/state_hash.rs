//! States with equal hashes give equal verdicts from then on.

use super::{EntryMark, Feed, Observation, Role};
use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;

fn hash(feed: &mut Feed) -> u64 {
    feed.properties.event_over().expect("nothing is broken");
    FxBuildHasher.hash_one(&feed.properties)
}

/// Node 0 wins term 1 after `idle` events with no observations, and holds one entry.
fn led(idle: u64) -> Feed {
    let mut feed = Feed::new(3);
    feed.events += idle;
    feed.ok(
        0,
        Observation::Role {
            role: Role::PreCandidate,
            term: 0,
        },
    );
    feed.ok(
        0,
        Observation::Role {
            role: Role::Candidate,
            term: 1,
        },
    );
    feed.ok(
        0,
        Observation::Role {
            role: Role::Leader,
            term: 1,
        },
    );
    let entry = EntryMark {
        index: 1,
        term: 1,
        digest: 7,
    };
    feed.ok(0, Observation::Appended(entry));
    feed.also(
        0,
        Observation::ConfigurationAppended {
            index: 1,
            voters: &[0, 1, 2],
            outgoing: &[],
            learners: &[],
        },
    );
    feed.also(0, Observation::ConfigurationActive { index: 1 });
    feed
}

#[test]
fn the_numbers_of_events_make_no_difference() {
    assert_eq!(hash(&mut led(0)), hash(&mut led(5)));
}

#[test]
fn a_leader_that_is_gone_makes_one() {
    let follows = Observation::Role {
        role: Role::Follower,
        term: 1,
    };
    let mut stepped_down = led(0);
    stepped_down.ok(0, follows);
    let mut never_led = Feed::new(3);
    never_led.ok(0, follows);
    assert_ne!(hash(&mut stepped_down), hash(&mut never_led));
}
