//! Runs the real servers that a system file describes, on the simulated Linux. `docs/reference/system-file.md` is its
//! manual. It is no stable interface.
//!
//! Each module uses only those above it.
//!
//! | module | what it owns |
//! |---|---|
//! | `file` | what a system file says, and its mistakes |
//! | `secrets` | the values of `env` and `files` that traces and failures do not show |
//! | `settings`, `scenarios`, `packets` | the keys of `[system]`, the built-in scenarios, and packets in a trace |
//! | `loose_json`, `assertions` | the lines of Antithesis's SDKs |
//! | `basis`, `endings`, `record` | what a pass rests on, the failures of programs, and all else that a run notes |
//! | `setup`, `disk` | what the machines of one run share, and a disk without faults |
//! | `machine` | one kernel, with its jobs and the lines that they write |
//! | `servers`, `driven`, `replies`, `test_programs`, `client_machine` | what runs on nodes and clients |
//! | `backlog` | the order in which a node reads after a pause |
//! | `boots`, `warm_up` | copies of booted clusters, and the boot before a run's first event |
//! | `run`, `dump`, `sandbox` | all machines of a run, writing them out, and the thread that they belong to |
//! | `trial_boot`, `binding` | the checks of a scenario before its first run |
//! | `node`, `client`, `system` | all that, as the engine sees it |
//!
//! On other targets than Linux with glibc on x86-64, it accepts no file.

#![warn(unreachable_pub)]

cfg_select! {
    all(target_os = "linux", target_env = "gnu", target_arch = "x86_64") => {
        mod assertions;
        mod basis;
        mod binding;
        mod boots;
        mod client;
        mod client_machine;
        mod disk;
        mod driven;
        mod dump;
        mod endings;
        mod file;
        mod loose_json;
        mod machine;
        mod node;
        mod packets;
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
        mod system;
        mod test_programs;
        mod trial_boot;
        mod warm_up;
    }
    _ => {}
}

/// Lets the command line take `--system FILE`.
pub fn accept_system_files() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    squall_engine::system::binding::SYSTEM_FILE_READER.get_or_init(|| system::register);
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    squall_engine::system::binding::DECLARATION_SCHEMA.get_or_init(|| || file::json_schema(&settings::KNOWN));
}

/// Reads a system file and fits the built-in scenarios to it, for the fuzzer. A process can register only one system
/// file, so this stops short of that, and does not check the values of the keys that scenarios have too.
#[doc(hidden)]
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub fn check_system_file(path: &str, text: &str) -> Result<(), String> {
    scenarios::fit(&file::read(path, text)?);
    Ok(())
}
