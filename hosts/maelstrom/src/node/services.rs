//! Maelstrom's services, which all nodes of a run share: three key-value stores and a source of timestamps.

use serde_json::{Value, json};
use simulator::{NodeId, Stream};
use squall_hosting::workload::protocol::{KEY_DOES_NOT_EXIST, NOT_SUPPORTED, PRECONDITION_FAILED};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

pub(super) const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// How many changes `seq-kv` may lag behind.
const LAG_MAX: usize = 31;
const REPLICAS: usize = 5;

pub(super) fn write_error(code: u64, text: &str) -> Value {
    json!({ "type": "error", "code": code, "text": text })
}

/// Values by the JSON text of their keys.
type Store = BTreeMap<String, Value>;

#[derive(Debug, Default)]
pub(super) struct Services {
    linear: Store,
    sequential: Sequential,
    replicas: [Replica; REPLICAS],
    timestamp: u64,
}

impl Services {
    /// Carries out the request of `node` to the service `name`, and returns the body of the reply.
    pub(super) fn handle(&mut self, name: &str, node: NodeId, request: &Value, random: &mut Stream) -> Value {
        let key = request["key"].to_string();
        match name {
            "lin-kv" => {
                let (reply, written) = decide(request, self.linear.get(&key));
                if let Some(value) = written {
                    self.linear.insert(key, value.clone());
                }
                reply
            }
            "seq-kv" => self.sequential.handle(node, key, request, random),
            "lww-kv" => self.handle_on_replica(key, request, random),
            // Only `lin-tso` is left, whose timestamps count from 0.
            _ if request["type"] == "ts" => {
                self.timestamp += 1;
                json!({ "type": "ts_ok", "ts": self.timestamp - 1 })
            }
            _ => write_error(NOT_SUPPORTED, "lin-tso knows only `ts`"),
        }
    }

    /// If `reply` came from an old state of a store, returns the newest value of the request's key.
    pub(super) fn find_newer(&self, name: &str, request: &Value, reply: &Value) -> Option<Value> {
        let key = request["key"].to_string();
        let newest = match name {
            "seq-kv" => self.sequential.latest.get(&key)?,
            "lww-kv" => {
                let versions = self.replicas.iter().filter_map(|replica| replica.versions.get(&key));
                &versions.max_by_key(|version| version.stamp)?.value
            }
            _ => return None,
        };
        // The reply is stale if the newest value would give another. A successful swap cannot be tested that way,
        // since it would be compared with the value that it has just written.
        if reply["type"] == "cas_ok" {
            return None;
        }
        let (fresh_reply, _) = decide(request, Some(newest));
        (fresh_reply != *reply).then(|| newest.clone())
    }

    /// Serves `lww-kv`, where the last write wins. One random replica first learns from another, so that they converge
    /// over many requests. Then a random replica answers from its own state.
    fn handle_on_replica(&mut self, key: String, request: &Value, random: &mut Stream) -> Value {
        let [from, to, serving] = [(); 3].map(|()| random.below(REPLICAS as u64) as usize);
        // This fails if the same replica was drawn twice, and then there is nothing to learn.
        if let Ok([sender, receiver]) = self.replicas.get_disjoint_mut([from, to]) {
            receiver.clock = receiver.clock.max(sender.clock);
            for (sent_key, version) in &sender.versions {
                if receiver
                    .versions
                    .get(sent_key)
                    .is_none_or(|own| own.stamp < version.stamp)
                {
                    receiver.versions.insert(sent_key.clone(), version.clone());
                }
            }
        }
        let replica = &mut self.replicas[serving];
        let (reply, written) = decide(request, replica.versions.get(&key).map(|version| &*version.value));
        if let Some(value) = written {
            replica.clock += 1;
            let version = Version {
                stamp: (replica.clock, serving),
                value: Arc::new(value.clone()),
            };
            replica.versions.insert(key, version);
        }
        reply
    }
}

