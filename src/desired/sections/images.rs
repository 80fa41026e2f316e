//! The key `image` of a mount.

use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::snapshots::{ImageFilesystem, SnapshotChoice, SnapshotCounts};
use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::InvalidValue;

/// A file system in one preallocated file on the volume, for a mount that a service lists. Small files and loads are
/// much faster in it. If you add or remove this key, `apply --allow disruptive` moves the existing files in or out.
/// For example: `image: {size: 50GiB}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Image {
    /// The size of the file system, which each brick reserves. It can rise while the service runs, but never fall.
    /// For example: `50GiB`.
    pub size: ImageSize,
    /// The file system. The default for a new image is `btrfs` for a service with `samba`, `container` or `compose`, unless it
    /// also has `postgresql`, `mariadb` or `nfs`. Otherwise, it is `xfs`. If you write another one than an existing image has,
    /// `apply --allow disruptive` stops the service, and copies its files out and in again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filesystem: Option<ImageFilesystem>,
    /// How many snapshots are kept. They need btrfs, which this key chooses. With btrfs, the default is
    /// `{hourly: 24, daily: 7, weekly: 4}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<SnapshotChoice>,
}

impl Image {
    pub(crate) fn asks_for_snapshots(self) -> bool {
        self.snapshots.is_some_and(|it| it.0 != SnapshotCounts::NONE)
    }

    /// `None` if the spec leaves the choice to bricklayer.
    pub(crate) fn chosen_filesystem(self) -> Option<ImageFilesystem> {
        self.filesystem.or(self.asks_for_snapshots().then_some(ImageFilesystem::Btrfs))
    }
}

struct ImageReader<T>(fn(Image) -> T);

impl<'de, T> MapReader<'de, T> for ImageReader<T> {
    fn read<A: MapAccess<'de>>(self, entries: A) -> Result<T, A::Error> {
        Image::deserialize(MapAccessDeserializer::new(entries)).map(self.0)
    }
}

/// The value of the key `storage`: an image, or only its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Storage(pub(crate) Image);

impl<'de> Deserialize<'de> for Storage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let of_size = |word: &str| Ok(Self(Image { size: word.parse()?, filesystem: None, snapshots: None }));
        word_or_map(
            deserializer,
            "a size with a unit, such as `50GiB`, or a map with `size`",
            of_size,
            ImageReader(Self),
        )
    }
}

impl JsonSchema for Storage {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Storage".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A size, or a map with the `size` and further keys of the image.",
            "oneOf": [generator.subschema_for::<ImageSize>(), generator.subschema_for::<Image>()]
        })
    }
}

/// The value of the key: an image, or `false`.
#[derive(Clone, Copy)]
pub(super) struct ImageChoice(pub(super) Option<Image>);

impl Serialize for ImageChoice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(image) => image.serialize(serializer),
            None => serializer.serialize_bool(false),
        }
    }
}

impl<'de> Deserialize<'de> for ImageChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let from_word = |word: &str| {
            if ["false", "False", "FALSE"].contains(&word) {
                return Ok(Self(None));
            }
            let size = word.parse::<ImageSize>().map_or_else(|_| "50GiB".to_owned(), String::from);
            let hint = format!("write `image: {{size: {size}}}`, or `image: false`");
            Err(InvalidValue::new(format!("`{word}` is not a value of `image`"), hint))
        };
        word_or_map(deserializer, "a map with `size`, or `false`", from_word, ImageReader(|it| Self(Some(it))))
    }
}

impl JsonSchema for ImageChoice {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ImageChoice".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let plain = json_schema!({ "description": "Uses the volume directly.", "type": "boolean", "const": false });
        json_schema!({
            "description": "A map with the `size` of an image, or `false`.",
            "oneOf": [plain, generator.subschema_for::<Image>()]
        })
    }
}

/// The size of an image, rounded up to whole shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "String")]
pub struct ImageSize {
    mib: u64,
}

const SHARD_MIB: u64 = 16;
/// XFS needs 300 MiB.
const LEAST_MIB: u64 = 512;
const MOST_MIB: u64 = 64 << 20;
const UNITS: [(&str, u64); 4] = [("PiB", 1 << 30), ("TiB", 1 << 20), ("GiB", 1 << 10), ("MiB", 1)];

impl ImageSize {
    #[must_use]
    pub fn bytes(self) -> u64 {
        self.mib << 20
    }

    /// The smallest size with at least `bytes`.
    #[must_use]
    pub fn of_bytes(bytes: u64) -> Self {
        Self { mib: bytes.div_ceil(1 << 20).next_multiple_of(SHARD_MIB) }
    }
}

impl FromStr for ImageSize {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
        let is_unit = |(name, _): &(&str, u64)| {
            let spellings = [name, &name[..2], &name[..1], &name.replace('i', "")];
            spellings.iter().any(|it| it.eq_ignore_ascii_case(unit.trim()))
        };
        // Three digits after a point can also separate thousands.
        let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
        let hundredths =
            (1..=2).contains(&fraction.len()).then(|| format!("{whole}{fraction:0<2}").parse::<u64>().ok());
        let mib = hundredths.flatten().zip(UNITS.into_iter().find(is_unit));
        match mib.map(|(hundredths, (_, mib))| hundredths.saturating_mul(mib).div_ceil(100)) {
            Some(mib @ LEAST_MIB..=MOST_MIB) => Ok(Self::of_bytes(mib << 20)),
            Some(_) => Err(InvalidValue::new(format!("an image cannot have {text}"), "write 512MiB to 64TiB")),
            None => {
                let hint = "write a number with a unit, such as `1500MiB`, `50GiB` or `1.5TiB`";
                Err(InvalidValue::new(format!("`{text}` is not a size"), hint))
            }
        }
    }
}

impl fmt::Display for ImageSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, mib) = UNITS.into_iter().find(|(_, mib)| self.mib.is_multiple_of(*mib)).unwrap_or(("MiB", 1));
        write!(f, "{}{unit}", self.mib / mib)
    }
}

impl From<ImageSize> for String {
    fn from(size: ImageSize) -> Self {
        size.to_string()
    }
}

impl<'de> Deserialize<'de> for ImageSize {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Text;
        impl Visitor<'_> for Text {
            type Value = ImageSize;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a size with a unit, such as `50GiB`")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<ImageSize, E> {
                text.parse().map_err(InvalidValue::into_error)
            }
        }
        deserializer.deserialize_str(Text)
    }
}

impl JsonSchema for ImageSize {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ImageSize".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A size such as `512MiB`, `50GiB` or `1.5TiB`. `GB` means the same as `GiB`.",
            "type": "string",
            "pattern": "^[0-9]*(\\.[0-9]{1,2}|[0-9]) *[MGTmgt][iI]?[bB]?$"
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_is_read_with_any_usual_unit_and_rounded_up_to_shards() {
        for (text, read) in
            [("50GiB", "50GiB"), ("50 gb", "50GiB"), ("2T", "2TiB"), ("1000Mi", "1008MiB"), ("1.5TB", "1536GiB")]
        {
            assert_eq!(text.parse::<ImageSize>().unwrap().to_string(), read);
        }
        for text in [
            "50",
            "1.500GiB",
            "1,5TiB",
            "1.GiB",
            "1.2.3G",
            "-1GiB",
            "511MiB",
            "65TiB",
            "99999999999999999999G",
            "GiB",
            "5ü",
        ] {
            assert!(text.parse::<ImageSize>().is_err(), "{text}");
        }
    }
}
