//! Explicit node groups and links in a fault.
//!
//! This module defines, parses and formats them, and computes which nodes they separate. A scenario has at most
//! [`NODES_MAX`] nodes, so sets of nodes are bitmasks.

use crate::spec::limits::{MAX_NODES, SMALL_NODES_MAX};
use crate::spec::processes::HostedProcess;
use crate::spec::sections::Cluster;
use crate::syntax::error::{ReadError, Result, SourceMark, shown};
use crate::syntax::section::Section;
use crate::syntax::value::unknown_word;
use std::fmt;

/// The maximum number of nodes in a cluster, including spares.
const NODES_MAX: usize = MAX_NODES as usize;

/// All that a fault can name: the nodes of a cluster, and the processes of a system file.
#[derive(Clone, Copy)]
pub(crate) struct Roster<'a> {
    pub cluster: &'a Cluster,
    pub processes: &'static [HostedProcess],
}

impl Roster<'_> {
    /// Returns the processes' own copy of a name and the mask of their nodes, if any has that name.
    pub(crate) fn find(self, name: &str) -> Option<(&'static str, u64)> {
        let mut named = self.processes.iter().filter(|it| it.name == name);
        let nodes = named.clone().flat_map(|it| it.nodes);
        Some((named.next()?.name, nodes.fold(0, |mask, node| mask | 1 << node.0)))
    }

    /// Returns the names of all processes, of which some may be the same.
    pub(crate) fn list_names(self) -> Vec<&'static str> {
        self.processes.iter().map(|it| it.name).collect()
    }
}

/// Groups of nodes, written `"n0 n1 n2 | n3"`. Two nodes can communicate if they share a group. A node may be in
/// several groups, and unlisted nodes form one extra group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Groups {
    /// A mask for each group; bit 0 is node 0.
    masks: [u64; NODES_MAX],
    /// The number of `masks` in use.
    count: usize,
}

/// Individual links, written `["n0-n1", "n2>n3"]`: `-` means both directions, and `>` means first node to second only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NamedLinks {
    /// For each sender, a mask of the receivers of its listed links.
    to: [u64; NODES_MAX],
}

impl Groups {
    /// Returns the groups in a cluster of `nodes` nodes, including the group of unlisted nodes.
    pub fn of(&self, nodes: u16) -> Vec<Vec<u16>> {
        let named = self.masks.iter().fold(0, |all, mask| all | mask);
        let all = self.masks[..self.count].iter().copied().chain([!named]);
        let members = |mask: u64| (0..nodes).filter(move |node| mask & 1 << node != 0).collect();
        all.map(members).filter(|group: &Vec<u16>| !group.is_empty()).collect()
    }

    /// Returns the smallest cluster size that includes every listed node.
    pub(crate) fn fewest(&self) -> u32 {
        fewest(&self.masks)
    }

    /// Returns the pairs of nodes that cannot communicate, lower ID first.
    pub fn apart(&self, nodes: u16) -> Vec<(u16, u16)> {
        let groups = self.of(nodes);
        let together = |one, other| {
            groups
                .iter()
                .any(|group| group.contains(&one) && group.contains(&other))
        };
        let pairs = (0..nodes).flat_map(|one| (one + 1..nodes).map(move |other| (one, other)));
        pairs.filter(|(one, other)| !together(*one, *other)).collect()
    }

    /// Returns the links of [`apart`](Self::apart) as pairs of sets, each of which is one action of a run.
    ///
    /// In a small cluster each link is on its own, so that shrinking can drop some. A large one would have hundreds,
    /// so there the nodes that are in the same groups go together.
    #[doc(hidden)]
    pub fn list_cuts(&self, nodes: u16) -> Vec<(Vec<u16>, Vec<u16>)> {
        let mut cuts = Vec::new();
        for (one, other) in self.apart(nodes) {
            if u32::from(nodes) <= SMALL_NODES_MAX {
                cuts.push((vec![one], vec![other]));
            } else if self.alike(one, nodes).next() == Some(one) && self.alike(other, nodes).next() == Some(other) {
                // The first node of each set stands for it.
                cuts.push((self.alike(one, nodes).collect(), self.alike(other, nodes).collect()));
            }
        }
        cuts
    }

