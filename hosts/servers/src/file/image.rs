//! The keys `image`, `user` and `init`: what a command takes from a container image, and what the file overrides.

use super::directory::WorkingDirectory;
use super::layout::Layout;
use super::section::{Result, Section, shown};
use super::volumes::OwnMounts;
use squall_base::plain;
use squall_fs::{Directory, Entry, FileError, Files};
use squall_image::{Cache, Image, ImageError, User};
use squall_linux::Container;
use std::path::Path;
use std::sync::Arc;
use toml::Value;

/// As the first word of a command, this stands for the image's entry point.
const ENTRYPOINT: &str = "{entrypoint}";
/// What Docker gives an image that sets none.
const USUAL_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The image of one command.
pub(crate) struct Imported {
    pub image: Arc<Image>,
    user: User,
    has_init: bool,
    /// What stands for `{here}`, if the command's section names that. Otherwise it sees no real file.
    shared_folder: Option<String>,
}

/// A command line in an image. Names in braces are replaced only in the words that the system file adds.
pub(super) struct Words {
    pub of_image: Vec<String>,
    pub of_file: Vec<String>,
}

/// Returns the image that a section names, if it names one.
pub(super) fn read(section: &Section<'_>, layout: &mut Layout) -> Result<Option<Imported>> {
    if !section.table.contains_key("image") {
        if section.table.contains_key("user") {
            let what = "only a command with an `image` has a `user`".to_owned();
            return section.refuse(
                "user",
                what,
                "remove it: any other runs as the user `node`, who is not root",
            );
        } else if section.flag("init") {
            let what = "only a command with an `image` has an `init`".to_owned();
            return section.refuse(
                "init",
                what,
                "remove it: any other is not process 1, and its orphans are reaped",
            );
        }
        return Ok(None);
    }
    let text = section.text("image");
    let refuse = |error: ImageError| {
        let what = format!("the image \"{}\" {error}", shown(text));
        section.refuse("image", what, error.remedy())
    };
    if text.is_empty() {
        return refuse(ImageError::NotFound);
    }
    let relative = text.strip_prefix("{here}").map(|rest| rest.trim_start_matches('/'));
    let reference = Path::new(&layout.here).join(relative.unwrap_or(text));
    let reference = reference.to_string_lossy().into_owned();
    if !layout.images.contains_key(&reference) {
        match Cache::of_user().and_then(|cache| cache.open(&reference)) {
            Ok(image) => layout.images.insert(reference.clone(), Arc::new(image)),
            Err(error) => return refuse(error),
        };
    }
    let image = Arc::clone(&layout.images[&reference]);
    let wanted = section
        .table
        .get("user")
        .map(|user| user.as_str().map_or_else(|| user.to_string(), str::to_owned));
    let user = match image.find_user(wanted.as_deref()) {
        Ok(user) => user,
        Err(error) if wanted.is_some() => {
            let what = format!("the image \"{}\" {error}", shown(text));
            return section.refuse(
                "user",
                what,
                "write NAME, ID, NAME:GROUP or ID:GROUP. A number needs no entry in the image",
            );
        }
        Err(error) => return refuse(error),
    };
    // A mount shows its own folder, and no other.
    let mut others = section
        .table
        .iter()
        .filter(|(key, _)| !["image", "volumes"].contains(&key.as_str()));
    let sees_here = others.any(|(key, value)| names_here(key, value));
    Ok(Some(Imported {
        image,
        user,
        has_init: section.flag("init"),
        shared_folder: sees_here.then(|| layout.seen_here.clone()),
    }))
}

fn names_here(key: &str, value: &Value) -> bool {
    match value {
        Value::Table(table) => table.iter().any(|(key, value)| names_here(key, value)),
        _ => key.contains("{here}") || value.as_str().is_some_and(|text| text.contains("{here}")),
    }
}

