//! One client's requests, and what it makes of the replies.
//!
//! While there are faults, the client draws random requests. Afterwards it makes its *last operations*: a fixed list
//! that visits nodes or keys, to show that the cluster works again and has lost nothing. Each client's list has a
//! write. Where reads may lag, that comes first, and the time to converge counts from the last client's write.

use super::paced::{self, Paced};
use super::protocol::{KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, is_definite, round_up_clients};
use super::replies::find_lack;
use super::{Service, Workload, list_items, to_body, to_operation, to_reply, to_response};
use serde_json::{Map, Value, json};
use simulator::trace::format_value;
use simulator::{ClientId, Duration, NodeId, Ratio, Stream, Time};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::OwnScript;
use squall_scenario::parameters::Parameters;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Where the count of values restarts for the last operations. A replay takes the earlier requests from a file without
/// counting them, so this must lie above any count that they have used.
const LAST_COUNT: u64 = 900_000;

/// A poll may come back empty although there are messages. So the last polls of a key go on until they have reached
/// every acknowledged message, with this pause and at most this often.
const POLL_PAUSE: Duration = Duration::from_millis(100);
const EMPTY_POLLS_MAX: u32 = 100;

#[derive(Clone, Debug)]
pub(super) struct Script {
    service: Service,
    has_cas: bool,
    has_commits: bool,
    client: u64,
    clients: u16,
    /// Present if the scenario sets a rate of requests. The client then imitates Maelstrom's.
    paced: Option<Paced>,
    keys: u16,
    /// How long after the faults, or after the last writes, the next of the last operations is due.
    wait: Duration,
    /// The number of values that this client has made up.
    count: u64,
    /// For `lin-kv`, the value that each key had when this client last saw it.
    seen: BTreeMap<u16, String>,
    /// For `kafka`, the offset from which each key is polled next.
    positions: BTreeMap<String, u64>,
    /// The nodes or keys that the last operations have yet to visit. The next one is at the end.
    left: Vec<u32>,
    stage: Stage,
    /// When each client has got its last write through.
    last_writes: Arc<Mutex<Vec<Time>>>,
    /// How often a request has an edge value, which programs tend to mishandle: zero, empty or repeated.
    edge_values: Ratio,
    /// With `workload.chained`, the share of reads in `lin-kv`.
    chained_reads: Option<Ratio>,
    /// For `kafka`, the highest offset of each key that any client has had acknowledged.
    acknowledged: Arc<Mutex<BTreeMap<String, u64>>>,
    /// The operations that were answered with a definite error, and its code. A record has no room for that.
    refused: Vec<(Operation, u64)>,
    /// How often the last polls of the current key have come back empty too soon.
    empty_polls: u32,
    empty_polls_max: u32,
    /// The number of nodes, and the one that was last polled again.
    nodes: u16,
    polled_node: u16,
}

/// How far a client has got. Only a workload whose reads may lag has the three stages in the middle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Faults,
    /// It tries to get one write through.
    Writing,
    /// It has done so in this event.
    Written,
    /// It waits for the writes of the other clients, and then for the nodes to converge.
    Waiting,
    /// It visits the nodes or keys that are left.
    Visiting,
}

/// The kinds of request of `lin-kv`.
enum KvKind {
    Read,
    Write,
    Cas,
}

