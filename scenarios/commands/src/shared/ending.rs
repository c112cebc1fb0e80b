//! The ending that `sweep`, `sweep --failed`, `merge` and `fleet report` share: record the failures, save their files,
//! judge, print, and write the results.

use crate::shared::args::ShrinkTime;
use crate::shared::publish::{Drafts, announce, notice_other_build, publish};
use crate::shared::saving::Saver;
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::signals::{self, interruption};
use squall_base::program;
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_engine::internal::judge::{Doubt, Judgement};
use squall_report::sweep::circumstances::Circumstances;
use squall_report::sweep::document::SweepResult;
use squall_report::sweep::stored::SavedFailure;
use squall_report::sweep::{list_failures, write_results};
use squall_search::error::LoadError;
use squall_search::findings::record::Record;
use squall_search::findings::{Findings, OUT_DEFAULT};
use squall_search::subject::Subject;
use squall_search::sweep::{Group, SweepReport};
use std::path::Path;

/// A sweep whose runs are over, and where its results go.
pub(crate) struct EndedSweep<'a> {
    pub(crate) subjects: &'a [Subject],
    pub(crate) report: &'a SweepReport,
    pub(crate) circumstances: Circumstances,
    /// How to shrink, or `None` to skip it.
    pub(crate) shrink: Option<(ShrinkTime, usize)>,
    pub(crate) out: &'a Path,
    pub(crate) drafts: Drafts,
}

impl EndedSweep<'_> {
    /// Ends the command, and returns its exit code. `find_saved` returns the files of a failure if they need not be
    /// made. `complete` adds to the result what does not bear on the verdict.
    pub(crate) fn publish(
        self,
        global: &Global,
        find_saved: &dyn Fn(&Group) -> Option<SavedFailure>,
        complete: impl FnOnce(SweepResult) -> SweepResult,
    ) -> u8 {
        let Self {
            subjects, report, out, ..
        } = self;
        let findings = Findings::at(out, global);
        findings.import_earlier();
        let is_of_other_build = self.circumstances.run_by.is_some();
        if let Some(writer) = &self.circumstances.run_by {
            notice_other_build(global, writer);
        }
        let describe = |group: &Group, seed: u64| {
            let subject = &*subjects[group.scenario].with_follow_up(group.follow_up.as_ref());
            let mut record = Record::new(subject, seed, &group.failure);
            record.code.take_if(|_| is_of_other_build);
            record
        };
        // A retry has recorded what it found. Others may have found it in another process, or before a kill.
        let is_retry = !self.circumstances.retried.is_empty();
        for group in report.groups.iter().chain(&report.beyond).filter(|_| !is_retry) {
            if let Some(seed) = group.seed {
                findings.open(&describe(group, seed));
            }
        }
        let saver = Saver {
            global,
            out,
            shrink: self.shrink,
            interrupted: &interruption(),
        };
        let failures = list_failures(subjects, report, |subject, group, seed| {
            if let Some(saved) = find_saved(group) {
                if !is_retry {
                    findings.adopt_capsule(&describe(group, seed));
                }
                return saved;
            }
            // A merge has not printed it yet, and shrinking takes a while.
            if self.circumstances.is_merged {
                announce(global, subjects, std::slice::from_ref(group));
            }
            // This build may run the seed differently.
            if is_of_other_build {
                return SavedFailure::default();
            }
            saver.save(subject, group, seed)
        });
        let result = SweepResult::new(subjects, report, failures, self.circumstances);
        let result = complete(result.with_late_signal(signals::ended_early().is_some()));
        publish(global, self.drafts, &result, &result.suite(subjects), || {
            result.text(global.verbose, layout())
        });
        write_results(global, out, &result);
        if result.judgement == Judgement::Passed {
            remind_of_open_findings(global, out);
        }
        if result.judgement == Judgement::Inconclusive(Doubt::FailedBoot)
            && let Some(group) = report.groups.iter().find(|group| group.failure.is_failed_boot())
        {
            // The result has the rest, but a mistake in a file belongs on standard error too.
            output::print_error(&LoadError::Unbound(group.failure.message.clone()).into());
        }
        result.judgement.exit_code()
    }
}

/// Says after a pass that it has not closed the failures that earlier commands found in `out`.
pub(crate) fn remind_of_open_findings(global: &Global, out: &Path) {
    let count = match Findings::at(out, global).list_open() {
        Ok(open) => open.len() as u64,
        // `--failed` will say what is damaged. It has nothing to do with this command's runs.
        Err(_) => return,
    };
    if count == 0 {
        return;
    }
    let mut command = format!("{} sweep --failed", program::name());
    if out != Path::new(OUT_DEFAULT) {
        command += &format!(" --out {}", quote(&out.display().to_string()));
    }
    if let Some(file) = squall_run::binding::find_declaration(global.system().name) {
        command += &format!(" --system {}", quote(&file.path));
    }
    let failures = counted(count, "earlier failure");
    let text = format_args!("still open  {failures} in {}; to retry: {command}", out.display());
    output::notice(global, &text);
}
