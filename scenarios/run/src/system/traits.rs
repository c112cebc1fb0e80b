//! What a system is like, as far as the engine and the commands must treat it differently. This is no stable interface.
//!
//! Code that depends on the kind of a system reads the one field that it means. So a new kind of system only fills
//! these in, and nothing has to ask which kind it is.

use super::shorthands::Overrides;
use squall_scenario::scenario::{HostedProcess, Scenario};

/// The traits of one system. [`Traits::USUAL`] has those of a state machine in Rust.
#[derive(Debug)]
#[non_exhaustive]
pub struct Traits {
    /// The file that describes the system, if one does.
    pub declaration: Option<Declaration>,
    /// About how many runs a sweep of chosen scenarios makes, if runs are too costly for the usual number.
    pub default_runs: Option<u64>,
    /// The scenario of each of the first runs of a default sweep. If there are any, that sweep gives each scenario as
    /// many seeds as its share.
    pub early_scenarios: &'static [&'static str],
    /// The scenarios whose runs get no [follow-up](crate::follow_up) in that sweep, since their calls are not struck.
    pub unfollowed_scenarios: &'static [&'static str],
    /// Whether its nodes are whole machines with real servers. A run then takes about a second, and a cluster has
    /// several defects as a rule.
    pub has_real_servers: bool,
    /// Whether a swarm may make extra runs to measure how fast the system elects a leader.
    pub is_pace_probed: bool,
    /// Whether the hash of the build covers all code under test, so that an equal hash means the same run.
    pub hashes_all_code: bool,
    /// Whether the keys of `[workload]` that size a model's operations, such as `keys`, mean anything for it.
    pub uses_models: bool,
    /// Whether its clients are the engine's, which wait longer after each timeout.
    pub clients_back_off: bool,
    /// Whether a setting says if it keeps its data. Otherwise an unused disk suggests that it does not.
    pub declares_durability: bool,
    /// Whether its nodes are programs with files, whose disk is by default no kinder than ext4.
    pub has_files: bool,
    /// Whether a crash is a bug under any model of the disk, so that a report must not suggest a milder one.
    pub must_survive_any_disk: bool,
    /// Whether its situations are lines in its logs, which the user has chosen.
    pub has_logs: bool,
    /// The processes on its nodes, if those are whole machines. Its signatures then name one.
    pub processes: Option<&'static [HostedProcess]>,
    /// The names of the programs that drive those processes: its tests, and `client` if it has one.
    pub drivers: &'static [&'static str],
    /// Whether `replay --dump` can write out the files and the memory of its nodes.
    pub can_be_dumped: bool,
    /// Whether it has a test that starts with the faults, and takes its own time however soon they end.
    pub has_work_of_fixed_length: bool,
}

impl Traits {
    /// The traits of a host whose programs have files, and that is otherwise [usual](Self::USUAL).
    pub const WITH_FILES: Self = {
        let mut traits = Self::USUAL;
        traits.has_files = true;
        traits
    };

    /// The traits of a state machine in Rust.
    pub const USUAL: Self = Self {
        declaration: None,
        default_runs: None,
        early_scenarios: &[],
        unfollowed_scenarios: &[],
        has_real_servers: false,
        is_pace_probed: true,
        hashes_all_code: true,
        uses_models: true,
        clients_back_off: true,
        declares_durability: false,
        has_files: false,
        must_survive_any_disk: false,
        has_logs: false,
        processes: None,
        drivers: &[],
        can_be_dumped: false,
        has_work_of_fixed_length: false,
    };
}

/// The file that describes a system.
#[derive(Debug)]
pub struct Declaration {
    /// The path as the user gave it.
    pub path: String,
    /// Its values for the keys that a scenario file leaves out. The built-in scenarios have them already.
    pub defaults: Overrides,
    /// Those of them that stand in the file, and that no `--set` has replaced.
    pub stated: Overrides,
    /// Each name in braces that looks misspelt, with its warning.
    pub stray_names: Vec<(String, String)>,
}

impl Declaration {
    /// Returns the warnings about names in braces, but for those that the scenario has among its choices.
    pub fn list_warnings(&self, scenario: &Scenario) -> Vec<String> {
        let choices = scenario.named_choices();
        let strays = self.stray_names.iter().filter(|(name, _)| choices.fill(name) == *name);
        strays.map(|(_, warning)| warning.clone()).collect()
    }
}
