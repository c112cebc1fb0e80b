//! Says why a history has no linearization, in the user's commands and replies.

use super::brief::{Difference, find_difference, is_long, show};
use checker::history::{ClientName, Clock};
use checker::internal::sort;
use checker::linearizability::{OperationLine, Refusal};
use squall_run::operation::Operation;
use squall_run::operation::own::{self, OwnCommand};

/// The most commands that a table has. It keeps the last ones.
const ROWS_MAX: usize = 20;

/// How many commands are shown of the order that comes nearest.
const ORDER_MAX: usize = 4;

/// One call as text.
pub(super) struct Line {
    pub client: u32,
    pub client_name: ClientName,
    pub called: u64,
    /// It carries the command.
    pub operation: Operation,
    /// The JSON of the key, or nothing if there are no keys.
    pub key: String,
    /// When the reply arrived, and its JSON.
    pub answer: Option<(u64, String)>,
}

impl Line {
    pub(super) fn command(&self) -> &OwnCommand {
        self.operation.as_own().expect("a line has one of the user's commands")
    }

    /// Returns when the reply arrived. Without one, the call stays open for ever.
    pub(super) fn returned(&self) -> u64 {
        self.answer.as_ref().map_or(u64::MAX, |(returned, _)| *returned)
    }

    pub(super) fn show_command(&self) -> String {
        let command = self.command();
        match command.find_arguments() {
            Some(arguments) => format!("{} {}", command.name, show(&arguments)),
            None => command.name.to_string(),
        }
    }

    pub(super) fn show_row(&self, clock: Clock) -> String {
        let client = self.client_name;
        let command = self.show_command();
        match &self.answer {
            Some((returned, reply)) => {
                let interval = clock.interval(self.called, Some(*returned));
                format!("  {client}  {command} -> {}  {interval}", show_text(reply))
            }
            None => format!(
                "  {client}  {command} (outcome unknown)  [{}, …]",
                clock.time(self.called)
            ),
        }
    }
}

fn show_text(text: &str) -> String {
    show(&own::show(text))
}

/// Says where two replies differ, if one is too long to be shown whole. Both are JSON.
fn contrast(seen: &str, expected: &str) -> Option<String> {
    let seen = own::show(seen);
    let expected = own::show(expected);
    if !is_long(&seen) && !is_long(&expected) {
        return None;
    }
    let Difference { path, one, other } = find_difference(&seen, &expected)?;
    let place = match path.trim_start_matches('.') {
        "" => "the reply".to_owned(),
        field => format!("`{field}`"),
    };
    Some(format!("{place} is {one} for the client, and {other} for `apply`"))
}

/// A violation. Calls are named by their indexes.
pub(super) struct Explanation {
    /// The call whose reply made the history impossible.
    pub stuck: usize,
    /// The calls that contradict each other, and those that are needed to see why.
    pub core: Vec<usize>,
    pub context: Vec<usize>,
    /// An order that explains the earlier replies.
    pub prefix: Vec<usize>,
    pub sentence: String,
    /// The sentence, and the calls as a table.
    pub details: String,
}

/// Returns the JSON of what `apply` replies to a call after some others, if the client saw something else.
pub(super) type Predict<'a> = dyn Fn(&[usize], usize) -> Option<String> + 'a;

pub(super) fn explain(lines: &[Line], refusal: &Refusal, predict: &Predict<'_>) -> Explanation {
    let stuck = refusal.stuck.id.index();
    let clock = refusal.stuck.clock;
    let core = to_indexes(&refusal.core);
    let context = to_indexes(&refusal.context);
    let prefix: Vec<usize> = refusal.legal_prefix.iter().map(|id| id.index()).collect();

    let line = &lines[stuck];
    let reply = line
        .answer
        .as_ref()
        .map_or_else(String::new, |(_, reply)| show_text(reply));
    let mut sentence = format!("{} sent `{}` and got `{reply}`", line.client_name, line.show_command());
    sentence += ", which no order of the commands explains";
    if !line.key.is_empty() {
        sentence += &format!(" on the key {}", show_text(&line.key));
    }
    sentence.push('.');

    let mut details = format!("{sentence}\nthese cannot all be right, whatever the other commands did:");
    let mut rows = [&core[..], &context[..]].concat();
    sort::by_any_key(&mut rows, |&call| (lines[call].called, call));
    if rows.len() > ROWS_MAX {
        details += &format!("\n  … {} earlier ones", rows.len() - ROWS_MAX);
    }
    for call in &rows[rows.len().saturating_sub(ROWS_MAX)..] {
        let note = if context.contains(call) { "  (for context)" } else { "" };
        details += &format!("\n{}{note}", lines[*call].show_row(clock));
    }

    // The order may have the stuck call itself, as one that was still in flight.
    let before = prefix.split(|call| *call == stuck).next().unwrap_or_default();
    if let Some(expected) = predict(before, stuck).filter(|_| refusal.is_first) {
        details += &format!("\n`apply` replies `{}` ", show_text(&expected));
        details += if before.is_empty() {
            "in the initial state"
        } else {
            "after an order that explains the earlier replies, and ends with:"
        };
        for call in &before[before.len().saturating_sub(ORDER_MAX)..] {
            details += &format!("\n{}", lines[*call].show_row(clock));
        }
        if let Some(difference) = line.answer.as_ref().and_then(|(_, seen)| contrast(seen, &expected)) {
            details += &format!("\n{difference}");
        }
    }
    Explanation {
        stuck,
        core,
        context,
        prefix,
        sentence,
        details,
    }
}

fn to_indexes(lines: &[OperationLine]) -> Vec<usize> {
    lines.iter().map(|line| line.id.index()).collect()
}
