//! A node's dealings with clients: it passes replies on, and tells what Maelstrom would reject. It also records what
//! became of each request in the ledger, from which the run's availability is computed.

use super::failure::Fault;
use super::ledger::Answer;
use super::line::{Envelope, Line, parse_name};
use super::{Ctx, Node, grading, services, setup};
use crate::maelstrom::schema;
use crate::text::quote;
use simulator::ClientId;
use squall_hosting::workload::Service;
use squall_hosting::workload::protocol::{KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};
use squall_run::binding;
use squall_run::system::own_workload::FinishedRun;
use squall_run::verdict::Failure;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// This many replies of one type may lack `in_reply_to` before that is a failure.
const UNNUMBERED_MAX: u32 = 5;

/// Shows the first warning on each subject. The text quotes the program, so there could be any number of them.
fn warn(subject: &'static str, what: &str) {
    static SUBJECTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    if SUBJECTS.lock().unwrap_or_else(PoisonError::into_inner).insert(subject) {
        binding::warn_once(&format!("a node {what}, which Maelstrom rejects"));
    }
}

impl Node {
    pub(crate) fn grade(&self, run: &FinishedRun<'_>) -> Option<Failure> {
        grading::grade(self.config.settings()?, &self.config.shared().ledger, run)
    }

    pub(super) fn note_request(&self, client: ClientId, request: &Line, ctx: &Ctx<'_>) {
        self.config.shared().ledger.extend_silence(ctx.id(), ctx.now());
        if self
            .config
            .settings()
            .is_some_and(|settings| settings.availability.is_some())
        {
            let id = (client.0.into(), request.body()["msg_id"].as_u64().unwrap_or_default());
            self.config.shared().ledger.note_request(id, ctx.id(), ctx.now());
        }
    }

    /// Sends a reply to a client. Fails if the replies of one type never say which request they answer.
    pub(super) fn respond(&mut self, client: ClientId, reply: &Line, ctx: &mut Ctx<'_>) -> Result<(), Fault> {
        ctx.respond(client, reply.clone());
        let is_numbered = reply.text().contains("in_reply_to");
        if is_numbered {
            self.note_reply(client, reply, ctx);
        }
        // Clients ignore a message without `in_reply_to`, so a stray one is harmless. Only types that end in `_ok` are
        // counted, and a single proper reply clears its type for good (`None`).
        let count = self.unnumbered.entry(reply.kind).or_insert(Some(0));
        *count = match *count {
            Some(so_far) if reply.kind.ends_with("_ok") && !is_numbered => Some(so_far + 1),
            _ => None,
        };
        if *count == Some(UNNUMBERED_MAX) {
            let what = format!(
                "keeps writing to clients without `in_reply_to`: {}",
                quote(reply.text())
            );
            return Err(Fault::of_protocol("no-in-reply-to", what));
        }
        Ok(())
    }

    /// Writes into the ledger whether a reply is a result, an error, or one that Maelstrom would reject.
    fn note_reply(&self, client: ClientId, reply: &Line, ctx: &Ctx<'_>) {
        let Some(settings) = self.config.settings() else { return };
        let ledger = &mut self.config.shared().ledger;
        ledger.end_silence(ctx.id());
        // In Maelstrom such a reply spoils only its own operation, so it is no failure yet.
        let objection = schema::find_objection(settings.workload.service, reply.kind, reply.body_text());
        if let Some(objection) = &objection {
            warn(reply.kind, &format!("sent a reply `{}` that {objection}", reply.kind));
        }
        ledger.note_reply(reply.kind, objection.as_ref());
        // Unless availability is demanded, only errors are worth parsing: a failure's report quotes the last one.
        if settings.availability.is_none() && reply.kind != "error" {
            return;
        }
        let body = reply.body();
        // That a key is missing or has another value is an ordinary result of a store.
        let is_result = settings.workload.service == Service::LinKv
            && matches!(body["code"].as_u64(), Some(KEY_DOES_NOT_EXIST | PRECONDITION_FAILED));
        let answer = match objection {
            Some(objection) if settings.is_strict => Answer::Rejected(objection),
            _ if body["type"] == "error" && !is_result => {
                ledger.note_error(ctx.id(), reply.body_text());
                Answer::Error(reply.body_text().to_owned())
            }
            _ => Answer::Result,
        };
        let id = (client.0.into(), body["in_reply_to"].as_u64().unwrap_or_default());
        ledger.note_answer(id, ctx.now(), answer);
    }

    /// Looks for three mistakes that would abort a test in Maelstrom: an unknown `src`, an extra field beside the body,
    /// and a malformed `topology_ok`. `text` is the whole line.
    pub(super) fn check_envelope(&self, envelope: &Envelope<'_>, text: &str, ctx: &Ctx<'_>) -> Result<(), Fault> {
        // Maelstrom does not have these addresses, so its rules do not apply to them.
        if matches!(&*envelope.dest, "squall" | "disk") {
            return Ok(());
        }
        let source = &*envelope.src;
        let is_known = parse_name(source, 'n', ctx.nodes().len() as u16).is_some()
            || parse_name(source, 'c', self.config.clients).is_some()
            || source == setup::name_client(self.config.clients)
            || services::NAMES.contains(&source);
        if !is_known {
            self.fail_or_warn(
                "src",
                &format!("sent a message whose `src` is \"{}\"", quote(source)),
                text,
            )?;
        }
        if envelope.has_spare_field {
            self.fail_or_warn(
                "envelope",
                "sent a message with a field beside `src`, `dest`, `body` and an integer `id`",
                text,
            )?;
        }
        if envelope.dest == setup::name_client(self.config.clients)
            && envelope.body()["type"] == "topology_ok"
            && let Some(objection) = schema::find_objection(Service::Broadcast, "topology_ok", envelope.body_text())
        {
            self.fail_or_warn(
                "topology_ok",
                &format!("sent a reply `topology_ok` that {objection}"),
                text,
            )?;
        }
        Ok(())
    }

    /// Fails with `what` under `system.strict`, and otherwise warns of it.
    fn fail_or_warn(&self, subject: &'static str, what: &str, line: &str) -> Result<(), Fault> {
        if self.config.settings().is_some_and(|settings| settings.is_strict) {
            let what = format!("{what}, which Maelstrom rejects (`system.strict`): {}", quote(line));
            return Err(Fault::of_protocol("rejected", what));
        }
        warn(subject, what);
        Ok(())
    }
}
