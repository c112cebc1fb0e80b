//! The kind-specific fields of a trace event.
//!
//! A parsed event keeps its line, which takes a tenth of the memory of a value tree, and builds the tree only on
//! demand. A trace of a hundred thousand events thus needs about as much memory as its text. To read one field of many
//! events, use [`Fields::text`] or [`Fields::number`], which build no tree.

use super::{RESERVED, scan};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::OnceLock;

/// The fields of an event: a map by name, parsed lazily from text.
#[derive(Default)]
pub struct Fields {
    /// The event's line, or `None` if the fields were built or modified in memory.
    line: Option<Box<str>>,
    /// The parsed fields. Authoritative when there is no line.
    map: OnceLock<Box<Map<String, Value>>>,
}

impl Fields {
    /// Wraps an event's line, which must be a JSON object.
    #[doc(hidden)]
    pub fn of_line(line: impl Into<Box<str>>) -> Self {
        Self {
            line: Some(line.into()),
            map: OnceLock::new(),
        }
    }

    /// Returns all fields as an owned map, without caching it.
    pub fn to_map(&self) -> Map<String, Value> {
        match (&self.line, self.map.get()) {
            (_, Some(map)) => (**map).clone(),
            (Some(line), None) => parsed(line),
            (None, None) => Map::new(),
        }
    }

    /// Returns a string field, or `None` if it is missing or not a string. Does not build the tree.
    pub fn text(&self, name: &str) -> Option<Cow<'_, str>> {
        let Some(Ok(raw)) = self.line.as_deref().map(|line| scan::field(line, name)) else {
            return self.get(name)?.as_str().map(Cow::Borrowed);
        };
        let raw = raw?;
        let inner = raw.strip_prefix('"')?.strip_suffix('"')?;
        if inner.contains('\\') {
            return serde_json::from_str(raw).ok().map(Cow::Owned);
        }
        Some(Cow::Borrowed(inner))
    }

    /// Returns a numeric field, or `None` if it is missing or not an unsigned integer. Does not build the tree.
    pub fn number(&self, name: &str) -> Option<u64> {
        match self.line.as_deref().map(|line| scan::field(line, name)) {
            Some(Ok(raw)) => raw?.parse().ok(),
            _ => self.get(name)?.as_u64(),
        }
    }

    /// Returns a field's value without parsing the other fields.
    pub fn value(&self, name: &str) -> Option<Value> {
        match self.line.as_deref().map(|line| scan::field(line, name)) {
            Some(Ok(raw)) => serde_json::from_str(raw.filter(|raw| scan::is_tree_small(raw))?).ok(),
            _ => self.get(name).cloned(),
        }
    }

    /// Returns each field's unquoted name and value as JSON text. Does not build the tree.
    pub fn texts(&self) -> Vec<(Cow<'_, str>, Cow<'_, str>)> {
        match self.line.as_deref().map(scan::split) {
            Some(Ok(items)) => {
                let fields = items.into_iter().filter_map(|(name, value)| Some((name?, value)));
                let own = fields.filter(|(name, _)| !RESERVED.contains(name));
                own.map(|(name, value)| (name.into(), value.into())).collect()
            }
            _ => {
                let text = |(name, value): (&String, &Value)| {
                    let name = Value::from(name.as_str()).to_string();
                    (name[1..name.len() - 1].to_owned().into(), value.to_string().into())
                };
                self.iter().map(text).collect()
            }
        }
    }

    /// Deserializes the fields as `T`, ignoring unknown ones. Returns `None` if they do not match.
    pub fn read<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(&self.to_text()).ok()
    }

    /// Returns JSON that has the fields. Reading a tree instead would compile each `T` of `read` a second time.
    fn to_text(&self) -> Cow<'_, str> {
        match &self.line {
            Some(line) => Cow::Borrowed(line),
            None => Cow::Owned(Value::Object(self.to_map()).to_string()),
        }
    }

    /// Returns the JSON text of the remark under `key`.
    pub(super) fn find_remark(&self, key: &str) -> Option<&str> {
        let line = self.line.as_deref().filter(|line| line.contains(key))?;
        scan::field(line, key).ok()?.filter(|raw| scan::is_tree_small(raw))
    }

    /// Returns the event's original line, unless the fields were modified.
    pub fn line(&self) -> Option<&str> {
        self.line.as_deref()
    }
}

/// Parses the fields of a line. This can fail even for a well-formed event, for example on huge numbers or extreme
/// nesting.
fn parsed(line: &str) -> Map<String, Value> {
    let unreadable = |why: String| Map::from_iter([("unreadable".to_owned(), why.into())]);
    if !scan::is_tree_small(line) {
        return unreadable("too many values to hold in memory".to_owned());
    }
    match serde_json::from_str::<Map<String, Value>>(line) {
        Ok(mut fields) => {
            RESERVED.iter().for_each(|name| {
                fields.remove(*name);
            });
            fields
        }
        Err(error) => unreadable(error.to_string()),
    }
}

