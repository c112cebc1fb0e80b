//! One end of a TCP connection: an ordered stream over a link that may lose, repeat and reorder packets.
//!
//! It owns the buffers, and decides what to send and when to send it again. `sockets` owns the table of connections and
//! their timers. There is no congestion control.
//!
//! There are no acknowledgements either: both ends share a `Link`, in which the sender sees how much has arrived.

use super::chance::Cut;
use super::packet::{Body, Intake, Link, Segment, Signal};
use crate::readiness::Readiness;
use crate::state::{State, StreamOptions};
use simulator::Endpoint;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Poll, Waker};
use std::time::Duration;

const PACKET_BYTES_MAX: u64 = 64 << 10;

/// The tasks that wait for something.
#[derive(Clone, Debug, Default)]
pub struct Waiting(Vec<Waker>);

impl Waiting {
    #[inline]
    pub fn add(&mut self, waker: &Waker) {
        if !self.0.iter().any(|known| known.will_wake(waker)) {
            self.0.push(waker.clone());
        }
    }

    pub(crate) fn replace_each(&mut self, replace: &dyn Fn(&Waker) -> Option<Waker>) {
        self.0 = self.0.iter().filter_map(replace).collect();
    }

    pub fn wake(&mut self) {
        // They are woken in the order in which they came. There is hardly ever more than one.
        self.0.reverse();
        while let Some(waker) = self.0.pop() {
            waker.wake();
        }
    }
}

/// The wait for what was sent to arrive.
#[derive(Clone, Copy, Debug)]
pub struct Retry {
    /// When the sender next looks at how much has arrived, which stands for an acknowledgement.
    pub at: u64,
    /// When it sends again, unless more has arrived.
    pub resend_at: u64,
    /// The length of the back-off that ends at `resend_at`.
    pub pause: u64,
    /// How much had arrived when the wait began.
    pub arrived: u64,
    /// When the wait began, and how much had been sent then.
    pub since: u64,
    pub sent: u64,
}

/// The settings of keep-alive, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeepAlive {
    /// The silence after which the first probe is sent.
    pub idle: u64,
    pub interval: u64,
    pub probes_max: u32,
}

/// The state of a connection's keep-alive.
#[derive(Clone, Debug)]
pub struct Probing {
    pub settings: KeepAlive,
    /// When its timer is due, once that is set.
    pub at: Option<u64>,
    pub unanswered: u32,
}

#[derive(Clone, Debug)]
pub struct Connection {
    pub link: Arc<Link>,
    /// Which end of the link this is: 0 has connected, and 1 has accepted.
    pub end: usize,
    pub peer: Endpoint,
    pub is_connecting: bool,
    /// Whether it was refused, was reset or has timed out.
    pub has_failed: bool,
    /// How it has failed. As on Linux, only the first call that asks is told.
    error: Option<ErrorKind>,
    /// Whether Tokio takes it for readable, which it does until a read finds too little.
    pub seems_readable: bool,
    /// Whether bytes have arrived since this end last sent any.
    pub is_unanswered: bool,
    /// `TCP_USER_TIMEOUT`: how long what was sent may take to arrive.
    pub user_timeout: Option<Duration>,
    options: StreamOptions,
    /// Whether the program has dropped it. It stays until all that was written has arrived.
    pub is_dropped: bool,
    /// Whether the program has shut down its reading.
    pub is_read_shut: bool,
    pub retry: Option<Retry>,
    pub probing: Option<Probing>,
    /// When a packet of the peer last arrived, or keep-alive began.
    pub heard_at: u64,
    pub readers: Waiting,
    pub writers: Waiting,
    /// The written bytes from offset `kept` on, which may have to be sent again.
    outgoing: VecDeque<u8>,
    kept: u64,
    /// The offset up to which they were sent. As in TCP, the end of the stream counts as one.
    sent: u64,
    /// Whether written bytes wait for room in the peer's receive buffer.
    is_window_full: bool,
    /// Whether the program has ended its own direction of the stream, and whether it did so before the peer.
    is_shut: bool,
    pub(crate) has_shut_first: bool,
    /// The bytes that have arrived in order. The last `held` of them are not readable before `held_until`.
    incoming: VecDeque<u8>,
    held: usize,
    pub held_until: Option<u64>,
    /// The segments that have overtaken others, by their offset and end.
    ahead: BTreeMap<(u64, u64), Segment>,
    /// Whether the end of the peer's stream has arrived.
    has_ended: bool,
}

