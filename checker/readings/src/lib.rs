//! What the fields and values of somebody else's history file may mean. For the command line of Squall, and no stable
//! interface.
//!
//! `names` finds the fields and operations in a file's first records, before it is imported. [`readings`] lists what
//! else the imported history may mean.
//!
//! No simulated run executes this crate, so it stands apart from `checker`, which every test of a system compiles.

mod names;
pub mod readings;
