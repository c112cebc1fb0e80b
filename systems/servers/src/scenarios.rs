//! Fits the built-in scenarios to a system file.
//!
//! They were written for nodes that elect a leader within 300 ms and answer in microseconds of real time. A real server
//! notices no fault that short, and each of its requests costs milliseconds. So faults get longer with the file's
//! `cluster.election`, and clients fewer and slower. The engine then fits the size of the cluster.

use crate::file::{self, File};
use squall_base::quantity::parse_duration;
use squall_engine::scenario::{DEADLINES, FOR_ANY_SYSTEM};
use squall_hosting::scenarios::{OF_CLUSTER, OF_SINGLE};
use std::time::Duration;
use toml::{Table, Value};

/// The election timeout of a file that names none. A single server has no election, so its faults keep their length.
const ELECTION_OF_CLUSTER: &str = "1s..2s";
const ELECTION_OF_SINGLE: &str = "300ms..600ms";
/// With this election timeout, faults keep their length. It is twice the generic one, so that runs stay short.
const ELECTION_UNSCALED: Duration = Duration::from_millis(600);
/// The usual `time.chaos`.
const CHAOS: Duration = Duration::from_secs(20);
const CLIENTS: u32 = file::CLIENTS as u32;
/// About how many operations the clients of one run begin together.
const OPERATIONS: u32 = 300;
/// Real servers are busy even when they are idle.
const EVENTS_MAX: i64 = 5_000_000;

const LEADER_PAUSES: (&str, &str) = ("leader-pauses", include_str!("../scenarios/leader-pauses.toml"));
const SITUATIONS: (&str, &str) = ("situations", include_str!("../scenarios/situations.toml"));
const FIRST_BOOT: (&str, &str) = ("first-boot", include_str!("../scenarios/first-boot.toml"));

/// They need an operator's commands, or a promise that a system file cannot make.
const UNFIT: [&str; 3] = ["steady", "steady-operator", "pairwise"];
const RESTARTING_KINDS: [&str; 7] = [
    "crash",
    "power-loss",
    "crash-at-disk",
    "crash-loop",
    "rolling-restart",
    "disk-error",
    "disk-full",
];

#[derive(Default)]
pub(crate) struct Catalogue {
    /// The name and text of each scenario.
    pub fitted: Vec<(&'static str, &'static str)>,
    /// Those of them that have no fault but restarts.
    pub restarting: Vec<&'static str>,
}

