//! Spending policies say who may spend a coin, and when. An output has only the hash, which an input reveals.

use core::convert::identity;
use core::fmt;

use serde::de::{DeserializeSeed, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::arithmetic::batch::SignatureBatch;
use crate::encode::{self, hex_bytes};
use crate::hash::{HashTag, LockHash, PreimageHash, SigHash, sha256};
use crate::keys::{KeyError, PublicKey, Signature, not_hex};
use crate::units::Height;

static POLICY_TAG: HashTag = HashTag::new("tallystick/policy");

/// The deepest nesting allowed. A single condition has depth 1.
pub const MAX_DEPTH: usize = 4;
/// The most nodes allowed in the whole tree.
pub const MAX_NODES: usize = 32;
/// The most children allowed under one threshold.
pub const MAX_CHILDREN: usize = 16;
/// The deepest nesting that can be decoded. It is more than [`MAX_DEPTH`], so that a policy that is slightly too deep
/// breaks rule IN-05 instead of being unreadable. It is low enough that hostile bytes cannot exhaust the stack.
pub const MAX_DECODED_DEPTH: usize = 16;

/// The condition under which a coin may be spent: a tree of thresholds, whose leaves are keys, secrets and times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SpendingPolicy {
    /// Satisfied by a signature of this key.
    Key(PublicKey),
    /// Satisfied by `required` children. Exactly those are revealed, the others are [`SpendingPolicy::Opaque`].
    Threshold {
        /// How many children must be satisfied.
        required: u8,
        /// The children.
        of: Vec<SpendingPolicy>,
    },
    /// Satisfied by the 32 bytes that have this SHA-256.
    Preimage(PreimageHash),
    /// Satisfied in blocks from this height on.
    After(Height),
    /// Satisfied this many blocks after the coin's block, and later.
    Older(u32),
    /// A branch that stays hidden behind its hash and is never satisfied.
    Opaque(LockHash),
}

impl SpendingPolicy {
    /// The hash that an output is locked to: a Merkle tree of conditions, so that a branch can be hidden.
    pub fn hash(&self) -> LockHash {
        let hash = |index: u32, fields: &[u8]| LockHash::from_bytes(POLICY_TAG.hash(&[&index.to_le_bytes(), fields]));
        match self {
            SpendingPolicy::Key(key) => hash(0, key.as_bytes()),
            SpendingPolicy::Threshold { required, of } => {
                let mut fields = vec![*required];
                fields.extend_from_slice(&(of.len() as u64).to_le_bytes());
                for child in of {
                    fields.extend_from_slice(child.hash().as_bytes());
                }
                hash(1, &fields)
            }
            SpendingPolicy::Preimage(digest) => hash(2, digest.as_bytes()),
            SpendingPolicy::After(height) => hash(3, &height.get().to_le_bytes()),
            SpendingPolicy::Older(blocks) => hash(4, &blocks.to_le_bytes()),
            SpendingPolicy::Opaque(hidden) => *hidden,
        }
    }

    /// Whether the tree is within the limits that every node enforces (rule IN-05).
    pub fn check_limits(&self) -> Result<(), PolicyLimitError> {
        let mut nodes = 0;
        self.check_limits_at(1, &mut nodes)
    }

    fn check_limits_at(&self, depth: usize, nodes: &mut usize) -> Result<(), PolicyLimitError> {
        *nodes += 1;
        if depth > MAX_DEPTH {
            return Err(PolicyLimitError::TooDeep { max: MAX_DEPTH });
        }
        if *nodes > MAX_NODES {
            return Err(PolicyLimitError::TooManyNodes { max: MAX_NODES });
        }
        let SpendingPolicy::Threshold { required, of } = self else {
            return Ok(());
        };
        if of.len() > MAX_CHILDREN {
            return Err(PolicyLimitError::TooManyChildren { children: of.len(), max: MAX_CHILDREN });
        }
        if *required == 0 || usize::from(*required) > of.len() {
            return Err(PolicyLimitError::RequiredOutOfRange { required: *required, children: of.len() });
        }
        of.iter().try_for_each(|child| child.check_limits_at(depth + 1, nodes))
    }
}

