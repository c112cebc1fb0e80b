//! Holds the verdicts to the manual's table of excuses. Each row has a test here, and each excuse a row.

use super::super::READY_WITHIN;
use super::super::state::{Step, StruckError};
use super::*;
use crate::endings::RecentCrash;
use crate::file::GRACE_PERIOD;
use simulator::internal::supervisor::Shutdown;
use squall_hosting::GRACE;
use squall_hosting::endings::FatalSignal;
use squall_hosting::workload::Durability;
use squall_linux::Connection;

const MANUAL: &str = include_str!("../../../../../docs/reference/verdicts.md");

/// The first cell of a row, and the test of that row.
type RowTest = (&'static str, fn(&Row));

/// In the order of the manual.
const ROWS: [RowTest; 12] = [
    (
        "a server exits, aborts or panics by choice, within 1 s after it has got an error of the disk",
        disk_error,
    ),
    (
        "a server exits after a fault has killed its child. It may also abort or panic by choice within 1 s, or end \
         with Python's `BrokenProcessPool`",
        lost_child,
    ),
    (
        "a process is killed 10 s after [`SIGTERM`](stops.md), or its child ends with `EOFError` in the shutdown",
        slow_shutdown,
    ),
    ("a restart loses acknowledged writes", lost_writes),
    ("a supervised process exits", supervised_exit),
    (
        "a broken connection ends a thread or a task of Python, or a broken connection or pipe ends a child. A test's \
         thread is not excused",
        broken_connection,
    ),
    (
        "an error of the network ends Python or Node.js: in a test's child, or before a server is ready in its child \
         or under `supervised`",
        failed_connection,
    ),
    (
        "a child misses a module or a program, and its command goes on",
        missing_tool,
    ),
    (
        "a parent ends its child with a signal such as `SIGABRT`",
        ended_by_parent,
    ),
    (
        "a server is not ready 15 s after its last restart, or after an upgrade",
        not_ready,
    ),
    ("the `[client]` exits or is silent", client),
    (
        "a test or a supervised process that uses the network fails, or the cluster does not recover, while a known \
         failure keeps a server down",
        known_outage,
    ),
];

/// Returns how the row of an excuse begins. A new excuse does not compile until it has one.
fn find_row_of(excuse: Excuse) -> &'static [&'static str] {
    match excuse {
        Excuse::DiskError => &["a server exits, aborts or panics"],
        Excuse::LostChild => &["a server exits after a fault"],
        Excuse::SlowShutdown => &["a process is killed"],
        Excuse::BrokenConnection => &["a broken connection", "a process is killed"],
        Excuse::FailedConnection => &["an error of the network"],
        Excuse::MissingTool => &["a child misses"],
        Excuse::EndedByParent => &["a parent ends"],
        Excuse::NotReadyAgain | Excuse::UpgradeNotReady => &["a server is not ready"],
        Excuse::ClientExit | Excuse::ClientSilent => &["the `[client]`"],
        Excuse::KnownOutage => &["a test or a supervised process"],
    }
}