impl Connection {
    pub fn new(link: Arc<Link>, end: usize, peer: Endpoint) -> Self {
        Self {
            link,
            end,
            peer,
            is_connecting: end == 0,
            has_failed: false,
            error: None,
            // Tokio assumes that an accepted stream has something to read.
            seems_readable: end == 1,
            is_unanswered: false,
            user_timeout: None,
            options: StreamOptions::default(),
            is_dropped: false,
            is_read_shut: false,
            retry: None,
            probing: None,
            heard_at: 0,
            readers: Waiting::default(),
            writers: Waiting::default(),
            outgoing: VecDeque::new(),
            kept: 0,
            sent: 0,
            is_window_full: false,
            is_shut: false,
            has_shut_first: false,
            incoming: VecDeque::new(),
            held: 0,
            held_until: None,
            ahead: BTreeMap::new(),
            has_ended: false,
        }
    }

    #[inline]
    pub fn ours(&self) -> &Intake {
        &self.link.intakes[self.end]
    }

    #[inline]
    fn theirs(&self) -> &Intake {
        &self.link.intakes[1 - self.end]
    }

    /// Returns a packet for the other end, and the machine that has it.
    #[inline]
    pub fn make_packet(&self, signal: Signal) -> (Endpoint, Body) {
        let link = Arc::clone(&self.link);
        let to = 1 - self.end;
        (self.peer, Body::Tcp { link, to, signal })
    }

    /// Returns how much of what was sent has arrived in order.
    #[inline]
    pub fn measure_arrived(&self) -> u64 {
        self.theirs().received.load(Relaxed)
    }

    /// Returns whether it has failed, or both directions have ended: TCP's state `CLOSED`.
    pub fn is_closed(&self) -> bool {
        self.has_failed || self.has_ended && self.measure_arrived() > self.measure_written()
    }

    pub fn find_state(&self) -> State {
        let has_end_arrived = self.measure_arrived() > self.measure_written();
        match (self.is_shut, self.has_ended) {
            _ if self.has_failed => State::Close,
            _ if self.is_connecting => State::SynSent,
            (false, false) => State::Established,
            (false, true) => State::CloseWait,
            (true, _) if !self.has_shut_first && has_end_arrived => State::Close,
            (true, _) if !self.has_shut_first => State::LastAck,
            (true, false) if has_end_arrived => State::FinWait2,
            (true, false) => State::FinWait1,
            (true, true) if has_end_arrived => State::TimeWait,
            (true, true) => State::Closing,
        }
    }

    pub fn options(&self) -> StreamOptions {
        self.options
    }

    pub fn set_options(&mut self, options: StreamOptions) {
        self.options = options;
        self.ours().capacity.store(options.receive_bytes, Relaxed);
    }

    /// Returns whether new bytes would never be read. After `SHUT_RD` alone, Linux still delivers them.
    pub(crate) fn refuses_input(&self) -> bool {
        self.is_dropped || self.is_read_shut && self.is_shut
    }

    pub fn is_window_full(&self) -> bool {
        self.is_window_full
    }

    pub fn has_unread_input(&self) -> bool {
        !self.incoming.is_empty()
    }

    pub(crate) fn leave(&self) {
        let end = if self.has_failed { 0 } else { self.end };
        self.link.first_to_leave.get_or_init(|| end);
    }

    /// Ends the connection with an error: drops what was to be sent, and wakes the tasks that wait.
    pub fn fail(&mut self, error: ErrorKind) {
        self.has_failed = true;
        self.error = Some(error);
        self.probing = None;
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
        if self.is_closed() {
            return Err(ErrorKind::NotConnected.into());
        }
        Ok(self.link.addresses[1 - self.end])
    }

