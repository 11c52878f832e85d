//! Why does Tallystick not write a payment in Protobuf or JSON?
//!
//! A payment's id is the hash of its bytes. If a reader accepts other bytes for the same payment, anybody can give it a
//! second id on its way. So a format for a blockchain must have exactly one encoding of each value. Protobuf, CBOR and
//! JSON have other aims: old programs can read what newer ones write, and writers may choose. Each has endlessly many
//! encodings of a value.
//!
//! A library may accept still more. Ours drop CBOR's tags and Protobuf's unknown fields, and read hex digits in either
//! case. Those bytes are another value in their format, and other libraries report the difference.
//!
//! Experiment: a real, signed payment in four formats. Its bytes are changed in every small way, and read again.
//! Measured: how many of these the library reads as the same payment, how many of those are the same value by the
//! format's own rules, the size, and what the library does with a field that it does not know.

use std::collections::BTreeSet;
use std::io::Write;

use flate2::Compression;
use flate2::write::DeflateEncoder;
use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use serde::{Deserialize, Serialize};
use tally_node_core::testing;
use tally_primitives::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::keys::{PublicKey, Signature};
use tally_primitives::random::Random;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    Protobuf,
    Cbor,
    Json,
    Tallystick,
}

/// What our library does with a payment that has a field which it does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NewField {
    Refused,
    /// The reader passes on another payment than it got.
    Dropped,
}

impl Encoding {
    pub const ALL: [Encoding; 4] = [Encoding::Protobuf, Encoding::Cbor, Encoding::Json, Encoding::Tallystick];

    pub fn name(self) -> &'static str {
        match self {
            Encoding::Protobuf => "Protobuf",
            Encoding::Cbor => "CBOR",
            Encoding::Json => "JSON",
            Encoding::Tallystick => "Tallystick",
        }
    }

    /// The bytes of a payment that spends coins of single keys.
    pub fn write(self, payment: &Transaction) -> Vec<u8> {
        match self {
            Encoding::Tallystick => encode::encode(payment),
            Encoding::Protobuf => Fields::of(payment).encode_to_vec(),
            Encoding::Cbor => cbor(&Fields::of(payment)),
            Encoding::Json => json(&Fields::of(payment)),
        }
    }

    pub fn read(self, bytes: &[u8]) -> Option<Transaction> {
        let fields: Fields = match self {
            Encoding::Tallystick => return encode::decode(bytes, MAX_ENCODED_SIZE).ok(),
            Encoding::Protobuf => Fields::decode(bytes).ok()?,
            Encoding::Json => serde_json::from_slice(bytes).ok()?,
            Encoding::Cbor => {
                // The library would ignore bytes behind the value. That is not the format's fault.
                let mut rest = bytes;
                ciborium::from_reader(&mut rest).ok().filter(|_| rest.is_empty())?
            }
        };
        fields.payment()
    }

    /// All bytes that differ from the written ones by one small change, and that the library reads as the same payment.
    pub fn accepted_changes(self, payment: &Transaction) -> BTreeSet<Vec<u8>> {
        let bytes = self.write(payment);
        mutations(&bytes).filter(|changed| self.read(changed).as_ref() == Some(payment)).collect()
    }

    /// Whether an accepted change is also the same value by the rules of the format, whatever library reads it.
    pub fn is_same_value(self, written: &[u8], accepted: &[u8]) -> bool {
        let cbor = |bytes: &[u8]| ciborium::from_reader::<ciborium::Value, _>(bytes).ok();
        let json = |bytes: &[u8]| serde_json::from_slice::<serde_json::Value>(bytes).ok();
        match self {
            Encoding::Protobuf => !has_unknown_field(accepted),
            Encoding::Cbor => cbor(written) == cbor(accepted),
            Encoding::Json => json(written) == json(accepted),
            // Its reader defines the format.
            Encoding::Tallystick => true,
        }
    }

    /// A newer program adds a number to the payment, as the fifth field.
    pub fn read_new_field(self, payment: &Transaction) -> NewField {
        let number = 7_u64;
        let newer = match self {
            Encoding::Tallystick => encode::encode(&(payment, number)),
            Encoding::Protobuf => [self.write(payment), ProtobufAddition { number }.encode_to_vec()].concat(),
            Encoding::Cbor => cbor(&Newer { old: Fields::of(payment), number }),
            Encoding::Json => json(&Newer { old: Fields::of(payment), number }),
        };
        if self.read(&newer).is_some() { NewField::Dropped } else { NewField::Refused }
    }
}

/// An unknown field is part of a Protobuf message. One small change cannot add one to an input or an output, because
/// their length would have to change too.
fn has_unknown_field(mut bytes: &[u8]) -> bool {
    while let Ok((number, kind)) = decode_key(&mut bytes) {
        if number > KNOWN_FIELDS || skip_field(kind, number, &mut bytes, DecodeContext::default()).is_err() {
            return true;
        }
    }
    false
}

fn cbor(fields: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    ciborium::into_writer(fields, &mut bytes).expect("memory takes any bytes");
    bytes
}

fn json(fields: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(fields).expect("the names of fields are text")
}

/// A payment of one coin to one person, with change.
pub fn usual_payment(seed: u64) -> Transaction {
    let (params, mut random) = (testing::params(), Random::new(seed));
    let coin = testing::allocations(&params)[random.index(testing::ALLOCATIONS as usize)];
    let paid = random.between(1, 50) * Amount::ONE_TALLY.to_notches();
    let output = |notches, person| Output {
        value: Amount::from_notches(notches),
        lock: testing::lock_of(&testing::key(person)),
    };
    let change = coin.1.value.to_notches() - paid - 260;
    let outputs = vec![output(paid, random.next_u64()), output(change, random.next_u64())];
    testing::spend(&params, &testing::rich_key(), &[coin], outputs)
}

