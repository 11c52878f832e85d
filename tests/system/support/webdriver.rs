//! Controls a browser: the parts of W3C WebDriver that these tests need, by HTTP to the driver of its engine.

use std::io::{BufRead, BufReader, Read};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_testing::skip::find_tool;
use tempfile::TempDir;
use ureq::Agent;

use crate::require;

/// The key under which WebDriver names an element (W3C WebDriver, section 12.2).
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";
/// What chromedriver prints if another program uses its port in the other address family.
const PORT_TAKEN: &str = "port not available";
/// How often we start a driver again to get a free port.
const STARTS: usize = 10;
/// For starting a browser while the machine is busy with other tests.
const START_LIMIT: Duration = Duration::from_secs(120);
/// How often we ask whether a driver listens that does not say so.
const PAUSE: Duration = Duration::from_millis(20);
/// Chromium draws parts of its own window as web pages, and prepares them at its start. That would be half of the start's processor time.
const UNSEEN_PAGES: &str = "InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess,WebUIOmniboxAimPopup,WebUIOmniboxPopup,WebUIReloadButton";
const WIDTH: u32 = 1400;
const HEIGHT: u32 = 1000;
/// Of that height, Chromium's own bars take this much.
const BARS_HEIGHT: u32 = 143;
/// Chromium's engine without the browser around it. It needs much less processor time, but has no preferences.
const HEADLESS_SHELL: &str = "chromium-headless-shell";

/// What draws the pages and runs their scripts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    Chromium,
    Firefox,
    /// The engine of Safari, in the small browser of WebKitGTK.
    WebKit,
}

impl Engine {
    /// The names of its browser and of its driver, and the packages with them.
    fn programs(self) -> (&'static [&'static str], &'static str, &'static str) {
        match self {
            Engine::Chromium => {
                (&["chromium", "chromium-browser", "google-chrome"], "chromedriver", "chromium chromium-driver")
            }
            Engine::Firefox => {
                (&["firefox-esr", "firefox"], "geckodriver", "firefox-esr, and then cargo install geckodriver")
            }
            // The driver starts its browser by itself, which needs a screen.
            Engine::WebKit => (&["Xvfb"], "WebKitWebDriver", "webkit2gtk-driver xvfb"),
        }
    }
}

/// A browser window. Dropping it ends the browser and its driver, and removes its profile.
pub struct Browser {
    engine: Engine,
    agent: Agent,
    session: String,
    driver: Driver,
    _profile: TempDir,
}

struct Installed {
    engine: Engine,
    /// For WebKit, this is the program that provides a screen.
    browser: PathBuf,
    driver: PathBuf,
}

impl Installed {
    #[track_caller]
    fn find(engine: Engine, preferences: &Value) -> Installed {
        let (browsers, driver, packages) = engine.programs();
        let is_shell_enough = engine == Engine::Chromium && *preferences == json!({});
        let shell = if is_shell_enough { find_tool(HEADLESS_SHELL) } else { None };

        let browser = shell.unwrap_or_else(|| require(browsers, packages));
        Installed { engine, browser, driver: require(&[driver], packages) }
    }

    /// What to ask the driver for.
    fn capabilities(&self, profile: &Path, preferences: &Value) -> Value {
        match self.engine {
            Engine::Chromium => {
                let is_shell = self.browser.ends_with(HEADLESS_SHELL);
                let height = if is_shell { HEIGHT - BARS_HEIGHT } else { HEIGHT };
                let mut arguments = vec![
                    "--headless=new".to_owned(),
                    format!("--window-size={WIDTH},{height}"),
                    "--disable-dev-shm-usage".to_owned(),
                    "--no-first-run".to_owned(),
                    format!("--disable-features={UNSEEN_PAGES}"),
                    format!("--user-data-dir={}", profile.display()),
                ];
                // Chromium's sandbox does not work for root, which is the usual user in a container.
                if rustix::process::geteuid().is_root() {
                    arguments.push("--no-sandbox".to_owned());
                }
                json!({
                    "browserName": if is_shell { "chrome-headless-shell" } else { "chrome" },
                    "goog:loggingPrefs": { "browser": "ALL" },
                    "goog:chromeOptions": { "binary": self.browser, "args": arguments, "prefs": preferences },
                })
            }
            Engine::Firefox => json!({
                "browserName": "firefox",
                "moz:firefoxOptions": { "binary": self.browser, "args": ["-headless"], "prefs": preferences },
            }),
            Engine::WebKit => json!({}),
        }
    }
}

