//! `squall check --consistency LEVEL` for transactions.

use crate::check::args::CheckArgs;
use crate::check::write_picture;
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output::{self, notice};
use checker::history::{History, OwnedValue};
use checker::linearizability::{self, CheckError};
use checker::models::{Model, ModelError, Transactions};
use checker::transactions::{self, IsolationVerdict, Level};
use squall_report::check::isolation::{AnomalyPart, IsolationResult, render_isolation};

/// Names the anomalies in a non-linearizable history of transactions, for which linearizability is strict
/// serializability. Returns nothing if none is found within the budget.
pub(super) fn name_anomalies(
    args: &CheckArgs,
    history: &History,
    refused: &linearizability::Report,
    should_stop: &dyn Fn() -> bool,
) -> Vec<AnomalyPart> {
    if refused.model != "transactions" || refused.keys != 1 || refused.refusal().is_none() {
        return Vec::new();
    }
    let Ok(database) = Transactions::new(args.initial.as_ref().unwrap_or(&OwnedValue::Null)) else {
        return Vec::new();
    };
    let (registers, level) = (Model::registers(&database), Level::StrictSerializable);
    let report = transactions::check_until(history, &registers, level, args.budget(history), Some(should_stop));
    match report.map(|report| report.verdict) {
        Ok(IsolationVerdict::Inconsistent(anomalies)) => anomalies.iter().map(AnomalyPart::from).collect(),
        _ => Vec::new(),
    }
}

/// Checks the transactions of `history` at `level`.
pub(super) fn check_isolation(
    args: &CheckArgs,
    global: &Global,
    history: &History,
    model: &str,
    level: Level,
    should_stop: &dyn Fn() -> bool,
) -> Done {
    if model != "transactions" {
        return Err(CliError::Usage(format!(
            "--consistency {level} is an isolation level, which applies to the model transactions but not to \
             {model}; choose `--model transactions`, or linearizable, sequential or stale:BOUND"
        )));
    }
    let database = Transactions::new(args.initial.as_ref().unwrap_or(&OwnedValue::Null)).map_err(|what| {
        CheckError::from(ModelError::BadInitial {
            model: "transactions",
            what,
        })
    })?;
    let report = transactions::check_until(
        history,
        &Model::registers(&database),
        level,
        args.budget(history),
        Some(should_stop),
    )
    .map_err(CheckError::from)?;
    if args.witness.is_some() || args.html.is_some() {
        notice(
            global,
            &"--witness and --html are for linearizability; neither is written",
        );
    }
    let document = IsolationResult::new(&args.history, history, level, &report);
    output::verdict(global, &document, &document.verdict, || {
        render_isolation(&document, &report, history)
    });
    let draw = match &report.verdict {
        IsolationVerdict::Inconsistent(anomalies) => Some(|| transactions::picture(anomalies)),
        IsolationVerdict::Consistent | IsolationVerdict::Unknown(_) => None,
    };
    write_picture(args, global, draw);
    Ok(document.exit_code)
}
