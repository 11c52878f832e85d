use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::page::assemble;
use super::read_all;

/// The packer does not look into the WebAssembly module, so an empty one is enough.
#[test]
fn the_packed_page_has_all_that_it_imports() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/page");
    let page = assemble(&read_all(&folder, "js").expect("the scripts"), &[], &[]).expect("a page");

    let (_, rest) = page.split_once("<script type=\"importmap\">").expect("an import map");
    let (map, _) = rest.split_once("</script>").expect("its end");
    let map: Value = serde_json::from_str(map).expect("JSON");
    let addresses = map["imports"].as_object().expect("the addresses");

    for (name, address) in addresses {
        let (_, code) = address.as_str().and_then(|address| address.split_once(',')).expect("a data URL");
        let code = String::from_utf8(STANDARD.decode(code).expect("base64")).expect("text");
        for line in code.lines().filter(|line| line.starts_with("import ")) {
            let module = line.split('"').nth(1).expect("a module");
            assert!(addresses.contains_key(module), "{name} imports {module}");
        }
    }
}
