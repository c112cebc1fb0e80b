//! Detects where a file of events stores its keys. `jepsen.independent` tests many objects at once and writes each
//! `:value` as `[key value]`, while tests of versioned registers write `[version value]`.
//!
//! A read does not know its value yet, so it is invoked with `[key nil]`. The detector reads on until an invocation
//! settles the matter, however late that is. The importer then holds every event to the layout.

use std::ops::ControlFlow;

use super::event::{Parsed, Type};
use super::{event, kafka};
use crate::formats::accesses::is_transaction;
use crate::formats::builder::Builder;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::options::{Keys, ReadOptions};
use crate::formats::records::naming::{Function, Naming};
use crate::formats::records::record::Record;
use crate::formats::records::role::Dialect;
use crate::import::Note;

/// The layout of a file's values.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Layout {
    pub(super) has_keys: bool,
    pub(super) has_versions: bool,
    /// Whether a written map is a plain value, rather than a write to each register that it names.
    pub(super) has_maps: bool,
}

pub(crate) struct LayoutDetector<'o> {
    naming: Naming<'o>,
    settled: Option<Layout>,
    has_invocations: bool,
    /// Whether the arguments of some operation are shaped as if they had a key.
    has_likely_keys: bool,
    /// The first read that is a pair, but not one that shows whether it has a key.
    unclear: Option<Place>,
}

impl<'o> LayoutDetector<'o> {
    pub(crate) fn new(options: &'o ReadOptions) -> Self {
        LayoutDetector {
            naming: Naming::new(Some(Dialect::Events), options),
            settled: None,
            has_invocations: false,
            has_likely_keys: false,
            unclear: None,
        }
    }

    /// Examines a record, and says whether the layout is now known. Errors are left for the importer to report.
    pub(crate) fn look(&mut self, record: &Record<'_>) -> ControlFlow<()> {
        let event = match event::parse(record) {
            Ok(Parsed::Client(event)) => event,
            Ok(Parsed::Nemesis(_)) => return ControlFlow::Continue(()),
            Err(_) if record.is_marker() => return ControlFlow::Continue(()),
            Err(_) => return ControlFlow::Break(()),
        };
        let is_invocation = event.kind == Type::Invoke;
        self.has_invocations |= is_invocation;
        // In a file of completions alone, those must do.
        if !is_invocation && (self.has_invocations || event.kind != Type::Ok) {
            return ControlFlow::Continue(());
        }
        let function = event.name.and_then(|name| self.naming.function(name).ok());
        let name = function
            .filter(|function| *function != Function::Ignored)
            .map(|function| function.info().name);
        let asks = matches!(
            name,
            Some("read" | "dequeue" | "pop" | "pop-min" | "acquire" | "release" | "generate")
        );
        let layout = |has_keys, has_versions| {
            Some(Layout {
                has_keys,
                has_versions,
                has_maps: true,
            })
        };
        self.settled = match event.value {
            value if is_transaction(value) || kafka::is_transaction(value) => Some(Layout::default()),
            Form::Map(_) if asks && is_invocation => Some(Layout::default()),
            Form::Nil if asks => layout(false, false),
            Form::Sequence(parts) => match &parts[..] {
                [Form::Nil, Form::Nil] if asks => layout(false, true),
                [_, Form::Nil] if asks => layout(true, false),
                [_, Form::Sequence(inner)] if asks && inner[..] == [Form::Nil, Form::Nil] => layout(true, true),
                [_, accesses] if is_transaction(accesses) => {
                    self.has_likely_keys = true;
                    None
                }
                [_, _] if asks => {
                    self.unclear.get_or_insert(record.place);
                    None
                }
                [_, Form::Sequence(change)] if name == Some("cas") && change.len() == 2 => {
                    self.has_likely_keys = true;
                    None
                }
                [_, _, _] if name == Some("cas") => {
                    self.has_likely_keys = true;
                    None
                }
                _ => None,
            },
            Form::Nil | Form::Map(_) => None,
            // With keys, an argument would be in a pair.
            _ => name.and_then(|_| layout(false, false)),
        };
        self.settled
            .map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()))
    }

    /// Returns the layout, and notes it.
    pub(crate) fn finish(self, builder: &mut Builder<'_>) -> Result<Layout, HistoryError> {
        let keys = builder.options.keys;
        let is_open = self.settled.is_none() && !self.has_likely_keys;
        if let Some(place) = self.unclear.filter(|_| is_open && keys == Keys::Auto) {
            return Err(place.refuse(
                "this pair may be [key value] or a value, and no read is invoked as [key nil] or as nil to tell; give \
                 `--keys in-value` or `--keys none`",
            ).offering("--keys in-value").offering("--keys none"));
        }
        let found = self.settled.unwrap_or(Layout {
            has_keys: self.has_likely_keys,
            ..Layout::default()
        });
        let layout = Layout {
            has_keys: keys != Keys::None && found.has_keys || keys == Keys::InValue,
            has_versions: keys != Keys::None && found.has_versions,
            ..found
        };
        if layout.has_keys {
            let why = match self.settled {
                Some(_) => "reads are invoked as [key nil]",
                None => "compare-and-sets or transactions have one part more",
            };
            builder.note(match keys {
                Keys::Auto => {
                    let text = format!("in the values, [key value] ({why}; `--keys none` overrides)");
                    Note::new("keys", text).stated_by("--keys in-value")
                }
                Keys::InValue | Keys::None => Note::new("keys", "in the values, [key value]"),
            });
        }
        Ok(layout)
    }
}
