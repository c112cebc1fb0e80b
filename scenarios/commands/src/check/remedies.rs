//! Finds whole commands for a history that was refused.
//!
//! It does what the user would: follows the remedies of the error, tries again, and follows the next. A command is
//! offered with its verdict only after it has been run as it is printed.
//!
//! Likely options are tried one after another. This search ends after 48 attempts or 48 MiB of text. Like the search
//! for a misspelt name, it needs a file, or a pipe of less than 4 MiB.

use crate::check::args::{AUTO, CheckArgs};
use crate::check::attempt::{Refused, Session};
use checker::history::{HistoryError, Op, Output};
use checker_readings::mapping::Remedy;
use checker_readings::names::{self, Draft};
use squall_base::plain;
use squall_report::check::Conclusion;
use std::path::PathBuf;

/// The search ends after so many attempts, or once it has read so many bytes.
const ATTEMPTS_MAX: usize = 48;
const BYTES_MAX: u64 = 48 << 20;

/// The most commands that are offered for one way out of the first refusal, and in all.
const EACH_MAX: usize = 3;
const OFFERS_MAX: usize = 6;

struct Offer {
    /// The options that were added on the way.
    added: String,
    verdict: &'static str,
    /// Whether it drops times that the user's own command would have checked.
    is_weaker: bool,
    command: String,
}

struct Search<'s> {
    session: &'s Session<'s>,
    /// Whether the file could not be read as the user asked, so that fields may still be missing.
    is_drafting: bool,
    /// The arguments that the user gave.
    given: &'s CheckArgs,
    tried: Vec<String>,
    offers: Vec<Offer>,
    /// The first attempt from which no way led on, and its error.
    dead_end: Option<(CheckArgs, String)>,
}

/// Returns the text that follows the error of `refused`. There is none if no option can help.
pub(super) fn find(session: &Session<'_>, args: &CheckArgs, refused: &Refused) -> Option<String> {
    if !may_be_mended(refused) {
        return None;
    }
    let mut search = Search {
        session,
        is_drafting: !refused.is_doubt() || args.assume.iter().any(|(subject, _)| subject == "header"),
        given: args,
        tried: vec![args.command_line()],
        offers: Vec::new(),
        dead_end: None,
    };
    let mut args = args.clone();
    args.verify = None;
    let draft = search.draft(&args, &refused.stated);
    if args.no_guess {
        // The detection may know what the options leave out.
        let mut guessing = args.clone();
        guessing.no_guess = false;
        search.follow(&guessing, "", "", OFFERS_MAX);
    }
    if search.offers.is_empty() {
        search.branch(&args, refused, &draft, "", OFFERS_MAX);
    }
    let mut lines = Vec::new();
    if !draft.fields.is_empty() {
        lines.push(format!("The file has {}.", draft.fields.join(", ")));
    }
    if search.offers.is_empty() {
        let (stated, error) = search.dead_end.unzip();
        let mut stated = stated.unwrap_or_else(|| refused.stated.clone());
        stated.no_guess = args.no_guess;
        if stated.command_line() == args.command_line() {
            lines.push("No command with a verdict was found. Do as the error says.".to_owned());
        } else {
            stated.no_guess = stated.model != AUTO;
            lines.push("No command with a verdict was found. Complete or correct this one:".to_owned());
            lines.push(format!("  {}", stated.command_line()));
        }
        lines.extend(error.map(|error| format!("It stops at: {error}")));
    } else {
        lines.push("Run the command that says what the file means, or correct it:".to_owned());
    }
    for Offer {
        added,
        verdict,
        is_weaker,
        command,
    } in &search.offers
    {
        let with = if added.is_empty() {
            String::new()
        } else {
            format!(" with{added}")
        };
        let caveat = if *is_weaker {
            ", but is weaker: it drops the times, and so checks less"
        } else {
            ""
        };
        lines.push(format!("  # {verdict}{with}{caveat}"));
        lines.push(format!("  {command}"));
    }
    let lines: Vec<_> = lines.iter().map(|line| plain::line(line)).collect();
    Some(lines.join("\n"))
}

