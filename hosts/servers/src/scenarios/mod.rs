//! Fits the built-in scenarios to a system file.
//!
//! They were written for nodes that elect a leader within 300 ms and answer in microseconds of real time. A real server
//! notices no fault that short, and each of its requests costs milliseconds. So faults get longer with the file's
//! `cluster.election`, and clients fewer and slower. The engine then fits the size of the cluster, and `mix` varies
//! each run. `plan` orders and weighs the scenarios of a default sweep.

mod episodes;
pub(crate) mod mix;
pub(crate) mod plan;
#[cfg(test)]
mod tests;

use crate::file::{self, File};
use crate::settings::KNOWN;
use simulator::Ratio;
use squall_hosting::scenarios::{OF_CLUSTER, OF_SINGLE};
use squall_hosting::workload::{Durability, keep_page_cache};
use squall_scenario::fitting::{Fitting, list_paces};
use squall_scenario::scenario::{
    self, Choice, DEADLINES, DurationRange, FOR_ANY_SYSTEM, Fault, FaultKind, Flips, Rolled, Scenario, Target, Trigger,
    When,
};
use toml::Value;

/// All durations here are in nanoseconds, as in a scenario.
const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;

/// The election timeout of a file that names none. A single server has no election, so its faults keep their length.
const ELECTION_OF_CLUSTER: DurationRange = millis(1_000, 2_000);
const ELECTION_OF_SINGLE: DurationRange = millis(300, 600);
/// With this election timeout, faults keep their length. It is twice the generic one, so that runs stay short.
const ELECTION_UNSCALED: u64 = 600 * MILLISECOND;
/// The fault phase of most seeds of `kills` and `deploys`.
const STOPS_CHAOS: u64 = 15 * SECOND;
const CLIENTS: u32 = file::CLIENTS as u32;
/// About how many operations the clients of one run begin together.
const OPERATIONS: u32 = 300;
/// Those of `races` begin this many times as many.
const RACES_HASTE: u64 = 4;
/// Real servers are busy even when they are idle.
const EVENTS_MAX: i64 = 5_000_000;

const CALLS: (&str, &str) = ("calls", include_str!("../../scenarios/calls.toml"));
const KILLS: (&str, &str) = ("kills", include_str!("../../scenarios/kills.toml"));
const DEPLOYS: (&str, &str) = ("deploys", include_str!("../../scenarios/deploys.toml"));
const RACES: (&str, &str) = ("races", include_str!("../../scenarios/races.toml"));
const LEADER_PAUSES: (&str, &str) = ("leader-pauses", include_str!("../../scenarios/leader-pauses.toml"));
const SITUATIONS: (&str, &str) = ("situations", include_str!("../../scenarios/situations.toml"));
const FIRST_BOOT: (&str, &str) = ("first-boot", include_str!("../../scenarios/first-boot.toml"));

/// They need an operator's commands, or a promise that a system file cannot make.
const UNFIT: [&str; 3] = ["steady", "steady-operator", "pairwise"];
/// They depose leaders, and have nothing else that other scenarios lack.
const ABOUT_LEADERS: [&str; 2] = ["rivals", LEADER_PAUSES.0];

#[derive(Default)]
pub(crate) struct Catalogue {
    /// The name and text of each scenario.
    pub fitted: Vec<(&'static str, &'static str)>,
    /// Those of them that a default sweep leaves out. A user may still ask for them by name.
    pub left_out: Vec<&'static str>,
}

/// The times of a system file, by which its scenarios are scaled.
struct Pace {
    /// The longest election timeout.
    election: u64,
    /// `time.chaos`, if the file sets it.
    chaos: Option<u64>,
}

impl Pace {
    fn of(file: &File) -> Self {
        let election = find_longest(file, "cluster.election", |read| read.cluster.election.max_ns);
        Self {
            election: election.unwrap_or(find_usual_election(file).max_ns),
            chaos: find_longest(file, "time.chaos", |read| read.time.chaos_ns),
        }
    }

