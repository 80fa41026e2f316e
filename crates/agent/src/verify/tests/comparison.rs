use rustix::fs::FileType;
use rustix::io::Errno;
use serde_json::json;

use super::{EQUAL, NONE, RATE, Replicas, blocks, kinds};
use crate::system::files::length;
use crate::verify::comparison::compare;
use crate::verify::names::Names;
use crate::verify::pace::BLOCK;
use crate::verify::set::ReplicaSet;

#[test]
fn each_kind_of_difference_is_found() {
    let all = Replicas::new();
    let mut names = vec!["missing", "type", "id", "owner", "mode", "attributes", "size", "contents"];
    for name in &names {
        all.write(name, &vec![0; length(BLOCK) + 1]);
    }
    all.on('a').remove("missing");
    all.on('b').create("type", FileType::Fifo);
    all.on('b').change_id("id");
    all.on('b').file("owner").entry.owner.1 += 1;
    all.on('b').file("mode").entry.mode = 0o700;
    all.on('c').file("attributes").entry.attributes.insert(b"user.colour".into(), b"red".into());
    all.on('c').file("size").replace(b"");
    all.on('c').file("contents").write_at(BLOCK, b"x");
    all.on('b').link(EQUAL, "extraLink");
    for host in ['a', 'b', 'c'] {
        all.on(host).create("target", FileType::Symlink).entry.target = host.to_string().into();
    }
    names.extend(["extraLink", "target"]);
    names.sort_unstable();
    let mut expected: Vec<_> = names.iter().map(|it| format!("/{it} {it}")).collect();
    assert_eq!(kinds(&all.compare()), expected);
    expected.retain(|it| it != "/contents contents");
    assert_eq!(kinds(&all.compare_set(&ReplicaSet { compares_contents: false, ..all.set() })), expected);
}

#[test]
fn an_arbiter_has_names_but_no_data() {
    let mut all = Replicas::new();
    all.trees[2].has_data = false;
    all.on('c').file(EQUAL).replace(b"");
    all.on('c').add("more", b"");
    assert_eq!(kinds(&all.compare()), ["/more missing"]);
}

#[test]
fn only_the_hidden_directories_at_the_root_are_ignored() {
    let all = Replicas::new();
    for name in [".glusterfs-anonymous-inode-1", ".glusterfs", "directory/.glusterfs"] {
        all.on('a').link(EQUAL, &format!("{name}/link"));
    }
    assert_eq!(kinds(&all.compare()), ["/directory/.glusterfs missing"]);
}

#[test]
fn a_change_on_its_way_is_no_difference_and_hides_none() {
    let all = Replicas::new();
    all.on('a').file(EQUAL).replace(b"date");
    all.on('a').rename("directory", "new");
    let mut late = 1..3;
    all.meanwhile(move |replicas| late.next().map_or((), |at| replicas[at].disk().rename("directory", "new")));
    assert_eq!(kinds(&all.compare()), ["/new/equal contents"]);
}

#[test]
fn a_file_that_keeps_changing_is_counted_as_busy() {
    let (all, mut count) = (Replicas::new(), 0_u32);
    all.on('a').file(EQUAL).replace(b"date");
    all.meanwhile(move |[a, ..]| {
        count += 1;
        a.disk().file(EQUAL).replace(&count.to_be_bytes());
    });
    let found = all.compare();
    assert_eq!((found.different, found.busy), (0, 1));
    all.on('a').link(EQUAL, "old");
    assert_eq!(kinds(&all.compare()), ["/old extraLink"]);
}

#[test]
fn a_damaged_page_is_found_while_the_rest_of_its_file_changes() {
    let (all, mut count) = (Replicas::new(), 0_u32);
    all.write("shard", &blocks(b'x', 1));
    all.meanwhile(move |replicas| {
        for replica in replicas {
            count += 1;
            replica.disk().file("shard").write_at(0, &count.to_be_bytes());
        }
    });
    assert_eq!(kinds(&all.compare()), NONE);
    all.spoil('b', "shard", 8192);
    let found = all.compare();
    assert_eq!((kinds(&found), found.busy), (vec!["/shard contents".to_owned()], 0));
}

#[test]
fn a_brick_that_does_not_answer_gives_no_result() {
    let all = Replicas::new();
    all.damage('b', EQUAL, &[0]);
    all.on('b').read_error = Errno::NOTCONN;
    let job = all.verify();
    assert_eq!(job["failure"], "/directory/equal cannot be read on every brick: lost the connection");
    assert!(job.get("different").is_none());
}

#[test]
fn a_read_error_names_the_node() {
    let all = Replicas::new();
    let expected = json!([{
        "path": "/directory/equal", "kind": "unreadable", "nodes": [["b"], ["a", "c"]], "intact": ["a", "c"], "imageRanges": []
    }]);
    all.damage('b', EQUAL, &[0]);
    for errno in [Errno::IO, Errno::NODATA, Errno::REMOTEIO, Errno::ILSEQ, Errno::TIMEDOUT] {
        all.on('b').read_error = errno;
        let result = all.verify();
        assert_eq!(
            [&result["differences"], &result["different"], &result["unreadable"]],
            [&expected, &json!(1), &json!(["b"])]
        );
    }
}

