//! Output files that appear whole or not at all, compressed if their names end in `.zst`.
//!
//! Open a path that the user has named with [`Draft::named`] or [`Draft::beside`], which protect the command's inputs.
//! [`Draft::create`] is for the files that Squall names itself and rewrites by design.

use squall_base::atomic_file::{self, AtomicFile};
use squall_base::file_error::FileError;
use squall_base::notices::{Notices, attempt};
use squall_base::originals;
use squall_base::zstd::Compressor;
use squall_engine::internal::capsule::Capsule;
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "zst")
}

/// Creates the folder of the file `path`, if it is missing.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn create_parent(path: &Path) -> io::Result<()> {
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty() && !parent.exists());
    parent.map_or(Ok(()), atomic_file::create_folder)
}

/// A file that is yet to be written. Creating it early reveals a bad path before anything runs, and an existing file
/// stays intact until the new one is complete.
#[derive(Debug)]
pub struct Draft {
    file: AtomicFile,
    /// Whether the user has chosen the path, and so may have chosen that of an input.
    is_named: bool,
}

impl Draft {
    /// Creates the draft of one of Squall's own files.
    ///
    /// # Errors
    /// Fails if no file can be created there.
    pub fn create(path: &Path) -> Result<Self, FileError> {
        if path == Path::new("-") {
            return Err(FileError::NotAFile);
        }
        let file = AtomicFile::create(path).map_err(|error| FileError::not_creatable(path, error))?;
        Ok(Self { file, is_named: false })
    }

    /// Creates the draft of a file that the user has named, and its folder. If the file replaces an input,
    /// [`originals`] keeps a copy.
    ///
    /// # Errors
    /// Fails if no file can be created there.
    pub fn named(path: &Path) -> Result<Self, FileError> {
        create_parent(path).map_err(|error| FileError::not_creatable(path, error))?;
        let file = Self::create(path)?.file;
        Ok(Self { file, is_named: true })
    }

    /// Like [`named`](Self::named), for a better version of `input`. It may replace that one file without a copy.
    ///
    /// # Errors
    /// Fails if no file can be created there.
    pub fn renewing(path: &Path, input: Option<&Path>) -> Result<Self, FileError> {
        match input {
            Some(input) if originals::is_same_file(path, input) => Self::create(path),
            _ => Self::named(path),
        }
    }

    /// Like [`named`](Self::named), for an optional file that accompanies a verdict. An error is reported, and the
    /// command continues without the file.
    pub fn beside(path: Option<&Path>, notices: &dyn Notices) -> Option<Self> {
        let path = path?;
        attempt(notices, || Self::named(path))
    }

    /// Writes the whole file, compressed if its name ends in `.zst`.
    ///
    /// # Errors
    /// Fails if the write cannot be completed, in which case no new file appears.
    pub fn write(self, content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<PathBuf, FileError> {
        let mut writing = self.begin();
        match content(&mut writing) {
            Ok(()) => writing.finish(),
            Err(error) => Err(writing.failed(error)),
        }
    }

    /// Starts writing incrementally, compressed if the name ends in `.zst`.
    pub fn begin(self) -> DraftWriter {
        let Self { file, is_named } = self;
        let path = file.path().to_owned();
        let out = BufWriter::new(file);
        let out = if is_compressed(&path) {
            FileEncoder::Compressed(Compressor::new(out))
        } else {
            FileEncoder::Plain(out)
        };
        DraftWriter { path, out, is_named }
    }

    /// Copies `from` verbatim, for example when it is already compressed.
    ///
    /// # Errors
    /// Fails if the copy cannot be completed, in which case no new file appears.
    pub fn copy(mut self, from: &mut impl Read) -> Result<PathBuf, FileError> {
        let path = self.file.path().to_owned();
        let written = io::copy(from, &mut self.file).and_then(|_| commit(self.file, self.is_named));
        written.map_err(|error| FileError::Unwritable { path, error })
    }

    /// Writes a capsule.
    pub fn write_capsule(self, capsule: &Capsule) -> Result<PathBuf, FileError> {
        self.write(|out| out.write_all(capsule.to_json().as_bytes()))
    }
}

/// Moves a complete file into place. Only now is it known what the command has read and written before.
fn commit(file: AtomicFile, is_named: bool) -> io::Result<PathBuf> {
    if is_named {
        originals::protect_input(file.path())?;
    }
    originals::protect_output(file.path())?;
    let path = file.commit()?;
    if is_named {
        originals::note_output(&path);
    }
    Ok(path)
}

/// A file being written. It is not visible until [`DraftWriter::finish`].
pub struct DraftWriter {
    path: PathBuf,
    out: FileEncoder,
    is_named: bool,
}

enum FileEncoder {
    Plain(BufWriter<AtomicFile>),
    Compressed(Compressor<BufWriter<AtomicFile>>),
}

impl DraftWriter {
    /// Flushes the file, moves it into place and returns its path.
    pub fn finish(self) -> Result<PathBuf, FileError> {
        let whole = match self.out {
            FileEncoder::Plain(out) => Ok(out),
            FileEncoder::Compressed(encoder) => encoder.finish(),
        };
        let file = whole.and_then(|out| out.into_inner().map_err(io::IntoInnerError::into_error));
        file.and_then(|file| commit(file, self.is_named))
            .map_err(|error| FileError::Unwritable { path: self.path, error })
    }

    /// Abandons the file and wraps the write error.
    pub fn failed(self, error: io::Error) -> FileError {
        FileError::Unwritable { path: self.path, error }
    }
}

impl Write for DraftWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.out {
            FileEncoder::Plain(out) => out.write(bytes),
            FileEncoder::Compressed(encoder) => encoder.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.out {
            FileEncoder::Plain(out) => out.flush(),
            FileEncoder::Compressed(encoder) => encoder.flush(),
        }
    }
}
