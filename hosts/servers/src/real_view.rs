//! Tells the engine what a run has seen of the real machine, for its capsule and for a replay that differs.

use crate::file::File;
use crate::secrets;
use squall_engine::internal::real_files::{self, Found};
use squall_linux::{Fact, Observation};

/// Notes the processor, and the program that the `PATH` has for each name in a command.
pub(crate) fn begin_run(file: &File) {
    real_files::with_view(|view| {
        squall_linux::describe_processor().clone_into(&mut view.processor);
        view.programs.clone_from(&file.programs);
    });
}

pub(crate) fn note(observation: &Observation) {
    real_files::with_view(|view| {
        // A script may test whether a password is the name of a file.
        let entry = view.enter(&secrets::mask_declared(&observation.seen), &observation.real);
        let seen = &mut entry.seen;
        match &observation.fact {
            // What one machine is not shown, another may see.
            Fact::Missing => _ = seen.found.get_or_insert(Found::Missing),
            Fact::Folder => seen.found = Some(Found::Folder),
            Fact::File {
                real,
                bytes,
                mode,
                modified,
            } => {
                seen.found = Some(Found::File);
                seen.bytes = Some(*bytes);
                seen.mode = Some(*mode);
                seen.modified = Some(*modified);
                entry.content = Some(real.clone());
            }
            Fact::Link(target) => seen.link = Some(target.clone()),
            Fact::Read => entry.content = Some(observation.real.clone()),
            Fact::Listed(names) => seen.names = Some(names.clone()),
        }
    });
}