/// Returns the reply to a request for a key that holds `held`, and the value to write, if any.
fn decide<'r>(request: &'r Value, held: Option<&Value>) -> (Value, Option<&'r Value>) {
    let swapped = || (json!({ "type": "cas_ok" }), Some(&request["to"]));
    match (request["type"].as_str(), held) {
        (Some("read"), Some(value)) => (json!({ "type": "read_ok", "value": value }), None),
        (Some("write"), _) => (json!({ "type": "write_ok" }), Some(&request["value"])),
        (Some("cas"), Some(value)) if *value == request["from"] => swapped(),
        (Some("cas"), None) if request["create_if_not_exists"] == true => swapped(),
        (Some("cas"), Some(_)) => (write_error(PRECONDITION_FAILED, "the key has another value"), None),
        (Some("read" | "cas"), None) => (write_error(KEY_DOES_NOT_EXIST, "the key does not exist"), None),
        _ => (
            write_error(NOT_SUPPORTED, "a store knows `read`, `write` and `cas`"),
            None,
        ),
    }
}

/// One copy of `lww-kv`.
#[derive(Debug, Default)]
struct Replica {
    clock: u64,
    versions: BTreeMap<String, Version>,
}

#[derive(Clone, Debug)]
struct Version {
    /// The Lamport time of the write, and the replica that took it. The greater stamp wins.
    stamp: (u64, usize),
    value: Arc<Value>,
}

/// `seq-kv`. A request that changes nothing may act on a past state, but on none older than its node has seen.
#[derive(Debug, Default)]
struct Sequential {
    latest: Store,
    /// The number of changes so far.
    version: u64,
    /// The key of each recent change with the value before it, oldest first.
    undo: VecDeque<(String, Option<Value>)>,
    /// The version from which each node was last answered.
    seen: BTreeMap<NodeId, u64>,
}

