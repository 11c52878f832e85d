use super::{Script, join};

fn modules() -> Vec<Script> {
    vec![
        Script::new("a.js", "import { B, two as other } from \"./b.js\";\nnew B(other);\n"),
        Script::new(
            "b.js",
            "import { c } from \"./c.js\";\nconst own = c();\nexport class B {}\nexport const two = own;\n",
        ),
        Script::new("c.js", "const own = 1;\nexport function c() {\n    return own;\n}\n"),
        Script::new("unused.js", "unused();\n"),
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
fn a_browser_gets_no_folders() {
    let scripts = [
        Script::new("one/a.js", "import { b } from \"../two/deep/b.js\";\nb();\n"),
        Script::new("two/deep/b.js", "export function b() {}\n"),
    ];
    assert_eq!(scripts[0].name, "a.js");
    assert_eq!(scripts[0].with_flat_imports("./").expect("a module"), "import { b } from \"./b.js\";\nb();\n");

    let joined = join(&scripts, "a.js").expect("a script");
    assert!(joined.contains("const { b } = modules[\"b.js\"];"), "{joined}");
}

#[test]
fn other_forms_of_modules_are_refused() {
    let refusal = |text: &str| join(&[Script::new("a.js", text)], "a.js").expect_err("refused");
    assert!(refusal("import * as b from \"./b.js\";\n").contains("cannot be packed: import *"));
    assert!(refusal("import { b } from \"package/b.js\";\n").contains("cannot be packed"));
    assert!(refusal("export default 1;\n").contains("cannot be packed: export default"));
    assert!(refusal("import { b } from \"./b.js\";\n").contains("a.js imports b.js, which does not exist"));
    assert!(refusal("import { a } from \"./a.js\";\n").contains("imports itself"));
}
