//! The tags that select scenarios.

use crate::load_builtin;
use squall_engine::internal::expectation::*;

#[test]
fn a_scenario_is_tagged_with_what_it_does() {
    let of = |name: &str| tags(&load_builtin(name, &[]));
    let churn = of("membership-churn");
    assert!(churn.contains("membership") && churn.contains("crash"), "{churn:?}");
    let calm = of("calm");
    assert!(
        calm.contains("kv") && !calm.contains("crash") && !calm.contains("membership"),
        "{calm:?}"
    );
    assert!(of("swarm").contains("swarm"));
    assert!(of("bank-sagas").contains("bank"));
}
