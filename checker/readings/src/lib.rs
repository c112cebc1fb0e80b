//! What the fields and values of somebody else's history file may mean. For the command line of Squall, and no stable
//! interface.
//!
//! [`names`] proposes options from a file's first records. [`mapping`] imports the file as options say, whoever chose
//! them. [`readings`] lists what else the imported history may mean.
//!
//! No simulated run executes this crate, so it stands apart from `checker`, which every test of a system compiles.

pub mod mapping;
pub mod names;
pub mod readings;
mod verbs;
