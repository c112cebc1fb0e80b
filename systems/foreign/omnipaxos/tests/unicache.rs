//! Reproduces the defects of the feature `unicache` with the library alone. See `../defects`. If a test here fails,
//! the library has fixed the defect.

use omnipaxos::storage::{Entry, NoSnapshot};
use omnipaxos::unicache::lfu_cache::LFUniCache;
use omnipaxos::unicache::lru_cache::LRUniCache;
use omnipaxos::unicache::{FieldCache, MaybeEncoded, UniCache};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug)]
struct Letter(char);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Letters(LRUniCache<char, u8>);

impl Entry for Letter {
    type Snapshot = NoSnapshot;
    type Encoded = u8;
    type Encodable = char;
    type NotEncodable = ();
    type EncodeResult = MaybeEncoded<char, u8>;
    type UniCache = Letters;
}

impl UniCache for Letters {
    type T = Letter;

    fn new() -> Self {
        Self(LRUniCache::new(255))
    }

    fn try_encode(&mut self, entry: &Letter) -> MaybeEncoded<char, u8> {
        self.0.try_encode(&entry.0)
    }

    fn decode(&mut self, letter: MaybeEncoded<char, u8>) -> Letter {
        Letter(self.0.decode(letter))
    }
}

type Node = OmniPaxos<Letter, MemoryStorage<Letter>>;

fn deliver(nodes: &mut [Node]) {
    loop {
        let mut messages = Vec::new();
        nodes
            .iter_mut()
            .for_each(|node| node.take_outgoing_messages(&mut messages));
        if messages.is_empty() {
            return;
        }
        for message in messages {
            nodes[message.get_receiver() as usize - 1].handle_incoming(message);
        }
    }
}

fn decided(node: Node) -> String {
    let letter = |entry| match entry {
        LogEntry::Decided(Letter(letter)) => letter,
        other => panic!("{other:?}"),
    };
    node.read_decided_suffix(0).unwrap().into_iter().map(letter).collect()
}

/// systems/foreign/omnipaxos/defects/omnipaxos-5.md
#[test]
fn a_follower_that_is_synchronized_during_a_batch_decides_other_entries() {
    let mut nodes = [1, 2].map(|pid| {
        let cluster = ClusterConfig {
            configuration_id: 1,
            nodes: vec![1, 2],
            flexible_quorum: None,
        };
        let server = ServerConfig {
            pid,
            batch_size: 3,
            ..ServerConfig::default()
        };
        cluster.build_for_server(server, MemoryStorage::default()).unwrap()
    });
    nodes[0].try_become_leader();
    deliver(&mut nodes);
    nodes[0].append(Letter('a')).unwrap();
    nodes[1].reconnected(1);
    deliver(&mut nodes);
    for letter in "bbccc".chars() {
        nodes[0].append(Letter(letter)).unwrap();
    }
    deliver(&mut nodes);
    assert_eq!(nodes.map(decided), ["abbccc", "abacbb"]);
}

/// systems/foreign/omnipaxos/defects/omnipaxos-6.md
#[test]
#[should_panic(expected = "on a `None` value")]
fn the_cache_that_a_leader_sends_cannot_be_read_from_a_binary_format() {
    let mut leader = Letters::new();
    leader.try_encode(&Letter('a'));
    let sent = postcard::to_vec(&leader.clone()).unwrap();
    let _ = postcard::from_bytes::<Letters>(&sent);
}

/// systems/foreign/omnipaxos/defects/omnipaxos-7.md
#[test]
fn the_lfu_cache_of_a_follower_evicts_another_value_than_its_leaders() {
    let mut leader = LFUniCache::<char, u8>::new(2);
    for letter in "aaab".chars() {
        leader.try_encode(&letter);
    }
    // What `AcceptSync` carries.
    let mut follower = leader.clone();
    let received: String = "bca"
        .chars()
        .map(|letter| follower.decode(leader.try_encode(&letter)))
        .collect();
    assert_eq!(received, "bcc");
}