/// Returns the file's values for the keys of a scenario, with those that any real server needs where it has none.
pub(crate) fn list_defaults(file: &File) -> Vec<(String, Value)> {
    let election = if file.nodes == 1 {
        ELECTION_OF_SINGLE
    } else {
        ELECTION_OF_CLUSTER
    };
    let settle = (10 * find_election(file)).max(Duration::from_secs(60));
    let usual = [
        ("cluster.election", Value::from(election)),
        ("time.settle", write_duration(settle).into()),
        ("time.max_events", EVENTS_MAX.into()),
        // All test programs share one machine.
        (
            "workload.clients",
            if file.client.is_some() { CLIENTS } else { 1 }.into(),
        ),
        ("workload.think", write_think(find_chaos_max(file)).into()),
        (
            "workload.timeout",
            write_duration((find_election(file) / 2).max(Duration::from_secs(1))).into(),
        ),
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
    let mut catalogue = Catalogue::default();
    let mut given = if file.nodes == 1 {
        OF_SINGLE.to_vec()
    } else {
        [FOR_ANY_SYSTEM, OF_CLUSTER].concat()
    };
    given.retain(|(name, _)| !UNFIT.contains(name));
    let situations = file.list_situations();
    given.extend((file.nodes > 1).then_some(LEADER_PAUSES));
    given.extend((!situations.is_empty()).then_some(SITUATIONS));
    given.extend((file.find_default("system.first_boot_faults") != Some(&false.into())).then_some(FIRST_BOOT));
    let is_durable = file.find_default("system.durable") == Some(&Value::Boolean(true));
    for (name, text) in given {
        let mut scenario: Table = text.parse().expect("a built-in scenario is TOML");
        if name == "calm" && file.nodes == 1 {
            // Its text speaks of partial reads and writes, which a system file has only on request.
            scenario.insert("about".to_owned(), "Nothing goes wrong.".into());
        }
        if let Some(Value::Array(faults)) = scenario.get_mut("fault") {
            if name == SITUATIONS.0 {
                faults.extend(situations.iter().flat_map(|situation| aim_at(situation.name)));
            } else if name == LEADER_PAUSES.0 && file.processes.iter().all(|process| process.leader.is_none()) {
                faults[0]["target"] = "any".into();
            }
            if faults.iter().all(is_restart) {
                catalogue.restarting.push(name);
            } else if !is_durable {
                faults.retain(|fault| !is_restart(fault));
                if let Some(Value::Table(disk)) = scenario.get_mut("disk") {
                    disk.retain(|key, _| !["lost", "torn", "reorder"].contains(&key));
                }
            }
        }
        adapt(&mut scenario, file);
        catalogue.fitted.push((name, scenario.to_string().leak()));
    }
    catalogue
}

/// Returns the faults that hit a node when it has just logged a situation.
fn aim_at(situation: &str) -> [Value; 2] {
    [("crash", "30%", "20ms..600ms"), ("pause", "15%", "300ms..1s")].map(|(kind, probability, length)| {
        let fault = toml::toml! {
            kind = kind
            when = situation
            target = "observed"
            probability = probability
            after = "0ms..20ms"
            limit = 4
            for = length
            fires = "off"
        };
        fault.into()
    })
}

fn is_restart(fault: &Value) -> bool {
    RESTARTING_KINDS.contains(&fault["kind"].as_str().unwrap_or_default())
}

fn adapt(scenario: &mut Table, file: &File) {
    let election = find_election(file).max(ELECTION_UNSCALED);
    let own_chaos = scenario.get("time").and_then(|time| find_longest(time.get("chaos")?));
    let scaled_chaos = scale(own_chaos.unwrap_or(CHAOS), election, ELECTION_UNSCALED);
    let chaos = file.find_default("time.chaos").and_then(find_longest);
    let chaos = chaos.unwrap_or(scaled_chaos.min(find_chaos_max(file)));

    scenario.remove("operator");
    if let Some(Value::Array(faults)) = scenario.get_mut("fault") {
        for fault in faults.iter_mut().filter_map(Value::as_table_mut) {
            stretch(fault, election, chaos);
        }
    }
    if scenario.contains_key("swarm") {
        // Only this edition leaves restarts out for a system that is not durable.
        set(scenario, "swarm.edition", 3.into());
        set(scenario, "workload.operations", (OPERATIONS / CLIENTS).into());
    }
    // What a scenario expects to happen assumes thousands of runs, and that no call fails without a fault.
    scenario.insert(
        "expect".to_owned(),
        Table::from_iter([("generic".to_owned(), true.into())]).into(),
    );
    set(scenario, "time.chaos", write_duration(chaos).into());
    for (path, value) in list_defaults(file) {
        // With the size that it was written for, the engine can tell which of its faults name too many nodes.
        if path != "cluster.nodes" {
            set(scenario, &path, value);
        }
    }
    if file.find_default("workload.think").is_none() {
        set(scenario, "workload.think", write_think(chaos).into());
    }
}

/// Makes a fault as much longer and rarer as elections are, but lets it still strike twice in most runs.
fn stretch(fault: &mut Table, election: Duration, chaos: Duration) {
    for key in ["for", "gap", "every"] {
        let Some(value) = fault.get_mut(key) else { continue };
        let (Some(text), Some(longest)) = (value.as_str(), find_longest(value)) else {
            continue;
        };
        let wanted = scale(longest, election, ELECTION_UNSCALED).min(chaos / 2);
        let ends = text
            .split("..")
            .map(|end| parse_duration(end).expect("a built-in duration is valid"));
        let ends: Vec<String> = ends.map(|end| write_duration(scale(end, wanted, longest))).collect();
        *value = ends.join("..").into();
    }
}

/// Returns the longest election timeout.
fn find_election(file: &File) -> Duration {
    let usual = Value::from(if file.nodes == 1 {
        ELECTION_OF_SINGLE
    } else {
        ELECTION_OF_CLUSTER
    });
    // A mistake in the file is reported later, by the reader of scenarios.
    let given = file.find_default("cluster.election").and_then(find_longest);
    let election = given.or(find_longest(&usual)).expect("the usual one is valid");
    election.min(Duration::from_secs(60))
}

/// Returns the longest fault phase: time for ten elections.
fn find_chaos_max(file: &File) -> Duration {
    (10 * find_election(file)).max(Duration::from_secs(10))
}

/// Returns the end of a range of durations, or a single one.
fn find_longest(value: &Value) -> Option<Duration> {
    let longest = parse_duration(value.as_str()?.rsplit("..").next()?.trim()).ok()?;
    Some(longest.clamp(Duration::from_millis(1), Duration::from_secs(86_400)))
}

fn scale(length: Duration, numerator: Duration, denominator: Duration) -> Duration {
    Duration::from_millis((length.as_millis() * numerator.as_millis() / denominator.as_millis().max(1)) as u64)
}

fn write_duration(length: Duration) -> String {
    format!("{}ms", length.as_millis().max(1))
}

fn write_think(chaos: Duration) -> String {
    let longest = (2 * CLIENTS * chaos / OPERATIONS).min(Duration::from_secs(60));
    format!("{}..{}", write_duration(longest / 20), write_duration(longest))
}

fn set(scenario: &mut Table, path: &str, value: Value) {
    let (section, key) = path.split_once('.').expect("a path has its section");
    if let Value::Table(section) = scenario.entry(section).or_insert_with(|| Table::new().into()) {
        section.insert(key.to_owned(), value);
    }
}
