//! What a proxy in front of a node answers in its place.

/// Why a proxy has not passed on a request of this many bytes, or its answer; `None` if the answer is the node's.
pub(super) fn explain(status: u16, answer: &[u8], request_bytes: usize) -> Option<String> {
    let is_page = answer.trim_ascii_start().starts_with(b"<");
    // The node answers these itself, too, and then says more.
    let reason = match status {
        413 if is_page || answer.is_empty() => format!(
            "a proxy in front of it refuses requests of {request_bytes} bytes (413): allow longer ones there, \
             such as with client_max_body_size 8m in nginx"
        ),
        502 => {
            "a proxy in front of it does not reach it (502): start the node, or check the address that the proxy connects to"
                .to_owned()
        }
        503 if is_page || answer.is_empty() => {
            "a proxy in front of it has no capacity for the request (503): try again later, or check the proxy".to_owned()
        }
        504 => "a proxy in front of it did not wait for the answer (504): let it wait longer, \
                such as with proxy_read_timeout 10m in nginx"
            .to_owned(),
        _ => return None,
    };
    Some(reason)
}
