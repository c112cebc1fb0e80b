//! Turns the end of a guest (a running copy of the user's program), or a line that it must not write, into the failure
//! of the run.

use super::reports::Objection;
use super::{Ctx, Node, RESTART_AFTER};
use crate::guest::{Ending, SocketUse, Stop};
use crate::text::{CHARS_SHOWN, quote};
use squall_base::names::{UNSUPPORTED, intern};
use squall_hosting::incidents::Excuse;
use squall_hosting::is_recent;
use squall_hosting::panics::{go, python};
use squall_run::prelude::*;
use squall_run::verdict::{Failure, FailureKind, LINE_PROTOCOL};
use std::collections::VecDeque;

/// How much of a guest's last output a failure shows. Go's report of a panic begins with what matters.
const LINES_KEPT: usize = 200;
const LINES_SHOWN: usize = 16;

/// What Rust's `std::thread::spawn` panics with.
const RUST_SPAWN_FAILED: &str = "failed to spawn thread";

/// The property that a program keeps running, and reports no failure of its own.
pub(crate) const PROGRAM: &str = "program";

/// The last lines of a guest's standard error.
#[derive(Debug, Default)]
pub(super) struct OutputTail(VecDeque<String>);

impl OutputTail {
    /// Keeps a line. Returns an exception with its place, if this line ends a traceback of Python.
    pub(super) fn push(&mut self, line: &str) -> Option<String> {
        let logged = python::read_logged(self.0.iter().map(String::as_str), line);
        let exception = logged.map(|it| format!("{} ({})", quote(&it.message), quote(&it.place)));
        // Once the queue is full, the oldest line's memory is reused.
        let mut kept = match self.0.len() {
            LINES_KEPT => self.0.pop_front().unwrap_or_default(),
            _ => String::new(),
        };
        // Keep one character (up to 4 bytes) more than is shown, so that `quote` still marks a long line as cut.
        line[..line.floor_char_boundary(CHARS_SHOWN + 4)].clone_into(&mut kept);
        self.0.push_back(kept);
        exception
    }

    /// Returns the place of the line with which Go's runtime begins its report.
    fn find_panic(&self) -> Option<usize> {
        self.0.iter().rposition(|line| go::begins(line))
    }

    /// Returns the start of Go's report of a panic, or else the last lines, under a heading.
    fn show(&self, node: NodeId) -> String {
        let first = self.find_panic().unwrap_or(self.0.len().saturating_sub(LINES_SHOWN));
        let lines = self.0.range(first..).take(LINES_SHOWN);
        let lines: String = lines.map(|line| format!("  {}\n", quote(line))).collect();
        if lines.is_empty() {
            lines
        } else {
            format!("The last output of {node} on standard error:\n{lines}")
        }
    }
}

/// What is wrong with a node.
#[derive(Debug)]
pub(super) struct Fault {
    property: &'static str,
    rule: &'static str,
    kind: FailureKind,
    /// Completes a sentence that begins with the node's name, unless it `is_sentence` itself.
    what: String,
    is_sentence: bool,
    /// What is known of a crash, beside the last lines of standard error.
    report: String,
}

impl Fault {
    fn of_program(rule: &'static str, kind: FailureKind, what: String) -> Self {
        Self {
            property: PROGRAM,
            rule,
            kind,
            what,
            is_sentence: false,
            report: String::new(),
        }
    }

    pub(super) fn of_protocol(rule: &'static str, what: String) -> Self {
        Self {
            property: LINE_PROTOCOL,
            ..Self::of_program(rule, FailureKind::Safety, what)
        }
    }

    /// Classifies a guest's end. Only its last lines tell a panic of Go from another exit.
    pub(super) fn of_ending(ending: Ending, tail: &OutputTail) -> Self {
        match (ending, tail.find_panic()) {
            (Ending::Exit(_), Some(line)) => {
                let what = format!("stopped with \"{}\"", quote(&tail.0[line]));
                Self::of_program("panic", FailureKind::Panic, what)
            }
            (Ending::Exit(what), None) => Self::of_program("exit", FailureKind::Panic, what),
            (Ending::Trap(what), _) if tail.0.iter().any(|line| line.contains(RUST_SPAWN_FAILED)) => {
                let what =
                    format!("{what}. A module has no threads: wait for input and timers in one loop, with `poll`");
                Self::of_program("trap", FailureKind::Panic, what)
            }
            (Ending::Trap(what), _) => Self::of_program("trap", FailureKind::Panic, what),
            (Ending::Panic(what), _) => Self::of_program("panic", FailureKind::Panic, what),
            (Ending::Memory(what), _) => Self::of_program("memory", FailureKind::Panic, what),
            (Ending::Endless(what), _) => Self::of_program("endless", FailureKind::Liveness, what),
            (Ending::Flood(what), _) => Self::of_protocol("flood", what),
            (Ending::Unfit(what), _) => Self::of_protocol("unfit-report", what),
            (Ending::Unavailable(what), _) => Self::of_program("unavailable", FailureKind::Inconclusive, what),
            // A program's signatures are the same whether it runs on a simulated Linux or not.
            (Ending::Halted(failure), _) => {
                let is_endless = failure.kind == FailureKind::Liveness;
                let rule = if is_endless { "endless" } else { "unavailable" };
                Self {
                    is_sentence: true,
                    ..Self::of_program(rule, failure.kind, failure.message)
                }
            }
        }
    }

