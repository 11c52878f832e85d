use std::fs;

use super::{CertificateError, CertificateFiles};

/// `openssl x509 -req` makes version 1 unless one names extensions.
const VERSION_1: &str = "\
-----BEGIN CERTIFICATE-----
MIIBFzCBvQIUN+NxLsLGSd6CuDnsNKFV8cRUCncwCgYIKoZIzj0EAwIwDTELMAkG
A1UEAwwCdjEwIBcNMjYxMjIzMDU1OTU1WhgPMjEyNjExMjkwNTU5NTVaMA0xCzAJ
BgNVBAMMAnYxMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEUW13aAahk3D7MOQc
26JFxpTXDmMF2J4DAU70+hoo4e30wYIT5aN6E6MUVurTWM2YRgM2YfrUWH3Ass7X
suMjUzAKBggqhkjOPQQDAgNJADBGAiEA2ILWOe5hTmUg9dB1FhnjdZSsI+PpJvuL
zw1LtkKBFy4CIQCk6Cc5AofiwQ2X74dO70CoaPlAoQe8Mo9nLcVvW+WNSQ==
-----END CERTIFICATE-----
";

const P_521: &str = "\
-----BEGIN CERTIFICATE-----
MIIB9zCCAVigAwIBAgIUGWtfYsYtJY0dxnEREfmzrRkRS70wCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBeDAgFw0yNjEyMjMwNTU5NTVaGA8yMTI2MTEyOTA1NTk1NVow
DDEKMAgGA1UEAwwBeDCBmzAQBgcqhkjOPQIBBgUrgQQAIwOBhgAEAc9Z2lJUKZMs
hztbeAtZTVtH3hFKELmoAWXnyJniysMRrwiXg2YYicKRXTKWySPhCLWoJz0pqQfK
dMxZ7jKbQVl/ABq6eT/eHRG42sI/F1tYaEBccxKiTs2Hd5YqzqgZ73pT26cZBebe
DmB0LkoCy7jIruHGdVB2nFszTzTV9VC0oSvHo1MwUTAdBgNVHQ4EFgQUqcFLra4h
muhJSEXdxo4qERxinIMwHwYDVR0jBBgwFoAUqcFLra4hmuhJSEXdxo4qERxinIMw
DwYDVR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgOBjAAwgYgCQgGv1OHXUdk/4+gT
sgoNRQAlj4NlUJ9RWfwpA5WDmiN3vdCtXVh0C87JbsSBHj1R/nZDrUu3jlGaCnuo
lWajqGaBRAJCAI139PlA8WezKnFpP0f8ioIVL7iFVUJHLA88L0MnBQjtE8abrRO5
qnhi1J7/qqUiFlaeW7oZN5dc8hUR/h+lm8w4
-----END CERTIFICATE-----
";

const RSA_1024: &str = "\
-----BEGIN CERTIFICATE-----
MIIB9jCCAV+gAwIBAgIUedqTOABjm3DMPQcPW5nFqr8r3JwwDQYJKoZIhvcNAQEL
BQAwDDEKMAgGA1UEAwwBeDAgFw0yNjEyMjMwNTU5NTVaGA8yMTI2MTEyOTA1NTk1
NVowDDEKMAgGA1UEAwwBeDCBnzANBgkqhkiG9w0BAQEFAAOBjQAwgYkCgYEAvlgO
h+26zD01Kx9wrBx1L1nofid3265H0jx4EIAPYuSEBniIact7IbG+p0Hg6U7zTwye
xqrbyJR5qdJFWxCsHdpJkhQlSykzvDUn7Y1eICFUNpi6CwSSA6heiZuPk7hwVQuN
6Ssul83JDAelGkKyhIca8z2nuTG/vhKmTDJxUKkCAwEAAaNTMFEwHQYDVR0OBBYE
FNaztxAI8i69zbwTsHE6TfXpQlOTMB8GA1UdIwQYMBaAFNaztxAI8i69zbwTsHE6
TfXpQlOTMA8GA1UdEwEB/wQFMAMBAf8wDQYJKoZIhvcNAQELBQADgYEAiR8Kr9ci
UcWOMViqMWm24mNYbG+qPtok1DoQRXCpeKPrqmKzIla0m+rlF1pLyImy9HrezKO4
uzIcMC/qrGBXCK/LA1sfUYiMXZx+PKC9vcndCBp56Owg7U12FHGHmfz4dcw+9mBU
7254DHPjHEz2/z7p8tx2HWeaWLRW+rJqiXY=
-----END CERTIFICATE-----
";

#[test]
fn an_own_certificate_stays_the_same() {
    let directory = tempfile::tempdir().expect("a directory");
    let own =
        || CertificateFiles::own(directory.path(), "server", &["node.example".to_owned()]).expect("a certificate");
    let first = own().fingerprint().expect("a fingerprint");
    assert_eq!(own().fingerprint().expect("the same"), first);
    // A new name gets a certificate behind the first one, and each name only one.
    let more = ["node.example", "10.0.0.1", "other.example"].map(str::to_owned);
    let with_more = || CertificateFiles::own(directory.path(), "server", &more).expect("a certificate");
    assert_eq!(with_more().fingerprint().expect("the same"), first);
    let text = fs::read_to_string(with_more().certificate).expect("a file");
    assert_eq!(text.matches("BEGIN CERTIFICATE").count(), 2, "{text}");
    fs::remove_file(own().key).expect("removed");
    assert_ne!(own().fingerprint().expect("a new one"), first);
}

