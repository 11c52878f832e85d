//! The little that every sync must know about [swaps and channels](crate::contracts): which policies are theirs, and where
//! the change of a channel is. The recovery phrase leads to that change, so a restored wallet finds it too.

use std::collections::BTreeSet;

use tally_primitives::hash::{LockHash, PreimageHash};
use tally_primitives::keys::PublicKey;
use tally_primitives::spending::SpendingPolicy;
use tally_wallet_core::ledger::{ChangeSet, KnownPolicy};
use tally_wallet_core::policies::KeyNames;

use super::Wallet;
use crate::sources::Nodes;

/// The caller's commands that continue a contract whose state file is unknown. An order stores one as text if a sync finds
/// that it funds such a contract.
#[derive(Clone, Copy, Debug, Default)]
pub struct ContractCommands {
    pub swap: &'static str,
    pub channel: &'static str,
}

impl ContractCommands {
    /// `None` for other policies. The name of a contract follows from its policy, unlike one that the owner chose.
    pub(crate) fn for_policy(self, known: &KnownPolicy) -> Option<&'static str> {
        if is_swap(&known.policy, &known.name) {
            return Some(self.swap);
        }
        (known.name == channel_name(&known.policy.hash())).then_some(self.channel)
    }
}

fn is_swap(policy: &SpendingPolicy, name: &str) -> bool {
    match policy {
        SpendingPolicy::Preimage(hash) => name == swap_name(hash),
        SpendingPolicy::Threshold { of, .. } => of.iter().any(|part| is_swap(part, name)),
        _ => false,
    }
}

impl Wallet {
    /// Remembers the policies that hold the change of channels, and returns the names of the new ones. Forgets those that it has named and that are
    /// empty. Without a node it finds nothing, and the next look tries again.
    pub(in crate::payments) fn find_channel_change(&self, nodes: &mut Nodes, changes: &mut ChangeSet) -> Vec<String> {
        if nodes.light_client().is_some() {
            return Vec::new();
        }
        let keys: Vec<(u32, PublicKey)> = self.policy_keys_in_reach().collect();
        let policies: Vec<SpendingPolicy> = keys.iter().map(|(_, key)| change_policy(*key)).collect();
        let Ok((_, coins)) = self.policy_coins(nodes, &policies) else { return Vec::new() };
        let held: BTreeSet<LockHash> = coins.iter().map(|coin| coin.lock).collect();
        let mut found = Vec::new();
        for ((index, key), policy) in keys.into_iter().zip(policies) {
            let lock = policy.hash();
            let name = format!("rest-{:.8}", lock.to_string());
            match self.file.state().policies.get(&lock) {
                None if held.contains(&lock) => {
                    let known = KnownPolicy {
                        name: name.clone(),
                        policy,
                        names: KeyNames::default(),
                        own: [(key, index)].into(),
                    };
                    changes.merge(ChangeSet::policy(lock, Some(known)));
                    changes.policy_keys = changes.policy_keys.max(index.saturating_add(1));
                    found.push(name);
                }
                Some(known) if known.name == name && !held.contains(&lock) => {
                    changes.merge(ChangeSet::policy(lock, None));
                }
                _ => {}
            }
        }
        found
    }
}

/// The policy of the channel's change: `payer and older(1 blocks)`. Nothing can spend the change until a block has it. Otherwise the payer could
/// attach as many transactions to the last one as nodes accept, and leave no room for the receiver's transaction that speeds it up.
///
/// It depends on the payer's key alone, so the payer's words are enough to find the change.
pub fn change_policy(payer: PublicKey) -> SpendingPolicy {
    let of = vec![SpendingPolicy::Key(payer), SpendingPolicy::Older(1)];
    SpendingPolicy::Threshold { required: 2, of }
}

/// The name under which the wallet remembers its contract in the swap with this hash.
pub fn swap_name(hash: &PreimageHash) -> String {
    format!("swap-{:.8}", hash.to_string())
}

pub fn channel_name(lock: &LockHash) -> String {
    format!("channel-{:.8}", lock.to_string())
}