impl Script {
    pub(super) fn new(workload: &Workload, client: ClientId, parameters: &Parameters) -> Self {
        let settings = &workload.settings;
        let service = settings.service;
        // After the faults, the clients share out the nodes or the keys that must be asked.
        let target_count = if service.asks_every_node() {
            parameters.all_nodes()
        } else {
            parameters.keys
        };
        // They are reversed because `left` is taken from its end.
        let mut own_targets: Vec<u16> = (0..target_count).rev().collect();
        own_targets.retain(|target| target % parameters.clients == client.0);
        if own_targets.is_empty() && !service.is_eventual() {
            // This client must get a write through too. It reads first, so its write hides no loss.
            own_targets.push(client.0 % target_count);
        }
        // A key of `lin-kv` is visited twice: it is read, and then written.
        let visits = if service == Service::LinKv { 2 } else { 1 };
        let paced = settings.rate.map(|rate| {
            // The rate is in requests a second, of all clients together.
            let interval = Duration(1_000_000_000 * u64::from(parameters.clients) / rate);
            let home = NodeId(client.0 % parameters.all_nodes());
            Paced::new(home, interval, parameters.keys, Arc::clone(&workload.key_pool))
        });
        Self {
            service,
            has_cas: settings.has_cas,
            has_commits: settings.has_commits,
            client: client.0.into(),
            clients: parameters.clients,
            paced,
            keys: parameters.keys,
            wait: settings.wait(),
            count: 0,
            seen: BTreeMap::new(),
            positions: BTreeMap::new(),
            left: own_targets
                .into_iter()
                .flat_map(|target| std::iter::repeat_n(target.into(), visits))
                .collect(),
            stage: Stage::Faults,
            last_writes: Arc::clone(&workload.last_writes),
            edge_values: workload.edge_values,
            chained_reads: workload.chained_reads,
            acknowledged: Arc::clone(&workload.acknowledged),
            refused: Vec::new(),
            empty_polls: 0,
            empty_polls_max: EMPTY_POLLS_MAX,
            nodes: parameters.all_nodes(),
            polled_node: 0,
        }
    }

    /// Returns a number that occurs once in the run. Its last digits name the client.
    fn make_value(&mut self) -> u64 {
        self.count += 1;
        self.count * u64::from(round_up_clients(self.clients)) + self.client
    }

    /// Without edge values this draws nothing, so that the seed's other operations stay the same.
    fn draws_edge_value(&self, stream: &mut Stream) -> bool {
        !self.edge_values.is_zero() && stream.chance(self.edge_values)
    }

    /// Returns a new number, or as an edge value 0 or 1, which then repeat.
    fn draw_value(&mut self, stream: &mut Stream) -> u64 {
        if self.draws_edge_value(stream) {
            stream.below(2)
        } else if self.paced.is_some() {
            self.make_unique_value()
        } else {
            self.make_value()
        }
    }

    /// The checks of transactions and logs must tell all writes apart, so their only edge value is one zero in a run.
    fn make_unique_value(&mut self) -> u64 {
        let is_first = self.client == 0 && self.count == 0;
        let value = self.make_value();
        // Maelstrom counts the elements of a set from 0.
        let has_zero = !self.edge_values.is_zero() || self.paced.is_some() && self.service.is_set();
        if is_first && has_zero { 0 } else { value }
    }

    fn draw_key(&self, stream: &mut Stream) -> u16 {
        stream.below(self.keys.into()) as u16
    }

    fn write_key(&mut self, key: u16) -> Operation {
        let value = self.make_value().to_string().into();
        Operation::Write { key, value }
    }

    /// Draws an operation of `lin-kv`. A compare-and-set expects the value last seen, so that it often succeeds.
    fn draw_kv_operation(&mut self, stream: &mut Stream) -> Operation {
        let key = self.draw_key(stream);
        let kind = match self.chained_reads {
            Some(reads) if stream.chance(reads) => KvKind::Read,
            // The engine's client fills in the value to expect.
            Some(_) => KvKind::Cas,
            // A read is twice as likely as each other kind.
            None => match stream.below(if self.has_cas { 4 } else { 3 }) {
                0 | 1 => KvKind::Read,
                2 => KvKind::Write,
                _ => KvKind::Cas,
            },
        };
        match kind {
            KvKind::Read => Operation::Read { key },
            KvKind::Write => Operation::Write {
                key,
                value: self.draw_value(stream).to_string().into(),
            },
            KvKind::Cas => Operation::Cas {
                key,
                from: self.seen.get(&key).map_or("0", String::as_str).into(),
                to: self.draw_value(stream).to_string().into(),
            },
        }
    }

    fn write_step(&mut self, key: u32) -> Value {
        let name = if self.service == Service::TxnList {
            "append"
        } else {
            "w"
        };
        json!([name, key, self.make_unique_value()])
    }

