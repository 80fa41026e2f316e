//! The specs of `init --template`: two nodes in lockstep, and one kind of service.

/// The name of each template, and what follows the nodes in it.
const ALL: &[(&str, &str)] = &[
    ("postgresql", include_str!("postgresql.yaml")),
    ("mariadb", include_str!("mariadb.yaml")),
    ("samba", include_str!("samba.yaml")),
    ("nfs", include_str!("nfs.yaml")),
    ("container", include_str!("container.yaml")),
    ("mediawiki", include_str!("mediawiki.yaml")),
];

pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|(name, _)| *name)
}

#[must_use]
pub fn text(template: &str, cluster: &str) -> Option<String> {
    let (_, services) = ALL.iter().find(|(name, _)| *name == template)?;
    Some([&include_str!("nodes.yaml").replace("my-cluster", cluster), "\n", services].concat())
}

/// The names of the files next to the spec that have its secrets.
pub fn secret_files(text: &str) -> impl Iterator<Item = &str> {
    text.split("{file: ./").skip(1).filter_map(|rest| rest.split('}').next())
}