    /// Yields the nodes that are in exactly the groups that `node` is in.
    fn alike(&self, node: u16, nodes: u16) -> impl Iterator<Item = u16> {
        let masks = &self.masks[..self.count];
        (0..nodes).filter(move |other| masks.iter().all(|mask| mask >> node & 1 == mask >> other & 1))
    }
}

impl fmt::Display for Groups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, mask) in self.masks[..self.count].iter().enumerate() {
            f.write_str(if index == 0 { "" } else { " | " })?;
            for (place, node) in nodes_of(*mask).enumerate() {
                write!(f, "{}n{node}", if place == 0 { "" } else { " " })?;
            }
        }
        Ok(())
    }
}

impl NamedLinks {
    pub(crate) const NONE: Self = Self { to: [0; NODES_MAX] };

    /// Yields each link once, as `(sender, receiver, is_one_way)`.
    pub fn links(&self) -> impl Iterator<Item = (u16, u16, bool)> + '_ {
        let of = |(from, mask): (usize, &u64)| nodes_of(*mask).map(move |to| (from as u16, to));
        let named = self.to.iter().enumerate().flat_map(of);
        let is_named = |from: u16, to: u16| self.to[usize::from(from)] & 1 << to != 0;
        named
            .map(move |(from, to)| (from, to, !is_named(to, from)))
            .filter(|(from, to, is_one_way)| *is_one_way || from < to)
    }

    /// Returns the smallest cluster size that includes every listed node.
    pub(crate) fn fewest(&self) -> u32 {
        let named = |(from, to): (usize, &u64)| if *to == 0 { 0 } else { *to | 1 << from };
        fewest(&self.to.iter().enumerate().map(named).collect::<Vec<_>>())
    }

    /// Returns the links in scenario file syntax.
    pub fn names(&self) -> Vec<String> {
        self.links()
            .map(|(from, to, is_one_way)| format!("n{from}{}n{to}", if is_one_way { '>' } else { '-' }))
            .collect()
    }
}

fn fewest(masks: &[u64]) -> u32 {
    let named = masks.iter().fold(0, |all, mask| all | mask);
    u64::BITS - named.leading_zeros()
}

fn nodes_of(mask: u64) -> impl Iterator<Item = u16> {
    (0..NODES_MAX as u16).filter(move |node| mask & 1 << node != 0)
}

/// Parses groups, which must separate at least one pair of nodes.
pub(crate) fn parse_groups(mark: SourceMark, path: &str, text: &str, roster: Roster<'_>) -> Result<Groups> {
    let cluster = roster.cluster;
    let mut groups = Groups {
        masks: [0; NODES_MAX],
        count: 0,
    };
    for group in text.split('|') {
        let mut mask = 0;
        for name in group.split([' ', ',']).filter(|name| !name.is_empty()) {
            mask |= parse_nodes_of(mark, path, name, roster)?;
        }
        if mask == 0 || groups.count == NODES_MAX {
            let what = if mask == 0 {
                "names an empty group"
            } else {
                "names too many groups"
            };
            return Err(ReadError::unfit(
                mark,
                format!("`{path}` {what}"),
                format!("write 1 to {NODES_MAX} groups of nodes, such as \"n0 n1 | n2\""),
            ));
        }
        groups.masks[groups.count] = mask;
        groups.count += 1;
    }
    let fewest = cluster.nodes.smallest() + cluster.spares.smallest();
    let most = cluster.nodes.largest() + cluster.spares.largest();
    if let Some(count) = (fewest..=most).find(|count| groups.apart(*count as u16).is_empty()) {
        return Err(ReadError::unfit(
            mark,
            format!("`{path}` separates no nodes in a cluster of {count} nodes"),
            "write at least two groups of nodes, such as \"n0 n1 | n2\"",
        ));
    }
    Ok(groups)
}

pub(crate) const LINKS_EXAMPLE: &str = "links = [\"n0-n1\", \"n2>n3\"]";

