//! Checks the certificate authority of a user. Signatures, dates, sizes of keys and limits on names are not checked.

use crate::host::secrets::decoded_bytes;

/// The object identifiers of RFC 5280, in DER.
const KEY_USAGE: &[u8] = b"\x55\x1d\x0f";
const BASIC_CONSTRAINTS: &[u8] = b"\x55\x1d\x13";
const PURPOSES: &[u8] = b"\x55\x1d\x25";
const SERVER: &[u8] = b"\x2b\x06\x01\x05\x05\x07\x03\x01";
const CLIENT: &[u8] = b"\x2b\x06\x01\x05\x05\x07\x03\x02";
const SIGNS_CERTIFICATES: u8 = 0x04;

/// The contents of consecutive DER elements.
fn elements(mut bytes: &[u8]) -> Vec<&[u8]> {
    let next = || {
        let [_, first, rest @ ..] = bytes else { return None };
        let (digits, rest) = rest.split_at_checked(first.saturating_sub(0x80).into())?;
        let long = digits.iter().map(|digit| usize::from(*digit)).reduce(|length, digit| length << 8 | digit);
        let (content, rest) = rest.split_at_checked(long.unwrap_or((*first).into()))?;
        bytes = rest;
        Some(content)
    };
    std::iter::from_fn(next).collect()
}

fn first(bytes: &[u8]) -> &[u8] {
    elements(bytes).first().copied().unwrap_or_default()
}

struct X509<'a> {
    issuer: &'a [u8],
    subject: &'a [u8],
    public_key: &'a [u8],
    extensions: Vec<&'a [u8]>,
}

impl<'a> X509<'a> {
    fn parse(der: &'a [u8]) -> Option<Self> {
        let [_, _, _, issuer, _, subject, public_key, .., last] = elements(first(first(der)))[..] else { return None };
        Some(Self { issuer, subject, public_key, extensions: elements(first(last)) })
    }

    fn extension(&self, id: &[u8]) -> Option<&'a [u8]> {
        elements(self.extensions.iter().find(|it| first(it) == id)?).pop().map(first)
    }

    /// A private key for RSA or ECDSA contains its public key.
    fn belongs_to(&self, key: &[u8]) -> bool {
        self.public_key.rchunks(16).nth(1).is_some_and(|part| key.windows(16).any(|it| it == part))
    }

    fn may_sign(&self, authorities_below: usize) -> bool {
        let limits = self.extension(BASIC_CONSTRAINTS).map(elements).unwrap_or_default();
        !matches!(limits[..], [_, [most]] if usize::from(*most) < authorities_below)
            && !matches!(self.extension(KEY_USAGE), Some([_, bits, ..]) if bits & SIGNS_CERTIFICATES == 0)
    }
}

fn blocks(text: &str, kind: &str) -> Vec<Vec<u8>> {
    let parts = text.split("-----BEGIN ").filter_map(|block| block.split_once("-----"));
    parts
        .filter(|(label, _)| label.ends_with(kind))
        .filter_map(|(_, rest)| decoded_bytes(rest.split('-').next()?))
        .collect()
}

/// Fails if the text is no authority. Otherwise, returns why the certificates that it signs are invalid, if they are.
pub(super) fn check(text: &str) -> Result<Option<&'static str>, &'static str> {
    if !text.contains("-BEGIN CERTIFICATE-") {
        return Err("it has no certificate in PEM format");
    }
    if !text.contains("PRIVATE KEY-") || text.contains("ENCRYPTED") {
        return Err("it has no private key, or the key needs a passphrase");
    }
    let (certificates, key) = (blocks(text, "CERTIFICATE"), blocks(text, "PRIVATE KEY").concat());
    let all: Vec<X509<'_>> = certificates.iter().map(|der| X509::parse(der)).collect::<Option<_>>().unwrap_or_default();
    // A placeholder is enough for a simulated cluster. A short key, such as one for Ed25519, lacks its public part.
    if all.is_empty() || key.len() < 100 {
        return Ok(None);
    }
    let own = all.iter().find(|it| it.belongs_to(&key)).ok_or("its key does not belong to any of its certificates")?;
    if own.extension(BASIC_CONSTRAINTS).is_none_or(|limits| first(limits) != [0xff]) {
        return Err("the certificate of its key is not that of an authority");
    }
    let above = |below: &&X509<'_>| all.iter().find(|it| it.subject == below.issuer && it.subject != below.subject);
    let chain: Vec<_> = std::iter::successors(Some(own), above).take(all.len()).collect();
    if chain.iter().all(|it| it.issuer != it.subject) {
        return Err("it lacks a valid certificate of its root, or of an authority below that");
    }
    let permits =
        |purpose| chain.iter().filter_map(|it| it.extension(PURPOSES)).all(|it| elements(it).contains(&purpose));
    let conditions = [
        (
            chain.iter().zip(0..).all(|(it, below)| it.may_sign(below)),
            "it cannot sign a certificate: its chain forbids that",
        ),
        (permits(SERVER), "its certificates are not valid for a TLS server: unsuitable certificate purpose"),
        (permits(CLIENT), "its certificates are not valid for a TLS client: unsuitable certificate purpose"),
    ];
    Ok(conditions.into_iter().find(|(holds, _)| !holds).map(|(_, problem)| problem))
}
