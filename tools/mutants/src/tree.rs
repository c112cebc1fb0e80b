//! A copy of the workspace in which all mutants are compiled into one binary, each behind a switch.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::edits::Edits;
use crate::places::{self, Form, Place};
use crate::suite::{self, Suite};
use crate::{journal, manifests};

/// The excluded files: planted bugs, formatting, serialization, core comparison, and the validation of settings, which
/// are valid in every run.
const LEFT_OUT: [&str; 6] = [
    "bugs.rs",
    "bytes.rs",
    "config.rs",
    "state_hash.rs",
    "status.rs",
    "lib.rs",
];
/// The directories that are not copied.
const NOT_COPIED: [&str; 4] = ["target", ".git", "node_modules", "docs"];
/// The maximum number of rounds for removing mutants that do not compile.
const ROUNDS_MAX: usize = 40;

/// One mutant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mutant {
    /// The switch number that activates the mutant.
    pub number: usize,
    /// The switch number of the first mutant at the same site.
    pub place: usize,
    /// The file, relative to the workspace root.
    pub file: String,
    /// The 1-based line number.
    pub line: usize,
    /// The enclosing function and the change. It is unique, and edits elsewhere do not change it.
    pub name: String,
}

/// The part of a site that the compiler rejects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
enum Refused {
    Probes,
    Mutants,
}

/// Identifies a site across builds: the hash of its file, and its position among that file's sites.
type Key = (u64, usize);

/// A site with its file and the switch number of its first mutant.
struct Numbered {
    file: String,
    key: Key,
    first: usize,
    place: Place,
}

/// The mutated workspace.
pub struct Tree {
    root: PathBuf,
    folder: PathBuf,
    sources: BTreeMap<String, String>,
    places: Vec<Numbered>,
}

impl Tree {
    /// Finds the mutation sites of the workspace at `root`. The mutated copy will go into `folder`.
    ///
    /// # Errors
    /// Fails if a source file cannot be read.
    pub fn new(root: &Path, folder: &Path) -> Result<Self> {
        let (mut sources, mut places, mut first) = (BTreeMap::new(), Vec::new(), 0);
        for name in Suite::ALL.into_iter().flat_map(Suite::sources) {
            for file in rust_files(&root.join(name))? {
                let source = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
                let name = file.strip_prefix(root)?.display().to_string();
                let hash =
                    xxh3_64((source.clone() + include_str!("places.rs") + include_str!("planted.rs")).as_bytes());
                for (position, place) in places::of(&source)
                    .with_context(|| name.clone())?
                    .into_iter()
                    .enumerate()
                {
                    let (key, count) = ((hash, position), place.others.len());
                    let file = name.clone();
                    places.push(Numbered {
                        file,
                        key,
                        first,
                        place,
                    });
                    first += count;
                }
                sources.insert(name, source);
            }
        }
        Ok(Self {
            root: root.to_owned(),
            folder: folder.to_owned(),
            sources,
            places,
        })
    }

    /// Writes and builds the copy, dropping mutants that do not compile. Returns the binary's path.
    ///
    /// # Errors
    /// Fails if the copy cannot be written, or has a compile error that no mutant caused.
    pub fn build(&mut self, is_optimised: bool) -> Result<PathBuf> {
        self.copy_workspace(is_optimised)?;
        let cache = self.folder.with_file_name("refused.jsonl");
        let mut refused: BTreeSet<(Key, Refused)> = journal::read(&cache)?.into_iter().collect();
        let mut learnt = Vec::new();
        for _ in 0..ROUNDS_MAX {
            self.places
                .retain(|numbered| !refused.contains(&(numbered.key, Refused::Mutants)));
            for numbered in &mut self.places {
                if refused.contains(&(numbered.key, Refused::Probes)) {
                    numbered.place.probes.clear();
                }
            }
            self.write()?;
            eprintln!("building with {} mutation sites", self.places.len());
            refused = self.compile()?;
            if refused.is_empty() {
                // Only now is it certain that the errors were not in the original.
                learnt.iter().try_for_each(|one| journal::append(&cache, one))?;
                return Ok(self.target().join("release/worker"));
            }
            learnt.extend(refused.iter().copied());
        }
        bail!("the compiler still refuses mutants after {ROUNDS_MAX} rounds")
    }