impl Sequential {
    /// Answers from a random recent state if the request changes nothing there, and otherwise from the latest.
    fn handle(&mut self, node: NodeId, key: String, request: &Value, random: &mut Stream) -> Value {
        let seen = self.seen.entry(node).or_default();
        let lag = random.range(0, (self.version - *seen).min(self.undo.len() as u64));
        // Find the key's value as of `lag` changes ago. If it has changed since, the first such change has saved it.
        let mut since = self.undo.range(self.undo.len() - lag as usize..);
        let past = since.find(|(changed, _)| *changed == key);
        let held = past.map_or(self.latest.get(&key), |(_, before)| before.as_ref());
        let (reply, written) = decide(request, held);
        if written.is_none() || written == held {
            *seen = self.version - lag;
            return reply;
        }
        // The past cannot be changed, so the request is decided again on the latest state.
        let (reply, written) = decide(request, self.latest.get(&key));
        if let Some(value) = written {
            let before = self.latest.insert(key.clone(), value.clone());
            self.undo.push_back((key, before));
            self.undo.drain(..self.undo.len().saturating_sub(LAG_MAX));
            self.version += 1;
        }
        *seen = self.version;
        reply
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// Sends requests for the key `k`, each from its node, and returns the last reply for each of many seeds.
    fn collect(service: &str, requests: &[(u16, Value)]) -> BTreeSet<String> {
        let last = |seed| {
            let (mut services, mut random) = (Services::default(), Stream::new(seed, "test", 0));
            let mut reply = Value::Null;
            for (node, request) in requests {
                reply = services.handle(service, NodeId(*node), request, &mut random);
            }
            let field = ["value", "code", "ts", "type"]
                .iter()
                .find_map(|field| reply.get(field));
            field.unwrap().to_string()
        };
        (0..200).map(last).collect()
    }

    fn write(value: u64) -> Value {
        json!({ "type": "write", "key": "k", "value": value })
    }

    fn read() -> Value {
        json!({ "type": "read", "key": "k" })
    }

    fn cas(from: u64, creates: bool) -> Value {
        json!({ "type": "cas", "key": "k", "from": from, "to": 9, "create_if_not_exists": creates })
    }

    fn assert_replies(service: &str, requests: &[(u16, Value)], expected: &[&str]) {
        assert_eq!(Vec::from_iter(collect(service, requests)), expected, "{requests:?}");
    }

    #[test]
    fn the_linearizable_store_has_one_state() {
        assert_replies("lin-kv", &[(0, write(1)), (0, write(2)), (1, read())], &["2"]);
        assert_replies("lin-kv", &[(0, cas(1, false))], &["20"]);
        assert_replies("lin-kv", &[(0, cas(1, true)), (1, read())], &["9"]);
        assert_replies("lin-kv", &[(0, write(2)), (1, cas(1, true))], &["22"]);
    }

    #[test]
    fn the_sequential_store_shows_the_past_until_a_node_changes_something() {
        let (first, second) = ((0, write(1)), (0, write(2)));
        let after = |more: &[(u16, Value)]| [&[first.clone(), second.clone()], more].concat();
        assert_replies("seq-kv", &after(&[(1, read())]), &["1", "2", "20"]);
        assert_replies("seq-kv", &after(&[(0, read())]), &["2"]);
        let elsewhere = json!({ "type": "write", "key": "other", "value": 0 });
        assert_replies("seq-kv", &after(&[(1, elsewhere), (1, read())]), &["2"]);
        // A swap that fits the past must not overwrite the present.
        assert_replies("seq-kv", &after(&[(1, cas(1, false)), (0, read())]), &["2"]);
    }

    #[test]
    fn the_replicas_lag_and_then_agree() {
        assert_replies("lww-kv", &[(0, write(1)), (0, read())], &["1", "20"]);
        let many = [vec![(0, write(1))], vec![(0, read()); 400]].concat();
        assert_replies("lww-kv", &many, &["1"]);
    }

    /// Lets node 0 write 1 and then 2. Returns each reply that node 1 may get, with the newer value if it is stale.
    fn collect_staleness(service: &str, request: &Value) -> Vec<String> {
        let mut found = BTreeSet::new();
        for seed in 0..200 {
            let mut services = Services::default();
            let mut random = Stream::new(seed, "test", 0);
            // The reads let the replicas of `lww-kv` converge, so that the second write wins.
            for earlier in [vec![write(1)], vec![read(); 200], vec![write(2)]].concat() {
                services.handle(service, NodeId(0), &earlier, &mut random);
            }
            let reply = services.handle(service, NodeId(1), request, &mut random);
            let said = reply.get("value").or(reply.get("code"));
            let said = said.map_or("ok".to_owned(), Value::to_string);
            found.insert(match services.find_newer(service, request, &reply) {
                Some(newer) => format!("{said}, holds {newer}"),
                None => said,
            });
        }
        Vec::from_iter(found)
    }

    #[test]
    fn a_reply_is_stale_only_if_the_newest_value_would_give_another() {
        assert_eq!(collect_staleness("lin-kv", &read()), ["2"]);
        assert_eq!(collect_staleness("lww-kv", &read()), ["1, holds 2", "2"]);
        assert_eq!(collect_staleness("seq-kv", &read()), ["1, holds 2", "2", "20, holds 2"]);
        assert_eq!(
            collect_staleness("seq-kv", &cas(2, false)),
            ["20, holds 2", "22, holds 2", "ok"]
        );
        assert_eq!(collect_staleness("seq-kv", &cas(7, false)), ["20, holds 2", "22"]);
        assert_eq!(collect_staleness("seq-kv", &write(3)), ["ok"]);
    }

    #[test]
    fn timestamps_rise() {
        assert_replies("lin-tso", &vec![(0, json!({ "type": "ts" })); 3], &["2"]);
        assert_replies("lin-tso", &[(0, read())], &["10"]);
    }
}
