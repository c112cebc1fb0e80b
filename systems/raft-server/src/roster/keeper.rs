//! The task that owns the roster and its file, and acts on what other nodes turn out to be.

use super::identity::{Verdict, judge, knows_founders};
use super::{Cluster, NODES_MAX, REPLACE, Roster, explain_loss};
use crate::disk::Folder;
use crate::event::Event;
use crate::options::{Addresses, Mistake};
use raft_core::NodeId;
use std::collections::BTreeSet;
use std::io::{self, Error};
use tokio::sync::{mpsc, oneshot, watch};

enum Request {
    /// Another node's roster, and where to say whether that node is trusted.
    Meet(Roster, oneshot::Sender<bool>),
    /// Founds the cluster if all founders are ready.
    Found,
    Bind(oneshot::Sender<()>),
}

/// The other tasks' way to the [`Keeper`].
#[derive(Clone)]
pub(crate) struct Handle {
    current: watch::Receiver<Roster>,
    requests: mpsc::Sender<Request>,
}

impl Handle {
    /// The keeper waits while this is held.
    pub(crate) fn current(&self) -> watch::Ref<'_, Roster> {
        self.current.borrow()
    }

    /// Learns durably what another node knows. Returns whether messages may be exchanged with it.
    pub(crate) async fn meet(&self, other: Roster) -> io::Result<bool> {
        let (verdict, is_trusted) = oneshot::channel();
        self.send(Request::Meet(other, verdict)).await?;
        is_trusted.await.map_err(Error::other)
    }

    /// Has the cluster founded, if each founder is known to have stored the disks of all.
    pub(crate) async fn try_to_found(&self) -> io::Result<()> {
        self.send(Request::Found).await
    }

    /// Waits until the cluster is founded, by this node or another. A node that is no founder does not wait.
    pub(crate) async fn wait_until_founded(&self) -> io::Result<()> {
        let mut current = self.current.clone();
        let founded = current.wait_for(|roster| !roster.is_founding()).await;
        founded.map(drop).map_err(Error::other)
    }

    /// Binds the node durably to the cluster that it is in now.
    pub(crate) async fn bind(&self) -> io::Result<()> {
        let (done, is_done) = oneshot::channel();
        self.send(Request::Bind(done)).await?;
        is_done.await.map_err(Error::other)
    }

    async fn send(&self, request: Request) -> io::Result<()> {
        let sent = self.requests.send(request).await;
        sent.map_err(|_| Error::other("the server has stopped"))
    }
}

pub(crate) struct Keeper {
    roster: Roster,
    folder: Folder,
    /// The operator's addresses. They win, since a node may be reached elsewhere than where it listens.
    given: Addresses,
    current: watch::Sender<Roster>,
    requests: mpsc::Receiver<Request>,
    /// The nodes that were refused and logged, with their disks. They come again and again.
    refused: BTreeSet<(NodeId, Option<u64>)>,
    /// The founders that have shown a roster with the disks of all founders. A node shows only what it has stored.
    ready: BTreeSet<NodeId>,
}

impl Keeper {
    pub(crate) async fn start(folder: Folder, roster: Roster, given: Addresses) -> io::Result<(Self, Handle)> {
        // Even if nothing has changed: what was read may be only in the page cache.
        roster.store(&folder).await?;
        let (publish, current) = watch::channel(roster.clone());
        let (requests, inbox) = mpsc::channel(16);
        let keeper = Self {
            roster,
            folder,
            given,
            current: publish,
            requests: inbox,
            refused: BTreeSet::new(),
            ready: BTreeSet::new(),
        };
        Ok((keeper, Handle { current, requests }))
    }

    /// Returns the address of every node that is known.
    pub(crate) fn addresses(&self) -> Addresses {
        let learned = self.roster.nodes.iter().map(|(id, node)| (*id, node.address));
        learned.chain(self.given.clone()).collect()
    }