/// No option helps with a file that is missing, damaged or past a limit.
fn may_be_mended(refused: &Refused) -> bool {
    match refused.cause() {
        Some(HistoryError::Syntax { .. }) => !refused.remedies.contains(&Remedy::Repair),
        Some(error) => matches!(
            error,
            HistoryError::UnknownFormat { .. }
                | HistoryError::Overlap { .. }
                | HistoryError::Pairing { .. }
                | HistoryError::ReturnBeforeCall { .. }
        ),
        None => refused.was_read,
    }
}

/// Returns the options that the error names.
fn list_advice(refused: &Refused) -> impl Iterator<Item = &str> {
    refused.remedies.iter().filter_map(|remedy| match remedy {
        Remedy::Options(options) | Remedy::Meaning(options) => Some(options.as_str()),
        Remedy::LastResort(_) | Remedy::Repair => None,
    })
}

/// Returns the options to try if neither the draft nor the error's own advice leads to a verdict.
fn list_last_resorts(refused: &Refused) -> Vec<String> {
    let args = &refused.stated;
    let mut resorts = Vec::new();
    let error = refused.cause();
    if args.paths.len() > 1 && matches!(error, Some(HistoryError::Overlap { .. } | HistoryError::Pairing { .. })) {
        // Each file may number its own clients.
        let named = args
            .field
            .iter()
            .find(|(ours, _)| ours == "client" || ours == "process");
        let own = if matches!(error, Some(HistoryError::Overlap { .. })) {
            "client"
        } else {
            "process"
        };
        resorts.push(format!(
            "--field client=@file+{}",
            named.map_or(own, |(_, theirs)| theirs)
        ));
    }
    for remedy in &refused.remedies {
        if let Remedy::LastResort(options) = remedy {
            resorts.push(options.clone());
        }
    }
    resorts.push(
        match error {
            Some(HistoryError::Overlap { .. }) => "--assume clients=none",
            Some(HistoryError::UnknownFormat { found, .. }) if found.is_alphanumeric() => "--assume header=none",
            None if !refused.is_doubt() => "--model auto",
            _ => "--no-guess",
        }
        .to_owned(),
    );
    resorts
}

