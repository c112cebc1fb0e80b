//! Compiles the programs, and asks about their functions by name.

use squall_places::{Executable, Function, Place, PlaceKind};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use tempfile::TempDir;

/// A compiled file, which is called `program`.
pub struct Program {
    pub folder: TempDir,
    pub path: String,
    pub file: Arc<Executable>,
}

/// Runs a shell command in a folder, with the folder of the sources in `$SOURCES`.
pub fn run(folder: &Path, command: &str) {
    let output = Command::new("sh")
        .args(["-c", command])
        .env("SOURCES", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs"))
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{command}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}

impl Program {
    pub fn build(command: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        run(folder.path(), command);
        let path = format!("{}/program", folder.path().display());
        let file = Executable::open(&path).unwrap();
        Self { folder, path, file }
    }

    /// Compiles `counter.c`, optimised.
    pub fn of_c(options: &str) -> Self {
        Self::build(&format!("cc -O2 -pthread {options} -o program \"$SOURCES/counter.c\""))
    }

    /// Returns the index of the one function that has a name.
    pub fn find(&self, name: &str) -> usize {
        let entries = self.file.find_entries(name);
        assert_eq!(entries.len(), 1, "the entries of {name}");
        self.file.find_function(entries[0]).unwrap()
    }

    pub fn function(&self, name: &str) -> Function {
        self.file.functions()[self.find(name)]
    }

    pub fn places(&self, name: &str) -> &[Place] {
        self.file.list_places(self.find(name))
    }

    pub fn kinds(&self, name: &str) -> Vec<PlaceKind> {
        self.places(name).iter().map(|place| place.kind).collect()
    }

    /// Describes the places of one kind in a function.
    pub fn describe(&self, name: &str, kind: PlaceKind) -> Vec<String> {
        let places = self.places(name).iter().filter(|place| place.kind == kind);
        places.map(|place| self.file.describe(place.offset)).collect()
    }

    /// Returns the full names of the functions that a name means, sorted.
    pub fn list_meant(&self, name: &str) -> Vec<String> {
        let entries = self.file.find_entries(name).into_iter();
        let mut names: Vec<String> = entries.map(|entry| self.file.name_function(entry)).collect();
        names.sort();
        names
    }
}
