//! Certificates with their keys, in PEM files.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use rcgen::{CertificateParams, DnType, KeyPair};
use rustls::client::verify_server_name;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{AlgorithmIdentifier, CertificateDer, PrivateKeyDer, ServerName, alg_id};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError as Refusal, Error};
use tally_primitives::hash::{Fingerprint, sha256};
use tally_primitives::parsing::text;
use tally_process::files::{self, Readers};
use webpki::EndEntityCert;

#[cfg(test)]
mod tests;

#[allow(deprecated, reason = "its successor, which quantum computers could not break, needs a far larger library")]
pub(crate) static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| Arc::new(ring::default_provider()));

/// A certificate with all that an authority sends along has a few thousand bytes.
const MAX_BYTES: u64 = 1 << 20;

/// The file with all authorities that browsers trust has 220 kB.
const MAX_AUTHORITIES_BYTES: u64 = 16 << 20;

/// The file of a server's own certificate, in its directory. Everybody may see it.
pub const CERTIFICATE_FILE: &str = "tls.crt";

/// The private key of that certificate.
pub const CERTIFICATE_KEY_FILE: &str = "tls.key";

/// Why a certificate cannot be used.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum CertificateError {
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("there is no certificate in {}: it must have a line `-----BEGIN CERTIFICATE-----`", path.display())]
    NoCertificate { path: PathBuf },
    #[error("there is no key in {}: it must have a line `-----BEGIN PRIVATE KEY-----`, without a passphrase", path.display())]
    NoKey { path: PathBuf },
    #[error("the certificate in {} cannot be used with its key: {reason}", path.display())]
    Unusable { path: PathBuf, reason: String },
    #[error("cannot write {}: {source}", path.display())]
    Unwritable { path: PathBuf, source: io::Error },
    #[error("cannot make a certificate: {0}")]
    NotMade(#[from] rcgen::Error),
}

/// The files of a certificate and its key, which may be the same file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate, and after it those of its authorities.
    pub certificate: PathBuf,
    /// The key, without a passphrase.
    pub key: PathBuf,
}

