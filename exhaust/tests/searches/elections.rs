//! Searches a small election in which each node has one vote and asks the others for theirs. Bugs are found by the
//! shortest path, and the correct version is verified for all runs.

use exhaust::{Bounds, Ending, Progress, QUOTAS, Quota, Repeats, Search, Step, StepCause, System};

/// The parameters of the election.
#[derive(Clone, Copy)]
struct Election {
    nodes: usize,
    /// A crash loses the vote.
    forgets: bool,
    /// Whether the search may exploit symmetry.
    alike: bool,
}

#[derive(Clone, Copy, Hash)]
struct Voter {
    id: usize,
    voted_for: Option<usize>,
    /// A bit set of the nodes that voted for this one.
    votes: u8,
    leads: bool,
}

#[derive(Hash)]
enum Message {
    Ask {
        from: usize,
    },
    Vote {
        from: usize,
    },
    /// The sender has voted for a different node. This changes nothing on either side.
    No {
        from: usize,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Act {
    Stand,
    Crash,
}

const STANDS: Quota = 0;
const CRASHES: Quota = 1;

impl Election {
    fn step(&self, voter: Voter, sent: Vec<(usize, Message)>) -> Step<Self> {
        let leads = voter.votes.count_ones() as usize > self.nodes / 2;
        let notes = (leads && !voter.leads).then_some(());
        let node = Voter { leads, ..voter };
        Step { node, sent, notes }
    }
}

impl System for Election {
    type Node = Voter;
    type Message = Message;
    type Act = Act;
    type Notes = ();
    type Judge = Option<usize>;
    type Violation = (u64, usize, usize);

    fn nodes(&self) -> usize {
        self.nodes
    }

    fn boot(&self, id: usize) -> Step<Self> {
        let voter = Voter {
            id,
            voted_for: None,
            votes: 0,
            leads: false,
        };
        self.step(voter, Vec::new())
    }

    fn acts(&self, _: &Voter) -> Vec<(Act, Option<Quota>)> {
        vec![(Act::Stand, Some(STANDS)), (Act::Crash, Some(CRASHES))]
    }

    fn act(&self, voter: &Voter, act: Act) -> Step<Self> {
        let (mut voter, id) = (*voter, voter.id);
        if act == Act::Crash {
            voter.votes = 0;
            voter.leads = false;
            voter.voted_for = voter.voted_for.filter(|_| !self.forgets);
            return self.step(voter, Vec::new());
        }
        if voter.voted_for.is_none() {
            voter.voted_for = Some(id);
            voter.votes = 1 << id;
        }
        let others = (0..self.nodes).filter(|other| *other != id);
        self.step(voter, others.map(|other| (other, Message::Ask { from: id })).collect())
    }

    fn deliver(&self, voter: &Voter, message: &Message) -> Step<Self> {
        let mut voter = *voter;
        let mut sent = Vec::new();
        match *message {
            Message::Ask { from } => {
                let answer = if *voter.voted_for.get_or_insert(from) == from {
                    Message::Vote { from: voter.id }
                } else {
                    Message::No { from: voter.id }
                };
                sent.push((from, answer));
            }
            Message::No { .. } => {}
            Message::Vote { from } => voter.votes |= 1 << from,
        }
        self.step(voter, sent)
    }

    fn is_beyond(&self, _: &Voter) -> bool {
        false
    }

    fn judge(&self) -> Option<usize> {
        None
    }

    fn observe(&self, leader: &mut Option<usize>, event: u64, node: usize, (): &()) -> Result<(), (u64, usize, usize)> {
        match *leader.get_or_insert(node) {
            first if first != node => Err((event, first, node)),
            _ => Ok(()),
        }
    }

    fn is_symmetric(&self) -> bool {
        self.alike
    }
}

const RIGHT: Election = Election {
    nodes: 3,
    forgets: false,
    alike: true,
};

fn bounds(crashes: u8, repeats: Repeats, is_exact: bool) -> Bounds {
    let mut quotas = [0; QUOTAS - 1];
    quotas[STANDS] = 2;
    quotas[CRASHES] = crashes;
    Bounds {
        quotas,
        repeats,
        depth: None,
        is_exact,
    }
}

fn searched(election: Election, bounds: Bounds) -> (Ending<(u64, usize, usize)>, usize, Progress) {
    let mut search = Search::new(&election, bounds);
    let ending = search.run(|_| true);
    (ending, search.path().len(), search.progress())
}

#[test]
fn a_right_election_is_right_in_all_runs_however_they_are_searched() {
    for repeats in [Repeats::Unlimited, Repeats::AtMost(0), Repeats::AtMost(1)] {
        for alike in [false, true] {
            for is_exact in [false, true] {
                let election = Election { alike, ..RIGHT };
                let (ending, ..) = searched(election, bounds(1, repeats, is_exact));
                assert_eq!(ending, Ending::Complete, "{repeats:?} {alike} {is_exact}");
            }
        }
    }
}

#[test]
fn two_leaders_are_found_by_the_shortest_way() {
    let forgetful = Election { forgets: true, ..RIGHT };
    for repeats in [Repeats::Unlimited, Repeats::AtMost(0)] {
        for alike in [false, true] {
            for is_exact in [false, true] {
                let election = Election { alike, ..forgetful };
                let (ending, steps, _) = searched(election, bounds(1, repeats, is_exact));
                // Two nodes campaign, one voter crashes between their requests, and both get its vote.
                assert_eq!(steps, 7, "{repeats:?} {alike} {is_exact}");
                assert!(matches!(ending, Ending::Violated((7, _, _))), "{ending:?}");
            }
        }
    }
    let (ending, ..) = searched(forgetful, bounds(0, Repeats::Unlimited, false));
    assert_eq!(ending, Ending::Complete, "without a crash nothing is forgotten");
}

#[test]
fn a_path_tells_what_happened_to_whom() {
    let forgetful = Election { forgets: true, ..RIGHT };
    let mut search = Search::new(&forgetful, bounds(1, Repeats::Unlimited, false));
    assert!(matches!(search.run(|_| true), Ending::Violated(_)));
    let path = search.path();
    let crash = path
        .iter()
        .find(|moment| matches!(moment.cause, StepCause::Act(Act::Crash)));
    let crash = crash.expect("a vote is forgotten in a crash");
    assert_eq!((crash.before.voted_for.is_some(), crash.after.voted_for), (true, None));
    let last = path.last().expect("seven steps");
    assert!(matches!(last.cause, StepCause::Arrival(Message::Vote { .. })));
    assert!(last.after.leads && last.notes.is_some() && last.node == last.after.id);
}

#[test]
fn what_makes_no_difference_makes_no_states() {
    let states = |alike, is_exact| {
        let election = Election { alike, ..RIGHT };
        searched(election, bounds(0, Repeats::Unlimited, is_exact)).2.states
    };
    let (all, without_twins, fewest) = (states(false, true), states(true, true), states(true, false));
    assert!(without_twins * 2 < all, "{without_twins} of {all}");
    assert!(fewest < without_twins, "{fewest} of {without_twins}");
}

#[test]
fn a_search_that_is_cut_short_says_so() {
    let deep = Bounds {
        depth: Some(3),
        ..bounds(1, Repeats::Unlimited, true)
    };
    let (ending, _, progress) = searched(RIGHT, deep);
    assert!(
        matches!(ending, Ending::Stopped { frontier } if frontier > 0),
        "{ending:?}"
    );
    assert_eq!(progress.depth, 3);
    assert!(
        progress.over_quota[STANDS] > 0,
        "somebody would have stood a third time"
    );
    let mut search = Search::new(&RIGHT, bounds(1, Repeats::Unlimited, true));
    assert_eq!(search.run(|_| false), Ending::Stopped { frontier: 1 });
}

#[test]
fn small_caches_change_no_result() {
    for (forgets, repeats) in [(false, Repeats::Unlimited), (true, Repeats::AtMost(1))] {
        let election = Election {
            nodes: 3,
            forgets,
            alike: true,
        };
        let bounds = bounds(1, repeats, false);
        let mut search = Search::new(&election, bounds).caching(3);
        let ending = search.run(|_| true);
        assert_eq!(
            (ending, search.path().len(), search.progress()),
            searched(election, bounds)
        );
    }
}
