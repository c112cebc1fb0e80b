//! What a binary without the feature `servers` says to an option that needs it. `make demo` builds such a binary.
//!
//! The parser of the command line would only call these options unexpected, because the missing systems declare them.

use std::process::ExitCode;

/// The exit code for a wrong command line.
const USAGE: u8 = 2;

/// Prints an error and returns its exit code, if the command line asks for a system file or a program.
pub fn refuse() -> Option<ExitCode> {
    let arguments: Vec<String> = std::env::args_os()
        .map(|it| it.to_string_lossy().into_owned())
        .collect();
    let option = find_option(&arguments)?;
    eprintln!("error: {option} needs the feature `servers`, which this binary lacks: `make demo` leaves it out");
    eprintln!("In Squall's checkout, `cargo install --locked --path squall` installs a binary that has it.");
    Some(ExitCode::from(USAGE))
}

fn find_option(arguments: &[String]) -> Option<&str> {
    if arguments.get(1).is_some_and(|command| command == "debug") {
        return Some("`squall debug`");
    }
    for (index, argument) in arguments.iter().enumerate() {
        let (option, value) = match argument.split_once('=') {
            Some((option, value)) => (option, Some(value)),
            None => (argument.as_str(), arguments.get(index + 1).map(String::as_str)),
        };
        let is_missing = match option {
            "--program" | "--bin" | "--native" | "--unconfined" | "--exec" => true,
            // Any other name gets the parser's own error, which lists the systems.
            "--system" => value.is_some_and(|system| system == "program" || is_file(system)),
            _ => false,
        };
        if is_missing {
            return Some(option);
        }
    }
    None
}

fn is_file(system: &str) -> bool {
    system.contains(['/', '.']) || std::path::Path::new(system).is_file()
}
