//! What a stored run keeps of its system file: a hash of the whole text, which may have passwords and keys in it.
//!
//! The hash tells whether the file has changed, and nothing else is needed, since a replay reads the file itself. There
//! is no hash of a single value, because a short one could be guessed from it.
//!
//! Release be3b190 stored the text. That becomes its hash when it is read, so it compares as before, and is not copied
//! into new files.

use squall_base::names::{SERVERS_SCHEMA, intern};
use squall_run::binding;
use squall_scenario::scenario::{self, Scenario, SettingValue};

/// The key in `[system]` that has the hash.
pub const SETTING: &str = "file";

/// Begins a hash. Stories know a run of real servers by the schema's name. No system file begins so, as it is no TOML.
const PREFIX: &str = "squall-system/1 blake3:";

/// What to say of a copy of a file that [has](is_in) the text.
pub const WARNING: &str = "has the text of the system file, with the values of `env` and `files`, because an earlier \
                           release stored that: check it before you share it";

/// Returns the stored form of the text of a system file.
pub fn hash(text: &str) -> String {
    format!("{PREFIX}{}", blake3::hash(text.as_bytes()))
}

/// Returns whether a capsule, or the header of a trace, has the text of a system file in place of its hash.
pub fn is_in(stored: &str) -> bool {
    let mut schemas = stored.match_indices(SERVERS_SCHEMA);
    schemas.any(|(start, _)| !stored[start..].starts_with(PREFIX))
}

/// Returns a stored scenario as this build writes it, with the hash in place of the text of a system file. It has the
/// overrides `set`, and its system is that of `like`. Returns `None` if it cannot be read.
pub fn rewrite_stored(toml: &str, set: &[(String, String)], like: &Scenario) -> Option<String> {
    let mut stored = scenario::parse_stored("a stored scenario", toml, set, &like.known).ok()?;
    replace_by_hash(&mut stored);
    Some(stored.to_toml())
}

/// Replaces the text of a system file by its hash. Returns whether the scenario had such a text.
pub fn replace_by_hash(scenario: &mut Scenario) -> bool {
    // A system in Rust may have a setting of the same name.
    if binding::find_declaration(scenario.known.system).is_none() {
        return false;
    }
    let Some(setting) = scenario.known.settings.iter().find(|setting| setting.name == SETTING) else {
        return false;
    };
    match scenario.setting(setting) {
        SettingValue::Word(text) if !text.is_empty() && !text.starts_with(PREFIX) => {
            scenario.set(setting, SettingValue::Word(intern(&hash(text))));
            true
        }
        _ => false,
    }
}
