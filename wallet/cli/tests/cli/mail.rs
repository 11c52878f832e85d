//! Partially signed transactions in mails, and in files that other programs have saved.

use std::fs;

use super::node::MockNode;
use super::run::{Home, Outcome, two_wallets};

/// Alice has the files `draft`, `signed` with the same transaction, and `other`.
struct Files {
    home: Home,
    _node: MockNode,
}

impl Files {
    fn new() -> Files {
        let (home, node, alice, bob) = two_wallets("mail");
        node.pay(&alice, 1_000_000_000, Some(40), false);

        let files = Files { home, _node: node };
        files.run(&format!("partial create {bob} 5 --output draft")).json();
        files.run(&format!("partial create {bob} 0.5 --output other")).json();
        files.run("sign draft --yes --output signed").json();
        files
    }

    fn run(&self, line: &str) -> Outcome {
        self.home.run(&Vec::from_iter(format!("-w alice --json {line}").split(' ')))
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.home.path(name)).unwrap()
    }

    fn reply_with(&self, text: &str) {
        let quoted = self.read("draft").replace('\n', "\n> ");
        fs::write(self.home.path("mail"), format!("> {quoted}\nPlease take this one:\n{text}")).unwrap();
    }
}

#[test]
fn copies_in_a_mail_are_combined() {
    let files = Files::new();
    files.reply_with(&files.read("signed"));
    assert_eq!(files.run("partial inspect mail").json()["complete"], true);
}

#[test]
fn a_quoted_transaction_hides_no_other() {
    let files = Files::new();
    let txid = |name: &str| files.run(&format!("partial inspect {name}")).json()["txid"].as_str().unwrap().to_owned();
    let both = format!("{} and {}", txid("draft"), txid("other"));

    files.reply_with(&files.read("other"));
    for line in ["sign mail --yes", "broadcast mail", "combine draft other"] {
        files.run(line).fails_with(1, &both);
    }

    let other = files.read("other");
    for part in [&other[..200], &other[200..]] {
        files.reply_with(part);
        files.run("sign mail --yes").fails_with(1, "block 2");
    }
}

#[test]
fn the_output_keeps_its_signatures() {
    let files = Files::new();
    let signed = files.read("signed");

    assert_eq!(files.run("combine draft --output signed").json()["complete"], true);
    assert_eq!(files.read("signed"), signed);

    files.run("combine other --output signed").json();
    assert_eq!(files.read("signed"), files.read("other"));
}

#[test]
#[ignore = "long"]
fn a_saved_file_is_signed_in_place() {
    let files = Files::new();
    let draft = files.read("draft");

    for (form, bytes) in tally_testing::saved::forms(&draft) {
        fs::write(files.home.path("copy"), bytes).unwrap();
        files.run("sign copy --yes --output copy").json();
        assert_eq!(files.run("partial inspect copy").json()["complete"], true, "{form}");
    }

    for letter in [format!("Dear Alice\n{draft}"), format!("{draft}Bob"), format!("{draft}{}", files.read("other"))] {
        fs::write(files.home.path("copy"), &letter).unwrap();
        assert_ne!(files.run("sign draft --yes --output copy").code, 0);
        assert_eq!(files.read("copy"), letter);
    }
}
