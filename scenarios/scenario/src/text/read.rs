//! Converts a document to a [`Scenario`]. It reads the sections in an order in which each finds what it depends on,
//! and checks them against each other on the way. `keys` declares what each section has.

use crate::keys::blank::blank_scenario;
use crate::keys::fault::read_fault;
use crate::keys::operator::{is_scripted, read_command, read_operator};
use crate::keys::pass::Keys;
use crate::keys::retired::list_retired;
use crate::keys::sections::{BUDGET, CLOCK, CLUSTER, DISK, EXPECT, NETWORK, RECOVERY, SWARM, TIME, WORKLOAD};
use crate::keys::system::{declare_nodes, declare_system_name, read_setting};
use crate::keys::time::latest_start;
use crate::keys::top::declare_top;
use crate::spec::fault::{FaultKind, Identity};
use crate::spec::known::KnownNames;
use crate::spec::limits::{MAX_FAULTS, MAX_NODES, MAX_ORDERS};
use crate::spec::pace::Pace;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Swarm;
use crate::spec::setting::Setting;
use crate::spec::settings::NodeOverrides;
use crate::syntax::document::{TomlNode, TomlTable, TomlValue};
use crate::syntax::error::{ReadError, Result};
use crate::syntax::section::{Section, numbered};
use crate::syntax::units::MINUTE;
use crate::syntax::value::wrong_type;
use crate::text::feasible;

/// Reads and checks the whole document.
pub(super) fn read_scenario(document: &TomlTable, known: &KnownNames) -> Result<Scenario> {
    let top = Section::top(document);
    let mut scenario = blank_scenario(known);
    declare_top(&mut Keys::reader(top), &mut scenario)?;
    read_system_and_cluster(&top, &mut scenario)?;
    read_nodes(&top, &mut scenario)?;
    let rules = scenario.log_rules();
    feasible::check_lease(&top.child("cluster", "cluster.", "[cluster]")?, rules)?;

    NETWORK.read(&top, &mut scenario)?;
    DISK.read(&top, &mut scenario)?;
    if scenario.known.has_elections() {
        feasible::check_elections(&top, &scenario.cluster, &Pace::of_scenario(&scenario))?;
    } else if top.child("cluster", "cluster.", "[cluster]")?.get("election").is_none() {
        stretch_default_election(&mut scenario);
    }

    TIME.read(&top, &mut scenario)?;
    let end_ns = latest_start(&top.child("time", "time.", "[time]")?, &scenario.time);
    read_faults(&top, &mut scenario, end_ns)?;
    feasible::check_upgrades(&top, rules, &scenario.faults)?;
    read_operators(&top, &mut scenario, end_ns)?;
    EXPECT.read(&top, &mut scenario)?;
    feasible::check_removals(&top, &scenario, rules)?;

    for section in &[&BUDGET, &CLOCK, &WORKLOAD, &RECOVERY] {
        section.read(&top, &mut scenario)?;
    }
    scenario.swarm = read_swarm(&top, &scenario.known)?;
    feasible::check_refusals(&top, &scenario)?;
    feasible::check_progress(&top, &scenario)?;
    Ok(scenario)
}

/// Fits the default of `cluster.election` to a slow network or disk, for a system without elections.
///
/// The deadlines for recovery are still reckoned in elections. With a timeout in which none could end they would lie
/// hours away, and a run that has stalled would never reach them.
fn stretch_default_election(scenario: &mut Scenario) {
    if Pace::of_scenario(scenario).can_elect(scenario.cluster.election) {
        return;
    }
    let slowest_ns = scenario.network.latency.max_ns + scenario.disk.sync.max_ns;
    let election = &mut scenario.cluster.election;
    election.min_ns = (2 * slowest_ns).clamp(election.min_ns, MINUTE / 10);
    election.max_ns = 10 * election.min_ns;
}

/// Reads `[swarm]`, if it is there. It depends on no other section.
pub(super) fn read_swarm(top: &Section<'_>, known: &KnownNames) -> Result<Option<Swarm>> {
    if top.get(SWARM.name).is_none() {
        return Ok(None);
    }
    let mut scenario = blank_scenario(known);
    SWARM.read(top, &mut scenario)?;
    Ok(scenario.swarm)
}

/// Reads the two sections to which a system adds its own settings.
fn read_system_and_cluster(top: &Section<'_>, scenario: &mut Scenario) -> Result<()> {
    let system = top.child("system", "system.", "[system]")?;
    declare_system_name(&mut Keys::reader(system), &mut scenario.known)?;
    system.only_and(scenario.known.system_keys, &list_retired("system"))?;
    let cluster = top.child("cluster", "cluster.", "[cluster]")?;
    cluster.only(scenario.known.cluster_keys)?;
    for setting in scenario.known.settings {
        let section = if setting.is_in_cluster() { cluster } else { system };
        scenario.settings.values.push(read_setting(section, setting)?);
    }
    (CLUSTER.declare)(&mut Keys::reader(cluster), scenario)
}

