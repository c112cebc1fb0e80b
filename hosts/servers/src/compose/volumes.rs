//! Carries the volumes, configs and secrets of a service over. A real file is mounted where it lies, and never copied:
//! the system file is meant to be committed.

use super::names::Names;
use super::plan::Plans;
use super::project::{Service, is_true, to_text};
use super::section::{Section, entry_key};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

/// The system file's folder is made in the current one.
const PROJECT: &str = "{here}/..";
/// No volume can have this name, which asks for a folder that is empty at each start.
const TMPFS: &str = "tmpfs";

/// Gives each volume one name in all sections.
pub(super) struct Mounts<'a> {
    plans: &'a Plans<'a>,
    names: Names,
    named: BTreeMap<Volume, String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Volume {
    Named(String),
    /// The service and the path of one that has no name.
    Anonymous(String, String),
    /// A folder of the project that holds nothing yet.
    Folder(String),
}

/// What a service has at one path.
enum Source {
    Volume(Volume),
    /// A file or a folder, by its path in the project.
    Real(String),
    Text(String),
    Tmpfs,
    /// A socket of the real machine, such as Docker's.
    Socket(String),
    /// Something that the user must supply, with its description.
    Absent(String),
    /// The same for a config or a secret, which is a short text.
    Unknown(String),
}

impl<'a> Mounts<'a> {
    pub(super) fn new(plans: &'a Plans<'a>) -> Self {
        let mut names = Names::default();
        names.claim(TMPFS);
        Self {
            plans,
            names,
            named: BTreeMap::new(),
        }
    }

    pub(super) fn write(&mut self, section: &mut Section, service: &Service) {
        let mut sources = self.collect_volumes(section, service);
        for path in service.list_texts("tmpfs") {
            // Its options follow a colon.
            sources.insert(from_root(path.split(':').next().unwrap_or_default()), Source::Tmpfs);
        }
        for (key, kind, folder) in [("configs", "config", "/"), ("secrets", "secret", "/run/secrets")] {
            for entry in service.list(key) {
                let name = to_text(&entry["source"]).or(to_text(entry)).unwrap_or_default();
                let target = Path::new(folder).join(to_text(&entry["target"]).unwrap_or_else(|| name.clone()));
                let definition = &self.plans.project.top[key][&name];
                let file = to_text(&definition["file"]).and_then(|it| find_in_project(&it));
                let source = match (to_text(&definition["content"]), file) {
                    (Some(text), _) if kind == "config" => Source::Text(text),
                    (_, Some(path)) if Path::new(&path).exists() => Source::Real(path),
                    _ => Source::Unknown(format!("the {kind} {name}")),
                };
                sources.insert(from_root(&target.to_string_lossy()), source);
            }
        }
        for (target, source) in &sources {
            let top = target.split('/').nth(1).unwrap_or_default();
            if ["", "dev", "proc", "sys"].contains(&top) || target.contains('{') {
                section.comment(&format!(
                    "Nothing can be mounted at {target}. Squall has its own /dev, /dev/shm, /proc and /sys."
                ));
            } else {
                self.write_source(section, target, source);
            }
        }
    }

    /// Returns its `volumes` by their paths, with those of the services in `volumes_from`.
    fn collect_volumes(&self, section: &mut Section, service: &Service) -> BTreeMap<String, Source> {
        let mut owners = vec![service];
        let mut sources = BTreeMap::new();
        let mut next = 0;
        while let Some(owner) = owners.get(next).copied() {
            next += 1;
            for volume in owner.list("volumes") {
                match to_text(volume.get("target").unwrap_or(&Value::Null)).map(|it| from_root(&it)) {
                    Some(target) => {
                        let source = read_source(volume, &owner.name, &target);
                        sources.entry(target).or_insert(source);
                    }
                    None => section.todo(&format!(
                        "the volume {volume} is left out. Convert the output of `docker compose config`, which has \
                         its long form."
                    )),
                }
            }
            for entry in owner.list_texts("volumes_from") {
                let name = entry.trim_start_matches("service:").split(':').next();
                let other = self.plans.project.services.iter().find(|it| Some(&*it.name) == name);
                owners.extend(other.filter(|it| owners.iter().all(|known| known.name != it.name)));
                section.todo(&format!(
                    "`volumes_from: {entry}` gives it only the volumes that the Compose file names. To share another \
                     folder, give it one name under `volumes` in both sections."
                ));
            }
        }
        sources
    }

