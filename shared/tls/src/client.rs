//! How a client checks a server's certificate, in this order:
//!
//! 1. It is the one that the node wrote into its own data directory, which the client can read.
//! 2. It is known for this server.
//! 3. No other one is known for this server, and the user or their token vouches for it.
//! 4. An authority that this machine trusts has signed it for the server's name.
//! 5. No other one is known for this server, and the client trusts on first use: see [`FirstContact`].
//!
//! Any other certificate is refused. Somebody may have put their own server between the client and the node. The same
//! holds if the client cannot read what it should know: the known servers, or the authorities that the user has named.

use std::path::Path;
use std::sync::Arc;
use std::{env, fmt, io};

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError as Refusal, ClientConfig, Error, OtherError, RootCertStore};
use tally_primitives::hash::Fingerprint;

use crate::certificate::{self, CertificateError, CertificateFiles, PROVIDER, check_signatures, fingerprint};
use crate::first_contact::{FirstContact, UnknownServer};
use crate::known::KnownServers;

/// What a client knows about one server.
pub struct Trust {
    /// `HOST:PORT`.
    pub server: String,
    /// What the user's programs remember.
    pub known: Option<KnownServers>,
    /// Reads the fingerprint that a node of this machine has written for its clients.
    pub own: Box<dyn Fn() -> Option<Fingerprint> + Send + Sync>,
    /// What happens if `known` has no line for the server.
    pub first_contact: FirstContact,
}

impl fmt::Debug for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Trust").field("server", &self.server).field("known", &self.known).finish_non_exhaustive()
    }
}

/// Why a server is not trusted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum Distrust {
    #[error(
        "its certificate is not the known one: somebody may read and change what you send. \
         If the server's owner confirms the new fingerprint {shown}, remove the line {server} from {file}"
    )]
    Changed { server: String, shown: Fingerprint, file: String },
    #[error(
        "nothing was sent, because {file} does not say clearly which certificate it must have: {reason}. \
         If the server's owner confirms the fingerprint {shown}, correct the file"
    )]
    Unreadable { shown: Fingerprint, file: String, reason: String },
    #[error(
        "its certificate is unknown, and without a home directory it cannot be remembered: \
         set HOME, or SSL_CERT_FILE to a file with the certificate"
    )]
    NoHome,
}

#[derive(Debug, thiserror::Error)]
#[error("its certificate is unknown, and so are the authorities that {variable} names: {reason}. Correct or unset it")]
struct NoAuthorities {
    variable: &'static str,
    reason: String,
}

/// The settings of a client, which may show a certificate of its own.
pub fn configure(trust: &Arc<Trust>, own: Option<&Path>) -> Result<ClientConfig, CertificateError> {
    let builder = ClientConfig::builder_with_provider(Arc::clone(&PROVIDER));
    let unusable = |path: Option<&Path>, error: Error| CertificateError::Unusable {
        path: path.unwrap_or(Path::new("")).to_owned(),
        reason: error.to_string(),
    };
    let builder = builder.with_safe_default_protocol_versions().map_err(|error| unusable(None, error))?;
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::clone(trust) as _);
    let Some(path) = own else {
        return Ok(builder.with_no_client_auth());
    };
    let files = CertificateFiles::one(path);
    let (chain, key) = files.parse(&files.read()?)?;
    builder.with_client_auth_cert(chain, key).map_err(|error| unusable(own, error))
}

/// Why a connection could not begin, without the words of the layers between.
pub fn explain(error: &io::Error) -> String {
    match error.get_ref().and_then(|error| error.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(Refusal::Other(OtherError(reason)))) => reason.to_string(),
        Some(Error::InvalidMessage(_)) => "it does not speak TLS: use http://".to_owned(),
        _ => error.to_string(),
    }
}

/// Whether the connection failed because the server is not trusted.
pub fn is_distrust(error: &io::Error) -> bool {
    let error = error.get_ref().and_then(|error| error.downcast_ref::<Error>());
    matches!(error, Some(Error::InvalidCertificate(_)))
}

/// The server, if the connection failed only because nobody has vouched for it.
pub fn unknown_server(error: &io::Error) -> Option<UnknownServer> {
    match error.get_ref()?.downcast_ref::<Error>()? {
        Error::InvalidCertificate(Refusal::Other(OtherError(reason))) => {
            reason.downcast_ref::<UnknownServer>().cloned()
        }
        _ => None,
    }
}

