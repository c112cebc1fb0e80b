//! Reads capsules, results, lists and logs within their limits, through the one reader in `input`.

use crate::error::LoadError;
use crate::input::{self, Input, Kind};
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_base::json_log::LogReader;
use squall_engine::internal::capsule::{BYTES_MAX, Capsule};
use squall_run::binding::{self, Origin};

use std::path::{Path, PathBuf};

/// The maximum size of a list of digests or of bugs, in bytes.
const LIST_BYTES_MAX: usize = 16 << 20;

/// The maximum size of a sweep's results, in bytes, if they are compressed or in UTF-16.
const PACKED_RESULTS_BYTES_MAX: usize = 256 << 20;

/// The maximum length of a log's line, in bytes, if the log is compressed or in UTF-16.
const PACKED_LINE_BYTES_MAX: u64 = 64 << 20;

/// Returns the path of the file `name` in a directory, or else of what `gzip` or `zstd` has left in its place.
pub fn find(folder: &Path, name: &str) -> Option<PathBuf> {
    let paths = ["", ".zst", ".gz"].map(|ending| folder.join(format!("{name}{ending}")));
    paths.into_iter().find(|path| path.exists())
}

/// Returns whether a file is compressed or in UTF-16. A pipe is not looked into, since that would use up its text.
fn is_packed(path: &Path) -> Result<bool, FileError> {
    Ok(path.is_file() && input::is_packed(input::open_file(path)?))
}

/// Reads a text with one item on each line. `noun` says in errors what it should be, as in "a list of bugs".
pub fn read_list(input: Input, noun: &str) -> Result<String, FileError> {
    input.read_without_marks(noun, LIST_BYTES_MAX)
}

/// Reads the JSON text of a sweep's results.
pub fn read_results(path: &Path) -> Result<String, FileError> {
    // A sweep sets no limit on what it writes, and a plain file takes no more memory than it has bytes.
    let is_bounded = path.is_file() && !is_packed(path)?;
    let bytes_max = if is_bounded {
        usize::MAX
    } else {
        PACKED_RESULTS_BYTES_MAX
    };
    let input = Input::open(path)?.require(&[Kind::Results])?;
    input.read_whole("a file of results", bytes_max)
}

/// Reads a capsule.
pub fn read_capsule(path: &Path) -> Result<Capsule, LoadError> {
    parse_capsule(Input::open(path)?)
}

/// Reads what an earlier sweep may have left at `path`. It does not look for the code that the capsule names.
pub fn read_earlier_capsule(path: &Path) -> Option<Capsule> {
    let input = Input::open(path).ok()?.require(&[Kind::Capsule]).ok()?;
    Capsule::parse("", &input.read_whole("a capsule", BYTES_MAX).ok()?).ok()
}

/// Reads a capsule from a file that is already open.
pub fn parse_capsule(input: Input) -> Result<Capsule, LoadError> {
    let path = input.path().to_owned();
    let text = input.require(&[Kind::Capsule])?.read_whole("a capsule", BYTES_MAX)?;
    let name = path.file_name().unwrap_or_default().display().to_string();
    parse_capsule_text(&path, &name, &text)
}

/// Reads a capsule from the `text` that is called `name` in the file `path`, and finds what its run needs.
pub(super) fn parse_capsule_text(path: &Path, name: &str, text: &str) -> Result<Capsule, LoadError> {
    let mut capsule = Capsule::parse(name, text).map_err(|error| LoadError::Capsule {
        path: path.to_owned(),
        error: Box::new(error),
    })?;
    binding::bind(&mut capsule.scenario, Origin::StoredRun)
        .map_err(|what| LoadError::Unbound(format!("{}: {what}", path.display())))?;
    Ok(capsule)
}

/// Returns whether a file is to be read as a capsule. If its content does not tell, it is damaged, and its name
/// chooses the reader that says how.
pub fn is_capsule(input: &Input) -> bool {
    input
        .kind()
        .map_or_else(|| is_named_json(input.path()), |kind| kind == Kind::Capsule)
}

pub(crate) fn is_named_json(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension.eq_ignore_ascii_case("json"))
}

/// Opens a log of the given kind that is only read. Its lines have at most `line_max` bytes.
pub(super) fn open_log(path: &Path, kind: Kind, line_max: u64) -> Result<LogReader, FileError> {
    // A small packed file can unpack to a line that fills the memory.
    let line_max = if is_packed(path)? {
        line_max.min(PACKED_LINE_BYTES_MAX)
    } else {
        line_max
    };
    let text = Input::open(path)?.require(&[kind])?.into_text();
    Ok(LogReader::of_text(path, text, line_max))
}

/// Opens a log of the given kind that will be appended to. Fails unless it is plain UTF-8.
pub(super) fn open_log_to_continue(path: &Path, kind: Kind, line_max: u64) -> Result<LogReader, FileError> {
    Input::open(path)?.require(&[kind])?;
    if is_packed(path)? {
        let what = "nothing can be appended to it, as it is compressed or in UTF-16: store it as plain UTF-8 again";
        return Err(FileError::bad(path, what));
    }
    LogReader::open(path, line_max)
}

/// Creates a directory and its parents.
pub fn create_folder(path: &Path) -> Result<(), FileError> {
    atomic_file::create_folder(path).map_err(|error| FileError::not_creatable(path, error))
}
