//! The contents of a `[[fault]]`: its kind, the kind's settings and its schedule.
//!
//! `kinds` describes each kind, and this module answers questions from that description. `keys/fault` parses the keys,
//! and the nemesis turns faults into a plan of timed actions for a seed.

pub(crate) mod description;
pub(crate) mod kinds;

pub use description::{FaultDescription, Rolled, Signalling, Split};
pub use kinds::{Direction, FaultKind, Identity, RotForm, Thaw};

use crate::spec::group::NodeGroup;
use crate::spec::impair::Impaired;
use crate::spec::known::KnownNames;
use crate::spec::range::DurationRange;
use crate::spec::rate::Rate;
use crate::spec::target::Target;
use description::{DownLimit, Field};
use simulator::Domain;
use simulator::internal::fault::Hazard;

/// One `[[fault]]` section. Faults fire only during `time.chaos`, and all of them heal when it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fault {
    /// When the fault fires.
    pub when: When,
    /// The kind of fault and its settings.
    pub kind: FaultKind,
    /// `fires`: the fraction of runs in which the fault is expected to have an effect.
    pub fires: Fires,
    /// `until`: a situation that ends the fault when reached on any node, unless `for` elapses first. Only valid for
    /// kinds that [may end early](FaultKind::may_end_early). It makes `for` optional, in which case the fault can last
    /// for the rest of the fault phase.
    pub until: Option<&'static str>,
    /// `until_on_target`: `until` counts only on the node that the fault has hit.
    pub is_until_on_target: bool,
    /// `linger`: how long the fault goes on after its `until`. By default it ends at once.
    pub linger: Option<DurationRange>,
    /// `exclusive` of a fault of links: it takes turns with the other faults that have this key.
    pub is_exclusive: bool,
    /// `stream`: the number of the fault's random stream. By default it is the fault's position.
    pub stream: Option<u32>,
}

impl Fault {
    /// Returns a fault whose other keys have their defaults.
    pub const fn new(when: When, kind: FaultKind) -> Self {
        Self {
            when,
            kind,
            fires: Fires::Derived,
            until: None,
            is_until_on_target: false,
            linger: None,
            is_exclusive: false,
            stream: None,
        }
    }

    /// Returns a fault that need not have an effect, as with `fires = "off"`.
    pub const fn optional(when: When, kind: FaultKind) -> Self {
        Self {
            fires: Fires::Off,
            ..Self::new(when, kind)
        }
    }

    /// Returns whether its `when` is a situation that the system never reaches.
    pub(crate) fn waits_in_vain(&self, known: &KnownNames) -> bool {
        matches!(self.when, When::Reached(trigger) if !known.can_await(trigger.situation))
    }
}

/// The minimum fraction of a sweep's runs in which a fault is expected to have an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fires {
    /// The key is omitted, and the rate is derived from the fault's schedule.
    #[default]
    Derived,
    /// `"off"`: the fault need not have an effect.
    Off,
    /// An explicit rate, such as `"1/50"`.
    At(Rate),
}

/// When a fault fires. A `[[fault]]` sets exactly one of `at`, `every` and `when`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// `at = "3s"`: once, this many nanoseconds after the start of the run; less than `time.chaos`.
    At {
        /// Nanoseconds after the start of the run.
        ns: u64,
    },
    /// `every = "2s..4s"`: repeatedly throughout `time.chaos`; 1 ms to 1 h. Each interval, including the first, is
    /// drawn from the range. Intervals run from one injection to the next, so a fault that outlasts its interval
    /// overlaps with itself.
    Every(DurationRange),
    /// `when = "leader-elected"`: whenever a situation is reached during `time.chaos`, subject to the trigger's limits.
    Reached(Trigger),
}

/// A situation that fires a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Trigger {
    /// `when`: the name of the situation, or of a cue such as `sent:rare`.
    pub situation: &'static str,
    /// `probability`: the probability of firing each time (ppm); 1 ppm to 100%; default 100%.
    pub probability_ppm: u32,
    /// `after`: the delay after the situation is reached; up to 1 h; default 0, which fires before any other event.
    pub after: DurationRange,
    /// `limit`: the maximum number of injections per run; 1 to 100,000; default 10.
    pub limit: u32,
}

