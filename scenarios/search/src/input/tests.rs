use super::*;
use flate2::write::GzEncoder;
use squall_base::zstd::compress;
use std::io::{self, Cursor, Write};

/// A pipe that delivers a byte at a time.
struct Trickle(Cursor<Vec<u8>>);

impl Read for Trickle {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = buffer.len().min(1);
        self.0.read(&mut buffer[..length])
    }
}

fn open(bytes: &[u8]) -> Result<Input, String> {
    Input::new(Box::new(Trickle(Cursor::new(bytes.to_vec()))), Path::new("f")).map_err(|error| error.to_string())
}

fn read(bytes: &[u8]) -> Result<String, String> {
    open(bytes)?
        .read_whole("a text", 1 << 20)
        .map_err(|error| error.to_string())
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(to_bytes).collect()
}

#[test]
fn every_encoding_in_every_packing_gives_the_same_text() {
    const SKIPPABLE: &[u8] = &[0x5e, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7];
    for text in [String::new(), "#".to_owned(), "#日本 🦀 é\r\n".repeat(60)] {
        let marked = format!("\u{feff}{text}");
        let little = utf16(&marked, u16::to_le_bytes);
        let big = utf16(&marked, u16::to_be_bytes);
        for bytes in [text.clone().into_bytes(), marked.into_bytes(), little, big] {
            let (start, rest) = bytes.split_at(bytes.len().min(1));
            let frames = [SKIPPABLE, &compress(start), SKIPPABLE, &compress(rest)].concat();
            for packed in [&bytes, &compress(&bytes), &frames, &[gzip(start), gzip(rest)].concat()] {
                assert_eq!(read(packed).as_ref(), Ok(&text), "{packed:x?}");
            }
        }
    }
}

#[test]
fn damage_is_reported_after_what_precedes_it() {
    let packed = [gzip(b"intact"), vec![0x1f]].concat();
    let mut text = Vec::new();
    let error = open(&packed).unwrap().into_text().read_to_end(&mut text).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
    assert_eq!(text, b"intact");
}

#[test]
fn half_a_character_of_utf16_is_shown_as_damaged() {
    let intact = utf16("\u{feff}ab", u16::to_le_bytes);
    assert_eq!(read(&[&intact[..], b"\x3d\xd8c\0"].concat()).unwrap(), "ab\u{fffd}c");
    assert_eq!(read(&[&intact[..], b"c"].concat()).unwrap(), "ab\u{fffd}");
}

#[test]
fn what_no_command_reads_is_named() {
    let mut tar = b"history.edn".to_vec();
    tar.resize(257, 0);
    tar.extend(b"ustar  \0");
    for (bytes, named) in [
        (&b"PK\x03\x04history.edn"[..], "`unzip`"),
        (b"PK\x03\x04\x14\0[Content_Types].xml", "as CSV"),
        (b"\xfd7zXZ\0\0", "`xz -d`"),
        (b"BZh91AY&SY", "`bzip2 -d`"),
        (&tar, "`tar -xf`"),
        (&gzip(&tar), "`tar -xf`"),
        (b"JEPSEN\0\0\0\x01", "history.edn"),
        (b"\xc0\xed\xca", "Fressian"),
        (b"\xff\xfe\0\0{\0\0\0", "UTF-32"),
        (b"\0\0\0{\0\0\0\"", "UTF-32"),
        (b"{\0}\0", "UTF-16 text without a byte order mark"),
        (b"\0{\0}", "UTF-16 text without a byte order mark"),
        (
            &gzip(&compress(b"{}")),
            "compressed twice; undo that once, with `gzip -d`",
        ),
        // A frame whose window has 2 GiB.
        (b"\x28\xb5\x2f\xfd\0\xa8\x01\0\0", "`zstd -d --long=31`"),
        (
            &compress(&vec![b'\n'; (1 << 20) + 1]),
            "a text has at most 1048576 bytes",
        ),
    ] {
        let error = read(bytes).unwrap_err();
        assert!(error.contains(named), "{error}");
    }
    let error = Input::open(&std::env::temp_dir()).err().unwrap().to_string();
    assert!(error.ends_with("this is a directory; name a file in it"), "{error}");
}

#[test]
fn a_kind_is_told_by_content() {
    let sorted = format!(
        r#"{{"bug":null,"course":"{}","origin":{{}},"schema":"squall-capsule/1"}}"#,
        "x".repeat(HEAD_BYTES)
    );
    for (text, kind) in [
        ("\n{\r\n  \"schema\": \"squall-capsule/9\",", Some(Kind::Capsule)),
        (&sorted, Some(Kind::Capsule)),
        (
            "# a note\n\n\u{feff}{\"schema\":\"squall-trace/2\"}\n",
            Some(Kind::Trace),
        ),
        ("name = 'a'\nschema='squall-scenario/1'", Some(Kind::Scenario)),
        (r#"{"orders":[[0]],"schema":"squall-witness/1"}"#, Some(Kind::Witness)),
        (r#"{"schema":"squall-run/1"}"#, Some(Kind::Output)),
        (
            r#"{"schema":2,"op":"write","value":{"schema":"squall-trace/2"}}"#,
            Some(Kind::History),
        ),
        ("[{:process 0", Some(Kind::History)),
        ("<!DOCTYPE html>", Some(Kind::Page)),
        (r#"[{"schema":"squall-trace/2"},"#, None),
        ("# a note\r{\"schema\":\"squall-trace/2\"}\r", Some(Kind::Trace)),
        ("[cluster]", None),
        ("client,op,value", None),
        ("", None),
    ] {
        assert_eq!(open(text.as_bytes()).unwrap().kind(), kind, "{text}");
    }
}
