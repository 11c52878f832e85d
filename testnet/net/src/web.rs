//! What the servers of a network share: addresses, certificates and tokens.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::Args as ClapArgs;
use tally_tls::certificate::CertificateFiles;

use crate::files::Error;

/// Completes an address of which only a part is given. Port 0 means any free port.
pub const THIS_MACHINE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

pub const TOKEN_BYTES: usize = 16;

/// The certificate of a page, from the user's files.
#[derive(Clone, Debug, ClapArgs)]
pub struct CertificateArgs {
    /// Encrypt the page (https://) with the certificate in this PEM file; when the file is renewed, it is read again
    #[arg(long, value_name = "FILE")]
    pub tls_certificate: Option<PathBuf>,
    /// PEM file with the key of that certificate [default: the certificate's file]
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    pub tls_key: Option<PathBuf>,
}

impl CertificateArgs {
    pub fn files(&self) -> Option<CertificateFiles> {
        let certificate = self.tls_certificate.clone()?;
        Some(CertificateFiles { key: self.tls_key.clone().unwrap_or_else(|| certificate.clone()), certificate })
    }
}

pub fn new_token() -> Result<String, Error> {
    let mut bytes = [0; TOKEN_BYTES];
    getrandom::fill(&mut bytes).map_err(Error::system("get random bytes"))?;
    Ok(hex::encode(bytes))
}

/// Reads a web address, without the part behind the `#`.
pub fn parse_url(text: &str) -> Result<String, String> {
    let address = text.split('#').next().unwrap_or_default();
    let is_web =
        ["https://", "http://"].iter().any(|start| address.strip_prefix(start).is_some_and(|rest| !rest.is_empty()));
    if is_web && address.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(address.to_owned());
    }
    Err("expected a web address, which begins with https:// or http://".to_owned())
}
