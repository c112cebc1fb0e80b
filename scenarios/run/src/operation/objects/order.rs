//! A purchase order as a state machine. Transitions are optimistic: each names the state that it expects.

use super::{CallResult, Datum, ObjectState};
use serde::{Deserialize, Serialize};

/// The states of an order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OrderState {
    /// Not placed yet.
    #[default]
    None,
    /// Placed and awaiting payment.
    Placed,
    /// Paid and awaiting shipment.
    Paid,
    /// In transit to the customer.
    Shipped,
    /// Received by the customer.
    Delivered,
    /// Cancelled before payment.
    Cancelled,
    /// Sent back and awaiting a refund.
    Returned,
    /// The payment has been returned.
    Refunded,
}

impl OrderState {
    /// Returns the state's name, or `None` if the order does not exist yet.
    pub const fn name(self) -> Option<&'static str> {
        Some(match self {
            Self::None => return None,
            Self::Placed => "placed",
            Self::Paid => "paid",
            Self::Shipped => "shipped",
            Self::Delivered => "delivered",
            Self::Cancelled => "cancelled",
            Self::Returned => "returned",
            Self::Refunded => "refunded",
        })
    }

    /// Returns the legal successor states.
    pub const fn next(self) -> &'static [Self] {
        match self {
            Self::None => &[Self::Placed],
            Self::Placed => &[Self::Paid, Self::Cancelled],
            Self::Paid => &[Self::Shipped, Self::Refunded],
            Self::Shipped => &[Self::Delivered, Self::Returned],
            Self::Returned => &[Self::Refunded],
            Self::Delivered | Self::Cancelled | Self::Refunded => &[],
        }
    }

    /// Looks up a state by name.
    pub fn from_name(name: &str) -> Option<Self> {
        let named = [
            Self::Placed,
            Self::Paid,
            Self::Shipped,
            Self::Delivered,
            Self::Cancelled,
            Self::Returned,
            Self::Refunded,
        ];
        named.into_iter().find(|state| state.name() == Some(name))
    }
}

/// An operation on an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OrderCall {
    /// Move from the first state to the second. Refused if the order is in a different state or the transition is
    /// illegal.
    Transition(OrderState, OrderState),
    /// Read the current state.
    Read,
}

impl OrderCall {
    pub(super) fn is_query(&self) -> bool {
        *self == Self::Read
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Transition(..) => "transition",
            Self::Read => "read",
        }
    }
}

/// A purchase order, which consists only of its state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order(OrderState);

impl ObjectState for Order {
    type Call = OrderCall;

    fn apply(&mut self, call: &OrderCall) -> CallResult {
        match call {
            OrderCall::Transition(from, to) => {
                let legal = self.0 == *from && from.next().contains(to);
                if legal {
                    self.0 = *to;
                }
                CallResult::Done(legal)
            }
            OrderCall::Read => CallResult::Value(
                self.0
                    .name()
                    .map_or(Datum::Nothing, |name| Datum::Name(name.to_owned())),
            ),
        }
    }
}
