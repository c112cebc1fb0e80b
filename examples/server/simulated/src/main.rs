//! The Squall command line for the server.

fn main() -> std::process::ExitCode {
    squall::main([squall_tokio::sim::register(kv_server_simulated::KvServer)])
}
