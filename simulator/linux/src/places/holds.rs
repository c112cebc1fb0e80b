//! Ambushes at places, and the holds of the threads that run into them.
//!
//! A held thread takes signals, and whatever comes back to the instruction with the same stack is held again. Go's
//! runtime preempts a goroutine by a signal after 10 ms. So the other goroutines run, even on one core.

use super::Races;
use super::code::Place;
use crate::clock::KernelTime;
use crate::host::{Host, Injection};
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::thread::ThreadId;
use serde_json::json;
use simulator::Stream;
use simulator::internal::delays::{HoldDecision, decide_hold};
use squall_base::names::DISTURBANCE;
use squall_base::text::span;
use std::collections::BTreeMap;
use std::time::Duration;

/// The draws in each tick. Many places are never run, so all but the first are made while holds are scarce.
const DRAWS_PER_TICK: u32 = 4;
const LENGTH_MAX: Duration = Duration::from_millis(256);
const USUAL_LENGTH_MAX: Duration = Duration::from_millis(32);
/// Holds are paid for by the time that passes. With this much unpaid, an ambush lets its thread go by. A request would
/// otherwise run into all ambushes that have piled up while the server was idle.
const DEBT_MAX: Duration = Duration::from_millis(100);
/// A hold of the only thread that has lately moved any data is only a pause, and costs this many times its length
/// again. So a server with one event loop still serves.
const IDLE_PENALTY: u32 = 3;
const LATELY: Duration = Duration::from_secs(1);
/// An ambush lets that many threads go by for this reason, and is then given up.
const WAIVERS_MAX: u32 = 64;
/// How often others may pass the instruction of a hold. A thread that spins there would never be seen to spin.
const PASSES_MAX: u32 = 500;
/// How many of the threads that have run during a hold are named.
const OVERTAKERS_MAX: usize = 3;

#[derive(Clone, Default)]
pub(super) struct Holds {
    ambushes: BTreeMap<Place, Ambush>,
    in_force: Vec<Hold>,
    /// When the lengths of all holds so far will have been paid for.
    paid_at: Option<KernelTime>,
    /// The thread that has last moved data, and when it took over from another.
    worker: Option<ThreadId>,
    changed_worker_at: Option<KernelTime>,
}

#[derive(Clone, Copy)]
struct Ambush {
    skip: u64,
    length: Duration,
    waivers: u32,
}

#[derive(Clone)]
struct Hold {
    thread: ThreadId,
    pid: Pid,
    address: u64,
    stack: u64,
    place: Place,
    length: Duration,
    until: KernelTime,
    passes: u32,
    /// The threads that have run meanwhile, each with the place from which it first went on.
    overtakers: Vec<(ThreadId, Place)>,
}

impl Holds {
    pub(super) fn list_ambushes(&self, file: usize) -> impl Iterator<Item = u64> {
        let places = self.ambushes.keys().filter(move |place| place.file == file);
        places.map(|place| place.offset)
    }

    /// Returns whether the breakpoint at an address of a process must stay.
    pub(super) fn needs(&self, pid: Pid, address: u64, place: Place) -> bool {
        let is_here = |hold: &Hold| hold.pid == pid && hold.address == address && hold.passes < PASSES_MAX;
        self.ambushes.contains_key(&place) || self.in_force.iter().any(is_here)
    }

    pub(super) fn disarm(&mut self) {
        self.ambushes.clear();
    }

    /// Makes all holds end at `now`.
    pub(super) fn release(&mut self, now: KernelTime) {
        self.in_force.iter_mut().for_each(|hold| hold.until = now);
    }

    /// Notes that a thread has moved data.
    pub(super) fn note_work(&mut self, id: ThreadId, now: KernelTime) {
        if self.worker.replace(id).is_some_and(|before| before != id) {
            self.changed_worker_at = Some(now);
        }
    }

    /// Notes that a thread goes on from a call that the code at a place has led to.
    pub(super) fn note_running(&mut self, id: ThreadId, place: Place) {
        // A held thread that runs has taken a signal. Whatever it then does is told when that passes the place.
        for hold in self
            .in_force
            .iter_mut()
            .filter(|hold| hold.thread != id || hold.place != place)
        {
            let has_room = hold.overtakers.len() < OVERTAKERS_MAX;
            if has_room && hold.overtakers.iter().all(|(other, _)| *other != id) {
                hold.overtakers.push((id, place));
            }
        }
    }

