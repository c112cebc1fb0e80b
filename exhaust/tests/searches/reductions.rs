//! The reductions lose nothing: on random systems they reach what an exact search reaches.

use exhaust::{Bounds, Ending, Progress, QUOTAS, Quota, Repeats, Search, Step, System};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const NODES: usize = 3;

/// Nodes whose reactions are drawn from a seed. The judge remembers the last two notes in order.
struct Random(u64);

impl Random {
    fn react(&self, (id, state): (usize, u8), input: u8) -> Step<Self> {
        let [moves, sends, to, message, notes, ..] = xxh3_64_with_seed(&[state, input], self.0).to_le_bytes();
        let to = (id + 1 + usize::from(to) % (NODES - 1)) % NODES;
        Step {
            node: (id, if moves % 3 == 0 { state } else { state + 1 + moves % 2 }),
            sent: Vec::from_iter((sends % 3 > 0).then_some((to, message % 2))),
            notes: (notes % 2 == 0).then_some(state * NODES as u8 + id as u8),
        }
    }
}

impl System for Random {
    type Node = (usize, u8);
    type Message = u8;
    type Act = ();
    type Notes = u8;
    type Judge = [u8; 2];
    type Violation = ();

    fn nodes(&self) -> usize {
        NODES
    }

    fn boot(&self, id: usize) -> Step<Self> {
        let (sent, notes) = (Vec::new(), None);
        Step {
            node: (id, 0),
            sent,
            notes,
        }
    }

    fn acts(&self, _: &Self::Node) -> Vec<((), Option<Quota>)> {
        vec![((), Some(0))]
    }

    fn act(&self, node: &Self::Node, (): ()) -> Step<Self> {
        self.react(*node, u8::MAX)
    }

    fn deliver(&self, node: &Self::Node, message: &u8) -> Step<Self> {
        self.react(*node, *message)
    }

    fn is_beyond(&self, node: &Self::Node) -> bool {
        node.1 > 3
    }

    fn judge(&self) -> [u8; 2] {
        [u8::MAX; 2]
    }

    fn observe(&self, judge: &mut [u8; 2], _: u64, _: usize, notes: &u8) -> Result<(), ()> {
        *judge = [judge[1], *notes];
        Ok(())
    }
}

fn searched<S: System>(system: &S, acts: u8, is_exact: bool) -> (Ending<S::Violation>, Progress) {
    let bounds = Bounds {
        quotas: [acts; QUOTAS - 1],
        repeats: Repeats::Unlimited,
        depth: None,
        is_exact,
    };
    let mut search = Search::new(system, bounds);
    (search.run(|_| true), search.progress())
}

#[test]
fn a_reduced_search_reaches_every_state_of_every_node_and_of_the_judge() {
    let mut slept = 0;
    for seed in 0..300 {
        let [exact, reduced] = [true, false].map(|is_exact| searched(&Random(seed), 2, is_exact).1);
        let reached = |progress: Progress| (progress.node_states, progress.messages, progress.judges);
        assert_eq!(reached(exact), reached(reduced), "seed {seed}");
        assert_eq!(exact.slept, 0);
        slept += reduced.slept;
    }
    assert!(slept > 0);
}

/// A node polls the others, which answer without changing their state. Two answers are a violation.
struct Poll;

impl System for Poll {
    /// The id, and the bit set of those that answered once the node has asked.
    type Node = (usize, Option<u8>);
    /// The sender, and whether it answers.
    type Message = (usize, bool);
    type Act = ();
    type Notes = ();
    type Judge = ();
    type Violation = ();

    fn nodes(&self) -> usize {
        NODES
    }

    fn boot(&self, id: usize) -> Step<Self> {
        let (sent, notes) = (Vec::new(), None);
        Step {
            node: (id, None),
            sent,
            notes,
        }
    }

    fn acts(&self, _: &Self::Node) -> Vec<((), Option<Quota>)> {
        vec![((), Some(0))]
    }

    fn act(&self, &(id, _): &Self::Node, (): ()) -> Step<Self> {
        let others = (0..NODES).filter(|other| *other != id);
        let sent = others.map(|other| (other, (id, false))).collect();
        Step {
            node: (id, Some(0)),
            sent,
            notes: None,
        }
    }

    fn deliver(&self, &(id, answered): &Self::Node, &(from, is_answer): &Self::Message) -> Step<Self> {
        let answered = answered.map(|set| set | u8::from(is_answer) << from);
        Step {
            node: (id, answered),
            sent: Vec::from_iter((!is_answer).then_some((from, (id, true)))),
            notes: answered.is_some_and(|set| set.count_ones() == 2).then_some(()),
        }
    }

    fn is_beyond(&self, _: &Self::Node) -> bool {
        false
    }

    fn judge(&self) {}

    fn observe(&self, (): &mut (), _: u64, _: usize, (): &()) -> Result<(), ()> {
        Err(())
    }

    fn is_symmetric(&self) -> bool {
        true
    }
}

#[test]
fn symmetry_does_not_silence_a_node_that_answers_without_changing() {
    for is_exact in [true, false] {
        assert_eq!(searched(&Poll, 1, is_exact).0, Ending::Violated(()));
    }
}
