//! The changes that turn a history into another reading of its file.

use checker_core::history::{Atom, History, Op, Operation, OperationId, Output, Value};

pub(super) trait Edits {
    /// Changes the request or the answer of `id`. Without an answer, its outcome is unknown.
    fn edit(&mut self, id: OperationId, change: impl FnOnce(&mut Operation));

    fn set_outputs(&mut self, ids: &[OperationId], output: Option<Output<Atom>>);

    fn edit_all(&mut self, change: &dyn Fn(&mut Operation));

    /// Changes the operations that failed too, since the model must fit them.
    fn edit_with_failed(&mut self, change: &dyn Fn(&mut Operation));

    /// Replaces every argument and answer that is no list, and every such item of a list.
    fn map_values(&mut self, map: &dyn Fn(&mut History, Atom) -> Atom);

    fn replace_value(&mut self, old: Atom, new: Value<'_>);

    /// Lets the writes `ids` take effect only where their key has no value, or not at all.
    fn write_if_absent(&mut self, ids: &[OperationId]);

    /// Removes operations, which gives the others new IDs.
    fn leave_out(&mut self, ids: &[OperationId]);
}

impl Edits for History {
    fn edit_with_failed(&mut self, change: &dyn Fn(&mut Operation)) {
        self.edit_all(change);
        for failed in &mut self.import_mut().failed {
            change(failed);
        }
    }

    fn write_if_absent(&mut self, ids: &[OperationId]) {
        for &id in ids {
            self.edit(id, |it| {
                if let Op::Write { key, value } = it.op {
                    it.op = Op::Cas {
                        key,
                        from: Atom::Null,
                        to: value,
                    };
                    it.output = None;
                }
            });
        }
    }

    fn leave_out(&mut self, ids: &[OperationId]) {
        let mut keep = vec![true; self.len()];
        for id in ids {
            keep[id.index()] = false;
        }
        self.retain_operations(&keep);
    }

    fn edit(&mut self, id: OperationId, change: impl FnOnce(&mut Operation)) {
        let mut operation = self.operation(id);
        change(&mut operation);
        self.replace_operation(id, &operation);
    }

    fn set_outputs(&mut self, ids: &[OperationId], output: Option<Output<Atom>>) {
        for &id in ids {
            self.edit(id, |operation| operation.output = output);
        }
    }

    fn edit_all(&mut self, change: &dyn Fn(&mut Operation)) {
        for id in self.ids() {
            self.edit(id, change);
        }
    }

    fn map_values(&mut self, map: &dyn Fn(&mut History, Atom) -> Atom) {
        for id in self.ids() {
            let Operation { op, output, .. } = self.operation(id);
            let mut arguments = [Atom::Null; 2];
            for (slot, argument) in arguments.iter_mut().zip(op.arguments()) {
                *slot = map_value(self, argument, map);
            }
            let output = output.map(|output| output.map(|value| map_value(self, value, map)));
            self.edit(id, |operation| {
                operation.op = Op::of(op.index(), op.key(), arguments);
                operation.output = output;
            });
        }
    }

    fn replace_value(&mut self, old: Atom, new: Value<'_>) {
        let new = self.intern_value(new).unwrap_or(old);
        self.map_values(&|_, atom| if atom == old { new } else { atom });
    }
}

fn map_value(history: &mut History, atom: Atom, map: &dyn Fn(&mut History, Atom) -> Atom) -> Atom {
    let Atom::List(list) = atom else {
        return map(history, atom);
    };
    let mut items = history.list(list).to_vec();
    for item in &mut items {
        *item = map_value(history, *item, map);
    }
    history.intern_list(&items).unwrap_or(atom)
}
