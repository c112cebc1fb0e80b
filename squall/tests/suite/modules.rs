//! Keeps the modules of each crate of the harness in layers, as Cargo keeps the crates.
//!
//! *Siblings* are modules with the same parent, at any depth. One uses another if its code or that of a module below
//! it has a path into the other, outside comments and unit tests. A module and those below it may use each other.
//!
//! A path is followed through the imports and re-exports on its way. One through a re-export of `lib.rs` is refused,
//! because it hides from the reader where it leads.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

/// The text of each source file, by its path below `src`.
type Sources = BTreeMap<PathBuf, String>;

/// The names of a path. For a module they start below the crate's root.
type Names<'a> = Vec<&'a str>;

/// For each module, the siblings that it uses and the files that do so.
type Uses<'a> = BTreeMap<String, BTreeMap<String, BTreeSet<&'a Path>>>;

type Modules<'a> = BTreeMap<Names<'a>, Module<'a>>;

struct Module<'a> {
    file: &'a Path,
    /// The paths that its `use` statements have, and all others that begin with `crate` or `super`.
    paths: Vec<Names<'a>>,
    /// The path behind each name that it imports.
    imports: BTreeMap<&'a str, Names<'a>>,
}

fn read_sources(package: &Path) -> Sources {
    let src = package.join("src");
    let mut sources = Sources::new();
    let mut pending = vec![src.clone()];
    while let Some(path) = pending.pop() {
        if path.file_stem().is_some_and(|name| name == "tests") {
            continue;
        }
        if path.is_dir() {
            pending.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            sources.insert(path.strip_prefix(&src).unwrap().to_owned(), text);
        }
    }
    sources
}

/// Splits code into words, `::` and single signs. Leaves out lines of comment, and the unit tests at the end.
fn split_tokens(text: &str) -> Vec<&str> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let mut tokens = Vec::new();
    let mut is_in_inline_module = false;
    for line in code.lines() {
        if line.ends_with('{') && line.split(' ').take(2).any(|word| word == "mod") {
            is_in_inline_module = true;
        } else if line == "}" {
            is_in_inline_module = false;
        }
        let mut rest = line.trim_start();
        while !rest.is_empty() && !rest.starts_with("//") {
            // `$crate` is a word of its own: a macro's paths are followed where it is expanded.
            let length = match rest.find(|sign: char| !sign.is_alphanumeric() && sign != '_' && sign != '$') {
                Some(0) if rest.starts_with("::") => 2,
                Some(0) => rest.chars().next().unwrap().len_utf8(),
                Some(length) => length,
                None => rest.len(),
            };
            // An inline module counts as part of its file, so the first `super` of a path leads only to that file.
            let stays_in_file = is_in_inline_module && rest.starts_with("super::") && tokens.last() != Some(&"::");
            tokens.push(if stays_in_file { "self" } else { &rest[..length] });
            rest = rest[length..].trim_start();
        }
    }
    tokens
}

/// Takes a path such as `a::{b, c as d}` off `tokens`. Returns each of its branches below `prefix`, with the name under
/// which it would be imported: `b` for `a::b`, and `d` for `a::c`.
fn take_paths<'a>(tokens: &mut &[&'a str], mut prefix: Names<'a>) -> Vec<(&'a str, Names<'a>)> {
    let first = *tokens.split_off_first().unwrap();
    if first == "{" {
        let mut paths = Vec::new();
        while !take_token(tokens, "}") {
            paths.extend(take_paths(tokens, prefix.clone()));
            take_token(tokens, ",");
        }
        return paths;
    }
    if first != "self" {
        prefix.push(first);
    }
    if take_token(tokens, "::") {
        take_paths(tokens, prefix)
    } else if take_token(tokens, "as") {
        vec![(*tokens.split_off_first().unwrap(), prefix)]
    } else {
        vec![(*prefix.last().unwrap(), prefix)]
    }
}

