//! A TCP socket: its states, on top of the listeners and connections of `squall-net`.

use super::Network;
use super::address::{any_address, check_route};
use super::options::Options;
use super::ports::Binding;
use crate::fd::{ERROR, HUNG_UP, IN, INPUT_ENDED, MORE_INPUT, OUT, OpenFile, Wakers, flag};
use crate::host::Host;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use serde_json::json;
use squall_net::packet::Signal;
use squall_net::readiness::Readiness;
use squall_net::sockets::{Key, Receiver, Sockets};
use squall_net::state::{RECEIVE_BYTES, State as TcpState, StreamOptions};
use std::io::IoSlice;
use std::net::SocketAddr;
use std::task::{Poll, Waker};

/// The size of the send buffer, unless the program sets it. Linux lets that grow to some megabytes.
const SEND_BYTES: usize = 2 << 20;

#[derive(Clone, Default)]
pub(crate) struct Tcp {
    is_ipv6: bool,
    binding: Option<Binding>,
    state: State,
    /// Whether the program has shut down its reading.
    is_read_shut: bool,
    /// How many bytes a `MSG_PEEK` has seen that waits for more.
    peeked: Option<usize>,
    /// Whether a fault has answered the peer in the program's place. The program then talks to nobody.
    is_bypassed: bool,
    /// Whether the latest send has taken only a part of its bytes, so that the next one offers the rest again.
    pub is_mid_send: bool,
}

#[derive(Clone, Copy, Default)]
enum State {
    #[default]
    Closed,
    Listening(Receiver),
    /// It has begun to connect, and `connect` has not told how that has ended.
    Connecting(Key),
    Connected(Key),
}

impl Tcp {
    pub(crate) fn new(family: i32) -> Self {
        Self {
            is_ipv6: family == libc::AF_INET6,
            ..Self::default()
        }
    }

    pub(crate) fn key(&self) -> Option<Key> {
        match self.state {
            State::Connecting(key) | State::Connected(key) => Some(key),
            State::Closed | State::Listening(_) => None,
        }
    }

    pub(super) fn binding(&self) -> Option<Binding> {
        self.binding
    }

    pub(crate) fn is_bound(&self) -> bool {
        self.binding.is_some() || self.key().is_some()
    }

    pub(crate) fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    pub(crate) fn find_state(&self, sockets: &mut Sockets) -> TcpState {
        match self.key().map(|key| sockets.get(key).find_state()) {
            None if self.is_listening() => TcpState::Listen,
            // Linux has a record of its own for `TIME_WAIT`, which belongs to no socket.
            None | Some(TcpState::TimeWait) => TcpState::Close,
            Some(state) => state,
        }
    }

    /// If it listens, returns how many connections wait, and the backlog that the program has asked for.
    pub(super) fn measure_backlog(&self, sockets: &mut Sockets) -> Option<(usize, usize)> {
        let State::Listening(receiver) = self.state else {
            return None;
        };
        let backlog = sockets.backlog(receiver);
        Some((backlog.queue.len(), backlog.capacity - 1))
    }

    /// Returns whether more bytes can come than a `MSG_PEEK` has seen. If so, they will be the event [`MORE_INPUT`].
    pub(crate) fn expect_more(&mut self, peeked: usize, sockets: &mut Sockets) -> bool {
        self.peeked = Some(peeked);
        let connection = self.key().filter(|_| !self.is_read_shut).map(|key| sockets.get(key));
        connection.is_some_and(|it| !it.readiness(Readiness::READABLE).has(Readiness::READ_CLOSED))
    }

    pub(super) fn find_events(&self, sockets: &mut Sockets, wakers: &Wakers) -> u32 {
        let key = match self.state {
            // Linux shows a TCP socket that was never connected as writable and hung up.
            State::Closed => return OUT | HUNG_UP,
            State::Listening(receiver) => {
                let backlog = sockets.backlog(receiver);
                backlog.waiting.add(&wakers.input);
                return flag(!backlog.queue.is_empty(), IN);
            }
            State::Connecting(key) | State::Connected(key) => key,
        };
        let connection = sockets.get(key);
        connection.readers.add(&wakers.input);
        // connect(2): a socket becomes writable when connecting has ended, also if that has failed.
        let is_writable = connection.has_failed || !connection.is_connecting && connection.is_writable();
        let ready = connection.readiness(Readiness::READABLE);
        let has_ended = ready.has(Readiness::READ_CLOSED) || self.is_read_shut;
        let has_more = self
            .peeked
            .is_some_and(|len| has_ended || len != connection.measure_readable());
        let events = flag(connection.is_readable() || self.is_read_shut, IN)
            | flag(is_writable, OUT)
            | flag(has_ended, INPUT_ENDED)
            | flag(has_more, MORE_INPUT)
            | flag(
                ready.has(Readiness::WRITE_CLOSED) || self.is_read_shut && connection.is_shut(),
                HUNG_UP,
            )
            | flag(connection.has_error(), ERROR);
        if !is_writable {
            // Unlike `get`, `touch` has a retry timer set, in case the peer's notice of room is lost.
            sockets.touch(key).wait_for_room(&wakers.room);
        }
        events
    }

