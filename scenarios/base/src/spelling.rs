//! A name on Linux is any bytes, and one on the simulated disk or in a capsule is text. So each byte that is not UTF-8
//! is kept as one of the last 128 characters of Unicode, which are for private use.

use std::borrow::Cow;
use std::path::Path;

const FIRST: u32 = 0x10_ff00;

fn to_byte(character: char) -> Option<u8> {
    let byte = u8::try_from(u32::from(character).checked_sub(FIRST)?).ok()?;
    (!byte.is_ascii()).then_some(byte)
}

fn escape(byte: u8) -> char {
    char::from_u32(FIRST + u32::from(byte)).expect("Unicode ends at 0x10ffff")
}

/// Returns the text for a name. [`to_bytes`] gives the same name back.
pub fn to_text(bytes: &[u8]) -> String {
    if let Ok(plain) = str::from_utf8(bytes)
        && plain.is_ascii()
    {
        return plain.to_owned();
    }
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            // A name that has such a character itself must not come back as one byte.
            match to_byte(character) {
                Some(_) => text.extend(character.to_string().bytes().map(escape)),
                None => text.push(character),
            }
        }
        text.extend(chunk.invalid().iter().copied().map(escape));
    }
    text
}

/// Returns the name that a text stands for.
pub fn to_bytes(text: &str) -> Vec<u8> {
    if text.is_ascii() {
        return text.into();
    }
    let mut bytes = Vec::new();
    for character in text.chars() {
        match to_byte(character) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend(character.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    bytes
}

/// Returns the text for a path of the real machine.
pub fn of_path(path: impl AsRef<Path>) -> String {
    to_text(path.as_ref().as_os_str().as_encoded_bytes())
}

/// Returns the path of the real machine that a text stands for.
pub fn to_path(text: &str) -> Cow<'_, Path> {
    #[cfg(unix)]
    if !text.is_ascii() {
        use std::os::unix::ffi::OsStringExt;
        return Cow::Owned(std::ffi::OsString::from_vec(to_bytes(text)).into());
    }
    Cow::Borrowed(Path::new(text))
}
