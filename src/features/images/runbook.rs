//! The runbook's chapters for an image: getting the files out of one brick, a repair, and a new node.

use super::program;
use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::desired::{Mount, Spec, Volume};
use crate::model::Chapter;
use crate::report::runbook::step;
use crate::tools::node::runtime::Runtime;

pub(super) fn chapters(spec: &Spec) -> Vec<Chapter> {
    let mounts = spec.mounts.values().filter(|mount| mount.image.is_some());
    mounts.flat_map(|mount| [rescue(spec, mount), repair(mount), new_node(mount)]).collect()
}

/// The commands on each brick with data, without repetitions.
fn on_bricks(spec: &Spec, mount: &Mount, command: impl Fn(&str) -> String) -> Vec<String> {
    let volume = spec.volumes.get(&mount.volume);
    let mut all: Vec<String> =
        volume.into_iter().flat_map(Volume::data_bricks).map(|it| command(it.path.as_str())).collect();
    all.dedup();
    all
}

/// It works on a copy, so it can never be a second mount.
fn rescue(spec: &Spec, mount: &Mount) -> Chapter {
    let (volume, copy) = (&mount.volume, format!("/var/tmp/{}.img", mount.volume));
    let join = |brick: &str| {
        let place = "bs=16M seek=$((${shard##*.} - 1)) conv=notrunc status=none";
        format!("for shard in {brick}/.shard/*.*; do dd if=$shard of={copy} {place}; done")
    };
    let mut commands = vec![format!("install -m 600 /dev/null {copy}")];
    commands.extend(on_bricks(spec, mount, join));
    let size = mount.image.map(|image| image.size.to_string()).unwrap_or_default();
    let says = format!(
        "Join the shards of a current replica into a copy. The service must not run, and the copy needs {size}; put it \
         elsewhere if /var/tmp is smaller. This needs neither GlusterFS nor bricklayer."
    );
    // The spec does not show which file system an existing image has.
    let mount =
        format!("mount -t xfs -o loop,nouuid {copy} /mnt/{volume} 2>/dev/null || mount -o loop {copy} /mnt/{volume}");
    let open = [format!("mkdir -p /mnt/{volume}"), mount];
    let mounted = "Mount the copy. It has the files as after a power cut. With btrfs, they are in the folder `bricklayer-files.N` with \
                   the highest number, and earlier versions are in `snapshots`.";
    let steps = vec![step(says, "a node with a brick", commands), step(mounted, "the same node", open)];
    Chapter { title: format!("Get the files of volume {volume} out of one brick"), steps }
}

fn repair(mount: &Mount) -> Chapter {
    let volume = &mount.volume;
    let says = "Stop the service, and make a copy as described above, because a repair can discard files. Then \
                check and repair the image. Both commands refuse while any node has it mounted.";
    let commands = ["check", "repair"].map(|action| format!("{IMAGE_PROGRAM} {action} {volume}"));
    Chapter {
        title: format!("The file system on volume {volume} is damaged"),
        steps: vec![step(says, "a node with a brick", commands)],
    }
}

fn new_node(mount: &Mount) -> Chapter {
    let (folder, agent) = (Runtime::Agent.folder(), program::AGENT_FILE);
    let says = format!(
        "Copy {IMAGE_PROGRAM}, {folder} and {agent} from a node with the same processor, and install the programs of the file system."
    );
    let steps = vec![step(says, "the new node", ["apt-get install xfsprogs btrfs-progs".to_owned()])];
    Chapter { title: format!("Prepare a new node for the image on volume {}", mount.volume), steps }
}
