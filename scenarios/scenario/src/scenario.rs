//! The parser of scenarios, and the types that it returns. `squall::scenario` introduces the format.

pub use crate::assumptions::breach::Breach;
pub use crate::assumptions::shape::SystemShape;
pub use crate::assumptions::{Assumptions, DataLoss, register_assumptions};
pub use crate::ineffective::{Ineffective, idle, idle_after_runs};
pub use crate::keys::fault::call::suggest_file_effects;
pub use crate::keys::form::{Form, SchemaKey};
pub use crate::keys::retired::find_successor;
pub use crate::source::{ScenarioSource, to_source};
pub use crate::spec::cue::{Cue, Kinds};
pub use crate::spec::disk_defaults::DiskDefaults;
pub use crate::spec::fault::{
    Direction, Fault, FaultDescription, FaultKind, Fires, Identity, Rolled, RotForm, Signalling, Split, Thaw, Trigger,
    When,
};
pub use crate::spec::fault_list::find_aim;
pub use crate::spec::flips::{Flip, Flips};
pub use crate::spec::group::NodeGroup;
pub use crate::spec::impair::{Impaired, Impairment};
pub use crate::spec::known::{CLUSTER_KEYS, KnownNames};
pub use crate::spec::late::order_path;
pub use crate::spec::limits::{MAX_FAULTS, MAX_NODES, MAX_ORDERS, MAX_TEXT, SCHEMA, small};
pub use crate::spec::links::{Links, Shape};
pub use crate::spec::log::{self, LogRules};
pub use crate::spec::named::{Groups, NamedLinks};
pub use crate::spec::pace::Pace;
pub use crate::spec::processes::HostedProcess;
pub use crate::spec::progress::{ProgressTimes, WORKING_LOSS_MAX_PPM, raise_progress_bound};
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
pub use crate::swarm::probe::{Prober, install as install_prober};
pub use crate::syntax::choices::NamedChoices;
pub use crate::syntax::document::{has_key, line_of};
pub use crate::syntax::error::{Place, Problem, SKIP_ALSO, ScenarioError};
pub use crate::syntax::nearest::nearest;
pub use crate::syntax::quantity::QuantityError;
pub use crate::syntax::section::{MAX_CHOICES, numbered};
pub use crate::syntax::warning::Warning;
pub use crate::text::catalog::{Builtin, FOR_ANY_SYSTEM, FOR_CLAIMED_PROGRESS, UnknownScenario};
pub use crate::text::parse::{parse, parse_of_capsule, parse_stored};
pub use crate::text::schema::{json_schema, keys};
pub use crate::warnings::progress::{find_untestable_catching_up, find_untestable_progress};
pub use crate::warnings::{find_breach_warnings, find_warnings};