/// Takes the first token off if it is `wanted`, and returns whether it was.
fn take_token(tokens: &mut &[&str], wanted: &str) -> bool {
    tokens.first() == Some(&wanted) && tokens.split_off_first().is_some()
}

fn read_module<'a>(file: &'a Path, text: &'a str) -> Module<'a> {
    let mut paths = Vec::new();
    let mut imports = BTreeMap::new();
    let tokens = split_tokens(text);
    let mut rest = &tokens[..];
    while !rest.is_empty() {
        if !matches!(rest, ["use", _, "::", ..] | ["crate" | "super", "::", ..]) {
            rest = &rest[1..];
            continue;
        }
        let is_import = take_token(&mut rest, "use");
        for (name, path) in take_paths(&mut rest, Vec::new()) {
            if is_import {
                imports.insert(name, path.clone());
            }
            paths.push(path);
        }
    }
    Module { file, paths, imports }
}

fn name_module(file: &Path) -> Names<'_> {
    let parts = file.iter().map(|part| part.to_str().unwrap());
    parts
        .filter(|part| !matches!(*part, "lib.rs" | "mod.rs"))
        .map(|part| part.trim_end_matches(".rs"))
        .collect()
}

/// Returns the module that `path` leads to from the module `current`.
///
/// # Errors
/// Returns the name that the path takes from a re-export of `lib.rs`.
fn resolve<'a>(modules: &Modules<'a>, mut current: Names<'a>, path: &[&'a str]) -> Result<Names<'a>, &'a str> {
    for (index, &name) in path.iter().enumerate() {
        let child = [&current[..], &[name]].concat();
        let import = modules.get(&current).and_then(|module| module.imports.get(name));
        if name == "crate" {
            current.clear();
        } else if name == "super" {
            current.pop();
        } else if modules.contains_key(&child) {
            current = child;
        } else if let Some(import) = import
            && index > 0
        {
            // At index 0 it would be the module's own import, which is among its paths anyway.
            if current.is_empty() {
                // `lib.rs` may choose between other crates, whose items have no path here.
                if !modules.contains_key(&import[..1]) && import[0] != "crate" {
                    break;
                }
                return Err(name);
            }
            current = resolve(modules, current, import)?;
        } else {
            // This names an item of the module, or another crate.
            break;
        }
    }
    Ok(current)
}

/// Returns the shortest chain of uses that leads from `start` back to it.
fn find_circle<'a>(uses: &'a Uses<'_>, start: &'a str) -> Option<Vec<&'a str>> {
    let mut seen = BTreeSet::new();
    let mut chains = VecDeque::from([vec![start]]);
    while let Some(chain) = chains.pop_front() {
        let Some(used) = uses.get(*chain.last().unwrap()) else {
            continue;
        };
        for next in used.keys().map(String::as_str) {
            let longer = [&chain[..], &[next]].concat();
            if next == start {
                return Some(longer);
            }
            if seen.insert(next) {
                chains.push_back(longer);
            }
        }
    }
    None
}

/// Describes each import through a re-export of `lib.rs`, and a circle for each module that lies on one.
fn list_problems(sources: &Sources) -> Vec<String> {
    let modules: Modules<'_> = sources
        .iter()
        .map(|(file, text)| (name_module(file), read_module(file, text)))
        .collect();
    let mut problems = Vec::new();
    let mut uses = Uses::new();
    for (user, module) in &modules {
        for path in &module.paths {
            match resolve(&modules, user.clone(), path) {
                Ok(used) => {
                    // The siblings are where the two names part. There are none if one module lies below the other.
                    if let Some(depth) = user.iter().zip(&used).position(|(one, other)| one != other) {
                        let siblings = uses.entry(user[..=depth].join("::")).or_default();
                        siblings
                            .entry(used[..=depth].join("::"))
                            .or_default()
                            .insert(module.file);
                    }
                }
                // `lib.rs` may use its own re-exports, as for a prelude.
                Err(_) if user.is_empty() => {}
                Err(name) => problems.push(format!("{}: import `{name}` by its real path", module.file.display())),
            }
        }
    }

    let mut described = BTreeSet::new();
    for module in uses.keys() {
        if !described.contains(module.as_str())
            && let Some(circle) = find_circle(&uses, module)
        {
            let mut problem = format!("a circle: {}", circle.join(" -> "));
            for pair in circle.windows(2) {
                problem += &format!("\n    {} is used by {:?}", pair[1], uses[pair[0]][pair[1]]);
            }
            problems.push(problem);
            described.extend(circle);
        }
    }
    problems
}

