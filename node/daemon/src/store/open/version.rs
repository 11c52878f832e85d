//! Reads the version of an index before anything else: a newer program may describe its index with other fields.

use std::fmt;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// The first field of the index's description. Decoding it skips the others, so the record's checksum still applies.
pub(super) struct Version(pub u32);

impl<'de> Deserialize<'de> for Version {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_tuple(usize::MAX, FirstField)
    }
}

struct FirstField;

impl<'de> Visitor<'de> for FirstField {
    type Value = Version;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a version")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut fields: A) -> Result<Version, A::Error> {
        let version = fields.next_element::<u32>()?.ok_or_else(|| A::Error::missing_field("version"))?;
        while let Ok(Some(_)) = fields.next_element::<u8>() {}
        Ok(Version(version))
    }
}
