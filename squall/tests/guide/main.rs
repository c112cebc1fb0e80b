//! Checks that the manual and README are accurate: quoted files match the repository, commands print the output shown,
//! and the tables of keys and options are current. This runs the binary and does not link the engine.
//!
//! `SNAPSHOTS=overwrite cargo test -p squall-cli --test guide -- --include-ignored` updates the pages with the current
//! files and output. A line with only `…` stands for output that is left out. If the rest differs, the update writes
//! the lines that are most like those shown, so read the result.

mod excerpt;
mod links;
mod references;
mod releases;

use regex_lite::Regex;
use snapbox::{Assert, Data, IntoData};
use squall_test_support::environment;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn squall() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_squall"))
}

/// The program that `squall new system my-store` writes, which `make test-guide` builds.
fn my_store() -> PathBuf {
    squall().with_file_name("my-store")
}

/// Lists the files in a repository directory, sorted by name.
fn files(folder: &str, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(root().join(folder)).expect("the folder is there");
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("it can be read").path()).collect();
    files.retain(|path| {
        path.is_file()
            && path
                .extension()
                .is_some_and(|own| extension.is_empty() || own == extension)
    });
    files.sort();
    files
}

/// A shell session in a directory that contains the guide's files.
struct Terminal {
    folder: PathBuf,
    /// The exit code of the last command.
    code: i32,
}

impl Terminal {
    /// Creates a session for one page, in its own directory.
    fn new(page: &str) -> Self {
        let name = page.replace('/', "-");
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guide").join(name);
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("the target folder can be written");
        for file in files("docs/guide/files", "") {
            let name = file.file_name().expect("a file has a name");
            fs::copy(&file, folder.join(name)).expect("the target folder can be written");
        }
        Self { folder, code: 0 }
    }

