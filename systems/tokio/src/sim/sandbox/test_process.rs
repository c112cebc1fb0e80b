//! Moves a simulation from a `#[test]` to a new process, in which no other test has touched a static.
//!
//! The test program is started again for that one test. When the test reaches the simulation there, it runs it, writes
//! the result to a file and exits. A test may have several simulations, so the file first holds the results of the
//! earlier ones, which are then skipped.

use std::cell::RefCell;
use std::io::{self, BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The variable with the path of that file.
const RESULTS: &str = "SQUALL_TEST_RESULTS";

type TestResult = Result<(), String>;

thread_local! {
    /// The results of the test's simulations so far. Each test has a thread.
    static EARLIER: RefCell<Vec<TestResult>> = const { RefCell::new(Vec::new()) };
}

pub(super) fn run(simulation: &dyn Fn() -> TestResult) -> TestResult {
    let Some((program, test)) = find_test() else {
        return simulation();
    };
    let result = match std::env::var_os(RESULTS) {
        Some(file) => run_as_child(Path::new(&file), simulation),
        None => start_child(&program, &test).map(|result| result.unwrap_or_else(simulation)),
    };
    let result = result.unwrap_or_else(|error| {
        Err(format!(
            "the test could not run in a process of its own: {error}. To do without one, set SQUALL_FORK=off"
        ))
    });
    EARLIER.with_borrow_mut(|earlier| earlier.push(result.clone()));
    result
}

/// Returns the test program and the test's name, which is that of its thread, if this looks like a test of Cargo's.
fn find_test() -> Option<(PathBuf, String)> {
    let test = std::thread::current().name().filter(|name| *name != "main")?.to_owned();
    let program = std::env::current_exe().ok()?;
    // Cargo ends the name of a test program with a hash.
    let (_, hash) = program.file_stem()?.to_str()?.rsplit_once('-')?;
    u64::from_str_radix(hash, 16).ok().filter(|_| hash.len() == 16)?;
    Some((program, test))
}

fn read_results(file: &Path) -> io::Result<Vec<TestResult>> {
    Ok(serde_json::from_slice(&std::fs::read(file)?)?)
}

fn run_as_child(file: &Path, simulation: &dyn Fn() -> TestResult) -> io::Result<TestResult> {
    let mut results = read_results(file)?;
    if let Some(known) = results.get(EARLIER.with_borrow(Vec::len)) {
        return Ok(known.clone());
    }
    results.push(simulation());
    std::fs::write(file, serde_json::to_vec(&results)?)?;
    std::process::exit(0)
}

/// Returns `None` if the child has not reached the simulation, as when the thread's name is that of no test.
fn start_child(program: &Path, test: &str) -> io::Result<Option<TestResult>> {
    let earlier = EARLIER.with_borrow(Clone::clone);
    let file = tempfile::NamedTempFile::new()?;
    serde_json::to_writer(&file, &earlier)?;
    squall_libc::fix_addresses();
    let (output, writer) = io::pipe()?;
    let mut child = Command::new(program)
        .args([test, "--exact", "--include-ignored", "--nocapture", "--quiet"])
        .env(RESULTS, file.path())
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer)
        .spawn()?;
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        pass_on(&String::from_utf8_lossy(&line));
    }
    let status = child.wait()?;
    match read_results(file.path())?.get(earlier.len()) {
        None if !status.success() => Err(io::Error::other(format!("it ended with {status}"))),
        result => Ok(result.cloned()),
    }
}

fn pass_on(line: &str) {
    if line.starts_with("squall: ") {
        // The notice of a slow run must not wait in the test harness's buffer.
        _ = writeln!(io::stderr(), "{line}");
    } else if !line.is_empty() && line != "running 1 test" {
        eprintln!("{line}");
    }
}
