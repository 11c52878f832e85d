//! The certificate authorities that this system trusts, or those that `SSL_CERT_FILE` and `SSL_CERT_DIR` name instead.

use std::path::PathBuf;

/// The trusted certificates that could be loaded.
#[derive(Debug, Default)]
pub struct Authorities {
    /// Certificates in DER.
    pub certificates: Vec<Vec<u8>>,
    /// Files that may have more.
    pub files: Vec<PathBuf>,
    /// The error, if some certificates could not be loaded.
    pub error: Option<String>,
}

/// Asks the system's store.
#[cfg(not(target_os = "macos"))]
pub fn find() -> Authorities {
    let loaded = rustls_native_certs::load_native_certs();
    let certificates = loaded.certs.iter().map(|certificate| certificate.to_vec()).collect();
    Authorities { certificates, files: Vec::new(), error: loaded.errors.first().map(ToString::to_string) }
}

/// Uses the bundle that macOS keeps for its command line. The keychain would need Apple's frameworks, and only a Mac can
/// link those.
#[cfg(target_os = "macos")]
pub fn find() -> Authorities {
    let (file, directories) = (std::env::var_os("SSL_CERT_FILE"), std::env::var_os("SSL_CERT_DIR"));
    let file = file.map(PathBuf::from).or_else(|| directories.is_none().then(|| "/etc/ssl/cert.pem".into()));
    let entries = directories.iter().flat_map(std::env::split_paths).flat_map(std::fs::read_dir).flatten().flatten();
    Authorities { files: file.into_iter().chain(entries.map(|entry| entry.path())).collect(), ..Authorities::default() }
}
