//! Looks for a function in the files that a process has loaded, and says why it may be missing.

use squall_base::plain;
use squall_engine::checker::internal::sort;
use squall_places::{Executable, is_runtime_library};
use std::collections::BTreeSet;

const NEAR_NAMES_MAX: usize = 3;

/// The files of interpreters and JIT compilers, without `lib`, version and extension, each with its language.
const RUNTIMES: [(&str, &str); 10] = [
    ("beam", "Erlang or Elixir"),
    ("bun", "JavaScript"),
    ("coreclr", ".NET"),
    ("deno", "JavaScript"),
    ("jvm", "Java"),
    ("node", "JavaScript"),
    ("perl", "Perl"),
    ("php", "PHP"),
    ("python", "Python"),
    ("ruby", "Ruby"),
];

/// Returns the mistake and its remedy, unless one of the files at `paths` has the function.
pub(super) fn describe(function: &str, process: &str, paths: &BTreeSet<String>) -> Option<String> {
    let mut near = Vec::new();
    let mut stripped = Vec::new();
    for path in paths {
        let Some(executable) = Executable::open(path) else {
            continue;
        };
        if !executable.find_entries(function).is_empty() {
            return None;
        }
        if is_runtime_library(path) {
            continue;
        }
        near.extend(executable.list_near_names(function));
        if !executable.has_names() {
            stripped.push(to_file_name(path));
        }
    }
    let mut words = format!("no program or library that {process} has loaded has a function `{function}`.");
    if let Some(names) = list_nearest(near) {
        words += &format!(" Near names: {names}.");
    }
    if let Some(language) = paths.iter().find_map(|path| find_language(to_file_name(path))) {
        words += &format!(
            " Functions in {language} are interpreted or compiled at run time, and cannot be watched: use a pattern \
             of a line instead"
        );
    } else if stripped.is_empty() {
        words += " The compiler may have inlined it, or its name may have been stripped";
    } else {
        words += &format!(
            " The names are stripped from {}: use a build that has its symbols",
            stripped.join(", ")
        );
    }
    Some(plain::line(&words).into_owned())
}

/// Lists the nearest of these names, each of which comes with its distance.
fn list_nearest(mut near: Vec<(usize, String)>) -> Option<String> {
    sort::ascending(&mut near);
    near.dedup();
    let nearest = near.iter().take(NEAR_NAMES_MAX);
    let names: Vec<String> = nearest.map(|(_, name)| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

fn to_file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Returns the language that a file such as `libjvm.so` or `python3.11` runs.
fn find_language(file_name: &str) -> Option<&'static str> {
    let name = file_name.strip_prefix("lib").unwrap_or(file_name);
    let stem = name
        .split(|it: char| it.is_ascii_digit() || it == '.' || it == '-')
        .next()?;
    let (_, language) = RUNTIMES.iter().find(|(runtime, _)| *runtime == stem)?;
    Some(language)
}

#[cfg(test)]
mod tests {
    use super::find_language;

    #[test]
    fn a_runtime_is_known_by_the_name_of_its_file() {
        assert_eq!(find_language("libjvm.so"), Some("Java"));
        assert_eq!(find_language("python3.11"), Some("Python"));
        assert_eq!(find_language("libruby-3.1.so.3.1.2"), Some("Ruby"));
        assert_eq!(find_language("node_exporter"), None);
    }
}
