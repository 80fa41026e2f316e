//! Tests of encodings and size limits.

use super::*;

/// `text` in each form of Unicode, with and without a byte order mark.
pub(crate) fn in_every_encoding(text: &str) -> Vec<Vec<u8>> {
    [text.to_owned(), format!("\u{feff}{text}")].iter().flat_map(|text| encoded(text)).collect()
}

fn encoded(text: &str) -> [Vec<u8>; 5] {
    [
        text.into(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        text.chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
        text.chars().map(u32::from).flat_map(u32::to_be_bytes).collect(),
    ]
}

#[test]
fn every_form_of_unicode_and_every_line_end_gives_the_same_text() {
    for line_end in ["\n", "\r\n", "\r"] {
        for bytes in in_every_encoding(&"a: ä€🧱\nb: c\n".replace('\n', line_end)) {
            assert_eq!(decode(&bytes, InputKind::Spec).as_deref(), Ok("a: ä€🧱\nb: c\n"), "{bytes:x?}");
        }
    }
    assert_eq!(decode("\u{feff}\u{feff}a".as_bytes(), InputKind::SavedPlan).as_deref(), Ok("a"));
}

#[test]
fn a_declared_encoding_counts_unless_the_file_is_valid_utf8() {
    for (label, bytes, expected) in [
        ("\"ISO-8859-1\"", &b"\xe4"[..], "ä"),
        (" 'iso-8859-15'", b"\xa4", "€"),
        ("\"windows-1251\"", b"\xe4", "д"),
        ("\"Shift_JIS\"", b"\x95\x5c", "表"),
        ("\"ISO-8859-1\"", "ä".as_bytes(), "ä"),
        ("\"UTF-16\"", "ä".as_bytes(), "ä"),
    ] {
        let start = format!("$ cat a.xml\n<?xml version=\"1.0\" encoding={label}?>\n");
        let text = decode(&[start.as_bytes(), bytes].concat(), InputKind::Configuration);
        assert_eq!(text, Ok(start + expected));
    }
}

#[test]
fn invalid_bytes_are_reported_with_the_encoding_and_the_text_before_them() {
    for (bytes, encoding, before) in [
        (&b"a\r\nb\xe4c"[..], "UTF-8", "a\nb"),
        (b"<?xml encoding='x'?>\xe4", "UTF-8", "<?xml encoding='x'?>"),
        (b"\xff\xfea\0\n", "UTF-16LE", "a"),
        (b"\0\0\0a\xff\xff\xff\xff", "UTF-32BE", "a"),
    ] {
        assert_eq!(decode(bytes, InputKind::Spec), Err(DecodeError::Invalid { encoding, before: before.to_owned() }));
    }
}

#[test]
fn a_secret_loses_only_its_byte_order_mark() {
    for bytes in encoded("\u{feff}pässword \r\n") {
        assert_eq!(decode(&bytes, InputKind::Secret).as_deref(), Ok("pässword \r\n"));
    }
    assert_eq!(decode(b"a\0b\0", InputKind::Secret).as_deref(), Ok("a\0b\0"));
    assert!(decode(b"\xff\xfe\x41\x93\x07\x5c\xe2\x6b", InputKind::Secret).is_err(), "a binary key is not UTF-16");
}

#[test]
fn an_endless_file_is_refused() {
    for (kind, limit) in [(InputKind::Spec, 1), (InputKind::Configuration, 16), (InputKind::SavedPlan, 128)] {
        let error = read(Path::new("/dev/zero"), kind).unwrap_err();
        assert_eq!(error.to_string(), format!("/dev/zero is larger than {limit} MiB"));
    }
    assert!(decode(&vec![b'a'; 65_536], InputKind::Secret).is_ok());
    assert_eq!(decode(&vec![b'a'; 65_537], InputKind::Secret), Err(DecodeError::TooLarge));
}
