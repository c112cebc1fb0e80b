//! The last resort, for what no command watches itself: ends the process if a run is stuck, or if it outlives a signal.
//!
//! Commands with a verdict leave such runs behind and write their reports, well before this module would act.

use crate::terminal::signals;
use checker::sort;
use squall_base::seed::format_seed;
use squall_base::text::style::BAD;
use squall_base::{atomic_file, deadlines, plain};
use squall_engine::watchdog::{self, RunUnderWay};
use std::io::{self, Write as _};
use std::sync::mpsc::sync_channel;
use std::thread::Builder;
use std::time::Duration;

/// The interval between looks.
const TICK: Duration = Duration::from_millis(100);
/// How long after a signal the process ends if it is still inside a run that cannot be left behind.
const RUN_GRACE: Duration = Duration::from_millis(1500);
/// How long after a signal it ends in any case. Until then it is left to write its reports, however slow the machine.
const LAST_GRACE: Duration = Duration::from_secs(10);

/// Starts the thread that watches.
///
/// # Errors
/// Fails if the thread cannot be started.
pub(crate) fn start() -> io::Result<()> {
    let watch = || {
        loop {
            std::thread::park_timeout(TICK);
            look();
        }
    };
    Builder::new().name("watchdog".to_owned()).spawn(watch).map(drop)
}

fn look() {
    let (since, limit) = (signals::elapsed().unwrap_or_default(), watchdog::limit());
    for run in watchdog::under_way().iter().filter(|run| !run.is_watched) {
        if since >= deadlines::after(RUN_GRACE) {
            let text = format!("{BAD}INTERRUPTED{BAD:#} without waiting for {}", name(run));
            exit_saying(text, signals::exit_code());
        }
        if run.position.still >= limit {
            let failure = run.position.to_failure(limit);
            let text = format!("{BAD}FAIL{BAD:#} {}  {failure}\n     {}", name(run), failure.message);
            exit_saying(text, failure.kind.exit_code());
        }
    }
    if since >= deadlines::after(LAST_GRACE) {
        let text = format!("{BAD}INTERRUPTED{BAD:#} without a result: the command did not end in {LAST_GRACE:?}");
        exit_saying(text, signals::exit_code());
    }
}

/// Returns a line for each run under way.
pub(super) fn list_runs() -> Vec<String> {
    let mut runs = watchdog::under_way();
    sort::by_any_key(&mut runs, |run| run.seed);
    let describe = |run: &RunUnderWay| format!("{}, {}", name(run), run.position);
    runs.iter().map(describe).collect()
}

fn name(run: &RunUnderWay) -> String {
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
    let _ = said.recv_timeout(deadlines::after(TICK * 2));
}

fn exit_saying(text: String, code: u8) -> ! {
    say(text);
    exit_now(code)
}

/// Ends the process, and leaves no partial file behind.
pub(crate) fn exit_now(code: u8) -> ! {
    atomic_file::abandon();
    std::process::exit(code.into())
}
