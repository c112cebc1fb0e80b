//! The search. It is breadth-first, so the first violation found has the shortest path.
//!
//! A state is a few ids that refer to its parts: each node's state, the messages in flight, and the judge. A node is
//! run once per pair of its own state and an input, however many global states contain that pair.

mod memory;
mod path;
mod reductions;

pub use path::{PathStep, StepCause};

use crate::growth;
use crate::judges::Judges;
use crate::network::{NONE, Network, Repeats};
use crate::system::{Quota, Step, System};
use crate::table::{Map, Table, number_of};
use crate::visited::Visited;
use reductions::LastStep;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_128;

/// The maximum number of nodes in a system.
pub const NODES_MAX: usize = 5;
/// The number of quotas. The last one is for repeated messages.
pub const QUOTAS: usize = 8;
const REPEATED: Quota = QUOTAS - 1;
/// The most entries in a cache. It is just below a size at which a hash table doubles.
const CACHED_MAX: usize = 7_000_000;

/// The limits of a search.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// For each quota, the maximum number of actions charged to it in one run.
    pub quotas: [u8; QUOTAS - 1],
    /// How often a message may arrive.
    pub repeats: Repeats,
    /// The search stops once it has covered all runs of this many steps. Only an exact one covers no longer run.
    pub depth: Option<u32>,
    /// Whether every step is explored separately. If not, a message that a node can send repeatedly without changing
    /// its state is put in flight as early as possible, and steps that commute are taken in one order. That yields far
    /// fewer states and misses no violation, but the path to one may be slightly longer than necessary.
    pub is_exact: bool,
}

/// A state of the whole system.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct State {
    nodes: [u32; NODES_MAX],
    in_flight: u32,
    judge: u32,
    spent: [u8; QUOTAS],
    /// In a symmetric system, the number of nodes that have ever changed their state.
    moved: u8,
}

impl State {
    fn fingerprint(&self) -> u128 {
        let [a, b, c, d, e] = self.nodes;
        let ids = [a, b, c, d, e, self.in_flight, self.judge, self.moved.into()].map(u32::to_le_bytes);
        let mut bytes = [0; 32 + QUOTAS];
        bytes[..32].copy_from_slice(ids.as_flattened());
        bytes[32..].copy_from_slice(&self.spent);
        xxh3_128(&bytes)
    }
}

/// A state that waits to be expanded.
#[derive(Clone, Copy, Debug)]
struct Reached {
    /// Its index in `Search::origins`.
    origin: u32,
    state: State,
    /// `None` if no step sleeps.
    last: Option<LastStep>,
}

/// The input of one step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Cause<A> {
    Act(usize, A),
    Arrival(u32),
}

/// The result of one node's step, as ids.
#[derive(Clone, Copy, Debug)]
struct Change {
    node: u32,
    sent: u32,
    notes: Option<u32>,
    is_beyond: bool,
}

/// A step that violated a property, and the state it was taken from.
struct ViolatingStep<S: System> {
    origin: u32,
    cause: u32,
    violation: S::Violation,
}

/// How a search ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending<V> {
    /// Every state within the bounds was reached, and none violates a property.
    Complete,
    /// The last step of [`Search::path`] violates a property. No shorter run does.
    Violated(V),
    /// The search stopped early, without finding a violation.
    Stopped {
        /// The number of states reached but not expanded.
        frontier: u64,
    },
}

/// The statistics of a search so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// Distinct states expanded, plus the violating state if there is one.
    pub states: u64,
    /// Transitions examined, including self-loops.
    pub steps: u64,
    /// Transitions that were left out because they commute with the step before.
    pub slept: u64,
    /// The length of the shortest paths to the current frontier.
    pub depth: u32,
    /// Distinct states of individual nodes.
    pub node_states: u64,
    /// Distinct messages.
    pub messages: u64,
    /// Distinct states of the judge.
    pub judges: u64,
    /// Distinct sets of in-flight messages.
    pub networks: u64,
    /// Steps that were not taken because their quota was used up.
    pub over_quota: [u64; QUOTAS],
    /// Steps that led beyond a bound of the system.
    pub beyond: u64,
}

/// The actions enabled on a node, as cause ids with the quotas they count against.
type Acts = Box<[(u32, Option<Quota>)]>;

