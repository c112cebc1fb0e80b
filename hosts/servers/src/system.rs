//! A system file as a hosted system: what is known of it before any run.

use crate::endings::TEST;
use crate::file::{self, File, GRACE_PERIOD};
use crate::record::ASSERTION;
use crate::run::Run;
use crate::sandbox::OnLastingThread;
use crate::scenarios::plan;
use crate::variants::{Variant, Variants};
use crate::{binding, dump, fixtures, lost_effects, scenarios, secrets, settings};
use squall_hosting::endings::KEEPS_RUNNING;
use squall_hosting::hosted::{self, HostedSystem};
use squall_hosting::network;
use squall_hosting::workload::{Durability, Workload};
use squall_run::binding::list_given_overrides;
use squall_run::prelude::*;
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_run::system::hooks::{Declaration, Origin, Traits};
use squall_run::system::own_workload::OwnWorkload;
use squall_run::system::runnable::Description;
use squall_scenario::mixing::register_mixer;
use squall_scenario::scenario::{self, HostedProcess, Scenario};
use std::rc::Rc;
use std::sync::Arc;

/// About how many runs a sweep of chosen scenarios makes by default. For a small cluster that takes minutes.
const RUNS: u64 = 100;
/// Real servers wait long before they reconnect. A run ends as soon as they have, so a generous limit costs nothing.
const CATCH_UP: Duration = Duration::from_millis(30_000);

struct Described {
    variants: &'static Variants,
    description: Description,
}

/// Reads a system file and registers its system. A process can hold several, if their names differ.
pub(crate) fn register(path: &str, text: &str) -> Result<&'static Info, String> {
    secrets::learn(text);
    // An error quotes a line of the file, and may end up in the log of CI.
    let variants = Variants::read(path, text, list_given_overrides());
    let variants: &'static Variants =
        Box::leak(Box::new(variants.map_err(|error| secrets::mask(&error).into_owned())?));
    let file = &variants.given.file;
    if registry::find(&file.name).is_ok() {
        let what = format!("Squall has a system \"{}\" of its own", file.name);
        return Err(file.locate("name", what, "choose another name"));
    }
    // The first call asks the real processor, which is slow on a thread that traces.
    squall_linux::describe_processor();
    let defaults = scenarios::list_defaults(file).into_iter();
    let mut defaults: Vec<_> = defaults.map(|(path, value)| (path, value.to_string())).collect();
    let mut stated = defaults.clone();
    stated.retain(|(path, _)| file.find_default(path).is_some() && !variants.given.is_overridden(path));
    let traits = describe_traits(
        file,
        Declaration {
            path: path.to_owned(),
            defaults: defaults.clone(),
            stated,
            stray_names: file.list_stray_names(),
        },
    );
    let described = Described {
        variants,
        description: Description {
            shape: describe_shape(file),
            traits: Box::leak(Box::new(traits)),
            scenarios: variants.given.catalogue.fitted.clone(),
            shares: plan::list_shares(file, &variants.given.catalogue).leak(),
            settings: settings::list().leak(),
            message_kinds: &squall_net::packet::KINDS,
            sometimes: file.list_situations().leak(),
            ..Description::of_host(&file.name, &file.about)
        },
    };
    let info = hosted::register(described, &OnLastingThread);
    let mix = move |given: &Scenario, drawn: &mut Scenario, seed: u64| {
        variants.of(given).mixer().mix(given, drawn, seed);
    };
    register_mixer(&file.name, Box::leak(Box::new(mix)));
    // A mistake in an override is reported as one, when a scenario is loaded.
    defaults.retain(|(path, _)| !variants.given.is_overridden(path));
    let empty = format!("schema = \"{}\"\nname = \"defaults\"\n", scenario::SCHEMA);
    match scenario::parse(path, &empty, &defaults, &info.known) {
        Ok(_) => Ok(info),
        Err(error) => Err(error.move_to(path, text).to_string()),
    }
}

fn describe_traits(file: &'static File, declaration: Declaration) -> Traits {
    let mut traits = Traits::WITH_FILES;
    traits.declaration = Some(declaration);
    traits.default_runs = Some(RUNS);
    traits.has_real_servers = true;
    traits.early_scenarios = plan::choose_opening(file);
    traits.unfollowed_scenarios = plan::UNFOLLOWED;
    // The file states its election timeout, and each probe of real servers would take many seconds.
    traits.is_pace_probed = false;
    // The servers are installed packages.
    traits.hashes_all_code = false;
    traits.uses_models = false;
    // The user's client gives up after its timeout.
    traits.clients_back_off = false;
    traits.declares_durability = true;
    traits.must_survive_any_disk = true;
    traits.has_logs = true;
    traits.processes = Some(list_processes(file).leak());
    let tests = file.tests.iter().map(|test| test.name.as_str());
    let observer = file.observers.first().map(|_| "observer");
    traits.drivers = Vec::from_iter(tests.chain(file.client.as_ref().map(|_| "client")).chain(observer)).leak();
    traits.has_work_of_fixed_length = file.has_work_of_fixed_length();
    traits.can_be_dumped = true;
    traits
}

