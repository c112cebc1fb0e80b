//! Decides the question at its level, and concludes only what the history can show.

use crate::check::args::Consistency;
use crate::check::question::{KAFKA, Question};
use crate::error::CliError;
use checker::history::{History, OwnedValue};
use checker::internal::consistency::{SequentialOutcome, decide_sequential_history};
use checker::internal::duplicates::find_duplicates;
use checker::internal::linearizability::{CheckError, Guide, check_history_guided, has_answers, verify_history};
use checker::internal::models::{ModelError, Transactions};
use checker::internal::recorded::blanks::has_only_blanks;
use checker::internal::recorded::unseen;
use checker::internal::{effects, kafka};
use checker::linearizability::{Report, Spent, Verdict, Witness, WitnessError};
use checker::models::Model;
use checker::transactions::{IsolationReport, IsolationVerdict, Level, check_isolation};
use checker::{eventual, findings};
use checker_readings::readings::Outcome;
use squall_report::check::Conclusion;

const OUT_OF_MEMORY: &str = "the check has reached its limit of memory; raise it with `--memory`";

/// What a check returned.
pub(super) enum Answer {
    Linearizability(Box<Report>),
    Witness(Result<(), WitnessError>),
    Sequential(SequentialOutcome),
    Isolation(IsolationReport),
    Findings(findings::Report),
}

impl Question<'_> {
    /// Decides the question for `history`, while `held` bytes of memory are taken by histories.
    pub(super) fn decide(&self, history: &History, held: u64) -> Result<Answer, CliError> {
        let memory_max = self.args.memory.saturating_sub(held);
        if self.args.no_duplicates
            && let Some(report) = find_duplicates(history)
        {
            return Ok(Answer::Findings(report));
        }
        let model = match (self.model, &self.args.consistency) {
            (Some(effects::MODEL), _) => {
                let report = effects::check(history, None);
                return Ok(Answer::Findings(report.map_err(CheckError::from)?));
            }
            (Some(KAFKA), _) => {
                let report = kafka::exceeds(history, memory_max).map_or_else(|| kafka::check(history), Ok);
                return Ok(Answer::Findings(report.map_err(CheckError::from)?));
            }
            (None, _) | (_, Consistency::Eventual) => {
                let report = eventual::exceeds(history, memory_max).map_or_else(|| self.decide_eventual(history), Ok);
                return report.map(Answer::Findings);
            }
            (Some(model), _) => model,
        };
        Ok(match self.args.consistency {
            Consistency::Sequential => {
                let outcome =
                    decide_sequential_history(history, model, &self.options, memory_max, Some(self.should_stop))?;
                Answer::Sequential(outcome)
            }
            Consistency::Isolation(level) if model != "transactions" => {
                let error = CliError::Usage(format!(
                    "--consistency {level} is an isolation level, which applies to the model transactions but not to \
                     {model}; write each operation as a `txn` for `--model transactions`, or choose linearizable, \
                     sequential, stale:BOUND or eventual"
                ));
                return Err(error.offering(&["--model transactions"]));
            }
            Consistency::Isolation(level) => Answer::Isolation(self.decide_isolation(history, level, memory_max)?),
            Consistency::Linearizable | Consistency::Stale(_) | Consistency::Eventual => {
                let guide = Guide {
                    should_stop: Some(self.should_stop),
                    memory_max: Some(memory_max),
                    order: None,
                };
                let mut report = check_history_guided(history, model, &self.options, guide)?;
                if model == "transactions"
                    && matches!(report.verdict, Verdict::Unknown(_))
                    && let Some(order) = unseen::find_order(history, &self.options, guide)
                {
                    // The order counts only once it has been replayed on the whole history.
                    let guide = Guide {
                        order: Some(&order),
                        ..guide
                    };
                    report = check_history_guided(history, model, &self.options, guide)?;
                }
                Answer::Linearizability(Box::new(report))
            }
        })
    }

    /// Replays `witness` instead of searching.
    pub(super) fn verify(&self, history: &History, witness: &Witness) -> Result<Answer, CliError> {
        let model = self.model.expect("a witness is verified at no other level");
        let verified = verify_history(history, model, self.options.initial.as_ref(), witness);
        Ok(Answer::Witness(verified.map_err(CheckError::from)?))
    }

    fn decide_eventual(&self, history: &History) -> Result<findings::Report, CliError> {
        let finals = Some(&history.import().final_reads[..]).filter(|finals| !finals.is_empty());
        eventual::check(history, self.model, self.options.initial.as_ref(), finals).map_err(|error| match error {
            eventual::Error::Mismatch(mismatch) => CheckError::from(mismatch).into(),
            error => CliError::Usage(error.to_string()),
        })
    }

    fn decide_isolation(
        &self,
        history: &History,
        level: Level,
        memory_max: u64,
    ) -> Result<IsolationReport, CheckError> {
        let database = Transactions::new(self.options.initial.as_ref().unwrap_or(&OwnedValue::Null));
        let model = "transactions";
        let registers = Model::registers(&database.map_err(|what| ModelError::BadInitial { model, what })?);
        let steps_max = self.options.steps_max;
        Ok(check_isolation(
            history,
            &registers,
            level,
            steps_max,
            memory_max,
            Some(self.should_stop),
        )?)
    }
}

