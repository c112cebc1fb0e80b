//! Reads the numbers with which a lock or a compare-and-set answers in place of yes and no.

use checker_core::history::HistoryError;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{Record, Role, Tone, parse_flag};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// A lock answers 1 or 0, which are no tokens.
    Granted,
    /// A compare-and-set answers with the value that it found.
    Found,
    /// Its 0 and 1 may be that value, or no and yes.
    FoundOrFlag,
}

impl Reply {
    /// Rewrites the answer in `record`, whose operation we call `name`.
    pub(crate) fn apply(self, record: &mut Record<'_>, name: &str) -> Result<(), HistoryError> {
        let Some(output) = record
            .given(Role::Output)
            .filter(|output| !Tone::of_value(output).0.is_adverse())
        else {
            return Ok(());
        };
        let answer = match (self, name) {
            (Reply::Granted, "acquire") => parse_flag(output).map_or_else(|| output.clone(), Form::Boolean),
            // Beside an error, the field may never have been set.
            (Reply::Found, "cas") if super::previous::has_error(record) => Form::Nil,
            (Reply::Found, "cas") if super::previous::find_expected(record) == Some(output) => Form::Boolean(true),
            (Reply::Found, "cas") => {
                super::previous::make_read(record);
                return Ok(());
            }
            (Reply::FoundOrFlag, "cas") => {
                let error = record.place.refuse(
                    "the `output` of this `cas` may be the value that it found, or 1 for yes and 0 for no; give \
                     `--assume swaps=found` for the first, or `--assume swaps=literal` or `--field ok=NAME` for the second",
                );
                return Err(error
                    .offering("--assume swaps=found")
                    .offering("--assume swaps=literal"));
            }
            _ => return Ok(()),
        };
        *record.slot(Role::Output) = Some(answer);
        Ok(())
    }
}
