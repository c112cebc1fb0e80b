//! What a system file says. `keys` declares its format, which `section` checks and `schema` describes. `read` makes a
//! [`File`] of a text. `script` and `braces` look for mistakes in what a command starts, and in its names.
//! `directory` has where a command starts, `after` the order of a boot, and `situations` what faults can wait for.
//! `layout` has the fixed paths at which programs see real folders, and `image` what a command takes from an image.
//! `escape` keeps a name in braces as text. `process` reads a `[[process]]`, with its nodes and host names from
//! `placement`, and how it is checked and stopped from `lifecycle`. `client` reads requests and effects.

mod after;
mod braces;
mod client;
mod command;
mod directory;
mod escape;
mod image;
mod keys;
mod layout;
mod lifecycle;
mod neighbours;
mod pattern;
mod placement;
mod process;
mod read;
mod schema;
mod script;
mod section;
mod situations;
#[cfg(test)]
pub(crate) mod tests;
mod volumes;

pub(crate) use after::Step;
pub(crate) use braces::keep_as_text;
pub(crate) use client::{Client, Observer, ObserverCommand};
pub(crate) use command::{Command, Names};
pub(crate) use keys::{NAME_BYTES_MAX, SCHEMA, SECTIONS_MAX};
pub(crate) use lifecycle::{GRACE_PERIOD, Lifecycle};
pub(crate) use pattern::Pattern;
pub(crate) use placement::is_host_name;
pub(crate) use placement::is_name_of_machine;
pub(crate) use read::{can_override, read, read_with};
pub(crate) use schema::json_schema;
pub(crate) use situations::Function;
pub(crate) use volumes::Volumes;

use crate::protocols::Request;
use simulator::{ClientId, Endpoint, NodeId};
use squall_base::plain;
use squall_hosting::workload::Durability;
use squall_hosting::workload::effects::Effect;
use squall_linux::Mounts;
use squall_run::situations::Sometimes;
use squall_scenario::scenario::{Place, ScenarioError};
use std::collections::BTreeMap;
use std::sync::Arc;
use volumes::Role;

/// How many clients a run has unless the file says otherwise, and the most that start in a boot.
pub(crate) const CLIENTS: u16 = 3;
const WARM_CLIENTS_MAX: i64 = 8;

pub(crate) struct File {
    /// As the user gave it.
    pub path: String,
    pub text: String,
    pub name: String,
    pub about: String,
    /// What stands for `{here}`.
    pub seen_here: String,
    /// Where its programs see its folder, and their own.
    pub mounts: Arc<Mounts>,
    /// The real folder that holds it, and what the links in that lead to.
    pub readable: Vec<String>,
    /// The real program for each name that a command has left to the `PATH`.
    pub programs: BTreeMap<String, String>,
    /// Whether its programs can read only what it declares.
    pub confines_reads: bool,
    pub nodes: u16,
    /// Its values for the keys of a scenario, by their dotted paths. Those of `--set` are among them.
    pub defaults: Vec<(String, toml::Value)>,
    pub processes: Vec<Process>,
    pub client: Option<Client>,
    pub effects: Vec<Effect>,
    /// One for each of the effects.
    pub observers: Vec<Observer>,
    pub tests: Vec<Test>,
    strays: Vec<braces::Stray>,
}

/// A `[[process]]`.
pub(crate) struct Process {
    pub name: String,
    pub command: Command,
    pub lifecycle: Lifecycle,
    /// Its next version. That differs from the first only in its words and its image, and in what follows from those.
    pub upgrade: Option<(Command, Lifecycle)>,
    pub nodes: Vec<NodeId>,
    /// Whether those nodes are its own.
    pub has_replicas: bool,
    /// Its host names beside its name.
    pub hosts: Vec<String>,
    /// Whether it claims to answer each request that it has read before it exits on its stop signal.
    pub drains: bool,
    pub ready: Readiness,
    /// What its first start waits for.
    pub after: Vec<Step>,
    pub is_supervised: bool,
    /// Whether it is not under test.
    pub is_dependency: bool,
    /// Whether only its links and its calls fail. It is a dependency too.
    pub is_fixture: bool,
    pub leader: Option<Pattern>,
    pub follower: Option<Pattern>,
    pub situations: situations::Situations,
}

impl Process {
    /// Returns the commands of both its versions, with their health checks.
    pub(crate) fn list_commands(&self) -> impl Iterator<Item = &Command> {
        let upgrade = self.upgrade.iter().map(|(command, lifecycle)| (command, lifecycle));
        let versions = std::iter::once((&self.command, &self.lifecycle)).chain(upgrade);
        versions.flat_map(|(command, lifecycle)| std::iter::once(command).chain(&lifecycle.health))
    }
}

pub(crate) enum Readiness {
    AtOnce,
    Listens,
    Prints(Pattern),
}

