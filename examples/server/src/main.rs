//! The binary `kv-server`.

fn main() -> std::process::ExitCode {
    raft_server::cli::kv_main()
}
