//! The `squall` binary: Squall's command line with the systems of this repository.

#[cfg(all(
    feature = "mimalloc",
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64"
))]
mod allocator;
mod exhaust;
#[cfg(not(feature = "servers"))]
mod without_servers;

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(commit) = option_env!("SQUALL_BUILT_FROM") {
        squall_base::program::built_from(commit);
    }
    run_command_line()
}

#[cfg(feature = "servers")]
fn run_command_line() -> ExitCode {
    squall_servers::accept_system_files();
    squall::main_with([raft_kv::system(), squall_program::register()], [exhaust::COMMAND])
}

#[cfg(not(feature = "servers"))]
fn run_command_line() -> ExitCode {
    without_servers::refuse().unwrap_or_else(|| squall::main_with([raft_kv::system()], [exhaust::COMMAND]))
}