    /// Returns the longest fault phase, unless the file sets one: time for ten elections.
    fn chaos_max(&self) -> u64 {
        (10 * self.election).max(10 * SECOND)
    }

    /// Makes a duration as much longer as elections are. None gets shorter.
    fn lengthen(&self, duration: u64) -> u64 {
        scale(duration, self.election.max(ELECTION_UNSCALED), ELECTION_UNSCALED)
    }
}

/// Returns the file's values for the keys of a scenario, with those that any real server needs where it has none.
pub(crate) fn list_defaults(file: &File) -> Vec<(String, Value)> {
    let pace = Pace::of(file);
    // All test programs share one machine.
    let clients = if file.client.is_some() { CLIENTS } else { 1 };
    // A shutdown gets at most a quarter of it.
    let settle = (10 * pace.election)
        .max(60 * SECOND)
        .max(4 * file.find_longest_grace().0);
    let usual = [
        ("cluster.election", write_range(find_usual_election(file))),
        ("time.settle", write_duration(settle)),
        ("time.max_events", EVENTS_MAX.into()),
        ("workload.clients", clients.into()),
        ("workload.think", write_range(find_think(pace.chaos_max()))),
        ("workload.timeout", write_duration((pace.election / 2).max(SECOND))),
    ];
    let usual = usual.into_iter().filter(|(path, _)| file.find_default(path).is_none());
    let usual = usual.map(|(path, value)| (path.to_owned(), value));
    let mut defaults: Vec<_> = usual.chain(file.defaults.iter().cloned()).collect();
    // Squall's own deadlines leave a system as much time as it may need. Those of the user hold.
    let firm = DEADLINES.iter().filter(|path| file.find_default(path).is_some());
    let firm: Vec<&str> = firm.copied().collect();
    if !firm.is_empty() && file.find_default("recovery.firm").is_none() {
        defaults.push(("recovery.firm".to_owned(), firm.into()));
    }
    defaults
}

pub(crate) fn fit(file: &File) -> Catalogue {
    let pace = Pace::of(file);
    let durability = find_durability(file);
    let mut overrides = list_defaults(file);
    // With the size that it was written for, the engine can tell which of a scenario's faults name too many nodes.
    overrides.retain(|(path, _)| path != "cluster.nodes");
    if file.find_default("workload.think").is_none() {
        // `slow_down` fits it to each scenario's own fault phase.
        overrides.retain(|(path, _)| path != "workload.think");
    }

    let mut catalogue = Catalogue::default();
    for (name, text) in list_builtins(file) {
        let mut fitting = Fitting::read(name, text, &KNOWN).expect("a built-in scenario is valid");
        if name == CALLS.0 {
            // A call is struck only if it comes by, so clients work as fast as in the shorter runs.
            fitting.scenario.workload.think = find_think(pace.chaos.unwrap_or(STOPS_CHAOS).min(STOPS_CHAOS));
            catalogue.fitted.push((name, fitting.write(&overrides).leak()));
            continue;
        }
        if [KILLS.0, DEPLOYS.0].contains(&name) {
            fit_stops(&mut fitting, file, &pace);
            if name == KILLS.0 && !file.may_be_killed(durability) {
                catalogue.left_out.push(name);
            }
            catalogue.fitted.push((name, fitting.write(&overrides).leak()));
            continue;
        }
        if name == RACES.0 && file.forbids_holds() || ABOUT_LEADERS.contains(&name) && !may_have_leader(file) {
            catalogue.left_out.push(name);
        }
        if file.nodes == 1 && file.client.is_none() {
            cut_off_tests(&mut fitting.scenario);
        }
        aim(&mut fitting.scenario, file);
        if name == SITUATIONS.0 {
            add_thread_holds(&mut fitting, file);
        }
        let faults = &fitting.scenario.faults;
        if !faults.is_empty() && !faults.iter().any(|fault| is_claimed(fault, durability)) {
            // Nothing would be left of it. So it stays whole, for a user who asks for it by name.
            catalogue.left_out.push(name);
        } else if durability < Durability::PowerCut {
            keep_to_claim(&mut fitting, durability);
        }
        slow_down(&mut fitting, &pace);
        if name == RACES.0 {
            // A hold shows a race only if another request comes while it lasts.
            fitting.scenario.workload.think = find_think(fitting.scenario.time.chaos_ns / RACES_HASTE);
        }
        remove_demands(&mut fitting.scenario);
        if name == "calm" && file.nodes == 1 {
            // Its text speaks of partial reads and writes, which a system file has only on request.
            fitting.scenario.about = "Nothing goes wrong.".to_owned();
        }
        catalogue.fitted.push((name, fitting.write(&overrides).leak()));
    }
    catalogue
}

