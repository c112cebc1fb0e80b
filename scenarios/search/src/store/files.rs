//! Opens input files, which may be compressed whatever their names, and reads scenarios and capsules within their
//! limits.

use crate::error::LoadError;
use crate::store::zstd::{self};
use flate2::bufread::MultiGzDecoder;
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_engine::capsule::{BYTES_MAX, Capsule};
use squall_engine::scenario::MAX_TEXT;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// The gzip magic number.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// Reads the text of a scenario file.
pub fn read_scenario(path: &Path) -> Result<String, FileError> {
    let bad = |what: String| FileError::BadFile {
        path: path.to_owned(),
        what,
    };
    let mut bytes = Vec::new();
    // Read one byte past the limit, so that the parser's own bound rejects longer files.
    let read = open(path)?.take(MAX_TEXT as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| FileError::Unreadable {
        path: path.to_owned(),
        error,
    })?;
    String::from_utf8(bytes).map_err(|error| {
        let (at, length) = (error.utf8_error().valid_up_to(), error.as_bytes().len());
        if length > MAX_TEXT {
            return bad(format!(
                "a scenario has at most {MAX_TEXT} bytes; is this the right file?"
            ));
        }
        let line = error.as_bytes()[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
        let what = format!(
            "line {line} (byte {at}): this is not UTF-8 text; a scenario is a TOML file: is this the right one?"
        );
        bad(what)
    })
}

/// Opens a file as it is.
///
/// # Errors
/// Fails if the file cannot be opened.
pub fn open(path: &Path) -> Result<File, FileError> {
    File::open(path).map_err(|error| FileError::Unreadable {
        path: path.to_owned(),
        error,
    })
}

/// Opens a file for reading. Compression is detected by magic number, not by name.
pub(super) fn open_unpacked(path: &Path) -> Result<Box<dyn BufRead + Send>, FileError> {
    unpack(Box::new(open(path)?), path)
}

/// Wraps `file` in a decompressor if it is compressed.
pub(super) fn unpack(file: Box<dyn Read + Send>, path: &Path) -> Result<Box<dyn BufRead + Send>, FileError> {
    let unreadable = |error| FileError::Unreadable {
        path: path.to_owned(),
        error,
    };
    let mut file = BufReader::new(file);
    let start = file.fill_buf().map_err(unreadable)?;
    if start.starts_with(&zstd::MAGIC) {
        let decoder = zstd::Decompressor::new(file);
        Ok(Box::new(BufReader::new(Decompressor(decoder))))
    } else if start.starts_with(&GZIP) {
        Ok(Box::new(BufReader::new(Decompressor(MultiGzDecoder::new(file)))))
    } else {
        Ok(Box::new(file))
    }
}

/// A decompressing reader whose errors mention the compression, since the file name may not reveal it.
struct Decompressor<R>(R);

impl<R: Read> Read for Decompressor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| {
            let what = format!("the file is compressed, and damaged or cut short ({error})");
            io::Error::new(error.kind(), what)
        })
    }
}

/// Reads a capsule.
pub fn read_capsule(path: &Path) -> Result<Capsule, LoadError> {
    let bad = |what: String| FileError::BadFile {
        path: path.to_owned(),
        what,
    };
    let mut bytes = Vec::new();
    // Read one byte past the limit to detect longer files.
    let read = open_unpacked(path)?.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| FileError::Unreadable {
        path: path.to_owned(),
        error,
    })?;
    if bytes.len() > BYTES_MAX {
        let what = format!("a capsule has at most {BYTES_MAX} bytes, and this has more: is this the right file?");
        return Err(bad(what).into());
    }
    let text = String::from_utf8(bytes)
        .map_err(|_| bad("this is not UTF-8 text; a capsule is a JSON file: is this the right one?".to_owned()))?;
    let name = path.file_name().unwrap_or_default().display().to_string();
    Capsule::parse(&name, &text).map_err(|error| LoadError::Capsule {
        path: path.to_owned(),
        error: Box::new(error),
    })
}

/// Returns whether the path has a capsule's extension. Traces and histories are JSON Lines.
pub fn is_capsule(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "json")
}

/// Creates a directory and its parents.
pub fn create_folder(path: &Path) -> Result<(), FileError> {
    atomic_file::create_folder(path).map_err(|error| FileError::NotCreatable {
        path: path.to_owned(),
        error,
    })
}
