//! Where a process runs and what it is called there: the keys `nodes`, `replicas` and `hosts`.
//!
//! The nodes of `cluster.nodes` come first, and any process may run on them. Those of `replicas` follow, in the order
//! of the file.

use super::section::{Result, Section, shown};
use simulator::NodeId;
use squall_scenario::scenario::MAX_NODES;
use std::net::IpAddr;

/// See section 2.3.4 of RFC 1035.
const LABEL_BYTES_MAX: usize = 63;
const HOST_BYTES_MAX: usize = 253;
/// The most `hosts` of one process.
const HOSTS_MAX: usize = 32;

/// Hands out the nodes of a file.
pub(super) struct Placement {
    /// How many nodes are no replica, and how many there are in all.
    shared: u16,
    pub total: u16,
    /// The first node of the next process that has `replicas`.
    next: u16,
}

impl Placement {
    pub(super) fn new(top: &Section<'_>) -> Result<Self> {
        let processes = top.list_sections("process");
        let replicated = processes.iter().filter(|it| it.table.contains_key("replicas"));
        let stated = top.find_section("cluster").filter(|it| it.table.contains_key("nodes"));
        let is_all_replicated = !processes.is_empty() && replicated.clone().count() == processes.len();
        let shared = match stated {
            Some(_) if is_all_replicated => {
                let what = "every process has `replicas`, so none runs on the nodes of `cluster.nodes`".to_owned();
                return top.refuse("cluster.nodes", what, "remove it: `replicas` adds the nodes");
            }
            Some(cluster) => cluster.count("nodes"),
            None => (!is_all_replicated).into(),
        };
        let mut total = shared;
        for section in replicated {
            total += section.count("replicas");
            if u32::from(total) > MAX_NODES {
                let what = format!("with these `replicas`, the system has more than {MAX_NODES} nodes");
                return section.refuse(
                    "replicas",
                    what,
                    "lower them, or let processes share nodes with `nodes`",
                );
            }
        }
        Ok(Self {
            shared,
            total,
            next: shared,
        })
    }

    /// Returns the nodes of the next process.
    pub(super) fn place(&mut self, section: &Section<'_>) -> Result<Vec<NodeId>> {
        let names = section.find_texts("nodes");
        if section.table.contains_key("replicas") {
            if names.is_some() {
                let what = "`nodes` and `replicas` both say where this process runs".to_owned();
                return section.refuse("nodes", what, "remove one: `replicas` gives it nodes of its own");
            }
            let first = self.next;
            self.next += section.count("replicas");
            return Ok((first..self.next).map(NodeId).collect());
        }
        let mut nodes: Vec<NodeId> = (0..self.shared).map(NodeId).collect();
        let Some(names) = names else { return Ok(nodes) };
        let is_unknown = |name: &&&str| nodes.iter().all(|node| node.to_string() != **name);
        if let Some(unknown) = names.iter().find(is_unknown) {
            let mut what = format!("there is no node \"{}\"", shown(unknown));
            if self.total > self.shared {
                what += ", other than those of `replicas`, which no other process can share";
            }
            let remedy = format!("name nodes from n0 to n{}, or raise `cluster.nodes`", self.shared - 1);
            return section.refuse("nodes", what, &remedy);
        }
        nodes.retain(|node| names.contains(&&*node.to_string()));
        Ok(nodes)
    }
}

pub(super) fn read_hosts(section: &Section<'_>) -> Result<Vec<String>> {
    let names = section.find_texts("hosts").unwrap_or_default();
    if names.len() > HOSTS_MAX {
        let what = format!("`hosts` has more than {HOSTS_MAX} names");
        return section.refuse("hosts", what, "list only those that a program looks up");
    }
    let mut hosts = vec![section.text("name").to_ascii_lowercase()];
    for name in names {
        // A dot at the end only says that the name is complete.
        let host = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        if is_name_of_machine(&host) {
            let what = format!("\"{name}\" is the name of a machine already");
            return section.refuse("hosts", what, "remove it");
        }
        if !is_host_name(&host) {
            let what = format!("\"{}\" cannot be a host name", shown(name));
            let remedy = "write a name such as \"api.pay.example\", and no address, scheme, port or `*`";
            return section.refuse("hosts", what, remedy);
        }
        // A name that stood twice would resolve to each address twice.
        if !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    Ok(hosts.split_off(1))
}

pub(crate) fn is_host_name(host: &str) -> bool {
    host.len() <= HOST_BYTES_MAX && host.split('.').all(is_label) && host.parse::<IpAddr>().is_err()
}

/// Docker allows `_` too, and Compose's own names have it.
fn is_label(label: &str) -> bool {
    let is_plain = label
        .bytes()
        .all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    is_plain && (1..=LABEL_BYTES_MAX).contains(&label.len())
}

pub(crate) fn is_name_of_machine(name: &str) -> bool {
    let number = name.strip_prefix(['n', 'N', 'c', 'C']).filter(|it| !it.is_empty());
    name.eq_ignore_ascii_case("localhost") || number.is_some_and(|it| it.bytes().all(|it| it.is_ascii_digit()))
}
