//! Decides whether accesses have an order, by running them and learning from each deadlock.
//!
//! The search takes the earliest access that has not run, and follows what it waits for until it reaches one that can
//! run. Time only sets that preference. If the waits close in on themselves, the execution is in a deadlock, which
//! is due to a few writes that ran and a few that did not. The search remembers those two sets, and undoes the last of
//! the writes that ran. From then on, that write waits whenever it would bring the same deadlock about. A deadlock that
//! is due to no write that ran proves that there is no order.
//!
//! If that takes long, the search starts again with what it has learned, and with times that it derives from the
//! accesses themselves, since the clients' clocks may have nothing in common. It goes on to alternate between the two.
//!
//! This is conflict-driven clause learning (Marques-Silva and Sakallah 1999). No deadlock is met twice, so the search
//! ends. With one key and no refused compare-and-set, each deadlock is due to one write. With several keys the problem
//! is NP-complete (Gibbons and Korach 1997), so the search has a budget.

use super::accesses::Access;
use super::execution::{Execution, Wait};
use crate::sort;
use crate::transactions::allowance::Allowance;
use checker_core::budget::Budget;

/// The bytes for an access, in the accesses themselves, the execution and the search.
pub(super) const ACCESS_BYTES: u64 = 400;

/// The bytes for a deadlock, and for each access that it names.
const DEADLOCK_BYTES: u64 = 300;
const NAMED_BYTES: u64 = 32;

/// The most accesses for which deadlocks record the order of clients too, so that they can be put into words.
pub(super) const EXPLAINED_MAX: usize = 256;

/// Looking at one access costs much less than a step of the other searches.
const LOOKS_PER_STEP: u64 = 8;

/// The steps for each access before the first restart. They double with every second one.
const RESTART_STEPS: u64 = 8;

const NONE: u32 = u32::MAX;

/// A set of executions that cannot be completed.
#[derive(Clone, Debug, Default)]
pub(super) struct Deadlock {
    /// These writes have run.
    pub(super) ran: Vec<u32>,
    /// These among them have not been overwritten.
    pub(super) current: Vec<u32>,
    /// None of these accesses has run.
    pub(super) waiting: Vec<u32>,
    /// The accesses that wait for each other then.
    pub(super) waits: Vec<(u32, Wait)>,
}

pub(super) enum Outcome {
    /// The indices of the accesses that took effect, in order.
    Order(Vec<u32>),
    /// There is no order. The last deadlock holds from the start, and may rest on earlier ones.
    Impossible(Vec<Deadlock>),
    /// The budget or the memory ran out, or the search met a case that it leaves to the general one.
    Unknown,
}

pub(super) fn decide(accesses: &[Access], budget: &mut Budget<'_>, memory: Allowance) -> Outcome {
    let mut search = Search {
        execution: Execution::new(accesses),
        times: accesses.iter().map(|access| access.time).collect(),
        deadlocks: Vec::new(),
        watches: vec![Vec::new(); accesses.len()],
        visits: Vec::new(),
        visited: vec![NONE; accesses.len()],
        awaited: Vec::new(),
        first_choice: NONE,
        looks: accesses.len() as u64 * LOOKS_PER_STEP,
        memory,
    };
    search.run(budget).unwrap_or(Outcome::Unknown)
}

/// An access that the current chase has reached.
struct Visit {
    access: u32,
    /// The visit that waits for this one, or [`NONE`].
    parent: u32,
    /// `None` until the access has been looked at.
    wait: Option<Wait>,
    /// The part of [`Search::awaited`] that it waits for, and how far that has been followed.
    start: u32,
    next: u32,
    end: u32,
    /// The earliest visit that it waits for, directly or not, as in Tarjan's search for components.
    low: u32,
}

