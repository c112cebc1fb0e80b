//! The keys of `[system]`, and how `--program` and `--workload` get into a scenario.

use crate::guest::{Limits, confinement};
use crate::maelstrom::{TOPOLOGIES, exercises};
use crate::source::{self, Source};
use simulator::Endpoint;
use squall_base::{names, plain};
use squall_engine::internal::machine::{self, Identity};
use squall_hosting::settings::SOAK;
use squall_hosting::workload::settings::{
    CAS, COMMITS, CONVERGE, CURRENT_READS, ISOLATION, RATE, read_number, read_optional, read_word,
};
use squall_hosting::workload::{self, DURABLE, Durability, Service};
use squall_run::binding::{self, Origin};
use squall_run::prelude::*;
use squall_run::setup::Parameters;
use squall_scenario::scenario::Scenario;

const SECOND: u64 = 1_000_000_000;
const MIB: u64 = 1 << 20;
const HOUR: u64 = 3600 * SECOND;

const PROGRAM: Setting = Setting::text(
    "program",
    "the node to test: a WASI module, 'python3 node.py', 'node node.js' or a command in lock-step, with any arguments",
)
.with_option("PROGRAM");
const NATIVE: Setting = Setting::flag(
    "native",
    false,
    "run the program, which may be any executable, on the simulated Linux",
)
.fixed()
.with_option("");
/// A scenario has it only so that its replay lines do. Whether a node is confined depends on the command line alone.
const UNCONFINED: Setting = Setting::flag(
    confinement::UNCONFINED,
    false,
    "let the program use your real files, sockets and variables; with --native, only read your files",
)
.fixed()
.with_option("");
const WORKLOAD: Setting = workload::settings::WORKLOAD.with_option("NAME");
const SHA256: Setting = Setting::text("sha256", "the hash of the program's files, which Squall fills in");
const TOPOLOGY: Setting = Setting::word(
    "topology",
    TOPOLOGIES,
    "the neighbours that are suggested to the nodes of `broadcast`",
)
.fixed();
const MEMORY: Setting = Setting::size("memory", 256 * MIB, (MIB, 4096 * MIB), "the most memory of a module").fixed();
const WORK: Setting = Setting::count(
    "work",
    2_000,
    (1, 1_000_000),
    "the most millions of instructions that a module may execute in one event",
)
.fixed();

const STRICT: Setting = Setting::flag(
    "strict",
    false,
    "whether messages with which a test fails in Maelstrom fail the run, instead of drawing a warning",
)
.fixed();

const AVAILABILITY: Setting = Setting::ratio_or_off(
    "availability",
    (0, 1_000_000),
    "the share of requests that must succeed, of those that no fault kept from their node",
)
.fixed();
const MESSAGES_PER_OP: Setting = Setting::count(
    "messages_per_op",
    0,
    (0, 1_000_000),
    "the messages of nodes and services for each operation must be fewer than this; 0 for no threshold",
)
.fixed();
const LATENCY_MEDIAN: Setting = threshold("latency_median", "the median time until a result must be below this");
const LATENCY_MAX: Setting = threshold("latency_max", "the longest time until a result must be below this");
const STABLE_MEDIAN: Setting = threshold(
    "stable_median",
    "the median time until all reads of a set have a new element must be below this",
);
const STABLE_MAX: Setting = threshold(
    "stable_max",
    "the longest time until all reads of a set have a new element must be below this",
);

const fn threshold(name: &'static str, about: &'static str) -> Setting {
    Setting::duration_or_off(name, (1, HOUR), about).fixed()
}

pub(crate) const ALL: [Setting; 26] = [
    PROGRAM,
    NATIVE,
    UNCONFINED,
    WORKLOAD,
    SHA256,
    ISOLATION,
    TOPOLOGY,
    CONVERGE,
    CURRENT_READS,
    MEMORY,
    WORK,
    DURABLE,
    SOAK,
    CAS,
    COMMITS,
    RATE,
    STRICT,
    machine::DATE,
    machine::CORES,
    AVAILABILITY,
    MESSAGES_PER_OP,
    LATENCY_MEDIAN,
    LATENCY_MAX,
    STABLE_MEDIAN,
    STABLE_MAX,
    Setting::CHOICES,
];

/// What the figures of a run must stay below. Times are in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Thresholds {
    pub messages_per_op: Option<u64>,
    pub latency_median: Option<u64>,
    pub latency_max: Option<u64>,
    pub stable_median: Option<u64>,
    pub stable_max: Option<u64>,
}

/// The settings of one scenario.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub program: &'static str,
    pub is_native: bool,
    pub workload: workload::Settings,
    pub topology: &'static str,
    pub limits: Limits,
    pub is_strict: bool,
    /// In parts per million.
    pub availability: Option<u64>,
    pub thresholds: Thresholds,
}

fn set_word(scenario: &mut Scenario, setting: &Setting, text: &str) {
    scenario.set(setting, SettingValue::Word(names::intern(text)));
}

