use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{ContractState, StateFile, StateFileError, VERSION, relative, resolve};
use crate::contracts::channel::{ChannelState, Side};
use crate::contracts::swap::{Role, SwapState};

fn vector(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/vectors/contracts").join(name)
}

/// Reads a file, and writes it again in the present format.
fn rewritten<T: ContractState + PartialEq + std::fmt::Debug>(name: &str) -> T {
    let folder = tempfile::tempdir().unwrap();
    let state = StateFile::<T>::open(&vector(name)).unwrap().state;
    let written = StateFile::create(&folder.path().join("new"), state).unwrap();
    let read = StateFile::<T>::open(&written.path).unwrap().state;
    assert_eq!(read, written.state);
    let [mut old, new] = [vector(name), written.path.clone()]
        .map(|path| serde_json::from_slice::<Value>(&fs::read(path).unwrap()).unwrap());
    old["version"] = VERSION.into();
    assert_eq!(old, new);
    read
}

#[test]
fn state_files_of_version_0_1_0_open() {
    let initiator: SwapState = rewritten("swap-initiator-0.1.0.json");
    assert_eq!((initiator.role, initiator.secret.is_some()), (Role::Initiator, true));
    let responder: SwapState = rewritten("swap-responder-0.1.0.json");
    assert_eq!(
        (responder.role, responder.policies().unwrap()),
        (Role::Responder, {
            let [give, get] = initiator.policies().unwrap();
            [get, give]
        })
    );
    let payer: ChannelState = rewritten("channel-payer-0.1.0.json");
    let receiver: ChannelState = rewritten("channel-receiver-0.1.0.json");
    assert_eq!((payer.side, receiver.side), (Side::Payer, Side::Receiver));
    assert_eq!((payer.channel, payer.paid), (receiver.channel, receiver.paid));
}

#[test]
fn a_newer_state_file_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("swap");
    // The rest of the file may have any content.
    fs::write(&path, r#"{"version": 4, "role": "arbiter"}"#).unwrap();
    let error = StateFile::<SwapState>::open(&path).unwrap_err();
    assert!(matches!(error, StateFileError::NewerVersion { found: 4, .. }), "{error}");
    fs::write(&path, r#"{"side": "payer"}"#).unwrap();
    assert!(matches!(StateFile::<SwapState>::open(&path), Err(StateFileError::Invalid { .. })));
}

#[test]
fn a_moved_folder_keeps_its_wallets() {
    let root = tempfile::tempdir().unwrap();
    let folder = |name: &str| root.path().join(name);
    fs::create_dir_all(folder("here/wallets")).unwrap();
    for name in ["here/one", "here/wallets/two", "three"] {
        fs::write(folder(name), name).unwrap();
    }
    let state = folder("here/swap");
    let table = [("here/one", "one"), ("here/wallets/two", "wallets/two"), ("three", "../three")];
    for (wallet, expected) in table {
        assert_eq!(relative(&folder(wallet), &state), Path::new(expected));
    }
    fs::rename(folder("here"), folder("there")).unwrap();
    let state = folder("there/swap");
    for (wallet, recorded) in table {
        assert_eq!(fs::read_to_string(resolve(Path::new(recorded), &state)).unwrap(), wallet);
    }
}

#[test]
fn a_missing_path_is_searched_beside_the_file() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path().canonicalize().unwrap();
    let (state, beside) = (root.join("swap"), root.join("alice"));
    let old = root.join("gone/alice");
    assert_eq!(resolve(&old, &state), old, "the error names the place that was recorded");
    fs::write(&beside, "").unwrap();
    assert_eq!(resolve(&old, &state), beside);
    fs::create_dir(root.join("gone")).unwrap();
    fs::write(&old, "").unwrap();
    assert_eq!(resolve(&old, &state), old);
}
