//! `squall list`: lists the available scenarios, models, properties and so on.

mod pairs;

use crate::error::{CliError, Done};
use crate::list::pairs::PairsArgs;
use crate::shared::publish;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output::{self, layout};
use checker::internal::models::MODELS;
use checker::internal::sort;
use checker::properties::{PROPERTIES, PropertyInfo};
use clap::{Args, ValueEnum};
use serde::Serialize;
use simulator::FaultClass;
use squall_base::text::table::Table;
use squall_base::text::wrapped;
use squall_base::{exit, program};
use squall_engine::internal::expectation::tags;
use squall_report::operations;
use squall_run::recovery::RECOVERS;
use squall_run::run::{LINEARIZABLE, registry};
use squall_scenario::knobs::knobs;
use squall_scenario::scenario::{self, SchemaKey, Setting};
use squall_search::subject::Loader;
use std::collections::BTreeMap;

/// Arguments of `squall list`.
#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// What to list; -v prints the whole description of each scenario
    #[arg(value_enum)]
    what: ListTopic,
    #[command(flatten)]
    pairs: PairsArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum ListTopic {
    /// The built-in scenarios, a line each; -v describes them in full
    Scenarios,
    // clap cannot change the help of a value once it is built, so the name is put in here.
    #[value(help = program::named("The tags for `squall sweep --tag`, and the scenarios that have each").into_owned())]
    Tags,
    /// The models that a history can be checked against
    Models,
    /// The properties that every run is checked against
    Properties,
    /// The fault classes, and what is counted for each
    Faults,
    /// Every key of a scenario file, with its meaning, bounds and default; the system's own come first
    Settings,
    /// The situations that a run may reach, for `[expect] reach` and for a fault's `when` trigger
    Situations,
    /// The pairs of features, fault classes and situations, and with --from, how often a sweep had each
    Pairs,
    /// The planted bugs of this build
    Bugs,
    /// The systems under test in this program, default first
    Systems,
    /// The operations in histories, each with its arguments, responses, models and an example line
    Operations,
    /// The values of `check --assume`, which say what a history file means
    Assumptions,
}

/// One element of the JSON array that `squall list` prints.
#[derive(Debug, Serialize)]
struct Item {
    /// The name to use.
    name: String,
    /// A description of the item.
    about: String,
    /// Paper, thesis or specification, for properties.
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<&'static str>,
    /// For a property, whether it is a conformance check.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    conformance: bool,
    /// For a fault, the scenario settings that enable it.
    #[serde(skip_serializing_if = "Option::is_none")]
    knobs: Option<String>,
    /// The models that support an operation, or that a system serves.
    #[serde(skip_serializing_if = "Option::is_none")]
    models: Option<Vec<&'static str>>,
    /// For an operation, an example history line.
    #[serde(skip_serializing_if = "Option::is_none")]
    example: Option<String>,
}

impl Item {
    fn new(name: impl Into<String>, about: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            about: about.into(),
            source: None,
            conformance: false,
            knobs: None,
            models: None,
            example: None,
        }
    }
}

fn list_faults(global: &Global) -> Vec<Item> {
    let schema = scenario::keys(&global.system().known);
    let describe = |class: FaultClass| Item {
        knobs: Some(knobs(class, &schema)),
        ..Item::new(class.name(), class.about())
    };
    FaultClass::ALL.map(describe).into()
}

/// Runs `squall list`.
pub(crate) fn list(args: &ListArgs, global: &Global) -> Done {
    if args.pairs.from.is_some() && !matches!(args.what, ListTopic::Pairs) {
        return Err(CliError::Usage(
            "--from applies only to `list pairs`: leave it out".to_owned(),
        ));
    }
    let items = match args.what {
        ListTopic::Pairs => return pairs::list(&args.pairs, global),
        ListTopic::Scenarios => list_scenarios(global),
        ListTopic::Tags => list_tags(global)?,
        ListTopic::Models => MODELS.iter().map(|model| Item::new(model.name, model.about)).collect(),
        ListTopic::Properties => list_properties(global),
        ListTopic::Faults => list_faults(global),
        ListTopic::Settings if global.format == OutputFormat::Human => {
            put_own_settings_first(list_settings(global, true), global.system().known.settings)
        }
        ListTopic::Settings => list_settings(global, false),
        ListTopic::Situations => global
            .system()
            .known
            .situations
            .iter()
            .filter_map(|name| squall_run::situations::Situation::from_name(name))
            .map(|situation| Item::new(situation.name(), situation.about()))
            .collect(),
        ListTopic::Bugs => return publish::publish_bug_list(global),
        ListTopic::Systems => systems(),
        ListTopic::Operations => operations::all()
            .into_iter()
            .map(|doc| Item {
                models: Some(doc.models.clone()),
                ..Item {
                    example: Some(doc.example.clone()),
                    ..Item::new(doc.info.name, doc.about())
                }
            })
            .collect(),
        ListTopic::Assumptions => checker_readings::list_assumptions()
            .iter()
            .map(|it| Item::new(format!("{}={}", it.subject, it.meaning), it.about))
            .collect(),
    };
    output::result(global, &items, || text(&items))?;
    Ok(exit::PASSED)
}

/// Lists the built-in scenarios. Text gives each one line, unless `--verbose` asks for more.
fn list_scenarios(global: &Global) -> Vec<Item> {
    let scenarios = global.system().scenarios.iter();
    let mut items: Vec<Item> = scenarios.map(|it| Item::new(it.name, it.about.clone())).collect();
    if global.format == OutputFormat::Human && !global.verbose {
        let width = width_of_descriptions(&items);
        for item in &mut items {
            item.about = summarize(&item.about, width);
        }
    }
    items
}

