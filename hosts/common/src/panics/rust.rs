//! The panics of Rust.

use super::{Panic, UNKNOWN_PLACE, remove_column};

const PANICKED: &str = " panicked at ";

pub(super) fn begins(line: &str) -> bool {
    // A hook may give the message to a logger, which puts the time and the level first.
    let is_of_hook = |(_, rest): (&str, &str)| {
        rest.split_once(".rs:")
            .is_some_and(|(_, it)| it.starts_with(char::is_numeric))
    };
    line.split_once(PANICKED)
        .is_some_and(|parts| line.starts_with("thread '") || is_of_hook(parts))
}

/// Reads a line such as `thread 'main' (7) panicked at src/main.rs:3:5:`, with the message after it.
pub(super) fn read(lines: &[&str]) -> Option<Panic> {
    let (_thread, rest) = lines[0].split_once(PANICKED).filter(|_| begins(lines[0]))?;
    // Only the first panic of a process ends in a note, so other lines may follow directly.
    let is_last = |line: &str| line.is_empty() || line.starts_with("note: ") || line.starts_with("stack backtrace:");
    let further = lines[1..].iter().copied().take_while(|line| !is_last(line));
    let further: Vec<&str> = further.take(5).collect();
    if let Some(start) = rest.strip_prefix('\'') {
        return Some(read_of_old_rust(start, &further));
    }
    Some(match rest.strip_suffix(':').and_then(remove_column) {
        Some(place) => Panic::of_rust(further.join("\n"), place),
        None => {
            // A logger may put the message on the same line.
            let place = rest
                .split_inclusive(": ")
                .next()
                .and_then(|it| remove_column(it.trim_end_matches([':', ' '])));
            Panic::of_rust(rest.to_owned(), place.unwrap_or(UNKNOWN_PLACE))
        }
    })
}

/// Before 1.73, Rust printed `panicked at 'MESSAGE', src/main.rs:3:5`. The message may go on in `further` lines.
fn read_of_old_rust(start: &str, further: &[&str]) -> Panic {
    let mut message = Vec::new();
    for line in [start].iter().chain(further) {
        if let Some((end, place)) = line
            .rsplit_once("', ")
            .and_then(|(end, it)| Some((end, remove_column(it)?)))
        {
            message.push(end);
            return Panic::of_rust(message.join("\n"), place);
        }
        message.push(line);
    }
    Panic::of_rust(message.join("\n"), UNKNOWN_PLACE)
}
