//! A real node of a cluster of this machine, and its client.

fn main() -> std::process::ExitCode {
    kv_server::cli::main::<machine::Shop>()
}
