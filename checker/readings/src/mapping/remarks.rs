//! Tells a title or a summary from an operation.

use super::transactions;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{Record, Role, stem, word, words};

/// Returns whether the fields without a role have nothing of an operation, as in a title or a summary.
pub(crate) fn is_remark(record: &Record<'_>) -> bool {
    record
        .fields
        .others
        .iter()
        .filter(|other| other.value != Form::Nil)
        .all(|other| {
            let is_ours = [Role::Client, Role::Key, Role::Value, Role::Output]
                .iter()
                .any(|role| role.rank_name(&other.name).is_some())
                // A summary counts `ops`, and a logger adds its `caller` and `pid` to every line.
&& !words::SUMMARY_AND_LOGGER_FIELDS.contains(&other.name);
            let is_verb = word(&other.value).is_some_and(|word| {
                crate::verbs::is_verb(word) || crate::verbs::find_type(word).is_some() && other.name != "level"
            });
            let is_access_set = matches!(other.value, Form::Map(_) | Form::Sequence(_))
                && words::ACCESS_SETS.contains(&stem(&other.name));
            !is_ours
                && !is_verb
                && !has_accesses(&other.value)
                && !super::folded::has_verb(&other.value)
                && !is_access_set
                && !matches!(&*other.name, "op" | "f")
                && !super::folded::has_parts(&other.name, &other.value)
        })
}

pub(crate) fn has_accesses(value: &Form<'_>) -> bool {
    transactions::read_list(value, true).is_some_and(|accesses| !accesses.is_empty())
}