    pub fn take_error(&mut self) -> Option<io::Error> {
        self.error.take().map(io::Error::from)
    }

    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Returns how many bytes a read could get.
    pub fn measure_readable(&self) -> usize {
        self.incoming.len() - self.held
    }

    /// Returns its flags. Only an interest in writing asks the other end to say when there is room.
    pub fn readiness(&self, interest: Readiness) -> Readiness {
        let mut flags = Readiness::EMPTY;
        if self.is_readable() || self.seems_readable {
            flags |= Readiness::READABLE;
        }
        if interest.has(Readiness::WRITABLE) && self.is_writable() {
            flags |= Readiness::WRITABLE;
        }
        if self.has_ended && self.held == 0 {
            flags |= Readiness::READ_CLOSED;
            // epoll reports a shutdown of this end only once the other has ended too.
            if self.is_shut {
                flags |= Readiness::WRITE_CLOSED;
            }
        }
        if self.has_failed {
            flags |= Readiness::READ_CLOSED | Readiness::WRITE_CLOSED | Readiness::ERROR;
        }
        flags
    }

    pub fn wait_for_room(&mut self, waker: &Waker) {
        self.writers.add(waker);
    }

    #[inline]
    pub fn is_readable(&self) -> bool {
        self.incoming.len() > self.held || self.held == 0 && (self.has_ended || self.has_failed)
    }

    /// Passes up to `most` bytes to `take`, in one or two pieces, and returns their number. They stay until consumed.
    #[inline]
    pub fn peek(&mut self, most: usize, mut take: impl FnMut(&[u8])) -> io::Result<usize> {
        self.seems_readable = self.is_readable();
        if !self.seems_readable {
            return Err(ErrorKind::WouldBlock.into());
        }
        // What arrived before a reset is still read, and so is a clean end.
        if self.incoming.is_empty()
            && !self.has_ended
            && let Some(error) = self.take_error()
        {
            return Err(error);
        }
        let len = most.min(self.incoming.len() - self.held);
        let (front, back) = self.incoming.as_slices();
        take(&front[..len.min(front.len())]);
        if len > front.len() {
            take(&back[..len - front.len()]);
        }
        Ok(len)
    }

    /// Removes `len` bytes that the program has read. Returns whether the other end must be told that there is room.
    #[inline]
    pub fn consume(&mut self, len: usize) -> bool {
        remove_front(&mut self.incoming, len);
        let Intake {
            consumed, is_awaited, ..
        } = self.ours();
        // One thread runs at a time, so the usual case can do without `fetch_add` and `swap`, which are slow.
        consumed.store(consumed.load(Relaxed) + len as u64, Relaxed);
        len > 0 && is_awaited.load(Relaxed) && is_awaited.swap(false, Relaxed)
    }

    /// Returns how many bytes the program has written.
    pub fn measure_written(&self) -> u64 {
        self.kept + self.outgoing.len() as u64
    }

    /// Returns the offset up to which the peer has room. A buffer that shrinks takes back nothing that was sent.
    #[inline]
    fn find_window_end(&self) -> u64 {
        let Intake { consumed, capacity, .. } = self.theirs();
        (consumed.load(Relaxed) + capacity.load(Relaxed)).max(self.measure_sent())
    }

    /// Returns how many bytes a write could take.
    #[inline]
    pub fn measure_room(&self) -> usize {
        (self.find_window_end() + self.options.send_bytes).saturating_sub(self.measure_written()) as usize
    }

    /// Returns whether a write would end at once, if only with an error. If not, asks the other end to signal room.
    #[inline]
    pub fn is_writable(&self) -> bool {
        let is_writable = self.has_failed || self.is_shut || self.measure_room() > 0;
        let is_awaited = !is_writable || self.is_window_full;
        self.theirs().is_awaited.store(is_awaited, Relaxed);
        is_writable
    }

