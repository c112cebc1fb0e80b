//! One end of a TCP connection: an ordered stream over a link that may lose, repeat and reorder packets.
//!
//! It owns the buffers, and decides what to send and when to send it again. `sockets` owns the table of connections and
//! their timers. There is no congestion control, and no keep-alive.

use super::chance::Cut;
use super::packet::{Intake, Link, Segment, Signal};
use simulator::Endpoint;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Poll, Waker};
use tokio::io::Ready;

/// The most bytes that a writer may be ahead of its reader.
const WINDOW: u64 = 256 << 10;
const PACKET_BYTES_MAX: u64 = 64 << 10;

/// The tasks that wait for something.
#[derive(Debug, Default)]
pub struct Waiting(Vec<Waker>);

impl Waiting {
    pub fn add(&mut self, waker: &Waker) {
        if !self.0.iter().any(|known| known.will_wake(waker)) {
            self.0.push(waker.clone());
        }
    }

    pub fn wake(&mut self) {
        self.0.drain(..).for_each(Waker::wake);
    }
}

/// The wait for what was sent to arrive.
#[derive(Clone, Copy, Debug)]
pub struct Retry {
    pub at: u64,
    pub pause: u64,
    /// When the wait began, and how much had been sent then.
    pub since: u64,
    pub sent: u64,
}

#[derive(Debug)]
pub struct Connection {
    pub link: Arc<Link>,
    pub end: usize,
    pub peer: Endpoint,
    pub is_connecting: bool,
    pub error: Option<ErrorKind>,
    /// Whether the program has dropped it. It stays until all that was written has arrived.
    pub is_dropped: bool,
    pub retry: Option<Retry>,
    pub readers: Waiting,
    pub writers: Waiting,
    /// The written bytes from offset `kept` on, which may have to be sent again.
    outgoing: VecDeque<u8>,
    kept: u64,
    /// The offset up to which they were sent. As in TCP, the end of the stream counts as one.
    sent: u64,
    is_shut: bool,
    /// The bytes that have arrived in order. The last `held` of them are not readable before `held_until`.
    incoming: VecDeque<u8>,
    held: usize,
    pub held_until: Option<u64>,
    /// The segments that have overtaken others, by their offset and end.
    ahead: BTreeMap<(u64, u64), Segment>,
    has_ended: bool,
}

impl Connection {
    pub fn new(link: Arc<Link>, end: usize, peer: Endpoint) -> Self {
        Self {
            link,
            end,
            peer,
            is_connecting: end == 0,
            error: None,
            is_dropped: false,
            retry: None,
            readers: Waiting::default(),
            writers: Waiting::default(),
            outgoing: VecDeque::new(),
            kept: 0,
            sent: 0,
            is_shut: false,
            incoming: VecDeque::new(),
            held: 0,
            held_until: None,
            ahead: BTreeMap::new(),
            has_ended: false,
        }
    }

    pub fn ours(&self) -> &Intake {
        &self.link.intakes[self.end]
    }

    fn theirs(&self) -> &Intake {
        &self.link.intakes[1 - self.end]
    }

    pub fn fail(&mut self, error: ErrorKind) {
        self.error.get_or_insert(error);
        self.outgoing.clear();
        self.release();
        self.writers.wake();
    }
}

/// The program's side.
impl Connection {
    pub fn poll_connected(&mut self, waker: &Waker) -> Poll<io::Result<()>> {
        if !self.is_connecting {
            return Poll::Ready(Ok(()));
        }
        if let Some(error) = self.take_error() {
            return Poll::Ready(Err(error));
        }
        self.writers.add(waker);
        Poll::Pending
    }

    pub fn peer_address(&self) -> io::Result<SocketAddr> {
        Ok(self.link.addresses[1 - self.end])
    }

    pub fn take_error(&mut self) -> Option<io::Error> {
        self.error.map(io::Error::from)
    }

    pub fn readiness(&self) -> Ready {
        let mut flags = Ready::EMPTY;
        if self.is_readable() {
            flags |= Ready::READABLE;
        }
        if self.is_writable() {
            flags |= Ready::WRITABLE;
        }
        flags
    }

    pub fn wait_for_room(&mut self, waker: &Waker) {
        self.writers.add(waker);
    }

    fn is_readable(&self) -> bool {
        self.incoming.len() > self.held || self.held == 0 && (self.has_ended || self.error.is_some())
    }

    /// Passes up to `most` bytes to `take`, in two pieces, and returns their number. They stay until consumed.
    pub fn peek(&self, most: usize, mut take: impl FnMut(&[u8])) -> io::Result<usize> {
        match self.error {
            _ if !self.is_readable() => return Err(ErrorKind::WouldBlock.into()),
            Some(error) if self.incoming.is_empty() && !self.has_ended => return Err(error.into()),
            _ => {}
        }
        let (len, (front, back)) = (most.min(self.incoming.len() - self.held), self.incoming.as_slices());
        take(&front[..len.min(front.len())]);
        take(&back[..len.saturating_sub(front.len())]);
        Ok(len)
    }

    /// Returns whether the other end must be told that there is room.
    pub fn consume(&mut self, len: usize) -> bool {
        self.incoming.drain(..len);
        self.ours().consumed.fetch_add(len as u64, Relaxed);
        len > 0 && self.ours().is_awaited.swap(false, Relaxed)
    }

