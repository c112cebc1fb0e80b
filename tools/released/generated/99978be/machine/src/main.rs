//! Squall's whole command line, for this crate's machine.

fn main() -> std::process::ExitCode {
    squall::main([machine::simulation::system()])
}
