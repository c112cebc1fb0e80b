//! The `squall` binary: Squall's command line with the systems of this repository.

mod exhaust;

use std::process::ExitCode;

fn main() -> ExitCode {
    squall_binary::accept_system_files();
    squall::main_with([raft_kv::system(), squall_program::register()], [exhaust::COMMAND])
}