    /// Copies everything but the mutated files, and adds the worker and the switch.
    fn copy_workspace(&self, is_optimised: bool) -> Result<()> {
        let mut written = manifests::rewrite(&self.root, is_optimised)?;
        for (name, text) in [
            ("worker/src/main.rs", include_str!("worker_main.rs")),
            ("worker/src/protocol.rs", include_str!("protocol.rs")),
            ("switch/src/lib.rs", include_str!("switch.rs")),
        ] {
            written.insert(name.to_owned(), text.to_owned());
        }
        let is_written = |path: &Path| {
            let name = path.strip_prefix(&self.root).unwrap_or(path).to_string_lossy();
            self.sources.contains_key(&*name) || written.contains_key(&*name)
        };
        copy(&self.root, &self.folder, &is_written)?;
        for (name, text) in &written {
            let path = self.folder.join(name);
            fs::create_dir_all(path.parent().expect("it is in the folder"))?;
            write_new(&path, text)?;
        }
        Ok(())
    }

    /// Returns the mutants that compiled.
    pub fn mutants(&self) -> Vec<Mutant> {
        let (mut mutants, mut names) = (Vec::new(), BTreeMap::<String, usize>::new());
        for Numbered { file, first, place, .. } in &self.places {
            let source = &self.sources[file];
            for (other, number) in place.others.iter().zip(*first..) {
                let (prefix, change) = (suite::prefix(file), change(source, place, other));
                let name = format!("{prefix}`{}`: {change}", place.function);
                let count = names.entry(name.clone()).or_default();
                *count += 1;
                mutants.push(Mutant {
                    number,
                    place: *first,
                    file: file.clone(),
                    line: source[..place.piece.start].lines().count().max(1),
                    name: if *count == 1 { name } else { format!("{name} ({count})") },
                });
            }
        }
        mutants
    }

    fn target(&self) -> PathBuf {
        self.folder.with_file_name("build")
    }

    /// Returns the command that builds the worker. It has no planted bugs, which would interfere.
    fn cargo(&self) -> Command {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo
            .args("build --release -p worker --message-format json".split(' '))
            .current_dir(&self.folder)
            .env("CARGO_TARGET_DIR", self.target())
            // An incremental build does not inline across crates, and the runs take longer than the build.
            .env("CARGO_INCREMENTAL", "0")
            .env("RUSTFLAGS", "--cap-lints allow");
        cargo
    }

    /// Writes the mutated sources.
    fn write(&self) -> Result<()> {
        for (name, source) in &self.sources {
            let here = |numbered: &&Numbered| numbered.file == *name;
            let text = mutated(source, self.places.iter().filter(here), "switch::at");
            write_new(&self.folder.join(name), &text)?;
        }
        Ok(())
    }

    /// Builds the worker, and returns the sites that the compiler rejects.
    fn compile(&self) -> Result<BTreeSet<(Key, Refused)>> {
        let output = self.cargo().output()?;
        let (mut refused, mut others) = (BTreeSet::new(), String::new());
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let Ok(Line { message: Some(message) }) = serde_json::from_str(line) else {
                continue;
            };
            if message.level != "error" {
                continue;
            }
            // A probe that moves or borrows a value is blamed before the later use of that value.
            let blamed = message.spans.iter().filter_map(|span| {
                let (key, part) = self.innermost(span)?;
                (span.is_primary || part == Refused::Probes).then_some((key, part))
            });
            let place = blamed.min_by_key(|(_, part)| *part);
            let place = place.or_else(|| message.spans.iter().find_map(|span| self.next_assignment(span)));
            // An error of borrowing may point to the site only in a remark.
            match place.or_else(|| message.spans.iter().find_map(|span| self.innermost(span))) {
                Some(place) => drop(refused.insert(place)),
                None => others += &message.rendered.unwrap_or_default(),
            }
        }
        if !output.status.success() && refused.is_empty() {
            bail!("{others}{}", String::from_utf8_lossy(&output.stderr));
        }
        Ok(refused)
    }

    /// Returns the next site that deletes an assignment to the variable at the span. Without it, a loop may use a value
    /// that it has moved, and the compiler points to that use.
    fn next_assignment(&self, span: &Span) -> Option<(Key, Refused)> {
        let text = fs::read_to_string(self.folder.join(&span.file_name)).ok()?;
        let (source, start) = (
            self.sources.get(&span.file_name)?,
            text.get(span.byte_start..span.byte_end)?.to_owned() + " = ",
        );
        let held = self.places.iter().filter(|numbered| numbered.file == span.file_name);
        let mut later = held.filter(|numbered| text[span.byte_end..].contains(&end_of(numbered.first)));
        let site = later.find(|numbered| source[numbered.place.piece.clone()].starts_with(&start))?;
        Some((site.key, Refused::Mutants))
    }

    /// Returns the innermost site whose mutated text contains the span.
    fn innermost(&self, span: &Span) -> Option<(Key, Refused)> {
        let text = fs::read_to_string(self.folder.join(&span.file_name)).ok()?;
        let held = self.places.iter().filter(|numbered| numbered.file == span.file_name);
        let ranges = held.filter_map(|numbered| {
            let begin = text.find(&format!("switch::at({},", numbered.first))?;
            let end = text.find(&end_of(numbered.first))?;
            let is_probe = span.byte_start < text.find(&end_of_probes(numbered.first))?;
            let part = if is_probe { Refused::Probes } else { Refused::Mutants };
            (begin..end)
                .contains(&span.byte_start)
                .then_some((end - begin, (numbered.key, part)))
        });
        ranges.min().map(|(_, site)| site)
    }
}

