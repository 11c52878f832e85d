//! A port on which nobody answers.

use std::net::{SocketAddr, TcpListener, TcpStream};

use socket2::{Domain, Socket, Type};

/// An address on this machine that refuses connections. While this value exists, the system gives its port
/// to nobody who asks for a free one.
///
/// One end of a connection holds the port. If the socket were only bound, macOS would let a connection time out
/// instead of refusing it.
#[derive(Debug)]
pub struct ClosedPort {
    holder: Socket,
    _other_end: TcpStream,
    pub address: SocketAddr,
}

impl ClosedPort {
    pub fn hold() -> ClosedPort {
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let holder = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        // Linux shares a port that `connect` has chosen with other connections.
        holder.bind(&any_port.into()).unwrap();
        let address = holder.local_addr().unwrap().as_socket().unwrap();

        let listener = TcpListener::bind(any_port).unwrap();
        holder.connect(&listener.local_addr().unwrap().into()).unwrap();
        // A node of another test may still dial an earlier owner of the listener's port.
        let is_holder = |stream: &TcpStream| stream.peer_addr().is_ok_and(|peer| peer == address);
        let other_end = listener.incoming().map(Result::unwrap).find(is_holder).unwrap();

        ClosedPort { holder, _other_end: other_end, address }
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Opens the port until the listener is dropped. So a server can stop and start again, and its port is never free.
    pub fn listen(&self) -> TcpListener {
        self.holder.set_reuse_address(true).unwrap();
        // The thread of a server that has just stopped may still have its listener.
        crate::until("the port can be opened", || TcpListener::bind(self.address).ok())
    }
}
