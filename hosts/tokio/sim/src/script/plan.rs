//! Checks a [`Sim`], and makes a scenario of it.

use super::{Fault, Sim};
use crate::lock;
use simulator::Endpoint;
use squall_run::prelude::*;
use squall_scenario::scenario::{self, KnownNames, Scenario};
use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::{Mutex, OnceLock};

const HOSTS_MAX: usize = scenario::MAX_NODES as usize;
const CLIENTS_MAX: usize = 4 * HOSTS_MAX;
/// The shortest phase of faults that a scenario may have.
const CHAOS_MIN_MS: u64 = 100;
/// The longest one.
const CHAOS_MAX_MS: u64 = 600_000;
/// A run lasts at most a day, with its faults.
const TIMEOUT_MAX: std::time::Duration = std::time::Duration::from_hours(23);

/// A test that is ready to run. It is leaked, like every registered system.
pub(crate) struct Plan {
    pub sim: AssertUnwindSafe<Sim>,
    /// The name of its system, of its scenario and of its folder of capsules.
    pub name: String,
    pub names: Vec<(String, Endpoint)>,
    /// Its scenario without random faults.
    pub calm: OnceLock<Scenario>,
}

impl Plan {
    /// Checks a test's sizes and names, and gives each host and client its endpoint.
    pub(crate) fn new(mut sim: Sim) -> Result<&'static Self, String> {
        if sim.hosts.is_empty() && sim.faults.is_empty() {
            // A test may have only clients, but the simulator needs a node.
            sim = sim.host("no-host", || async { Ok(()) });
        }
        if !(1..=HOSTS_MAX).contains(&sim.hosts.len()) || !(1..=CLIENTS_MAX).contains(&sim.clients.len()) {
            return Err(format!(
                "a test needs 1 to {HOSTS_MAX} hosts and 1 to {CLIENTS_MAX} clients, but has {} and {}",
                sim.hosts.len(),
                sim.clients.len()
            ));
        } else if sim.timeout > TIMEOUT_MAX {
            return Err("a test's timeout can be at most 23 hours".to_owned());
        } else if sim.seeds == 0 {
            return Err("a test needs at least one seed".to_owned());
        }
        let hosts = sim.hosts.iter().zip((0..).map(|id| Endpoint::from(NodeId(id))));
        let clients = sim.clients.iter().zip((0..).map(|id| Endpoint::from(ClientId(id))));
        let mut names: Vec<(String, Endpoint)> = Vec::new();
        for (program, endpoint) in hosts.chain(clients) {
            let name = program.name.clone();
            let is_taken = name == "localhost" || names.iter().any(|(other, _)| other.eq_ignore_ascii_case(&name));
            if is_taken || name.is_empty() || name.parse::<std::net::IpAddr>().is_ok() {
                return Err(format!(
                    "\"{name}\" cannot name a host or a client: give each a name of its own, which is not an address"
                ));
            }
            names.push((name, endpoint));
        }
        Ok(Box::leak(Box::new(Self {
            sim: AssertUnwindSafe(sim),
            name: choose_name(),
            names,
            calm: OnceLock::new(),
        })))
    }

    pub(crate) fn count_hosts(&self) -> u16 {
        self.sim.hosts.len() as u16
    }

    pub(crate) fn has_binary(&self) -> bool {
        self.sim.hosts.iter().any(|host| host.binary.is_some())
    }

    pub(crate) fn name_of(&self, endpoint: Endpoint) -> &str {
        let found = self.names.iter().find(|(_, known)| *known == endpoint);
        found.map_or("", |(name, _)| name)
    }

    /// Returns the scenario. It has the random faults if it is given the length of a run without them.
    pub(crate) fn describe(&self, known: &KnownNames, length_ms: Option<u64>) -> Result<Scenario, String> {
        let sim = &self.sim;
        let faults = if length_ms.is_some() { &sim.faults[..] } else { &[] };
        let FaultTimes { longest_ms, chaos_ms } = FaultTimes::new(length_ms.unwrap_or(0), sim.timeout);
        let may_break = faults.contains(&Fault::Partitions) || faults.contains(&Fault::Loss);
        let mut text = format!(
            r#"schema = "squall-scenario/1"
            name = "{name}"
            system.resets = "{resets}%"
            system.task_delays = ["5%", "40%"]
            cluster.nodes = {hosts}
            workload.clients = {clients}
            time = {{ chaos = "{chaos_ms}ms", settle = "600s", max_time = "86400s" }}
            disk.directory_sync = true
            [network]
            clients = "datagrams"
            latency = "1ms..5ms"
            client_latency = "1ms..5ms"
            "#,
            name = self.name,
            resets = if may_break { 5 } else { 0 },
            hosts = sim.hosts.len(),
            clients = sim.clients.len(),
        );
        if faults.contains(&Fault::Loss) {
            text += "loss = \"5%\"\nduplicate = \"5%\"\nreorder = \"5%\"\n";
        }
        for fault in faults {
            let kind = match fault {
                Fault::Partitions => "kind = \"isolate\"\nclients = true",
                Fault::Crashes => "kind = \"crash\"",
                Fault::Pauses => "kind = \"pause\"",
                // It is a setting of the network, above.
                Fault::Loss => continue,
            };
            let shortest_ms = longest_ms / 8;
            text += &format!("[[fault]]\n{kind}\ntarget = \"any\"\n");
            text += &format!("every = \"{shortest_ms}ms..{longest_ms}ms\"\nfor = \"1ms..{longest_ms}ms\"\n");
        }
        let mut scenario =
            scenario::parse(&self.name, &text, &sim.settings, known).map_err(|error| error.to_string())?;
        if let Some(name) = self.find_unused_choice(&scenario) {
            return Err(format!(
                "`system.choices` lists `{name}`, but no binary has {{{name}}}: put it in an argument, a variable \
                 or a file"
            ));
        }
        // A saved run replays with the faults and settings that it had then. This hash shows if they have changed.
        let asked = format!("{:?} {:?}", sim.faults, sim.settings);
        let hash = squall_run::logbook::digest(asked.as_bytes(), 0);
        scenario.about = format!("A test whose faults and settings have the hash {hash:016x}.");
        Ok(scenario)
    }

    fn find_unused_choice(&self, scenario: &Scenario) -> Option<&'static str> {
        let mut texts = Vec::new();
        for host in &self.sim.hosts {
            // A closure may start a binary that is not known here, and that may use any choice.
            texts.extend(host.binary.as_ref()?.list_texts());
        }
        scenario.named_choices().find_unused(&texts)
    }
}