    /// Meets other nodes. Returns the cluster that this node must join, if that is not the one that it was told.
    ///
    /// # Errors
    /// When the disk fails, or another node shows that this one must not serve.
    pub(crate) async fn run<L>(mut self, events: mpsc::Sender<Event<L>>) -> io::Result<Cluster> {
        loop {
            match self
                .requests
                .recv()
                .await
                .ok_or_else(|| Error::other("the server has stopped"))?
            {
                Request::Found => {
                    if self.are_founders_ready() || self.folder.mistake == Some(Mistake::HastyFounding) {
                        self.bind().await?;
                    }
                }
                Request::Bind(done) => {
                    self.bind().await?;
                    _ = done.send(());
                }
                Request::Meet(other, is_trusted) => {
                    let verdict = self.judge(&other);
                    match verdict {
                        Verdict::Member => self.learn(&other, &events).await?,
                        Verdict::Join => return Ok(self.join(other)),
                        _ => self.refuse(&other, verdict)?,
                    }
                    _ = is_trusted.send(verdict == Verdict::Member);
                }
            }
        }
    }

    fn are_founders_ready(&self) -> bool {
        let mut founders = self.roster.founders().iter();
        founders.all(|id| *id == self.roster.id || self.ready.contains(id))
    }

    async fn bind(&mut self) -> io::Result<()> {
        self.roster.cluster.is_founded = true;
        self.publish().await
    }

    fn judge(&self, other: &Roster) -> Verdict {
        match judge(&self.roster, other) {
            Verdict::Join | Verdict::Joins | Verdict::Foreign | Verdict::SecondCluster
                if self.folder.mistake == Some(Mistake::NoIdentity) =>
            {
                Verdict::Member
            }
            verdict => verdict,
        }
    }

    fn join(&self, other: Roster) -> Cluster {
        if !self.roster.founders().is_empty() && !other.founders().is_empty() {
            let (ours, theirs) = (list(self.roster.founders()), list(other.founders()));
            log::warn!(
                "{} was told to found a cluster of {ours}, but {} has one that began with {theirs}. It joins that \
                 one",
                self.roster.id,
                other.id
            );
        }
        // It is bound only once it has met that node again, and so knows the cluster's disks.
        Cluster {
            is_founded: false,
            ..other.cluster
        }
    }

    fn refuse(&mut self, other: &Roster, verdict: Verdict) -> io::Result<()> {
        let (own, id) = (self.roster.id, other.id);
        let why = match verdict {
            Verdict::LostOwnData => {
                let evidence = format!("{id} knew it with another disk, unless `--nodes` leads to another cluster");
                return Err(explain_loss(own, &self.folder.path, &evidence));
            }
            Verdict::SecondCluster => {
                return Err(Error::other(format!(
                    "{}: {own} has founded a second cluster while {id}, which had one, was out of reach. This directory \
                     has what the second was sent. If {own} has another from before, start it with that. If it is new, \
                     start it with `--join` and an empty one. If it has lost its data, {REPLACE}",
                    self.folder.path.display()
                )));
            }
            Verdict::LostItsData => "it has lost its data, or two nodes have that id".to_owned(),
            Verdict::Outdated => "it runs release 5 of the server: upgrade it".to_owned(),
            Verdict::Foreign => format!(
                "it is of the cluster {}, and this one is {}; check `--nodes` and `--data` of both",
                other.name_cluster(),
                self.roster.name_cluster()
            ),
            _ => return Ok(()),
        };
        if self.refused.len() == NODES_MAX {
            self.refused.clear();
        }
        if self.refused.insert((id, other.nodes.get(&id).map(|node| node.disk))) {
            log::warn!("{id} is ignored: {why}");
        }
        Ok(())
    }

    async fn learn<L>(&mut self, other: &Roster, events: &mpsc::Sender<Event<L>>) -> io::Result<()> {
        let before = self.addresses();
        self.roster.merge(other);
        self.publish().await?;
        if self.roster.founders().contains(&other.id) && knows_founders(&self.roster, other) {
            self.ready.insert(other.id);
        }
        for (node, address) in self.addresses() {
            if before.get(&node) != Some(&address) {
                Event::Address(node, address).send(events).await?;
                log::info!("{node} is at {address}");
            }
        }
        Ok(())
    }

    /// Lets the other tasks see a change once it is durable.
    async fn publish(&mut self) -> io::Result<()> {
        if self.roster != *self.current.borrow() {
            self.roster.store(&self.folder).await?;
            self.current.send_replace(self.roster.clone());
        }
        Ok(())
    }
}

fn list(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}
