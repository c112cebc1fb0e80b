//! Reads a command, and checks its files against those of the commands that share its disk.

use super::File;
use super::command::{Command, check_names};
use super::layout::Layout;
use super::section::{Result, Section, shown};
use std::path::Path;

/// Reads the command at `key`, which shares a disk with its `neighbours`.
pub(super) fn read_command<'a>(
    section: &Section<'_>,
    key: &str,
    file: &File,
    layout: &mut Layout,
    neighbours: impl Iterator<Item = &'a Command>,
) -> Result<Command> {
    let mut command = Command::read(section, key, layout, file.find_choices())?;
    if file.confines_reads {
        command.keep_out_of_home();
    }
    check_names(section, key, file.find_choices())?;
    let neighbours: Vec<&Command> = neighbours
        .filter(|other| other.find_digest() == command.find_digest())
        .collect();
    command.check_script(section, key, layout, &neighbours)?;
    let others = neighbours.iter().flat_map(|other| &other.files);
    for (other, other_text) in others.chain(&command.files) {
        for (path, text) in &command.files {
            let is_nested = Path::new(path).starts_with(other) || Path::new(other).starts_with(path);
            if is_nested && (path != other || text != other_text) {
                let what = format!(
                    "the files \"{}\" and \"{}\" collide on one disk",
                    shown(&layout.to_real(path)),
                    shown(&layout.to_real(other))
                );
                return section.refuse("files", what, "give each a path of its own");
            }
        }
    }
    for other in neighbours.into_iter().chain([&command]) {
        if let Some(path) = command.find_file_in_way(other).or(other.find_file_in_way(&command)) {
            let what = format!(
                "\"{}\" is both one of `files` and a folder of a `directory`",
                shown(&layout.to_real(path))
            );
            return section.refuse("directory", what, "give each a path of its own");
        }
    }
    Ok(command)
}
