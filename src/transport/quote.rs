//! Quotes values for a POSIX shell.

use crate::model::single_quoted;

/// Quotes `word`, so that a POSIX shell reads it as one unchanged word. Returns `None` if it contains a NUL byte, which
/// no program accepts as an argument.
pub(crate) fn quoted(word: &str) -> Option<String> {
    (!word.contains('\0')).then(|| single_quoted(word))
}

#[cfg(test)]
#[allow(clippy::disallowed_methods)] // these tests run real shells
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use proptest::prelude::*;

    use super::*;

    fn printed_by(shell: &str, words: &[String]) -> Vec<u8> {
        let words: Vec<String> = words.iter().map(|word| quoted(word).unwrap()).collect();
        let mut child =
            Command::new(shell).stdin(Stdio::piped()).stdout(Stdio::piped()).env("LC_ALL", "C").spawn().unwrap();
        let line = format!("printf '%s\\0' {}\n", words.join(" "));
        child.stdin.take().unwrap().write_all(line.as_bytes()).unwrap();
        child.wait_with_output().unwrap().stdout
    }

    #[track_caller]
    fn assert_unchanged(words: &[String]) {
        let expected: Vec<u8> = words.iter().flat_map(|word| word.bytes().chain([0])).collect();
        for shell in ["sh", "bash"] {
            assert_eq!(printed_by(shell, words), expected, "{shell}: {words:?}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(100))]

        #[test]
        fn real_shells_print_any_quoted_words_unchanged(
            words in prop::collection::vec("[^\0]{0,40}|[-'\"\\\\$`!*?\\[\\]{}()<>|&;#~ \t\r\n\u{1}\u{7f}\u{80}]{0,30}", 1..20)
        ) {
            assert_unchanged(&words);
        }
    }

    #[test]
    fn real_shells_print_words_with_special_characters_unchanged() {
        let words =
            ["", "-n", "--", "'", "''", "'\\''", "a'b", "\\", "\\'", "$(reboot)", "`reboot`", "a\nb\n", "\n", "!!"];
        assert_unchanged(&words.map(str::to_owned));
    }

    #[test]
    fn a_word_with_a_nul_byte_cannot_be_quoted() {
        assert_eq!(quoted("a\0b"), None);
    }
}