/// A search through the runs of a system.
pub struct Search<'s, S: System> {
    system: &'s S,
    bounds: Bounds,
    quotas: [u8; QUOTAS],
    nodes: Table<S::Node>,
    /// The enabled actions, indexed by node state.
    acts: Vec<Acts>,
    causes: Table<Cause<S::Act>>,
    /// The target node, indexed by cause.
    receivers: Vec<usize>,
    messages: Table<(usize, S::Message)>,
    notes: Table<(usize, S::Notes)>,
    /// (node, cause) → result.
    changes: Map<(u32, u32), Change>,
    network: Network,
    /// (node, set of messages) → the range of `arrivals` with the messages that affect the node or the network.
    effective: Map<(u32, u32), (u32, u32)>,
    arrivals: Vec<u32>,
    cached_max: usize,
    judges: Judges<S>,
    initial: State,
    /// The results of booting the nodes.
    started: Vec<Change>,
    visited: Visited,
    /// For each state, its predecessor and the cause that led from there.
    origins: Vec<(u32, u32)>,
    /// The causes along the violating run.
    path: Vec<u32>,
    progress: Progress,
}

impl<'s, S: System> Search<'s, S> {
    /// Creates a search at the initial state.
    ///
    /// # Panics
    /// If the system has more than [`NODES_MAX`] nodes, or violates a property in its initial state.
    pub fn new(system: &'s S, bounds: Bounds) -> Self {
        assert!(system.nodes() <= NODES_MAX, "a system has at most {NODES_MAX} nodes");
        let mut quotas = [0; QUOTAS];
        quotas[..REPEATED].copy_from_slice(&bounds.quotas);
        if let Repeats::AtMost(times) = bounds.repeats {
            quotas[REPEATED] = times;
        }
        let mut search = Self {
            system,
            bounds,
            quotas,
            nodes: Table::new(),
            acts: Vec::new(),
            causes: Table::new(),
            receivers: Vec::new(),
            messages: Table::new(),
            notes: Table::new(),
            changes: Map::default(),
            network: Network::new(bounds.repeats),
            effective: Map::default(),
            arrivals: Vec::new(),
            cached_max: CACHED_MAX,
            judges: Judges::new(),
            initial: State {
                nodes: [0; NODES_MAX],
                in_flight: NONE,
                judge: 0,
                spent: [0; QUOTAS],
                moved: 0,
            },
            started: Vec::new(),
            visited: Visited::default(),
            origins: Vec::new(),
            path: Vec::new(),
            progress: Progress::default(),
        };
        search.boot();
        search
    }

    /// Limits each of the search's three caches to about this many entries. Smaller caches cost time, and change no
    /// result.
    #[must_use]
    pub fn caching(mut self, entries: usize) -> Self {
        self.cached_max = entries;
        self
    }

    fn boot(&mut self) {
        let (mut state, mut started) = (self.initial, Vec::new());
        state.judge = self.judges.admit(self.system.judge());
        for node in 0..self.system.nodes() {
            let step = self.system.boot(node);
            let change = self.changed(node, step);
            state.nodes[node] = change.node;
            state.in_flight = self.network.after(state.in_flight, None, change.sent);
            state.judge = self
                .judged(state.judge, change, (0, 0))
                .unwrap_or_else(|_| panic!("n{node} breaks a property as it starts for the first time"));
            started.push(change);
        }
        self.initial = state;
        self.started = started;
        self.visited.reach(state.fingerprint());
        self.origins.push((0, 0));
    }

    /// Searches until no states are left, a property is violated, or `keep_going` returns `false`. `keep_going` is
    /// called every few hundred states.
    pub fn run(&mut self, mut keep_going: impl FnMut(&Progress) -> bool) -> Ending<S::Violation> {
        self.run_foreseeing(|progress, _| keep_going(progress))
    }