    /// `line` is the report that was objected to.
    pub(super) fn of_objection(objection: Objection, line: &str) -> Self {
        match objection {
            Objection::Unfit(why) => {
                let what = format!(
                    "sent `squall` a report that does not fit ({}): {}",
                    quote(&why),
                    quote(line)
                );
                Self::of_protocol("unfit-report", what)
            }
            Objection::Failed(text) => {
                Self::of_program("assertion", FailureKind::Safety, format!("reports: {}", quote(&text)))
            }
            Objection::Differs(what) => Self::of_program("decisions-differ", FailureKind::Safety, quote(&what)),
        }
    }
}

impl Node {
    /// Handles the guest's end: a restart if its disk has just failed, and otherwise a fault of the program.
    pub(super) fn end(&mut self, ending: Ending, ctx: &mut Ctx<'_>) {
        self.guest = None;
        match ending {
            // Stopping is the right answer to an error of the disk.
            Ending::Exit(_) | Ending::Trap(_) if is_recent(self.disk.failed_at, ctx.now()) => {
                self.excuse(Excuse::DiskError, ctx);
                ctx.restart(RESTART_AFTER);
            }
            // The machine can trace no process, which is no fault of the node.
            Ending::Halted(failure) if failure.is_failed_boot() => squall_run::panics::raise(*failure),
            ending => self.fault = Some(Fault::of_ending(ending, &self.output_tail)),
        }
    }

    /// Ends the guest for the first of its crashes that has no excuse, and returns whether there was one.
    pub(super) fn judge_crashes(&mut self, stop: &Stop, ctx: &Ctx<'_>) -> bool {
        let follows_disk_error = is_recent(self.disk.failed_at, ctx.now());
        for crash in std::mem::take(&mut self.output.crashes) {
            let excuse = if follows_disk_error {
                crash.excuse_after_disk_error
            } else {
                crash.excuse
            };
            let (ending, identity) = match (excuse, stop, crash.ending) {
                // The end is counted in its place.
                (Some(Excuse::DiskError), Stop::Ended(_), _) => continue,
                (Some(excuse), ..) => {
                    self.excuse(excuse, ctx);
                    continue;
                }
                (None, _, of_gap @ Ending::Halted(_)) => (of_gap, None),
                // Signatures are named after how the program has ended, if it has.
                (None, Stop::Ended(own @ (Ending::Exit(_) | Ending::Trap(_))), _) => (own.clone(), None),
                (None, _, of_crash) => (of_crash, Some(crash.identity)),
            };
            let mut fault = Fault::of_ending(ending, &self.output_tail);
            fault.report = format!("{}\n", crash.report);
            if let Some(identity) = identity {
                fault.rule = intern(&format!("{}/{identity}", fault.rule));
                // The node has survived it, so the run can go on.
                let failure = Failure::new(fault.kind, fault.property, fault.rule, String::new());
                if self
                    .config
                    .shared()
                    .incidents
                    .admit(&failure, &self.config.known_failures)
                {
                    continue;
                }
            }
            self.guest = None;
            self.fault = Some(fault);
            return true;
        }
        false
    }

    fn excuse(&self, excuse: Excuse, ctx: &Ctx<'_>) {
        self.config.shared().incidents.excuse(&ctx.id().to_string(), excuse);
    }

    /// Adds the errors and exceptions of all nodes to a run's failure. A node survives those, so no verdict names them.
    pub(crate) fn explain_errors(&self, failure: &mut Failure) {
        // A failure of that property already shows the node's standard error.
        if failure.property == PROGRAM {
            return;
        }
        let is_unserved = failure.signature.ends_with("not-served");
        let remarks = self.config.shared().ledger.take_remarks(is_unserved);
        let is_line_open = !failure.details.is_empty() && !failure.details.ends_with('\n');
        if is_line_open && !remarks.is_empty() {
            failure.details.push('\n');
        }
        failure.details += &remarks;
    }

    /// Adds this node's use of sockets to a run's failure, and returns whether there was any to add.
    ///
    /// A socket alone is no failure, since a correct node may serve a profiler or send metrics.
    pub(crate) fn explain_sockets(&self, id: NodeId, failure: &mut Failure) -> bool {
        let Some(call) = &self.output.socket_call else {
            return false;
        };
        // Listening matters only if the node expects its requests there, and so has not answered `init`.
        let awaits_setup = !self.setup.is_empty() && self.fault.is_none();
        if call.usage == SocketUse::Listens && !awaits_setup {
            return false;
        }
        let note = format!(
            "{id} called {}, but in a module `net` reaches no other node and no client",
            call.place
        );
        // If the nodes also exchange ordinary messages, the failure stands, and the socket is only a hint.
        if self.config.shared().has_messages {
            failure.details += &format!("{note}.\n");
            return true;
        }
        // Otherwise they seem to rely on sockets, which are not simulated, so the failure proves no bug.
        let message = format!(
            "the nodes sent each other nothing. {note}. Exchange messages as lines on standard input and output"
        );
        *failure = Failure {
            event: failure.event,
            time: failure.time,
            details: format!(
                "The run ended in {}: {}\n{}",
                failure.signature, failure.message, failure.details
            ),
            ..Failure::new(FailureKind::Inconclusive, UNSUPPORTED, "sockets", message)
        };
        true
    }
}

/// The property that no node has a fault under this name.
#[derive(Clone)]
pub(crate) struct Unbroken(pub &'static str);

impl Property<Node> for Unbroken {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else { return Ok(()) };
        match node.fault.as_ref().filter(|fault| fault.property == self.0) {
            Some(Fault {
                rule,
                kind,
                what,
                is_sentence,
                report,
                ..
            }) => {
                let message = if *is_sentence {
                    what.clone()
                } else {
                    format!("{id} {what}")
                };
                let broken = Broken::new(rule, message).of(id);
                Err(broken.reported_as(*kind, format!("{report}{}", node.output_tail.show(id))))
            }
            None => Ok(()),
        }
    }
}
