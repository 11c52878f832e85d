//! The imports between crates that are forbidden. All others are allowed.

use tally_docs::assert_none;
use tally_docs::manifest::Manifest;

/// Both lists have the folders of crates. A folder that ends with `/` includes all crates below it.
struct Ban {
    importers: &'static [&'static str],
    forbidden: &'static [&'static str],
    reason: &'static str,
}

const BANS: &[Ban] = &[
    Ban {
        importers: &["shared/", "node/", "wallet/", "miner/", "testnet/", "tally"],
        forbidden: &["tally", "tests/", "benches", "docs", "examples"],
        reason: "the product is not built on that crate",
    },
    Ban {
        importers: &["shared/"],
        forbidden: &["node/", "wallet/", "miner/", "testnet/"],
        reason: "shared code knows no program",
    },
    Ban {
        importers: &["wallet/", "miner/", "testnet/net", "testnet/control-room", "testnet/course/examiner"],
        forbidden: &["node/"],
        reason: "it talks to a node as any other program does",
    },
    Ban {
        importers: &["node/", "miner/", "testnet/net", "testnet/sim"],
        forbidden: &["wallet/"],
        reason: "it must be readable without the wallet",
    },
    Ban { importers: &["node/", "wallet/", "miner/"], forbidden: &["testnet/"], reason: "it works without a testnet" },
    Ban {
        importers: &["node/", "wallet/", "miner/", "testnet/"],
        forbidden: &["node/daemon", "wallet/cli", "miner/app", "testnet/cli"],
        reason: "only `tally` imports a program",
    },
    Ban {
        importers: &["node/store"],
        forbidden: &["node/daemon", "shared/quic", "shared/web"],
        reason: "it knows only the disk",
    },
    Ban { importers: &["miner/"], forbidden: &["shared/consensus"], reason: "the rules are the node's job" },
    Ban {
        importers: &["shared/primitives", "shared/consensus", "shared/wire"],
        forbidden: &["shared/present"],
        reason: "it is only the protocol",
    },
    Ban {
        importers: &["shared/present"],
        forbidden: &["shared/consensus", "shared/wire", "shared/meet", "shared/rpc", "shared/stratum"],
        reason: "it needs only the primitives",
    },
    Ban {
        importers: &["miner/kernels", "shared/lanes"],
        forbidden: &["shared/primitives"],
        reason: "it hashes bytes, and does not know what they mean",
    },
    Ban {
        importers: &["testnet/core", "testnet/net", "testnet/sim"],
        forbidden: &["testnet/ui", "testnet/control-room", "testnet/course/"],
        reason: "it must be readable without the pages and the course",
    },
    Ban {
        importers: &[
            "shared/primitives",
            "shared/present",
            "shared/consensus",
            "shared/wire",
            "shared/meet",
            "shared/stratum",
            "node/core",
            "wallet/core",
            "miner/kernels",
            "testnet/core",
            "testnet/sim",
            "testnet/ui",
            "testnet/course/class/core",
            "testnet/course/class/phone",
        ],
        forbidden: &["shared/process", "shared/local", "shared/tls", "shared/quic", "shared/web", "testnet/net"],
        reason: "it has no I/O",
    },
    Ban {
        importers: &[HELPERS],
        forbidden: &["shared/consensus", "node/", "wallet/"],
        reason: "the tests of a small crate would wait for their build",
    },
];

/// All tests may import this crate.
const HELPERS: &str = "tests/support";

fn is_among(folders: &[&str], manifest: &Manifest) -> bool {
    let with_slash = format!("{}/", manifest.folder);
    folders.iter().any(|folder| *folder == manifest.folder || folder.ends_with('/') && with_slash.starts_with(folder))
}

/// What a crate and its tests import, directly or through other crates.
fn imports<'a>(manifest: &Manifest, all: &'a [Manifest]) -> Vec<&'a Manifest> {
    let mut names = manifest.imports(all);

    let of_tests = manifest.edges("dev-dependencies");
    for other in all.iter().filter(|other| of_tests.contains(&other.name) && other.folder != HELPERS) {
        names.insert(other.name.clone());
        names.extend(other.imports(all));
    }

    all.iter().filter(|other| names.contains(&other.name) && other.name != manifest.name).collect()
}

#[test]
fn no_crate_imports_what_it_forbids() {
    let all = Manifest::all();
    let mut complaints = Vec::new();
    for manifest in &all {
        for imported in imports(manifest, &all) {
            let applies = |ban: &&Ban| is_among(ban.importers, manifest) && is_among(ban.forbidden, imported);
            if let Some(ban) = BANS.iter().find(applies) {
                complaints.push(format!("{} imports {}, but {}", manifest.folder, imported.folder, ban.reason));
            }
        }
    }
    assert_none("forbidden imports, direct or through other crates", &complaints);
}

/// A crate that moves must not escape its bans.
#[test]
fn bans_name_crates_that_exist() {
    let all = Manifest::all();
    let folders = BANS.iter().flat_map(|ban| ban.importers.iter().chain(ban.forbidden));
    let unknown = folders.filter(|folder| !all.iter().any(|manifest| is_among(&[folder], manifest)));
    assert_none("folders without a crate", &unknown.map(ToString::to_string).collect::<Vec<_>>());
}
