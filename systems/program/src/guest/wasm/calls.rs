//! The functions of WASI preview 1 that a guest, a running module, can call. Those for arguments, clocks, randomness
//! and waiting are carried out here.

use super::errors::{Failed, INVALID, NOT_SUPPORTED};
use super::host::{Arguments, Host, NAP, State};
use super::{descriptors, go};
use crate::guest::Ending;
use wasmtime::{Error, FuncType, Linker, Val, ValType};

const MODULE: &str = "wasi_snapshot_preview1";

/// WASI's number for the real-time clock. All other clocks read as the monotonic one.
const WALL_CLOCK: u64 = 0;

// The kinds of subscription in `poll_oneoff`, and the one descriptor on which a read can wait.
const ON_CLOCK: u64 = 0;
const ON_READ: u64 = 1;
const STDIN: u64 = 0;

const SUBSCRIPTIONS_MAX: u64 = 1_024;
/// A deadline that has always passed.
const ALREADY_DUE: u64 = 0;

/// Each function with its parameters: `i` has 32 bits and `I` 64. All but `proc_exit` return an error number.
const FUNCTIONS: [(&str, &str); 46] = [
    ("args_get", "ii"),
    ("args_sizes_get", "ii"),
    ("clock_res_get", "ii"),
    ("clock_time_get", "iIi"),
    ("environ_get", "ii"),
    ("environ_sizes_get", "ii"),
    ("fd_advise", "iIIi"),
    ("fd_allocate", "iII"),
    ("fd_close", "i"),
    ("fd_datasync", "i"),
    ("fd_fdstat_get", "ii"),
    ("fd_fdstat_set_flags", "ii"),
    ("fd_fdstat_set_rights", "iII"),
    ("fd_filestat_get", "ii"),
    ("fd_filestat_set_size", "iI"),
    ("fd_filestat_set_times", "iIIi"),
    ("fd_pread", "iiiIi"),
    ("fd_prestat_dir_name", "iii"),
    ("fd_prestat_get", "ii"),
    ("fd_pwrite", "iiiIi"),
    ("fd_read", "iiii"),
    ("fd_readdir", "iiiIi"),
    ("fd_renumber", "ii"),
    ("fd_seek", "iIii"),
    ("fd_sync", "i"),
    ("fd_tell", "ii"),
    ("fd_write", "iiii"),
    ("path_create_directory", "iii"),
    ("path_filestat_get", "iiiii"),
    ("path_filestat_set_times", "iiiiIIi"),
    ("path_link", "iiiiiii"),
    ("path_open", "iiiiiIIii"),
    ("path_readlink", "iiiiii"),
    ("path_remove_directory", "iii"),
    ("path_rename", "iiiiii"),
    ("path_symlink", "iiiii"),
    ("path_unlink_file", "iii"),
    ("poll_oneoff", "iiii"),
    ("proc_exit", "i"),
    ("proc_raise", "i"),
    ("random_get", "ii"),
    ("sched_yield", ""),
    ("sock_accept", "iii"),
    ("sock_recv", "iiiiii"),
    ("sock_send", "iiiii"),
    ("sock_shutdown", "ii"),
];

/// A guest that yields this often within an event waits for something by spinning, so a millisecond passes.
const YIELDS_MAX: u32 = 100;

const SPINS_IN_RUNTIME: &str = "spins in Go's runtime, as it does for WASI after `signal.Notify` or \
    `pprof.StartCPUProfile`. The first works if the module keeps its names, so build it without `-ldflags=-s`. Leave \
    out the second";

pub(super) fn has(module: &str, name: &str) -> bool {
    module == MODULE && FUNCTIONS.iter().any(|(known, _)| *known == name)
}

/// Links every function of WASI to [`call`], and turns its result into an error number or the guest's end.
pub(super) fn define(linker: &mut Linker<State>) -> Result<(), Error> {
    for (name, parameters) in FUNCTIONS {
        let parameters = parameters
            .chars()
            .map(|it| if it == 'I' { ValType::I64 } else { ValType::I32 });
        let kind = FuncType::new(
            linker.engine(),
            parameters,
            (name != "proc_exit").then_some(ValType::I32),
        );
        linker.func_new_async(MODULE, name, kind, move |caller, given, results| {
            let mut arguments = Arguments::default();
            for (argument, value) in arguments.iter_mut().zip(given) {
                *argument = match value.i32() {
                    Some(narrow) => u64::from(narrow as u32),
                    None => value.unwrap_i64() as u64,
                };
            }
            Box::new(async move {
                let mut host = Host(caller);
                let result = call(&mut host, name, arguments).await;
                // Each call costs fuel, the guest's allowance of work. Running out ends it whatever the result.
                let errno = match (result, host.settle_fuel()) {
                    (Err(Failed::Ended(error)), _) | (_, Err(Failed::Ended(error))) => return Err(error),
                    (Err(Failed::Errno(errno)), _) => errno,
                    (Ok(()), _) => 0,
                };
                results.fill(Val::I32(errno.into()));
                Ok(())
            })
        })?;
    }
    Ok(())
}

/// Carries out the WASI function `name`. Results go to addresses in the guest's memory that are among the arguments.
async fn call(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    match name {
        "clock_time_get" => {
            let [clock, _precision, result, ..] = arguments;
            let clocks = host.read_clocks();
            let time = if clock == WALL_CLOCK {
                clocks.wall
            } else {
                clocks.monotonic
            };
            host.put(result, &time.to_le_bytes())
        }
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
        let kind = host.get(at + 8, 1)?;
        let subject = host.get(at + 16, 4)?;
        let time = host.get(at + 24, 8)?;
        let is_absolute = host.get(at + 40, 2)? & 1 == 1;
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
            user_data: host.get(at, 8)?,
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
