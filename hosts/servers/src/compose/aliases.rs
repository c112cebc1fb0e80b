//! Reads the names by which a service is reached, from its own keys and from those of the other services.

use super::project::{Project, Service, to_text};
use serde_json::Value;

/// Returns the names by which a service is reached, beginning with its own.
pub(super) fn list_names(service: &Service, project: &Project) -> Vec<String> {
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
    let container = format!("{}-{}-1", project.name, service.name);
    for other in &project.services {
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
pub(super) fn list_links(service: &Service, key: &str) -> Vec<(String, String)> {
    let mut links = Vec::new();
    for link in service.list_texts(key) {
        let (target, name) = link.split_once(':').unwrap_or((&link, &link));
        links.push((name.to_owned(), target.to_owned()));
    }
    links
}

/// Returns each name with its address. Older versions of Compose write `NAME:ADDRESS`, or an object.
pub(super) fn list_extra_hosts(service: &Service) -> Vec<(String, String)> {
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
