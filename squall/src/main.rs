//! The `squall` binary: Squall's command line with the systems of this repository.

mod exhaust;

use std::process::ExitCode;

#[cfg(feature = "programs")]
fn main() -> ExitCode {
    squall::main_with([raft_kv::system(), squall_program::register()], [exhaust::COMMAND])
}

#[cfg(not(feature = "programs"))]
fn main() -> ExitCode {
    let words: Vec<_> = std::env::args_os().skip(1).collect();
    let is_option =
        |word: &std::ffi::OsString| word == "--program" || word.as_encoded_bytes().starts_with(b"--program=");
    // `fleet` and `campaign` have options of the same name.
    if words.iter().any(is_option) && !words.iter().any(|word| word == "fleet" || word == "campaign") {
        eprintln!("error: this build cannot run programs: add `--features programs` to your `cargo install`");
        return ExitCode::from(2);
    }
    squall::main_with([raft_kv::system()], [exhaust::COMMAND])
}
