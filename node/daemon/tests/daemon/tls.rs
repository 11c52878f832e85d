//! RPC and the explorer with TLS: whom clients trust, who may log in, and what happens to renewed files.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use serde_json::Value;
use tally_node_core::testing::params;
use tally_primitives::hash::Fingerprint;
use tally_rpc::client::{Auth, Client, ClientError};
use tally_rpc::node_file::NodeFile;
use tally_rpc::token::{Claims, TOKEN_KEY_FILE, TokenKey, explain};
use tally_testing::node::{DEADLINE, Place, TestNode, program, stderr};
use tally_tls::certificate::{CERTIFICATE_FILE, CertificateFiles, fingerprint};
use tally_tls::client::{Trust, configure};
use tally_tls::first_contact::FirstContact;

use super::http::exchange;

/// A token that may look at everything.
fn token(place: &Place) -> Auth {
    let output = place.offline("token", "node", &[]);
    Auth::Token(String::from_utf8(output.stdout).unwrap().trim_end().to_owned())
}

/// The line that lets a user with a new certificate in.
fn user(name: &str, certificate: &Path) -> String {
    let output =
        program().args(["user", name, "--methods", "read", "--certificate"]).arg(certificate).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
}

fn refusal(client: &Client) -> String {
    client.block_count().expect_err("it is refused").to_string()
}

/// A token for the same node that carries this fingerprint, or none.
fn token_with(node: &TestNode, place: &Place, fingerprint: Option<Fingerprint>) -> String {
    let Auth::Token(made) = token(place) else { unreachable!("it is a token") };
    let claims = Claims { fingerprint, ..explain(&made).unwrap() };
    TokenKey::read(&node.data_dir.join(TOKEN_KEY_FILE)).unwrap().sign(&claims).unwrap()
}

const OTHER: Fingerprint = Fingerprint::from_bytes([7; 32]);

#[test]
fn a_token_vouches_for_its_node() {
    let place = Place::new(&params());
    place.start("node", &["--tls"]).stop();
    let of_stopped_node = token(&place);
    let node = place.start("node", &["--tls"]);
    let known = place.directory.path().join("known-servers");

    for auth in [of_stopped_node, token(&place)] {
        assert!(Client::new(node.file.rpc_url(), auth).remembering_in(known.clone()).block_count().is_ok());
    }
    assert!(!known.exists(), "the token vouches each time");
}

#[test]
fn another_known_certificate_overrules_token_and_user() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls"]);
    let known = place.directory.path().join("known-servers");
    fs::write(&known, format!("{} {OTHER}\n", node.file.rpc)).unwrap();

    let client = Client::new(node.file.rpc_url(), token(&place)).remembering_in(known.clone()).asking(|_| true);
    assert!(matches!(client.block_count(), Err(ClientError::Untrusted { .. })));

    let error = refusal(&client);
    let fingerprint = node.file.certificate.unwrap();
    let way_out =
        format!("the new fingerprint {fingerprint}, remove the line {} from {}", node.file.rpc, known.display());
    assert!(error.contains(&way_out), "{error}");
}

#[test]
fn an_unknown_server_needs_the_printed_line() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls"]);
    let fingerprint = node.file.certificate.unwrap();
    assert!(node.log().contains(&fingerprint.to_string()), "its owner can compare the fingerprint");

    // An old token has no fingerprint, and behind a proxy a token has another one.
    for in_token in [None, Some(OTHER)] {
        let home = tempfile::tempdir().unwrap();
        let mut command = program();
        command.arg("rpc").args(place.location("elsewhere")).args(["--url", &node.file.rpc_url(), "getblockcount"]);
        command.env("HOME", home.path()).env("TALLY_RPC_TOKEN", token_with(&node, &place, in_token));

        let refused = command.output().unwrap();
        assert_eq!(refused.status.code(), Some(4), "{refused:?}");
        let message = stderr(&refused);
        let line = message.lines().last().unwrap();
        assert_eq!(line.trim(), format!("{} {fingerprint}", node.file.rpc));

        // This fails if the client has remembered the server.
        fs::create_dir(home.path().join(".tallystick")).unwrap();
        fs::write(home.path().join(".tallystick/known-servers"), line).unwrap();
        assert_eq!(command.output().unwrap().stdout, b"0\n");
    }
}

#[test]
fn the_users_answer_holds_without_a_file() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls"]);
    let auth = Auth::Token(token_with(&node, &place, None));
    let client = Client::new(node.file.rpc_url(), auth).remembering_in(place.directory.path().join("known-servers"));

    client.ask_now(DEADLINE, |_| false);
    assert!(matches!(client.block_count(), Err(ClientError::Untrusted { .. })));

    client.ask_now(DEADLINE, |_| true);
    assert!(client.block_count().is_ok());
}