impl From<Map<String, Value>> for Fields {
    fn from(map: Map<String, Value>) -> Self {
        Self {
            line: None,
            map: OnceLock::from(Box::new(map)),
        }
    }
}

impl Deref for Fields {
    type Target = Map<String, Value>;

    fn deref(&self) -> &Self::Target {
        self.map
            .get_or_init(|| Box::new(self.line.as_deref().map_or_else(Map::new, parsed)))
    }
}

impl DerefMut for Fields {
    fn deref_mut(&mut self) -> &mut Self::Target {
        let _ = &**self;
        self.line = None;
        self.map.get_mut().expect("trace: the fields were just read")
    }
}

impl Clone for Fields {
    fn clone(&self) -> Self {
        match &self.line {
            Some(line) => Self::of_line(&**line),
            None => self.to_map().into(),
        }
    }
}

impl PartialEq for Fields {
    fn eq(&self, other: &Self) -> bool {
        (self.line.is_some() && self.line == other.line) || self.to_map() == other.to_map()
    }
}

impl fmt::Debug for Fields {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_map().fmt(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TraceEvent;
    use proptest::prelude::*;
    use serde_json::json;

    fn of(line: &str) -> Fields {
        TraceEvent::of_line(line).unwrap().fields
    }

    #[test]
    fn a_field_is_the_same_with_a_tree_and_without() {
        let line = r#"{"seq":1,"t":2,"kind":"send","from":"n0","message":{"to":"x","list":[1,{"to":"]}"}]},"text":"a\"b\\","to":"n1","n":7}"#;
        let fields = of(line);
        assert_eq!(fields.text("to").as_deref(), Some("n1"));
        assert_eq!(fields.text("text").as_deref(), Some("a\"b\\"));
        assert_eq!(
            (fields.number("n"), fields.number("to"), fields.number("none")),
            (Some(7), None, None)
        );
        assert_eq!((fields.text("n"), fields.value("n")), (None, Some(7.into())));
        let texts = |fields: &Fields| -> Map<String, Value> {
            let texts = fields.texts().into_iter();
            texts
                .map(|(name, value)| (name.into_owned(), serde_json::from_str(&value).unwrap()))
                .collect()
        };
        let told = texts(&fields);
        assert_eq!((told.len(), &told["n"]), (5, &json!(7)));
        assert!(fields.map.get().is_none(), "no tree was made");
        assert_eq!(texts(&fields.to_map().into()), told);
        assert_eq!(
            fields.get("message"),
            Some(&json!({"to": "x", "list": [1, {"to": "]}"}]}))
        );
        assert_eq!((fields.get("seq"), fields.len()), (None, 5));
        let mut changed = fields.clone();
        assert_eq!(changed, fields);
        changed.insert("n".to_owned(), 8.into());
        assert_eq!(
            (changed.number("n"), changed.text("to").as_deref()),
            (Some(8), Some("n1"))
        );
        assert_ne!(changed, fields);
    }

    #[test]
    fn what_no_tree_can_hold_is_told_and_stops_nothing() {
        let deep = format!(
            r#"{{"seq":1,"t":2,"kind":"a","deep":{}{}}}"#,
            "[".repeat(500),
            "]".repeat(500)
        );
        let fields = of(&deep);
        assert!(fields.get("unreadable").is_some(), "{fields:?}");
        assert_eq!(fields.number("seq"), Some(1));
        let wide = of(&format!(
            r#"{{"seq":1,"t":2,"kind":"a","wide":[{}0]}}"#,
            "{},".repeat(600_000)
        ));
        assert!(wide.get("unreadable").is_some() && wide.value("wide").is_none());
    }

    proptest! {
        #[test]
        fn a_scan_finds_what_a_parser_finds(names in prop::collection::vec("[a-c\"\\\\é]{0,3}", 0..5), numbers in prop::collection::vec(any::<u16>(), 5)) {
            let mut map = Map::from_iter([("seq".to_owned(), 1.into()), ("t".to_owned(), 1.into()), ("kind".to_owned(), "k".into())]);
            for (place, name) in names.iter().enumerate() {
                let value = match place % 3 {
                    0 => json!(numbers[place]),
                    1 => json!(format!("{name}\"{}", numbers[place])),
                    _ => json!([name, {"a": numbers[place]}]),
                };
                map.insert(name.clone(), value);
            }
            let fields = of(&serde_json::to_string(&map).unwrap());
            for name in names.iter().map(String::as_str).chain(["a", "b", "c"]) {
                prop_assert_eq!(fields.number(name), map.get(name).and_then(Value::as_u64));
                let text = fields.text(name);
                prop_assert_eq!(text.as_deref(), map.get(name).and_then(Value::as_str));
            }
        }
    }
}
