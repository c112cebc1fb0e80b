//! What a story says of a strike.

use super::Kill;
use super::call::{Action, Call, Party};
use super::choice::Choice;
use serde_json::json;
use simulator::Duration;
use simulator::internal::call::CallEffect;
use squall_base::names::{CALL_STRUCK, DISTURBANCE};
use squall_base::text::span;
use squall_hosting::hosted::MachineContext;
use squall_linux::{Access, FileOperation};

/// Adds a strike at `call` to the trace. `job` is the one whose access it has hit.
pub(super) fn tell(call: &str, choice: Choice, job: &str, words: &str, context: &mut dyn MachineContext) {
    context.trace(CALL_STRUCK, &|| {
        let mut fields = json!({ DISTURBANCE: words, "call": call, "do": choice.effect.name(), "name": job });
        if choice.lasts > Duration::ZERO {
            fields["nanoseconds"] = choice.lasts.0.into();
        }
        fields
    });
}

fn describe_party(party: Party) -> String {
    match party.process {
        Some(_) => format!("its process {}", party.name),
        None => party.name.to_owned(),
    }
}

fn show_path(path: &str) -> &str {
    match path.trim_start_matches('/') {
        "" => "/",
        relative => relative,
    }
}

/// Returns the verb of an operation in the present and in the perfect tense.
fn conjugate(operation: FileOperation<'_>) -> (&'static str, &'static str) {
    match operation {
        FileOperation::Open => ("opens", "opened"),
        FileOperation::Read => ("reads from", "read from"),
        FileOperation::Create => ("creates", "created"),
        FileOperation::Write { .. } => ("writes to", "written to"),
        FileOperation::Truncate => ("truncates", "truncated"),
        FileOperation::Allocate => ("allocates space in", "allocated space in"),
        FileOperation::Sync => ("syncs", "synced"),
        FileOperation::Rename { .. } => ("renames", "renamed"),
        FileOperation::Link => ("creates the link", "created the link"),
        FileOperation::Remove => ("removes", "removed"),
        FileOperation::MakeDirectory => ("creates the directory", "created the directory"),
    }
}

fn describe_operation(verb: &str, operation: FileOperation<'_>, file: &str) -> String {
    match operation {
        FileOperation::Rename { to } => format!("{verb} {file} to {}", show_path(to)),
        _ => format!("{verb} {file}"),
    }
}

/// Returns the words for a call on a file that follow "it has".
pub(super) fn describe_done(call: &Call<'_>) -> String {
    let Action::File { operation, path, .. } = call.action else {
        unreachable!("a request has words of its own");
    };
    describe_operation(conjugate(operation).1, operation, show_path(path))
}

/// Returns the words for an access that follow "before it". `done` has those of the access before.
pub(super) fn describe_next(access: Access<'_>, done: &str) -> String {
    match access {
        Access::File(operation, path) => {
            let path = show_path(path);
            let is_same = done.strip_suffix(path).is_some_and(|before| before.ends_with(' '));
            describe_operation(conjugate(operation).0, operation, if is_same { "it" } else { path })
        }
        Access::Connect(to) => format!("connects to {to}"),
        Access::Send(end, _) => format!("sends to {}", end.peer),
        Access::Receive(end) => format!("reads from {}", end.peer),
    }
}

pub(super) fn describe_kill(process: &str, kill: &Kill) -> String {
    let after = &kill.after;
    let before = kill.before.as_ref().map(|next| format!(", and before it {next}"));
    let before = before.unwrap_or_default();
    match kill.choice.effect {
        CallEffect::PowerCut => format!("loses its power after its process {process} has {after}{before}"),
        _ => format!("its process {process} is killed after it has {after}{before}"),
    }
}

pub(super) fn describe_hold(party: Party, lasts: Duration, done: &str) -> String {
    let length = span(lasts.0.into());
    format!(
        "a thread of {} is held for {length} after it has {done}",
        describe_party(party)
    )
}

pub(super) fn describe_error(call: &Call<'_>, effect: CallEffect) -> String {
    let Action::File { operation, path, .. } = call.action else {
        unreachable!("only a call on a file gets such an error");
    };
    let who = describe_party(call.caller);
    match (effect, operation) {
        (CallEffect::ShortWrite, FileOperation::Write { len, short_len }) => {
            format!(
                "{who} gets only {} of its {len} bytes written to {}",
                short_len.unwrap_or(len),
                show_path(path)
            )
        }
        _ => {
            let what = describe_operation(conjugate(operation).0, operation, show_path(path));
            format!("{who} gets the error {} once, as it {what}", effect.name())
        }
    }
}

pub(super) fn describe_refusal(call: &Call<'_>) -> String {
    let callee = call.callee().expect("a connection has two ends");
    format!(
        "{} is refused once, as it connects to {}",
        describe_party(call.caller),
        callee.name
    )
}

/// Returns a request as a noun, such as "`COMMIT` from api to db".
pub(super) fn describe_request(call: &Call<'_>) -> String {
    let callee = call.callee().expect("a connection has two ends");
    let what = match call.action {
        Action::Send {
            request: Some(request), ..
        } => format!("`{}`", request.name),
        _ => "a message".to_owned(),
    };
    format!("{what} from {} to {}", call.caller.name, callee.name)
}

/// Says what an effect that hits no process does to a request.
pub(super) fn describe_fate(request: &str, choice: Choice) -> String {
    let status = choice.effect.name();
    match choice.effect {
        CallEffect::LoseRequest => format!("{request} is lost, and its connection is reset"),
        CallEffect::LoseReply => format!("{request} has arrived, but its connection is reset in place of the reply"),
        CallEffect::LateReply => format!("the reply to {request} takes {} to arrive", span(choice.lasts.0.into())),
        CallEffect::TooManyRequests | CallEffect::Unavailable => {
            format!("{request} is answered with {status}, and is not delivered")
        }
        _ => format!("{request} has had its effect, but is answered with {status}"),
    }
}
