//! How a file is opened.

use super::open_file::{Access, OpenFile};
use super::{File, ROOT, to_text};
use crate::machine::{find_current, refuse_call};
use squall_fs::{Entry, FileError, Opening};
use std::io::{self, Error, ErrorKind};
use std::path::Path;

#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    /// The same options for use outside a simulation. They cannot be read back.
    real: tokio::fs::OpenOptions,
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
    needs_directory: bool,
    stops_at_link: bool,
    mode: Option<u32>,
    has_unknown_flags: bool,
    is_from_std: bool,
}

macro_rules! flags {
    ($($flag:ident),*) => {$(
        pub fn $flag(&mut self, $flag: bool) -> &mut Self {
            self.real.$flag($flag);
            self.$flag = $flag;
            self
        }
    )*};
}

macro_rules! windows_flags {
    ($($name:ident),*) => {$(
        #[cfg(windows)]
        pub fn $name(&mut self, value: u32) -> &mut Self {
            self.real.$name(value);
            self.has_unknown_flags = true;
            self
        }
    )*};
}

impl OpenOptions {
    pub fn new() -> Self {
        Self::default()
    }

    flags!(read, write, append, truncate, create, create_new);
    windows_flags!(access_mode, share_mode, custom_flags, attributes, security_qos_flags);

    #[cfg(unix)]
    pub fn mode(&mut self, mode: u32) -> &mut Self {
        self.real.mode(mode);
        self.mode = Some(squall_fs::REGULAR | mode & 0o7777 & !super::UMASK);
        self
    }

    #[cfg(unix)]
    pub fn custom_flags(&mut self, flags: i32) -> &mut Self {
        use rustix::fs::OFlags;
        self.real.custom_flags(flags);
        let flags = OFlags::from_bits_retain(flags.cast_unsigned());
        // These concern child processes, terminals and pipes, of which a simulation has none.
        let harmless = OFlags::CLOEXEC | OFlags::NOCTTY | OFlags::NONBLOCK;
        self.needs_directory = flags.contains(OFlags::DIRECTORY);
        self.stops_at_link = flags.contains(OFlags::NOFOLLOW);
        self.has_unknown_flags = !(harmless | OFlags::DIRECTORY | OFlags::NOFOLLOW).contains(flags);
        self
    }

    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let Some(machine) = find_current() else {
            return self.real.open(path).await.map(File::from);
        };
        let access = Access {
            reads: self.read,
            writes: self.write || self.append,
            appends: self.append,
        };
        let how = Opening {
            creates: self.create || self.create_new,
            is_exclusive: self.create_new,
            truncates: self.truncate,
            needs_directory: self.needs_directory,
            stops_at_link: self.stops_at_link,
            mode: self.mode,
        };
        self.check(access, how)?;
        let text = to_text(path.as_ref());
        let ticket = machine.submit(move |files| async move {
            match files.open(ROOT, &text, how).await? {
                entry if files.status(&entry).is_link() => Err(FileError::Loop.into()),
                Entry::Directory(_) if access.writes => Err(FileError::IsADirectory.into()),
                entry => Ok(entry),
            }
        });
        let entry = ticket.await?;
        let file = OpenFile::new(machine, entry, &path.as_ref().to_string_lossy(), access);
        Ok(File::simulate(file))
    }

    /// Ends the run if the options cannot be simulated. Returns an ordinary error if they contradict each other.
    fn check(&self, access: Access, how: Opening) -> io::Result<()> {
        if self.is_from_std {
            let advice = "the options of `std` cannot be read. Set them on `tokio::fs::OpenOptions::new()`";
            return Err(refuse_call("fs::OpenOptions::from", advice));
        }
        if self.has_unknown_flags {
            let advice = "the simulated disk lacks one of these flags. Leave it out, and for `O_SYNC` call `sync_data`";
            return Err(refuse_call("fs::OpenOptions::custom_flags", advice));
        }
        // Creating and truncating need write access, and a file must be open for reading if not for writing.
        let lacks_access = !access.writes && (!access.reads || how.creates || how.truncates);
        // As in `std`, `create_new` makes this pair legal, since it ignores `truncate`.
        let appends_and_truncates = access.appends && how.truncates && !how.is_exclusive;
        if lacks_access || appends_and_truncates || (how.creates && how.needs_directory) {
            return Err(Error::new(ErrorKind::InvalidInput, "these options do not go together"));
        }
        Ok(())
    }
}

impl From<std::fs::OpenOptions> for OpenOptions {
    fn from(options: std::fs::OpenOptions) -> Self {
        Self {
            real: options.into(),
            is_from_std: true,
            ..Self::default()
        }
    }
}

impl File {
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    pub async fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).open(path).await
    }

    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path).await
    }

    pub async fn create_new<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().read(true).write(true).create_new(true).open(path).await
    }
}
