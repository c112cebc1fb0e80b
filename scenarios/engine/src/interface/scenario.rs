//! The scenario file format, and the catalogue of built-in scenarios.
//!
//! A scenario is a TOML file that describes a cluster, its environment, the client workload, the faults to inject and
//! the properties that must hold. [`parse`] turns it into a typed, bounds-checked [`Scenario`] with all defaults filled
//! in. Parsing is strict: an unknown key, a number without a unit or an out-of-range value is a [`ScenarioError`] that
//! shows the line and suggests a fix.
//!
//! ```toml
//! schema = "squall-scenario/1"
//! name = "leader-crash"
//!
//! [cluster]
//! nodes = [3, 5]              # a list may stand for any single value: each seed draws one
//!
//! [network]
//! latency = "1ms..10ms"       # ranges of durations are drawn per use; both ends are included
//! loss = "0.5%"
//!
//! [[fault]]
//! kind = "crash"
//! target = "leader"
//! every = "2s..4s"
//! for = "500ms..1s"
//! ```
//!
//! This module defines the format and runs nothing. Names defined elsewhere in the project, such as properties and
//! fault classes, are passed in as [`KnownNames`].

pub use squall_scenario::scenario::{
    Alternatives, Assumptions, Budget, Builtin, Choice, Clock, Cluster, Damage, DataLoss, Direction, Disk,
    DurationRange, Expect, Expected, FOR_ANY_SYSTEM, Fault, FaultKind, Fires, Flip, Flips, Groups, Identity, Impaired,
    Impairment, KnownNames, Links, LogRules, Mix, Model, NamedLinks, Network, NodeGroup, NodeOverrides, OffsetRange,
    Operator, Order, OrderMix, PermanentLoss, Place, Problem, ProgressDemand, QuantityError, Rate, Recovery, RotForm,
    Scenario, ScenarioError, ScriptedOrder, Setting, SettingValue, Settings, Shape, Side, Signalling, Split, Swarm,
    SystemShape, Target, Thaw, Timing, Trigger, UnknownScenario, Verdict, Warning, When, Workload, find_warnings,
    parse,
};

/// Settings of snapshots that any replicated log can list in `System::settings`.
pub mod log {
    pub use squall_scenario::scenario::log::{
        MAX_ENTRIES_PER_APPEND, MAX_INFLIGHT, PRE_VOTE, SNAPSHOT_CHUNK, SNAPSHOT_TAIL, SNAPSHOT_THRESHOLD,
    };
}
