//! Makes a client's request late (`workload.late_requests`), by stalling the connection that carries it.
//!
//! To delay one packet would not do, because TCP would send it again. A client that gives up opens another connection,
//! whose requests then overtake the stalled one.

use simulator::{Duration, Time};
use squall_net::packet::{Body, Packet, Signal};

/// The stalled connections of one client.
#[derive(Default)]
pub struct Stalls {
    /// When the request of the current call is to arrive, if it stalls and has not been sent yet.
    next: Option<Time>,
    /// The ID of each stalled connection, and the end of its stall.
    connections: Vec<(u64, Time)>,
}

impl Stalls {
    /// Notes that a call begins, whose request is to be `stall` late.
    pub fn begin_call(&mut self, now: Time, stall: Duration) {
        self.next = (stall != Duration::ZERO).then_some(now + stall);
        self.connections.retain(|(_, until)| *until > now);
    }

    /// Returns the extra delay of a packet that is sent `now`. The first new data of a call counts as its request, and
    /// begins the stall. Later packets of that connection wait for its end too.
    pub fn find_delay(&mut self, packet: &Packet, now: Time) -> Duration {
        let until = match &packet.body {
            Body::Udp { .. } => self.next.take(),
            Body::Unreachable { .. } => None,
            Body::Tcp { link, signal, .. } => {
                // Neither the end of an abandoned connection nor its repeated data is this call's request.
                let is_request = matches!(signal, Signal::Data(data) if !data.bytes.is_empty() && !data.is_repeated);
                if is_request && let Some(until) = self.next.take() {
                    self.connections.push((link.id, until));
                }
                let of_link = self.connections.iter().filter(|(id, _)| *id == link.id);
                of_link.map(|(_, until)| *until).max()
            }
        };
        until.map_or(Duration::ZERO, |until| Duration(until.0.saturating_sub(now.0)))
    }
}
