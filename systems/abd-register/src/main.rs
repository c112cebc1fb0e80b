//! The Squall command line for this system.

fn main() -> std::process::ExitCode {
    squall::main([abd_register::system()])
}
