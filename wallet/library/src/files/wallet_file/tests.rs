use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_primitives::params::Params;
use tally_wallet_core::keys::{KeySource, Keychain, Words};
use tally_wallet_core::ledger::{ChangeSet, Row, State};
use tempfile::TempDir;
use zeroize::Zeroizing;

use super::{Closed, Envelope, FileError, FileKey, Hex, KdfParams, Mark, Passphrase, Protection, WalletFile};
use crate::files::replace::{FileLock, write_atomically};

/// The lowest cost that argon2 allows. The program offers no way to choose this.
const CHEAP: KdfParams = KdfParams { memory_kib: 8, passes: 1, lanes: 1 };

fn passphrase(text: &str) -> Passphrase {
    Passphrase::new(Zeroizing::new(text.to_owned()))
}

fn mark() -> Mark {
    Mark { network: "devnet".to_owned(), address_prefix: Params::devnet().address_prefix }
}

fn words() -> Words {
    Words::from_entropy(&[3; 16]).unwrap()
}

fn encrypted() -> Protection {
    Protection::Passphrase { passphrase: passphrase("correct horse"), cost: CHEAP }
}

fn new_wallet(protection: Protection) -> (TempDir, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    WalletFile::create(&path, mark(), words(), protection).unwrap();
    (directory, path)
}

fn open(path: &Path, text: Option<&str>) -> Result<WalletFile, FileError> {
    Closed::read(path)?.open(text.map(passphrase).as_ref())
}

