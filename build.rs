//! Joins the Python package in `node/` into the text that `install-runtime` unpacks on a node.

use std::fmt::Write;
use std::path::Path;
use std::{env, fs, io};

use sha2::{Digest, Sha256};

fn add(path: &Path, bundle: &mut String) -> io::Result<()> {
    if path.is_dir() {
        let mut entries = fs::read_dir(path)?.map(|it| Ok(it?.path())).collect::<io::Result<Vec<_>>>()?;
        entries.sort();
        entries.iter().try_for_each(|entry| add(entry, bundle))
    } else {
        if path.extension().is_some_and(|it| it == "py" || it == "service" || it == "timer") {
            let name = path.strip_prefix("node").map_err(io::Error::other)?;
            _ = write!(bundle, "==> {}\n{}", name.display(), fs::read_to_string(path)?);
        }
        Ok(())
    }
}

fn main() -> io::Result<()> {
    let mut bundle = String::new();
    for path in ["node/__main__.py", "node/bricklayer_node"] {
        println!("cargo::rerun-if-changed={path}");
        add(Path::new(path), &mut bundle)?;
    }
    let digest = Sha256::digest(&bundle);
    println!("cargo::rustc-env=RUNTIME_VERSION={:016x}", u64::from_be_bytes(digest.as_chunks().0[0]));
    fs::write(Path::new(&env::var("OUT_DIR").map_err(io::Error::other)?).join("runtime.txt"), bundle)
}
