//! Accounts for each key of a project: it is carried over elsewhere, or listed as having no effect, or gets advice.
//!
//! A rule names a key by its path, in which `*` is any name and a list adds nothing. It covers all keys below that one.
//! A key without a rule gets general advice, so one that Compose adds later is not dropped in silence.

use super::plan::{Place, Plan};
use super::project::{Project, to_text};
use super::section::Section;
use serde_json::Value;
use std::collections::BTreeSet;

#[derive(Clone, Copy)]
enum Fate {
    /// Another module writes it, or says why it cannot.
    Carried,
    /// A program that works with the key also works without it.
    NoEffect,
    Advice(&'static str),
}

/// Paths, which spaces separate, and what becomes of them. The first rule for a path decides.
type Rule = (&'static str, Fate);

const OF_SERVICE: &[Rule] = &[
    (
        "image build command entrypoint environment working_dir user hostname container_name links external_links \
         extra_hosts depends_on.*.condition depends_on.*.required scale deploy.replicas restart \
         deploy.restart_policy.condition stop_signal stop_grace_period init healthcheck.test healthcheck.disable \
         networks.*.aliases tmpfs volumes_from volumes.type volumes.source volumes.target configs.source \
         configs.target secrets.source secrets.target",
        Fate::Carried,
    ),
    (
        "annotations attach develop label_file labels logging profiles pull_policy pull_refresh_after ports expose \
         depends_on.*.restart healthcheck.interval healthcheck.retries healthcheck.timeout healthcheck.start_period \
         healthcheck.start_interval deploy.labels deploy.placement deploy.rollback_config deploy.update_config \
         deploy.endpoint_mode deploy.mode deploy.restart_policy.delay deploy.restart_policy.max_attempts \
         deploy.restart_policy.window networks.*.priority networks.*.gw_priority networks.*.driver_opts \
         networks.*.use_service_name_alias volumes.consistency volumes.bind volumes.volume.labels volumes.tmpfs",
        Fate::NoEffect,
    ),
    // No limit and no permission is enforced.
    (
        "blkio_config cap_add cap_drop cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period \
         cpu_rt_runtime cpu_shares cpus cpuset deploy.resources.limits deploy.resources.reservations.cpus \
         deploy.resources.reservations.memory isolation mem_limit mem_reservation mem_swappiness memswap_limit \
         oom_kill_disable oom_score_adj pids_limit privileged read_only security_opt shm_size storage_opt \
         userns_mode group_add volumes.read_only configs.uid configs.gid secrets.uid secrets.gid",
        Fate::NoEffect,
    ),
    ("env_file", Fate::Advice("Copy its variables to `env`.")),
    (
        "ulimits umask",
        Fate::Advice("If it matters, let a script call `ulimit` or `umask`, and then `exec` the program."),
    ),
    (
        "configs.mode secrets.mode",
        Fate::Advice("If it matters, mount a real file that has this mode."),
    ),
    (
        "volumes.volume.subpath",
        Fate::Advice("The whole volume is mounted. If that matters, give the folder a volume of its own."),
    ),
    (
        "dns dns_opt dns_search domainname",
        Fate::Advice("Only the names of processes resolve. Add each other name to the `hosts` of its process."),
    ),
    (
        "networks.*.ipv4_address networks.*.ipv6_address networks.*.link_local_ips",
        Fate::Advice("Replace the address by the name of its process, or by {address} in its own section."),
    ),
    (
        "network_mode",
        Fate::Advice("It has a network of its own. Replace `localhost` by the name of the process that it means."),
    ),
    (
        "pid ipc uts",
        Fate::Advice("If it must share that with another program, let one command start both."),
    ),
    (
        "pre_start",
        Fate::Advice("Make each step a [[test]] with phase = \"setup\" and `after = []`, and name it in this `after`."),
    ),
    (
        "post_start",
        Fate::Advice("Let a script start that in the background, and then `exec` the program."),
    ),
    (
        "pre_stop",
        Fate::Advice("Let a script start the program, trap the stop signal, run that, and pass the signal on."),
    ),
    (
        "tty stdin_open",
        Fate::Advice("It has no terminal and no input. If it ends for that reason, give it another `command`."),
    ),
    (
        "models",
        Fate::Advice("Add a mock of the model as a [[process]] with `fixture = true`, and put its URL into `env`."),
    ),
    (
        "platform",
        Fate::Advice("Squall runs only linux/amd64. Save the image for that."),
    ),
];

/// These come first for a service that runs once. Nothing can call, stop or restart a test.
const OF_JOB: &[Rule] = &[
    (
        "container_name networks.*.aliases healthcheck stop_signal stop_grace_period",
        Fate::NoEffect,
    ),
    (
        "scale deploy.replicas",
        Fate::Advice("It runs once. For more, copy this section under another name."),
    ),
    (
        "restart deploy.restart_policy",
        Fate::Advice("If it fails, the boot fails. Name all that it needs in `after`, or let a script retry it."),
    ),
];

const OF_PROJECT: &[Rule] = &[
    (
        "name services models configs.*.content configs.*.environment configs.*.file configs.*.external \
         secrets.*.environment secrets.*.file secrets.*.external",
        Fate::Carried,
    ),
    (
        "version networks.*.attachable networks.*.driver networks.*.driver_opts networks.*.enable_ipv4 \
         networks.*.external networks.*.internal networks.*.ipam networks.*.labels volumes.*.labels \
         configs.*.labels secrets.*.labels networks.*.name volumes.*.name configs.*.name secrets.*.name",
        Fate::NoEffect,
    ),
    (
        "networks.*.enable_ipv6",
        Fate::Advice("Processes reach each other only by IPv4, so they must listen on that too."),
    ),
    (
        "volumes.*.driver volumes.*.driver_opts volumes.*.external",
        Fate::Advice("The volume is new. If it needs files, mount a folder beside this file in its place."),
    ),
    (
        "jobs",
        Fate::Advice("Make each job a [[test]] with its `image` and `command`, and a `phase`."),
    ),
    (
        "include",
        Fate::Advice("Convert the output of `docker compose config`, which resolves it."),
    ),
];

const OTHERWISE: &str = "A system file has no such setting. Check that the service works without it.";

pub(super) fn write_project(section: &mut Section, project: &Project) {
    let mut top = project.top.clone();
    // Compose names each of these after the project, unless the user has.
    for kind in ["networks", "volumes", "configs", "secrets"] {
        for (key, definition) in top[kind].as_object_mut().into_iter().flatten() {
            if definition["name"] == format!("{}_{key}", project.name) {
                definition["name"] = Value::Null;
            }
        }
    }
    let mut walk = Walk::new(section, OF_PROJECT.to_vec());
    walk.visit(&[], &top);
    walk.finish();
    for service in project.services.iter().filter(|it| !it.has_container()) {
        let name = &service.name;
        if service.replicas == 0 {
            section.comment(&format!("The service {name} is left out, since it has 0 replicas."));
        } else {
            section.todo(&format!(
                "the service {name} is left out, since a `provider` runs it. Add a mock of it as a [[process]] with \
                 `fixture = true`, and put its address into the `env` of its callers."
            ));
        }
    }
    if project.top["networks"].as_object().is_some_and(|it| it.len() > 1) {
        section.comment("The `networks` are one here, so each service reaches all others.");
    }
}

pub(super) fn write_service(section: &mut Section, plan: &Plan<'_>) {
    let service = plan.service;
    let is_job = plan.place == Place::Job;
    let mut rules = Vec::new();
    // These values say what a system file does anyway.
    let mode = service.text("network_mode").unwrap_or_default();
    if mode == "bridge" || matches!(plan.place, Place::Nodes(_)) && service.find_network_owner().is_some() {
        rules.push(("network_mode", Fate::Carried));
    }
    let platform = service.text("platform").unwrap_or_default();
    if platform.starts_with("linux/amd64") || platform == "linux/x86_64" {
        rules.push(("platform", Fate::Carried));
    }
    if service.get("restart") == "no" {
        rules.push(("restart", Fate::Carried));
    }
    if matches!(&plan.place, Place::Nodes(nodes) if nodes.len() as u64 != service.replicas) {
        section.comment("It has one replica beside each of those whose network it joins.");
    }
    rules.extend(OF_JOB.iter().filter(|_| is_job));
    rules.extend(OF_SERVICE);
    let mut walk = Walk::new(section, rules);
    for (key, value) in &service.keys {
        walk.visit(&[key], value);
    }
    walk.finish();
}

/// A walk through the keys of a service or a project.
struct Walk<'a> {
    section: &'a mut Section,
    rules: Vec<Rule>,
    without_effect: BTreeSet<String>,
}

impl<'a> Walk<'a> {
    fn new(section: &'a mut Section, rules: Vec<Rule>) -> Self {
        Self {
            section,
            rules,
            without_effect: BTreeSet::new(),
        }
    }

