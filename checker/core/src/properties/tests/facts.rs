//! The properties over facts: for each rule a stream that breaks it and no other property, and the legal streams
//! nearest to it.

use super::super::{Fact, PROPERTIES, ProposalOutcome};
use super::broken::committed;
use super::{At, Feed, Observation, PropertyResult, Role, booted, durable, entry, role, vote};

impl Feed {
    fn at(&self) -> At {
        At {
            event: self.events,
            time: self.events * 1_000,
        }
    }

    fn state(&mut self, node: u32, fact: Fact) -> PropertyResult {
        self.events += 1;
        self.properties.observe_fact(self.at(), node, &fact)
    }

    #[track_caller]
    fn says(&mut self, node: u32, fact: Fact) {
        self.state(node, fact).unwrap();
    }

    /// Asserts that `last` breaks `signature`, and that the stream is legal without that property.
    #[track_caller]
    fn breaks_only(&self, signature: &str, last: impl Fn(&mut Feed) -> PropertyResult) {
        let copy = |properties| Feed {
            properties,
            events: self.events,
        };
        let violation = last(&mut copy(self.properties.clone())).expect_err(signature);
        assert_eq!(violation.signature(), signature, "{violation}");
        let names = PROPERTIES.iter().map(|property| property.name);
        let others: Vec<&str> = names.filter(|name| *name != violation.property).collect();
        let mut without = copy(self.properties.clone().only(&others).unwrap());
        last(&mut without).unwrap();
        without.properties.at_rest(without.at()).unwrap();
    }

    /// Restarts a node from a damaged disk.
    fn lose(&mut self, node: u32, found: Observation<'_>) {
        self.ok(node, Observation::Crashed);
        self.ok(node, Observation::Damaged);
        self.ok(node, found);
    }
}

fn ack(leader: u32, term: u64, index: u64) -> Fact {
    Fact::Acknowledged { leader, term, index }
}

fn answer(proposal: u64, outcome: ProposalOutcome) -> Fact {
    Fact::Answered { proposal, outcome }
}

/// Node 0 leads term 1 and has committed entry 1. It alone holds entry 2, which is its proposal 7.
fn proposed() -> Feed {
    let mut feed = committed(1);
    feed.store(0, entry(2, 1));
    feed.says(0, Fact::Proposed { proposal: 7, index: 2 });
    feed
}

/// Like [`proposed`], after node 1 has won term 2 and stored its own entry 2.
fn overtaken() -> Feed {
    let mut feed = proposed();
    feed.elect(1, 2, &[1, 2]);
    feed.store(1, entry(2, 2));
    feed
}

#[test]
fn an_acknowledgement_waits_for_its_entries() {
    let mut feed = proposed();
    feed.ok(1, Observation::Appended(entry(2, 1)));
    feed.says(1, ack(0, 1, 1));
    let signature = "acknowledged-durable/acknowledged-early";
    feed.breaks_only(signature, |feed| feed.state(1, ack(0, 1, 2)));
    // It is as false once the leader has restarted.
    feed.ok(0, Observation::Crashed);
    feed.ok(0, booted(1, Some(0), 0, &[entry(1, 1), entry(2, 1)]));
    feed.breaks_only(signature, |feed| feed.state(1, ack(0, 1, 2)));
    feed.ok(1, Observation::DurableAppended(entry(2, 1)));
    feed.says(1, ack(0, 1, 2));
}

#[test]
fn an_acknowledgement_waits_for_its_term() {
    let mut feed = overtaken();
    feed.follow(0, 2);
    feed.breaks_only("acknowledged-durable/term-not-durable", |feed| {
        feed.state(0, ack(1, 2, 1))
    });
    feed.ok(0, durable(2, None));
    feed.says(0, ack(1, 2, 1));
}

#[test]
fn an_acknowledgement_is_of_the_log_of_the_leader() {
    let mut feed = overtaken();
    feed.follow(0, 2);
    feed.ok(0, durable(2, None));
    for index in [2, 3] {
        feed.breaks_only("acknowledged-durable/other-log", |feed| feed.state(0, ack(1, 2, index)));
    }
    feed.breaks_only("acknowledged-durable/not-the-leader", |feed| {
        feed.state(0, ack(2, 2, 1))
    });
    feed.says(0, ack(2, 2, 0));
    // The disk has as many entries as the node, but still the old one.
    feed.ok(0, Observation::Truncated { from: 2 });
    feed.ok(0, Observation::Appended(entry(2, 2)));
    feed.breaks_only("acknowledged-durable/acknowledged-early", |feed| {
        feed.state(0, ack(1, 2, 2))
    });
}

#[test]
fn an_acknowledgement_may_leave_after_a_later_leader_has_replaced_its_entries() {
    let mut feed = overtaken();
    feed.store(2, entry(1, 1));
    feed.store(2, entry(2, 2));
    feed.says(2, ack(0, 1, 2));
}

