//! The types in which a program gets metadata.
//!
//! Under the patch they are those of `std`, which dependencies such as tower-http name. Only the kernel can make one,
//! so it is asked about a stand-in that is on no disk. That needs Linux. Everywhere else they are our own types.

pub(super) use chosen::{FileType, Metadata, convert, convert_type};

#[cfg(not(all(feature = "patch", target_os = "linux")))]
mod chosen {
    pub type FileType = crate::fs::FileType;
    pub type Metadata = crate::fs::Metadata;

    pub fn convert_type(real: std::fs::FileType) -> FileType {
        real.into()
    }

    pub fn convert(metadata: Metadata) -> std::io::Result<Metadata> {
        Ok(metadata)
    }
}

#[cfg(all(feature = "patch", target_os = "linux"))]
mod chosen {
    pub type FileType = std::fs::FileType;
    pub type Metadata = std::fs::Metadata;

    use crate::machine::refuse_call;
    use rustix::fs::{MemfdFlags, Mode, OFlags};
    use std::fs::{File, FileTimes};
    use std::io;

    pub fn convert_type(real: FileType) -> FileType {
        real
    }

    pub fn convert(metadata: crate::fs::Metadata) -> io::Result<Metadata> {
        if let Some(real) = metadata.real {
            return Ok(real);
        }
        // The host's trouble, such as a lack of descriptors, must not look like a fault of the simulated disk.
        measure_stand_in(&metadata).map_err(|error| {
            let advice = format!("it needs `memfd_create` and `/proc` on this machine, and got: {error}");
            refuse_call("fs::metadata", &advice)
        })
    }

    fn measure_stand_in(metadata: &crate::fs::Metadata) -> io::Result<Metadata> {
        if metadata.is_dir() {
            // There are no anonymous directories. This one has the length 0 on every machine.
            let directory = rustix::fs::open("/proc", OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
            return File::from(directory).metadata();
        }
        let file = File::from(rustix::fs::memfd_create("squall", MemfdFlags::CLOEXEC)?);
        rustix::fs::ftruncate(&file, metadata.len())?;
        rustix::fs::fchmod(&file, Mode::from_raw_mode(0o644))?;
        let time = metadata.modified().unwrap_or(std::time::UNIX_EPOCH);
        file.set_times(FileTimes::new().set_accessed(time).set_modified(time))?;
        file.metadata()
    }
}
