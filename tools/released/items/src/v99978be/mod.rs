//! The lists of release 99978be. They share one set of short names, so each sees the types of the others.

use crate::demands::*;
// Unless a library is asked for by name, its list is checked against what `squall` re-exports of it, or the engine.
#[cfg(all(feature = "squall", not(feature = "checker-bare")))]
use squall::checker;
#[cfg(all(feature = "squall", not(feature = "simulator")))]
use squall::simulator;
#[cfg(all(feature = "squall-engine", not(any(feature = "squall", feature = "checker-bare"))))]
use squall_engine::checker;
#[cfg(all(feature = "squall-engine", not(any(feature = "squall", feature = "simulator"))))]
use squall_engine::simulator;

macro_rules! lists {
    ($($module:ident $file:literal if $($feature:literal)|+;)*) => {$(
        #[cfg(any($(feature = $feature),+))]
        #[path = $file]
        mod $module;
        #[cfg(any($(feature = $feature),+))]
        use $module::*;
    )*};
}

lists! {
    abd_register_items "abd_register.rs" if "systems";
    checker_items "checker.rs" if "checker-bare" | "squall-engine";
    exhaust_items "exhaust.rs" if "exhaust";
    kv_server_items "kv_server.rs" if "kv-server";
    paxos_items "paxos.rs" if "systems";
    primary_backup_items "primary_backup.rs" if "systems";
    raft_core_items "raft_core.rs" if "raft-core";
    raft_kv_items "raft_kv.rs" if "raft-kv";
    raft_machine_items "raft_machine.rs" if "raft-machine";
    simulator_items "simulator.rs" if "simulator" | "squall-engine";
    squall_items "squall.rs" if "squall";
    squall_engine_items "squall_engine.rs" if "squall-engine";
    squall_queue_items "squall_queue.rs" if "squall-queue";
    squall_tokio_items "squall_tokio.rs" if "squall-tokio";
}
