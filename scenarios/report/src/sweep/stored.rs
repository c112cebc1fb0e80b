//! The saved files of a sweep's failures, and those that a merge takes over from a shard.

use crate::artifacts::PageStory;
use crate::shrink::ShrinkSummary;
use serde::Deserialize;
use squall_base::notices::{Notices, attempt};
use squall_engine::internal::capsule::system_text;
use squall_search::shard_folders::ShardOutput;
use squall_search::store::{failures, files};
use squall_search::sweep::Group;
use std::path::{Path, PathBuf};

/// Copies a failure's artifacts from its shard to `out`. Returns `None` if the shard was killed before saving them.
pub fn copy_failure(shards: &[ShardOutput], group: &Group, out: &Path, notices: &dyn Notices) -> Option<SavedFailure> {
    let has = |shard: &&ShardOutput| shard.kept.begun.groups().iter().any(|known| known.seed == group.seed);
    let shard = shards.iter().find(has)?;
    let [from, to] = [&shard.folder, out].map(|out| failures::folder_of(out, &group.failure.signature));
    // The results are written last.
    if !from.is_dir() || !shard.folder.join("results.json").is_file() {
        return None;
    }
    let is_copied = attempt(notices, || failures::copy(&from, &to)).is_some();
    let capsule = to.join("capsule.json");
    if is_copied && std::fs::read_to_string(&capsule).is_ok_and(|text| system_text::is_in(&text)) {
        let warning = system_text::WARNING;
        notices.warn(&format_args!(
            "{}, like its trace and its page, {warning}",
            capsule.display()
        ));
    }
    let shrunk = read_shrunk(shard, group);
    Some(match is_copied {
        true => SavedFailure {
            shrunk: shrunk.map(|shrunk| shrunk.moved(&to)),
            folder: Some(to),
            ..SavedFailure::default()
        },
        // The shard's own files will do.
        false => SavedFailure {
            shrunk,
            folder: Some(from),
            ..SavedFailure::default()
        },
    })
}

/// Reads a failure's shrink result from a shard's `results.json`.
fn read_shrunk(shard: &ShardOutput, group: &Group) -> Option<ShrinkSummary> {
    #[derive(Deserialize)]
    struct Results {
        failures: Vec<Failure>,
    }
    #[derive(Deserialize)]
    struct Failure {
        signature: String,
        shrunk: Option<ShrinkSummary>,
    }
    let text = files::read_results(&shard.folder.join("results.json")).ok()?;
    let results: Results = serde_json::from_str(&text).ok()?;
    let entry = results
        .failures
        .into_iter()
        .find(|failure| failure.signature == group.failure.signature);
    entry?.shrunk
}

/// What was saved of a failure.
#[derive(Clone, Debug, Default)]
pub struct SavedFailure {
    /// The directory with its files.
    pub folder: Option<PathBuf>,
    /// The result of shrinking it.
    pub shrunk: Option<ShrinkSummary>,
    /// The command line that replays it, if its seed does not.
    pub replay: Option<String>,
    /// Its story, if that has just been told.
    pub story: Option<PageStory>,
}
