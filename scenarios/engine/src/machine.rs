//! The machine that a node believes it runs on: its date, uptime, process ID, host name and number of cores.
//!
//! A host that runs other people's code declares [`DATE`] and [`CORES`] among its settings, and shows each boot of a
//! node its [`Identity`]. An identity draws nothing from the seed, so it moves no other choice of a run, and a capsule
//! needs only the settings to repeat it.

use simulator::Endpoint;
use squall_run::system::Cluster;
use squall_scenario::scenario::Setting;
use std::time::Duration;

/// `system.date`, with the usual default.
pub const DATE: Setting = date("2027-01-01");

/// Declares `system.date` with another default.
pub const fn date(default: &'static str) -> Setting {
    Setting::date(
        "date",
        default,
        "what the wall clocks read when a run begins, in UTC: a day, or a time such as 2027-03-01T12:00:00Z",
    )
}

/// `system.cores`.
pub const CORES: Setting = Setting::count("cores", 8, (1, 1024), "the number of cores that each node sees").fixed();

/// Programs subtract from the monotonic clock, and expect that to work.
const UPTIME_MIN: Duration = Duration::from_secs(30 * 86_400);
/// How much longer each machine has been up than the one before. Monotonic clocks of two machines cannot be compared.
const UPTIME_STEP: Duration = Duration::from_secs(3_671);
/// How far each wall clock is ahead of the one before. Programs seed their generators with the time, often in
/// microseconds. It is far less than a message takes, so that clocks without faults still agree on what came first.
const EPOCH_STEP: Duration = Duration::from_nanos(1_009);
/// Linux gives out no ID above 2^22, so a signal to a simulated process reaches nobody.
const PROCESS_ID_MIN: u32 = 5_000_000;
/// How many IDs each machine has. It is prime, so that IDs also differ in their low bits, which programs often keep.
const PROCESS_IDS: u32 = 10_007;

/// What one boot of a node or a client can learn about its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// The wall clock when the run begins, since 1970. It differs between nodes, but not between boots.
    pub epoch: Duration,
    /// The monotonic clock when the run begins, in whole seconds. It differs between nodes, but not between boots.
    pub uptime: Duration,
    /// It differs between nodes and between boots, and fits an `i32`.
    pub process_id: u32,
    /// The name that was given, or else one such as `n0` or `c0`.
    pub host_name: String,
    /// At least 1.
    pub cores: u16,
}

impl Identity {
    /// Returns the identity of `endpoint` in boot number `boots`.
    ///
    /// # Panics
    /// Panics if the system does not declare the two settings of this module.
    pub fn new(cluster: &Cluster<'_>, endpoint: Endpoint, boots: u32, name: Option<&str>) -> Self {
        let machine = match endpoint {
            Endpoint::Node(node) => u32::from(node.0),
            Endpoint::Client(client) => u32::from(cluster.nodes()) + u32::from(client.0),
        };
        let first_life = Self {
            epoch: read_date(cluster) + EPOCH_STEP * machine,
            uptime: UPTIME_MIN + UPTIME_STEP * machine,
            process_id: PROCESS_ID_MIN + PROCESS_IDS * machine,
            host_name: name.map_or_else(|| endpoint.to_string(), str::to_owned),
            cores: u16::try_from(cluster.number(CORES.name)).expect("the setting's bounds fit"),
        };
        first_life.at_boot(boots)
    }

    /// Returns the identity of the same node in boot number `boots`.
    #[must_use]
    pub fn at_boot(mut self, boots: u32) -> Self {
        let life = (self.process_id - PROCESS_ID_MIN) % PROCESS_IDS;
        self.process_id = self.process_id - life + boots % PROCESS_IDS;
        self
    }
}

/// Returns `system.date` as the time since 1970.
///
/// # Panics
/// Panics if the system does not declare it.
pub fn read_date(cluster: &Cluster<'_>) -> Duration {
    Setting::parse_date(cluster.word(DATE.name)).expect("a date was checked when it was read")
}
