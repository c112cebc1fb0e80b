//! `system.durable`: what a system claims that its confirmed writes survive, and the faults that keep to that claim.

use simulator::Ratio;
use simulator::internal::supervisor::Shutdown;
use squall_scenario::scenario::{FaultKind, Scenario, Setting, SettingValue};

/// The claim.
pub const DURABLE: Setting = Setting::flag_or(
    "durable",
    &["kill", "stop"],
    "what acknowledged writes survive: power cuts (true), SIGKILL, a graceful stop or no restart (false)",
);

/// What confirmed writes survive. Each claim includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Durability {
    /// The user has not said.
    Unstated,
    /// `false`.
    Nothing,
    /// `"stop"`.
    Stop,
    /// `"kill"`.
    Kill,
    /// `true`.
    PowerCut,
}

impl Durability {
    /// Returns the claim of a scenario.
    pub fn of(scenario: &Scenario) -> Self {
        match scenario.setting(&DURABLE) {
            SettingValue::Flag(true) => Self::PowerCut,
            SettingValue::Word("kill") => Self::Kill,
            SettingValue::Word("stop") => Self::Stop,
            SettingValue::Flag(false) => Self::Nothing,
            _ => Self::Unstated,
        }
    }

    /// Returns whether a process that ends like this must have kept all that it has confirmed.
    pub fn survives(self, shutdown: Shutdown) -> bool {
        self >= match shutdown {
            Shutdown::Gentle | Shutdown::Overdue => Self::Stop,
            Shutdown::Kill => Self::Kill,
            Shutdown::PowerCut => Self::PowerCut,
        }
    }

    /// Returns the least claim with which a built-in scenario has this fault, or `None` if it ends no process. A crash
    /// counts as a kill, which [`keep_page_cache`] makes of it.
    pub fn needed_for(kind: &FaultKind) -> Option<Self> {
        match kind {
            FaultKind::RollingRestart { .. } | FaultKind::Upgrade { .. } => Some(Self::Stop),
            // A failed sync loses writes from the page cache.
            FaultKind::PowerLoss { .. } | FaultKind::Wipe { .. } | FaultKind::DiskError { .. } => Some(Self::PowerCut),
            // A correct server may exit when its disk is full.
            FaultKind::DiskFull { .. } => Some(Self::Kill),
            _ if kind.restarts_nodes() => Some(Self::Kill),
            _ => None,
        }
    }
}

/// Makes each `crash` and `crash-at-disk` of a scenario kill the processes, and leave the power on.
pub fn keep_page_cache(scenario: &mut Scenario) {
    scenario.disk.model.kill = Ratio::ONE;
}