/// Refuses the word for an entry point where it means nothing.
pub(super) fn check_entrypoint(section: &Section<'_>, key: &str, words: &[String], has_image: bool) -> Result<()> {
    if !words.iter().skip(has_image.into()).any(|word| word == ENTRYPOINT) {
        return Ok(());
    }
    let what = format!("nothing replaces {ENTRYPOINT} in `{key}`");
    section.refuse(
        key,
        what,
        "it can only be the first word of a command that has an `image`",
    )
}

impl Imported {
    pub(crate) fn to_container(&self) -> Container {
        Container {
            generation: 0,
            tree: Arc::clone(&self.image.tree),
            user: self.user.id,
            group: self.user.group,
            groups: self.user.groups.clone(),
            shared_folder: self.shared_folder.clone(),
            has_init: self.has_init,
        }
    }

    /// Returns the image's variables, with those that Docker adds but `HOSTNAME`.
    pub(super) fn list_variables(&self) -> Vec<(String, String)> {
        let mut variables = self.image.config.variables.clone();
        for (name, value) in [("PATH", USUAL_PATH), ("HOME", &self.user.home)] {
            if variables.iter().all(|(known, _)| known != name) {
                variables.push((name.to_owned(), value.to_owned()));
            }
        }
        variables
    }

    /// Returns the whole command line. `own` has the words of the system file, if that gives any.
    pub(super) fn complete(&self, own: Option<Vec<String>>) -> Words {
        let config = &self.image.config;
        let (of_image, of_file) = match own {
            None => ([&config.entrypoint[..], &config.command].concat(), Vec::new()),
            Some(words) if words[0] == ENTRYPOINT => (config.entrypoint.clone(), words[1..].to_vec()),
            Some(words) => (Vec::new(), words),
        };
        Words { of_image, of_file }
    }
}

/// What a command in an image sees when it first starts.
pub(super) struct FirstView<'a> {
    /// The image with the volumes.
    pub files: Files,
    pub mounts: &'a OwnMounts,
    pub own_files: &'a [(String, String)],
}

impl FirstView<'_> {
    /// Returns the absolute path of a program, as `execvp` would find it.
    pub(super) fn find_program(
        &self,
        section: &Section<'_>,
        key: &str,
        program: &str,
        search_path: &str,
        directory: &WorkingDirectory,
    ) -> Result<String> {
        let candidates = if program.contains('/') {
            vec![directory.require(program, section, key)?]
        } else {
            let paths = search_path.split(':').filter(|folder| !folder.is_empty());
            paths
                .filter_map(|it| directory.resolve(&format!("{it}/{program}")))
                .collect()
        };
        let files = &self.files;
        let mut flaw = format!("has no program \"{}\"", shown(program));
        if !program.contains('/') {
            flaw += &format!(" on its PATH, which is {}", plain::line(search_path));
        }
        for path in candidates {
            if self.own_files.iter().any(|(own, _)| *own == path) {
                return Ok(path);
            }
            match files.find(Directory::ROOT, &path, true) {
                Ok(file @ Entry::File(_)) if files.status(&file).mode & 0o111 != 0 => return Ok(path),
                Ok(_) => flaw = format!("has \"{}\", but that is not executable", shown(&path)),
                // Another command may put it there.
                Err(_) if program.contains('/') && self.mounts.may_be_filled(&path) => return Ok(path),
                Err(_) => {}
            }
        }
        let remedy = &format!("set `{key}` to a program of the image. No program of this machine is visible in it");
        let key = if section.table.contains_key(key) { key } else { "image" };
        section.refuse(key, format!("the image {flaw}"), remedy)
    }

    /// Refuses one of `files` for which the image has no place.
    pub(super) fn check_files(&self, section: &Section<'_>) -> Result<()> {
        for (path, _) in self.own_files {
            let why = match self.files.find(Directory::ROOT, path, true) {
                Ok(Entry::File(_)) | Err(FileError::NotFound) => continue,
                Ok(Entry::Directory(_)) => "is a folder of the image",
                Err(_) => "lies below a file of the image",
            };
            return section.refuse("files", format!("\"{}\" {why}", shown(path)), "give it another path");
        }
        Ok(())
    }
}
