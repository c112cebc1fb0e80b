//! The functions of WASI preview 1 that a guest, a running module, can call. Those for arguments, clocks, randomness
//! and waiting are carried out here.

use super::errors::{Failed, INVALID, NOT_SUPPORTED};
use super::host::{Arguments, Host, NAP, read_number};
use super::{descriptors, go};
use crate::guest::Ending;

/// WASI's number for the real-time clock. All other clocks read as the monotonic one.
const WALL_CLOCK: u64 = 0;

// The kinds of subscription in `poll_oneoff`, and the one descriptor on which a read can wait.
const ON_CLOCK: u64 = 0;
const ON_READ: u64 = 1;
const STDIN: u64 = 0;

const SUBSCRIPTIONS_MAX: u64 = 1_024;
/// A deadline that has always passed.
const ALREADY_DUE: u64 = 0;

/// A guest that yields this often within an event waits for something by spinning, so a millisecond passes.
const YIELDS_MAX: u32 = 100;

const SPINS_IN_RUNTIME: &str = "spins in Go's runtime, as it does for WASI after `signal.Notify` or \
    `pprof.StartCPUProfile`. The first works if the module keeps its names, so build it without `-ldflags=-s`. Leave \
    out the second";

/// Does `clock_time_get`.
pub(super) fn tell_time(host: &mut Host<'_>, clock: u64, result_at: u64) -> Result<(), Failed> {
    let clocks = host.read_clocks();
    let time = if clock == WALL_CLOCK {
        clocks.wall
    } else {
        clocks.monotonic
    };
    host.put(result_at, &time.to_le_bytes())
}

/// Carries out any other WASI function. Results go to addresses in the guest's memory that are among the arguments.
pub(super) async fn call(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    match name {
        "poll_oneoff" => poll(host, arguments).await,
        "clock_res_get" => {
            let [_clock, result, ..] = arguments;
            host.put(result, &1u64.to_le_bytes())
        }
        "random_get" => {
            let [buffer, length, ..] = arguments;
            // Go's socket functions were patched to announce themselves by asking for 0 random bytes.
            if host.state().is_go
                && let Some(usage) = go::read_announcement(buffer, length)
            {
                host.note_socket(usage);
            }
            // This fails for a length beyond the guest's memory, before that much is drawn.
            host.bytes(buffer, length)?;
            let words = (0..length.div_ceil(8)).flat_map(|_| host.state().random.next_u64().to_le_bytes());
            let bytes: Vec<u8> = words.take(length as usize).collect();
            host.put(buffer, &bytes)
        }
        "sched_yield" => {
            host.state().yields += 1;
            if host.state().yields >= YIELDS_MAX {
                // Go yields only while it waits for a signal or a profile, and then never polls its input.
                if host.state().is_go && host.state().descriptors.is_stdin_nonblocking {
                    return Err(host.end(Ending::Endless(SPINS_IN_RUNTIME.to_owned())));
                }
                let until = host.read_clocks().monotonic + 1_000_000;
                let is_reading = false;
                host.wait(Some(until), is_reading).await;
            }
            Ok(())
        }
        // Each argument ends with a zero byte.
        "args_sizes_get" => {
            let [count_at, bytes_at, ..] = arguments;
            let all = &host.state().arguments;
            let count = all.len();
            let bytes = all.iter().map(|argument| argument.len() + 1).sum();
            host.put_u32(count_at, count)?;
            host.put_u32(bytes_at, bytes)
        }
        "args_get" => {
            let [pointers, mut at, ..] = arguments;
            for (slot, argument) in (pointers..).step_by(4).zip(host.state().arguments.clone()) {
                host.put_u32(slot, at as usize)?;
                host.put(at, format!("{argument}\0").as_bytes())?;
                at += argument.len() as u64 + 1;
            }
            Ok(())
        }
        "environ_sizes_get" => {
            let [count_at, bytes_at, ..] = arguments;
            host.put_u32(count_at, 0)?;
            host.put_u32(bytes_at, 0)
        }
        "environ_get" => Ok(()),
        "proc_exit" => Err(host.end(Ending::Exit(format!("exited with code {}", arguments[0])))),
        _ if name.starts_with("fd_") => descriptors::call_on_descriptor(host, name, arguments).await,
        _ if name.starts_with("path_") => descriptors::call_on_path(host, name, arguments).await,
        _ => Err(NOT_SUPPORTED),
    }
}