/// The content of both files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Content {
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl CertificateFiles {
    /// One file with both, which is how users keep theirs.
    pub fn one(path: &Path) -> CertificateFiles {
        CertificateFiles { certificate: path.to_owned(), key: path.to_owned() }
    }

    /// A server's own certificate for these names and addresses. If there is none in the directory, this makes it.
    ///
    /// It stays the same from start to start, because clients remember it. For names that it lacks, the file gets another
    /// one with the same key. New addresses do not reach it: clients that call an address do not say which one.
    pub fn own(directory: &Path, subject: &str, hosts: &[String]) -> Result<CertificateFiles, CertificateError> {
        let files = CertificateFiles {
            certificate: directory.join(CERTIFICATE_FILE),
            key: directory.join(CERTIFICATE_KEY_FILE),
        };
        let hosts: BTreeSet<&str> = hosts.iter().map(String::as_str).collect();
        if !files.certificate.exists() || !files.key.exists() {
            let all: BTreeSet<&str> = hosts.into_iter().chain(["localhost", "127.0.0.1", "::1"]).collect();
            let new = make(subject, all, KeyPair::generate()?)?;
            write(&files.key, &new.key, Readers::Owner)?;
            write(&files.certificate, &new.certificate, Readers::Everybody)?;
            return Ok(files);
        }
        files.add_names(subject, hosts)?;
        Ok(files)
    }

    /// Each further certificate has a subject of its own. Browsers refuse two with the same issuer and serial number (RFC
    /// 5280, 4.1.2.2), and OpenSSL looks only at the first of two with the same subject. Those that share both are replaced.
    ///
    /// Replacing the first certificate would change the fingerprint, and every client that knows it would refuse the
    /// server. So a client that calls a new name sees the certificate for that name, with the first one behind it. All
    /// other clients see only the first. A file that the operator names may also have several certificates of one key.
    fn add_names(&self, subject: &str, hosts: BTreeSet<&str>) -> Result<(), CertificateError> {
        let content = self.read()?;
        let known = self.chain(&content.certificate)?;
        let parsed: Vec<_> = known.iter().map(|one| EndEntityCert::try_from(one).ok()).collect();
        let number = |place: usize| parsed[place].as_ref().map(|one| (one.issuer(), one.serial()));
        let is_twin = |place: &usize| *place > 0 && number(*place).is_some() && number(*place) == number(0);
        let (twins, kept): (Vec<usize>, Vec<usize>) = (0..known.len()).partition(is_twin);
        let names_of_twins = twins.iter().flat_map(|place| &parsed[*place]).flat_map(|twin| twin.valid_dns_names());
        let is_name = |host: &str| matches!(ServerName::try_from(host), Ok(ServerName::DnsName(_)));
        let is_missing = |host: &&str| is_name(host) && !kept.iter().any(|place| is_for(&known[*place], host));
        let missing: BTreeSet<&str> = hosts.into_iter().chain(names_of_twins).filter(is_missing).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let key = KeyPair::from_pem(&String::from_utf8_lossy(&content.key))?;
        let more = make(&format!("{subject} {}", kept.len() + 1), missing, key)?.certificate;
        let in_pem =
            |place: &usize| pem::encode(&pem::Pem::new("CERTIFICATE", known[*place].to_vec())).replace('\r', "");
        write(&self.certificate, &(kept.iter().map(in_pem).collect::<String>() + &more), Readers::Everybody)
    }

    /// A new certificate for a user, with its key in the same file, which only its owner can read.
    pub fn for_user(path: &Path, user: &str) -> Result<CertificateFiles, CertificateError> {
        let new = make(user, BTreeSet::new(), KeyPair::generate()?)?;
        write(path, &(new.certificate + &new.key), Readers::Owner)?;
        Ok(CertificateFiles::one(path))
    }

    /// The fingerprint of the certificate. This needs no key.
    pub fn fingerprint(&self) -> Result<Fingerprint, CertificateError> {
        Ok(fingerprint(&self.chain(&read(&self.certificate, MAX_BYTES)?)?[0]))
    }

    pub(crate) fn read(&self) -> Result<Content, CertificateError> {
        Ok(Content { certificate: read(&self.certificate, MAX_BYTES)?, key: read(&self.key, MAX_BYTES)? })
    }

    /// The certificate with those of its authorities, and the key.
    pub(crate) fn parse(
        &self,
        content: &Content,
    ) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), CertificateError> {
        let chain = self.chain(&content.certificate)?;
        let keys = sections(&content.key, |label| label.ends_with("PRIVATE KEY"));
        // A key with a passphrase may stand beside one without.
        let key = PrivateKeyDer::pem_slice_iter(keys.as_bytes()).find_map(Result::ok).ok_or_else(|| {
            if keys.contains("ENCRYPTED") {
                bad_content(
                    &self.key,
                    "the key has a passphrase: write it without one, with `openssl pkey -in FILE -out NEW-FILE`",
                )
            } else {
                CertificateError::NoKey { path: self.key.clone() }
            }
        })?;
        Ok((chain, key))
    }

    /// Never empty. TLS can use the first certificate.
    fn chain(&self, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
        let chain = certificates(&self.certificate, pem)?;
        match find_flaw(&chain[0]) {
            Some(flaw) => {
                Err(bad_content(&self.certificate, &format!("TLS cannot use the certificate: {flaw}. Make a new one")))
            }
            None => Ok(chain),
        }
    }
}

fn bad_content(path: &Path, problem: &str) -> CertificateError {
    CertificateError::Unreadable { path: path.to_owned(), source: io::Error::new(io::ErrorKind::InvalidData, problem) }
}

/// The certificates of authorities in a file; never none.
#[cfg(feature = "client")]
pub(crate) fn read_authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    certificates(path, &read(path, MAX_AUTHORITIES_BYTES)?)
}

/// The certificates in the content of a file; never none.
fn certificates(path: &Path, content: &[u8]) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    // Windows exports a certificate in this form, which is what the lines of a PEM file stand for.
    if content.starts_with(&[0x30, 0x82]) {
        return Ok(vec![CertificateDer::from(content.to_vec())]);
    }
    let pem = sections(content, |label| label == "CERTIFICATE");
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let found = found.map_err(|_| bad_content(path, "the certificate is damaged: copy the whole file again"))?;
    if found.is_empty() { Err(CertificateError::NoCertificate { path: path.to_owned() }) } else { Ok(found) }
}

/// The sections of a PEM file with such labels, in the one form that all libraries read. Editors save such files in
/// several encodings, people indent them, and mail programs wrap their lines.
fn sections(content: &[u8], is_wanted: impl Fn(&str) -> bool) -> String {
    // Other programs add names in older encodings between the sections.
    let text = text::decode(content).unwrap_or_else(|_| String::from_utf8_lossy(content).into_owned());
    let sections = text.split("-----BEGIN ").skip(1).filter_map(|section| {
        let (label, rest) = section.split_once("-----").filter(|(label, _)| is_wanted(label))?;
        // Without its end, a section is damaged, and the reader must see that.
        let (body, end) = rest.split_once("-----END ").map_or((rest, ""), |(body, _)| (body, "-----END "));
        let end = if end.is_empty() { String::new() } else { format!("{end}{label}-----\n") };
        Some(format!("-----BEGIN {label}-----\n{}\n{end}", text::joined(body)))
    });
    sections.collect()
}

