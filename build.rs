//! Joins the Python package in `node/` into the text that `install-runtime` unpacks on a node, and identifies the sources.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use sha2::{Digest, Sha256};

const PACKAGE: [&str; 2] = ["node/__main__.py", "node/bricklayer_node"];
/// All that the binary is made of. The nodes get a new one only if one of these changes, so the dependencies count too.
const SOURCES: [&str; 7] = [PACKAGE[0], PACKAGE[1], "src", "schemas", "build.rs", "Cargo.toml", "Cargo.lock"];

fn list(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if path.is_dir() {
        let mut entries = fs::read_dir(path)?.map(|it| Ok(it?.path())).collect::<io::Result<Vec<_>>>()?;
        entries.sort();
        return entries.iter().try_for_each(|entry| list(entry, files));
    }
    files.extend(path.is_file().then(|| path.to_owned()));
    Ok(())
}

/// Joins the files at `paths` in `root` whose extension `is_wanted`.
fn join(root: &Path, paths: &[&str], is_wanted: impl Fn(&str) -> bool) -> io::Result<String> {
    let (mut files, mut bundle) = (Vec::new(), String::new());
    paths.iter().try_for_each(|path| list(&root.join(path), &mut files))?;
    for path in files.iter().filter(|path| path.extension().and_then(|it| it.to_str()).is_some_and(&is_wanted)) {
        let name = path.strip_prefix(root.join("node")).or_else(|_| path.strip_prefix(root)).unwrap_or(path);
        _ = write!(bundle, "==> {}\n{}", name.display(), String::from_utf8_lossy(&fs::read(path)?));
    }
    Ok(bundle)
}

fn checksum(text: &str) -> String {
    format!("{:016x}", u64::from_be_bytes(Sha256::digest(text).as_chunks().0[0]))
}

/// A new type of file counts unless it is listed here.
pub(crate) fn build_id(root: &Path) -> io::Result<String> {
    let is_source = |extension: &str| {
        !["md", "snap", "new", "pyc", "swp", "orig"].contains(&extension) && !extension.ends_with('~')
    };
    Ok(checksum(&join(root, &SOURCES, is_source)?))
}

fn main() -> io::Result<()> {
    let root = Path::new("");
    let bundle = join(root, &PACKAGE, |extension| ["py", "service", "timer"].contains(&extension))?;
    for path in SOURCES {
        println!("cargo::rerun-if-changed={path}");
    }
    println!("cargo::rustc-env=RUNTIME_VERSION={}", checksum(&bundle));
    println!("cargo::rustc-env=BUILD_ID={}", build_id(root)?);
    fs::write(Path::new(&env::var("OUT_DIR").map_err(io::Error::other)?).join("runtime.txt"), bundle)
}
