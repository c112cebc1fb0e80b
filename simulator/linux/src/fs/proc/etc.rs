//! The files of `/etc` that describe a machine. The others are real.

use super::machine::MOUNTS;
use crate::fd::socket::dns;
use crate::kernel::{Kernel, USER};
use crate::pid::Pid;

/// No process runs as one of these, but programs look them up.
const OTHER_USERS: &str = "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/false\n";
const OTHER_GROUPS: &str = "root:x:0:\nnogroup:x:65534:\nnobody:x:65534:\n";

pub(super) fn describe(kernel: &Kernel, reader: Pid, file: &str) -> Option<String> {
    let name = kernel.find_host_name(reader);
    Some(match file {
        "hosts" => format!("127.0.0.1 localhost\n{} {name}\n", kernel.network.own_ip()),
        // Without a list to search, resolvers take the domain of the host's name. But c-ares 1.18, and so gRPC, cannot
        // read the empty list, so it is there only where the name has a domain.
        "resolv.conf" if name.contains('.') => format!("nameserver {}\nsearch .\n", dns::SERVER.ip()),
        "resolv.conf" => format!("nameserver {}\n", dns::SERVER.ip()),
        "nsswitch.conf" => "passwd: files\ngroup: files\nhosts: files dns\n".to_owned(),
        "passwd" => format!("{OTHER_USERS}node:x:{USER}:{USER}::/:/bin/sh\n"),
        "group" => format!("{OTHER_GROUPS}node:x:{USER}:\n"),
        "hostname" => format!("{name}\n"),
        "machine-id" => format!("{:032x}\n", kernel.node + 1),
        "mtab" => MOUNTS.to_owned(),
        _ => return None,
    })
}