    /// Draws a transaction of one to four steps, each as likely a read as a write.
    fn draw_transaction(&mut self, stream: &mut Stream) -> Value {
        let steps = (0..stream.range(1, 4)).map(|_| {
            let mut key = self.draw_key(stream).into();
            let is_read = stream.below(2) == 0;
            if let Some(paced) = &self.paced {
                // Maelstrom's clients choose among keys that change over time, so this replaces the key above.
                key = paced.draw_key(!is_read, stream);
            }
            if is_read {
                json!(["r", key, null])
            } else {
                self.write_step(key)
            }
        });
        json!({ "type": "txn", "txn": steps.collect::<Vec<_>>() })
    }

    /// Returns a request that polls each of `keys` from where this client has got to.
    fn poll(&self, keys: impl IntoIterator<Item = impl ToString>) -> Value {
        let mut offsets = Map::new();
        for key in keys {
            let key = key.to_string();
            let position = self.positions.get(&key).map_or(0, |at| *at);
            offsets.insert(key, position.into());
        }
        json!({ "type": "poll", "offsets": offsets })
    }

    /// Draws a request of `kafka`. Without a rate, half are sends and most others polls, a few of them from the start.
    fn draw_kafka_request(&mut self, stream: &mut Stream) -> Value {
        if let Some(paced) = &mut self.paced {
            if let Some(request) = paced.draw_consumer_request(self.has_commits, stream) {
                return request;
            }
            let is_write = true;
            let key = paced.draw_key(is_write, stream);
            return json!({ "type": "send", "key": key.to_string(), "msg": self.make_unique_value() });
        }
        let key = self.draw_key(stream);
        let other = self.draw_key(stream);
        match stream.below(20) {
            0..10 => json!({ "type": "send", "key": key.to_string(), "msg": self.make_unique_value() }),
            10 | 11 if self.has_commits && !self.positions.is_empty() => {
                // Commit the last offset that was polled of each key.
                let polled = self
                    .positions
                    .iter()
                    .map(|(key, next)| (key.clone(), (next - 1).into()));
                json!({ "type": "commit_offsets", "offsets": polled.collect::<Map<_, _>>() })
            }
            12 if self.has_commits => json!({ "type": "list_committed_offsets", "keys": [key.to_string()] }),
            // Forgetting the position makes the poll start at offset 0.
            13 => {
                self.positions.remove(&key.to_string());
                self.poll([key])
            }
            _ => self.poll([key, other]),
        }
    }

    /// Moves past the messages of a poll, and returns whether there were new ones.
    fn take_messages(&mut self, request: &Value, response: &Value) -> bool {
        let mut has_moved = false;
        for (key, from) in request["offsets"].as_object().into_iter().flatten() {
            let offsets = list_items(&response["msgs"][key])
                .iter()
                .filter_map(|pair| pair[0].as_u64());
            // Messages before the offset that was asked for are not new, and must not move the position back.
            if let Some(last) = offsets.max().filter(|last| Some(*last) >= from.as_u64()) {
                self.positions.insert(key.clone(), last + 1);
                has_moved = true;
                if let Some(paced) = &mut self.paced {
                    paced.note_polled(key, last, self.has_commits);
                }
            }
        }
        has_moved
    }

    /// Moves on to the next of the last operations, unless an acknowledged message of this key is still to be seen.
    fn finish_or_poll_again(&mut self) {
        if self.is_behind() && self.empty_polls < self.empty_polls_max {
            self.empty_polls += 1;
            // A paced client first tries each node without a pause. It has hundreds of keys, and a pause for each key
            // that only another node holds would add up to minutes.
            if self.paced.is_none() || self.empty_polls > self.nodes.into() {
                self.wait = self.wait + POLL_PAUSE;
            }
        } else {
            // If the client is still behind, it gives this key up. Waiting as long for hundreds more would take too
            // long, so a paced client retries each further key only once on each node.
            if self.paced.is_some() && self.is_behind() {
                self.empty_polls_max = self.nodes.into();
            }
            self.empty_polls = 0;
            self.left.pop();
        }
    }

