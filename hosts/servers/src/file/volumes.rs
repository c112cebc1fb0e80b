//! The key `volumes`: what each command mounts, and which of those volumes several machines share.

use super::directory::OF_KERNEL;
use super::layout::Layout;
use super::section::{Result, Section, from_root, shown};
use simulator::{ClientId, Endpoint, NodeId};
use squall_base::{plain, spelling};
use squall_engine::checker::internal::sort;
use squall_fs::{Directory, Entry, Files, LOANS_MAX, LowerTree, Mount, strip_folder};
use squall_linux::{Tmpfs, read_real_tree};
use squall_scenario::scenario::nearest;
use std::collections::BTreeSet;
use std::sync::Arc;

const TMPFS: &str = "tmpfs";
const HERE: &str = "{here}";
/// The only name that is replaced in that of a volume.
const NODE: &str = "{node}";
const NAME_BYTES_MAX: usize = 128;
/// Each real folder takes a range of a disk's inodes.
const REAL_SOURCES_MAX: usize = 256;

/// One entry of `volumes`.
struct Mounted {
    path: String,
    source: Source,
    /// What the volume would begin with if no other command named it.
    tree: Arc<LowerTree>,
}

enum Source {
    Named(String),
    Real {
        /// As the system file has it.
        text: String,
        /// Without links.
        path: String,
        /// For a file, its name after a slash. That is the only entry of the tree.
        part: String,
    },
    Tmpfs,
}

impl Source {
    /// Returns what tells its volume from others on a machine. A name has no slash, and a real path begins with one.
    fn identify(&self, machine: &str) -> Option<String> {
        match self {
            Self::Named(name) => Some(name.replace(NODE, machine)),
            Self::Real { path, .. } => Some(path.clone()),
            Self::Tmpfs => None,
        }
    }
}

impl Mounted {
    /// Returns its mount, if no other command named its volume.
    fn mount_alone(&self, machine: &str) -> Mount {
        let (volume, part) = match &self.source {
            Source::Named(name) => (name.replace(NODE, machine), String::new()),
            Source::Real { text, part, .. } => (text.clone(), part.clone()),
            Source::Tmpfs => (self.path.clone(), String::new()),
        };
        Mount {
            path: self.path.clone(),
            volume,
            tree: Arc::clone(&self.tree),
            part,
            is_shared: false,
            loan: None,
        }
    }
}

/// The mounts of one command.
#[derive(Default)]
pub(crate) struct OwnMounts(Vec<Mounted>);

impl OwnMounts {
    /// `image` has the files of the command's image, if it has one.
    pub(super) fn read(section: &Section<'_>, layout: &mut Layout, image: Option<&Files>) -> Result<Self> {
        let Some(volumes) = section.find_section("volumes") else {
            return Ok(Self::default());
        };
        let mut mounts: Vec<Mounted> = Vec::new();
        for key in volumes.table.keys() {
            let path = read_path(&volumes, key)?;
            if mounts.iter().any(|other| other.path == path) {
                return volumes.refuse(
                    key,
                    format!("two volumes are mounted at \"{}\"", shown(&path)),
                    "remove one",
                );
            }
            let hidden = image.and_then(|files| files.find(Directory::ROOT, &path, true).ok());
            let (source, tree) = match volumes.text(key) {
                TMPFS => (Source::Tmpfs, Arc::new(LowerTree::empty(0o1777))),
                text if text.starts_with(HERE) => read_real(&volumes, key, layout)?,
                name => {
                    check_name(&volumes, key)?;
                    let of_image = match (&hidden, image) {
                        (Some(Entry::Directory(directory)), Some(files)) => files.cut_lower(*directory),
                        _ => None,
                    };
                    let tree = of_image.unwrap_or_else(|| LowerTree::empty(0o755));
                    (Source::Named(name.to_owned()), Arc::new(tree))
                }
            };
            let is_file = matches!(&source, Source::Real { part, .. } if !part.is_empty());
            if hidden.is_some_and(|hidden| matches!(hidden, Entry::File(_)) != is_file) {
                let [has, mounted] = if is_file {
                    ["folder", "file"]
                } else {
                    ["file", "folder"]
                };
                let what = format!(
                    "the image has a {has} at \"{}\", over which no {mounted} can be mounted",
                    shown(&path)
                );
                return volumes.refuse(key, what, "give it another path");
            }
            mounts.push(Mounted { path, source, tree });
        }
        Ok(Self(mounts))
    }