/// Returns the name and text of each scenario that can test this file.
fn list_builtins(file: &File) -> Vec<(&'static str, &'static str)> {
    let mut builtins = if file.nodes == 1 {
        OF_SINGLE.to_vec()
    } else {
        [FOR_ANY_SYSTEM, OF_CLUSTER, &[LEADER_PAUSES]].concat()
    };
    builtins.retain(|(name, _)| !UNFIT.contains(name));
    // They come right after `calm`.
    builtins.splice(1..1, [CALLS, KILLS, DEPLOYS, RACES]);
    if !file.list_situations().is_empty() {
        builtins.push(SITUATIONS);
    }
    if file.find_default("system.first_boot_faults") != Some(&false.into()) {
        builtins.push(FIRST_BOOT);
    }
    builtins
}

/// A process on several nodes may have elections even if no pattern tells of them.
fn may_have_leader(file: &File) -> bool {
    let mut processes = file.processes.iter();
    processes.any(|process| process.leader.is_some() || process.nodes.len() > 1)
}

/// Cuts the only node off in place of its clients. The engine removes `cut-clients` from a system that has only tests.
fn cut_off_tests(scenario: &mut Scenario) {
    for fault in &mut scenario.faults {
        if let FaultKind::CutClients { lasts } = fault.kind {
            fault.kind = FaultKind::Isolate {
                target: Target::Any,
                lasts,
                clients: true,
                keeps: 0,
            };
        }
    }
}

/// Fits `kills` or `deploys`. Their times are those of libraries' timers, and do not depend on any election.
fn fit_stops(fitting: &mut Fitting, file: &File, pace: &Pace) {
    let scenario = &mut fitting.scenario;
    scenario.workload.think = find_think(pace.chaos.unwrap_or(STOPS_CHAOS));
    if pace.chaos.is_none() {
        // The seeds with a long fault phase are there for timers, and not for more operations.
        scenario.workload.operations = Choice::one(2 * OPERATIONS / CLIENTS);
    }
    if fitting.scenario.name == DEPLOYS.0 && file.has_upgrade() {
        add_upgrades(fitting);
    }
    for fault in &mut fitting.scenario.faults {
        // A fault must still strike twice in a fault phase that the file has made short.
        if let (When::Every(every), Some(chaos)) = (&mut fault.when, pace.chaos) {
            *every = stretch(*every, every.max_ns.min(chaos / 2));
        }
    }
}

/// Makes rolling upgrades and rollbacks the main fault of `deploys`. They would wait behind a long outage for ever.
fn add_upgrades(fitting: &mut Fitting) {
    fitting.drop_list("time.chaos");
    fitting.drop_list("fault.0.for");
    let scenario = &mut fitting.scenario;
    scenario.time.chaos_ns = 2 * STOPS_CHAOS;
    scenario.about = "One service after another is upgraded or rolled back, one replica at a time.".to_owned();
    scenario.faults[0].when = When::Every(millis(5_000, 10_000));
    scenario.faults[0].kind = FaultKind::RollingRestart {
        rolled: Rolled::AnyProcess,
        lasts: millis(50, 2_000),
        gap: millis(200, 500),
        max_down: None,
    };
    let upgrade = FaultKind::Upgrade {
        rolled: Rolled::AnyProcess,
        lasts: millis(50, 1_000),
        gap: millis(500, 2_000),
        flips: Flips::ALL,
        max_down: None,
    };
    scenario
        .faults
        .push(Fault::new(When::Every(millis(2_000, 8_000)), upgrade));
}

