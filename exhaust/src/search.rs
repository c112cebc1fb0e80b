//! The search: breadth first, so that the first violation has the shortest path that there is.
//!
//! A state is a few numbers, by which its parts are found: what each node is, what is under way, what the judge
//! remembers. A node of the system is run once for each of its own states and each thing that happens to it there,
//! however many states of the whole have both.

mod path;

pub use path::{Happened, Moment};

use crate::judges::Judges;
use crate::network::{NONE, Network, Repeats};
use crate::system::{Quota, Step, System};
use crate::table::{Map, Table, fingerprint, number_of};
use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;
use std::ops::Range;

/// The most nodes that a system may have.
pub const NODES_MAX: usize = 5;
/// How many quotas there are. The last one is for repeated messages.
pub const QUOTAS: usize = 8;
const REPEATED: Quota = QUOTAS - 1;

/// How far the search goes.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// How often what counts against each quota may happen in one run.
    pub quotas: [u8; QUOTAS - 1],
    /// How often a message may arrive.
    pub repeats: Repeats,
    /// The most steps of a run.
    pub depth: Option<u32>,
    /// Whether every step counts. If not, a message that a node sends again and again without any change to itself is
    /// under way as soon as it can be: there are far fewer states, no violation is missed, and the way to one may be a
    /// little longer than it must be.
    pub is_exact: bool,
}

/// A state of the whole system.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct State {
    nodes: [u32; NODES_MAX],
    under_way: u32,
    judge: u32,
    spent: [u8; QUOTAS],
}

/// What happens in one step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Cause<A> {
    Act(usize, A),
    Arrival(u32),
}

/// What came of a step of one node, in numbers.
#[derive(Clone, Copy, Debug)]
struct Change {
    node: u32,
    sent: u32,
    notes: Option<u32>,
    is_beyond: bool,
}

/// A step that has broken something, and the state that it was taken from.
struct Broken<S: System> {
    origin: u32,
    cause: u32,
    violation: S::Violation,
}

/// How a search has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending<V> {
    /// Every state within the bounds was reached, and nothing is wrong with any.
    Complete,
    /// The last step of [`Search::path`] breaks something. No shorter run does.
    Violated(V),
    /// Nothing was wrong as far as the search went; these states were reached and not gone on from.
    Stopped {
        /// How many they are.
        frontier: u64,
    },
}

/// How far a search has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// Different states that were gone on from, and the one that something is wrong with.
    pub states: u64,
    /// Steps from one state to another, or to the same, that were looked at.
    pub steps: u64,
    /// The length of the shortest runs to the states that the search is at.
    pub depth: u32,
    /// Different states of single nodes.
    pub node_states: u64,
    /// Different messages.
    pub messages: u64,
    /// Different states of the judge.
    pub judges: u64,
    /// Different sets of messages under way.
    pub networks: u64,
    /// Steps that were not taken because their quota was used up.
    pub over_quota: [u64; QUOTAS],
    /// Steps that led beyond a bound of the system.
    pub beyond: u64,
}

/// What may happen to a node, by its cause, and the quota that it counts against.
type Acts = Box<[(u32, Option<Quota>)]>;

/// A search through the runs of a system.
pub struct Search<'s, S: System> {
    system: &'s S,
    bounds: Bounds,
    quotas: [u8; QUOTAS],
    nodes: Table<S::Node>,
    /// What may happen to a node in each of its states.
    acts: Vec<Acts>,
    causes: Table<Cause<S::Act>>,
    /// By cause: the node that it happens to.
    receivers: Vec<usize>,
    messages: Table<(usize, S::Message)>,
    notes: Table<(usize, S::Notes)>,
    /// (node, cause) → what comes of it.
    changes: Map<(u32, u32), Change>,
    network: Network,
    /// (node, set of messages) → where `arrivals` has those of them that make a difference to the node or to what is
    /// under way.
    effective: Map<(u32, u32), (u32, u32)>,
    arrivals: Vec<u32>,
    judges: Judges<S>,
    initial: State,
    /// What the nodes let be seen as they started.
    started: Vec<Change>,
    known: HashSet<u128, FxBuildHasher>,
    /// For each state, the one that it was reached from, and by what.
    origins: Vec<(u32, u32)>,
    /// What happened in the run that has broken something.
    path: Vec<u32>,
    progress: Progress,
}

