//! Holds up single tasks in a node's own process, and has them say what they wait for.
//!
//! The kernel draws each delay, and the run writes it to a static here. The process is a copy of the run's, so both
//! have that static at the same address. A thread of Squall's, the *assistant*, wakes the tasks again. The program's
//! runtime cannot, since it may have no timers or be blocked.

mod probe;

use crate::lock;
use crate::machine::late_tasks::Note;
use crate::machine::own_process::{self, Supervisor};
use crate::machine::task_name::TaskName;
use crate::message::{Message, tell};
use crate::runtime::delays::describe_late_task;
use simulator::internal::delays::{Delay, Moment};
use squall_linux::Memory;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, OnceLock};
use std::task::{Context, Waker};
use std::thread::Thread;
use std::time::Duration;
use tokio::time::Instant;

/// The name of that thread.
pub(super) const ASSISTANT: &str = "squall";

/// The next delay, or 0.
static DELAY: AtomicU64 = AtomicU64::new(0);
/// Whether the run is over, and each task is to say what it waits for.
static IS_ASKED: AtomicBool = AtomicBool::new(false);

static TASKS: Tasks = Tasks {
    started_at: OnceLock::new(),
    assistant: OnceLock::new(),
    held: Mutex::new(Vec::new()),
    wakers: Mutex::new(BTreeMap::new()),
    count: AtomicU64::new(0),
};

/// For the run: makes `delay` the next one in the process that has this memory.
pub(super) fn hand_over_delay(delay: Delay, memory: Memory<'_>) {
    // If that fails the process is gone, which its next turn shows.
    _ = memory.write(DELAY.as_ptr().addr() as u64, &pack(delay).to_ne_bytes());
}

/// For the run, which must then wake the assistant.
pub(super) fn ask_for_waits(memory: Memory<'_>) {
    _ = memory.write(IS_ASKED.as_ptr().addr() as u64, &[1]);
}

/// The steps are fewer than 128, and the length is never 0.
fn pack(delay: Delay) -> u64 {
    delay.length << 8 | delay.steps << 1 | u64::from(delay.moment == Moment::Wake)
}

fn unpack(word: u64) -> Option<Delay> {
    (word != 0).then_some(Delay {
        moment: if word & 1 == 1 { Moment::Wake } else { Moment::Operation },
        steps: (word & 0xff) >> 1,
        length: word >> 8,
    })
}

struct Tasks {
    started_at: OnceLock<Instant>,
    assistant: OnceLock<Thread>,
    /// Each with the end of its delay.
    held: Mutex<Vec<(u64, TaskName, Waker)>>,
    /// Those of all tasks that have begun.
    wakers: Mutex<BTreeMap<u64, Waker>>,
    count: AtomicU64,
}

/// Makes this module the supervisor of the tasks of the calling process.
pub(super) fn start_assistant() {
    TASKS.started_at.get_or_init(Instant::now);
    let assistant = std::thread::Builder::new().name(ASSISTANT.to_owned()).spawn(assist);
    TASKS.assistant.get_or_init(|| {
        assistant
            .expect("a simulated process can start threads")
            .thread()
            .clone()
    });
    own_process::supervise(&TASKS);
}

fn assist() {
    while !IS_ASKED.load(Relaxed) {
        let now = TASKS.now();
        let mut held = lock(&TASKS.held);
        let due: Vec<_> = held.extract_if(.., |(until, ..)| *until <= now).collect();
        let next = held.iter().map(|(until, ..)| *until).min();
        drop(held);
        for (_, name, waker) in due {
            tell_of(Note::Released(name));
            waker.wake();
        }
        // Even without a held task it has a timeout, so that the kernel can end the wait.
        std::thread::park_timeout(next.map_or(Duration::from_hours(24 * 365), |next| Duration::from_nanos(next - now)));
    }
    let wakers = lock(&TASKS.wakers).clone();
    for waker in wakers.into_values() {
        waker.wake();
    }
}

fn tell_of(note: Note) {
    let (kind, length) = note.classify();
    tell(&Message::Disturbed {
        kind: kind.to_owned(),
        length,
        words: describe_late_task(note),
    });
}

impl Supervisor for Tasks {
    fn now(&self) -> u64 {
        self.started_at
            .get()
            .map_or(0, |start| start.elapsed().as_nanos() as u64)
    }

    fn take_delay(&self) -> Option<Delay> {
        unpack(DELAY.swap(0, Relaxed))
    }

    fn pass_on(&self, delay: Delay) {
        DELAY.store(pack(delay), Relaxed);
    }

    fn hold(&self, name: TaskName, delay: Delay, waker: &Waker) -> u64 {
        let until = self.now() + delay.length;
        lock(&self.held).push((until, name, waker.clone()));
        tell_of(Note::Held(name, delay));
        if let Some(assistant) = self.assistant.get() {
            assistant.unpark();
        }
        until
    }

    fn register(&self, waker: &Waker) -> u64 {
        let number = self.count.fetch_add(1, Relaxed);
        lock(&self.wakers).insert(number, waker.clone());
        number
    }

    fn forget(&self, number: u64) {
        // Dropping a waker may drop another task, so that happens after the lock is given up.
        let waker = lock(&self.wakers).remove(&number);
        drop(waker);
    }

    fn is_asking(&self) -> bool {
        IS_ASKED.load(Relaxed)
    }

    fn ask(&self, name: TaskName, poll: &mut dyn FnMut(&mut Context<'_>)) {
        let waits = probe::find_waits(poll);
        if !waits.is_empty() {
            tell(&Message::Waits(format!(
                "{name} waits for {}",
                waits.join(", and for ")
            )));
        }
    }

    fn note_panic(&self, name: TaskName, message: &str) {
        // If Squall's hook has seen the panic, the kernel keeps that first report, which has the line.
        let place = match name {
            TaskName::Main => "unknown".to_owned(),
            TaskName::SpawnedAt(place) => format!("{}:{}", place.file(), place.line()),
        };
        let message = format!("{message} (in {name}; the program's own panic hook hides the line)");
        tell(&Message::Panicked { message, place });
    }
}