    /// Like [`run`](Self::run), but `keep_going` also receives the bytes by which the memory may jump before its next
    /// call, because tables are about to double. It is called early when that number rises.
    pub fn run_foreseeing(&mut self, mut keep_going: impl FnMut(&Progress, u64) -> bool) -> Ending<S::Violation> {
        let mut foreseen = 0;
        let mut frontier = vec![Reached {
            origin: 0,
            state: self.initial,
            last: None,
        }];
        while !frontier.is_empty() {
            let is_deep = self.bounds.depth.is_some_and(|depth| self.progress.depth >= depth);
            if is_deep {
                return self.stopped(frontier.len());
            }
            let mut next = Vec::new();
            for (at, reached) in frontier.iter().enumerate() {
                if at % growth::STATES == 0 {
                    let before = std::mem::replace(&mut foreseen, self.foresee_growth() + growth::of_list(&next));
                    if (at % 512 == 0 || foreseen > before) && !keep_going(&self.progress(), foreseen as u64) {
                        return self.stopped(frontier.len() - at + next.len());
                    }
                }
                self.trim_caches();
                if let Err(ViolatingStep {
                    origin,
                    cause,
                    violation,
                }) = self.expand(*reached, &mut next)
                {
                    self.progress.states += 1;
                    self.find_path(origin, cause);
                    return Ending::Violated(self.recheck_path().err().unwrap_or(violation));
                }
            }
            frontier = next;
            self.judges.keep(frontier.iter().map(|reached| reached.state.judge));
            self.progress.depth += u32::from(!frontier.is_empty());
        }
        Ending::Complete
    }

    fn stopped(&self, frontier: usize) -> Ending<S::Violation> {
        Ending::Stopped {
            frontier: frontier as u64,
        }
    }

    /// Returns the statistics so far.
    pub fn progress(&self) -> Progress {
        Progress {
            node_states: self.nodes.len() as u64,
            messages: self.messages.len() as u64,
            judges: self.judges.len() as u64,
            networks: self.network.len().into(),
            ..self.progress
        }
    }

    /// Takes every step that a state allows.
    fn expand(&mut self, mut from: Reached, next: &mut Vec<Reached>) -> Result<(), ViolatingStep<S>> {
        if self.reduces() {
            let (origin, state) = self.with_all_answers(from.origin, from.state)?;
            if !self.visited.expand(state.fingerprint()) {
                return Ok(());
            }
            // An answer depends on the state of the node that gives it, so it does not commute with that node's steps.
            let last = from.last.filter(|_| state == from.state);
            from = Reached { origin, state, last };
        }
        let state = from.state;
        self.progress.states += 1;
        for node in 0..self.system.nodes() {
            for at in 0..self.acts[state.nodes[node] as usize].len() {
                let (cause, quota) = self.acts[state.nodes[node] as usize][at];
                if let Some(after) = self.charged(state, quota) {
                    self.follow(&from, after, cause, None, next)?;
                }
            }
            for at in self.effective(node, state.nodes[node], state.in_flight) {
                let cause = self.arrivals[at];
                if self.network.keeps() {
                    self.follow(&from, state, cause, None, next)?;
                    continue;
                }
                self.follow(&from, state, cause, Some(cause), next)?;
                if let Some(after) = self.charged(state, Some(REPEATED)) {
                    self.follow(&from, after, cause, None, next)?;
                }
            }
        }
        Ok(())
    }

    /// Returns whether the search may rely on one state dominating another.
    fn reduces(&self) -> bool {
        !self.bounds.is_exact && self.network.keeps()
    }

    fn is_act(&self, cause: u32) -> bool {
        matches!(self.causes.get(cause), Cause::Act(..))
    }

    /// Returns the range of `arrivals` with the messages of this set that have an effect on a node in this state.
    /// Delivering any other message enables nothing that is not already possible.
    fn effective(&mut self, node: usize, state: u32, in_flight: u32) -> Range<usize> {
        if let Some((from, to)) = self.effective.get(&(state, in_flight)) {
            return *from as usize..*to as usize;
        }
        let from = self.arrivals.len();
        for at in 0..self.network.messages(in_flight).len() {
            let messages = self.network.messages(in_flight);
            let cause = messages[at];
            let is_same = at > 0 && messages[at - 1] == cause;
            if self.receivers[cause as usize] != node || is_same {
                continue;
            }
            let change = self.change(state, cause);
            let is_idle = change.node == state && change.notes.is_none();
            if !is_idle || self.network.after(in_flight, None, change.sent) != in_flight {
                self.arrivals.push(cause);
            }
        }
        let to = self.arrivals.len();
        self.effective
            .insert((state, in_flight), (number_of(from), number_of(to)));
        from..to
    }

