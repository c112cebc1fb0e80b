//! Looks up the engine's keys in `descriptions.txt`. A system describes its own settings where it declares them.

const TABLE: &str = include_str!("descriptions.txt");

/// Returns the sentence that describes a key.
pub(super) fn sentence(path: &str) -> Option<&'static str> {
    lookup(path, ": ")
}

/// Returns a key's default if it is not the one that the reader records. It is empty if the key has no default.
pub(super) fn default(path: &str) -> Option<&'static str> {
    lookup(path, " = ").map(|default| if default == "-" { "" } else { default })
}

fn lookup(path: &str, separator: &str) -> Option<&'static str> {
    let find = |path: &str| {
        TABLE
            .lines()
            .find_map(|line| line.strip_prefix(path)?.strip_prefix(separator))
    };
    find(path).or_else(|| find(&for_every_kind(path)?))
}

/// Converts `fault.crash.at` to `fault.*.at`.
fn for_every_kind(path: &str) -> Option<String> {
    let (_, key) = path.strip_prefix("fault.")?.split_once('.')?;
    Some(format!("fault.*.{key}"))
}
