//! Validated names of nodes, volumes, services and other objects.
//!
//! Names from a spec become arguments of programs on the nodes. Each type accepts only what its program accepts, so a
//! name can never be an option, a shell word or a second path. Code that receives a [`NodeName`] need not check it
//! again.

use std::fmt;
use std::sync::Arc;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// A name that does not follow the rule of its type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{value}` is not a valid {what}: use {rule}")]
pub struct InvalidName {
    /// The text that was rejected as a name.
    pub value: String,
    /// The type of name: `node name`.
    pub what: &'static str,
    /// What a valid name consists of: `letters and digits, at most 63 characters`.
    pub rule: &'static str,
}

/// Declares a string type that is validated when it is created.
///
/// The last argument is the function that reads the text in a spec, if that is not `new`.
macro_rules! name {
    ($(#[$doc:meta])* $name:ident, $what:literal, $rule:literal, $pattern:literal, $accepts:expr) => {
        name!($(#[$doc])* $name, $what, $rule, $pattern, $accepts, new);
    };
    ($(#[$doc:meta])* $name:ident, $what:literal, $rule:literal, $pattern:literal, $accepts:expr, $read:ident) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(Arc<str>);

        impl $name {
            /// Validates `value`.
            ///
            /// # Errors
            /// Returns [`InvalidName`] if `value` breaks the rule of this type.
            pub fn new(value: impl Into<String>) -> Result<Self, InvalidName> {
                let value = value.into();
                let accepts: fn(&str) -> bool = $accepts;
                if accepts(&value) {
                    Ok(Self(value.into()))
                } else {
                    Err(InvalidName { value, what: $what, rule: $rule })
                }
            }

            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl TryFrom<String> for $name {
            type Error = InvalidName;
            fn try_from(value: String) -> Result<Self, InvalidName> {
                Self::$read(value)
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> Self {
                name.as_str().to_owned()
            }
        }

        impl std::borrow::Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{:?}", self.0)
            }
        }

        impl JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({
                    "type": "string",
                    "pattern": $pattern,
                    "description": concat!("A valid ", $what, ": ", $rule, "."),
                })
            }
        }
    };
}

name!(
    /// The name of a cluster. The state directory has a folder with this name.
    ClusterName,
    "cluster name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or digit, at most 63 characters",
    "^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$",
    |s| is_word(s, b"-_.", 63)
);
name!(
    NodeName,
    "node name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or digit, at most 63 characters",
    "^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$",
    |s| is_word(s, b"-_.", 63)
);
name!(
    /// The name of a GlusterFS volume. glusterd accepts letters, digits, `-` and `_` (`cli_cmd_volume_create_parse`).
    VolumeName,
    "volume name",
    "letters, digits, `-` and `_`, not starting with `-`, at most 255 characters",
    "^[A-Za-z0-9_][A-Za-z0-9_-]{0,254}$",
    |s| is_name(s, b"-_", 255)
);
name!(
    /// The name of a channel for notifications.
    ChannelName,
    "channel name",
    "letters, digits, `-` and `_`, starting with a letter or digit, at most 40 characters",
    "^[A-Za-z0-9][A-Za-z0-9_-]{0,39}$",
    |s| is_word(s, b"-_", 40)
);
name!(
    /// A mail address without a display name.
    MailAddress,
    "mail address",
    "one address in ASCII without a name in front, such as `admin@example.com`",
    "^[A-Za-z0-9][A-Za-z0-9._+'=-]{0,63}@[A-Za-z0-9][A-Za-z0-9.-]{0,252}$",
    |s| s.split_once('@').is_some_and(|(user, host)| is_word(user, b"._+'=-", 64) && is_word(host, b".-", 253))
);
name!(
    /// The name of a backup. It is also the name of its stanza in pgBackRest, and a part of the names of its units.
    BackupName,
    "backup name",
    "letters, digits, `-` and `_`, starting with a letter or digit, at most 40 characters",
    "^[A-Za-z0-9][A-Za-z0-9_-]{0,39}$",
    |s| is_word(s, b"-_", 40)
);
name!(
    MountName,
    "mount name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or digit, at most 63 characters",
    "^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$",
    |s| is_word(s, b"-_.", 63)
);
name!(
    Address,
    "host name or IP address",
    "letters, digits, `-`, `_` and `.`, starting with a letter or digit, at most 253 characters, or an IPv6 address",
    "^[A-Za-z0-9:][A-Za-z0-9_.:-]{0,252}$",
    is_address
);
name!(
    /// An absolute path on a node, in its shortest form. `gluster`, `mount.glusterfs` and the agent `pgsql` split paths at
    /// spaces or pass them to a shell.
    AbsPath,
    "path",
    "letters, digits, `_ - . + @ = :` and `/`, starting with `/` and a name, without `.` or `..` parts",
    "^(/+[A-Za-z0-9_+@=:.-]+)+/*$",
    is_abs_path,
    as_typed
);
name!(
    /// A folder for backups, in its shortest form. It can be relative. `sftp` would expand patterns in it.
    RepositoryPath,
    "path",
    "letters, digits, spaces, `_ - . + @ = : , ( ) $ & # % '` and `/`, without `..` parts",
    "^[^*?\"]+$",
    is_repository_path,
    as_typed
);

name!(
    /// The name of a service. It is also the id of the service's group in Pacemaker, which must be an XML `NCName`.
    ServiceName,
    "service name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or `_`, at most 63 characters",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,62}$",
    |s| is_id(s, 63)
);
name!(
    /// The name of a fence device. It is also the id of the device in Pacemaker, which must be an XML `NCName`.
    FenceDeviceName,
    "fence device name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or `_`, at most 63 characters",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,62}$",
    |s| is_id(s, 63)
);
name!(
    /// The id of a resource in Pacemaker, which must be an XML `NCName`.
    ResourceId,
    "resource id",
    "letters, digits, `-`, `_` and `.`, starting with a letter or `_`, at most 126 characters",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,125}$",
    |s| is_id(s, 126)
);
name!(
    DomainName,
    "failover domain name",
    "letters, digits, `-`, `_` and `.`, starting with a letter or `_`, at most 63 characters",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,62}$",
    |s| is_id(s, 63)
);
name!(
    /// The name of a fence agent, a resource agent, a systemd unit, an init script or a network interface.
    AgentName,
    "name of an agent, unit or interface",
    "letters, digits, `- _ . : @` and escapes such as `\\x2d`, starting with a letter, a digit or `_`, at most 247 characters",
    r"^[A-Za-z0-9_]([A-Za-z0-9_.:@-]|\\x){0,246}$",
    |s| is_name(s, b"-_.:@\\", 247) && s.split('\\').skip(1).all(|rest| rest.starts_with('x'))
);

