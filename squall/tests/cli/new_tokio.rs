//! Tests of the workspace that `new tokio` writes. Cargo resolves it offline, and compiles nothing.

use super::{CallExt, Called, command, folder};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Once;

/// A build downloads only the packages that it compiles, and a simulation needs more.
fn download_locked_packages() {
    static DOWNLOAD: Once = Once::new();
    DOWNLOAD.call_once(|| fetch(Path::new(env!("CARGO_MANIFEST_DIR")), &["--locked"]));
}

fn fetch(folder: &Path, options: &[&str]) {
    // This keeps the caller's environment, which may name a proxy or a mirror.
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["fetch", "--target", "host-tuple"]).args(options);
    let output = cargo.current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

fn new_tokio(folder: &Path, args: &[&str]) -> Called {
    download_locked_packages();
    let mut command = command();
    // Cargo needs its toolchain and the packages that it has downloaded.
    for name in ["HOME", "CARGO_HOME", "RUSTUP_HOME", "RUSTUP_TOOLCHAIN"] {
        command.envs(std::env::var_os(name).map(|value| (name, value)));
    }
    command.env("CARGO_NET_OFFLINE", "true");
    command.current_dir(folder).args(["new", "tokio"]).args(args);
    command.call()
}

#[track_caller]
fn succeed(folder: &Path, args: &[&str]) -> String {
    let called = new_tokio(folder, args);
    assert_eq!(called.code, Some(0), "{}", called.err);
    called.out
}

#[track_caller]
fn refuse(folder: &Path, reason: &str) {
    let called = new_tokio(folder, &[]);
    let error = called.err.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(called.code != Some(0) && error.contains(reason), "{called:?}");
}

fn write_crate(folder: &Path, name: &str, rest: &str) {
    fs::create_dir_all(folder.join("src")).unwrap();
    fs::write(folder.join("src/lib.rs"), "").unwrap();
    let manifest = format!("[package]\nname = '{name}'\nversion = '1.0.0'\nedition = '2024'\n{rest}\n");
    fs::write(folder.join("Cargo.toml"), manifest).unwrap();
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}