    /// Returns a command's stdout and stderr. `cargo run --` runs the program in `examples/my-store`.
    fn run(&mut self, command: &str) -> String {
        let beside = squall().with_file_name("");
        let script = format!(
            "exec 2>&1; PATH=\"{0}:{0}/examples:$PATH\"
             cargo() {{ shift 2; my-store \"$@\"; }}
             (exit {1}); {command}",
            beside.display(),
            self.code
        );
        let mut shell = environment::command("sh");
        shell.args(["-c", &script]).current_dir(&self.folder);
        let output = shell.output().expect("there is a shell");
        self.code = output.status.code().expect("no signal ends a command of the guide");
        String::from_utf8(output.stdout).expect("what is printed is text")
    }
}

/// Masks the times, speeds and sizes that vary between machines or builds.
fn lasting(printed: &str) -> String {
    const VARYING: [(&str, &str); 4] = [
        (r"sweep [0-9a-f]{12}\b", "sweep …"),
        (
            r"(simulated|operations?|probes\)|attempts|states) in [\d.,]+ [\wµ]+",
            "$1 in …",
        ),
        (
            r"[\d.,]+ (runs per CPU second|CPU seconds per run)",
            "… runs per CPU second",
        ),
        (r"[\d,]+ bytes", "… bytes"),
    ];
    VARYING.iter().fold(printed.to_owned(), |text, (pattern, lasting)| {
        let pattern = Regex::new(pattern).expect("a valid pattern");
        pattern.replace_all(&text, *lasting).into_owned()
    })
}

/// Returns the text of `FILE`, or for `FILE: NAME, NAME` those of its functions with their comments.
fn quote(source: &str) -> Result<String, String> {
    let read = |file| fs::read_to_string(root().join(file)).map_err(|error| error.to_string());
    let Some((file, names)) = source.split_once(": ") else {
        return read(source);
    };
    let text = read(file)?;
    let lines: Vec<&str> = text.lines().collect();
    let quote_function = |name: &str| {
        let head = lines.iter().position(|line| line.contains(&format!("fn {name}(")))?;
        let indent = lines[head].strip_suffix(lines[head].trim_start())?;
        let comments = lines[..head].iter().rev().take_while(|line| line.contains("///"));
        let length = lines[head..].iter().position(|line| *line == format!("{indent}}}"))?;
        let function = lines[head - comments.count()..=head + length].iter();
        Some(
            function
                .map(|line| format!("{}\n", line.strip_prefix(indent).unwrap_or(line)))
                .collect(),
        )
    };
    let functions: Option<Vec<String>> = names.split(", ").map(quote_function).collect();
    Ok(functions.ok_or("a function is missing")?.join("\n"))
}

/// Returns whether a page may go on showing `shown` for a command.
fn is_current(command: &str, printed: &str, shown: &str) -> bool {
    let is_updating = std::env::var_os("SNAPSHOTS").is_some_and(|action| action == "overwrite");
    // A real server's numbers differ between machines. An update writes those of this machine.
    if command.contains(" --system ") && !is_updating {
        return excerpt::is_shown_as(&excerpt::mask_numbers(printed), &excerpt::mask_numbers(shown));
    }
    excerpt::is_shown_as(printed, shown)
}

/// Returns a page with its quoted files, generated tables and command output brought up to date.
fn renewed(page: &str, text: &str) -> String {
    let mut terminal = Terminal::new(page);
    let mut now = String::new();
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        now.push_str(line);
        let comment = line.strip_prefix("<!-- ").and_then(|line| line.strip_suffix(" -->\n"));
        if let Some(table) = comment.and_then(|comment| comment.strip_prefix("table: ")) {
            now.push_str(&references::generate_table(table));
            while lines.next_if(|line| line.starts_with('|')).is_some() {}
        } else if let Some(file) = comment {
            now.push_str(lines.next().expect("the file stands below its name"));
            now.push_str(&quote(file).unwrap_or_else(|error| panic!("{page}: {file}: {error}")));
            while lines.next_if(|line| *line != "```\n").is_some() {}
        }
        if line != "```console\n" {
            continue;
        }
        while let Some(line) = lines.next_if(|line| *line != "```\n") {
            let command = line.strip_prefix("$ ");
            let mut command = command
                .unwrap_or_else(|| panic!("{page}: no command: {line}"))
                .to_owned();
            now.push_str(line);
            while let Some(more) = lines.next_if(|_| command.ends_with("\\\n")) {
                command.push_str(more);
                now.push_str(more);
            }
            let mut shown = String::new();
            while let Some(line) = lines.next_if(|line| *line != "```\n" && !line.starts_with("$ ")) {
                shown.push_str(line);
            }
            let printed = lasting(&terminal.run(command.trim_end()));
            if is_current(&command, &printed, &shown) {
                now.push_str(&shown);
            } else {
                now.push_str(&excerpt::cut_like(&printed, &shown));
            }
        }
    }
    now
}

/// The scenarios that a page shows, whole or in part. A part of a Cargo manifest or of a system file is none.
fn scenarios(page: &str) -> impl Iterator<Item = &str> {
    let blocks = page.split("\n```toml\n").skip(1);
    let blocks = blocks.map(|block| block.split("```\n").next().unwrap_or_default());
    blocks.filter(|block| !block.starts_with("[dependencies]") && !block.contains("\ncommand = "))
}

#[test]
fn the_scenarios_in_the_guide_are_valid() {
    const HEAD: &str = "schema = \"squall-scenario/1\"\nname = \"shown\"\n";
    let mut shown = 0;
    for path in files("docs/guide", "md") {
        let page = fs::read_to_string(&path).expect("a page is text");
        let mut terminal = Terminal::new("scenarios");
        for scenario in scenarios(&page) {
            let head = if scenario.starts_with("schema") { "" } else { HEAD };
            fs::write(terminal.folder.join("shown.toml"), format!("{head}{scenario}"))
                .expect("the target folder can be written");
            let said = terminal.run("squall sweep shown.toml --seeds 0..0");
            assert_eq!(terminal.code, 4, "{}: {said}\n{scenario}", path.display());
            shown += 1;
        }
    }
    assert!(shown >= 5, "{shown}");
}

#[test]
fn the_recorder_in_rust_compiles() {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("record.rmeta");
    // The compiler needs the caller's environment, in which rustup finds the toolchain.
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition", "2024", "--emit", "metadata", "-o"]).arg(out);
    let output = rustc.arg(root().join("docs/guide/files/record.rs")).output();
    let output = output.expect("what has compiled this test is there");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Checks a page against the current repository.
fn hold(page: &str) {
    let path = root().join(page);
    let text = fs::read_to_string(&path).expect("a page is text");
    if text.contains("$ cargo run -- ") {
        assert!(
            my_store().exists(),
            "{page} runs a program that `make test-guide` builds"
        );
    }
    // Without this, an update would put an error message into the page.
    if text.contains("$ squall sweep --system redis.toml") {
        let mut terminal = Terminal::new(page);
        let said = terminal.run("redis-server --version");
        assert_eq!(terminal.code, 0, "{page} needs Redis: {said}");
    }
    if text.contains("$ squall debug") {
        let version = environment::command("gdb").arg("--version").output();
        assert!(version.is_ok(), "{page} needs gdb");
    }
    for program in ["python3", "jq"] {
        if text.contains(&format!("$ {program}")) {
            let version = environment::command(program).arg("--version").output();
            assert!(version.is_ok(), "{page} needs {program}");
        }
    }
    let shown = Data::read_from(&path, None).raw();
    let assert = Assert::new().action_env("SNAPSHOTS");
    assert.eq(renewed(page, &text).into_data(), shown);
}

macro_rules! pages {
    ($($(#[$attribute:meta])* $test:ident $page:literal;)+) => {
        /// Every page that shows a command's output, quotes a file or has a generated table has a test.
        #[test]
        fn no_page_is_forgotten() {
            let held = [$($page),+].map(|page| root().join(page));
            for page in links::pages("docs") {
                let text = fs::read_to_string(&page).expect("a page is text");
                let needs_test = text.contains("\n```console\n") || text.contains("\n<!-- ");
                assert!(!needs_test || held.contains(&page), "{}", page.display());
            }
        }

        $(#[test] $(#[$attribute])* fn $test() { hold($page); })+
    };
}

pages! {
    #[ignore = "needs redis-server: `make test-guide` runs it"]
    readme "README.md";
    first_failure "docs/guide/first-failure.md";
    scenarios_and_faults "docs/guide/scenarios.md";
    #[ignore = "needs the program of another package, which `make test-guide` builds"]
    your_own_system "docs/guide/your-own-system.md";
    #[ignore = "needs redis-server: `make test-guide` runs it"]
    servers "docs/guide/servers.md";
    your_own_commands "docs/guide/your-own-commands.md";
    your_own_machine "docs/guide/your-own-machine.md";
    somebody_elses_crate "docs/guide/somebody-elses-crate.md";
    #[ignore = "needs python3"]
    histories "docs/guide/histories.md";
    properties "docs/reference/properties.md";
    #[ignore = "needs jq and gdb: `make test-guide` runs it"]
    debugging "docs/guide/debugging.md";
    regressions "docs/guide/regressions.md";
    long_sweeps "docs/guide/long-sweeps.md";
    #[cfg_attr(not(feature = "queue"), ignore = "needs the feature `queue`: `make test-queue` runs it")]
    fleets "docs/guide/fleets.md";
    #[ignore = "needs Go and the feature `programs`: `make programs` runs it"]
    programs "docs/guide/programs.md";
    #[ignore = "needs the example that `make test-tokio` builds, which also runs it"]
    tokio "docs/guide/tokio.md";
    settings "docs/reference/settings.md";
    system_file "docs/reference/system-file.md";
    clients "docs/reference/clients.md";
    effects "docs/reference/effects.md";
    commands "docs/reference/commands.md";
}