impl<'s, S: System> Search<'s, S> {
    /// A search that has not begun.
    ///
    /// # Panics
    /// When the system has more than [`NODES_MAX`] nodes, or is wrong before anything has happened.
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
            judges: Judges::new(),
            initial: State {
                nodes: [0; NODES_MAX],
                under_way: NONE,
                judge: 0,
                spent: [0; QUOTAS],
            },
            started: Vec::new(),
            known: HashSet::default(),
            origins: Vec::new(),
            path: Vec::new(),
            progress: Progress::default(),
        };
        search.boot();
        search
    }

    fn boot(&mut self) {
        let (mut state, mut started) = (self.initial, Vec::new());
        state.judge = self.judges.admit(self.system.judge());
        for node in 0..self.system.nodes() {
            let step = self.system.boot(node);
            let change = self.changed(node, step);
            state.nodes[node] = change.node;
            state.under_way = self.network.after(state.under_way, None, change.sent);
            state.judge = self
                .judged(state.judge, change, (0, 0))
                .unwrap_or_else(|_| panic!("node {node} breaks a property as it starts for the first time"));
            started.push(change);
        }
        self.initial = state;
        self.started = started;
        self.known.insert(fingerprint(&state));
        self.origins.push((0, 0));
    }

    /// Searches until there is nothing left, something is wrong, or `goes_on` says no; it is asked every few thousand
    /// states.
    pub fn run(&mut self, mut goes_on: impl FnMut(&Progress) -> bool) -> Ending<S::Violation> {
        let mut frontier = vec![(0, self.initial)];
        while !frontier.is_empty() {
            let is_deep = self.bounds.depth.is_some_and(|depth| self.progress.depth >= depth);
            if is_deep {
                return self.stopped(frontier.len());
            }
            let mut next = Vec::new();
            for (at, (origin, state)) in frontier.iter().enumerate() {
                if at % 4096 == 0 && !goes_on(&self.told()) {
                    return self.stopped(frontier.len() - at + next.len());
                }
                if let Err(Broken {
                    origin,
                    cause,
                    violation,
                }) = self.expand(*origin, *state, &mut next)
                {
                    self.progress.states += 1;
                    self.find_path(origin, cause);
                    return Ending::Violated(self.retold().err().unwrap_or(violation));
                }
            }
            frontier = next;
            self.judges.keep(frontier.iter().map(|(_, state)| state.judge));
            self.progress.depth += u32::from(!frontier.is_empty());
        }
        Ending::Complete
    }

    fn stopped(&self, frontier: usize) -> Ending<S::Violation> {
        Ending::Stopped {
            frontier: frontier as u64,
        }
    }

    /// How far the search has come.
    pub fn told(&self) -> Progress {
        Progress {
            node_states: self.nodes.len() as u64,
            messages: self.messages.len() as u64,
            judges: self.judges.len() as u64,
            networks: self.network.len().into(),
            ..self.progress
        }
    }

    /// Takes every step that a state allows.
    fn expand(&mut self, origin: u32, state: State, next: &mut Vec<(u32, State)>) -> Result<(), Broken<S>> {
        let movable = self.movable(&state);
        let Some((origin, state)) = self.with_all_answers(movable, origin, state)? else {
            return Ok(());
        };
        self.progress.states += 1;
        for node in 0..movable {
            for at in 0..self.acts[state.nodes[node] as usize].len() {
                let (cause, quota) = self.acts[state.nodes[node] as usize][at];
                if let Some(after) = self.charged(state, quota) {
                    self.follow(origin, state, after, cause, None, next)?;
                }
            }
            for at in self.effective(node, state.nodes[node], state.under_way) {
                let cause = self.arrivals[at];
                if self.network.keeps() {
                    self.follow(origin, state, state, cause, None, next)?;
                    continue;
                }
                self.follow(origin, state, state, cause, Some(cause), next)?;
                if let Some(after) = self.charged(state, Some(REPEATED)) {
                    self.follow(origin, state, after, cause, None, next)?;
                }
            }
        }
        Ok(())
    }

    /// The state with all messages under way that the nodes send without any change to themselves, and where it comes
    /// from; `None` if that is a state which is known. Messages stay under way here, and may be late for ever: whatever
    /// can happen without these can happen with them.
    fn with_all_answers(
        &mut self,
        movable: usize,
        mut origin: u32,
        mut state: State,
    ) -> Result<Option<(u32, State)>, Broken<S>> {
        if self.bounds.is_exact || !self.network.keeps() {
            return Ok(Some((origin, state)));
        }
        let first = state.under_way;
        loop {
            let known = state.under_way;
            for node in 0..movable {
                for at in self.effective(node, state.nodes[node], known) {
                    let cause = self.arrivals[at];
                    let change = self.change(state.nodes[node], cause);
                    let under_way = self.network.after(state.under_way, None, change.sent);
                    let is_free = change.node == state.nodes[node] && !change.is_beyond && under_way != state.under_way;
                    if !is_free || self.judged(state.judge, change, (origin, cause))? != state.judge {
                        continue;
                    }
                    state.under_way = under_way;
                    let answered = number_of(self.origins.len());
                    self.origins.push((origin, cause));
                    origin = answered;
                }
            }
            if state.under_way == known {
                break;
            }
        }
        let is_new = state.under_way == first || self.known.insert(fingerprint(&state));
        Ok(is_new.then_some((origin, state)))
    }

    /// Where `arrivals` has the messages of this set that make a difference when they reach a node in this state. One
    /// that makes none, or stays away for ever, leads to nothing that is not possible without.
    fn effective(&mut self, node: usize, state: u32, under_way: u32) -> Range<usize> {
        if let Some((from, to)) = self.effective.get(&(state, under_way)) {
            return *from as usize..*to as usize;
        }
        let from = self.arrivals.len();
        for at in 0..self.network.messages(under_way).len() {
            let messages = self.network.messages(under_way);
            let cause = messages[at];
            let is_same = at > 0 && messages[at - 1] == cause;
            if self.receivers[cause as usize] != node || is_same {
                continue;
            }
            let change = self.change(state, cause);
            let is_idle = change.node == state && change.notes.is_none();
            if !is_idle || self.network.after(under_way, None, change.sent) != under_way {
                self.arrivals.push(cause);
            }
        }
        let to = self.arrivals.len();
        self.effective
            .insert((state, under_way), (number_of(from), number_of(to)));
        from..to
    }

    /// The nodes to which something may happen: all, or, where they differ only in their numbers, those that have moved
    /// and the first that has not. Each run has a twin in which the nodes first move in the order of their numbers.
    fn movable(&self, state: &State) -> usize {
        let nodes = self.system.nodes();
        if !self.system.is_symmetric() {
            return nodes;
        }
        let has_not_moved = |node: &usize| state.nodes[*node] == self.initial.nodes[*node];
        (0..nodes).find(has_not_moved).map_or(nodes, |first| first + 1)
    }

    /// The state with one more thing counted against a quota; `None` if that is used up.
    fn charged(&mut self, mut state: State, quota: Option<Quota>) -> Option<State> {
        let Some(quota) = quota else { return Some(state) };
        if state.spent[quota] == self.quotas[quota] {
            self.progress.over_quota[quota] += 1;
            return None;
        }
        state.spent[quota] += 1;
        Some(state)
    }

    /// Takes one step: from `before`, with its quota charged in `after`.
    fn follow(
        &mut self,
        origin: u32,
        before: State,
        mut after: State,
        cause: u32,
        gone: Option<u32>,
        next: &mut Vec<(u32, State)>,
    ) -> Result<(), Broken<S>> {
        self.progress.steps += 1;
        let node = self.receivers[cause as usize];
        let change = self.change(before.nodes[node], cause);
        after.nodes[node] = change.node;
        after.under_way = self.network.after(before.under_way, gone, change.sent);
        after.judge = self.judged(before.judge, change, (origin, cause))?;
        if change.is_beyond {
            self.progress.beyond += 1;
        } else if after != before && self.known.insert(fingerprint(&after)) {
            next.push((number_of(self.origins.len()), after));
            self.origins.push((origin, cause));
        }
        Ok(())
    }

    /// What comes of it when this happens to a node in this state.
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

    /// The number of the arrival of a message.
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

    /// The judge after a change, which came about from `origin`, by this cause.
    fn judged(&mut self, judge: u32, change: Change, (origin, cause): (u32, u32)) -> Result<u32, Broken<S>> {
        let Some(number) = change.notes else { return Ok(judge) };
        let (node, notes) = self.notes.get(number);
        let heard = self.judges.hear(self.system, judge, *node, number, notes);
        heard.map_err(|violation| Broken {
            origin,
            cause,
            violation,
        })
    }
}