/// Which limit a spending policy exceeds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum PolicyLimitError {
    #[error("the policy is nested deeper than {max} levels")]
    TooDeep { max: usize },
    /// Too large a tree.
    #[error("the policy has more than {max} nodes")]
    TooManyNodes { max: usize },
    #[error("a threshold has {children} children, more than {max}")]
    TooManyChildren { children: usize, max: usize },
    /// A threshold that requires no child, or more than it has.
    #[error("a threshold requires {required} of {children} children")]
    RequiredOutOfRange { required: u8, children: usize },
}

/// A secret that a [`SpendingPolicy::Preimage`] asks for: 32 bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Preimage([u8; 32]);

impl Preimage {
    /// The preimage with these bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Preimage {
        Preimage(bytes)
    }

    /// The secret itself. Everybody can read it once the coin is spent.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Its SHA-256.
    pub fn hash(&self) -> PreimageHash {
        PreimageHash::from_bytes(sha256(&self.0))
    }
}

hex_bytes!(Preimage, 32, identity, KeyError, not_hex("a preimage", 32));

/// What an input shows to be allowed to spend its coin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witness {
    /// The policy whose hash is the coin's lock. Branches that are not used may be hidden.
    pub policy: SpendingPolicy,
    /// The signatures, in the order in which the walk through the policy asks for them.
    #[serde(with = "encode::list")]
    pub signatures: Vec<Signature>,
    /// The preimages, likewise.
    #[serde(with = "encode::list")]
    pub preimages: Vec<Preimage>,
}

/// The facts that a policy may need, apart from the witness.
#[derive(Clone, Copy, Debug)]
pub struct SpendContext<'a> {
    /// The height of the block that spends the coin.
    pub height: Height,
    /// The height of the block that made the coin.
    pub coin_height: Height,
    /// The message that signatures sign.
    pub sighash: &'a SigHash,
}

/// Why a witness does not satisfy its policy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum SpendError {
    /// The policy asks for more signatures than there are.
    #[error("signature {index} is missing")]
    MissingSignature { index: usize },
    /// A signature is not the key's over this transaction.
    #[error("signature {index} is wrong")]
    WrongSignature { index: usize },
    /// The policy asks for more preimages than there are.
    #[error("preimage {index} is missing")]
    MissingPreimage { index: usize },
    /// A preimage's SHA-256 is not the one asked for.
    #[error("preimage {index} is wrong")]
    WrongPreimage { index: usize },
    /// An absolute time lock still holds.
    #[error("locked until height {until}, spent at {height}")]
    TooEarly {
        /// The first height allowed.
        until: Height,
        height: Height,
    },
    /// A relative time lock still holds.
    #[error("the coin of height {coin_height} is locked for {blocks} blocks, spent at {height}")]
    TooYoung { blocks: u32, coin_height: Height, height: Height },
    /// A threshold reveals more or fewer branches than it requires.
    #[error("a threshold that requires {required} reveals {revealed} branches")]
    WrongNumberOfBranches { required: u8, revealed: usize },
    /// The policy needs a branch that stays hidden.
    #[error("a hidden branch cannot be satisfied")]
    Opaque,
    /// Signatures or preimages that the policy did not ask for (rule IN-07).
    #[error("{signatures} signatures and {preimages} preimages are left over")]
    LeftOver { signatures: usize, preimages: usize },
}

/// Whether signatures are verified at once or later.
#[derive(Debug)]
pub enum Verify<'a> {
    /// At once, so that an error names the wrong one.
    Now,
    /// Later, all together: they are added to this batch, and count as right until then.
    Later(&'a mut SignatureBatch),
}

