//! Two machines, between which the test carries the packets by hand, and so can lose, repeat and reorder them.

use serde_json::Value;
use simulator::{Endpoint, NodeId, Payload, Ratio, Stream};
use squall_net::Environment;
use squall_net::addresses::{Directory, to_ip};
use squall_net::connection::KeepAlive;
use squall_net::packet::Packet;
use squall_net::readiness::Readiness;
use squall_net::sockets::{Key, Sockets, Wiring};
use squall_net::state::StreamOptions;
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Poll, Waker};

const SECOND: u64 = 1_000_000_000;
const RETRY: u64 = SECOND / 50;

struct Wire {
    sent: Vec<Packet>,
    stream: Stream,
}

impl Environment for Wire {
    fn send(&mut self, _: Endpoint, packet: Packet) {
        self.sent.push(packet);
    }

    fn note(&mut self, _: &'static str, _: Value) {}

    fn stream(&mut self) -> &mut Stream {
        &mut self.stream
    }
}

struct Machine {
    sockets: Sockets,
    wire: Wire,
    now: u64,
}

impl Machine {
    fn new(node: u16) -> Self {
        let wiring = Wiring {
            me: NodeId(node).into(),
            directory: Directory {
                nodes: 2,
                resolve: |_| None,
                names: &[],
            },
            clients: Arc::default(),
            connections: Arc::default(),
            cuts_made: Arc::default(),
            describe: |_| None,
            retry: RETRY,
            retry_max: SECOND,
            partial: Ratio::from_ppm(0),
            resets: Ratio::from_ppm(0),
            accept_errors: Ratio::from_ppm(0),
        };
        let wire = Wire {
            sent: Vec::new(),
            stream: Stream::new(0, "node", node.into()),
        };
        Self {
            sockets: Sockets::new(wiring),
            wire,
            now: 0,
        }
    }

    fn address(&self) -> SocketAddr {
        SocketAddr::new(to_ip(self.sockets.wiring.me), 7_000)
    }

    /// Returns the packets that the machine has sent since the last call.
    fn take_sent(&mut self) -> Vec<Packet> {
        self.sockets.flush(self.now, &mut self.wire);
        std::mem::take(&mut self.wire.sent)
    }

    fn deliver(&mut self, packets: Vec<Packet>, to: &mut Self) {
        for packet in packets {
            to.sockets.receive(self.sockets.wiring.me, packet, to.now, &mut to.wire);
        }
    }

    fn send_all(&mut self, to: &mut Self) {
        let packets = self.take_sent();
        self.deliver(packets, to);
    }

    /// Lets time pass until the next timer, which must exist.
    fn fire_timer(&mut self) {
        self.now = self.sockets.deadline().expect("a timer is set");
        self.sockets.expire(self.now, &mut self.wire);
    }

    fn write(&mut self, key: Key, bytes: &[u8]) -> io::Result<usize> {
        self.sockets.touch(key).write(&[IoSlice::new(bytes)], bytes.len())
    }

