//! What a client does differently if it follows the script of a system's [own workload](crate::system::own_workload).

use super::{ActorContext, Client, OperationRecord, json};
use crate::operation::{Operation, Reply};
use crate::system::System;
use crate::system::own_workload::OwnScript;
use serde_json::Value;
use simulator::trace::events::Return;
use simulator::{Duration, Topic};
use std::borrow::Cow;

/// The pause before one of the last operations is tried again.
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(super) struct OwnPart {
    pub script: Box<dyn OwnScript>,
    /// Whether the last operation that was invoked has had no result, and no pause has followed it.
    has_failed: bool,
    /// What was wrong with a response.
    misfit: Option<String>,
}

impl Clone for OwnPart {
    fn clone(&self) -> Self {
        Self {
            script: self.script.copy(),
            has_failed: self.has_failed,
            misfit: self.misfit.clone(),
        }
    }
}

impl Client {
    /// Makes the client follow `script`. It sends each operation once, so that attempt gets the whole timeout.
    pub(crate) fn follow(&mut self, script: Box<dyn OwnScript>) {
        self.config.attempt = self.config.timeout;
        self.own = Some(Box::new(OwnPart {
            script,
            has_failed: false,
            misfit: None,
        }));
    }

    /// Returns what was wrong with the response to the operation in flight, if anything.
    pub(crate) fn misfit(&self) -> Option<&str> {
        self.own.as_ref()?.misfit.as_deref()
    }

    /// Describes the operation that the client is waiting for, in words that can follow "to".
    pub(crate) fn describe_request(&self) -> Option<String> {
        let operation = self.waits_for().or_else(|| {
            // Between two tries of one of its last operations, it is still waiting.
            let last = self
                .history
                .last()
                .filter(|_| self.own.is_some() && !self.has_served())?;
            Some(&last.operation)
        })?;
        Some(match &self.own {
            Some(_) => self.name_kind(operation).into_owned(),
            None => operation.to_string(),
        })
    }

    /// Returns the kind of an operation, such as `cas`.
    #[inline]
    pub(crate) fn name_kind(&self, operation: &Operation) -> Cow<'static, str> {
        if let Some(own) = &self.own {
            let shown = own.script.show_operation(operation);
            return Cow::Owned(shown["op"].as_str().unwrap_or("?").to_owned());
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
            None => json(operation),
        }
    }

    /// Has the script read a reply, and ends the operation. A reply that does not fit is kept for the run to report.
    pub(super) fn take_own_reply<S: System>(&mut self, reply: Reply, ctx: &mut ActorContext<'_, '_, S>) {
        let (Some(own), Some(current)) = (&mut self.own, &self.current) else {
            return;
        };
        match own.script.read_reply(&current.operation, reply) {
            Err(misfit) => own.misfit = Some(misfit),
            Ok(Reply::Unknown | Reply::Expired) => self.outcome_unknown(ctx),
            Ok(reply @ (Reply::Refused | Reply::NotLeader { .. })) => self.refused(reply, ctx),
            Ok(reply) => {
                own.has_failed = false;
                let end = ctx.tell(|| Return {
                    process: self.process.into(),
                    reply: own.script.show_reply(&reply),
                });
                self.served_fresh = self.to_serve.is_some();
                let record = self.record(current, Some((ctx.now(), reply)));
                self.history.push(OperationRecord {
                    end: Some(end),
                    ..record
                });
                self.current = None;
                self.pause(ctx);
            }
        }
    }

    /// Starts the next of the last operations, or waits until it is due.
    pub(super) fn serve_own<S: System>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let Some(own) = &mut self.own else { return };
        let now = ctx.now();
        let begin = self.config.faults_end + own.script.wait();
        if now < begin || std::mem::take(&mut own.has_failed) {
            return ctx.set_timer(Some(begin.max(now + PAUSE)));
        }
        if self.to_serve.replace(Vec::new()).is_none() {
            ctx.stream().topic(Topic::Serve);
        }
        if let Some((operation, node)) = own.script.draw_last() {
            // Until a result says otherwise.
            own.has_failed = true;
            self.node = node.unwrap_or(self.node);
            self.invoke(operation, Some(now + self.config.timeout), ctx);
        }
    }
}
