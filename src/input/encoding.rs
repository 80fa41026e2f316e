//! Finds the encoding of a file, and converts the file to UTF-8.

use encoding_rs::{DecoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// A file that its encoding does not allow.
pub(super) struct InvalidBytes {
    pub encoding: &'static str,
    /// The text up to the first invalid byte.
    pub before: String,
}

/// Decodes YAML, XML or JSON.
///
/// A byte order mark decides. Without one, the zero bytes of the first character show UTF-16 and UTF-32 (YAML 1.2,
/// section 5.2). The declaration of an XML file counts only if the file is not valid UTF-8, because pasting changes the
/// encoding of a text and keeps its declaration.
pub(super) fn decode(bytes: &[u8]) -> Result<String, InvalidBytes> {
    let text = match bytes {
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, 1..=0x7f, ..] => decode_utf32(bytes, "UTF-32BE", u32::from_be_bytes),
        [0xff, 0xfe, 0, 0, ..] | [1..=0x7f, 0, 0, 0, ..] => decode_utf32(bytes, "UTF-32LE", u32::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => decode_as(UTF_16BE, bytes),
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => decode_as(UTF_16LE, bytes),
        [0xef, 0xbb, 0xbf, ..] => decode_as(UTF_8, bytes),
        _ => decode_as(UTF_8, bytes).or_else(|invalid| decode_as(declared(bytes).ok_or(invalid)?, bytes)),
    };
    text.map(without_mark).map_err(|invalid| InvalidBytes { before: without_mark(invalid.before), ..invalid })
}

/// Decodes a password or a key. Only a byte order mark can change it.
///
/// A binary key can start like UTF-16 by chance, and converting it would give another key. Random bytes give almost no
/// ASCII characters, so such a file remains invalid.
pub(super) fn decode_secret(bytes: &[u8]) -> Result<String, InvalidBytes> {
    let has_mark = matches!(bytes, [0xfe, 0xff, ..] | [0xff, 0xfe, ..] | [0, 0, 0xfe, 0xff, ..]);
    let is_mostly_ascii = |text: &String| text.chars().filter(char::is_ascii).count() * 2 >= text.chars().count();
    match has_mark.then(|| decode(bytes)) {
        Some(Ok(text)) if is_mostly_ascii(&text) => Ok(text),
        _ => decode_as(UTF_8, bytes).map(without_mark),
    }
}

/// A program that takes a mark for text saves it behind a mark of its own, so there can be several.
fn without_mark(mut text: String) -> String {
    text.drain(..text.len() - text.trim_start_matches('\u{feff}').len());
    text
}

fn decode_as(encoding: &'static Encoding, bytes: &[u8]) -> Result<String, InvalidBytes> {
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    let mut text = String::with_capacity(capacity.unwrap_or_default());
    match decoder.decode_to_string_without_replacement(bytes, &mut text, true) {
        (DecoderResult::InputEmpty, _) => Ok(text),
        _ => Err(InvalidBytes { encoding: encoding.name(), before: text }),
    }
}

/// `encoding_rs` has no UTF-32.
fn decode_utf32(bytes: &[u8], encoding: &'static str, number: fn([u8; 4]) -> u32) -> Result<String, InvalidBytes> {
    let mut text = String::new();
    for unit in bytes.chunks(4) {
        match unit.try_into().ok().map(number).and_then(char::from_u32) {
            Some(c) => text.push(c),
            None => return Err(InvalidBytes { encoding, before: text }),
        }
    }
    Ok(text)
}

/// The encoding in `<?xml version="1.0" encoding="ISO-8859-1"?>`. Other text can come before that declaration.
fn declared(bytes: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(bytes.get(..4096).unwrap_or(bytes));
    let (declaration, _) = start.split_once("<?xml")?.1.split_once("?>")?;
    let label = declaration.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    // A declaration that is readable as ASCII is not in UTF-16, whatever it says.
    Encoding::for_label(label.as_bytes()).filter(|encoding| encoding.is_ascii_compatible())
}
