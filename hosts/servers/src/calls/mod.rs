//! The calls that the programs of a run make during its faults, and the faults that strike them.
//!
//! A *call* is a kind of thing that a process does to the outside, such as `db: rename log-#.tmp to log`, or
//! `api → db: COMMIT`. Its name says what it does, so it is the same in every language and after a rebuild. Each access
//! that a kernel reports is named and counted here, and may get a *strike*: from the run's plan, from a scripted fault
//! `call`, or from the trials. Every strike goes into the plan by its name, so a replay needs neither of the last two.
//!
//! | module | what it owns |
//! |---|---|
//! | `call` | one call, its name, and the effects that suit it |
//! | `pattern` | whether a scripted fault is for a call |
//! | `table` | the calls of a run, with their counts |
//! | `trials` | which call gets which effect, if each is to get each |
//! | `wanted` | the pairs that go first in a follow-up |
//! | `choice` | the strike for a call, from any of the three sources |
//! | `connections` | telling requests from replies, and the strikes that wait on a connection |
//! | `words` | what a story says of a strike |

mod call;
mod choice;
mod connections;
mod pattern;
mod table;
#[cfg(test)]
mod tests;
mod trials;
mod wanted;
mod words;

pub(crate) use call::{Party, Stage};
pub(crate) use trials::{SHAPES, Shape};
pub(crate) use wanted::check_follow_up;

use crate::file::File;
use crate::record::Record;
use crate::settings::has_first_boot_faults;
use call::{Action, Call};
use choice::Choice;
use connections::Conversation;
use simulator::internal::call::CallEffect;
use simulator::{Duration, Endpoint, FaultClass, Time};
use squall_hosting::hosted::MachineContext;
use squall_linux::{Access, CallError, FileOperation, Interference, JobId};
use squall_run::run::activity::Activity;
use squall_scenario::scenario::Scenario;
use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use table::Table;
use trials::Trials;

/// The `match` that selects the unusual calls on files.
pub(crate) const UNUSUAL: &str = "(unusual)";
/// The `match` that selects only the pairs of `system.follow_up`.
pub(crate) const WANTED: &str = "(follow-up)";

#[derive(Default)]
pub(crate) struct Calls {
    table: Table,
    trials: Option<Trials>,
    /// By the numbers of the connections.
    conversations: BTreeMap<u64, Conversation>,
    /// The files that were created or truncated, and not written since.
    emptied: BTreeSet<(Endpoint, String)>,
    /// When a client or a test has last read an answer.
    served_at: Time,
    kills: BTreeMap<(Endpoint, JobId), Kill>,
    /// What strikes have done to the jobs of the current event, as far as verdicts depend on that.
    setbacks: Vec<(JobId, Setback)>,
}

/// A kill that waits for the end of its call, and of the event.
pub(crate) struct Kill {
    choice: Choice,
    /// What the process has just done, and what it was about to do next, in words.
    after: String,
    before: Option<String>,
}

/// Something that a strike has done to a process which lives on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Setback {
    /// A change of a file has failed with `EIO`. A server may refuse all writes from then on.
    FailedChange,
    /// A call on a file has got any other error, which a server must get over by itself, or exit.
    FailedCall,
    /// A write has taken only a part of its bytes. A server may write the rest, or exit.
    ShortWrite,
    /// One of its threads must wait for this long.
    Wait(Duration),
}

/// What calls need to know of their run.
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    pub file: &'static File,
    pub scenario: &'a Scenario,
    pub record: &'a RefCell<Record>,
}

impl<'a> Surroundings<'a> {
    fn record(self) -> RefMut<'a, Record> {
        self.record.borrow_mut()
    }
}

/// An access, with all that a strike at it needs.
struct Occasion<'a> {
    party: Party,
    now: Time,
    run: Surroundings<'a>,
    context: &'a mut dyn MachineContext,
}

/// Returns whether the run has a fault that waits for a call even in a first boot. A follow-up must count the same
/// calls as the run that it repeats.
fn is_awaited(context: &mut dyn MachineContext) -> bool {
    let (faults, _) = context.call_faults();
    if faults.orders.is_empty() {
        return !faults.waiting.is_empty();
    }
    let mut orders = faults.orders.iter();
    orders.any(|it| it.order.pattern.text.as_deref() != Some(WANTED))
}

impl Calls {
    /// Takes an access of a program, and returns what its kernel is to do to it.
    pub(crate) fn intercept(
        &mut self,
        party: Party,
        access: Access<'_>,
        run: Surroundings<'_>,
        context: &mut dyn MachineContext,
    ) -> Option<Interference> {
        // The record outlives the boot, in which many lasting connections are opened.
        if let Access::Send(end, _) = access
            && end.is_unused
            && !end.has_accepted
        {
            let callers = &mut run.record().contacts.callers;
            callers.insert(end.id, (party.name, party.process));
        }
        let now = context.true_time().filter(|now| now.0 < run.scenario.time.chaos_ns)?;
        // A first boot has faults in one scenario, but it is a boot all the same.
        if !run.record().was_ready && has_first_boot_faults(run.scenario) && !is_awaited(context) {
            return None;
        }
        let occasion = &mut Occasion {
            party,
            now,
            run,
            context,
        };
        match access {
            Access::File(operation, path) => self.intercept_file(operation, path, occasion),
            Access::Connect(to) => self.intercept_connect(to, occasion),
            Access::Send(end, bytes) => self.intercept_send(end, bytes, occasion),
            Access::Receive(end) => self.intercept_receive(end, occasion),
        }
    }

