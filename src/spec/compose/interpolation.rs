//! Replaces variables such as `${PORT:-80}` in a text.

use crate::spec::passwords::{follows, is_secret_name};

/// Defaults can contain further variables.
const MAX_NESTING: usize = 16;
/// How many bytes before and after a variable show what it stands for.
const CONTEXT: usize = 80;

/// Why a text cannot be interpolated.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum InterpolationError {
    Syntax,
    /// The name of a variable in `${NAME:?reason}`, and that reason.
    Required(String, String),
    TooLarge,
}

/// Returns the value of a variable.
pub(super) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A variable whose value went into a text, or that has neither a value nor a default.
#[derive(Clone)]
pub(super) struct VariableUse {
    pub(super) name: String,
    pub(super) value: Option<String>,
    is_braced: bool,
    /// Some of the text around it.
    pub(super) before: String,
    pub(super) after: String,
}

impl VariableUse {
    /// Whether it looks like the end of a password with a dollar sign, as in `ab$Xy9`.
    pub(super) fn is_accidental(&self) -> bool {
        let is_inside_word = self.before.ends_with(|c: char| !c.is_whitespace() && !"=:\"'".contains(c));
        !self.is_braced && (is_inside_word || !self.is_conventional())
    }

    /// Whether it is written like `${name}` or `$NAME`.
    pub(super) fn is_conventional(&self) -> bool {
        self.is_braced || !self.name.contains(|c: char| c.is_ascii_lowercase())
    }
}

/// Whether a variable stands for a secret. `earlier` has the arguments before its text.
pub(super) fn is_secret_use(used: &VariableUse, earlier: &str) -> bool {
    let host = used.before.rsplit_once("://").map(|(_, it)| it).filter(|it| !it.contains(['/', '@', ' ']));
    let is_in_url = host.is_some_and(|it| it.contains(':'))
        && used.after.split(['/', ' ']).next().is_some_and(|it| it.contains('@'));
    // The dollar signs of a password hash look like variables.
    let is_hash = !used.is_braced && ["apr1", "argon2i", "argon2id"].contains(&&*used.name);
    is_secret_name(&used.name) || is_in_url || is_hash || follows(&format!("{earlier}{}", used.before))
}

pub(super) struct Interpolation<'a> {
    lookup: Lookup<'a>,
    /// How many more bytes the variables may add.
    pub(super) room: usize,
    pub(super) uses: Vec<VariableUse>,
    /// The end of the text so far, with a letter in place of each variable.
    before: String,
}

impl<'a> Interpolation<'a> {
    pub(super) fn new(lookup: Lookup<'a>, room: usize) -> Self {
        Self { lookup, room, uses: Vec::new(), before: String::new() }
    }

    pub(super) fn text(&mut self, text: &str) -> Result<String, InterpolationError> {
        self.nested(text, 0)
    }

    fn nested(&mut self, text: &str, depth: usize) -> Result<String, InterpolationError> {
        let (mut result, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once('$') {
            result.push_str(before);
            self.before.push_str(before);
            let excess = self.before.len().saturating_sub(CONTEXT);
            self.before.drain(..(0..=excess).rfind(|it| self.before.is_char_boundary(*it)).unwrap_or(0));
            let (expression, following) = match after.strip_prefix('{') {
                Some(inner) if depth < MAX_NESTING => braced(inner).ok_or(InterpolationError::Syntax)?,
                Some(_) => return Err(InterpolationError::Syntax),
                None => after.split_at(name_length(after)),
            };
            rest = following;
            if expression.is_empty() && !after.starts_with('{') {
                result.push('$');
                rest = rest.strip_prefix('$').unwrap_or(rest);
            } else {
                result += &self.expression(expression, (after.starts_with('{'), rest), depth + 1)?;
                self.before.push('x');
            }
        }
        Ok(result + rest)
    }

    fn expression(
        &mut self,
        expression: &str,
        (is_braced, after): (bool, &str),
        depth: usize,
    ) -> Result<String, InterpolationError> {
        let (name, operation) = expression.split_at(name_length(expression));
        let value = (self.lookup)(name);
        self.room = self.room.checked_sub(value.as_ref().map_or(0, String::len)).ok_or(InterpolationError::TooLarge)?;
        // With a colon, an empty value counts as none.
        let (value, operator) = match operation.strip_prefix(':') {
            Some(operator) => (value.filter(|it| !it.is_empty()), operator),
            None => (value, operation),
        };
        let mut used = |value: Option<String>| {
            let (before, after) = (self.before.clone(), after.chars().take(CONTEXT).collect());
            self.uses.push(VariableUse { name: name.to_owned(), value: value.clone(), is_braced, before, after });
            Ok(value.unwrap_or_default())
        };
        match (operator.split_at_checked(1), value) {
            _ if name.is_empty() => Err(InterpolationError::Syntax),
            (_, value) if operation.is_empty() => used(value),
            (Some(("-" | "?", _)), Some(value)) => used(Some(value)),
            (Some(("-", other)), None) | (Some(("+", other)), Some(_)) => self.nested(other, depth),
            (Some(("+", _)), None) => Ok(String::new()),
            (Some(("?", reason)), None) => Err(InterpolationError::Required(name.to_owned(), reason.to_owned())),
            _ => Err(InterpolationError::Syntax),
        }
    }
}

fn name_length(text: &str) -> usize {
    let length = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    if text.starts_with(|c: char| c.is_ascii_digit()) { 0 } else { length }
}

/// Splits the text after `${` at its closing brace. If the braces are not balanced, that is the last one.
fn braced(text: &str) -> Option<(&str, &str)> {
    let mut open = 1;
    let closes = |c: char| {
        open += i32::from(c == '{') - i32::from(c == '}');
        open == 0
    };
    let end = text.find(closes).or_else(|| text.rfind('}'))?;
    Some((&text[..end], &text[end + 1..]))
}
