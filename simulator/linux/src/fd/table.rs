//! The descriptors of one process. None is real: a program never learns the numbers of the few that Linux has for it.

use super::{File, OpenFile, OpenFiles};
use crate::copy::Copier;
use crate::fs::device::Device;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use squall_tracer::SHARED_FILE;
use std::collections::BTreeMap;
use std::rc::Rc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fd(pub i32);

impl Fd {
    /// Where a call takes a directory, this stands for the working directory.
    pub(crate) const CWD: Self = Self(libc::AT_FDCWD);
}

#[derive(Clone)]
pub(crate) struct Descriptor {
    pub open: Rc<OpenFile>,
    pub closes_on_exec: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Descriptors {
    open: BTreeMap<Fd, Descriptor>,
    /// The lowest free number. Without it, opening many would take quadratic time.
    first_free: i32,
}

impl Descriptors {
    /// Returns the table for a copy of the kernel. A mere clone, as after `fork`, shares the open files.
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut copy = self.clone();
        for descriptor in copy.open.values_mut() {
            descriptor.open = OpenFile::copy(&descriptor.open, copier);
        }
        copy
    }

    /// Returns the descriptor table of a node's first process, which has `inherited` these numbers from Squall's own.
    pub(crate) fn of_first_process(files: &mut OpenFiles, inherited: &[i32]) -> Self {
        let mut table = Self::default();
        // A value in the copy may own such a number, so it must not be given out again. All low ones are kept back,
        // since the run must not depend on which of them the test had open. A new program has none of these values.
        let blank = files.open(File::Blank, libc::O_PATH);
        for number in (0..=SHARED_FILE).chain(inherited.iter().copied()) {
            table.replace(Fd(number), Rc::clone(&blank), true);
        }
        let streams = [
            (Device::Null, libc::O_RDONLY),
            (Device::Output, libc::O_WRONLY),
            (Device::Output, libc::O_WRONLY),
        ];
        for (number, (device, flags)) in (0..).zip(streams) {
            table.replace(Fd(number), files.open(File::Device(device), flags), false);
        }
        table
    }

    pub(crate) fn get(&mut self, fd: Fd) -> Outcome<&mut Descriptor> {
        self.open.get_mut(&fd).map_or(fail(Errno::BADF), Ok)
    }

    pub(crate) fn find(&self, fd: Fd) -> Option<&Rc<OpenFile>> {
        self.open.get(&fd).map(|descriptor| &descriptor.open)
    }

    pub(crate) fn list(&self) -> impl Iterator<Item = (Fd, &Rc<OpenFile>)> {
        self.open.iter().map(|(fd, descriptor)| (*fd, &descriptor.open))
    }

    pub(crate) fn list_closing_on_exec(&self) -> Vec<Fd> {
        let closing = self.open.iter().filter(|(_, descriptor)| descriptor.closes_on_exec);
        closing.map(|(fd, _)| *fd).collect()
    }

    /// Returns the lowest free number from `least` on, if that is below `limit`.
    pub(crate) fn find_free(&self, least: Fd, limit: u64) -> Outcome<Fd> {
        let free = self.skip_open(least.0.max(self.first_free));
        require((free as u64) < limit, Errno::MFILE)?;
        Ok(Fd(free))
    }

    fn skip_open(&self, mut number: i32) -> i32 {
        while self.open.contains_key(&Fd(number)) {
            number += 1;
        }
        number
    }

    /// Makes `fd` stand for a file, and returns what it has stood for.
    pub(crate) fn replace(&mut self, fd: Fd, open: Rc<OpenFile>, closes_on_exec: bool) -> Option<Rc<OpenFile>> {
        let old = self.open.insert(fd, Descriptor { open, closes_on_exec });
        self.first_free = self.skip_open(self.first_free);
        Some(old?.open)
    }

    pub(crate) fn remove(&mut self, fd: Fd) -> Option<Rc<OpenFile>> {
        let old = self.open.remove(&fd)?;
        // POSIX: a new descriptor is always the lowest that is free.
        self.first_free = self.first_free.min(fd.0);
        Some(old.open)
    }
}
