//! The graph of the GlusterFS client of an image.
//!
//! It has no caches, so no option of the volume can hold back a write.

use std::slice;

use brick::volfile::{CLIENT, Graph, REPLICATE, Translator};

use crate::error::{Result, fail};
use crate::layout::SHARD_BYTES;
use crate::system::processes::Process;

/// GlusterFS clears the dirty mark of a file so many seconds after its last write, without a sync. The server comes first.
pub(super) const MARK_DELAY: (&str, &str) = ("post-op-delay-secs", "20");

/// Turns the graph of a volume into that of its image. The lockstep daemon uses it too.
pub fn graph_of(volume_graph: &Graph) -> Result<Graph> {
    let mut graph = replication_of(volume_graph)?;
    for client in graph.of_kind(CLIENT) {
        client.unset(|key| key == "filter-O_DIRECT");
    }
    for replicate in graph.of_kind(REPLICATE) {
        replicate.set("eager-lock", "on").set(MARK_DELAY.0, MARK_DELAY.1);
    }
    Ok(graph)
}

fn replication_of(volume_graph: &Graph) -> Result<Graph> {
    let sets = volume_graph.replica_sets().count();
    if sets != 1 {
        fail!("an image needs a volume with one replica set, but this has {sets}");
    }
    let mut graph = volume_graph.replication();
    for translator in &mut graph.0 {
        translator.unset(|key| key == "strict-locks");
    }
    Ok(graph)
}

/// Whether release 0.3 has started this client, which then joins the shards by itself.
pub fn joins_shards(client: Process) -> bool {
    client.read("cmdline").contains("--aux-gfid-mount")
}

/// The graph of a running client must not change. So such a client keeps its own, until the service restarts.
pub fn graph_that_joins_shards(volume_graph: &Graph) -> Result<Graph> {
    let mut graph = replication_of(volume_graph)?;
    let set = graph.of_kind(REPLICATE).map(|it| it.name.clone()).next().unwrap_or_default();
    let mut shards = Translator::new("shards", "features/shard", slice::from_ref(&set));
    shards.set("shard-block-size", &SHARD_BYTES.to_string()).set("shard-lru-limit", "2000000000");
    graph.0.push(shards);
    Ok(graph)
}

/// A brick that has been away may have lost unsynced writes. So a sync of a descriptor with a lock then fails there, and
/// marks the shard as stale on that brick.
pub(super) fn refuse_returning_bricks(graph: &mut Graph) {
    for client in graph.of_kind(CLIENT) {
        client.set("strict-locks", "on");
    }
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
    fn the_graph_has_only_the_one_replica_set() {
        let names = |graph: &Graph| graph.0.iter().map(|it| it.name.clone()).collect::<Vec<_>>();
        let graph = graph_of(&Graph::parse(VOLUME)).unwrap();
        assert_eq!(
            (graph.0[0].option("strict-locks"), names(&graph)),
            (None, vec!["a".into(), "b".into(), "set".into()])
        );
        let earlier = graph_that_joins_shards(&Graph::parse(VOLUME)).unwrap();
        assert_eq!(names(&earlier), ["a", "b", "set", "shards"]);
        assert_eq!((earlier.0[2].option("post-op-delay-secs"), &*earlier.0[3].subvolumes[0]), (None, "set"));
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