#[test]
fn an_acknowledgement_may_leave_after_its_sender_has_heard_that_another_entry_is_committed() {
    let mut feed = proposed();
    feed.properties = feed.properties.clone().only(&["acknowledged-durable"]).unwrap();
    feed.follow(2, 1);
    feed.ok(2, durable(1, None));
    feed.store(2, entry(1, 1));
    feed.store(2, entry(2, 1));
    feed.follow(0, 2);
    feed.elect(1, 2, &[1, 0]);
    feed.store(1, entry(2, 2));
    feed.ok(0, Observation::Truncated { from: 2 });
    feed.ok(0, Observation::DurableTruncated { from: 2 });
    feed.store(0, entry(2, 2));
    feed.commit(1, 2);
    // Node 2 has all of this in memory only when the sync of its first entry 2 completes.
    feed.follow(2, 2);
    feed.ok(2, Observation::Truncated { from: 2 });
    feed.ok(2, Observation::Appended(entry(2, 2)));
    feed.ok(2, Observation::Committed { index: 2 });
    feed.says(2, ack(0, 1, 2));
}

#[test]
fn a_commit_waits_for_acknowledgements_of_its_term() {
    let commit = |feed: &mut Feed| feed.observe(0, Observation::Committed { index: 2 });
    let mut feed = proposed();
    feed.store(1, entry(2, 1));
    feed.says(1, ack(0, 1, 1));
    feed.breaks_only("committed-acknowledged/no-quorum", commit);
    feed.says(1, ack(0, 1, 2));
    feed.says(1, ack(0, 1, 1));
    commit(&mut feed).unwrap();

    let mut feed = overtaken();
    feed.store(2, entry(1, 1));
    feed.store(2, entry(2, 2));
    feed.says(2, ack(0, 1, 2));
    feed.breaks_only("committed-acknowledged/no-quorum", |feed| {
        feed.observe(1, Observation::Committed { index: 2 })
    });
}

#[test]
fn a_proposal_is_called_committed_only_if_it_is() {
    let claim = |feed: &mut Feed| feed.state(0, answer(7, ProposalOutcome::Committed));
    let mut feed = proposed();
    feed.breaks_only("proposal-outcome/not-committed", claim);
    feed.breaks_only("proposal-outcome/no-such-entry", |feed| {
        feed.state(0, Fact::Proposed { proposal: 8, index: 3 })
    });
    feed.store(1, entry(2, 1));
    feed.commit(0, 2);
    claim(&mut feed).unwrap();

    let mut feed = overtaken();
    feed.store(2, entry(1, 1));
    feed.store(2, entry(2, 2));
    feed.commit(1, 2);
    feed.breaks_only("proposal-outcome/other-entry", claim);
    feed.says(0, answer(7, ProposalOutcome::Unknown));
}

#[test]
fn a_refused_proposal_is_never_committed() {
    let signature = "proposal-outcome/refused-but-committed";
    let refuse = |feed: &mut Feed| feed.state(0, answer(7, ProposalOutcome::Refused));
    let commit = |feed: &mut Feed| feed.observe(0, Observation::Committed { index: 2 });
    let mut feed = proposed();
    feed.store(1, entry(2, 1));
    feed.breaks_only(signature, |feed| refuse(feed).and_then(|()| commit(feed)));
    feed.breaks_only(signature, |feed| commit(feed).and_then(|()| refuse(feed)));

    let mut feed = overtaken();
    refuse(&mut feed).unwrap();
    feed.store(2, entry(1, 1));
    feed.store(2, entry(2, 2));
    feed.commit(1, 2);
}

#[test]
fn the_ids_of_proposals_begin_anew_at_a_restart() {
    let mut feed = proposed();
    feed.ok(0, Observation::Crashed);
    feed.ok(0, booted(1, Some(0), 0, &[entry(1, 1), entry(2, 1)]));
    feed.says(0, answer(7, ProposalOutcome::Committed));
}

/// Node 0 has a long lease, and node 1 has promised at 1,000 on its clock to wait for 150.
fn promised() -> Feed {
    let mut feed = committed(1);
    let (term, clock, lasts) = (1, 1_000, 150);
    feed.says(1, Fact::Promised { term, clock, lasts });
    feed.ok(0, Observation::LeaseHeld { until: 1_000_000 });
    feed
}

fn voted(clock: u64) -> Fact {
    Fact::Voted { term: 2, clock }
}

#[test]
fn a_promise_binds_until_its_time_is_up_or_the_lease_is_gone() {
    let mut feed = promised();
    feed.breaks_only("lease-promise/promise-broken", |feed| feed.state(1, voted(1_149)));
    feed.says(1, voted(1_150));
    feed.says(1, Fact::Voted { term: 1, clock: 1_001 });
    feed.says(2, voted(1_001));
    feed.ok(0, Observation::LeaseDropped);
    feed.says(1, voted(1_001));
}

