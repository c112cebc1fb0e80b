//! Resolves an image's `User` with its own `/etc/passwd` and `/etc/group`: see "Conversion to OCI Runtime
//! Configuration" in the OCI image specification.

use crate::cache::Image;
use crate::error::{ImageError, METADATA_BYTES_MAX, Result, shorten};
use squall_fs::{Directory, Entry, Files, Volume};

/// Who runs an image's command.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct User {
    /// The ID of the user.
    pub id: u32,
    /// The ID of the primary group.
    pub group: u32,
    /// The supplementary groups.
    pub groups: Vec<u32>,
    /// The value of `HOME`.
    pub home: String,
}

impl Image {
    /// Returns its files as a node first sees them.
    pub fn view(&self) -> Files {
        let volume = Volume::default();
        Files::new(&volume).within(volume.mount(&self.tree))
    }

    /// Returns the text of one of its files, or an empty one.
    fn read_text(&self, path: &str) -> String {
        let files = self.view();
        let Ok(Entry::File(file)) = files.find(Directory::ROOT, path, true) else {
            return String::new();
        };
        let lower = files.find_lower(&file).filter(|lower| lower.len <= METADATA_BYTES_MAX);
        let bytes = lower.and_then(|lower| std::fs::read(lower.content).ok());
        String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
    }

    /// Returns the user that `wanted` names as `USER` or `USER:GROUP`, or else the one of its configuration.
    ///
    /// # Errors
    /// Fails if that is a name which the image does not have. A number needs no entry.
    pub fn find_user(&self, wanted: Option<&str>) -> Result<User> {
        let text = wanted.unwrap_or(&self.config.user);
        let (user, group) = text.split_once(':').unwrap_or((text, ""));
        let passwd = self.read_text("/etc/passwd");
        let account = find_row(&passwd, if user.is_empty() { "0" } else { user });
        let field = |index: usize| account.as_ref().and_then(|row| row.get(index).copied());
        let id = match field(2).unwrap_or(user) {
            "" | "root" => 0,
            number => parse_id(number, "user", "/etc/passwd")?,
        };
        let table = self.read_text("/etc/group");
        let mut groups = Vec::new();
        let group = if group.is_empty() {
            // Only a user without an explicit group gets the supplementary ones.
            for row in list_rows(&table) {
                if row
                    .get(3)
                    .is_some_and(|members| members.split(',').any(|it| Some(it) == field(0)))
                {
                    groups.extend(row[2].parse::<u32>());
                }
            }
            field(3).and_then(|number| number.parse().ok()).unwrap_or(0)
        } else {
            parse_id(
                find_row(&table, group).map_or(group, |row| row[2]),
                "group",
                "/etc/group",
            )?
        };
        let home = field(5).filter(|home| !home.is_empty() && !home.contains('\0'));
        Ok(User {
            id,
            group,
            groups,
            home: home.unwrap_or("/").to_owned(),
        })
    }
}

/// Returns the fields of each line. The first is a name, and the third its ID.
fn list_rows(table: &str) -> impl Iterator<Item = Vec<&str>> {
    let rows = table.lines().map(|line| line.split(':').collect::<Vec<_>>());
    rows.filter(|row| row.len() >= 3)
}

fn find_row<'a>(table: &'a str, name_or_id: &str) -> Option<Vec<&'a str>> {
    let column = if name_or_id.parse::<u32>().is_ok() { 2 } else { 0 };
    list_rows(table).find(|row| row[column] == name_or_id)
}

fn parse_id(text: &str, kind: &str, table: &str) -> Result<u32> {
    let missing = || ImageError::NoSuchUser(format!("{kind} \"{}\" in its {table}", shorten(text)));
    // To `setuid`, the highest number means no change.
    text.parse().ok().filter(|id| *id != u32::MAX).ok_or_else(missing)
}