/// Parses the names that `links` lists.
pub(crate) fn parse_links(
    section: &Section<'_>,
    words: &[(&str, SourceMark)],
    roster: Roster<'_>,
) -> Result<NamedLinks> {
    let path = section.path("links");
    let mut links = NamedLinks::NONE;
    for (word, mark) in words {
        let Some((from, to, is_one_way)) = split_link(word, roster) else {
            return Err(ReadError::unfit(
                *mark,
                format!("`{path}`: \"{}\" is not a link", shown(word)),
                "write n0-n1 for both directions of a link, or n0>n1 for messages from n0 to n1 only",
            ));
        };
        let senders = parse_nodes_of(*mark, &path, from.trim(), roster)?;
        let receivers = parse_nodes_of(*mark, &path, to.trim(), roster)?;
        if senders == receivers && senders.count_ones() == 1 {
            return Err(ReadError::unfit(
                *mark,
                format!("`{path}`: \"{}\" joins a node with itself", shown(word)),
                "name two nodes",
            ));
        }
        for from in nodes_of(senders) {
            for to in nodes_of(receivers).filter(|to| *to != from) {
                links.to[usize::from(from)] |= 1 << to;
                if !is_one_way {
                    links.to[usize::from(to)] |= 1 << from;
                }
            }
        }
    }
    if words.is_empty() {
        return Err(ReadError::unfit(
            section.mark_of(&["links"]),
            format!("`{path}` is an empty list"),
            format!("name at least one link, such as {LINKS_EXAMPLE}"),
        ));
    }
    Ok(links)
}

/// Returns the two ends of a link, and whether it has only one direction.
fn split_link<'a>(word: &'a str, roster: Roster<'_>) -> Option<(&'a str, &'a str, bool)> {
    // The name of a process may have a hyphen too, but never at its end.
    if let Some((from, to)) = word.split_once('>') {
        return (!from.trim().ends_with('-')).then_some((from, to, true));
    }
    let is_known = |name: &str| is_node_name(name.trim()) || roster.find(name.trim()).is_some();
    let splits = word.match_indices('-').map(|(at, _)| (&word[..at], &word[at + 1..]));
    let (from, to) = splits.min_by_key(|(from, to)| (!is_known(from) || !is_known(to), !is_known(from)))?;
    Some((from, to, false))
}

/// Returns whether a word is meant as the name of a node. That node need not exist.
pub(crate) fn is_node_name(word: &str) -> bool {
    word.strip_prefix('n')
        .is_some_and(|digits| digits.parse::<u32>().is_ok())
}

/// Parses the name of a node, or that of a process, which stands for all its nodes. Returns their mask.
pub(crate) fn parse_nodes_of(mark: SourceMark, path: &str, name: &str, roster: Roster<'_>) -> Result<u64> {
    match roster.find(name) {
        Some((_, nodes)) => Ok(nodes),
        None if !roster.processes.is_empty() && !is_node_name(name) => Err(unknown_word(
            mark,
            path,
            name,
            &[roster.list_names(), vec!["n0"]].concat(),
        )),
        None => Ok(1 << parse_node(mark, path, name, roster.cluster)?),
    }
}

/// Parses a node name such as `n2`. The node must exist for every choice of `cluster.nodes` and `cluster.spares`.
pub(crate) fn parse_node(mark: SourceMark, path: &str, name: &str, cluster: &Cluster) -> Result<u32> {
    let digits = name
        .strip_prefix('n')
        .filter(|digits| !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()))
        .filter(|digits| *digits == "0" || !digits.starts_with('0'));
    let Some(digits) = digits else {
        return Err(ReadError::unfit(
            mark,
            format!("`{path}`: \"{}\" is not the name of a node", shown(name)),
            "write n0, n1 and so on",
        ));
    };
    let fewest = cluster.nodes.smallest() + cluster.spares.smallest();
    let number = digits.parse().ok().filter(|number: &u32| *number < fewest);
    number.ok_or_else(|| {
        ReadError::unfit(
            mark,
            format!(
                "`{path}` names \"{}\", but there may be only {fewest} nodes, spares included, and numbers start at 0",
                shown(name)
            ),
            format!("name nodes from n0 to n{}, or raise `cluster.nodes`", fewest - 1),
        )
    })
}

/// Returns the names of nodes, such as `n2`.
pub(crate) fn node_names(nodes: &[u16]) -> Vec<String> {
    nodes.iter().map(|node| format!("n{node}")).collect()
}
