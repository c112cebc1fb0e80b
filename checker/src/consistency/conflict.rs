//! Shrinks accesses that have no order to a few that have none, and says in words why.

use std::fmt::{self, Write};

use super::accesses::{Access, Source, restrict};
use super::execution::Wait;
use super::waits::{self, Deadlock, EXPLAINED_MAX, Outcome};
use crate::history::{History, OperationId};
use crate::transactions::allowance::Allowance;
use checker_core::budget::Budget;

/// The most operations, and the most lines of reasoning, that a reason shows.
const OPERATIONS_SHOWN_MAX: usize = 40;
const LINES_MAX: usize = 80;

/// Why a history is not sequentially consistent. It displays as its [`reason`](Self::reason).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conflict {
    /// The key that is inconsistent on its own, or `None` if the operations concern several.
    pub key: Option<String>,
    /// The operations that the reason is about.
    pub operations: Vec<OperationId>,
    /// An explanation of several lines.
    pub reason: String,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

/// Returns the first line of a reason.
pub(super) fn headline(key: Option<&str>) -> String {
    match key {
        Some("null") => "there is no order that all clients could have seen;".to_owned(),
        Some(key) => format!("key {key} alone has no order that its clients could have seen;"),
        None => "the keys together have no order that all clients could have seen;".to_owned(),
    }
}

/// Accesses that have no order, with the proof.
pub(super) struct Core {
    pub(super) accesses: Vec<Access>,
    pub(super) deadlocks: Vec<Deadlock>,
}

impl Core {
    /// Leaves out accesses as long as the rest has no order and `budget` lasts.
    pub(super) fn shrink(&mut self, budget: &mut Budget<'_>, mut memory: Allowance) {
        // The proof at hand, which may fill most of the memory, stays while others are tried. Its unused parts go.
        let used = self.list_used();
        for (index, deadlock) in self.deadlocks.iter_mut().enumerate() {
            if used.binary_search(&index).is_err() {
                *deadlock = Deadlock::default();
            }
        }
        memory = Allowance::new(memory.bytes() / 2);
        let is_named = self.mark_named();
        self.try_part(&|index| is_named[index], budget, memory);
        // A refused compare-and-set needs every write to its key, so a core is much smaller without them.
        let is_refusal: Vec<bool> = self.accesses.iter().map(|access| access.refuses.is_some()).collect();
        self.try_part(&|index| !is_refusal[index], budget, memory);
        let mut chunk = self.accesses.len();
        while chunk > 1 && budget.spent.is_none() {
            chunk = chunk.div_ceil(2);
            let mut start = 0;
            while start < self.accesses.len() && budget.spent.is_none() {
                if !self.try_part(&|index| !(start..start + chunk).contains(&index), budget, memory) {
                    start += chunk;
                }
            }
        }
    }

    /// Keeps only what `is_kept` selects if that is less and has no order, and returns whether it did.
    fn try_part(&mut self, is_kept: &dyn Fn(usize) -> bool, budget: &mut Budget<'_>, memory: Allowance) -> bool {
        let accesses = restrict(&self.accesses, is_kept);
        if budget.step(self.accesses.len() as u64 / 4).is_none() || accesses.len() == self.accesses.len() {
            return false;
        }
        let Outcome::Impossible(deadlocks) = waits::decide(&accesses, budget, memory) else {
            return false;
        };
        *self = Core { accesses, deadlocks };
        true
    }

    /// Returns the indices of the deadlocks that the last one rests on, and its own, ascending.
    fn list_used(&self) -> Vec<usize> {
        let mut is_used = vec![false; self.deadlocks.len()];
        is_used[self.deadlocks.len() - 1] = true;
        for (index, deadlock) in self.deadlocks.iter().enumerate().rev() {
            for &(_, wait) in &deadlock.waits {
                if let Wait::Learned(earlier) = wait {
                    is_used[earlier as usize] |= is_used[index];
                }
            }
        }
        (0..is_used.len()).filter(|&index| is_used[index]).collect()
    }

    /// Returns for each access whether the proof names it.
    fn mark_named(&self) -> Vec<bool> {
        let mut is_named = vec![false; self.accesses.len()];
        for index in self.list_used() {
            let deadlock = &self.deadlocks[index];
            let mut named = deadlock.ran.clone();
            for &(access, wait) in &deadlock.waits {
                named.push(access);
                match wait {
                    Wait::Reads(other) | Wait::Overwrites { reader: other, .. } => named.push(other),
                    Wait::Replaces { reader } => {
                        named.push(reader);
                        if let Some(Source::Write(write)) = self.accesses[access as usize].reads {
                            named.push(write);
                        }
                    }
                    Wait::Follows(_) | Wait::Unwritten | Wait::Refused | Wait::Learned(_) => {}
                }
            }
            named.into_iter().for_each(|access| is_named[access as usize] = true);
        }
        is_named
    }

