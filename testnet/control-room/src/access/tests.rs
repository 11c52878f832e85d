use std::time::Duration;

use tally_net::files::holder::Holder;
use tally_net::files::{Error, Layout};

use super::{ControlFile, for_others, leads_to, of_running};

#[test]
fn the_file_leads_to_the_page_with_its_token() {
    let page = "http://127.0.0.1:8080/#token=00ff";
    let text = leads_to(page);
    assert!(
        text.contains(&format!("content=\"0; url={page}\"")) && text.contains(&format!("href=\"{page}\"")),
        "{text}"
    );
}

#[test]
fn a_server_for_everybody_has_an_address_that_others_can_call() {
    assert_eq!(for_others("http://127.0.0.1:8080"), "http://127.0.0.1:8080");
    assert_eq!(for_others("http://10.1.2.3:80"), "http://10.1.2.3:80");
    let found = for_others("https://0.0.0.0:8080");
    assert!(found.starts_with("https://") && found.ends_with(":8080") && !found.contains("0.0.0.0"), "{found}");
    let file = ControlFile {
        web: "http://0.0.0.0:8080".to_owned(),
        token: "00ff".to_owned(),
        certificate: None,
        public: None,
    };
    assert_eq!(file.page(), "http://127.0.0.1:8080/#token=00ff");
}

#[test]
fn only_a_codespace_has_a_forwarded_host() {
    let codespace = |name: &str| match name {
        "CODESPACE_NAME" => Some("red-fox".to_owned()),
        "GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN" => Some("forward.example".to_owned()),
        _ => None,
    };

    assert_eq!(super::codespace_host(8080, codespace).as_deref(), Some("red-fox-8080.forward.example"));
    assert_eq!(super::codespace_host(8080, |_| None), None);
}

#[test]
fn a_busy_directory_is_not_blamed_on_no_web() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let _lock = layout.lock(Duration::ZERO).expect("nobody else has it");
    assert!(matches!(of_running(&layout), Err(Error::Busy { .. })), "a restore holds the lock");

    Holder::save(&layout, None).expect("written");
    assert!(matches!(of_running(&layout), Err(Error::Busy { .. })), "an `up` is starting");

    Holder::save(&layout, Some([("--no-web".to_owned(), String::new())].into())).expect("written");
    assert!(matches!(of_running(&layout), Err(Error::NoControls { .. })));
}
