//! Random changes of a tree of files.

use fastrand::Rng;

/// With so few names, most changes meet the result of an earlier one.
const DIRECTORIES: [&str; 7] = [".", "a", "b", "c", "a/d", "b/d", "a/d/e"];
const NAMES: [&str; 5] = ["one", "two", "three", "'a name'", "$'\\xff'"];
/// Around the sizes at which the worker copies differently.
const SIZES: [u32; 7] = [0, 1, 4096, 70_000, 1 << 20, (1 << 20) + 1, 3_000_000];

/// A script that changes the current directory. A change that does not fit the tree fails, and is skipped.
pub fn random_changes(rng: &mut Rng, count: usize) -> String {
    let changes: Vec<String> = (0..count).map(|_| change(rng)).collect();
    format!("(set +e; mkdir -p a/d b; {}; :) 2>/dev/null", changes.join("; "))
}

fn change(rng: &mut Rng) -> String {
    let [directory, other_directory] = [(); 2].map(|()| rng.choice(&DIRECTORIES[1..]).unwrap());
    let [file, other] =
        [(); 2].map(|()| format!("{}/{}", rng.choice(DIRECTORIES).unwrap(), rng.choice(NAMES).unwrap()));
    let (size, number) = (rng.choice(SIZES).unwrap(), rng.u16(..));
    let data = format!("head -c {size} <(yes {number})");
    match rng.u8(..20) {
        0..4 => format!("{data} >{file}"),
        4 => format!("{data} >>{file}"),
        5 | 6 => format!("{data} | dd of={file} bs=1M oflag=seek_bytes seek={} conv=notrunc", rng.u32(..4_000_000)),
        7 => format!("truncate -s {size} {file}"),
        8 => format!("rm {file}"),
        9 | 10 => format!("mv -T {file} {other}"),
        11 => format!("ln -f {file} {other}"),
        12 => format!("ln -sf missing {file}"),
        13 => format!("chmod {:o} {file}; chown -h {number} {other}", number & 0o777),
        14 => format!("setfattr -n user.key{} -v {number} {file} {directory}", number % 2),
        15 => format!("setfattr -x user.key{} {file} {directory}", number % 2),
        16 => format!("mkdir -p {directory}"),
        17 | 18 => format!("mv -T {directory} {other_directory}"),
        _ => format!("rm -r {directory}; mkdir {directory}"),
    }
}