fn edit(path: &Path, old: &str, new: &str) {
    assert!(read(path).contains(old), "{old}");
    fs::write(path, read(path).replace(old, new)).unwrap();
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_member_passes_on_its_dependencies_and_patches() {
    let root = folder("new-tokio it's \"odd\"");
    let workspace = "\u{feff}[workspace]\r\nmembers = ['*']\r\n\
        dependencies.aid = { package = 'helper', path = 'helper' }\r\n\
        [patch.crates-io]\r\nfnv.path = 'fnv'\r\nunused.path = 'unused'\r\n";
    fs::write(root.join("Cargo.toml"), workspace).unwrap();
    for name in ["helper", "fnv", "unused"] {
        write_crate(&root.join(name), name, "[features]\nmock = []");
    }
    let dependencies = "
        [features]
        default = ['bytes']
        [dependencies]
        aid.workspace = true
        bytes = { version = '1', optional = true }
        log = { version = '0.4', optional = true }
        runtime = { package = 'tokio', version = '1', features = ['net'] }
        [dev-dependencies]
        aid = { workspace = true, features = ['mock'] }
        [target.'cfg(target_family = \"unix\")'.dependencies]
        fnv = '=1.0.0'";
    write_crate(&root.join("app"), "app", dependencies);
    refuse(&root, "name the folder of a member app");
    assert!(succeed(&root, &["app"]).contains("cd app/simulation && cargo test"));
    assert!(!root.join("Cargo.lock").exists());

    let manifest = read(&root.join("app/simulation/Cargo.toml"));
    for wanted in [
        "[dependencies.aid]\nfeatures = [\"mock\"]\npackage = \"helper\"\npath = \"../../helper\"",
        "[dependencies.bytes]",
        "unix\\\")\".dependencies]\nfnv = ",
        "[patch.crates-io.fnv]\npath = \"../../fnv\"",
        "\nsquall-engine = ",
    ] {
        assert!(manifest.contains(wanted), "{wanted}\n{manifest}");
    }
    for unwanted in ["dependencies.log", "unused", "proptest", "\"/"] {
        assert!(!manifest.contains(unwanted), "{unwanted}\n{manifest}");
    }
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_refresh_keeps_locked_versions_and_the_users_edits() {
    let app = folder("new-tokio-refresh");
    write_crate(&app, "app", "[workspace]\n[dependencies]\ntokio = '1'\nitoa = '1'");
    let lock = include_str!("../../../Cargo.lock").replace("\"tokio\"\nversion = \"1.", "\"tokio\"\nversion = \"1.9");
    fs::write(app.join("Cargo.lock"), &lock).unwrap();
    let out = succeed(&app, &[]);
    assert!(out.contains("tokio 1.9") && out.matches(" -> ").count() == 1, "{out}");
    assert_eq!(read(&app.join("Cargo.lock")), lock);

    let simulation = app.join("simulation");
    let manifest = simulation.join("Cargo.toml");
    edit(&manifest, "[dependencies]\n", "[dependencies]\nitoa = '1.0'\n");
    edit(&manifest, "\n", "\r\n");
    edit(&app.join("Cargo.toml"), "itoa", "bytes = '1'\nitoa");
    fs::write(simulation.join("tests/simulate.rs"), "// Mine.").unwrap();
    fs::remove_dir_all(simulation.join(".squall")).unwrap();
    succeed(&simulation, &[]);
    assert!(read(&manifest).contains("itoa = '1.0'"));
    assert_eq!(read(&simulation.join("tests/simulate.rs")), "// Mine.");

    edit(&manifest, "[dependencies.bytes]", "[dependencies.bytes]\nfeatures = []");
    refuse(&app, "its generated part was edited");
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_tokio_that_escapes_the_patch_is_refused_and_nothing_changes() {
    let app = folder("new-tokio-escape");
    write_crate(&app.join("fork"), "tokio", "");
    let forked = "[workspace]\n[dependencies]\ntokio.path = 'fork'";
    write_crate(&app, "app", forked);
    refuse(&app, "the patch does not reach app");
    assert!(!app.join("simulation").exists());

    write_crate(&app, "app", "[workspace]");
    succeed(&app, &[]);
    let files = [app.join("simulation/Cargo.toml"), app.join("simulation/Cargo.lock")];
    let before = files.each_ref().map(|path| read(path));
    write_crate(&app, "app", forked);
    refuse(&app, "the patch does not reach app");
    assert_eq!(files.map(|path| read(&path)), before);
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn an_unfit_crate_or_folder_gets_a_remedy() {
    let app = folder("new-tokio-unfit");
    write_crate(&app, "app", "[workspace]\nmembers = ['*']\nexclude = ['src']");
    refuse(&app, "must be a workspace of its own");
    write_crate(&app, "app", "[workspace]");
    write_crate(&app.join("simulation"), "mine", "");
    refuse(&app, "choose another folder with --out");
    write_crate(&app, "app", "[workspace]\n[lib]\ncrate-type = ['cdylib']");
    refuse(&app, "has no binary that a simulation could run, and no library");
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_crate_with_only_a_binary_is_run_and_not_linked() {
    let app = folder("new-tokio-binary");
    let rest = "[workspace]\n[features]\nserver = []\n[dependencies]\nlog = '0.4'\n\
        [[bin]]\nname = 'appd'\npath = 'src/main.rs'\nrequired-features = ['server']";
    write_crate(&app, "app", rest);
    fs::rename(app.join("src/lib.rs"), app.join("src/main.rs")).unwrap();
    succeed(&app, &["--out", "tests/sim"]);
    let simulation = app.join("tests/sim");
    for file in ["src/main.rs", "tests/simulate.rs"] {
        let source = read(&simulation.join(file));
        let build = r#"Binary::cargo_build("../..", ["--bin", "appd", "--features", "server"]);"#;
        assert!(source.contains(build) && !source.contains("::serve("), "{source}");
    }
    let packages = list_packages(&simulation, &["--no-default-features"]);
    let has = |start: &str, part: &str| {
        packages
            .iter()
            .any(|line| line.starts_with(start) && line.contains(part))
    };
    assert!(
        has("tokio ", "+squall") && has("squall-tokio ", "processes"),
        "{packages:?}"
    );
    assert!(!has("app ", "") && !has("log ", ""), "{packages:?}");
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_new_simulation_gets_a_date_and_an_old_one_stays_as_it_is() {
    let app = folder("new-tokio-date");
    write_crate(&app, "app", "[workspace]");
    assert!(succeed(&app, &[]).contains("cargo run -- sweep"));
    let manifest = app.join("simulation/Cargo.toml");
    let text = read(&manifest);
    let line = text.lines().find(|line| line.starts_with("date = ")).unwrap();
    let patch = app.join("simulation/.squall/tokio");
    assert!(read(&patch.join("build.rs")).contains(line.split('"').nth(1).unwrap()));

    edit(&manifest, line, "date = 'soon'");
    refuse(&app, "is no date from 1970");

    for newer in ["date = 'soon'", "\"processes\",", "default = [\"cli\"]"] {
        edit(&manifest, newer, "");
    }
    let old = read(&manifest);
    assert!(succeed(&app, &[]).contains("cargo run --features cli -- sweep"));
    assert_eq!(read(&manifest), old);
    assert!(read(&patch.join("Cargo.toml")).contains("build = false"));
}

/// Downloads what a crate with these dependencies needs, and returns its folder, which has a lock file.
fn download(name: &str, dependencies: &str) -> PathBuf {
    let app = folder(name);
    write_crate(&app, "app", &format!("[workspace]\n[dependencies]\n{dependencies}"));
    fetch(&app, &[]);
    app
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn a_line_with_long_term_support_is_kept_whoever_requires_it() {
    for line in ["1.51", "1.53"] {
        let requirement = format!("tokio = {{ version = '~{line}', features = ['full'] }}");
        let app = download(&format!("new-tokio-{line}"), &requirement);
        let wanted = format!("the simulated Tokio {line}.");
        assert!(succeed(&app, &["--out", "locked"]).contains(&wanted));

        fs::remove_file(app.join("Cargo.lock")).unwrap();
        write_crate(&app.join("helper"), "helper", &format!("[dependencies]\n{requirement}"));
        write_crate(&app, "app", "[workspace]\n[dependencies]\nhelper.path = 'helper'");
        assert!(succeed(&app, &["--out", "indirect"]).contains(&wanted));
    }
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn quanta_is_patched_at_its_locked_version() {
    let app = download("new-tokio-quanta", "quanta = '=0.12.6'");
    for _ in 0..2 {
        succeed(&app, &[]);
        let packages = list_packages(&app.join("simulation"), &[]);
        let quanta = packages.iter().find(|line| line.starts_with("quanta ")).unwrap();
        assert!(quanta.contains(".squall/quanta-0.12.6"), "{quanta}");
    }
}

/// Lists the packages of a build, each with its features.
fn list_packages(simulation: &Path, options: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--frozen", "--color=never", "--prefix=none", "--format={p} {f}"]);
    let called = cargo.args(options).current_dir(simulation).call();
    assert_eq!(called.code, Some(0), "{called:?}");
    let lines = called.out.lines().map(|line| line.trim_end_matches(" (*)"));
    lines.map(str::to_owned).collect()
}

#[test]
#[ignore = "downloads Tokio: `make test-tokio`"]
fn the_command_line_is_optional_and_has_nothing_compiled_again() {
    let app = folder("new-tokio-features");
    write_crate(&app, "app", "[workspace]\n[dependencies]\ntokio = '1'");
    succeed(&app, &[]);
    let for_tests = list_packages(&app.join("simulation"), &["--no-default-features"]);
    let with_cli = list_packages(&app.join("simulation"), &[]);
    let has_clap = |packages: &BTreeSet<String>| packages.iter().any(|line| line.starts_with("clap "));
    assert!(has_clap(&with_cli) && !has_clap(&for_tests));
    for changed in for_tests.difference(&with_cli) {
        assert!(
            changed.starts_with("app-simulation "),
            "the command line adds features to {changed}: add them to SHARED_FEATURES, or to `patched` in squall-tokio-sim"
        );
    }
}
