//! The layers of `Node` and of `Chain`: parts that own their state, and above them the methods of the whole.

use tally_docs::{rust, workspace};

const FOLDER: &str = "node/core/src/node";
const CHAIN_FOLDER: &str = "node/core/src/chain";

/// The first module in the map of the chain that is not a part.
const FIRST_WITH_CHAIN: &str = "open";

/// The lowest module that may use `Node`. The modules before it in the map are the parts.
const FIRST_WITH_NODE: &str = "handlers";

/// The types that hold the state of the parts, each with its file.
const STATE: [(&str, &str); 11] = [
    ("peers/mod.rs", "PeerTable"),
    ("peers/mod.rs", "Peer"),
    ("peers/bans.rs", "BanList"),
    ("peers/operator.rs", "Redial"),
    ("discovery/mod.rs", "Discovery"),
    ("inbound.rs", "InboundPeers"),
    ("sync/mod.rs", "ChainSync"),
    ("relay/mod.rs", "TransactionRelay"),
    ("relay/blocks.rs", "BlockRelay"),
    ("serve.rs", "RequestQueues"),
    ("serve.rs", "ServeQueue"),
];

#[test]
fn the_maps_name_every_module() {
    for folder in [FOLDER, CHAIN_FOLDER] {
        let text = workspace::read(&format!("{folder}/mod.rs"));
        let mut declared = rust::declared_modules(&rust::code_only(&text));
        declared.sort();

        let mut mapped = rust::mapped_modules(&text);
        mapped.sort();
        assert_eq!(mapped, declared);
    }
}

#[test]
fn parts_of_the_chain_import_only_parts() {
    let map = rust::mapped_modules(&workspace::read(&format!("{CHAIN_FOLDER}/mod.rs")));
    let parts: Vec<&str> = map.iter().map(String::as_str).take_while(|name| *name != FIRST_WITH_CHAIN).collect();

    for file in workspace::files(CHAIN_FOLDER, &["rs"]) {
        let path = file.path[CHAIN_FOLDER.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let is_part = path.split('/').next().is_some_and(|module| parts.contains(&module));
        if !is_part || path.ends_with("/tests") {
            continue;
        }

        for (line, name) in rust::names_in_module(&file.text, "chain", path.split('/').count()) {
            assert!(parts.contains(&name.as_str()), "{}:{line} imports {name}, which is not a part", file.path);
        }
    }
}

#[test]
fn modules_of_the_node_import_only_from_below() {
    let map = rust::mapped_modules(&workspace::read(&format!("{FOLDER}/mod.rs")));
    let level = |name: &str| map.iter().position(|module| module == name);
    // `Node` and the other items of `mod.rs` are not in the map.
    let level_of_node = level(FIRST_WITH_NODE).expect("the map names the handlers");

    let mut complaints = Vec::new();
    for file in workspace::files(FOLDER, &["rs"]) {
        let path = file.path[FOLDER.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let Some(own) = path.split('/').next().and_then(level) else {
            continue;
        };

        for (line, name) in rust::names_in_module(&file.text, "node", path.split('/').count()) {
            if level(&name).unwrap_or(level_of_node) > own {
                complaints.push(format!("{}:{line}: {} imports {name}, which is above it", file.path, map[own]));
            }
        }
    }
    assert!(complaints.is_empty(), "imports against the map in {FOLDER}/mod.rs:\n{}", complaints.join("\n"));
}

#[test]
fn parts_of_the_node_have_private_fields() {
    for (file, name) in STATE {
        let code = rust::code_only(&workspace::read(&format!("{FOLDER}/{file}")));
        let Some((_, rest)) = code.split_once(&format!("struct {name} {{")) else {
            panic!("{FOLDER}/{file} does not declare {name}");
        };

        let fields = rest.split('}').next().unwrap_or(rest);
        assert!(rust::lines_with_word(fields, "pub").is_empty(), "{name} has a public field: add a method instead");
    }
}
