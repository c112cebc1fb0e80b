//! Holds up one task while the others go on, as happens to it on a runtime with several threads.
//!
//! A task can be held when it is woken, or at any of Tokio's operations, even one that need not wait. For that it is
//! left with little of its [budget](tokio::task::coop), so that Tokio makes it yield. Tokio takes a free lock before it
//! looks at the budget. The patched Tokio of `squall new tokio` turns that order round.

use super::task_name::TaskName;
use super::{Machine, budget, task_panics, with_current};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// A delay that has been drawn for whichever task it hits. Tasks cannot reach the simulator's stream themselves.
#[derive(Clone, Copy, Debug)]
pub struct Delay {
    pub moment: Moment,
    /// How many such moments of the machine's tasks come first. It is less than Tokio's budget.
    pub steps: u64,
    /// In nanoseconds.
    pub length: u64,
}

/// Where a task is held up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Before it runs, also for the first time.
    Wake,
    /// At one of Tokio's operations.
    Operation,
}

/// The beginning or the end of a delay.
#[derive(Clone, Copy, Debug)]
pub enum Note {
    Held(TaskName, Delay),
    Released(TaskName),
}

#[derive(Debug)]
struct Held {
    until: u64,
    name: TaskName,
    waker: Waker,
}

/// A machine's next delay, and the tasks that are held.
#[derive(Debug, Default)]
pub struct LateTasks {
    pub next: Option<Delay>,
    held: Vec<Held>,
}

impl LateTasks {
    #[inline]
    pub fn deadline(&self) -> Option<u64> {
        self.held.iter().map(|held| held.until).min()
    }

    /// Wakes the tasks whose delays are over.
    #[inline]
    pub fn release(&mut self, now: u64, notes: &mut Vec<Note>) {
        if self.held.is_empty() {
            return;
        }
        for held in self.held.extract_if(.., |held| held.until <= now) {
            notes.push(Note::Released(held.name));
            held.waker.wake();
        }
    }
}

/// The future of a task that a [`Delay`] can hit. Outside a simulation it is just that future.
pub struct Delayable<F> {
    future: Pin<Box<F>>,
    task: Task,
}

/// The part of a [`Delayable`] that is compiled once.
struct Task {
    name: TaskName,
    held_until: u64,
    /// The delay that may hit it in this poll.
    delay: Option<Delay>,
}

/// Whether a task is polled.
#[derive(PartialEq)]
enum Turn {
    /// It is held.
    Skipped,
    Taken,
}

impl<F> Delayable<F> {
    pub fn new(future: F, name: TaskName) -> Self {
        Self {
            future: Box::pin(future),
            task: Task {
                name,
                held_until: 0,
                delay: None,
            },
        }
    }
}

impl<F: Future> Future for Delayable<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        if self.task.begin_turn(context) == Turn::Skipped {
            return Poll::Pending;
        }
        let polled = task_panics::watch(self.task.name, || self.future.as_mut().poll(context));
        if let Some(delay) = self.task.delay.take() {
            with_current(|machine| self.task.end_turn(machine, delay, polled.is_pending(), context));
        }
        polled
    }
}

impl Task {
    /// Decides before a poll whether the task is held, or whether the machine's next delay may hit it in this poll.
    fn begin_turn(&mut self, context: &mut Context<'_>) -> Turn {
        let turn = with_current(|machine| {
            let mut state = machine.lock();
            if state.clock.now < self.held_until {
                return Turn::Skipped;
            }
            let Some(delay) = state.late_tasks.next.take() else {
                return Turn::Taken;
            };
            drop(state);
            self.meet_delay(machine, delay, context)
        });
        turn.unwrap_or(Turn::Taken)
    }

    #[cold]
    fn meet_delay(&mut self, machine: &Machine, delay: Delay, context: &mut Context<'_>) -> Turn {
        // The delay is for a later wake-up, so this one only counts down to it.
        if delay.moment == Moment::Wake && delay.steps > 0 {
            let steps = delay.steps - 1;
            machine.lock().late_tasks.next = Some(Delay { steps, ..delay });
            return Turn::Taken;
        }
        if delay.moment == Moment::Wake {
            self.hold(machine, delay, context);
            return Turn::Skipped;
        }
        // With only `steps` operations left, Tokio makes the task yield at the one after them.
        budget::lower_to(delay.steps, context);
        self.delay = Some(delay);
        Turn::Taken
    }

    /// Holds the task if it has used up the budget that it was left with. Otherwise passes the delay on.
    #[cold]
    fn end_turn(&mut self, machine: &Machine, delay: Delay, is_pending: bool, context: &mut Context<'_>) {
        let unused = budget::spend(delay.steps, context);
        if unused == 0 && is_pending {
            self.hold(machine, delay, context);
        } else {
            // The delay is for a later task. Tokio does not charge for the operation in which this one waits. If that
            // did not count here either, no delay could reach the first operation of the next task.
            let steps = unused.saturating_sub(1);
            machine.lock().late_tasks.next = Some(Delay { steps, ..delay });
        }
    }

    /// Keeps the task from running for the length of `delay`. The machine then wakes it.
    fn hold(&mut self, machine: &Machine, delay: Delay, context: &Context<'_>) {
        let mut state = machine.lock();
        self.held_until = state.clock.now + delay.length;
        state.late_notes.push(Note::Held(self.name, delay));
        state.late_tasks.held.push(Held {
            until: self.held_until,
            name: self.name,
            waker: context.waker().clone(),
        });
    }
}
