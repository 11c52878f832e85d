//! The book's examples of proxies in front of a node, each with the real proxy: a log-in, a full block, a long poll and a
//! WebSocket. The examples are the blocks `nginx,check`, `caddy,check` and `apache,check`, on whatever page.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustls::{ClientConnection, StreamOwned};
use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{BlockBuilder, allocations, split};
use tally_primitives::units::Height;
use tally_system::network::{Background, Net};
use tally_system::require;
use tally_testing::node::{DEADLINE, Place, TestNode, cookie, wait_for};
use tally_tls::certificate::CertificateFiles;
use tally_tls::client::{Trust, configure};
use tally_tls::first_contact::FirstContact;
use tally_tls::known::KnownServers;
use tungstenite::client::IntoClientRequest;
use tungstenite::{Message, WebSocket};

const NAME: &str = "node.example.org";

/// The block of the book with this mark.
fn example(mark: &str) -> String {
    let pages =
        tally_process::files::list_directory(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/src").as_ref()).unwrap();
    let pages = pages.iter().map(fs::DirEntry::path).filter(|path| path.extension().is_some_and(|kind| kind == "md"));
    let found = pages.filter_map(|path| {
        let text = fs::read_to_string(path).unwrap();
        let (_, block) = text.split_once(&format!("```{mark},check\n"))?;
        Some(block.split_once("```")?.0.to_owned())
    });
    let examples: Vec<String> = found.collect();
    assert_eq!(examples.len(), 1, "the book has one example for {mark}");
    examples.concat()
}

/// A proxy that runs as in the example, but for ports and files. It ends with the test.
struct Proxy {
    process: Child,
    port: u16,
    known: KnownServers,
    directory: PathBuf,
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn start(program: &str, place: &Place, node: &TestNode) -> Proxy {
    let directory = place.directory.path().join(program);
    fs::create_dir_all(&directory).unwrap();
    let files = CertificateFiles::own(&directory, "proxy", &[NAME.to_owned()]).unwrap();
    let known = KnownServers::new(directory.join("known"));
    // Another program may take the free port before the proxy does.
    let started = (0..5).find_map(|_| {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let text = example(program.trim_end_matches('2'))
            // First, because the other ports may have these digits.
            .replace("443", &port.to_string())
            .replace("127.0.0.1:29741", &node.file.rpc.to_string())
            .replace("127.0.0.1:29742", &node.file.web.unwrap().to_string())
            .replace("/etc/letsencrypt/live/node.example.org/fullchain.pem", files.certificate.to_str().unwrap())
            .replace("/etc/letsencrypt/live/node.example.org/privkey.pem", files.key.to_str().unwrap());
        let process = run(program, &directory, port, &text);
        let mut proxy = Proxy { process, port, known: known.clone(), directory: directory.clone() };
        wait_for("the proxy listens or ends", || {
            let is_ended = proxy.process.try_wait().unwrap().is_some();
            (is_ended || listens_on(proxy.process.id(), port)).then_some(())
        });
        proxy.process.try_wait().unwrap().is_none().then_some(proxy)
    });
    started.unwrap_or_else(|| panic!("{program} does not start: {:?}", fs::read_to_string(directory.join("output"))))
}

/// Whether this process listens on the port. A connection would also succeed if another program had taken it.
fn listens_on(pid: u32, port: u16) -> bool {
    const LISTENING: &str = "0A";
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let open: Vec<PathBuf> = files.filter_map(|file| fs::read_link(file.path()).ok()).collect();
    let sockets = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| fs::read_to_string(table).unwrap_or_default());
    sockets.concat().lines().any(|line| {
        let [_, address, _, state, _, _, _, _, _, inode, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return false;
        };
        address.ends_with(&format!(":{port:04X}"))
            && state == LISTENING
            && open.contains(&format!("socket:[{inode}]").into())
    })
}

/// Starts the program with what a system's own configuration has around such an example.
fn run(program: &str, directory: &Path, port: u16, example: &str) -> Child {
    let (file, home) = (directory.join("configuration"), directory.display());
    let (around, arguments): (String, &[&str]) = match program {
        "nginx" => (
            format!(
                "daemon off; master_process off; user root; pid {home}/pid; events {{}}\n\
                 http {{ access_log off; client_body_temp_path {home}/body; \
                 proxy_temp_path {home}/proxy; fastcgi_temp_path {home}/f; uwsgi_temp_path {home}/u; scgi_temp_path {home}/s;\n\
                 EXAMPLE }}"
            ),
            &["-e", "stderr", "-c"],
        ),
        "caddy" => (
            // With certificates of its own, it asks no authority.
            format!(
                "{{\n admin off\n local_certs\n skip_install_trust\n auto_https disable_redirects\n \
                 default_bind 127.0.0.1\n https_port {port}\n storage file_system {home}\n}}\nEXAMPLE"
            ),
            &["run", "--adapter", "caddyfile", "--config"],
        ),
        _ => {
            let modules = ["mpm_event", "authz_core", "socache_shmcb", "ssl", "proxy", "proxy_http"];
            let load = |name| format!("LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so\n");
            let around = format!(
                "ServerRoot {home}\nDefaultRuntimeDir {home}\nPidFile {home}/pid\nErrorLog {home}/log\nLogLevel info\nListen 127.0.0.1:{port}\n\
                 ServerName localhost\nUser www-data\nGroup www-data\nEXAMPLE"
            );
            (modules.map(load).concat() + &around, &["-X", "-f"])
        }
    };
    fs::write(&file, around.replace("EXAMPLE", example)).unwrap();
    let log = fs::File::create(directory.join("output")).unwrap();
    Command::new(require(&[program], program))
        .args(arguments)
        .arg(file)
        // Caddy saves its configuration there.
        .env("HOME", directory)
        .env_remove("XDG_CONFIG_HOME")
        .stdin(Stdio::null())
        .stderr(log)
        .spawn()
        .unwrap()
}

impl Proxy {
    fn connect(&self) -> StreamOwned<ClientConnection, TcpStream> {
        let known = Some(self.known.clone());
        let first_contact = FirstContact::Remember(|_| ());
        let trust = Trust { server: format!("{NAME}:{}", self.port), known, own: Box::new(|| None), first_contact };
        let config = Arc::new(configure(&Arc::new(trust), None).unwrap());
        let stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        StreamOwned::new(ClientConnection::new(config, NAME.try_into().unwrap()).unwrap(), stream)
    }

    fn log(&self) -> String {
        let logs = ["log", "output"].map(|name| fs::read_to_string(self.directory.join(name)).unwrap_or_default());
        logs.concat()
    }

    fn place(&self) -> String {
        format!("{NAME}:{}", self.port)
    }

    /// Sends a request as a browser or a program does. Returns the whole answer.
    fn ask(&self, request: &str, headers: &str, body: &str) -> String {
        let (place, length, mut stream) = (self.place(), body.len(), self.connect());
        let head = format!("{request} HTTP/1.1\r\nHost: {place}\r\nConnection: close\r\nContent-Length: {length}\r\n");
        // A proxy that refuses a body may close the connection before it has read everything.
        let _ = stream.write_all(format!("{head}{headers}\r\n{body}").as_bytes());
        let mut answer = Vec::new();
        let _ = stream.read_to_end(&mut answer);
        String::from_utf8_lossy(&answer).into_owned()
    }

    fn call(&self, authorization: &str, method: &str, params: &Value) -> Value {
        let body = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }).to_string();
        let headers = format!("Content-Type: application/json\r\nAuthorization: {authorization}\r\n");
        let answer = self.ask("POST /rpc/", &headers, &body);
        let body = answer.find('{').zip(answer.rfind('}')).map(|(begin, end)| &answer[begin..=end]);
        let value: Option<Value> = body.and_then(|body| serde_json::from_str(body).ok());
        value.unwrap_or_else(|| panic!("{method}: {answer}\n{}", self.log()))["result"].clone()
    }

    /// Asks for work that is better than the last, and waits for it.
    fn poll(&self, authorization: &str) -> Value {
        let template = self.call(authorization, "getblocktemplate", &json!([{}]));
        self.call(authorization, "getblocktemplate", &json!([{ "longpollid": template["longpollid"] }]))
    }
}