/// Returns the first sentence of `about`, or as many of its words as fit into `width` columns.
fn summarize(about: &str, width: usize) -> String {
    let sentence = about.split_inclusive(". ").next().unwrap_or_default().trim_end();
    if sentence.chars().count() <= width {
        return sentence.to_owned();
    }
    let lines = wrapped(sentence, width.saturating_sub(1));
    format!("{}…", lines[0].trim_end_matches([',', ':', ';']))
}

/// Moves the settings that the system declares ahead of the many that every system has.
fn put_own_settings_first(items: Vec<Item>, declared: &[Setting]) -> Vec<Item> {
    let paths: Vec<String> = declared.iter().map(Setting::path).collect();
    let (mut own, common): (Vec<Item>, Vec<Item>) = items.into_iter().partition(|item| paths.contains(&item.name));
    own.extend(common);
    own
}

/// Each tag with the built-in scenarios that have it.
fn list_tags(global: &Global) -> Result<Vec<Item>, CliError> {
    let mut tagged: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for subject in Loader::new(global.system()).list_builtin()? {
        for tag in tags(&subject.scenario) {
            tagged.entry(tag).or_default().push(subject.name.clone());
        }
    }
    let item = |(tag, scenarios): (&str, Vec<String>)| Item::new(tag, scenarios.join(", "));
    Ok(tagged.into_iter().map(item).collect())
}

/// Lists the systems, default first.
fn systems() -> Vec<Item> {
    let said = |system: &'static registry::Info| {
        let models: Vec<&'static str> = system.models.iter().map(|model| model.name()).collect();
        let bugs = match system.bugs.iter().filter(|bug| bug.is_harmful()).count() {
            0 => String::new(),
            count => format!("; {count} planted bugs"),
        };
        let about = format!(
            "{}; {} scenarios; serves {}{bugs}",
            system.about,
            system.scenarios.len(),
            models.join(", ")
        );
        Item {
            models: Some(models),
            ..Item::new(system.name, about.trim_start_matches("; "))
        }
    };
    registry::all().into_iter().map(said).collect()
}

/// Describes each key of a scenario. With `fold`, keys that all kinds of fault share appear once, as `fault.*.KEY`.
fn list_settings(global: &Global, fold: bool) -> Vec<Item> {
    let mut keys = scenario::keys(&global.system().known);
    if let Some(file) = squall_run::binding::find_declaration(global.system().name) {
        for key in &mut keys {
            if let Some((_, value)) = file.defaults.iter().find(|(path, _)| *path == key.path) {
                key.default = value.trim_matches('"').to_owned();
            }
        }
    }
    let (faults, others): (Vec<_>, Vec<_>) = keys.iter().partition(|key| key.of_fault().is_some());
    let kinds = faults
        .iter()
        .filter_map(|key| key.of_fault())
        .filter(|(_, name)| *name == "kind")
        .count();
    let item = |key: &SchemaKey| Item::new(&key.path, key.described());
    let mut items: Vec<Item> = others.into_iter().map(item).collect();
    // Keep each section together, with the keys outside any section first.
    sort::by_any_key(&mut items, |item| {
        item.name.rsplit_once('.').map(|(section, _)| section.to_owned())
    });
    let is_shared = |key: &&SchemaKey| fold && faults.iter().filter(|other| other.about == key.about).count() == kinds;
    let (shared, own): (Vec<_>, Vec<_>) = faults.iter().copied().partition(is_shared);
    let first_kind = shared.iter().take(shared.len() / kinds);
    items.extend(
        first_kind.filter_map(|key| Some(Item::new(format!("fault.*.{}", key.of_fault()?.1), key.described()))),
    );
    items.extend(own.into_iter().map(item));
    items
}

fn list_properties(global: &Global) -> Vec<Item> {
    let system = global.system();
    let is_fed = |property: &&PropertyInfo| system.log_properties.contains(&property.name);
    let online = PROPERTIES.iter().filter(is_fed).map(|property| Item {
        source: Some(property.source),
        ..Item::new(property.name, property.about)
    });
    let own = system.own_properties.iter().map(|(name, about)| Item {
        conformance: squall_base::names::is_conformance(name),
        ..Item::new(*name, *about)
    });
    let of_clients = Item {
        source: Some("Herlihy and Wing 1990"),
        ..Item::new(LINEARIZABLE, "what the clients saw has a linearization")
    };
    let recovers = Item::new(
        RECOVERS,
        "once the faults end, the cluster elects, converges and serves within `time.settle`",
    );
    online.chain(own).chain([of_clients, recovers]).collect()
}

/// Returns the columns that the longest name leaves for the descriptions.
fn width_of_descriptions(items: &[Item]) -> usize {
    let names = items.iter().map(|item| item.name.chars().count()).max().unwrap_or(0);
    layout().width.saturating_sub(names + 2)
}

fn text(items: &[Item]) -> String {
    let width = width_of_descriptions(items);
    let mut table = Table::new(2, ["name", "about"]);
    for item in items {
        let mark = item
            .conformance
            .then_some("conformance: reported as \"behaviour changed\"");
        let source = item
            .source
            .or(mark)
            .map_or_else(String::new, |source| format!(" ({source})"));
        let mut lines = wrapped(&format!("{}{source}", item.about), width);
        if let Some(knobs) = &item.knobs {
            lines.extend(wrapped(&format!("settings: {knobs}"), width));
        }
        // Examples are not wrapped, so that they can be copied.
        lines.extend(item.example.clone());
        for (line, part) in lines.into_iter().enumerate() {
            table.row([if line == 0 { item.name.as_str() } else { "" }, &part]);
        }
    }
    table.text()
}
