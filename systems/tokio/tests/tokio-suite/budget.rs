//! A late task gets exactly the budget that was drawn for it, on the real Tokio.

use squall_tokio_core::machine::budget;
use std::future::poll_fn;
use std::task::Poll;

#[test]
fn a_kept_permit_leaves_as_many_operations_as_spending_does() {
    // The first round spends. The others use the permits that were kept from another runtime.
    for round in 0..3 {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        for operations in 0..128 {
            let left = runtime.block_on(poll_fn(|context| {
                budget::lower_to(operations, context);
                Poll::Ready(budget::spend(1_000, context))
            }));
            assert_eq!(left, operations, "round {round}");
        }
    }
}
