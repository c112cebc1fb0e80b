//! Renders a capsule, which is one run stored as data, as an editable scenario or as a Rust test. Text from the capsule
//! is escaped in comments, which a control character would end or make invalid.

use super::Capsule;
use simulator::internal::call::Strike;
use simulator::{Duration, FaultAction, Impairment, Latency, OneWay, Stop, Target, Time};
use squall_base::{plain, program};
use squall_run::run::{RunOptions, guarded};
use squall_scenario::scenario;
use squall_scenario::scenario::Scenario;
use std::fmt::Write;
use std::path::Path;

/// The number of seeds tried when looking for a capsule's failure in its scenario.
const SEEDS: u64 = 64;

/// Renders the capsule's scenario with its faults as timed `[[fault]]` sections. Anything the format cannot express
/// goes into comments. Seeds draw their own operations and decisions, so this preserves the situation, not the exact
/// run. A few seeds are tried, and the text names one that fails in the same way, if any does.
pub fn to_scenario(capsule: &Capsule) -> String {
    let scenario = sections(capsule);
    let bug = capsule.bug.map_or_else(String::new, |bug| format!(" --bug {}", bug.id));
    let tried = match reproducing_seed(capsule, &scenario) {
        Some(seed) => format!(
            "# Its seed {seed} fails in the same way: {} run FILE --seed {seed}{bug}",
            program::name()
        ),
        None => {
            format!("# None of its seeds 0..{SEEDS} fails in the same way: use the capsule to reproduce it.")
        }
    };
    let mut text = format!(
        "# Shrunk from `{}`, seed {}: {}\n# A scenario draws its operations and latencies: see the capsule for the exact run.\n{tried}\n",
        plain::line(&capsule.origin.scenario),
        plain::line(&capsule.origin.qualified(&capsule.origin.seed)),
        plain::line(capsule.signature().unwrap_or("pass")),
    );
    if let Some(bug) = capsule.bug {
        let _ = writeln!(text, "# Planted bug: {} ({})", bug.id, bug.name);
    }
    for (client, tasks) in capsule.run_plan.clients.iter().enumerate() {
        for task in &tasks.tasks {
            let operation = task.operation.to_string();
            let _ = writeln!(text, "# c{client} after {}: {}", task.pause, plain::line(&operation));
        }
    }
    for task in capsule.run_plan.orders.iter().flat_map(|orders| &orders.tasks) {
        let operation = task.operation.to_string();
        let _ = writeln!(text, "# operator after {}: {}", task.pause, plain::line(&operation));
    }
    text + &scenario
}

/// Returns the first seed below `SEEDS` for which the scenario fails as the capsule does.
fn reproducing_seed(capsule: &Capsule, text: &str) -> Option<u64> {
    let scenario = scenario::parse("the capsule's scenario", text, &[], &capsule.scenario.known).ok()?;
    let options = RunOptions {
        bug: capsule.bug,
        ..RunOptions::default()
    };
    (0..SEEDS).find(|seed| super::signature(&guarded(&scenario, *seed, options)) == capsule.signature())
}

/// Renders the scenario and its faults as TOML. An action that ends a fault shows only in that fault's duration.
fn sections(capsule: &Capsule) -> String {
    let mut text = capsule.scenario.to_toml();
    let faults_end_ns = capsule.scenario.time.chaos_ns;
    for fault in capsule
        .run_plan
        .faults
        .iter()
        .filter(|fault| !fault.action.describe().is_end)
    {
        let lasts = || fault_duration(capsule, &fault.action, fault.at);
        // An action becomes a comment if no `[[fault]]` can express it, or if one would be too late to fire.
        let section = match fault.action {
            FaultAction::Stop(stop) => describe_stop(stop, &capsule.scenario, lasts),
            FaultAction::Call(ref strike) => Some(describe_strike(strike)),
            _ => section(&fault.action, lasts),
        };
        match section.filter(|_| fault.at.0 < faults_end_ns) {
            Some(section) => {
                let _ = write!(text, "\n[[fault]]\n{section}at = \"{}\"\n", Duration(fault.at.0));
            }
            None => {
                let action = serde_json::to_string(&fault.action).expect("actions are JSON");
                let _ = write!(text, "\n# at {}: {}\n", Duration(fault.at.0), plain::line(&action));
            }
        }
    }
    text
}

/// Returns the line that names a fault's node, or `None` if the target is no fixed node.
fn format_target(target: &Target) -> Option<String> {
    match target {
        Target::Node(node) => Some(format!("target = \"n{}\"\n", node.0)),
        _ => None,
    }
}

