//! The `squall` binary: Squall's command line with the systems of this repository.

mod exhaust;

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(commit) = option_env!("SQUALL_BUILT_FROM") {
        squall::built_from(commit);
    }
    squall_binary::accept_system_files();
    squall::main_with([raft_kv::system(), squall_program::register()], [exhaust::COMMAND])
}
