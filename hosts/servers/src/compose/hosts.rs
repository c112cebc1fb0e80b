//! Collects the host names by which services reach each other. In a system file, all commands know all of them.

use super::plan::{Place, Plan, Plans};
use super::project::{Service, to_text};
use super::section::Section;
use crate::file::{is_host_name, is_name_of_machine};
use serde_json::Value;

/// Writes the key `hosts`.
pub(super) fn write_own(section: &mut Section, plan: &Plan<'_>, plans: &Plans<'_>) {
    let mut hosts = Vec::new();
    for host in list_names(plan.service, plans) {
        if let Some(other) = list_owners(&host, plans).find(|it| it.name != plan.name) {
            section.todo(&format!(
                "the host name {host} also leads to {}, for all callers. If some must reach only this process, give \
                 them the name {}, and remove that one from `hosts`.",
                other.name, plan.name
            ));
        }
        if is_name_of_machine(&host) || !is_host_name(&host) {
            section.todo(&format!(
                "{host} cannot be its host name. Replace it by {} wherever it is used.",
                plan.name
            ));
        } else if !host.eq_ignore_ascii_case(&plan.name) {
            hosts.push(host);
        }
    }
    if !hosts.is_empty() {
        section.set("hosts", hosts);
    }
}

/// Says what to do about the names that a service gives to hosts outside the project.
pub(super) fn write_foreign(section: &mut Section, service: &Service, plans: &Plans<'_>) {
    let extra = list_extra_hosts(service).into_iter().map(|(name, _)| name);
    let links = ["links", "external_links"].map(|key| list_links(service, key));
    for host in extra.chain(links.into_iter().flatten().map(|(name, _)| name)) {
        if list_owners(&host, plans).next().is_none() {
            section.todo(&format!(
                "{host} is outside the project, so it does not resolve. If it is needed, add a mock of it: a \
                 [[process]] with `replicas = 1`, `fixture = true` and that name in `hosts`."
            ));
        }
    }
}

/// Returns whether a service calls this one by one of its names, as far as the project shows.
pub(super) fn is_called(service: &Service, plans: &Plans<'_>) -> bool {
    let names = list_names(service, plans);
    let mut others = plans.all.iter().filter(|it| it.service.name != service.name);
    others.any(|other| {
        let mut needs = other.service.needs.iter();
        needs.any(|(name, _)| *name == service.name) || names.iter().any(|name| other.service.mentions(name))
    })
}

/// Returns the processes that have a host name.
fn list_owners<'p, 'a>(host: &str, plans: &'p Plans<'a>) -> impl Iterator<Item = &'p Plan<'a>> {
    plans.all.iter().filter(move |plan| {
        let names = list_names(plan.service, plans);
        plan.place != Place::Job && names.iter().any(|name| name.eq_ignore_ascii_case(host))
    })
}

/// Returns the names by which a service is reached, beginning with its own.
fn list_names(service: &Service, plans: &Plans<'_>) -> Vec<String> {
    let mut names = vec![service.name.clone()];
    names.extend(service.text("container_name"));
    names.extend(service.text("hostname"));
    let aliases = service.list_networks().filter_map(|it| it["aliases"].as_array());
    names.extend(aliases.flatten().filter_map(to_text));
    let addresses = service
        .list_networks()
        .flat_map(|it| [&it["ipv4_address"], &it["ipv6_address"]]);
    let addresses: Vec<String> = addresses.filter_map(to_text).collect();
    // The name that Compose gives a container is rarely used, and would only clutter the file.
    let container = format!("{}-{}-1", plans.project.name, service.name);
    for other in &plans.project.services {
        for (name, target) in list_links(other, "links") {
            names.extend((target == service.name).then_some(name));
        }
        for (name, address) in list_extra_hosts(other) {
            names.extend(addresses.contains(&address).then_some(name));
        }
        if other.mentions(&container) && service.replicas == 1 {
            names.push(container.clone());
        }
    }
    let mut distinct: Vec<String> = Vec::new();
    for name in names {
        if !name.is_empty() && !distinct.iter().any(|it| it.eq_ignore_ascii_case(&name)) {
            distinct.push(name);
        }
    }
    distinct
}

/// Returns each name with the service that it stands for. A link is `SERVICE` or `SERVICE:NAME`.
fn list_links(service: &Service, key: &str) -> Vec<(String, String)> {
    let mut links = Vec::new();
    for link in service.list_texts(key) {
        let (target, name) = link.split_once(':').unwrap_or((&link, &link));
        links.push((name.to_owned(), target.to_owned()));
    }
    links
}

/// Returns each name with its address. Older versions of Compose write `NAME:ADDRESS`, or an object.
fn list_extra_hosts(service: &Service) -> Vec<(String, String)> {
    let mut hosts = Vec::new();
    if let Value::Object(entries) = service.get("extra_hosts") {
        for (name, address) in entries {
            hosts.push((name.clone(), to_text(address).unwrap_or_default()));
        }
    }
    for entry in service.list_texts("extra_hosts") {
        let (name, address) = entry.split_once(['=', ':']).unwrap_or((&entry, ""));
        hosts.push((name.to_owned(), address.to_owned()));
    }
    hosts
}
