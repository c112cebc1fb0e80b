//! A server of a machine that is no key-value store. Yours needs no more than this.

mod office;

fn main() -> std::process::ExitCode {
    raft_server::cli::main::<office::Office>()
}
