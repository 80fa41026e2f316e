//! Simulates `findmnt`.

use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

/// The options that the kernel shows for every mount of a Gluster volume, regardless of the requested ones.
const FUSE_OPTIONS: &str = "rw,relatime,user_id=0,group_id=0,default_permissions,allow_other,max_read=131072";
const DISK_OPTIONS: &str = "rw,relatime,inode64,logbufs=8,logbsize=32k,noquota";

/// Runs `findmnt --json [--types TYPE]`.
pub fn findmnt(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut fstype = None;
    let mut args = call.args.iter();
    while let Some(&arg) = args.next() {
        match arg {
            "--json" | "-J" => {}
            "--types" | "-t" => fstype = args.next(),
            other => {
                let hint = "Try 'findmnt --help' for more information.";
                return failed(1, format!("findmnt: unrecognized option '{other}'\n{hint}\n"));
            }
        }
    }
    let entries: Vec<String> = world.nodes[at]
        .mounts
        .iter()
        .filter(|(_, mount)| fstype.is_none_or(|requested| *requested == mount.fstype))
        .map(|(target, mount)| {
            let options = if mount.fstype == "fuse.glusterfs" { FUSE_OPTIONS } else { DISK_OPTIONS };
            let fields = [
                ("target", target.as_str()),
                ("source", &mount.source),
                ("fstype", &mount.fstype),
                ("options", options),
            ];
            fields.map(|(name, value)| format!("         \"{name}\": \"{value}\"")).join(",\n")
        })
        .collect();
    let list = if entries.is_empty() {
        String::new()
    } else {
        format!("      {{\n{}\n      }}", entries.join("\n      },{\n"))
    };
    printed(format!("{{\n   \"filesystems\": [\n{list}\n   ]\n}}\n"))
}