    pub(super) fn is_any_in_force(&self) -> bool {
        !self.in_force.is_empty()
    }

    fn measure_debt(&self, now: KernelTime) -> Duration {
        self.paid_at.map_or(Duration::ZERO, |at| at.since(now))
    }
}

impl Kernel {
    /// Draws the ambushes of one tick.
    pub(super) fn draw_ambushes(&mut self, races: Races, host: &mut dyn Host) {
        let debt = self.places.holds.measure_debt(self.clock.now());
        for draw in 0..DRAWS_PER_TICK {
            let is_wanted = debt.is_zero() || draw == 0 && debt < DEBT_MAX;
            let decision = decide_hold(host.stream(), &mut |stream| {
                is_wanted.then(|| self.draw_ambush(races, stream)).flatten()
            });
            if let Some((place, ambush)) = decision.and_then(|it| self.decode_ambush(it))
                && !self.places.holds.ambushes.contains_key(&place)
            {
                self.places.holds.ambushes.insert(place, ambush);
                self.plant(place);
            }
        }
    }

    fn draw_ambush(&mut self, races: Races, stream: &mut Stream) -> Option<u64> {
        let place = self
            .draw_place(stream)
            .filter(|it| it.offset < 1 << HoldDecision::OFFSET_BITS)?;
        // The first hit is the only one of a rare place.
        let skip_bits = stream.range(0, HoldDecision::SKIP_BITS.into());
        let skip = stream.below(1 << skip_bits);
        // A short hold is enough under load, and leaves time for more. A long one lets a slower step overtake.
        let longest = match stream.below(32) {
            0 => LENGTH_MAX,
            1..6 => LENGTH_MAX.min(races.usual_hold_max) / (1 << stream.below(3)),
            _ => USUAL_LENGTH_MAX.min(races.usual_hold_max) / (1 << stream.below(3)),
        };
        let units = longest.as_nanos() as u64 / HoldDecision::UNIT_NS;
        let decision = HoldDecision {
            tag: self.tag_file(place.file),
            offset: place.offset,
            skip,
            units: stream.range(units / 2, units).max(1),
        };
        Some(decision.encode())
    }

    /// Returns `None` for a decision about a file that has been built anew, or that shrinking has spoilt.
    fn decode_ambush(&self, decision: u64) -> Option<(Place, Ambush)> {
        let decision = HoldDecision::decode(decision);
        let HoldDecision { tag, offset, skip, .. } = decision;
        let mut files = 0..self.places.files.len();
        let file = files.find(|file| self.tag_file(*file) == tag && self.places.files[*file].has_place(offset))?;
        let ambush = Ambush {
            skip,
            length: Duration::from_nanos(decision.length_ns()),
            waivers: 0,
        };
        Some((Place { file, offset }, ambush))
    }

    fn tag_file(&self, file: usize) -> u64 {
        self.places.files[file].executable.identity() % (1 << HoldDecision::TAG_BITS)
    }

    /// Counts a hit of a place. Returns until when the thread is held, if an ambush catches it.
    pub(super) fn spring_ambush(&mut self, id: ThreadId, place: Place, host: &mut dyn Host) -> Option<KernelTime> {
        let now = self.clock.now();
        let holds = &mut self.places.holds;
        let debt = holds.measure_debt(now);
        let ambush = holds.ambushes.get_mut(&place)?;
        if ambush.skip > 0 {
            ambush.skip -= 1;
            return None;
        }
        if debt > DEBT_MAX && ambush.waivers < WAIVERS_MAX {
            ambush.waivers += 1;
            return None;
        }
        let length = holds.ambushes.remove(&place).filter(|_| debt <= DEBT_MAX)?.length;
        holds.paid_at = Some(now + debt + length);
        host.note_injection(Injection::Hold);
        Some(self.begin_hold(id, place, length, host))
    }