impl Settings {
    /// Reads and checks the settings. The error says what is missing or wrong, with a remedy.
    pub(crate) fn read(scenario: &Scenario) -> Result<Self, String> {
        if read_word(scenario, &PROGRAM).is_empty() {
            return Err("no program is named: add --program ./node --native, or --program node.wasm".to_owned());
        }
        let workload = workload::Settings::read(scenario).map_err(|error| error.to_string())?;
        let thresholds = Thresholds {
            messages_per_op: read_optional(scenario, &MESSAGES_PER_OP),
            latency_median: read_optional(scenario, &LATENCY_MEDIAN),
            latency_max: read_optional(scenario, &LATENCY_MAX),
            stable_median: read_optional(scenario, &STABLE_MEDIAN),
            stable_max: read_optional(scenario, &STABLE_MAX),
        };
        if !workload.service.is_set() && thresholds.stable_median.or(thresholds.stable_max).is_some() {
            return Err(format!(
                "only broadcast and g-set have a stable latency, and the workload is {}: use \
                 `system.latency_median` or `system.latency_max`",
                workload.service.name()
            ));
        }
        Ok(Self {
            program: read_word(scenario, &PROGRAM),
            is_native: scenario.setting(&NATIVE) == SettingValue::Flag(true),
            workload,
            topology: read_word(scenario, &TOPOLOGY),
            limits: Limits {
                memory: read_number(scenario, &MEMORY),
                work: read_number(scenario, &WORK) * 1_000_000,
            },
            is_strict: scenario.setting(&STRICT) == SettingValue::Flag(true),
            availability: read_optional(scenario, &AVAILABILITY),
            thresholds,
        })
    }

    /// Returns whether a correct program with these settings passes this built-in scenario.
    pub(crate) fn must_survive(&self, scenario: &Scenario) -> bool {
        match scenario.name.as_str() {
            "calm" => true,
            "slow-links" => !matches!(self.workload.service, Service::Echo | Service::UniqueIds),
            "partitions" | "swarm" => !matches!(self.workload.service, Service::Echo | Service::Kafka),
            "crashes" => Durability::of(scenario) >= Durability::Kill,
            "failing-disks" => Durability::of(scenario) == Durability::PowerCut,
            _ => false,
        }
    }
}

/// Puts `--program` into the scenario. Returns a warning if it was recorded with other arguments.
fn bind_program(scenario: &mut Scenario, origin: Origin) -> Option<String> {
    let given = binding::find_given(PROGRAM.name)?;
    let is_recorded = origin != Origin::Scenario;
    let recorded = if is_recorded { read_word(scenario, &PROGRAM) } else { "" };
    let (program, arguments_differ) = source::keep_arguments(given, recorded);
    set_word(scenario, &PROGRAM, &program);
    (is_recorded && arguments_differ).then(|| {
        format!(
            "this was recorded with `{}`, whose arguments differ, so the run may too",
            plain::line(recorded)
        )
    })
}

/// Puts `--workload` into the scenario. A built-in exercise and a recorded run accept only the one that they have.
fn bind_workload(scenario: &mut Scenario, origin: Origin) -> Result<(), String> {
    let recorded = read_word(scenario, &WORKLOAD);
    match binding::find_given(WORKLOAD.name) {
        Some(workload) if exercises::find_workload(&scenario.name) == Some(recorded) && workload != recorded => {
            return Err(format!(
                "{} has the workload {recorded}: omit --workload",
                scenario.name
            ));
        }
        Some(workload) if origin == Origin::Scenario => set_word(scenario, &WORKLOAD, workload),
        Some(workload) if workload != recorded => {
            let recorded = plain::line(recorded);
            return Err(format!(
                "this was recorded with the workload {recorded}: omit --workload"
            ));
        }
        // None is given, or the recorded one.
        _ => {}
    }
    Ok(())
}

/// Applies the command line's options to a scenario, loads its program, and records the program's hash. Returns a
/// warning if the program is not the one that was recorded.
///
/// `origin` tells a fresh scenario (`Origin::Scenario`) from one that was recorded, with a run or with a sweep of many
/// seeds that is now continued.
pub(crate) fn bind(scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
    let arguments_warning = bind_program(scenario, origin);
    bind_workload(scenario, origin)?;
    if binding::find_given(NATIVE.name).is_some() {
        scenario.set(&NATIVE, SettingValue::Flag(true));
    }
    if scenario.setting(&UNCONFINED) == SettingValue::Flag(true) && !confinement::is_lifted() {
        binding::warn_once("`system.unconfined` is ignored: only the option --unconfined lifts a node's confinement");
    }
    scenario.set(&UNCONFINED, SettingValue::Flag(confinement::is_lifted()));
    workload::settings::bind(scenario, origin);
    let Settings { program, is_native, .. } = Settings::read(scenario)?;
    let recorded = read_word(scenario, &SHA256);
    let draw = Parameters::new(scenario, 0);
    let first_node = Identity::new(&Cluster::new(scenario, &draw), Endpoint::Node(NodeId(0)), 0, None);
    let choices = scenario.named_choices();
    // A stored run may be replayed with other arguments, of which `bind_program` warns.
    if origin == Origin::Scenario
        && let Some(name) = choices.find_unused(&[program])
    {
        return Err(format!(
            "`system.choices` lists `{name}`, but no argument of --program has {{{name}}}: add one, such as \
             --{name}={{{name}}}"
        ));
    }
    let found = Source::load(program, is_native, &choices, &first_node)?;
    set_word(scenario, &SHA256, &found.sha256);
    if recorded.is_empty() || recorded == found.sha256 {
        return Ok(arguments_warning);
    }
    let short = |hash: &str| plain::line(hash).chars().take(12).collect::<String>();
    let hashes = format!(
        "its SHA-256 begins with {}, not {}",
        short(&found.sha256),
        short(recorded)
    );
    let program = plain::line(program);
    // Replaying with a changed program is how a fix is tested, but the runs of one sweep must be of one program.
    match origin {
        Origin::Sweep => Err(format!(
            "{program} is not the program that this sweep began with ({hashes}): restore it, or begin a new sweep"
        )),
        _ => Ok(Some(format!(
            "{program} is not the program that this was recorded with ({hashes}), so the run may differ"
        ))),
    }
}