impl Browser {
    /// Starts Chromium with an empty profile.
    #[track_caller]
    pub fn start() -> Browser {
        Browser::start_with(Engine::Chromium, &json!({}))
    }

    /// The same in any engine, with some of the browser's own preferences.
    #[track_caller]
    pub fn start_with(engine: Engine, preferences: &Value) -> Browser {
        let installed = &Installed::find(engine, preferences);
        let profile = tempfile::tempdir().expect("a directory");
        let driver = Driver::start(installed, profile.path());
        let wanted = json!({ "capabilities": { "alwaysMatch": installed.capabilities(profile.path(), preferences) } });
        let config = Agent::config_builder().http_status_as_error(false).timeout_global(Some(START_LIMIT)).build();
        let mut started = Browser { engine, agent: config.into(), session: String::new(), driver, _profile: profile };
        let session = started.post("/session", &wanted);
        started.session = session["sessionId"].as_str().unwrap_or_else(|| panic!("no session: {session}")).to_owned();
        if engine != Engine::Chromium {
            started.post(&started.path("window/rect"), &json!({ "width": WIDTH, "height": HEIGHT }));
        }
        started
    }

    #[track_caller]
    fn post(&self, path: &str, body: &Value) -> Value {
        match self.try_post(path, body) {
            Ok(value) => value,
            Err(error) => panic!("{path} {body}: {error}"),
        }
    }

    fn try_post(&self, path: &str, body: &Value) -> Result<Value, String> {
        let url = format!("http://127.0.0.1:{}{path}", self.driver.port);
        let mut answer = self.agent.post(&url).send_json(body).map_err(|error| error.to_string())?;
        let is_good = answer.status().is_success();
        let mut answer: Value = answer.body_mut().read_json().map_err(|error| error.to_string())?;
        let value = answer["value"].take();
        if is_good { Ok(value) } else { Err(format!("{}: {}", value["error"], value["message"])) }
    }

    fn path(&self, rest: &str) -> String {
        format!("/session/{}/{rest}", self.session)
    }

    /// Opens an address and waits until the page is loaded.
    #[track_caller]
    pub fn open(&self, url: &str) {
        self.post(&self.path("url"), &json!({ "url": url }));
        if self.engine != Engine::Chromium {
            self.eval(LISTEN_FOR_COMPLAINTS);
        }
    }

    /// Opens another window. Everything else then happens there. For a server this is the same as a tab, but WebKit's browser never shows a new tab.
    #[track_caller]
    pub fn open_window(&self) {
        let window = self.post(&self.path("window/new"), &json!({ "type": "window" }));
        self.post(&self.path("window"), &json!({ "handle": window["handle"] }));
    }

    /// The value of a JavaScript expression.
    #[track_caller]
    pub fn eval(&self, expression: &str) -> Value {
        match self.try_eval(expression) {
            Ok(value) => value,
            Err(error) => panic!("{expression}: {error}"),
        }
    }

    fn try_eval(&self, expression: &str) -> Result<Value, String> {
        self.try_post(&self.path("execute/sync"), &json!({ "script": format!("return {expression};"), "args": [] }))
    }

    /// The texts of all elements that a CSS selector finds.
    #[track_caller]
    pub fn texts(&self, selector: &str) -> Vec<String> {
        let found =
            self.eval(&format!("[...document.querySelectorAll({})].map((one) => one.textContent)", json!(selector)));
        serde_json::from_value(found).expect("texts")
    }

    /// The number of elements that a CSS selector finds.
    #[track_caller]
    pub fn count(&self, selector: &str) -> usize {
        self.texts(selector).len()
    }