    /// Returns the state with one more use of `quota`, or `None` if the quota is exhausted.
    fn charged(&mut self, mut state: State, quota: Option<Quota>) -> Option<State> {
        let Some(quota) = quota else { return Some(state) };
        if state.spent[quota] == self.quotas[quota] {
            self.progress.over_quota[quota] += 1;
            return None;
        }
        state.spent[quota] += 1;
        Some(state)
    }

    /// Takes one step, whose quota is charged in `after`.
    fn follow(
        &mut self,
        from: &Reached,
        mut after: State,
        cause: u32,
        gone: Option<u32>,
        next: &mut Vec<Reached>,
    ) -> Result<(), ViolatingStep<S>> {
        let (before, node) = (&from.state, self.receivers[cause as usize]);
        let change = self.change(before.nodes[node], cause);
        let moves = change.node != before.nodes[node];
        if moves && !self.may_move(before, node) {
            return Ok(());
        }
        if self.sleeps(from.last, node, cause, change) {
            self.progress.slept += 1;
            return Ok(());
        }
        self.progress.steps += 1;
        let is_first_move = moves && self.system.is_symmetric() && node == before.moved.into();
        after.moved += u8::from(is_first_move);
        after.nodes[node] = change.node;
        after.in_flight = self.network.after(before.in_flight, gone, change.sent);
        after.judge = self.judged(before.judge, change, (from.origin, cause))?;
        if change.is_beyond {
            self.progress.beyond += 1;
        } else if after != *before && self.visited.reach(after.fingerprint()) {
            let last = self.reduces().then_some(LastStep {
                node: node as u8,
                in_flight: before.in_flight,
                has_notes: change.notes.is_some(),
            });
            next.push(Reached {
                origin: number_of(self.origins.len()),
                state: after,
                last,
            });
            self.origins.push((from.origin, cause));
        }
        Ok(())
    }

    /// Returns the result of applying `cause` to a node in this state.
    fn change(&mut self, state: u32, cause: u32) -> Change {
        if let Some(change) = self.changes.get(&(state, cause)) {
            return *change;
        }
        let before = self.nodes.get(state);
        let (node, step) = match self.causes.get(cause) {
            Cause::Act(node, act) => (*node, self.system.act(before, *act)),
            Cause::Arrival(message) => {
                let (node, message) = self.messages.get(*message);
                (*node, self.system.deliver(before, message))
            }
        };
        let change = self.changed(node, step);
        self.changes.insert((state, cause), change);
        change
    }

    fn changed(&mut self, node: usize, step: Step<S>) -> Change {
        let sent = step.sent.into_iter().map(|message| self.sent(message)).collect();
        let is_beyond = self.system.is_beyond(&step.node);
        let (number, is_new) = self.nodes.number(step.node);
        if is_new {
            let acts = self.system.acts(self.nodes.get(number)).into_iter();
            let acts: Vec<(u32, Option<Quota>)> = acts
                .map(|(act, quota)| (self.cause(node, Cause::Act(node, act)), quota))
                .collect();
            self.acts.push(acts.into());
        }
        Change {
            node: number,
            sent: self.network.set(sent),
            notes: step.notes.map(|notes| self.notes.number((node, notes)).0),
            is_beyond,
        }
    }

    /// Returns the cause id for the arrival of a message.
    fn sent(&mut self, message: (usize, S::Message)) -> u32 {
        let node = message.0;
        let (message, _) = self.messages.number(message);
        self.cause(node, Cause::Arrival(message))
    }

    fn cause(&mut self, node: usize, cause: Cause<S::Act>) -> u32 {
        let (number, is_new) = self.causes.number(cause);
        if is_new {
            self.receivers.push(node);
        }
        number
    }

    /// Returns the judge after `change`, which `cause` produced from state `origin`.
    fn judged(&mut self, judge: u32, change: Change, (origin, cause): (u32, u32)) -> Result<u32, ViolatingStep<S>> {
        let Some(number) = change.notes else { return Ok(judge) };
        let (node, notes) = self.notes.get(number);
        let observed = self.judges.observe(self.system, judge, *node, number, notes);
        observed.map_err(|violation| ViolatingStep {
            origin,
            cause,
            violation,
        })
    }
}