impl Answer {
    /// Returns what the answer shows about `history`. A history that nothing could have contradicted shows nothing.
    pub(super) fn conclude(&self, history: &History) -> Conclusion {
        let reason = match self.conclude_as_checked() {
            Conclusion::Holds if history.is_empty() => "nothing was left to check",
            Conclusion::Holds if !has_answers(history) => "nothing succeeded, so nothing was checked",
            Conclusion::Holds if history.has_lost_all_reads() && history.import().nil_reads > 0 => {
                "no read was left to check; if nil means that there was no value, give `--keep-nil-reads`"
            }
            Conclusion::Holds if history.has_lost_all_reads() => "no read was left to check: none has a known result",
            Conclusion::Holds if has_only_blanks(history) => {
                "every value that was written or read is empty, so no read could be wrong; record the values"
            }
            Conclusion::Holds if history.import().evidence.is_partial => {
                "the assumed reading lets only a part be checked, and that part has no violation"
            }
            conclusion => return conclusion,
        };
        Conclusion::Unknown(reason.to_owned())
    }

    /// Returns whether the check has found a violation, however little the history holds.
    pub(super) fn outcome(&self) -> Outcome {
        match (self.conclude_as_checked(), self) {
            (Conclusion::Holds, _) => Outcome::Passes,
            (Conclusion::Fails, _) => Outcome::Fails,
            // Once these checks have run, they know that nothing forbidden happened.
            (_, Answer::Findings(report)) if !report.totals.is_empty() => Outcome::Passes,
            _ => Outcome::Undecided,
        }
    }

    fn conclude_as_checked(&self) -> Conclusion {
        Conclusion::Unknown(match self {
            Answer::Linearizability(report) => match &report.verdict {
                Verdict::Linearizable(_) => return Conclusion::Holds,
                Verdict::NotLinearizable(_) => return Conclusion::Fails,
                Verdict::Unknown(why) if report.is_out_of_memory => {
                    let (explained, completed) = (why.explained, why.completed);
                    format!(
                        "{OUT_OF_MEMORY}. The first {explained} of {completed} completed operations can be explained"
                    )
                }
                Verdict::Unknown(why) => why.to_string(),
            },
            Answer::Witness(Ok(())) | Answer::Sequential(SequentialOutcome::Consistent(_)) => return Conclusion::Holds,
            Answer::Witness(Err(error)) => {
                format!("the witness is invalid: {error}; that says nothing about the history")
            }
            Answer::Sequential(SequentialOutcome::Inconsistent(_)) => return Conclusion::Fails,
            Answer::Sequential(SequentialOutcome::Unknown(Spent::Steps)) => {
                "the budget of steps was spent; a larger --budget would help".to_owned()
            }
            Answer::Sequential(SequentialOutcome::Unknown(spent)) => format!("the budget was spent ({spent})"),
            Answer::Sequential(_) => OUT_OF_MEMORY.to_owned(),
            Answer::Isolation(findings) => match &findings.verdict {
                IsolationVerdict::Consistent => return Conclusion::Holds,
                IsolationVerdict::Inconsistent(_) => return Conclusion::Fails,
                IsolationVerdict::Unknown(_) if findings.is_out_of_memory => OUT_OF_MEMORY.to_owned(),
                IsolationVerdict::Unknown(why) => why.clone(),
            },
            Answer::Findings(report) => match &report.verdict {
                findings::Verdict::Consistent => return Conclusion::Holds,
                findings::Verdict::Unknown { reason, remedy } => format!("{reason}; {remedy}"),
                _ => return Conclusion::Fails,
            },
        })
    }
}
