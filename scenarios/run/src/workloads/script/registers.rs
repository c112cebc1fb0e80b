//! Transactions over registers. All registers form one object, because a transaction is atomic across them.

use super::{Ctx, Unique, call};
use crate::operation::objects::{Call, RegistersCall, RegistersStep};
use crate::operation::{Key, Operation};

/// The maximum number of steps in a transaction.
const STEPS_MAX: u64 = 4;

/// Generates transactions.
#[derive(Clone, Debug)]
pub struct RegisterScript {
    registers: u16,
}

impl RegisterScript {
    pub(super) fn new(registers: u16) -> Self {
        Self { registers }
    }

    /// There is one object, whatever the number of its registers.
    pub(super) fn keys(&self) -> u16 {
        1
    }

    /// Draws a transaction. The last digit of a written value is its step, so that all values differ.
    pub(super) fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        let step_count = ctx.range(1, STEPS_MAX);
        let steps = (0..step_count).map(|step| {
            let register = ctx.range(0, u64::from(self.registers) - 1) as i64;
            if ctx.range(0, 1) == 0 {
                RegistersStep::Read(register)
            } else {
                RegistersStep::Write(register, unique.number() * 10 + step as i64)
            }
        });
        call(0, Call::Registers(RegistersCall::Txn(steps.collect())))
    }

    /// Returns the transactions after the faults: read all registers, write all, and read all again.
    pub(super) fn serve(&self, key: Key, unique: Unique) -> Vec<Operation> {
        let all = (0..i64::from(self.registers)).map(RegistersStep::Read);
        let read: Vec<_> = all.collect();
        let writes =
            (0..i64::from(self.registers)).map(|register| RegistersStep::Write(register, unique.number() * 10));
        let write: Vec<_> = writes.collect();
        let txn = |steps: &[RegistersStep]| call(key, Call::Registers(RegistersCall::Txn(steps.to_vec())));
        vec![txn(&read), txn(&write), txn(&read)]
    }
}