    fn read(&mut self, key: Key) -> Result<Vec<u8>, ErrorKind> {
        let connection = self.sockets.get(key);
        let mut bytes = Vec::new();
        connection
            .peek(usize::MAX, |part| bytes.extend(part))
            .map_err(|error| error.kind())?;
        connection.consume(bytes.len());
        Ok(bytes)
    }
}

/// A client and a server, each with its end of one connection.
fn connect() -> (Machine, Key, Machine, Key) {
    let mut client = Machine::new(0);
    let mut server = Machine::new(1);
    let address = server.sockets.listen(server.address()).unwrap();
    let near = client.sockets.connect(0, address).unwrap();
    client.send_all(&mut server);
    server.send_all(&mut client);
    let Poll::Ready(Ok((far, _))) = server.sockets.backlog(address).poll_accept(Waker::noop()) else {
        panic!("no connection waits");
    };
    (client, near, server, far)
}

#[test]
fn a_connection_to_a_closed_port_is_refused() {
    let mut client = Machine::new(0);
    let mut server = Machine::new(1);
    let key = client.sockets.connect(0, server.address()).unwrap();
    client.send_all(&mut server);
    assert!(client.sockets.get(key).poll_connected(Waker::noop()).is_pending());
    server.send_all(&mut client);
    let error = client.sockets.get(key).take_error().unwrap();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
}

#[test]
fn bytes_are_read_once_and_in_order_although_packets_are_reordered_and_repeated() {
    let (mut client, near, mut server, far) = connect();
    client.write(near, b"first ").unwrap();
    let first = client.take_sent();
    client.write(near, b"second").unwrap();
    let second = client.take_sent();
    client.deliver(second.clone(), &mut server);
    assert_eq!(server.read(far), Err(ErrorKind::WouldBlock));
    client.deliver([first.clone(), second, first].concat(), &mut server);
    assert_eq!(server.read(far).unwrap(), b"first second");
    assert_eq!(server.read(far), Err(ErrorKind::WouldBlock));
}

#[test]
fn lost_bytes_are_sent_again_after_pauses_that_double() {
    let (mut client, near, mut server, far) = connect();
    // The timer of the handshake is still set, and finds nothing to do.
    client.fire_timer();
    let start = client.now;
    client.write(near, b"lost").unwrap();
    let mut times = Vec::new();
    let mut last = Vec::new();
    while times.len() < 4 {
        last = client.take_sent();
        if !last.is_empty() {
            times.push(client.now - start);
        }
        client.fire_timer();
    }
    assert_eq!(times, [0, RETRY, 3 * RETRY, 7 * RETRY]);
    client.deliver(last, &mut server);
    assert_eq!(server.read(far).unwrap(), b"lost");
}

#[test]
fn a_close_ends_the_stream_but_resets_it_if_bytes_were_unread() {
    for (is_read, expected) in [(true, Ok(Vec::new())), (false, Err(ErrorKind::ConnectionReset))] {
        let (mut client, near, mut server, far) = connect();
        client.write(near, b"request").unwrap();
        client.send_all(&mut server);
        if is_read {
            server.read(far).unwrap();
        }
        server.sockets.close(far, false);
        server.send_all(&mut client);
        assert_eq!(client.read(near), expected);
    }
}

/// A connection whose client has written "abcdef", of which the server has had room for four bytes.
fn fill_window() -> (Machine, Key, Machine, Key) {
    let (mut client, near, mut server, far) = connect();
    let options = StreamOptions {
        send_bytes: 4,
        receive_bytes: 4,
        ..StreamOptions::default()
    };
    client.sockets.get(near).set_options(options);
    server.sockets.get(far).set_options(options);
    assert_eq!(client.write(near, b"abcdef").unwrap(), 6);
    client.send_all(&mut server);
    (client, near, server, far)
}

#[test]
fn the_send_buffer_of_a_closed_socket_drains_although_the_notice_of_room_is_lost() {
    let (mut client, near, mut server, far) = fill_window();
    client.sockets.close(near, false);
    client.send_all(&mut server);
    // `read` sends no notice.
    assert_eq!(server.read(far).unwrap(), b"abcd");
    client.fire_timer();
    client.send_all(&mut server);
    assert_eq!(server.read(far).unwrap(), b"ef");
    assert_eq!(server.read(far).unwrap(), b"");
}

#[test]
fn a_probe_of_a_full_window_finds_a_peer_that_has_restarted() {
    let (mut client, near, _, _) = fill_window();
    let mut restarted = Machine::new(1);
    for _ in 0..2 {
        client.fire_timer();
        client.send_all(&mut restarted);
    }
    restarted.send_all(&mut client);
    assert_eq!(client.read(near), Err(ErrorKind::ConnectionReset));
}

#[test]
fn a_crash_resets_a_stream_whose_last_bytes_were_in_the_send_buffer() {
    let (client, ..) = fill_window();
    assert_eq!(client.sockets.list_orphans()[0].after_crash().kind(), "reset");
}

#[test]
fn keep_alive_breaks_a_connection_whose_peer_is_silent() {
    let (mut client, near, _server, _) = connect();
    let settings = KeepAlive {
        idle: 10 * SECOND,
        interval: SECOND,
        probes_max: 3,
    };
    client.sockets.set_keep_alive(near, Some(settings));
    let mut probes = client.take_sent().len();
    while !client.sockets.get(near).has_error() {
        assert!(probes <= 3, "it probes for ever");
        probes += client.take_sent().len();
        client.fire_timer();
    }
    assert_eq!((probes, client.now), (3, 13 * SECOND));
    assert_eq!(client.read(near), Err(ErrorKind::TimedOut));
}

#[test]
fn a_connected_udp_socket_learns_that_nobody_has_the_port() {
    let mut client = Machine::new(0);
    let mut server = Machine::new(1);
    let own = client.sockets.open_mailbox(client.address()).unwrap();
    client.sockets.connect_mailbox(own, server.address());
    client.sockets.send_datagram(own, None, b"anybody?").unwrap();
    client.send_all(&mut server);
    server.send_all(&mut client);
    let error = client.sockets.mailbox(own).take_error().unwrap();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);

    let other = server.sockets.open_mailbox(server.address()).unwrap();
    client.sockets.send_datagram(own, None, b"hello").unwrap();
    client.send_all(&mut server);
    let (from, bytes) = server.sockets.mailbox(other).read(Readiness::READABLE, true).unwrap();
    assert_eq!((from, &bytes[..]), (own, &b"hello"[..]));
}
