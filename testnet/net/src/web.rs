//! What the servers of a network share: addresses, certificates and tokens.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::Args as ClapArgs;
use tally_process::files::shared_secret;
use tally_rpc::token::{KEY_BYTES, TokenKey};
use tally_testnet_core::topology;
use tally_tls::certificate::CertificateFiles;

use crate::files::{self, Error, Layout};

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

/// Gives all servers of the network the same key. Keeps the last one, so that tokens still open a network that was
/// stopped.
pub fn share_key(layout: &Layout, nodes: usize) -> Result<(), Error> {
    distribute(layout, nodes, &key(layout, |text| TokenKey::from_file(text).is_some())?)
}

/// Ends all tokens of the network.
pub fn revoke_all(layout: &Layout, nodes: usize) -> Result<(), Error> {
    distribute(layout, nodes, &key(layout, |_| false)?)
}

fn key(layout: &Layout, is_valid: impl Fn(&str) -> bool) -> Result<String, Error> {
    let mut random = [0; KEY_BYTES];
    getrandom::fill(&mut random).map_err(Error::system("get random bytes"))?;
    let path = layout.token_key();
    shared_secret(&path, &TokenKey::new(random).to_file(), is_valid).map_err(Error::file("use", path))
}

fn distribute(layout: &Layout, nodes: usize, key: &str) -> Result<(), Error> {
    for name in (0..nodes).map(topology::node_name) {
        files::make_private_directory(&layout.node_dir(&name))?;
        files::replace_private(&layout.node_token_key(&name), key)?;
    }
    Ok(())
}
