//! Finds the real files that Linux needs to start a program: the program itself, and its dynamic loader.
//!
//! Linux opens the loader by itself, on the real machine. In a container it must be the image's, so the process gets
//! that as a real descriptor, and starts a copy of the program that names the descriptor.

use super::caller::{BYTES_MAX, Caller};
use crate::fd::table::Fd;
use crate::fs::Node;
use crate::fs::backing::find_path_for_guest;
use crate::fs::regular::Content;
use crate::host::End;
use crate::limits;
use crate::outcome::{Outcome, SyscallError, fail, unsupported};
use rustix::io::Errno;
use squall_base::{names, plain, spelling};
use squall_places::loader::{DESCRIPTOR, Loader};
use std::fs::File;
use std::io::Write;

/// A file that a traced process can open by a real path.
pub(super) struct RealCopy {
    pub path: String,
    /// The copy in memory that the path leads to, if it is one.
    memory: Option<File>,
}

/// Returns the program to start, and the loader that the process must [have open](open_loader) for that.
pub(super) fn locate(caller: &mut Caller<'_>, content: &Content, name: &str) -> Outcome<(RealCopy, Option<RealCopy>)> {
    let is_in_container = caller.process().root.is_some();
    let loader = if is_in_container {
        read_loader(caller, content)?
    } else {
        None
    };
    let Some(loader) = loader else {
        return Ok((make_real(caller, content)?, None));
    };
    let path = spelling::to_text(&loader.path);
    let found = caller
        .place_of(Fd::CWD, &path)
        .and_then(|place| caller.look_up(&place, true));
    let of_loader = match found.map(|found| found.node) {
        Ok(Node::File(of_loader)) => make_real(caller, &of_loader)?,
        Ok(_) => return fail(Errno::ACCESS),
        Err(SyscallError::Failed(_)) => return report_missing(caller, name, &path),
        Err(error) => return Err(error),
    };
    if let Content::Real(real) = content
        && let Some(path) = real.image.as_ref().and_then(|image| image.program.clone())
    {
        caller.files().real.name_file_of_image(&path, &real.path);
        return Ok((RealCopy { path, memory: None }, Some(of_loader)));
    }
    let copy = copy_to_memory(caller, content)?;
    let file = copy.memory.as_ref().expect("it has just been made");
    loader.redirect(file).map_err(limits::pass_on)?;
    Ok((copy, Some(of_loader)))
}

fn read_loader(caller: &mut Caller<'_>, content: &Content) -> Outcome<Option<Loader>> {
    Loader::find(|offset, most| caller.vfs().read_content(content, offset, most))
}

fn make_real(caller: &mut Caller<'_>, content: &Content) -> Outcome<RealCopy> {
    let Content::Real(real) = content else {
        return copy_to_memory(caller, content);
    };
    if let Some(image) = &real.image {
        // A program may have made a file of a mounted folder executable, which the real one is not.
        if image.program.is_none() {
            return copy_to_memory(caller, content);
        }
        caller.files().real.name_file_of_image(&real.real_path, &real.path);
    }
    let path = real.real_path.clone();
    Ok(RealCopy { path, memory: None })
}

/// Linux can start only a real file, so one on the simulated disk is copied into memory.
fn copy_to_memory(caller: &mut Caller<'_>, content: &Content) -> Outcome<RealCopy> {
    let bytes = caller.vfs().read_content(content, 0, BYTES_MAX)?;
    let copy = rustix::fs::memfd_create("program", rustix::fs::MemfdFlags::CLOEXEC);
    let mut copy = File::from(copy.map_err(|errno| limits::pass_on(errno.into()))?);
    limits::allow_file_size(bytes.len() as u64).map_err(limits::pass_on)?;
    copy.write_all(&bytes).map_err(limits::pass_on)?;
    Ok(RealCopy {
        path: find_path_for_guest(&copy)?,
        memory: Some(copy),
    })
}

/// Gives the process a real descriptor of its loader, which `execve` closes once Linux has loaded that.
pub(super) fn open_loader(caller: &mut Caller<'_>, loader: &RealCopy) -> Outcome<()> {
    let closing = libc::O_CLOEXEC as u64;
    let path = caller.put_in_scratch(&spelling::to_bytes(&format!("{}\0", loader.path)))?;
    let opened = match caller.inject(libc::SYS_open, &[path, closing]) {
        Err(SyscallError::Failed(errno)) => return Err(limits::pass_on(errno.into())),
        opened => opened? as u64,
    };
    if opened != DESCRIPTOR {
        caller.inject(libc::SYS_dup3, &[opened, DESCRIPTOR, closing])?;
        caller.inject(libc::SYS_close, &[opened])?;
    }
    Ok(())
}

/// Explains an error of the real `execve`, which does not say what it is about.
pub(super) fn explain<T>(caller: &mut Caller<'_>, content: &Content, name: &str, errno: Errno) -> Outcome<T> {
    if let Content::Real(real) = content
        && real.image.is_some()
        && matches!(errno, Errno::ACCESS | Errno::NOENT)
    {
        let advice = "Linux cannot start a program from the cache of images. Remove that cache, or set XDG_CACHE_HOME \
                      to a folder that is not mounted with `noexec`";
        return Err(End::Unreadable(advice.to_owned()).into());
    }
    if errno == Errno::NOENT
        && let Some(loader) = read_loader(caller, content)?
    {
        return report_missing(caller, name, &spelling::to_text(&loader.path));
    }
    fail(errno)
}

fn report_missing<T>(caller: &mut Caller<'_>, name: &str, loader: &str) -> Outcome<T> {
    let remedy = match caller.process().root {
        Some(_) => "is not in the image. Add it, or build the program for the image's C library",
        None => "is not on this machine. Install it, or run the program from its image",
    };
    let why = format!("its dynamic loader {} {remedy}", plain::line(loader));
    refuse_command(caller, name, &why)?;
    // A script may only be probing, and must get Linux's error.
    unsupported(Errno::NOENT, names::intern(&why))
}

/// Ends the run if the caller is starting the command of its job, which would otherwise only say "no such file".
pub(super) fn refuse_command(caller: &mut Caller<'_>, name: &str, why: &str) -> Outcome<()> {
    if caller.leads_job() && !caller.process().has_executed {
        return Err(End::Refused("exec", format!("cannot start {name}: {why}")).into());
    }
    Ok(())
}