#[test]
fn a_promise_outlives_a_restart_whatever_the_clock_does() {
    for (clock, free) in [(1_010, 1_150), (20, 170)] {
        let mut feed = promised();
        feed.ok(1, Observation::Crashed);
        feed.ok(1, booted(1, Some(0), 0, &[entry(1, 1)]));
        feed.says(1, voted(clock));
        feed.says(1, Fact::Started { clock });
        feed.breaks_only("lease-promise/promise-broken", |feed| feed.state(1, voted(free - 1)));
        feed.says(1, voted(free));
    }
}

#[test]
fn a_promise_does_not_outlive_a_term_that_was_never_written() {
    let mut feed = promised();
    let (term, clock, lasts) = (1, 1_000, 150);
    feed.says(2, Fact::Promised { term, clock, lasts });
    feed.ok(2, Observation::Crashed);
    feed.ok(2, booted(0, None, 0, &[]));
    feed.says(2, Fact::Started { clock });
    feed.says(2, voted(clock));
}

#[test]
fn an_order_to_campaign_ends_the_leases_of_its_term_only_where_promises_are_reported() {
    let renew = |feed: &mut Feed| {
        feed.ok(0, Observation::TransferOrdered { term: 1, member: 1 });
        feed.ok(0, Observation::LeaseDropped);
        feed.observe(0, Observation::LeaseHeld { until: 2_000_000 })
    };
    promised().breaks_only("lease-promise/lease-after-transfer", renew);
    renew(&mut committed(1)).unwrap();
}

/// Node 1 has lost entry 2, and still has entry 1, as does node 2. Node 0 has both.
fn lost_entry(is_acknowledged: bool) -> Feed {
    let mut feed = proposed();
    feed.store(1, entry(2, 1));
    feed.store(2, entry(1, 1));
    feed.says(1, ack(0, 1, if is_acknowledged { 2 } else { 1 }));
    feed.lose(1, booted(1, Some(0), 0, &[entry(1, 1)]));
    feed
}

/// Lets `candidate` campaign in term 2, and node 1 vote for it.
fn support(feed: &mut Feed, candidate: u32) -> PropertyResult {
    feed.follow(candidate, 1);
    feed.stand(candidate, 2);
    feed.ok(1, Observation::Term { term: 2 });
    feed.ok(1, durable(2, Some(candidate)));
    feed.observe(1, vote(2, candidate))
}

#[test]
fn a_node_that_has_lost_acknowledged_entries_supports_nobody_without_them() {
    let mut feed = lost_entry(true);
    feed.breaks_only("fit-after-loss/unfit-candidate", |feed| support(feed, 1));
    feed.breaks_only("fit-after-loss/unfit-voter", |feed| support(feed, 2));
    // A second restart does not make up for the loss.
    feed.ok(1, Observation::Crashed);
    feed.ok(1, booted(1, Some(0), 0, &[entry(1, 1)]));
    feed.breaks_only("fit-after-loss/unfit-voter", |feed| support(feed, 2));
    support(&mut feed, 0).unwrap();
    support(&mut lost_entry(false), 2).unwrap();
}

#[test]
fn a_node_is_fit_again_once_it_has_regained_its_entries_even_if_a_leader_then_removes_them() {
    let mut feed = lost_entry(true);
    feed.store(1, entry(2, 1));
    feed.ok(1, Observation::Truncated { from: 2 });
    support(&mut feed, 2).unwrap();
}

#[test]
fn a_node_that_has_forgotten_its_vote_helps_no_earlier_leader() {
    let mut feed = proposed();
    feed.store(2, entry(1, 1));
    support(&mut feed, 2).unwrap();
    feed.lose(1, booted(1, Some(0), 0, &[entry(1, 1)]));
    feed.breaks_only("fit-after-loss/forgotten-vote", |feed| feed.state(1, ack(0, 1, 1)));
    feed.vote(2, 2, 2);
    feed.ok(2, role(Role::Leader, 2));
    feed.follow(1, 2);
    feed.ok(1, durable(2, None));
    feed.says(1, ack(2, 2, 1));
}

#[test]
fn a_deferred_violation_keeps_its_event_and_yields_to_any_other() {
    let mut feed = proposed();
    feed.properties = feed.properties.defer_facts();
    feed.says(0, answer(7, ProposalOutcome::Committed));
    let at = feed.at();
    feed.ok(1, Observation::LeaseDropped);
    let violation = feed.properties.at_rest(feed.at()).unwrap_err();
    assert_eq!((violation.rule, violation.at), ("not-committed", at));
    feed.breaks(1, Observation::Term { term: 0 }, "monotonic-term/term-fell");
}
