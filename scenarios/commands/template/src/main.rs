//! Squall's whole command line, for this crate's system.

fn main() -> std::process::ExitCode {
    squall::main([my_store::system()])
}