fn names_in(directory: &Path) -> Vec<String> {
    let mut names: Vec<String> =
        fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn files_read_back_with_and_without_passphrase() {
    for (protection, text) in [(Protection::None, None), (encrypted(), Some("correct horse"))] {
        let (_directory, path) = new_wallet(protection);
        let mut file = open(&path, text).unwrap();
        assert_eq!(file.mark, mark());
        file.update(&ChangeSet::revealed(Keychain::Receive, 3)).unwrap();
        let again = open(&path, text).unwrap();
        assert_eq!(again.keys.backup().unwrap().words.reveal(), words().reveal());
        assert_eq!(again.state().rows.receive, Row { used: 0, revealed: 3 });
    }
}

#[test]
fn encrypted_files_are_unreadable_and_never_repeat() {
    let (_directory, path) = new_wallet(encrypted());
    let first = fs::read_to_string(&path).unwrap();
    let words = words().reveal();
    let hidden = hex::encode(words.as_bytes());
    assert!(!first.contains(&*words) && !first.contains(&hidden) && !first.contains("revealed"));
    let mut file = open(&path, Some("correct horse")).unwrap();
    file.update(&ChangeSet::revealed(Keychain::Change, 1)).unwrap();
    let second = fs::read_to_string(&path).unwrap();
    let line = |text: &str, name: &str| text.lines().find(|line| line.contains(name)).unwrap().to_owned();
    assert_ne!(line(&first, "nonce"), line(&second, "nonce"), "a nonce must never be used twice");
    assert_eq!(line(&first, "salt"), line(&second, "salt"));
}

#[test]
fn a_wrong_passphrase_is_not_a_corrupt_file() {
    let (_directory, path) = new_wallet(encrypted());
    for wrong in ["", "Correct horse", "correct horses"] {
        assert!(matches!(open(&path, Some(wrong)).unwrap_err(), FileError::WrongPassphrase { .. }), "{wrong:?}");
    }
    assert!(matches!(open(&path, None).unwrap_err(), FileError::PassphraseNeeded { .. }));
}

#[test]
#[ignore = "long"]
fn every_damaged_byte_is_noticed() {
    for (protection, text) in [(Protection::None, None), (encrypted(), Some("correct horse"))] {
        let (_directory, path) = new_wallet(protection);
        let good = fs::read(&path).unwrap();
        for position in 0..good.len() {
            for damage in [0x01, 0x02, 0x20, 0x80] {
                let mut bad = good.clone();
                bad[position] ^= damage;
                fs::write(&path, &bad).unwrap();
                let error = open(&path, text).unwrap_err();
                let is_clear = matches!(error, FileError::Corrupt { .. } | FileError::NewerVersion { .. });
                assert!(is_clear, "byte {position} ^ {damage}: {error}");
                assert!(!error.to_string().contains('\n'));
            }
        }
        fs::write(&path, &good).unwrap();
        open(&path, text).unwrap();
    }
}

#[test]
fn a_file_opens_however_an_editor_saves_it() {
    let (_directory, path) = new_wallet(encrypted());
    let good = fs::read_to_string(&path).unwrap();
    let utf16 = good.encode_utf16().flat_map(u16::to_le_bytes);
    let texts =
        [good.replace('\n', "\r\n"), format!("\u{feff}{good}"), format!("{good}\n"), good.trim_end().to_owned()];
    for saved in texts.map(String::into_bytes).into_iter().chain([[0xff, 0xfe].into_iter().chain(utf16).collect()]) {
        fs::write(&path, saved).unwrap();
        open(&path, Some("correct horse")).unwrap().update(&ChangeSet::revealed(Keychain::Receive, 3)).unwrap();
    }
}

#[test]
fn truncated_and_extended_files_are_refused() {
    let (_directory, path) = new_wallet(encrypted());
    let good = fs::read(&path).unwrap();
    for length in 0..good.len() - 1 {
        fs::write(&path, &good[..length]).unwrap();
        assert!(matches!(Closed::read(&path).unwrap_err(), FileError::Corrupt { .. }), "{length} bytes");
    }
    for added in [&b"{}"[..], b"\n.", &[0; 9]] {
        fs::write(&path, [&good[..], added].concat()).unwrap();
        assert!(matches!(Closed::read(&path).unwrap_err(), FileError::Corrupt { .. }), "{added:?}");
    }
}

#[test]
fn a_corrected_checksum_does_not_hide_tampering() {
    let (_directory, path) = new_wallet(encrypted());
    let mut envelope = Envelope::read(&path).unwrap();
    envelope.mark.network = "mainnet".to_owned();
    envelope.checksum = envelope.compute_checksum();
    envelope.write(&path).unwrap();
    let closed = Closed::read(&path).expect("the checksum fits");
    let error = closed.open(Some(&passphrase("correct horse"))).unwrap_err();
    assert!(matches!(error, FileError::WrongPassphrase { .. }));
}

#[test]
fn a_file_cannot_ask_for_endless_work() {
    let (_directory, path) = new_wallet(encrypted());
    let greedy = [
        KdfParams { memory_kib: u32::MAX, ..CHEAP },
        KdfParams { passes: u32::MAX, ..CHEAP },
        KdfParams { lanes: u32::MAX, memory_kib: KdfParams::MAX_MEMORY_KIB, ..CHEAP },
        KdfParams { memory_kib: 7, ..CHEAP },
        KdfParams { lanes: 0, ..CHEAP },
    ];
    for cost in greedy {
        let mut envelope = Envelope::read(&path).unwrap();
        envelope.encryption.as_mut().unwrap().cost = cost;
        envelope.checksum = envelope.compute_checksum();
        let path = path.with_file_name("greedy");
        envelope.write(&path).unwrap();
        let error = Closed::read(&path).unwrap_err();
        assert!(error.to_string().contains("asks for too much"), "{cost:?}: {error}");
    }
    assert!(KdfParams::default().is_within_limits());
    assert!(CHEAP.is_within_limits());
}

#[test]
fn a_newer_format_says_so() {
    let (_directory, path) = new_wallet(Protection::None);
    let text = fs::read_to_string(&path).unwrap().replace("\"version\": 7", "\"version\": 8");
    fs::write(&path, text).unwrap();
    assert!(matches!(Closed::read(&path).unwrap_err(), FileError::NewerVersion { found: 8, known: 7, .. }));
}

#[test]
fn existing_files_stay_and_missing_ones_are_errors() {
    let (directory, path) = new_wallet(Protection::None);
    let before = fs::read(&path).unwrap();
    let error = WalletFile::create(&path, mark(), words(), Protection::None).unwrap_err();
    assert!(matches!(error, FileError::Exists { .. }));
    assert_eq!(fs::read(&path).unwrap(), before);
    let missing = Closed::read(&directory.path().join("none")).unwrap_err();
    assert!(matches!(missing, FileError::Missing { .. }));
}

#[test]
fn two_processes_in_turn_lose_nothing() {
    let (_directory, path) = new_wallet(encrypted());
    let mut one = open(&path, Some("correct horse")).unwrap();
    let mut two = open(&path, Some("correct horse")).unwrap();
    one.update(&ChangeSet::revealed(Keychain::Receive, 5)).unwrap();
    two.update(&ChangeSet::used(Keychain::Change, 2)).unwrap();
    let rows = open(&path, Some("correct horse")).unwrap().state().rows;
    assert_eq!((rows.receive.revealed, rows.change.used), (5, 2));
}

#[test]
fn another_wallet_of_that_name_stays() {
    let (directory, path) = new_wallet(Protection::None);
    let mut file = open(&path, None).unwrap();
    let other = directory.path().join("other");
    let other_words = Words::from_entropy(&[4; 16]).unwrap();
    WalletFile::create(&other, mark(), other_words, Protection::None).unwrap();
    fs::rename(&other, &path).unwrap();
    let before = fs::read(&path).unwrap();
    let error = file.update(&ChangeSet::revealed(Keychain::Receive, 5)).unwrap_err();
    assert!(matches!(error, FileError::Replaced { .. }));
    assert_eq!(fs::read(&path).unwrap(), before);
}

#[test]
fn a_lock_names_and_follows_its_process() {
    let (_directory, path) = new_wallet(Protection::None);
    let mut file = open(&path, None).unwrap();
    let held = FileLock::acquire(&path, Duration::ZERO).unwrap();
    match FileLock::acquire(&path, Duration::ZERO).unwrap_err() {
        FileError::Locked { owner, .. } => assert_eq!(owner, Some(std::process::id())),
        other => panic!("{other}"),
    }
    // Facts that can be found again are not worth waiting for.
    file.remember(&ChangeSet::used(Keychain::Receive, 1));
    assert_eq!(open(&path, None).unwrap().state().rows.receive.used, 0);
    file.update_locked(&held, &ChangeSet::used(Keychain::Receive, 2)).unwrap();
    assert_eq!(open(&path, None).unwrap().state().rows.receive.used, 2);
    drop(held);
    FileLock::acquire(&path, Duration::ZERO).unwrap();
}

#[test]
fn a_failed_write_keeps_the_old_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    write_atomically(&path, b"old").unwrap();
    // No directory to write to.
    let lost = directory.path().join("none").join("w");
    assert!(matches!(write_atomically(&lost, b"new").unwrap_err(), FileError::Io { .. }));
    // A directory in the file's own place: renaming fails.
    let blocked = directory.path().join("blocked");
    fs::create_dir(&blocked).unwrap();
    assert!(write_atomically(&blocked, b"new").is_err());
    write_atomically(&path, b"new").unwrap();
    assert_eq!(fs::read(&path).unwrap(), b"new");
    assert_eq!(names_in(directory.path()), ["blocked", "w"]);
}

