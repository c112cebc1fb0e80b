//! Custom properties: invariants over a system's nodes that must hold after every event.
//!
//! A [`Property`] inspects the nodes after each event and may keep state. If it fails, the run ends with a safety
//! violation under the property's name, or as "behaviour changed" if it is a [conformance](OwnProperty::conformance)
//! check. [`OwnProperty`] creates a fresh instance for each run.

use super::Cluster;
use super::survivors::Nodes;
use super::watched::{UNSEEN, Watched};
use crate::verdict::FailureKind;
pub(crate) use simulator::internal::trace::events::Witness;
use simulator::{NodeId, Process, Step, Time};
use std::rc::Rc;

/// An invariant over a system's nodes.
///
/// It is judged after every event, although most change nothing that it reads. If it walks a log or a map, declare it
/// with [`OwnProperty::watching`].
///
/// ```
/// # extern crate squall_run as squall;
/// use simulator::{NodeId, Process};
/// use squall::system::{Broken, Moment, Property};
/// use std::collections::BTreeMap;
///
/// /// A process that counts.
/// trait Counts {
///     fn count(&self) -> u64;
/// }
///
/// /// No node's count goes down, unless it restarts.
/// #[derive(Clone, Default)]
/// struct NeverLess(BTreeMap<NodeId, u64>);
///
/// impl<P: Process + Counts> Property<P> for NeverLess {
///     fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
///         let Some((node, process)) = moment.node() else { return Ok(()) };
///         let before = self.0.insert(node, process.count()).unwrap_or(0);
///         if process.count() < before && !moment.has_restarted() {
///             return Err(Broken::new("less", format!("{node} counts {}, after {before}", process.count())).of(node));
///         }
///         Ok(())
///     }
/// }
/// ```
pub trait Property<P: Process>: Clone + 'static {
    /// Checks the nodes after an event.
    ///
    /// # Errors
    /// Returns an error if the property is violated.
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken>;

    /// Checks the nodes at the end of the run, once the cluster has settled. Does nothing by default.
    ///
    /// # Errors
    /// Returns an error if the property is violated.
    fn at_rest(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
        let _ = moment;
        Ok(())
    }
}

/// A violation of a custom property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broken {
    /// The kebab-case name of the violated rule, used in the failure's signature.
    pub rule: &'static str,
    /// A one-sentence description of the violation.
    pub message: String,
    /// The nodes involved, most relevant first.
    pub nodes: Vec<NodeId>,
    /// The event and its time, if the violation is reported later than it occurred.
    pub(crate) occurred: Option<(u64, Time)>,
    pub(crate) kind: FailureKind,
    /// Boxed, because Clippy warns of each function that returns a larger error, in users' crates too.
    pub(crate) evidence: Box<Evidence>,
}

/// What a violation has beyond its message.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Evidence {
    pub details: String,
    pub line: Option<String>,
    pub witnesses: Vec<Witness>,
}

impl Broken {
    /// Creates a violation that names no nodes yet.
    #[cold]
    pub fn new(rule: &'static str, message: impl Into<String>) -> Self {
        Self {
            rule,
            message: message.into(),
            nodes: Vec::new(),
            occurred: None,
            kind: FailureKind::Safety,
            evidence: Box::default(),
        }
    }

    /// Makes this a failure of another kind than safety, with further lines of `details`.
    #[doc(hidden)]
    #[must_use]
    pub fn reported_as(mut self, kind: FailureKind, details: String) -> Self {
        self.kind = kind;
        self.evidence.details = details;
        self
    }

    /// Adds the line of output from which the rule has its words.
    #[doc(hidden)]
    #[must_use]
    pub fn with_line(mut self, line: Option<String>) -> Self {
        self.evidence.line = line;
        self
    }

    /// Dates the violation to `moment`, for a property that reports it later.
    #[must_use]
    pub fn at<P: Process>(mut self, moment: &Moment<'_, P>) -> Self {
        self.occurred = moment.step.map(|step| (step.seq, moment.now));
        self
    }

    /// Names an event that shows the violation, such as the first of two conflicting decisions. The story then tells
    /// how that event came about too. `event` is from [`Moment::event`], and `about` says what happened in it, as in
    /// `n1 decides "x"`.
    #[must_use]
    pub fn witness(mut self, event: u64, about: impl Into<String>) -> Self {
        let about = about.into();
        self.evidence.witnesses.push(Witness { seq: event, about });
        self
    }

    /// Adds `node` to the nodes involved.
    #[must_use]
    pub fn of(mut self, node: NodeId) -> Self {
        self.nodes.push(node);
        self
    }
}

/// The nodes of a run just after an event.
pub struct Moment<'a, P: Process> {
    pub(crate) step: Option<&'a Step>,
    pub(crate) now: Time,
    node: Option<(NodeId, &'a P)>,
    pub(super) nodes: &'a dyn Nodes<P>,
}

