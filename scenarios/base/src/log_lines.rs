//! What can be told from a line of a server's log without knowing the server.

/// A level stands before the message, and so within this many bytes.
const HEAD_BYTES: usize = 80;
/// Two lines that agree in this many bytes are of one kind. What follows is mostly the text of an error, or a value.
const PATTERN_BYTES_MAX: usize = 120;

const LEVELS: [&str; 13] = [
    "ALERT", "CRIT", "CRITICAL", "ERR", "ERROR", "FATAL", "FTL", "PANIC", "SEVERE", "WARN", "WARNING", "WRN", "EMERG",
];
/// The levels of etcd before 3.5 and of Redis, and how Python and Java begin to show an exception.
const MARKS: [&str; 7] = [" W | ", " E | ", " C | ", " # ", "Traceback (", "Exception", "Error: "];

/// Returns what all lines of one kind have in common. Each word with a digit becomes `#`, as do times and addresses.
pub fn to_pattern(line: &str) -> String {
    let mut pattern = String::new();
    for word in line.split(|it: char| !it.is_alphanumeric()) {
        let word = if word.contains(char::is_numeric) { "#" } else { word };
        // A list may have any number of items.
        if word.is_empty() || word == "#" && pattern.ends_with("# ") {
            continue;
        }
        pattern.push_str(word);
        pattern.push(' ');
        if pattern.len() > PATTERN_BYTES_MAX {
            break;
        }
    }
    pattern
}

/// Returns whether a line has the level of a warning or a worse one, or shows an exception.
pub fn is_warning(line: &str) -> bool {
    let head = &line[..line.floor_char_boundary(HEAD_BYTES)];
    let mut words = head.split(|it: char| !it.is_ascii_alphanumeric());
    // Google's loggers begin with a letter for the level, and four digits for the day.
    let is_of_glog = matches!(
        line.as_bytes(),
        [b'W' | b'E' | b'F', b'0' | b'1', b'0'..=b'9', _, _, b' ', ..]
    );
    is_of_glog
        || words.any(|word| LEVELS.iter().any(|level| level.eq_ignore_ascii_case(word)))
        || MARKS.iter().any(|mark| head.contains(mark))
}

/// Returns whether Rust itself raises a panic with this message, for a mistake such as an index out of range.
pub fn is_runtime_error_of_rust(message: &str) -> bool {
    const STARTS: [&str; 26] = [
        "`at` split index ",
        "end byte index ",
        "insertion index ",
        "mid > len",
        "Out of bounds access",
        "range start is greater",
        "removal index ",
        "start byte index ",
        "swap_remove index ",
        "already borrowed",
        "already mutably borrowed",
        "attempt to ",
        "begin <= end",
        "byte index ",
        "called `Option::unwrap()` on a `None` value",
        "capacity overflow",
        "copy_from_slice: ",
        "index out of bounds",
        "misaligned pointer dereference",
        "no entry found for key",
        "null pointer dereference",
        "range end index ",
        "range start index ",
        "RefCell already ",
        "slice index starts at ",
        "source slice length ",
    ];
    STARTS.iter().any(|start| message.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_differ_in_times_names_and_lists_have_one_pattern() {
        let one = "2027-01-01 00:00:03.5 I | raft: 8e9e05c5 lost [1, 2] at term 2";
        let other = "2027-01-02 10:11:13.25 I | raft: a1 lost [7] at term 31";
        assert_eq!(to_pattern(one), to_pattern(other));
        assert_ne!(to_pattern(one), to_pattern(&one.replace("lost", "won")));
    }

    #[test]
    fn the_levels_of_common_loggers_are_known() {
        let warnings = [
            "2027-01-01 00:00:03.5 W | rafthttp: lost the connection",
            "[7] 2027/01/01 00:00:03.5 [WRN] duplicate assignment",
            r#"{"level":"warn","msg":"slow"}"#,
            "7:M 01 Jan 2027 00:00:01.354 # Bad file format",
            "E0101 00:00:03.5 7 store.cc:3] corrupt",
            "java.io.EOFException: null",
        ];
        for line in warnings {
            assert!(is_warning(line), "{line}");
        }
        assert!(!is_warning("2027-01-01 00:00:03.5 I | etcdserver: 0 errors so far"));
    }
}
