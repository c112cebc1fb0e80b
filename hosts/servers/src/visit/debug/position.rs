//! A place in the life of a process, and what the debugger and the run say to each other about it.

use crate::visit::ticks::Tick;
use simulator::Time;
use squall_linux::{End, Point, ThreadView, Traps, VECTOR_BYTES, Watchpoint};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A tick, or an instruction within the stretch of that tick.
///
/// No counter of instructions is needed: the path leads from the start of the stretch over the places at which some
/// replay has paused. Any other replay can follow it, whatever breakpoints that has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    pub tick: Tick,
    pub path: Vec<Hop>,
}

/// The way from one pause of a thread to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hop {
    /// One instruction.
    Step,
    /// Until the thread next comes to this address.
    To(u64),
    /// Until this next fires.
    Watch(Watchpoint),
}

impl Hop {
    /// Returns the hop by which a thread with these traps has come to a point at `address`.
    pub(super) fn of(traps: &Traps, address: u64, point: &Point) -> Self {
        match point.fired.first() {
            _ if traps.steps => Self::Step,
            Some(watchpoint) => Self::Watch(*watchpoint),
            None => Self::To(address),
        }
    }

    /// Makes a thread pause at the end of this hop.
    pub(super) fn add_to(self, traps: &mut Traps) {
        match self {
            Self::Step => traps.steps = true,
            Self::To(address) => _ = traps.breakpoints.insert(address),
            Self::Watch(watchpoint) if traps.watchpoints.contains(&watchpoint) => {}
            Self::Watch(watchpoint) => traps.watchpoints.insert(0, watchpoint),
        }
    }

    pub(super) fn ends_at(self, address: u64, point: &Point) -> bool {
        match self {
            Self::Step => true,
            Self::To(target) => target == address,
            Self::Watch(watchpoint) => point.fired.contains(&watchpoint),
        }
    }
}

/// What a replay is to do next.
#[derive(Clone, Debug)]
pub(super) enum Errand {
    /// Stop at this position.
    Go(Position),
    /// Stop at `until`, and say which [`Hit`] was the last before it. In the `stretch`, each instruction is one.
    Search {
        until: Position,
        traps: Traps,
        stretch: Option<Tick>,
    },
    /// Stop at the next trap, fault or end.
    Forward(Motion),
    /// Run to the end.
    Finish,
    /// End as soon as possible.
    Leave,
}

/// How the debugger lets a process go on.
#[derive(Clone, Debug, Default)]
pub(super) struct Motion {
    pub traps: Traps,
    /// The thread that is to stop after one instruction.
    pub stepping: Option<i32>,
    /// The only threads that may stop, if the debugger thinks that the others stand still. They run as recorded.
    pub only: Option<Vec<i32>>,
}

/// Why a replay has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// It is at a boundary, before this event.
    Boundary(u64),
    Step,
    Breakpoint,
    Watch(Watchpoint),
    Interrupt,
    /// A thread has caused this signal.
    Fault(i32),
    /// The process has run nothing before.
    Start,
    End(Ending),
}

/// Why a process runs no further.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Process(End),
    Node,
    Run,
}

/// A place that a search has passed.
#[derive(Clone, Debug)]
pub(super) struct Hit {
    pub position: Position,
    pub cause: Cause,
    /// The previous stretch of its thread.
    pub earlier: Option<Tick>,
}

/// A replay that stands still.
#[derive(Debug)]
pub(super) struct Stop {
    pub position: Position,
    pub cause: Cause,
    pub real_id: u32,
    pub auxiliary_vector: Arc<[[u64; 2]]>,
    /// The first is the one that has stopped, or else the one that has run last.
    pub threads: Vec<(ThreadView, Option<[u8; VECTOR_BYTES]>)>,
    /// The latest stretch of each thread that is over.
    pub earlier: BTreeMap<i32, Tick>,
    pub time: Time,
    /// The event that is being handled, or has last been.
    pub event: u64,
    /// Those in force at the last boundary.
    pub faults: Vec<String>,
    /// The result of a search.
    pub found: Option<Hit>,
}

impl Stop {
    pub(super) fn thread(&self) -> i32 {
        self.threads[0].0.id
    }

    /// Says where in the run it is, as in `before event 57`.
    pub(super) fn locate(&self) -> String {
        match self.cause {
            _ if self.position.tick.is_in_boot() => "in the boot".to_owned(),
            Cause::Boundary(next) => format!("before event {next}"),
            Cause::End(Ending::Run) => format!("after event {}", self.event),
            _ => format!("in event {}", self.event),
        }
    }
}