/// A row of the table, as the manual has it.
struct Row(&'static str);

impl Row {
    #[track_caller]
    fn says(&self, words: &str) {
        assert!(
            self.0.contains(words),
            "the manual no longer says \"{words}\": {}",
            self.0
        );
    }

    #[track_caller]
    fn names(&self, time: Duration) {
        let seconds = time.0 / 1_000_000_000;
        assert_eq!(time, Duration::from_millis(seconds * 1_000));
        self.says(&format!(" {seconds} s"));
    }

    /// Returns an excuse, which must be one of this row.
    #[track_caller]
    fn grants(&self, excuse: Excuse) -> Excuse {
        let is_own = find_row_of(excuse).iter().any(|start| self.0.starts_with(start));
        assert!(is_own, "{excuse:?} is no excuse of {}", self.0);
        excuse
    }

    #[track_caller]
    fn excuses(&self, excuse: Excuse) -> Verdict {
        Verdict::Excused(self.grants(excuse))
    }
}

#[test]
fn verdicts_follow_each_row_of_the_table_of_excuses() {
    let (_, table) = MANUAL
        .split_once("| what happens | why it passes |\n|---|---|\n")
        .unwrap();
    let rows: Vec<&str> = table.lines().map_while(|line| line.strip_prefix("| ")).collect();
    let happenings: Vec<&str> = rows.iter().map(|row| row.split_once(" | ").unwrap().0).collect();
    assert_eq!(happenings, ROWS.map(|(happening, _)| happening));
    for (row, (_, test)) in rows.into_iter().zip(ROWS) {
        test(&Row(row));
    }
}

#[test]
fn without_a_fault_every_crash_and_exit_fails_in_every_running_state() {
    for state in [STARTING, State::Ready] {
        let server = Server { state, ..Server::new() };
        for crash in [
            abort(),
            invalid_address(),
            panic_of(Origin::Program),
            panic_of(Origin::Runtime),
        ] {
            assert_eq!(server.crashes(&crash), CRASH, "{crash:?}");
            assert_eq!(server.crashes(&in_child(crash)), CRASH);
        }
        assert_eq!(server.exits(0), EXIT);
        assert_eq!(server.exits(1), EXIT);
    }
}

#[test]
fn the_exit_after_a_crash_and_the_signal_that_a_wrapper_repeats_are_not_judged_again() {
    let mut server = Server::new();
    server.life.last_crash = Some((RecentCrash::new(&abort(), NOW), Judged::Failed));
    assert_eq!(server.exits(134), Verdict::OfLastCrash);
    assert_eq!(server.crashes(&abort()), Verdict::OfLastCrash);
    assert_eq!(server.crashes(&invalid_address()), CRASH);
    server.life.last_crash = Some((RecentCrash::new(&abort(), ago(GRACE.0 + 1)), Judged::Excused));
    assert_eq!(server.exits(134), EXIT);
}

fn disk_error(row: &Row) {
    row.names(GRACE);
    let server = Server {
        follows_disk_error: true,
        ..Server::new()
    };
    assert_eq!(server.exits(1), row.excuses(Excuse::DiskError));
    assert_eq!(server.crashes(&abort()), row.excuses(Excuse::DiskError));
    assert_eq!(
        server.crashes(&panic_of(Origin::Program)),
        row.excuses(Excuse::DiskError)
    );

    row.says(
        "An invalid address, or an error of the runtime such as a null pointer or an index out of range, still fails",
    );
    assert_eq!(server.crashes(&invalid_address()), CRASH);
    assert_eq!(server.crashes(&panic_of(Origin::Runtime)), CRASH);
    let caught = JobEnd {
        logged: Some(exception(Origin::Runtime, "TypeError")),
        ..exit(1)
    };
    assert_eq!(
        server.judge(Ending::Exit(&caught)),
        Verdict::Fails(Offence::CaughtMistake)
    );
}

fn lost_child(row: &Row) {
    row.names(GRACE);
    let mut server = Server::new();
    server.life.lost_child_at = Some(ago(GRACE.0));
    assert_eq!(server.crashes(&abort()), row.excuses(Excuse::LostChild));
    assert_eq!(
        server.crashes(&panic_of(Origin::Program)),
        row.excuses(Excuse::LostChild)
    );
    assert_eq!(server.crashes(&invalid_address()), CRASH);
    assert_eq!(server.crashes(&in_thread(Origin::Program)), CRASH);

    server.life.lost_child_at = Some(ago(GRACE.0 + 1));
    let of_pool = raise("concurrent.futures.process.BrokenProcessPool");
    assert_eq!(server.exits(1), row.excuses(Excuse::LostChild));
    assert_eq!(server.crashes(&of_pool), row.excuses(Excuse::LostChild));
    assert_eq!(server.crashes(&abort()), CRASH);
    assert_eq!(Server::new().crashes(&of_pool), CRASH);
}

fn slow_shutdown(row: &Row) {
    row.names(GRACE_PERIOD);
    let server = Server {
        state: stopping(TERMINATED),
        ..Server::new()
    };
    let of_child = in_child(raise("EOFError"));
    assert_eq!(server.judge(Ending::Unresponsive), row.excuses(Excuse::SlowShutdown));
    assert_eq!(server.crashes(&of_child), row.excuses(Excuse::BrokenConnection));
    assert_eq!(server.exits(143), Verdict::Harmless);
    assert_eq!(server.crashes(&raise("EOFError")), CRASH);
    assert_eq!(server.crashes(&in_child(raise("OSError"))), CRASH);
    assert_eq!(Server::new().crashes(&of_child), CRASH);
}

/// The check of the history finds the loss. The state and the ending decide whether the claim covers it.
fn lost_writes(row: &Row) {
    row.says("It was harsher than what [`system.durable`]");
    let mut life = Life::default();
    let after_sigterm = life.find_shutdown(stopping(TERMINATED), &End::Exited(143), false);
    let after_sigkill = life.find_shutdown(stopping(Step::Killed(Shutdown::Kill)), &End::Killed(SIGKILL), false);
    life.struck_error = Some(StruckError::ShortWrite);
    let after_short_write = life.find_shutdown(stopping(TERMINATED), &End::Exited(0), true);
    life.struck_error = Some(StruckError::FailureInShutdown);
    let after_failed_save = life.find_shutdown(stopping(TERMINATED), &End::Exited(1), false);
    life.has_io_error = true;
    let after_io_error = life.find_shutdown(State::Ready, &End::Exited(0), false);
    for (shutdown, too_weak, enough) in [
        (after_sigterm, Durability::Nothing, Durability::Stop),
        (after_sigkill, Durability::Stop, Durability::Kill),
        (after_short_write, Durability::Nothing, Durability::Stop),
        (after_failed_save, Durability::Stop, Durability::Kill),
        (after_io_error, Durability::Kill, Durability::PowerCut),
    ] {
        assert!(!too_weak.survives(shutdown), "{shutdown:?}");
        assert!(enough.survives(shutdown), "{shutdown:?}");
    }
}

fn supervised_exit(row: &Row) {
    let mut server = Server {
        is_supervised: true,
        period: Period::LateRecovery,
        ..Server::new()
    };
    assert_eq!(server.exits(1), Verdict::Supervised);
    assert_eq!(server.crashes(&abort()), CRASH);

    row.says("A crash loop fails");
    server.history.late_exits = 1;
    server.life.is_restart = true;
    server.life.started_at = Some(ago(RECYCLED_AFTER.0 - 1));
    assert_eq!(server.exits(0), CRASH_LOOP);
    server.life.started_at = Some(ago(RECYCLED_AFTER.0));
    assert_eq!(server.exits(0), Verdict::Recycled);
    assert_eq!(server.exits(1), CRASH_LOOP);
    server.period = Period::Recovery;
    assert_eq!(server.exits(1), Verdict::Supervised);
}

fn broken_connection(row: &Row) {
    let server = Server::new();
    let of_thread = in_thread(Origin::BrokenConnection);
    assert_eq!(server.crashes(&of_thread), row.excuses(Excuse::BrokenConnection));
    assert_eq!(find_excuse_of_test(&of_thread), None);
    for of_child in [crash(Cause::BrokenConnection), panic_of(Origin::BrokenPipe)].map(in_child) {
        assert_eq!(server.crashes(&of_child), row.excuses(Excuse::BrokenConnection));
        assert_eq!(find_excuse_of_test(&of_child), Some(Excuse::BrokenConnection));
    }
    assert_eq!(server.crashes(&panic_of(Origin::BrokenPipe)), CRASH);
}

fn failed_connection(row: &Row) {
    let own = panic_of(Origin::FailedConnection);
    let of_child = in_child(own.clone());
    assert_eq!(find_excuse_of_test(&of_child), Some(Excuse::FailedConnection));
    assert_eq!(find_excuse_of_test(&own), None);

    let mut server = Server {
        state: STARTING,
        ..Server::new()
    };
    assert_eq!(server.crashes(&of_child), row.excuses(Excuse::FailedConnection));
    assert_eq!(server.crashes(&own), CRASH);
    server.is_supervised = true;
    assert_eq!(server.crashes(&own), row.excuses(Excuse::FailedConnection));
    assert_eq!(server.crashes(&panic_of(Origin::Assertion)), CRASH);
    for state in [State::Ready, stopping(TERMINATED)] {
        server.state = state;
        assert_eq!(server.crashes(&own), CRASH);
        assert_eq!(server.crashes(&of_child), CRASH);
    }
}

fn missing_tool(row: &Row) {
    let mut server = Server::new();
    let own = panic_of(Origin::MissingModule);
    let of_child = in_child(own.clone());
    assert_eq!(server.crashes(&of_child), row.excuses(Excuse::MissingTool));
    assert_eq!(find_excuse_of_test(&of_child), Some(Excuse::MissingTool));
    assert_eq!(server.crashes(&own), CRASH);
    assert_eq!(find_excuse_of_test(&own), None);

    // A command that ends with its child has missed the module itself. One that has printed more has gone on.
    let failure = crate::endings::describe_crash(&of_child, "server", simulator::NodeId(0).into(), &[]);
    server.life.last_crash = Some((RecentCrash::new(&of_child, NOW), Judged::Deferred(Box::new(failure))));
    assert_eq!(server.exits(1), Verdict::OfLastCrash);
    let later = JobEnd {
        output_tail: "doing without".to_owned(),
        ..exit(1)
    };
    assert_eq!(server.judge(Ending::Exit(&later)), EXIT);
}

fn ended_by_parent(row: &Row) {
    let aborted = in_child(crash(Cause::EndedByParent(SIGABRT)));
    assert_eq!(Server::new().crashes(&aborted), row.excuses(Excuse::EndedByParent));
    assert_eq!(find_excuse_of_test(&aborted), Some(Excuse::EndedByParent));
    assert_eq!(Server::new().crashes(&in_child(abort())), CRASH);
}

fn not_ready(row: &Row) {
    row.names(READY_WITHIN);
    let mut server = Server {
        state: STARTING,
        ..Server::new()
    };
    assert_eq!(server.judge(Ending::NotReadyAtEnd), row.excuses(Excuse::NotReadyAgain));
    assert_eq!(server.judge(Ending::NotReadyInTime), Verdict::Harmless);
    server.is_upgraded = true;
    assert_eq!(
        server.judge(Ending::NotReadyInTime),
        row.excuses(Excuse::UpgradeNotReady)
    );
    server.is_dependency = true;
    assert_eq!(server.judge(Ending::NotReadyAtEnd), Verdict::Fails(Offence::NotReady));
}

fn client(row: &Row) {
    let of_exit = find_excuse_of_client(Ending::Exit(&exit(1)));
    assert_eq!(of_exit, Some(row.grants(Excuse::ClientExit)));
    let of_silence = find_excuse_of_client(Ending::Unresponsive);
    assert_eq!(of_silence, Some(row.grants(Excuse::ClientSilent)));
    assert_eq!(find_excuse_of_client(Ending::Crash(&abort())), None);
}

/// The failures of a test and of the recovery are no endings of a server. `system_files::known` has their tests.
fn known_outage(row: &Row) {
    let mut server = Server {
        is_supervised: true,
        misses_server: true,
        period: Period::LateRecovery,
        ..Server::new()
    };
    server.history.late_exits = 1;
    assert_eq!(server.exits(1), row.excuses(Excuse::KnownOutage));
    assert_eq!(server.crashes(&abort()), CRASH);
    server.is_supervised = false;
    assert_eq!(server.exits(1), EXIT);
}

const SIGABRT: i32 = 6;
const SIGKILL: i32 = 9;
const SIGSEGV: i32 = 11;

const NOW: LocalTime = LocalTime(60_000_000_000);
const STARTING: State = State::Starting { awaited_until: None };
const TERMINATED: Step = Step::Terminated {
    killed_at: NOW,
    is_grace_short: false,
};

const CRASH: Verdict = Verdict::Fails(Offence::Crash);
const EXIT: Verdict = Verdict::Fails(Offence::Exit);
const CRASH_LOOP: Verdict = Verdict::Fails(Offence::CrashLoop);

/// A [`Standing`] that owns its parts.
struct Server {
    state: State,
    life: Life,
    history: History,
    is_supervised: bool,
    is_dependency: bool,
    is_upgraded: bool,
    follows_disk_error: bool,
    misses_server: bool,
    period: Period,
}

impl Server {
    /// Returns one that is ready, and that no fault has hit.
    fn new() -> Self {
        Self {
            state: State::Ready,
            life: Life::default(),
            history: History::default(),
            is_supervised: false,
            is_dependency: false,
            is_upgraded: false,
            follows_disk_error: false,
            misses_server: false,
            period: Period::Faults,
        }
    }

    fn judge(&self, ending: Ending<'_>) -> Verdict {
        let standing = Standing {
            state: self.state,
            life: &self.life,
            history: &self.history,
            is_supervised: self.is_supervised,
            is_dependency: self.is_dependency,
            is_upgraded: self.is_upgraded,
            follows_disk_error: self.follows_disk_error,
            misses_server: self.misses_server,
            period: self.period,
            now: NOW,
        };
        judge(&standing, ending)
    }

    fn crashes(&self, crash: &Crash) -> Verdict {
        self.judge(Ending::Crash(crash))
    }

    fn exits(&self, code: i32) -> Verdict {
        self.judge(Ending::Exit(&exit(code)))
    }
}

fn ago(nanoseconds: u64) -> LocalTime {
    LocalTime(NOW.0 - nanoseconds)
}

fn stopping(step: Step) -> State {
    let mut state = State::Ready;
    state.stop(step);
    state
}

fn exit(code: i32) -> JobEnd {
    JobEnd {
        end: End::Exited(code),
        output_tail: String::new(),
        output: String::new(),
        explanation: None,
        logged: None,
        gap: None,
        missing_tool: None,
        left_running: Vec::new(),
    }
}

fn crash(cause: Cause) -> Crash {
    Crash {
        job: None,
        child: None,
        cause,
        output_tail: String::new(),
        gap: None,
        connection: Connection::Untried,
        missing_code: None,
    }
}

fn in_child(crash: Crash) -> Crash {
    Crash {
        child: Some("worker".to_owned()),
        ..crash
    }
}

fn signal(number: i32) -> Crash {
    crash(Cause::Signal(FatalSignal {
        number,
        function: None,
        explanation: None,
    }))
}

fn abort() -> Crash {
    signal(SIGABRT)
}

fn invalid_address() -> Crash {
    signal(SIGSEGV)
}

fn exception(origin: Origin, class: &str) -> Panic {
    Panic {
        message: "no room".to_owned(),
        place: "server.py:3".to_owned(),
        class: Some(class.to_owned()),
        origin,
        is_of_thread: false,
    }
}

fn raise(class: &str) -> Crash {
    crash(Cause::Panic(exception(Origin::Program, class)))
}

fn panic_of(origin: Origin) -> Crash {
    crash(Cause::Panic(exception(origin, "Error")))
}

fn in_thread(origin: Origin) -> Crash {
    crash(Cause::Panic(Panic {
        is_of_thread: true,
        ..exception(origin, "Error")
    }))
}
