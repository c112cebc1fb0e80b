//! The addresses and names of nodes and clients.
//!
//! They are in 198.18.0.0/15, which is reserved for tests (RFC 2544), so that a stray real socket reaches nobody.

use simulator::{ClientId, Endpoint, NodeId};
use std::net::{IpAddr, Ipv4Addr};

const NODES: u32 = Ipv4Addr::new(198, 18, 0, 1).to_bits();
const CLIENTS: u32 = Ipv4Addr::new(198, 19, 0, 1).to_bits();

/// Who exists in a run.
#[derive(Clone, Copy, Debug)]
pub struct Directory {
    pub nodes: u16,
    /// The program's own names.
    pub resolve: fn(&str) -> Option<NodeId>,
    /// The names of a test's hosts and clients.
    pub names: &'static [(String, Endpoint)],
}

pub fn to_ip(endpoint: Endpoint) -> IpAddr {
    IpAddr::V4(Ipv4Addr::from_bits(match endpoint {
        Endpoint::Node(node) => NODES + u32::from(node.0),
        Endpoint::Client(client) => CLIENTS + u32::from(client.0),
    }))
}

/// Returns whose address `ip` would be.
pub fn to_endpoint(ip: IpAddr) -> Option<Endpoint> {
    let IpAddr::V4(ip) = ip.to_canonical() else { return None };
    let count_from = |first: u32| u16::try_from(ip.to_bits().checked_sub(first)?).ok();
    let client = count_from(CLIENTS).map(|id| ClientId(id).into());
    client.or(count_from(NODES).map(|id| NodeId(id).into()))
}

/// Returns the name that a test has given a machine, or else one such as `n0` or `c0`.
pub fn name_of(endpoint: Endpoint, names: &[(String, Endpoint)]) -> String {
    let named = names.iter().find(|(_, known)| *known == endpoint);
    named.map_or_else(|| endpoint.to_string(), |(name, _)| name.clone())
}

impl Directory {
    /// Says that a name is unknown, and what to do.
    pub fn describe_unknown(&self, name: &str) -> String {
        if self.names.is_empty() {
            return format!("no node is called \"{name}\": use n0, n1 and so on, or implement `Service::resolve`");
        }
        let known: Vec<&str> = self.names.iter().map(|(known, _)| known.as_str()).collect();
        format!(
            "no host or client is called \"{name}\"; the test has {}",
            known.join(", ")
        )
    }

    /// Like [`look_up`](Self::look_up), with all addresses of a name that several machines have.
    pub fn look_up_all(&self, name: &str) -> Vec<IpAddr> {
        let owners = self.names.iter().filter(|(known, _)| known.eq_ignore_ascii_case(name));
        let others = owners.skip(1).map(|(_, owner)| to_ip(*owner));
        self.look_up(name).into_iter().chain(others).collect()
    }

    /// Resolves `localhost`, then a test's names, then the program's own, and last the names `n0`, `n1` and so on.
    pub fn look_up(&self, name: &str) -> Option<IpAddr> {
        if name == "localhost" {
            return Some(Ipv4Addr::LOCALHOST.into());
        }
        if let Some((_, owner)) = self.names.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
            return Some(to_ip(*owner));
        }
        let node = (self.resolve)(name).or_else(|| Some(NodeId(name.strip_prefix('n')?.parse().ok()?)));
        node.filter(|node| node.0 < self.nodes).map(|node| to_ip(node.into()))
    }
}
