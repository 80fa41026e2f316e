//! Damages a text at random. Most changes keep its structure, so that they get past the syntax and reach the values.

use std::ops::Range;

use crate::simulation::seeds::Rng;

/// Values at the edges of number types, and words that parsers treat specially.
const WORDS: &str = "0 1 -1 2 3 255 256 65536 2147483648 4294967295 4294967296 9223372036854775807 \
    -9223372036854775808 18446744073709551615 99999999999999999999999 1e308 NaN inf 0.0 0x 24h 1ms 0s true null \
    INFINITY N/A - . / // :: ::1 ä 🧱 aä node01 node02 data db absent";

const SYNTAX: [&str; 34] = [
    "\n", " ", "\t", "\r", "\0", ":", ": ", ",", "- ", "? ", "#", "'", "\"", "\\", "{", "}", "[", "]", "&a ", "*a",
    "!!str ", "|", "\n---\n", "<", ">", "/>", "<!--", "&", "=", "%", "\u{feff}", "\u{a0}", "“", "ä",
];

/// `text` with one to three changes.
pub fn mutate(rng: &mut Rng, text: &str) -> String {
    let mut text = text.to_owned();
    for _ in 0..=rng.below(3) {
        let at = boundary(&text, rng.below(text.len() + 1));
        let other = boundary(&text, rng.below(text.len() + 1));
        let (range, new) = match rng.below(10) {
            0..3 => (word(&text, at), any_word(rng).to_owned()),
            3 => (number(&text, at), any_word(rng).to_owned()),
            4 => (word(&text, at), text[word(&text, other)].to_owned()),
            5 => (line(&text, at), String::new()),
            6 => (line(&text, at), text[line(&text, at)].to_owned() + &text[line(&text, other)]),
            7 => (at..at, (*rng.pick(&SYNTAX)).to_owned()),
            8 => (word(&text, at), text[word(&text, at)].repeat(*rng.pick(&[0, 0, 2, 100]))),
            _ => (at..boundary(&text, at + *rng.pick(&[1, 1, 20, 100_000])), String::new()),
        };
        text.replace_range(range, &new);
    }
    text
}

fn any_word(rng: &mut Rng) -> &'static str {
    let words: Vec<&str> = WORDS.split(' ').collect();
    words[rng.below(words.len())]
}

/// The start of the character at `at`, or the end of the text.
fn boundary(text: &str, at: usize) -> usize {
    (0..=at.min(text.len())).rfind(|at| text.is_char_boundary(*at)).unwrap_or(0)
}

/// The longest range around `at` whose characters are all `inside`.
fn around(text: &str, at: usize, inside: fn(char) -> bool) -> Range<usize> {
    text[..at].trim_end_matches(inside).len()..text.len() - text[at..].trim_start_matches(inside).len()
}

fn word(text: &str, at: usize) -> Range<usize> {
    around(text, at, |c| c.is_alphanumeric() || "-_.".contains(c))
}

/// The next number from `at` on.
fn number(text: &str, at: usize) -> Range<usize> {
    around(text, at + text[at..].find(|c: char| c.is_ascii_digit()).unwrap_or(0), |c| c.is_ascii_digit())
}

fn line(text: &str, at: usize) -> Range<usize> {
    let line = around(text, at, |c| c != '\n');
    line.start..text.len().min(line.end + 1)
}
