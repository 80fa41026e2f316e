//! Simulates bricklayer's scripts that write and check secrets. `src/tools/secrets/README.md` describes their output.

use super::files;
use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

/// Simulates the script `write-secret PATH MODE [base64]`, which writes a secret from standard input to a file.
pub fn write_secret(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mode, encoding @ ..] = call.args else { return failed(2, "write-secret: PATH MODE\n") };
    let text = match encoding {
        [] => call.stdin.to_owned(),
        ["base64"] => match decoded(call.stdin) {
            Some(text) => text,
            None => return failed(1, "base64: invalid input\n"),
        },
        [other, ..] => return failed(1, format!("{other} is not a known format of secrets\n")),
    };
    if let Some((folder, _)) = path.rsplit_once('/') {
        world.node_mut(at).make_directories(folder);
    }
    files::write_file(world, at, &Call { args: &[path, mode], stdin: &text })
}

/// Simulates the script `check-secret PATH MODE`, which compares a file with the secret on standard input.
pub fn check_secret(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mode, encoding @ ..] = call.args else { return failed(2, "check-secret: PATH MODE\n") };
    let expected = if encoding.is_empty() { Some(call.stdin.to_owned()) } else { decoded(call.stdin) };
    printed(match world.nodes[at].files.get(*path) {
        None if world.nodes[at].is_directory(path) => "differs\n",
        None => "absent\n",
        Some(file) => {
            let same = Some(&file.text) == expected.as_ref()
                && file.mode == mode.trim_start_matches('0')
                && file.owner == "root:root";
            if same { "same\n" } else { "differs\n" }
        }
    })
}

/// Decodes base64. Simulated files contain only text, so other data becomes one character for each byte.
pub(crate) fn decoded(text: &str) -> Option<String> {
    let text = String::from_utf8(decoded_bytes(text)?);
    Some(text.unwrap_or_else(|error| error.into_bytes().iter().map(|b| char::from(*b)).collect()))
}

pub(crate) fn decoded_bytes(text: &str) -> Option<Vec<u8>> {
    let digit = |b: u8| match b {
        b'A'..=b'Z' => Some(b - b'A'),
        b'a'..=b'z' => Some(b - b'a' + 26),
        b'0'..=b'9' => Some(b - b'0' + 52),
        b'+' => Some(62),
        b'/' => Some(63),
        _ => None,
    };
    let packed: Vec<u8> = text.bytes().filter(|b| !b.is_ascii_whitespace() && *b != b'=').collect();
    let mut bytes = Vec::new();
    for chunk in packed.chunks(4) {
        let mut bits = 0_u32;
        for b in chunk {
            bits = bits << 6 | u32::from(digit(*b)?);
        }
        bits <<= 6 * (4 - u32::try_from(chunk.len()).ok()?);
        bytes.extend(bits.to_be_bytes().iter().skip(1).take(chunk.len() - 1));
    }
    Some(bytes)
}
