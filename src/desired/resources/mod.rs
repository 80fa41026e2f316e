//! The types of resources that a service can list. Each implements `ResourceType`, and has a line in `resource_types!`.

pub(crate) mod application;
pub(crate) mod compose;
pub(crate) mod container;
pub(crate) mod directory;
pub(crate) mod files;
pub(crate) mod health_check;
pub(crate) mod ip;
pub(crate) mod known_databases;
pub(crate) mod lsb;
pub(crate) mod mariadb;
pub(crate) mod mount;
pub(crate) mod nfs;
pub(crate) mod nfs_client;
pub(crate) mod ocf;
pub(crate) mod permissions;
pub(crate) mod ports;
pub(crate) mod postgresql;
pub(crate) mod proxy;
pub(crate) mod resource_type;
pub(crate) mod samba;
pub(crate) mod systemd;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::{InvalidValue, ResourceId};

pub use compose::Compose;
pub use container::Container;
pub use directory::DirectoryResource;
pub use ip::{Cidr, Ip};
pub use lsb::Lsb;
pub use mariadb::Mariadb;
pub use mount::MountResource;
pub use nfs::Nfs;
pub use ocf::Ocf;
pub use postgresql::Postgresql;
pub use proxy::Proxy;
pub(crate) use resource_type::{FileAccess, LocatedSecret, ResourceType, StorageSections};
pub use resource_type::{Operations, Timeouts};
use resource_type::{SpecForm, WordOr};
pub use samba::Samba;
pub use systemd::Systemd;

/// Defines `Resource` and how it is read. For each type: its key in the spec, its variant with its settings, and how
/// these are written. A type can have a short form with another key. All settings have an `id` and `timeouts`.
macro_rules! resource_types {
    ($($key:literal => $variant:ident($settings:ty) read as $written:ty $(| $short_key:literal as $short:ty)?,)+) => {
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Resource {
            $($variant($settings),)+
        }

        impl Serialize for Resource {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                if let Some(written) = self.short_form() {
                    let written = Container { id: self.id().cloned(), ..written.clone() };
                    return serializer.serialize_newtype_variant("Resource", 0, self.key(), &written);
                }
                match self {
                    $(Self::$variant(it) => serializer.serialize_newtype_variant("Resource", 0, $key, it),)+
                }
            }
        }

        const KEYS: &[&str] = &[$($($short_key,)? $key),+];

        impl Resource {
            /// The key that names the type of the resource in the spec.
            pub(crate) fn key(&self) -> &'static str {
                match self {
                    $($(Self::$variant(_) if self.short_form().is_some() => $short_key,)? Self::$variant(_) => $key,)+
                }
            }

            /// The service resource's settings, through the trait that all resource types implement.
            pub(crate) fn settings(&self) -> &dyn ResourceType {
                match self {
                    $(Self::$variant(settings) => settings,)+
                }
            }

            pub(crate) fn settings_mut(&mut self) -> &mut dyn ResourceType {
                match self {
                    $(Self::$variant(settings) => settings,)+
                }
            }

            /// The id of the resource in Pacemaker, if the spec sets it.
            pub(crate) fn id(&self) -> Option<&ResourceId> {
                match self {
                    $(Self::$variant(settings) => settings.id.as_ref(),)+
                }
            }

            pub(crate) fn set_id(&mut self, id: ResourceId) {
                match self {
                    $(Self::$variant(settings) => settings.id = Some(id),)+
                }
            }

            pub(crate) fn timeouts(&self) -> &Timeouts {
                match self {
                    $(Self::$variant(settings) => &settings.timeouts,)+
                }
            }

            /// Reads the settings of a resource of type `key`. `None` if there is no such resource type.
            fn read<'de, A: MapAccess<'de>>(key: &str, entries: &mut A) -> Result<Option<Self>, A::Error> {
                Ok(Some(match key {
                    $($($short_key => Self::$variant(entries.next_value::<$short>()?.read()),)?)+
                    $($key => Self::$variant(entries.next_value::<$written>()?.read()),)+
                    _ => return Ok(None),
                }))
            }

            fn schemas(generator: &mut SchemaGenerator) -> Vec<(&'static str, Schema)> {
                vec![$($(($short_key, generator.subschema_for::<$short>()),)? ($key, generator.subschema_for::<$written>())),+]
            }
        }
    };
}

resource_types! {
    "ip" => Ip(Ip) read as Ip,
    "mount" => Mount(MountResource) read as WordOr<MountResource>,
    "directory" => Directory(DirectoryResource) read as DirectoryResource,
    "postgresql" => Postgresql(Postgresql) read as Postgresql,
    "mariadb" => Mariadb(Mariadb) read as Mariadb,
    "samba" => Samba(Samba) read as Samba,
    "nfs" => Nfs(Nfs) read as Nfs,
    "compose" => Compose(Compose) read as WordOr<Compose> | "container" as Container,
    "proxy" => Proxy(Proxy) read as Proxy,
    "systemd" => Systemd(Systemd) read as WordOr<Systemd>,
    "lsb" => Lsb(Lsb) read as WordOr<Lsb>,
    "ocf" => Ocf(Ocf) read as Ocf,
}

impl Resource {
    /// The keys of an application that is written as `container`.
    pub(crate) fn short_form(&self) -> Option<&Container> {
        if let Self::Compose(it) = self { it.short_form.as_deref() } else { None }
    }
}

/// The keys of all resource types, for messages: `ip`, `mount` or `ocf`.
fn listed_keys() -> String {
    let quoted: Vec<String> = KEYS.iter().map(|key| format!("`{key}`")).collect();
    let (last, others) = quoted.split_last().expect("there are types");
    format!("{} or {last}", others.join(", "))
}

fn write_a_key(message: impl Into<String>) -> InvalidValue {
    InvalidValue::new(message, format!("write {}", listed_keys()))
}

impl<'de> Deserialize<'de> for Resource {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ResourceMap;
        impl<'de> MapReader<'de, Resource> for ResourceMap {
            fn read<A: MapAccess<'de>>(self, mut entries: A) -> Result<Resource, A::Error> {
                let Some(key) = entries.next_key::<String>()? else {
                    return Err(write_a_key("a resource type is missing").into_error());
                };
                let Some(resource) = Resource::read(&key, &mut entries)? else {
                    return Err(write_a_key(format!("`{key}` is not a resource type")).into_error());
                };
                if entries.next_key::<String>()?.is_some() {
                    let hint = "start the next one on a new line with `- `";
                    return Err(InvalidValue::new("a list item has exactly one resource", hint).into_error());
                }
                Ok(resource)
            }
        }
        let word = |word: &str| {
            let hint = format!("write a map with one of the keys {}", listed_keys());
            Err(InvalidValue::new(format!("`{word}` is not a resource"), hint))
        };
        word_or_map(deserializer, "a map with one resource", word, ResourceMap)
    }
}

impl JsonSchema for Resource {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Resource".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let map_with = |(key, value): (&str, Schema)| {
            json_schema!({
                "type": "object", "properties": { key: value }, "required": [key], "additionalProperties": false
            })
        };
        let all: Vec<Schema> = Self::schemas(generator).into_iter().map(map_with).collect();
        json_schema!({
            "description": "A resource of a service: a map with a single key, which names the type of the resource.",
            "oneOf": all
        })
    }
}
