use super::{Script, join};

fn script(name: &str, text: &str) -> Script {
    Script { name: name.to_owned(), text: text.to_owned() }
}

fn modules() -> Vec<Script> {
    vec![
        script("a.js", "import { B, two as other } from \"./b.js\";\nnew B(other);\n"),
        script("b.js", "import { c } from \"./c.js\";\nconst own = c();\nexport class B {}\nexport const two = own;\n"),
        script("c.js", "const own = 1;\nexport function c() {\n    return own;\n}\n"),
        script("unused.js", "unused();\n"),
    ]
}

#[test]
fn modules_become_one_script() {
    let text = join(&modules(), "a.js").expect("a script");
    let places = ["c.js", "b.js", "a.js"].map(|name| text.find(&format!("modules[\"{name}\"] = (")).expect(name));
    assert!(places.is_sorted(), "a module comes after those that it imports: {text}");
    assert!(text.contains("const { B, two: other } = modules[\"b.js\"];"), "{text}");
    assert!(text.contains("return { B, two };"), "{text}");
    assert!(!text.contains("import ") && !text.contains("export ") && !text.contains("unused"), "{text}");
}

#[test]
fn other_forms_of_modules_are_refused() {
    let refusal = |text: &str| join(&[script("a.js", text)], "a.js").expect_err("refused");
    assert!(refusal("import * as b from \"./b.js\";\n").contains("cannot be packed: import *"));
    assert!(refusal("export default 1;\n").contains("cannot be packed: export default"));
    assert!(refusal("import { b } from \"./b.js\";\n").contains("a.js imports b.js, which does not exist"));
    assert!(refusal("import { a } from \"./a.js\";\n").contains("imports itself"));
}
