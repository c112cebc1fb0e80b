//! An empty crate, of which only the manifest matters.
//!
//! The dependencies of the queue and of programs switch on features in crates that lie under all of Squall, and Cargo
//! then compiles all that is above them a second time. This member asks for the same features in every build of the
//! whole workspace, and in `make test`. To find one that is missing, compare
//! `cargo tree --workspace --format '{p} {f}'` with and without `--exclude squall-queue --exclude squall-program`.
