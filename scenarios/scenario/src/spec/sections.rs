//! The types of all sections except the faults. All numbers are integers: times in nanoseconds, ratios in parts per
//! million and sizes in bytes.

use crate::spec::links::Links;
use crate::spec::range::{Choice, DurationRange};
use crate::spec::rate::Expected;
use simulator::DiskModel;

/// `[recovery]`: the second phase of a run, after the faults have ended.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovery {
    /// `lasting`: a failure from which some nodes never return; default `none`. Each seed draws the nodes, always
    /// leaving a quorum.
    pub lasting: PermanentLoss,
    /// `elect`: the deadline for electing a leader, in multiples of the longest `cluster.election` timeout; 1 to
    /// 100,000; default 20.
    ///
    /// All four deadlines count from the end of the fault phase and are capped by `time.settle`. None is shorter than
    /// [`Pace`](crate::scenario::Pace) requires, and the last three are extended while the remaining work keeps
    /// shrinking.
    pub elect: u32,
    /// `converge`: the deadline for all members to reach the leader's state, in election timeouts; default 40.
    pub converge: u32,
    /// `serve`: the deadline for each client to complete a new operation, in election timeouts; default 40.
    pub serve: u32,
    /// `durable`: the deadline for reading every key back, in election timeouts; default 60.
    pub durable: u32,
    /// `firm`: the paths of the deadlines that are never extended, such as `time.settle`; default none.
    pub firm_deadlines: Vec<String>,
}

/// A failure that persists on some nodes after the fault phase ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PermanentLoss {
    /// `none`: all nodes come back.
    None,
    /// `down`: the nodes crash and stay down.
    Down,
    /// `cut`: the nodes stay cut off from all other nodes and all clients.
    Cut,
    /// `any`: either failure, drawn for each node.
    Any,
}

/// `[swarm]`: controls which fault classes each seed enables.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Swarm {
    /// `share`: the probability that each fault class is enabled (ppm); 1 ppm to 100%; default 40%.
    pub share_ppm: u32,
    /// `classes`: the classes that may be enabled. The default, `None`, allows all that suit the system.
    pub classes: Option<Vec<String>>,
    /// `pairwise`: whether seeds follow a covering design, in which every two features or classes meet; default false.
    /// `share` then applies only to what `favour` names.
    pub pairwise: bool,
    /// `favour`: the classes and settings that a pairwise swarm also enables at random; default none.
    pub favour: Vec<String>,
    /// `turnover`: the share of seeds (ppm) in which leaders change all the time; default 0.
    pub turnover_ppm: u32,
    /// `beyond_assumptions`: whether seeds may draw what the system does not claim to survive; default false.
    pub is_beyond_assumptions: bool,
    /// The overrides passed to [`parse`](crate::scenario::parse), except those for `[swarm]`. They apply to the drawn
    /// scenario.
    pub overrides: Vec<(String, String)>,
}

/// `[cluster]`: the nodes and the settings common to all systems. System-specific ones are in
/// [`Scenario::settings`](crate::scenario::Scenario::settings).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// `nodes`: the number of initial voters, 1 to 64; default 3. Their IDs start at 0.
    pub nodes: Choice<u32>,
    /// `spares`: extra nodes that run but are not initially members, 0 to 4; default 0. Their IDs follow the members'.
    /// The largest choices of `nodes` and `spares` sum to at most 64.
    pub spares: Choice<u32>,
    /// `election`: the election timeout, redrawn for each wait; 1 ms to 60 s; default 150 ms to 300 ms.
    pub election: DurationRange,
    /// `heartbeat`: the leader's heartbeat interval; 1 ms to 10 s, and below the shortest election timeout; default 50
    /// ms.
    pub heartbeat_ns: u64,
    /// `apply`: the time the state machine takes to apply a batch, drawn per batch; up to 10 s; default 0 (immediate).
    /// Applies only during `time.chaos`.
    pub apply: DurationRange,
}

/// `[time]`: the two phases of a run, in true (virtual) time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timing {
    /// `chaos`: the length of the fault phase, which starts the run and injects faults while clients work; 100 ms to 1
    /// h; default 20 s.
    pub chaos_ns: u64,
    /// `settle`: the time after healing within which the cluster must elect a leader, converge and serve, or at least
    /// be making progress; 100 ms to 10 min. It must cover one election plus one operation, and defaults to twice that
    /// time or 10 s, whichever is longer.
    pub settle_ns: u64,
    /// `max_events`: the number of events after which a run is aborted as inconclusive; default 200 million.
    pub max_events: u32,
    /// `max_time`: the true time after which a run is aborted as inconclusive, whatever it is waiting for; 1 s to 24 h;
    /// default 4 h.
    pub max_time_ns: u64,
    /// `heal_majority`: when a majority that the seed chooses is healed; default `None` ("off").
    pub heal_majority_ns: Option<u64>,
}

