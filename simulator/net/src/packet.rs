//! What travels on the simulator's links, and how a trace shows it.
//!
//! A packet holds what a program has written to one connection in one turn. There are no acknowledgements: both ends
//! share a [`Link`], in which the sender sees how much has arrived. So a story has the program's messages and little
//! else. In exchange, data keeps flowing if only the opposite direction is cut.

use crate::state::RECEIVE_BYTES;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use simulator::{Payload, Stamp};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};

/// The kinds of packets that have no [`Description`].
pub const KINDS: [&str; 9] = [
    "connect",
    "accept",
    "refuse",
    "data",
    "close",
    "reset",
    "window",
    "datagram",
    "keep-alive",
];

/// The most bytes of a packet that a trace shows.
const BYTES_SHOWN: usize = 1_000;

/// The headers of IPv4 and TCP, which count towards the size of every packet.
const HEADER_BYTES: u64 = 40;

/// The start of HTTP's `Date` header, and the length of its value.
const DATE: &[u8] = b"\r\ndate: ";
const DATE_BYTES: usize = "Wed, 01 Jan 2025 00:00:00 GMT".len();

/// What some bytes mean, for stories and the page: see `Service::describe`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Description {
    kind: &'static str,
    fields: Value,
}

impl Description {
    /// Describes a message of the given kind, such as `append-entries`. `fields` is best a struct.
    pub fn new(kind: &'static str, fields: impl Serialize) -> Self {
        let fields = serde_json::to_value(fields).unwrap_or_else(|error| error.to_string().into());
        Self { kind, fields }
    }
}

pub type Describe = fn(&[u8]) -> Option<Description>;

/// What the two ends of a connection share. End 0 has connected, and end 1 has accepted.
#[derive(Debug)]
pub struct Link {
    pub id: u64,
    pub addresses: [SocketAddr; 2],
    /// What each end has got.
    pub intakes: [Intake; 2],
    /// Where each end is in the table of its machine.
    pub slots: [AtomicUsize; 2],
    pub is_accepted: AtomicBool,
    /// The end that has been the first to give the connection up. A failure counts as end 0, which is told of it.
    pub first_to_leave: OnceLock<usize>,
}

#[derive(Debug)]
pub struct Intake {
    /// The bytes that have arrived in order, plus one for the end of the stream.
    pub received: AtomicU64,
    /// The bytes that the program has read.
    pub consumed: AtomicU64,
    /// The size of the receive buffer.
    pub capacity: AtomicU64,
    /// Whether the other end waits for room.
    pub is_awaited: AtomicBool,
    /// Whether this end was closed by its program, rather than lost.
    pub is_closed: AtomicBool,
}

