//! TLS with the certificates of GlusterFS on this node.
//!
//! GlusterFS accepts any server that OpenSSL accepts, whatever its name. That includes self-signed certificates, those
//! of X.509 version 1, and lists of authorities that only OpenSSL reads. So OpenSSL judges each certificate here too,
//! and rustls checks that the server has its key.

use std::collections::BTreeSet;
use std::error::Error;
use std::fs;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use rustix::fs::{MemfdFlags, memfd_create};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls13_signature_with_raw_key};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};

use crate::volfile::Translator;

/// The chains that OpenSSL has accepted, each after the authorities of that time.
static ACCEPTED: Mutex<BTreeSet<Vec<u8>>> = Mutex::new(BTreeSet::new());

pub(crate) fn config(client: &Translator) -> Result<Arc<ClientConfig>, Box<dyn Error>> {
    let path = |option: &str, name: &str| {
        // The folder is chosen when GlusterFS is built.
        let built_in = Some(Path::new("/usr/lib/ssl").join(name)).filter(|it| it.exists());
        let named = client.option(&format!("transport.socket.ssl-{option}")).map(PathBuf::from);
        named.or(built_in).unwrap_or_else(|| Path::new("/etc/ssl").join(name))
    };
    #[allow(deprecated, reason = "the other provider needs cmake")]
    let provider = Arc::new(ring::default_provider());
    let chain = CertificateDer::pem_file_iter(path("own-cert", "glusterfs.pem"))?.collect::<Result<_, _>>()?;
    let key =
        provider.key_provider.load_private_key(PrivateKeyDer::from_pem_file(path("private-key", "glusterfs.key"))?)?;
    let verifier = Verifier {
        authorities: path("ca-list", "glusterfs.ca"),
        algorithms: provider.signature_verification_algorithms,
    };
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key))));
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

#[derive(Debug)]
struct Verifier {
    authorities: PathBuf,
    algorithms: WebPkiSupportedAlgorithms,
}

fn pem(certificate: &CertificateDer<'_>) -> String {
    let lines: Vec<String> = certificate.chunks(48).map(|it| BASE64.encode(it)).collect();
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
}

/// `chain` is in PEM, and begins with the certificate of the server.
fn require_trust(authorities: &Path, chain: &str) -> io::Result<()> {
    let mut accepted = ACCEPTED.lock().unwrap_or_else(PoisonError::into_inner);
    let case = [&fs::read(authorities)?, chain.as_bytes()].concat();
    if accepted.contains(&case) {
        return Ok(());
    }
    let mut file = fs::File::from(memfd_create("chain", MemfdFlags::CLOEXEC)?);
    file.write_all(chain.as_bytes())?;
    let path = format!("/proc/{}/fd/{}", process::id(), file.as_raw_fd());
    #[expect(clippy::disallowed_methods, reason = "this crate runs on the nodes")]
    let mut openssl = Command::new("openssl");
    openssl.args(["verify", "-auth_level", "2", "-purpose", "sslserver", "-trusted"]).arg(authorities).args([
        "-untrusted",
        &path,
        &path,
    ]);
    let output = openssl.output().map_err(|error| io::Error::other(format!("cannot run openssl: {error}")))?;
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        let reason = text.lines().find_map(|line| line.split_once("lookup: ")).map_or(text.trim(), |it| it.1);
        return Err(io::Error::other(format!("its certificate is not trusted: {reason}")));
    }
    accepted.insert(case);
    Ok(())
}

/// webpki reads a certificate of version 1 only as an anchor, whose key lacks the header of its sequence.
fn key_of(certificate: &CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'static>, rustls::Error> {
    let anchor = webpki::anchor_from_trusted_cert(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let key: &[u8] = &anchor.subject_public_key_info;
    let header: &[u8] = match u16::try_from(key.len()).map_err(|_| CertificateError::BadEncoding)?.to_be_bytes() {
        [0, low @ ..0x80] => &[0x30, low],
        [0, low] => &[0x30, 0x81, low],
        [high, low] => &[0x30, 0x82, high, low],
    };
    Ok([header, key].concat().into())
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let chain: String = [own].into_iter().chain(intermediates).map(pem).collect();
        require_trust(&self.authorities, &chain).map_err(|error| rustls::Error::General(error.to_string()))?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let key = key_of(certificate)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let mut algorithms = self.algorithms.mapping.iter().filter(|it| it.0 == signed.scheme).flat_map(|it| it.1);
        if algorithms.any(|it| key.verify_signature(*it, message, signed.signature()).is_ok()) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature_with_raw_key(message, &key_of(certificate)?, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