fn start_node(place: &Place) -> TestNode {
    let url = format!("https://{NAME}/");
    place
        .start("node", &["--web-listen", "127.0.0.1:0", "--web-closed", "--rpc-allow-host", NAME, "--public-url", &url])
}

fn carries_real_work(program: &str) {
    let place = Place::new(&params());
    let node = start_node(&place);
    let proxy = start(program, &place, &node);

    let token = String::from_utf8(place.offline("token", "node", &[]).stdout).unwrap();
    let browser = format!("Accept: text/html\r\nOrigin: https://{}\r\n", proxy.place());
    let form = format!("{browser}Content-Type: application/x-www-form-urlencoded\r\n");
    let answer = proxy.ask("POST /mempool", &form, &format!("token={}", token.trim())).to_lowercase();
    assert!(answer.starts_with("http/1.1 303 ") && answer.contains("; secure"), "{answer}");
    let pass = answer.split("set-cookie: ").nth(1).and_then(|rest| rest.split(';').next()).unwrap();
    assert!(!pass.is_empty());

    let (authorization, params) = (cookie(&node), params());
    let payment = split(&params, &allocations(&params)[0], 24_900, 1_000);
    let block = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS).with(payment).build();
    let hex = hex::encode(block.to_bytes());
    assert!((1_980_000..=2_000_000).contains(&hex.len()), "it is nearly full: {}", hex.len());
    assert_eq!(proxy.call(&authorization, "submitblock", &json!([hex])), Value::Null);
    assert_eq!(node.tip(), block.hash());

    std::thread::scope(|scope| {
        let polling = scope.spawn(|| proxy.poll(&authorization));
        wait_for("the poll ends", || {
            node.generate(1);
            polling.is_finished().then_some(())
        });
        assert!(polling.join().unwrap()["height"].as_u64() > Some(2));
    });

    let mut request = format!("wss://{}/rpc/", proxy.place()).into_client_request().unwrap();
    request.headers_mut().insert("authorization", authorization.parse().unwrap());
    let (mut socket, _) = tungstenite::client(request, proxy.connect()).map_err(|error| error.to_string()).unwrap();
    socket.send(Message::text(json!({ "id": 7, "method": "getblockhash", "params": [1] }).to_string())).unwrap();
    assert_eq!(answer_of(&mut socket)["result"], json!(block.hash()));
}

