//! Checks a scenario against a system file before its first run, and records the file's hash in it.

use crate::file::{Client, Command, File};
use crate::settings::{FILE, IMAGES};
use crate::{loops, secrets};
use squall_base::counts::counted;
use squall_base::names::intern;
use squall_base::plain;
use squall_engine::internal::capsule::system_text;
use squall_hosting::workload::{self, Settings, SettingsError};
use squall_run::binding::Origin;
use squall_run::prelude::SettingValue;
use squall_scenario::scenario::{Fault, FaultKind, Scenario};

/// A run's kernels share one file in memory, which has room for this many.
const MACHINES_MAX: u32 = 126;

/// Returns a warning if the scenario was recorded with another text of the file.
pub(crate) fn bind(file: &'static File, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
    workload::settings::bind(scenario, origin);
    file.check_workload()?;
    check_fit(file, scenario, origin)?;
    loops::check(file, scenario)?;
    crate::calls::check_follow_up(file, scenario)?;
    let own = SettingValue::Word(intern(&system_text::hash(&file.text)));
    system_text::replace_by_hash(scenario);
    let recorded = scenario.setting(&FILE);
    scenario.set(&FILE, own);
    let path = plain::line(&file.path);
    let has_changed = recorded != own && recorded != FILE.default();
    if let Some(change) = bind_images(file, scenario) {
        let also = if has_changed {
            format!("{path} has changed, and ")
        } else {
            String::new()
        };
        match origin {
            Origin::Sweep => {
                return Err(format!(
                    "{change} when this sweep began: restore that, or begin a new sweep"
                ));
            }
            Origin::Scenario => {}
            _ => {
                return Ok(Some(format!(
                    "{also}{change} when this was recorded, so the run may differ"
                )));
            }
        }
    }
    match origin {
        // Replaying with a changed file is how a fix is tested, but the runs of one sweep must be of one system.
        Origin::Sweep if has_changed => Err(format!(
            "{path} has changed since this sweep began: restore it, or begin a new sweep"
        )),
        Origin::Scenario => check_choices(file, scenario).map(|()| find_idle_upgrade(file, scenario)),
        _ => Ok(has_changed.then(|| format!("{path} has changed since this was recorded, so the run may differ"))),
    }
}

/// Records the digests of the images as `NAME=DIGEST`, and describes the first that the scenario had otherwise.
fn bind_images(file: &File, scenario: &mut Scenario) -> Option<String> {
    let processes = file.processes.iter().map(|it| (it.name.clone(), &it.command));
    let client = file.client.iter().filter_map(Client::find_command);
    let client = client.map(|command| ("[client]".to_owned(), command));
    let observers = file.effects.iter().zip(&file.observers);
    let observers = observers.filter_map(|(effect, it)| Some((format!("effect:{}", effect.name), it.find_command()?)));
    let tests = file.tests.iter().map(|it| (format!("test:{}", it.name), &it.command));
    let mut own: Vec<(String, &str)> = Vec::new();
    for (name, command) in processes.chain(client).chain(tests).chain(observers) {
        // One name for each image keeps the text short.
        let is_new = |digest: &&str| own.iter().all(|(_, known)| known != digest);
        own.extend(command.find_digest().filter(is_new).map(|digest| (name, digest)));
    }
    let recorded = match scenario.setting(&IMAGES) {
        SettingValue::Word(text) => text,
        _ => "",
    };
    if !own.is_empty() || !recorded.is_empty() {
        let words: Vec<String> = own.iter().map(|(name, digest)| format!("{name}={digest}")).collect();
        scenario.set(&IMAGES, SettingValue::Word(intern(&words.join(" "))));
    }
    let mut pairs = recorded.split(' ').filter_map(|word| word.split_once('='));
    let (name, old) = pairs.find(|(_, old)| own.iter().all(|(_, digest)| digest != old))?;
    let new = own
        .iter()
        .find(|(known, _)| known == name)
        .map_or("another or none", |(_, it)| it);
    Some(plain::line(&format!("the image of {name} is {new}, but was {old}")).into_owned())
}

fn check_fit(file: &'static File, scenario: &Scenario, origin: Origin) -> Result<(), String> {
    let cluster = &scenario.cluster;
    let name = &scenario.name;
    let has_own_size = cluster
        .nodes
        .options()
        .iter()
        .all(|nodes| *nodes == u32::from(file.nodes));
    if !has_own_size || cluster.spares.largest() > 0 {
        let size = format!("{} and no spares", counted(file.nodes.into(), "node"));
        if !matches!(origin, Origin::Scenario) {
            let what = format!("this system has {size}, but `{name}` was recorded with others");
            return Err(file.locate("cluster.nodes", what, "restore the size, here or with `--set`"));
        }
        let key = if has_own_size {
            "cluster.spares"
        } else {
            "cluster.nodes"
        };
        return Err(format!(
            "the scenario `{name}` sets `{key}`, but this system has {size}: remove that key. The commands depend on \
             the size, so only {} or `--set cluster.nodes=N` can change it",
            plain::line(&file.path)
        ));
    }
    if scenario.operator.is_some() || !scenario.orders.is_empty() {
        return Err(format!(
            "`{name}` has an operator, whose commands no real server takes: remove it"
        ));
    }
    let clients = scenario.workload.clients.largest();
    if u32::from(file.nodes) + clients.max(file.count_warm_clients().into()) > MACHINES_MAX {
        return Err(format!(
            "a run has at most {MACHINES_MAX} nodes and clients: lower `workload.clients`"
        ));
    }
    if file.client.is_none() {
        return Ok(());
    }
    let settings = read_workload(file, scenario).map_err(|error| {
        let remedy = "`squall list settings --system FILE` describes it";
        file.locate(error.key(), error.to_string(), remedy)
    })?;
    let has_cas = scenario.setting(&workload::settings::CAS) == SettingValue::Flag(true);
    // The error quotes a line of the file, which may have a password.
    let checked = file.check_requests(settings.service.name(), has_cas);
    checked.map_err(|error| secrets::mask(&error).into_owned())
}

/// Reads the workload of a scenario, with the effects of the file.
pub(crate) fn read_workload(file: &'static File, scenario: &Scenario) -> Result<Settings, SettingsError> {
    Settings::read_with_effects(scenario, &file.effects)
}

/// Returns a warning if the scenario has an upgrade, and the file nothing to upgrade to.
fn find_idle_upgrade(file: &File, scenario: &Scenario) -> Option<String> {
    let is_upgrade = |fault: &Fault| matches!(fault.kind, FaultKind::Upgrade { .. });
    (scenario.faults.iter().any(is_upgrade) && !file.has_upgrade()).then(|| {
        format!(
            "the fault `upgrade` of `{}` does nothing, since no [[process]] of {} has the key `upgrade`. Give one its \
             second command there, or write kind = \"rolling-restart\"",
            plain::line(&scenario.name),
            plain::line(&file.path)
        )
    })
}

fn check_choices(file: &File, scenario: &Scenario) -> Result<(), String> {
    let mut texts: Vec<&str> = file.list_commands().flat_map(Command::list_texts).collect();
    for request in file.list_requests() {
        texts.extend(request.list_texts().chain([request.url.as_str()]));
    }
    match scenario.named_choices().find_unused(&texts) {
        None => Ok(()),
        Some(name) => {
            let what = format!("`system.choices` lists `{name}`, but nothing has {{{name}}}");
            Err(file.locate("system.choices", what, "put it into a `command`, `env` or `files`"))
        }
    }
}