impl<'a, P: Process> Moment<'a, P> {
    #[inline(always)]
    pub(crate) fn new<C: simulator::ClientOf<P>>(world: &'a simulator::World<P, C>, step: Option<&'a Step>) -> Self {
        Self {
            step,
            now: world.now(),
            node: step
                .and_then(|step| step.node)
                .and_then(|id| Some((id, world.process(id)?))),
            nodes: world,
        }
    }

    /// Returns the event that just occurred, or `None` before the first event and at the end of the run.
    pub fn step(&self) -> Option<&'a Step> {
        self.step
    }

    /// Returns the number of the event that just occurred, for [`Broken::witness`]. It is 0 if there is none.
    pub fn event(&self) -> u64 {
        self.step.map_or(0, |step| step.seq)
    }

    /// Returns the current true time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the node and process on which the event occurred, if it occurred on a node that is up.
    pub fn node(&self) -> Option<(NodeId, &'a P)> {
        self.node
    }

    /// Returns whether the event is a node restart.
    pub fn has_restarted(&self) -> bool {
        self.step
            .is_some_and(|step| matches!(step.kind, simulator::StepKind::Restarted))
    }

    /// Returns the process of `node`, if it is up.
    pub fn process(&self, node: NodeId) -> Option<&'a P> {
        self.nodes.process(node)
    }

    /// Iterates over the nodes that are up.
    pub fn up(&self) -> impl Iterator<Item = (NodeId, &'a P)> + '_ {
        let nodes = (0..self.nodes.count()).map(NodeId);
        nodes.filter_map(|node| Some((node, self.nodes.process(node)?)))
    }
}

/// The declaration of a custom property: its name, description and constructor.
pub struct OwnProperty<P: Process> {
    /// The kebab-case name used in `[expect] properties` and in reports.
    pub name: &'static str,
    /// A one-line description of the invariant.
    pub about: &'static str,
    make: Box<Make<P>>,
    is_deferred: bool,
    pub(crate) is_conformance: bool,
    /// The parts of a node that the property reads. Empty if it may read anything.
    parts: Vec<Rc<Revision<P>>>,
}

/// Creates an instance for a run, which is deferred if the flag is set.
type Make<P> = dyn Fn(&Cluster<'_>, bool) -> Box<dyn Judge<P>>;

impl<P: Process> OwnProperty<P> {
    /// Declares a property that starts each run as `J::default()`.
    pub fn new<J: Property<P> + Default>(name: &'static str, about: &'static str) -> Self {
        Self::with(name, about, |_| J::default())
    }

    /// Declares a property that `make` builds from each run's cluster.
    pub fn with<J: Property<P>>(
        name: &'static str,
        about: &'static str,
        make: impl Fn(&Cluster<'_>) -> J + 'static,
    ) -> Self {
        Self {
            name,
            about,
            make: Box::new(move |cluster, is_deferred| {
                let property = make(cluster);
                if is_deferred {
                    Box::new(Deferred { property, kept: None })
                } else {
                    Box::new(property)
                }
            }),
            is_deferred: false,
            is_conformance: false,
            parts: Vec::new(),
        }
    }

    /// Keeps the first violation until the end of the run, or for 100,000 events. If it leads to lost data or an outage
    /// by then, the run reports that instead. Of several deferred properties, the first that is declared is reported.
    #[must_use]
    pub fn deferred(mut self) -> Self {
        self.is_deferred = true;
        self
    }

    /// Marks the property as a conformance check: it pins down how this implementation behaves, and a correct change
    /// may break it.
    ///
    /// A breach is [deferred](Self::deferred), and reported as "behaviour changed" instead of as a safety violation.
    /// The run still fails, with the exit code 100. A sweep of more than 100 seeds makes the check on one seed in 20,
    /// unless `--conformance` says otherwise.
    ///
    /// Reports know a property only by its name, so the mark has no effect if another system of the program has an
    /// unmarked property of that name.
    #[must_use]
    pub fn conformance(mut self) -> Self {
        self.is_conformance = true;
        self.deferred()
    }
}

impl<P: Process + 'static> OwnProperty<P> {
    /// Judges the property only after an event in which a node has started, or has borrowed this `part` mutably. Call
    /// it once for each part that the property reads. Other events, crashes among them, are not shown to it, and do not
    /// count toward the limit of a [deferred](Self::deferred) violation.
    ///
    /// At the end of the run it is judged once more, without a [node](Moment::node), and then [`Property::at_rest`] is
    /// called.
    ///
    /// ```
    /// # extern crate squall_run as squall;
    /// # use squall::prelude::*;
    /// struct Node {
    ///     log: Watched<Vec<u64>>,
    /// }
    /// # impl Process for Node {
    /// #     type Config = ();
    /// #     type Message = Never;
    /// #     type Request = Never;
    /// #     type Response = Never;
    /// #     fn boot(_: &(), _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self { Self { log: Watched::default() } }
    /// #     fn on_message(&mut self, _: NodeId, _: Never, _: &mut Context<'_, Self>) {}
    /// # }
    ///
    /// #[derive(Clone, Default)]
    /// struct Sorted;
    ///
    /// impl Property<Node> for Sorted {
    ///     fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
    ///         match moment.node() {
    ///             Some((id, node)) if !node.log.is_sorted() => Err(Broken::new("order", "the log is not sorted").of(id)),
    ///             _ => Ok(()),
    ///         }
    ///     }
    /// }
    ///
    /// let sorted = OwnProperty::new::<Sorted>("sorted", "a log is sorted").watching(|node: &Node| &node.log);
    /// ```
    #[must_use]
    pub fn watching<T: 'static>(mut self, part: impl Fn(&P) -> &Watched<T> + 'static) -> Self {
        self.parts.push(Rc::new(move |process| part(process).revision()));
        self
    }

    /// Creates an instance for a run.
    pub(crate) fn judge(&self, cluster: &Cluster<'_>) -> Box<dyn Judge<P>> {
        let judge = (self.make)(cluster, self.is_deferred);
        if self.parts.is_empty() {
            judge
        } else {
            Box::new(Watching::new(judge, &self.parts, cluster.nodes()))
        }
    }
}

