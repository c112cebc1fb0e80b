//! Adds the command or the query to the failure of a machine that has panicked.

use crate::checks::{name_entry, show};
use crate::machine::Simulated;
use raft_core::replica::Replica;
use squall::verdict::Failure;
use squall_run::panics::{caught, raise};

/// Ends the run with the panic that `replica` has had while it was polled. `queries` are those that wait there.
pub(crate) fn raise_panic<'a, M: Simulated>(
    mut failure: Failure,
    replica: &Replica<M>,
    mut queries: impl Iterator<Item = &'a M::Query>,
) -> ! {
    // A poll does not say what it was about to do. A query changes nothing, so it can be tried again to find out.
    let panics_alike = |query: &&M::Query| {
        let answer = caught(|| replica.machine().query((*query).clone()));
        answer.is_err_and(|again| again.signature == failure.signature)
    };
    let next = replica.applied() + 1;
    let raft = replica.raft();
    if let Some(query) = queries.find(panics_alike) {
        failure.details = format!("the machine was answering the query {}", show(query));
    } else if let Some(entry) = raft.log().entry(next).filter(|_| next <= raft.commit_index()) {
        failure.entries = vec![next];
        failure.details = format!(
            "the machine was applying {}. Every replica would stop there: to refuse a command, return a reply",
            name_entry::<M>(entry)
        );
    }
    raise(failure)
}
