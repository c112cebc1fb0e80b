//! Offers the functions of WASI preview 1 to a module. `calls` carries them out.

use super::calls;
use super::errors::Failed;
use super::host::{Arguments, Host, State};
use wasmtime::{Caller, Error, FuncType, Linker, Val, ValType};

const MODULE: &str = "wasi_snapshot_preview1";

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

pub(super) fn has(module: &str, name: &str) -> bool {
    module == MODULE && FUNCTIONS.iter().any(|(known, _)| *known == name)
}

/// Links every function of WASI.
pub(super) fn define(linker: &mut Linker<State>) -> Result<(), Error> {
    // A call is several times cheaper if Rust knows its types, but each signature is more code to compile. So only the
    // functions that nearly every event needs have one: the clock, and the four numbers of a read, a write or a poll.
    for (name, parameters) in FUNCTIONS {
        match (name, parameters) {
            ("clock_time_get", _) => _ = linker.func_wrap(MODULE, name, tell_time)?,
            (_, "iiii") => define_with_four_numbers(linker, name)?,
            _ => define_untyped(linker, name, parameters)?,
        }
    }
    Ok(())
}

fn tell_time(caller: Caller<'_, State>, clock: u32, _precision: u64, result_at: u32) -> Result<i32, Error> {
    let mut host = Host(caller);
    let result = calls::tell_time(&mut host, clock.into(), result_at.into());
    conclude(&mut host, result)
}

fn define_with_four_numbers(linker: &mut Linker<State>, name: &'static str) -> Result<(), Error> {
    linker.func_wrap_async(MODULE, name, move |caller, given: (u32, u32, u32, u32)| {
        let mut arguments = Arguments::default();
        arguments[..4].copy_from_slice(&<[u32; 4]>::from(given).map(u64::from));
        Box::new(carry_out(Host(caller), name, arguments))
    })?;
    Ok(())
}

fn define_untyped(linker: &mut Linker<State>, name: &'static str, parameters: &str) -> Result<(), Error> {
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
            results.fill(Val::I32(carry_out(Host(caller), name, arguments).await?));
            Ok(())
        })
    })?;
    Ok(())
}

async fn carry_out(mut host: Host<'_>, name: &str, arguments: Arguments) -> Result<i32, Error> {
    let result = calls::call(&mut host, name, arguments).await;
    conclude(&mut host, result)
}

/// Turns the result of a call into an error number, or into the guest's end.
fn conclude(host: &mut Host<'_>, result: Result<(), Failed>) -> Result<i32, Error> {
    // Each call costs fuel, the guest's allowance of work. Running out ends it whatever the result.
    match (result, host.settle_fuel()) {
        (Err(Failed::Ended(error)), _) | (_, Err(Failed::Ended(error))) => Err(error),
        (Err(Failed::Errno(errno)), _) => Ok(errno.into()),
        (Ok(()), _) => Ok(0),
    }
}