    /// Clicks like a person on the first element that a CSS selector finds. Fails if the element is missing, not visible, or covered by another one.
    pub fn try_click(&self, selector: &str) -> Result<(), String> {
        let element = self.try_post(&self.path("element"), &json!({ "using": "css selector", "value": selector }))?;
        let id = element[ELEMENT].as_str().ok_or("no element")?;
        self.try_post(&self.path(&format!("element/{id}/click")), &json!({})).map(|_| ())
    }

    /// The windows, in no order. Their names are for [`Browser::look_at`].
    pub fn windows(&self) -> Vec<String> {
        let url = format!("http://127.0.0.1:{}{}", self.driver.port, self.path("window/handles"));
        let mut answer = self.agent.get(&url).call().expect("an answer");
        let answer: Value = answer.body_mut().read_json().expect("JSON");
        serde_json::from_value(answer["value"].clone()).expect("names")
    }

    /// Everything else then happens in this window.
    #[track_caller]
    pub fn look_at(&self, window: &str) {
        self.post(&self.path("window"), &json!({ "handle": window }));
    }

    /// Enters a frame of the page. Everything else then happens inside of it, until the next page is opened.
    #[track_caller]
    pub fn enter(&self, selector: &str) {
        let frame = self.post(&self.path("element"), &json!({ "using": "css selector", "value": selector }));
        self.post(&self.path("frame"), &json!({ "id": frame }));
    }

    /// Presses a key. `\u{E014}` is the right arrow (W3C WebDriver, section 17.4.2).
    #[track_caller]
    pub fn press(&self, key: &str) {
        let keys = json!([{ "type": "keyDown", "value": key }, { "type": "keyUp", "value": key }]);
        self.post(&self.path("actions"), &json!({ "actions": [{ "type": "key", "id": "keys", "actions": keys }] }));
    }

    /// Waits until the page has been drawn again, twice: what follows from the first picture is in the second one.
    #[track_caller]
    pub fn next_frame(&self) {
        let script = "const done = arguments[0]; requestAnimationFrame(() => requestAnimationFrame(() => done(null)));";
        self.post(&self.path("execute/async"), &json!({ "script": script, "args": [] }));
    }

    /// Sends a command of Chromium's own DevTools protocol.
    #[track_caller]
    pub fn devtools(&self, command: &str, parameters: &Value) -> Value {
        self.post(&self.path("goog/cdp/execute"), &json!({ "cmd": command, "params": parameters }))
    }

    /// Fails if there is an error or a warning in the browser's console since the last call. In other engines than Chromium: since the page was loaded.
    #[track_caller]
    pub fn no_complaints(&self) {
        if self.engine != Engine::Chromium {
            assert_eq!(self.eval("window.complaints"), json!([]), "the page complains");
            return;
        }
        let log = self.post(&self.path("se/log"), &json!({ "type": "browser" }));
        let bad = |entry: &&Value| matches!(entry["level"].as_str(), Some("SEVERE" | "WARNING"));
        let complaints: Vec<&Value> = log.as_array().expect("entries").iter().filter(bad).collect();
        assert!(complaints.is_empty(), "the page complains: {complaints:?}");
    }
}

/// Only chromedriver can read the console.
const LISTEN_FOR_COMPLAINTS: &str = "(() => {
    const complaints = window.complaints = [];
    for (const level of ['error', 'warn']) console[level] = (...words) => complaints.push(words.join(' '));
    window.addEventListener('error', (event) => complaints.push(event.message));
    window.addEventListener('unhandledrejection', (event) => complaints.push(String(event.reason)));
    document.addEventListener('securitypolicyviolation', (event) => complaints.push(event.violatedDirective));
})()";

/// The page's text, and the blocks that the stage draws.
const WHAT_IS_SHOWN: &str = "({
    text: document.body.innerText.slice(0, 3000),
    blocks: [...document.querySelectorAll('[data-block]')].map(({ dataset }) => `${dataset.height} ${dataset.tone}`),
})";

impl Drop for Browser {
    fn drop(&mut self) {
        // A rare failure must be understood from the test's output alone.
        if std::thread::panicking()
            && let Ok(shown) = self.try_eval(WHAT_IS_SHOWN)
        {
            eprintln!("the page at the failure: {shown}");
        }

        if !self.session.is_empty() {
            let url = format!("http://127.0.0.1:{}/session/{}", self.driver.port, self.session);
            // If this fails, the end of the driver also ends the browser.
            let _ = self.agent.delete(&url).call();
        }
    }
}

