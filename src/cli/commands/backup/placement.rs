//! Names the copy that `file restore` or `backup restore --only` puts back, and reports where it is.

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::features::backups::paths::PathStyle;
use crate::model::AbsPath;

/// The addition to a name that is taken. Windows allows no colon in it.
pub(crate) fn note(kind: &str, taken: Timestamp) -> String {
    format!("{kind} {}", taken.to_zoned(TimeZone::system()).strftime("%Y-%m-%d %H.%M"))
}

/// `paths` are the original and the restored path, relative to `root`.
pub(crate) fn message(
    (style, root): (&PathStyle, &AbsPath),
    paths: [&str; 2],
    source: &str,
    taken: Timestamp,
) -> String {
    let [old, new] = paths.map(|path| style.write(path).unwrap_or_else(|| format!("{root}/{path}")));
    let source = format!("from {source} of {}", taken.to_zoned(TimeZone::system()).strftime("%Y-%m-%d %H:%M %Z"));
    if paths[0] == paths[1] {
        format!("`{old}` is back, {source}")
    } else {
        format!("the place of `{old}` is taken, so it is restored as `{new}`, {source}")
    }
}