    /// Records the offset that a `send` has got.
    fn note_sent(&self, request: &Value, response: &Value) {
        if let (Some(key), Some(offset)) = (request["key"].as_str(), response["offset"].as_u64()) {
            let mut acknowledged = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
            let highest = acknowledged.entry(key.to_owned()).or_default();
            *highest = offset.max(*highest);
            if let Some(paced) = &self.paced {
                paced.note_sent(key, offset);
            }
        }
    }

    /// Returns the keys that have an acknowledged message. As in Maelstrom, every client polls them all in the end.
    fn list_sent_keys(&self) -> Vec<u32> {
        let acknowledged = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        acknowledged.keys().filter_map(|key| key.parse().ok()).collect()
    }

    /// Returns the write that shows that a set, a counter or a log takes writes again.
    fn make_last_write(&mut self) -> Value {
        match self.service {
            Service::Broadcast => json!({ "type": "broadcast", "message": self.make_value() }),
            Service::GSet => json!({ "type": "add", "element": self.make_value() }),
            Service::Kafka => {
                let place = (self.client % u64::from(self.keys)) as u32;
                let is_write = true;
                let key = self
                    .paced
                    .as_ref()
                    .map_or(place, |paced| paced.use_key(place, is_write));
                json!({ "type": "send", "key": key.to_string(), "msg": self.make_value() })
            }
            _ => json!({ "type": "add", "delta": 1 }),
        }
    }

    /// Switches to the operations that show what the nodes have ended up with.
    fn begin_visits(&mut self) {
        self.stage = Stage::Visiting;
        // The last polls read each log from its start.
        self.positions.clear();
        if self.paced.is_some() && self.service == Service::Kafka {
            self.left = self.list_sent_keys();
        }
    }

    /// Returns whether the last polls have not yet reached an acknowledged message of the current key.
    fn is_behind(&self) -> bool {
        let Some(key) = self.left.last().map(u32::to_string) else {
            return false;
        };
        let position = self.positions.get(&key).copied().unwrap_or(0);
        let acknowledged = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        acknowledged.get(&key).is_some_and(|highest| position <= *highest)
    }

    /// Converts a response of `lin-kv` into the engine's reply, and remembers the key's value in `seen`. The only
    /// errors that get here are results: the key was missing, or had another value.
    fn take_kv_result(&mut self, operation: &Operation, response: &Value) -> Reply {
        let is_ok = response["type"] != "error";
        match operation {
            Operation::Read { key } => {
                // Ignore the `value` of an error: a program with one struct for all bodies sends one anyway.
                let value = Some(&response["value"]).filter(|value| is_ok && !value.is_null());
                let value = value.map(Value::to_string);
                if let Some(value) = &value {
                    self.seen.insert(*key, value.clone());
                }
                // The empty text stands for a missing key.
                let value = value.unwrap_or_default().into();
                Reply::Value { value }
            }
            Operation::Cas { key, to, .. } => {
                if is_ok {
                    self.seen.insert(*key, to.to_string());
                }
                Reply::Swapped { swapped: is_ok }
            }
            Operation::Write { key, value } => {
                self.seen.insert(*key, value.to_string());
                Reply::Done
            }
            _ => Reply::Unknown,
        }
    }
}

