//! Says what to do about each key of a service that a system file cannot express.

use super::project::{Service, to_text};
use super::section::Section;
use serde_json::Value;

/// The keys that are carried over elsewhere, and those that cannot matter: every port is reachable, for example.
const SETTLED: &str = "annotations attach build command configs container_name depends_on deploy develop entrypoint \
    environment expose healthcheck hostname image init labels logging networks ports profiles pull_policy restart \
    scale secrets stdin_open tty volumes working_dir";

const ADVICE: [(&str, &str); 8] = [
    (
        "user group_add",
        "The image's own user runs it. Begin `command` with gosu or su-exec, or set USER in the image.",
    ),
    ("env_file", "Copy its variables to `env`."),
    (
        "tmpfs",
        "Those folders are on the disk. Empty them in the command, if that matters.",
    ),
    (
        "extra_hosts links external_links dns dns_search dns_opt domainname",
        "Only the names of processes and nodes resolve. Use those, and add a [[process]] for each other host.",
    ),
    (
        "volumes_from",
        "Each image has its own files. Run both programs from one image on one node.",
    ),
    (
        "stop_signal stop_grace_period",
        "Squall stops a process with SIGTERM. Translate that in a script, if it must be.",
    ),
    (
        "network_mode",
        "Each node has a network of its own. Reach other processes by their names.",
    ),
    ("platform", "Squall runs only linux/amd64. Save the image for that."),
];
const OTHERWISE: &str = "A system file has no such setting. Check that the service works without it.";

pub(super) fn write(section: &mut Section, service: &Service) {
    for (key, value) in &service.keys {
        let is_settled = match &**key {
            "platform" => value
                .as_str()
                .is_some_and(|it| it.starts_with("linux/amd64") || it == "linux/x86_64"),
            "network_mode" => value
                .as_str()
                .is_some_and(|it| it.starts_with("service:") || it == "bridge"),
            _ => key.starts_with("x-") || SETTLED.split(' ').any(|settled| settled == key),
        };
        if !is_settled {
            let advice = ADVICE.iter().find(|(keys, _)| keys.split(' ').any(|it| it == key));
            leave_out(section, key, value, advice.map_or(OTHERWISE, |(_, advice)| advice));
        }
    }
    for (key, value) in service.get("deploy").as_object().into_iter().flatten() {
        let is_empty = value.as_object().is_some_and(serde_json::Map::is_empty);
        if !is_empty && !["replicas", "restart_policy"].contains(&&**key) {
            leave_out(section, &format!("deploy.{key}"), value, OTHERWISE);
        }
    }
    let addresses = service
        .list_networks()
        .flat_map(|it| [&it["ipv4_address"], &it["ipv6_address"]]);
    for address in addresses.filter_map(to_text) {
        section.todo(&format!(
            "it does not get the address {address}. Use its name instead, or {{address}} in its own section."
        ));
    }
}

fn leave_out(section: &mut Section, key: &str, value: &Value, advice: &str) {
    let shown = squall_base::plain::shorten(&value.to_string(), 200);
    section.todo(&format!("`{key}: {shown}` is left out. {advice}"));
}
