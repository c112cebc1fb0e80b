//! What reports call the clients of a history.

use crate::History;
use std::fmt;

/// What a report calls a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientName {
    /// `client 9`: its number in the history.
    Numbered(u32),
    /// `c1`: its name in the trace and the story of a simulated run.
    Simulated(u32),
}

impl fmt::Display for ClientName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Numbered(number) => write!(f, "client {number}"),
            Self::Simulated(number) => write!(f, "c{number}"),
        }
    }
}

impl History {
    /// Makes reports name the clients as a simulated run with this many of them does.
    pub fn set_simulated_clients(&mut self, clients: u16) {
        self.simulated_clients = Some(clients.max(1).into());
    }

    /// Returns what reports call the client with this number.
    pub fn name_client(&self, number: u32) -> ClientName {
        match self.simulated_clients {
            // Each timeout begins a new session, whose number is higher by the number of clients.
            Some(clients) => ClientName::Simulated(number % clients),
            None => ClientName::Numbered(number),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_simulated_client_keeps_its_name_after_a_timeout() {
        let mut history = History::new();
        assert_eq!(history.name_client(9).to_string(), "client 9");
        history.set_simulated_clients(4);
        assert_eq!(history.name_client(9).to_string(), "c1");
    }
}