impl OwnScript for Script {
    /// Draws a request of the workload. For sets and counters, reads are mixed in.
    fn draw(&mut self, stream: &mut Stream) -> Operation {
        if self.paced.is_some() && self.service.is_counter() {
            return to_operation(&paced::draw_counter_request(self.service, stream));
        }
        let is_read = (self.service.is_set() || self.service.is_counter()) && stream.below(2) == 0;
        to_operation(&match self.service {
            _ if is_read => json!({ "type": "read" }),
            Service::Echo if self.draws_edge_value(stream) => json!({ "type": "echo", "echo": "" }),
            Service::Echo => json!({ "type": "echo", "echo": format!("hello {}", self.make_value()) }),
            Service::UniqueIds => json!({ "type": "generate" }),
            Service::Broadcast => json!({ "type": "broadcast", "message": self.draw_value(stream) }),
            Service::GSet => json!({ "type": "add", "element": self.draw_value(stream) }),
            Service::GCounter if self.draws_edge_value(stream) => json!({ "type": "add", "delta": 0 }),
            Service::GCounter => json!({ "type": "add", "delta": stream.range(1, 9) }),
            Service::PnCounter => json!({ "type": "add", "delta": stream.range(0, 18) as i64 - 9 }),
            Service::LinKv => return self.draw_kv_operation(stream),
            Service::TxnRegister | Service::TxnList => self.draw_transaction(stream),
            Service::Kafka => self.draw_kafka_request(stream),
            Service::Effects => unreachable!("it has a script of its own"),
        })
    }

    fn draw_pause(&mut self, now: Time, stream: &mut Stream) -> Option<Duration> {
        Some(self.paced.as_mut()?.draw_pause(now, stream))
    }

    fn home(&self) -> Option<NodeId> {
        Some(self.paced.as_ref()?.home)
    }

    fn wait(&self) -> Duration {
        self.wait
    }

    fn find_due(&mut self, faults_end: Time, now: Time) -> Time {
        if !self.service.is_eventual() || matches!(self.stage, Stage::Faults | Stage::Writing) {
            return faults_end;
        }
        let mut last_writes = self.last_writes.lock().unwrap_or_else(PoisonError::into_inner);
        if self.stage == Stage::Written {
            self.stage = Stage::Waiting;
            last_writes.push(now);
        }
        match last_writes.last() {
            Some(last) if last_writes.len() == usize::from(self.clients) => *last + self.wait,
            // Another client has yet to write, so the reads cannot be due any sooner.
            _ => now + self.wait.max(Duration(1)),
        }
    }

    /// Returns the request for the next node or key in `left`, and the node that must answer it, if that matters. It
    /// stays the next until `read_reply` moves on.
    fn draw_last(&mut self) -> Option<(Operation, Option<NodeId>)> {
        if self.stage == Stage::Faults {
            self.count = LAST_COUNT;
            if self.service.is_eventual() {
                self.stage = Stage::Writing;
            }
        }
        match self.stage {
            Stage::Writing => return Some((to_operation(&self.make_last_write()), None)),
            Stage::Visiting => {}
            _ => self.begin_visits(),
        }
        let next = *self.left.last()?;
        let body = match self.service {
            Service::Echo => json!({ "type": "echo", "echo": "goodbye" }),
            Service::UniqueIds => json!({ "type": "generate" }),
            Service::Broadcast | Service::GSet | Service::GCounter | Service::PnCounter => json!({ "type": "read" }),
            // Each key is in `left` twice: first for a read, and then for a write.
            Service::LinKv if self.left.len().is_multiple_of(2) => {
                return Some((Operation::Read { key: next as u16 }, None));
            }
            Service::LinKv => return Some((self.write_key(next as u16), None)),
            Service::TxnRegister | Service::TxnList => {
                json!({ "type": "txn", "txn": [["r", next, null], self.write_step(next)] })
            }
            // After an empty poll, try the nodes in turn. It is enough that one of them has the message.
            Service::Kafka if self.empty_polls > 0 => {
                self.polled_node = (self.polled_node + 1) % self.nodes;
                return Some((to_operation(&self.poll([next])), Some(NodeId(self.polled_node))));
            }
            Service::Kafka => self.poll([next]),
            Service::Effects => unreachable!("it has a script of its own"),
        };
        // For these services `left` holds nodes. For the others it holds keys, and any node may answer.
        let node = self.service.asks_every_node().then_some(NodeId(next as u16));
        Some((to_operation(&body), node))
    }

    fn count_left(&self) -> usize {
        // The number of keys of `kafka` to visit is not known yet, so the earlier stages count as more than any.
        match self.stage {
            Stage::Faults | Stage::Writing => usize::MAX - 1,
            Stage::Written | Stage::Waiting => usize::MAX - 2,
            Stage::Visiting => self.left.len(),
        }
    }