    /// Writes the first `most` bytes of `pieces`, as far as there is room.
    #[inline]
    pub fn write(&mut self, pieces: &[IoSlice<'_>], most: usize) -> io::Result<usize> {
        if self.has_failed || self.is_shut {
            return Err(self.take_error().unwrap_or(ErrorKind::BrokenPipe.into()));
        }
        if !self.is_writable() {
            return Err(ErrorKind::WouldBlock.into());
        }
        // What has arrived is never sent again.
        let arrived = self.measure_arrived().min(self.measure_written());
        remove_front(&mut self.outgoing, (arrived - self.kept) as usize);
        self.kept = arrived;
        let len = most.min(self.measure_room());
        let mut left = len;
        for piece in pieces {
            let taken = left.min(piece.len());
            self.outgoing.extend(&piece[..taken]);
            left -= taken;
        }
        Ok(len)
    }

    pub fn is_shut(&self) -> bool {
        self.is_shut
    }

    /// Returns how many of the written bytes have been sent.
    pub fn measure_sent(&self) -> u64 {
        self.sent.min(self.measure_written())
    }

    /// Returns how many of the written bytes have not arrived.
    pub fn measure_unsent(&self) -> u64 {
        self.measure_written().saturating_sub(self.measure_arrived())
    }

    pub fn shut(&mut self) {
        self.has_shut_first |= !self.is_shut && !self.has_ended;
        self.is_shut = true;
    }
}

/// The network's side.
impl Connection {
    /// Returns the written bytes from `offset` on, as many as fit into a packet.
    fn cut_segment(&self, offset: u64, is_repeated: bool) -> Segment {
        // Only `take_unsent` may pass the offset at which a full window has stopped the stream.
        let limit = if is_repeated && self.is_window_full {
            self.sent
        } else {
            self.find_window_end()
        };
        let end = self.measure_written().min(limit).min(offset + PACKET_BYTES_MAX);
        let (front, back) = self.outgoing.as_slices();
        let range = (offset - self.kept) as usize..(end - self.kept) as usize;
        Segment {
            offset,
            bytes: match front.get(range.clone()) {
                Some(bytes) => bytes.into(),
                // The range reaches into the second half of the ring buffer.
                None => {
                    let of_front = front.get(range.start..).unwrap_or_default();
                    let of_back = &back[range.start.saturating_sub(front.len())..range.end - front.len()];
                    [of_front, of_back].concat().into()
                }
            },
            is_last: self.is_shut && end == self.measure_written(),
            is_repeated,
        }
    }

    /// Returns the next piece that has not been sent.
    #[inline]
    pub fn take_unsent(&mut self) -> Option<Segment> {
        self.is_window_full = false;
        if self.has_failed || self.sent >= self.measure_written() + u64::from(self.is_shut) {
            return None;
        }
        if self.sent < self.measure_written() && self.sent == self.find_window_end() {
            self.is_window_full = true;
            self.theirs().is_awaited.store(true, Relaxed);
            return None;
        }
        let is_repeated = false;
        let segment = self.cut_segment(self.sent, is_repeated);
        self.sent = segment.end();
        self.is_unanswered = false;
        Some(segment)
    }

    /// Returns the end of the stream after what has been sent.
    pub fn cut_end(&self) -> Segment {
        Segment {
            offset: self.measure_sent(),
            bytes: Box::default(),
            is_last: true,
            is_repeated: false,
        }
    }

    /// Returns all that was sent and has not arrived.
    pub fn list_missing(&self) -> Vec<Segment> {
        let mut segments = Vec::new();
        let mut offset = self.measure_arrived();
        while offset < self.measure_sent() {
            let segment = self.cut_segment(offset, true);
            offset = segment.end();
            segments.push(segment);
        }
        segments
    }

    /// Takes a reset from the other end. The error depends on the state, as in Linux's `tcp_reset`.
    pub fn receive_reset(&mut self) {
        if self.is_connecting {
            self.fail(ErrorKind::ConnectionRefused);
        } else if self.has_ended && !self.is_shut {
            self.fail(ErrorKind::BrokenPipe);
        } else if !self.is_closed() {
            self.fail(ErrorKind::ConnectionReset);
        }
    }

