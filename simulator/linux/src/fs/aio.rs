//! The contexts of kernel AIO: the requests that are under way, and the ring in which their events arrive.
//!
//! The ring is mapped into the process, and its address is the context's ID. libaio reads its header to save a call,
//! and Seastar takes events out of it without any. So the ring is the only record of the events that have not been
//! taken.
//!
//! A read or a write is over when it has been submitted, as a buffered one is on Linux. Only syncs and polls last.

use super::memory::MemoryFile;
use crate::abi::{AioRing, IoEvent, PAGE_BYTES};
use crate::copy::Copier;
use crate::fd::{File, OpenFile, Poller};
use crate::kernel::Kernel;
use crate::outcome::{Answer, Outcome, encode_answer, fail};
use crate::pid::Pid;
use crate::thread::Wait;
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::mem::offset_of;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

/// The most requests that all contexts of a node may be set up for: `fs.aio-max-nr`.
pub(crate) const REQUESTS_MAX: u64 = 65_536;

const RING_MAGIC: u32 = 0xa10a_10a1;
const HEADER_BYTES: u64 = size_of::<AioRing>() as u64;
const EVENT_BYTES: u64 = size_of::<IoEvent>() as u64;
const WITHIN_RING: &str = "the ring has its length";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ContextId {
    pub pid: Pid,
    /// The address of the ring.
    pub address: u64,
}

#[derive(Clone, Copy)]
pub(crate) struct RequestId {
    pub context: ContextId,
    number: u64,
}

#[derive(Clone)]
pub(crate) struct Request {
    /// The event that reports it, but for the result.
    pub event: IoEvent,
    /// The `eventfd` that counts its completion.
    pub eventfd: Option<Rc<OpenFile>>,
    /// For a poll, the file and the events that it waits for.
    pub poll: Option<(Rc<OpenFile>, u32)>,
}

#[derive(Clone)]
pub(crate) struct Context {
    ring: Rc<MemoryFile>,
    /// What `io_setup` has asked for. The ring has more room.
    wanted: u64,
    /// Where the next event goes. The header has it too, but the process could overwrite that.
    tail: u64,
    /// Those that are under way, by their numbers.
    requests: BTreeMap<u64, Request>,
}

#[derive(Clone, Default)]
pub(crate) struct Contexts {
    all: BTreeMap<ContextId, Context>,
    requests_made: u64,
}

/// Returns the length of the ring for so many requests, as Linux chooses it.
pub(crate) fn measure_ring(wanted: u64, cores: u16) -> u64 {
    let events = 2 * wanted.max(4 * u64::from(cores)) + 2;
    (HEADER_BYTES + events * EVENT_BYTES).next_multiple_of(PAGE_BYTES)
}

impl Context {
    /// `ring` is new, and has the length that [`measure_ring`] gives.
    pub(crate) fn new(ring: Rc<MemoryFile>, wanted: u64) -> Outcome<Self> {
        let context = Self {
            ring,
            wanted,
            tail: 0,
            requests: BTreeMap::new(),
        };
        let header = AioRing {
            id: 0,
            places: context.count_places() as u32,
            head: 0,
            tail: 0,
            magic: RING_MAGIC,
            compatible_features: 1,
            incompatible_features: 0,
            header_len: HEADER_BYTES as u32,
        };
        context.ring.backing.write(0, bytemuck::bytes_of(&header))?;
        Ok(context)
    }

    pub(crate) fn ring_len(&self) -> u64 {
        self.ring.len.get()
    }

    pub(crate) fn count_places(&self) -> u64 {
        (self.ring_len() - HEADER_BYTES) / EVENT_BYTES
    }

    /// Returns the place of the oldest event. A process that takes events by itself moves that.
    fn read_head(&self) -> u64 {
        let header: AioRing = bytemuck::pod_read_unaligned(&self.ring.backing.read(0..HEADER_BYTES));
        u64::from(header.head) % self.count_places()
    }

    fn write_to_header(&self, offset: usize, place: u64) {
        self.write(offset as u64, &(place as u32).to_ne_bytes());
    }

    fn write(&self, offset: u64, bytes: &[u8]) {
        self.ring.backing.file().write_all_at(bytes, offset).expect(WITHIN_RING);
    }

    fn locate(place: u64) -> Range<u64> {
        HEADER_BYTES + place * EVENT_BYTES..HEADER_BYTES + (place + 1) * EVENT_BYTES
    }

    fn count_events(&self) -> u64 {
        (self.tail + self.count_places() - self.read_head()) % self.count_places()
    }

    /// Returns whether the ring will have a place for the event of one more request.
    pub(crate) fn has_room(&self) -> bool {
        // One place stays free, so that a full ring differs from an empty one.
        self.count_events() + self.requests.len() as u64 + 1 < self.count_places()
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.requests.is_empty()
    }