    fn write_source(&mut self, section: &mut Section, target: &str, source: &Source) {
        let key = entry_key("volumes", target);
        let last = target.rsplit('/').next().unwrap_or_default();
        match source {
            Source::Volume(volume) => {
                let wanted = match volume {
                    Volume::Named(name) => name.clone(),
                    Volume::Anonymous(service, _) => format!("{service}-{last}"),
                    Volume::Folder(path) => {
                        section.comment(&format!("./{path} is empty or missing, so a volume stands for it."));
                        path.clone()
                    }
                };
                let name = self.named.entry(volume.clone());
                let mut name = name.or_insert_with(|| self.names.claim(&wanted)).clone();
                // Each replica has its own volume without a name.
                if let Volume::Anonymous(owner, _) = volume
                    && self.plans.find(owner).is_some_and(|it| it.service.replicas > 1)
                {
                    name += "-{node}";
                }
                section.set(&key, name);
            }
            Source::Real(path) => section.set(&key, format!("{PROJECT}/{path}").trim_end_matches("/.")),
            Source::Text(text) => section.set_entry("files", target, text),
            Source::Tmpfs => section.set(&key, TMPFS),
            Source::Socket(path) => section.todo(&format!(
                "{path} is not mounted, since no run can reach a real socket. Configure the service to do without it."
            )),
            Source::Absent(what) => {
                section.todo(&format!(
                    "{what} is not mounted. If it only takes new data, nothing is needed. Otherwise put a copy beside \
                     this file, and add:"
                ));
                section.suggest(&key, &format!("{{here}}/{last}"));
            }
            Source::Unknown(what) => {
                section.todo(&format!("{what} is no file of the project. Give it a value for tests:"));
                section.suggest(&entry_key("files", target), "");
            }
        }
    }
}

fn read_source(volume: &Value, service: &str, target: &str) -> Source {
    let source = to_text(&volume["source"]).unwrap_or_default();
    match volume["type"].as_str().unwrap_or("volume") {
        "volume" if source.is_empty() => Source::Volume(Volume::Anonymous(service.to_owned(), target.to_owned())),
        "volume" => Source::Volume(Volume::Named(source)),
        "tmpfs" => Source::Tmpfs,
        "bind" if source.ends_with(".sock") => Source::Socket(source),
        "bind" => match find_in_project(&source) {
            Some(path) if is_for_data(&path, is_true(&volume["read_only"])) => Source::Volume(Volume::Folder(path)),
            Some(path) => Source::Real(path),
            None => Source::Absent(format!("{source} is outside the project, so it")),
        },
        kind => Source::Absent(format!("the {kind} {source}")),
    }
}

/// Returns whether a service would fill a folder. Docker creates one that is missing.
fn is_for_data(path: &str, is_read_only: bool) -> bool {
    match Path::new(path).read_dir() {
        Ok(mut entries) => !is_read_only && entries.next().is_none(),
        Err(_) => !Path::new(path).exists(),
    }
}

/// Returns the path of a source from the current folder, if it lies in there. A Compose file may mount anything, such
/// as a key in the home folder, and what a program reads can end up in a trace.
fn find_in_project(source: &str) -> Option<String> {
    let current = std::env::current_dir().ok()?.canonicalize().ok()?;
    let absolute = current.join(source);
    // What does not exist has no canonical path, but one of the folders above it has.
    let existing = absolute.ancestors().find(|it| it.exists())?;
    let mut path = existing.canonicalize().ok()?;
    path.extend(absolute.strip_prefix(existing).ok()?);
    let below = path.strip_prefix(&current).ok()?.to_str()?;
    let has_home = current.parent().is_none() || std::env::home_dir().is_some_and(|home| home.starts_with(&current));
    let is_hidden = below.split('/').any(|name| name.starts_with('.'));
    if below.split('/').any(|name| name == "..") || below.contains('{') || has_home && (is_hidden || below.is_empty()) {
        return None;
    }
    Some(if below.is_empty() { "." } else { below }.to_owned())
}

/// Returns a path in one spelling, so that no two entries name one place.
fn from_root(path: &str) -> String {
    let mut clean = PathBuf::from("/");
    for part in Path::new(path).components() {
        match part {
            Component::Normal(name) => clean.push(name),
            Component::ParentDir => _ = clean.pop(),
            _ => {}
        }
    }
    clean.to_string_lossy().into_owned()
}
