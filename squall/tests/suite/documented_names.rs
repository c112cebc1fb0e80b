//! The paths that the user docs show keep compiling. The examples and the doc-tests use their methods and fields.
//!
//! Remove a path only together with its upgrade step in the changelog.

#![expect(unused_imports, reason = "a path that is gone does not compile, which is the test")]

use checker::eventual::{Error as _, check as _};
use checker::findings::Verdict as _;
use checker::findings::Verdict::Consistent as _;
use checker::history::Atom::{Integer as _, Null as _};
use checker::history::Op::{Acquire as _, Read as _, Write as _};
use checker::history::Output::{Ok as _, Value as _};
use checker::history::Value::Null as _;
use checker::history::{
    Atom as _, History as _, HistoryError as _, Op as _, Output as _, ReadOptions as _, Value as _,
};
use checker::linearizability::OnlineVerdict::Impossible as _;
use checker::linearizability::{OnlineCheck as _, OnlineVerdict as _, Options as _, check as _};
use checker::models::{KeyValue as _, ModelMismatch as _, Sequential as _};
use checker::properties::Observation::{Booted as _, Role as _};
use checker::properties::Role::Leader as _;
use checker::properties::{
    At as _, Observation as _, PROPERTIES as _, Properties as _, Role as _, Timing as _, Violation as _,
};
use checker::transactions::IsolationVerdict::{Consistent as _, Inconsistent as _};
use checker::transactions::Level::{Serializable as _, SnapshotIsolation as _};
use checker::transactions::{IsolationVerdict as _, Level as _, check as _};
use checker::{
    eventual as _, findings as _, history as _, linearizability as _, models as _, properties as _, transactions as _,
};
use exhaust::Ending::{Complete as _, Violated as _};
use exhaust::Repeats::AtMost as _;
use exhaust::{Bounds as _, Ending as _, QUOTAS as _, Quota as _, Repeats as _, Search as _, Step as _, System as _};
use raft_core::Body::{AppendEntries as _, InstallSnapshot as _, TimeoutNow as _};
use raft_core::Input::{Applied as _, Campaign as _, Message as _, Persisted as _, Propose as _, Timeout as _};
use raft_core::Outcome::Committed as _;
use raft_core::Output::{Answer as _, Apply as _, Persist as _, Restore as _, Send as _, TakeSnapshot as _};
use raft_core::Role::{Candidate as _, Follower as _, Leader as _, PreCandidate as _};
use raft_core::quorum::{majority as _, reached as _};
use raft_core::replica::{Output as _, Replica as _, Unreadable as _};
use raft_core::sessions::Admission::{New as _, Repeated as _, Unknown as _};
use raft_core::sessions::{Admission as _, Sessions as _};
use raft_core::wire::{Decoder as _, Encoder as _, Frame as _, Limits as _, WireError as _};
use raft_core::{
    Answer as _, Body as _, Config as _, DurableState as _, Entry as _, HardState as _, Input as _, Machine as _,
    Members as _, Message as _, NodeId as _, Options as _, Outcome as _, Output as _, Persist as _, Raft as _,
    RequestId as _, Role as _, Snapshot as _, Status as _, Time as _, replica as _, sessions as _, wire as _,
};
use simulator::FaultAction::{Crash as _, CrashAtDisk as _};
use simulator::FaultClass::{Crash as _, Loss as _};
use simulator::Target::{Node as _, Primary as _};
use simulator::trace::format::{Reader as _, TraceHeader as _};
use simulator::trace::{TraceEvent as _, format as _, format_value as _};
use simulator::{
    Client as _, ClientContext as _, ClientId as _, Context as _, DiskImage as _, DiskModel as _, Duration as _,
    FaultAction as _, FaultClass as _, FileId as _, Latency as _, LocalTime as _, Never as _, NodeId as _,
    Payload as _, PlannedFault as _, Process as _, Ratio as _, Stamp as _, Stream as _, SyncToken as _, Target as _,
    Time as _, TraceEvent as _, World as _, WorldConfig as _, trace as _,
};
use squall::check::Check as _;
use squall::decided::{Decided as _, DecidedAgrees as _};
use squall::kit::Vote::{Granted as _, Requested as _};
use squall::kit::{
    Change as _, DurableLog as _, HardState as _, Journal as _, MemoryLog as _, Options as _, Request as _,
    Response as _, SNAPSHOT_EVERY as _, Service as _, Storable as _, Vote as _, decode as _, defaults as _,
    encode as _, settings as _,
};
use squall::logbook::Role::{Candidate as _, Follower as _, Leader as _};
use squall::logbook::{LogWrite as _, Logbook as _, PROPERTIES as _, RecoveredState as _, Role as _, digest as _};
use squall::logs::forward_to as _;
use squall::operation::Operation::{Append as _, Read as _};
use squall::operation::Reply::{Done as _, Value as _};
use squall::operation::{Command as _, Operation as _, Reply as _, Store as _};
use squall::prelude::DataLoss::Rot as _;
use squall::prelude::Model::{
    AppendList as _, Kv as _, Lock as _, Orders as _, PriorityQueue as _, Queue as _, Register as _, Stack as _,
};
use squall::prelude::Observation::SessionApplied as _;
use squall::prelude::Operation::{Append as _, Call as _, Cas as _, Change as _, Read as _, Write as _};
use squall::prelude::Reply::{
    Answer as _, Done as _, NotLeader as _, Refused as _, Swapped as _, Unknown as _, Value as _,
};
use squall::prelude::SettingValue::{Flag as _, Number as _};
use squall::prelude::objects::Call::Queue as _;
use squall::prelude::objects::CallResult::Ok as _;
use squall::prelude::objects::QueueCall::{Dequeue as _, Enqueue as _};
use squall::prelude::objects::{Call as _, CallResult as _, QueueCall as _};
use squall::prelude::{
    Answer as _, Assumptions as _, Attempt as _, Broken as _, ClientId as _, Cluster as _, Command as _, Context as _,
    DataLoss as _, DiskError as _, DiskImage as _, Duration as _, EntryMark as _, File as _, FileId as _, Key as _,
    Model as _, Moment as _, Never as _, NodeId as _, NodeProgress as _, NodeStatus as _, Observation as _,
    Obstacle as _, Operation as _, OwnProperty as _, Payload as _, PlantedBug as _, Process as _, Property as _,
    Records as _, Reply as _, Reporter as _, Setting as _, SettingValue as _, Sometimes as _, Steadiness as _,
    Store as _, Survivors as _, SyncToken as _, System as _, SystemShape as _, Timers as _, Value as _, Watched as _,
    objects as _,
};
use squall::records::Records as _;
use squall::run::{RunOptions as _, guarded as _, run as _};
use squall::scenario::Model::Kv as _;
use squall::scenario::log::{SNAPSHOT_CHUNK as _, SNAPSHOT_TAIL as _, SNAPSHOT_THRESHOLD as _};
use squall::scenario::{KnownNames as _, Model as _, Scenario as _, SystemShape as _, find_warnings as _, parse as _};
use squall::swarm::resolve as _;
use squall::system::{
    Broken as _, Footprint as _, Info as _, Moment as _, PlantedBug as _, Property as _, Steadiness as _, Watched as _,
};
use squall::timers::Timers as _;
use squall::workload::Verdict::Linearizable as _;
use squall::workload::{
    Call as _, Commands as _, Past as _, Stream as _, Verdict as _, Workload as _, command as _, read_calls as _,
    reply as _,
};
use squall::{
    Registered as _, check as _, check_seeds as _, decided as _, kit as _, logbook as _, logs as _, main as _,
    operation as _, planted_bugs as _, prelude as _, records as _, register as _, run as _, scenario as _, swarm as _,
    system as _, timers as _, workload as _,
};
use squall_engine::check::Check as _;
use squall_engine::decided::{Decided as _, DecidedAgrees as _};
use squall_engine::kit::Vote::{Granted as _, Requested as _};
use squall_engine::kit::{
    Change as _, DurableLog as _, HardState as _, Journal as _, MemoryLog as _, Options as _, Request as _,
    Response as _, SNAPSHOT_EVERY as _, Service as _, Storable as _, Vote as _, decode as _, defaults as _,
    encode as _, settings as _,
};
use squall_engine::logbook::Role::{Candidate as _, Follower as _, Leader as _};
use squall_engine::logbook::{
    LogWrite as _, Logbook as _, PROPERTIES as _, RecoveredState as _, Role as _, digest as _,
};
use squall_engine::logs::forward_to as _;
use squall_engine::operation::Operation::{Append as _, Read as _};
use squall_engine::operation::Reply::{Done as _, Value as _};
use squall_engine::operation::{Command as _, Operation as _, Reply as _, Store as _};
use squall_engine::prelude::DataLoss::Rot as _;
use squall_engine::prelude::Model::{
    AppendList as _, Kv as _, Lock as _, Orders as _, PriorityQueue as _, Queue as _, Register as _, Stack as _,
};
use squall_engine::prelude::Observation::SessionApplied as _;
use squall_engine::prelude::Operation::{Append as _, Call as _, Cas as _, Change as _, Read as _, Write as _};
use squall_engine::prelude::Reply::{
    Answer as _, Done as _, NotLeader as _, Refused as _, Swapped as _, Unknown as _, Value as _,
};
use squall_engine::prelude::SettingValue::{Flag as _, Number as _};
use squall_engine::prelude::objects::Call::Queue as _;
use squall_engine::prelude::objects::CallResult::Ok as _;
use squall_engine::prelude::objects::QueueCall::{Dequeue as _, Enqueue as _};
use squall_engine::prelude::objects::{Call as _, CallResult as _, QueueCall as _};
use squall_engine::prelude::{
    Answer as _, Assumptions as _, Attempt as _, Broken as _, ClientId as _, Cluster as _, Command as _, Context as _,
    DataLoss as _, DiskError as _, DiskImage as _, Duration as _, EntryMark as _, File as _, FileId as _, Key as _,
    Model as _, Moment as _, Never as _, NodeId as _, NodeProgress as _, NodeStatus as _, Observation as _,
    Obstacle as _, Operation as _, OwnProperty as _, Payload as _, PlantedBug as _, Process as _, Property as _,
    Records as _, Reply as _, Reporter as _, Setting as _, SettingValue as _, Sometimes as _, Steadiness as _,
    Store as _, Survivors as _, SyncToken as _, System as _, SystemShape as _, Timers as _, Value as _, Watched as _,
    objects as _,
};
use squall_engine::records::Records as _;
use squall_engine::run::{RunOptions as _, guarded as _, run as _};
use squall_engine::scenario::Model::Kv as _;
use squall_engine::scenario::log::{SNAPSHOT_CHUNK as _, SNAPSHOT_TAIL as _, SNAPSHOT_THRESHOLD as _};
use squall_engine::scenario::{
    KnownNames as _, Model as _, Scenario as _, SystemShape as _, find_warnings as _, parse as _,
};
use squall_engine::swarm::resolve as _;
use squall_engine::system::{
    Broken as _, Footprint as _, Info as _, Moment as _, PlantedBug as _, Property as _, Steadiness as _, Watched as _,
};
use squall_engine::timers::Timers as _;
use squall_engine::workload::Verdict::{Linearizable as _, NotLinearizable as _};
use squall_engine::workload::{
    Call as _, Commands as _, Past as _, Stream as _, Verdict as _, Workload as _, command as _, read_calls as _,
    reply as _,
};
use squall_engine::{
    Registered as _, check as _, check_seeds as _, decided as _, kit as _, logbook as _, logs as _, operation as _,
    planted_bugs as _, prelude as _, records as _, register as _, run as _, scenario as _, swarm as _, system as _,
    timers as _, workload as _,
};
