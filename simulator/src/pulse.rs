//! Shows other threads which event a thread's world is handling, so that they can name one that never ends.
//!
//! A world only writes to its pulse, so a pulse cannot change a run. Judging what it shows is left to the engine.

use crate::id::{ClientId, Endpoint, NodeId};
use crate::time::Time;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64};

// From its lowest bit, a word has 2 bits that tell a node from a client, 16 of their number, and the event.
const NODE: u64 = 1;
const CLIENT: u64 = 2;
const ID_SHIFT: u32 = 2;
const EVENT_SHIFT: u32 = 18;

thread_local! {
    static PULSE: Arc<Pulse> = Arc::default();
}

/// The latest event of the worlds of one thread. It is aligned so that no two threads write to one cache line.
#[derive(Debug, Default)]
#[repr(align(128))]
pub struct Pulse {
    word: AtomicU64,
    time: AtomicU64,
    stage: AtomicU8,
    is_stalled: AtomicBool,
    is_abandoned: AtomicBool,
}

/// What a thread is doing with its run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The world is being built.
    #[default]
    Preparing,
    /// A node, a client or the world itself handles the event.
    Handling,
    /// The event is over, and the world's owner looks at the result.
    Checking,
    /// The harness does work whose length grows with the run's, such as checking the history.
    Concluding,
}

/// One reading of a [`Pulse`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Beat {
    /// What the thread is doing.
    pub stage: Stage,
    /// The latest event, as numbered in the trace, or 0 before the first.
    pub event: u64,
    /// The true time of that event.
    pub time: Time,
    /// The node or client at which it happens, if any.
    pub at: Option<Endpoint>,
    /// Whether events go on, but bring the run no closer to its end.
    #[serde(default)]
    pub is_stalled: bool,
}

impl Pulse {
    /// Returns the pulse that the calling thread's worlds write to.
    pub fn of_this_thread() -> Arc<Self> {
        PULSE.try_with(Arc::clone).unwrap_or_default()
    }

    #[inline(always)]
    pub(crate) fn begin_event(&self, event: u64, time: Time, at: Option<Endpoint>) {
        let at = match at {
            Some(Endpoint::Node(node)) => NODE | u64::from(node.0) << ID_SHIFT,
            Some(Endpoint::Client(client)) => CLIENT | u64::from(client.0) << ID_SHIFT,
            None => 0,
        };
        self.time.store(time.0, Relaxed);
        self.word.store(event << EVENT_SHIFT | at, Relaxed);
        self.enter(Stage::Handling);
    }

    /// Shows the reading of another pulse, whose thread makes a run for this one.
    pub fn show(&self, beat: Beat) {
        self.begin_event(beat.event, beat.time, beat.at);
        self.enter(beat.stage);
        self.set_stalled(beat.is_stalled);
    }

    /// Sets [`Beat::is_stalled`], which only the world's owner can know.
    pub fn set_stalled(&self, is_stalled: bool) {
        self.is_stalled.store(is_stalled, Relaxed);
    }

    /// Forgets the events of the previous run.
    pub fn reset(&self) {
        self.time.store(0, Relaxed);
        self.word.store(0, Relaxed);
        self.enter(Stage::Preparing);
        self.set_stalled(false);
    }

    /// Moves on to `stage` within the same event. Only the pulse's own thread may call this.
    #[inline(always)]
    pub fn enter(&self, stage: Stage) {
        self.stage.store(stage as u8, Relaxed);
    }

    /// Reads the pulse. The time and the stage may be those of a neighbouring event, unless the thread stands still.
    pub fn read(&self) -> Beat {
        let word = self.word.load(Relaxed);
        let id = (word >> ID_SHIFT) as u16;
        let stages = [Stage::Preparing, Stage::Handling, Stage::Checking, Stage::Concluding];
        Beat {
            stage: stages[usize::from(self.stage.load(Relaxed))],
            event: word >> EVENT_SHIFT,
            time: Time(self.time.load(Relaxed)),
            at: match word & (NODE | CLIENT) {
                NODE => Some(NodeId(id).into()),
                CLIENT => Some(ClientId(id).into()),
                _ => None,
            },
            is_stalled: self.is_stalled.load(Relaxed),
        }
    }

    /// Tells the thread that nobody will look at any further result of it.
    pub fn abandon(&self) {
        self.is_abandoned.store(true, Relaxed);
    }

    /// Returns whether [`abandon`](Self::abandon) was called.
    #[inline(always)]
    pub fn is_abandoned(&self) -> bool {
        self.is_abandoned.load(Relaxed)
    }
}
