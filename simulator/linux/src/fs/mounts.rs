//! Maps the paths that a program sees to real ones, so that a run does not depend on where its files lie.
//!
//! A real folder is mounted at a fixed path such as `/squall/here/_/_/_/_/_/_`. Each `_` above that is the real folder
//! that many levels up, because programs resolve `..` in the text of a path, and look for files in parent folders.
//! Every other path starts at the root, which is the real one by default.
//!
//! This module only translates. `real` decides which of these files a node may see.
//!
//! The paths are:
//!
//! - `{here}` is `/squall/here/_/_/_/_/_/_`. If `{here}/..` is a `directory` or in a variable such as `PYTHONPATH`,
//!   that has this path, and `{here}` keeps its real name below it.
//! - A program's directory, or the one above its `bin`, is `/squall/program1/_/…` and so on. System directories keep
//!   their paths.
//! - The target of an absolute symlink `NAME` in `{here}` is `/squall/link-NAME/_/…`.
//! - A file outside the system directories has the date 2000-01-01, and no write permission for others.
//! - `__pycache__` and `.pytest_cache` are hidden. Only Python's library and `site-packages` keep their caches and
//!   timestamps.
//!
//! conda writes its prefix into some files, such as OpenSSL's library, so runs may differ between two installations.

use super::path::strip_folder;
use super::real::is_in_system_folder;
use rustix::io::Errno;
use squall_base::spelling;
use std::borrow::Cow;
use std::{fs, io};

/// The folder that holds all mounts.
const TOP: &str = "/squall";
/// One level of a mount's path.
const LEVEL: &str = "/_";
/// How many folders above a mounted one can be reached from it.
const LEVELS: usize = 6;
/// path_resolution(7): the most symbolic links in one path.
pub(super) const LINKS_MAX: u32 = 40;

/// Where real folders appear to a program. By default each appears at its own path.
#[derive(Clone, Debug, Default)]
pub struct Mounts {
    /// The real folder that appears as `/`. It has no final slash, so the real root is empty.
    root: String,
    points: Vec<Mount>,
}

#[derive(Clone, Debug)]
struct Mount {
    /// Such as `/squall/here`.
    top: String,
    /// Without links, and without a final slash.
    real: String,
}

/// Where a path leads.
pub(super) struct Resolved {
    pub path: String,
    /// What is there, if the last step has looked at that.
    pub metadata: Option<fs::Metadata>,
}

impl Mount {
    fn seen(&self) -> String {
        self.top.clone() + &LEVEL.repeat(LEVELS)
    }

    /// Returns whether its real path is a second name for it. A node has a `/tmp` and an `/etc` of its own, which must
    /// stay that even if a system file lies directly in the real one.
    fn has_alias(&self) -> bool {
        let is_top_level = self.real.matches('/').count() == 1;
        !(matches!(&*self.real, "" | "/tmp" | "/dev/shm") || is_top_level && is_in_system_folder(&self.real))
    }
}

impl Mounts {
    /// Returns the path at which [`add`](Self::add) mounts the folder with this name.
    pub fn path_of(name: &str) -> String {
        format!("{TOP}/{name}{}", LEVEL.repeat(LEVELS))
    }

    /// Mounts a real folder, whose path has no links, unless it is mounted already. Returns where it appears.
    pub fn add(&mut self, name: &str, real: &str) -> String {
        let real = real.trim_end_matches('/');
        if let Some(known) = self.points.iter().find(|mount| mount.real == real) {
            return known.seen();
        }
        self.points.push(Mount {
            top: format!("{TOP}/{name}"),
            real: real.to_owned(),
        });
        Self::path_of(name)
    }

