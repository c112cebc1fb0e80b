//! Keeps the modules of each crate of the harness in layers, as Cargo keeps the crates.
//!
//! A *module* here is one that `lib.rs` declares, with all the files below it. It uses another if its code, outside
//! comments and unit tests, has a path into that one. A path through a re-export of `lib.rs` would hide where it leads,
//! so it is refused too.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

/// The text of each source file, by its path below `src`.
type Sources = BTreeMap<PathBuf, String>;

/// For each module, the modules that it uses and the files that do so.
type Uses<'a> = BTreeMap<&'a str, BTreeMap<&'a str, BTreeSet<&'a Path>>>;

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
    for line in code.lines() {
        let mut rest = line.trim_start();
        while !rest.is_empty() && !rest.starts_with("//") {
            // `$crate` is a word of its own: a macro's paths are followed where it is expanded.
            let length = match rest.find(|sign: char| !sign.is_alphanumeric() && sign != '_' && sign != '$') {
                Some(0) if rest.starts_with("::") => 2,
                Some(0) => rest.chars().next().unwrap().len_utf8(),
                Some(length) => length,
                None => rest.len(),
            };
            tokens.push(&rest[..length]);
            rest = rest[length..].trim_start();
        }
    }
    tokens
}

/// Returns the first name of each path that `tokens` begin with: `a` for `a::b`, and `a` and `c` for `{a::b, c}`.
fn list_first_names<'a>(tokens: &[&'a str]) -> Vec<&'a str> {
    if tokens[0] != "{" {
        return vec![tokens[0]];
    }
    let mut names = Vec::new();
    let mut depth = 0;
    for pair in tokens.windows(2) {
        match pair[0] {
            "{" => depth += 1,
            "}" if depth == 1 => break,
            "}" => depth -= 1,
            _ => {}
        }
        if depth == 1 && matches!(pair[0], "{" | ",") && pair[1] != "}" {
            names.push(pair[1]);
        }
    }
    names
}

/// Returns the names that a file takes from the root of its crate, by `crate::` or by enough of `super::`.
fn list_root_names<'a>(file: &Path, text: &'a str) -> BTreeSet<&'a str> {
    let depth = file.iter().count() - usize::from(file.ends_with("mod.rs"));
    let upwards = ["super", "::"].repeat(depth);
    let tokens = split_tokens(text);
    let mut names = BTreeSet::new();
    for start in 0..tokens.len() {
        let rest = &tokens[start..];
        if let Some(path) = rest.strip_prefix(&["crate", "::"]).or(rest.strip_prefix(&upwards[..])) {
            names.extend(list_first_names(path));
        }
    }
    names
}

fn module_of(file: &Path) -> &str {
    file.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs")
}

/// Returns the shortest chain of uses that leads from `start` back to it.
fn find_circle<'a>(uses: &Uses<'a>, start: &'a str) -> Option<Vec<&'a str>> {
    let mut seen = BTreeSet::new();
    let mut chains = VecDeque::from([vec![start]]);
    while let Some(chain) = chains.pop_front() {
        for &next in uses[chain.last().unwrap()].keys() {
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

/// Describes each import through a re-export, and a circle for each module that lies on one.
fn list_problems(sources: &Sources) -> Vec<String> {
    let root = split_tokens(&sources[Path::new("lib.rs")]);
    let mut re_exported = BTreeSet::new();
    for statement in root.split(|token| *token == ";") {
        re_exported.extend(statement.iter().copied().skip_while(|token| *token != "use"));
    }

    let mut problems = Vec::new();
    let mut uses: Uses<'_> = sources.keys().map(|file| (module_of(file), BTreeMap::new())).collect();
    for (file, text) in sources {
        let module = module_of(file);
        for name in list_root_names(file, text) {
            if name == module {
                continue;
            }
            if uses.contains_key(name) {
                uses.get_mut(module).unwrap().entry(name).or_default().insert(file);
            } else if re_exported.contains(name) {
                problems.push(format!("{}: import `{name}` by its real path", file.display()));
            }
        }
    }

    let mut described = BTreeSet::new();
    for module in uses.keys() {
        if !described.contains(module)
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
    for parent in ["scenarios", "systems/files", "systems/program", "systems/tokio"] {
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

/// Returns the problems of a crate in which `a` uses `b`, `b` uses `c`, and `c/inner.rs` has this code.
fn list_problems_with(code: &str) -> String {
    let files = [
        ("lib.rs", "mod a; mod b; mod c; pub use a::A;"),
        ("a.rs", "use crate::b::B;"),
        ("b/mod.rs", "use super::c::C;"),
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
fn comments_tests_and_inner_modules_of_the_same_name_make_no_circle() {
    for code in [
        "/// See [`crate::a`].",
        "#[cfg(test)]\nmod tests { use crate::a; }",
        "use super::a;",
        "use crate::{c::{a, b}};",
    ] {
        assert_eq!(list_problems_with(code), "", "{code}");
    }
}