/// A `[[test]]`.
pub(crate) struct Test {
    pub name: String,
    pub command: Command,
    pub phase: Phase,
    /// Whether it has the key `after`. Without that, a test of `setup` waits for all processes too.
    pub has_own_order: bool,
    /// What that key names, or else the tests of `setup` before it.
    pub after: Vec<Step>,
    pub copies: u16,
    pub repeats: bool,
}

/// In the order in which they come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Setup,
    Faults,
    End,
}

impl File {
    /// Returns whether a test runs only once during the faults, and so may be over long before they are.
    pub(crate) fn has_work_of_fixed_length(&self) -> bool {
        self.tests.iter().any(|it| it.phase == Phase::Faults && !it.repeats)
    }

    /// Returns whether the built-in scenarios kill its processes. Any server must come back after a kill, and the check
    /// of the history knows what it may have lost. A test that relies on a gentle stop does not.
    pub(crate) fn may_be_killed(&self, durability: Durability) -> bool {
        durability != Durability::Stop || self.tests.is_empty()
    }

    /// Returns the processes of a node, each with its place in the file.
    pub(crate) fn list_processes(&self, node: NodeId) -> impl Iterator<Item = (usize, &Process)> {
        let all = self.processes.iter().enumerate();
        all.filter(move |(_, process)| process.nodes.contains(&node))
    }

    /// Returns what stands for `{number}` on a node.
    pub(crate) fn find_number(&self, node: NodeId) -> u16 {
        let owner = self.list_processes(node).find(|(_, it)| it.has_replicas);
        node.0 + 1 - owner.map_or(0, |(_, process)| process.nodes[0].0)
    }

    /// Returns whether it has processes of different names, for each of which reports count the faults.
    pub(crate) fn has_several_services(&self) -> bool {
        self.processes.iter().any(|it| it.name != self.processes[0].name)
    }

    /// Returns the volumes that its commands mount.
    pub(crate) fn find_volumes(&self) -> Volumes {
        // A second version mounts what the first has, and finds it filled.
        let mut users: Vec<(Endpoint, Role, &volumes::OwnMounts)> = Vec::new();
        for process in &self.processes {
            let role = if process.is_dependency {
                Role::Dependency
            } else {
                Role::Tested
            };
            users.extend(
                process
                    .nodes
                    .iter()
                    .map(|node| ((*node).into(), role, &process.command.mounts)),
            );
        }
        // Runs differ in their numbers of clients. Two are enough to tell what is shared.
        for client in [ClientId(0), ClientId(1)] {
            let of_client = self.client.iter().filter_map(Client::find_command);
            let of_observers = self.observers.iter().filter_map(Observer::find_command);
            users.extend(
                of_client
                    .chain(of_observers)
                    .map(|command| (client.into(), Role::Driver, &command.mounts)),
            );
        }
        for test in &self.tests {
            let role = if test.phase == Phase::Setup {
                Role::Setup
            } else {
                Role::Driver
            };
            users.push((ClientId(0).into(), role, &test.command.mounts));
        }
        Volumes::new(&users)
    }

    /// Returns the first fixture of a node.
    pub(crate) fn find_fixture(&self, node: NodeId) -> Option<&Process> {
        self.list_processes(node).map(|(_, it)| it).find(|it| it.is_fixture)
    }

    pub(crate) fn has_only_fixtures(&self, node: NodeId) -> bool {
        self.find_fixture(node).is_some() && self.list_processes(node).all(|(_, it)| it.is_fixture)
    }

    /// Returns the situations of all processes. Several may have the same.
    pub(crate) fn list_situations(&self) -> Vec<Sometimes> {
        let mut situations: Vec<Sometimes> = Vec::new();
        for situation in self.processes.iter().flat_map(|process| process.situations.iter()) {
            if situations.iter().all(|known| known.name != situation.name) {
                situations.push(situation);
            }
        }
        situations
    }

    /// Returns the functions that are situations, each with the place of its process in the file.
    pub(crate) fn list_functions(&self) -> impl Iterator<Item = (usize, &Function)> {
        let all = self.processes.iter().enumerate();
        all.flat_map(|(place, process)| process.situations.functions.iter().map(move |it| (place, it)))
    }

    /// Returns whether its programs must get no breakpoint.
    pub(crate) fn forbids_holds(&self) -> bool {
        self.find_default("system.holds") == Some(&false.into())
    }

    pub(crate) fn has_upgrade(&self) -> bool {
        self.processes.iter().any(|process| process.upgrade.is_some())
    }

    pub(crate) fn list_commands(&self) -> impl Iterator<Item = &Command> {
        let of_processes = self.processes.iter().flat_map(Process::list_commands);
        of_processes.chain(self.list_commands_of_clients())
    }

    pub(crate) fn list_commands_of_clients(&self) -> impl Iterator<Item = &Command> {
        let of_client = self.client.iter().filter_map(Client::find_command);
        let of_observers = self.observers.iter().filter_map(Observer::find_command);
        of_client
            .chain(of_observers)
            .chain(self.tests.iter().map(|test| &test.command))
    }

