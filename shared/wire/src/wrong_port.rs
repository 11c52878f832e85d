//! Recognises the first bytes of HTTP. A node has one port for peers and others for HTTP, and people mix them up.

/// The message for a peer connection that begins with these bytes, if they are HTTP or TLS.
pub(crate) const fn explain(start: [u8; 4]) -> Option<&'static str> {
    // A record of TLS begins with its type, and the major version 3.
    const TLS_ALERT: u8 = 21;
    const TLS_HANDSHAKE: u8 = 22;

    match &start {
        b"HTTP" | [TLS_ALERT, 3, ..] => Some(
            "the ports are mixed up: this address answers in HTTP or HTTPS, as a node's RPC port does; use that node's port for peers (its --listen)",
        ),
        b"GET " | b"POST" | b"HEAD" | b"OPTI" | [TLS_HANDSHAKE, 3, ..] => Some(
            "the ports are mixed up: a browser or an RPC client has connected to the port for peers; it needs the port of --web-listen or --rpc-listen",
        ),
        _ => None,
    }
}
