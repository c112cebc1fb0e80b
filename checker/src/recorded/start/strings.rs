//! The model `kv` with an initial string for each key. A history with appends cannot be rebased, since a read does not
//! say whether its beginning is the initial string or was written later.

use std::collections::BTreeMap;

use crate::history::{History, Operation, OperationId, OwnedValue};
use crate::internal::models::Cell;
use crate::models::{Action, Compiled, KeyValue, Kind, Model, ModelMismatch};

pub(super) enum Strings {
    Same(String),
    /// Keys that are not listed start empty.
    #[cfg_attr(
        not(feature = "consistency"),
        expect(dead_code, reason = "only sequential consistency spans keys")
    )]
    ByKey(BTreeMap<OwnedValue, String>),
}

impl Strings {
    fn start(&self, history: &History, operation: &Operation) -> &str {
        match self {
            Strings::Same(text) => text,
            Strings::ByKey(texts) => texts
                .get(&history.value(operation.op.key()).into())
                .map_or("", String::as_str),
        }
    }
}

impl Model for Strings {
    /// `None` until an operation names the key.
    type State = Option<String>;
    type Compact<'h> = Cell<'h>;

    fn name(&self) -> &'static str {
        KeyValue.name()
    }

    fn initial(&self) -> Option<String> {
        None
    }

    fn apply(&self, state: &mut Option<String>, history: &History, operation: &Operation) -> bool {
        let text = state.get_or_insert_with(|| self.start(history, operation).to_owned());
        KeyValue.apply(text, history, operation)
    }

    fn show(&self, state: &Option<String>, history: &History) -> String {
        state
            .as_ref()
            .map_or_else(|| "its initial value".to_owned(), |text| KeyValue.show(text, history))
    }

    fn kind(&self, history: &History) -> Kind {
        match self {
            Strings::Same(text) => Kind::Register {
                initial: history.atom(text.into()),
            },
            Strings::ByKey(_) => Kind::Other,
        }
    }

    fn action<'h>(&self, history: &'h History, operation: &Operation) -> Option<Action<'h>> {
        KeyValue.action(history, operation)
    }

    fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Compiled<Cell<'h>>, ModelMismatch> {
        let mut compiled = KeyValue.compile(history, partition, counts)?;
        if let Some(&first) = partition.first() {
            compiled
                .specification
                .start_as(history, self.start(history, &history.operation(first)));
        }
        Ok(compiled)
    }
}
