//! Turns a file's bytes into plain UTF-8: undoes gzip and zstd, decodes UTF-16, and drops a leading byte order mark.

use super::foreign;
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::MultiGzDecoder;
use squall_base::file_error::FileError;
use squall_base::zstd;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

type Source = Box<dyn Read + Send>;

/// How many bytes are enough to recognize any format. Tar needs the most: its mark lies within its first block.
const MAGIC_BYTES: usize = 512;

/// Returns the text in `source` as UTF-8, without a leading byte order mark. Errors cite `path`. Text without the mark
/// of UTF-16 is passed on as it is, so that its reader can name the line of a byte that is not UTF-8.
///
/// # Errors
/// Fails if `source` cannot be read, or is of a format that no command reads. Damage is reported by the reader that
/// is returned, after all that precedes it.
pub fn unpack(mut source: Source, path: &Path) -> Result<Box<dyn BufRead + Send>, FileError> {
    // `head` is always the first bytes that `source` will yield, and is taken anew after each layer is undone. This
    // first read does not use `peek`, so that an unreadable file is refused at once.
    let mut head = Vec::new();
    let read = source.by_ref().take(MAGIC_BYTES as u64).read_to_end(&mut head);
    read.map_err(|error| match error.kind() {
        io::ErrorKind::IsADirectory => FileError::bad(path, "this is a directory; name a file in it"),
        _ => FileError::unreadable(path, error),
    })?;
    let mut source = put_back(&head, source, MAGIC_BYTES);
    if let Some(compression) = Compression::detect(&head) {
        (head, source) = peek(compression.undo(source), MAGIC_BYTES);
        // Each layer would multiply what a small file can unpack to.
        if Compression::detect(&head).is_some() {
            let what = format!(
                "this file is compressed twice; undo that once, with `{}`",
                compression.command()
            );
            return Err(FileError::bad(path, what));
        }
    }
    // A format that no command reads, such as a zip archive or a PDF.
    if let Some(what) = foreign::describe(&head) {
        return Err(FileError::bad(path, what));
    }
    let text = DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(source);
    Ok(Box::new(BufReader::new(text)))
}

/// Returns whether a file is compressed or in UTF-16, so that plain text cannot be appended to it.
pub(crate) fn is_packed(source: impl Read + Send + 'static) -> bool {
    let (head, _) = peek(source, MAGIC_BYTES);
    Compression::detect(&head).is_some() || matches!(head[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..])
}

/// Returns the first `length` bytes of `source`, or all if it has fewer, and a reader that starts over. A read error is
/// put off until that reader comes to it, because a trace that is cut short is of use up to there.
pub(super) fn peek(mut source: impl Read + Send + 'static, length: usize) -> (Vec<u8>, Source) {
    let mut head = Vec::new();
    let whole = match source.by_ref().take(length as u64).read_to_end(&mut head) {
        Ok(_) => put_back(&head, Box::new(source), length),
        Err(error) => Box::new(Cursor::new(head.clone()).chain(Failed(error))),
    };
    (head, whole)
}

/// Returns a reader of `head` and then `rest`. If `head` is shorter than the `asked` length, `rest` has already ended.
fn put_back(head: &[u8], rest: Source, asked: usize) -> Source {
    let start = Cursor::new(head.to_vec());
    // A terminal that has reported its end would wait for more if it were asked again.
    if head.len() < asked {
        return Box::new(start);
    }
    Box::new(start.chain(rest))
}

/// A reader that repeats an error.
struct Failed(io::Error);

impl Read for Failed {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::new(self.0.kind(), self.0.to_string()))
    }
}

#[derive(Clone, Copy)]
enum Compression {
    Gzip,
    Zstd,
}

impl Compression {
    fn detect(head: &[u8]) -> Option<Self> {
        match head {
            [0x1f, 0x8b, ..] => Some(Self::Gzip),
            // `pzstd` begins with a skippable frame (RFC 8878, section 3.1.2).
            [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Self::Zstd),
            _ => head.starts_with(&zstd::MAGIC).then_some(Self::Zstd),
        }
    }

    fn undo(self, source: Source) -> Decompressor {
        let source = BufReader::new(source);
        Decompressor(match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(source)),
            Self::Zstd => Box::new(zstd::Decompressor::new(source)),
        })
    }

    fn command(self) -> &'static str {
        match self {
            Self::Gzip => "gzip -d",
            Self::Zstd => "zstd -d",
        }
    }
}

/// A decompressing reader whose errors mention the compression, since the file name may not reveal it.
struct Decompressor(Source);

impl Read for Decompressor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.kind() {
            // The file may be intact, and the error says what to do.
            io::ErrorKind::Unsupported => error,
            kind => io::Error::new(
                kind,
                format!("the file is compressed, and damaged or cut short ({error})"),
            ),
        })
    }
}