/// Aims faults by what the file's patterns tell of its servers.
fn aim(scenario: &mut Scenario, file: &File) {
    if file.processes.iter().all(|process| process.leader.is_none()) {
        for fault in &mut scenario.faults {
            if fault.kind.target() == Some(Target::Leader) {
                fault.kind = fault.kind.aimed(Target::Any);
            }
        }
    }
    if scenario.name == SITUATIONS.0 {
        for situation in file.list_situations() {
            let crash = FaultKind::Crash {
                target: Target::Observed,
                lasts: millis(20, 600),
                max_down: None,
            };
            let pause = FaultKind::Pause {
                target: Target::Observed,
                lasts: millis(300, 1_000),
            };
            scenario
                .faults
                .push(strike_after(situation.name, crash, 300_000, millis(0, 20)));
            scenario
                .faults
                .push(strike_after(situation.name, pause, 150_000, millis(0, 20)));
        }
    }
}

/// Holds threads at the entry of each function that is a situation.
fn add_thread_holds(fitting: &mut Fitting, file: &File) {
    for situation in file.list_situations() {
        if file.list_functions().any(|(_, it)| it.situation.name == situation.name) {
            let hold = FaultKind::HoldThread {
                target: Target::Observed,
                lasts: millis(1, 300),
            };
            // Any delay would let the thread leave the function.
            let fault = strike_after(situation.name, hold, 300_000, millis(0, 0));
            fitting.scenario.faults.push(fault);
        }
    }
}

/// Returns a fault that may strike when a node has just reached a situation.
fn strike_after(situation: &'static str, kind: FaultKind, probability_ppm: u32, after: DurationRange) -> Fault {
    let trigger = Trigger {
        situation,
        probability_ppm,
        after,
        limit: 4,
    };
    // No run may ever reach the situation.
    Fault::optional(When::Reached(trigger), kind)
}

/// Returns the file's `system.durable`, or the weakest in a list.
fn find_durability(file: &File) -> Durability {
    let claims = read_options(file, "system.durable").map(|scenario| Durability::of(&scenario));
    claims.min().unwrap_or(Durability::Unstated)
}

fn is_claimed(fault: &Fault, durability: Durability) -> bool {
    Durability::needed_for(&fault.kind) <= Some(durability)
}

/// For servers that need not survive a power cut, removes the faults that they need not survive, and what the scenario
/// says of unsynced writes in a crash.
fn keep_to_claim(fitting: &mut Fitting, durability: Durability) {
    let mut kinds = fitting.scenario.faults.iter().map(|fault| &fault.kind);
    if kinds.all(|kind| Durability::needed_for(kind).is_none()) {
        return;
    }
    fitting.retain_faults(|fault| is_claimed(fault, durability));
    if durability >= Durability::Stop {
        // A failed sync loses writes from the page cache, as a power cut does.
        fitting.scenario.disk.error_ppm = 0;
        fitting.scenario.disk.model.phantom = Ratio::ZERO;
        fitting.drop_list("disk.error");
        fitting.drop_list("disk.phantom");
    }
    if durability == Durability::Kill {
        keep_page_cache(&mut fitting.scenario);
        fitting.drop_list("disk.kill");
    }
    let usual = read_overrides(&[]).expect("the defaults are valid").disk;
    let disk = &mut fitting.scenario.disk;
    disk.lost_ppm = usual.lost_ppm;
    disk.torn_ppm = usual.torn_ppm;
    disk.reorder_ppm = usual.reorder_ppm;
}

