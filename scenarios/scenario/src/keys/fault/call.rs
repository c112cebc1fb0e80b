//! The keys of the fault `call`: those that select calls, and `do`.
//!
//! What can never match is refused here. Only a run shows which calls a program makes.

use crate::keys::pass::Keys;
use crate::spec::fault::FaultKind;
use crate::spec::known::KnownNames;
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::nearest::nearest;
use crate::syntax::section::Section;
use crate::syntax::value::{quoted, unknown_word};
use simulator::internal::call::CallEffect;
use squall_base::names::intern;

/// Declares one of the keys that select calls.
pub(super) fn declare_selector(
    keys: &mut Keys<'_>,
    name: &'static str,
    selector: &mut Option<&'static str>,
    about: &'static str,
    example: &str,
) -> Result<()> {
    let given = keys.key(name, about).default_in_words("any").text(*selector, example)?;
    let Some((text, mark)) = given else { return Ok(()) };
    if text.trim().is_empty() {
        let what = format!("`{}` is empty", keys.section.path(name));
        let remedy = format!("write {name} = {example}, or leave it out to select any");
        return Err(ReadError::unfit(mark, what, remedy));
    }
    *selector = Some(intern(text));
    Ok(())
}

/// Declares `do`.
pub(super) fn declare_effect(keys: &mut Keys<'_>, effect: &mut Option<CallEffect>) -> Result<()> {
    let key = keys
        .key("do", "what becomes of the next such call")
        .default_in_words("each call gets each effect in turn, until the faults end");
    let has_value = effect.is_some() || key.given().is_some();
    let mut word = effect.map_or("", CallEffect::name);
    let words = CallEffect::ALL.map(CallEffect::name);
    key.written_if(has_value).one_of(&mut word, "", &words)?;
    *effect = CallEffect::from_name(word);
    Ok(())
}

/// The calls that an effect suits.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Files,
    Requests,
    Both,
}

fn find_subject(effect: CallEffect) -> Subject {
    use CallEffect as E;
    match effect {
        E::Kill | E::Hold => Subject::Both,
        E::PowerCut | E::Delay | E::IoError | E::NoSpace | E::ShortWrite | E::TooManyFiles => Subject::Files,
        E::LoseRequest
        | E::LoseReply
        | E::LateReply
        | E::KillAfterReply
        | E::KillCallee
        | E::KillCalleeAfterReply
        | E::TooManyRequests
        | E::Unavailable
        | E::InternalError
        | E::GatewayTimeout => Subject::Requests,
    }
}

/// Returns whether an effect does something to the calling process, or to its files.
fn hits_caller(effect: CallEffect) -> bool {
    effect == CallEffect::KillAfterReply || find_subject(effect) != Subject::Requests
}

fn list_effects(is_listed: impl Fn(CallEffect) -> bool) -> String {
    let listed = CallEffect::ALL.into_iter().filter(|effect| is_listed(*effect));
    Vec::from_iter(listed.map(CallEffect::name)).join(", ")
}

/// Names the effects that a call on a file can have, unless `effect` is one of them.
pub fn suggest_file_effects(effect: CallEffect) -> Option<String> {
    (find_subject(effect) == Subject::Requests).then(|| list_effects(|it| find_subject(it) != Subject::Requests))
}

/// Refuses keys that together select no call.
pub(super) fn check_call(section: &Section<'_>, kind: FaultKind, known: &KnownNames) -> Result<()> {
    let FaultKind::Call {
        from, to, path, effect, ..
    } = kind
    else {
        return Ok(());
    };
    let is_from_driver = check_party(section, "from", from, known)?;
    let is_to_driver = check_party(section, "to", to, known)?;
    if to.is_some() && path.is_some() {
        let remedy = "keep `to` for a request, or `path` for a file; a part of a URL belongs in `match`";
        return Err(refuse(section, "path", "and `to` are both given", remedy));
    }
    if is_from_driver && path.is_some() {
        let problem = "selects a file, but the files of tests and clients have no faults";
        return Err(refuse(section, "path", problem, "name a [[process]] in `from`"));
    }
    let Some(effect) = effect else { return Ok(()) };
    let name = effect.name();
    let unfit = match find_subject(effect) {
        Subject::Files if to.is_some() => Some((Subject::Files, "files, but `to` selects requests")),
        Subject::Requests if path.is_some() => Some((Subject::Requests, "requests, but `path` selects files")),
        _ => None,
    };
    if let Some((subject, words)) = unfit {
        let remedy = format!("write one of {}", list_effects(|it| find_subject(it) != subject));
        return Err(refuse(
            section,
            "do",
            &format!("is \"{name}\", which is for {words}"),
            &remedy,
        ));
    }
    if is_from_driver && hits_caller(effect) {
        let problem = format!("is \"{name}\", but a test or a client is struck only on its way to a server");
        let others = list_effects(|it| !hits_caller(it));
        let remedy = format!("name a [[process]] in `from`, or write one of {others}");
        return Err(refuse(section, "do", &problem, &remedy));
    }
    if is_to_driver && effect.kills_callee() {
        let problem = format!("is \"{name}\", but a test or a client is never killed");
        return Err(refuse(section, "do", &problem, "name a [[process]] in `to`"));
    }
    Ok(())
}

/// Refuses an unknown name in `from` or `to`. Returns whether it is that of a test or of the client.
fn check_party(section: &Section<'_>, key: &str, name: Option<&str>, known: &KnownNames) -> Result<bool> {
    let mut names = Vec::from_iter(known.processes.unwrap_or_default().iter().map(|it| it.name));
    let Some(name) = name.filter(|name| !names.contains(name)) else {
        return Ok(false);
    };
    names.extend(known.drivers);
    // A callee that is no process is known only as a client, even if it is a test.
    if names.contains(&name) || (key, name) == ("to", "client") {
        return Ok(true);
    }
    Err(unknown_word(section.mark_of(&[key]), &section.path(key), name, &names))
}

fn refuse(section: &Section<'_>, key: &str, problem: &str, remedy: &str) -> ReadError {
    let what = format!("`{}` {problem}", section.path(key));
    ReadError::unfit(section.mark_of(&[key]), what, remedy)
}

/// Returns the error for a `when` or an `until` that is none of the `cues`, if it seems to name a request.
pub(super) fn find_awaited_request(
    mark: SourceMark,
    path: &str,
    word: &str,
    known: &KnownNames,
    cues: &[&str],
) -> Option<ReadError> {
    known.processes?;
    let request = word.strip_prefix("sent:").or_else(|| word.strip_prefix("incoming:"))?;
    // The kinds of packet are in lower case.
    let is_misspelt_cue = !request.contains(char::is_uppercase) && nearest(word, cues).is_some();
    if is_misspelt_cue || request.is_empty() {
        return None;
    }
    let remedy = format!(
        "to strike at a request, write kind = \"call\" with match = {} and an effect such as do = \"kill\" or \
         \"lose-reply\", and no `when`",
        quoted(request)
    );
    let what = format!("`{path}` names a request, but a cue knows only kinds of packet");
    Some(ReadError::unfit(mark, what, remedy))
}
