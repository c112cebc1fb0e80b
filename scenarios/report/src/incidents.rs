//! What has gone wrong in some runs without failing them, and the doubts about what they have tested.

use serde::Serialize;
use squall_base::plain;
use squall_base::signatures::accepts;
use squall_base::text::layout::Layout;
use squall_base::text::{counted, grouped, wrapped};
use squall_run::run::activity::{Activity, Counter, PARTIAL_IO_FAULT};
use squall_scenario::scenario::Scenario;
use std::collections::BTreeSet;

/// The width of the labels of a summary.
const LABEL_WIDTH: usize = 12;

/// The known failures, the restarts and the excuses of some runs.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Incidents {
    /// The failures that `expect.known` has accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    known_failures: Vec<KnownCount>,
    /// How often each process was started again after it had ended by itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    restarts: Vec<NamedCount>,
    /// How often something bad was seen and excused, such as a stop after an error of the disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    excused: Vec<NamedCount>,
    /// In a sweep of real servers, how often each fault has struck that is of no class, such as a hold of a thread.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    injected: Vec<NamedCount>,
    /// With several processes in a system file, the faults that have hit each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    services: Vec<ServiceFaults>,
    /// How many requests each process has read, and not answered before it obeyed its stop signal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    dropped_requests: Vec<NamedCount>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ServiceFaults {
    /// The name of the process.
    name: String,
    /// The faults of the process, of its nodes and of their links. Those at calls are in the table of calls.
    faults: Vec<NamedCount>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct KnownCount {
    /// The failure's whole signature.
    signature: String,
    /// The runs that have met it.
    runs: u64,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct NamedCount {
    /// A process, or what has happened to one.
    name: String,
    /// How often, in all runs.
    count: u64,
}

impl Incidents {
    pub(crate) fn of(counts: &Activity) -> Self {
        let known = Counter::Known.list(counts).map(|(signature, runs)| KnownCount {
            signature: signature.to_owned(),
            runs,
        });
        Self {
            known_failures: known.collect(),
            restarts: list_counts(Counter::Restarted, counts),
            excused: list_counts(Counter::Excused, counts),
            injected: Vec::new(),
            services: list_services(counts),
            dropped_requests: list_counts(Counter::Dropped, counts),
        }
    }

    /// The same for a sweep. One run lists what was injected among its other faults.
    pub(crate) fn of_sweep(counts: &Activity) -> Self {
        let mut injected = list_counts(Counter::Injected, counts);
        // It is the noise of every Tokio host.
        injected.retain(|it| it.name != PARTIAL_IO_FAULT && it.count > 0);
        Self {
            injected,
            ..Self::of(counts)
        }
    }

    /// Returns the clause that a verdict has for the known failures, with its semicolon, or nothing.
    pub(crate) fn clause(&self) -> String {
        match self.known_failures.len() as u64 {
            0 => String::new(),
            count => format!("; {}", counted(count, "known failure")),
        }
    }

    /// Returns the lines of a summary, each with its label.
    pub(crate) fn describe(&self) -> Vec<(&'static str, Vec<String>)> {
        let known = self.known_failures.iter();
        let known = known.map(|it| format!("{} in {}", plain::line(&it.signature), counted(it.runs, "run")));
        let describe = |it: &NamedCount| format!("{} {}", plain::line(&it.name), grouped(it.count));
        let excused = self.excused.iter();
        let excused = excused.map(|it| format!("{} ({})", plain::line(&it.name), counted(it.count, "time")));
        let mut services = Vec::new();
        for ServiceFaults { name, faults } in &self.services {
            let faults: Vec<String> = faults.iter().map(describe).collect();
            services.push(format!("{name}: {}", faults.join(", ")));
        }
        let dropped = self.dropped_requests.iter();
        let dropped = dropped.map(|it| format!("{} by {} as it stopped", counted(it.count, "request"), it.name));
        let mut lines: Vec<(&str, Vec<String>)> = vec![
            ("known", known.collect()),
            ("injected", self.injected.iter().map(describe).collect()),
            ("services", services),
            ("dropped", dropped.collect()),
            ("restarts", self.restarts.iter().map(describe).collect()),
            ("excused", excused.collect()),
        ];
        lines.retain(|(_, items)| !items.is_empty());
        lines
    }

    /// Returns a line for each known failure and each warning, for a report that has no summary.
    pub(crate) fn describe_for_ci(&self, warnings: &[String]) -> String {
        let known = self
            .known_failures
            .iter()
            .map(|it| format!("\nknown: {}", plain::line(&it.signature)));
        known
            .chain(warnings.iter().map(|it| format!("\nwarning: {}", plain::line(it))))
            .collect()
    }

    /// Returns a warning for each entry of `expect.known` that no run has met.
    pub(crate) fn list_unmet(&self, scenarios: &[Scenario]) -> Vec<String> {
        let entries: BTreeSet<&String> = scenarios
            .iter()
            .flat_map(|scenario| &scenario.expect.known_failures)
            .collect();
        let is_met = |entry: &str| self.known_failures.iter().any(|it| accepts(entry, &it.signature));
        let unmet = entries.into_iter().filter(|entry| !is_met(entry));
        unmet
            .map(|entry| format!("no run has met `{entry}` of `expect.known`. If that bug is mended, remove the entry"))
            .collect()
    }
}

fn list_counts(counter: Counter, counts: &Activity) -> Vec<NamedCount> {
    let all = counter.list(counts).map(|(name, count)| NamedCount {
        name: name.to_owned(),
        count,
    });
    all.collect()
}

fn list_services(counts: &Activity) -> Vec<ServiceFaults> {
    let mut services: Vec<ServiceFaults> = Vec::new();
    // The counts are sorted, so those of one service follow each other.
    for (subject, count) in Counter::ServiceHit.list(counts) {
        let (name, fault) = subject.split_once(' ').unwrap_or((subject, ""));
        let fault = NamedCount {
            name: fault.to_owned(),
            count,
        };
        match services.last_mut() {
            Some(last) if last.name == name => last.faults.push(fault),
            _ => services.push(ServiceFaults {
                name: name.to_owned(),
                faults: vec![fault],
            }),
        }
    }
    services
}

/// Renders warnings as lines of a summary.
pub(crate) fn render_warnings(warnings: &[String], layout: Layout) -> String {
    let mut text = String::new();
    for warning in warnings {
        let lines = wrapped(&plain::line(warning), layout.width - LABEL_WIDTH);
        text += &layout.label("warning", &[lines.join(&format!("\n{:LABEL_WIDTH$}", ""))]);
    }
    text
}