    /// Returns the oldest events as the process gets them, and leaves them in the ring.
    pub(crate) fn peek(&self, most: u64) -> Vec<IoEvent> {
        let places = (self.read_head()..).take(self.count_events().min(most) as usize);
        let read = |place: u64| self.ring.backing.read(Self::locate(place % self.count_places()));
        places.map(|place| bytemuck::pod_read_unaligned(&read(place))).collect()
    }

    pub(crate) fn consume(&self, count: u64) {
        let head = (self.read_head() + count) % self.count_places();
        self.write_to_header(offset_of!(AioRing, head), head);
    }

    fn post(&mut self, event: IoEvent) {
        self.write(Self::locate(self.tail).start, bytemuck::bytes_of(&event));
        self.tail = (self.tail + 1) % self.count_places();
        self.write_to_header(offset_of!(AioRing, tail), self.tail);
    }
}

impl Contexts {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut copy = self.clone();
        for context in copy.all.values_mut() {
            context.ring = MemoryFile::copy(&context.ring, copier);
            for request in context.requests.values_mut() {
                let polled = request.poll.as_mut().map(|(file, _)| file);
                for file in request.eventfd.iter_mut().chain(polled) {
                    *file = OpenFile::copy(file, copier);
                }
            }
        }
        copy
    }

    /// Returns how many requests all contexts are set up for: `fs.aio-nr`.
    pub(crate) fn count_wanted(&self) -> u64 {
        self.all.values().map(|context| context.wanted).sum()
    }

    pub(crate) fn insert(&mut self, id: ContextId, context: Context) {
        self.all.insert(id, context);
    }

    pub(crate) fn get(&self, id: ContextId) -> Outcome<&Context> {
        self.all.get(&id).map_or(fail(Errno::INVAL), Ok)
    }

    pub(crate) fn remove(&mut self, id: ContextId) {
        self.all.remove(&id);
    }

    /// Ends the contexts of a process that ends, or starts another program. Their syncs go on unreported.
    pub(crate) fn remove_all(&mut self, pid: Pid) {
        self.all.retain(|id, _| id.pid != pid);
    }

    pub(crate) fn begin(&mut self, context: ContextId, request: Request) -> RequestId {
        self.requests_made += 1;
        let number = self.requests_made;
        let requests = &mut self.all.get_mut(&context).expect("the call has found it").requests;
        requests.insert(number, request);
        RequestId { context, number }
    }

    /// Returns the polls of a context, each with the address of its control block.
    pub(crate) fn list_polls(&self, context: ContextId) -> Vec<(RequestId, u64)> {
        let requests = self.all.get(&context).into_iter().flat_map(|it| &it.requests);
        let polls = requests.filter(|(_, request)| request.poll.is_some());
        polls
            .map(|(&number, request)| (RequestId { context, number }, request.event.block))
            .collect()
    }
}

impl Kernel {
    /// Reports the result of a request, unless its context is gone.
    pub(crate) fn complete_request(&mut self, id: RequestId, result: Answer) {
        let Some(context) = self.files.aio.all.get_mut(&id.context) else {
            return;
        };
        // A new context may have got the address of one that has ended.
        let Some(request) = context.requests.remove(&id.number) else {
            return;
        };
        context.post(IoEvent {
            result: encode_answer(result),
            ..request.event
        });
        if let Some(open) = request.eventfd
            && let File::Eventfd(eventfd) = &mut *open.file.borrow_mut()
        {
            // A counter that is full is readable already.
            _ = eventfd.add(1);
            open.changes.note();
        }
        // A host excuses a job that stops soon after an error of the disk.
        if matches!(result, Err(Errno::IO | Errno::NOSPC)) {
            self.note_disk_error(id.context.pid);
        }
        self.wake_for_aio(id.context.pid);
    }

    /// Has the threads of a process look at its contexts again, also those that spin on a ring.
    pub(crate) fn wake_for_aio(&mut self, pid: Pid) {
        self.threads
            .wake_all(|thread, wait| thread.pid == pid && matches!(wait, Wait::Aio | Wait::Memory));
    }

    /// Completes the polls whose files have one of their events.
    pub(crate) fn complete_polls(&mut self) {
        // A completion counts in an `eventfd`, for which another poll may wait.
        loop {
            let ready = self.list_ready_polls();
            if ready.is_empty() {
                return;
            }
            for (id, events) in ready {
                self.complete_request(id, Ok(events.into()));
            }
            // A poll may have had the last reference to its file.
            self.release_files();
        }
    }

    fn list_ready_polls(&mut self) -> Vec<(RequestId, u32)> {
        let mut ready = Vec::new();
        for (&context, Context { requests, .. }) in &self.files.aio.all {
            let leader = &self.threads[self.processes[context.pid].leader];
            let mut poller = Poller::new(&mut self.network.sockets, &self.processes, leader);
            for (&number, request) in requests {
                if let Some((open, wanted)) = &request.poll
                    && let events @ 1.. = poller.find_events(open, *wanted)
                {
                    ready.push((RequestId { context, number }, events));
                }
            }
        }
        ready
    }
}