/// Describes the mutant that puts `other` at a site.
fn change(source: &str, place: &Place, other: &str) -> String {
    let original = shortened(&source[place.piece.clone()]);
    match place.form {
        Form::Expression => format!("`{original}` becomes `{}`", shortened(other)),
        Form::Statement => format!("without `{original}`"),
        Form::Body => format!("returns `{other}` at once"),
        Form::Arm => format!("without the arm `{}`", arm(source, place.piece.start)),
        Form::Guard => format!("the guard `{original}` always holds"),
    }
}

/// A line of `cargo build --message-format json` output.
#[derive(Deserialize)]
struct Line {
    message: Option<Message>,
}

#[derive(Deserialize)]
struct Message {
    level: String,
    spans: Vec<Span>,
    rendered: Option<String>,
}

#[derive(Deserialize)]
struct Span {
    file_name: String,
    byte_start: usize,
    byte_end: usize,
    is_primary: bool,
}

/// Returns the marker for the end of a site in the mutated text.
fn end_of(first: usize) -> String {
    format!("/*{first}*/")
}

/// Returns the marker for the end of a site's probes in the mutated text.
fn end_of_probes(first: usize) -> String {
    format!("/*probes {first}*/")
}

/// Returns the closure that evaluates a site's probes. Without probes, reaching the site infects its mutants.
fn closure(probes: &[String]) -> String {
    if probes.is_empty() {
        return "|_| true".to_owned();
    }
    let arms = probes
        .iter()
        .enumerate()
        .map(|(which, probe)| format!("{which} => {probe}, "));
    format!("|mutant_| match mutant_ {{ {}_ => true }}", arms.collect::<String>())
}

/// Rewrites a source file so that each site consults the switch function `at`.
fn mutated<'p>(source: &str, places: impl Iterator<Item = &'p Numbered>, at: &str) -> String {
    let mut edits = Edits::default();
    for Numbered { first, place, .. } in places {
        let probes = closure(&place.probes) + &end_of_probes(*first);
        let on = format!("{at}({first}, {}, {probes})", place.others.len());
        let end = end_of(*first);
        let arms = |before: &str| {
            let arms = place
                .others
                .iter()
                .zip(1..)
                .map(|(other, which)| format!("{which} => {before}{other}, "));
            arms.collect::<String>()
        };
        let piece = place.piece.clone();
        match place.form {
            Form::Expression => edits.wrap(piece, format!("(match {on} {{ {}_ => ", arms("")), format!("{end} }})")),
            Form::Guard => edits.wrap(piece, format!("{on} != 0 || ("), format!("{end})")),
            Form::Statement => edits.wrap(piece, format!("if {on} == 0 {{ "), format!("{end} }}")),
            Form::Body => edits.insert(
                piece.start,
                format!(" match {on} {{ {}_ => {{}} {end} }} ", arms("return ")),
            ),
            Form::Arm => edits.insert(piece.start, format!(" if {on} == 0 {end} ")),
        }
    }
    edits.applied(source)
}

/// Returns the pattern that ends at this offset.
fn arm(source: &str, end: usize) -> String {
    let line = source[..end].rfind('\n').map_or(0, |newline| newline + 1);
    shortened(&source[line..end])
}

/// Collapses code to one line and truncates it if it is long.
fn shortened(code: &str) -> String {
    let line = code.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(80) {
        Some((end, _)) => format!("{} …", &line[..end]),
        None => line,
    }
}

