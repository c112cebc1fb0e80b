//! Takes apart what `Debug` prints, which is all that can be known of a field that serde skips.

use std::collections::BTreeMap;

/// Returns the text with the items of all maps and sets in order.
pub(super) fn sort(text: &str) -> String {
    if let Some((key, value)) = split_key(text) {
        return format!("{}: {}", sort(key), sort(value));
    }
    let Some(Compound { name, bracket, parts }) = Compound::parse(text) else {
        return text.to_owned();
    };
    let mut parts: Vec<String> = parts.into_iter().map(sort).collect();
    if bracket == '{' && name.is_empty() {
        parts.sort();
    }
    print(name, bracket, &parts)
}

/// Prints a [`Compound`] with other parts.
pub(super) fn print(name: &str, bracket: char, parts: &[String]) -> String {
    let parts = parts.join(", ");
    match bracket {
        '(' => format!("{name}({parts})"),
        '[' => format!("{name}[{parts}]"),
        _ if name.is_empty() => format!("{{{parts}}}"),
        _ => format!("{name}{{ {parts} }}"),
    }
}

/// A struct, a variant, a tuple, a list, a map or a set.
pub(super) struct Compound<'a> {
    /// What stands before the bracket. Only structs and variants have a name.
    pub name: &'a str,
    pub bracket: char,
    pub parts: Vec<&'a str>,
}

impl<'a> Compound<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (open, bracket) = find_outermost(text).into_iter().find(|(_, c)| "([{".contains(*c))?;
        let inner = text[open + 1..].strip_suffix([')', ']', '}'])?;
        let mut parts = Vec::new();
        let mut start = 0;
        for (comma, _) in find_outermost(inner).into_iter().filter(|(_, c)| *c == ',') {
            parts.push(inner[start..comma].trim());
            start = comma + 1;
        }
        parts.push(inner[start..].trim());
        parts.retain(|part| !part.is_empty());
        let name = &text[..open];
        Some(Self { name, bracket, parts })
    }

    /// Returns each part under what it adds to a path. The number keeps the items of a list in order.
    pub(super) fn parts_by_step(&self) -> BTreeMap<(usize, String), &'a str> {
        let mut by_step = BTreeMap::new();
        for (at, part) in self.parts.iter().copied().enumerate() {
            let (step, value) = match (self.bracket, split_key(part)) {
                ('{', Some((key, value))) if self.name.is_empty() => ((0, format!("[{}]", sort(key))), value),
                ('{', Some((field, value))) => ((at, format!(".{field}")), value),
                ('{', None) => ((0, format!("[{}]", sort(part))), "present"),
                // `Some` and newtypes add nothing that a reader needs.
                ('(', _) if self.parts.len() == 1 => ((0, String::new()), part),
                ('(', _) => ((at, format!(".{at}")), part),
                _ => ((at, format!("[{at}]")), part),
            };
            by_step.insert(step, value);
        }
        by_step
    }
}

/// Splits `key: value`.
pub(super) fn split_key(text: &str) -> Option<(&str, &str)> {
    let mut outermost = find_outermost(text).into_iter();
    let (colon, _) = outermost.find(|(at, _)| text[*at..].starts_with(": "))?;
    Some((&text[..colon], &text[colon + 2..]))
}

/// Returns the characters that stand in no quotes and no brackets, with their offsets. An opening bracket is one.
pub(super) fn find_outermost(text: &str) -> Vec<(usize, char)> {
    let mut outermost = Vec::new();
    let mut depth = 0_usize;
    let mut quote = None;
    let mut characters = text.char_indices();
    while let Some((at, character)) = characters.next() {
        if quote.is_some() {
            if character == '\\' {
                characters.next();
            } else if quote == Some(character) {
                quote = None;
            }
            continue;
        }
        if depth == 0 {
            outermost.push((at, character));
        }
        match character {
            '"' | '\'' => quote = Some(character),
            '(' | '[' | '{' => depth += 1,
            // A `Debug` that is written by hand need not balance its brackets.
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    outermost
}