/// Returns the body of a `[[fault]]` section that performs this action, or `None` if the format has none. `until` gives
/// its duration, if another action ends it.
fn section(action: &FaultAction, until: impl FnOnce() -> Duration) -> Option<String> {
    match action {
        FaultAction::Crash { target, restart_after } => {
            let lasts = restart_after.unwrap_or_else(until);
            Some(format!(
                "kind = \"crash\"\n{}for = \"{lasts}\"\n",
                format_target(target)?
            ))
        }
        FaultAction::Pause { target, resume_after } => {
            let lasts = resume_after.unwrap_or_else(until);
            Some(format!(
                "kind = \"pause\"\n{}for = \"{lasts}\"\n",
                format_target(target)?
            ))
        }
        FaultAction::Isolate {
            target,
            one_way: OneWay::None,
            with_clients,
            keeps: 0,
            ..
        } => Some(format!(
            "kind = \"isolate\"\n{}for = \"{}\"\nclients = {with_clients}\n",
            format_target(target)?,
            until()
        )),
        FaultAction::ImpairAround {
            target,
            one_way,
            with_clients,
            by,
            ..
        } => {
            let side = match one_way {
                OneWay::None => "both",
                OneWay::In => "in",
                OneWay::Out => "out",
            };
            Some(format!(
                "kind = \"impair\"\n{}side = \"{side}\"\nclients = {with_clients}\n{}for = \"{}\"\n",
                format_target(target)?,
                impairment(by),
                until()
            ))
        }
        FaultAction::Impair {
            from, to, one_way, by, ..
        } => {
            let way = if *one_way { '>' } else { '-' };
            let mut links = Vec::new();
            for sender in from {
                for receiver in to {
                    links.push(format!("\"{}{way}{}\"", sender.node()?, receiver.node()?));
                }
            }
            Some(format!(
                "kind = \"impair\"\nlinks = [{}]\n{}for = \"{}\"\n",
                links.join(", "),
                impairment(by),
                until()
            ))
        }
        FaultAction::ClockStep { target, by } if *by >= 0 => Some(format!(
            "kind = \"clock-step\"\n{}by = \"{}\"\n",
            format_target(target)?,
            Duration(by.unsigned_abs())
        )),
        _ => None,
    }
}

/// As [`section`], for a stop.
fn describe_stop(stop: Stop, scenario: &Scenario, until: impl FnOnce() -> Duration) -> Option<String> {
    let Target::Node(node) = stop.target else { return None };
    let child = if stop.is_of_child { "child of " } else { "" };
    let process = match stop.process {
        Some(position) => format!("{} on ", scenario.known.processes?.get(usize::from(position))?.name),
        None => String::new(),
    };
    let target = serde_json::json!(format!("{child}{process}{node}"));
    let signal = serde_json::json!(stop.signal);
    let lasts = stop.restart_after.unwrap_or_else(until).max(Duration::from_micros(1));
    Some(format!(
        "kind = \"stop\"\ntarget = {target}\nsignal = {signal}\nfor = \"{lasts}\"\n"
    ))
}

/// As [`section`], for a strike. A pattern may be the whole name of a call, but it cannot name a node.
fn describe_strike(strike: &Strike) -> String {
    let mut keys = format!(
        "# {}\nkind = \"call\"\nmatch = {}\ndo = \"{}\"\n",
        plain::line(&strike.to_string()),
        serde_json::json!(strike.call),
        strike.effect.name()
    );
    if strike.effect.has_length() {
        let _ = writeln!(keys, "for = \"{}\"", strike.lasts);
    }
    keys
}

/// Returns the keys of a `[[fault]]` that impairs links in this way.
fn impairment(by: &Impairment) -> String {
    let bandwidth = match by.bandwidth {
        0 => "off".to_owned(),
        bytes => format!("{bytes}B"),
    };
    let loss = by.loss;
    let Latency { min, max, .. } = by.latency;
    format!("loss = \"{loss}\"\nlatency = \"{min}..{max}\"\nbandwidth = \"{bandwidth}\"\n")
}

/// Returns the duration of a fault that is ended by a separate action, or else by the end of the fault phase.
fn fault_duration(capsule: &Capsule, action: &FaultAction, at: Time) -> Duration {
    let ending = action.end(action.node());
    let mut later = capsule.run_plan.faults.iter().filter(|fault| fault.at >= at);
    let end = later
        .find(|fault| Some(&fault.action) == ending.as_ref())
        .map(|fault| fault.at);
    end.unwrap_or(Time(capsule.scenario.time.chaos_ns)).since(at)
}

/// Generates a test that replays the capsule. `path` leads from the test's directory to the capsule.
pub fn to_rust_test(capsule: &Capsule, path: &Path) -> String {
    let file = path.display().to_string();
    let name = to_identifier(capsule.signature().unwrap_or("pass"));
    let library = to_identifier(capsule.scenario.known.system);
    format!(
        "//! Shrunk from `{}`, seed {}.\n\n\
         use squall::capsule::Capsule;\n\
         use squall::run::RunOptions;\n\n\
         #[test]\nfn {name}_is_gone() {{\n    \
             // Registers the system. If your crate has no such function, call `squall::register(YourSystem)`.\n    \
             let _ = {library}::system();\n    \
             let capsule = Capsule::parse({file:?}, include_str!({file:?})).unwrap_or_else(|error| panic!(\"{{error}}\"));\n    \
             let report = capsule.run(RunOptions::default());\n    \
             if let Some(failure) = report.failure {{\n        \
                 panic!(\"{{failure}}\\n{{}}\\n{{}}\", failure.message, failure.details);\n    \
             }}\n}}\n",
        plain::line(&capsule.origin.scenario),
        plain::line(&capsule.origin.qualified(&capsule.origin.seed)),
    )
}

fn to_identifier(text: &str) -> String {
    text.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
        .to_ascii_lowercase()
}
