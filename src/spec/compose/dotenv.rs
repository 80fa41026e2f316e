//! Splits a file such as `.env` into its lines of the form `NAME=VALUE`.

/// One variable.
pub(super) struct Assignment<'a> {
    pub(super) line: usize,
    pub(super) name: &'a str,
    /// Its text for the interpolation. A name alone has none, and takes the value of the project.
    pub(super) value: Option<String>,
    pub(super) misreading: Option<Misreading>,
}

/// Why Docker, and so bricklayer, may read another value than the user has meant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Misreading {
    TextAfterQuote,
    /// The next quote is in the line of another variable.
    OpenQuote,
    CutAtHash,
    CommentAsValue,
    Escape,
}

impl Misreading {
    /// What the line has, and what to write instead.
    pub(super) fn explained(self) -> (&'static str, &'static str) {
        match self {
            Self::TextAfterQuote => {
                ("has text after its closing quote, which is lost", "put the whole value in the other kind of quotes")
            }
            Self::OpenQuote => ("has no closing quote", NO_CLOSING_QUOTE.1),
            Self::CutAtHash => (
                "has ` #`, which cuts its value short",
                "put the whole value in single quotes; begin a comment with `# `",
            ),
            Self::CommentAsValue => {
                ("has only a comment, which becomes its value", "write the value in single quotes before the comment")
            }
            Self::Escape => ("has a backslash that becomes a control character", "put the value in single quotes"),
        }
    }
}

const NO_CLOSING_QUOTE: (&str, &str) = ("this value has no closing quote", "add it, or remove the first one");

/// Published files have these comments without a space.
const REMARKS: [&str; 6] = ["changeme", "default", "mandatory", "optional", "required", "todo"];

/// Whether the text after ` #` reads like a comment, and not like the rest of a password.
pub(super) fn is_comment(text: &str) -> bool {
    let is_prose = |it: &str| it.chars().all(char::is_alphabetic);
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [] => false,
        [word] => (text.starts_with(' ') && is_prose(word)) || REMARKS.iter().any(|it| word.eq_ignore_ascii_case(it)),
        [first, ..] => text.starts_with(' ') || is_prose(first),
    }
}

/// The line of a mistake, with a message and a hint that do not quote it.
pub(super) type LineError = (usize, &'static str, &'static str);

/// A line with a mistake is skipped.
pub(super) fn parse(text: &str) -> Vec<Result<Assignment<'_>, LineError>> {
    let (mut all, mut rest, mut line) = (Vec::new(), text, 1);
    while !rest.is_empty() {
        let (first, next) = rest.split_once('\n').unwrap_or((rest, ""));
        let following = if first.trim().is_empty() || first.trim_start().starts_with('#') {
            next
        } else {
            let read = assignment(rest.trim_start(), line);
            let following = read.as_ref().map_or(next, |(_, following)| following);
            all.push(read.map(|(assignment, _)| assignment));
            following
        };
        line += rest[..rest.len() - following.len()].matches('\n').count();
        rest = following;
    }
    all
}

/// The same for `format: raw`, which has no quotes and no variables.
pub(super) fn parse_raw(text: &str) -> Vec<Result<Assignment<'_>, LineError>> {
    let lines = text.lines().map(str::trim_start).zip(1..).filter(|(it, _)| !it.is_empty() && !it.starts_with('#'));
    let pairs =
        lines.map(|(text, line)| (line, text.split_once('=').map_or((text, None), |(name, it)| (name, Some(it)))));
    pairs
        .map(|(line, (name, value))| Ok(Assignment { line, name, value: value.map(literal), misreading: None }))
        .collect()
}

fn literal(text: &str) -> String {
    text.replace('$', "$$")
}

/// Reads the variable at the start of `text`, and returns the text after it.
fn assignment(text: &str, line: usize) -> Result<(Assignment<'_>, &str), LineError> {
    let blank = |c: char| c.is_whitespace() && c != '\n';
    let text = text.strip_prefix("export").filter(|rest| rest.starts_with(blank)).unwrap_or(text);
    let (name, rest) = text.split_at(text.find(['=', ':', '\n']).unwrap_or(text.len()));
    let name = name.trim();
    if !is_name(name) {
        return Err((line, "this line sets no variable", "write `NAME=VALUE`, or begin a comment with `#`"));
    }
    let Some(rest) = rest.strip_prefix(['=', ':']).map(|it| it.trim_start_matches(blank)) else {
        return Ok((Assignment { line, name, value: None, misreading: None }, rest));
    };
    let (value, misreading, rest) = if let Some(quote @ ('"' | '\'')) = rest.chars().next() {
        let unclosed = (line, NO_CLOSING_QUOTE.0, NO_CLOSING_QUOTE.1);
        let (value, after) = quoted(&rest[1..], quote).ok_or(unclosed)?;
        let is_open = rest[..rest.len() - after.len()].contains('\n');
        let trailing = after.split('\n').next().unwrap_or_default();
        let is_separate =
            trailing.starts_with(blank) && (trailing.trim_start().starts_with('#') || trailing.contains('='));
        let misreading = if trailing.trim().is_empty() || is_separate {
            value.replace("\r\n", "").contains(|c: char| c.is_control() && c != '\n').then_some(Misreading::Escape)
        } else if !trailing.trim_start().starts_with('#')
            && trailing.split(['=', ':']).next().is_some_and(|it| !is_name(it.trim()))
        {
            let (_, hint) = Misreading::TextAfterQuote.explained();
            return Err(if is_open { unclosed } else { (line, "this value has text after its closing quote", hint) });
        } else {
            Some(if is_open { Misreading::OpenQuote } else { Misreading::TextAfterQuote })
        };
        (value, misreading, after)
    } else {
        let (written, rest) = rest.split_once('\n').unwrap_or((rest, ""));
        let (value, comment) = written.split_once(" #").map_or((written, None), |(value, it)| (value, Some(it)));
        let misreading = match comment {
            _ if value.strip_prefix('#').is_some_and(is_comment) => Some(Misreading::CommentAsValue),
            Some(comment) if !is_comment(comment) && !value.ends_with(blank) => Some(Misreading::CutAtHash),
            _ => None,
        };
        (value.trim_end().to_owned(), misreading, rest)
    };
    Ok((Assignment { line, name, value: Some(value), misreading }, rest))
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c))
}

/// Only double quotes have escapes and variables.
fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let (mut value, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next()? {
            c if c == quote => return Some((if quote == '"' { value } else { literal(&value) }, characters.as_str())),
            '\\' => {
                let escaped = characters.next()?;
                let meanings = "abfnrtv\\".chars().zip("\x07\x08\x0c\n\r\t\x0b\\".chars());
                match meanings.filter(|_| quote == '"').find(|(it, _)| *it == escaped) {
                    Some((_, meaning)) => value.push(meaning),
                    None if escaped == quote => value.push(quote),
                    None if escaped == '$' && quote == '"' => value.push_str("$$"),
                    None => value.extend(['\\', escaped]),
                }
            }
            c => value.push(c),
        }
    }
}