impl Timing {
    /// The shortest `chaos`.
    pub const CHAOS_MIN_NS: u64 = 100_000_000;
    /// The longest `chaos`.
    pub const CHAOS_MAX_NS: u64 = 3_600 * 1_000_000_000;
    /// The default of `max_events`.
    pub const MAX_EVENTS: u32 = 200_000_000;
    /// The default of `max_time`.
    pub const MAX_TIME_NS: u64 = 4 * 3_600 * 1_000_000_000;
}

/// `[network]`: message delivery between nodes, and between nodes and clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Network {
    /// `latency`: the usual one-way delay between nodes, drawn for each message; up to 1 min; default 1 ms to 10 ms.
    pub latency: DurationRange,
    /// `tail`: share of messages (ppm) whose delay is drawn from the long tail instead, between the largest usual
    /// latency and `tail_max`; default 0.
    pub tail_ppm: u32,
    /// `tail_max`: the longest delay of the tail; not below the largest usual latency, up to 10 min; default ten times
    /// the largest usual latency, or 10 min if that is less.
    pub tail_max_ns: u64,
    /// `loss`: share of messages (ppm) that are dropped; default 0.
    pub loss_ppm: u32,
    /// `duplicate`: share of messages (ppm) that arrive twice; default 0.
    pub duplicate_ppm: u32,
    /// `duplicate_delay`: the maximum delay of the second copy; up to 10 min; default 100 ms.
    pub duplicate_delay_ns: u64,
    /// `reorder`: share of messages (ppm) that later messages on the same link may overtake; default 0.
    pub reorder_ppm: u32,
    /// `reorder_delay`: the maximum delay of a reordered message; up to 10 min; default 50 ms.
    pub reorder_delay_ns: u64,
    /// `client_latency`: the one-way delay between a client and a node; up to 1 min; default 1 ms to 5 ms.
    pub client_latency: DurationRange,
    /// `clients`: whether clients use `connections` or `datagrams`; the system sets the default. A connection delivers
    /// each message once and in order, or not at all if a cut or crash breaks it. Datagrams suffer the same faults as
    /// messages between nodes.
    pub client_connections: bool,
    /// Per-link variation, capacity and corruption.
    pub links: Links,
    /// `infer_leader`: whether faults find the leader by its messages while no node reports its role; default false.
    pub infers_leader: bool,
}

/// `[disk]`: the disk of each node. Writes are volatile until a sync has completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Disk {
    /// `sync`: how long a sync takes, drawn for each; up to 10 s; default 0 to 1 ms.
    pub sync: DurationRange,
    /// `slow`: share of syncs (ppm) that are slow: they take between the longest usual time and `slow_max`; default 0.
    pub slow_ppm: u32,
    /// `slow_max`: the longest slow sync; not below the longest usual one, up to 1 min; default ten times the longest
    /// usual sync, or 1 min if that is less.
    pub slow_max_ns: u64,
    /// `lost`: at a crash, the share of unsynced writes (ppm) that vanish; default 50%. `lost` and `torn` together are
    /// at most 100%; what remains is kept as if it had been synced.
    pub lost_ppm: u32,
    /// `torn`: at a crash, the share of unsynced writes (ppm) of which only a part remains; default 0, and for
    /// programs with files 25%, or what `lost` leaves.
    pub torn_ppm: u32,
    /// `reorder`: the share of crashes (ppm) in which unsynced writes are reordered, so that a later write may survive
    /// while an earlier one is lost; default 0, meaning that every crash keeps a prefix, and for programs with
    /// files 30%.
    pub reorder_ppm: u32,
    /// `error`: share of syncs (ppm) that fail with an I/O error. Their writes are kept, lost or torn as in a crash;
    /// default 0.
    pub error_ppm: u32,
    /// `rot_age`: rot and misdirected writes only hit data that has been durable for this long and is followed by other
    /// durable data; up to 1 min; default 1 s. This gives a service time to record how much of its file is durable.
    /// Without such a record, corruption is indistinguishable from a torn write. On the nodes of a system file, rot
    /// also hits a file that has no such data, by age alone.
    pub rot_age_ns: u64,
    /// `distrust`: whether nodes within the damage budget (see `[budget]`) assume after any restart that their disk may
    /// have lost synced data, and therefore never vote again; default false.
    pub distrust: bool,
    /// `wipe_notice`: whether a node is told of a wipe only until its first successful sync; default false.
    pub is_wipe_said_once: bool,
    /// `kill`, `phantom`, `directory_sync`, and the keys for the files of programs.
    pub model: DiskModel,
}