/// Returns the sections `[[name]]`, of which there may be `most`. `advice` ends the remedy for more.
fn list_repeated<'d>(top: &Section<'d>, name: &str, most: usize, advice: &str) -> Result<&'d [TomlNode]> {
    let Some(node) = top.get(name) else { return Ok(&[]) };
    let TomlValue::List(items) = &node.value else {
        let example = format!("[[{name}]] above the keys of each");
        return Err(wrong_type(node, name, "a list of sections", &example));
    };
    if items.len() > most {
        let what = format!("there are {} [[{name}]] sections", items.len());
        return Err(ReadError::unfit(
            node.mark,
            what,
            format!("keep at most {most}{advice}"),
        ));
    }
    Ok(items)
}

fn read_nodes(top: &Section<'_>, scenario: &mut Scenario) -> Result<()> {
    let items = list_repeated(top, "node", MAX_NODES as usize, ", and name several nodes in one")?;
    for (index, item) in items.iter().enumerate() {
        let prefix = format!("node.{index}.");
        let title = numbered("node", index);
        let section = Section::of(item, &prefix, &title, "[[node]] above the keys of each")?;
        refuse_cluster_wide(&section, &scenario.known)?;
        section.only(scenario.known.node_keys)?;
        let mut nodes = Vec::new();
        declare_nodes(&mut Keys::reader(section), &mut nodes, scenario)?;
        let mut values = Vec::new();
        for (at, setting) in scenario.known.settings.iter().enumerate() {
            if section.get(setting.name).is_some() {
                values.push((at, read_setting(section, setting)?));
            }
        }
        if nodes.is_empty() || values.is_empty() {
            return Err(ReadError::unfit(
                section.mark_of(&["nodes"]),
                format!("{title} overrides nothing"),
                "name at least one node, and at least one setting of the system",
            ));
        }
        scenario.apart.push(NodeOverrides { nodes, values });
    }
    Ok(())
}

fn refuse_cluster_wide(section: &Section<'_>, known: &KnownNames) -> Result<()> {
    let is_misplaced = |setting: &&Setting| setting.is_cluster_wide() && section.get(setting.name).is_some();
    let Some(setting) = known.settings.iter().find(is_misplaced) else {
        return Ok(());
    };
    Err(ReadError::unfit(
        section.mark_of(&[setting.name]),
        format!("`{}` must be the same on all nodes", setting.name),
        format!("set `{}` instead", setting.path()),
    ))
}

fn read_faults(top: &Section<'_>, scenario: &mut Scenario, end_ns: u64) -> Result<()> {
    for (index, item) in list_repeated(top, "fault", MAX_FAULTS, "")?.iter().enumerate() {
        let prefix = format!("fault.{index}.");
        let title = numbered("fault", index);
        let section = Section::of(item, &prefix, &title, "[[fault]] above the keys of each")?;
        let fault = read_fault(section, scenario, end_ns)?;
        let needs_operator = matches!(fault.kind, FaultKind::Wipe { identity, .. } if identity == Identity::New);
        if needs_operator && top.get("operator").is_none() {
            return Err(ReadError::unfit(
                item.mark,
                format!("{title} wipes nodes that come back under a new name, and there is no operator"),
                "add an [operator] section to remove the old name and add the new one, or write identity = \"old\"",
            ));
        }
        scenario.faults.push(fault);
    }
    Ok(())
}

/// Reads `[operator]` or the `[[operator]]` sections, if there are any.
fn read_operators(top: &Section<'_>, scenario: &mut Scenario, end_ns: u64) -> Result<()> {
    let Scenario {
        cluster,
        operator,
        orders,
        ..
    } = scenario;
    let Some(node) = top.get("operator") else {
        return Ok(());
    };
    let TomlValue::List(items) = &node.value else {
        let section = top.child("operator", "operator.", "[operator]")?;
        *operator = Some(read_operator(section, cluster, end_ns)?);
        return Ok(());
    };
    for (index, item) in items.iter().enumerate() {
        let prefix = format!("operator.{index}.");
        let title = numbered("operator", index);
        let section = Section::of(item, &prefix, &title, "[[operator]] above the keys of each")?;
        if is_scripted(&section) {
            orders.push(read_command(section, cluster, end_ns)?);
        } else if index == 0 {
            *operator = Some(read_operator(section, cluster, end_ns)?);
        } else {
            return Err(ReadError::unfit(
                item.mark,
                format!("{title} issues random commands, and only the first [[operator]] may"),
                "write `at` and what to do at that time, or move it to the front if no other issues random commands",
            ));
        }
    }
    if orders.len() > MAX_ORDERS {
        let what = format!("there are {} scripted commands", orders.len());
        return Err(ReadError::unfit(node.mark, what, format!("keep at most {MAX_ORDERS}")));
    }
    Ok(())
}