#[test]
fn the_command_line_needs_no_option_for_the_own_node() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls"]);
    let ask = |more: &[&str]| {
        let mut command = program();
        command.arg("rpc").args(place.location("node")).args(more).env("HOME", place.directory.path());
        command.output().unwrap()
    };
    assert_eq!(ask(&["getblockcount"]).stdout, b"0\n");
    let plain = ask(&["--url", &node.file.rpc.to_string(), "getblockcount"]);
    assert!(stderr(&plain).contains(&format!("this server only speaks TLS: use {}", node.file.rpc_url())), "{plain:?}");
    // A certificate that this machine trusts anyway.
    let url = format!("https://localhost:{}", node.file.rpc.port());
    let elsewhere = place.data_dir("elsewhere");
    let mut signed = program();
    signed.args(["rpc", "--network"]).arg(&place.network).arg("--data-dir").arg(&elsewhere).args([
        "--url",
        &url,
        "getblockcount",
    ]);
    signed.env("HOME", place.directory.path()).env("SSL_CERT_FILE", node.data_dir.join(CERTIFICATE_FILE));
    let token = token_with(&node, &place, None);
    assert_eq!(signed.env("TALLY_RPC_TOKEN", token).output().unwrap().stdout, b"0\n");
    assert!(!place.directory.path().join(".tallystick").exists(), "nothing had to be remembered");
}

#[test]
fn nothing_is_sent_if_the_authorities_cannot_be_read() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls"]);
    let token = token_with(&node, &place, None);
    let missing = place.directory.path().join("missing.pem");
    for (variable, path) in [("SSL_CERT_FILE", &missing), ("SSL_CERT_FILE", &place.network), ("SSL_CERT_DIR", &missing)]
    {
        let mut command = program();
        command.arg("rpc").args(place.location("elsewhere")).args(["--url", &node.file.rpc_url(), "getblockcount"]);
        command.env("HOME", place.directory.path()).env("TALLY_RPC_TOKEN", &token);
        command.env_remove("SSL_CERT_FILE").env_remove("SSL_CERT_DIR").env(variable, path);
        let refused = command.output().unwrap();
        assert_eq!(refused.status.code(), Some(4), "{refused:?}");
        assert!(stderr(&refused).contains(&format!("the authorities that {variable} names")), "{refused:?}");
        assert!(!place.directory.path().join(".tallystick").exists(), "the server is not remembered");
    }
}

#[test]
fn plain_http_learns_the_way_out() {
    let place = Place::new(&params());
    let node = place.start("node", &["--tls", "--web-listen", "127.0.0.1:0"]);
    for address in [node.file.rpc, node.file.web.unwrap()] {
        let answer = exchange(address, format!("GET / HTTP/1.1\r\nHost: {address}\r\n\r\n"));
        assert!(answer.starts_with("HTTP/1.1 426 "), "{answer}");
        assert!(answer.ends_with(&format!("this server only speaks TLS: use https://{address}\n")), "{answer}");
    }
    let plain = place.start("plain", &[]);
    let error = refusal(&Client::new(format!("https://{}", plain.file.rpc), Auth::None));
    assert!(error.contains("it does not speak TLS: use http://"), "{error}");
}

#[test]
fn a_certificate_logs_its_user_in() {
    let place = Place::new(&params());
    let [known, stranger] = ["bob.pem", "eve.pem"].map(|name| place.directory.path().join(name));
    let line = user("bob", &known);
    let node = place.start("node", &["--tls", "--rpc-auth", &line]);
    let directory = node.data_dir.clone();
    let client = |certificate: &Path| {
        Client::new(node.file.rpc_url(), Auth::Certificate(certificate.to_owned())).trusting_node_in(&directory)
    };
    assert!(client(&known).block_count().is_ok());
    let error = client(&known).call::<Value>("stop", vec![]).unwrap_err().to_string();
    assert!(error.contains("\"bob\" may not call stop, only: read"), "{error}");

    let fingerprint = user("eve", &stranger).split(['$', ' ']).nth(1).unwrap().to_owned();
    let error = refusal(&client(&stranger));
    let way_out =
        format!("the certificate {fingerprint} is not known here: the node's owner lets it in with `node user");
    assert!(error.contains(&way_out), "{error}");
    let error = refusal(&Client::new(node.file.rpc.to_string(), Auth::Certificate(known)));
    assert!(error.contains("use https://"), "{error}");
    // Others log in as before.
    assert_eq!(node.height().get(), 0);
}

