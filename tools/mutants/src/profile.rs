//! How the worker is compiled. The workspace's own profiles are left out of its copy, because their settings for single
//! packages would win over any general setting here.

use anyhow::Result;
use toml::{Table, toml};

/// The packages in a run's inner loop. No others are optimised.
const HOT: [&str; 15] = [
    "raft-core",
    "raft-kv",
    "simulator",
    "checker",
    "squall-engine",
    "squall-scenario",
    "blake3",
    "bytes",
    "crc32c",
    "lz4_flex",
    "postcard",
    "ppv-lite86",
    "prost",
    "rand_chacha",
    "xxhash-rust",
];

/// Returns the workspace's manifest with the worker's profile, `release`, in place of its own.
///
/// # Errors
/// Fails if `manifest` is not TOML.
pub fn replace(manifest: &str, is_optimised: bool) -> Result<String> {
    let mut manifest: Table = manifest.parse()?;
    // As in the `squall` binary, an overflow panics in our crates only.
    let mut packages = toml! { "*" = { overflow-checks = false } };
    for name in HOT.into_iter().filter(|_| is_optimised) {
        packages.insert(name.to_owned(), toml! { opt-level = 2 }.into());
    }
    manifest.extend(toml! {
        [profile.release]
        opt-level = 0
        overflow-checks = true
        codegen-units = 8
        package = (packages)
    });
    Ok(manifest.to_string())
}
