//! Tests bricks on their own block device, which is formatted only if it is blank and formatting is allowed.

use crate::lab::harness::Lab;

const DEVICES: &str = "\
volumes:
  blank: {bricks: [{node: node01, path: /bricks/blank/brick, device: /dev/vdc, filesystem: xfs}]}
  taken: {bricks: [{node: node02, path: /bricks/taken/brick, device: /dev/vdc, filesystem: xfs}]}
";
const HASH_FIRST_MEGABYTE: &str = "head -c 1M /dev/vdc | sha256sum";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_device_is_formatted_only_if_it_is_blank_and_formatting_is_allowed() {
    let lab = Lab::up(&["node01", "node02"]);
    lab.sh("node02", "mkfs.ext4 -q /dev/vdc");
    let (blank, taken) = (lab.sh("node01", HASH_FIRST_MEGABYTE), lab.sh("node02", HASH_FIRST_MEGABYTE));
    let spec = lab.spec(&["node01", "node02"], DEVICES);
    assert_eq!(lab.plan(&spec).risky(), ["brick//bricks/blank/brick/node01/format"]);

    let refused = "/dev/vdc on node02 is not blank: it contains ext4";
    lab.apply(&spec).exits(3).prints("--allow destructive").prints(refused);
    assert_eq!(lab.sh("node01", HASH_FIRST_MEGABYTE), blank);

    let allowed = ["apply", "--yes", "--allow", "destructive", &spec];
    lab.bricklayer(&allowed).exits(3).prints(refused);
    assert_eq!(lab.sh("node02", HASH_FIRST_MEGABYTE), taken);
    lab.sh("node02", "! findmnt /bricks/taken && test ! -e /bricks/taken/brick");
    let mounted = || lab.sh("node01", "findmnt -n -o SOURCE,FSTYPE /bricks/blank | tr -s ' '");
    assert_eq!(mounted().trim(), "/dev/vdc xfs");
    let info = lab.gluster("volume info blank");
    assert!(info.contains("Status: Started") && info.contains("node01m:/bricks/blank/brick"), "{info}");

    // After a power cut, the file system is mounted before the brick starts.
    lab.run(&["cut", "node01"]).exits(0);
    lab.run(&["boot", "node01"]).exits(0);
    let plan = lab.plan(&spec);
    assert!(plan.ids("run").iter().all(|id| !id.starts_with("brick/")), "{:?}", plan.ids("run"));
    assert_eq!(mounted().trim(), "/dev/vdc xfs");
    lab.wait_until("node01", "pgrep -x glusterfsd");
}
