//! Resolves a failure directory given in place of a file to its smallest capsule, or else to its trace.

use super::seed;
use clap::builder::{PathBufValueParser, TypedValueParser};
use std::path::{Path, PathBuf};

/// The files to look for in a failure directory, most useful first.
const FILES: [&str; 3] = ["capsule.json", "trace.jsonl.zst", "trace.jsonl"];

/// Parses the path of a capsule, a trace, or a directory that holds exactly one saved failure.
pub fn parser() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(file_of)
}

/// Like [`parser`], for an argument that may also be a seed.
pub fn parse_or_seed(text: &str) -> Result<String, String> {
    let path = Path::new(text);
    if seed::parse(text).is_ok() || !path.exists() {
        return Ok(text.to_owned());
    }
    Ok(file_of(path.to_owned())?.display().to_string())
}

/// Returns the file that `path` stands for.
pub fn file_of(path: PathBuf) -> Result<PathBuf, String> {
    // A sweep's results file is next to its `failures` directory.
    let folder = match path.file_name() {
        Some(name) if name == "results.json" => path.parent().unwrap_or(Path::new(".")).join("failures"),
        _ => path.clone(),
    };
    if !folder.is_dir() {
        return Ok(path);
    }
    if let Some(file) = FILES.iter().map(|name| folder.join(name)).find(|file| file.is_file()) {
        return Ok(file);
    }
    let failures = Some(folder.join("failures")).filter(|failures| failures.is_dir());
    let mut kept = failures_in(&failures.unwrap_or(folder));
    match kept.len() {
        0 => Err("no failure is saved in this directory: name a trace or a capsule".to_owned()),
        1 => Ok(kept.remove(0)),
        count => {
            let shown: Vec<String> = kept.iter().take(3).map(|file| file.display().to_string()).collect();
            let more = if count > shown.len() { ", …" } else { "" };
            Err(format!(
                "{count} failures are saved there; name one: {}{more}",
                shown.join(", ")
            ))
        }
    }
}

/// Returns the best file of each failure under a directory, sorted by name.
fn failures_in(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let files = entries.filter_map(|entry| {
        let of = entry.path();
        FILES.iter().map(|name| of.join(name)).find(|file| file.is_file())
    });
    let mut files: Vec<PathBuf> = files.collect();
    files.sort_unstable();
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_stands_for_the_one_failure_in_it() {
        let dir = tempfile::tempdir().unwrap();
        let of = |name: &str| dir.path().join("failures").join(name);
        std::fs::create_dir_all(of("a")).unwrap();
        std::fs::write(of("a").join("trace.jsonl.zst"), "").unwrap();
        std::fs::write(dir.path().join("results.json"), "").unwrap();
        let trace = of("a").join("trace.jsonl.zst");
        for path in [
            dir.path().to_owned(),
            dir.path().join("failures"),
            of("a"),
            dir.path().join("results.json"),
        ] {
            assert_eq!(file_of(path.clone()), Ok(trace.clone()), "{}", path.display());
        }
        assert_eq!(file_of(trace.clone()), Ok(trace.clone()));
        std::fs::write(of("a").join("capsule.json"), "").unwrap();
        assert_eq!(file_of(dir.path().to_owned()), Ok(of("a").join("capsule.json")));
        std::fs::create_dir_all(of("b")).unwrap();
        std::fs::write(of("b").join("trace.jsonl"), "").unwrap();
        let refused = file_of(dir.path().to_owned()).unwrap_err();
        assert!(
            refused.starts_with("2 failures are saved there; name one: "),
            "{refused}"
        );
        assert!(file_of(tempfile::tempdir().unwrap().path().to_owned()).is_err());
    }
}
