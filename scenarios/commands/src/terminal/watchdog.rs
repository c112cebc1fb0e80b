//! The last resort, for what no command watches itself: ends the process if a run is stuck, or if it outlives a signal.
//!
//! Commands with a verdict leave such runs behind and write their reports, well before this module would act.

use crate::terminal::shutdown::{exit_saying, name_run};
use crate::terminal::signals;
use squall_base::deadlines;
use squall_base::text::style::BAD;
use squall_engine::internal::judge::Judgement;
use squall_report::headline::headline;
use squall_run::watchdog;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::Builder;
use std::time::Duration;

/// The interval between looks.
const TICK: Duration = Duration::from_millis(100);
/// How long after a signal the process ends if it is still inside a run that cannot be left behind.
const RUN_GRACE: Duration = Duration::from_millis(1500);
/// How long after a signal it ends in any case. Until then it is left to write its reports, however slow the machine.
const LAST_GRACE: Duration = Duration::from_secs(10);

static OVERLOOKS_STUCK_RUNS: AtomicBool = AtomicBool::new(false);

/// Lets a run stand still for any time from now on.
pub(crate) fn overlook_stuck_runs() {
    OVERLOOKS_STUCK_RUNS.store(true, Relaxed);
}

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
    let since = signals::elapsed().unwrap_or_default();
    let limit = watchdog::limit();
    for run in watchdog::under_way().iter().filter(|run| !run.is_watched) {
        if since >= deadlines::after(RUN_GRACE) {
            let text = format!("{BAD}INTERRUPTED{BAD:#} without waiting for {}", name_run(run));
            exit_saying(text, signals::exit_code());
        }
        if run.position.still >= limit && !OVERLOOKS_STUCK_RUNS.load(Relaxed) {
            let failure = run.position.to_failure(limit);
            let judgement = Judgement::of_run(Some(failure.kind));
            let text = format!(
                "{} {}  {failure}\n     {}",
                headline(judgement),
                name_run(run),
                failure.message
            );
            exit_saying(text, judgement.exit_code());
        }
    }
    if since >= deadlines::after(LAST_GRACE) {
        let text = format!("{BAD}INTERRUPTED{BAD:#} without a result: the command did not end in {LAST_GRACE:?}");
        exit_saying(text, signals::exit_code());
    }
}
