//! Derives a payload's trace name and digest encoding from its `Serialize` impl, so that protocols need not write
//! either by hand.

use crate::digest::Stamp;
use serde::ser::{
    Error, Serialize, SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};
use std::fmt::{self, Display};

/// The error for a value that cannot be serialized.
#[derive(Debug)]
pub(crate) struct SerializeError(String);

impl Display for SerializeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SerializeError {}

impl Error for SerializeError {
    fn custom<T: Display>(message: T) -> Self {
        Self(message.to_string())
    }
}

/// Returns the serialized name of an enum's variant or a struct's type.
pub(crate) fn kind(value: &impl Serialize) -> &'static str {
    value.serialize(Name).unwrap_or("message")
}

/// Folds a value into a digest: numbers at their full width, lists and strings with a length prefix, and variants with
/// a tag.
#[inline]
pub(crate) fn stamp(value: &impl Serialize, stamp: &mut Stamp<'_>) {
    let into = StampSerializer { stamp };
    value
        .serialize(into)
        .unwrap_or_else(|error| panic!("a payload that cannot be serialized has no digest: {error}"));
}

/// A serializer that extracts a value's name and ignores its contents.
struct Name;

/// Skips the fields of a named value.
struct Named(&'static str);

macro_rules! nameless {
    ($($method:ident: $type:ty),* $(,)?) => {
        $(fn $method(self, _: $type) -> Result<&'static str, SerializeError> {
            Ok("message")
        })*
    };
}

impl Serializer for Name {
    type Ok = &'static str;
    type Error = SerializeError;
    type SerializeSeq = Named;
    type SerializeTuple = Named;
    type SerializeTupleStruct = Named;
    type SerializeTupleVariant = Named;
    type SerializeMap = Named;
    type SerializeStruct = Named;
    type SerializeStructVariant = Named;

    nameless! {
        serialize_bool: bool, serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_u8: u8,
        serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_f32: f32, serialize_f64: f64, serialize_char: char,
        serialize_i128: i128, serialize_u128: u128, serialize_str: &str, serialize_bytes: &[u8],
    }

    fn serialize_none(self) -> Result<&'static str, SerializeError> {
        Ok("message")
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<&'static str, SerializeError> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<&'static str, SerializeError> {
        Ok("message")
    }

