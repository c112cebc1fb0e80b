//! Names the formats that people pass by mistake and that no command reads, each with a remedy.

const EXPORT: &str = "export what you need from it as CSV or JSON Lines";

const SAVE_SHEET: &str = "save the sheet as CSV";

const NO_INPUT: &str = "is it the right file?";

const JEPSEN_TEXT: &str = "name the history.edn or history.txt that Jepsen writes beside it";

/// A format's first bytes, its name, and what to do with such a file.
const MAGIC: [(&[u8], &str, &str); 15] = [
    (
        b"PK\x03\x04",
        "a zip archive",
        "unpack it with `unzip`, and name a file from it",
    ),
    (b"PK\x05\x06", "an empty zip archive", NO_INPUT),
    (
        b"7z\xbc\xaf\x27\x1c",
        "a 7-Zip archive",
        "unpack it with `7z x`, and name a file from it",
    ),
    (
        b"\xfd7zXZ\0",
        "compressed with xz",
        "undo that with `xz -d`; gzip and zstd are read as they are",
    ),
    (
        b"\x04\x22\x4d\x18",
        "compressed with lz4",
        "undo that with `lz4 -d`; gzip and zstd are read as they are",
    ),
    (
        b"\xd0\xcf\x11\xe0",
        "an Office document, such as an .xls workbook",
        SAVE_SHEET,
    ),
    (b"JEPSEN\0", "Jepsen's binary store (test.jepsen)", JEPSEN_TEXT),
    (b"SQLite format 3\0", "an SQLite database", EXPORT),
    (b"PAR1\x15", "a Parquet table", EXPORT),
    (b"%PDF-", "a PDF document", NO_INPUT),
    (b"\x89PNG", "a picture", NO_INPUT),
    (b"\xff\xd8\xff", "a picture", NO_INPUT),
    (b"\x7fELF", "a program", NO_INPUT),
    (b"{\\rtf", "rich text (RTF)", "save it as plain text"),
    (
        b"version https://git-lfs",
        "a pointer of Git LFS",
        "fetch the file itself with `git lfs pull`",
    ),
];

/// Says what a file that begins with `head` is and what to do with it, if it is of such a format.
pub(super) fn describe(head: &[u8]) -> Option<String> {
    // Patterns come first: a workbook also has the magic number of a zip archive.
    let (name, remedy) = match_pattern(head).or_else(|| match_magic(head))?;
    Some(format!("this is {name}; {remedy}"))
}

/// Returns the name and the remedy of the format whose fixed prefix `head` has.
fn match_magic(head: &[u8]) -> Option<(&'static str, &'static str)> {
    let (_, name, remedy) = MAGIC.iter().find(|(magic, ..)| head.starts_with(magic))?;
    Some((name, remedy))
}

/// Returns the name and the remedy of a format that takes more than a fixed prefix to recognize.
fn match_pattern(head: &[u8]) -> Option<(&'static str, &'static str)> {
    let has = |part: &[u8]| head.windows(part.len()).any(|window| window == part);
    Some(match head {
        // Office files are zip archives, which the first entries in them give away.
        [b'P', b'K', 3, 4, ..] if has(b"[Content_Types].xml") || has(b"xl/") || has(b"docProps/") => {
            ("an Office document, such as an .xlsx workbook", SAVE_SHEET)
        }
        [b'P', b'K', 3, 4, ..] if has(b"opendocument.spreadsheet") => ("an OpenDocument spreadsheet", SAVE_SHEET),
        // "BZh", the block size, and the start of the first block's magic number.
        [b'B', b'Z', b'h', b'1'..=b'9', 0x31, 0x41, 0x59, ..] => (
            "compressed with bzip2",
            "undo that with `bzip2 -d`; gzip and zstd are read as they are",
        ),
        // A byte order mark or two ASCII characters, in either byte order.
        [0xff, 0xfe, 0, 0, ..]
        | [0, 0, 0xfe, 0xff, ..]
        | [1..0x80, 0, 0, 0, 1..0x80, 0, 0, 0, ..]
        | [0, 0, 0, 1..0x80, 0, 0, 0, 1..0x80, ..] => (
            "UTF-32 text",
            "save it as UTF-8, for example with `iconv -f UTF-32 -t UTF-8`",
        ),
        // Two characters of ASCII, in either byte order.
        [b'\t'..0x7f, 0, b'\t'..0x7f, 0, ..] | [0, b'\t'..0x7f, 0, b'\t'..0x7f, ..] => (
            "UTF-16 text without a byte order mark",
            "save it as UTF-8, for example with `iconv -f UTF-16LE -t UTF-8`, or UTF-16BE if its first byte is zero",
        ),
        // Fressian has no magic number. A test is a map (0xc0) of a list, or a tagged structure (0xef) whose tag is a
        // string. Neither can begin UTF-8 text.
        [0xc0, 0xe4..=0xee, ..] | [0xef, 0xda..=0xe3, ..] => ("Jepsen's binary format, Fressian", JEPSEN_TEXT),
        // A tar header has its mark at byte 257. It is padded with zero bytes, unlike text that has this word there.
        _ if matches!(head.get(257..263), Some(b"ustar\0" | b"ustar ")) && head.contains(&0) => {
            ("a tar archive", "unpack it with `tar -xf`, and name a file from it")
        }
        _ => return None,
    })
}
