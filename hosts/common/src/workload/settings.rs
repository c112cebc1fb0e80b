//! The keys of `[system]` that choose a workload and shape it.

use super::effect::{Effect, measure_watch};
use super::{DURABLE, Service, describe_unknown, levels};
use squall_run::binding::Origin;
use squall_run::prelude::{Duration, Setting, SettingValue, Time};
use squall_scenario::scenario::Scenario;
use std::fmt;

const SECOND: u64 = 1_000_000_000;

/// The largest rate, in requests a second.
pub const RATE_MAX: u32 = 100_000;

/// Which workload the clients run.
pub const WORKLOAD: Setting = Setting::text(
    "workload",
    "what clients ask of it: echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, txn-rw-register, \
     txn-list-append, kafka or, for a system file, effects",
);
/// The levels by which transactions are judged.
pub const ISOLATION: Setting = Setting::text_or(
    "isolation",
    "strict-serializable",
    "the levels that transactions must have, such as read-committed for a weaker store",
);
/// The wait before the final reads.
pub const CONVERGE: Setting = Setting::duration(
    "converge",
    10 * SECOND,
    (0, 600 * SECOND),
    "how long sets, counters and logs have after the faults, before the final reads",
)
.fixed();
/// Whether no read of a set or a counter may lag.
pub const CURRENT_READS: Setting = Setting::flag(
    "current_reads",
    false,
    "whether every read of a set or a counter must have all that was acknowledged or read before it began",
)
.fixed();
/// Whether a set may hold an element twice.
pub const DUPLICATES: Setting = Setting::flag(
    "duplicates",
    true,
    "whether a read of a set may hold an element more often than it was added",
)
.fixed();
/// Whether `lin-kv` uses compare-and-set.
pub const CAS: Setting = Setting::flag("cas", true, "whether a program of `lin-kv` has compare-and-set").fixed();
/// Whether `kafka` commits offsets.
pub const COMMITS: Setting =
    Setting::flag("commits", true, "whether a program of `kafka` keeps committed offsets").fixed();
/// The pace of clients that imitate Maelstrom's.
pub const RATE: Setting = Setting::count(
    "rate",
    0,
    (0, RATE_MAX),
    "the requests a second of all clients, which then behave like Maelstrom's; at 0, `workload.think` paces them",
)
.fixed();

/// The keys that a system file has. Its clients have no rate.
pub const FOR_CLIENTS: [Setting; 8] = [
    WORKLOAD,
    ISOLATION,
    CONVERGE,
    CURRENT_READS,
    DUPLICATES,
    DURABLE,
    CAS,
    COMMITS,
];

/// The workload of one scenario.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// What the clients ask for.
    pub service: Service,
    /// Valid names of levels, separated by commas.
    pub(super) isolation: &'static str,
    pub(super) has_cas: bool,
    pub(super) has_commits: bool,
    /// Only a set or a counter has this.
    pub(super) has_current_reads: bool,
    /// Only a set has this.
    pub(super) forbids_duplicates: bool,
    /// What must follow from a request of `effects`.
    pub(super) effects: &'static [Effect],
    /// When the last fault ends.
    pub faults_end: Time,
    /// Whether every node has a client of its own.
    pub has_client_per_node: bool,
    /// Requests a second. If there is a rate, the clients and the start of the nodes imitate Maelstrom's.
    pub rate: Option<u64>,
    converge: Duration,
}

/// Why a scenario has no valid workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingsError {
    /// `system.workload` is empty.
    NoWorkload,
    /// `system.workload` has this name, which is none of ours.
    UnknownWorkload(&'static str),
    /// `system.isolation` has an unknown level. The text names the known ones.
    UnknownLevel(String),
    /// The workload is `effects`, but there are none.
    NoEffects,
    /// There are effects, but the workload is this other one.
    StrayEffects(&'static str),
}

impl SettingsError {
    /// Returns the key whose value is wrong.
    pub fn key(&self) -> &'static str {
        match self {
            Self::NoWorkload | Self::UnknownWorkload(_) | Self::NoEffects | Self::StrayEffects(_) => "system.workload",
            Self::UnknownLevel(_) => "system.isolation",
        }
    }
}

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let workloads = Service::ALL.map(Service::name);
        match self {
            Self::NoWorkload => write!(
                f,
                "no workload is named: add --workload with one of {}",
                workloads.join(", ")
            ),
            Self::UnknownWorkload(name) => f.write_str(&describe_unknown("workload", name, &workloads)),
            Self::UnknownLevel(why) => write!(f, "`{}`: {why}", self.key()),
            Self::NoEffects => f.write_str(
                "the workload `effects` has nothing to check: add an [[effect]] to the system file, which says what \
                 must follow from a request",
            ),
            Self::StrayEffects(name) => write!(
                f,
                "the workload `{name}` does not check an [[effect]]: write `system.workload = \"effects\"`"
            ),
        }
    }
}