struct Search<'a> {
    execution: Execution<'a>,
    /// When each access is assumed to have taken effect.
    times: Vec<u64>,
    deadlocks: Vec<Deadlock>,
    /// For each write, the deadlocks that it is a cause of.
    watches: Vec<Vec<u32>>,
    visits: Vec<Visit>,
    /// The index of each access in `visits`, or [`NONE`].
    visited: Vec<u32>,
    /// What the visits wait for. Each needs one of its accesses to run.
    awaited: Vec<u32>,
    /// The first visit whose wait can end in more than one way, or [`NONE`].
    first_choice: u32,
    /// Work that has not been charged to the budget yet.
    looks: u64,
    memory: Allowance,
}

impl Search<'_> {
    fn run(&mut self, budget: &mut Budget<'_>) -> Option<Outcome> {
        let (mut other_times, mut restarts) = (None, 0);
        loop {
            let steps = (RESTART_STEPS * self.times.len() as u64).saturating_mul(1 << (restarts / 2).min(32));
            if let Some(outcome) = self.run_until(budget.steps.saturating_sub(steps), budget)? {
                return Some(outcome);
            }
            while self.execution.undo().is_some() {}
            let other_times = other_times.get_or_insert_with(|| self.execution.derive_times());
            std::mem::swap(&mut self.times, other_times);
            restarts += 1;
        }
    }

    /// Searches from the start. Returns `Some(None)` at the first deadlock with fewer than `steps_left` in `budget`.
    fn run_until(&mut self, steps_left: u64, budget: &mut Budget<'_>) -> Option<Option<Outcome>> {
        let accesses = self.execution.accesses;
        let is_needed = |&index: &u32| self.execution.is_needed[index as usize];
        let mut targets: Vec<u32> = (0..accesses.len() as u32).filter(is_needed).collect();
        sort::by_key(&mut targets, |&index| self.times[index as usize]);
        let mut ranks = vec![usize::MAX; accesses.len()];
        for (rank, &index) in targets.iter().enumerate() {
            ranks[index as usize] = rank;
        }
        let mut rank = 0;
        while let Some(&target) = targets.get(rank) {
            if self.execution.has_run(target) {
                rank += 1;
                self.looks += 1;
                continue;
            }
            let Some(first) = self.chase(target, budget)? else {
                continue;
            };
            let deadlock = self.describe_deadlock(first);
            let last = deadlock
                .ran
                .iter()
                .map(|&write| self.execution.places[write as usize])
                .max();
            self.learn(deadlock)?;
            self.truncate(0);
            let Some(last) = last else {
                return Some(Some(Outcome::Impossible(std::mem::take(&mut self.deadlocks))));
            };
            if budget.steps < steps_left {
                return Some(None);
            }
            while self.execution.trail.len() > last as usize {
                rank = rank.min(ranks[self.execution.undo()? as usize]);
            }
        }
        let order = self.execution.trail.iter().map(|&(index, _)| index);
        Some(Some(Outcome::Order(order.collect())))
    }

    /// Runs `target` and all that it waits for. If that ends in a deadlock, returns the first of its visits; all later
    /// visits belong to it too.
    fn chase(&mut self, target: u32, budget: &mut Budget<'_>) -> Option<Option<u32>> {
        let mut at = self.visit(target, NONE);
        while at != NONE {
            self.looks += 1;
            budget.step(self.looks / LOOKS_PER_STEP)?;
            self.looks %= LOOKS_PER_STEP;
            let Visit {
                access,
                parent,
                wait,
                next,
                end,
                low,
                ..
            } = self.visits[at as usize];
            if wait.is_none() {
                at = match self.find_wait(access) {
                    Some(wait) => self.begin_wait(at, wait)?,
                    None => self.run_visit(at)?,
                };
            } else if next < end {
                let awaited = self.awaited[next as usize];
                self.visits[at as usize].next += 1;
                match self.visited[awaited as usize] {
                    NONE => at = self.visit(awaited, at),
                    earlier => self.visits[at as usize].low = low.min(earlier),
                }
            } else {
                // Operations that need not happen may wait for each other for ever, and harm nobody.
                let is_needed = |visit: &Visit| self.execution.is_needed[visit.access as usize];
                if low >= at && self.visits[at as usize..].iter().any(is_needed) {
                    return Some(Some(at));
                }
                at = parent;
                self.visits[at as usize].low = self.visits[at as usize].low.min(low);
            }
        }
        Some(None)
    }

    fn visit(&mut self, access: u32, parent: u32) -> u32 {
        let (at, end) = (self.visits.len() as u32, self.awaited.len() as u32);
        self.visited[access as usize] = at;
        self.visits.push(Visit {
            access,
            parent,
            wait: None,
            start: end,
            next: end,
            end,
            low: at,
        });
        at
    }

    /// Forgets the visits from `at` on.
    fn truncate(&mut self, at: u32) {
        if let Some(first) = self.visits.get(at as usize) {
            self.awaited.truncate(first.start as usize);
        }
        for visit in self.visits.drain(at as usize..) {
            self.visited[visit.access as usize] = NONE;
        }
        if self.first_choice >= at {
            self.first_choice = NONE;
        }
    }

    /// Runs the access of the visit `at`, and returns the visit to look at again, or [`NONE`] if it was the target.
    fn run_visit(&mut self, at: u32) -> Option<u32> {
        let Visit {
            access: index, parent, ..
        } = self.visits[at as usize];
        let access = self.execution.accesses[index as usize];
        // A compare-and-set of unknown outcome has missed its moment. What led to that makes no small deadlock.
        if self
            .execution
            .find_version(index, access.reads)
            .is_some_and(|version| version != self.execution.current[access.key as usize])
        {
            return None;
        }
        self.execution.run(index);
        if parent == NONE {
            self.truncate(0);
            return Some(NONE);
        }
        // A wait for one access lasts until that runs. A wait with a choice may have ended in another way, unless a
        // plain read ran and no visit has been given up.
        let is_plain = !access.writes && access.refuses.is_none() && parent + 1 == at;
        let again = if is_plain {
            parent
        } else {
            parent.min(self.first_choice)
        };
        let Visit { access, parent, .. } = self.visits[again as usize];
        self.truncate(again);
        Some(self.visit(access, parent))
    }

    /// Returns why `access` cannot run, preferring the reasons that rest on the fewest other writes.
    fn find_wait(&mut self, access: u32) -> Option<Wait> {
        if let Some(wait) = self.execution.find_fixed_wait(access) {
            return Some(wait);
        }
        let watches = &self.watches[access as usize];
        self.looks += watches.len() as u64;
        let near = watches
            .iter()
            .copied()
            .filter(|&deadlock| self.would_cause(access, &self.deadlocks[deadlock as usize]));
        let size = |&deadlock: &u32| {
            let Deadlock { ran, waiting, .. } = &self.deadlocks[deadlock as usize];
            ran.len() + waiting.len()
        };
        match near.min_by_key(size) {
            Some(deadlock) if self.deadlocks[deadlock as usize].ran.len() == 1 => Some(Wait::Learned(deadlock)),
            deadlock => self
                .execution
                .find_register_wait(access)
                .or(deadlock.map(Wait::Learned)),
        }
    }

    fn would_cause(&self, write: u32, deadlock: &Deadlock) -> bool {
        let execution = &self.execution;
        let key = |access: u32| execution.accesses[access as usize].key;
        let stays = |&other: &u32| {
            other == write || key(other) != key(write) && execution.current[key(other) as usize] == other
        };
        !deadlock.waiting.iter().any(|&access| execution.has_run(access))
            && deadlock
                .ran
                .iter()
                .all(|&other| other == write || execution.has_run(other))
            && deadlock.current.iter().all(stays)
    }

    /// Notes what the visit `at`, which is the last, waits for. Returns `at`, or `None` if the memory runs out.
    fn begin_wait(&mut self, at: u32, wait: Wait) -> Option<u32> {
        let (start, accesses) = (self.awaited.len(), self.execution.accesses);
        match wait {
            Wait::Follows(other)
            | Wait::Reads(other)
            | Wait::Replaces { reader: other }
            | Wait::Overwrites { reader: other, .. } => self.awaited.push(other),
            Wait::Unwritten => {}
            Wait::Refused => {
                let key = accesses[self.visits[at as usize].access as usize].key;
                self.looks += self.execution.count_chains(key) as u64;
                self.awaited
                    .extend(self.execution.list_fronts(key).filter_map(|(_, next)| next));
            }
            Wait::Learned(deadlock) => self.awaited.extend(&self.deadlocks[deadlock as usize].waiting),
        }
        if matches!(wait, Wait::Refused | Wait::Learned(_)) {
            sort::by_key(&mut self.awaited[start..], |&access| self.times[access as usize]);
            self.first_choice = self.first_choice.min(at);
        }
        let visit = &mut self.visits[at as usize];
        (visit.wait, visit.end) = (Some(wait), self.awaited.len() as u32);
        (self.awaited.len() <= self.memory.room(8)).then_some(at)
    }

    /// Returns the deadlock of the visits from `first` on, with only those facts that their waits rest on.
    fn describe_deadlock(&self, first: u32) -> Deadlock {
        let (execution, mut deadlock) = (&self.execution, Deadlock::default());
        let count = execution.accesses.len();
        for &Visit { access, wait, .. } in &self.visits[first as usize..] {
            let wait = wait.expect("every visit of a deadlock waits");
            match wait {
                Wait::Follows(_) if count > EXPLAINED_MAX => continue,
                Wait::Follows(_) | Wait::Reads(_) | Wait::Unwritten | Wait::Replaces { .. } => {}
                Wait::Overwrites { version, .. } => {
                    deadlock.ran.push(version);
                    deadlock.waiting.push(access);
                }
                Wait::Refused => {
                    let key = execution.accesses[access as usize].key;
                    let version = execution.current[key as usize];
                    deadlock
                        .ran
                        .extend(execution.list_fronts(key).filter_map(|(last, _)| last));
                    deadlock.ran.push(version);
                    deadlock.current.push(version);
                    deadlock.waiting.push(access);
                }
                Wait::Learned(earlier) => {
                    let Deadlock { ran, current, .. } = &self.deadlocks[earlier as usize];
                    deadlock.ran.extend(ran.iter().filter(|&&write| write != access));
                    deadlock
                        .current
                        .extend(current.iter().filter(|&&write| write != access));
                    // A wait that rests on no other write holds in every execution, like the order of a client.
                    if ran.len() > 1 || !current.is_empty() {
                        deadlock.waiting.push(access);
                    }
                }
            }
            deadlock.waits.push((access, wait));
        }
        for list in [&mut deadlock.ran, &mut deadlock.current, &mut deadlock.waiting] {
            // An initial version is there from the start, and current as long as the key's first writes wait.
            list.retain(|&version| (version as usize) < count);
            list.sort_unstable();
            list.dedup();
        }
        deadlock
    }

    /// Remembers `deadlock`. Returns `None` if the memory runs out.
    fn learn(&mut self, mut deadlock: Deadlock) -> Option<()> {
        let named = deadlock.ran.len() + deadlock.waiting.len() + deadlock.waits.len();
        self.memory.take(1, DEADLOCK_BYTES + named as u64 * NAMED_BYTES)?;
        self.looks += named as u64;
        for list in [&mut deadlock.ran, &mut deadlock.current] {
            list.shrink_to_fit();
        }
        for &write in &deadlock.ran {
            self.watches[write as usize].push(self.deadlocks.len() as u32);
        }
        self.deadlocks.push(deadlock);
        Some(())
    }
}