    pub(super) fn explain(&self, history: &History) -> Conflict {
        let is_named = self.mark_named();
        let named: Vec<u32> = (0..is_named.len() as u32)
            .filter(|&index| is_named[index as usize])
            .collect();
        let operations: Vec<OperationId> = named.iter().map(|&index| self.accesses[index as usize].id).collect();
        let is_one_key = self.accesses.iter().all(|access| access.key == self.accesses[0].key);
        let key = is_one_key.then(|| history.value(history.operation(operations[0]).op.key()).to_string());
        let mut reason = headline(key.as_deref());
        reason += "\nthe cause is in these operations, listed in the order of each client:";
        for (number, &id) in (1..=OPERATIONS_SHOWN_MAX).zip(&operations) {
            let operation = history.operation(id);
            let client = history.name_client(operation.client);
            let call = history.clock().time(operation.call);
            let _ = write!(
                reason,
                "\n  #{number}  {client}  {}  (called at {call})",
                history.describe(id)
            );
        }
        if operations.len() > OPERATIONS_SHOWN_MAX {
            let _ = write!(reason, "\n  and {} more", operations.len() - OPERATIONS_SHOWN_MAX);
        } else if self.accesses.len() <= EXPLAINED_MAX {
            let wording = Wording {
                core: self,
                named,
                used: self.list_used(),
            };
            let lines = wording.write_proof();
            if lines.len() <= LINES_MAX {
                lines.iter().for_each(|line| reason += &format!("\n{line}"));
            }
        }
        Conflict {
            key,
            operations,
            reason,
        }
    }
}

/// Puts the proof of a core into words.
struct Wording<'c> {
    core: &'c Core,
    /// The accesses that the reason lists, ascending.
    named: Vec<u32>,
    /// See [`Core::list_used`].
    used: Vec<usize>,
}

impl Wording<'_> {
    fn write_proof(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (step, &index) in (1..).zip(&self.used) {
            let Deadlock {
                ran,
                current,
                waiting,
                waits,
            } = &self.core.deadlocks[index];
            let kept = match current[..] {
                [] => String::new(),
                _ => format!(" and leave {} in place", self.join(current, " and ")),
            };
            lines.push(match (&ran[..], &waits[..]) {
                ([], [_]) => "this one can never take effect:".to_owned(),
                ([], _) => "each of these has to wait, so none can come first:".to_owned(),
                _ => format!(
                    "({step}) {} cannot take effect before {}{kept}, or each of these would have to wait:",
                    self.join(ran, " and "),
                    self.join(waiting, " and ")
                ),
            });
            lines.extend(
                waits
                    .iter()
                    .map(|&(access, wait)| format!("  {} {}", self.name(access), self.word_wait(access, wait))),
            );
        }
        lines
    }

    fn word_wait(&self, access: u32, wait: Wait) -> String {
        match wait {
            Wait::Follows(earlier) => format!("comes after {} in its client", self.name(earlier)),
            Wait::Reads(write) => format!("reads what {} writes", self.name(write)),
            Wait::Unwritten => "finds a value that no operation writes".to_owned(),
            Wait::Replaces { reader } => format!("replaces a value that {} has yet to find", self.name(reader)),
            Wait::Overwrites { version, reader } => {
                let verb = if self.core.accesses[access as usize].writes {
                    "overwrites"
                } else {
                    "is refused, so it cannot find"
                };
                format!(
                    "{verb} {}, which {} has yet to read",
                    self.name(version),
                    self.name(reader)
                )
            }
            Wait::Refused => "is refused, so another write must first replace the value that it expects".to_owned(),
            Wait::Learned(deadlock) => {
                let step = self.used.partition_point(|&used| used <= deadlock as usize);
                let Deadlock { ran, waiting, .. } = &self.core.deadlocks[deadlock as usize];
                let others: Vec<u32> = ran.iter().copied().filter(|&write| write != access).collect();
                let given = match others[..] {
                    [] => String::new(),
                    _ => format!(", after {},", self.join(&others, " and ")),
                };
                format!("must{given} wait for {}, by ({step})", self.join(waiting, " or "))
            }
        }
    }

    fn name(&self, version: u32) -> String {
        if version as usize >= self.core.accesses.len() {
            return "the initial value".to_owned();
        }
        format!("#{}", self.named.partition_point(|&named| named <= version))
    }

    fn join(&self, accesses: &[u32], separator: &str) -> String {
        let names: Vec<String> = accesses.iter().map(|&access| self.name(access)).collect();
        names.join(separator)
    }
}
