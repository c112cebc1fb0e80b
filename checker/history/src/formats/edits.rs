//! The access to a history that the readings in `checker` need. None of it is a stable interface.

use crate::History;
use crate::import::Import;
use crate::op::Op;
use crate::operation::{Operation, OperationId};
use crate::record::Record;
use crate::value::{Atom, Value};

#[doc(hidden)]
impl History {
    /// Returns the line of the file in which the operation `id` begins.
    pub fn line(&self, id: OperationId) -> Option<u64> {
        self.import.evidence.lines.get(id.index()).map(|&line| line.into())
    }

    #[inline]
    pub fn packed(&self) -> &[Record] {
        &self.records
    }

    pub fn packed_mut(&mut self) -> &mut [Record] {
        &mut self.records
    }

    pub fn import_mut(&mut self) -> &mut Import {
        &mut self.import
    }

    pub fn intern_value(&mut self, value: Value<'_>) -> Option<Atom> {
        self.values.intern(value)
    }

    pub fn intern_list(&mut self, items: &[Atom]) -> Option<Atom> {
        self.values.intern_list(items)
    }

    /// Gives `id` the request and the answer of `operation`. Without an answer, its outcome is unknown.
    pub fn replace_operation(&mut self, id: OperationId, operation: &Operation) {
        self.replace_op(id, operation.op);
        if let Some((returned, output)) = operation.returned.zip(operation.output) {
            self.end(id, returned, output);
        }
    }

    pub fn set_key(&mut self, id: OperationId, key: Atom) {
        self.records[id.index()].key = self.keys.place(key);
    }

    /// Adds an operation of unknown outcome for each of `calls`, each with a client of its own.
    pub fn add_pending(&mut self, calls: &[(u64, Op<Atom>)]) {
        let mut client = self.records.iter().map(|record| record.client).max().unwrap_or(0);
        for &(call, op) in calls {
            client = client.wrapping_add(1);
            self.push(client, call, op);
        }
    }

    /// Keeps the operations for which `keep` is true, and renumbers whatever refers to them.
    pub fn retain_operations(&mut self, keep: &[bool]) {
        // The number of operations that are kept before each one, and in all.
        let mut places = vec![0];
        for (index, &is_kept) in keep.iter().enumerate() {
            places.push(places[index] + usize::from(is_kept));
        }
        let renumber = |id: &mut OperationId| {
            let is_kept = keep[id.index()];
            *id = OperationId::new(places[id.index()]).expect("it is no greater than before");
            is_kept
        };
        let import = &mut self.import;
        import
            .read_versions
            .retain(|read| read.nil.is_some() || keep[read.place]);
        for read in &mut import.read_versions {
            read.place = places[read.place];
        }
        import.final_reads.retain_mut(renumber);
        import.evidence.signs.retain_mut(|(id, _)| renumber(id));
        for column in &mut import.evidence.columns {
            column.cells.retain_mut(|cell| renumber(&mut cell.id));
        }
        let mut flags = keep.iter();
        import.evidence.lines.retain(|_| flags.next() == Some(&true));
        let mut flags = keep.iter();
        self.records.retain(|_| flags.next() == Some(&true));
    }
}
