//! Converts a Compose project into a system file, for `squall new server --from`. Each service gets a node of its own.
//!
//! | module | what it owns |
//! |---|---|
//! | `project` | reading the JSON of `docker compose config` |
//! | `section` | writing TOML and comments |
//! | `health`, `volumes`, `other_keys` | health checks, mounted files, and advice on all that is left out |
//!
//! - A service becomes a `[[process]]`. Its `name` is the first of the service's name, `container_name`, `hostname` or
//!   an alias that a service mentions.
//! - `entrypoint`, `command`, `environment` and `working_dir` become `command`, `env` and `directory`. `restart`
//!   becomes `supervised`.
//! - `depends_on` becomes `after`, and a service that must complete becomes a test of `setup`.
//! - `healthcheck` becomes a test of `end`, and one of `setup` if a service waits for it. It must name `localhost`, or
//!   be a client of PostgreSQL, MySQL, MongoDB, Redis or etcd.
//! - `configs`, and mounts of small texts below the current directory, become `files`.
//! - Named volumes, `ports` and `networks` need nothing: the disk is kept, and every port is reachable.

mod health;
mod other_keys;
mod project;
mod section;
mod volumes;

use crate::file::{NAME_BYTES_MAX, SCHEMA, SECTIONS_MAX, is_name_of_machine, keep_as_text};
use health::Probe;
use project::{Condition, Project, Service};
use section::{Section, join};
use squall_base::{plain, shell};
use squall_scenario::scenario::{MAX_NODES, MAX_TEXT};
use std::collections::BTreeMap;

/// Leaves room for the line that names the schema.
const FILE_BYTES_MAX: usize = MAX_TEXT / 4 - 256;

const LAST_COMMENT: &str = "
# TODO: say what must hold. Add a test that fails unless it exits with 0, or a [client]: see
# docs/reference/system-file.md. Mark a service that is not under test with `dependency = true`.
# [[test]]
# name = \"audit\"
# phase = \"end\"                          # or \"setup\", or \"faults\"
# command = \"{here}/audit\"
";

/// What a service becomes.
struct Plan<'a> {
    service: &'a Service,
    /// The name of its process or test.
    name: String,
    /// The file of its image.
    archive: String,
    /// A service whose end another waits for becomes a test of `setup`, and has no nodes.
    is_test: bool,
    nodes: Vec<String>,
    probe: Option<Probe>,
    /// The test of `setup` that makes its health check, if another service waits for that.
    health_test: Option<String>,
}

/// Returns the system file, and the commands that save its images in the folder `system`.
pub(crate) fn convert(system: &str, json: &str) -> Result<(String, Vec<String>), String> {
    let project = &project::read(json)?;
    let too_large = |what: &str| {
        format!("it has {what} than a system file can: name only some services to `docker compose config`")
    };
    if project.services.len() > SECTIONS_MAX {
        return Err(too_large("more services"));
    }
    let mut names = Names::default();
    let mut archives = Archives::default();
    let mut plans = Vec::new();
    for service in project.services.iter().filter(|it| it.replicas > 0) {
        let name = names.claim(&choose_host_name(service, project));
        let is_awaited = |how| {
            project
                .services
                .iter()
                .any(|it| it.needs.contains(&(service.name.clone(), how)))
        };
        plans.push(Plan {
            service,
            archive: archives.add(service, project)?,
            is_test: is_awaited(Condition::Completed),
            nodes: Vec::new(),
            probe: service.health_check.as_ref().and_then(|check| Probe::new(check, &name)),
            health_test: is_awaited(Condition::Healthy).then(String::new),
            name,
        });
    }
    // The services come first in choosing names, since theirs are host names.
    for plan in &mut plans {
        plan.probe.take_if(|_| plan.is_test);
        let is_needed = plan.health_test.is_some() && plan.probe.is_some();
        plan.health_test = is_needed.then(|| names.claim(&format!("{}-healthy", plan.name)));
    }
    let nodes = assign_nodes(&mut plans).ok_or_else(|| too_large("more containers"))?;
    if nodes == 0 {
        return Err("none of its services stays up: a system file needs a server".to_owned());
    }

    let mut text = format!(
        "# Converted from a Compose project. docs/reference/images.md says how Squall runs images.\n\
         schema = \"{SCHEMA}\"\nname = \"{system}\"\n\n[cluster]\nnodes = {nodes}\n\n[system]\n\
         # What confirmed writes survive: true (power cuts), \"kill\", \"stop\" (a gentle one) or false.\n\
         # durable = true\n\n[time]\n\
         # How long a start may take, in simulated time. After a crash, PostgreSQL can need over a minute.\n\
         settle = \"3m\"\n"
    );
    let mut room = volumes::COPIED_BYTES_MAX;
    for plan in &plans {
        text += &write_service(plan, &plans, project, &mut room).0;
        text.extend(
            write_health_tests(plan, &mut names)
                .into_iter()
                .map(|section| section.0),
        );
    }
    text += LAST_COMMENT;
    if text.len() > FILE_BYTES_MAX || text.matches("\n[[test]]\n").count() > SECTIONS_MAX {
        return Err(too_large("more text or more health checks"));
    }
    Ok((text, archives.list_commands(system)))
}

