//! `replay --dump`: writes each machine's files and log, and a core file of each of its processes, to a real folder.

use crate::machine::Machine;
use crate::setup::Setup;
use simulator::{Endpoint, NodeId};
use squall_base::{plain, shell, spelling};
use squall_fs::{Directory, Entry, Files, REGULAR, Volume};
use squall_run::binding;
use std::cell::RefCell;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

/// The part of a mode that says what kind of file it is.
const KIND: u32 = 0o170_000;
/// The bits of a mode that a dump keeps. A program of a node must not become set-user-ID or set-group-ID here.
const PERMISSIONS: u32 = 0o777;
const STICKY: u32 = 0o1000;
/// What the user needs to read a file, and to read and empty a directory.
const OWNER_READS: u32 = 0o400;
const OWNER_ALL: u32 = 0o700;
/// How many names are read from a directory at once.
const LISTED_MAX: usize = 1_024;
const UNMASKED: &str = "They have the values of `env` and `files`, so take care with whom you share them.";

/// What a dump reads of a run.
pub(crate) trait Dumped {
    fn setup(&self) -> &Setup;
    /// Returns the disks of the nodes.
    fn volumes(&self) -> &[Volume];
    /// Returns whether a machine is in the middle of an event.
    fn is_busy(&self) -> bool;
    fn visit_machines(&self, visit: &mut dyn FnMut(&Machine));
}

thread_local! {
    /// The latest run of this thread.
    static RUN: RefCell<Option<Weak<dyn Dumped>>> = const { RefCell::new(None) };
    /// The folder of a dump that was asked for in the middle of a machine's event.
    static DUE: RefCell<Option<PathBuf>> = const { RefCell::new(None) };
}

pub(crate) fn follow(run: &Rc<impl Dumped + 'static>) {
    RUN.set(Some(Rc::downgrade(run) as Weak<dyn Dumped>));
}

/// Writes this thread's run to `folder`, now or once no machine or disk is at work.
pub(crate) fn request(folder: &Path) {
    DUE.set(Some(folder.to_owned()));
    if let Some(run) = RUN.with_borrow(|run| run.as_ref()?.upgrade()) {
        write_if_due(&*run);
    }
}

pub(crate) fn write_if_due(run: &dyn Dumped) {
    // The machines belong to the boot until it is over.
    let is_up = !run.setup().is_booting();
    // A power cut holds the lock of its disk while it notes what is lost, and no machine is running then.
    let is_idle = || !run.is_busy() && run.volumes().iter().all(|volume| volume.share().try_lock().is_ok());
    let Some(folder) = DUE.with_borrow_mut(|due| due.take_if(|_| is_up && is_idle())) else {
        return;
    };
    let shown = plain::line(&folder.to_string_lossy()).into_owned();
    match write(run, &folder) {
        Ok(commands) => {
            let what = if commands.is_empty() {
                format!("files and logs to {shown}. No process is running at this event, so there is no core")
            } else {
                format!("files, logs and cores to {shown}")
            };
            _ = write!(io::stderr(), "wrote the {what}\n{commands}{UNMASKED}\n");
        }
        Err(error) => binding::warn_once(&format!("the dump in {shown} is incomplete: {error}")),
    }
}

/// Returns the commands that open the core files.
fn write(run: &dyn Dumped, folder: &Path) -> io::Result<String> {
    let folder_of = |machine: Endpoint| folder.join(machine.to_string());
    // A node that is down still has its disk.
    for (node, volume) in (0..).map(NodeId).zip(run.volumes()) {
        write_volume(volume, &folder_of(node.into()))?;
    }
    write_mounted(run.setup().shared_disk.volume(), folder)?;
    let mut written = Ok(String::new());
    run.visit_machines(&mut |machine| {
        let own = folder_of(machine.me);
        let write_machine = |commands: &mut String| {
            if machine.me.node().is_none() {
                write_volume(&machine.volume, &own)?;
            }
            for (name, program) in machine.kernel.write_cores(&own)? {
                let words = [program, own.join(name).to_string_lossy().into_owned()];
                _ = writeln!(
                    commands,
                    "  gdb {}",
                    plain::line(&words.map(|word| shell::quote(&word)).join(" "))
                );
            }
            io::Result::Ok(())
        };
        if let Ok(commands) = &mut written
            && let Err(error) = write_machine(commands)
        {
            written = Err(error);
        }
    });
    for (machine, log) in &run.setup().record().logs {
        let lines: String = log.lines.iter().flat_map(|line| [line, "\n"]).collect();
        fs::write(folder_of(*machine).join("log"), lines)?;
    }
    written
}

