use axum::body::to_bytes;

use super::{code, qr_path, whole_script};

#[test]
fn a_phone_loads_only_its_own_words() {
    let script = whole_script().expect("the modules can be joined");
    assert!(script.contains("\"join.pay\":") && !script.contains("\"bar.pay\":"));
}

#[test]
fn a_code_has_the_address_that_phones_use() {
    let site = "https://stage.example:8443/room/".parse().expect("an address");
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let picture = runtime.block_on(to_bytes(code(&site, "/join", "Mia").into_body(), 1 << 20)).expect("a picture");
    let (path, _) = qr_path("https://stage.example:8443/room/join#pay=%4d%69%61").expect("a code");
    assert!(String::from_utf8_lossy(&picture).contains(&path));
}
