//! The keys of `[system]`, and the other names that a scenario of real servers may use.

use simulator::{DiskEffect, FaultClass};
use squall_engine::internal::capsule::system_text;
use squall_engine::internal::machine;
use squall_hosting::settings::{self, ACCEPT_ERRORS, FEW_CORES, RESETS, SOAK, TASK_DELAYS};
use squall_hosting::workload::{self, Durability};
use squall_run::situations::Situation;
use squall_scenario::scenario::SettingValue::{self, Number};
use squall_scenario::scenario::{KnownNames, Scenario, Setting};
use squall_scenario::swarm;
use std::sync::LazyLock;

/// A stored run has this, so that a replay can say whether the file has changed.
pub(crate) const FILE: Setting = Setting::text(
    system_text::SETTING,
    "the hash of the system file, which Squall fills in",
);

/// The same for its images.
pub(crate) const IMAGES: Setting = Setting::text(
    "images",
    "the digests of the container images of the system file, which Squall fills in",
);

/// The same for the overrides with which the file was read, so that a replay or a worker reads it alike.
pub(crate) const OVERRIDES: Setting = Setting::text(
    "overrides",
    "the values of `--set` that count as a part of the system file, which Squall fills in",
);

/// Linux cuts a small write short only when its buffer is full, and some servers take that for a broken connection. So
/// only a scenario that asks for it has them.
pub(crate) const PARTIAL_IO: Setting =
    Setting::ratio(settings::PARTIAL_IO.name, 0, (0, 1_000_000), settings::PARTIAL_IO.about).noise();

/// One core and long sleeps make a run about half as costly, but either could hide a bug. So only most boots have them.
const CORES: Setting = FEW_CORES.drawn_at_boot(&[Number(1), Number(1), Number(1), Number(2), Number(2), Number(4)]);
const TIMER_SLACK: Setting = settings::TIMER_SLACK.drawn_at_boot(&[
    Number(50_000),
    Number(2_000_000),
    Number(2_000_000),
    Number(2_000_000),
    Number(4_000_000),
    Number(4_000_000),
]);

pub(crate) const HOLDS: Setting = Setting::flag(
    "holds",
    false,
    "whether threads are held at drawn instructions and calls, as in `races`. A system file that says false is \
     swept without that scenario, and its programs get no breakpoint",
)
.noise()
.fixed();

const OF_MACHINES: [Setting; 17] = [
    FILE,
    IMAGES,
    OVERRIDES,
    SOAK,
    Setting::CHOICES,
    Setting::BOOT,
    Setting::FIRST_BOOT_FAULTS,
    HOLDS,
    squall_run::watchdog::LOOPS,
    squall_run::follow_up::FOLLOW_UP,
    PARTIAL_IO,
    RESETS,
    ACCEPT_ERRORS,
    TASK_DELAYS,
    machine::DATE,
    CORES,
    TIMER_SLACK,
];

pub(crate) fn list() -> Vec<Setting> {
    [&workload::settings::FOR_CLIENTS[..], &OF_MACHINES].concat()
}

/// The names that the scenarios of any system file may use. The engine knows a file's own names only once its system is
/// registered, which is too late for fitting the built-in scenarios, and the schema is of no particular file.
pub(crate) static KNOWN: LazyLock<KnownNames> = LazyLock::new(|| {
    let settings: &[Setting] = list().leak();
    let system_keys = ["name"].into_iter().chain(settings.iter().map(|setting| setting.name));
    let of_disk = DiskEffect::ALL.iter().map(|effect| effect.name());
    KnownNames {
        fault_classes: Vec::from_iter(FaultClass::ALL.iter().map(|class| class.name())).leak(),
        situations: Vec::from_iter(Situation::NAMES.into_iter().chain(of_disk)).leak(),
        swarm_classes: Vec::from_iter(swarm::CLASSES.iter().map(|class| class.name)).leak(),
        message_kinds: &squall_net::packet::KINDS,
        settings,
        system_keys: Vec::from_iter(system_keys).leak(),
        has_files: true,
        // The built-in scenarios have stops, but name no process.
        processes: Some(&[]),
        // No file can have this name.
        ..KnownNames::new("real servers")
    }
});

/// Returns whether the servers claim to keep their data over some kind of restart.
pub(crate) fn is_durable(scenario: &Scenario) -> bool {
    Durability::of(scenario) >= Durability::Stop
}

pub(crate) fn has_first_boot_faults(scenario: &Scenario) -> bool {
    scenario.setting(&Setting::FIRST_BOOT_FAULTS) == SettingValue::Flag(true)
}
