//! The scenarios specific to this system, in addition to the generic ones.

/// The name and source of each scenario.
pub(super) const FILES: [(&str, &str); 4] = [
    ("members", include_str!("../scenarios/members.toml")),
    ("one-voter", include_str!("../scenarios/one-voter.toml")),
    ("snapshots", include_str!("../scenarios/snapshots.toml")),
    ("transfers", include_str!("../scenarios/transfers.toml")),
];
