use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::FileType;
use serde_json::json;

use super::{RATE, Replicas, blocks, kinds};
use crate::image::extents::MappedFile;
use crate::layout::{DISK, SHARD_BYTES};
use crate::system::calls::Extent;
use crate::system::files::length;
use crate::verify::names::Names;
use crate::verify::saving::{Space, disk_space, save_versions};

fn mapped_file(path: &str, place: u64) -> MappedFile {
    let mut extent = Extent::default();
    (extent.place, extent.length) = (place, 12288);
    MappedFile { path: path.into(), size: 12000, is_verbatim: true, extents: vec![extent] }
}

#[test]
fn each_version_of_a_file_inside_an_image_is_saved() {
    let mut all = Replicas::new();
    all.write(DISK, b"data");
    all.write(".shard/0a.1", &vec![b'1'; length(SHARD_BYTES)]);
    all.write(".shard/0a.2", &vec![b'2'; length(SHARD_BYTES)]);
    all.spoil('b', ".shard/0a.2", 4096);
    assert_eq!(all.verify()["differences"][0]["imageRanges"], json!([[SHARD_BYTES + 4096, SHARD_BYTES + 8192]]));
    all.inner_files =
        || vec![mapped_file("/srv/table", SHARD_BYTES - 4096), mapped_file("/srv/other", SHARD_BYTES + 8192)];
    let job = all.act("save", "/.shard/0a.2");
    let saved = Path::new(job["saved"].as_str().unwrap()).join("image");
    let good = [&[b'1'; 4096][..], &[b'2'; 7904]].concat();
    let bad = [&good[..8192], b"garbage", &good[8199..]].concat();
    assert_eq!(["a", "b"].map(|host| fs::read(saved.join(host).join("srv/table")).unwrap()), [good, bad]);
    assert_eq!((&job["blamed"], saved.join("a/srv/other").exists()), (&json!([]), false));
}

#[test]
fn every_version_is_saved_whatever_its_name() {
    let (all, odd) = (Replicas::new(), "/-a\\x0a\\xff\\x5c é");
    assert_eq!(Names::parse(odd).0, [b"-a\n\xff\\ \xc3\xa9"]);
    all.write(odd, b"data");
    all.on('b').file(odd).write_at(1, &blocks(0, 2));
    all.on('b').create("only/below/link", FileType::Symlink).entry.target = b"nowhere".into();
    all.on('b').create("only/pipe", FileType::Fifo).entry.modified = (7, 8);
    all.on('b').file("only/below").entry.mode = 0o710;
    let mut found = all.compare();
    assert_eq!(kinds(&found), [&format!("{odd} size"), "/only missing"]);
    let saved = all.path("saved");
    save_versions(&all.set(), &mut found, &saved, Some(0), disk_space).unwrap();
    for host in ['a', 'b', 'c'] {
        assert!(
            fs::read(Names::parse(odd).below(&saved.join(host.to_string()))).unwrap() == all.on(host).file(odd).data
        );
    }
    assert_eq!(fs::read_link(saved.join("b/only/below/link")).unwrap(), Path::new("nowhere"));
    let [below, pipe] = ["b/only/below", "b/only/pipe"].map(|it| saved.join(it).metadata().unwrap());
    assert_eq!((below.mode(), pipe.mode(), pipe.mtime(), pipe.mtime_nsec()), (0o40710, 0o10755, 7, 8));
    let full = save_versions(&all.set(), &mut found, &all.path("full"), Some(0), |_| Ok(Space { total: 100, free: 9 }));
    assert!(full.unwrap_err().to_string().contains("nearly full"));
}

#[test]
fn invisible_characters_are_escaped() {
    assert_eq!(Names::parse("/'e\u{301}\u{202e}\u{a0}\x7f").to_string(), "/'e\u{301}\\xe2\\x80\\xae\\xc2\\xa0\\x7f");
}

#[test]
fn nothing_is_saved_in_a_brick_or_from_outside_the_volume() {
    let all = Replicas::new();
    fs::create_dir_all(all.path("brick/.glusterfs")).unwrap();
    let failure = |folder, path| {
        all.run(&["full", RATE, "save", all.path(folder).to_str().unwrap(), path])["failure"].to_string()
    };
    assert!(failure("brick/saved", "/file").contains("is in a brick"));
    assert!(failure("saved", "/../file").contains("give the path from the root"));
}
