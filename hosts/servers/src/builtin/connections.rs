//! The TCP connections of a built-in client. They pass the same checks as a program's: faults strike their calls, and
//! the run learns their credentials and whom they contact.
//!
//! They have sockets of their own beside the kernel's, on other ports of the same machine.

use crate::calls::{Party, Stage};
use crate::machine::Machine;
use crate::packets;
use crate::protocols::{Input, Url};
use serde_json::Value;
use simulator::{Endpoint, Stream, Time};
use squall_hosting::hosted::MachineContext;
use squall_linux::{Access, Contact, Interference, StreamEnd};
use squall_net::Environment;
use squall_net::packet::{Body, Packet, Signal};
use squall_net::sockets::{EPHEMERAL, Key, Sockets};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::ops::Range;

/// Below those that the kernel gives to the machine's programs.
const PORTS: Range<u16> = 32_768..*EPHEMERAL.start();

/// A server, and the login with which a connection to it was opened.
pub(super) type Destination = (SocketAddr, Url);

pub(super) struct Connections {
    sockets: Sockets,
    /// The numbers of all connections that it has opened.
    own: BTreeSet<u64>,
    idle: BTreeMap<Destination, Key>,
}

/// The machine during one event, and the name under which its calls are counted.
pub(super) struct Caller<'a> {
    pub machine: &'a Machine,
    pub context: &'a mut dyn MachineContext,
    pub name: &'static str,
    pub now: Time,
}

impl Caller<'_> {
    fn intercept(&mut self, access: Access<'_>) -> Option<Interference> {
        let party = Party {
            at: self.machine.me,
            job: 0,
            name: self.name,
            process: None,
            stage: Stage::Serving,
            is_beside_fixture: false,
        };
        let setup = &self.machine.setup;
        setup
            .calls()
            .intercept(party, access, setup.surroundings(), self.context)
    }
}

impl Environment for Caller<'_> {
    fn send(&mut self, to: Endpoint, mut packet: Packet) {
        packets::prepare(&mut packet);
        self.context.send(to, packet);
    }

    fn note(&mut self, kind: &'static str, fields: Value) {
        self.context.trace(kind, &|| fields.clone());
    }

    fn stream(&mut self) -> &mut Stream {
        self.context.stream()
    }
}

impl Connections {
    pub(super) fn new(machine: &Machine) -> Self {
        Self {
            sockets: Sockets::new(machine.kernel.sockets().wiring.clone()),
            own: BTreeSet::new(),
            idle: BTreeMap::new(),
        }
    }

    pub(super) fn owns(&self, packet: &Packet) -> bool {
        matches!(&packet.body, Body::Tcp { link, .. } if self.own.contains(&link.id))
    }

    pub(super) fn find_deadline(&self) -> Option<Time> {
        self.sockets.deadline().map(Time)
    }

    /// Begins an event: handles the timers and the packet, and closes the idle connections that have got anything.
    pub(super) fn receive(&mut self, packet: Option<(Endpoint, Packet)>, caller: &mut Caller<'_>) {
        self.sockets.expire(caller.now.0, caller);
        if let Some((from, packet)) = packet {
            self.sockets.receive(from, packet, caller.now.0, caller);
        }
        // That is its end, or words such as `408 Request Timeout`, which would pass for the next request's answer.
        self.idle.retain(|_, key| {
            let connection = self.sockets.get(*key);
            let is_quiet = !connection.is_readable() && !connection.has_unread_input();
            if !is_quiet {
                self.sockets.close(*key, false);
            }
            is_quiet
        });
    }

    /// Ends an event.
    pub(super) fn flush(&mut self, caller: &mut Caller<'_>) {
        self.sockets.flush(caller.now.0, caller);
    }

    pub(super) fn take_idle(&mut self, destination: &Destination) -> Option<Key> {
        self.idle.remove(destination)
    }

    pub(super) fn keep(&mut self, destination: Destination, key: Key) {
        self.idle.insert(destination, key);
    }

    pub(super) fn close(&mut self, key: Key) {
        self.sockets.close(key, false);
    }

    pub(super) fn connect(&mut self, to: SocketAddr, caller: &mut Caller<'_>) -> io::Result<Key> {
        let contact = Contact::Calls(to.port());
        caller.machine.setup.record().contacts.note(None, contact);
        if let Some(Interference::Fail(_)) = caller.intercept(Access::Connect(to)) {
            return Err(ErrorKind::ConnectionRefused.into());
        }
        let port = PORTS.start + (self.own.len() % PORTS.len()) as u16;
        let key = self.sockets.connect(port, to)?;
        self.own.insert(key.id());
        Ok(key)
    }

    /// Returns whether a connection is established, or why it never will be.
    pub(super) fn is_connected(&mut self, key: Key) -> io::Result<bool> {
        let connection = self.sockets.get(key);
        if connection.is_connecting {
            return connection.take_error().map_or(Ok(false), Err);
        }
        Ok(true)
    }

    /// Shows a message to the faults that wait for calls, before it is [written](Self::write).
    pub(super) fn announce(&mut self, key: Key, bytes: &[u8], caller: &mut Caller<'_>) {
        let end = self.describe_end(key);
        match caller.intercept(Access::Send(end, bytes)) {
            Some(Interference::Reset) => self.sockets.reset(key),
            Some(Interference::DelayInput(length)) => {
                self.sockets.hold_input(key, caller.now.0 + length.as_nanos() as u64);
            }
            // The other strikes are at servers.
            _ => {}
        }
    }

    /// Removes from `unsent` what the connection has room for.
    pub(super) fn write(&mut self, key: Key, unsent: &mut Vec<u8>) -> io::Result<()> {
        while !unsent.is_empty() {
            match self.sockets.touch(key).write(&[IoSlice::new(unsent)], unsent.len()) {
                Ok(length) => _ = unsent.drain(..length),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Adds what has arrived to `input`. Returns the number of bytes, which is 0 at the end of the stream.
    pub(super) fn read(&mut self, key: Key, input: &mut Input, caller: &mut Caller<'_>) -> io::Result<usize> {
        if self.sockets.get(key).measure_readable() > 0 {
            caller.intercept(Access::Receive(self.describe_end(key)));
        }
        let connection = self.sockets.get(key);
        let length = connection.peek(usize::MAX, |part| input.bytes.extend_from_slice(part))?;
        if connection.consume(length) {
            self.sockets.signal(key, Signal::Window);
        }
        Ok(length)
    }

    fn describe_end(&mut self, key: Key) -> StreamEnd {
        let connection = self.sockets.get(key);
        StreamEnd {
            id: key.id(),
            peer: connection.peer,
            port: connection.link.addresses[1].port(),
            has_accepted: false,
            is_unused: connection.measure_written() == 0,
        }
    }
}
