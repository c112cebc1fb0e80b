//! Transfers and sagas. A saga is a transfer in two steps: it reserves the money, and is then confirmed or cancelled.
//!
//! A client reserves a saga and confirms or cancels it as soon as the reply arrives. Without a reply it abandons the
//! saga, and a client that later guesses the ID cancels it. Compensation goes through the log like any other operation
//! and never depends on a timer.

use super::{Ctx, Unique, call, key};
use crate::operation::objects::{ACCOUNTS, BankCall, Call, CallResult, OPENING_BALANCE};
use crate::operation::{Key, Operation, Reply};

/// Generates bank operations.
#[derive(Clone, Debug)]
pub struct BankScript {
    banks: u16,
}

impl BankScript {
    pub(super) fn new(banks: u16) -> Self {
        Self { banks }
    }

    pub(super) fn keys(&self) -> u16 {
        self.banks
    }

    /// Draws a transfer, a reservation or a read (30% each), or the cancellation of a saga that may be abandoned (10%).
    pub(super) fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        let key = key(self.banks, ctx);
        let from = ctx.range(0, ACCOUNTS as u64 - 1) as i64;
        // Any account but `from`.
        let to = (from + ctx.range(1, ACCOUNTS as u64 - 1) as i64) % ACCOUNTS;
        // Often more than the account has.
        let amount = ctx.range(1, OPENING_BALANCE as u64) as i64;
        let asked = match ctx.range(0, 9) {
            0..3 => BankCall::Transfer { from, to, amount },
            3..6 => BankCall::Reserve {
                saga: unique.number(),
                from,
                to,
                amount,
            },
            6 => BankCall::Cancel(self.guess_saga(unique, ctx)),
            _ => BankCall::Read,
        };
        call(key, Call::Bank(asked))
    }

    /// Guesses the ID of a saga that some client may have abandoned.
    fn guess_saga(&self, unique: Unique, ctx: &mut Ctx<'_>) -> i64 {
        let client = ctx.range(0, u64::from(unique.client.0) + 2) as i64 + 1;
        let number = ctx.range(1, u64::from(unique.number)) as i64;
        // The same layout as in `Unique::number`, which makes the IDs.
        client * 1_000_000 + number
    }

    /// Returns the second step of a saga that was reserved: one in four is cancelled, and the others are confirmed.
    pub(super) fn answered(&mut self, operation: &Operation, reply: &Reply, ctx: &mut Ctx<'_>) -> Option<Operation> {
        let Operation::Call {
            key,
            call: Call::Bank(BankCall::Reserve { saga, .. }),
        } = operation
        else {
            return None;
        };
        let reserved = matches!(
            reply,
            Reply::Answer {
                answer: CallResult::Done(true)
            }
        );
        reserved.then(|| {
            let fails = ctx.range(0, 3) == 0;
            let step = if fails {
                BankCall::Cancel(*saga)
            } else {
                BankCall::Confirm(*saga)
            };
            call(*key, Call::Bank(step))
        })
    }

    /// Returns the operations after the faults: read the balances, change them, and read them again.
    pub(super) fn serve(&self, key: Key, unique: Unique) -> Vec<Operation> {
        let transfer = BankCall::Transfer {
            from: unique.number() % ACCOUNTS,
            to: (unique.number() + 1) % ACCOUNTS,
            amount: 1,
        };
        [BankCall::Read, transfer, BankCall::Read]
            .into_iter()
            .map(|asked| call(key, Call::Bank(asked)))
            .collect()
    }
}
