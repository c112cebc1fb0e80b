//! Which connections get a place. Clients and peers have places of their own, so no crowd of clients shuts out a peer.
//!
//! Only its first byte tells what a connection is. Until then it has a client's place. If there is none, it waits in a
//! short queue, from which later ones push it out. If it then turns out to be a client, it takes the place of the one
//! that has been idle for longest. So only clients that wait for an answer can shut out another.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

/// A peer has one connection, but those that a cut has left behind stay until they have been silent for long.
const PEERS_MAX: usize = 256;
const QUEUE_MAX: usize = 64;

#[derive(Clone)]
pub(crate) struct Places(Arc<Mutex<Table>>);

/// Dropping a connection's `Keep` ends it.
type Keep = oneshot::Sender<()>;

#[derive(Default)]
struct Table {
    clients_max: usize,
    /// Counts up, to name connections and to order the moments at which they fell idle.
    clock: u64,
    clients: BTreeMap<u64, Client>,
    queue: VecDeque<(u64, Keep)>,
    peers: BTreeMap<u64, Keep>,
}

struct Client {
    idle_since: Option<u64>,
    keep: Keep,
}

impl Table {
    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }

    fn remove(&mut self, id: u64) -> Option<Keep> {
        if let Some(place) = self.queue.iter().position(|(queued, _)| *queued == id) {
            return self.queue.remove(place).map(|(_, keep)| keep);
        }
        let client = self.clients.remove(&id).map(|client| client.keep);
        client.or_else(|| self.peers.remove(&id))
    }
}

impl Places {
    pub(crate) fn new(clients_max: usize) -> Self {
        Self(Arc::new(Mutex::new(Table {
            clients_max,
            ..Table::default()
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a new connection's place, and what ends when it is pushed out of that.
    pub(crate) fn admit(&self) -> (Place, oneshot::Receiver<()>) {
        let (keep, pushed_out) = oneshot::channel();
        let mut table = self.lock();
        let id = table.tick();
        let is_queued = table.clients.len() >= table.clients_max;
        if is_queued {
            if table.queue.len() == QUEUE_MAX {
                table.queue.pop_front();
            }
            table.queue.push_back((id, keep));
        } else {
            let idle_since = Some(id);
            table.clients.insert(id, Client { idle_since, keep });
        }
        let places = self.clone();
        (Place { places, id, is_queued }, pushed_out)
    }
}

pub(crate) struct Place {
    places: Places,
    id: u64,
    pub(crate) is_queued: bool,
}

impl Place {
    /// Returns whether there is a place for one more peer.
    pub(crate) fn become_peer(&self) -> bool {
        let mut table = self.places.lock();
        if table.peers.len() < PEERS_MAX
            && let Some(keep) = table.remove(self.id)
        {
            table.peers.insert(self.id, keep);
            return true;
        }
        false
    }

    /// Returns whether the connection has a client's place, or could take one.
    pub(crate) fn become_client(&self) -> bool {
        if !self.is_queued {
            return true;
        }
        let mut table = self.places.lock();
        if table.clients.len() >= table.clients_max {
            let idle = table.clients.iter().filter_map(|(id, it)| Some((it.idle_since?, *id)));
            let Some((_, longest)) = idle.min() else { return false };
            table.clients.remove(&longest);
        }
        let Some(keep) = table.remove(self.id) else {
            return false;
        };
        let idle_since = Some(table.tick());
        table.clients.insert(self.id, Client { idle_since, keep });
        true
    }

    /// A client is idle unless the server owes it an answer. One that sends or reads slowly is idle too.
    pub(crate) fn set_idle(&self, is_idle: bool) {
        let mut table = self.places.lock();
        let now = table.tick();
        if let Some(client) = table.clients.get_mut(&self.id) {
            client.idle_since = is_idle.then_some(now);
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.lock().remove(self.id);
    }
}