/// The timing of a test's random faults.
struct FaultTimes {
    /// The longest that one fault lasts, and the longest interval between two of a kind.
    longest_ms: u64,
    /// How long faults keep coming.
    chaos_ms: u64,
}

impl FaultTimes {
    /// Fits the faults to a test that takes `calm_ms` without them.
    fn new(calm_ms: u64, timeout: std::time::Duration) -> Self {
        // No single fault may use up the timeout, since TCP then waits about as long again.
        let quarter_timeout_ms = timeout.as_millis() as u64 / 4;
        // The shortest interval is an eighth of this, and must not round to zero.
        let longest_ms = calm_ms.min(quarter_timeout_ms).clamp(8, CHAOS_MAX_MS);
        // Faults go on for as long as the clients need without them, and up to four times as long if that is brief.
        let chaos_ms = (4 * longest_ms)
            .min(quarter_timeout_ms)
            .max(calm_ms)
            .clamp(CHAOS_MIN_MS, CHAOS_MAX_MS);
        Self { longest_ms, chaos_ms }
    }
}

/// Returns the name of the running test in kebab case, with a number if it has had a simulation before.
fn choose_name() -> String {
    const LENGTH_MAX: usize = 56;
    static TAKEN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    // Rust's test harness names each thread after its test.
    let test = std::thread::current().name().unwrap_or("test").to_lowercase();
    let words: Vec<&str> = test
        .split(|letter: char| !letter.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect();
    let mut base = words.join("-");
    if base.len() > LENGTH_MAX || !test.is_ascii() {
        // The name loses letters, so a hash keeps it apart from those of other tests.
        let hash = squall_run::logbook::digest(test.as_bytes(), 0) as u32;
        let suffix = format!("x{hash:08x}");
        base.truncate(LENGTH_MAX - suffix.len());
        base += &suffix;
    }
    let mut taken = lock(&TAKEN);
    let mut name = base.clone();
    for number in 2.. {
        if taken.insert(name.clone()) {
            break;
        }
        name = format!("{base}-sim{number}");
    }
    name
}
