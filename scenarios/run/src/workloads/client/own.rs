//! What a client does differently if it follows the script of a system's [own workload](crate::system::own_workload).
//!
//! That script is a generator of operations which the system under test supplies, and it also interprets the replies.
//! After the faults have ended, it yields the *last operations*, each of which is invoked anew until it has a result.

use super::{ActorContext, Client, OperationRecord, operation_to_json};
use crate::operation::{Operation, Reply};
use crate::system::caller::Caller;
use crate::system::own_workload::{Aftermath, OwnScript, OwnWorkload};
use crate::system::{Answer, Runnable};
use crate::workloads::chains::Chains;
use crate::workloads::history::count_read_bytes;
use serde_json::Value;
use simulator::internal::trace::events::Return;
use simulator::{ClientId, Duration, Time, Topic};
use squall_scenario::parameters::Parameters;
use std::borrow::Cow;

/// The pause before one of the last operations is tried again.
const PAUSE: Duration = Duration::from_millis(50);
/// How often a client that holds its last operations asks whether the stopped processes are back.
const HOLD: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(super) struct OwnPart {
    pub script: Box<dyn OwnScript>,
    /// Whether an operation is tried again under the same sequence number.
    pub retries: bool,
    /// Whether the system takes only its user's own commands, and none of the built-in operations.
    pub carries_commands: bool,
    /// Set when one of the last operations is invoked. Cleared by its result, or by the pause before the next try.
    must_pause: bool,
    /// Until when it has last held its last operations for a stopped process.
    held_until: Option<Time>,
    /// Why a response was no valid answer to its operation.
    misfit: Option<String>,
    /// The places in the client's history of the operations that only [repeat](OwnScript::find_repeat) another.
    repeats: Vec<usize>,
}

impl Clone for OwnPart {
    fn clone(&self) -> Self {
        Self {
            script: self.script.copy(),
            retries: self.retries,
            carries_commands: self.carries_commands,
            must_pause: self.must_pause,
            held_until: self.held_until,
            misfit: self.misfit.clone(),
            repeats: self.repeats.clone(),
        }
    }
}

impl Client {
    /// Makes the client follow its script of `workload`.
    pub(crate) fn follow(&mut self, workload: &dyn OwnWorkload, id: ClientId, draw: &Parameters) {
        if !workload.retries() {
            // The only attempt gets the whole timeout.
            self.config.attempt = self.config.timeout;
        }
        // A script has writes whatever `workload.mix` says, and its values need not be texts that can be empty.
        if self.config.chains.is_some() {
            self.config.chains = (!workload.carries_commands()).then(|| Chains::new(true));
        }
        self.own = Some(Box::new(OwnPart {
            script: workload.script(id, draw),
            retries: workload.retries(),
            carries_commands: workload.carries_commands(),
            must_pause: false,
            held_until: None,
            misfit: None,
            repeats: Vec::new(),
        }));
    }