impl Plan<'_> {
    /// Returns whether nothing shows that the service is a server.
    fn may_be_test(&self) -> bool {
        let service = self.service;
        service.health_check.is_none() && service.list("ports").is_empty() && service.list("expose").is_empty()
    }
}

/// The names of processes, tests or archives that are taken.
#[derive(Default)]
struct Names(Vec<String>);

impl Names {
    /// Returns the valid and free name that is closest to `wanted`.
    fn claim(&mut self, wanted: &str) -> String {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || it == '_';
        let mut stem: String = wanted.chars().map(|it| if is_plain(it) { it } else { '-' }).collect();
        if !stem.starts_with(|it: char| it.is_ascii_alphabetic()) || is_name_of_machine(&stem) {
            stem.insert_str(0, "service-");
        }
        let mut name = stem[..stem.len().min(NAME_BYTES_MAX)].to_owned();
        let mut number = 1;
        while self.0.iter().any(|taken| taken.eq_ignore_ascii_case(&name)) {
            number += 1;
            name = format!("{}-{number}", &stem[..stem.len().min(NAME_BYTES_MAX - 4)]);
        }
        self.0.push(name.clone());
        name
    }
}

/// A process has one name, so it gets the first that any service uses. The name of another service is not free.
fn choose_host_name(service: &Service, project: &Project) -> String {
    let is_free = |name: &String| {
        project
            .services
            .iter()
            .all(|it| it.name != *name || it.name == service.name)
    };
    let mut names = service.list_host_names().into_iter().filter(is_free);
    let used = names.find(|name| project.services.iter().any(|it| it.mentions(name)));
    used.unwrap_or_else(|| service.name.clone())
}

/// Returns the number of nodes, or `None` if there would be too many.
fn assign_nodes(plans: &mut [Plan<'_>]) -> Option<u64> {
    let names: Vec<&str> = plans
        .iter()
        .filter(|it| !it.is_test)
        .map(|it| &*it.service.name)
        .collect();
    let find_host = |service: &Service| {
        let host = service.get("network_mode").as_str()?.strip_prefix("service:")?;
        names.iter().copied().find(|name| *name == host)
    };
    let mut count = 0_u64;
    let mut assigned = BTreeMap::new();
    // A sidecar shares the nodes of another service, so it comes last. Before it comes what the user may turn into a
    // test, which then leaves no gap between the nodes.
    let find_turn = |plan: &Plan<'_>| match find_host(plan.service) {
        Some(_) => 2,
        None => u8::from(plan.may_be_test()),
    };
    for turn in 0..=2 {
        for plan in plans.iter_mut().filter(|it| !it.is_test && find_turn(it) == turn) {
            if let Some(nodes) = find_host(plan.service).and_then(|host| assigned.get(host)) {
                plan.nodes = Vec::clone(nodes);
            } else {
                let first = count;
                count = count
                    .checked_add(plan.service.replicas)
                    .filter(|it| *it <= MAX_NODES.into())?;
                plan.nodes = (first..count).map(|number| format!("n{number}")).collect();
            }
            assigned.insert(plan.service.name.clone(), plan.nodes.clone());
        }
    }
    Some(count)
}

