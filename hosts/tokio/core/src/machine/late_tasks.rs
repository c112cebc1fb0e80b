//! Holds up one task while the others go on, as happens to it on a runtime with several threads.
//!
//! A task can be held when it is woken, or at any of Tokio's operations, even one that need not wait. For that it is
//! left with little of its [budget](tokio::task::coop), so that Tokio makes it yield. Tokio takes a free lock before it
//! looks at the budget. The patched Tokio of `squall new tokio` turns that order round.

use super::own_process::{Supervisor, find_supervisor};
use super::task_name::TaskName;
use super::{Machine, budget, find_current, task_panics, with_current};
use simulator::internal::delays::{Delay, Moment};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// The beginning or the end of a delay.
#[derive(Clone, Copy, Debug)]
pub enum Note {
    Held(TaskName, Delay),
    Released(TaskName),
}

impl Note {
    /// Returns the kind of its event in a trace, and the length of the delay that it begins.
    pub fn classify(self) -> (&'static str, Option<u64>) {
        match self {
            Self::Held(_, delay) => ("task-late", Some(delay.length)),
            Self::Released(_) => ("task-resumes", None),
        }
    }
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
    /// Its number with the supervisor of a node's own process.
    number: Option<u64>,
}

/// Who keeps the next delay and the held tasks.
#[derive(Clone, Copy)]
enum Keeper<'a> {
    Machine(&'a Machine),
    Supervisor(&'a dyn Supervisor),
}

impl Keeper<'_> {
    /// Takes back a delay that has not hit yet.
    fn pass_on(self, delay: Delay) {
        match self {
            Self::Machine(machine) => machine.lock().late_tasks.next = Some(delay),
            Self::Supervisor(supervisor) => supervisor.pass_on(delay),
        }
    }

    /// Wakes a task when its delay is over, and returns when that is.
    fn hold(self, name: TaskName, delay: Delay, waker: &Waker) -> u64 {
        let mut state = match self {
            Self::Machine(machine) => machine.lock(),
            Self::Supervisor(supervisor) => return supervisor.hold(name, delay, waker),
        };
        let until = state.clock.now + delay.length;
        state.late_notes.push(Note::Held(name, delay));
        let waker = waker.clone();
        state.late_tasks.held.push(Held { until, name, waker });
        until
    }
}

/// Whether a task is polled.
enum Turn {
    /// It is held.
    Skipped,
    Taken,
    /// The run is over, and the task is only to show what it waits for.
    Asked,
}

impl<F> Delayable<F> {
    pub fn new(future: F, name: TaskName) -> Self {
        Self {
            future: Box::pin(future),
            task: Task {
                name,
                held_until: 0,
                delay: None,
                number: None,
            },
        }
    }
}

impl<F: Future> Future for Delayable<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        match self.task.begin_turn(context) {
            Turn::Taken => {}
            Turn::Skipped => return Poll::Pending,
            Turn::Asked => {
                let Self { future, task } = &mut *self;
                task.answer(&mut |probe| _ = future.as_mut().poll(probe));
                return Poll::Pending;
            }
        }
        let polled = task_panics::watch(self.task.name, || self.future.as_mut().poll(context));
        if let Some(delay) = self.task.delay.take() {
            self.task.end_turn(delay, polled.is_pending(), context);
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
            self.meet_delay(Keeper::Machine(machine), delay, context)
        });
        turn.unwrap_or_else(|| self.begin_supervised_turn(context))
    }

    /// The same without a machine: in a node's own process, or outside any simulation.
    #[inline(never)]
    fn begin_supervised_turn(&mut self, context: &mut Context<'_>) -> Turn {
        let Some(supervisor) = find_supervisor() else {
            return Turn::Taken;
        };
        if supervisor.is_asking() {
            return Turn::Asked;
        }
        self.number.get_or_insert_with(|| supervisor.register(context.waker()));
        if self.held_until > 0 && supervisor.now() < self.held_until {
            return Turn::Skipped;
        }
        self.held_until = 0;
        match supervisor.take_delay() {
            Some(delay) => self.meet_delay(Keeper::Supervisor(supervisor), delay, context),
            None => Turn::Taken,
        }
    }

    /// Lets the supervisor see what the task waits for. That happens once, since the future may finish meanwhile.
    #[cold]
    fn answer(&mut self, poll: &mut dyn FnMut(&mut Context<'_>)) {
        if let Some(supervisor) = find_supervisor()
            && self.number.take().is_some()
        {
            supervisor.ask(self.name, poll);
        }
    }

    #[cold]
    fn meet_delay(&mut self, keeper: Keeper<'_>, delay: Delay, context: &mut Context<'_>) -> Turn {
        // The delay is for a later wake-up, so this one only counts down to it.
        if delay.moment == Moment::Wake && delay.steps > 0 {
            let steps = delay.steps - 1;
            keeper.pass_on(Delay { steps, ..delay });
            return Turn::Taken;
        }
        if delay.moment == Moment::Wake {
            self.held_until = keeper.hold(self.name, delay, context.waker());
            return Turn::Skipped;
        }
        // With only `steps` operations left, Tokio makes the task yield at the one after them.
        budget::lower_to(delay.steps, context);
        self.delay = Some(delay);
        Turn::Taken
    }

    /// Holds the task if it has used up the budget that it was left with. Otherwise passes the delay on.
    #[cold]
    fn end_turn(&mut self, delay: Delay, is_pending: bool, context: &mut Context<'_>) {
        let machine = find_current();
        let Some(keeper) = machine
            .as_ref()
            .map(Keeper::Machine)
            .or(find_supervisor().map(Keeper::Supervisor))
        else {
            return;
        };
        let unused = budget::spend(delay.steps, context);
        if unused == 0 && is_pending {
            self.held_until = keeper.hold(self.name, delay, context.waker());
        } else {
            // The delay is for a later task. Tokio does not charge for the operation in which this one waits. If that
            // did not count here either, no delay could reach the first operation of the next task.
            let steps = unused.saturating_sub(1);
            keeper.pass_on(Delay { steps, ..delay });
        }
    }
}

impl Drop for Task {
    #[inline]
    fn drop(&mut self) {
        if let Some(number) = self.number
            && let Some(supervisor) = find_supervisor()
        {
            supervisor.forget(number);
        }
    }
}
