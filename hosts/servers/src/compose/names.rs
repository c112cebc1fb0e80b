//! Makes the names of a Compose project fit a system file, which allows fewer.

use crate::file::{NAME_BYTES_MAX, is_name_of_machine};

/// The names of sections, volumes or archives that are taken.
#[derive(Default)]
pub(super) struct Names(Vec<String>);

impl Names {
    /// Returns the valid and free name that is closest to `wanted`.
    pub(super) fn claim(&mut self, wanted: &str) -> String {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || it == '_';
        let mut stem: String = wanted.chars().map(|it| if is_plain(it) { it } else { '-' }).collect();
        if !stem.starts_with(|it: char| it.is_ascii_alphabetic()) || is_name_of_machine(&stem) {
            stem.insert_str(0, "service-");
        }
        let mut name = stem[..stem.len().min(NAME_BYTES_MAX)].to_owned();
        let mut number = 1;
        while self.0.iter().any(|taken| taken.eq_ignore_ascii_case(&name)) {
            number += 1;
            name = format!("{}-{number}", &stem[..stem.len().min(NAME_BYTES_MAX - 4)]);
        }
        self.0.push(name.clone());
        name
    }
}
