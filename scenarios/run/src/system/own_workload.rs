//! A workload that a system brings along, for a service that none of the models describes. This is no stable interface.
//!
//! The system draws the operations and judges the history. The engine still paces the clients, records what they do in
//! traces and capsules, and shrinks it. Unless the workload asks for retries, such a client sends each operation once:
//! a refusal is final, and [`Reply::Unknown`] or a timeout leaves the outcome unknown.

use crate::activity::Activity;
pub use crate::operation::record::OperationRecord;
use crate::operation::{Operation, Reply};
use crate::situations::Situations;
use crate::verdict::Failure;
use checker::history::History;
use serde::Serialize;
use serde_json::Value;
use simulator::internal::supervisor::Restart;
use simulator::internal::trace::events::HistoryChecked;
use simulator::{ClientId, Duration, NodeId, Stream, Time};
use squall_scenario::parameters::Parameters;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

/// Your own commands, with the model that they are checked against: what [`System::workload`](super::System::workload)
/// returns. The module `squall::workload` makes one.
#[derive(Clone)]
pub struct Workload(pub(crate) Arc<dyn OwnWorkload>);

impl Workload {
    #[doc(hidden)]
    pub fn from_own(own: Arc<dyn OwnWorkload>) -> Self {
        Self(own)
    }
}

impl From<Workload> for Arc<dyn OwnWorkload> {
    fn from(Workload(own): Workload) -> Self {
        own
    }
}

impl Debug for Workload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Workload").finish_non_exhaustive()
    }
}

/// The operations and the rules of a service.
pub trait OwnWorkload: Send + Sync {
    /// Returns the script of one client.
    fn script(&self, client: ClientId, draw: &Parameters) -> Box<dyn OwnScript>;

    /// Returns whether the operations and replies are those of `workload.model`. The engine then checks the history.
    fn follows_model(&self) -> bool;

    /// Returns whether all operations carry the user's own commands.
    fn carries_commands(&self) -> bool {
        false
    }

    /// Returns whether `workload.keys` means anything for it.
    fn has_keys(&self) -> bool {
        !self.carries_commands()
    }

    /// Returns whether a client tries an operation again under the same sequence number, as the built-in ones do.
    fn retries(&self) -> bool {
        false
    }

    /// Returns why the command that a stored operation carries cannot be sent, with a remedy.
    fn find_unfit_command(&self, _operation: &Operation) -> Option<String> {
        None
    }

    /// Returns whether the scripts draw compare-and-sets that `workload.chained` can chain.
    fn can_chain(&self) -> bool {
        false
    }

    /// Returns the setting, as `key=value`, with which no operation of this kind is drawn.
    fn find_setting_without(&self, _kind: &str) -> Option<&'static str> {
        None
    }

    /// Returns the number of seeds that a sweep runs by default, if the scenario is a long test that is graded by its
    /// figures. A sweep then shows those even if there are faults.
    fn graded_seeds(&self) -> Option<u64> {
        None
    }

    /// Returns the levels of isolation that transactions are held to, which each verdict names.
    fn find_isolation(&self) -> Option<&'static str> {
        None
    }

    /// Returns the options with which `squall check` judges a run's history as the run does, if it can.
    fn check_options(&self) -> Option<String> {
        None
    }

    /// Returns whether this operation belongs in the history even if it was refused.
    fn records_refusal(&self, _operation: &Operation) -> bool {
        false
    }

    /// Returns a history with one operation for each of `records`, in their order.
    fn record(&self, records: &[&OperationRecord]) -> History;

    /// Judges that history.
    fn judge(&self, records: &[&OperationRecord], history: &History) -> Option<Failure>;

    /// Like [`judge`](Self::judge), and also returns the verdict for the trace. There is one clue for each record.
    fn judge_with_clues(
        &self,
        records: &[&OperationRecord],
        history: &History,
        _clues: &[OrderClue],
    ) -> (Option<Failure>, Option<HistoryChecked>) {
        (self.judge(records, history), None)
    }

    /// Adds to the failure of a history what the operations that were refused have to do with it. `records` has those
    /// too, and `find_code` returns the [code](OwnScript::find_error_code) of one.
    fn explain_refusals(
        &self,
        _records: &[OperationRecord],
        _find_code: &dyn Fn(&OperationRecord) -> Option<u64>,
        _failure: &mut Failure,
    ) {
    }

    /// Decides whether `restarts`, which are in order, explain the `failure` of a run. `records` has all operations,
    /// and `judge` checks any others as the run has checked those.
    fn excuse(
        &self,
        _failure: &Failure,
        _records: &[OperationRecord],
        _restarts: &[Restart],
        _judge: &dyn Fn(&[OperationRecord]) -> Option<Failure>,
    ) -> Option<Loss> {
        None
    }

    /// Returns the history of a run with a [loss](Self::excuse), if a history can say what the `restarts` excuse.
    fn record_excused(&self, _records: &[OperationRecord], _restarts: &[Restart]) -> Option<History> {
        None
    }

    /// Returns whether `judge` may blame a correct system for a history that ends early, as by missing a last read.
    fn needs_whole_run(&self) -> bool {
        true
    }

    /// Returns what a run has cost, or `None` if no operation has completed.
    fn measure(&self, run: &MeasuredRun<'_>) -> Option<Figures>;
}

