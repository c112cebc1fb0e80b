//! The keys that earlier releases had.
//!
//! An unknown key is an error, and stored runs and users' files still name these. So the reader accepts them with any
//! value, and ignores them. A system that declares a setting of such a name reads it as usual.

/// Each retired key, as its section and its name.
const RETIRED: [(&str, &str); 5] = [
    ("system", "lease_votes"),
    ("system", "machine_edition"),
    ("system", "server_edition"),
    ("system", "services"),
    ("system", "tokio_edition"),
];

/// Returns the names of the retired keys of a section.
pub(crate) fn list_retired(section: &str) -> Vec<&'static str> {
    let keys = RETIRED.iter().filter(|(of, _)| *of == section);
    keys.map(|(_, name)| *name).collect()
}
