//! The interface of a searchable system.

use std::hash::Hash;

/// A few nodes that are sans-IO state machines, and a judge that checks their behaviour.
///
/// Equal hashes must mean equal futures: two nodes with the same hash react identically to every input, and two judges
/// with the same hash reach the same verdicts. Leave irrelevant data out of a hash, since it would split one state into
/// many.
pub trait System {
    /// The complete state of a node, in memory and on disk.
    type Node: Hash;
    /// A message from one node to another.
    type Message: Hash;
    /// An input other than a message: a timeout, a completed write, a crash or a client request.
    type Act: Copy + Eq + Hash;
    /// The observations that a node reports to the judge for one step.
    type Notes: Hash;
    /// The checker state: everything observed so far that a later verdict depends on.
    type Judge: Clone + Hash;
    /// A property violation.
    type Violation;

    /// Returns the number of nodes, at most [`NODES_MAX`](crate::NODES_MAX).
    fn nodes(&self) -> usize;

    /// Starts a node for the first time.
    fn boot(&self, node: usize) -> Step<Self>;

    /// Returns the actions enabled in this state, each with the quota it counts against, if any.
    fn acts(&self, state: &Self::Node) -> Vec<(Self::Act, Option<Quota>)>;

    /// Applies an action to a node.
    fn act(&self, state: &Self::Node, act: Self::Act) -> Step<Self>;

    /// Delivers a message to its recipient.
    fn deliver(&self, state: &Self::Node, message: &Self::Message) -> Step<Self>;

    /// Returns whether this node state is beyond a bound, so that the search should not expand it.
    fn is_beyond(&self, state: &Self::Node) -> bool;

    /// Returns the judge in its initial state.
    fn judge(&self) -> Self::Judge;

    /// Passes the notes from one step of `node` to the judge. Event numbers increase along every run, starting from 0
    /// at boot. In the reported violating run they are the step numbers.
    ///
    /// # Errors
    /// Returns the violation, if the notes reveal one.
    fn observe(
        &self,
        judge: &mut Self::Judge,
        event: u64,
        node: usize,
        notes: &Self::Notes,
    ) -> Result<(), Self::Violation>;

    /// Returns whether the nodes differ only in their ids. If so, runs that are equal up to a permutation of ids need
    /// only be explored once.
    fn is_symmetric(&self) -> bool {
        false
    }
}

/// The index of a quota, below [`QUOTAS`](crate::QUOTAS). A quota limits how often something may happen in one run.
pub type Quota = usize;

/// The result of one step of a node.
pub struct Step<S: System + ?Sized> {
    /// The node's state after the step.
    pub node: S::Node,
    /// The messages sent, each with its recipient.
    pub sent: Vec<(usize, S::Message)>,
    /// The observations for the judge, if any.
    pub notes: Option<S::Notes>,
}
