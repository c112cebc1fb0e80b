//! Keeps secrets out of traces, failures and signatures, if a process prints them or sends them.
//!
//! Only what is shown is masked, so runs and digests stay as they are. A secret is recognised in these ways:
//!
//! | module | recognises |
//! |---|---|
//! | `declared` | a value that the system file has in a command, `env`, `files` or `headers` |
//! | `sent` | a value with which a program of this run has logged in |
//! | `credentials` | whatever stands in the place of a credential, as after `AUTH` or `password=` |
//! | `headers` | the value of a header of HTTP that is not known to be harmless |
//! | `heads` | a header that is cut between two packets |

mod clues;
mod credentials;
mod declared;
mod headers;
mod heads;
mod known;
mod sent;
#[cfg(test)]
mod tests;

use credentials::Origin;
pub(crate) use headers::{mask_headers, show_header};
pub(crate) use heads::InHead;
use known::KnownSecrets;
use regex_lite::Regex;
pub(crate) use sent::SentCredentials;
use squall_net::packet::{Body, Packet, Signal};
use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::{LazyLock, PoisonError, RwLock};

/// What is shown in place of a credential that the system file does not have.
const MASK: &str = "<credential>";

/// Those of all system files that the process has read. To mask another file's secret too does no harm.
static DECLARED: LazyLock<RwLock<KnownSecrets>> = LazyLock::new(RwLock::default);

thread_local! {
    /// Those of this thread's latest run. The mask of a trace is a plain function, which cannot hold them.
    static SENT: RefCell<SentCredentials> = RefCell::default();
}

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the patterns of this module are valid")
}

/// Finds the secrets in the text of a system file.
pub(crate) fn learn(text: &str) {
    declared::add_all(text, &mut DECLARED.write().unwrap_or_else(PoisonError::into_inner));
}

/// Finds the credentials in a packet that a program sends. Returns where it begins, if that is in a head of HTTP.
pub(crate) fn learn_from_packet(packet: &Packet) -> Option<InHead> {
    let Body::Tcp {
        link,
        to,
        signal: Signal::Data(segment),
    } = &packet.body
    else {
        return None;
    };
    SENT.with_borrow_mut(|sent| {
        // End 1 has accepted the connection. What it answers, such as `auth failed`, is no login.
        if *to == 1 && !segment.is_repeated {
            sent.read(link.id, segment.offset, &segment.bytes);
        }
        sent.heads.read((link.id, *to), segment)
    })
}

/// Returns what this thread's run has sent, for a snapshot.
pub(crate) fn save_sent() -> SentCredentials {
    SENT.with_borrow(Clone::clone)
}

/// Begins a run with the credentials of a snapshot, or with none. No earlier run may decide a signature.
pub(crate) fn restore_sent(sent: SentCredentials) {
    SENT.set(sent);
}

/// Replaces each secret in a text by the name of its variable or its file, or else by `<credential>`.
pub(crate) fn mask(text: &str) -> Cow<'_, str> {
    mask_start(text, text.len())
}

/// Masks the first `bytes` of a text, and leaves out the rest. A secret that is cut there is masked too.
pub(crate) fn mask_start(text: &str, bytes: usize) -> Cow<'_, str> {
    let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
    let masked = SENT.with_borrow(|sent| known::mask_start(&[&declared, &sent.known], text, bytes));
    credentials::mask(masked, Origin::Output)
}

/// Masks only the secrets of the system file, so that the result is the same at any moment of any run.
pub(crate) fn mask_declared(text: &str) -> Cow<'_, str> {
    let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
    known::mask_start(&[&declared], text, text.len())
}

/// Masks the credentials in the messages of a packet, of which each is a line.
pub(crate) fn mask_messages(messages: &str) -> Cow<'_, str> {
    credentials::mask(Cow::Borrowed(messages), Origin::Packet)
}
