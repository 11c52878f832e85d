//! The certificate that a server shows. Its files are read again for each connection, so a renewed certificate needs no
//! restart.

use std::fmt;
use std::sync::{Arc, Mutex};

use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{DistinguishedName, Error, ServerConfig};
use tally_primitives::hash::Fingerprint;
use tally_primitives::sync::lock;

use crate::certificate::{
    CertificateError, CertificateFiles, Content, PROVIDER, check_signatures, fingerprint, is_for,
};

#[cfg(test)]
mod tests;

/// Called with the fingerprint of each renewed certificate.
type Renewed = Box<dyn Fn(Fingerprint) + Send + Sync>;

/// The certificate of a server.
pub struct ServerCertificate {
    files: CertificateFiles,
    renewed: Renewed,
    current: Mutex<Current>,
}

struct Current {
    /// What the files had when they were read last. They may be broken since.
    seen: Option<Content>,
    fingerprint: Fingerprint,
    configs: Configs,
}

/// The settings without and with the question for a client's certificate.
type Configs = [Arc<ServerConfig>; 2];

impl fmt::Debug for ServerCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerCertificate").field("files", &self.files).finish_non_exhaustive()
    }
}

impl ServerCertificate {
    /// Reads the files.
    pub fn open(files: CertificateFiles) -> Result<ServerCertificate, CertificateError> {
        let content = files.read()?;
        let (configs, fingerprint) = configure(&files, &content)?;
        let current = Mutex::new(Current { seen: Some(content), fingerprint, configs });
        Ok(ServerCertificate { files, renewed: Box::new(|_| ()), current })
    }

    /// Calls `renewed` before a client can see a new certificate.
    #[must_use]
    pub fn when_renewed(self, renewed: impl Fn(Fingerprint) + Send + Sync + 'static) -> ServerCertificate {
        ServerCertificate { renewed: Box::new(renewed), ..self }
    }

    /// The fingerprint of the certificate that clients see.
    pub fn fingerprint(&self) -> Fingerprint {
        lock(&self.current).fingerprint
    }

    /// The settings for the next connection. If the files are broken, the last good certificate stays.
    ///
    /// With `asks_clients`, users may show a certificate of their own. Browsers then ask people which one to take, so only
    /// servers with such users should do it.
    pub fn config(&self, asks_clients: bool) -> Arc<ServerConfig> {
        let mut current = lock(&self.current);
        let read = self.files.read();
        let content = read.as_ref().ok();
        if content == current.seen.as_ref() {
            return Arc::clone(&current.configs[usize::from(asks_clients)]);
        }
        // Not again until they change once more: one warning is enough.
        current.seen = content.cloned();
        match read.and_then(|content| configure(&self.files, &content)) {
            Ok((configs, fingerprint)) => {
                (current.configs, current.fingerprint) = (configs, fingerprint);
                (self.renewed)(fingerprint);
                tracing::info!(%fingerprint, "the certificate was renewed");
            }
            Err(error) => tracing::warn!(%error, "the new certificate cannot be used, so the old one stays"),
        }
        Arc::clone(&current.configs[usize::from(asks_clients)])
    }
}

fn configure(files: &CertificateFiles, content: &Content) -> Result<(Configs, Fingerprint), CertificateError> {
    let (chain, key) = files.parse(content)?;
    let fingerprint = fingerprint(&chain[0]);
    let unusable =
        |error: Error| CertificateError::Unusable { path: files.certificate.clone(), reason: error.to_string() };
    let certificates = Arc::new(Certificates::new(chain, key).map_err(unusable)?);
    let config = |asks_clients| {
        let builder =
            ServerConfig::builder_with_provider(Arc::clone(&PROVIDER)).with_safe_default_protocol_versions()?;
        let builder = match asks_clients {
            true => builder.with_client_cert_verifier(Arc::new(AnyClient)),
            false => builder.with_no_client_auth(),
        };
        let mut config = builder.with_cert_resolver(Arc::clone(&certificates) as _);
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    };
    Ok(([config(false).map_err(unusable)?, config(true).map_err(unusable)?], fingerprint))
}

/// The certificates of one key, each with those of its authorities.
#[derive(Debug)]
struct Certificates(Vec<Arc<CertifiedKey>>);

impl Certificates {
    fn new(chain: Vec<CertificateDer<'static>>, key: PrivateKeyDer<'static>) -> Result<Certificates, Error> {
        let key = PROVIDER.key_provider.load_private_key(key)?;
        let first = chain[0].clone();
        let mut all: Vec<CertifiedKey> = Vec::new();
        for certificate in chain {
            let own = CertifiedKey::new(vec![certificate.clone()], Arc::clone(&key));
            match (own.keys_match(), all.last_mut()) {
                (Ok(()), _) => all.push(own),
                (Err(_), Some(last)) => last.cert.push(certificate),
                (Err(error), None) => return Err(error),
            }
        }
        // Clients know the server by its first one.
        all.iter_mut().skip(1).for_each(|more| more.cert.push(first.clone()));
        Ok(Certificates(all.into_iter().map(Arc::new).collect()))
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, client: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let wanted = client.server_name().and_then(|name| self.0.iter().find(|one| is_for(&one.cert[0], name)));
        wanted.or(self.0.first()).cloned()
    }
}

/// Checks that a client has the key of its certificate. Whose it is, and whether the user may log in, the server decides
/// with each request: so a refusal can say why.
#[derive(Debug)]
struct AnyClient;

impl ClientCertVerifier for AnyClient {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    check_signatures!();
}