#[test]
#[cfg(unix)]
fn files_are_private_and_links_stay_links() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let (directory, path) = new_wallet(Protection::None);
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&path), 0o600);
    assert_eq!(mode(&directory.path().join("w.lock")), 0o600);
    let link = directory.path().join("link");
    symlink(&path, &link).unwrap();
    open(&link, None).unwrap().update(&ChangeSet::used(Keychain::Receive, 1)).unwrap();
    assert!(link.symlink_metadata().unwrap().is_symlink());
    assert_eq!(mode(&path), 0o600);
    assert_eq!(open(&path, None).unwrap().state().rows.receive.used, 1);
}

#[test]
fn debugging_text_holds_no_secret() {
    let (_directory, path) = new_wallet(encrypted());
    let file = open(&path, Some("correct horse")).unwrap();
    let text = format!("{file:?} {:?}", passphrase("correct horse"));
    assert!(!text.contains("horse") && !text.contains(words().reveal().split(' ').next().unwrap()), "{text}");
}

#[test]
fn a_passphrase_opens_however_it_is_spelled() {
    let spellings = ["Zo\u{eb}", "Zoe\u{308}", "\u{feff}Zo\u{eb} "];
    for one in spellings {
        let (_directory, path) = new_wallet(Protection::Passphrase { passphrase: passphrase(one), cost: CHEAP });
        for other in spellings {
            assert!(open(&path, Some(other)).is_ok(), "{one:?} {other:?}");
        }
        assert!(matches!(open(&path, Some("Zoe")), Err(FileError::WrongPassphrase { .. })));
    }
}

#[test]
fn a_passphrase_sealed_as_it_was_typed_opens() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    // What the earlier version accepted, and what is typed today, perhaps on another system.
    let cases = [
        ("Zo\u{eb}", "Zo\u{eb}"),
        ("Zo\u{eb}", "Zoe\u{308}"),
        ("Zoe\u{308} \u{b2}", "Zo\u{eb} \u{b2}"),
        ("\u{feff}secret ", "\u{feff}secret "),
        ("secret", "\u{feff}secret "),
    ];
    for (then, now) in cases {
        let key = FileKey::derive(CHEAP, Hex::random().unwrap(), then).unwrap();
        let (keys, state) = (KeySource::from(words()), State::of_new_wallet());
        let envelope = Envelope::seal(mark(), Some(&key), &keys, &state, None).unwrap();
        envelope.write(&path).unwrap();
        let mut file = open(&path, Some(now)).unwrap();
        // The file can still be written, and read again.
        file.update(&ChangeSet::revealed(Keychain::Receive, 3)).unwrap();
        assert_eq!(open(&path, Some(now)).unwrap().state().rows.receive.revealed, 3, "{then:?} {now:?}");
    }
}
