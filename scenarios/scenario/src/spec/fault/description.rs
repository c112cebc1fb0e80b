//! The terms in which `kinds` describes a kind of fault: the facts about it, and the syntax of its keys.

use crate::spec::flips::Flips;
use crate::spec::impair::{Impaired, Impairment};
use crate::spec::named::{Groups, NamedLinks};
use crate::spec::range::{DurationRange, OffsetRange};
use crate::spec::target::{Side, Target};
use crate::syntax::words::{list_words, meaning_of, word_for};
use simulator::internal::call::CallEffect;
use simulator::internal::fault::Hazard;
use simulator::{Domain, FaultClass, FileId, FileRegion, StopSignal};
use std::ops::RangeInclusive;

/// The facts about one kind of `[[fault]]`.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FaultDescription {
    /// The value of `kind`.
    pub name: &'static str,
    /// What the fault does, in one line.
    pub summary: &'static str,
    /// What it hits.
    pub domain: Domain,
    /// The classes that may count its effects.
    pub classes: &'static [FaultClass],
    /// What it does that a system may assume never to happen.
    pub hazard: Option<Hazard>,
    /// The [sort](simulator::internal::fault::Description::sort) of the actions that begin it, if that is not its name.
    pub sort: Option<&'static str>,
    /// Whether only `for` can end it. `until` needs a single ongoing condition, which one action ends.
    pub is_only_timed: bool,
    /// Whether it takes effect only at some other event, such as a disk operation.
    pub waits: bool,
    /// Why the world skips it, if it would change nothing.
    pub why_pointless: &'static str,
    /// The state in which it keeps its node, if that may be in the way of another fault.
    pub(crate) state: Option<NodeState>,
    /// If it needs the processes of a system file, what to write for any other system.
    pub(crate) without_processes: Option<&'static str>,
}

impl FaultDescription {
    /// Returns the description of a fault of which there is nothing more to say. The table adds its name and summary.
    pub(super) const fn of(domain: Domain, classes: &'static [FaultClass]) -> Self {
        Self {
            name: "",
            summary: "",
            domain,
            classes,
            hazard: None,
            sort: None,
            is_only_timed: false,
            waits: matches!(domain, Domain::Disk),
            why_pointless: "its node was already down",
            state: None,
            without_processes: None,
        }
    }

    /// Returns the description of a fault of links that is planned as actions of this sort.
    pub(super) const fn of_links(sort: &'static str, classes: &'static [FaultClass]) -> Self {
        Self {
            sort: Some(sort),
            ..Self::of(Domain::Network, classes)
        }
    }

    /// Returns the description of a fault that kills processes, and starts them again on a schedule of its own.
    pub(super) const fn of_outage(classes: &'static [FaultClass]) -> Self {
        Self {
            hazard: Some(Hazard::Restart),
            is_only_timed: true,
            state: Some(NodeState::Down),
            ..Self::of(Domain::Process, classes)
        }
    }
}

/// The state in which a fault keeps its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeState {
    Down,
    Paused,
    Frozen,
    Stalled,
}

/// What a key means, as one sentence without a full stop.
pub(crate) type About = &'static str;

