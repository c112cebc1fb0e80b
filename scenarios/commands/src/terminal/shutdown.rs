//! Names the runs under way and ends the process, from any thread and without waiting for a run.

use checker::internal::sort;
use squall_base::seed::format_seed;
use squall_base::{atomic_file, deadlines, plain};
use squall_run::watchdog::{self, RunUnderWay};
use std::io::Write as _;
use std::sync::mpsc::sync_channel;
use std::thread::Builder;
use std::time::Duration;

/// How long a line may take to print.
const PRINT_TIMEOUT: Duration = Duration::from_millis(200);

/// Returns a line for each run under way.
pub(super) fn list_runs() -> Vec<String> {
    let mut runs = watchdog::under_way();
    sort::by_any_key(&mut runs, |run| run.seed);
    let describe = |run: &RunUnderWay| format!("{}, {}", name_run(run), run.position);
    runs.iter().map(describe).collect()
}

pub(super) fn name_run(run: &RunUnderWay) -> String {
    let scenario = plain::line(&run.scenario);
    match run.seed {
        Some(seed) => format!("seed {} of {scenario}", format_seed(seed)),
        None => format!("a run of {scenario} without a seed"),
    }
}

/// Prints a line to standard error. Gives up soon, since a pipe that nobody reads must not keep the process alive.
pub(super) fn say(text: String) {
    let (sender, said) = sync_channel(1);
    let _ = Builder::new().spawn(move || sender.send(writeln!(anstream::stderr(), "{text}")));
    let _ = said.recv_timeout(deadlines::after(PRINT_TIMEOUT));
}

pub(super) fn exit_saying(text: String, code: u8) -> ! {
    say(text);
    exit_now(code)
}

/// Ends the process, and leaves no partial file behind.
pub(crate) fn exit_now(code: u8) -> ! {
    atomic_file::abandon();
    std::process::exit(code.into())
}