    fn list_names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|it| match &it.source {
            Source::Named(name) => Some(name.as_str()),
            Source::Real { .. } | Source::Tmpfs => None,
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `files` as the command first sees them, if no other command fills its volumes.
    pub(super) fn mount_over(&self, files: Files, section: &Section<'_>) -> Result<Files> {
        let mounts: Vec<Mount> = self.0.iter().map(|it| it.mount_alone("")).collect();
        files.mount(&mounts).or_else(|_| {
            let what = "a mount point of `volumes` lies below a file, or is a link to the root".to_owned();
            section.refuse("volumes", what, "give it another path")
        })
    }

    /// Refuses one of `files` that has the path of a mount point, or of a folder above one.
    pub(super) fn check_files(&self, section: &Section<'_>, files: &[(String, String)]) -> Result<()> {
        let is_in_way = |path: &str| self.0.iter().any(|it| strip_folder(&it.path, path).is_some());
        match files.iter().find(|(path, _)| is_in_way(path)) {
            Some((path, _)) => {
                let what = format!("\"{}\" is both one of `files` and on the path of a volume", shown(path));
                section.refuse("files", what, "give each a path of its own")
            }
            None => Ok(()),
        }
    }

    /// Returns the innermost mount that holds an absolute path.
    fn find_holder(&self, path: &str) -> Option<&Mounted> {
        let holders = self.0.iter().filter(|it| strip_folder(path, &it.path).is_some());
        holders.max_by_key(|it| it.path.len())
    }

    /// Returns whether another command may put a file at this path.
    pub(super) fn may_be_filled(&self, path: &str) -> bool {
        self.find_holder(path)
            .is_some_and(|it| matches!(it.source, Source::Named(_)))
    }

    pub(crate) fn is_in_tmpfs(&self, path: &str) -> bool {
        self.find_holder(path)
            .is_some_and(|it| matches!(it.source, Source::Tmpfs))
    }

    /// Returns its mounts in memory, each with those of `files` that lie in it. `fill` replaces the names in a text.
    pub(super) fn list_tmpfs(&self, files: &[(String, String)], fill: &dyn Fn(&str) -> String) -> Vec<Tmpfs> {
        let mut all = Vec::new();
        for mounted in self.0.iter().filter(|it| matches!(it.source, Source::Tmpfs)) {
            let is_held = |path: &str| self.find_holder(path).is_some_and(|it| it.path == mounted.path);
            let held = files.iter().filter(|(path, _)| is_held(path));
            all.push(Tmpfs {
                path: mounted.path.clone(),
                files: held.map(|(path, text)| (path.clone(), fill(text))).collect(),
            });
        }
        all
    }
}

fn read_path(volumes: &Section<'_>, key: &str) -> Result<String> {
    let path = from_root(key);
    let top = path.split('/').nth(1).unwrap_or_default();
    let is_unfit = !key.starts_with('/') || key.contains(['\0', '{']) || key.split('/').any(|it| it.len() > 255);
    if is_unfit || top.is_empty() || OF_KERNEL.contains(&top) {
        let remedy = "write an absolute path such as \"/data\", without braces, and outside /dev, /proc and /sys";
        return volumes.refuse(key, format!("nothing can be mounted at \"{}\"", shown(key)), remedy);
    }
    Ok(path)
}

/// Allows the names that Docker does.
fn check_name(volumes: &Section<'_>, key: &str) -> Result<()> {
    let text = volumes.text(key);
    let name = text.replace(NODE, "n0");
    let has_fit_letters = name.chars().all(|it| it.is_ascii_alphanumeric() || "_.-".contains(it));
    if has_fit_letters && name.len() <= NAME_BYTES_MAX && name.starts_with(|it: char| it.is_ascii_alphanumeric()) {
        return Ok(());
    }
    let remedy = if text.contains('/') || text.starts_with('.') {
        "begin a real folder or file with {here}, as in \"{here}/conf\""
    } else {
        "use up to 128 letters, digits, `_`, `.` and `-`. With {node} in it, each node has a volume of its own"
    };
    volumes.refuse(
        key,
        format!("\"{}\" cannot be the name of a volume", shown(text)),
        remedy,
    )
}

fn read_real(volumes: &Section<'_>, key: &str, layout: &mut Layout) -> Result<(Source, Arc<LowerTree>)> {
    let text = volumes.text(key);
    let name = shown(text);
    let refuse = |what: String, remedy: &str| volumes.refuse(key, what, remedy);
    let real = strip_folder(text, HERE)
        .and_then(|rest| spelling::to_path(&format!("{}{rest}", layout.here)).canonicalize().ok());
    let Some(real) = real.filter(|real| real.is_dir() || real.is_file()) else {
        let remedy = "check its name. For a folder that begins empty, write the name of a volume, such as \"data\"";
        return refuse(format!("there is no folder or file \"{name}\""), remedy);
    };
    // Keys and tokens are kept there, and no other key shows them to a program.
    let home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
    if home.is_some_and(|home| home.starts_with(&real)) {
        return refuse(
            format!("\"{name}\" holds your home folder"),
            "mount only the folders in it that are needed",
        );
    } else if ["/proc", "/sys"].iter().any(|top| real.starts_with(top)) {
        return refuse(format!("\"{name}\" leads into the real machine's kernel"), "remove it");
    }
    let path = spelling::of_path(&real);
    let (folder, only) = match path.rsplit_once('/') {
        Some((folder, file)) if real.is_file() => (folder, Some(file)),
        _ => (&*path, None),
    };
    if !layout.real_trees.contains_key(&path) {
        if layout.real_trees.len() == REAL_SOURCES_MAX {
            return refuse(
                "more than 256 real folders and files are mounted".to_owned(),
                "mount a folder above some",
            );
        }
        match read_real_tree(folder, only) {
            Ok(tree) => layout.real_trees.insert(path.clone(), Arc::new(tree)),
            Err(error) => {
                let what = format!("\"{name}\" cannot be mounted: {}", plain::line(&error.to_string()));
                return refuse(what, "mount only the folders in it that are needed");
            }
        };
    }
    let tree = Arc::clone(&layout.real_trees[&path]);
    let source = Source::Real {
        text: text.to_owned(),
        part: only.map(|file| format!("/{file}")).unwrap_or_default(),
        path,
    };
    Ok((source, tree))
}

/// One volume of a system.
struct Volume {
    /// See [`Source::identify`].
    identity: String,
    /// That of the command from which it is filled.
    mount: Mount,
    machines: BTreeSet<Endpoint>,
    roles: BTreeSet<Role>,
    /// Its number and its node, if that lends it to the tests of `setup`.
    loan: Option<(u32, NodeId)>,
}

impl Volume {
    fn is_shared(&self) -> bool {
        self.machines.len() > 1 && self.loan.is_none()
    }

