//! Tells a title or a summary from an operation.

use super::transactions;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{Record, Role, stem, word};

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
&& !matches!(&*other.name, "ops" | "caller" | "pid");
            let is_verb = word(&other.value).is_some_and(|word| {
                crate::verbs::is_verb(word) || crate::verbs::find_type(word).is_some() && other.name != "level"
            });
            !is_ours
                && !is_verb
                && !has_accesses(&other.value)
                && !super::folded::has_verb(&other.value)
                && !matches!(
                    (&*stem(&other.name), &other.value),
                    (
                        "reads" | "writes" | "readset" | "writeset",
                        Form::Map(_) | Form::Sequence(_)
                    )
                )
                && !matches!(&*other.name, "op" | "f")
                && !super::folded::has_parts(&other.name, &other.value)
        })
}

pub(crate) fn has_accesses(value: &Form<'_>) -> bool {
    transactions::read_list(value, true).is_some_and(|accesses| !accesses.is_empty())
}
