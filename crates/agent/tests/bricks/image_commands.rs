//! The jobs, the manual commands and the resource agent of an image, as far as they need no cluster.

use crate::harness::Pair;
use crate::images::{SIZE, in_image, with_image};

const DISK: &str = "/srv/node01/brick/.bricklayer-image/disk";
/// The loop device of a service would outlast the namespaces of a failed test.
const AGENT: &str = "mkdir -p /mnt/files; export OCF_RESKEY_device=localhost:/data OCF_RESKEY_directory=/mnt/files
    trap 'image agent stop' EXIT
    status() { \"$@\" >&2 && echo 0 || echo $?; }";

fn header(pair: &Pair) -> serde_json::Value {
    serde_json::from_str(&pair.sh(&format!("head -n 1 {DISK}"))).unwrap()
}

fn set_claim(pair: &Pair, claim: &str) {
    let mut header = header(pair);
    header["claim"] = claim.into();
    pair.write(&format!("printf '%-511s\\n' '{header}' 1<>.bricklayer-image/disk"));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_image_grows_with_and_without_a_reservation_and_keeps_its_outline() {
    let (pair, larger, largest) = (with_image(), SIZE + (64 << 20), SIZE + (128 << 20));
    in_image(&pair, "mkdir -p db/17 db/x; echo 17 | tee db/17/version >db/x/version");
    pair.sh(&format!("for node in node01 node02 node01; do image job data reserve /srv/$node/brick {larger}; done"));
    pair.sh(&format!("image job data adjust {larger} 'db/[1-9][0-9]/version' db/missing"));
    assert_eq!(pair.sh("cat /run/bricklayer/image-data/progress"), "formatting", "nothing was left to allocate");
    let outline = || pair.on_brick("node02", "cd .bricklayer-image/outline; grep -r . || :");
    assert_eq!(outline(), "db/17/version:17");
    pair.sh(&format!("image job data adjust {largest} 'db/*/version'"));
    let blocks = in_image(&pair, "rm -r db/17; xfs_info . | grep -m 1 -oP ' blocks=\\K\\d+'");
    assert_eq!((blocks, outline()), ((largest / 4096).to_string(), "db/x/version:17".into()));
    assert_eq!(header(&pair)["size"], largest);
    pair.assert_both_have(&pair.manifest("node01"));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn files_move_in_and_out_also_if_a_change_keeps_their_size_and_time() {
    let pair = Pair::start();
    pair.write("mkdir folder; echo old >folder/file; touch -d @5 folder/file; echo x >gone");
    pair.sh("mkdir -p /run/bricklayer/image-data");
    assert_eq!(pair.try_sh(&format!("image job data create live {SIZE}")).0, 3);
    assert!(pair.sh("cat /run/bricklayer/image-data/failure").contains("an empty image would hide"));
    pair.sh(&format!("image job data create spare {SIZE}; image job data move in -"));
    pair.write("echo new >folder/file; touch -d @5 folder/file; rm gone");
    pair.sh("image job data move in 0.7.0");
    let served =
        "image agent start; image job data remove-files; cd /mnt/files; grep -r .; echo out >folder/file; cd /";
    assert_eq!(pair.sh(&format!("{AGENT}\n{served}")), "folder/file:new");
    assert_eq!(pair.on_brick("node01", "ls"), "");
    assert_eq!((pair.try_sh("image job data move in -").0, pair.try_sh("image job data remove-image").0), (3, 3));
    pair.sh("image job data move out 0.9.0; image job data remove-image");
    assert_eq!(pair.on_brick("node02", "cat folder/file; ls -A | grep -v glusterfs"), "out\nfolder");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_manual_mount_is_the_only_one_and_its_files_are_found_by_their_places() {
    let pair = with_image();
    assert_eq!(pair.sh("image files data '[[0, 1]]'"), "null");
    let script = "image mount data /mnt/files
        mkdir /mnt/files/a; echo x >/mnt/files/a/$'b\\xff'; ln -s a /mnt/files/link; sync -f /mnt/files
        image files data '[[0, 1]]' '[[0, 999999999]]'
        status image mount data /mnt/files; status image check data; status image release data; status image agent monitor
        (cd /mnt/files; exec sleep 100) &
        image unmount data; status wait $!; status image agent monitor";
    let expected = [r#"[[],["/mnt/files/a/b\\xff"]]"#, "1", "75", "75", "1", "143", "7"];
    assert_eq!(pair.sh(&format!("{AGENT}\n{script}")).lines().collect::<Vec<_>>(), expected);
    assert_eq!((header(&pair)["claim"].as_str(), &*pair.sh("ls /dev/bricklayer")), (Some(""), ""));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn the_claim_of_another_node_or_a_damaged_record_refuses_a_mount() {
    let pair = with_image();
    let mount = || pair.sh(&format!("{AGENT}\nstatus image mount data /mnt/files"));
    set_claim(&pair, "service node02 1234");
    assert_eq!((&*mount(), pair.try_sh("image run data true").0), ("3", 3));
    assert_eq!(header(&pair)["claim"], "service node02 1234");
    pair.sh("image release data");
    assert_eq!(mount(), "0");
    pair.sh("mkdir -p /var/lib/bricklayer/lockstep/data; : >/var/lib/bricklayer/lockstep/data/record");
    assert_eq!(mount(), "3");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn the_agent_reports_an_io_error_and_has_the_image_checked() {
    let pair = with_image();
    set_claim(&pair, "service node02 1234");
    let script = "status image agent start; status image agent monitor; status image unmount data
        xfs_io -x -c shutdown /mnt/files; status image agent monitor; status image agent stop
        image agent meta-data | tail -n 1; status image agent validate-all; status image agent promote";
    assert_eq!(pair.sh(&format!("{AGENT}\n{script}")), "0\n0\n1\n1\n0\n</resource-agent>\n0\n3");
    assert_eq!(header(&pair)["needs_check"], true);
    pair.sh(&format!("{AGENT}\nimage agent start"));
    assert_eq!(header(&pair)["needs_check"], false);
}
