//! The keys and built-in scenarios that earlier releases had.
//!
//! An unknown key is an error, and stored runs and users' files still name these. So the reader accepts them with any
//! value, and ignores them. A system that declares a setting of such a name reads it as usual.

/// Each retired key, as its section and its name.
const RETIRED: [(&str, &str); 6] = [
    ("swarm", "edition"),
    ("system", "lease_votes"),
    ("system", "machine_edition"),
    ("system", "server_edition"),
    ("system", "services"),
    ("system", "tokio_edition"),
];

/// Each retired scenario, and the one that took its place. Results of releases before the fifth have only its name.
const SUCCESSORS: [(&str, &str); 2] = [("pairwise-2", "pairwise"), ("swarm-2", "swarm")];

/// Returns the name of the built-in scenario that took the place of a retired one.
pub fn find_successor(scenario: &str) -> Option<&'static str> {
    let found = SUCCESSORS.iter().find(|(retired, _)| *retired == scenario);
    found.map(|(_, successor)| *successor)
}

/// Returns the names of the retired keys of a section.
pub(crate) fn list_retired(section: &str) -> Vec<&'static str> {
    let keys = RETIRED.iter().filter(|(of, _)| *of == section);
    keys.map(|(_, name)| *name).collect()
}
