//! Writes the section of one service: what it runs, when it starts and is ready, and how it stops.

use super::plan::{Place, Plan, Plans};
use super::project::{Service, is_true};
use super::section::{Section, entry_key, join};
use super::volumes::Mounts;
use super::{hosts, other_keys};
use crate::file::keep_as_text;
use serde_json::Value;

pub(super) fn write(plan: &Plan<'_>, plans: &Plans<'_>, mounts: &mut Mounts<'_>) -> Section {
    let service = plan.service;
    let is_job = plan.place == Place::Job;
    let mut section = Section::new(if is_job { "test" } else { "process" }, &plan.name);
    match &plan.place {
        Place::Job => section.set("phase", "setup"),
        Place::Replicas => section.set("replicas", service.replicas as i64),
        Place::Nodes(nodes) => section.set("nodes", nodes.clone()),
    }
    section.set("image", format!("{{here}}/{}", plan.archive));
    write_command(&mut section, service);
    for (of_compose, key) in [("working_dir", "directory"), ("hostname", "hostname")] {
        if let Some(text) = service.text(of_compose).filter(|it| !it.is_empty()) {
            section.set(key, keep_as_text(&text));
        }
    }
    if let Some(user) = service.text("user").filter(|it| !it.is_empty()) {
        section.set("user", user);
    }
    if is_true(service.get("init")) {
        section.set("init", true);
    }
    write_order(&mut section, plan, plans);
    if !is_job {
        hosts::write_own(&mut section, plan, plans);
        write_readiness(&mut section, service, plans);
        write_ending(&mut section, service);
    }
    write_variables(&mut section, service);
    mounts.write(&mut section, service);
    hosts::write_foreign(&mut section, service, plans);
    other_keys::write_service(&mut section, plan);
    section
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

fn write_order(section: &mut Section, plan: &Plan<'_>, plans: &Plans<'_>) {
    let mut after = Vec::new();
    for (name, _) in &plan.service.needs {
        match plans.find(name) {
            Some(other) => after.push(other.name.clone()),
            None if plan.service.get("depends_on")[name]["required"] == false => {
                section.comment(&format!("It does without {name}, which is not in this file."));
            }
            None => section.todo(&format!(
                "it depends on {name}, which is not in this file. If that is needed, add it, and name it in `after`."
            )),
        }
    }
    // Without the key, a test would wait for all processes, and so for those that wait for it.
    if plan.place == Place::Job || !after.is_empty() {
        section.set("after", after);
    }
}

/// Without a health check, a process is ready when it listens on a TCP port. A worker never does.
fn write_readiness(section: &mut Section, service: &Service, plans: &Plans<'_>) {
    if let Some(check) = &service.health_check {
        section.set("health", join(check));
        if !check.is_empty() {
            return;
        }
    }
    let mut ports = service.list("ports").iter().chain(service.list("expose")).peekable();
    if ports.peek().is_some() {
        if ports.all(is_udp) {
            section.set("ready", "");
        }
    } else if hosts::is_called(service, plans) {
        section.comment("If it listens on no TCP port, add:");
        section.suggest("ready", "");
    } else {
        section.comment(
            "It seems to be no server. If it is one, or its image has a health check, remove `ready`. If it ends by itself, make it a [[test]] with \
             phase = \"setup\", and remove `replicas` and `ready`.",
        );
        section.set("ready", "");
    }
}

fn is_udp(port: &Value) -> bool {
    port["protocol"] == "udp" || port.as_str().is_some_and(|it| it.ends_with("/udp"))
}

/// Writes how a process is stopped, and what follows its exit.
fn write_ending(section: &mut Section, service: &Service) {
    let policy = &service.get("deploy")["restart_policy"];
    let restart = if policy.is_object() {
        policy["condition"].as_str().unwrap_or("any").to_owned()
    } else {
        service.text("restart").unwrap_or_default()
    };
    if !["no", "none", "false", ""].contains(&&*restart) {
        if restart.starts_with("on-failure") {
            section.comment("Unlike with on-failure, it is also restarted after an exit with 0, and without a limit.");
        }
        section.set("supervised", true);
    }
    if let Some(signal) = service.text("stop_signal") {
        section.set("stop_signal", signal);
    }
    if let Some(grace) = service.stop_grace {
        let text = match grace.subsec_nanos() {
            0 => format!("{}s", grace.as_secs()),
            _ => format!("{}ms", grace.as_millis()),
        };
        section.set("stop_grace", text);
    }
}

fn write_variables(section: &mut Section, service: &Service) {
    for (name, value) in &service.variables {
        if let Some(value) = value {
            section.set_entry("env", name, value);
        } else {
            section.todo(&format!("the variable {name} had no value. If it needs one, add it:"));
            section.suggest(&entry_key("env", name), "");
        }
    }
}