    fn serialize_unit_struct(self, name: &'static str) -> Result<&'static str, SerializeError> {
        Ok(name)
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<&'static str, SerializeError> {
        Ok(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Result<&'static str, SerializeError> {
        let within = value.serialize(self)?;
        Ok(if within == "message" { name } else { within })
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: &T,
    ) -> Result<&'static str, SerializeError> {
        Ok(variant)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Named, SerializeError> {
        Ok(Named("message"))
    }

    fn serialize_tuple(self, _: usize) -> Result<Named, SerializeError> {
        Ok(Named("message"))
    }

    fn serialize_tuple_struct(self, name: &'static str, _: usize) -> Result<Named, SerializeError> {
        Ok(Named(name))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Named, SerializeError> {
        Ok(Named(variant))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Named, SerializeError> {
        Ok(Named("message"))
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Named, SerializeError> {
        Ok(Named(name))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Named, SerializeError> {
        Ok(Named(variant))
    }
}

/// Writes a value into a digest.
struct StampSerializer<'s, 'b> {
    stamp: &'s mut Stamp<'b>,
}

impl<'b> StampSerializer<'_, 'b> {
    fn again(&mut self) -> StampSerializer<'_, 'b> {
        StampSerializer { stamp: self.stamp }
    }
}

macro_rules! numbers {
    ($($method:ident: $type:ty => $fold:ident as $as:ty),* $(,)?) => {
        // Inlined into the user's crate, because a `Vec<u8>` comes here once for each byte.
        $(#[inline]
        fn $method(self, value: $type) -> Result<(), SerializeError> {
            self.stamp.$fold(value as $as);
            Ok(())
        })*
    };
}

impl Serializer for StampSerializer<'_, '_> {
    type Ok = ();
    type Error = SerializeError;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers! {
        serialize_bool: bool => u8 as u8, serialize_i8: i8 => u8 as u8, serialize_i16: i16 => u16 as u16,
        serialize_i32: i32 => u32 as u32, serialize_i64: i64 => u64 as u64, serialize_u8: u8 => u8 as u8,
        serialize_u16: u16 => u16 as u16, serialize_u32: u32 => u32 as u32, serialize_u64: u64 => u64 as u64,
        serialize_char: char => u32 as u32,
    }

    #[inline]
    fn serialize_u128(self, value: u128) -> Result<(), SerializeError> {
        self.stamp.u64(value as u64);
        self.stamp.u64((value >> 64) as u64);
        Ok(())
    }

    #[inline]
    fn serialize_i128(self, value: i128) -> Result<(), SerializeError> {
        self.serialize_u128(value as u128)
    }

    #[inline]
    fn serialize_f32(self, value: f32) -> Result<(), SerializeError> {
        self.stamp.u32(value.to_bits());
        Ok(())
    }

    #[inline]
    fn serialize_f64(self, value: f64) -> Result<(), SerializeError> {
        self.stamp.u64(value.to_bits());
        Ok(())
    }

    #[inline]
    fn serialize_str(self, value: &str) -> Result<(), SerializeError> {
        self.stamp.str(value);
        Ok(())
    }

    #[inline]
    fn serialize_bytes(self, value: &[u8]) -> Result<(), SerializeError> {
        self.stamp.bytes(value);
        Ok(())
    }

    #[inline]
    fn serialize_none(self) -> Result<(), SerializeError> {
        self.stamp.u8(0);
        Ok(())
    }

    #[inline]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), SerializeError> {
        self.stamp.u8(1);
        value.serialize(self)
    }

    #[inline]
    fn serialize_unit(self) -> Result<(), SerializeError> {
        Ok(())
    }

    #[inline]
    fn serialize_unit_struct(self, _: &'static str) -> Result<(), SerializeError> {
        Ok(())
    }

    #[inline]
    fn serialize_unit_variant(self, _: &'static str, index: u32, _: &'static str) -> Result<(), SerializeError> {
        self.stamp.u32(index);
        Ok(())
    }

    #[inline]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<(), SerializeError> {
        value.serialize(self)
    }

    #[inline]
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), SerializeError> {
        self.stamp.u32(index);
        value.serialize(self)
    }

    #[inline]
    fn serialize_seq(self, len: Option<usize>) -> Result<Self, SerializeError> {
        let len = len.ok_or_else(|| SerializeError("a list of unknown length".to_owned()))?;
        self.stamp.u64(len as u64);
        Ok(self)
    }

    #[inline]
    fn serialize_tuple(self, _: usize) -> Result<Self, SerializeError> {
        Ok(self)
    }

    #[inline]
    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Self, SerializeError> {
        Ok(self)
    }

    #[inline]
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, SerializeError> {
        self.stamp.u32(index);
        Ok(self)
    }

    #[inline]
    fn serialize_map(self, len: Option<usize>) -> Result<Self, SerializeError> {
        self.serialize_seq(len)
    }

    #[inline]
    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Self, SerializeError> {
        Ok(self)
    }

    #[inline]
    fn serialize_struct_variant(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, SerializeError> {
        self.stamp.u32(index);
        Ok(self)
    }
}

/// Implements the compound serializer traits: `Named` skips the elements, and `StampSerializer` writes them in order.
macro_rules! parts {
    ($($trait:ident: $method:ident($($key:ident)?)),* $(,)?) => {
        $(
            impl $trait for Named {
                type Ok = &'static str;
                type Error = SerializeError;

                fn $method<T: Serialize + ?Sized>(&mut self, $($key: &'static str,)? _: &T) -> Result<(), SerializeError> {
                    $(let _ = $key;)?
                    Ok(())
                }

                fn end(self) -> Result<&'static str, SerializeError> {
                    Ok(self.0)
                }
            }

            impl $trait for StampSerializer<'_, '_> {
                type Ok = ();
                type Error = SerializeError;

                #[inline]
                fn $method<T: Serialize + ?Sized>(&mut self, $($key: &'static str,)? value: &T) -> Result<(), SerializeError> {
                    $(let _ = $key;)?
                    value.serialize(self.again())
                }

                fn end(self) -> Result<(), SerializeError> {
                    Ok(())
                }
            }
        )*
    };
}

parts! {
    SerializeSeq: serialize_element(),
    SerializeTuple: serialize_element(),
    SerializeTupleStruct: serialize_field(),
    SerializeTupleVariant: serialize_field(),
    SerializeStruct: serialize_field(key),
    SerializeStructVariant: serialize_field(key),
}

impl SerializeMap for Named {
    type Ok = &'static str;
    type Error = SerializeError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, _: &T) -> Result<(), SerializeError> {
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, _: &T) -> Result<(), SerializeError> {
        Ok(())
    }

    fn end(self) -> Result<&'static str, SerializeError> {
        Ok(self.0)
    }
}

impl SerializeMap for StampSerializer<'_, '_> {
    type Ok = ();
    type Error = SerializeError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), SerializeError> {
        key.serialize(self.again())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), SerializeError> {
        value.serialize(self.again())
    }

    fn end(self) -> Result<(), SerializeError> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Serialize;
    use std::collections::BTreeMap;

    #[derive(Serialize)]
    #[serde(rename_all = "kebab-case")]
    enum Message {
        Ping,
        StoreValue { key: u16, value: String },
        Ack(u64),
        Both(u8, u8),
    }

    #[derive(Serialize)]
    struct Wrapper(Message);

    #[derive(Serialize)]
    #[serde(rename = "hello")]
    struct Hello {
        seen: BTreeMap<u8, Vec<Option<bool>>>,
    }

    fn bytes(value: &impl Serialize) -> Vec<u8> {
        crate::digest::collect_stamp(|into| stamp(value, into))
    }

    #[test]
    fn a_message_is_called_after_its_variant() {
        let store = Message::StoreValue {
            key: 1,
            value: "x".to_owned(),
        };
        assert_eq!([kind(&Message::Ping), kind(&store)], ["ping", "store-value"]);
        assert_eq!([kind(&Message::Ack(1)), kind(&Message::Both(1, 2))], ["ack", "both"]);
        assert_eq!(
            kind(&Wrapper(Message::Ping)),
            "ping",
            "what wraps a message has no name of its own"
        );
        assert_eq!([kind(&Hello { seen: BTreeMap::new() }), kind(&7)], ["hello", "message"]);
    }

    #[test]
    fn whatever_differs_is_encoded_otherwise() {
        let store = |key, value: &str| Message::StoreValue {
            key,
            value: value.to_owned(),
        };
        let seen = |list: &[Option<bool>]| Hello {
            seen: [(1, list.to_vec())].into(),
        };
        let all = [
            bytes(&Message::Ping),
            bytes(&store(1, "x")),
            bytes(&store(2, "x")),
            bytes(&store(1, "xy")),
            bytes(&Message::Ack(1)),
            bytes(&Message::Both(1, 0)),
            bytes(&Message::Both(0, 1)),
            bytes(&seen(&[None, Some(false)])),
            bytes(&seen(&[Some(false), None])),
            bytes(&seen(&[])),
        ];
        for (index, one) in all.iter().enumerate() {
            assert!(all[..index].iter().all(|other| other != one), "{index}");
        }
        assert_eq!(bytes(&store(1, "x")), bytes(&store(1, "x")));
    }
}
