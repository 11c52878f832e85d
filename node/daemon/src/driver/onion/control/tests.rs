//! A control port of the tests' own: it answers as Tor does, or worse.

use std::fs;
use std::path::Path;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::{Control, MAX_LINES, OUR_PROOF, OnionError, TOR_PROOF, words_of};

const COOKIE: [u8; 32] = [7; 32];
const NONCE: [u8; 32] = [9; 32];

/// Opens a control port whose `AUTH` line is `auth`. After the connection the task returns the commands that came.
async fn tor(auth: String) -> (Control, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let serving = tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        let (read, mut write) = stream.into_split();
        let (mut commands, mut lines) = (Vec::new(), BufReader::new(read).lines());
        while let Ok(Some(command)) = lines.next_line().await {
            let words: Vec<&str> = command.split(' ').collect();
            let answer = match words[0] {
                "PROTOCOLINFO" => {
                    format!(
                        "250-PROTOCOLINFO 1\r\n250+LATER=\r\n250 not the end\r\n.\r\n250-{auth}\r\n250-VERSION Tor=\"0.4.8\"\r\n250 OK"
                    )
                }
                "AUTHCHALLENGE" => {
                    let proof = proof(TOR_PROOF, &hex::decode(words[2]).unwrap());
                    format!("250 AUTHCHALLENGE SERVERHASH={} SERVERNONCE={}", proof.to_uppercase(), hex::encode(NONCE))
                }
                "AUTHENTICATE" => "250 OK".to_owned(),
                "FLOOD" => "250-more\r\n".repeat(MAX_LINES + 1),
                _ => "510 Unrecognized command".to_owned(),
            };
            commands.push(command);
            write.write_all(format!("{answer}\r\n").as_bytes()).await.unwrap();
        }
        commands
    });
    (Control::connect(&address).await.unwrap(), serving)
}

fn proof(key: &[u8], nonce: &[u8]) -> String {
    let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(key).unwrap();
    hex::encode(mac.chain_update(COOKIE).chain_update(nonce).chain_update(NONCE).finalize().into_bytes())
}

/// As Tor writes a path.
fn quoted(path: &Path) -> String {
    let escape = |byte: u8| if byte.is_ascii() { char::from(byte).to_string() } else { format!("\\{byte:03o}") };
    format!("\"{}\"", path.to_str().unwrap().bytes().map(escape).collect::<String>())
}

/// The outcome of a log-in, and the commands without `PROTOCOLINFO`.
async fn log_in(auth: String, password: Option<&str>) -> (Result<(), OnionError>, Vec<String>) {
    let (mut control, serving) = tor(auth).await;
    let outcome = control.log_in(password).await;
    drop(control);
    (outcome, serving.await.unwrap().split_off(1))
}

#[test]
fn quoted_words_are_read_as_tor_writes_them() {
    let line = r#"METHODS=COOKIE COOKIEFILE="/home/j\303\274rgen/a \"b\"\\c\n" NEW="x y" z"#;
    let expected = ["METHODS=COOKIE", "COOKIEFILE=/home/jürgen/a \"b\"\\c\n", "NEW=x y", "z"];
    assert_eq!(words_of(line), expected);
    assert_eq!(words_of(r#"a="\"#), ["a=\\"]);
}

#[tokio::test]
async fn the_cookie_is_proved_and_not_sent() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("jürgen's cookie");
    fs::write(&path, COOKIE).unwrap();
    let auth = format!("AUTH METHODS=COOKIE,SAFECOOKIE,HASHEDPASSWORD COOKIEFILE={} NEWS=1", quoted(&path));
    let (outcome, commands) = log_in(auth, None).await;
    outcome.unwrap();
    let nonce = hex::decode(commands[0].strip_prefix("AUTHCHALLENGE SAFECOOKIE ").unwrap()).unwrap();
    assert_eq!(commands[1..], [format!("AUTHENTICATE {}", proof(OUR_PROOF, &nonce))]);

    // A program that names a file of which it does not know the content learns nothing.
    fs::write(&path, [8; 32]).unwrap();
    let (outcome, commands) = log_in(format!("AUTH METHODS=SAFECOOKIE COOKIEFILE={}", quoted(&path)), None).await;
    assert!(matches!(outcome, Err(OnionError::Stranger)) && commands.len() == 1, "{outcome:?}, {commands:?}");
}

#[tokio::test]
async fn only_cookies_are_sent() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("file");
    let auth = format!("AUTH METHODS=COOKIE COOKIEFILE={}", quoted(&path));
    for length in [0, 31, 33, 100_000] {
        fs::write(&path, vec![7; length]).unwrap();
        let (outcome, commands) = log_in(auth.clone(), None).await;
        assert!(matches!(outcome, Err(OnionError::NoCookie { .. })), "{length}: {outcome:?}");
        assert_eq!(commands, Vec::<String>::new());
    }
    let elsewhere = format!("AUTH METHODS=COOKIE COOKIEFILE={}", quoted(directory.path()));
    assert!(matches!(log_in(elsewhere, None).await.0, Err(OnionError::NoCookie { .. })));
    fs::write(&path, COOKIE).unwrap();
    assert_eq!(log_in(auth, None).await.1, [format!("AUTHENTICATE {}", hex::encode(COOKIE))]);
}

#[tokio::test]
async fn other_ways_to_log_in() {
    let (outcome, commands) = log_in("AUTH METHODS=HASHEDPASSWORD".to_owned(), Some("a \"b\"")).await;
    outcome.unwrap();
    assert_eq!(commands, [format!("AUTHENTICATE {}", hex::encode("a \"b\""))]);
    assert_eq!(log_in("AUTH METHODS=NULL".to_owned(), None).await.1, ["AUTHENTICATE"]);
    let (outcome, _) = log_in("AUTH METHODS=HASHEDPASSWORD".to_owned(), None).await;
    assert!(outcome.unwrap_err().to_string().contains("--tor-password"));
}

#[tokio::test]
async fn an_answer_without_an_end_is_refused() {
    let (mut control, _serving) = tor(String::new()).await;
    assert!(matches!(control.ask("FLOOD").await, Err(OnionError::Refused { .. })));
}

#[tokio::test]
async fn a_silent_control_connection_is_probed() {
    use rustix::net::sockopt::{socket_keepalive, tcp_keepidle};
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let control = super::Control::connect(&listener.local_addr().unwrap().to_string()).await.unwrap();
    assert!(socket_keepalive(control.stream()).unwrap());
    assert_eq!(tcp_keepidle(control.stream()).unwrap().as_secs(), 15);
}