/// `[budget]`: how much of the cluster's durable data the faults may destroy: by lying syncs, rot and misdirected
/// writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Budget {
    /// `damage`: the nodes that may lose data; default `minority`.
    pub damage: Damage,
}

/// The nodes whose durable data may be destroyed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// `minority`: a minority of the smallest voter count that the run can reach, drawn once per run.
    Minority,
    /// `unlimited`: any node. No protocol survives this, so expect a violation or an outage.
    Unlimited,
}

/// `[clock]`: how the nodes' clocks differ from true time from the start of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Clock {
    /// `offset`: each node's clock starts ahead by a random amount up to this; up to 1 h; default 0.
    pub offset_max_ns: u64,
    /// `drift`: each node's clock runs fast or slow by a random rate up to this (ppm); up to 10%; default 0.
    pub drift_max_ppm: u32,
}

/// `[workload]`: what the clients do, and how long they wait.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Workload {
    /// `model`: the service that clients use and the specification their history is checked against; default `kv`.
    pub model: Model,
    /// `clients`: 1 to 256; default 4.
    pub clients: Choice<u32>,
    /// `keys`: how many keys the clients contend for, 1 to 1,024; default 5.
    pub keys: Choice<u32>,
    /// `mix`: weights of the kinds of operation.
    pub mix: Mix,
    /// `think`: a client's pause between two operations; up to 1 min; default 10 ms to 100 ms.
    pub think: DurationRange,
    /// `timeout`: how long a client waits for a response before recording the outcome as unknown; 1 ms to 10 min;
    /// default 1 s.
    pub timeout_ns: u64,
    /// `operations`: the maximum number of operations per client in the fault phase, 1 to 100,000; default 500.
    pub operations: Choice<u32>,
    /// `value_bytes`: the size of a written value, 1 B to 64 KiB; default 8 B.
    pub value_bytes: Choice<u64>,
    /// `sticky`: whether a client stays with the node that it started with instead of following redirects to the
    /// leader; default false.
    pub sticky: Choice<bool>,
    /// `refusals`: whether a client gives up an operation whose only attempt is refused, which must then have no
    /// effect; default false.
    pub is_refusal_final: bool,
    /// `late_requests`: the share of requests (ppm) that stall; default 0.
    pub late_requests_ppm: u32,
    /// `edge_values`: the share of values (ppm) that are zero, empty or repeated; default 0.
    pub edge_values_ppm: u32,
    /// `chained`: whether updates are compare-and-sets from the latest value that any client has seen; default false.
    pub is_chained: bool,
    /// `aimed`: the time within which requests follow a change of leader; default 0, meaning that they do not.
    pub aimed_ns: u64,
    /// `retry_pause`: how long a client may wait before it tries again, if longer than usual; default 0.
    pub retry_pause_ns: u64,
}

impl Workload {
    /// Returns whether requests are aimed at leaders.
    #[inline]
    pub fn is_aimed(&self) -> bool {
        self.aimed_ns > 0
    }
}

/// The service under test and the sequential specification that it is checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Model {
    /// `kv`: a map from keys to strings, with read, write, compare-and-set and append.
    Kv,
    /// `register`: like `kv`, but with only reads and writes.
    Register,
    /// `counter`: a sum that clients add to and read.
    Counter,
    /// `set`: a set with add, remove and lookup.
    Set,
    /// `queue`: first in, first out.
    Queue,
    /// `stack`: last in, first out.
    Stack,
    /// `priority-queue`: the smallest element comes out first.
    PriorityQueue,
    /// `append-list`: an append-only list.
    AppendList,
    /// `event-log`: records with offsets.
    EventLog,
    /// `transactions`: atomic groups of register reads and writes; `keys` is the number of registers.
    Transactions,
    /// `bank`: transfers, and sagas of reserve, confirm and cancel.
    Bank,
    /// `lock`: locks with fencing tokens, and the resources they protect.
    Lock,
    /// `orders`: orders that move along a table of legal transitions; `keys` is the number of orders that are open at a
    /// time.
    Orders,
}

