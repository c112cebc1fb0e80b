//! Unix sockets of all three kinds, with their names and the files that they carry: see unix(7).

use super::Received;
use super::address::Address;
use crate::copy::Copier;
use crate::fd::{Changes, ERROR, HUNG_UP, IN, INPUT_ENDED, OUT, OpenFile, flag};
use crate::outcome::{Outcome, fail, require};
use crate::pid::Pid;
use rustix::io::Errno;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};
use std::sync::Arc;

/// How many bytes a sender may have waiting at a socket, unless it sets `SO_SNDBUF`. Linux
/// counts what it needs for each message too.
pub(crate) const CAPACITY: usize = 208 << 10;
const MESSAGE_COST: usize = 768;

/// What a name is looked up by. A path counts by the file to which it leads.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Inode(u64),
    Abstract(Vec<u8>),
}

#[derive(Default)]
pub(crate) struct Names(BTreeMap<Key, Weak<RefCell<State>>>);

impl Names {
    pub(crate) fn find(&self, key: &Key) -> Option<Unix> {
        let found = self.0.get(key)?.upgrade()?;
        let is_open = !found.borrow().is_closed;
        is_open.then_some(Unix(found))
    }
}

#[derive(Clone)]
struct Message {
    bytes: VecDeque<u8>,
    rights: Vec<Rc<OpenFile>>,
    /// The name of the socket that has sent it, and the process.
    from: Vec<u8>,
    sender: Pid,
}

#[derive(Clone, Default)]
struct State {
    kind: i32,
    name: Vec<u8>,
    /// What `SO_PEERCRED` says: the process that has connected the other end, or has made the listener listen.
    owner: Option<Pid>,
    /// Two ends keep each other until one is closed.
    peer: Option<Unix>,
    queue: VecDeque<Message>,
    /// The cost of what is in the queue.
    queued: usize,
    /// The size of its send buffer, which limits the queue of the receiver.
    capacity: usize,
    /// If it listens: how many connections may wait, and those that do.
    backlog: Option<(usize, VecDeque<Unix>)>,
    has_input_ended: bool,
    has_output_ended: bool,
    is_closed: bool,
    error: Option<Errno>,
    changes: Arc<Changes>,
}

/// A handle to a socket.
#[derive(Clone)]
pub(crate) struct Unix(Rc<RefCell<State>>);