/// The images to save, each with its file.
#[derive(Default)]
struct Archives {
    images: Vec<(String, String)>,
    names: Names,
    is_any_built: bool,
    is_any_pulled: bool,
}

impl Archives {
    /// Returns the file for the image of a service.
    fn add(&mut self, service: &Service, project: &Project) -> Result<String, String> {
        let mut image = service
            .text("image")
            .unwrap_or_else(|| format!("{}-{}", project.name, service.name));
        let is_plain = image
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-_./:@[]".contains(&it));
        if !is_plain || image.is_empty() || image.starts_with('-') {
            let [name, image] = [&service.name, &image].map(|text| plain::line(text));
            return Err(format!(
                "\"{image}\" cannot be the image of the service \"{name}\": give it a valid `image`"
            ));
        }
        let is_built = service.keys.contains_key("build");
        self.is_any_built |= is_built;
        self.is_any_pulled |= !is_built;
        let last = image.rsplit('/').next().unwrap_or_default().to_owned();
        // Without a tag, `docker save` writes all tags of an image.
        if !last.contains(':') {
            image += ":latest";
        }
        if let Some((_, archive)) = self.images.iter().find(|(known, _)| *known == image) {
            return Ok(archive.clone());
        }
        let archive = self.names.claim(last.split('@').next().unwrap_or_default()) + ".tar";
        self.images.push((image, archive.clone()));
        Ok(archive)
    }

    fn list_commands(&self, folder: &str) -> Vec<String> {
        let mut commands = Vec::new();
        commands.extend(
            self.is_any_pulled
                .then(|| "docker compose pull --ignore-buildable".to_owned()),
        );
        commands.extend(self.is_any_built.then(|| "docker compose build".to_owned()));
        for (image, archive) in &self.images {
            commands.push(format!(
                "docker save -o {folder}/{archive} {}",
                shell::quote_argument(image)
            ));
        }
        commands
    }
}

fn write_service(plan: &Plan<'_>, plans: &[Plan<'_>], project: &Project, room: &mut usize) -> Section {
    let service = plan.service;
    let mut section = Section::new(if plan.is_test { "test" } else { "process" }, &plan.name);
    if plan.is_test {
        section.set("phase", "setup");
    } else {
        write_lost_names(&mut section, plan, project);
        section.set("nodes", plan.nodes.clone());
    }
    section.set("image", format!("{{here}}/{}", plan.archive));
    write_command(&mut section, service);
    if let Some(directory) = service.text("working_dir").filter(|it| !it.is_empty()) {
        section.set("directory", keep_as_text(&directory));
    }
    write_order(&mut section, plan, plans);
    if !plan.is_test {
        write_life(&mut section, plan);
    }
    write_variables(&mut section, service, None);
    volumes::write(&mut section, service, project, room);
    other_keys::write(&mut section, service);
    section
}

fn write_lost_names(section: &mut Section, plan: &Plan<'_>, project: &Project) {
    let name = &plan.name;
    for lost in plan.service.list_host_names().iter().filter(|it| *it != name) {
        if project.services.iter().any(|it| it.mentions(lost)) {
            section.todo(&format!(
                "the host name {lost} does not resolve. Replace it by {name} in this file."
            ));
        } else {
            section.comment(&format!(
                "If an image calls it {lost}, use that as its name. It can have only one."
            ));
        }
    }
}

