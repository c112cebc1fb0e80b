//! Tells the binary the commit that it is built from, for `--version` and for reports.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=COMMIT");
    if let Some(commit) = read_stamp().or_else(ask_git) {
        println!("cargo::rustc-env=SQUALL_BUILT_FROM={commit}");
    }
}

/// A package or an archive of the sources has its commit in a file. A checkout has a placeholder there.
fn read_stamp() -> Option<String> {
    let text = std::fs::read_to_string("COMMIT").ok()?;
    (!text.starts_with('$')).then(|| text.trim().to_owned())
}

fn ask_git() -> Option<String> {
    // A copy inside somebody else's repository must not take that one's commit.
    if git(&["rev-parse", "--show-prefix"])? != "squall/" {
        return None;
    }
    let branch = git(&["symbolic-ref", "HEAD"]);
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        // Cargo would run this script for every build if a file were missing.
        if let Some(path) = git(&["rev-parse", "--git-path", name]).filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
