//! `futex`, in which every lock and channel of every language ends, and the calls that name a thread's own words.

use super::arguments::Ptr;
use super::caller::Caller;
use crate::abi::{RobustListHead, Timespec};
use crate::clock::{Deadline, Timeline};

use crate::outcome::{Outcome, Restart, SyscallError, fail, refuse, require};
use crate::thread::Wait;
use rustix::io::Errno;

const ANY: u32 = u32::MAX;

/// Some operations take a second count in place of `timeout`. `third` is a value to compare, a mask or an operation.
pub(super) fn futex(
    caller: &mut Caller<'_>,
    word: Ptr<u32>,
    operation: i32,
    value: u32,
    timeout: Ptr<Timespec>,
    other: Ptr<u32>,
    third: u32,
) -> Outcome {
    // futex(2): a futex word must be aligned to four bytes.
    require(word.0.is_multiple_of(4), Errno::INVAL)?;
    let may_be_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
    let key = caller.find_futex(word.0, may_be_shared);
    let second_count = timeout.0 as u32 as usize;
    match operation & libc::FUTEX_CMD_MASK {
        // Linux wakes one waiter before it compares with the count, so a count of 0 wakes one too.
        libc::FUTEX_WAKE => Ok(caller.wake_futex(key, ANY, value.max(1) as usize) as i64),
        // futex(2): an empty set of bits gives `EINVAL`.
        libc::FUTEX_WAKE_BITSET | libc::FUTEX_WAIT_BITSET if third == 0 => fail(Errno::INVAL),
        libc::FUTEX_WAKE_BITSET => Ok(caller.wake_futex(key, third, value.max(1) as usize) as i64),
        // futex(2): this timeout is relative, but that of `FUTEX_WAIT_BITSET` is absolute.
        libc::FUTEX_WAIT => {
            let deadline = caller.load_timeout(timeout)?.map(|length| caller.clock().after(length));
            wait(caller, word, value, Wait::Futex { key, bits: ANY }, deadline)
        }
        libc::FUTEX_WAIT_BITSET => {
            let is_wall = operation & libc::FUTEX_CLOCK_REALTIME != 0;
            let timeline = if is_wall { Timeline::Wall } else { Timeline::Monotonic };
            let deadline = caller
                .load_timeout(timeout)?
                .map(|reading| caller.clock().when(timeline, reading));
            wait(caller, word, value, Wait::Futex { key, bits: third }, deadline)
        }
        // futex(2): only `FUTEX_CMP_REQUEUE` checks that the word still has the value that the caller has seen.
        command @ (libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE) => {
            require(
                command == libc::FUTEX_REQUEUE || caller.load(word)? == third,
                Errno::AGAIN,
            )?;
            let target = caller.find_futex(other.0, may_be_shared);
            let woken = caller.wake_futex(key, ANY, value as usize);
            Ok((woken + caller.requeue_futex(key, target, second_count)) as i64)
        }
        libc::FUTEX_WAKE_OP => {
            let wakes_other = operate(caller, other, third)?;
            let mut woken = caller.wake_futex(key, ANY, value.max(1) as usize);
            if wakes_other {
                let other = caller.find_futex(other.0, may_be_shared);
                woken += caller.wake_futex(other, ANY, second_count.max(1));
            }
            Ok(woken as i64)
        }
        libc::FUTEX_LOCK_PI..=libc::FUTEX_LOCK_PI2 => {
            refuse("locks that inherit a priority are not simulated. Use ordinary ones")
        }
        _ => fail(Errno::NOSYS),
    }
}

fn wait(caller: &mut Caller<'_>, word: Ptr<u32>, expected: u32, wait: Wait, deadline: Option<Deadline>) -> Outcome {
    // No other thread runs between this comparison and the wait, so no wake-up can be lost.
    require(caller.load(word)? == expected, Errno::AGAIN)?;
    // A program may poll with a deadline in the past, so the other threads must get their turns.
    if caller.has_reached(deadline) {
        return Err(SyscallError::Yielded(Err(Errno::TIMEDOUT)));
    }
    caller.block(
        wait,
        if deadline.is_some() {
            Restart::Never
        } else {
            Restart::IfAsked
        },
    )
}

/// Changes a word as an operation of `FUTEX_WAKE_OP` says, and returns whether its old value meets the comparison.
fn operate(caller: &Caller<'_>, word: Ptr<u32>, encoded: u32) -> Outcome<bool> {
    // Two fields of four bits come before two signed numbers of twelve.
    let operation = (encoded >> 28) as i32;
    let comparison = (encoded >> 24 & 0xf) as i32;
    let mut operand = (encoded << 8) as i32 >> 20;
    let compared = (encoded << 20) as i32 >> 20;
    if operation & libc::FUTEX_OP_OPARG_SHIFT != 0 {
        operand = 1 << (operand & 31);
    }
    let old = caller.load(word)? as i32;
    let new = match operation & !libc::FUTEX_OP_OPARG_SHIFT {
        libc::FUTEX_OP_SET => operand,
        libc::FUTEX_OP_ADD => old.wrapping_add(operand),
        libc::FUTEX_OP_OR => old | operand,
        libc::FUTEX_OP_ANDN => old & !operand,
        libc::FUTEX_OP_XOR => old ^ operand,
        _ => return fail(Errno::NOSYS),
    };
    caller.store(word, new as u32)?;
    Ok(match comparison {
        libc::FUTEX_OP_CMP_EQ => old == compared,
        libc::FUTEX_OP_CMP_NE => old != compared,
        libc::FUTEX_OP_CMP_LT => old < compared,
        libc::FUTEX_OP_CMP_LE => old <= compared,
        libc::FUTEX_OP_CMP_GT => old > compared,
        libc::FUTEX_OP_CMP_GE => old >= compared,
        _ => return fail(Errno::NOSYS),
    })
}

pub(super) fn set_tid_address(caller: &mut Caller<'_>, word: Ptr<u32>) -> Outcome {
    let thread = caller.thread();
    thread.exit_word = word.0;
    Ok(thread.tid.number.into())
}

pub(super) fn set_robust_list(caller: &mut Caller<'_>, head: Ptr<RobustListHead>, len: usize) -> Outcome {
    require(len == size_of::<RobustListHead>(), Errno::INVAL)?;
    caller.thread().robust_list = head.0;
    Ok(0)
}

pub(super) fn get_robust_list(
    caller: &mut Caller<'_>,
    tid: crate::pid::Pid,
    head: Ptr<u64>,
    len: Ptr<usize>,
) -> Outcome {
    let thread = super::process::find_thread(caller, tid)?;
    caller.store(head, caller.threads()[thread].robust_list)?;
    caller.store(len, size_of::<RobustListHead>())
}