impl Model {
    /// All models with their names in scenario files. The checker uses the same names.
    pub const ALL: [(&'static str, Self); 13] = [
        ("kv", Self::Kv),
        ("register", Self::Register),
        ("counter", Self::Counter),
        ("set", Self::Set),
        ("queue", Self::Queue),
        ("stack", Self::Stack),
        ("priority-queue", Self::PriorityQueue),
        ("append-list", Self::AppendList),
        ("event-log", Self::EventLog),
        ("transactions", Self::Transactions),
        ("bank", Self::Bank),
        ("lock", Self::Lock),
        ("orders", Self::Orders),
    ];

    /// All models, for a system that supports every workload.
    pub const EVERY: &'static [Self] = &{
        let mut models = [Self::Kv; Self::ALL.len()];
        let mut at = 0;
        while at < models.len() {
            models[at] = Self::ALL[at].1;
            at += 1;
        }
        models
    };

    /// Returns whether the model stores strings. `mix` and `value_bytes` apply only to such models.
    pub fn stores_strings(self) -> bool {
        matches!(self, Self::Kv | Self::Register)
    }

    /// Returns the model's name in scenario files.
    pub fn name(self) -> &'static str {
        let named = Self::ALL.into_iter().find(|(_, model)| *model == self);
        named.map_or("?", |(name, _)| name)
    }
}

/// `mix`: how often each kind of operation is drawn, as weights of 0 to 1,000. At least one is above zero.
///
/// In an explicit mix, omitted kinds have weight 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mix {
    /// Weight of reads; default 4.
    pub read: u32,
    /// Weight of writes; default 3.
    pub write: u32,
    /// Weight of compare-and-set; default 2.
    pub cas: u32,
    /// Weight of appends; default 1.
    pub append: u32,
}

impl Mix {
    /// The sum of the weights; never zero in a validated scenario, and at most 4,000.
    pub fn total(&self) -> u32 {
        self.read + self.write + self.cas + self.append
    }
}

/// `[operator]`: a sequence of random commands during `time.chaos`, modelling an administrator or tool working on a
/// live cluster. Without this section, none are issued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Operator {
    /// `every`: the interval before each command, including the first; 1 ms to 1 h, with a minimum below `time.chaos`;
    /// default 1 s to 3 s.
    pub every: DurationRange,
    /// `mix`: the weight of each kind of command.
    pub mix: OrderMix,
    /// `min_voters`: the fewest voters that a command may ask for; 1 to 64, and at most the sum of the smallest choices
    /// of `cluster.nodes` and `cluster.spares`; default 1.
    pub min_voters: u32,
    /// `timeout`: how long the operator waits for a command before treating its outcome as unknown; 1 ms to 10 min;
    /// default 2 s.
    pub timeout_ns: u64,
}

/// `[[operator]]` with `at`: a single command, issued at a fixed time and retried until it succeeds or `time.chaos`
/// ends. A transfer to the node that already leads has succeeded. Each command has its own operator, so simultaneous
/// commands race.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScriptedOrder {
    /// `at`: the time of the first attempt (ns); less than `time.chaos`.
    pub at_ns: u64,
    /// `timeout`: how long to wait for a response before trying another node; 1 ms to 10 min; default 2 s.
    pub timeout_ns: u64,
    /// The command. Its nodes exist for every choice of `cluster.nodes` and `cluster.spares`.
    pub order: Order,
}

/// The action of a scripted operator command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Order {
    /// `add = "n3"`: adds the node as a voter.
    Add(u16),
    /// `add_learner = "n3"`: adds the node as a non-voting learner, or demotes it if it is a voter.
    AddLearner(u16),
    /// `remove = "n1"`: removes the node from the cluster.
    Remove(u16),
    /// `members = ["n0", "n3"]`, with optional `learners`: replaces the entire membership.
    Members {
        /// The new voters; never empty.
        voters: Vec<u16>,
        /// The new learners, which receive the log but do not vote.
        learners: Vec<u16>,
    },
    /// `transfer = "n2"`: transfers leadership to the node.
    Transfer(u16),
    /// `campaign = "n2"`: makes the node start an election.
    Campaign(u16),
}

