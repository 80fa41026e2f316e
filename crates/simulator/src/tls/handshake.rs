//! Decides whether a new connection of `GlusterFS` succeeds. It reads its certificates for each one.

use super::files::{FakeCertificate, LINK, LINKS, SECURE_ACCESS, TRUSTED};
use crate::gluster::state::{BrickRef, Volume, is_true};
use crate::world::node::Node;
use crate::{NodeName, World};

/// Whether `node` accepts the certificate of `other`. Files that a user has installed count as valid.
fn accepts(world: &World, node: &Node, other: &Node) -> bool {
    if !LINKS.iter().all(|link| node.files.get(*link).is_some_and(|file| file.text == LINK)) {
        return LINKS.iter().all(|link| node.files.contains_key(*link));
    }
    let is_valid = |certificate: &FakeCertificate| certificate.expires > world.clock_of(node) / 1000;
    let trusted = node.files.get(TRUSTED).map_or("", |file| &file.text).lines().filter_map(FakeCertificate::parse);
    let own = FakeCertificate::of(other, "glusterfs").filter(is_valid);
    own.is_some_and(|own| trusted.filter(is_valid).any(|authority| authority.fingerprint == own.signer))
}

fn trust_each_other(world: &World, a: &Node, b: &Node) -> bool {
    accepts(world, a, b) && accepts(world, b, a)
}

/// Whether a new process on `at` can connect to the glusterd of `server`.
pub(crate) fn reaches_glusterd(world: &World, at: &NodeName, server: &NodeName) -> bool {
    let (client, server) = (&world.nodes[at], &world.nodes[server]);
    let uses_tls = client.files.contains_key(SECURE_ACCESS);
    uses_tls == server.glusterd.uses_tls && (!uses_tls || trust_each_other(world, client, server))
}

/// Whether a brick admits a new client on `at`. Without TLS, it admits all members of the pool.
pub(crate) fn is_admitted(world: &World, at: &NodeName, volume: &Volume, brick: &BrickRef) -> bool {
    let Some((server, directory)) = world.brick(&brick.uuid, &brick.path) else { return false };
    let uses_tls = volume.option("client.ssl").is_some_and(is_true);
    let is_listed =
        || volume.option("auth.ssl-allow").is_none_or(|list| list.split(',').any(|it| it == "*" || it == at.as_str()));
    reaches_glusterd(world, at, server)
        && directory.process.is_some_and(|process| process.uses_tls == uses_tls)
        && (!uses_tls || (is_listed() && trust_each_other(world, &world.nodes[at], &world.nodes[server])))
}
