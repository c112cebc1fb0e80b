//! Runs the real servers that a system file describes, on the simulated Linux. `docs/reference/system-file.md` is its
//! manual. It is no stable interface.
//!
//! Each module uses only those above it.
//!
//! | module | what it owns |
//! |---|---|
//! | `protocols` | what a built-in client says to a server, and what the answers mean |
//! | `file` | what a system file says, and its mistakes |
//! | `compose` | making a system file of a Compose project |
//! | `secrets`, `shown` | the secrets that traces and failures hide, and the real paths that they show |
//! | `identifiers` | a path or a key without its numbers |
//! | `lost_effects`, `shared_volumes` | the restarts that may have lost data, and the data that no fault reaches |
//! | `unknown_names` | the host names that were looked up in vain |
//! | `fixtures` | the faults that a scenario may not aim at a fixture |
//! | `settings`, `scenarios`, `packets` | the keys of `[system]`, the built-in scenarios, and packets in a trace |
//! | `loose_json`, `assertions` | the lines of Antithesis's SDKs |
//! | `basis`, `endings`, `contacts` | what a pass rests on, the failures of programs, and who calls whom |
//! | `order`, `dependencies` | what those with `after` wait for, and the dependencies that have not come back |
//! | `loops`, `races` | starting a run again for an endless loop, and what holds have covered |
//! | `doubts` | the requests of the system file that have never worked |
//! | `record`, `real_view` | all that a run notes, and what it has seen of the real machine |
//! | `calls` | the calls that programs make, and the faults that strike them |
//! | `setup`, `containers`, `disk` | what the machines of a run share, their containers, and a disk without faults |
//! | `drains` | the requests that servers have read and not answered |
//! | `console` | the output and the end of the command of `replay --exec` |
//! | `machine` | one kernel, with its jobs and the lines that they write |
//! | `python_start` | what lets a test in Python load its modules in the boot |
//! | `builtin`, `observer` | a built-in client, and the command that observes an effect |
//! | `servers`, `driven`, `replies`, `test_programs`, `client_machine` | what runs on nodes and clients |
//! | `backlog` | the order in which a node reads after a pause |
//! | `boot` | bringing a cluster up before a run's first event, and copies of booted clusters |
//! | `verdict` | whose fault a failure is, and what the nodes know of it |
//! | `visit` | a command or a debugger inside a replay |
//! | `run`, `dump`, `sandbox` | all machines of a run, writing them out, and the thread that they belong to |
//! | `binding` | the checks of a scenario before its first run |
//! | `variants` | the file as `--set` has changed it |
//! | `system` | all that, as a hosted system |
//!
//! On other targets than Linux with glibc on x86-64, it accepts no file.
//!
//! A test that is known to hang gets half of the remaining time.

#![warn(unreachable_pub)]

cfg_select! {
    all(target_os = "linux", target_env = "gnu", target_arch = "x86_64") => {
        mod assertions;
        mod basis;
        mod binding;
        mod boot;
        mod builtin;
        mod calls;
        mod client_machine;
        mod compose;
        mod console;
        mod contacts;
mod containers;
        mod dependencies;
        mod disk;
        mod doubts;
        mod drains;
        mod driven;
        mod dump;
        mod endings;
        mod file;
        mod fixtures;
        mod functions;
        mod identifiers;
        mod loose_json;
        mod loops;
        mod lost_effects;
        mod machine;
        mod observer;
        mod order;
        mod packets;
        mod protocols;
        mod python_start;
        mod races;
        mod real_view;
        mod record;
        mod replies;
        mod run;
        mod sandbox;
        mod scenarios;
        mod backlog;
        mod secrets;
        mod servers;
        mod settings;
        mod setup;
        mod shared_volumes;
        mod shown;
        mod system;
        mod test_programs;
        mod variants;
        mod unknown_names;
        mod verdict;
        mod visit;
    }
    _ => {}
}

/// Lets the command line take `--system FILE`.
pub fn accept_system_files() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    {
        use squall_run::binding::{COMPOSE_CONVERTER, DECLARATION_READER, DECLARATION_SCHEMA};
        DECLARATION_READER.get_or_init(|| |path, text| system::register(path, text).map(drop));
        COMPOSE_CONVERTER.get_or_init(|| compose::convert);
        DECLARATION_SCHEMA.get_or_init(|| || file::json_schema(&settings::KNOWN));
    }
}

/// Reads a system file and fits the built-in scenarios to it, for the fuzzer. A registered system is never freed,
/// so this stops short of registering it, and does not check the values of the keys that scenarios have too.
#[doc(hidden)]
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub fn check_system_file(path: &str, text: &str) -> Result<(), String> {
    scenarios::fit(&file::read(path, text)?);
    Ok(())
}