impl std::error::Error for SettingsError {}

impl Settings {
    /// Reads and checks the settings of a system that has no effects.
    ///
    /// # Errors
    /// Says what is missing or wrong, with a remedy.
    pub fn read(scenario: &Scenario) -> Result<Self, SettingsError> {
        Self::read_with_effects(scenario, &[])
    }

    /// Reads and checks the settings of a system file, which declares these `effects`.
    ///
    /// # Errors
    /// Says what is missing or wrong, with a remedy.
    pub fn read_with_effects(scenario: &Scenario, effects: &'static [Effect]) -> Result<Self, SettingsError> {
        let service = match read_word(scenario, &WORKLOAD) {
            "" => return Err(SettingsError::NoWorkload),
            name => Service::ALL
                .into_iter()
                .find(|service| service.name() == name)
                .ok_or(SettingsError::UnknownWorkload(name))?,
        };
        match (service, effects) {
            (Service::Effects, []) => return Err(SettingsError::NoEffects),
            (Service::Effects, _) | (_, []) => {}
            _ => return Err(SettingsError::StrayEffects(service.name())),
        }
        let isolation = match read_word(scenario, &ISOLATION) {
            // Only a run that an earlier release has stored names no level. These were the defaults then.
            "" if service == Service::TxnRegister => "read-committed",
            "" => "strict-serializable",
            names => names,
        };
        levels::parse_list(isolation).map_err(SettingsError::UnknownLevel)?;
        Ok(Self {
            service,
            isolation,
            has_cas: scenario.setting(&CAS) == SettingValue::Flag(true),
            has_commits: scenario.setting(&COMMITS) == SettingValue::Flag(true),
            has_current_reads: (service.is_set() || service.is_counter())
                && scenario.setting(&CURRENT_READS) == SettingValue::Flag(true),
            forbids_duplicates: service.is_set() && scenario.setting(&DUPLICATES) == SettingValue::Flag(false),
            effects,
            faults_end: Time(scenario.time.chaos_ns),
            has_client_per_node: scenario.workload.clients.largest() >= scenario.cluster.nodes.largest(),
            rate: read_optional(scenario, &RATE),
            converge: Duration(read_number(scenario, &CONVERGE)),
        })
    }

    /// Returns the levels of isolation that the history is held to, if it has transactions.
    pub fn find_isolation(&self) -> Option<&'static str> {
        matches!(self.service, Service::TxnRegister | Service::TxnList).then_some(self.isolation)
    }

    /// Returns how long the clients wait after the faults, before their last requests or observations.
    pub fn wait(&self) -> Duration {
        if self.service.is_eventual() {
            self.converge
        } else {
            measure_watch(self.effects)
        }
    }
}

/// Gives a new run the default level in place of an empty one, as a scenario has that was copied from an old trace.
pub fn bind(scenario: &mut Scenario, origin: Origin) {
    if origin == Origin::Scenario && read_word(scenario, &ISOLATION).is_empty() {
        scenario.set(&ISOLATION, ISOLATION.default());
    }
}

/// Reads a setting that is a text. One that the system lacks is empty.
pub fn read_word(scenario: &Scenario, setting: &Setting) -> &'static str {
    match scenario.setting(setting) {
        SettingValue::Word(word) => word,
        _ => "",
    }
}

/// Reads a setting that is a number.
pub fn read_number(scenario: &Scenario, setting: &Setting) -> u64 {
    match scenario.setting(setting) {
        SettingValue::Number(number) => number,
        _ => 0,
    }
}

/// Reads a number that is off at 0.
pub fn read_optional(scenario: &Scenario, setting: &Setting) -> Option<u64> {
    Some(read_number(scenario, setting)).filter(|number| *number > 0)
}
