//! The name server of a simulated machine, which answers at once (RFC 1035, section 4.1).
//!
//! The names of a service come from a function, so they cannot be listed in `/etc/hosts`. This way also serves
//! resolvers that do not use the C library.

use squall_net::addresses::Directory;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Where `/etc/resolv.conf` sends a process.
pub(crate) const SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 53)), 53);

const HEADER_BYTES: usize = 12;
/// So many fit into the 512 bytes of a datagram, beside the longest name.
const ANSWERS_MAX: usize = 14;
/// The type of the question for an IPv4 address, and its class.
const ADDRESS: [u8; 4] = [0, 1, 0, 1];

pub(super) struct Answer {
    pub bytes: Vec<u8>,
    /// The name whose address was asked for, if nobody has it.
    pub unknown: Option<String>,
}

/// Returns `None` if `query` is no query.
pub(super) fn answer(query: &[u8], directory: &Directory) -> Option<Answer> {
    let mut labels = Vec::new();
    let mut end = HEADER_BYTES;
    while let len @ 1.. = usize::from(*query.get(end)?) {
        labels.push(String::from_utf8_lossy(query.get(end + 1..=end + len)?));
        end += 1 + len;
    }
    let is_for_address = query.get(end + 1..end + 5)? == ADDRESS;
    let name = labels.join(".");
    let found = directory.look_up_all(&name);
    let mut bytes = query[..end + 5].to_vec();
    // An answer with recursion, and the code for an unknown name or for success. Then one question, and nothing else.
    let code = if found.is_empty() { 3 } else { 0 };
    bytes[2..HEADER_BYTES].copy_from_slice(&[0x81, 0x80 | code, 0, 1, 0, 0, 0, 0, 0, 0]);
    for ip in found.iter().filter(|_| is_for_address).take(ANSWERS_MAX) {
        let IpAddr::V4(ip) = ip else { continue };
        // An answer: a pointer to the question's name, its type, a minute to live, and four bytes.
        bytes[7] += 1;
        bytes.extend(
            [
                &[0xc0, HEADER_BYTES as u8][..],
                &ADDRESS,
                &[0, 0, 0, 60, 0, 4],
                &ip.octets(),
            ]
            .concat(),
        );
    }
    Some(Answer {
        bytes,
        unknown: (is_for_address && found.is_empty()).then_some(name),
    })
}