/// A property whose first violation waits for the end of the run.
#[derive(Clone)]
struct Deferred<J> {
    property: J,
    /// The violation, and the number of events since.
    kept: Option<(Broken, u32)>,
}

/// The most events for which a violation is kept. It may have started a storm of messages that never ends.
const DEFERRED_MAX: u32 = 100_000;

impl<J> Deferred<J> {
    #[cold]
    #[inline(never)]
    fn keep<P: Process>(&mut self, broken: Broken, moment: &Moment<'_, P>) {
        // It is reported later, so note when it occurred, unless the property has done that.
        let dated = if broken.occurred.is_some() {
            broken
        } else {
            broken.at(moment)
        };
        self.kept = Some((dated, 0));
    }
}

impl<P: Process, J: Property<P>> Property<P> for Deferred<J> {
    #[inline(always)]
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
        match &mut self.kept {
            None => {
                if let Err(broken) = Property::judge(&mut self.property, moment) {
                    self.keep(broken, moment);
                }
            }
            // It has waited long enough: report it as if the run had ended.
            Some((_, DEFERRED_MAX)) => return Property::at_rest(self, moment),
            Some((_, events)) => *events += 1,
        }
        Ok(())
    }

    fn at_rest(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
        match self.kept.take() {
            Some((broken, _)) => Err(broken),
            None => Property::at_rest(&mut self.property, moment),
        }
    }
}

/// The dyn-compatible form of [`Property`].
pub(crate) trait Judge<P: Process> {
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>>;
    fn at_rest(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>>;
    fn copied(&self) -> Box<dyn Judge<P>>;
}

impl<P: Process, J: Property<P>> Judge<P> for J {
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>> {
        Ok(Property::judge(self, moment)?)
    }

    fn at_rest(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>> {
        Ok(Property::at_rest(self, moment)?)
    }

    fn copied(&self) -> Box<dyn Judge<P>> {
        Box::new(self.clone())
    }
}

/// Returns the revision of one part of a node.
type Revision<P> = dyn Fn(&P) -> u64;

/// Shows a property only the events after which one of its parts has a new revision.
struct Watching<P: Process> {
    judge: Box<dyn Judge<P>>,
    /// Each part, with its last revision on each node.
    parts: Vec<(Rc<Revision<P>>, Vec<u64>)>,
}

impl<P: Process> Watching<P> {
    fn new(judge: Box<dyn Judge<P>>, parts: &[Rc<Revision<P>>], nodes: u16) -> Self {
        let parts = parts
            .iter()
            .map(|part| (Rc::clone(part), vec![UNSEEN; nodes.into()]))
            .collect();
        Self { judge, parts }
    }
}

impl<P: Process + 'static> Judge<P> for Watching<P> {
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>> {
        let Some((node, process)) = moment.node() else {
            return Ok(());
        };
        // A node may boot with a copy of the value that it had, and the property must still hear of the restart.
        let mut is_news = moment.has_restarted();
        for (part, seen) in &mut self.parts {
            let revision = part(process);
            is_news |= std::mem::replace(&mut seen[node.index()], revision) != revision;
        }
        if is_news { self.judge.judge(moment) } else { Ok(()) }
    }

    fn at_rest(&mut self, moment: &Moment<'_, P>) -> Result<(), Box<Broken>> {
        // A property that looks at all nodes then still notices a lasting change of a part that it does not watch.
        self.judge.judge(moment)?;
        self.judge.at_rest(moment)
    }

    fn copied(&self) -> Box<dyn Judge<P>> {
        let judge = self.judge.copied();
        let parts = self.parts.clone();
        Box::new(Self { judge, parts })
    }
}