#[test]
fn no_crate_of_the_harness_has_a_circle_of_modules() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut packages = Vec::new();
    for parent in [
        "scenarios",
        "hosts/servers",
        "simulator/fs",
        "hosts/common",
        "hosts/maelstrom",
        "hosts/tokio/sim",
    ] {
        packages.push(root.join(parent));
        packages.extend(
            fs::read_dir(root.join(parent))
                .unwrap()
                .map(|entry| entry.unwrap().path()),
        );
    }
    packages.retain(|package| package.join("src/lib.rs").exists());
    assert!(packages.contains(&root.join("scenarios/run")), "{packages:?}");

    let mut problems = String::new();
    for package in packages {
        for problem in list_problems(&read_sources(&package)) {
            problems += &format!("{}: {problem}\n", package.strip_prefix(root).unwrap().display());
        }
    }
    assert!(problems.is_empty(), "{problems}");
}

#[test]
fn the_readers_of_histories_have_no_circle_of_modules() {
    let checker = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("checker");
    let mut problems = list_problems(&read_sources(&checker.join("history")));
    // The rest of that crate is the type `History`, whose parts refer to each other.
    problems.retain(|problem| problem.starts_with("formats/") || problem.starts_with("a circle: formats::"));
    problems.extend(list_problems(&read_sources(&checker.join("readings"))));
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// Returns the problems of a crate in which `a` uses `b`, `b` uses `c`, and `c/inner.rs` has this code. Both its
/// parent and its sibling `c::outer` use that file.
fn list_problems_with(code: &str) -> String {
    let files = [
        ("lib.rs", "mod a; mod b; mod c; pub use a::A;"),
        ("a.rs", "use crate::b::B;"),
        ("b/mod.rs", "use super::c::C;"),
        ("c/mod.rs", "use inner::I; pub use outer::{O, O as Renamed}; struct C;"),
        ("c/outer.rs", "use super::inner::I;"),
        ("c/inner.rs", code),
    ];
    list_problems(&files.map(|(file, text)| (file.into(), text.into())).into()).join("\n")
}

#[test]
fn a_circle_is_found_however_its_paths_are_written() {
    for code in [
        "use crate::a::A;",
        "use crate::{c::{C, D},\n a};",
        "use super::super::a;",
        "fn f() { crate::a::g() }",
    ] {
        assert!(
            list_problems_with(code).starts_with("a circle: a -> b -> c -> a\n"),
            "{code}"
        );
    }
    assert_eq!(
        list_problems_with("use crate::A;"),
        "c/inner.rs: import `A` by its real path"
    );
}

#[test]
fn comments_tests_parents_and_inner_modules_of_the_same_name_make_no_circle() {
    for code in [
        "/// See [`crate::a`].",
        "#[cfg(test)]\nmod tests { use crate::a; }",
        "use super::a;",
        "use super::C;",
        "mod unix {\n    use super::O;\n}",
        "use crate::{c::{a, b}};",
    ] {
        assert_eq!(list_problems_with(code), "", "{code}");
    }
}

#[test]
fn a_circle_of_nested_modules_is_found_behind_their_parent_too() {
    for code in [
        "use super::outer::O;",
        "use crate::c::outer::{self};",
        "use super::{C, O};",
        "mod unix {\n    use super::super::O;\n}",
        "fn f(_: super::Renamed) {}",
    ] {
        let problems = list_problems_with(code);
        assert!(
            problems.starts_with("a circle: c::inner -> c::outer -> c::inner\n"),
            "{code}: {problems}"
        );
    }
}
