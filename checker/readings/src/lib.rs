//! What the fields and values of somebody else's history file may mean. For the command line of Squall, and no stable
//! interface.
//!
//! [`names`] proposes options from a file's first records. [`mapping`] imports the file as options say, whoever chose
//! them. [`readings`] lists what else the imported history may mean.
//!
//! No simulated run executes this crate, so it stands apart from `checker`, which every test of a system compiles.

mod assumption;
pub mod mapping;
pub mod names;
pub mod readings;
mod verbs;

pub use assumption::Assumption;

/// Lists the values of `--assume`: those that choose nothing, the readings, and the shapes of records.
pub fn list_assumptions() -> Vec<Assumption> {
    let mut assumptions = vec![
        Assumption::new(
            "SUBJECT",
            readings::LITERAL,
            "take the file as it stands, for any subject below",
        ),
        Assumption::new("*", readings::LITERAL, "try no other reading of the file"),
    ];
    assumptions.extend(readings::READINGS);
    assumptions.extend(mapping::shape::list_shapes());
    assumptions
}