    /// Returns whether the client sends the user's own commands.
    pub(crate) fn has_own_commands(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.carries_commands)
    }

    /// Returns whether the operation at this place of its history only repeats the one before it.
    pub(crate) fn is_repeat(&self, place: usize) -> bool {
        self.own
            .as_ref()
            .is_some_and(|own| own.repeats.binary_search(&place).is_ok())
    }

    /// Returns the pause before the last operation is invoked again, if it is.
    pub(super) fn find_pause_before_repeat(&self) -> Option<Duration> {
        Some(self.own.as_ref()?.script.find_repeat()?.1)
    }

    /// Returns the last operation if it is to be invoked again, and notes that the next one is a repeat.
    pub(super) fn take_repeat(&mut self) -> Option<Operation> {
        let own = self.own.as_mut()?;
        let (operation, _) = own.script.find_repeat()?;
        own.repeats.push(self.history.len());
        Some(operation)
    }

    /// Tells its script what the faults have left behind.
    pub(crate) fn note_aftermath(&mut self, aftermath: Aftermath) {
        if let Some(own) = &mut self.own {
            own.script.note_aftermath(aftermath);
        }
    }

    /// Returns how long it waits after the faults, before its last operations.
    pub(crate) fn wait_before_last(&self) -> Duration {
        self.own.as_ref().map_or(Duration::ZERO, |own| own.script.wait())
    }

    /// Returns until when it has last held its last operations for a stopped process.
    pub(crate) fn held_until(&self) -> Option<Time> {
        self.own.as_ref()?.held_until
    }

    /// Returns what was wrong with the response to the operation in flight, if anything.
    pub(crate) fn misfit(&self) -> Option<&str> {
        self.own.as_ref()?.misfit.as_deref()
    }

    /// Returns the code of the error with which an operation was refused, if the client's script knows one.
    pub(crate) fn find_error_code(&self, operation: &Operation) -> Option<u64> {
        self.own.as_ref()?.script.find_error_code(operation)
    }

    /// Describes the operation that the client is waiting for, in words that can follow "to".
    pub(crate) fn describe_request(&self) -> Option<String> {
        let operation = match self.waits_for() {
            Some(operation) => operation,
            // Between two tries of one of the last operations nothing is in flight, but the client is still waiting.
            None if self.own.is_some() && !self.has_served() => {
                let last = self.history.last()?;
                // After its last write, it only waits for those of the other clients.
                let has_written = self.is_write(&last.operation) && last.returned.is_some() && !last.is_refused();
                (!has_written).then_some(&last.operation)?
            }
            None => return None,
        };
        Some(match &self.own {
            Some(_) => self.name_kind(operation).into_owned(),
            None => operation.to_string(),
        })
    }

    /// Returns the kind of an operation, such as `cas`.
    #[inline]
    pub(crate) fn name_kind(&self, operation: &Operation) -> Cow<'static, str> {
        if let Some(own) = &self.own {
            return Cow::Owned(own.script.name_kind(operation));
        }
        Cow::Borrowed(match operation {
            Operation::Read { .. } => "read",
            Operation::Write { .. } => "write",
            Operation::Cas { .. } => "cas",
            Operation::Append { .. } => "append",
            Operation::Call { call, .. } => call.name(),
            _ => "command",
        })
    }

    pub(super) fn show_operation(&self, operation: &Operation) -> Value {
        match &self.own {
            Some(own) => own.script.show_operation(operation),
            None => operation_to_json(operation),
        }
    }

    /// Has the script read a reply, and ends the operation. A reply that does not fit is kept for the run to report.
    pub(super) fn take_own_reply<S: Runnable>(&mut self, answer: Answer, ctx: &mut ActorContext<'_, '_, S>) {
        let (Some(own), Some(current)) = (&mut self.own, &self.current) else {
            return;
        };
        match own.script.read_reply(&current.operation, answer.reply) {
            Err(misfit) => own.misfit = Some(misfit),
            Ok(Reply::Unknown | Reply::Expired) => self.end_as_unknown(ctx),
            Ok(reply @ (Reply::Refused | Reply::NotLeader { .. })) => self.end_as_refused(reply, ctx),
            Ok(reply) => {
                own.must_pause = false;
                let end = ctx.tell(|| Return {
                    process: self.process.into(),
                    reply: own.script.show_reply(&reply),
                });
                // `to_serve` is set once the last operations have begun. A result then shows that the cluster serves
                // again.
                self.served_fresh = self.to_serve.is_some();
                self.value_bytes += count_read_bytes(&reply) as u64;
                let record = self.record(current.clone(), Some((ctx.now(), reply)));
                self.history.push(OperationRecord {
                    end: Some(end),
                    applied: answer.applied,
                    ..record
                });
                self.current = None;
                self.pause(ctx);
            }
        }
    }

    /// Starts the next of the last operations, or waits until it is due.
    pub(super) fn serve_own<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let Some(own) = &mut self.own else { return };
        let now = ctx.now();
        // A process that is slow to stop still serves what it is about to lose.
        if ctx.line.caller.awaits_stopped_process() && (self.to_serve.is_none() || own.script.count_left() > 0) {
            own.held_until = Some(now + HOLD);
            return ctx.set_timer(own.held_until);
        }
        own.script.note_restarting(ctx.line.caller.is_cluster_restarting());
        // The script may give the cluster time to settle after the faults. A try without a result is followed by a
        // pause too.
        let begin = own.script.find_due(self.config.faults_end, now);
        if now < begin || std::mem::take(&mut own.must_pause) {
            return ctx.set_timer(Some(begin.max(now + PAUSE.max(self.config.retry_pause))));
        }
        // A list in `to_serve` marks that the last operations have begun. It stays empty, since the script holds them.
        let is_first = self.to_serve.replace(Vec::new()).is_none();
        if is_first {
            // Record the random draws from here on apart from those of the fault phase, which a stored run omits.
            ctx.stream().topic(Topic::Serve);
        }
        if let Some((operation, node)) = own.script.draw_last() {
            // `take_own_reply` clears this if the operation gets a result.
            own.must_pause = true;
            self.node = node.unwrap_or(self.node);
            // A client that retries never gives up now, like a built-in one.
            let give_up = (!own.retries).then(|| now + self.config.timeout);
            self.invoke(operation, give_up, ctx);
        }
    }
}
