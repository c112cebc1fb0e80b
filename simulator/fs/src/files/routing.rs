//! Follows a path across the mount points of a view up to its last name, and leaves that name to the file system which
//! has the directory.

use super::Files;
use crate::mounts::{Mount, Point, name_tree};
use crate::paths::{LINKS_MAX, check_text, normalize};
use crate::{Directory, Entry, FileError, Inode, Listed, Result};

/// Mount points are listed from this position on: above the names of an image, and below 2^62.
const FIRST_POSITION: u64 = 3 << 60;

/// A path as the file system of `base` can follow it.
pub(crate) struct Route {
    pub base: Directory,
    pub path: String,
    pub is_mount_point: bool,
}

/// The directories that a path has led through. `..` goes back by these, since a volume can have two mount points.
struct Walk {
    directory: Directory,
    above: Vec<Directory>,
}

impl Files {
    /// Returns this view with volumes. Like a container's runtime, it creates the folders above each mount point.
    pub fn mount(mut self, mounts: &[Mount]) -> Result<Self> {
        let mut mounts: Vec<&Mount> = mounts.iter().collect();
        mounts.sort_by_key(|mount| normalize(&mount.path).len());
        for mount in mounts {
            let expanded = self.expand(Directory::ROOT, &mount.path, true)?;
            let names = normalize(expanded.as_deref().unwrap_or(&mount.path));
            let (name, above) = names.split_last().ok_or(FileError::Invalid)?;
            let path = format!("/{}", names.join("/"));
            let root =
                self.find_volume(mount.is_shared, mount.loan)
                    .add_volume(&mount.volume, &path, &mount.tree, mount.loan);
            let (directory, last) = self.find_part(root, &mount.part)?;
            let point = Point {
                parent: self.make_way(self.mounts.root, above)?,
                name: (*name).to_owned(),
                directory,
                last,
                path,
                global: name_tree(root) + &mount.part,
            };
            self.mounts.points = Some([self.mounts.points(), &[point]].concat().into());
        }
        Ok(self)
    }

    fn find_part(&self, root: Directory, part: &str) -> Result<(Directory, String)> {
        // What this view has mounted into the volume is no part of it.
        let plain = self.clone().within(root);
        let names = normalize(part);
        if let Some((last, above)) = names.split_last()
            && let Ok(Entry::File(_)) = plain.find(root, &names.join("/"), false)
        {
            return Ok((plain.make_way(root, above)?, (*last).to_owned()));
        }
        Ok((plain.make_way(root, &names)?, ".".to_owned()))
    }

    fn make_way(&self, start: Directory, names: &[&str]) -> Result<Directory> {
        let mut directory = start;
        for name in names {
            directory = match self.step(directory, name) {
                Err(FileError::NotFound) => self.look(directory.0).create_way_to_mount(directory, name),
                found => self.to_directory(found?)?,
            };
        }
        Ok(directory)
    }

    fn to_directory(&self, inode: Inode) -> Result<Directory> {
        self.look(inode).to_directory(inode)
    }

    /// Returns what one name leads to.
    fn step(&self, directory: Directory, name: &str) -> Result<Inode> {
        if let Some(point) = self.mounts.find_point(directory, name) {
            return self.look(point.directory.0).step(point.directory, &point.last);
        }
        match self.mounts.find_point_of(directory) {
            Some(point) if name == ".." => Ok(point.parent.0),
            _ => self.look(directory.0).step(directory, name),
        }
    }

    fn begin_walk(&self, base: Directory, path: &str) -> Walk {
        let is_from_root = path.starts_with('/') || base == Directory::ROOT;
        Walk {
            directory: if is_from_root { self.mounts.root } else { base },
            above: Vec::new(),
        }
    }

    fn enter(&self, walk: &mut Walk, name: &str) -> Result<()> {
        let next = self.to_directory(self.step(walk.directory, name)?)?;
        match name {
            "" | "." => {}
            ".." => walk.directory = walk.above.pop().unwrap_or(next),
            _ => walk.above.push(std::mem::replace(&mut walk.directory, next)),
        }
        Ok(())
    }

    /// Returns the top of the mount in which a directory lies, and the names from there down to it.
    fn find_top(&self, mut directory: Directory) -> (Directory, Vec<String>) {
        let mut names = Vec::new();
        while self.mounts.find_point_of(directory).is_none()
            && let Some(place) = self.look(directory.0).place_of(directory.0).cloned()
        {
            names.insert(0, place.name);
            directory = place.directory;
        }
        (directory, names)
    }