    /// Returns the one node that uses it, if that tests a process with it and only the setup uses it besides.
    fn find_lender(&self) -> Option<NodeId> {
        let nodes: Vec<NodeId> = self.machines.iter().filter_map(|it| it.node()).collect();
        let [node] = nodes[..] else { return None };
        let has_roles = self.roles.contains(&Role::Tested) && self.roles.contains(&Role::Setup);
        let fits = self.mount.tree.nodes.len() <= LowerTree::NUMBERS as usize;
        (has_roles && !self.roles.contains(&Role::Driver) && fits).then_some(node)
    }
}

/// What a command is to a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Tested,
    Dependency,
    Setup,
    /// The client, an observer, or a test of a later phase.
    Driver,
}

/// Returns a warning for each volume that only one command mounts, if its name is nearly that of another command's.
/// `commands` has the dotted path of each one's section, and so has each warning.
pub(super) fn find_misspelt(commands: &[(String, &OwnMounts)]) -> Vec<(String, String)> {
    let mut warnings = Vec::new();
    for (section, own) in commands {
        let others = commands.iter().filter(|(other, _)| other != section);
        let others: Vec<&str> = others.flat_map(|(_, it)| it.list_names()).collect();
        for name in own.list_names().filter(|name| !others.contains(name)) {
            let unlike: Vec<&str> = others.iter().copied().filter(|it| !are_of_series(name, it)).collect();
            if let Some(meant) = nearest(name, &unlike) {
                let what = format!("no other command mounts the volume \"{name}\": did you mean \"{meant}\"?");
                warnings.push((format!("{section}.volumes"), what));
            }
        }
    }
    warnings
}

