//! A shop as a state machine. The simulation and the server run this same code.

#[cfg(feature = "simulation")]
pub mod simulation;

use raft_core::Machine;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The whole state. A snapshot is what `Serialize` writes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Shop {
    delivered: u64,
    stock: u64,
    /// The number of items in each order.
    orders: BTreeMap<u64, u64>,
    last_order: u64,
}

/// What may change the shop.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// Adds this many items.
    Restock(u64),
    /// Orders this many items.
    Order(u64),
    /// Cancels the order with this number.
    Cancel(u64),
}

/// What only reads it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Query {
    /// Counts the items that are left.
    Stock,
}

/// The answer to either.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    /// This many items are left.
    Stock(u64),
    /// The order has this number.
    Ordered(u64),
    /// The command is against the shop's rules, and has changed nothing.
    Refused,
}

impl Machine for Shop {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, command: Command) -> Reply {
        match command {
            Command::Restock(items) => {
                // A panic would stop every replica, so even an absurd number gets a reply.
                let Some(delivered) = self.delivered.checked_add(items) else {
                    return Reply::Refused;
                };
                self.delivered = delivered;
                self.stock += items;
                Reply::Stock(self.stock)
            }
            Command::Order(items) if items > self.stock => Reply::Refused,
            Command::Order(items) => {
                self.stock -= items;
                self.last_order += 1;
                self.orders.insert(self.last_order, items);
                Reply::Ordered(self.last_order)
            }
            Command::Cancel(order) => {
                let Some(items) = self.orders.remove(&order) else {
                    return Reply::Refused;
                };
                self.stock += items;
                Reply::Stock(self.stock)
            }
        }
    }

    fn query(&self, query: Query) -> Reply {
        match query {
            Query::Stock => Reply::Stock(self.stock),
        }
    }
}