    /// Holds a thread that stands before the breakpoint of a place. Returns until when.
    pub(super) fn begin_hold(
        &mut self,
        id: ThreadId,
        place: Place,
        length: Duration,
        host: &mut dyn Host,
    ) -> KernelTime {
        let thread = &self.threads[id];
        let until = self.clock.now() + length;
        self.places.holds.in_force.push(Hold {
            thread: id,
            pid: thread.pid,
            address: thread.tracee.instruction_pointer(),
            stack: thread.tracee.stack_pointer(),
            place,
            length,
            until,
            passes: 0,
            overtakers: Vec::new(),
        });
        self.tell_hold(id, Some(place), length, host);
        until
    }

    pub(super) fn tell_hold(&self, id: ThreadId, place: Option<Place>, length: Duration, host: &mut dyn Host) {
        let nanoseconds = length.as_nanos() as u64;
        host.trace("thread-held", &|| {
            let thread = self.threads.describe(id);
            let mut words = format!("{thread} is held for {}", span(nanoseconds.into()));
            let mut fields = json!({ "thread": thread, "nanoseconds": nanoseconds });
            if let Some(place) = place {
                let described = self.describe_place(place);
                words += &format!(" at {described}");
                fields["place"] = described.into();
                let executable = &self.places.files[place.file].executable;
                if let (_, Some(function)) = executable.describe_with_function(place.offset) {
                    fields["function"] = function.into();
                }
            }
            fields[DISTURBANCE] = words.into();
            fields
        });
    }

    /// Takes a thread that has come to an instruction at which one may be held. Returns until when this one is.
    pub(super) fn meet_holds(&mut self, id: ThreadId, address: u64, host: &mut dyn Host) -> Option<KernelTime> {
        let thread = &self.threads[id];
        let is_here = |hold: &Hold| hold.pid == thread.pid && hold.address == address;
        let stack = thread.tracee.stack_pointer();
        let holds = &mut self.places.holds.in_force;
        if let Some(own) = holds.iter().find(|hold| is_here(hold) && hold.stack == stack) {
            return Some(own.until);
        }
        let mut overtaken = None;
        // Processes with the same program may share memory or files.
        let place = self.processes[thread.pid].space.code.borrow().find_place(address);
        for hold in holds.iter_mut().filter(|hold| Some(hold.place) == place) {
            hold.passes += 1;
            if hold.passes == 1 {
                overtaken = Some((hold.thread, hold.place));
            }
        }
        if let Some((held, place)) = overtaken.filter(|(held, _)| self.threads.has(*held)) {
            host.trace("thread-overtakes", &|| {
                let place = self.describe_place(place);
                let thread = self.threads.describe(held);
                let words = if held == id {
                    format!("another task of {thread} overtakes the held one at {place}")
                } else {
                    format!("{} overtakes {thread} at {place}", self.threads.describe(id))
                };
                json!({ DISTURBANCE: words, "thread": thread, "place": place })
            });
        }
        None
    }

    /// Forgets the holds whose time is over. Their threads go on by themselves.
    pub(super) fn end_holds(&mut self, host: &mut dyn Host) {
        let now = self.clock.now();
        let over: Vec<Hold> = self
            .places
            .holds
            .in_force
            .extract_if(.., |it| it.until <= now)
            .collect();
        for mut hold in over {
            let holds = &mut self.places.holds;
            let has_others = holds.changed_worker_at.is_some_and(|at| now.since(at) < LATELY);
            // Go runs other goroutines on the same thread.
            let is_overtaken = hold.passes > 0 || !hold.overtakers.is_empty();
            if holds.worker == Some(hold.thread) && !has_others && !is_overtaken {
                holds.paid_at = Some(now + holds.measure_debt(now) + hold.length * IDLE_PENALTY);
            }
            hold.overtakers.retain(|(other, _)| self.threads.has(*other));
            // One that has passed the same instruction has been told already.
            if hold.passes > 0 || hold.overtakers.is_empty() || !self.threads.has(hold.thread) {
                continue;
            }
            host.trace("thread-overtakes", &|| {
                let describe = |(other, place): &(ThreadId, Place)| {
                    format!(
                        "{} has run on from {}",
                        self.threads.describe(*other),
                        self.describe_place(*place)
                    )
                };
                let others: Vec<String> = hold.overtakers.iter().map(describe).collect();
                let thread = self.threads.describe(hold.thread);
                let words = format!("the hold of {thread} ends. Meanwhile {}", others.join(", and "));
                json!({ DISTURBANCE: words, "thread": thread })
            });
        }
    }
}