impl Verify<'_> {
    fn accepts(&mut self, key: &PublicKey, message: &SigHash, signature: &Signature) -> bool {
        match self {
            Verify::Now => key.verify(message, signature),
            Verify::Later(batch) => {
                batch.add(*key, *message, *signature);
                true
            }
        }
    }
}

/// One walk through the policy, depth first: what of the witness has not been used yet.
struct Walk<'a, 'b> {
    context: &'a SpendContext<'a>,
    verify: &'a mut Verify<'b>,
    signatures: &'a [Signature],
    preimages: &'a [Preimage],
    signatures_used: usize,
    preimages_used: usize,
}

impl Witness {
    /// Whether the policy is satisfied (IN-06) and nothing is left over (IN-07). Its hash and limits were checked.
    pub fn evaluate(&self, context: &SpendContext<'_>) -> Result<(), SpendError> {
        self.evaluate_with(context, &mut Verify::Now)
    }

    /// The same as [`Witness::evaluate`], with a choice of when signatures are verified. With [`Verify::Later`], `Ok`
    /// means nothing until the batch is valid, and an error need not be the first.
    pub fn evaluate_with(&self, context: &SpendContext<'_>, verify: &mut Verify<'_>) -> Result<(), SpendError> {
        let mut walk = Walk {
            context,
            verify,
            signatures: &self.signatures,
            preimages: &self.preimages,
            signatures_used: 0,
            preimages_used: 0,
        };
        walk.satisfy(&self.policy)?;
        let signatures = self.signatures.len() - walk.signatures_used;
        let preimages = self.preimages.len() - walk.preimages_used;
        if signatures + preimages > 0 {
            return Err(SpendError::LeftOver { signatures, preimages });
        }
        Ok(())
    }
}

impl Walk<'_, '_> {
    fn satisfy(&mut self, policy: &SpendingPolicy) -> Result<(), SpendError> {
        let height = self.context.height;
        match policy {
            SpendingPolicy::Key(key) => {
                let index = self.signatures_used;
                let signature = self.signatures.get(index).ok_or(SpendError::MissingSignature { index })?;
                self.signatures_used += 1;
                if !self.verify.accepts(key, self.context.sighash, signature) {
                    return Err(SpendError::WrongSignature { index });
                }
            }
            SpendingPolicy::Preimage(digest) => {
                let index = self.preimages_used;
                let preimage = self.preimages.get(index).ok_or(SpendError::MissingPreimage { index })?;
                self.preimages_used += 1;
                if preimage.hash() != *digest {
                    return Err(SpendError::WrongPreimage { index });
                }
            }
            SpendingPolicy::After(until) => {
                if height < *until {
                    return Err(SpendError::TooEarly { until: *until, height });
                }
            }
            SpendingPolicy::Older(blocks) => {
                let coin_height = self.context.coin_height;
                // In u64, so that a coin's height plus a huge number of blocks does not wrap around.
                if u64::from(height.get()) < u64::from(coin_height.get()) + u64::from(*blocks) {
                    return Err(SpendError::TooYoung { blocks: *blocks, coin_height, height });
                }
            }
            SpendingPolicy::Threshold { required, of } => {
                let is_revealed = |child: &&SpendingPolicy| !matches!(child, SpendingPolicy::Opaque(_));
                let revealed = of.iter().filter(is_revealed).count();
                if revealed != usize::from(*required) {
                    return Err(SpendError::WrongNumberOfBranches { required: *required, revealed });
                }
                for child in of.iter().filter(is_revealed) {
                    self.satisfy(child)?;
                }
            }
            SpendingPolicy::Opaque(_) => return Err(SpendError::Opaque),
        }
        Ok(())
    }
}

/// Decodes with a limit on the depth. The code that serde derives would recurse as deep as hostile bytes demand.
impl<'de> Deserialize<'de> for SpendingPolicy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SpendingPolicy, D::Error> {
        AtDepth(1).deserialize(deserializer)
    }
}