/// Each bit flipped, each byte left out, each possible byte added at each place, and a byte and a zero added at the
/// end.
fn mutations(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let replaced = |at: usize, old: usize, new: &[u8]| [&bytes[..at], new, &bytes[at + old..]].concat();
    let flipped = (0..8 * bytes.len()).map(move |bit| replaced(bit / 8, 1, &[bytes[bit / 8] ^ (1 << (bit % 8))]));
    let shorter = (0..bytes.len()).map(move |at| replaced(at, 1, &[]));
    let longer = (0..=bytes.len()).flat_map(move |at| (0..=u8::MAX).map(move |byte| replaced(at, 0, &[byte])));
    let appended = (0..=u8::MAX).map(move |byte| replaced(bytes.len(), 0, &[byte, 0]));
    flipped.chain(shorter).chain(longer).chain(appended)
}

/// The size after Deflate, the compression of zip and gzip.
pub fn compressed_size(bytes: &[u8]) -> usize {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).and_then(|()| encoder.finish()).map_or(bytes.len(), |packed| packed.len())
}

/// The parts of a payment that are random, each with its name. No encoding and no compression can make them shorter.
pub fn random_parts(payment: &Transaction) -> Vec<(&'static str, Vec<u8>)> {
    let Fields { inputs, outputs, .. } = Fields::of(payment);
    let of_input = |input: InputFields| [("coin", input.txid), ("key", input.key), ("signature", input.signature)];
    inputs.into_iter().flat_map(of_input).chain(outputs.into_iter().map(|output| ("lock", output.lock))).collect()
}

/// The highest number of a field in [`Fields`].
const KNOWN_FIELDS: u32 = 4;

/// A payment as one would describe it for the other three formats. Protobuf writes the numbers of the fields, CBOR
/// and JSON their names.
#[derive(Clone, PartialEq, Message, Serialize, Deserialize)]
struct Fields {
    #[prost(uint32, tag = "1")]
    version: u32,
    #[prost(message, repeated, tag = "2")]
    inputs: Vec<InputFields>,
    #[prost(message, repeated, tag = "3")]
    outputs: Vec<OutputFields>,
    #[prost(bytes = "vec", tag = "4")]
    #[serde(with = "encode::bytes")]
    memo: Vec<u8>,
}

#[derive(Clone, PartialEq, Message, Serialize, Deserialize)]
struct InputFields {
    #[prost(bytes = "vec", tag = "1")]
    #[serde(with = "encode::bytes")]
    txid: Vec<u8>,
    #[prost(uint32, tag = "2")]
    index: u32,
    #[prost(bytes = "vec", tag = "3")]
    #[serde(with = "encode::bytes")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    #[serde(with = "encode::bytes")]
    signature: Vec<u8>,
}

#[derive(Clone, PartialEq, Message, Serialize, Deserialize)]
struct OutputFields {
    #[prost(uint64, tag = "1")]
    value: u64,
    #[prost(bytes = "vec", tag = "2")]
    #[serde(with = "encode::bytes")]
    lock: Vec<u8>,
}

#[derive(Serialize)]
struct Newer {
    #[serde(flatten)]
    old: Fields,
    number: u64,
}

/// Two messages of Protobuf, one behind the other, are one message with the fields of both.
#[derive(Clone, PartialEq, Message)]
struct ProtobufAddition {
    #[prost(uint64, tag = "5")]
    number: u64,
}

impl Fields {
    fn of(payment: &Transaction) -> Fields {
        let input = |Input { outpoint, witness }: &Input| InputFields {
            txid: outpoint.txid.as_bytes().to_vec(),
            index: outpoint.index,
            key: if let SpendingPolicy::Key(key) = &witness.policy { key.as_bytes().to_vec() } else { Vec::new() },
            signature: witness.signatures.first().map_or(Vec::new(), |signature| signature.as_bytes().to_vec()),
        };
        let output =
            |output: &Output| OutputFields { value: output.value.to_notches(), lock: output.lock.as_bytes().to_vec() };
        Fields {
            version: payment.version,
            inputs: payment.inputs.iter().map(input).collect(),
            outputs: payment.outputs.iter().map(output).collect(),
            memo: payment.memo.clone(),
        }
    }

    /// `None` if a hash, a key or a signature has the wrong length.
    fn payment(self) -> Option<Transaction> {
        let input = |input: InputFields| {
            let outpoint = OutPoint { txid: Txid::from_bytes(input.txid.try_into().ok()?), index: input.index };
            let policy = SpendingPolicy::Key(PublicKey::from_bytes(input.key.try_into().ok()?));
            let signatures = vec![Signature::from_bytes(input.signature.try_into().ok()?)];
            Some(Input { outpoint, witness: Witness { policy, signatures, preimages: Vec::new() } })
        };
        let output = |output: OutputFields| {
            Some(Output {
                value: Amount::from_notches(output.value),
                lock: LockHash::from_bytes(output.lock.try_into().ok()?),
            })
        };
        Some(Transaction {
            version: self.version,
            inputs: self.inputs.into_iter().map(input).collect::<Option<_>>()?,
            outputs: self.outputs.into_iter().map(output).collect::<Option<_>>()?,
            memo: self.memo,
        })
    }
}
