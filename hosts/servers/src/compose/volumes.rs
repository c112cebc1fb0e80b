//! Carries the volumes and configs of a service over. A small mounted text becomes one of `files`.

use super::project::{Project, Service, to_text};
use super::section::Section;
use serde_json::Value;
use squall_base::regular_file;
use std::io::Read;
use std::path::Path;

/// How much of a system file the mounted files may take, and how many one mount may have.
pub(super) const COPIED_BYTES_MAX: usize = 24 << 10;
const COPIED_FILES_MAX: usize = 32;

/// `room` is how many bytes may still be copied.
pub(super) fn write(section: &mut Section, service: &Service, project: &Project, room: &mut usize) {
    let mut targets = Vec::new();
    for volume in service.list("volumes") {
        let source = to_text(&volume["source"]).unwrap_or_default();
        let target = to_text(&volume["target"]).unwrap_or_default();
        match volume["type"].as_str() {
            Some("bind") => write_files(
                section,
                read_mount(&source, &target, room),
                &source,
                &target,
                &mut targets,
            ),
            Some("volume") if is_shared(&source, service, project) => section.todo(&format!(
                "another service has the volume {source} too, but each image has its own files. Exchange what is in \
                 {target} over the network, or run both programs from one image on one node."
            )),
            // The node's disk keeps all of an image's files.
            Some("volume") => {}
            Some("tmpfs") => section.todo(&format!(
                "{target} is no tmpfs here. Empty it in the command, if that matters."
            )),
            _ => section.todo(&format!(
                "the volume {volume} is left out. Put its files into `files`, or into the image."
            )),
        }
    }
    for config in service.list("configs") {
        let name = to_text(&config["source"]).or(to_text(config)).unwrap_or_default();
        let target = to_text(&config["target"]).unwrap_or_else(|| format!("/{name}"));
        let definition = &project.configs[&name];
        let files = match (to_text(&definition["content"]), to_text(&definition["file"])) {
            (Some(text), _) => Some(vec![(target.clone(), text)]),
            (None, Some(path)) => read_mount(&path, &target, room),
            (None, None) => None,
        };
        write_files(section, files, &format!("the config {name}"), &target, &mut targets);
    }
    for secret in service.list("secrets") {
        let name = to_text(&secret["source"]).or(to_text(secret)).unwrap_or_default();
        let target = to_text(&secret["target"]).unwrap_or_else(|| name.clone());
        let path = Path::new("/run/secrets").join(target);
        section.todo(&format!(
            "the secret {name} is not copied. Give it a value for tests: files.\"{}\" = \"…\"",
            path.display()
        ));
    }
}

fn is_shared(volume: &str, service: &Service, project: &Project) -> bool {
    let mut others = project.services.iter().filter(|other| other.name != service.name);
    let has_volume = |it: &Value| to_text(&it["source"]).is_some_and(|source| source == volume);
    !volume.is_empty() && others.any(|other| other.list("volumes").iter().any(has_volume))
}

/// `written` has the paths that the section has already.
fn write_files(
    section: &mut Section,
    files: Option<Vec<(String, String)>>,
    source: &str,
    target: &str,
    written: &mut Vec<String>,
) {
    let is_fit = |(path, text): &(String, String)| {
        path.starts_with('/') && !path.contains(['{', '\0']) && !text.contains('\0') && !written.contains(path)
    };
    let Some(files) = files.filter(|files| files.iter().all(is_fit)) else {
        return section.todo(&format!(
            "{source} is not mounted at {target}. Data needs no mount. Put other files into the image, or into \
             `files`, or beside this file, where a command that names {{here}} can read them."
        ));
    };
    for (path, text) in files {
        section.set_entry("files", &path, &text);
        written.push(path);
    }
}

/// Returns the texts of a mounted file or folder, if they are few, small and below the current directory. A Compose
/// file may mount anything, such as a key in the home folder, and the system file is meant to be committed.
fn read_mount(source: &str, target: &str, room: &mut usize) -> Option<Vec<(String, String)>> {
    let current = std::env::current_dir().ok()?.canonicalize().ok()?;
    let mut files = Vec::new();
    let mut left = *room;
    let mut pending = vec![(Path::new(source).to_owned(), target.trim_end_matches('/').to_owned())];
    for _ in 0..COPIED_FILES_MAX {
        let Some((path, target)) = pending.pop() else {
            files.sort();
            *room = left;
            // An empty folder is for data.
            return Some(files);
        };
        let path = path.canonicalize().ok()?;
        let below = path.strip_prefix(&current).ok()?;
        if current.parent().is_none() || below.iter().any(|name| name.as_encoded_bytes().starts_with(b".")) {
            return None;
        } else if path.is_dir() {
            for entry in path.read_dir().ok()?.take(COPIED_FILES_MAX) {
                let entry = entry.ok()?;
                pending.push((entry.path(), format!("{target}/{}", entry.file_name().to_str()?)));
            }
        } else {
            let mut text = String::new();
            regular_file::open(&path)
                .ok()??
                .take(left as u64 + 1)
                .read_to_string(&mut text)
                .ok()?;
            left = left
                .checked_sub(text.len())
                .filter(|_| !text.contains("PRIVATE KEY-----"))?;
            files.push((target, text));
        }
    }
    None
}