fn write_volume(volume: &Volume, folder: &Path) -> io::Result<()> {
    let files = Files::new(volume);
    let target = folder.join("files");
    create_private(&target)?;
    write_directory(&files, Directory::ROOT, &target)?;
    // The root does not list this, unless a program has made its own.
    if let Ok(Entry::Directory(tmp)) = files.find(Directory::ROOT, "tmp", false)
        && !files.list(tmp, 0, 1).is_empty()
        && fs::create_dir(target.join("tmp")).is_ok()
    {
        write_directory(&files, tmp, &target.join("tmp"))?;
    }
    for (number, root) in (1..).zip(volume.list_mounts()) {
        let target = folder.join(format!("image{number}"));
        fs::create_dir(&target)?;
        write_directory(&files, root, &target)?;
    }
    write_mounted(volume, folder)
}

/// Creates a directory with its parents, which stay closed to the other users of this machine. They must neither read a
/// node's secrets nor write to its world-writable directories.
fn create_private(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(OWNER_ALL).create(path)
}

/// Writes what `volumes` has mounted from one disk.
fn write_mounted(disk: &Volume, folder: &Path) -> io::Result<()> {
    for (name, root) in disk.list_volumes() {
        // That of a real folder is a path, which may have `..` in it.
        let name = name.replace(['{', '}'], "").replace('/', "%");
        let target = folder.join("volumes").join(&name[..name.floor_char_boundary(255)]);
        create_private(&target)?;
        write_directory(&Files::new(disk), root, &target)?;
    }
    Ok(())
}

/// Each name is created anew, so nothing is written through a link that a node has made.
fn write_directory(files: &Files, directory: Directory, target: &Path) -> io::Result<()> {
    let mut after = 0;
    while let listed @ [.., last] = &files.list(directory, after, LISTED_MAX)[..] {
        after = last.position;
        for it in listed.iter().filter(|it| it.name != "." && it.name != "..") {
            let path = target.join(spelling::to_path(&it.name));
            match files.find(directory, &it.name, false) {
                // Of an image, only what programs have written is of interest.
                Ok(entry) if files.is_pristine(&entry) => {}
                Ok(Entry::Directory(inner)) => {
                    fs::create_dir(&path)?;
                    write_directory(files, inner, &path)?;
                }
                Ok(entry) if let Ok(leads_to) = files.read_link(&entry) => {
                    std::os::unix::fs::symlink(spelling::to_path(&leads_to), path)?;
                }
                Ok(Entry::File(handle)) if it.status.mode & KIND == REGULAR => {
                    let file = fs::File::options()
                        .write(true)
                        .create_new(true)
                        .mode(OWNER_READS)
                        .open(path)?;
                    let mut result = Ok(());
                    files.visit_pages(&handle, |offset, page| {
                        if result.is_ok() {
                            result = file.write_all_at(page, offset);
                        }
                    });
                    result.and_then(|()| file.set_len(it.status.len))?;
                    file.set_permissions(fs::Permissions::from_mode(it.status.mode & PERMISSIONS | OWNER_READS))?;
                }
                // A socket or a FIFO has no content.
                _ => {}
            }
        }
    }
    let mode = files.status(&Entry::Directory(directory)).mode;
    fs::set_permissions(
        target,
        fs::Permissions::from_mode(mode & (PERMISSIONS | STICKY) | OWNER_ALL),
    )
}
