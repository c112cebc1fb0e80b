//! What Squall must know beside the machine: what clients ask, and what must always hold.

use crate::{Command, Query, Reply, Shop};
use raft_machine::{Past, Request, Simulation, Stream};

/// Returns the shop as a system, for `squall::main` and `squall::check!`.
pub fn system() -> squall::Registered {
    Simulation::new("machine", draw)
        .invariant("no-item-lost", |shop| {
            shop.stock + shop.orders.values().sum::<u64>() == shop.delivered
        })
        .into()
}

/// Draws a client's next request. `past` has that client's earlier requests and replies.
fn draw(random: &mut Stream, past: &Past<Shop>) -> Request<Shop> {
    let latest_order = past.replies().rev().find_map(|reply| match reply {
        Reply::Ordered(order) => Some(*order),
        _ => None,
    });
    match random.below(5) {
        0 => Request::Command(Command::Restock(random.range(1, 3))),
        1 | 2 => Request::Command(Command::Order(random.range(1, 3))),
        3 => Request::Command(Command::Cancel(latest_order.unwrap_or(1))),
        _ => Request::Query(Query::Stock),
    }
}
