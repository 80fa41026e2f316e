//! Reads and writes the graph of translators that glusterd generates for the clients of a volume.

use std::fmt;
use std::path::PathBuf;

pub const CLIENT: &str = "protocol/client";
pub const REPLICATE: &str = "cluster/replicate";

/// The graph for the nodes themselves. It has the password of the bricks.
#[must_use]
pub fn path_of(volume: &str) -> PathBuf {
    format!("/var/lib/glusterd/vols/{volume}/trusted-{volume}.tcp-fuse.vol").into()
}

/// The subvolumes of a translator come before it, and the last one is the top.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Graph(pub Vec<Translator>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Translator {
    pub name: String,
    pub kind: String,
    pub options: Vec<(String, String)>,
    pub subvolumes: Vec<String>,
}

/// A `cluster/replicate` with the clients of its bricks.
#[derive(Clone, Debug)]
pub struct ReplicaSet<'a> {
    pub replicate: &'a Translator,
    pub bricks: Vec<&'a Translator>,
}

impl Graph {
    /// A translator counts only if it is complete.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let (mut all, mut next) = (Vec::new(), Translator::default());
        for line in text.lines() {
            let (keyword, rest) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
            match keyword {
                "volume" => next = Translator::new(rest, "", &[]),
                "type" => rest.clone_into(&mut next.kind),
                "option" => next.options.extend(rest.split_once(' ').map(|it| (it.0.to_owned(), it.1.to_owned()))),
                "subvolumes" => next.subvolumes = rest.split_whitespace().map(str::to_owned).collect(),
                "end-volume" => all.push(std::mem::take(&mut next)),
                _ => {}
            }
        }
        Self(all)
    }

    pub fn clients(&self) -> impl Iterator<Item = &Translator> {
        self.0.iter().filter(|it| it.kind == CLIENT)
    }

    pub fn replica_sets(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        self.0.iter().filter(|it| it.kind == REPLICATE).map(|replicate| {
            let client = |name: &String| self.clients().find(|it| it.name == *name);
            ReplicaSet { replicate, bricks: replicate.subvolumes.iter().filter_map(client).collect() }
        })
    }

    /// Only the replication, without caches or anything else above it.
    #[must_use]
    pub fn replication(&self) -> Self {
        Self(self.0.iter().filter(|it| [CLIENT, REPLICATE].contains(&&*it.kind)).cloned().collect())
    }

    pub fn of_kind(&mut self, kind: &str) -> impl Iterator<Item = &mut Translator> {
        self.0.iter_mut().filter(move |it| it.kind == kind)
    }
}

impl<'a> ReplicaSet<'a> {
    /// The brick on this host and the other one, if the set has exactly these two.
    #[must_use]
    pub fn pair(&self, own_host: &str) -> Option<[&'a Translator; 2]> {
        let [first, second] = self.bricks[..] else { return None };
        [[first, second], [second, first]].into_iter().find(|[own, _]| own.host() == own_host)
    }
}

impl Translator {
    #[must_use]
    pub fn new(name: &str, kind: &str, subvolumes: &[String]) -> Self {
        Self { name: name.to_owned(), kind: kind.to_owned(), options: Vec::new(), subvolumes: subvolumes.to_vec() }
    }

    #[must_use]
    pub fn option(&self, key: &str) -> Option<&str> {
        self.options.iter().rfind(|it| it.0 == key).map(|it| &*it.1)
    }

    #[must_use]
    pub fn is_on(&self, key: &str) -> bool {
        self.option(key).is_some_and(|it| ["1", "on", "yes", "true", "enable"].contains(&&*it.to_lowercase()))
    }

    pub fn set(&mut self, key: &str, value: &str) -> &mut Self {
        self.unset(|it| it == key).options.push((key.to_owned(), value.to_owned()));
        self
    }

    pub fn unset(&mut self, matches: impl Fn(&str) -> bool) -> &mut Self {
        self.options.retain(|it| !matches(&it.0));
        self
    }

    /// The host of a client's brick.
    #[must_use]
    pub fn host(&self) -> &str {
        self.option("remote-host").unwrap_or_default()
    }

    /// The directory of a client's brick.
    #[must_use]
    pub fn path(&self) -> &str {
        self.option("remote-subvolume").unwrap_or_default()
    }
}

impl fmt::Display for Graph {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Translator { name, kind, options, subvolumes } in &self.0 {
            writeln!(f, "volume {name}\n    type {kind}")?;
            options.iter().try_for_each(|(key, value)| writeln!(f, "    option {key} {value}"))?;
            if !subvolumes.is_empty() {
                writeln!(f, "    subvolumes {}", subvolumes.join(" "))?;
            }
            writeln!(f, "end-volume\n")?;
        }
        Ok(())
    }
}