/// Returns the source files in a directory, sorted by name, or `path` itself if it is a file.
fn rust_files(path: &Path) -> Result<Vec<PathBuf>> {
    if path.is_file() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path).with_context(|| path.display().to_string())?;
    let mut files: Vec<PathBuf> = entries.map(|entry| Ok(entry?.path())).collect::<Result<_>>()?;
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.ends_with(".rs") && !LEFT_OUT.contains(&&*name)
    });
    files.sort();
    Ok(files)
}

/// Copies a directory, skipping unchanged files and files for which `is_left` returns true.
fn copy(from: &Path, to: &Path, is_left: &impl Fn(&Path) -> bool) -> Result<()> {
    fs::create_dir_all(to)?;
    // A module that has become a folder since the last pass would be found twice.
    for entry in fs::read_dir(to)? {
        let entry = entry?;
        let is_rust = entry.path().extension().is_some_and(|extension| extension == "rs");
        if is_rust && !from.join(entry.file_name()).exists() {
            fs::remove_file(entry.path())?;
        }
    }
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (name, target) = (entry.file_name(), to.join(entry.file_name()));
        if entry.path().is_dir() {
            if !NOT_COPIED.iter().any(|other| name == *other) {
                copy(&entry.path(), &target, is_left)?;
            }
        } else if !is_left(&entry.path()) {
            let bytes = fs::read(entry.path())?;
            if fs::read(&target).ok().as_ref() != Some(&bytes) {
                fs::write(&target, bytes)?;
            }
        }
    }
    Ok(())
}

/// Writes a file only if its content differs, because cargo rebuilds by modification time.
fn write_new(path: &Path, text: &str) -> Result<()> {
    if fs::read_to_string(path).ok().as_deref() != Some(text) {
        fs::write(path, text).with_context(|| path.display().to_string())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Numbered, mutated};
    use crate::places;

    fn changed(source: &str) -> String {
        let (mut first, mut numbered) = (0, Vec::new());
        for mut place in places::of(source).expect("it is Rust") {
            place.probes.clear();
            let count = place.others.len();
            let file = String::new();
            numbered.push(Numbered {
                file,
                key: (0, 0),
                first,
                place,
            });
            first += count;
        }
        let text = mutated(source, numbered.iter(), "at");
        (0..first).fold(text, |text, first| {
            text.replace(&format!(", |_| true/*probes {first}*/"), "")
        })
    }

    #[test]
    fn operators_stand_behind_switches_with_the_right_one_last() {
        assert_eq!(
            changed("fn f(a: u8) -> X<'_> { a < 1 && !b }").replace("  ", " "),
            "fn f(a: u8) -> X<'_> { match at(0, 1) { 1 => return Default::default(), _ => {} /*0*/ } (match at(1, 1) { 1 => a < 1 || !b, _ => \
             (match at(2, 2) { 1 => a <= 1, 2 => a >= 1, _ => a < 1/*2*/ }) && (match at(4, 1) { 1 => b, _ => !b/*4*/ })/*1*/ }) }"
        );
    }

    #[test]
    fn probes_tell_when_a_mutant_differs() {
        let places = places::of("fn f() { if a < b { g() } c = 1; h(); }").expect("it is Rust");
        let probes: Vec<String> = places.iter().map(|place| place.probes.join(", ")).collect();
        let compared = "(a <= b) != (a < b), (a >= b) != (a < b)";
        assert_eq!(
            probes,
            ["", "if a < b { true } else { false }", compared, "(c) != (1)", ""]
        );
    }

    #[test]
    fn statements_and_arms_go_and_guards_hold() {
        let source = "impl T { fn f(&mut self) { self.a(); match b { 1 if c => {} 2 => {} _ => {} } } }";
        let text = changed(source);
        for piece in [
            "if at(1, 1) == 0 { self.a();/*1*/ }",
            "1 if at(2, 1) != 0 || (c/*2*/) =>",
            "2 if at(3, 1) == 0 /*3*/  =>",
        ] {
            assert!(text.contains(piece), "{piece} is not in {text}");
        }
    }

    #[test]
    fn what_the_compiler_evaluates_and_what_is_wrong_on_purpose_is_left_alone() {
        let alone = "const A: u8 = 1 + 2; const fn f() -> u8 { 1 + 2 } #[cfg(test)] mod tests { fn f() { a + b } }";
        assert_eq!(changed(alone), alone);
        let text = changed("fn f<T>() -> &T { mutate!(self, Bug, a + 1 => a + 2) }");
        assert!(text.contains("1 => a - 1,") && text.ends_with("=> a + 2) }"), "{text}");
    }
}
