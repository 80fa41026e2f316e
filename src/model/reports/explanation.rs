//! What a key of the spec means. `explain` and the reference in `docs/` are made from it.

/// The meaning of a key, or of the whole spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// The path of the key: `services.resources`. Empty for the whole spec.
    pub path: String,
    /// The type of the spec key's value in words, such as `path` or `xfs or ext4`.
    pub kind: String,
    pub is_required: bool,
    /// What applies if the key is left out.
    pub default: Option<String>,
    /// What this key of the spec means, in Markdown. It can contain examples.
    pub text: String,
    /// An example in YAML, unless `text` already has one.
    pub example: Option<String>,
    /// The possible values with their meanings, if they have any.
    pub values: Vec<(String, String)>,
    /// The explanations of the spec keys nested in this one.
    pub keys: Vec<Explanation>,
}

impl Explanation {
    /// The spec key without its parents: `resources` for `services.resources`.
    #[must_use]
    pub fn name(&self) -> &str {
        self.path.rsplit('.').next().unwrap_or_default()
    }
}