fn write_command(section: &mut Section, service: &Service) {
    match (&service.entrypoint, &service.command) {
        (None, None) => {}
        (None, Some(command)) => section.set("command", format!("{{entrypoint}} {}", join(command)).trim_end()),
        // An entry point of the service also discards the command of its image.
        (Some(entrypoint), command) => match &[&entrypoint[..], command.as_deref().unwrap_or_default()].concat()[..] {
            [] => section.todo("its `entrypoint` is empty. Set `command`, or the image's entry point runs."),
            words => section.set("command", join(words)),
        },
    }
}

fn write_order(section: &mut Section, plan: &Plan<'_>, plans: &[Plan<'_>]) {
    let mut after = Vec::new();
    for (name, condition) in &plan.service.needs {
        match plans.iter().find(|other| other.service.name == *name) {
            Some(other) => after.push(match &other.health_test {
                Some(test) if *condition == Condition::Healthy => test.clone(),
                _ => other.name.clone(),
            }),
            None => section.todo(&format!(
                "it depends on {name}, which is not in this file. Add that, if it is needed."
            )),
        }
    }
    // Without the key, a test would wait for all processes, and so for those that wait for it.
    if plan.is_test || !after.is_empty() {
        section.set("after", after);
    }
}

/// Writes when a process is ready, and what follows its exit.
fn write_life(section: &mut Section, plan: &Plan<'_>) {
    let service = plan.service;
    let policy = &service.get("deploy")["restart_policy"];
    let restarts = service
        .text("restart")
        .is_some_and(|it| !["no", "false", ""].contains(&&*it));
    if restarts || policy.is_object() && policy["condition"] != "none" {
        section.set("supervised", true);
    }
    if let Some(check) = service.health_check.as_ref().filter(|_| plan.probe.is_none()) {
        section.todo(&format!(
            "its health check `{}` works only in its container. It counts as ready once it listens on a TCP port. If \
             that is too early, set `ready` to a pattern of the line that it prints when it can serve.",
            join(check)
        ));
    } else if plan.may_be_test() {
        section.comment(
            "If it listens on no TCP port, set ready = \"\". If it ends by itself, make it a [[test]] with a `phase` and \
             without `nodes` and `after`, and lower `cluster.nodes`.",
        );
    }
}

/// `extra` overrides a variable of the service.
fn write_variables(section: &mut Section, service: &Service, extra: Option<&(&str, String)>) {
    for (name, value) in &service.variables {
        match value {
            _ if extra.is_some_and(|(other, _)| other == name) => {}
            Some(value) => section.set_entry("env", name, value),
            None => section.todo(&format!(
                "the variable {name} had no value. Set it under `env`, if it is needed."
            )),
        }
    }
    if let Some((name, value)) = extra {
        section.set_entry("env", name, value);
    }
}

/// The health check must pass before those start who wait for it, and again after the faults.
fn write_health_tests(plan: &Plan<'_>, names: &mut Names) -> Vec<Section> {
    let Some(probe) = &plan.probe else { return Vec::new() };
    let mut tests = Vec::from_iter(plan.health_test.clone().map(|name| (name, "setup")));
    tests.push((names.claim(&format!("{}-recovers", plan.name)), "end"));
    let mut sections = Vec::new();
    for (name, phase) in tests {
        let mut section = Section::new("test", &name);
        section.comment(&format!(
            "The health check of {}. If its image has no `sh`, remove the loop.",
            plan.name
        ));
        section.set("phase", phase);
        if phase == "setup" {
            section.set("after", vec![plan.name.clone()]);
        }
        section.set("image", format!("{{here}}/{}", plan.archive));
        section.set("command", join(&probe.words));
        write_variables(&mut section, plan.service, probe.variable.as_ref());
        sections.push(section);
    }
    sections
}