impl Trust {
    fn check(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        let shown = identity(certificate, chain);
        if (self.own)() == Some(shown) {
            return Ok(());
        }

        let path = self.known.as_ref().map(|known| known.path().to_owned());
        let known = self.known.as_ref().map(|known| known.find(&self.server)).transpose();
        let is_vouched_for = match &known {
            Ok(Some(known)) if !known.is_empty() => known.contains(&shown),
            Ok(_) => matches!(&self.first_contact, FirstContact::Check(vouches) if vouches(shown)),
            Err(_) => false,
        };
        if is_vouched_for || is_signed(certificate, chain, name, now)? {
            return Ok(());
        }

        let server = self.server.clone();
        let file = path.as_ref().map(|path| path.display().to_string()).unwrap_or_default();
        match (&known, &self.first_contact) {
            (Err(error), _) => Err(Distrust::Unreadable { shown, file, reason: error.to_string() }.into()),
            (Ok(Some(known)), _) if !known.is_empty() => Err(Distrust::Changed { server, shown, file }.into()),
            (Ok(Some(_)), FirstContact::Remember(tell)) => {
                self.remember(shown, *tell);
                Ok(())
            }
            (Ok(None), FirstContact::Remember(_)) => Err(Distrust::NoHome.into()),
            (Ok(_), _) => Err(UnknownServer { server, shown, file: path }.into()),
        }
    }

    fn remember(&self, shown: Fingerprint, tell: fn(&str)) {
        let Some(known) = &self.known else { return };
        let (server, file) = (&self.server, known.path().display());
        let (what, compare) = ("the certificate of", "compare its fingerprint with the one in the node's log");
        tell(&match known.add(server, shown) {
            Ok(()) => format!("{what} {server} is new, and {file} remembers it; {compare}: {shown}"),
            Err(error) => {
                format!("{what} {server} is new, and {file} cannot remember it ({error}); {compare}: {shown}")
            }
        });
    }
}

/// What clients remember of a server: its first certificate. It sends this one behind another with the same key, which has
/// the name that it is called by.
fn identity(certificate: &CertificateDer<'_>, chain: &[CertificateDer<'_>]) -> Fingerprint {
    let key = |one: &CertificateDer<'_>| ParsedCertificate::try_from(one).map(|one| one.subject_public_key_info()).ok();
    let first = chain.last().filter(|first| key(first).is_some_and(|first| Some(first) == key(certificate)));
    fingerprint(first.unwrap_or(certificate))
}

/// Whether an authority that this machine trusts has signed the certificate for this name.
fn is_signed(
    certificate: &CertificateDer<'_>,
    chain: &[CertificateDer<'_>],
    name: &ServerName<'_>,
    now: UnixTime,
) -> Result<bool, NoAuthorities> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities()?);
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&PROVIDER)).build();
    Ok(verifier.is_ok_and(|verifier| verifier.verify_server_cert(certificate, chain, name, &[], now).is_ok()))
}

/// The certificates of the authorities that this machine trusts, or of those that the user has named instead. A machine
/// may have none, but a name must lead to some.
fn authorities() -> Result<Vec<CertificateDer<'static>>, NoAuthorities> {
    const FILE: &str = "SSL_CERT_FILE";
    const DIRECTORY: &str = "SSL_CERT_DIR";
    let loaded = tally_process::system::authorities::find();
    let mut found: Vec<_> = loaded.certificates.into_iter().map(CertificateDer::from).collect();
    found.extend(loaded.files.iter().flat_map(|path| certificate::read_authorities(path)).flatten());
    if let Some(path) = env::var_os(FILE) {
        // The library passes over certificates that are indented or follow a byte order mark.
        let named = certificate::read_authorities(Path::new(&path));
        found.extend(named.map_err(|error| NoAuthorities { variable: FILE, reason: error.to_string() })?);
    }
    if found.is_empty() && env::var_os(DIRECTORY).is_some() {
        let reason = loaded.error.unwrap_or_else(|| "it has no certificates".to_owned());
        return Err(NoAuthorities { variable: DIRECTORY, reason });
    }
    Ok(found)
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.check(certificate, chain, name, now) {
            Ok(()) => Ok(ServerCertVerified::assertion()),
            Err(reason) => Err(Error::InvalidCertificate(Refusal::Other(OtherError(reason.into())))),
        }
    }

    check_signatures!();
}