impl FaultKind {
    /// Returns the kind that is called `name`, with the defaults of its keys.
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        Self::ALL.iter().find(|kind| kind.name() == name)
    }

    /// The kind's name in a scenario file.
    #[inline]
    pub fn name(&self) -> &'static str {
        self.describe().name
    }

    /// Returns the target, for kinds that may hit any node. Those that destroy data have
    /// [`victims`](Self::victims) instead.
    pub fn target(&self) -> Option<Target> {
        let mut copy = *self;
        copy.target_mut().copied()
    }

    /// Returns the fault with its target replaced, if it has one.
    #[must_use]
    pub fn aimed(mut self, at: Target) -> Self {
        if let Some(target) = self.target_mut() {
            *target = at;
        }
        self
    }

    /// Returns the fault with one node in place of a process in its `target`. `choose` picks that among the process's.
    #[must_use]
    pub fn narrowed(mut self, choose: &mut dyn FnMut(NodeGroup) -> u32) -> Self {
        self.visit_keys(&mut |_, field| {
            if let Field::Node(target)
            | Field::Nodes(target)
            | Field::Victims(target)
            | Field::Impaired(Impaired::Around { target, .. }) = field
                && let Target::Process { nodes, .. } = *target
            {
                *target = Target::Node(choose(nodes));
            }
        });
        self
    }

    fn target_mut(&mut self) -> Option<&mut Target> {
        let mut found = None;
        self.visit_keys(&mut |_, field| match field {
            Field::Node(target)
            | Field::Nodes(target)
            | Field::Thread(target)
            | Field::Signalling(Signalling { nodes: target, .. })
            | Field::Impaired(Impaired::Around { target, .. }) => found = Some(target),
            _ => {}
        });
        found
    }

    /// Returns the `target` of a kind that destroys durable data. `Any` stands for a node that `[budget]` allows.
    pub fn victims(&self) -> Option<Target> {
        let mut copy = *self;
        let mut found = None;
        copy.visit_keys(&mut |_, field| {
            if let Field::Victims(victims) = field {
                found = Some(*victims);
            }
        });
        found
    }

    /// Returns the nodes that the fault hits together. There are none, unless its `target` names several.
    pub fn group(&self) -> NodeGroup {
        match self.target().or_else(|| self.victims()) {
            Some(Target::Group(group)) => group,
            _ => NodeGroup::default(),
        }
    }

    /// Returns the smallest cluster size that includes every node that the fault names, other than its victims.
    pub fn fewest_nodes(&self) -> u32 {
        let mut copy = *self;
        let mut fewest = self
            .target()
            .and_then(|it| it.nodes().last())
            .map_or(0, |last| last + 1);
        copy.visit_keys(&mut |_, field| match field {
            Field::Split(Split::Named(groups)) | Field::Impaired(Impaired::Between(groups)) => fewest = groups.fewest(),
            Field::Links(links) | Field::Impaired(Impaired::Links(links)) => fewest = links.fewest(),
            _ => {}
        });
        fewest
    }

    /// Returns the duration, or `None` for faults that are never undone, such as a clock step.
    pub fn lasts(&self) -> Option<DurationRange> {
        let mut copy = *self;
        let mut found = None;
        copy.visit_keys(&mut |_, field| {
            if let Field::Length(lasts, _) = field {
                found = Some(*lasts);
            }
        });
        found
    }

    /// Returns whether a situation can end the fault.
    pub fn may_end_early(&self) -> bool {
        !self.describe().is_only_timed && self.lasts().is_some()
    }

    /// Returns whether the fault affects links, and begins at one moment.
    pub(crate) fn may_take_turns(&self) -> bool {
        self.describe().domain == Domain::Network && self.may_end_early()
    }

    /// Returns whether the fault ends processes and starts them again.
    pub fn restarts_nodes(&self) -> bool {
        match self {
            // Without `do`, it keeps to the system's claims by itself.
            Self::Call { effect, .. } => effect.is_some_and(simulator::internal::call::CallEffect::kills),
            _ => matches!(self.describe().hazard, Some(Hazard::Restart | Hazard::Wipe)),
        }
    }

    /// Returns whether the fault breaks any bound on the drift of clocks.
    pub(crate) fn breaks_clocks(&self) -> bool {
        self.describe().hazard.is_some_and(Hazard::is_of_clocks)
    }

    /// Returns the `max_down` of a kind that takes nodes down, and its default.
    pub(crate) fn max_down_mut(&mut self) -> Option<(&mut Option<u32>, DownLimit)> {
        let mut found = None;
        self.visit_keys(&mut |_, field| {
            if let Field::MaxDown(max_down, default) = field {
                found = Some((max_down, default));
            }
        });
        found
    }
}