    /// Returns the same mounts under another real folder as the root. No link and no `..` leads out of that.
    #[must_use]
    pub fn with_root(&self, real: &str) -> Self {
        Self {
            root: real.trim_end_matches('/').to_owned(),
            points: self.points.clone(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.points.is_empty()
    }

    /// Returns each mount as the path that a program sees, and the real one.
    pub fn list(&self) -> impl Iterator<Item = (String, &str)> {
        self.points.iter().map(|mount| (mount.seen(), &*mount.real))
    }

    /// Splits a seen path into the real folder at which it starts, and the rest. There is none above the real root.
    fn split<'a>(&self, seen: &'a str) -> Option<(&str, &'a str)> {
        for mount in &self.points {
            let Some(mut rest) = strip_folder(seen, &mount.top) else {
                continue;
            };
            let mut levels_up = LEVELS;
            while levels_up > 0
                && let Some(below) = strip_folder(rest, LEVEL)
            {
                rest = below;
                levels_up -= 1;
            }
            let mut folder = &*mount.real;
            for _ in 0..levels_up {
                (folder, _) = folder.rsplit_once('/')?;
            }
            return Some((folder, rest));
        }
        Some((&self.root, seen))
    }

    /// Returns the real path for an absolute one that a program sees. It follows no link.
    pub fn to_real(&self, seen: &str) -> Option<String> {
        let (folder, rest) = self.split(seen)?;
        Some(or_root([folder, rest].concat()))
    }

    /// Returns the fixed path of a real one, if that lies in a mounted folder.
    pub fn to_seen(&self, real: &str) -> Option<String> {
        self.find_below("", real)
    }

    /// The same, among the mounted folders that lie deeper than the real folder `start`. The deepest one counts.
    fn find_below(&self, start: &str, real: &str) -> Option<String> {
        let below = self.points.iter().filter(|mount| mount.real.len() > start.len());
        let holding = below.filter(|mount| strip_folder(real, &mount.real).is_some() && mount.has_alias());
        let mount = holding.max_by_key(|mount| mount.real.len())?;
        Some(mount.seen() + &real[mount.real.len()..])
    }

    /// Returns the fixed path for a seen one that reaches a mounted folder in another way, as by its real path.
    pub fn unalias(&self, seen: &str) -> Option<String> {
        if self.is_empty() {
            return None;
        }
        let (folder, rest) = self.split(seen)?;
        if folder.is_empty() {
            return self.find_below(folder, rest);
        }
        self.find_below(folder, &[folder, rest].concat())
    }

    /// The same for a path as a program spells it, which may leave a mounted folder and come back, as in `../tests/x`.
    pub(super) fn unalias_spelled(&self, spelled: &str) -> Option<String> {
        if self.is_empty() || !(spelled.contains("//") || spelled.contains("./")) {
            return self.unalias(spelled);
        }
        let mut walked = String::new();
        let mut has_alias = false;
        let mut names = spelled.split('/').peekable();
        while let Some(name) = names.next() {
            match name {
                // At the end, these demand a folder.
                "" | "." if names.peek().is_some() => continue,
                // Any other name may be a link, whose `..` leads elsewhere.
                ".." if self.is_above_mount(&walked) || self.list().any(|(mount, _)| mount == walked) => {
                    walked.truncate(walked.rfind('/').unwrap_or(0));
                }
                _ => walked = format!("{walked}/{name}"),
            }
            if let Some(fixed) = self.unalias(&walked) {
                walked = fixed;
                has_alias = true;
            }
        }
        has_alias.then(|| or_root(walked))
    }

    /// Returns whether a seen path lies in a mounted folder, or is one.
    pub(super) fn is_in_mount(&self, seen: &str) -> bool {
        let mut below_tops = self.points.iter().filter_map(|mount| strip_folder(seen, &mount.top));
        below_tops.any(|rest| strip_folder(rest, &LEVEL.repeat(LEVELS)).is_some())
    }

    /// Returns whether a seen path is a folder on the way to a mount. It exists, however deep the real folder lies.
    pub(super) fn is_above_mount(&self, seen: &str) -> bool {
        seen.starts_with(TOP)
            && self
                .list()
                .any(|(mount, _)| strip_folder(&mount, seen).is_some_and(|rest| !rest.is_empty()))
    }

    /// Follows the links and `..` of an absolute path name by name, as path_resolution(7) says. Unless it `follows`
    /// links, the last name may be one. The result is a seen path again, whose real one has no link either.
    ///
    /// # Errors
    /// Fails as `realpath` does.
    pub fn resolve(&self, path: &str, follows: bool) -> io::Result<String> {
        Ok(self.resolve_below("", path, follows)?.path)
    }

    /// The same for a `path` that starts at a `folder` which is resolved already. The root is the empty one.
    pub(super) fn resolve_below(&self, folder: &str, path: &str, follows: bool) -> io::Result<Resolved> {
        let mut resolved = folder.to_owned();
        let mut of_last = None;
        let mut is_folder = true;
        let mut links_left = LINKS_MAX;
        // The next name is the last.
        let mut names: Vec<Cow<'_, str>> = path.rsplit('/').map(Cow::Borrowed).collect();
        while let Some(name) = names.pop() {
            if !is_folder {
                return Err(Errno::NOTDIR.into());
            }
            of_last = None;
            match &*name {
                "" | "." => continue,
                ".." => {
                    resolved.truncate(resolved.rfind('/').unwrap_or(0));
                    continue;
                }
                _ => {}
            }
            let next = [&resolved, "/", &name].concat();
            if self.is_above_mount(&next) {
                resolved = next;
                continue;
            }
            let next = self.unalias(&next).unwrap_or(next);
            let real = self.to_real(&next).ok_or(Errno::NOENT)?;
            let real = spelling::to_path(&real);
            let metadata = fs::symlink_metadata(&real)?;
            if metadata.is_symlink() && (follows || !names.is_empty()) {
                links_left = links_left.checked_sub(1).ok_or(Errno::LOOP)?;
                let target = fs::read_link(&real)?;
                if target.is_absolute() {
                    resolved.clear();
                }
                names.extend(spelling::of_path(target).rsplit('/').map(|name| name.to_owned().into()));
            } else {
                resolved = next;
                is_folder = metadata.is_dir();
                of_last = Some(metadata);
            }
        }
        Ok(Resolved {
            path: or_root(resolved),
            metadata: of_last,
        })
    }

    /// Returns the target of a real link as a program reads it. An absolute one may lead into a mounted folder.
    pub(super) fn show_target(&self, target: String) -> String {
        if self.is_empty() || !target.starts_with('/') {
            return target;
        }
        // The target may spell the folder through further links, or lead to nothing.
        let resolved = || self.resolve(&target, false).ok().filter(|it| self.is_in_mount(it));
        self.unalias(&target).or_else(resolved).unwrap_or(target)
    }

    /// Replaces each fixed path in a text for the user by the real one.
    pub fn show_real_paths<'a>(&self, text: &'a str) -> Cow<'a, str> {
        if !text.contains(TOP) {
            return Cow::Borrowed(text);
        }
        let mut shown = String::new();
        let mut rest = text;
        while let Some(start) = rest.find(TOP) {
            shown += &rest[..start];
            rest = &rest[start..];
            let mounts = self.points.iter().filter(|mount| rest.starts_with(&mount.top));
            let Some(mount) = mounts.max_by_key(|mount| mount.top.len()) else {
                shown += TOP;
                rest = &rest[TOP.len()..];
                continue;
            };
            let mut end = mount.top.len();
            // `/_build` is a name, and no level.
            while end < mount.seen().len()
                && let Some(after) = rest[end..].strip_prefix(LEVEL)
                && !after.starts_with(|it: char| it.is_alphanumeric() || it == '_')
            {
                end += LEVEL.len();
            }
            match self.to_real(&rest[..end]) {
                Some(real) if real == "/" && rest[end..].starts_with('/') => {}
                Some(real) => shown += &real,
                None => shown += &rest[..end],
            }
            rest = &rest[end..];
        }
        Cow::Owned(shown + rest)
    }
}

