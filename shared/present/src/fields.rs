//! Shows an encoded value field by field, with the place of each in the bytes. A reader who writes a program of their own
//! finds the byte at which theirs differs.
//!
//! The names come from the types, which also say how to read on. So this works for every type, and cannot differ from
//! [`encode`](tally_primitives::encode).

use core::fmt::{self, Display};

use serde::de::value::U32Deserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error, IntoDeserializer, SeqAccess, VariantAccess,
    Visitor,
};
use serde::{Serialize, forward_to_deserialize_any};

/// One number, hash or text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Field {
    /// Where it begins.
    pub at: usize,
    /// How many bytes it has.
    pub size: usize,
    /// The way to it, such as `headers[1].time`.
    pub name: String,
    /// A number in decimal, other bytes in hex.
    pub value: String,
}

/// Where the bytes stop making sense.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("byte {at}: {why}")]
pub struct Stop {
    /// The first byte that cannot be right.
    pub at: usize,
    /// What is wrong with it.
    pub why: String,
}

/// The fields of an encoded `T`, up to the first that is wrong.
pub fn of<T: DeserializeOwned>(bytes: &[u8]) -> (Vec<Field>, Result<(), Stop>) {
    let mut walk = Walk { bytes, at: 0, path: Vec::new(), fields: Vec::new() };
    let result = T::deserialize(&mut walk);
    let stop = |why| Err(Stop { at: walk.at, why });
    let end = match result {
        Err(Fault(why)) => stop(why),
        Ok(_) if walk.at < bytes.len() => stop(format!("{} bytes too many follow", bytes.len() - walk.at)),
        Ok(_) => Ok(()),
    };
    (walk.fields, end)
}

#[derive(Debug)]
struct Fault(String);

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl core::error::Error for Fault {}

impl Error for Fault {
    fn custom<T: Display>(why: T) -> Fault {
        Fault(why.to_string())
    }
}

struct Walk<'a> {
    bytes: &'a [u8],
    at: usize,
    path: Vec<String>,
    fields: Vec<Field>,
}

impl Walk<'_> {
    fn take<const SIZE: usize>(&mut self, show: impl FnOnce([u8; SIZE]) -> String) -> Result<[u8; SIZE], Fault> {
        let left = self.bytes.len() - self.at;
        let Some(bytes) = self.bytes[self.at..].first_chunk::<SIZE>() else {
            return Err(Fault(format!("{} needs {SIZE} bytes, and {left} are left", self.name())));
        };
        self.fields.push(Field { at: self.at, size: SIZE, name: self.name(), value: show(*bytes) });
        self.at += SIZE;
        Ok(*bytes)
    }

    fn name(&self) -> String {
        self.path.concat().trim_start_matches('.').to_owned()
    }

    fn within<T>(&mut self, part: String, read: impl FnOnce(&mut Self) -> Result<T, Fault>) -> Result<T, Fault> {
        self.path.push(part);
        let result = read(self);
        // After a fault the path says where it was.
        if result.is_ok() {
            self.path.pop();
        }
        result
    }

    fn length(&mut self) -> Result<usize, Fault> {
        let length =
            self.within(".length".to_owned(), |walk| walk.take(|bytes| u64::from_le_bytes(bytes).to_string()))?;
        let length = usize::try_from(u64::from_le_bytes(length)).unwrap_or(usize::MAX);
        let left = self.bytes.len() - self.at;
        if length > left {
            self.at -= size_of::<u64>();
            return Err(Fault(format!("a list of {length} items cannot be in {left} bytes")));
        }
        Ok(length)
    }

    /// Joins bytes that were read in parts: a text is one field, and so is a hash, which is read in four numbers.
    fn join(&mut self, first: usize, part: usize) {
        let parts = &self.fields[first..];
        if parts.len() < 2 || parts.iter().any(|field| field.size != part) {
            return;
        }
        let (at, size) = (parts[0].at, parts.len() * part);
        let bytes = &self.bytes[at..at + size];
        let is_text = part == 1 && bytes.iter().all(|byte| matches!(byte, b' '..=b'~'));
        let value = if is_text { String::from_utf8_lossy(bytes).into_owned() } else { hex::encode(bytes) };
        self.fields.truncate(first);
        self.fields.push(Field { at, size, name: self.name(), value });
    }
}

