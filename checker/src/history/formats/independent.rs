//! Detects where a Jepsen file stores its keys. `jepsen.independent` tests many objects at once and writes each
//! `:value` as `[key value]`, while tests of versioned registers write `[version value]`.
//!
//! Invocations reveal the layout: a read does not know its value yet, so it is invoked with `[key nil]`. The layout is
//! detected from the start of the file, before any operation is imported.

use super::edn::Form;

/// Where a Jepsen file stores its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keys {
    /// Detect from the file: keys are in the values if reads are invoked as `[key nil]`.
    #[default]
    Auto,
    /// Each `:value` is `[key value]`.
    InValue,
    /// Each `:value` is the value.
    None,
}

/// The maximum number of bytes examined to detect the layout.
pub(super) const KEYS_LOOK_BYTES_MAX: usize = 4 << 20;

/// The layout of a file's values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Shape {
    pub(super) has_keys: bool,
    pub(super) has_versions: bool,
    /// Whether maps are plain values, which is the case when reads are invoked without register names.
    pub(super) has_maps: bool,
}

/// Infers a [`Shape`] from invocations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ShapeDetector {
    /// Whether the arguments of some operation suggest that values contain keys.
    likely: bool,
    decided: Option<Shape>,
}

impl ShapeDetector {
    /// Examines one invocation, and returns whether the layout is now known.
    pub(super) fn invocation(&mut self, function: &str, value: &Form<'_>) -> bool {
        let shape = |has_keys, has_versions| {
            Some(Shape {
                has_keys,
                has_versions,
                has_maps: true,
            })
        };
        let asks = matches!(
            function,
            "read" | "get" | "dequeue" | "pop" | "pop-min" | "acquire" | "release" | "drain"
        );
        match value {
            Form::Nil if asks => self.decided = shape(false, false),
            Form::Sequence(pair) => match &pair[..] {
                [Form::Nil, Form::Nil] if asks => self.decided = shape(false, true),
                [_, Form::Nil] if asks => self.decided = shape(true, false),
                [_, Form::Sequence(inner)] if asks && inner[..] == [Form::Nil, Form::Nil] => {
                    self.decided = shape(true, true);
                }
                [_, Form::Sequence(change)] if function == "cas" && change.len() == 2 => self.likely = true,
                [_, _, _] if function == "cas" => self.likely = true,
                [key, Form::Sequence(accesses)] if matches!(function, "txn" | "read" | "write") => {
                    let is_access = |form: &Form<'_>| matches!(form, Form::Sequence(parts) if matches!(parts[..], [Form::Keyword(_) | Form::Text(_), ..]));
                    self.likely |=
                        !matches!(key, Form::Sequence(_)) && !accesses.is_empty() && accesses.iter().all(is_access);
                }
                _ => {}
            },
            _ => {}
        }
        self.decided.is_some()
    }

    pub(super) fn shape(self) -> Shape {
        self.decided.unwrap_or(Shape {
            has_keys: self.likely,
            ..Shape::default()
        })
    }
}
