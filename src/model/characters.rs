//! Characters that word processors, web pages and chats put into text, and that a reader cannot tell from ASCII.

/// A character that is invisible, or looks like another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnusualCharacter {
    pub character: char,
    /// What the character is, with its article: `a no-break space`.
    kind: &'static str,
    /// The ASCII character that it looks like. `None` if it is invisible.
    resembles: Option<char>,
}

impl UnusualCharacter {
    /// `None` for an ordinary character, which includes the letters of all languages.
    #[must_use]
    pub fn of(character: char) -> Option<Self> {
        let (kind, resembles) = match character {
            '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", Some(' ')),
            '\u{2000}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => ("a typographic space", Some(' ')),
            '\u{feff}' => ("a byte order mark", None),
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' => {
                ("an invisible character", None)
            }
            '\u{2018}'..='\u{201b}' => ("a curly quote", Some('\'')),
            '\u{201c}'..='\u{201f}' | '«' | '»' => ("a curly quote", Some('"')),
            '\u{2010}'..='\u{2015}' | '\u{2212}' => ("a typographic dash", Some('-')),
            // These have the order of ASCII, from `!` on.
            '\u{ff01}'..='\u{ff5e}' => ("a full-width character", char::from_u32(u32::from(character) - 0xfee0)),
            _ => return None,
        };
        Some(Self { character, kind, resembles })
    }

    #[must_use]
    pub fn message(self) -> String {
        format!("there is {} (U+{:04X}) here", self.kind, u32::from(self.character))
    }

    #[must_use]
    pub fn hint(self) -> String {
        match self.resembles {
            Some(' ') => "replace it with a normal space".to_owned(),
            Some(plain) => format!("replace it with `{plain}`"),
            None => "remove it".to_owned(),
        }
    }
}
