//! Reads a value from the JSON that `write` has made of it.

use super::{MAP, NUMBER, SOME, find_only_field};
use checker::internal::sort;
use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, Error as _, IntoDeserializer, Visitor};
use serde_json::{Error, Map, Value};

pub(super) struct Reader<'de>(pub &'de Value);

impl<'de> IntoDeserializer<'de, Error> for Reader<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Reader<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match (find_only_field(self.0), self.0) {
            (Some((SOME, inner)), _) => visitor.visit_some(Reader(inner)),
            (Some((NUMBER, Value::String(digits))), _) => visit_number(digits, visitor),
            (Some((MAP, Value::Array(pairs))), _) => {
                let entries = pairs.iter().map(|pair| (Reader(&pair[0]), Reader(&pair[1])));
                MapDeserializer::new(entries).deserialize_any(visitor)
            }
            (_, Value::Object(fields)) => {
                // A key may be a newtype or an option of a string, so it needs a reader too.
                let keys: Vec<Value> = fields.keys().map(|key| key.as_str().into()).collect();
                let entries = keys.into_iter().zip(fields.values().map(Reader));
                MapDeserializer::new(entries).deserialize_any(visitor)
            }
            (_, Value::Array(items)) => SeqDeserializer::new(items.iter().map(Reader)).deserialize_any(visitor),
            (_, plain) => plain.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match (find_only_field(self.0), self.0) {
            (_, Value::Null) => visitor.visit_none(),
            (Some((SOME, inner)), _) => visitor.visit_some(Reader(inner)),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match find_only_field(self.0) {
            Some((variant, content)) => {
                let entry = MapDeserializer::new(std::iter::once((variant, Reader(content))));
                visitor.visit_enum(MapAccessDeserializer::new(entry))
            }
            // A variant without content, or an error.
            None => self.0.deserialize_enum(name, variants, visitor),
        }
    }

    /// Gives the fields in the order of their declaration. If the tag of `#[serde(tag, content)]` came second, serde
    /// would have to buffer the content, and it cannot buffer a 128-bit integer.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        declared: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.0 {
            Value::Object(fields) if fields.len() > 1 => {
                MapDeserializer::new(order_fields(fields, declared).into_iter()).deserialize_any(visitor)
            }
            _ => self.deserialize_any(visitor),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple
        tuple_struct map identifier ignored_any
    }
}

fn order_fields<'de>(fields: &'de Map<String, Value>, declared: &[&str]) -> Vec<(&'de str, Reader<'de>)> {
    let mut entries: Vec<_> = fields.iter().map(|(name, value)| (&**name, Reader(value))).collect();
    sort::by_any_key(&mut entries, |(name, _)| {
        declared.iter().position(|known| known == name)
    });
    entries
}

fn visit_number<'de, V: Visitor<'de>>(digits: &str, visitor: V) -> Result<V::Value, Error> {
    if let Ok(number) = digits.parse() {
        visitor.visit_u128(number)
    } else if let Ok(number) = digits.parse() {
        visitor.visit_i128(number)
    } else {
        visitor.visit_f64(digits.parse().map_err(Error::custom)?)
    }
}