    /// Returns the path of a directory, with a slash at its end.
    fn name_directory(&self, directory: Directory) -> String {
        let (top, names) = self.find_top(directory);
        let above = self.mounts.find_point_of(top).map_or("", |point| &point.path);
        names.iter().fold(format!("{above}/"), |path, name| path + name + "/")
    }

    /// rename(2) and link(2): both names must be under one mount, even if two show the same file system.
    pub(crate) fn require_one_mount(&self, one: Directory, other: Directory) -> Result<()> {
        if self.mounts.has_volumes() && self.find_top(one).0 != self.find_top(other).0 {
            return Err(FileError::CrossesMounts);
        }
        Ok(())
    }

    pub(crate) fn expand_across(&self, base: Directory, path: &str, follows: bool) -> Result<Option<String>> {
        let mut expanded: Option<String> = None;
        for _ in 0..=LINKS_MAX {
            match self.replace_link(base, expanded.as_deref().unwrap_or(path), follows) {
                Some(next) => expanded = Some(next),
                None => return Ok(expanded),
            }
        }
        Err(FileError::Loop)
    }

    /// Returns the path with its first link replaced, if it leads to one.
    fn replace_link(&self, base: Directory, path: &str, follows: bool) -> Option<String> {
        let mut walk = self.begin_walk(base, path);
        let start = walk.directory;
        let mut rest = path;
        while !rest.is_empty() {
            let (name, after) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            let inode = self.step(walk.directory, name).ok()?;
            let target = self.look(inode).target_of(inode).map(str::to_owned);
            if let Some(target) = target {
                if !follows && after.trim_start_matches('/').is_empty() {
                    return None;
                } else if target.starts_with('/') {
                    return Some(target + after);
                }
                let walked = path[..path.len() - rest.len()].trim_start_matches('/');
                return Some(format!("{}{walked}{target}{after}", self.name_directory(start)));
            }
            self.enter(&mut walk, name).ok()?;
            rest = after.strip_prefix('/').unwrap_or(after);
        }
        None
    }

    /// Follows a path up to its last name. If it `follows` links and that is one, up to the last name of its target.
    pub(crate) fn route(&self, base: Directory, path: &str, follows: bool) -> Result<Route> {
        let to_route = |base: Directory, path: String| Route {
            base,
            path,
            is_mount_point: false,
        };
        if !self.mounts.has_volumes() {
            return Ok(to_route(base, path.to_owned()));
        }
        check_text(path)?;
        let expanded = self.expand_across(base, path, follows)?;
        let path = expanded.as_deref().unwrap_or(path);
        let trimmed = path.trim_end_matches('/');
        let slash = &path[trimmed.len()..];
        let (above, name) = trimmed.rsplit_once('/').unwrap_or(("", trimmed));
        let mut walk = self.begin_walk(base, path);
        for name in above.split('/') {
            self.enter(&mut walk, name)?;
        }
        if name == ".." && self.mounts.find_point_of(walk.directory).is_some() {
            self.enter(&mut walk, name)?;
            return Ok(to_route(walk.directory, ".".to_owned()));
        }
        Ok(match self.mounts.find_point(walk.directory, name) {
            Some(point) => Route {
                is_mount_point: true,
                ..to_route(point.directory, format!("{}{slash}", point.last))
            },
            None => to_route(walk.directory, format!("{name}{slash}")),
        })
    }

    /// Follows an absolute path as far as it exists. Returns the last directory, and the names that are missing in it.
    pub(crate) fn find_existing(&self, path: &str) -> (Directory, String) {
        let names = normalize(path);
        let mut walk = self.begin_walk(Directory::ROOT, "/");
        let found = names.iter().take_while(|name| self.enter(&mut walk, name).is_ok());
        let count = found.count();
        (walk.directory, names[count..].join("/"))
    }

    /// Lists a directory that has mount points, which come last.
    pub(crate) fn list_with_points(&self, directory: Directory, after: u64, most: usize) -> Vec<Listed> {
        let points = self.mounts.points();
        let mut listed = self
            .look(directory.0)
            .list(directory, after, most.saturating_add(points.len()));
        listed.retain(|it| self.mounts.find_point(directory, &it.name).is_none());
        for (position, point) in (FIRST_POSITION..).zip(points) {
            if point.parent == directory
                && position > after
                && let Ok(inode) = self.step(directory, &point.name)
                && listed.iter().all(|it| it.name != point.name)
            {
                listed.push(Listed {
                    position,
                    name: point.name.clone(),
                    status: self.look(inode).status(inode),
                });
            }
        }
        listed.truncate(most);
        listed
    }
}
