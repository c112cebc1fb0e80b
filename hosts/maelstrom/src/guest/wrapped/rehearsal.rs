//! Finds out whether a node speaks lock-step, if it has ended in its wrapper before it could show that.
//!
//! A node in lock-step runs without a wrapper, so it may do at its start what a wrapper refuses, such as starting a
//! process. But an ordinary node may do the same. It is better served by the wrapper's own refusal, and even with
//! `--unconfined` it should not change the user's files while Squall finds out which it is. So the node is started in a
//! second wrapper, which simulates nothing and makes such calls harmless. Only an answer in lock-step lets it out.

use super::Invocation;
use crate::guest::child::Child;
use crate::guest::confinement::Confinement;
use crate::guest::{Output, lockstep};

/// What the wrapper writes to standard error in place of a call whose result it cannot imitate.
const WITHHELD: &[u8] = b"\0withheld\n";

pub(super) enum Rehearsal {
    Answered,
    Silent,
    /// It did not answer, perhaps only because it was denied a process, a socket or native code.
    Hindered,
}

pub(super) fn rehearse(invocation: &Invocation) -> Rehearsal {
    let confinement = Confinement::new(&invocation.to_words());
    // The trial has already said why an interpreter does not start.
    let Ok(mut child) = Child::spawn(&mut invocation.to_rehearsal(), &confinement) else {
        return Rehearsal::Silent;
    };
    let mut output = Output::default();
    if lockstep::greet(&mut child, &mut output).is_ok() {
        Rehearsal::Answered
    } else if memchr::memmem::find(&output.stderr, WITHHELD).is_some() {
        Rehearsal::Hindered
    } else {
        Rehearsal::Silent
    }
}
