//! Squall's code inside a node's process: it runs the node's `serve` as `#[tokio::main]` would, and reports back.
//!
//! No machine is current there, so the sockets and files of `squall-tokio-core` are Tokio's own.

use super::tasks::start_assistant;
use crate::binary::adopt_choices;
use crate::error::format_error;
use crate::machine::late_tasks::Delayable;
use crate::machine::task_name::TaskName;
use crate::message::{Message, Order, become_guest, tell};
use crate::node::host::{Host, Listener};
use crate::node::run::Run;
use crate::os::generators;
use simulator::NodeId;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use tokio::task::LocalSet;

/// The exit code of a Rust program whose main thread has panicked.
const PANICKED: i32 = 101;

/// The `main` of a node's process. Its copy of `run` is from before anything had happened.
pub(super) fn live(run: &Run) {
    let order = become_guest();
    // This thread has the keys and the generators of the run's, of which it is a copy.
    squall_libc::set_hash_keys([order.seed, 0]);
    seed_generators();
    std::panic::set_hook(Box::new(|info| {
        tell(&Message::Panicked {
            message: info.payload_as_str().unwrap_or("a non-string payload").to_owned(),
            place: info
                .location()
                .map_or_else(|| "unknown".to_owned(), |it| format!("{}:{}", it.file(), it.line())),
        });
    }));
    match catch_unwind(AssertUnwindSafe(|| serve(run, order))) {
        Ok(result) => tell(&Message::Returned(result)),
        Err(_) => std::process::exit(PANICKED),
    }
}

fn seed_generators() {
    generators::seed_thread(crate::random());
}

fn serve(run: &Run, order: Order) -> Result<(), String> {
    let node = NodeId(order.node);
    if let Some(script) = &run.script {
        script.adopt_process();
        adopt_choices(run.cluster.as_cluster().scenario.named_choices());
        if let Some(binary) = script.find_binary(node) {
            return binary.exec().map_err(|error| format_error(&*error));
        }
    }
    start_assistant();
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder
        .worker_threads(order.cores.into())
        .on_thread_start(seed_generators)
        .enable_all()
        .build();
    // Neither is ever dropped: that would wait for the blocking threads, and run the destructors of the tasks.
    let runtime = Box::leak(Box::new(runtime.map_err(|error| format_error(&error))?));
    let local = Box::leak(Box::new(LocalSet::new()));
    let host = Host {
        cluster: Arc::clone(&run.cluster),
        listener: Listener::Kernel,
        me: node.into(),
        is_wiped: order.is_wiped,
    };
    let mut main = pin!(Delayable::new(run.service.serve(host), TaskName::Main));
    // `spawn_local` works in `serve`. That is polled beside the set, since within one `block_in_place` is not allowed.
    let _entered = local.enter();
    let mut local_tasks = pin!(local.run_until(std::future::pending::<()>()));
    let result = runtime.block_on(std::future::poll_fn(|context| {
        let polled = main.as_mut().poll(context);
        _ = local_tasks.as_mut().poll(context);
        polled
    }));
    result.map_err(|error| format_error(&*error))
}