    /// Classifies a response as a refusal, an unknown outcome or a result, and updates what the client knows.
    fn read_reply(&mut self, operation: &Operation, reply: Reply) -> Result<Reply, String> {
        let request = to_body(operation).unwrap_or_default();
        let response = to_response(&reply);
        if response["type"] == "error" {
            // These errors are results: the key was missing, or had another value.
            match (operation, response["code"].as_u64()) {
                (Operation::Read { .. } | Operation::Cas { .. }, Some(KEY_DOES_NOT_EXIST))
                | (Operation::Cas { .. }, Some(PRECONDITION_FAILED)) => {}
                (_, Some(code)) if is_definite(code) => {
                    self.refused.push((operation.clone(), code));
                    return Ok(Reply::Refused);
                }
                _ => return Ok(Reply::Unknown),
            }
        } else if let Some(lack) = find_lack(self.service, &request, &response) {
            return Err(format!("must have {lack}, but is {}", format_value(&response, 200)));
        }
        let has_new_messages = request["type"] == "poll" && self.take_messages(&request, &response);
        if request["type"] == "send" {
            self.note_sent(&request, &response);
        }
        // Among the last operations, a poll is repeated for as long as it brings new messages. A paced client stops
        // sooner, once it has seen all that were acknowledged.
        match self.stage {
            Stage::Writing => self.stage = Stage::Written,
            Stage::Visiting if !has_new_messages || self.paced.is_some() && !self.is_behind() => {
                self.finish_or_poll_again();
            }
            _ => {}
        }
        Ok(match self.service {
            Service::LinKv => self.take_kv_result(operation, &response),
            _ => to_reply(response),
        })
    }

    fn find_error_code(&self, operation: &Operation) -> Option<u64> {
        let (_, code) = self.refused.iter().find(|(refused, _)| refused == operation)?;
        Some(*code)
    }

    /// Requests that change nothing, such as `echo`, count too if their workload has no others.
    fn is_write(&self, operation: &Operation) -> bool {
        let request = to_body(operation).unwrap_or_default();
        match request["type"].as_str() {
            Some("read" | "poll" | "list_committed_offsets") => false,
            Some("txn") => {
                let steps = request["txn"].as_array();
                steps.is_some_and(|steps| steps.iter().any(|step| step[0] != "r"))
            }
            _ => true,
        }
    }

    /// Unwraps a request that travels as an `Append` of its JSON text, so that the trace has its own name and fields.
    fn show_operation(&self, operation: &Operation) -> Value {
        match (operation, to_body(operation)) {
            (Operation::Append { .. }, Some(Value::Object(mut fields))) => {
                let name = fields.remove("type").unwrap_or_default();
                // `squall explain` prints the name before the fields. A field of the same name would give `txn txn`.
                if let Some(content) = name.as_str().and_then(|name| fields.remove(name)) {
                    fields.insert("value".to_owned(), content);
                }
                fields.insert("op".to_owned(), name);
                fields.into()
            }
            _ => json!(operation),
        }
    }

    /// Returns a reply for the trace: the fields of its body without `type`, or for a read of a set just the elements.
    fn show_reply(&self, reply: &Reply) -> Value {
        // The replies of `lin-kv` are the engine's own, and wrap no JSON text.
        if self.service == Service::LinKv {
            return json!(reply);
        }
        // Nor does a refusal or an unknown outcome.
        let Value::Object(mut fields) = to_response(reply) else {
            return json!(reply);
        };
        let kind = fields.remove("type");
        if kind.is_some_and(|kind| kind == "read_ok") && self.service.is_set() {
            let list = if self.service == Service::Broadcast {
                "messages"
            } else {
                "value"
            };
            return list_items(fields.get(list).unwrap_or(&Value::Null)).into();
        }
        if fields.is_empty() {
            json!(Reply::Done)
        } else {
            fields.into()
        }
    }

    fn copy(&self) -> Box<dyn OwnScript> {
        Box::new(self.clone())
    }
}
