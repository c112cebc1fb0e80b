//! The faults that belong to streams rather than to links: reads and writes that are cut short, and broken connections.
//!
//! Each is a *decision*: a random draw that a saved run records. A missing decision replays as no fault, so shrinking a
//! failed run removes those that do not matter.

use crate::sockets::Wiring;
use simulator::{Ratio, Stream, Topic};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Draws where to cut something short, or `None` to leave it whole.
#[inline]
pub fn draw_cut(rate: Ratio, stream: &mut Stream) -> Option<Cut> {
    if rate.is_zero() {
        return None;
    }
    stream.on(Topic::Frame, |stream| {
        stream.chance(rate).then(|| Cut(stream.range(0, u32::MAX.into())))
    })
}

pub fn draw_break(rate: Ratio, stream: &mut Stream) -> bool {
    // While a run shrinks, a recorded decision can fall to another question than its own.
    stream.on(Topic::Link, |stream| stream.chance(rate)) && !rate.is_zero()
}

/// Draws whether `accept` fails once before it returns a connection. A run without that fault makes no decision.
pub fn draw_accept_error(rate: Ratio, stream: &mut Stream) -> bool {
    !rate.is_zero() && draw_break(rate, stream)
}

/// 32 random bits, which say where to cut once the length is known.
#[derive(Clone, Copy, Debug)]
pub struct Cut(u64);

impl Cut {
    /// Returns how many of `len` bytes come before the cut. At least one does.
    pub fn keep(self, len: usize) -> usize {
        (self.0 as usize)
            .checked_rem(len.saturating_sub(1))
            .map_or(len, |rest| rest + 1)
    }

    /// Returns the nanoseconds until the rest of a packet arrives: 21 of the bits, so up to about 2 ms.
    pub fn delay(self) -> u64 {
        (self.0 >> 11) + 1
    }
}

/// Whether the next read or write is cut short. It is drawn ahead, because a task cannot reach the simulator's stream.
#[derive(Clone, Debug)]
pub struct Cuts {
    rate: Ratio,
    /// `None` if the draw is used up, and `Some(None)` if it leaves the call whole.
    next: Option<Option<Cut>>,
    made: Arc<AtomicU64>,
}

impl Cuts {
    pub fn new(wiring: &Wiring) -> Self {
        Self {
            rate: wiring.partial,
            next: None,
            made: Arc::clone(&wiring.cuts_made),
        }
    }

    #[inline]
    pub fn shorten(&mut self, len: usize) -> usize {
        let kept = self.next.take().flatten().map_or(len, |cut| cut.keep(len));
        if kept < len {
            self.made.fetch_add(1, Relaxed);
        }
        kept
    }

    #[inline]
    pub fn refill(&mut self, stream: &mut Stream) {
        self.next.get_or_insert_with(|| draw_cut(self.rate, stream));
    }
}