impl Unix {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self(copy_state(&self.0, copier))
    }

    pub(crate) fn new(kind: i32) -> Self {
        Self(Rc::new(RefCell::new(State {
            kind,
            capacity: CAPACITY,
            ..State::default()
        })))
    }

    pub(crate) fn pair(kind: i32, owner: Pid) -> [Self; 2] {
        let ends = [Self::new(kind), Self::new(kind)];
        ends[0].join(&ends[1], Some(owner));
        ends[1].join(&ends[0], Some(owner));
        ends
    }

    fn join(&self, peer: &Self, owner: Option<Pid>) {
        let state = &mut *self.0.borrow_mut();
        state.peer = Some(peer.clone());
        state.owner = owner;
    }

    fn kind(&self) -> i32 {
        self.0.borrow().kind
    }

    pub(crate) fn peer(&self) -> Option<Self> {
        self.0.borrow().peer.clone()
    }

    pub(crate) fn name(&self) -> Vec<u8> {
        self.0.borrow().name.clone()
    }

    pub(crate) fn owner(&self) -> Option<Pid> {
        self.0.borrow().owner
    }

    pub(super) fn changes(&self) -> Arc<Changes> {
        Arc::clone(&self.0.borrow().changes)
    }

    pub(super) fn set_capacity(&self, bytes: usize) {
        self.0.borrow_mut().capacity = bytes;
    }

    pub(super) fn is_listening(&self) -> bool {
        self.0.borrow().backlog.is_some()
    }

    pub(super) fn is(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    /// Returns how much waits here and at its peer. For a listener, it is the connections that wait and that may.
    pub(super) fn measure_queues(&self) -> (usize, usize) {
        match &self.0.borrow().backlog {
            Some((room, waiting)) => (waiting.len(), room - 1),
            None => (
                self.measure_input(),
                self.peer().map_or(0, |peer| peer.0.borrow().queued),
            ),
        }
    }

    pub(super) fn take_error(&self) -> Option<Errno> {
        self.0.borrow_mut().error.take()
    }

    pub(super) fn measure_input(&self) -> usize {
        let state = self.0.borrow();
        // For datagrams, `FIONREAD` gives the length of the next one only.
        let counted = if state.kind == libc::SOCK_DGRAM { 1 } else { usize::MAX };
        state.queue.iter().take(counted).map(|it| it.bytes.len()).sum()
    }

    pub(super) fn find_events(&self) -> u32 {
        let state = self.0.borrow();
        if let Some((_, waiting)) = &state.backlog {
            return flag(!waiting.is_empty() || state.has_input_ended, IN);
        }
        let has_room = state
            .peer
            .as_ref()
            .is_none_or(|peer| peer.0.borrow().queued < state.capacity);
        let is_unconnected = state.peer.is_none() && state.kind != libc::SOCK_DGRAM;
        flag(!state.queue.is_empty(), IN)
            | flag(state.has_input_ended, IN | INPUT_ENDED)
            | flag(has_room || state.has_output_ended, OUT)
            | flag(
                is_unconnected || state.has_input_ended && state.has_output_ended,
                HUNG_UP,
            )
            | flag(state.error.is_some(), ERROR)
    }

    pub(crate) fn bind(&self, name: Vec<u8>, key: Key, names: &mut Names) -> Outcome<()> {
        require(names.find(&key).is_none(), Errno::ADDRINUSE)?;
        self.0.borrow_mut().name = name;
        names.0.retain(|_, socket| socket.strong_count() > 0);
        names.0.insert(key, Rc::downgrade(&self.0));
        Ok(())
    }

    pub(crate) fn listen(&self, room: usize, owner: Pid) -> Outcome<()> {
        let state = &mut *self.0.borrow_mut();
        require(state.kind != libc::SOCK_DGRAM, Errno::OPNOTSUPP)?;
        require(!state.name.is_empty() && state.peer.is_none(), Errno::INVAL)?;
        state.backlog.get_or_insert_default().0 = room;
        state.owner = Some(owner);
        Ok(())
    }

    /// Fails with `EAGAIN` while the listener has no room.
    pub(crate) fn connect(&self, to: &Self, owner: Pid) -> Outcome<()> {
        require(self.kind() == to.kind(), Errno::PROTOTYPE)?;
        // A socket for datagrams only takes note of its default receiver, which does not learn of that.
        if self.kind() == libc::SOCK_DGRAM {
            self.join(to, None);
            return Ok(());
        }
        require(self.peer().is_none(), Errno::ISCONN)?;
        require(!self.is_listening(), Errno::INVAL)?;
        let listener = &mut *to.0.borrow_mut();
        let Some((room, waiting)) = listener.backlog.as_mut().filter(|_| !listener.has_input_ended) else {
            return fail(Errno::CONNREFUSED);
        };
        require(waiting.len() < *room, Errno::AGAIN)?;
        // The connection is complete before `accept`, so the client can write at once.
        let accepted = Self::new(listener.kind);
        accepted.0.borrow_mut().name.clone_from(&listener.name);
        accepted.join(self, Some(owner));
        self.join(&accepted, listener.owner);
        waiting.push_back(accepted);
        listener.changes.note();
        Ok(())
    }

    pub(crate) fn disconnect(&self) -> Outcome<()> {
        require(self.kind() == libc::SOCK_DGRAM, Errno::INVAL)?;
        self.0.borrow_mut().peer = None;
        Ok(())
    }

    pub(crate) fn accept(&self) -> Outcome<Self> {
        let state = &mut *self.0.borrow_mut();
        require(state.kind != libc::SOCK_DGRAM, Errno::OPNOTSUPP)?;
        let Some((_, waiting)) = &mut state.backlog else {
            return fail(Errno::INVAL);
        };
        let error = if state.has_input_ended {
            Errno::INVAL
        } else {
            Errno::AGAIN
        };
        waiting.pop_front().map_or(fail(error), Ok)
    }

    /// Sends a message, or as much of a stream's bytes as there is room for. Only a datagram can go `to` anybody.
    pub(crate) fn send(&self, bytes: &[u8], rights: &[Rc<OpenFile>], to: Option<Self>, sender: Pid) -> Outcome<usize> {
        let kind = self.kind();
        let capacity = self.0.borrow().capacity;
        let Some(peer) = to.or_else(|| self.peer()) else {
            return fail(Errno::NOTCONN);
        };
        require(peer.kind() == kind, Errno::PROTOTYPE)?;
        require(!self.0.borrow().has_output_ended, Errno::PIPE)?;
        // A message cannot be split, so one that could never fit must fail, and not wait.
        require(kind == libc::SOCK_STREAM || bytes.len() <= capacity, Errno::MSGSIZE)?;
        if peer.0.borrow().is_closed {
            // Only a socket for datagrams gets here. It is told once, and has no peer from then on.
            self.0.borrow_mut().peer = None;
            return fail(Errno::CONNREFUSED);
        }
        let from = self.name();
        let peer = &mut *peer.0.borrow_mut();
        require(!peer.has_input_ended, Errno::PIPE)?;
        // A connected socket for datagrams takes them only from its peer.
        let is_admitted = peer.peer.as_ref().is_none_or(|its| its.is(self));
        require(is_admitted, Errno::PERM)?;
        // An empty message in a stream would look like its end to the reader.
        if kind == libc::SOCK_STREAM && bytes.is_empty() {
            return Ok(0);
        }
        require(peer.queued < capacity, Errno::AGAIN)?;
        let len = match kind {
            libc::SOCK_STREAM => bytes.len().min(capacity - peer.queued),
            _ => bytes.len(),
        };
        peer.queued += len + MESSAGE_COST;
        peer.queue.push_back(Message {
            bytes: bytes[..len].to_vec().into(),
            rights: rights.to_vec(),
            from,
            sender,
        });
        peer.changes.note_input();
        Ok(len)
    }

    pub(crate) fn receive(&self, most: usize, peeks: bool) -> Outcome<Received> {
        let state = &mut *self.0.borrow_mut();
        let is_connected = state.peer.is_some() || state.kind == libc::SOCK_DGRAM;
        let error = if state.kind == libc::SOCK_STREAM {
            Errno::INVAL
        } else {
            Errno::NOTCONN
        };
        require(is_connected, error)?;
        let Some(first) = state.queue.front() else {
            if let Some(errno) = state.error.take() {
                return fail(errno);
            }
            require(state.has_input_ended, Errno::AGAIN)?;
            return Ok(Received::default());
        };
        let mut received = Received {
            from: Some(first.from.clone())
                .filter(|name| !name.is_empty())
                .map(Address::Unix),
            sender: Some(first.sender),
            ..Received::default()
        };
        let is_stream = state.kind == libc::SOCK_STREAM;
        // A datagram is taken whole. The caller drops what does not fit.
        let most = if is_stream { most } else { usize::MAX };
        let mut whole = 0;
        for message in &mut state.queue {
            let len = message.bytes.len().min(most - received.bytes.len());
            received.bytes.extend(message.bytes.range(..len));
            received.rights.clone_from(&message.rights);
            if !peeks {
                message.bytes.drain(..len);
                message.rights.clear();
                state.queued -= len;
                whole += usize::from(message.bytes.is_empty());
            }
            // A stream is read across its messages, but never past one that has brought files.
            if !is_stream || received.bytes.len() == most || !received.rights.is_empty() {
                break;
            }
        }
        state.queue.drain(..whole);
        state.queued -= whole * MESSAGE_COST;
        // A socket may be its own peer, and then cannot be borrowed again.
        if let Some(peer) = state
            .peer
            .as_ref()
            .and_then(|peer| peer.0.try_borrow().ok())
            .filter(|_| !peeks)
        {
            peer.changes.note_room();
        }
        Ok(received)
    }

    pub(crate) fn shut_down(&self, reading: bool, writing: bool) {
        let end = |socket: &Self, input: bool, output: bool| {
            let state = &mut *socket.0.borrow_mut();
            state.has_input_ended |= input;
            state.has_output_ended |= output;
            state.changes.note();
        };
        end(self, reading, writing);
        // The peer's reading ends with our writing, and its writing with our reading.
        if let Some(peer) = self.peer().filter(|_| self.kind() != libc::SOCK_DGRAM) {
            end(&peer, writing, reading);
        }
    }

    pub(super) fn close(&self) {
        self.shut_down(true, true);
        let (peer, unread, backlog) = {
            let state = &mut *self.0.borrow_mut();
            state.is_closed = true;
            state.queued = 0;
            (
                state.peer.take(),
                std::mem::take(&mut state.queue),
                state.backlog.take(),
            )
        };
        // The peer must learn that some of its bytes were never read, or that it was never accepted.
        if let Some(peer) = peer.filter(|_| !unread.is_empty() && self.kind() != libc::SOCK_DGRAM) {
            peer.0.borrow_mut().error = Some(Errno::CONNRESET);
        }
        for unaccepted in backlog.into_iter().flat_map(|(_, waiting)| waiting) {
            if let Some(peer) = unaccepted.peer() {
                peer.0.borrow_mut().error = Some(Errno::CONNRESET);
            }
            unaccepted.close();
        }
    }
}

impl Names {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self(copier.copy_map(&self.0, |state, copier| copier.follow(state, copy_state)))
    }
}

fn copy_state(original: &Rc<RefCell<State>>, copier: &mut Copier<'_>) -> Rc<RefCell<State>> {
    let fill = |copier: &mut Copier<'_>, copy: &RefCell<State>| {
        let mut state = original.borrow().clone();
        state.changes = copier.copy_changes(&state.changes);
        let waiting = state.backlog.iter_mut().flat_map(|(_, queue)| queue);
        for other in state.peer.iter_mut().chain(waiting) {
            *other = other.copy(copier);
        }
        for file in state.queue.iter_mut().flat_map(|message| &mut message.rights) {
            *file = OpenFile::copy(file, copier);
        }
        copy.replace(state);
    };
    // A socket is the peer of its peer, so its copy must exist before that is filled.
    copier.share_in_steps(original, |_| RefCell::default(), fill)
}