    fn measure_written(&self) -> u64 {
        self.kept + self.outgoing.len() as u64
    }

    fn measure_room(&self) -> usize {
        (self.theirs().consumed.load(Relaxed) + WINDOW).saturating_sub(self.measure_written()) as usize
    }

    /// If it is not, the other end will say when it is.
    pub fn is_writable(&self) -> bool {
        let is_writable = self.error.is_some() || self.is_shut || self.measure_room() > 0;
        self.theirs().is_awaited.store(!is_writable, Relaxed);
        is_writable
    }

    /// Writes the first `most` bytes of `pieces`, as far as there is room.
    pub fn write(&mut self, pieces: &[IoSlice<'_>], most: usize) -> io::Result<usize> {
        match self.error {
            Some(error) => return Err(error.into()),
            None if self.is_shut => return Err(ErrorKind::BrokenPipe.into()),
            None if !self.is_writable() => return Err(ErrorKind::WouldBlock.into()),
            None => {}
        }
        let len = most.min(self.measure_room());
        let mut left = len;
        for piece in pieces {
            let taken = left.min(piece.len());
            self.outgoing.extend(&piece[..taken]);
            left -= taken;
        }
        Ok(len)
    }

    pub fn shut(&mut self) {
        self.is_shut = true;
    }
}

/// The network's side.
impl Connection {
    fn cut_segment(&self, offset: u64, is_repeated: bool) -> Segment {
        let end = self.measure_written().min(offset + PACKET_BYTES_MAX);
        let (front, back) = self.outgoing.as_slices();
        let range = (offset - self.kept) as usize..(end - self.kept) as usize;
        Segment {
            offset,
            bytes: match front.get(range.clone()) {
                Some(bytes) => bytes.into(),
                None => front
                    .iter()
                    .chain(back)
                    .skip(range.start)
                    .take(range.len())
                    .copied()
                    .collect(),
            },
            is_last: self.is_shut && end == self.measure_written(),
            is_repeated,
        }
    }

    /// Returns the next piece that has not been sent.
    pub fn take_unsent(&mut self) -> Option<Segment> {
        if self.error.is_some() || self.sent >= self.measure_written() + u64::from(self.is_shut) {
            return None;
        }
        let arrived = self.theirs().received.load(Relaxed).min(self.measure_written());
        self.outgoing.drain(..(arrived - self.kept) as usize);
        self.kept = arrived;
        let segment = self.cut_segment(self.sent, false);
        self.sent = segment.end();
        Some(segment)
    }

    /// Returns whether there is nothing to wait for.
    pub fn is_settled(&self) -> bool {
        let is_waiting = self.is_connecting || self.theirs().received.load(Relaxed) < self.sent;
        self.error.is_some() || !is_waiting && (self.is_dropped || self.writers.0.is_empty())
    }

    pub fn begin_retry(&mut self, now: u64, pause: u64) -> Retry {
        *self.retry.insert(Retry {
            at: now + pause,
            pause,
            since: now,
            sent: self.sent,
        })
    }

    /// Returns what to send again when `retry` is over, if anything.
    pub fn find_missing(&mut self, retry: Retry) -> Option<Signal> {
        let arrived = self.theirs().received.load(Relaxed);
        if self.is_connecting {
            return Some(Signal::Connect);
        } else if arrived < retry.sent {
            return Some(Signal::Data(self.cut_segment(arrived, true)));
        } else if self.measure_room() > 0 {
            // The packet that said so may have been lost.
            self.writers.wake();
        } else if !self.writers.0.is_empty() && retry.sent == self.sent {
            // Like TCP's probe of a closed window, this finds a peer that has lost the connection.
            return Some(Signal::Window);
        }
        None
    }

    /// Takes a segment, of which `cut` may hold back a part until later. Returns false if it has overtaken others.
    pub fn receive(&mut self, segment: Segment, cut: Option<Cut>, now: u64) -> bool {
        if segment.offset > self.ours().received.load(Relaxed) {
            self.ahead.insert((segment.offset, segment.end()), segment);
            return false;
        }
        let before = self.incoming.len();
        self.append(&segment);
        while let Some(next) = self.ahead.first_entry() {
            if next.key().0 > self.link.intakes[self.end].received.load(Relaxed) {
                break;
            }
            let next = next.remove();
            self.append(&next);
        }
        let new = self.incoming.len() - before;
        match cut {
            _ if self.held > 0 => self.held += new,
            Some(cut) if cut.keep(new) < new => {
                (self.held, self.held_until) = (new - cut.keep(new), Some(now + cut.delay()));
            }
            _ => {}
        }
        self.readers.wake();
        true
    }

    fn append(&mut self, segment: &Segment) {
        let received = self.ours().received.load(Relaxed);
        if segment.end() > received {
            self.incoming
                .extend(&segment.bytes[(received - segment.offset) as usize..]);
            self.has_ended = segment.is_last;
            self.ours().received.store(segment.end(), Relaxed);
        }
    }

    pub fn count_held(&self) -> usize {
        self.held
    }

    /// Makes the bytes that were held back readable.
    pub fn release(&mut self) {
        (self.held, self.held_until) = (0, None);
        self.readers.wake();
    }
}
