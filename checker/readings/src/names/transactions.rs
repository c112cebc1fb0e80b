//! Finds transactions by their accesses.

use checker_core::internal::formats::{Dialect, Function, Role, words};

use super::sample::SeenField;
use super::{Finder, only};
use crate::mapping::transactions::Accesses;
use crate::verbs;
use checker_core::sort;

impl Finder<'_> {
    /// Returns whether every record is a transaction, whether or not a field says so.
    pub(super) fn find_transactions(&mut self) -> bool {
        let operations = self.field(Role::Op);
        // What a `write` or an `enqueue` is given is data, whatever it looks like.
        let has_others = operations.into_iter().flat_map(SeenField::given).any(|seen| {
            self.naming().function(&seen.word) != Ok(Function::txn()) && verbs::find(&seen.word, &[]) != Some("txn")
        });
        if has_others {
            return false;
        }
        let requests = self.list_requests().len();
        let mut lists = self.list_candidates(Role::Value);
        lists.retain(|field| 2 * field.given().filter(|seen| seen.has_accesses).count() > requests);
        if lists.len() > 1 {
            // The answer may repeat the accesses, with their results.
            lists.retain(|field| Role::Output.rank_name(&field.name).is_none());
        }
        if let [list] = lists[..] {
            self.assign(Role::Value, Some(list));
            // Jepsen's events need no name for a transaction.
            let lacks_name = operations.is_none()
                && (list.name != "value" || self.field(Role::Client).is_none_or(|client| client.name != "process"));
            if lacks_name || list.given().any(|seen| seen.has_accesses && !seen.is_our_transaction) {
                // The keys that the user has named have no table in them.
                let joins_tables = !self.options.has_initial_state;
                self.reshape.accesses = Some(Accesses::List { joins_tables });
            }
            return true;
        }
        self.reshape.accesses = self.find_sets();
        self.reshape.accesses.is_some()
    }

    fn find_sets(&self) -> Option<Accesses> {
        if self.dialect == Dialect::Events || self.field(Role::Value).is_some() {
            return None;
        }
        let free = self.list_free();
        let reads = only(free.iter().filter(|field| field.is_named(words::READ_SETS)))?;
        let writes = only(free.iter().filter(|field| field.is_named(words::WRITE_SETS)))?;
        // A third set, such as of deletes, has accesses too.
        let mut sets = free
            .iter()
            .filter(|field| field.given().any(|seen| seen.items.is_some()) || field.is_named(words::OTHER_CHANGE_SETS));
        if sets.any(|field| field.name != reads.name && field.name != writes.name) {
            return None;
        }
        // A read set may hold versions, which are not what was written.
        let written = sort::distinct(writes.given().flat_map(|seen| &seen.entries));
        let read: Vec<_> = reads
            .given()
            .flat_map(|seen| &seen.entries)
            .filter(|[_, value]| *value != 0)
            .collect();
        let found = read.iter().filter(|entry| written.binary_search(entry).is_ok()).count();
        (!written.is_empty() && 2 * found >= read.len()).then(|| Accesses::Sets {
            reads: reads.name.clone(),
            writes: writes.name.clone(),
        })
    }
}