/// What a subscription of `poll_oneoff` waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Time(u64),
    Input,
    /// Files and the output streams are always ready.
    Nothing,
}

struct Subscription {
    /// The guest's own label, which the event repeats.
    user_data: u64,
    kind: u8,
    awaited: Awaited,
}

/// Reads the array of `count` subscriptions at the address `start`.
fn read_subscriptions(host: &mut Host<'_>, start: u64, count: u64) -> Result<Vec<Subscription>, Failed> {
    let now = host.read_clocks();
    let mut subscriptions = Vec::new();
    // A subscription has 48 bytes: user data, its kind, a clock or a descriptor, and for a clock a time and flags.
    for at in (0..count).map(|number| start + 48 * number) {
        let bytes = host.bytes(at, 48)?;
        let user_data = read_number(&bytes[..8]);
        let kind = read_number(&bytes[8..9]);
        let subject = read_number(&bytes[16..20]);
        let time = read_number(&bytes[24..32]);
        let is_absolute = bytes[40] & 1 == 1;
        let awaited = match (kind, subject) {
            (ON_CLOCK, clock) => {
                let reading = if clock == WALL_CLOCK { now.wall } else { now.monotonic };
                let delay = if is_absolute {
                    time.saturating_sub(reading)
                } else {
                    time
                };
                match delay {
                    0 => Awaited::Time(ALREADY_DUE),
                    // Go sleeps for a `NAP` before it reports a panic. Skipping that sleep keeps the report in the
                    // simulator's event that caused it.
                    NAP if count == 1 && host.take_nap() => Awaited::Time(ALREADY_DUE),
                    _ => Awaited::Time(now.monotonic.saturating_add(delay)),
                }
            }
            (ON_READ, STDIN) => Awaited::Input,
            _ => Awaited::Nothing,
        };
        subscriptions.push(Subscription {
            user_data,
            kind: kind as u8,
            awaited,
        });
    }
    Ok(subscriptions)
}

/// Does `poll_oneoff`: waits until one of the guest's subscriptions is ready, and writes an event for each that is.
async fn poll(host: &mut Host<'_>, arguments: Arguments) -> Result<(), Failed> {
    let [subscriptions_at, events_at, count, result, ..] = arguments;
    if !(1..=SUBSCRIPTIONS_MAX).contains(&count) {
        return Err(INVALID);
    }
    let mut subscriptions = read_subscriptions(host, subscriptions_at, count)?;
    let deadlines = subscriptions.iter().filter_map(|it| match it.awaited {
        Awaited::Time(at) => Some(at),
        Awaited::Input => None,
        Awaited::Nothing => Some(ALREADY_DUE),
    });
    let is_reading = subscriptions.iter().any(|it| it.awaited == Awaited::Input);
    host.wait(deadlines.min(), is_reading).await;

    let (now, unread) = {
        let port = host.port();
        (port.clocks.monotonic, port.stdin.len() as u64)
    };
    subscriptions.retain(|it| match it.awaited {
        Awaited::Time(at) => at <= now,
        Awaited::Input => unread > 0,
        Awaited::Nothing => true,
    });
    // An event has 32 bytes: the user data, an error, the kind, and for input the number of bytes to read.
    for (at, ready) in (events_at..).step_by(32).zip(&subscriptions) {
        let mut event = [0; 32];
        event[..8].copy_from_slice(&ready.user_data.to_le_bytes());
        event[10] = ready.kind;
        if ready.awaited == Awaited::Input {
            event[16..24].copy_from_slice(&unread.to_le_bytes());
        }
        host.put(at, &event)?;
    }
    host.put_u32(result, subscriptions.len())
}