/// Connects as `curl --cacert tls.crt https://NAME` does. Returns the first certificate that the node shows.
#[allow(deprecated, reason = "its successor needs a far larger library")]
fn shows_good_certificate(node: &TestNode, name: &'static str) -> Result<Fingerprint, String> {
    let mut roots = RootCertStore::empty();
    let trusted = CertificateDer::pem_file_iter(node.data_dir.join(CERTIFICATE_FILE)).unwrap();
    roots.add_parsable_certificates(trusted.map(Result::unwrap));
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
    let mut connection = ClientConnection::new(config, name.try_into().unwrap()).unwrap();
    connection.complete_io(&mut TcpStream::connect(node.file.rpc).unwrap()).map_err(|error| error.to_string())?;
    Ok(fingerprint(&connection.peer_certificates().unwrap()[0]))
}

#[test]
fn the_certificate_names_what_people_use() {
    let place = Place::new(&params());
    let web_host = if super::has_many_loopback_addresses() { "127.0.0.2" } else { "127.0.0.1" };
    let web = format!("{web_host}:0");
    let start = |more: &[&str]| place.start("node", &[&["--tls", "--web-listen", &web], more].concat());
    let node = start(&[]);
    let first = node.file.certificate.unwrap();
    for name in ["127.0.0.1", web_host, "localhost"] {
        assert_eq!(shows_good_certificate(&node, name), Ok(first), "{name}");
    }
    assert!(shows_good_certificate(&node, "node.example").is_err());
    node.stop();

    let node = start(&["--rpc-allow-host", "node.example", "--public-url", "https://front.example/tally/"]);
    assert_eq!(node.file.certificate, Some(first), "clients know it");
    assert_eq!(shows_good_certificate(&node, web_host), Ok(first));
    for name in ["node.example", "front.example"] {
        assert!(shows_good_certificate(&node, name).is_ok_and(|shown| shown != first), "{name}");
    }
    // Our clients know the node by its first certificate, whatever name they call.
    let trust = Trust {
        server: String::new(),
        known: None,
        own: Box::new(move || Some(first)),
        first_contact: FirstContact::Refuse,
    };
    let config = Arc::new(configure(&Arc::new(trust), None).unwrap());
    let mut connection = ClientConnection::new(config, "node.example".try_into().unwrap()).unwrap();
    assert!(connection.complete_io(&mut TcpStream::connect(node.file.rpc).unwrap()).is_ok());
}

/// The certificate that a new connection gets, which must also be in the node's file for its clients.
fn shown(node: &TestNode) -> Fingerprint {
    assert!(node.new_client().block_count().is_ok());
    NodeFile::read(&node.data_dir).unwrap().certificate.unwrap()
}

#[test]
fn renewed_files_need_no_restart() {
    let place = Place::new(&params());
    let path = place.directory.path().join("server.pem");
    let first = CertificateFiles::for_user(&path, "first").unwrap().fingerprint().unwrap();
    let node = place.start("node", &["--tls-certificate", path.to_str().unwrap()]);
    assert_eq!(shown(&node), first);
    let second = CertificateFiles::for_user(&path, "second").unwrap().fingerprint().unwrap();
    assert_ne!(first, second);
    assert_eq!(shown(&node), second);

    for broken in ["", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"] {
        fs::write(&path, broken).unwrap();
        assert_eq!(shown(&node), second);
    }
    fs::remove_file(&path).unwrap();
    assert_eq!(shown(&node), second);
    let log = node.log();
    assert_eq!(log.matches("the new certificate cannot be used, so the old one stays").count(), 3, "{log}");
    assert!(!node.data_dir.join(CERTIFICATE_FILE).exists());
    let third = CertificateFiles::for_user(&path, "third").unwrap().fingerprint().unwrap();
    assert_eq!(shown(&node), third);
}

#[test]
fn a_certificate_without_its_key_stops_the_start() {
    let place = Place::new(&params());
    let [one, other] = ["one.pem", "other.pem"].map(|name| place.directory.path().join(name));
    for path in [&one, &other] {
        CertificateFiles::for_user(path, "server").unwrap();
    }
    for (certificate, key, problem) in [
        (&one, &other, "cannot be used with its key"),
        (&one, &place.network, "there is no key in"),
        (&place.network, &one, "there is no certificate in"),
    ] {
        let [certificate, key] = [certificate, key].map(|path| path.to_str().unwrap());
        let output = place.offline(
            "run",
            "node",
            &[
                "--tls-certificate",
                certificate,
                "--tls-key",
                key,
                "--listen",
                "127.0.0.1:0",
                "--rpc-listen",
                "127.0.0.1:0",
            ],
        );
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(stderr(&output).contains(problem), "{output:?}");
    }
}
