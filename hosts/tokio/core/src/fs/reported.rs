//! The types in which a program gets metadata.
//!
//! Under the patch, which puts this crate in Tokio's place for all dependencies, they are those of `std`: crates such
//! as tower-http name them. Only the kernel can make one, so it is asked about a stand-in that is on no disk. That
//! needs Linux. Everywhere else they are our own types.

use crate::machine::refuse_call;
use crate::net::Either;
use std::io;

cfg_select! {
    all(feature = "patch", target_os = "linux") => {
        pub(super) use std::convert::identity as convert_type;
        pub(super) use std::fs::{FileType, Metadata};
        pub(super) use to_std as convert;
    }
    _ => {
        pub(super) type FileType = super::FileType;
        pub(super) type Metadata = super::Metadata;

        pub(super) fn convert_type(real: std::fs::FileType) -> FileType {
            real.into()
        }

        pub(super) fn convert(metadata: Metadata) -> io::Result<Metadata> {
            Ok(metadata.dated())
        }
    }
}

pub(super) fn to_std(metadata: super::Metadata) -> io::Result<std::fs::Metadata> {
    if let Either::Real(real) = metadata.0 {
        return Ok(real);
    }
    // The host's trouble, such as a lack of descriptors, must not look like a fault of the simulated disk.
    measure_stand_in(&metadata.dated()).map_err(|error| {
        let advice = format!("it needs `memfd_create` and `/proc` on this machine, and got: {error}");
        refuse_call("fs::metadata", &advice)
    })
}

#[cfg(not(target_os = "linux"))]
fn measure_stand_in(_: &super::Metadata) -> io::Result<std::fs::Metadata> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Returns real metadata of the same type as the simulated one. A file's also has its length, mode and times.
#[cfg(target_os = "linux")]
fn measure_stand_in(metadata: &super::Metadata) -> io::Result<std::fs::Metadata> {
    use rustix::fs::{MemfdFlags, Mode, OFlags};
    use std::fs::{File, FileTimes};
    use std::os::unix::fs::MetadataExt;
    if metadata.is_dir() {
        // There are no anonymous directories. This one has the length 0 on every machine.
        let directory = rustix::fs::open("/proc", OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
        return File::from(directory).metadata();
    }
    if metadata.is_symlink() {
        let link = rustix::fs::open(
            "/proc/self",
            OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC,
            Mode::empty(),
        )?;
        return File::from(link).metadata();
    }
    let file = File::from(rustix::fs::memfd_create("squall", MemfdFlags::CLOEXEC)?);
    rustix::fs::ftruncate(&file, metadata.len())?;
    rustix::fs::fchmod(&file, Mode::from_raw_mode(metadata.mode()))?;
    let time = metadata.modified().unwrap_or(std::time::UNIX_EPOCH);
    file.set_times(FileTimes::new().set_accessed(metadata.accessed()?).set_modified(time))?;
    file.metadata()
}