/// Returns whether two names differ on purpose, as `data1` and `data2` do, or `db-a` and `db-b`.
fn are_of_series(one: &str, other: &str) -> bool {
    fn list_words(name: &str) -> Vec<&str> {
        let words = name.split(|it: char| !it.is_ascii_alphabetic());
        words.filter(|word| word.len() > 1).collect()
    }
    fn list_marks(name: &str) -> Vec<char> {
        name.chars().filter(char::is_ascii_alphanumeric).collect()
    }
    list_words(one) == list_words(other) && list_marks(one) != list_marks(other)
}

/// All volumes of a system.
#[derive(Default)]
pub(crate) struct Volumes(Vec<Volume>);

impl Volumes {
    /// `users` has the mounts of each command, with a machine on which that runs.
    pub(super) fn new(users: &[(Endpoint, Role, &OwnMounts)]) -> Self {
        let mut uses = Vec::new();
        for &(machine, role, mounts) in users {
            for mounted in &mounts.0 {
                let identity = mounted.source.identify(&machine.to_string());
                uses.extend(identity.map(|identity| (identity, machine, role, mounted)));
            }
        }
        // A real folder inside another is a part of that one's volume. The order of the file stays among equals.
        sort::by_any_key(&mut uses, |(identity, ..)| identity.len());
        let mut volumes: Vec<Volume> = Vec::new();
        for (identity, machine, role, mounted) in uses {
            let mount = mounted.mount_alone(&machine.to_string());
            match volumes
                .iter_mut()
                .find(|it| strip_folder(&identity, &it.identity).is_some())
            {
                Some(volume) => {
                    volume.machines.insert(machine);
                    volume.roles.insert(role);
                    // Docker fills a volume from each image that mounts it, as long as it is empty.
                    if volume.mount.tree.nodes.len() == 1
                        && matches!(mounted.source, Source::Named(_))
                        && mount.tree.nodes.len() > 1
                    {
                        volume.mount = mount;
                    }
                }
                None => volumes.push(Volume {
                    identity,
                    mount,
                    machines: BTreeSet::from([machine]),
                    roles: BTreeSet::from([role]),
                    loan: None,
                }),
            }
        }
        let lent = volumes.iter_mut().filter_map(|it| Some((it.find_lender()?, it)));
        for (number, (node, volume)) in (0..LOANS_MAX).zip(lent) {
            volume.loan = Some((number, node));
        }
        Self(volumes)
    }

    /// Returns the numbers of the volumes that a node lends to the tests of `setup`.
    pub(crate) fn list_loans(&self, node: NodeId) -> impl Iterator<Item = u32> {
        let loans = self.0.iter().filter_map(|it| it.loan);
        loans
            .filter(move |(_, lender)| *lender == node)
            .map(|(number, _)| number)
    }

    /// Returns the name of the volume that has a command's `path`, if several machines use it, so that no fault
    /// reaches it.
    pub(crate) fn find_shared(&self, own: &OwnMounts, machine: Endpoint, path: &str) -> Option<&str> {
        // Every write asks, and most files have no such volume.
        if !self.0.iter().any(Volume::is_shared) {
            return None;
        }
        let holders = own.0.iter().filter(|it| strip_folder(path, &it.path).is_some());
        let identity = holders
            .max_by_key(|it| it.path.len())?
            .source
            .identify(&machine.to_string())?;
        let volume = self
            .0
            .iter()
            .find(|it| strip_folder(&identity, &it.identity).is_some())?;
        volume.is_shared().then_some(&volume.mount.volume)
    }

    /// Returns what a command mounts on a machine, but for its `tmpfs`.
    pub(crate) fn list_mounts(&self, own: &OwnMounts, machine: &str) -> Vec<Mount> {
        let mut mounts = Vec::new();
        for mounted in &own.0 {
            let Some(identity) = mounted.source.identify(machine) else {
                continue;
            };
            let mut volumes = self.0.iter();
            mounts.push(
                match volumes.find_map(|it| Some((it, strip_folder(&identity, &it.identity)?))) {
                    Some((volume, rest)) => Mount {
                        path: mounted.path.clone(),
                        part: format!("{}{rest}", volume.mount.part),
                        is_shared: volume.is_shared(),
                        // Further clients prepare the tests' files too, but never run them, and may boot at any time.
                        loan: volume
                            .loan
                            .filter(|(_, node)| {
                                machine == node.to_string() || machine == Endpoint::from(ClientId(0)).to_string()
                            })
                            .map(|(number, _)| number),
                        ..volume.mount.clone()
                    },
                    // It is that of a further client alone.
                    None => mounted.mount_alone(machine),
                },
            );
        }
        mounts
    }
}
