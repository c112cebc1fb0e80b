//! The key `directory`: where a command starts, and so what its relative paths mean.

use super::keys::NAMES;
use super::layout::Layout;
use super::section::{Result, Section, from_root, shown};
use squall_base::spelling;
use squall_scenario::scenario::nearest;

/// The kernel makes up what lies in these.
pub(super) const OF_KERNEL: [&str; 3] = ["dev", "proc", "sys"];

/// A working directory. By default it is the root of the machine's disk.
#[derive(Default)]
pub(super) struct WorkingDirectory {
    /// As the file has it, but absolute. It begins with a slash or with `{here}`.
    pub text: Option<String>,
    /// The same without names, as a program sees it. There is none if it differs between machines or runs.
    fixed: Option<String>,
}

impl WorkingDirectory {
    /// `choices` is the text of `system.choices`.
    pub(super) fn read(section: &Section<'_>, layout: &Layout, choices: &str) -> Result<Self> {
        if !section.table.contains_key("directory") {
            return Ok(Self::default());
        }
        let text = section.text("directory");
        let name = shown(text);
        let refuse = |what: String, remedy: &str| section.refuse("directory", what, remedy);
        let usual = "write {here} for the folder of this file, or a path such as /data for one on the machine's disk";
        if text.is_empty() {
            return refuse("`directory` is empty".to_owned(), usual);
        } else if text.starts_with('~') || text.contains('$') {
            return refuse(format!("`directory` is \"{name}\", but no shell reads it"), usual);
        }
        let is_real = text == "{here}" || text.starts_with("{here}/");
        let rest = if is_real { &text["{here}".len()..] } else { text };
        if rest.contains("{here}") {
            return refuse("{here} can only be the first folder of `directory`".to_owned(), usual);
        }
        check_names(section, rest, choices)?;
        let is_fixed = !rest.contains('{');
        let path = from_root(&layout.fill_here(text));
        let top = path.split('/').nth(1).unwrap_or_default();
        if OF_KERNEL.contains(&top) || path.split('/').any(|it| it.len() > 255) {
            return refuse(format!("\"{name}\" cannot be a folder on a machine's disk"), usual);
        }
        if is_real && is_fixed && !spelling::to_path(&layout.to_real(&path)).is_dir() {
            let remedy = "check its name. For an empty folder on the machine's disk, write a path such as /data";
            return refuse(format!("there is no folder \"{name}\""), remedy);
        }
        // Other tools take a relative path from their file. An empty folder in its place would only puzzle.
        if !is_real && !text.starts_with('/') && spelling::to_path(&layout.here).join(text).is_dir() {
            let real = format!("{{here}}/{}", name.trim_start_matches("./"));
            let real = real.trim_end_matches("/.").trim_end_matches('/');
            return refuse(
                format!("\"{name}\" may mean a real folder, or an empty one on the machine's disk"),
                &format!("write {real} for the first, or {} for the second", shown(&path)),
            );
        }
        Ok(Self {
            text: Some(if is_real { text.to_owned() } else { path.clone() }),
            fixed: is_fixed.then_some(path),
        })
    }

    /// The same for a command in an image, whose own working directory is the default.
    pub(super) fn read_in_image(section: &Section<'_>, layout: &Layout, choices: &str, of_image: &str) -> Result<Self> {
        if section.table.contains_key("directory") {
            return Self::read(section, layout, choices);
        }
        Ok(Self {
            text: Some(of_image.to_owned()),
            fixed: Some(of_image.to_owned()),
        })
    }

    /// Returns its path, if the file has named a real folder.
    pub(super) fn find_real(&self) -> Option<&str> {
        let is_real = self.text.as_ref()?.starts_with("{here}");
        self.fixed.as_deref().filter(|_| is_real)
    }

    /// Returns the absolute form of a path. A relative one has none if the directory has names in it.
    pub(super) fn resolve(&self, path: &str) -> Option<String> {
        if path.starts_with('/') || self.text.is_none() {
            return Some(from_root(path));
        }
        Some(from_root(&format!("{}/{path}", self.fixed.as_ref()?)))
    }

    /// The same for a path in the value of `key`, which is refused if it has no absolute form.
    pub(super) fn require(&self, path: &str, section: &Section<'_>, key: &str) -> Result<String> {
        match self.resolve(path) {
            Some(absolute) => Ok(absolute),
            None => section.refuse(
                key,
                format!(
                    "\"{}\" is relative to a `directory` that has names in braces",
                    shown(path)
                ),
                "write its whole path, or leave the names out of `directory`",
            ),
        }
    }
}

/// Refuses a `{word}` that nothing replaces. Unlike in a command, it cannot be meant for the program.
fn check_names(section: &Section<'_>, text: &str, choices: &str) -> Result<()> {
    let mut known = NAMES.to_vec();
    known.extend(choices.split_whitespace().filter_map(|list| list.split('=').next()));
    // What follows an escape is text.
    for part in text.replace("{{}", "").split('{').skip(1) {
        let word = part.split_once('}').map(|(word, _)| word);
        if word.is_none_or(|word| !known.contains(&word)) {
            let remedy = match nearest(word.unwrap_or(part), &known) {
                Some(meant) => format!("did you mean {{{meant}}}?"),
                None => "write {here} for the folder of this file".to_owned(),
            };
            let braces = word.map_or_else(|| format!("{{{part}"), |word| format!("{{{word}}}"));
            let what = format!("nothing replaces {} in `directory`", shown(&braces));
            return section.refuse("directory", what, &remedy);
        }
    }
    Ok(())
}