    pub(super) fn describe(&self, sockets: &mut Sockets) -> Option<String> {
        if let State::Listening(receiver @ Receiver { address, .. }) = self.state {
            return Some(match sockets.backlog(receiver).queue.len() {
                0 => format!("the port {}", address.port()),
                waiting => format!("the port {} ({waiting} not accepted)", address.port()),
            });
        }
        let key = self.key()?;
        let connection = sockets.get(key);
        let peer = connection.peer;
        let what = match connection.end {
            0 => format!("tcp {} to {peer}:{}", key.id(), connection.link.addresses[1].port()),
            _ => format!("tcp {} from {peer}", key.id()),
        };
        Some(match connection.measure_readable() {
            0 => what,
            unread => format!("{what} ({unread} bytes unread)"),
        })
    }

    pub(crate) fn bind(&mut self, address: SocketAddr, options: &Options, network: &mut Network) -> Outcome<()> {
        require(self.binding.is_none() && self.key().is_none(), Errno::INVAL)?;
        self.binding = Some(network.bind(address, true, options)?);
        Ok(())
    }

    pub(crate) fn listen(&mut self, family: i32, room: usize, options: &Options, network: &mut Network) -> Outcome<()> {
        require(self.key().is_none(), Errno::INVAL)?;
        // ip(7): `listen` on an unbound socket binds it to a free port.
        let binding = match self.binding {
            Some(binding) => binding,
            None => *self.binding.insert(network.bind(any_address(family), true, options)?),
        };
        if !self.is_listening() {
            network.begin_receiving(binding)?;
            self.state = State::Listening(binding.receiver());
        }
        // A second `listen` only changes the backlog.
        network.sockets.backlog(binding.receiver()).capacity = room;
        self.apply(options, network);
        Ok(())
    }

    /// Returns the first connection that waits, with the address of its peer.
    pub(crate) fn accept(&self, waker: &Waker, sockets: &mut Sockets) -> Outcome<(Self, SocketAddr)> {
        let State::Listening(receiver) = self.state else {
            return fail(Errno::INVAL);
        };
        let Poll::Ready(accepted) = sockets.backlog(receiver).poll_accept(waker) else {
            return fail(Errno::AGAIN);
        };
        let (key, peer) = accepted?;
        let accepted = Self {
            is_ipv6: self.is_ipv6,
            state: State::Connected(key),
            ..Self::default()
        };
        Ok((accepted, peer))
    }

    /// Begins to connect, or says how an earlier call has ended. `EINPROGRESS` and `EALREADY` mean that it has not.
    pub(crate) fn connect(
        &mut self,
        to: SocketAddr,
        options: &Options,
        waker: &Waker,
        network: &mut Network,
    ) -> Outcome<()> {
        let sockets = &mut network.sockets;
        let key = match self.state {
            State::Listening(_) | State::Connected(_) => return fail(Errno::ISCONN),
            State::Connecting(key) => key,
            State::Closed => {
                check_route(to, options.is_only_v6)?;
                let from = self
                    .binding
                    .map_or(any_address(libc::AF_INET), |binding| binding.address);
                self.state = State::Connecting(sockets.connect_from(from, to)?);
                self.apply(options, network);
                // Even on the loopback, the handshake ends only after the next flush. The handler waits if the socket
                // blocks.
                return fail(Errno::INPROGRESS);
            }
        };
        let connection = sockets.get(key);
        let error = match connection.poll_connected(waker) {
            Poll::Ready(Ok(())) => {
                self.state = State::Connected(key);
                return Ok(());
            }
            Poll::Ready(Err(error)) => Err(error.into()),
            // The program has already fetched the reason with `SO_ERROR`.
            Poll::Pending if connection.has_failed => fail(Errno::CONNABORTED),
            Poll::Pending => return fail(Errno::ALREADY),
        };
        // The next call tries again.
        self.disconnect(sockets);
        error
    }

    /// Resets its connection, if it has one.
    pub(crate) fn disconnect(&mut self, sockets: &mut Sockets) {
        if let Some(key) = self.key() {
            sockets.close(key, true);
            self.state = State::Closed;
            self.is_read_shut = false;
            self.is_bypassed = false;
        }
    }

