//! `keep-lock VOLUME HOST FILE client|repair` takes the lock of a file on the brick of a host, as GlusterFS's client or
//! as a repair does, and never releases it. The tests of the resync run it on a node.

use std::error::Error;
use std::{env, fs, thread};

use brick::volfile::{self, Graph};
use brick::{Brick, Name, ROOT};

fn main() -> Result<(), Box<dyn Error>> {
    let [_, volume, host, file, kind] = &env::args().collect::<Vec<_>>()[..] else {
        return Err("wrong arguments".into());
    };
    let graph = Graph::parse(&fs::read_to_string(volfile::path_of(volume))?);
    let set = graph.replica_sets().next().ok_or("the volume has no replicas")?;
    let brick = Brick::new(set.pair(host).ok_or("the host has no brick")?[0].clone());
    let lock = if kind == "client" { Brick::lock_like_client } else { Brick::lock_data };
    let _lock = lock(&brick, brick.get(&Name::new(ROOT, &**file))?.id, &set.replicate.name)?;
    fs::write("/run/locked", "")?;
    loop {
        thread::park();
    }
}
