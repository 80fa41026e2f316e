//! Prepares the two things that bricklayer embeds for the nodes, the agent and the Python package, and identifies the
//! sources.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use sha2::{Digest, Sha256};

const PACKAGE: [&str; 2] = ["node/__main__.py", "node/bricklayer_node"];
/// All that the agent is made of. The nodes get a new one only if one of these changes, so the dependencies count too.
const AGENT_SOURCES: [&str; 9] = [
    "crates/agent/src",
    "crates/agent/Cargo.toml",
    "crates/brick/src",
    "crates/brick/Cargo.toml",
    "crates/lockstep/src",
    "crates/lockstep/Cargo.toml",
    "crates/situation/src",
    "crates/situation/Cargo.toml",
    "Cargo.lock",
];
/// The other sources of bricklayer.
const SOURCES: [&str; 6] = [PACKAGE[0], PACKAGE[1], "src", "schemas", "build.rs", "Cargo.toml"];
const AGENT: &str = "bricklayer-agent";
/// The prefixes of the variables that describe the outer build. They differ between Clippy, the tests and the packages,
/// and a difference would compile the agent again.
const OUTER_VARIABLES: [&str; 13] = [
    "CARGO_CFG_",
    "CARGO_FEATURE_",
    "CARGO_MANIFEST_",
    "CARGO_PKG_",
    "CLIPPY_",
    "DEBUG",
    "HOST",
    "NUM_JOBS",
    "OPT_LEVEL",
    "OUT_DIR",
    "PROFILE",
    "RUSTC_WORKSPACE_WRAPPER",
    "TARGET",
];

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
fn is_source(extension: &str) -> bool {
    !["md", "snap", "new", "pyc", "swp", "orig"].contains(&extension) && !extension.ends_with('~')
}

pub(crate) fn build_id(root: &Path) -> io::Result<String> {
    Ok(checksum(&join(root, &[&SOURCES[..], &AGENT_SOURCES].concat(), is_source)?))
}

/// It depends only on the sources, so the builds for all processors have the same version.
pub(crate) fn agent_version(root: &Path) -> io::Result<String> {
    Ok(checksum(&join(root, &AGENT_SOURCES, is_source)?))
}

fn variable(name: &str) -> io::Result<String> {
    env::var(name).map_err(|error| io::Error::other(format!("{name}: {error}")))
}

/// Builds the agent with a second Cargo, because stable Cargo cannot depend on a program.
#[expect(clippy::disallowed_methods, reason = "these rules are for the program, and this is its build")]
fn build_agent(out: &Path, version: &str) -> io::Result<Vec<u8>> {
    let (target, profile) =
        (variable("TARGET")?, if variable("PROFILE")? == "release" { "agent" } else { "agent-dev" });
    // Such as `target/debug/agent`, which all builds of a profile share. `packaging/build` takes the agent from there.
    let folder = out.ancestors().find(|it| it.ends_with("build")).unwrap_or(out).with_file_name("agent");
    let mut cargo = Command::new(variable("CARGO")?);
    cargo.args(["build", "--locked", "--package", AGENT, "--bin", AGENT, "--profile", profile, "--target", &target]);
    for (name, _) in env::vars_os() {
        if OUTER_VARIABLES.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            cargo.env_remove(name);
        }
    }
    // The outer Cargo has locked its own folders.
    cargo.env("CARGO_TARGET_DIR", &folder).env("CARGO_BUILD_BUILD_DIR", &folder);
    // This replaces the user's flags. With `target-cpu=native`, for example, the agent might not run on a node.
    cargo.env("CARGO_ENCODED_RUSTFLAGS", "-Ctarget-feature=+crt-static").env("AGENT_VERSION", version);
    if let Some(linker) = env::var_os("RUSTC_LINKER") {
        cargo.env(format!("CARGO_TARGET_{}_LINKER", target.to_uppercase().replace(['-', '.'], "_")), linker);
    }
    if !cargo.stdout(io::stderr()).status()?.success() {
        let hint = "if the linker lacks the static C library, install libc6-dev or glibc-static";
        return Err(io::Error::other(format!("cannot build {AGENT}; {hint}")));
    }
    fs::read(folder.join(target).join(profile).join(AGENT))
}

fn main() -> io::Result<()> {
    let (root, out) = (Path::new(""), PathBuf::from(variable("OUT_DIR")?));
    let bundle = join(root, &PACKAGE, |extension| ["py", "service", "timer"].contains(&extension))?;
    let version = agent_version(root)?;
    for path in SOURCES.iter().chain(&AGENT_SOURCES) {
        println!("cargo::rerun-if-changed={path}");
    }
    println!("cargo::rustc-env=RUNTIME_VERSION={}", checksum(&bundle));
    println!("cargo::rustc-env=AGENT_VERSION={version}");
    println!("cargo::rustc-env=BUILD_ID={}", build_id(root)?);
    let agent = if variable("CARGO_CFG_TARGET_OS")? == "linux" { build_agent(&out, &version)? } else { Vec::new() };
    fs::write(out.join(AGENT), agent)?;
    fs::write(out.join("runtime.txt"), bundle)
}