    /// Tells its port, and its connection or backlog, of the options that concern them.
    pub(super) fn apply(&mut self, options: &Options, network: &mut Network) {
        if let Some(binding) = &mut self.binding {
            network.update_binding(binding, options);
        }
        let sockets = &mut network.sockets;
        let stream = StreamOptions {
            is_ipv6: self.is_ipv6,
            reuses_address: options.reuses_address,
            reuses_port: options.reuses_port,
            send_bytes: options.send_bytes.unwrap_or(SEND_BYTES) as u64,
            receive_bytes: options.receive_bytes.map_or(RECEIVE_BYTES, |bytes| bytes as u64),
        };
        match self.state {
            State::Closed => {}
            State::Listening(receiver) => sockets.backlog(receiver).options = stream,
            State::Connecting(key) | State::Connected(key) => {
                let connection = sockets.get(key);
                connection.set_options(stream);
                connection.user_timeout = options.user_timeout();
                sockets.set_keep_alive(key, options.keep_alive());
            }
        }
    }

    /// Sends `answer` and ends the stream, as a proxy in front of the program would.
    pub(crate) fn bypass(&mut self, answer: &[u8], sockets: &mut Sockets) {
        let Some(key) = self.key() else { return };
        // If the connection has failed, nobody is left to answer.
        _ = sockets.touch(key).write(&[IoSlice::new(answer)], answer.len());
        sockets.shut(key);
        self.is_bypassed = true;
        self.is_read_shut = true;
    }

    pub(crate) fn is_bypassed(&self) -> bool {
        self.is_bypassed
    }

    /// Writes as many of the bytes as there is room for. The program has offered `offered`, which may be more.
    pub(crate) fn send(
        &self,
        bytes: &[u8],
        offered: usize,
        blocks: bool,
        open: &OpenFile,
        network: &mut Network,
        host: &mut dyn Host,
    ) -> Outcome<usize> {
        // send(2): Linux gives `EPIPE` here, where POSIX has `ENOTCONN`.
        let Some(key) = self.key() else {
            return fail(Errno::PIPE);
        };
        open.wake_interests();
        let connection = network.sockets.touch(key);
        if !connection.has_failed && (connection.is_connecting || !connection.is_writable()) {
            connection.wait_for_room(&open.wakers.room);
            return fail(Errno::AGAIN);
        }
        // Linux cuts a write short only if it may not wait.
        let kept = if blocks {
            bytes.len()
        } else {
            network.cuts.shorten(bytes.len())
        };
        network.cuts.refill(host.stream());
        let len = connection.write(&[IoSlice::new(bytes)], kept)?;
        if kept < bytes.len() {
            host.trace(
                "partial-write",
                &|| json!({ "tcp": key.id(), "bytes": len, "of": bytes.len() }),
            );
        }
        // A program takes a short write for a full buffer, and waits to hear of room.
        if len < offered {
            open.changes.note_room();
        }
        Ok(len)
    }

    pub(crate) fn receive(&self, most: usize, peeks: bool, sockets: &mut Sockets) -> Outcome<Vec<u8>> {
        let Some(key) = self.key() else {
            return fail(Errno::NOTCONN);
        };
        let connection = sockets.get(key);
        let mut bytes = Vec::new();
        if self.is_bypassed {
            connection.consume(connection.measure_readable());
            return Ok(bytes);
        }
        // After `SHUT_RD`, Linux still delivers what arrives, but returns 0 where it would have waited.
        if self.is_read_shut && !connection.is_readable() {
            return Ok(bytes);
        }
        connection.peek(most, |part| bytes.extend(part))?;
        if !peeks && connection.consume(bytes.len()) {
            // The peer waits to write, and there is room now.
            sockets.signal(key, Signal::Window);
        }
        Ok(bytes)
    }

    pub(crate) fn shut_down(&mut self, reading: bool, writing: bool, network: &mut Network) -> Outcome<()> {
        if let (State::Listening(_), Some(binding)) = (self.state, self.binding) {
            // Programs shut a listener down in order to stop a thread that waits in `accept`.
            if reading {
                network.stop_receiving(binding);
                self.state = State::Closed;
            }
            return Ok(());
        }
        let Some(key) = self.key() else {
            return fail(Errno::NOTCONN);
        };
        let sockets = &mut network.sockets;
        require(!sockets.touch(key).is_closed(), Errno::NOTCONN)?;
        if writing {
            sockets.shut(key);
        }
        self.is_read_shut |= reading;
        sockets.get(key).is_read_shut = self.is_read_shut;
        Ok(())
    }

    pub(crate) fn local_address(&self, family: i32, sockets: &mut Sockets) -> SocketAddr {
        match self.key().map(|key| sockets.get(key)) {
            Some(connection) => connection.link.addresses[connection.end],
            None => self.binding.map_or(any_address(family), |binding| binding.address),
        }
    }

    pub(crate) fn peer_address(&self, sockets: &mut Sockets) -> Option<SocketAddr> {
        let connection = sockets.get(self.key()?);
        connection.peer_address().ok().filter(|_| !connection.is_connecting)
    }

    pub(super) fn close(&mut self, options: &Options, network: &mut Network) {
        if let Some(key) = self.key() {
            network.sockets.close(key, options.resets_on_close());
        }
        if let Some(binding) = self.binding {
            network.unbind(binding);
        }
    }
}