/// `operator.mix`: how often each kind of command is drawn, as weights of 0 to 1,000. At least one is above zero.
///
/// In an explicit mix, omitted kinds have weight 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OrderMix {
    /// Weight of changes to a random set of voters and learners out of all nodes, spares included; default 3.
    pub change: u32,
    /// Weight of changes to a voter set that overlaps the current one as little as possible; default 1.
    pub replace: u32,
    /// Weight of leadership transfers to a random voter; default 2.
    pub transfer: u32,
    /// Weight of making a random node campaign; default 1.
    pub campaign: u32,
    /// Weight of single-step changes, which add or remove one voter (Raft thesis, section 4.1); default 0.
    pub single: u32,
}

impl Order {
    /// Maps the node IDs through `name`. Returns `None` if a required node has no new ID.
    pub fn renamed(&self, name: impl Fn(u16) -> Option<u16>) -> Option<Self> {
        Some(match self {
            Self::Add(node) => Self::Add(name(*node)?),
            Self::AddLearner(node) => Self::AddLearner(name(*node)?),
            Self::Remove(node) => Self::Remove(name(*node)?),
            Self::Transfer(node) => Self::Transfer(name(*node)?),
            Self::Campaign(node) => Self::Campaign(name(*node)?),
            Self::Members { voters, learners } => {
                let names = |nodes: &[u16]| nodes.iter().filter_map(|node| name(*node)).collect::<Vec<_>>();
                let voters = names(voters);
                let learners = names(learners);
                return (!voters.is_empty()).then_some(Self::Members { voters, learners });
            }
        })
    }
}

impl OrderMix {
    /// An operator that does nothing, as a base for a mix.
    pub(crate) const NONE: Self = Self {
        change: 0,
        replace: 0,
        transfer: 0,
        campaign: 0,
        single: 0,
    };

    /// The sum of the weights; never zero in a validated scenario, and at most 5,000.
    pub fn total(&self) -> u32 {
        self.change + self.replace + self.transfer + self.campaign + self.single
    }
}

/// `[expect]`: what a run, or a sweep of runs, must show.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Expect {
    /// `properties`: names of the properties to check, in the order written; default: all that the caller knows.
    /// Those that `skip` names are left out.
    pub properties: Vec<String>,
    /// `fired`: the fault classes that must fire during a sweep, with their minimum rates; `None` if the file lists
    /// none. Everything that the scenario enables must have an effect regardless.
    pub fired: Option<Vec<Expected>>,
    /// `reach`: the situations that a sweep must reach, with their minimum rates; default: none.
    pub reach: Vec<Expected>,
    /// `never`: situations that no run may reach from `never_from` onwards; default: none. Reaching one aborts the run
    /// with a safety violation.
    pub never: Vec<String>,
    /// `never_from`: the true time (ns) from which `never` applies; up to 1 h. Defaults to the earliest time that a
    /// fault with `at` or `every` can fire, so that the initial election does not count, or to 0 if there is no such
    /// fault.
    pub never_from_ns: u64,
    /// `verdict`: how every run should end; default `pass`.
    pub verdict: Verdict,
    /// `online`: whether client responses are checked during the run, stopping it at the first inconsistent one;
    /// default true. Otherwise they are checked at the end.
    pub online: bool,
    /// `known`: the signatures, or their first parts, of the failures that are accepted; default none.
    pub known_failures: Vec<String>,
    /// `generic`: whether the scenario is for any system, and so cannot know which faults will hit; default false.
    pub is_generic: bool,
    /// `bounded`: whether logs and disks must shrink after recovery to what the system promises; default false.
    pub is_growth_bounded: bool,
    /// `steady`: whether the system must be as steady as it promises until the first fault; default false.
    pub is_steady: bool,
    /// `progress`: how long writes may fail while a healthy, connected majority exists; default `off`.
    pub progress: ProgressDemand,
    /// `catch_up`: how long a follower may lag after its link could have brought it up to date; default `off`.
    pub catch_up: ProgressDemand,
}

/// The value of `expect.progress` or `expect.catch_up`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProgressDemand {
    /// `off`: nothing is demanded.
    #[default]
    Off,
    /// `auto`: the bound follows from the scenario's timeouts.
    Auto,
    /// A bound in nanoseconds.
    Within(u64),
}

/// How a run is expected to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// `pass`: every property holds and the cluster recovers.
    Pass,
    /// `safety-violation`: a property is broken or a history is not linearizable.
    SafetyViolation,
    /// `liveness-violation`: the cluster does not elect, converge and serve within `time.settle`.
    LivenessViolation,
    /// `inconclusive`: a checker exhausts its budget.
    Inconclusive,
}