/// The field that holds the value of a key, by the key's syntax. `keys/fault` reads, writes and documents each.
pub(crate) enum Field<'a> {
    Flag(&'a mut bool, About),
    Count(&'a mut u32, RangeInclusive<u32>, About),
    /// In parts per million.
    Probability(&'a mut u32, About),
    Word(&'a mut dyn Word, About),
    /// The length of the fault: 1 us to 1 h. It is required, unless `until` ends the fault.
    Length(&'a mut DurationRange, About),
    /// Up to 1 h.
    Durations(&'a mut DurationRange, About),
    /// Like `Durations`, for the time from one node's turn to the next one's.
    Gap(&'a mut DurationRange, About),
    /// One node, by its role or its name.
    Node(&'a mut Target),
    /// Like `Node`, or a group.
    Nodes(&'a mut Target),
    /// The nodes that lose data, by their names. `Any` stands for one within the budget.
    Victims(&'a mut Target),
    /// The node whose thread has reached the situation of `when`, or the process that this thread must be of.
    Thread(&'a mut Target),
    /// `target` and `signal`.
    Signalling(&'a mut Signalling),
    /// The `target` of a rollout.
    Rolled(&'a mut Rolled),
    /// A text that selects calls. The last part is an example.
    Selector(&'a mut Option<&'static str>, About, &'static str),
    /// `do`.
    Effect(&'a mut Option<CallEffect>),
    /// `max_down` of a fault that takes nodes down.
    MaxDown(&'a mut Option<u32>, DownLimit),
    /// `max_down` of a fault that stops processes.
    MaxStopped(&'a mut Option<u32>),
    Split(&'a mut Split),
    Links(&'a mut NamedLinks),
    /// `target` with `side` and `clients`, or `between`, or `links`.
    Impaired(&'a mut Impaired),
    /// `loss`, `latency` and `bandwidth`.
    Impairment(&'a mut Impairment),
    /// One of the system's kinds of message.
    Message(&'a mut Option<&'static str>),
    Flips(&'a mut Flips),
    Step(&'a mut OffsetRange),
    /// In parts per million.
    Drift(&'a mut u32),
    /// The last part is the default, in words.
    File(&'a mut Option<FileId>, About, &'static str),
    Region(&'a mut Option<FileRegion>, About),
}

/// The default of a `max_down`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DownLimit {
    One,
    /// Half of the nodes, rounded down, but at least one. With 4 nodes, this temporarily loses the quorum.
    Half,
}

/// An enum whose values are written as words.
pub(crate) trait Worded: Copy + PartialEq + 'static {
    const WORDS: &'static [(&'static str, Self)];
}

/// A [`Worded`] value of any type.
pub(crate) trait Word {
    fn get(&self) -> &'static str;
    /// `word` must be in the list.
    fn set(&mut self, word: &str);
    fn list(&self) -> Vec<&'static str>;
}

impl<T: Worded> Word for T {
    fn get(&self) -> &'static str {
        word_for(T::WORDS, self)
    }

    fn set(&mut self, word: &str) {
        *self = meaning_of(T::WORDS, word).expect("other words are refused");
    }

    fn list(&self) -> Vec<&'static str> {
        list_words(T::WORDS)
    }
}

impl Worded for Side {
    const WORDS: &'static [(&'static str, Self)] = &[("both", Self::Both), ("in", Self::In), ("out", Self::Out)];
}

/// How a `partition` divides the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "faults are `Copy`, and a scenario has few")]
pub enum Split {
    /// `random`: the size of one group is drawn from 1 to all but one.
    Random,
    /// `even`: the groups differ by at most one node. With an even node count, neither side has a majority.
    Even,
    /// `minority`: one group has fewer than half of the nodes, at least one; the other has a majority.
    Minority,
    /// `thirds`: three groups whose sizes differ by at most one node.
    Thirds,
    /// `ring`: each node reaches only its two neighbours in a ring.
    Ring,
    /// `bridge`: two groups that differ by at most one node, and one node that belongs to both.
    Bridge,
    /// `n0 n1 | n2`: explicit groups, the same for every injection.
    Named(Groups),
}

/// What a `rolling-restart` or an `upgrade` goes through, one node at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rolled {
    /// All nodes, with all their processes.
    Nodes,
    /// `any`: the replicas of one process, which is drawn for each injection.
    AnyProcess,
    /// The replicas of the process with this name.
    Process(&'static str),
}

/// Which processes a `stop` signals, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signalling {
    /// The nodes in `target`.
    pub nodes: Target,
    /// The process in `target`. Without one, `any` means any process, and a node all of its processes.
    pub process: Option<&'static str>,
    /// Whether `target` asks for a child of that process.
    pub is_of_child: bool,
    /// `signal`.
    pub signal: StopSignal,
}

impl Signalling {
    /// Returns the signalling of a `target` that names no process.
    pub const fn new(nodes: Target, signal: StopSignal) -> Self {
        Self {
            nodes,
            process: None,
            is_of_child: false,
            signal,
        }
    }
}
