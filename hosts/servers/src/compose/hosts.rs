//! Collects the host names by which services reach each other. In a system file, all commands know all of them.

use super::aliases::{list_extra_hosts, list_links, list_names};
use super::plan::{Place, Plan, Plans};
use super::project::Service;
use super::section::Section;
use crate::file::{is_host_name, is_name_of_machine};

/// Writes the key `hosts`.
pub(super) fn write_own(section: &mut Section, plan: &Plan<'_>, plans: &Plans<'_>) {
    let mut hosts = Vec::new();
    for host in &plan.hosts {
        if let Some(other) = list_owners(host, plans).find(|it| it.name != plan.name) {
            section.todo(&format!(
                "the host name {host} also leads to {}, for all callers. If some must reach only this process, give \
                 them the name {}, and remove that one from `hosts`.",
                other.name, plan.name
            ));
        }
        if is_name_of_machine(host) || !is_host_name(host) {
            section.todo(&format!(
                "{host} cannot be its host name. Replace it by {} wherever it is used.",
                plan.name
            ));
        } else if !host.eq_ignore_ascii_case(&plan.name) {
            hosts.push(host.clone());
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
    let names = list_names(service, plans.project);
    let mut others = plans.all.iter().filter(|it| it.service.name != service.name);
    others.any(|other| {
        let mut needs = other.service.needs.iter();
        needs.any(|(name, _)| *name == service.name) || names.iter().any(|name| other.service.mentions(name))
    })
}

/// Returns the processes that have a host name.
fn list_owners<'p, 'a>(host: &str, plans: &'p Plans<'a>) -> impl Iterator<Item = &'p Plan<'a>> {
    let processes = plans.all.iter().filter(|plan| plan.place != Place::Job);
    processes.filter(move |plan| plan.hosts.iter().any(|name| name.eq_ignore_ascii_case(host)))
}
