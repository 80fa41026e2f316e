//! The graph of the GlusterFS client of an image.
//!
//! Only this client has the translator for shards, and it has no caches. So no option of the volume can turn sharding off,
//! or hold back a write, and the volume stays an ordinary one for all other files.

use std::slice;

use brick::volfile::{CLIENT, Graph, REPLICATE, Translator};

use crate::error::{Result, fail};
use crate::layout::SHARD_BYTES;

/// The name of the translator at the top.
pub(super) const TOP: &str = "shards";

/// Turns the graph of a volume into that of its image. The lockstep daemon uses it too.
pub fn graph_of(volume_graph: &Graph) -> Result<Graph> {
    let sets: Vec<_> = volume_graph.replica_sets().collect();
    let [set] = &sets[..] else { fail!("an image needs a volume with one replica set, but this has {}", sets.len()) };
    let mut graph = volume_graph.replication();
    for translator in &mut graph.0 {
        translator.unset(|key| key == "strict-locks");
    }
    let mut shards = Translator::new(TOP, "features/shard", slice::from_ref(&set.replicate.name));
    // Beyond `shard-lru-limit`, GlusterFS syncs a shard in the background, and `fsync` does not wait for that.
    shards.set("shard-block-size", &SHARD_BYTES.to_string()).set("shard-lru-limit", "2000000000");
    graph.0.push(shards);
    Ok(graph)
}

/// The brick stays in the graph, so that each write leaves a mark for it. But nothing answers at its address.
pub(super) fn leave_out(graph: &mut Graph, host: &str) {
    for client in graph.of_kind(CLIENT).filter(|it| it.host() == host) {
        client.set("remote-host", "localhost").set("remote-port", "1");
    }
    for replicate in graph.of_kind(REPLICATE).filter(|it| it.option("quorum-count") == Some("2")) {
        replicate.set("quorum-count", "1");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOLUME: &str = "volume a\ntype protocol/client\noption remote-host one\noption strict-locks on\nend-volume\n\
        volume b\ntype protocol/client\noption remote-host two\nend-volume\n\
        volume set\ntype cluster/replicate\noption quorum-count 2\nsubvolumes a b\nend-volume\n\
        volume cache\ntype performance/write-behind\nsubvolumes set\nend-volume\n";

    #[test]
    fn the_shards_sit_directly_on_the_only_replica_set() {
        let graph = graph_of(&Graph::parse(VOLUME)).unwrap();
        assert_eq!(graph.0.iter().map(|it| &*it.name).collect::<Vec<_>>(), ["a", "b", "set", "shards"]);
        assert_eq!((graph.0[0].option("strict-locks"), &graph.0[3].subvolumes[..]), (None, &["set".to_owned()][..]));
        assert!(graph_of(&Graph::default()).is_err() && graph_of(&Graph::parse(&VOLUME.repeat(2))).is_err());
    }

    #[test]
    fn a_brick_that_is_left_out_keeps_its_client() {
        let mut graph = graph_of(&Graph::parse(VOLUME)).unwrap();
        leave_out(&mut graph, "two");
        let addresses: Vec<_> = graph.clients().map(|it| (it.host(), it.option("remote-port"))).collect();
        assert_eq!(addresses, [("one", None), ("localhost", Some("1"))]);
        assert_eq!(graph.0[2].option("quorum-count"), Some("1"));
    }
}