/// The variants, by index in the binary encoding and by name for people.
#[derive(Deserialize)]
#[serde(variant_identifier, rename_all = "snake_case")]
enum Kind {
    Key,
    Threshold,
    Preimage,
    After,
    Older,
    Opaque,
}

/// The fields of a threshold.
#[derive(Deserialize)]
#[serde(field_identifier, rename_all = "snake_case")]
enum Field {
    Required,
    Of,
}

const VARIANTS: &[&str] = &["key", "threshold", "preimage", "after", "older", "opaque"];
const FIELDS: &[&str] = &["required", "of"];

/// A policy at this depth; the root has depth 1.
#[derive(Clone, Copy)]
struct AtDepth(usize);

impl<'de> DeserializeSeed<'de> for AtDepth {
    type Value = SpendingPolicy;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<SpendingPolicy, D::Error> {
        if self.0 > MAX_DECODED_DEPTH {
            return Err(D::Error::custom(format_args!("a policy nested deeper than {MAX_DECODED_DEPTH} levels")));
        }
        deserializer.deserialize_enum("SpendingPolicy", VARIANTS, self)
    }
}

impl<'de> Visitor<'de> for AtDepth {
    type Value = SpendingPolicy;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a spending policy")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<SpendingPolicy, A::Error> {
        let (kind, fields) = data.variant()?;
        Ok(match kind {
            Kind::Key => SpendingPolicy::Key(fields.newtype_variant()?),
            Kind::Threshold => fields.struct_variant(FIELDS, ThresholdFields(self.0))?,
            Kind::Preimage => SpendingPolicy::Preimage(fields.newtype_variant()?),
            Kind::After => SpendingPolicy::After(fields.newtype_variant()?),
            Kind::Older => SpendingPolicy::Older(fields.newtype_variant()?),
            Kind::Opaque => SpendingPolicy::Opaque(fields.newtype_variant()?),
        })
    }
}

/// The fields of a threshold at this depth.
struct ThresholdFields(usize);

impl<'de> Visitor<'de> for ThresholdFields {
    type Value = SpendingPolicy;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a threshold: how many are required, and of which")
    }

    /// The binary encoding: the fields in order.
    fn visit_seq<A: SeqAccess<'de>>(self, mut fields: A) -> Result<SpendingPolicy, A::Error> {
        let required = fields.next_element()?.ok_or_else(|| A::Error::missing_field("required"))?;
        let of = fields.next_element_seed(Children(self.0 + 1))?.ok_or_else(|| A::Error::missing_field("of"))?;
        Ok(SpendingPolicy::Threshold { required, of })
    }

    /// Formats for people: the fields by name.
    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<SpendingPolicy, A::Error> {
        let (mut required, mut of) = (None, None);
        while let Some(field) = fields.next_key()? {
            match field {
                Field::Required => required = Some(fields.next_value()?),
                Field::Of => of = Some(fields.next_value_seed(Children(self.0 + 1))?),
            }
        }
        Ok(SpendingPolicy::Threshold {
            required: required.ok_or_else(|| A::Error::missing_field("required"))?,
            of: of.ok_or_else(|| A::Error::missing_field("of"))?,
        })
    }
}

/// A threshold's children, all at this depth, item by item: the length prefix is not trusted.
struct Children(usize);

impl<'de> DeserializeSeed<'de> for Children {
    type Value = Vec<SpendingPolicy>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Vec<SpendingPolicy>, D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for Children {
    type Value = Vec<SpendingPolicy>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of spending policies")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<SpendingPolicy>, A::Error> {
        let mut children = Vec::new();
        while let Some(child) = items.next_element_seed(AtDepth(self.0))? {
            children.push(child);
        }
        Ok(children)
    }
}

#[cfg(test)]
mod tests;
