//! What a node knows of its cluster: who founded it, and each node's address, disk and version, in the file `peers`.
//!
//! A node draws a number for its disk when it first starts. Nodes exchange their rosters before any message of Raft
//! (see `greeting`), and each keeps the first number that it hears for a node. `identity` judges another node by its
//! roster, and `keeper` is the task that owns this one.

mod identity;
mod keeper;

pub(crate) use keeper::{Handle, Keeper};

use crate::disk::{Folder, Found, Owner, explain_stranger};
use crate::options::Options;
use raft_core::{Content, DurableState, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, Error, ErrorKind};
use std::net::SocketAddr;
use std::path::Path;

const FILE: &str = "peers";
/// The file's last field, which covers all before it. One changed digit of a disk would stop a healthy node.
const CHECKSUM: &str = r#","checksum":"#;
/// Bounds the file, a greeting, and the tasks that send.
const NODES_MAX: usize = 1_024;
/// The remedy for a node that may have forgotten a vote.
pub(crate) const REPLACE: &str =
    "start a node with a new id and an empty directory, and use `members` to put it in its place";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Roster {
    /// Whose roster this is.
    pub(crate) id: NodeId,
    /// Includes that node itself.
    pub(crate) nodes: BTreeMap<NodeId, Node>,
    /// The files of release 5 have none.
    #[serde(default)]
    pub(crate) cluster: Cluster,
    /// That of the other files, once there are any.
    owner: Option<Owner>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Node {
    pub(crate) address: SocketAddr,
    disk: u64,
    /// What it ran when it was last met. Release 5 told and stored none.
    pub(crate) version: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cluster {
    /// In order. A node that waits to be added has none until it meets a cluster.
    pub(crate) founders: Vec<NodeId>,
    /// Whether the node has [founded](crate::founding) this cluster, or has met a member that knows it to be founded.
    /// From then on it joins no other.
    is_founded: bool,
    /// Whether the cluster is older than this record, so that its nodes may have guessed different founders.
    is_inherited: bool,
}

impl Cluster {
    /// Returns the cluster that a new node means to found.
    pub(crate) fn intended(founders: &[NodeId]) -> Self {
        let mut founders = founders.to_vec();
        founders.sort();
        Self {
            founders,
            ..Self::default()
        }
    }

    /// Returns the cluster of a node that has a past, but no record of how that began.
    fn inherit(state: &DurableState, intended: Self) -> Self {
        let logged = state.entries.iter().find_map(|entry| match &entry.content {
            Content::Configuration(configuration) => Some(&**configuration),
            _ => None,
        });
        let earliest = state.snapshot.as_ref().map(|it| &it.configuration).or(logged);
        Self {
            is_founded: true,
            is_inherited: true,
            ..earliest.map_or(intended, |earliest| Self::intended(&earliest.voters))
        }
    }
}

impl Roster {
    /// Reads the file, or begins a roster, and brings this node's own part up to date.
    pub(crate) async fn open(folder: &Folder, options: &Options, found: &Found, intended: Cluster) -> io::Result<Self> {
        let id = options.raft.id;
        let stored = Self::read(folder, id).await?;
        // The log is created first, so it has been removed.
        if found.lacks_log && (stored.is_some() || found.damage.is_some()) {
            return Err(explain_loss(id, &folder.path, "the file `log` is gone"));
        }
        if found.is_current && found.state.hard_state.term > 0 && stored.is_none() {
            let why =
                format!("it is gone, so {id} does not know its cluster; {REPLACE}. Without a majority, use `recover`");
            return Err(folder.explain(FILE, &Error::new(ErrorKind::NotFound, why)));
        }
        let address = options.addresses[&id];
        let mut roster = stored.unwrap_or_else(|| Self::new(id, address));
        if roster
            .owner
            .replace(found.owner)
            .is_some_and(|owner| found.is_current && owner != found.owner)
        {
            return Err(explain_stranger(folder, FILE));
        }
        let own = roster.nodes.get_mut(&id).expect("a roster has its own node");
        own.address = address;
        own.version.clone_from(&options.version);
        // Until the cluster is founded, the operator may correct the founders.
        if !roster.cluster.is_founded {
            let has_past = found.state.hard_state.term > 0;
            roster.cluster = if has_past {
                Cluster::inherit(&found.state, intended)
            } else {
                intended
            };
        }
        Ok(roster)
    }

    fn new(id: NodeId, address: SocketAddr) -> Self {
        let own = Node {
            address,
            disk: tokio::random(),
            version: None,
        };
        Self {
            id,
            nodes: [(id, own)].into(),
            cluster: Cluster::default(),
            owner: None,
        }
    }

    /// Returns the roster of a new cluster of one, to which no node of any other is related.
    pub(crate) fn found_anew(id: NodeId, address: SocketAddr) -> Self {
        let cluster = Cluster {
            is_founded: true,
            ..Cluster::intended(&[id])
        };
        Self {
            cluster,
            ..Self::new(id, address)
        }
    }

    async fn read(folder: &Folder, id: NodeId) -> io::Result<Option<Self>> {
        let Some(bytes) = folder.read(FILE).await? else {
            return Ok(None);
        };
        let text = String::from_utf8_lossy(&bytes);
        let is_intact = |roster: &Self| match text.rsplit_once(CHECKSUM) {
            Some((fields, _)) => seal(fields) == text.trim_end(),
            None => roster.cluster == Cluster::default() && roster.owner.is_none(),
        };
        match serde_json::from_str::<Self>(&text) {
            Ok(roster) if is_intact(&roster) && roster.id == id && roster.nodes.contains_key(&id) => Ok(Some(roster)),
            _ => {
                let why = format!("it is damaged, or another node's; {REPLACE}. Without a majority, use `recover`");
                Err(folder.explain(FILE, &Error::new(ErrorKind::InvalidData, why)))
            }
        }
    }

    pub(crate) async fn store(&self, folder: &Folder) -> io::Result<()> {
        let mut fields = serde_json::to_string(self)?;
        fields.pop();
        folder.replace(FILE, seal(&fields).as_bytes()).await.map(drop)
    }

    pub(crate) fn founders(&self) -> &[NodeId] {
        &self.cluster.founders
    }

    /// Returns whether this node is a founder of a cluster that is not known to be founded yet.
    pub(crate) fn is_founding(&self) -> bool {
        !self.cluster.is_founded && self.cluster.founders.contains(&self.id)
    }

    /// Says what keeps this node from serving, if its cluster is not founded yet.
    pub(crate) fn describe_wait(&self) -> Option<String> {
        if !self.is_founding() {
            return None;
        }
        let mut text = "it has no data, and founds a cluster only once all founders run".to_owned();
        let unmet = self.founders().iter().filter(|id| !self.nodes.contains_key(id));
        let unmet: Vec<String> = unmet.map(NodeId::to_string).collect();
        if !unmet.is_empty() {
            text += &format!("; it has not met {}", unmet.join(", "));
        }
        Some(text)
    }

    /// Returns a name of the cluster, for people: the disk of the first node. No two clusters have the same.
    pub(crate) fn name_cluster(&self) -> String {
        let first = self.founders().iter().find_map(|id| self.nodes.get(id));
        let first = first.filter(|_| !self.cluster.is_inherited);
        let disk = first.or(self.nodes.values().next()).map_or(0, |node| node.disk);
        format!("{:08x}", disk as u32)
    }

    fn merge(&mut self, other: &Self) {
        for (id, node) in &other.nodes {
            if let Some(known) = self.nodes.get_mut(id) {
                // Only a node itself can say that it has moved or changed its version. What others say may be stale.
                if *id == other.id {
                    known.address = node.address;
                }
                if *id == other.id || known.version.is_none() {
                    known.version.clone_from(&node.version);
                }
            } else if self.nodes.len() < NODES_MAX {
                self.nodes.insert(*id, node.clone());
            }
        }
        self.cluster.is_founded |= other.cluster.is_founded;
        self.cluster.is_inherited |= other.cluster.is_inherited;
    }
}

/// Ends an object of JSON that lacks its closing brace with a checksum.
fn seal(fields: &str) -> String {
    format!("{fields}{CHECKSUM}{}}}", crc32c::crc32c(fields.as_bytes()))
}

pub(crate) fn explain_loss(id: NodeId, directory: &Path, evidence: &str) -> Error {
    Error::other(format!(
        "{}: {id} has lost its data: {evidence}. It has forgotten its votes, so it must not vote or serve. If this is \
         the wrong directory, start it with the right one. Otherwise {REPLACE}",
        directory.display()
    ))
}
