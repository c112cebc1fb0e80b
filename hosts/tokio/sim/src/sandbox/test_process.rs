//! Moves the simulations of a `#[test]` to a new process, in which no other test has touched a static.
//!
//! The test program is started again for that one test. Both copies of the test then go from simulation to simulation
//! in step: the child runs each, and the parent takes its result. One child serves them all, because two might go
//! through a `HashSet` of cases in different orders, and between them leave one out.

use squall_engine::internal::real_files;
use std::cell::{Cell, RefCell};
use std::io::{self, BufRead, BufReader, PipeReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

/// The variable that is set in the child.
const IS_CHILD: &str = "SQUALL_TEST_CHILD";
/// The lines that the child prints before and after a simulation. The second goes on with the result, as JSON.
const BEGINS: &str = "squall-simulation-begins";
const ENDS: &str = "squall-simulation-ends ";

type TestResult = Result<(), String>;

thread_local! {
    /// Each test has a thread.
    static CHILD: RefCell<Option<TestProcess>> = const { RefCell::new(None) };
    static HAS_PARENT_ENDED: Cell<bool> = const { Cell::new(false) };
}

/// Returns the result of `simulation` from the test's child process. Outside a test it just calls it.
pub(super) fn run(simulation: &dyn Fn() -> TestResult) -> TestResult {
    let Some((program, test)) = find_test() else {
        return simulation();
    };
    if std::env::var_os(IS_CHILD).is_some() {
        return run_as_child(simulation);
    }
    match ask_child(&program, &test) {
        Ok(Some(result)) => result,
        // The child has ended without reaching the simulation.
        Ok(None) => simulation(),
        Err(error) => Err(format!(
            "the test could not run in a process of its own: {error}\nTo do without one, set SQUALL_FORK=off"
        )),
    }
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

/// Runs a simulation, prints its result for the parent, and waits until the parent wants the next.
fn run_as_child(simulation: &dyn Fn() -> TestResult) -> TestResult {
    if HAS_PARENT_ENDED.get() {
        // The test has caught the unwinding below.
        std::process::exit(0);
    }
    // Otherwise it would notice that the test was killed only after the last of its runs.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
    eprintln!("\n{BEGINS}");
    let result = simulation();
    let json = serde_json::json!(result).to_string();
    eprintln!("\n{ENDS}{json}");
    // The parent sends a line when it reaches the next simulation. The end of the input means that its test is over.
    if io::stdin().lines().next().is_none() {
        // Unlike an exit, this drops what the test holds, such as a temporary folder.
        HAS_PARENT_ENDED.set(true);
        std::panic::resume_unwind(Box::new(()));
    }
    result
}

/// Returns `None` if the child has passed without reaching the simulation, as when no test has the thread's name.
fn ask_child(program: &Path, test: &str) -> io::Result<Option<TestResult>> {
    CHILD.with_borrow_mut(|child| match child {
        Some(child) => {
            // An empty line tells the waiting child to go on to its next simulation.
            if let Some(input) = &mut child.process.stdin {
                // If the child has ended, its status says more than this error.
                _ = writeln!(input);
            }
            child.read_result()
        }
        None => child.insert(TestProcess::start(program, test)?).read_result(),
    })
}

struct TestProcess {
    process: Child,
    output: BufReader<PipeReader>,
}

impl TestProcess {
    /// Starts the test program again for this one test, with both its outputs in one pipe.
    fn start(program: &Path, test: &str) -> io::Result<Self> {
        squall_libc::fix_addresses();
        let (output, writer) = io::pipe()?;
        let process = Command::new(program)
            .args([test, "--exact", "--include-ignored", "--nocapture", "--quiet"])
            .env(IS_CHILD, "1")
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()?;
        let output = BufReader::new(output);
        Ok(Self { process, output })
    }

    /// Passes on what the child prints until its next result. Returns `None` if it passes without one.
    fn read_result(&mut self) -> io::Result<Option<TestResult>> {
        // The parent runs the code before the simulation too, so the child's output from there is shown only on errors.
        let mut outside = String::new();
        let mut has_begun = false;
        let mut notice = Some(warn_unless_dropped());
        for line in (&mut self.output).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            if let Some(result) = line.strip_prefix(ENDS) {
                return Ok(Some(serde_json::from_str(result)?));
            } else if line == BEGINS {
                has_begun = true;
                drop(notice.take());
            } else if has_begun {
                pass_on(&line);
            } else {
                outside += &format!("\n{line}");
            }
        }
        let status = self.process.wait()?;
        if status.success() && !has_begun {
            return Ok(None);
        }
        Err(io::Error::other(format!("it ended with {status}{outside}")))
    }
}

impl Drop for TestProcess {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        // The child must not block on a full pipe while it unwinds.
        _ = io::copy(&mut self.output, &mut io::sink());
        _ = self.process.wait();
    }
}

/// Says what the child may be waiting for, unless the result is dropped in time.
#[expect(clippy::disallowed_methods, reason = "this thread is in no run")]
fn warn_unless_dropped() -> Sender<()> {
    const PATIENCE: Duration = Duration::from_secs(15);
    let (sender, receiver) = channel();
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    std::thread::spawn(move || {
        if receiver.recv_timeout(PATIENCE) == Err(RecvTimeoutError::Timeout) {
            pass_on(&format!(
                "squall: {test} was started again in a process of its own, and has not reached its simulation there. \
                 Does it wait for a lock or a port that it holds here? SQUALL_FORK=off keeps it in one process"
            ));
        }
    });
    sender
}

fn pass_on(line: &str) {
    if line.starts_with("squall: ") {
        // The notice of a slow run or of a changed file must not wait in the test harness's buffer.
        _ = writeln!(io::stderr(), "{line}");
    } else if !line.is_empty() && !real_files::pass_on_note(line) {
        eprintln!("{line}");
    }
}