    /// Returns whether it needs no retry: it has failed, or all that it sent has arrived and no writer waits for room.
    #[inline]
    pub fn is_settled(&self) -> bool {
        let is_waiting = self.is_connecting || self.measure_arrived() < self.sent || self.is_window_full;
        self.has_failed || !is_waiting && (self.is_dropped || self.writers.0.is_empty())
    }

    /// Begins to wait for all that was sent so far, and returns when to look again.
    #[inline]
    pub fn begin_retry(&mut self, now: u64, pause: u64) -> Retry {
        *self.retry.insert(Retry {
            at: now + pause,
            resend_at: now + pause,
            arrived: self.measure_arrived(),
            pause,
            since: now,
            sent: self.sent,
        })
    }

    /// Returns what to send again when `retry` is over, if anything.
    pub fn find_missing(&mut self, retry: Retry) -> Option<Signal> {
        let arrived = self.measure_arrived();
        if self.is_connecting {
            return Some(Signal::Connect);
        } else if arrived < retry.sent {
            return Some(Signal::Data(self.cut_segment(arrived, true)));
        } else if self.is_window_full && self.sent == self.find_window_end() {
            // TCP's probe of a closed window, which finds a peer that has lost the connection.
            return (retry.sent == self.sent).then_some(Signal::Window);
        } else if self.measure_room() > 0 {
            // All has arrived and the peer has room, but its `Window` packet may have been lost.
            self.writers.wake();
        } else if !self.writers.0.is_empty() && retry.sent == self.sent {
            // The same probe, for a writer that has no send buffer.
            return Some(Signal::Window);
        }
        None
    }

    /// Takes a segment. Returns false if it has overtaken others, and must wait for them.
    ///
    /// `cut` is an injected fault: it holds back the last of the new bytes for a moment, so that a read gets only part.
    pub fn receive(&mut self, segment: Segment, cut: Option<Cut>, now: u64) -> bool {
        if segment.offset > self.ours().received.load(Relaxed) {
            self.ahead.insert((segment.offset, segment.end()), segment);
            return false;
        }
        let before = self.incoming.len();
        self.append(&segment);
        // It may have closed the gap before segments that came early.
        while let Some(next) = self.ahead.first_entry() {
            let (offset, _) = *next.key();
            if offset > self.link.intakes[self.end].received.load(Relaxed) {
                break;
            }
            let next = next.remove();
            self.append(&next);
        }
        let added = self.incoming.len() - before;
        if self.held_until.is_some() {
            // Bytes stay in order, so new ones wait behind those that are held.
            self.held += added;
        } else if let Some(cut) = cut
            && cut.keep(added) < added
        {
            self.held = added - cut.keep(added);
            self.held_until = Some(now + cut.delay());
        }
        self.seems_readable |= added > 0;
        self.is_unanswered |= added > 0;
        self.readers.wake();
        true
    }

    /// Adds those bytes of a segment that have not arrived before. It must not begin after a gap.
    fn append(&mut self, segment: &Segment) {
        let received = self.ours().received.load(Relaxed);
        if segment.end() > received {
            self.incoming
                .extend(&segment.bytes[(received - segment.offset) as usize..]);
            self.has_ended = segment.is_last;
            self.ours().received.store(segment.end(), Relaxed);
        }
    }

    /// Returns whether its keep-alive has a timer at this time.
    #[inline]
    pub fn probes_at(&self, at: u64) -> bool {
        self.probing.as_ref().is_some_and(|probing| probing.at == Some(at))
    }

    pub fn count_held(&self) -> usize {
        self.held
    }

    /// Makes the bytes that were held back readable.
    pub fn release(&mut self) {
        self.held = 0;
        self.held_until = None;
        self.readers.wake();
    }
}

/// Removes the first `len` bytes. A buffer that is emptied starts over, so that its next bytes lie in one piece.
#[inline]
fn remove_front(bytes: &mut VecDeque<u8>, len: usize) {
    if len == bytes.len() {
        bytes.clear();
    } else {
        bytes.drain(..len);
    }
}
