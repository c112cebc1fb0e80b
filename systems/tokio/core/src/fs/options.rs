//! How a file is opened.

use super::{File, ROOT, submit};
use squall_files::{Entry, FileError, Files, Opening};
use std::io::{self, Error, ErrorKind};
use std::path::Path;

#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    pub(super) read: bool,
    pub(super) write: bool,
    pub(super) append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
    #[cfg(unix)]
    mode: Option<u32>,
}

macro_rules! flags {
    ($($flag:ident),*) => {
        $(pub fn $flag(&mut self, $flag: bool) -> &mut Self {
            self.$flag = $flag;
            self
        })*

        fn to_real(&self) -> tokio::fs::OpenOptions {
            let mut real = tokio::fs::OpenOptions::new();
            $(real.$flag(self.$flag);)*
            #[cfg(unix)]
            if let Some(mode) = self.mode {
                real.mode(mode);
            }
            real
        }
    };
}

impl OpenOptions {
    pub fn new() -> Self {
        Self::default()
    }

    flags!(read, write, append, truncate, create, create_new);

    /// A simulated file has no permissions.
    #[cfg(unix)]
    pub fn mode(&mut self, mode: u32) -> &mut Self {
        self.mode = Some(mode);
        self
    }

    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let Some(machine) = crate::machine::find_current() else {
            return self.to_real().open(path).await.map(File::from);
        };
        let writes = self.write || self.append;
        let how = Opening {
            creates: self.create || self.create_new,
            is_exclusive: self.create_new,
            truncates: self.truncate,
            needs_directory: false,
        };
        if !writes && (!self.read || how.creates || how.truncates) || self.append && self.truncate && !self.create_new {
            return Err(Error::new(ErrorKind::InvalidInput, "these options do not go together"));
        }
        let work = move |files: Files, path: String| async move {
            match files.open(ROOT, &path, how).await? {
                Entry::Directory(_) if writes => Err(FileError::IsDirectory),
                entry => Ok(entry),
            }
        };
        let entry = submit(path.as_ref(), work).expect("this is a simulation").await?;
        Ok(File::simulate(
            machine,
            entry,
            &path.as_ref().to_string_lossy(),
            self.clone(),
        ))
    }
}
