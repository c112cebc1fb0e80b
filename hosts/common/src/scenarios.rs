//! The built-in scenarios for programs with sockets and files, each with its name.

macro_rules! scenarios {
    ($folder:literal: $($name:literal),+) => {
        &[$(($name, include_str!(concat!("../scenarios/", $folder, $name, ".toml")))),+]
    };
}

/// What a cluster gets beside the generic scenarios.
pub const OF_CLUSTER: &[(&str, &str)] = scenarios!("": "broken-connections", "unsynced-names");
/// What a single server gets in their place.
pub const OF_SINGLE: &[(&str, &str)] = scenarios!(
    "single/": "calm", "broken-connections", "pauses", "crashes", "failing-disks", "disk-errors", "unsynced-names",
    "swarm"
);
