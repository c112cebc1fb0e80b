//! Output files that appear whole or not at all, compressed if their names end in `.zst`.

use squall_base::atomic_file::AtomicFile;
use squall_base::file_error::FileError;
use squall_base::notices::{Notices, attempt};
use squall_base::zstd::Compressor;
use squall_engine::capsule::Capsule;
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "zst")
}

/// A file that is yet to be written. Creating it early reveals a bad path before anything runs, and an existing file
/// stays intact until the new one is complete.
#[derive(Debug)]
pub struct Draft(AtomicFile);

impl Draft {
    /// Creates a draft for `path`.
    ///
    /// # Errors
    /// Fails if no file can be created there.
    pub fn create(path: &Path) -> Result<Self, FileError> {
        if path == Path::new("-") {
            return Err(FileError::NotAFile);
        }
        AtomicFile::create(path)
            .map(Self)
            .map_err(|error| FileError::NotCreatable {
                path: path.to_owned(),
                error,
            })
    }

    /// Creates the draft of an optional file that accompanies a verdict. An error is reported, and the command
    /// continues without the file.
    pub fn beside(path: Option<&Path>, notices: &dyn Notices) -> Option<Self> {
        let path = path?;
        attempt(notices, || Self::create(path))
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
        let Self(file) = self;
        let path = file.path().to_owned();
        let out = BufWriter::new(file);
        let out = if is_compressed(&path) {
            FileEncoder::Compressed(Compressor::new(out))
        } else {
            FileEncoder::Plain(out)
        };
        DraftWriter { path, out }
    }

    /// Copies `from` verbatim, for example when it is already compressed.
    ///
    /// # Errors
    /// Fails if the copy cannot be completed, in which case no new file appears.
    pub fn copy(self, from: &mut impl Read) -> Result<PathBuf, FileError> {
        let mut whole = self.0;
        let path = whole.path().to_owned();
        let written = io::copy(from, &mut whole).and_then(|_| whole.commit());
        written.map_err(|error| FileError::Unwritable { path, error })
    }

    /// Writes a capsule.
    pub fn write_capsule(self, capsule: &Capsule) -> Result<PathBuf, FileError> {
        self.write(|out| out.write_all(capsule.to_json().as_bytes()))
    }
}

/// A file being written. It is not visible until [`DraftWriter::finish`].
pub struct DraftWriter {
    path: PathBuf,
    out: FileEncoder,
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
        file.and_then(AtomicFile::commit)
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
