//! A real node of a cluster of this machine, and its client.

fn main() -> std::process::ExitCode {
    raft_server::cli::main::<my_machine::Shop>()
}
