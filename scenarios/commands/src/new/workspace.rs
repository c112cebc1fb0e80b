//! Finds the workspace that would take a new crate as its member.
//!
//! A new crate normally is a workspace of its own, so that its profiles count. Where a pattern such as `crates/*`
//! claims it, that would break every Cargo command in the workspace around it.

use glob::{MatchOptions, Pattern};
use serde::Deserialize;
use std::fs;
use std::path::{Component, Path, PathBuf};

#[derive(Deserialize)]
struct Manifest {
    workspace: Option<Workspace>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Workspace {
    members: Vec<String>,
    exclude: Vec<String>,
}

/// Returns the manifest of the workspace whose members include `folder`, which is an absolute path.
pub(super) fn find_claiming_workspace(folder: &Path) -> Option<PathBuf> {
    folder.ancestors().skip(1).find_map(|root| {
        let path = root.join("Cargo.toml");
        let manifest: Manifest = toml::from_str(&fs::read_to_string(&path).ok()?).ok()?;
        let is_member = manifest.workspace?.claims(folder.strip_prefix(root).ok()?);
        is_member.then_some(path)
    })
}

impl Workspace {
    /// Returns whether `folder`, which is relative to the root, is a member.
    fn claims(&self, folder: &Path) -> bool {
        let options = MatchOptions {
            require_literal_separator: true,
            ..MatchOptions::new()
        };
        let matches = |member: &String| {
            let pattern = Pattern::new(&tidy(member).to_string_lossy());
            pattern.is_ok_and(|pattern| pattern.matches_path_with(folder, options))
        };
        let is_excluded = self.exclude.iter().any(|path| folder.starts_with(tidy(path)));
        // As in Cargo, a member that is named in full cannot be excluded.
        self.members.iter().any(|member| tidy(member) == folder) || !is_excluded && self.members.iter().any(matches)
    }
}

/// Removes a leading `./` and a trailing slash.
fn tidy(path: &str) -> PathBuf {
    let parts = Path::new(path).components();
    parts.filter(|part| *part != Component::CurDir).collect()
}