#[test]
fn no_two_certificates_share_their_issuer() {
    let directory = tempfile::tempdir().expect("a directory");
    let own =
        |name: &str| CertificateFiles::own(directory.path(), "server", &[name.to_owned()]).expect("a certificate");
    let files = own("first.example");
    let (first, read) = (files.fingerprint().expect("a fingerprint"), |path| fs::read_to_string(path).expect("a file"));
    // A further certificate with the subject and the serial number of the first one.
    let key = rcgen::KeyPair::from_pem(&read(&files.key)).expect("a key");
    let twin = super::make("server", ["twin.example"].into(), key).expect("a certificate").certificate;
    fs::write(&files.certificate, read(&files.certificate) + &twin).expect("written");

    for (name, count) in [("first.example", 2), ("late.example", 3), ("twin.example", 3)] {
        assert_eq!(own(name).fingerprint().expect("a fingerprint"), first);
        let all = files.chain(read(&files.certificate).as_bytes()).expect("certificates");
        let issuer = |one| webpki::EndEntityCert::try_from(one).expect("valid").issuer().to_vec();
        assert_eq!(
            (all.len(), all.iter().map(issuer).collect::<std::collections::BTreeSet<_>>().len()),
            (count, count)
        );
        assert!(all.iter().any(|one| super::is_for(one, "twin.example")));
    }
}

#[cfg(unix)]
#[test]
fn only_the_owner_reads_a_key() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().expect("a directory");
    let server = CertificateFiles::own(directory.path(), "server", &[]).expect("a certificate");
    let user = CertificateFiles::for_user(&directory.path().join("user.pem"), "user").expect("a certificate");
    for key in [server.key, user.key] {
        assert_eq!(fs::metadata(key).expect("a file").permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn errors_name_the_missing_part() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("both.pem");
    let files = CertificateFiles::one(&path);
    assert!(matches!(files.fingerprint(), Err(CertificateError::Unreadable { .. })));
    fs::write(&path, "no certificate").expect("written");
    assert!(matches!(files.fingerprint(), Err(CertificateError::NoCertificate { .. })));
    let own = CertificateFiles::own(directory.path(), "server", &[]).expect("a certificate");
    let files = CertificateFiles::one(&own.certificate);
    let content = files.read().expect("it is there");
    assert!(matches!(files.parse(&content), Err(CertificateError::NoKey { .. })));
}

#[test]
fn files_may_be_saved_and_sent_by_other_programs() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("user.pem");
    let files = CertificateFiles::for_user(&path, "user").expect("a certificate");
    let expected = files.fingerprint().expect("a fingerprint");
    let text = fs::read_to_string(&path).expect("text");
    let to_utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    for (how, bytes) in [
        ("with a byte order mark", format!("\u{feff}{text}").into_bytes()),
        ("in UTF-16", to_utf16(&format!("\u{feff}{text}"))),
        ("with line ends of Windows", text.replace('\n', "\r\n").into_bytes()),
        ("indented", text.replace('\n', "\n    ").into_bytes()),
        ("in one line", text.replace('\n', " ").into_bytes()),
        ("after a name in Latin-1", [b"friendlyName: J\xfcrgen\n", text.as_bytes()].concat()),
    ] {
        fs::write(&path, bytes).expect("written");
        assert_eq!(files.fingerprint().expect(how), expected);
        files.parse(&files.read().expect("it is there")).expect(how);
    }
    let chain = files.parse(&files.read().expect("it is there")).expect("a certificate").0;
    fs::write(&path, &chain[0]).expect("written");
    assert_eq!(files.fingerprint().expect("the binary form"), expected);
    fs::write(&path, &text[..300]).expect("written");
    assert!(files.fingerprint().unwrap_err().to_string().contains("the certificate is damaged"));
}

#[test]
fn a_key_with_a_passphrase_is_named() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("user.pem");
    let files = CertificateFiles::for_user(&path, "user").expect("a certificate");
    let text = fs::read_to_string(&path).expect("text");
    let (certificate, _) = text.split_once("-----BEGIN PRIVATE").expect("a key");
    let old = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,AFC9\n\nAAAA\n-----END RSA PRIVATE KEY-----\n";
    for locked in [old, "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"] {
        fs::write(&path, format!("{locked}{certificate}")).expect("written");
        files.fingerprint().expect("it needs no key");
        let parsed = files.parse(&files.read().expect("it is there"));
        assert!(
            parsed.as_ref().is_err_and(|error| error.to_string().contains("the key has a passphrase")),
            "{parsed:?}"
        );
    }
}

#[test]
fn certificates_that_cannot_log_in_are_refused() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("user.pem");
    for (certificate, why) in [(VERSION_1, "must have version 3"), (P_521, "P-256"), (RSA_1024, "2,048 bits")] {
        fs::write(&path, certificate).expect("written");
        let error = CertificateFiles::one(&path).fingerprint().expect_err("it is of no use").to_string();
        assert!(error.contains(why), "{error}");
    }
}