struct Driver {
    process: Child,
    port: u16,
    /// The screen of a browser that has no mode without a window.
    _screen: Option<Screen>,
}

impl Driver {
    /// Starts the driver on any free port. Another process may take that port before the driver has it. Then the driver ends, and we have to start it again.
    #[track_caller]
    fn start(installed: &Installed, profile: &Path) -> Driver {
        let mut said = String::new();
        for _ in 0..STARTS {
            let started = match installed.engine {
                Engine::Chromium => Driver::on_any_port(&installed.driver, &[], "was started successfully on port "),
                Engine::Firefox => {
                    // Without this, the browser listens on a fixed port.
                    let arguments = ["--websocket-port=0", "--profile-root", profile.to_str().expect("text")];
                    Driver::on_any_port(&installed.driver, &arguments, "Listening on 127.0.0.1:")
                }
                Engine::WebKit => Driver::on_free_port(installed, profile),
            };
            match started {
                Ok(driver) => return driver,
                Err(output) => said = output,
            }
            // chromedriver chooses a port that is free for IPv6 and then also needs it for IPv4.
            assert!(installed.engine == Engine::WebKit || said.contains(PORT_TAKEN), "the driver ended: {said}");
        }
        panic!("the driver found no free port in {STARTS} starts: {said}");
    }

    /// Returns the driver as soon as it says on which port it listens, or its output if it ended.
    fn on_any_port(program: &Path, arguments: &[&str], announcement: &str) -> Result<Driver, String> {
        let mut command = Command::new(program);
        command.arg("--port=0").args(arguments);
        let mut process = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the driver starts");
        let mut output = BufReader::new(process.stdout.take().expect("piped"));
        let mut said = String::new();
        let port = loop {
            let start = said.len();
            if output.read_line(&mut said).expect("text") == 0 {
                process.wait().expect("an ended process");
                return Err(said);
            }
            if let Some((_, port)) = said[start..].split_once(announcement) {
                break port.trim().trim_end_matches('.').parse().expect("a port");
            }
        };
        read_on(output);
        Ok(Driver { process, port, _screen: None })
    }

    /// The same for WebKit's driver, which never says where it listens.
    fn on_free_port(installed: &Installed, profile: &Path) -> Result<Driver, String> {
        let screen = Screen::start(&installed.browser);
        let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
        let port = free.local_addr().expect("an address").port();
        drop(free);
        let mut command = Command::new(&installed.driver);
        command
            .arg(format!("--port={port}"))
            .env("DISPLAY", &screen.name)
            .env("GDK_BACKEND", "x11")
            .env("HOME", profile);
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let mut driver = Driver { process: process.expect("the driver starts"), port, _screen: Some(screen) };
        let end = Instant::now() + START_LIMIT;
        while TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err() {
            if let Some(status) = driver.process.try_wait().expect("our process") {
                return Err(status.to_string());
            }
            assert!(Instant::now() < end, "the driver does not listen");
            std::thread::sleep(PAUSE);
        }
        Ok(driver)
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Reads the rest of a program's output, because it would stop when the pipe is full.
fn read_on(mut output: BufReader<ChildStdout>) {
    std::thread::spawn(move || std::io::copy(&mut output.by_ref(), &mut std::io::sink()));
}

/// An X server that draws into memory.
struct Screen {
    process: Child,
    /// Its name for programs, such as `:1`.
    name: String,
}

impl Screen {
    #[track_caller]
    fn start(program: &Path) -> Screen {
        let mut command = Command::new(program);
        // It chooses a free number and prints it.
        command.args(["-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "1600x1200x24"]);
        let mut process =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("Xvfb starts");
        let mut output = BufReader::new(process.stdout.take().expect("piped"));
        let mut number = String::new();
        output.read_line(&mut number).expect("text");
        assert!(!number.is_empty(), "Xvfb ended");
        read_on(output);
        Screen { process, name: format!(":{}", number.trim()) }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