/// The items of a list, or the fields of a struct by their names.
struct Items<'w, 'a> {
    walk: &'w mut Walk<'a>,
    names: Option<&'static [&'static str]>,
    next: usize,
    length: usize,
}

impl<'de> SeqAccess<'de> for Items<'_, '_> {
    type Error = Fault;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Fault> {
        if self.next == self.length {
            return Ok(None);
        }
        let name = match self.names {
            Some(names) => format!(".{}", names.get(self.next).unwrap_or(&"")),
            None => format!("[{}]", self.next),
        };
        self.next += 1;
        self.walk.within(name, |walk| seed.deserialize(walk)).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.length - self.next)
    }
}

impl<'de> EnumAccess<'de> for &mut Walk<'_> {
    type Error = Fault;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Fault> {
        // `deserialize_enum` has read the number already.
        let index = self.bytes[self.at - 4..self.at].first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes));
        let index: U32Deserializer<Fault> = index.into_deserializer();
        Ok((seed.deserialize(index)?, self))
    }
}

impl<'de> VariantAccess<'de> for &mut Walk<'_> {
    type Error = Fault;

    fn unit_variant(self) -> Result<(), Fault> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Fault> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, names: &'static [&'static str], visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_struct("", names, visitor)
    }
}

macro_rules! numbers {
    ($($method:ident $visit:ident $number:ty),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
            visitor.$visit(<$number>::from_le_bytes(self.take(|bytes| <$number>::from_le_bytes(bytes).to_string())?))
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Walk<'_> {
    type Error = Fault;

    numbers! {
        deserialize_u8 visit_u8 u8, deserialize_u16 visit_u16 u16, deserialize_u32 visit_u32 u32,
        deserialize_u64 visit_u64 u64, deserialize_i64 visit_i64 i64
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Fault> {
        Err(Fault("a type that the encoding does not have".to_owned()))
    }

    forward_to_deserialize_any! { i8 i16 i32 f32 f64 char map identifier ignored_any option }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.take(|[byte]| (byte != 0).to_string())? {
            [0] => visitor.visit_bool(false),
            [1] => visitor.visit_bool(true),
            [other] => {
                self.at -= 1;
                Err(Fault(format!("{} is {other}, and can only be 0 or 1", self.name())))
            }
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let (length, first) = (self.length()?, self.fields.len());
        let value = visitor.visit_seq(Items { walk: self, names: None, next: 0, length })?;
        self.join(first, 1);
        Ok(value)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Fault> {
        let first = self.fields.len();
        let value = visitor.visit_seq(Items { walk: self, names: None, next: 0, length })?;
        self.join(first, 1);
        self.join(first, size_of::<u64>());
        Ok(value)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        visitor.visit_seq(Items { walk: self, names: Some(names), next: 0, length: names.len() })
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        kinds: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let name_of =
            |bytes| usize::try_from(u32::from_le_bytes(bytes)).ok().and_then(|index| kinds.get(index).copied());
        let kind = self.within(".kind".to_owned(), |walk| {
            walk.take(|bytes| format!("{} {}", u32::from_le_bytes(bytes), name_of(bytes).unwrap_or("?")))
        })?;
        if name_of(kind).is_none() {
            self.at -= 4;
            return Err(Fault(format!("there is no kind {}, only 0 to {}", u32::from_le_bytes(kind), kinds.len() - 1)));
        }
        visitor.visit_enum(self)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_byte_buf(visitor)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let (length, first) = (self.length()?, self.fields.len());
        let start = self.at;
        for _ in 0..length {
            self.take(|[byte]| byte.to_string())?;
        }
        self.join(first, 1);
        visitor.visit_byte_buf(self.bytes[start..self.at].to_vec())
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_byte_buf(visitor)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_byte_buf(visitor)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Fault> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Fault> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        self.deserialize_tuple(length, visitor)
    }
}

#[cfg(test)]
mod tests;