impl Default for Intake {
    fn default() -> Self {
        Self {
            received: 0.into(),
            consumed: 0.into(),
            capacity: RECEIVE_BYTES.into(),
            is_awaited: false.into(),
            is_closed: false.into(),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Segment {
    pub offset: u64,
    pub bytes: Box<[u8]>,
    pub is_last: bool,
    pub is_repeated: bool,
}

impl Segment {
    pub fn end(&self) -> u64 {
        self.offset + self.bytes.len() as u64 + u64::from(self.is_last)
    }
}

#[derive(Clone, Debug)]
pub enum Signal {
    Connect,
    Accept,
    Refuse,
    Data(Segment),
    /// The reader has made room.
    Window,
    Reset,
    /// Keep-alive asks whether the other end still has the connection.
    Probe,
    /// It does.
    Alive,
}

#[derive(Clone, Debug)]
pub enum Body {
    /// For end `to` of a connection.
    Tcp { link: Arc<Link>, to: usize, signal: Signal },
    Udp {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Arc<[u8]>,
    },
    /// A datagram with these addresses has found no socket: ICMP's "port unreachable".
    Unreachable { from: SocketAddr, to: SocketAddr },
}

/// A message on the simulated network.
#[derive(Clone, Debug)]
pub struct Packet {
    pub body: Body,
    pub describe: Describe,
}

impl Packet {
    fn bytes(&self) -> &[u8] {
        match &self.body {
            Body::Tcp {
                signal: Signal::Data(Segment { bytes, .. }),
                ..
            } => bytes,
            Body::Udp { bytes, .. } => bytes,
            Body::Tcp { .. } | Body::Unreachable { .. } => &[],
        }
    }

    fn find_description(&self) -> Option<Description> {
        Some(self.bytes())
            .filter(|bytes| !bytes.is_empty())
            .and_then(self.describe)
    }

    /// Returns the place of its kind in [`KINDS`].
    fn classify(&self) -> usize {
        let signal = match &self.body {
            Body::Tcp { signal, .. } => signal,
            Body::Unreachable { .. } => &Signal::Refuse,
            Body::Udp { .. } => return 7,
        };
        match signal {
            Signal::Connect => 0,
            Signal::Accept => 1,
            Signal::Refuse => 2,
            // A segment without bytes only ends the stream: "close".
            Signal::Data(segment) if segment.bytes.is_empty() => 4,
            Signal::Data(_) => 3,
            Signal::Reset => 5,
            Signal::Window => 6,
            Signal::Probe | Signal::Alive => 8,
        }
    }
}

impl Payload for Packet {
    fn kind(&self) -> &'static str {
        self.find_description().map_or(KINDS[self.classify()], |it| it.kind)
    }

    fn is_from_transport(&self) -> bool {
        match &self.body {
            Body::Tcp { signal, .. } => match signal {
                // This is all that a program can send to a peer that it has lost its connection to.
                Signal::Connect => false,
                Signal::Data(segment) => segment.is_repeated || segment.bytes.is_empty(),
                Signal::Accept | Signal::Refuse | Signal::Window | Signal::Reset | Signal::Probe | Signal::Alive => {
                    true
                }
            },
            Body::Udp { .. } => false,
            Body::Unreachable { .. } => true,
        }
    }

    /// Adds the packet to the hash by which runs are compared: its kind, its connection or ports, and its bytes.
    fn stamp(&self, stamp: &mut Stamp<'_>) {
        let place = match &self.body {
            Body::Tcp {
                link,
                signal: Signal::Data(segment),
                ..
            } => [link.id, segment.end()],
            Body::Tcp { link, .. } => [link.id, link.addresses[1].port().into()],
            Body::Udp { from, to, .. } | Body::Unreachable { from, to } => [from.port().into(), to.port().into()],
        };
        stamp.words(&[self.classify() as u64, place[0], place[1]]);
        let mut rest = self.bytes();
        // hyper puts the real date into each response. Leave it out, or equal runs would get different hashes. Its
        // length is fixed, so it changes nothing else.
        while self.bytes().starts_with(b"HTTP/1.")
            && let Some(at) = rest.windows(DATE.len()).position(|it| it.eq_ignore_ascii_case(DATE))
        {
            stamp.bytes(&rest[..at]);
            rest = rest.get(at + DATE.len() + DATE_BYTES..).unwrap_or_default();
        }
        stamp.bytes(rest);
    }

    fn size(&self) -> u64 {
        HEADER_BYTES + self.bytes().len() as u64
    }
}

impl Serialize for Packet {
    /// Writes the fields for a trace: the service's description or else the bytes, and the connection or port.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = match self.find_description().map(|it| it.fields) {
            Some(fields @ Value::Object(_)) => fields,
            Some(Value::Null) => json!({}),
            Some(value) => json!({ "value": value }),
            None => show_bytes(self.bytes()),
        };
        match &self.body {
            Body::Udp { to, .. } | Body::Unreachable { to, .. } => fields["udp"] = to.port().into(),
            Body::Tcp { link, signal, .. } => {
                fields["tcp"] = link.id.into();
                match signal {
                    Signal::Connect | Signal::Refuse => fields["port"] = link.addresses[1].port().into(),
                    Signal::Data(segment) => {
                        if segment.is_repeated {
                            fields["resent"] = true.into();
                        }
                        // Without bytes, the packet's kind is already "close".
                        if segment.is_last && !segment.bytes.is_empty() {
                            fields["closes"] = true.into();
                        }
                    }
                    // The packet's kind says it all.
                    Signal::Accept | Signal::Window | Signal::Reset | Signal::Probe | Signal::Alive => {}
                }
            }
        }
        fields.serialize(serializer)
    }
}

/// Returns the first bytes for a trace: as text if they are text, and otherwise in hexadecimal.
fn show_bytes(bytes: &[u8]) -> Value {
    let is_text = |text: &&str| !text.contains(|letter: char| letter.is_control() && !letter.is_whitespace());
    let mut fields = match str::from_utf8(bytes).ok().filter(is_text) {
        Some("") => json!({}),
        Some(text) => json!({ "text": text[..text.floor_char_boundary(BYTES_SHOWN)] }),
        None => {
            let shown = bytes.iter().take(BYTES_SHOWN);
            json!({ "hex": shown.map(|byte| format!("{byte:02x}")).collect::<String>() })
        }
    };
    if bytes.len() > BYTES_SHOWN {
        fields["bytes"] = bytes.len().into();
    }
    fields
}