fn or_root(path: String) -> String {
    if path.is_empty() { "/".to_owned() } else { path }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    fn mount(folders: &[(&str, &str)]) -> Mounts {
        let mut mounts = Mounts::default();
        for (name, real) in folders {
            mounts.add(name, real);
        }
        mounts
    }

    #[test]
    fn each_level_above_a_mount_is_the_real_folder_that_far_up() {
        let mounts = mount(&[("here", "/a/b")]);
        let real = |seen: &str| mounts.to_real(seen);
        assert_eq!(real("/squall/here/_/_/_/_/_/_/_/x").as_deref(), Some("/a/b/_/x"));
        assert_eq!(real("/squall/here/_/_/_/_/_/_build").as_deref(), Some("/a/_build"));
        assert_eq!(real("/squall/here/_/_/_/_/x").as_deref(), Some("/x"));
        assert_eq!(real("/squall/here/_/_/_/x"), None);
        assert_eq!(real("/squall/hereby").as_deref(), Some("/squall/hereby"));
    }

    #[test]
    fn a_real_path_is_an_alias_of_the_deepest_mount() {
        let mounts = mount(&[("here", "/a/b/c"), ("outer", "/a"), ("tmp", "/tmp")]);
        let here = Mounts::path_of("here");
        assert_eq!(mounts.unalias("/a/b/c/x"), Some(format!("{here}/x")));
        assert_eq!(mounts.unalias("/squall/here/_/_/_/_/_/c/x"), Some(format!("{here}/x")));
        // Whether a checkout happens to lie in an installation must not change `{here}/../x`.
        assert_eq!(mounts.unalias("/squall/here/_/_/_/_/_/x"), None);
        assert_eq!(mounts.unalias("/tmp/x"), None);
    }

    #[test]
    fn a_path_that_leaves_a_mount_and_comes_back_is_an_alias() {
        let mounts = mount(&[("here", "/a/b")]);
        let here = Mounts::path_of("here");
        for spelled in [&format!("{here}/../b/x/"), "/a//b/./x/", "/a/b/../../a/b/x/"] {
            assert_eq!(mounts.unalias_spelled(spelled), Some(format!("{here}/x/")), "{spelled}");
        }
        assert_eq!(mounts.unalias_spelled(&format!("{here}/link/../../b/x")), None);
    }

    #[test]
    fn a_text_for_the_user_has_real_paths() {
        let mounts = mount(&[("p1", "/a/b"), ("p10", "/c")]);
        let text = format!(
            "'{}/x', {}: /squall/p1/_/_/_/_/_/_y /squall",
            Mounts::path_of("p1"),
            Mounts::path_of("p10")
        );
        assert_eq!(mounts.show_real_paths(&text), "'/a/b/x', /c: /a/_y /squall");
    }

    #[test]
    fn no_link_leads_out_of_another_root() {
        let root = std::env::temp_dir().join(format!("squall-mounts-{}", std::process::id()));
        fs::create_dir_all(root.join("etc")).unwrap();
        fs::write(root.join("etc/own"), "").unwrap();
        for (name, target) in [("absolute", "/etc"), ("relative", "../../../../etc"), ("loop", "loop")] {
            symlink(target, root.join(name)).unwrap();
        }
        let mounts = Mounts::default().with_root(root.to_str().unwrap());
        let resolve = |path: &str| mounts.resolve(path, true).map_err(|it| it.raw_os_error().unwrap());
        let results = [
            "/absolute/own",
            "/relative/own",
            "/absolute/passwd",
            "/loop",
            "/etc/own/",
        ]
        .map(resolve);
        fs::remove_dir_all(&root).unwrap();
        let own = || Ok("/etc/own".to_owned());
        assert_eq!(
            results,
            [own(), own(), Err(libc::ENOENT), Err(libc::ELOOP), Err(libc::ENOTDIR)]
        );
    }
}
