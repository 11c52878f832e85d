//! The layers within the wallet's two largest modules. The table at the top of each `mod.rs` lists them, lowest first.

use std::collections::BTreeSet;

use tally_docs::{rust, workspace};

/// The submodule that a name stands for: the one from which `mod.rs` imports it, or else the name itself.
fn origin_of<'a>(name: &'a str, code_of_mod: &'a str) -> &'a str {
    let statements = code_of_mod.split(';').map(|statement| statement.trim().trim_start_matches("pub "));
    let mut imports = statements.filter_map(|statement| statement.strip_prefix("use ")?.split_once("::"));

    let import = imports.find(|(_, items)| !rust::lines_with_word(items, name).is_empty());
    import.map_or(name, |(module, _)| module)
}

fn assert_is_layered(module: &str) {
    let folder = format!("wallet/src/{module}");
    let source = workspace::read(&format!("{folder}/mod.rs"));
    let code = rust::code_only(&source);

    let map = rust::mapped_modules(&source);
    let declared = rust::declared_modules(&code);
    assert_eq!(BTreeSet::from_iter(&map), BTreeSet::from_iter(&declared), "the table in {folder}/mod.rs");

    let level = |name: &str| map.iter().position(|mapped| mapped == name);
    let mut complaints = Vec::new();
    for file in workspace::files(&folder, &["rs"]).iter().filter(|file| !file.path.ends_with("tests.rs")) {
        let path = file.path[folder.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let Some(own) = path.split('/').next().and_then(level) else { continue };

        for (line, name) in rust::names_in_module(&file.text, module, path.split('/').count()) {
            let imported = level(&name).or_else(|| level(origin_of(&name, &code)));
            if imported.is_some_and(|imported| imported > own) {
                complaints.push(format!("{}:{line}: {name}", file.path));
            }
        }
    }
    assert!(complaints.is_empty(), "imports against the table in {folder}/mod.rs:\n{}", complaints.join("\n"));
}

#[test]
fn parts_of_a_wallet_import_only_downwards() {
    assert_is_layered("payments");
}

#[test]
fn modules_of_the_program_import_only_downwards() {
    assert_is_layered("program");
}
