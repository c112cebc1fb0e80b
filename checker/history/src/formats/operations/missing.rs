//! Says why a record is no operation, when it lacks its client, its operation or its times.

use crate::formats::builder::times::{Moment, NOT_A_TIME};
use crate::formats::error::Remedy;
use crate::formats::options::ReadOptions;
use crate::formats::records::problem::Problem;
use crate::formats::records::record::{Record, Spelling};
use crate::formats::records::role::{Dialect, Role};
use crate::formats::text::form::word;
use crate::formats::text::name::shorten;

pub(super) fn describe_missing(record: &Record<'_>, options: &ReadOptions) -> Problem {
    let mut roles = vec![Role::Client, Role::Op, Role::Call];
    roles.retain(|&role| record.given(role).is_none());
    roles.extend(record.field(Role::Return).is_none().then_some(Role::Return));
    if roles.contains(&Role::Op) && has_row_for_header(record) && !options.assumes("header", "none") {
        let what = "this table has numbers in its first row, and so no header; add a row of names, or give `--assume \
                    header=none`. One of its columns must name the operation of each row";
        return Problem::whole(what).offering("--assume header=none");
    }
    if let Some(cause) = find_unreadable_time(record).filter(|_| roles.contains(&Role::Call)) {
        return cause;
    }
    let example = r#"{"client":1,"op":"write","key":"r","value":1,"call":4,"return":8}"#;
    let problem = record.describe_missing(&roles, Dialect::Operations).adding(&format!(
        "; an operation looks like {example}, with `return` null for an unknown outcome"
    ));
    if !roles.ends_with(&[Role::Call, Role::Return]) {
        return problem;
    }
    // Operations without times can still be held to each client's order.
    problem.advising(Remedy::LastResort("--consistency sequential".to_owned()))
}

fn has_row_for_header(record: &Record<'_>) -> bool {
    let mut names = record.fields.others.iter().map(|field| &field.name);
    record.spelling == Spelling::Table && names.any(|name| name.parse::<u64>().is_ok())
}

/// A field that has the name of a time was passed over if its value is none.
fn find_unreadable_time(record: &Record<'_>) -> Option<Problem> {
    let fields = record.fields.others.iter();
    let mut named = fields.filter(|field| Role::Call.is_suggested_by(&field.name, Dialect::Operations));
    if named.clone().any(|field| Moment::parse(&field.value).is_some()) {
        return None;
    }
    named.find_map(|field| {
        // A `request` may be what was asked, and not when.
        let text = word(&field.value).filter(|text| text.contains(':') && text.contains(char::is_numeric))?;
        let what = format!("`{}` is `{}`: {NOT_A_TIME}", shorten(&field.name), shorten(text));
        Some(Problem::whole(what))
    })
}
