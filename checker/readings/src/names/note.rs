//! Says how the records of a file were reshaped, for the note beside the verdict.

use checker_core::internal::formats::Role;

use super::replies::Reply;
use super::reshape::Reshape;
use super::sources::Source;
use super::transactions::Accesses;

impl Reshape {
    pub(super) fn describe(&self) -> Vec<String> {
        let is_before = self.duration.as_ref().is_some_and(|duration| duration.is_before);
        let flags = [
            (
                self.skips_remarks,
                "records without a client and an operation are skipped",
            ),
            (self.expects_value, "a compare-and-set expects its `value`"),
            (
                self.joins_ends,
                "the `value` of a compare-and-set holds the old and the new one",
            ),
            (self.omits_from, "a `from` that is left out is null"),
            (self.omits_answers, "reads without an answer found no value"),
            (self.fetches_first, "a fetch-and-add is shown with its new total"),
            (self.sets_if_absent, "a write if absent expects null"),
            (
                !self.answer_previous.is_empty(),
                "changes answer with the value before them",
            ),
            (self.reply == Some(Reply::Granted), "a lock answers 1 for yes"),
            (
                matches!(self.reply, Some(Reply::Found | Reply::FoundOrFlag)),
                "a compare-and-set answers with the value that it found",
            ),
            (self.has_no_clients, "each operation has a client of its own"),
            (
                self.has_no_times,
                "each client's operations are in the order of the file",
            ),
            (self.marks_peeks, "a peek gets the field `peek`"),
            (self.marks_finals, "a final read is marked as one"),
            (self.has_elements_as_keys, "the elements are the keys"),
            (self.has_null_dashes, "`-` is null"),
            (self.has_own_events, "events are calls and returns"),
            (self.lists_arguments, "the arguments are a list"),
            (self.swaps_in_value, "a compare-and-set writes its `value`"),
            (self.answers_in_value, "reads answer in `value`"),
            (self.unwraps_results, "answers are `Ok` or `Err`"),
        ];
        let fields = [
            (
                self.duration.as_ref().map(|duration| &duration.name),
                if is_before {
                    "is taken off that time, which is the return"
                } else {
                    "is the time until the return"
                },
            ),
            (self.found.as_ref(), "says whether a read found a value"),
            (self.transaction_id.as_ref(), "joins rows into a transaction"),
            (self.ends[0].as_ref(), "is `from`"),
            (self.ends[1].as_ref(), "is `to`"),
            (self.answer.as_ref(), "is the answer"),
        ];
        let mut parts: Vec<String> = flags
            .iter()
            .filter(|(is_set, _)| *is_set)
            .map(|(_, says)| (*says).to_owned())
            .collect();
        parts.extend(
            fields
                .iter()
                .filter_map(|(name, says)| Some(format!("`{}` {says}", (*name)?))),
        );
        parts.extend(
            self.unanswered
                .iter()
                .map(|name| format!("`{name}` succeeds unless its record says otherwise")),
        );
        for Source { function, role, name } in &self.sources {
            let what = if *role == Role::Output { "answer" } else { "argument" };
            parts.push(format!("`{name}` is the {what} of `{}`", function.info().name));
        }
        parts.extend(self.accesses.as_ref().map(Accesses::describe));
        parts.dedup();
        parts
    }
}
