//! A port on which nobody answers.

use std::net::{SocketAddr, TcpListener};

use socket2::{Domain, Socket, Type};

/// An address on this machine that refuses connections. No other program can take it while this value exists.
#[derive(Debug)]
pub struct ClosedPort {
    socket: Socket,
    pub address: SocketAddr,
}

impl ClosedPort {
    pub fn hold() -> ClosedPort {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();

        let address = socket.local_addr().unwrap().as_socket().unwrap();
        ClosedPort { socket, address }
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Opens the port.
    pub fn listen(self) -> TcpListener {
        self.socket.listen(16).unwrap();
        self.socket.into()
    }
}
