use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tally_ui::scripts::Script;

use super::import_map;

#[test]
fn an_import_map_has_every_script() {
    let text = "import { B, two as other } from \"../two/b.js\";\nnew B(other);\n";
    let map = import_map(&[Script::new("one/a.js", text), Script::new("two/b.js", "")]).expect("a map");
    let address = map["imports"]["a.js"].as_str().expect("an address");
    let code = address.strip_prefix("data:text/javascript;base64,").expect("a data URL");
    let code = String::from_utf8(STANDARD.decode(code).expect("base64")).expect("text");
    assert_eq!(code, "import { B, two as other } from \"b.js\";\nnew B(other);\n");
    assert_eq!(map["imports"].as_object().map(serde_json::Map::len), Some(2));
}

#[test]
fn other_forms_of_imports_are_refused() {
    assert!(import_map(&[Script::new("a.js", "import \"./b.js\";\n")]).is_err());
}
