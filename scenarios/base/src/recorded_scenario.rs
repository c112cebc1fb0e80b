//! Reads the few keys of a recorded scenario that matter without its system, which need not be registered when a trace
//! or a capsule is opened.

use crate::names::SERVERS_SCHEMA;
use std::ops::Range;
use toml::de::DeTable;

/// What the text of a scenario in a trace or a capsule says. A key that is missing or damaged is `None`.
#[derive(Clone, Debug, Default)]
pub struct RecordedScenario {
    /// `system.name`.
    pub system: Option<String>,
    /// `expect.verdict`.
    pub expected_verdict: Option<String>,
    /// For real servers, where `system.file` stands in the text. It has the hash of the system file, or in release
    /// be3b190 its text.
    pub system_file: Option<Range<usize>>,
}

impl RecordedScenario {
    /// Reads a scenario's TOML.
    pub fn read(text: &str) -> Self {
        let (document, _errors) = DeTable::parse_recoverable(text);
        let find = |section: &str, key: &str| {
            let table = document.get_ref().get(section)?.get_ref().as_table()?;
            let (key, value) = table.get_key_value(key)?;
            Some((value.get_ref().as_str()?.to_owned(), key.span().start..value.span().end))
        };
        let system_file = find("system", "file").filter(|(file, _)| file.contains(SERVERS_SCHEMA));
        Self {
            system: find("system", "name").map(|(name, _)| name),
            expected_verdict: find("expect", "verdict").map(|(verdict, _)| verdict),
            system_file: system_file.map(|(_, span)| span),
        }
    }

    /// Returns whether it is of the real servers of a system file.
    pub fn is_of_servers(&self) -> bool {
        self.system_file.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_counts_however_it_is_written_and_only_in_its_section() {
        let posing = "about = '''\n[system]\nname = \"a\"\nfile = \"squall-system/1\"\n'''\n";
        let text = format!("{posing}expect.verdict='inconclusive'\n[system]\nlease = 1\nname='b'");
        let read = RecordedScenario::read(&text);
        assert_eq!(read.system.as_deref(), Some("b"));
        assert_eq!(read.expected_verdict.as_deref(), Some("inconclusive"));
        assert!(!read.is_of_servers());
        let of_servers = "[system]\nfile = \"squall-system/1 00\"\n[damaged";
        let span = RecordedScenario::read(of_servers).system_file.unwrap();
        assert_eq!(&of_servers[span], "file = \"squall-system/1 00\"");
    }
}
