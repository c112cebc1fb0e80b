//! The word that heads a result, in its colour.

use squall_base::text::style::{BAD, GOOD};
use squall_engine::internal::judge::Judgement;
use squall_run::verdict::Failure;

/// Returns the headline of a judgement.
pub fn headline(judgement: Judgement) -> String {
    let style = if judgement == Judgement::Passed { GOOD } else { BAD };
    format!("{style}{}{style:#}", judgement.headline())
}

/// Returns the headline of one run that has not passed.
pub fn headline_of(failure: &Failure) -> String {
    headline(Judgement::of_run(Some(failure.kind)))
}
