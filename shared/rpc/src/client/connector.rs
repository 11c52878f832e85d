//! Connects to `https://` with our own rules about certificates, for ureq.

use std::fmt;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};
use tally_tls::certificate::CertificateError;
use tally_tls::client::{Trust, configure, explain, is_distrust, unknown_server};
use tally_tls::first_contact::UnknownServer;
use ureq::Error;
use ureq::http::Uri;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, Transport, TransportAdapter,
};

/// Adds TLS to connections that want it.
#[derive(Debug)]
pub(super) struct TlsConnector {
    pub(super) trust: Arc<Trust>,
    /// The user's certificate, if it is the way to log in. It is read for each connection, and may be renewed.
    pub(super) certificate: Option<PathBuf>,
}

/// Why there is no TLS connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The server's certificate is not good.
    #[error("{reason}")]
    Distrust {
        reason: String,
        /// The server, if the user can still vouch for it.
        unknown: Option<UnknownServer>,
    },
    /// The user's certificate cannot be used.
    #[error(transparent)]
    OwnCertificate(CertificateError),
    #[error("{0}")]
    Other(String),
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        Error::Other(Box::new(failure))
    }
}

impl<In: Transport> Connector<In> for TlsConnector {
    type Out = Either<In, Encrypted>;

    fn connect(&self, details: &ConnectionDetails<'_>, chained: Option<In>) -> Result<Option<Self::Out>, Error> {
        let Some(transport) = chained else { return Ok(None) };
        if !details.needs_tls() {
            return Ok(Some(Either::A(transport)));
        }
        let config = configure(&self.trust, self.certificate.as_deref()).map_err(Failure::OwnCertificate)?;
        let name = ServerName::try_from(bare_host(details.uri).to_owned())
            .map_err(|error| Failure::Other(error.to_string()))?;
        let mut connection =
            ClientConnection::new(Arc::new(config), name).map_err(|error| Failure::Other(error.to_string()))?;
        let mut socket = TransportAdapter::new(transport.boxed(), Arc::clone(&details.current_time));
        socket.set_timeout(details.timeout);
        connection.complete_io(&mut socket).map_err(handshake_error)?;
        let (input, output) = (details.config.input_buffer_size(), details.config.output_buffer_size());
        let stream = StreamOwned::new(connection, socket);
        Ok(Some(Either::B(Encrypted { buffers: LazyBuffers::new(input, output), stream })))
    }
}

/// The socket's own errors, such as a timeout, arrive wrapped in an I/O error. They keep their kind.
fn handshake_error(error: std::io::Error) -> Error {
    match error.downcast::<Error>() {
        Ok(of_socket) => of_socket,
        Err(error) if is_distrust(&error) => {
            Failure::Distrust { reason: explain(&error), unknown: unknown_server(&error) }.into()
        }
        Err(error) => Failure::Other(explain(&error)).into(),
    }
}

/// The host without the brackets and the interface of an IPv6 address.
fn bare_host(uri: &Uri) -> &str {
    let host = uri.host().unwrap_or_default();
    let bare = host.trim_start_matches('[').split(['%', ']']).next().unwrap_or_default();
    if bare.parse::<Ipv6Addr>().is_ok() { bare } else { host }
}

/// `HOST:PORT` of a URL, under which its certificate is remembered.
pub(super) fn server_of(url: &str) -> String {
    let Ok(uri) = url.parse::<Uri>() else { return url.to_owned() };
    format!("{}:{}", uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(443))
}

/// A TLS connection.
pub(super) struct Encrypted {
    buffers: LazyBuffers,
    stream: StreamOwned<ClientConnection, TransportAdapter>,
}

impl fmt::Debug for Encrypted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Encrypted").finish_non_exhaustive()
    }
}

impl Transport for Encrypted {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.sock.set_timeout(timeout);
        Ok(std::io::Write::write_all(&mut self.stream, &self.buffers.output()[..amount])?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.sock.set_timeout(timeout);
        let amount = std::io::Read::read(&mut self.stream, self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}
