//! The functions of whose calls the host wants to hear, and the holds that it orders.

use super::code::Place;
use crate::host::{Host, Reached, disturb};
use crate::job::JobId;
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::thread::{State, ThreadId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// An arrival is left over if its stack has been moved or its process has ended.
const ARRIVALS_MAX: usize = 256;

#[derive(Clone, Default)]
pub(super) struct Functions {
    watches: BTreeMap<JobId, Watch>,
    /// The calls that have been reported, and whose threads have not run the first instruction yet.
    arrivals: VecDeque<Arrival>,
    /// The thread that has last ended an event, and how if that was by a call.
    last: Option<(ThreadId, Option<(Arrival, Place)>)>,
    order: Option<Order>,
}

/// The functions of one job.
#[derive(Clone, Default)]
struct Watch {
    /// `None` for one that is not watched any more.
    names: Vec<Option<String>>,
    /// The files in which they have been looked for.
    files: BTreeSet<usize>,
    /// Each entry, with the index of a name that it has.
    entries: BTreeSet<(Place, usize)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Arrival {
    pid: Pid,
    address: u64,
    stack: u64,
}

#[derive(Clone, Copy)]
enum Order {
    Hold(Duration),
    Release,
}

impl Functions {
    pub(super) fn is_active(&self) -> bool {
        !self.watches.is_empty()
    }
}

impl Watch {
    fn list_names_at(&self, place: Place) -> impl Iterator<Item = usize> {
        let indices = self.entries.range((place, 0)..=(place, usize::MAX));
        indices
            .map(|(_, index)| *index)
            .filter(|index| self.names[*index].is_some())
    }
}

impl Kernel {
    /// Reports each call of these functions to the host, in all present and later processes of a job. Call it before
    /// the next event, and do not copy the kernel afterwards.
    pub fn watch_functions(&mut self, job: JobId, names: &[String]) {
        let watch = Watch {
            names: names.iter().cloned().map(Some).collect(),
            ..Watch::default()
        };
        self.places.functions.watches.insert(job, watch);
        let of_job = self.processes.list().filter(|process| process.job == Some(job));
        for leader in of_job.map(|process| process.leader).collect::<Vec<_>>() {
            self.find_new_code(leader);
        }
    }

    /// Returns the real paths of the programs and libraries in which the functions of a job have been looked for.
    pub fn list_code_files(&self, job: JobId) -> Vec<String> {
        let files = self.places.functions.watches.get(&job).map(|watch| &watch.files);
        let indices = files.into_iter().flatten();
        indices.map(|file| self.places.files[*file].path.clone()).collect()
    }

    /// From the next event on, holds the thread that has last ended an event, by a watched function or by its output.
    /// Returns `false` if there is none any more.
    pub fn hold_last_thread(&mut self, length: Duration) -> bool {
        let functions = &mut self.places.functions;
        let is_there = functions.last.is_some_and(|(id, _)| self.threads.has(id));
        if is_there {
            functions.order = Some(Order::Hold(length));
        }
        is_there
    }

    /// Ends all holds in the next event.
    pub fn release_holds(&mut self) {
        self.places.functions.order = Some(Order::Release);
    }

    /// Notes that a line of the running thread has ended the event.
    pub(crate) fn note_last_writer(&mut self) {
        let running = self
            .threads
            .list()
            .find(|(_, it)| matches!(it.schedule.state(), State::Running));
        self.places.functions.last = running.map(|(id, _)| (id, None));
    }

    pub(super) fn begin_ordered_hold(&mut self, host: &mut dyn Host) {
        let now = self.clock.now();
        match (self.places.functions.order.take(), self.places.functions.last) {
            (Some(Order::Release), _) => {
                if self.places.holds.is_any_in_force() {
                    disturb(host, "holds-end", None, &|| {
                        "lets its held threads go on, as the faults end".to_owned()
                    });
                }
                self.places.holds.release(now);
                self.threads.release_held(now);
            }
            (Some(Order::Hold(length)), Some((id, call))) if self.threads.has(id) => match call {
                Some((arrival, place)) if arrival == self.find_arrival(id) => {
                    // The thread is held when it runs into the breakpoint again.
                    self.plant(place);
                    self.begin_hold(id, place, length, host);
                }
                // The thread has gone on, or is in the call that prints.
                _ => {
                    self.threads.hold_from_now(id, now + length);
                    self.tell_hold(id, None, length, host);
                }
            },
            _ => {}
        }
    }

    /// Returns the offsets of the functions in a file that are watched in a thread's process.
    pub(super) fn list_watched_entries(&mut self, id: ThreadId, file: usize) -> Vec<u64> {
        let job = self.processes[self.threads[id].pid].job;
        let Some(watch) = job.and_then(|job| self.places.functions.watches.get_mut(&job)) else {
            return Vec::new();
        };
        if watch.files.insert(file) {
            let executable = &self.places.files[file].executable;
            for (index, name) in watch.names.iter().enumerate() {
                let offsets = name.iter().flat_map(|name| executable.find_entries(name));
                watch
                    .entries
                    .extend(offsets.map(|offset| (Place { file, offset }, index)));
            }
        }
        let in_file = watch.entries.iter().filter(|(place, _)| place.file == file);
        in_file.map(|(place, _)| place.offset).collect()
    }

    /// Returns whether a place is the entry of a function that is watched in a thread's process.
    pub(super) fn watches(&self, id: ThreadId, place: Place) -> bool {
        let job = self.processes[self.threads[id].pid].job;
        let watch = job.and_then(|job| self.places.functions.watches.get(&job));
        watch.is_some_and(|watch| watch.list_names_at(place).next().is_some())
    }

    /// Tells the host if a thread stands before a watched function. Returns whether that has ended the event.
    pub(super) fn report_function(&mut self, id: ThreadId, place: Place, host: &mut dyn Host) -> bool {
        let arrival = self.find_arrival(id);
        let functions = &mut self.places.functions;
        if let Some(index) = functions.arrivals.iter().position(|it| *it == arrival) {
            functions.arrivals.remove(index);
            return false;
        }
        let job = self.processes[arrival.pid].job;
        let Some((job, watch)) = job.and_then(|job| Some((job, functions.watches.get_mut(&job)?))) else {
            return false;
        };
        let mut ends_event = false;
        for index in watch.list_names_at(place).collect::<Vec<_>>() {
            match host.note_function(job, index) {
                Reached::EndEvent => ends_event = true,
                Reached::Unwatch => watch.names[index] = None,
                Reached::GoOn => {}
            }
        }
        if ends_event {
            if functions.arrivals.len() == ARRIVALS_MAX {
                functions.arrivals.pop_front();
            }
            functions.arrivals.push_back(arrival);
            functions.last = Some((id, Some((arrival, place))));
        }
        ends_event
    }

    fn find_arrival(&self, id: ThreadId) -> Arrival {
        let thread = &self.threads[id];
        Arrival {
            pid: thread.pid,
            address: thread.tracee.instruction_pointer(),
            stack: thread.tracee.stack_pointer(),
        }
    }
}
