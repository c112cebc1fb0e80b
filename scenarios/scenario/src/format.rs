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

pub use crate::assumptions::shape::SystemShape;
pub use crate::assumptions::{Assumptions, DataLoss};
pub use crate::ineffective::{Ineffective, idle};
pub use crate::keys::form::{Form, SchemaKey};
pub use crate::keys::retired::find_successor;
pub use crate::spec::cue::Cue;
pub use crate::spec::fault::{
    Direction, Fault, FaultDescription, FaultKind, Fires, Identity, RotForm, Signalling, Split, Thaw, Trigger, When,
};
pub use crate::spec::flips::{Flip, Flips};
pub use crate::spec::group::NodeGroup;
pub use crate::spec::impair::{Impaired, Impairment};
pub use crate::spec::known::{CLUSTER_KEYS, KnownNames};
pub use crate::spec::limits::{MAX_FAULTS, MAX_NODES, MAX_ORDERS, MAX_TEXT, SCHEMA};
pub use crate::spec::links::{Links, Shape};
pub use crate::spec::log;
pub use crate::spec::log::LogRules;
pub use crate::spec::named::{Groups, NamedLinks};
pub use crate::spec::pace::Pace;
pub use crate::spec::range::{Choice, DurationRange, OffsetRange};
pub use crate::spec::rate::{Expected, Rate};
pub use crate::spec::scenario::{Alternatives, DEADLINES, Scenario};
pub use crate::spec::sections::{
    Budget, Clock, Cluster, Damage, Disk, Expect, Mix, Model, Network, Operator, Order, OrderMix, PermanentLoss,
    ProgressDemand, Recovery, ScriptedOrder, Swarm, Timing, Verdict, Workload,
};
pub use crate::spec::setting::{Setting, SettingValue};
pub use crate::spec::settings::{NodeOverrides, Settings};
pub use crate::spec::target::{Side, Target};
pub use crate::syntax::choices::NamedChoices;
pub use crate::syntax::document::{has_key, line_of};
pub use crate::syntax::error::SKIP_ALSO;
pub use crate::syntax::error::{Place, Problem, ScenarioError};
pub use crate::syntax::nearest::nearest;
pub use crate::syntax::quantity::QuantityError;
pub use crate::syntax::section::MAX_CHOICES;
pub use crate::syntax::warning::Warning;
pub use crate::text::catalog::{Builtin, FOR_ANY_SYSTEM, UnknownScenario};
pub use crate::text::parse::{parse, parse_stored};
pub use crate::text::schema::{json_schema, keys};
pub use crate::warnings::{find_breach_warnings, find_warnings};
