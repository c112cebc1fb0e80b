//! Reads version 3 of PostgreSQL's protocol: queries, their parameters, rows, results, errors and notifications.
//!
//! A message is a letter, a length and a body. Some letters mean one thing from a client and another from a server, and
//! are told apart by their bodies. See "Message Formats" in PostgreSQL's manual. The crate `postgres-protocol` reads
//! only what a server sends.

use super::show_value;

/// The letters that begin the messages of either side.
const LETTERS: &[u8] = b"123ABCDEFGHIKNPQRSTVWXZcdfnpstv";
/// No message is longer, so text, in which a length would be above 500 MB, is never taken for one.
const LENGTH_MAX: usize = 64 << 20;

/// Returns the messages that say something, if the packet consists of messages of this protocol.
pub(super) fn read(bytes: &[u8]) -> Option<Vec<String>> {
    let mut messages = Vec::new();
    // A connection begins with a letter for or against TLS, and a message that has a version in place of a letter.
    if matches!(bytes, [b'N' | b'S'] | [0, 0, _, _, 0, 3, 0, _, b'a'..=b'z', ..]) {
        return Some(messages);
    }
    let mut rest = bytes;
    while let Some((&[letter, a, b, c, d], after)) = rest.split_first_chunk() {
        // The length counts its own four bytes.
        let length = (u32::from_be_bytes([a, b, c, d]) as usize).checked_sub(4)?;
        if !LETTERS.contains(&letter) || length > LENGTH_MAX {
            return None;
        }
        let (body, later) = after.split_at(length.min(after.len()));
        messages.extend(describe(letter, Body(body)).filter(|text| !text.is_empty()));
        rest = later;
    }
    (rest.len() < bytes.len()).then_some(messages)
}

/// Describes a message, unless it only serves the protocol. Passwords are among those.
fn describe(letter: u8, mut body: Body<'_>) -> Option<String> {
    match letter {
        // Query.
        b'Q' => Some(show_value(body.take_string())),
        // Parse, which has the name of the statement first.
        b'P' => {
            body.take_string();
            Some(show_value(body.take_string()))
        }
        b'B' => describe_bind(body),
        // DataRow. A client's Describe begins with `S` or `P`, which would be more columns than a table can have.
        b'D' if !matches!(body.0.first()?, b'S' | b'P') => Some(format!("({})", body.take_values()?.join(", "))),
        // CommandComplete, such as `UPDATE 1`. A client's Close has `S` or `P` and a name that is not in capitals.
        b'C' if body.0.get(..3)?.iter().all(u8::is_ascii_uppercase) => Some(show_value(body.take_string())),
        // ErrorResponse and NoticeResponse begin with the severity. A client's Execute begins with a portal's name.
        b'E' | b'N' if body.0.starts_with(b"S") => describe_error(body),
        // NotificationResponse.
        b'A' => {
            body.take::<4>()?;
            let channel = show_value(body.take_string());
            Some(format!("NOTIFY {channel} {}", show_value(body.take_string())))
        }
        _ => None,
    }
}

/// Describes the parameters of a prepared statement. A named one may have been parsed long before.
fn describe_bind(mut body: Body<'_>) -> Option<String> {
    let _portal = body.take_string();
    let statement = show_value(body.take_string());
    let formats = u16::from_be_bytes(body.take()?);
    for _ in 0..formats {
        body.take::<2>()?;
    }
    let mut parameters = Vec::new();
    for (number, value) in (1..).zip(body.take_values()?) {
        parameters.push(format!("${number} = {value}"));
    }
    let parameters = parameters.join(", ");
    if statement.is_empty() {
        return Some(parameters);
    }
    Some(format!("EXECUTE {statement} {parameters}").trim_end().to_owned())
}

/// Describes an error as `ERROR: the message (its detail)`.
fn describe_error(mut body: Body<'_>) -> Option<String> {
    let mut text = String::new();
    while let Some((field, value)) = body.take_string().split_first() {
        match field {
            b'S' => text += &show_value(value),
            b'M' => text += &format!(": {}", show_value(value)),
            b'D' => text += &format!(" ({})", show_value(value)),
            _ => {}
        }
    }
    text.contains(':').then_some(text)
}

/// What is left of a message's body.
struct Body<'a>(&'a [u8]);

impl<'a> Body<'a> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*taken)
    }

    /// Takes the bytes up to the next zero, or up to the end of the packet.
    fn take_string(&mut self) -> &'a [u8] {
        let end = self.0.iter().position(|byte| *byte == 0).unwrap_or(self.0.len());
        let string = &self.0[..end];
        self.0 = self.0.get(end + 1..).unwrap_or_default();
        string
    }

    /// Takes a count, and as many values with their lengths.
    fn take_values(&mut self) -> Option<Vec<String>> {
        let count = u16::from_be_bytes(self.take()?);
        let mut values = Vec::new();
        while values.len() < count.into()
            && let Some(length) = self.take().map(i32::from_be_bytes)
        {
            let Ok(length) = usize::try_from(length) else {
                values.push("NULL".to_owned());
                continue;
            };
            let (value, rest) = self.0.split_at(length.min(self.0.len()));
            values.push(show_column(value));
            self.0 = rest;
        }
        Some(values)
    }
}

/// Shows a value in the format of text or the binary one. Its type is unknown, but no text begins with a zero byte, and
/// an integer of the usual size does.
fn show_column(value: &[u8]) -> String {
    match value {
        [0, ..] if matches!(value.len(), 2 | 4 | 8) => {
            let number = value.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
            number.to_string()
        }
        _ => show_value(value),
    }
}
