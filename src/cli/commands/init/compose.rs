//! `init --template compose`: finds the user's Compose file.

use std::fs;
use std::path::{Path, PathBuf};

use crate::cli::CliError;
use crate::model::shell_word;
use crate::spec::templates;

/// In the order in which Docker Compose prefers them.
const NAMES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

pub(super) fn has_usual_name(file: &Path) -> bool {
    NAMES.iter().any(|it| file.ends_with(it))
}

fn file_in(folder: &Path) -> Option<PathBuf> {
    NAMES.iter().map(|it| folder.join(it)).find(|it| it.is_file())
}

/// The files of the new applications, as the spec `file` with this `text` names them. `given` has files or folders.
pub(super) fn files(file: &Path, text: &str, given: &[PathBuf]) -> Result<Vec<String>, CliError> {
    let folder = file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let unreadable = |path: &Path, error| CliError::new(format!("cannot read {}: {error}", path.display()));
    let base = fs::canonicalize(folder).map_err(|it| unreadable(folder, it))?;
    let mut used: Vec<PathBuf> =
        templates::compose_files(text).iter().filter_map(|it| place(&base.join(it)).ok()).collect();
    let found = if given.is_empty() { vec![find(folder, &used)?] } else { given.to_vec() };
    let name = |path: &PathBuf| {
        let file = if path.is_dir() { file_in(path) } else { Some(path.clone()).filter(|it| it.is_file()) };
        let file = file.ok_or_else(|| {
            CliError::new(format!("there is no Compose file at {}", path.display()))
                .hint("give `--compose` the path of the file, or of a folder with a compose.yaml")
        })?;
        let file = place(&file).map_err(|it| unreadable(&file, it))?;
        if used.contains(&file) {
            return Err(CliError::new(format!("the spec already has {}", path.display())));
        }
        used.push(file.clone());
        let common = base.ancestors().enumerate().find_map(|(up, it)| Some((up, file.strip_prefix(it).ok()?)));
        let (up, rest) = common.unwrap_or((0, &file));
        Ok(format!("{}{}", if up == 0 { "./".to_owned() } else { "../".repeat(up) }, rest.display()))
    };
    found.iter().map(name).collect()
}

/// The file itself may be a link, because its relative paths begin at the folder of that link.
fn place(file: &Path) -> std::io::Result<PathBuf> {
    let folder = Path::new(".").join(file).with_file_name(".");
    Ok(fs::canonicalize(folder)?.join(file.file_name().unwrap_or_default()))
}

/// The file in `folder`, or else the only one in its subfolders, other than those in `used`.
fn find(folder: &Path, used: &[PathBuf]) -> Result<PathBuf, CliError> {
    let new_file_in = |folder: &Path| file_in(folder).filter(|it| place(it).is_ok_and(|it| !used.contains(&it)));
    if let Some(file) = new_file_in(folder) {
        return Ok(file);
    }
    let subfolders = folder.read_dir().into_iter().flatten().flatten();
    let subfolders = subfolders.filter(|it| !it.file_name().to_string_lossy().starts_with('.'));
    let mut found: Vec<PathBuf> = subfolders.filter_map(|it| new_file_in(&it.path())).collect();
    found.sort();
    match &found[..] {
        [file] => Ok(file.clone()),
        [] => Err(CliError::new("there is no new Compose file beside the spec, or in a subfolder")
            .hint("put your compose.yaml there, or name it with `--compose FILE`")),
        all => {
            let options: Vec<String> = all.iter().map(|it| format!("--compose {}", shell_word(it))).collect();
            Err(CliError::new(format!("there are {} Compose files", all.len()))
                .hint(format!("add those that you want to the command: `{}`", options.join(" "))))
        }
    }
}