    /// Returns the requests of its built-in client and of its observers.
    pub(crate) fn list_requests(&self) -> impl Iterator<Item = &Request> {
        let of_client = self.client.iter().flat_map(Client::list_requests).map(|(_, it)| it);
        of_client.chain(self.observers.iter().filter_map(Observer::find_request))
    }

    /// Refuses a built-in client that cannot carry out a workload.
    pub(crate) fn check_requests(&self, workload: &str, has_cas: bool) -> Result<(), String> {
        let Some(client) = &self.client else { return Ok(()) };
        let checked = client.check_workload(workload, has_cas, self.find_choices());
        checked.map_err(|mistake| self.locate(&mistake.path, mistake.what, &mistake.remedy))
    }

    /// Returns how many machines of clients a boot has. Whatever number a run draws, it can then share that boot.
    pub(crate) fn count_warm_clients(&self) -> u16 {
        if self.client.is_none() {
            return (!self.tests.is_empty()).into();
        }
        let own = self.find_default("workload.clients").and_then(toml::Value::as_integer);
        own.map_or(CLIENTS, |own| own.clamp(1, WARM_CLIENTS_MAX) as u16)
    }

    /// Refuses a client without a workload, and a workload without a client. This is no part of [`read`], since a
    /// stored run may bring the workload along in its overrides.
    pub(crate) fn check_workload(&self) -> Result<(), String> {
        let (key, what, remedy) = match (&self.client, self.find_default("system.workload")) {
            (Some(_), None) => (
                "client",
                "there is a [client], but no `system.workload`",
                "say what it is asked, as with workload = \"lin-kv\" under [system]",
            ),
            (None, Some(_)) => (
                "system.workload",
                "no client carries this workload out",
                "add a [client] with a `url` or a `command`, or remove the workload",
            ),
            (None, None) if !self.effects.is_empty() => (
                "effect.0",
                "nothing asks for this effect",
                "add a [client], and workload = \"effects\" under [system]",
            ),
            _ => return Ok(()),
        };
        Err(self.locate(key, what.to_owned(), remedy))
    }

    /// Returns the text of `system.choices`, which is empty if the file has none.
    pub(crate) fn find_choices(&self) -> &str {
        let choices = self.find_default("system.choices");
        choices.and_then(toml::Value::as_str).unwrap_or_default()
    }

    pub(crate) fn find_default(&self, path: &str) -> Option<&toml::Value> {
        let (_, value) = self.defaults.iter().find(|(known, _)| known == path)?;
        Some(value)
    }

    /// Returns each name in braces that looks misspelt, with its warning. That of a volume comes without its name.
    pub(crate) fn list_stray_names(&self) -> Vec<(String, String)> {
        let mut names = Vec::new();
        for braces::Stray { name, mistake } in &self.strays {
            // A warning goes into reports. So it does not quote its line, which may have a secret.
            let located = self.locate(&mistake.path, mistake.what.clone(), "");
            let first_line = located.lines().next().unwrap_or_default();
            names.push((format!("{{{name}}}"), format!("{first_line}: {}", mistake.remedy)));
        }
        for (key, what) in volumes::find_misspelt(&self.list_mounts_by_section()) {
            names.push((String::new(), format!("{}: {what}", self.name_place(&key))));
        }
        names
    }

    fn list_mounts_by_section(&self) -> Vec<(String, &volumes::OwnMounts)> {
        let processes = self
            .processes
            .iter()
            .enumerate()
            .map(|(place, it)| (format!("process.{place}"), &it.command));
        let tests = self
            .tests
            .iter()
            .enumerate()
            .map(|(place, it)| (format!("test.{place}"), &it.command));
        let client = self
            .client
            .iter()
            .filter_map(Client::find_command)
            .map(|it| ("client".to_owned(), it));
        let observers = self
            .observers
            .iter()
            .enumerate()
            .filter_map(|(place, it)| Some((format!("effect.{place}"), it.find_command()?)));
        let all = processes.chain(client).chain(observers).chain(tests);
        all.map(|(section, command)| (section, &command.mounts)).collect()
    }

    /// Returns the file, the line and the column of the key at a dotted path, as in `system.toml:6:9`.
    pub(crate) fn name_place(&self, key: &str) -> String {
        let path = plain::line(&self.path);
        match ScenarioError::at(&self.path, &self.text, key, String::new(), "").place() {
            Place::Text { line, column, .. } => format!("{path}:{line}:{column}"),
            _ => path.into_owned(),
        }
    }

    /// Returns a mistake with the line of the key at a dotted path.
    pub(crate) fn locate(&self, key: &str, what: String, remedy: &str) -> String {
        ScenarioError::at(&self.path, &self.text, key, what, remedy).to_string()
    }
}