fn describe_shape(file: &File) -> SystemShape {
    let shape = SystemShape::default().nodes([file.nodes]);
    match file.client {
        Some(_) => shape,
        None => shape.without_clients(),
    }
}

fn list_processes(file: &'static File) -> Vec<HostedProcess> {
    let describe = |process: &'static file::Process| HostedProcess {
        name: &process.name,
        nodes: &process.nodes,
        is_dependency: process.is_dependency,
        is_fixture: process.is_fixture,
        drains: process.drains,
        has_upgrade: process.upgrade.is_some(),
        situations: Vec::from_iter(process.situations.iter().map(|situation| situation.name)).leak(),
    };
    file.processes.iter().map(describe).collect()
}

impl HostedSystem for Described {
    type Cluster = Run;

    const PROPERTIES: &'static [(&'static str, &'static str)] = &[
        (
            KEEPS_RUNNING,
            "no process dies, and one exits only after an error of its disk or if it is supervised",
        ),
        (ASSERTION, "no assertion of an Antithesis SDK fails"),
        (TEST, "each test program exits with 0, in time"),
    ];

    const NONDETERMINISM_CAUSES: &'static str = "\
the usual causes:
  a real file that has changed between the runs, or a folder that a process lists, such as {here}
  `rdrand`, in a program that does not ask `cpuid` first, or in code that is generated or lies on the simulated disk";

    fn description(&self) -> &Description {
        &self.description
    }

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        if origin == Origin::Scenario {
            self.variants.record_in(scenario);
        }
        let Variant { file, catalogue, .. } = self.variants.find(scenario)?;
        let is_builtin = catalogue.fitted.iter().any(|(name, _)| *name == scenario.name);
        if origin == Origin::Scenario {
            fixtures::check(file, scenario, is_builtin)?;
        }
        binding::bind(file, scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        let left_out = &self.variants.of(scenario).catalogue.left_out;
        !left_out.contains(&scenario.name.as_str())
    }

    /// The nodes may run different programs, so none can be lost for good. A swarm's restarts may cut the power, so
    /// servers with a weaker claim get theirs from the mix.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        Assumptions::usual(cluster.scenario)
            .claim_recovery(Durability::of(cluster.scenario) == Durability::PowerCut)
            .survive_directory_sync()
            .fixed()
            .lose_at_most(0, (0..cluster.nodes()).map(NodeId))
    }

    fn workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        let file = &self.variants.given.file;
        file.client.as_ref()?;
        let workload = Workload::new(binding::read_workload(file, scenario).ok()?, scenario)
            .with_lossless_nodes(lost_effects::list_lossless_nodes(file));
        Some(Arc::new(if file.processes.len() > 1 {
            workload.for_several_processes()
        } else {
            workload
        }))
    }

    fn recovery_time(&self, scenario: &Scenario) -> Duration {
        let file = &self.variants.given.file;
        let wait = binding::read_workload(file, scenario).map_or(Duration::ZERO, |settings| settings.wait());
        // The last stop may begin as the faults end. The usual grace period is a part of the time to catch up.
        let grace = Duration(
            self.variants
                .given
                .file
                .find_longest_grace()
                .0
                .saturating_sub(GRACE_PERIOD.0),
        );
        let of_clients = CATCH_UP.max(network::catch_up(scenario)) + wait + grace;
        // The tests, the health checks and a loop of restarts have deadlines of their own.
        let has_own_wait = |it: &file::Process| it.is_supervised || it.lifecycle.health.is_some();
        if settings::has_first_boot_faults(scenario) {
            // The last fault may have sent the servers back to their very start.
            of_clients + Duration(scenario.time.settle_ns)
        } else if file.tests.is_empty() && !file.processes.iter().any(has_own_wait) {
            of_clients
        } else {
            of_clients.max(Duration(scenario.time.settle_ns))
        }
    }

    fn create_cluster(&self, cluster: &Cluster<'_>) -> Rc<Run> {
        let Variant { file, names, .. } = self.variants.of(cluster.scenario);
        let run = Rc::new(Run::new(file, names, cluster));
        dump::follow(&run);
        run
    }
}