/// What becomes of a wrong history, after a restart that the system has not claimed to survive.
#[derive(Debug)]
pub enum Loss {
    /// The restart explains it, and the system has said that it may lose writes there.
    Allowed,
    /// The restart explains it, but the system has not said what it may lose. The run ends with this doubt.
    Unclaimed(Failure),
    /// The history has this failure, whatever the restart has lost.
    Unexplained(Failure),
}

/// What the run has seen of when an operation took effect. It suggests orders to try, and decides no verdict.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct OrderClue {
    /// The place in the system's order at which a node has reported its effect.
    pub place: Option<u64>,
    /// The first event in which a node got a request of its client, while it was in flight.
    pub first_arrival: Option<u64>,
    /// The last such event.
    pub last_arrival: Option<u64>,
}

/// What the faults of a run have left behind.
#[derive(Clone, Copy, Debug, Default)]
pub struct Aftermath {
    /// When they ended.
    pub faults_end: Time,
    /// From when no held thread, no clock that was set back and no queue of messages holds the nodes up.
    pub calm_from: Time,
    /// Whether any has struck.
    pub has_faults: bool,
}

/// Generates the operations of one client. A `Client` holds it, and so has only the auto traits that are named here.
pub trait OwnScript: Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Draws an operation of the fault phase. A capsule has those written down, so this may never be called.
    fn draw(&mut self, stream: &mut Stream) -> Operation;

    /// Returns the operation to send in place of one that a capsule has stored.
    fn renew(&self, stored: &Operation) -> Operation {
        stored.clone()
    }

    /// Learns of an operation that the client begins, whether it was drawn or stored.
    fn note_invoked(&mut self, _operation: &Operation) {}

    /// Returns the operation to invoke again in the fault phase, because its outcome is unknown, and the pause before
    /// that. A capsule does not store such a repeat, so a replay makes it only if it is still called for.
    fn find_repeat(&self) -> Option<(Operation, Duration)> {
        None
    }

    /// Learns what the faults have left behind, when they end.
    fn note_aftermath(&mut self, _aftermath: Aftermath) {}

    /// Learns whether a process has yet to come back from a restart, before each call of [`find_due`](Self::find_due).
    fn note_restarting(&mut self, _is_restarting: bool) {}

    /// Draws the pause before the next operation of the fault phase, unless `workload.think` decides it.
    fn draw_pause(&mut self, _now: Time, _stream: &mut Stream) -> Option<Duration> {
        None
    }

    /// Returns the node that gets all operations of the fault phase, if the client never tries another.
    fn home(&self) -> Option<NodeId> {
        None
    }

    /// Returns how long the client waits after the faults have ended, before its last operations.
    fn wait(&self) -> Duration;

    /// Returns when the next of the last operations is due. If that is after `now`, the client asks again then.
    fn find_due(&mut self, faults_end: Time, _now: Time) -> Time {
        faults_end + self.wait()
    }

    /// Returns the next of the last operations, and the node that must answer it, if it matters. The script moves on
    /// when it reads a reply.
    fn draw_last(&mut self) -> Option<(Operation, Option<NodeId>)>;

    /// Returns a measure of the last operations that are left, which is 0 once there are none.
    fn count_left(&self) -> usize;

    /// Reads what [`System::answer`](super::System::answer) made of a response, and returns the reply to record.
    ///
    /// # Errors
    /// Says how the response does not fit the operation, in words that follow "the answer".
    fn read_reply(&mut self, operation: &Operation, reply: Reply) -> Result<Reply, String>;

    /// Returns the code of the error with which an operation was first refused, if errors have codes.
    fn find_error_code(&self, _operation: &Operation) -> Option<u64> {
        None
    }

    /// Returns whether an operation may change something, so that its failure counts towards an outage.
    fn is_write(&self, operation: &Operation) -> bool {
        operation.is_write()
    }

    /// Returns an operation for the trace: an object with its name in `op`.
    fn show_operation(&self, operation: &Operation) -> Value;

    /// Returns the kind of an operation, under which it is counted.
    fn name_kind(&self, operation: &Operation) -> String {
        self.show_operation(operation)["op"].as_str().unwrap_or("?").to_owned()
    }

    /// Returns a reply for the trace.
    fn show_reply(&self, reply: &Reply) -> Value;

    /// Returns a script that continues like this one.
    fn copy(&self) -> Box<dyn OwnScript>;
}

/// A run in which all clients have finished, and no check has failed.
#[derive(Debug)]
#[non_exhaustive]
pub struct FinishedRun<'a> {
    /// All operations in the order of their calls, including those that were refused.
    pub records: &'a [OperationRecord],
    /// The history that was checked.
    pub history: &'a History,
    /// How often each situation was reached.
    pub situations: &'a Situations,
    /// The counts of [`activity`](crate::run::activity).
    pub activity: &'a Activity,
}

/// The parts of a run's report from which its [`Figures`] are computed.
#[derive(Debug)]
#[non_exhaustive]
pub struct MeasuredRun<'a> {
    /// The number of nodes, including spares.
    pub nodes: u16,
    /// The history that was checked.
    pub history: &'a History,
    /// How often each situation was reached.
    pub situations: &'a Situations,
    /// The counts of [`activity`](crate::run::activity).
    pub activity: &'a Activity,
}

/// Measurements of one run.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Figures {
    /// The figures by name, for JSON.
    #[serde(flatten)]
    pub values: BTreeMap<&'static str, u64>,
    /// The same in words.
    #[serde(skip)]
    pub phrases: Vec<String>,
}
