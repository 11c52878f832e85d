//! Chooses the room's address and its certificate, if the user has named none.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use tally_net::files::{self, Error, Layout};
use tally_net::testnet::Testnet;
use tally_net::web::THIS_MACHINE;
use tally_tls::certificate::{CertificateFiles, addresses_of};

use crate::access::ControlFile;
use crate::room::{ControlRoom, Opening};

/// A later `up` may let others look, and the certificate should name the addresses that they use then.
const EVERYWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

impl Opening {
    /// Makes the room speak TLS. Without a certificate of the user, it gets one in the network's directory.
    pub fn enable_tls(&mut self, layout: &Layout) -> Result<(), Error> {
        if self.certificate.is_some() {
            return Ok(());
        }

        let public_name = self.public.as_ref().map(|url| url.host_in_certificate().to_owned());
        let hosts: Vec<String> = addresses_of(EVERYWHERE).into_iter().chain(public_name).collect();
        self.certificate = Some(CertificateFiles::own(layout.dir(), "Tallystick testnet", &hosts)?);
        Ok(())
    }
}

impl ControlRoom {
    /// Opens the room where phones or an open page look for it: at the address of the class, or else at its last one.
    /// If another program uses that port, the room takes a free one.
    pub fn open_at_usual_address(opening: &Opening, net: &Arc<Testnet>) -> Result<ControlRoom, Error> {
        let open = |address| ControlRoom::open(address, opening.clone(), net);

        if let Some(class) = &opening.class
            && let Some(usual) = class.usual_address()
        {
            return match open(usual) {
                Err(Error::Web { .. }) => open(SocketAddr::new(usual.ip(), 0)),
                opened => opened,
            };
        }

        let Some(last) = ControlFile::last_address(&net.layout) else { return open(THIS_MACHINE) };
        match open(last) {
            Err(Error::Web { .. }) => {
                // A page that is still open may have sent the token to that program. Without the file, there will be a
                // new token.
                files::remove_if_there(&net.layout.room())?;
                open(THIS_MACHINE)
            }
            opened => opened,
        }
    }
}