name!(
    /// The name of a kernel module.
    ModuleName,
    "name of a kernel module",
    "letters, digits, `-` and `_`, starting with a letter or digit, at most 55 characters",
    "^[A-Za-z0-9][A-Za-z0-9_-]{0,54}$",
    |s| is_word(s, b"-_", 55)
);

name!(
    /// The name of a package in the Debian or the Red Hat family.
    PackageName,
    "package name",
    "letters, digits and `- _ . +`, starting with a letter or digit, at most 127 characters",
    "^[A-Za-z0-9][A-Za-z0-9_.+-]{0,126}$",
    |s| is_word(s, b"-_.+", 127)
);

name!(
    /// The name of a role or a database in PostgreSQL, which truncates names to 63 bytes.
    SqlName,
    "name of a role or database",
    "letters, digits and `- _ . @ $ +`, starting with a letter, a digit or `_`, at most 63 characters",
    "^[A-Za-z0-9_][A-Za-z0-9_.@$+-]{0,62}$",
    |s| is_name(s, b"-_.@$+", 63)
);

name!(
    /// The name of a user or a group on the nodes. `chown` would take a number for an id.
    AccountName,
    "name of a user or group",
    "letters, digits, `-`, `_` and `.`, starting with a letter or `_`, at most 32 characters; for an id, add `accounts: {app: {uid: 1000}}`, and write `app`",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,31}$",
    |s| is_id(s, 32)
);

name!(
    /// The name of a share of Samba, or of an export of NFS.
    ShareName,
    "name of a share",
    "at most 80 characters without `/ \\ [ ] : | < > * ? \" %`, and no space at either end",
    "^[^/%]{1,80}$",
    |s| s.chars().count() <= 80 && is_plain_text(s, "/\\[]:|<>*?\"%")
);

name!(
    /// The directory of a share or an export, in its shortest form. Samba replaces `%U` and the like, and reads two spaces
    /// as one.
    SharePath,
    "path of a share",
    "an absolute path without `..`, `\\`, `\"`, two spaces in a row and `%` (for `%U`, write `private: true`)",
    "^/[^%\"]+$",
    |s| s.len() <= 1024
        && !s.contains("  ")
        && s.strip_prefix('/').is_some_and(|rest| rest.split('/').all(|part| is_plain_text(part, "\\\"%"))),
    as_typed
);

