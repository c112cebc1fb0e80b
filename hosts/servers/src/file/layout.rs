//! Gives `{here}` and each installation a fixed path, so that the same files give the same run wherever they lie.

use squall_base::spelling;
use squall_fs::LowerTree;
use squall_hosting::programs::{SEARCH_PATHS, list_links};
use squall_image::Image;
use squall_linux::{Mounts, is_in_system_folder};
use squall_scenario::scenario::NamedChoices;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use toml::{Table, Value};

/// What stands between a path and the rest of an argument or a variable.
const SEPARATORS: [char; 6] = [' ', ':', '=', ',', '\'', '"'];

/// The real folders of a system file, and where its programs see them.
pub(super) struct Layout {
    /// The real folder that holds the file.
    pub here: String,
    /// What stands for `{here}`.
    pub seen_here: String,
    pub mounts: Mounts,
    /// The real program for each name that was found on the `PATH`.
    pub programs: BTreeMap<String, String>,
    /// The real folders of the programs that are mounted. Each is named by its place here.
    installations: Vec<String>,
    /// The images that have been read, by their real paths and tags.
    pub images: BTreeMap<String, Arc<Image>>,
    /// The same for the real folders and files of `volumes`.
    pub real_trees: BTreeMap<String, Arc<LowerTree>>,
}

/// Returns whether a folder may lie elsewhere on another machine. The system's packages have their place, and need it.
fn is_movable(folder: &Path) -> bool {
    let is_local = folder.parent().is_some_and(|above| above.starts_with("/usr/local"));
    let is_environment = folder.join("conda-meta").is_dir() || folder.join("pyvenv.cfg").is_file();
    folder.parent().is_some() && (!is_in_system_folder(&spelling::of_path(folder)) || is_local || is_environment)
}

impl Layout {
    /// `path` is that of the system file, and `table` its content.
    pub(super) fn new(path: &str, table: &Table) -> Self {
        let path = std::path::absolute(path).unwrap_or_default();
        let folder = path.parent().unwrap_or(Path::new("/"));
        // Links are followed, so that all ways to name a file give the same runs.
        let here = spelling::of_path(folder.canonicalize().unwrap_or_else(|_| folder.to_owned()));
        let mut mounts = Mounts::default();
        // A program that works in a folder above `{here}`, or imports from it, needs the real names below that: Python
        // finds the package `tests` in the listing of its parent.
        let real_here = spelling::to_path(&here);
        let above = real_here.ancestors().take(count_levels_up(table) + 1);
        let project = spelling::of_path(above.filter(|it| it.parent().is_some()).last().unwrap_or(&real_here));
        let seen_here = mounts.add("here", &project) + &here[project.len()..];
        for (link, target) in list_links(&real_here) {
            // A relative link leads to the same fixed path in every checkout.
            let is_absolute = link.read_link().is_ok_and(|text| text.is_absolute());
            let folder = target.ancestors().find(|it| it.is_dir()).unwrap_or(&target);
            if is_absolute && !folder.starts_with(&real_here) && is_movable(folder) {
                let name = link.file_name().unwrap_or_default().to_string_lossy();
                mounts.add(&format!("link-{name}"), &spelling::of_path(folder));
            }
        }
        Self {
            here,
            seen_here,
            mounts,
            programs: BTreeMap::new(),
            installations: Vec::new(),
            images: BTreeMap::new(),
            real_trees: BTreeMap::new(),
        }
    }

    /// Returns `{here}`, and where its links lead. Programs follow links themselves, and then look at their targets.
    pub(super) fn list_readable(&self) -> Vec<String> {
        let targets = list_links(&spelling::to_path(&self.here))
            .into_iter()
            .map(|(_, target)| spelling::of_path(target));
        targets.chain([self.here.clone()]).collect()
    }

    pub(super) fn fill_here(&self, text: &str) -> String {
        NamedChoices::replace(text, "here", &self.seen_here)
    }

    /// Returns the real path for one that a program sees.
    pub(super) fn to_real(&self, seen: &str) -> String {
        self.mounts.to_real(seen).unwrap_or_else(|| seen.to_owned())
    }

    /// Mounts the folders of a real program, and returns the path at which it is started. `below_here` is that path, if
    /// the file has named the program from `{here}`.
    pub(super) fn add_program(&mut self, real: &Path, below_here: Option<String>) -> String {
        // Too many `..` lead out of the mount.
        let below_here = below_here.filter(|seen| self.mounts.resolve(seen, true).is_ok());
        let seen = below_here.unwrap_or_else(|| self.add_installation(real));
        if real.is_symlink()
            && let Ok(target) = real.canonicalize()
            && !target.starts_with(spelling::to_path(&self.here))
        {
            self.add_installation(&target);
        }
        seen
    }

    /// Mounts the folder of a program, or the one above its `bin`. Returns the program's path there.
    fn add_installation(&mut self, program: &Path) -> String {
        let mut folder = program.parent().unwrap_or(program);
        if folder.ends_with("bin") || folder.ends_with("sbin") {
            folder = folder.parent().unwrap_or(folder);
        }
        // A link to the program itself stays, since its name decides what some programs do.
        let below = program.strip_prefix(folder).expect("it is one of its ancestors");
        let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        if !is_movable(&folder) {
            return spelling::of_path(folder.join(below));
        }
        let folder = spelling::of_path(&folder);
        let known = self.installations.iter().position(|known| *known == folder);
        let name = format!("program{}", known.unwrap_or(self.installations.len()) + 1);
        let seen = self.mounts.add(&name, &folder);
        self.installations.extend(known.is_none().then_some(folder));
        format!("{seen}/{}", spelling::of_path(below))
    }

    /// Replaces the real path of an installation in an argument or a variable, such as `-cp /opt/app/lib/app.jar`.
    pub(super) fn hide_installations(&self, text: &str) -> String {
        let mut hidden = String::new();
        for word in text.split_inclusive(SEPARATORS) {
            let path = word.trim_end_matches(SEPARATORS);
            // A path as short as `/app` may well be a key, or part of a URL.
            let mut folders = self.installations.iter().filter(|it| it.matches('/').count() > 1);
            match self.mounts.to_seen(path) {
                Some(seen) if folders.any(|it| Path::new(path).starts_with(it)) => {
                    hidden += &(seen + &word[path.len()..]);
                }
                _ => hidden += word,
            }
        }
        hidden
    }
}

/// Returns how far above `{here}` the highest folder lies that is a `directory`, or is searched for code.
fn count_levels_up(table: &Table) -> usize {
    let levels = table.iter().map(|(key, value)| match value {
        Value::Table(inner) => count_levels_up(inner),
        Value::Array(items) => items
            .iter()
            .filter_map(Value::as_table)
            .map(count_levels_up)
            .max()
            .unwrap_or(0),
        Value::String(text) if key == "directory" || SEARCH_PATHS.contains(&key.as_str()) => {
            let below = text.split(':').filter_map(|path| path.strip_prefix("{here}/"));
            let upwards = below.filter(|path| path.split_terminator('/').all(|name| name == ".."));
            upwards.map(|path| path.matches("..").count()).max().unwrap_or(0)
        }
        _ => 0,
    });
    levels.max().unwrap_or(0)
}
