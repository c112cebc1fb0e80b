//! Only the operating system can make `std`'s `Metadata` and `FileType`, so these take their place.

#![expect(
    clippy::disallowed_types,
    reason = "a simulated file's time is from its node's clock"
)]

use super::refused::NO_BIRTH;
use crate::machine::{refuse_call, with_current};
use crate::net::Either;
use squall_fs::{FileTime, Status};
use std::fs::Permissions;
use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FileType(Kind);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    File,
    Directory,
    Link,
    /// A device or the like, which only the real disk has.
    Other(std::fs::FileType),
}

impl FileType {
    pub fn is_dir(&self) -> bool {
        self.0 == Kind::Directory
    }

    pub fn is_file(&self) -> bool {
        self.0 == Kind::File
    }

    pub fn is_symlink(&self) -> bool {
        self.0 == Kind::Link
    }
}

impl From<std::fs::FileType> for FileType {
    fn from(real: std::fs::FileType) -> Self {
        if real.is_dir() {
            Self(Kind::Directory)
        } else if real.is_file() {
            Self(Kind::File)
        } else if real.is_symlink() {
            Self(Kind::Link)
        } else {
            Self(Kind::Other(real))
        }
    }
}

#[derive(Clone, Debug)]
pub struct Metadata(pub(super) Either<std::fs::Metadata, Simulated>);

#[derive(Clone, Debug)]
pub(super) struct Simulated {
    status: Status,
    /// The date at which the run began, once it is [known](Metadata::dated).
    epoch: Duration,
}

impl Simulated {
    /// Returns a time since 1970.
    fn date(&self, time: FileTime) -> Duration {
        match time {
            FileTime::Local(time) => self.epoch + Duration::from_nanos(time.0),
            FileTime::Set(time) => time,
        }
    }
}

#[cfg(unix)]
pub(super) fn to_mode(permissions: &Permissions) -> u32 {
    std::os::unix::fs::PermissionsExt::mode(permissions)
}

#[cfg(not(unix))]
pub(super) fn to_mode(permissions: &Permissions) -> u32 {
    if permissions.readonly() { 0o444 } else { 0o644 }
}

#[expect(clippy::len_without_is_empty, reason = "as in `std`")]
impl Metadata {
    /// Adds the machine's date. A task must do that, since no machine need be current while the disk works.
    pub(super) fn dated(mut self) -> Self {
        if let Either::Simulated(simulated) = &mut self.0 {
            simulated.epoch = with_current(|machine| machine.lock().clock.epoch).unwrap_or_default();
        }
        self
    }

    fn require_real(&self, call: &'static str, advice: &str) -> io::Result<&std::fs::Metadata> {
        match &self.0 {
            Either::Real(real) => Ok(real),
            Either::Simulated(_) => Err(refuse_call(call, advice)),
        }
    }

    pub fn file_type(&self) -> FileType {
        match &self.0 {
            Either::Real(real) => real.file_type().into(),
            Either::Simulated(it) if it.status.is_directory() => FileType(Kind::Directory),
            Either::Simulated(it) if it.status.is_link() => FileType(Kind::Link),
            Either::Simulated(_) => FileType(Kind::File),
        }
    }

    pub fn is_dir(&self) -> bool {
        self.file_type().is_dir()
    }

    pub fn is_file(&self) -> bool {
        self.file_type().is_file()
    }

    pub fn is_symlink(&self) -> bool {
        self.file_type().is_symlink()
    }

    pub fn len(&self) -> u64 {
        match &self.0 {
            Either::Real(real) => real.len(),
            Either::Simulated(it) => it.status.len,
        }
    }

    pub fn modified(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Either::Real(real) => real.modified(),
            Either::Simulated(it) => Ok(UNIX_EPOCH + it.date(it.status.modified)),
        }
    }

    pub fn accessed(&self) -> io::Result<SystemTime> {
        match &self.0 {
            Either::Real(real) => real.accessed(),
            Either::Simulated(it) => Ok(UNIX_EPOCH + it.date(it.status.accessed)),
        }
    }

    pub fn created(&self) -> io::Result<SystemTime> {
        self.require_real("fs::Metadata::created", NO_BIRTH)?.created()
    }

    #[cfg(unix)]
    pub fn permissions(&self) -> Permissions {
        use std::os::unix::fs::{MetadataExt, PermissionsExt};
        Permissions::from_mode(self.mode())
    }

    #[cfg(not(unix))]
    pub fn permissions(&self) -> Permissions {
        match self.require_real("fs::Metadata::permissions", super::refused::NO_PERMISSIONS) {
            Ok(real) => real.permissions(),
            Err(error) => panic!("{error}"),
        }
    }
}

impl From<std::fs::Metadata> for Metadata {
    fn from(real: std::fs::Metadata) -> Self {
        Self(Either::Real(real))
    }
}

impl Metadata {
    pub(super) fn simulate(status: Status) -> Self {
        let epoch = Duration::ZERO;
        Self(Either::Simulated(Simulated { status, epoch }))
    }
}

#[cfg(unix)]
mod unix {
    use super::{Either, FileType, Kind, Metadata};
    use crate::fs::refused::NO_OWNER;
    use std::os::unix::fs::{FileTypeExt, MetadataExt};

    /// Declares numbers, each with how a simulated file gets it.
    macro_rules! numbers {
        ($($name:ident -> $type:ty = |$it:pat_param| $simulated:expr;)*) => {$(
            fn $name(&self) -> $type {
                match &self.0 {
                    Either::Real(real) => real.$name(),
                    Either::Simulated($it) => $simulated,
                }
            }
        )*};
    }

    impl MetadataExt for Metadata {
        numbers! {
            dev -> u64 = |_| 1;
            rdev -> u64 = |_| 0;
            // The root has the number 0, which to many programs means no file.
            ino -> u64 = |it| u64::from(it.status.inode) + 2;
            nlink -> u64 = |it| it.status.links.into();
            mode -> u32 = |it| it.status.mode;
            size -> u64 = |it| it.status.len;
            blksize -> u64 = |_| squall_fs::PAGE_BYTES;
            blocks -> u64 = |it| it.status.allocated / 512;
            atime -> i64 = |it| it.date(it.status.accessed).as_secs() as i64;
            atime_nsec -> i64 = |it| it.date(it.status.accessed).subsec_nanos().into();
            mtime -> i64 = |it| it.date(it.status.modified).as_secs() as i64;
            mtime_nsec -> i64 = |it| it.date(it.status.modified).subsec_nanos().into();
            ctime -> i64 = |it| it.date(it.status.changed).as_secs() as i64;
            ctime_nsec -> i64 = |it| it.date(it.status.changed).subsec_nanos().into();
        }

        // The refusal ends the run, so the 0 does no harm.
        fn uid(&self) -> u32 {
            self.require_real("fs::Metadata::uid", NO_OWNER)
                .map_or(0, MetadataExt::uid)
        }

        fn gid(&self) -> u32 {
            self.require_real("fs::Metadata::gid", NO_OWNER)
                .map_or(0, MetadataExt::gid)
        }
    }

    impl FileTypeExt for FileType {
        fn is_block_device(&self) -> bool {
            matches!(self.0, Kind::Other(real) if real.is_block_device())
        }

        fn is_char_device(&self) -> bool {
            matches!(self.0, Kind::Other(real) if real.is_char_device())
        }

        fn is_fifo(&self) -> bool {
            matches!(self.0, Kind::Other(real) if real.is_fifo())
        }

        fn is_socket(&self) -> bool {
            matches!(self.0, Kind::Other(real) if real.is_socket())
        }
    }
}
