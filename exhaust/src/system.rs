//! What a system says of itself, to be searched.

use std::hash::Hash;

/// A few nodes that are state machines without input and output of their own, and somebody who judges what they do.
///
/// Equal hashes must mean equal futures: two nodes with the same hash deal alike with whatever comes, and two judges
/// with the same hash judge alike whatever they hear. What makes no difference should be left out of a hash, since it
/// would make one state into many.
pub trait System {
    /// All that a node is, in memory and on its disk.
    type Node: Hash;
    /// A message from one node to another.
    type Message: Hash;
    /// What may happen to a node beside a message that reaches it: its timer ends, its disk is done, it crashes, a
    /// client asks.
    type Act: Copy + Eq + Hash;
    /// What a node lets be seen of one step.
    type Notes: Hash;
    /// What was seen so far, as far as a later verdict depends on it.
    type Judge: Clone + Hash;
    /// What must not happen, and did.
    type Violation;

    /// How many nodes there are; at most [`NODES_MAX`](crate::NODES_MAX).
    fn nodes(&self) -> usize;

    /// A node as it starts for the first time.
    fn boot(&self, node: usize) -> Step<Self>;

    /// What may happen to a node in this state, each with the quota that it counts against, if there is one.
    fn acts(&self, state: &Self::Node) -> Vec<(Self::Act, Option<Quota>)>;

    /// Something happens to a node.
    fn act(&self, state: &Self::Node, act: Self::Act) -> Step<Self>;

    /// A message reaches the node that it is for.
    fn deliver(&self, state: &Self::Node, message: &Self::Message) -> Step<Self>;

    /// Whether the search goes no further where a node is in this state, because it is beyond a bound.
    fn is_beyond(&self, state: &Self::Node) -> bool;

    /// Who judges, before anything has happened.
    fn judge(&self) -> Self::Judge;

    /// Tells the judge what was seen of `node` in one step. Numbers of events rise along every run, from 0 as the nodes
    /// start; along the run that is found to be wrong, they are those of its steps.
    ///
    /// # Errors
    /// What must not happen, if it has happened.
    fn hear(
        &self,
        judge: &mut Self::Judge,
        event: u64,
        node: usize,
        notes: &Self::Notes,
    ) -> Result<(), Self::Violation>;

    /// Whether the nodes differ in nothing but their numbers. Then of all runs that are the same but for the numbers of
    /// the nodes, one is enough.
    fn is_symmetric(&self) -> bool {
        false
    }
}

/// The number of a quota, below [`QUOTAS`](crate::QUOTAS): a limit on how often something may happen in one run.
pub type Quota = usize;

/// What came of one step of a node.
pub struct Step<S: System + ?Sized> {
    /// The node after it.
    pub node: S::Node,
    /// What it has sent, and to whom.
    pub sent: Vec<(usize, S::Message)>,
    /// What it let be seen, if anything.
    pub notes: Option<S::Notes>,
}
