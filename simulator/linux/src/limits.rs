//! The limits of the real machine, such as those of `ulimit`. A program must never be blamed for one.
//!
//! A soft limit is raised where it is in the way. A hard limit ends the run, with advice that names it. The exception
//! is a call for memory: runtimes probe with huge reservations and survive the failure, so that is only noted as a gap.

use crate::host::{End, Limit};
use crate::outcome::{Outcome, SyscallError};
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

/// How many real descriptors are kept free for files that are open only for a moment.
const SPARE_DESCRIPTORS: u64 = 16;

pub(crate) const FILE_SIZE: &str = "the real machine limits the size of files, and Squall keeps shared memory and \
    mapped files in real ones. Run Squall with `ulimit -f unlimited`";
pub(crate) const OPEN_FILES: &str = "the real machine lets Squall open too few files. Raise `ulimit -n`, or run fewer \
    jobs at once";
pub(crate) const PROCESSES: &str = "the real machine has no room for another thread or process. Raise `ulimit -u` or \
    the container's limit on processes, or run fewer jobs at once";
const MEMORY: &str = "the real machine has no memory left for Squall. Raise `ulimit -v`, `ulimit -d`, `--run-memory` \
    or the container's limit on memory, or run fewer jobs at once";
const ADDRESS_SPACE: &str = "the real machine limits the address space of each process. Raise `ulimit -v`, or \
    `--run-memory` if the run is isolated";
const DATA: &str = "the real machine limits the data of each process. Raise `ulimit -d`";
const ADDRESS_SPACE_AND_DATA: &str = "the real machine limits the address space and the data of each process. Raise \
    `ulimit -v` and `ulimit -d`, and `--run-memory` if the run is isolated";

/// Returns the end of a run that has met a limit.
pub(crate) fn exceed(advice: &str) -> End {
    End::Exceeded(Limit::RealMachine, advice.to_owned())
}

/// Returns the advice for an error of a real call, if a limit has caused it.
pub(crate) fn explain(error: &io::Error) -> Option<&'static str> {
    match Errno::from_io_error(error)? {
        Errno::FBIG => Some(FILE_SIZE),
        Errno::MFILE | Errno::NFILE => Some(OPEN_FILES),
        // fork(2) gives `EAGAIN` at any limit on threads or processes.
        Errno::AGAIN => Some(PROCESSES),
        // Squall writes only to files in memory here.
        Errno::NOMEM | Errno::NOSPC => Some(MEMORY),
        _ => None,
    }
}

/// Converts the error of a real call that Squall has made for a program. The program gets any that is no limit.
pub(crate) fn pass_on(error: io::Error) -> SyscallError {
    explain(&error).map_or_else(|| error.into(), |advice| exceed(advice).into())
}

/// Raises a soft limit of Squall's own process to the hard limit, and returns that.
pub(crate) fn raise(resource: Resource) -> u64 {
    let Rlimit { current, maximum } = getrlimit(resource);
    let raised = Rlimit {
        current: maximum,
        maximum,
    };
    let has_failed = current != maximum && setrlimit(resource, raised).is_err();
    if has_failed { current } else { maximum }.unwrap_or(u64::MAX)
}

/// Fails unless Squall may have a real file of this size. To try it would raise `SIGXFSZ`.
pub(crate) fn allow_file_size(bytes: u64) -> io::Result<()> {
    let is_allowed = getrlimit(Resource::Fsize).current.is_none_or(|most| most >= bytes);
    if is_allowed || raise(Resource::Fsize) >= bytes {
        return Ok(());
    }
    Err(Errno::FBIG.into())
}

/// Fails if too few real descriptors are left beside a file that is to stay open.
pub(crate) fn require_spare_descriptors(file: &File) -> Outcome<()> {
    // Squall also lists real folders and reads `/proc`, where a failure would pass for an empty result.
    let most = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    if u64::from(file.as_raw_fd().unsigned_abs()) + SPARE_DESCRIPTORS > most {
        return Err(exceed(OPEN_FILES).into());
    }
    Ok(())
}

/// Returns the advice for a failed call for memory, if the simulated processes have a real limit on that.
///
/// Only hard limits count, since the tracer raises the soft limits of those processes.
pub(crate) fn find_memory_cap() -> Option<&'static str> {
    match (getrlimit(Resource::As).maximum, getrlimit(Resource::Data).maximum) {
        (Some(_), Some(_)) => Some(ADDRESS_SPACE_AND_DATA),
        (Some(_), None) => Some(ADDRESS_SPACE),
        (None, Some(_)) => Some(DATA),
        (None, None) => None,
    }
}

pub(crate) fn has_data_cap() -> bool {
    getrlimit(Resource::Data).maximum.is_some()
}