/// Makes the fault phase and the faults as much longer as elections are, and spreads the operations over that time.
fn slow_down(fitting: &mut Fitting, pace: &Pace) {
    let scenario = &mut fitting.scenario;
    let scaled_chaos = pace.lengthen(scenario.time.chaos_ns).min(pace.chaos_max());
    let chaos = pace.chaos.unwrap_or(scaled_chaos);
    scenario.time.chaos_ns = chaos;
    for range in scenario.faults.iter_mut().flat_map(list_paces) {
        // A fault must still strike twice in most runs.
        *range = stretch(*range, pace.lengthen(range.max_ns).min(chaos / 2));
    }
    scenario.workload.think = find_think(chaos);
    if scenario.swarm.is_some() {
        // A swarm paces its own clients, so only this limits their operations.
        scenario.workload.operations = Choice::one(OPERATIONS / CLIENTS);
    }
    fitting.drop_list("time.chaos");
    fitting.drop_list("workload.think");
}

/// Removes the operator, whose commands no real server gets, and what the scenario expects to happen. That assumes
/// thousands of runs, and that no call fails without a fault.
fn remove_demands(scenario: &mut Scenario) {
    scenario.operator = None;
    scenario.expect.fired = None;
    scenario.expect.reach.clear();
    scenario.expect.never.clear();
}

fn find_usual_election(file: &File) -> DurationRange {
    if file.nodes == 1 {
        ELECTION_OF_SINGLE
    } else {
        ELECTION_OF_CLUSTER
    }
}

/// Returns the pause between a client's operations with which all clients begin about [`OPERATIONS`] within `chaos`.
fn find_think(chaos: u64) -> DurationRange {
    let longest = (2 * u64::from(CLIENTS) * chaos / u64::from(OPERATIONS)).min(60 * SECOND);
    DurationRange {
        min_ns: round(longest / 20),
        max_ns: round(longest),
    }
}

/// Returns the duration that the file gives a key, or the longest in a list. `field` takes it out of a scenario.
fn find_longest(file: &File, path: &str, field: fn(&Scenario) -> u64) -> Option<u64> {
    read_options(file, path).map(|scenario| field(&scenario)).max()
}

/// Returns a scenario for the value that the file gives a key, or for each value in a list.
fn read_options(file: &File, path: &str) -> impl Iterator<Item = Scenario> {
    let options = match file.find_default(path) {
        Some(Value::Array(options)) => options,
        Some(one) => std::slice::from_ref(one),
        None => &[],
    };
    // A mistake in the file is reported later, with its line, when the system is registered.
    options
        .iter()
        .filter_map(move |option| read_overrides(&[(path.to_owned(), option.to_string())]))
}

/// Returns the scenario that has only these keys, if it is valid.
fn read_overrides(overrides: &[(String, String)]) -> Option<Scenario> {
    let empty = format!("schema = \"{}\"\nname = \"defaults\"\n", scenario::SCHEMA);
    scenario::parse("defaults", &empty, overrides, &KNOWN).ok()
}

const fn millis(min: u64, max: u64) -> DurationRange {
    DurationRange {
        min_ns: min * MILLISECOND,
        max_ns: max * MILLISECOND,
    }
}

/// Scales a range so that it ends at `longest`.
fn stretch(range: DurationRange, longest: u64) -> DurationRange {
    DurationRange {
        min_ns: scale(range.min_ns, longest, range.max_ns),
        max_ns: round(longest),
    }
}

fn scale(duration: u64, numerator: u64, denominator: u64) -> u64 {
    let scaled = u128::from(duration) * u128::from(round(numerator)) / u128::from(round(denominator));
    round(scaled as u64)
}

/// Rounds down to whole milliseconds, which are easier to read, but not to zero.
fn round(duration: u64) -> u64 {
    (duration / MILLISECOND).max(1) * MILLISECOND
}

fn write_duration(duration: u64) -> Value {
    format!("{}ms", duration / MILLISECOND).into()
}

fn write_range(range: DurationRange) -> Value {
    format!("{}ms..{}ms", range.min_ns / MILLISECOND, range.max_ns / MILLISECOND).into()
}