name!(
    /// The name of a container. It is also a part of the names of its unit and of its image on the nodes.
    ContainerName,
    "container name",
    "lower-case letters and digits, with `-` or `_` between them, at most 63 characters",
    "^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$",
    |s| s.len() <= 63
        && s.split('_').all(|it| is_word(it, b"-", 63) && !it.ends_with('-'))
        && !s.contains(|c: char| c.is_ascii_uppercase())
);

name!(
    /// A name that clients type into a browser.
    HostName,
    "host name",
    "letters, digits and `-`, with `.` between the parts, and without `https://`, a port or a path; for other letters, write the form with `xn--`",
    "^[A-Za-z0-9]([A-Za-z0-9.-]{0,252})$",
    is_host_name,
    as_typed
);

impl HostName {
    fn as_typed(text: impl AsRef<str>) -> Result<Self, InvalidName> {
        Self::new(canonical_host(text.as_ref()))
    }
}

name!(
    /// A host name, or all names directly below a domain.
    HostPattern,
    "host name",
    "a name such as `wiki.example.com`, or `\"*.example.com\"` for all names directly below a domain",
    "^(\\*\\.)?[A-Za-z0-9]([A-Za-z0-9.-]{0,252})$",
    |s| is_host_name(s.strip_prefix("*.").unwrap_or(s)),
    as_typed
);

impl HostPattern {
    fn as_typed(text: impl AsRef<str>) -> Result<Self, InvalidName> {
        Self::new(canonical_host(text.as_ref()))
    }
}

name!(
    VariableName,
    "name of an environment variable",
    "letters, digits, `_`, `-` and `.`, starting with a letter or `_`, at most 200 characters",
    "^[A-Za-z_][A-Za-z0-9_.-]{0,199}$",
    |s| is_id(s, 200)
);

/// Whether `s` can be an id in Pacemaker. Such an id is an XML `NCName`, which starts with a letter or `_`.
fn is_id(s: &str, max_len: usize) -> bool {
    !s.starts_with(|c: char| c.is_ascii_digit()) && is_name(s, b"-_.", max_len)
}

/// Like [`is_name`], but it cannot start with `_`.
fn is_word(s: &str, punctuation: &[u8], max_len: usize) -> bool {
    !s.starts_with('_') && is_name(s, punctuation, max_len)
}

fn is_name(s: &str, punctuation: &[u8], max_len: usize) -> bool {
    s.len() <= max_len
        && s.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && s.bytes().all(|b| b.is_ascii_alphanumeric() || punctuation.contains(&b))
}

/// Whether `s` is one line without `forbidden` characters, and can be the name of a file.
fn is_plain_text(s: &str, forbidden: &str) -> bool {
    !["", ".", ".."].contains(&s) && s == s.trim() && !s.contains(|c: char| c.is_control() || forbidden.contains(c))
}

/// The last part of an IP address is a number.
fn is_host_name(s: &str) -> bool {
    s.len() <= 253
        && s.split('.').all(|part| is_word(part, b"-", 63) && !part.ends_with('-'))
        && s.rsplit('.').next().is_some_and(|last| last.contains(|c: char| !c.is_ascii_digit()))
}

fn is_address(s: &str) -> bool {
    // With a colon, only an IPv6 address is valid. `host:port` is not.
    if s.contains(':') { s.parse::<std::net::Ipv6Addr>().is_ok() } else { is_word(s, b"-_.", 253) }
}

/// The same text for all spellings of a host: upper and lower case, a final dot, and the forms of an IP address.
#[must_use]
pub fn canonical_host(host: &str) -> String {
    match host.parse::<std::net::IpAddr>() {
        Ok(ip) => ip.to_canonical().to_string(),
        Err(_) => host.trim_end_matches('.').to_ascii_lowercase(),
    }
}

fn is_abs_path(s: &str) -> bool {
    s.len() <= 1024
        && s.strip_prefix('/').is_some_and(|rest| {
            rest.split('/').all(|part| {
                !part.is_empty()
                    && part != "."
                    && part != ".."
                    && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"_-.+@=:".contains(&b))
            })
        })
}

fn is_repository_path(s: &str) -> bool {
    (1..=1024).contains(&s.len())
        && !s.starts_with('-')
        && s.chars().all(|c| c.is_alphanumeric() || " _-.+@=:,()/$&#%'".contains(c))
        && s.split('/').all(|part| part != ".." && part == part.trim())
}

