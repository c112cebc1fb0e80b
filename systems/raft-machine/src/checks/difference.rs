//! Names the fields in which two values differ.
//!
//! It reads what `Debug` prints, because a field that serde skips is missing from every serialised form. What stands
//! in braces has no order, so two equal hash maps do not differ. It runs only once `PartialEq` has found a difference.

use super::printed::{Compound, find_outermost, sort};
use super::show::{contrast, shorten};
use std::collections::BTreeSet;
use std::fmt::Debug;

/// The most fields that a message names.
const FIELDS_MAX: usize = 3;

/// Returns whether two values are equal. A value with a NaN is not even equal to itself, so then `Debug` decides.
#[expect(clippy::eq_op, reason = "that is how a NaN shows")]
pub(super) fn is_same<T: PartialEq + Debug>(one: &T, other: &T) -> bool {
    one == other || (one != one && is_printed_alike(one, other))
}

/// Returns whether `Debug` shows no difference but the order of maps and sets.
pub(super) fn is_printed_alike<T: Debug>(one: &T, other: &T) -> bool {
    sort(&format!("{one:?}")) == sort(&format!("{other:?}"))
}

/// Says how two values differ, as in "`orders[7].paid` is true in n1 and false in n2". Each comes with its place.
pub(super) fn describe<T: Debug>((one, here): (&T, &str), (other, there): (&T, &str)) -> String {
    let mut found = Vec::new();
    compare(String::new(), &format!("{one:?}"), &format!("{other:?}"), &mut found);
    if found.is_empty() {
        return "`PartialEq` finds a difference that `Debug` does not show".to_owned();
    }
    let mut clauses = Vec::new();
    for Difference { path, one, other } in found {
        let subject = match path.trim_start_matches('.') {
            "" => "it".to_owned(),
            field => format!("`{}`", shorten(field)),
        };
        clauses.push(format!("{subject} is {one} {here} and {other} {there}"));
    }
    clauses.join("; ")
}

/// Names the first field in which two values differ, as in "`orders[…].paid`", without its keys and its values.
///
/// Those may come from a clock or a hasher. A failure whose words differ from run to run would not be shrunk.
pub(super) fn name_field<T: Debug>(one: &T, other: &T) -> String {
    let mut found = Vec::new();
    compare(String::new(), &format!("{one:?}"), &format!("{other:?}"), &mut found);
    let Some(Difference { path, .. }) = found.first() else {
        return "a part that `Debug` does not show".to_owned();
    };
    let steps: String = find_outermost(path).into_iter().map(|(_, step)| step).collect();
    match steps.trim_start_matches('.') {
        "" => "its value".to_owned(),
        field => format!("`{}`", field.replace('[', "[…]")),
    }
}

struct Difference {
    path: String,
    one: String,
    other: String,
}

fn compare(path: String, one: &str, other: &str, found: &mut Vec<Difference>) {
    if found.len() == FIELDS_MAX || one == other {
        return;
    }
    if let (Some(one), Some(other)) = (Compound::parse(one), Compound::parse(other))
        && (one.name, one.bracket) == (other.name, other.bracket)
    {
        let ones = one.parts_by_step();
        let others = other.parts_by_step();
        for step in ones.keys().chain(others.keys()).collect::<BTreeSet<_>>() {
            let one = ones.get(step).unwrap_or(&"absent");
            let other = others.get(step).unwrap_or(&"absent");
            compare(format!("{path}{}", step.1), one, other, found);
        }
        return;
    }
    let (one, other) = contrast(&sort(one), &sort(other));
    found.push(Difference { path, one, other });
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Prints as its text.
    struct Printed(&'static str);

    impl Debug for Printed {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(self.0)
        }
    }

    #[test]
    fn the_innermost_field_that_differs_is_named() {
        for (one, other, said) in [
            ("S { a: 1, b: 2 }", "S { a: 1, b: 0 }", "`b` is 2 here and 0 there"),
            (
                "S { m: {1: O { p: Some(3) }, 2: X} }",
                "S { m: {2: X, 1: O { p: Some(4) }} }",
                "`m[1].p` is 3 here and 4 there",
            ),
            (
                "S { s: {7, 8} }",
                "S { s: {8} }",
                "`s[7]` is present here and absent there",
            ),
            (
                "[1, 2]",
                "[2]",
                "`[0]` is 1 here and 2 there; `[1]` is 2 here and absent there",
            ),
            (
                r#"S { t: "a\", {", c: '}', n: (1, 2) }"#,
                r#"S { t: "a\", {", c: '}', n: (1, 3) }"#,
                "`n.1` is 2 here and 3 there",
            ),
            ("Sold(1)", "Refused", "it is Sold(1) here and Refused there"),
            ("é)(", "é)[", "it is é)( here and é)[ there"),
            (
                "{{1, 2}: 3}",
                "{{2, 1}: 3}",
                "`PartialEq` finds a difference that `Debug` does not show",
            ),
        ] {
            assert_eq!(describe((&Printed(one), "here"), (&Printed(other), "there")), said);
        }
    }

    #[test]
    fn a_nan_is_the_same_as_a_nan() {
        assert!(is_same(&(f64::NAN, 1), &(f64::NAN, 1)));
        assert!(!is_same(&(f64::NAN, 1), &(f64::NAN, 2)));
    }
}
