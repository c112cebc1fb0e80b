//! Keeps what the versions of a store's puts claim, so that no pass rests on leaving them out.
//!
//! In MIT's course 6.5840, a put succeeds only if the key has the put's `Version`, which then grows by one. That makes
//! it a compare-and-set on `[version, value]`. A put does not name the value that it expects, but a version has only
//! one, which the rest of the file shows. Another recorder may mean something else by `Version`, so this history is
//! kept beside the one of the values, and can only withhold a pass.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::store::{self, Refusal};
use super::{Call, Request};
use crate::formats::builder::Builder;
use crate::formats::builder::times::Scale;
use crate::formats::records::problem::Problem;
use crate::import::Note;
use crate::op::{Op, Output};
use crate::operation::Operation;
use crate::value::Atom;

/// The value of each key at each version that a get has shown, or that a put is known to have made.
type Values = HashMap<(Atom, i64), Atom, FxBuildHasher>;

pub(super) fn keep(builder: &mut Builder<'_>, calls: &[Call], scale: Scale) -> Result<(), Problem> {
    let requests = calls.iter().filter_map(|call| match &call.request {
        Request::Store(request) => Some((call, request)),
        Request::Etcd(_) => None,
    });
    let versions = requests
        .clone()
        .flat_map(|(_, it)| [it.asked_version, it.answered_version]);
    // A struct may have the field without using it.
    if versions.flatten().all(|version| version == 0) {
        return Ok(());
    }
    let has_conditions = requests
        .clone()
        .any(|(_, it)| matches!(it.op, Op::Write { .. }) && it.asked_version.is_some());
    if !has_conditions
        || requests
            .clone()
            .any(|(_, it)| matches!(it.op, Op::Append { .. } | Op::Delete { .. }))
    {
        builder.note(Note::new("not checked", "versions"));
        return Ok(());
    }
    let mut values = Values::default();
    for (_, request) in requests
        .clone()
        .filter(|(call, it)| call.returned.is_some() && it.refusal.is_none())
    {
        if let Some((version, value)) = find_version(request) {
            values.entry((request.op.key(), version)).or_insert(value);
        }
    }
    for (call, request) in requests {
        let Some((op, output)) = translate(builder, &values, request)? else {
            continue;
        };
        builder.history.import.evidence.versioned.push(Operation {
            client: call.client,
            call: scale.apply(call.call),
            op,
            returned: call.returned.map(|returned| scale.apply(returned)),
            output: call.returned.map(|_| output),
        });
    }
    let text = "a put must find its `Version`, and adds 1 to it (`--ignore-field Version` checks only the values)";
    builder.note(Note::new("versions", text));
    Ok(())
}

/// Returns the version and the value that a get has found, or that a put leaves.
fn find_version(request: &store::Request) -> Option<(i64, Atom)> {
    match (request.op, request.output) {
        // Go leaves out a field that is 0.
        (Op::Write { value, .. }, _) => Some((request.asked_version.unwrap_or(0).saturating_add(1), value)),
        (_, Output::Value(value)) => Some((request.answered_version?, value)),
        _ => None,
    }
}

type Step = (Op<Atom>, Output<Atom>);

fn translate(builder: &mut Builder<'_>, values: &Values, request: &store::Request) -> Result<Option<Step>, Problem> {
    let key = request.op.key();
    let Some((version, value)) = find_version(request).filter(|_| request.refusal != Some(Refusal::NotTried)) else {
        return Ok(None);
    };
    // If nobody has seen the value of a version, all puts that may have made it must lead to the same state.
    let value = if values.contains_key(&(key, version)) {
        value
    } else {
        Atom::Null
    };
    let state = intern_state(builder, version, value)?;
    if matches!(request.op, Op::Read { .. }) {
        return Ok(request
            .refusal
            .is_none()
            .then_some((Op::Read { key }, Output::Value(state))));
    }
    let expected = version.saturating_sub(1);
    let from = intern_state(
        builder,
        expected,
        values.get(&(key, expected)).copied().unwrap_or(Atom::Null),
    )?;
    Ok(Some(match request.refusal {
        Some(Refusal::NoKey) => (Op::Read { key }, Output::Value(Atom::Null)),
        refusal => (Op::Cas { key, from, to: state }, Output::Done(refusal.is_none())),
    }))
}

fn intern_state(builder: &mut Builder<'_>, version: i64, value: Atom) -> Result<Atom, Problem> {
    // A key that was never written has version 0, and a register starts with null.
    if version == 0 {
        return Ok(Atom::Null);
    }
    builder.intern_list(&[Atom::Integer(version), value])
}