/// The public key of RSA with 2,048 bits has 292 bytes or more, in the form of certificates.
const MIN_RSA_BYTES: usize = 290;

/// Why nobody can prove with this certificate who they are, whoever has signed it.
fn find_flaw(certificate: &CertificateDer<'_>) -> Option<&'static str> {
    let key = match ParsedCertificate::try_from(certificate) {
        Ok(parsed) => parsed.subject_public_key_info(),
        Err(Error::InvalidCertificate(Refusal::BadEncoding)) => return Some("it is damaged, or another kind of file"),
        Err(_) => return Some("it has version 1 or 2, and must have version 3"),
    };
    let is_of = |kind: AlgorithmIdentifier| key.windows(kind.len()).any(|part| part == &*kind);
    let mut known = PROVIDER.signature_verification_algorithms.all.iter().map(|known| known.public_key_alg_id());
    if !known.any(is_of) {
        return Some("its key must be of the kind P-256, P-384, Ed25519 or RSA");
    }
    (is_of(alg_id::RSA_ENCRYPTION) && key.len() < MIN_RSA_BYTES).then_some("a key of RSA must have 2,048 bits or more")
}

fn read(path: &Path, max_bytes: u64) -> Result<Vec<u8>, CertificateError> {
    files::read(path, max_bytes).map_err(|source| CertificateError::Unreadable { path: path.to_owned(), source })
}

fn write(path: &Path, text: &str, readers: Readers) -> Result<(), CertificateError> {
    files::replace(path, text.as_bytes(), readers)
        .map_err(|source| CertificateError::Unwritable { path: path.to_owned(), source })
}

/// The fingerprint that `openssl x509 -fingerprint -sha256` and browsers show.
pub fn fingerprint(certificate: &CertificateDer<'_>) -> Fingerprint {
    Fingerprint::from_bytes(sha256(certificate))
}

/// Whether a certificate is for a server with this name.
pub(crate) fn is_for(certificate: &CertificateDer<'_>, host: &str) -> bool {
    let (certificate, name) = (ParsedCertificate::try_from(certificate), ServerName::try_from(host));
    matches!((certificate, name), (Ok(certificate), Ok(name)) if verify_server_name(&certificate, &name).is_ok())
}

/// The addresses at which others reach a server that listens there: all of this machine, if it listens at all.
pub fn addresses_of(listen: SocketAddr) -> Vec<String> {
    if !listen.ip().is_unspecified() {
        return vec![listen.ip().to_string()];
    }
    let is_lasting = |ip: &IpAddr| !matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    let all = if_addrs::get_if_addrs().unwrap_or_default().into_iter().map(|interface| interface.ip());
    all.filter(|ip| !ip.is_loopback() && is_lasting(ip)).map(|ip| ip.to_string()).collect()
}

/// A certificate that was just made, and its key, in PEM.
struct NewCertificate {
    certificate: String,
    key: String,
}

/// Makes a certificate that signs itself. `subject` is for people, and `hosts` are names and addresses of a server.
fn make(subject: &str, hosts: BTreeSet<&str>, key: KeyPair) -> Result<NewCertificate, CertificateError> {
    let mut params = CertificateParams::new(hosts.into_iter().map(str::to_owned).collect::<Vec<_>>())?;
    params.distinguished_name.push(DnType::CommonName, subject);
    let certificate = params.self_signed(&key)?;
    Ok(NewCertificate { certificate: certificate.pem(), key: key.serialize_pem() })
}

/// The part of rustls' checks that is the same for both ends: whether the other side has the key of its certificate.
macro_rules! check_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &rustls::pki_types::CertificateDer<'_>,
            signature: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
            rustls::crypto::verify_tls12_signature(
                message,
                certificate,
                signature,
                &$crate::certificate::PROVIDER.signature_verification_algorithms,
            )
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &rustls::pki_types::CertificateDer<'_>,
            signature: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
            rustls::crypto::verify_tls13_signature(
                message,
                certificate,
                signature,
                &$crate::certificate::PROVIDER.signature_verification_algorithms,
            )
        }

        fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
            $crate::certificate::PROVIDER.signature_verification_algorithms.supported_schemes()
        }
    };
}
pub(crate) use check_signatures;
