//! Keeps `make demo` and `make test` light, and keeps each test program in some target that CI runs.
//!
//! Times vary too much to be tested, so the limits are on what the two commands compile. The commands of Cargo come
//! from `make --dry-run`, so these tests follow the Makefile.

use crate::architecture::{cargo, root};
use crate::environment;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// What a command may compile. Before you raise a limit, measure the command as `docs/measurements/cost.md` does.
struct Limits {
    /// Packages from the registry.
    dependencies: usize,
    /// Lines of our own Rust. A library counts twice if its unit tests are compiled too.
    lines: usize,
}

const DEMO: Limits = Limits {
    dependencies: 114,
    lines: 248_000,
};
const FIRST_TIER: Limits = Limits {
    dependencies: 221,
    lines: 443_000,
};

/// A call of `cargo build` or `cargo test`, without the arguments of the test programs.
struct CargoCall(Vec<String>);

impl CargoCall {
    fn list(targets: &[&str]) -> Vec<Self> {
        let mut make = environment::command("make");
        let output = make.arg("--dry-run").args(targets).current_dir(root()).output();
        let output = output.expect("these tests need `make`");
        assert!(output.status.success(), "{output:?}");
        let script = String::from_utf8(output.stdout).unwrap().replace("\\\n", " ");

        let mut calls = Vec::new();
        for command in script.split(['\n', ';']).filter(|it| !it.starts_with("echo ")) {
            let words = command.split_whitespace().skip_while(|word| *word != "cargo");
            let words: Vec<String> = words.take_while(|word| *word != "--").map(str::to_owned).collect();
            if !words.is_empty() {
                calls.push(Self(words));
            }
        }
        assert!(!calls.is_empty(), "{script}");
        calls
    }

    fn has(&self, flag: &str) -> bool {
        self.0.iter().any(|word| word == flag)
    }

    fn has_option(&self, option: &str, value: &str) -> bool {
        self.0.windows(2).any(|pair| pair == [option, value])
    }

    fn is_test(&self) -> bool {
        self.0[1] == "test"
    }

    fn compiles(&self, program: &TestProgram) -> bool {
        let has_package = if self.has("--workspace") {
            !self.has_option("--exclude", &program.package)
        } else {
            self.has_option("-p", &program.package)
        };
        let has_target = match &program.name {
            _ if !self.has("--test") && !self.has("--lib") => true,
            Some(name) => self.has_option("--test", name),
            None => self.has("--lib"),
        };
        self.is_test() && has_package && has_target
    }

    /// Returns each package that this call needs, with the package that needs it. Both have the form
    /// `NAME VERSION (FOLDER)|FEATURES`, and only our own have a folder.
    ///
    /// A list of packages alone would not show all that is compiled twice, because a package may have one set of
    /// features for build scripts and macros, and another for the rest.
    fn list_edges(&self) -> BTreeSet<(String, Option<String>)> {
        let kinds = if self.is_test() {
            "normal,build,dev"
        } else {
            "normal,build"
        };
        let mut arguments = format!("tree --prefix depth --format :{{p}}|{{f}} -e {kinds}");
        for (index, word) in self.0.iter().enumerate() {
            match word.as_str() {
                "--workspace" | "--no-default-features" => arguments += &format!(" {word}"),
                "-p" | "--exclude" | "--features" => arguments += &format!(" {word} {}", self.0[index + 1]),
                _ => {}
            }
        }
        let mut ancestors: Vec<String> = Vec::new();
        let mut edges = BTreeSet::new();
        for (depth, package) in cargo(&arguments).lines().filter_map(|line| line.split_once(':')) {
            let package = package.trim_end_matches(" (*)").to_owned();
            ancestors.truncate(depth.parse().unwrap());
            edges.insert((package.clone(), ancestors.last().cloned()));
            ancestors.push(package);
        }
        edges
    }
}

struct TestProgram {
    package: String,
    /// `None` for unit tests.
    name: Option<String>,
    root_file: PathBuf,
}

fn list_test_programs() -> Vec<TestProgram> {
    let metadata: Value = serde_json::from_str(&cargo("metadata --format-version 1 --no-deps")).unwrap();
    let mut programs = Vec::new();
    for package in metadata["packages"].as_array().unwrap() {
        let targets = package["targets"].as_array().unwrap();
        for target in targets.iter().filter(|target| target["test"] == true) {
            programs.push(TestProgram {
                package: package["name"].as_str().unwrap().to_owned(),
                name: (target["kind"][0] == "test").then(|| target["name"].as_str().unwrap().to_owned()),
                root_file: target["src_path"].as_str().unwrap().into(),
            });
        }
    }
    programs
}

/// Counts the lines of Rust in a file, or in a folder and all below it.
fn count_lines(path: &Path) -> usize {
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        entries.map(|entry| count_lines(&entry.unwrap().path())).sum()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        fs::read_to_string(path).unwrap().lines().count()
    } else {
        0
    }
}

fn assert_light(target: &str, limits: &Limits) {
    let calls = CargoCall::list(&[target]);
    let mut packages = BTreeSet::new();
    for (package, _) in calls.iter().flat_map(CargoCall::list_edges) {
        packages.insert(package.rsplit_once('|').unwrap().0.to_owned());
    }
    let mut dependencies = 0;
    let mut lines = 0;
    for package in &packages {
        match package.split_once(" (/") {
            Some((_, folder)) => lines += count_lines(Path::new(&format!("/{}/src", &folder[..folder.len() - 1]))),
            None => dependencies += 1,
        }
    }
    for program in list_test_programs() {
        if calls.iter().any(|call| call.compiles(&program)) {
            let has_folder = program.root_file.ends_with("main.rs") || program.root_file.ends_with("lib.rs");
            let folder = program.root_file.parent().filter(|_| has_folder);
            lines += count_lines(folder.unwrap_or(&program.root_file));
        }
    }
    assert!(
        dependencies <= limits.dependencies && lines <= limits.lines,
        "`make {target}` compiles {dependencies} dependencies and {lines} lines, but its limits are {} and {}",
        limits.dependencies,
        limits.lines
    );
}

