//! The processes of a system whose nodes are whole machines. Only such a system has `stop` and `hold-thread`.

use simulator::NodeId;

/// A process of a system file.
#[derive(Clone, Copy, Debug)]
pub struct HostedProcess {
    /// Its name in a `target`.
    pub name: &'static str,
    /// Where it runs.
    pub nodes: &'static [NodeId],
    /// Whether it is not under test.
    pub is_dependency: bool,
    /// Whether no fault stops it. It is a dependency too.
    pub is_fixture: bool,
    /// Whether it claims to answer the requests that it has read before it obeys its stop signal.
    pub drains: bool,
    /// Whether it has a second command, without which an upgrade leaves it alone.
    pub has_upgrade: bool,
    /// The names of the situations that its threads can reach.
    pub situations: &'static [&'static str],
}
