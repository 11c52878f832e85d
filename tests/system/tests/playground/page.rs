//! The page, as a user sees it.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::json;
use tally_system::webdriver::{Browser, Engine};

/// For whatever the page does next. It usually takes much less.
const LIMIT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(20);

pub struct Page {
    pub browser: Browser,
    file: PathBuf,
}

/// A moment of a network, as the page's dialog shows it.
#[derive(Debug, PartialEq, Eq)]
pub struct Moment {
    pub link: String,
    pub hash: String,
}

impl Page {
    /// Starts a browser without a network.
    #[track_caller]
    pub fn start() -> Page {
        let page = Page::start_in(Engine::Chromium);
        page.browser.devtools("Network.enable", &json!({}));
        let offline = json!({ "offline": true, "latency": 0, "downloadThroughput": 0, "uploadThroughput": 0 });
        page.browser.devtools("Network.emulateNetworkConditions", &offline);
        page
    }

    /// Starts the browser of another engine.
    #[track_caller]
    pub fn start_in(engine: Engine) -> Page {
        let file = std::env::var_os("TALLY_PLAYGROUND")
            .expect("`.ci/run playground` builds the page, and sets TALLY_PLAYGROUND");
        let file = std::fs::canonicalize(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let browser = Browser::start_with(engine, &json!({}));
        Page { browser, file }
    }

    pub fn file(&self) -> &Path {
        &self.file
    }

    /// Opens the page with this text behind the `#` of its address, and waits until its network is there.
    #[track_caller]
    pub fn open(&self, hash: &str) {
        self.open_in("en", hash);
    }

    /// The same in another language.
    #[track_caller]
    pub fn open_in(&self, language: &str, hash: &str) {
        // Another `#` alone would not load the page again.
        self.browser.open("about:blank");
        self.browser.open(&format!("file://{}?language={language}#{hash}", self.file.display()));
        self.sees("the network", || self.browser.eval("document.body.dataset.connection") == "live");
    }

    /// Waits until the page shows something.
    #[track_caller]
    pub fn sees(&self, what: &str, look: impl Fn() -> bool) {
        self.sees_within(LIMIT, what, look);
    }

    #[track_caller]
    pub fn sees_within(&self, limit: Duration, what: &str, look: impl Fn() -> bool) {
        let end = Instant::now() + limit;
        while !look() {
            assert!(
                Instant::now() < end,
                "not within {limit:?}: {what}; the page says {:?}",
                self.browser.texts("#sentence, #trouble, .bad")
            );
            std::thread::sleep(PAUSE);
        }
    }

    /// Clicks on an element as soon as that is possible.
    #[track_caller]
    pub fn click(&self, selector: &str) {
        self.sees(&format!("a click on {selector}"), || self.browser.try_click(selector).is_ok());
    }

    #[track_caller]
    pub fn text(&self, selector: &str) -> String {
        self.browser.texts(selector).into_iter().next().unwrap_or_else(|| panic!("there is no {selector}"))
    }

    /// Pauses the network, or lets it run.
    #[track_caller]
    pub fn pause(&self, paused: bool) {
        let wanted = if paused { "Run" } else { "Pause" };
        if self.text("#run") != wanted {
            self.click("#run");
        }
        self.sees(wanted, || self.text("#run") == wanted);
    }

    /// Travels to a moment with the slider, and waits for the arrival.
    #[track_caller]
    pub fn travel(&self, ms: u64) {
        self.browser.eval(&format!(
            "(() => {{ const slider = document.getElementById('moment'); slider.value = {ms}; \
             slider.dispatchEvent(new Event('input')); slider.dispatchEvent(new Event('change')); }})()"
        ));
        let wanted = format!("{}:{:02}", ms / 60_000, ms / 1_000 % 60);
        self.sees(&wanted, || self.text("#moment-now") == wanted && self.browser.count("#time[data-travels]") == 0);
    }

    /// The link to the present moment, and the hash over everything until then.
    #[track_caller]
    pub fn moment(&self) -> Moment {
        self.browser.eval("void (document.getElementById('world-hash').textContent = '')");
        self.click("#do-share");
        self.sees("a hash", || self.text("#world-hash").len() == 64);
        let link = self.browser.eval("document.getElementById('link-text').value.replace(/^.*?#/, '')");
        let moment = Moment { link: link.as_str().expect("a link").to_owned(), hash: self.text("#world-hash") };
        self.click("#sharing-close");
        moment
    }
}
