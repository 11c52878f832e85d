//! Modules import only from below, in the order of the map at the top of their `lib.rs` or `mod.rs`. So a newcomer sees
//! where to begin and where something new belongs, and no modules import each other in a circle. Tests may import
//! anything.

use tally_docs::manifest::Manifest;
use tally_docs::workspace::{self, SourceFile};
use tally_docs::{assert_none, rust};

/// A crate or a module that has a map.
#[derive(Clone, Copy)]
struct Layered<'a> {
    /// The file with the map.
    root: &'a str,
    /// The lowest module that may use the types of that file. The modules before it are the *parts* of those types.
    first_above_parts: Option<&'a str>,
}

/// Every crate has layers, and so have these modules.
const MODULES: &[Layered] = &[
    Layered { root: "node/core/src/node/mod.rs", first_above_parts: Some("handlers") },
    Layered { root: "node/core/src/chain/mod.rs", first_above_parts: Some("repair") },
    Layered { root: "node/core/src/mempool/mod.rs", first_above_parts: Some("replace") },
    Layered { root: "node/core/src/stratum/mod.rs", first_above_parts: None },
    Layered { root: "node/daemon/src/rpc/methods/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/lib.rs", first_above_parts: Some("read") },
    Layered { root: "node/store/src/directory/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/flat/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/index/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/index/engine/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/read/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/write/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/repair/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/open/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/open/moves/mod.rs", first_above_parts: None },
    Layered { root: "node/store/src/snapshot/mod.rs", first_above_parts: None },
    Layered { root: "testnet/sim/src/network/mod.rs", first_above_parts: None },
    Layered { root: "testnet/sim/src/world/mod.rs", first_above_parts: Some("outputs") },
    Layered { root: "testnet/sim/src/play/mod.rs", first_above_parts: Some("controls") },
    Layered { root: "testnet/sim/src/play/attackers/mod.rs", first_above_parts: None },
    Layered { root: "wallet/library/src/payments/mod.rs", first_above_parts: None },
    Layered { root: "wallet/library/src/spending/mod.rs", first_above_parts: None },
];

/// Files that may import a name from above, because the two describe each other.
const EXCEPTIONS: [(&str, &str); 5] = [
    // An error says how far ahead a header may be dated.
    ("shared/consensus/src/error.rs", "header"),
    // The program's error wraps those of the modules that return it.
    ("wallet/cli/src/error.rs", "context"),
    ("wallet/cli/src/error.rs", "ids"),
    ("wallet/cli/src/error.rs", "prompt"),
    ("wallet/cli/src/error.rs", "wait"),
];

/// The module from which the root imports a name, or else the name itself.
fn origin_of<'a>(name: &'a str, code_of_root: &'a str) -> &'a str {
    let statements = code_of_root.split(';').filter_map(|statement| statement.rsplit_once("use "));
    let paths = statements.map(|(_, path)| path.trim_start_matches("self::").trim_start_matches("crate::"));
    let mut imports = paths.filter_map(|path| path.split_once("::"));

    let import = imports.find(|(_, items)| !name.is_empty() && !rust::lines_with_word(items, name).is_empty());
    import.map_or(name, |(module, _)| module)
}

/// `files` are all those in the folder of the root.
fn check_layers(layered: Layered, files: &[SourceFile]) -> Vec<String> {
    let root = files.iter().find(|file| file.path == layered.root).expect("the root is among the files");
    let (folder, _) = root.path.rsplit_once('/').expect("the root is in a folder");
    let own_path = match folder.split_once("/src/") {
        Some((_, module)) => format!("crate::{}", module.replace('/', "::")),
        None => "crate".to_owned(),
    };

    let code = rust::code_only(&root.text);
    let declared = rust::declared_modules(&code);
    let mut map = rust::mapped_modules(&root.text);
    map.retain(|name| declared.contains(name));

    let missing = declared.iter().filter(|module| !map.contains(module));
    let mut complaints: Vec<String> = missing.map(|name| format!("{}: the map lacks `{name}`", root.path)).collect();

    let level = |name: &str| map.iter().position(|module| module == name);
    let level_of_root = layered.first_above_parts.map(|name| level(name).expect("the map names that module"));

    for file in files.iter().map(SourceFile::without_tests) {
        let path = file.path[folder.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let Some(own) = path.split('/').next().and_then(level) else { continue };

        for (line, name) in rust::names_in_module(&file.text, &own_path, path.split('/').count()) {
            let imported = level(&name).or_else(|| level(origin_of(&name, &code))).or(level_of_root);
            if imported > Some(own) && !EXCEPTIONS.contains(&(&file.path, &name)) {
                complaints.push(format!("{}:{line}: `{}` imports `{name}`, which is above it", file.path, map[own]));
            }
        }
    }
    complaints
}

#[test]
fn modules_import_only_from_below() {
    let mut libraries: Vec<String> = Manifest::all().iter().map(|it| format!("{}/src/lib.rs", it.folder)).collect();
    libraries.retain(|path| workspace::root().join(path).exists());
    let crates = libraries.iter().map(|root| Layered { root, first_above_parts: None });

    let mut complaints = Vec::new();
    for layered in crates.chain(MODULES.iter().copied()) {
        let (folder, _) = layered.root.rsplit_once('/').expect("the root is in a folder");
        complaints.extend(check_layers(layered, &workspace::files(folder, &["rs"])));
    }
    assert_none("modules that contradict the map at the top of their lib.rs or mod.rs", &complaints);
}

#[test]
fn every_kind_of_upward_import_is_found() {
    let root =
        "//! | `low` | a |\n//! | `high` | b |\nmod low;\nmod high;\nmod new;\npub use high::High;\nstruct Whole;";
    let files = [
        ("a/src/m/mod.rs", root),
        ("a/src/m/low.rs", "use crate::m::high;\nuse super::High;\nuse super::Whole;\nuse crate::high;"),
        ("a/src/m/low/inline.rs", "#[cfg(test)]\nmod tests {\n    use crate::m::high;\n}"),
        ("a/src/m/low/tests.rs", "use crate::m::high;"),
        ("a/src/m/high.rs", "use super::{Whole, low};"),
    ];
    let files = files.map(|(path, text)| SourceFile { path: path.to_owned(), text: text.to_owned() });

    assert_eq!(
        check_layers(Layered { root: "a/src/m/mod.rs", first_above_parts: Some("high") }, &files),
        [
            "a/src/m/mod.rs: the map lacks `new`",
            "a/src/m/low.rs:1: `low` imports `high`, which is above it",
            "a/src/m/low.rs:2: `low` imports `High`, which is above it",
            "a/src/m/low.rs:3: `low` imports `Whole`, which is above it",
        ]
    );
}

#[test]
fn upward_imports_are_found_in_nested_modules() {
    let files = [
        ("a/src/m/n/mod.rs", "//! | `low` | a |\n//! | `high` | b |\npub(super) mod low;\nmod high;"),
        ("a/src/m/n/low.rs", "use crate::m::n::high;\nuse crate::m::high;"),
    ];
    let files = files.map(|(path, text)| SourceFile { path: path.to_owned(), text: text.to_owned() });

    assert_eq!(
        check_layers(Layered { root: "a/src/m/n/mod.rs", first_above_parts: None }, &files),
        ["a/src/m/n/low.rs:1: `low` imports `high`, which is above it"]
    );
}