fn answer_of(socket: &mut WebSocket<StreamOwned<ClientConnection, TcpStream>>) -> Value {
    loop {
        if let Message::Text(text) = socket.read().unwrap() {
            return serde_json::from_str(&text).unwrap();
        }
    }
}

#[test]
fn the_example_for_nginx_carries_real_work() {
    carries_real_work("nginx");
}

#[test]
fn the_example_for_caddy_carries_real_work() {
    carries_real_work("caddy");
}

#[test]
fn the_example_for_apache_carries_real_work() {
    carries_real_work("apache2");
}

/// Without news, the node answers a long poll after a minute. Proxies usually end it just then.
#[test]
#[ignore = "takes several minutes"]
fn long_polls_outlast_the_proxies() {
    let place = Place::new(&params());
    let node = start_node(&place);
    let authorization = cookie(&node);
    std::thread::scope(|scope| {
        for proxy in ["nginx", "caddy", "apache2"].map(|program| start(program, &place, &node)) {
            let authorization = &authorization;
            scope.spawn(move || {
                for _ in 0..3 {
                    let begun = Instant::now();
                    assert_eq!(proxy.poll(authorization)["height"], json!(1));
                    assert!(begun.elapsed() >= Duration::from_secs(59), "the poll was not long");
                }
            });
        }
    });
}

#[test]
fn events_pass_a_plain_nginx_at_once() {
    let directory = tempfile::tempdir().unwrap();
    let net = Net::up(&directory.path().join("net"), &["--nodes", "2", "--hashrate", "0", "--made-for", "1k"]);

    // A socket in the test's directory cannot be taken, as a port can.
    let socket = directory.path().join("socket");
    let room = net.report["web"].as_str().unwrap().split('/').nth(2).unwrap();
    let server = format!("server {{ listen unix:{}; location / {{ proxy_pass http://{room}; }} }}", socket.display());
    let _proxy = Background(run("nginx", directory.path(), 0, &server));

    let mut stream = wait_for("nginx listens", || UnixStream::connect(&socket).ok());
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    stream.write_all(b"GET /api/events HTTP/1.0\r\n\r\n").unwrap();

    let first = BufReader::new(stream).lines().map(Result::unwrap).find(|line| line.starts_with("data: ")).unwrap();
    assert!(serde_json::from_str::<Value>(&first["data: ".len()..]).unwrap().is_array());
}