impl Search<'_> {
    fn may_go_on(&self) -> bool {
        let inputs = &self.session.inputs;
        self.tried.len() < ATTEMPTS_MAX
            && inputs.bytes_read.get() < BYTES_MAX
            && inputs.can_repeat()
            && !(self.session.should_stop)()
    }

    fn draft(&self, args: &CheckArgs, stated: &CheckArgs) -> Draft {
        if !self.is_drafting || !self.session.inputs.can_repeat() {
            return Draft::default();
        }
        let mut options = args.read_options();
        // A name that matches nothing would stop the search for its field. The draft corrects a misspelt one itself.
        for unmatched in stated.unused.fields.iter().filter(|field| field.meant.is_none()) {
            options
                .fields
                .retain(|(ours, theirs)| *ours != unmatched.ours || *theirs != unmatched.theirs);
        }
        // Of what was detected, keep only where the records and their fields are.
        options
            .fields
            .extend(stated.field.iter().filter(|(ours, _)| ours == "records").cloned());
        options
            .assumed
            .extend(stated.assume.iter().filter(|(_, meaning)| meaning == "parts").cloned());
        let paths: Vec<PathBuf> = args.paths.iter().map(PathBuf::from).collect();
        self.session
            .inputs
            .read(&paths, |files| names::draft(files, &options))
            .unwrap_or_default()
    }

    /// Tries the ways out of `refused`, until there are `offers_max` offers.
    fn branch(&mut self, args: &CheckArgs, refused: &Refused, draft: &Draft, added: &str, offers_max: usize) {
        let before = self.offers.len();
        let message = refused.error.to_string();
        if self.follow_draft(args, draft, added, offers_max) {
            return;
        }
        for choice in list_advice(refused) {
            let added = format!("{added} {choice}");
            let room = offers_max.min(self.offers.len() + EACH_MAX);
            if self.may_go_on() {
                if let Some(next) = args.with(choice) {
                    self.follow(&next, &added, &message, room);
                }
            } else if refused.is_doubt()
                && self.offers.len() < room
                && let Some(next) = refused.stated.with(choice)
            {
                self.offer(&added, "not tried", &next);
            }
        }
        for choice in list_last_resorts(refused) {
            if self.offers.len() == before
                && let Some(next) = args.with(&choice)
            {
                self.follow(&next, &format!("{added} {choice}"), &message, offers_max);
            }
        }
    }

    /// Returns whether a choice of `draft` has led to an offer.
    fn follow_draft(&mut self, args: &CheckArgs, draft: &Draft, added: &str, offers_max: usize) -> bool {
        let before = self.offers.len();
        for choice in &draft.choices {
            let room = if self.offers.len() == before { EACH_MAX } else { 1 };
            // A draft may need several steps before the error changes, so none is stale.
            if let Some(next) = args.with(choice) {
                self.follow(
                    &next,
                    &format!("{added} {choice}"),
                    "",
                    offers_max.min(self.offers.len() + room),
                );
            }
        }
        self.offers.len() > before
    }

    /// Tries `args`, and goes on from its refusal unless that is the `stale` one.
    fn follow(&mut self, args: &CheckArgs, added: &str, stale: &str, offers_max: usize) {
        let command = args.command_line();
        if self.offers.len() >= offers_max || !self.may_go_on() || self.tried.contains(&command) {
            return;
        }
        self.tried.push(command);
        match self
            .session
            .attempt(args, |decided| decided.question.args.stating(&decided.notes))
        {
            Ok(stated) => {
                // A file can have a verdict before its keys or its answers are found.
                if self.follow_draft(args, &self.draft(args, &stated), added, offers_max) {
                    return;
                }
                // Operations can be renamed or left out until any file fits some model, whose verdict means nothing.
                let is_reworded = args.op != self.given.op || args.ignore_op != self.given.ignore_op;
                if is_reworded && self.given.model != AUTO && stated.model != self.given.model {
                    return;
                }
                // A command that leaves nothing to check is no help.
                let verdict = self.session.attempt(&stated, |decided| match decided.conclusion {
                    Conclusion::Holds => {
                        let has_only_reads = decided.history.operations().all(|it| matches!(it.op, Op::Read { .. }));
                        (!is_reworded || !has_only_reads).then_some("passes")
                    }
                    Conclusion::Fails => Some("fails"),
                    Conclusion::Unknown(_) => decided
                        .history
                        .operations()
                        .any(|it| !matches!(it.output, None | Some(Output::Ok)))
                        .then_some("is inconclusive"),
                });
                if let Ok(Some(verdict)) = verdict {
                    self.offer(added, verdict, &stated);
                }
            }
            Err(refused) if may_be_mended(&refused) && refused.error.to_string() != stale => {
                let error = refused.error.to_string();
                let draft = self.draft(args, &refused.stated);
                self.branch(args, &refused, &draft, added, offers_max);
                if !args.no_guess {
                    self.dead_end.get_or_insert((refused.stated, error));
                }
            }
            Err(_) => {}
        }
    }

    fn offer(&mut self, added: &str, verdict: &'static str, args: &CheckArgs) {
        let command = args.command_line();
        let had_times = self.given.read_options().needs_real_time;
        // Events whose time is ignored are taken in the order of the file.
        let mut newly_ignored = args
            .ignore_field
            .iter()
            .filter(|name| !self.given.ignore_field.contains(name));
        let is_weaker =
            had_times && (!args.read_options().needs_real_time || newly_ignored.any(|name| names::may_be_time(name)));
        // Two ways may find the same options in another order.
        let words = checker::internal::sort::distinct(command.split(" --"));
        if self
            .offers
            .iter()
            .all(|offer| checker::internal::sort::distinct(offer.command.split(" --")) != words)
        {
            self.offers.push(Offer {
                added: added.to_owned(),
                verdict,
                is_weaker,
                command,
            });
        }
    }
}