    fn visit(&mut self, path: &[&str], value: &Value) {
        // Compose adds empty objects that the user never wrote.
        let is_empty = value.is_null() || value.as_object().is_some_and(serde_json::Map::is_empty);
        if is_empty {
            return;
        }
        let mut has_rules_below = false;
        for (patterns, fate) in &self.rules {
            for pattern in patterns.split(' ').filter(|it| begins_with(it, path)) {
                if pattern.split('.').count() > path.len() {
                    has_rules_below = true;
                    continue;
                }
                return match *fate {
                    Fate::Carried => {}
                    Fate::NoEffect => _ = self.without_effect.insert(pattern.to_owned()),
                    Fate::Advice(advice) => self.leave_out(path, value, advice),
                };
            }
        }
        match value {
            Value::Object(entries) if has_rules_below => {
                for (key, value) in entries {
                    self.visit(&[path, &[key]].concat(), value);
                }
            }
            Value::Array(values) if has_rules_below => {
                // A text among them is a short form, which has only what is carried over.
                for value in values.iter().filter(|it| !it.is_string()) {
                    self.visit(path, value);
                }
            }
            // An extension means nothing to Compose either.
            _ if path.last().is_some_and(|key| key.starts_with("x-")) => {}
            _ => self.leave_out(path, value, OTHERWISE),
        }
    }

    fn leave_out(&mut self, path: &[&str], value: &Value, advice: &str) {
        // A nested value can hold a password, as the options of a driver do.
        let shown = to_text(value).map(|it| format!(": {}", squall_base::plain::shorten(&it, 200)));
        let key = path.join(".") + &shown.unwrap_or_default();
        self.section.todo(&format!("`{key}` is left out. {advice}"));
    }

    fn finish(self) {
        if !self.without_effect.is_empty() {
            let keys = Vec::from_iter(self.without_effect).join(", ");
            self.section.comment(&format!("Without effect here: {keys}."));
        }
    }
}

/// Returns whether a pattern names the key at `path`, or one below it.
fn begins_with(pattern: &str, path: &[&str]) -> bool {
    let mut parts = pattern.split('.');
    path.iter()
        .all(|key| parts.next().is_some_and(|part| part == "*" || part == *key))
}