#[test]
fn all_bad_sectors_are_read_and_are_reported_after_they_were_rewritten() {
    let (all, bad) = (Replicas::new(), [4096, BLOCK / 2, 3 * BLOCK + 512]);
    all.write("image", &blocks(b'x', 4));
    all.damage('b', "image", &bad);
    all.meanwhile(|[_, b, _]| b.disk().file("image").bad_sectors.clear());
    let set = all.set();
    let found = all.compare_set(&set);
    assert_eq!((found.different, found.busy, found.unreadable), (0, 0, ["b".to_owned()].into()));
    assert_eq!((&all.on('b').failed_reads[..], set.pace.progress.bytes.get()), (&bad[..], 4 * BLOCK + 4));
}

#[test]
fn a_rewritten_sector_hides_no_difference() {
    let all = Replicas::new();
    all.write("image", &blocks(b'x', 3));
    all.on('b').file("image").write_at(BLOCK, &blocks(b'y', 2));
    all.damage('b', "image", &[0, 2 * BLOCK]);
    all.meanwhile(|[_, b, _]| b.disk().file("image").bad_sectors.clear());
    assert_eq!(kinds(&all.compare()), ["/image contents"]);
    assert_eq!(all.on('b').failed_reads, [0, 2 * BLOCK]);
}

#[test]
fn a_busy_file_does_not_hide_a_bad_sector() {
    let all = Replicas::new();
    all.damage('b', EQUAL, &[0]);
    all.meanwhile(|[_, b, _]| b.disk().file(EQUAL).touch());
    assert_eq!(kinds(&all.compare()), ["/directory/equal unreadable"]);
}

#[test]
fn the_zeros_of_a_lookup_do_not_hide_a_bad_sector() {
    let all = Replicas::new();
    all.write("small", &[&[1; 4096][..], &[0; 5000]].concat());
    all.damage('b', "small", &[4096]);
    assert_eq!(kinds(&all.compare()), ["/small unreadable"]);
}

#[test]
fn only_one_replica_sends_a_large_file_and_a_small_file_needs_no_read() {
    let all = Replicas::new();
    all.write("large", &blocks(b'x', 2));
    assert_eq!(kinds(&all.compare()), NONE);
    assert_eq!(['a', 'b', 'c'].map(|it| all.on(it).sent_bytes as u64), [2 * BLOCK, 0, 0]);
}

#[test]
fn only_ranges_that_no_replica_has_written_are_skipped() {
    let all = Replicas::new();
    all.write("image", b"");
    all.on_all(|it| {
        it.file("image").data = vec![0; length(64 * BLOCK) + 5];
        it.file("image").write_at(9 * BLOCK - 1, b"xx");
    });
    let equal_bytes = || {
        let set = all.set();
        assert_eq!(kinds(&all.compare_set(&set)), NONE);
        set.pace.progress.bytes.get()
    };
    assert_eq!(equal_bytes(), 2 * BLOCK + 4);
    assert!(all.clock.longest_wait.lock().unwrap().as_secs() < 3 * BLOCK);
    all.on_all(|it| it.can_seek = false);
    assert_eq!(equal_bytes(), 64 * BLOCK + 9);
    all.on_all(|it| it.can_seek = true);
    all.on('c').file("image").write_at(64 * BLOCK + 1, b"xx");
    assert_eq!(kinds(&all.compare()), ["/image contents"]);
}

#[test]
fn memory_does_not_grow_with_the_number_of_differences() {
    let all = Replicas::new();
    for number in 0..1000 {
        all.on('b').add(&format!("{number:0200}"), b"");
    }
    let (sender, pauses) = std::sync::mpsc::channel();
    all.meanwhile(move |_| sender.send(()).unwrap());
    let found = compare(&all, &all.set(), vec![Names::default()], 10).unwrap();
    assert_eq!((found.differences.len(), found.different), (10, 1000));
    // No more than ten suspects wait for their three rechecks.
    assert_eq!(pauses.try_iter().count(), 300);
}

#[test]
fn each_name_of_a_large_tree_is_compared_once() {
    let all = Replicas::new();
    for number in 0..3000 {
        all.write(&format!("{}/{}/{number}", number % 3, number % 300), b"data");
    }
    assert_eq!(all.verify()["entries"], 3 + 3 + 300 + 3000);
}

#[test]
fn a_quick_comparison_does_not_hide_what_a_full_one_has_found() {
    let all = Replicas::new();
    all.on('b').file(EQUAL).replace(b"date");
    assert_eq!(["quick", "full", "quick"].map(|it| all.run(&[it, RATE])["different"].take()), [0, 1, 1]);
}

#[test]
fn reading_is_throttled() {
    let all = Replicas::new();
    all.write("large", &blocks(b'x', 3));
    all.compare();
    assert!(all.clock.longest_wait.lock().unwrap().as_secs() > 3 * BLOCK);
}