    fn intercept_file(
        &mut self,
        operation: FileOperation<'_>,
        path: &str,
        occasion: &mut Occasion<'_>,
    ) -> Option<Interference> {
        let Party { at, job, process, .. } = occasion.party;
        // The files of tests and clients have no faults.
        process?;
        // Python lists the folder of its code, and keeps a cache there. Code is no data, wherever it is.
        if path.contains("/__pycache__") || operation == FileOperation::Open && path == occasion.run.file.seen_here {
            return None;
        }
        let is_first = match operation {
            FileOperation::Create | FileOperation::Truncate => !self.emptied.insert((at, path.to_owned())),
            FileOperation::Write { .. } | FileOperation::Remove => self.emptied.remove(&(at, path.to_owned())),
            _ => false,
        };
        let call = Call {
            caller: occasion.party,
            action: Action::File {
                operation,
                path,
                is_first_write: is_first && matches!(operation, FileOperation::Write { .. }),
            },
        };
        let row = self.table.count(&call, occasion);
        let choice = self.choose(&call, row, occasion)?;
        let interference = match choice.effect {
            CallEffect::IoError => Interference::Fail(CallError::Io),
            CallEffect::NoSpace => Interference::Fail(CallError::NoSpace),
            CallEffect::TooManyFiles => Interference::Fail(CallError::TooManyFiles),
            CallEffect::ShortWrite => Interference::ShortWrite,
            _ => return Some(self.strike_after(choice, words::describe_done(&call), occasion)),
        };
        let failure = match choice.effect {
            CallEffect::IoError if call.is_change() => Setback::FailedChange,
            CallEffect::ShortWrite => Setback::ShortWrite,
            _ => Setback::FailedCall,
        };
        self.setbacks.push((job, failure));
        self.land(choice, occasion);
        self.tell(choice, &words::describe_error(&call, choice.effect), occasion);
        Some(interference)
    }

    /// Kills or holds the process of an access once that is over. `done` says what it has then done.
    fn strike_after(&mut self, choice: Choice, done: String, occasion: &mut Occasion<'_>) -> Interference {
        self.land(choice, occasion);
        let party = occasion.party;
        if !choice.effect.kills() {
            self.setbacks.push((party.job, Setback::Wait(choice.lasts)));
            self.tell(choice, &words::describe_hold(party, choice.lasts, &done), occasion);
            return Interference::Hold(std::time::Duration::from_nanos(choice.lasts.0));
        }
        let kill = Kill {
            choice,
            after: done,
            before: None,
        };
        self.kills.insert((party.at, party.job), kill);
        Interference::Kill
    }

    /// Counts a strike that has its effect now.
    fn land(&mut self, choice: Choice, occasion: &mut Occasion<'_>) {
        self.table[choice.row].count_strike(choice.effect);
        let (_, exposure) = occasion.context.call_faults();
        exposure.add(FaultClass::Call);
        if let Some(trials) = &mut self.trials {
            trials.wait_for(choice.effect, choice.lasts, occasion.now);
        }
    }

    fn tell(&self, choice: Choice, words: &str, occasion: &mut Occasion<'_>) {
        words::tell(
            &self.table[choice.row].name,
            choice,
            occasion.party.name,
            words,
            occasion.context,
        );
    }

    /// Notes what a job that is about to be killed would have done next.
    pub(crate) fn note_prevented(&mut self, at: Endpoint, job: JobId, access: Access<'_>) {
        if let Some(kill) = self.kills.get_mut(&(at, job)) {
            let before = words::describe_next(access, &kill.after);
            kill.before.get_or_insert(before);
        }
    }

    /// Tells the story of a job's kill. Returns its effect, and for how long the job stays down.
    pub(crate) fn take_kill(
        &mut self,
        (at, job): (Endpoint, JobId),
        name: &str,
        context: &mut dyn MachineContext,
    ) -> Option<(CallEffect, Duration)> {
        let kill = self.kills.remove(&(at, job))?;
        let Choice { row, effect, lasts } = kill.choice;
        let words = words::describe_kill(name, &kill);
        words::tell(&self.table[row].name, kill.choice, name, &words, context);
        Some((effect, lasts))
    }

    /// Returns the setbacks of the event that has just ended.
    pub(crate) fn take_setbacks(&mut self) -> Vec<(JobId, Setback)> {
        std::mem::take(&mut self.setbacks)
    }

    /// Adds the table to a run's activity.
    pub(crate) fn count(&self, counts: &mut Activity) {
        self.table.add_to(counts);
    }
}
