//! Keeps a copy of a user's file before an output takes its place.
//!
//! That may be meant, as when a replay renews an old trace. But a trace, a scenario or a node's source can be the only
//! one of its kind, so the output is written only once there is a copy, `NAME.orig`.
//!
//! Whatever reads a user's file calls [`note_input`]. Outputs are checked at the last moment, just before they replace
//! or extend a file, so it does not matter whether they were opened before or after the input. An output that the user
//! has named is then protected in turn, against a second output with the same path.
//!
//! Squall's own files, such as `results.json`, are read and rewritten by design, and get no copies. Nor does a data
//! file that only a node's program opens, since Squall never learns of it.
//!
//! A capsule that is shrunk in place gets no copy, nor does a renewed baseline of pairs.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The endings of files that a node's program may import. Squall cannot see those being read, but no output of its own
/// is in these languages, so a file like that is always the user's work.
const SOURCE_ENDINGS: [&str; 6] = ["py", "js", "cjs", "mjs", "sh", "wasm"];

/// What this process has read and written. Worker processes write only Squall's own files, and need not know it.
static FILES: Mutex<Files> = Mutex::new(Files {
    inputs: BTreeMap::new(),
    outputs: Vec::new(),
    copies: Vec::new(),
});

struct Files {
    /// The path by which each input was first read.
    inputs: BTreeMap<Identity, PathBuf>,
    /// The canonical paths of the outputs that the user has named and that are written.
    outputs: Vec<PathBuf>,
    copies: Vec<KeptCopy>,
}

struct KeptCopy {
    original: PathBuf,
    path: PathBuf,
    /// Why the original needed a copy, as the rest of a sentence about it.
    reason: &'static str,
}

/// One way to tell that two paths lead to the same file.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    /// Still holds after an editor has saved a new file under the old name.
    Canonical(PathBuf),
    /// Also holds for hard links, and where the file system ignores case.
    #[cfg(unix)]
    Inode { device: u64, number: u64 },
}

/// Returns the identities of a regular file. A pipe or a device has none, because writing to it replaces nothing.
fn identify(path: &Path) -> Vec<Identity> {
    let mut identities = Vec::new();
    if let Ok(file) = fs::metadata(path)
        && file.is_file()
    {
        identities.extend(fs::canonicalize(path).map(Identity::Canonical));
        #[cfg(unix)]
        {
            use std::os::unix::fs::MetadataExt as _;
            identities.push(Identity::Inode {
                device: file.dev(),
                number: file.ino(),
            });
        }
    }
    identities
}

/// Returns whether two paths lead to the same regular file.
pub fn is_same_file(one: &Path, other: &Path) -> bool {
    let others = identify(other);
    identify(one).iter().any(|identity| others.contains(identity))
}

/// Notes that the command reads this file. A path that leads to no regular file is ignored.
pub fn note_input(path: &Path) {
    for identity in identify(path) {
        files().inputs.entry(identity).or_insert_with(|| path.to_owned());
    }
}

/// Notes that an output which the user has named is now complete.
pub fn note_output(path: &Path) {
    if path.is_file() {
        files().outputs.extend(fs::canonicalize(path));
    }
}

/// Copies the file at `output` if it is an input or a program's source. Call this just before changing a file that the
/// user has named.
///
/// # Errors
/// Fails if the copy cannot be made. The file must then stay as it is.
pub fn protect_input(output: &Path) -> io::Result<()> {
    let mut files = files();
    let identities = identify(output);
    if let Some(input) = identities.iter().find_map(|identity| files.inputs.get(identity)) {
        // Nothing can be stored beside `/dev/stdin`, and a link may lead elsewhere by now.
        let is_usable = !input.starts_with("/dev") && !input.starts_with("/proc") && is_same_file(input, output);
        let original = if is_usable { input } else { output }.to_owned();
        files.keep_copy(&original, "is both read and written")?;
        for identity in &identities {
            files.inputs.remove(identity);
        }
    } else if !identities.is_empty() && is_source(output) {
        files.keep_copy(output, "looks like a program, and is named as an output")?;
    }
    Ok(())
}

/// Copies the file at `output` if it holds an output that the user has named. Call this just before replacing any file.
///
/// # Errors
/// Fails if the copy cannot be made. The file must then stay as it is.
pub fn protect_output(output: &Path) -> io::Result<()> {
    let mut files = files();
    if let Ok(target) = fs::canonicalize(output)
        && let Some(place) = files.outputs.iter().position(|written| *written == target)
    {
        files.keep_copy(output, "is the path of two outputs")?;
        files.outputs.remove(place);
    }
    Ok(())
}

/// Returns the path at which the contents of an input are now: its copy if it has one, and otherwise its own.
pub fn locate(input: &Path) -> PathBuf {
    let files = files();
    let copy = files.copies.iter().find(|copy| is_same_file(&copy.original, input));
    copy.map_or(input, |copy| &copy.path).to_owned()
}

/// Returns a sentence for each copy that was made, and forgets the copies.
pub fn take_warnings() -> Vec<String> {
    let mut warnings = Vec::new();
    for KeptCopy { original, path, reason } in files().copies.drain(..) {
        let [original, path] = [original.display(), path.display()];
        warnings.push(format!("{original} {reason}; the original is kept as {path}"));
    }
    warnings
}

fn is_source(path: &Path) -> bool {
    let target = fs::canonicalize(path).unwrap_or_default();
    let ending = target.extension().unwrap_or_default();
    SOURCE_ENDINGS.iter().any(|known| ending == *known)
}

impl Files {
    fn keep_copy(&mut self, original: &Path, reason: &'static str) -> io::Result<()> {
        // A corpus ignores files with this ending. An earlier copy may be the true original, so none is replaced.
        let mut path = original.with_added_extension("orig");
        let mut number = 1;
        while path.symlink_metadata().is_ok() {
            number += 1;
            path = original.with_added_extension(format!("{number}.orig"));
        }
        if let Err(error) = fs::copy(original, &path).and_then(|_| File::open(&path)?.sync_all()) {
            _ = fs::remove_file(&path);
            let what = format!("it {reason}, and cannot be copied to {}: {error}", path.display());
            return Err(io::Error::new(error.kind(), what));
        }
        let original = original.to_owned();
        self.copies.push(KeptCopy { original, path, reason });
        Ok(())
    }
}

fn files() -> MutexGuard<'static, Files> {
    FILES.lock().unwrap_or_else(PoisonError::into_inner)
}