impl RepositoryPath {
    /// A relative path begins in the home directory, so `~` is the same as `.`.
    fn as_typed(value: String) -> Result<Self, InvalidName> {
        let parts = value.split('/').enumerate().filter(|part| !matches!(part, (_, "" | ".") | (0, "~")));
        let relative = parts.map(|(_, part)| part).collect::<Vec<_>>().join("/");
        let shortest = match value.chars().next() {
            Some('/') => format!("/{relative}"),
            Some(_) if relative.is_empty() => ".".to_owned(),
            _ => relative,
        };
        Self::new(shortest).map_err(|error| InvalidName { value, ..error })
    }
}

fn without_extra_slashes(path: &str) -> String {
    let parts = path.split('/').enumerate().filter(|(index, part)| *index == 0 || !part.is_empty());
    parts.map(|(_, part)| part).collect::<Vec<_>>().join("/")
}

impl SharePath {
    fn as_typed(value: String) -> Result<Self, InvalidName> {
        Self::new(without_extra_slashes(&value)).map_err(|error| InvalidName { value, ..error })
    }

    /// Whether this path is `folder` or is below it.
    #[must_use]
    pub fn is_in(&self, folder: &str) -> bool {
        self.0.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// This path or its nearest parent that can be a mount point.
    #[must_use]
    pub fn plain_part(&self) -> Option<AbsPath> {
        std::path::Path::new(self.as_str()).ancestors().find_map(|it| AbsPath::new(it.to_str()?).ok())
    }
}

impl AbsPath {
    /// Reads a path as people and shells write it: a slash at the end and repeated slashes mean nothing.
    ///
    /// # Errors
    /// Returns [`InvalidName`] if the path is invalid without these slashes too.
    pub fn as_typed(value: impl Into<String>) -> Result<Self, InvalidName> {
        let value = value.into();
        Self::new(without_extra_slashes(&value)).map_err(|error| InvalidName { value, ..error })
    }

    /// Whether `other` is this path or is below it.
    #[must_use]
    pub fn contains(&self, other: &Self) -> bool {
        other.0.strip_prefix(self.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// The parent directory, or `None` if that is `/`.
    #[must_use]
    pub fn parent(&self) -> Option<Self> {
        let (parent, _) = self.0.rsplit_once('/')?;
        (!parent.is_empty()).then(|| Self(parent.into()))
    }
}

impl ModuleName {
    /// Stands for the first module that works.
    pub(crate) const AUTO: &str = "auto";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_never_an_option_a_shell_word_or_a_second_path() {
        for bad in ["", "-rf", "a b", "a;b", "$(x)", "`x`", "a\nb", "a'b", "a\"b", "a%b", "a/b", "ä"] {
            assert!(NodeName::new(bad).is_err(), "{bad:?}");
            assert!(VolumeName::new(bad).is_err(), "{bad:?}");
            assert!(Address::new(bad).is_err(), "{bad:?}");
        }
        for bad in ["", "/", "a", "/a/", "/a//b", "/a/../b", "/a/./b", "/a b", "/a\nb", "/a;b", "/-a b"] {
            assert!(AbsPath::new(bad).is_err(), "{bad:?}");
        }
        assert!(Address::new("fe80::1").is_ok() && Address::new("host:22").is_err());
    }

    #[test]
    fn names_that_the_real_programs_accept_are_valid() {
        assert!(ClusterName::new("shop.example").is_ok() && VolumeName::new("_scratch").is_ok());
        assert!(NodeName::new("db_1").is_ok() && Address::new("db_1.example.org").is_ok());
        assert!(ServiceName::new("_web").is_ok() && ServiceName::new("1web").is_err());
        assert!(AbsPath::new("/dev/disk/by-path/pci-0000:00:1f.2-ata-1").is_ok());
        for unit in ["3proxy", r"export@srv\x2dweb"] {
            assert!(AgentName::new(unit).is_ok(), "{unit}");
        }
        assert!(AgentName::new(r"a\b").is_err());
        for role in ["ann@EXAMPLE.ORG", "_monitor", "1c"] {
            assert!(SqlName::new(role).is_ok(), "{role}");
        }
    }

    #[test]
    fn a_path_contains_itself_and_every_path_below_it() {
        let brick = AbsPath::new("/bricks/a").unwrap();
        assert!(brick.contains(&brick) && brick.contains(&AbsPath::new("/bricks/a/b").unwrap()));
        assert!(!brick.contains(&AbsPath::new("/bricks/ab").unwrap()));
        assert_eq!(brick.parent().unwrap().as_str(), "/bricks");
        assert_eq!(AbsPath::new("/bricks").unwrap().parent(), None);
    }
}
