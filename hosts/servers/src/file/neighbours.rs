//! Reads a command, and checks its files against those of the commands that share its disk.

use super::File;
use super::command::{Command, check_names};
use super::layout::Layout;
use super::section::{Mistake, Result, Section, shown};
use squall_base::spelling;
use std::path::Path;

const ARCHIVE_ENDINGS: [&str; 5] = [".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst"];

/// Replaces the remedy for a program that cannot be started, if that seems to be an image.
fn advise_on_image(mistake: Mistake, section: &Section<'_>, key: &str, layout: &Layout) -> Mistake {
    let text = section.table.get(key).and_then(toml::Value::as_str).unwrap_or_default();
    let path = text.split(':').next().unwrap_or_default();
    let real = spelling::to_path(&layout.here).join(path.strip_prefix("{here}/").unwrap_or(path));
    let is_archive = ARCHIVE_ENDINGS.iter().any(|it| path.ends_with(it)) && !path.contains(' ');
    let is_image = is_archive || !path.is_empty() && real.join("oci-layout").is_file();
    if !is_image || mistake.path != section.path_of(key) {
        return mistake;
    }
    let image = format!("image = \"{}\"", shown(text));
    let remedy = match key {
        "upgrade" => format!("if that is an image, write upgrade = {{ {image} }}"),
        "command" => format!("if that is an image, write {image}"),
        _ => return mistake,
    };
    Mistake { remedy, ..mistake }
}

/// Reads the command at `key`, which shares a disk with its `neighbours`.
pub(super) fn read_command<'a>(
    section: &Section<'_>,
    key: &str,
    file: &File,
    layout: &mut Layout,
    neighbours: impl Iterator<Item = &'a Command>,
) -> Result<Command> {
    let mut command = Command::read(section, key, layout, file.find_choices())
        .map_err(|it| advise_on_image(it, section, key, layout))?;
    if file.confines_reads {
        command.keep_out_of_home();
    }
    check_names(section, key, file.find_choices())?;
    let neighbours: Vec<&Command> = neighbours
        .filter(|other| other.find_digest() == command.find_digest())
        .collect();
    command
        .check_script(section, key, layout, &neighbours)
        .map_err(|it| advise_on_image(it, section, key, layout))?;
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
