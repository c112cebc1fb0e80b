//! A stand-in for GitHub's runners. It runs a job's commands, and lays files out as its actions do.
//!
//! It knows only the keys, actions and expressions that our workflows use, and panics at any other. Programs that
//! install or compile something are replaced by scripts.

use crate::{BINARY, CallExt, environment, folder, write_program};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The stand-ins for programs. The "build" sweeps one short scenario where it is asked for all.
const PROGRAMS: [(&str, &str); 6] = [
    ("rustup", ""),
    ("sudo", ""),
    ("jq", r#"test -f "$3" && echo 1.0.0"#),
    ("make", r#"grep -q "^$1:" Makefile"#),
    (
        "mdbook",
        r#"book=$2/$(sed -n 's/^build-dir = "\(.*\)"/\1/p' "$2/book.toml") && mkdir -p "$book" && touch "$book/index.html""#,
    ),
    (
        "cargo",
        r#"[ "$2" = build ] || exit 0
mkdir -p target/release
cat >target/release/squall <<'END'
#!/bin/sh
case $* in *--seeds*) exec "$BINARY" "$@" "$SCENARIO" ;; *) exec "$BINARY" "$@" ;; esac
END
chmod +x target/release/squall"#,
    ),
];

/// The files that a checkout has besides the repository's top directories. One capsule stands for the corpus.
const CHECKED_OUT: [&str; 6] = [
    "Makefile",
    "corpus/e1-one-durable-vote--vote-not-durable.capsule.json",
    "docs/SUMMARY.md",
    "docs/book.toml",
    "docs/guide/fleets.md",
    "tools/bench/instructions.json",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// One run of a workflow.
pub struct Run {
    pub workflow: Value,
    /// The value of each expression.
    pub context: BTreeMap<&'static str, String>,
    /// Holds a directory for each artifact.
    pub artifacts: PathBuf,
    folder: PathBuf,
}

impl Run {
    pub fn start(name: &str) -> Self {
        let text = fs::read_to_string(root().join(format!(".github/workflows/{name}.yml"))).unwrap();
        let folder = folder(&format!("workflow-{name}"));
        let programs = folder.join("programs");
        fs::create_dir(&programs).unwrap();
        for (program, script) in PROGRAMS {
            write_program(&programs.join(program), &format!("#!/bin/sh\n{script}\n"));
        }
        Self {
            workflow: serde_norway::from_str(&text).unwrap(),
            context: BTreeMap::from([("github.run_attempt > 1", "false".to_owned())]),
            artifacts: folder.join("artifacts"),
            folder,
        }
    }

    /// Runs a job on a fresh machine. Returns what its commands printed, or the failure of its first step that failed.
    pub fn run_job(&self, name: &str) -> Result<String, String> {
        let workspace = self.folder.join("workspace");
        let _ = fs::remove_dir_all(&workspace);
        fs::create_dir(&workspace).unwrap();
        let (mut printed, mut failure) = (String::new(), None);
        for step in self.workflow["jobs"][name]["steps"].as_array().unwrap() {
            require_known(step, "name if uses with run env continue-on-error");
            let is_due = match step["if"].as_str() {
                None => failure.is_none(),
                Some("always()") => true,
                Some("failure()") => failure.is_some(),
                Some(condition) => failure.is_none() && self.context[condition] == "true",
            };
            match is_due.then(|| self.run_step(step, &workspace)) {
                Some(Ok(text)) => printed += &text,
                Some(Err(why)) if step["continue-on-error"] != true => failure = failure.or(Some(why)),
                _ => {}
            }
        }
        failure.map_or(Ok(printed), Err)
    }

    fn run_step(&self, step: &Value, workspace: &Path) -> Result<String, String> {
        let done = match step["uses"].as_str().map(|action| action.split('@').next().unwrap()) {
            None => return self.run_commands(step, workspace),
            Some("actions/checkout") => check_out(workspace),
            Some("actions/upload-artifact") => self.upload(&step["with"], workspace),
            Some("actions/download-artifact") => self.download(&step["with"], workspace),
            // A job must work with an empty cache.
            Some("Swatinem/rust-cache") => Ok(()),
            Some(other) => panic!("there is no stand-in for {other}"),
        };
        done.map(|()| String::new())
    }

    /// Replaces the expressions in a string, and returns `None` for any other value.
    fn expand(&self, value: &Value) -> Option<String> {
        let mut parts = value.as_str()?.split("${{");
        let mut text = parts.next().unwrap().to_owned();
        for part in parts {
            let (expression, rest) = part.split_once("}}").unwrap();
            text += self.context.get(expression.trim()).expect(expression);
            text += rest;
        }
        Some(text)
    }

    fn run_commands(&self, step: &Value, workspace: &Path) -> Result<String, String> {
        let variables = step["env"].as_object().into_iter().flatten();
        let called = environment::command("bash")
            .args(["-e", "-c", &self.expand(&step["run"]).unwrap()])
            .current_dir(workspace)
            .env("PATH", format!("{}/programs:/usr/bin:/bin", self.folder.display()))
            .env("GITHUB_STEP_SUMMARY", self.folder.join("summary.md"))
            .env("BINARY", BINARY)
            .env("SCENARIO", root().join("fleet/drills/tiny.toml"))
            .envs(variables.map(|(name, value)| (name, self.expand(value).unwrap())))
            .call();
        match called.code {
            Some(0) => Ok(called.out + &called.err),
            _ => Err(format!("{called:?}")),
        }
    }

    /// An artifact holds the one file that it is given, or the contents of the directory.
    fn upload(&self, with: &Value, workspace: &Path) -> Result<(), String> {
        require_known(with, "name path overwrite");
        let artifact = self.artifacts.join(self.expand(&with["name"]).unwrap());
        if artifact.exists() && with["overwrite"] != true {
            return Err(format!("{} exists already", artifact.display()));
        }
        let _ = fs::remove_dir_all(&artifact);
        let path = workspace.join(self.expand(&with["path"]).unwrap());
        match path.is_dir() {
            true => copy(&path, &artifact),
            false => copy(&path, &artifact.join(path.file_name().unwrap())),
        }
    }

    /// Artifacts get a directory each only if there are several, and they are not merged.
    fn download(&self, with: &Value, workspace: &Path) -> Result<(), String> {
        require_known(with, "name pattern merge-multiple path");
        let to = workspace.join(self.expand(&with["path"]).unwrap_or_default());
        if let Some(name) = self.expand(&with["name"]) {
            return copy(&self.artifacts.join(name), &to);
        }
        let prefix = with["pattern"].as_str().unwrap_or("*").strip_suffix('*').unwrap();
        let mut names = list(&self.artifacts);
        names.retain(|name| name.starts_with(prefix));
        let is_flat = names.len() == 1 || with["merge-multiple"] == true;
        let place = |name: &str| to.join(if is_flat { "" } else { name });
        names
            .iter()
            .try_for_each(|name| copy(&self.artifacts.join(name), &place(name)))
    }
}

fn require_known(object: &Value, known: &str) {
    for key in object.as_object().into_iter().flatten().map(|(key, _)| key) {
        assert!(known.split(' ').any(|one| one == key), "there is no stand-in for {key}");
    }
}

fn check_out(workspace: &Path) -> Result<(), String> {
    for name in list(&root()).iter().filter(|name| root().join(name).is_dir()) {
        fs::create_dir(workspace.join(name)).unwrap();
    }
    // The real one would run this test again.
    assert!(root().join(".ci/run").is_file());
    write(&workspace.join(".ci/run"), b"")?;
    CHECKED_OUT
        .iter()
        .try_for_each(|file| copy(&root().join(file), &workspace.join(file)))
}

fn list(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap();
    entries
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect()
}

/// Copies a file or a directory without its permissions, which an artifact does not keep.
fn copy(from: &Path, to: &Path) -> Result<(), String> {
    if from.is_dir() {
        return list(from)
            .iter()
            .try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    write(
        to,
        &fs::read(from).map_err(|error| format!("{}: {error}", from.display()))?,
    )
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let written = fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, bytes));
    written.map_err(|error| format!("{}: {error}", path.display()))
}
