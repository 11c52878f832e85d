use tally_primitives::hash::SigHash;
use tally_primitives::keys::SecretKey;
use tally_primitives::spending::Verify;

use super::{Disagreement, Verification, Verifier};
use crate::chain::store::memory::MemoryStore;
use crate::node::{Node, NodeConfig};
use crate::testing::{key, now, params, rich_key};

fn uses_batches(verifier: &Verifier) -> bool {
    verifier.run(|verify| matches!(verify, Verify::Later(_)))
}

/// Verifies a signature of `rich_key` with the public key of `owner`.
fn is_signed_by(owner: &SecretKey, verify: &mut Verify<'_>) -> bool {
    let message = SigHash::default();
    let signature = rich_key().sign(&message);
    match verify {
        Verify::Now => owner.public_key().verify(&message, &signature),
        Verify::Later(batch) => {
            batch.add(owner.public_key(), message, signature);
            true
        }
    }
}

#[test]
fn a_wrong_signature_is_not_a_disagreement() {
    let verifier = Verifier::new(Verification::Batches);
    assert!(!verifier.run(|verify| is_signed_by(&key(2), verify)));
    // A changed rule may ignore the wrong signature.
    verifier.run(|verify| _ = is_signed_by(&key(2), verify));
    assert_eq!(verifier.take_disagreement(), None);
    assert!(uses_batches(&verifier));
}

#[test]
fn a_disagreement_is_reported_and_ends_batches() {
    let verifier = Verifier::new(Verification::Batches);
    assert!(verifier.run_with(|_| false, |verify| is_signed_by(&rich_key(), verify)));
    assert_eq!(verifier.take_disagreement(), Some(Disagreement));
    assert_eq!(verifier.take_disagreement(), None);
    assert!(!uses_batches(&verifier));
}

#[test]
fn a_node_can_verify_without_batches() {
    let config = NodeConfig { verification: Verification::OneByOne, ..NodeConfig::default() };
    let node = Node::new(config, params(), Box::new(MemoryStore::new()), 1, now()).unwrap();
    assert!(!uses_batches(node.chain().verifier()));
}
