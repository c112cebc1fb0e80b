//! What a harness needs beyond steps and faults: the messages that set out, the size of a disk, and the operator's word
//! about a wipe. None of it is an event, so none of it enters the digest or the trace.

use super::World;
use crate::client::ClientOf;
use crate::disk::Disk;
use crate::id::NodeId;
use crate::process::Process;
use crate::step::{Departure, Traffic};
use crate::supervisor::Restart;
use crate::volume::FileRule;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Leaves out so many event numbers, for events that happen in another world and are not traced.
    pub fn skip_event_numbers(&mut self, count: u64) {
        self.kernel.seq += count;
    }

    /// Starts or stops collecting messages for [`take_departures`](Self::take_departures).
    pub fn watch_departures(&mut self, is_on: bool) {
        self.kernel.departures = is_on.then(Vec::new);
    }

    /// Passes on the messages between nodes that have set out since the last call, in order.
    #[inline]
    pub fn take_departures(&mut self, mut take: impl FnMut(Departure)) {
        if let Some(departures) = &mut self.kernel.departures {
            for &departure in &*departures {
                take(departure);
            }
            departures.clear();
        }
    }

    /// Starts or stops collecting for [`take_traffic`](Self::take_traffic).
    #[doc(hidden)]
    pub fn watch_traffic(&mut self, is_on: bool) {
        self.kernel.traffic = is_on.then(Traffic::default);
    }

    /// Returns the nodes' traffic since the last call.
    #[doc(hidden)]
    pub fn take_traffic(&mut self) -> Traffic {
        self.kernel.traffic.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Returns the crashes and power cuts of whole nodes, in order. Only a supervisor knows of single processes.
    #[doc(hidden)]
    pub fn restarts(&self) -> &[Restart] {
        &self.kernel.restarts
    }

    /// Makes faults that aim at the primary hit `node`, and those that aim at a backup spare it.
    #[doc(hidden)]
    pub fn presume_primary(&mut self, node: Option<NodeId>) {
        self.kernel.presumed_primary = node;
    }

    /// Returns the durable bytes of all of a node's files, without what it has discarded.
    pub fn count_stored_bytes(&self, node: NodeId) -> u64 {
        let state = &self.kernel.nodes[node.index()];
        let others = state.files.ids().filter_map(|file| state.files.get(file));
        let of_volume = state.ask_volume(|volume| volume.count_stored());
        others.chain([&state.disk]).map(Disk::count_kept).chain(of_volume).sum()
    }

    /// Returns whether a rule of the file system has had an effect on a node's files.
    #[doc(hidden)]
    pub fn has_applied(&self, node: NodeId, rule: FileRule) -> bool {
        self.kernel.nodes[node.index()].ask_volume(|volume| volume.has_applied(rule)) == Some(true)
    }

    /// Makes the world halt as soon as the files of its programs take more memory than this.
    #[doc(hidden)]
    pub fn limit_volumes(&mut self, bytes: u64) {
        self.kernel.volumes_bytes_max = bytes;
    }

    /// Returns the bytes that the disks of all nodes keep in memory, whether durable or not.
    #[doc(hidden)]
    pub fn count_held_bytes(&self) -> u64 {
        let mut bytes = 0;
        for state in &self.kernel.nodes {
            bytes += state.disk.count_held() + state.files.count_held() + state.volume_bytes;
        }
        bytes
    }

    /// Adds to the digest how hosted programs have ended outside this world.
    #[doc(hidden)]
    pub fn digest_outcome(&mut self, outcome: &[u8]) {
        self.kernel.digest_outcome(None, outcome);
    }

    /// Returns roughly how many bytes have gone into the digest, which takes in every write and every message.
    #[doc(hidden)]
    #[inline]
    pub fn count_digested_bytes(&self) -> u64 {
        self.kernel.digester.count_hashed()
    }

    /// Returns what [`Context::wiped`](crate::Context::wiped) says on this node.
    pub fn is_wiped(&self, node: NodeId) -> bool {
        self.kernel.nodes[node.index()].wiped
    }

    /// Makes [`Context::wiped`](crate::Context::wiped) false on this node until its disk is wiped again.
    pub fn forget_wipe(&mut self, node: NodeId) {
        self.kernel.nodes[node.index()].wiped = false;
    }
}