#[test]
fn the_demo_compiles_no_more_than_its_limits() {
    assert_light("demo", &DEMO);
}

#[test]
fn the_first_tier_compiles_no_more_than_its_limits() {
    assert_light("test", &FIRST_TIER);
}

#[test]
fn the_rest_gives_each_crate_the_features_that_it_has_in_the_first_tier() {
    let rest = CargoCall::list(&["test-rest"])[0].list_edges();
    for call in CargoCall::list(&["test"]) {
        let first = call.list_edges();
        let differing: Vec<_> = first.difference(&rest).collect();
        assert!(
            differing.is_empty(),
            "`make test-rest` gives these other features. Ask for those in tools/same-features: {differing:#?}"
        );
    }
}

#[test]
fn each_test_program_is_in_a_target_that_ci_runs() {
    let targets = ["test-rest", "test-tokio", "test-queue", "test-programs"];
    let ci = fs::read_to_string(root().join(".ci/run")).unwrap();
    for target in targets {
        assert!(ci.contains(&format!("make {target}")), "CI does not run {target}");
    }
    let calls = CargoCall::list(&targets);
    for program in list_test_programs() {
        let TestProgram { package, name, .. } = &program;
        assert!(
            calls.iter().any(|call| call.compiles(&program)),
            "none of {targets:?} runs the tests `{}` of {package}: name them in the Makefile",
            name.as_deref().unwrap_or("lib")
        );
    }
}

/// `make test-rest` leaves out what the table names, so `make test` must really build it.
#[test]
fn the_first_tier_builds_each_program_of_its_table() {
    let calls = CargoCall::list(&["test"]);
    let programs = list_test_programs();
    let table = fs::read_to_string(root().join(".ci/first-tier")).unwrap();
    for line in table.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let mut is_built = false;
        for program in programs.iter().filter(|program| program.package == words[0]) {
            let name = program.name.as_deref().unwrap_or("lib");
            // The runner knows a program only by its file name, and unit tests are named after their package.
            assert_ne!(name.replace('_', "-"), program.package, "rename this test program");
            is_built |= name == words[1] && calls.iter().any(|call| call.compiles(program));
        }
        assert!(is_built, "`make test` does not build `{line}`");
    }
}

/// A module whose tests are all ignored needs more than Rust and a C compiler, and so has no place in the first tier.
/// A comment in the table may name a module that has no quick test.
#[test]
fn the_first_tier_has_a_test_of_each_area_of_system_files() {
    let table = fs::read_to_string(root().join(".ci/first-tier")).unwrap();
    let mut missing = BTreeSet::new();
    for entry in fs::read_dir(root().join("squall/tests/cli/system_files")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "rs") {
            continue;
        }
        let source = fs::read_to_string(&path).unwrap();
        let area = format!(" system_files::{}::", path.file_stem().unwrap().display());
        if source.matches("#[test]").count() > source.matches("#[ignore").count() && !table.contains(&area) {
            missing.insert(area);
        }
    }
    assert!(
        missing.is_empty(),
        "name a quick test of each in .ci/first-tier: {missing:?}"
    );
}

/// Returns the tests of this program that the runner selects for `tier` by `table`, or its error.
#[cfg(unix)]
fn list_tier(table: &str, tier: &str) -> Result<BTreeSet<String>, String> {
    // The runner finds its table beside the path by which it is called.
    let checkout = tempfile::tempdir().unwrap();
    let runner = checkout.path().join("tools/run-test");
    fs::create_dir(checkout.path().join("tools")).unwrap();
    fs::create_dir(checkout.path().join(".ci")).unwrap();
    fs::write(checkout.path().join(".ci/first-tier"), table).unwrap();
    std::os::unix::fs::symlink(root().join("tools/run-test"), &runner).unwrap();

    let mut command = environment::command(runner);
    command.arg(std::env::current_exe().unwrap()).arg("--list");
    command.env("CARGO_PKG_NAME", "squall-cli").env("TEST_TIER", tier);
    let output = command.output().unwrap();
    if !output.status.success() {
        return Err(String::from_utf8(output.stderr).unwrap());
    }
    let listed = String::from_utf8(output.stdout).unwrap();
    let tests = listed.lines().filter_map(|line| line.strip_suffix(": test"));
    Ok(tests.map(str::to_owned).collect())
}

#[cfg(unix)]
#[test]
fn each_test_is_in_exactly_one_tier() {
    let all = list_tier("", "").unwrap();
    let mut some = all.clone();
    some.retain(|test| test.contains("builds::") || test.contains("modules::"));
    assert!(!some.is_empty() && some != all);
    let cases = [
        ("squall-cli cli\nchecker suite\n", BTreeSet::new()),
        ("squall-cli suite\n", all.clone()),
        ("squall-cli suite builds::\nsquall-cli suite modules::\n", some),
    ];
    for (table, first) in cases {
        let rest = &all - &first;
        assert_eq!(list_tier(table, "first").unwrap(), first, "{table}");
        assert_eq!(list_tier(table, "rest").unwrap(), rest, "{table}");
    }
}

#[cfg(unix)]
#[test]
fn a_name_in_the_table_that_matches_no_test_is_an_error() {
    let error = list_tier("squall-cli suite builds:: renamed::\n", "first").unwrap_err();
    assert!(error.contains("`renamed::`"), "{error}");
}
