//! What a capsule records of the real machine.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A file of the real machine, as it was when a run read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RealFile {
    /// Where it was. A capsule may have any text here.
    pub path: String,
    /// The hash of its content, in hexadecimal.
    pub blake3: String,
}

/// What the programs of a system file have seen of the real machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RealView {
    /// The processor that they were shown, in words.
    pub processor: String,
    /// The program that the `PATH` had for each name.
    pub programs: BTreeMap<String, RealFile>,
    /// What they have read or looked for, by the paths that they have used.
    pub paths: BTreeMap<String, SeenPath>,
}

/// What programs have learnt of a path. It has only the facts that they have asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SeenPath {
    /// What was there, after any links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<Found>,
    /// The size of a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// The permissions that were shown for a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<u32>,
    /// The time that was shown for a file, in seconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modified: Option<u64>,
    /// The hash of a file that was read, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blake3: Option<String>,
    /// The target of a symbolic link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// The names in a folder that was listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<String>>,
}

/// What a look-up of a path has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Found {
    /// Nothing that the program may see.
    Missing,
    /// A folder.
    Folder,
    /// A regular file.
    File,
}
