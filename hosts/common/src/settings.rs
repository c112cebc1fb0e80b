//! The keys of `[system]` that say how sockets and threads are disturbed.

use simulator::internal::delays::Delays;
use squall_engine::internal::machine;
use squall_scenario::scenario::{Scenario, Setting, SettingValue};

/// The longest delay of a task or a thread, in nanoseconds.
const DELAY_MAX: u64 = 16_000_000;

/// Runtimes start a thread for each core. Two can race, and each further one slows every start and most events.
pub const FEW_CORES: Setting = Setting::count(machine::CORES.name, 2, (1, 1024), machine::CORES.about).fixed();

/// `system.timer_slack`.
pub const TIMER_SLACK: Setting = Setting::duration(
    "timer_slack",
    0,
    (0, 1_000_000_000),
    "how long a sleep lasts at least, and how late a timeout may end. With 2ms, Go makes a quarter of the events",
)
.fixed();

const RATES: &[SettingValue] = &[
    SettingValue::Number(0),
    SettingValue::Number(50_000),
    SettingValue::Number(500_000),
];

/// `system.partial_io`.
pub const PARTIAL_IO: Setting = Setting::ratio(
    "partial_io",
    50_000,
    (0, 1_000_000),
    "the share of reads and writes, of sockets and files, that handle only a part of the bytes",
)
.drawn(RATES)
.noise();

/// `system.resets`.
pub const RESETS: Setting = Setting::ratio(
    "resets",
    50_000,
    (0, 1_000_000),
    "the chance that a connection breaks, each time that TCP has to send something again",
)
.drawn(RATES);

/// `system.accept_errors`.
pub const ACCEPT_ERRORS: Setting = Setting::ratio(
    "accept_errors",
    0,
    (0, 1_000_000),
    "the share of connections for which `accept` first fails, as it does when a process has too many open files",
);

/// `system.task_delays`.
pub const TASK_DELAYS: Setting = Setting::ratio(
    "task_delays",
    50_000,
    (0, 1_000_000),
    "the share of events after which a process is busy for a moment, or one of its tasks runs late",
)
.drawn(&[
    SettingValue::Number(10_000),
    SettingValue::Number(50_000),
    SettingValue::Number(250_000),
])
.noise();

/// Returns the delays of a scenario in which [`TASK_DELAYS`] is `ppm`.
pub fn make_delays(ppm: u64, scenario: &Scenario) -> Delays {
    Delays {
        ppm: ppm as u32,
        // Delays do not end with the faults, so they must stay well below the program's timeouts.
        longest: DELAY_MAX.min(scenario.cluster.election.min_ns / 8),
    }
}

/// The time for a crash that comes long after a start. As noise, it is among the first things that a shrinker removes.
pub const SOAK: Setting = Setting::duration(
    "soak",
    0,
    (0, 3_600_000_000_000),
    "how long the servers run on without clients once they have recovered, so that a late crash shows",
)
.noise()
.fixed();
