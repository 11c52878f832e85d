//! `node inspect`: decodes its argument and prints every field as JSON, including computed ones such as hashes. It needs
//! no node, network or disk.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{File, Metadata};
use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tally_consensus::difficulty::asert;
use tally_present::fields::{self, Field};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::block::{Block, Header, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, Txid, Wtxid};
use tally_primitives::params::Params;
use tally_primitives::parsing::printable::{is_misleading, quoted};
use tally_primitives::parsing::text::{self, hex_digits};
use tally_primitives::pow::{CompactTarget, Target, Work};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_process::files;
use tally_wire::frame::{self, HEADER_BYTES};
use tally_wire::limits::MAX_PAYLOAD_BYTES;
use tally_wire::{Decoder, Message, encode_frame};

use super::print_json;
use crate::machine::{CommandError, Result};

#[derive(Debug, Subcommand)]
pub enum InspectCommand {
    /// An 80-byte header
    Header {
        /// The header in hex
        hex: String,
    },
    /// A block
    Block {
        /// The block in hex; - reads it from standard input
        hex: String,
        #[command(flatten)]
        list: ListFields,
    },
    /// A transaction
    Transaction {
        /// The transaction in hex; - reads it from standard input
        hex: String,
        #[command(flatten)]
        list: ListFields,
    },
    /// A spending policy
    Policy {
        /// The policy in hex
        hex: String,
    },
    /// A frame between peers: each field with its bytes, up to the one that is wrong
    Message {
        /// The frame in hex, from its magic number on; - reads it from standard input
        hex: String,
        #[command(flatten)]
        list: ListFields,
    },
    /// An address
    Address {
        /// The address
        address: String,
    },
    /// A file of raw 80-byte headers: prints a line for each, and a line of totals
    Headers {
        /// The file; - reads standard input
        file: PathBuf,
    },
    /// The ASERT difficulty rule; reads lines of `time_difference height_difference`, and prints a compact target for
    /// each
    NextBits(NextBitsArgs),
}

#[derive(Debug, Args)]
pub struct ListFields {
    /// Print each field with its place in the bytes, up to the one that is wrong, as a line of JSON
    #[arg(long)]
    fields: bool,
}

/// The anchor and the schedule of `inspect next-bits`.
#[derive(Debug, Args)]
pub struct NextBitsArgs {
    /// The anchor's compact target, such as 0x1d00ffff
    #[arg(long, value_name = "B")]
    pub anchor_bits: String,
    /// Seconds between blocks
    #[arg(long, value_name = "S")]
    pub spacing: u32,
    /// Half-life in seconds
    #[arg(long, value_name = "H")]
    pub half_life: u32,
    /// The easiest compact target
    #[arg(long, value_name = "B")]
    pub limit: String,
}

/// Maximum size of a policy. It is larger than the consensus limits, so that an invalid policy can be shown too.
const MAX_POLICY_BYTES: usize = 100_000;

/// The bytes of a field that are shown.
const SHOWN_BYTES: usize = 8;

/// Maximum size of a list of headers or differences, in bytes: the headers of three million blocks.
const MAX_LIST_BYTES: u64 = 240_000_000;

pub fn run(what: &InspectCommand) -> Result<()> {
    match what {
        InspectCommand::Header { hex } => print_json(&HeaderParts::of(&decode("header", hex, Header::SIZE)?)),
        InspectCommand::Block { hex, list: ListFields { fields: true } } => list_fields::<Block>(hex),
        InspectCommand::Transaction { hex, list: ListFields { fields: true } } => list_fields::<Transaction>(hex),
        InspectCommand::Block { hex, .. } => print_json(&BlockParts::of(&decode("block", hex, MAX_BLOCK_SIZE)?)),
        InspectCommand::Transaction { hex, .. } => {
            print_json(&TransactionParts::of(&decode("transaction", hex, MAX_BLOCK_SIZE)?))
        }
        InspectCommand::Policy { hex } => print_json(&PolicyParts::of(&decode("policy", hex, MAX_POLICY_BYTES)?)),
        InspectCommand::Message { hex, list } => inspect_message(&digits(hex, MAX_PAYLOAD_BYTES)?, list.fields),
        InspectCommand::Address { address } => {
            let address: Address = address.trim().parse().map_err(CommandError::usage)?;
            print_json(&AddressParts::of(&address))
        }
        InspectCommand::Headers { file } => inspect_headers(file),
        InspectCommand::NextBits(args) => inspect_next_bits(args),
    }
}

/// Decodes hex; `-` reads it from standard input.
fn decode<T: DeserializeOwned>(what: &str, hex: &str, max_bytes: usize) -> Result<T> {
    encode::decode_hex(&digits(hex, max_bytes)?, max_bytes)
        .map_err(|error| CommandError::usage(format!("this is not a {what}: {error}")))
}

fn digits(hex: &str, max_bytes: usize) -> Result<String> {
    Ok(match hex {
        // Each byte has two digits, each digit has two bytes in UTF-16, and there may be line ends.
        "-" => hex_digits(&read_input(max_bytes * 6 + 4096)?),
        typed => hex_digits(typed),
    })
}

/// Prints the fields of a value, one per line. An error names the first byte that is wrong.
fn list_fields<T: DeserializeOwned>(hex: &str) -> Result<()> {
    let bytes = encode::from_hex(&digits(hex, MAX_BLOCK_SIZE)?).map_err(CommandError::usage)?;
    let (fields, end) = fields::of::<T>(&bytes);
    print_fields(&fields)?;
    end.map_err(CommandError::usage)
}

fn print_fields(fields: &[Field]) -> Result<()> {
    let mut output = BufWriter::new(io::stdout().lock());
    for field in fields {
        let text = serde_json::to_string(field).map_err(CommandError::failure)?;
        if !is_still_read(writeln!(output, "{text}"))? {
            return Ok(());
        }
    }
    is_still_read(output.flush()).map(drop)
}

/// Prints the fields of a frame. An error names the first byte that is wrong.
fn inspect_message(digits: &str, is_json: bool) -> Result<()> {
    let frame = encode::from_hex(digits).map_err(CommandError::usage)?;
    let mut fields = Vec::new();
    let result = read_frame(&frame, &mut fields);
    if is_json {
        print_fields(&fields)?;
    } else {
        let text: String = fields.iter().map(|field| describe(field, &frame)).collect();
        is_still_read(io::stdout().write_all(text.as_bytes()))?;
    }
    result
}

/// A line of the table: the place, the first bytes, the name and the value.
fn describe(Field { at, size, name, value }: &Field, frame: &[u8]) -> String {
    let start = hex::encode(&frame[*at..at + size.min(&SHOWN_BYTES)]);
    let rest = if *size > SHOWN_BYTES { "…" } else { "" };
    format!("{at:>6}  {:<18} {name:<34} {value}\n", start + rest)
}

fn read_frame(frame: &[u8], fields: &mut Vec<Field>) -> Result<()> {
    let wrong = |at: usize, why: String| CommandError::usage(format!("byte {at}: {why}"));
    let mut show = |field: Field| fields.push(field);
    let field = |at, size, name: &str, value| Field { at, size, name: name.to_owned(), value };
    let Some((&[magic, length, checksum], payload)) =
        frame.as_chunks::<4>().0.first_chunk().zip(frame.get(HEADER_BYTES..))
    else {
        return Err(wrong(frame.len(), format!("a frame begins with {HEADER_BYTES} bytes before its payload")));
    };
    let network = ["mainnet", "testnet", "devnet"].into_iter().filter_map(Params::by_name);
    let name = network.into_iter().find(|params| params.magic == u32::from_le_bytes(magic)).map(|params| params.name);
    show(field(0, 4, "magic", name.unwrap_or_else(|| "another network's, or no frame".to_owned())));
    show(field(4, 4, "length", u32::from_le_bytes(length).to_string()));
    show(field(8, 4, "checksum", hex::encode(checksum)));
    let (found, end) = fields::of::<Message>(payload);
    fields.extend(found.into_iter().map(|found| Field { at: found.at + HEADER_BYTES, ..found }));
    if u32::from_le_bytes(length) as usize != payload.len() {
        return Err(wrong(4, format!("the length is not that of the {} bytes which follow", payload.len())));
    }
    if checksum != frame::checksum(payload) {
        return Err(wrong(8, format!("the checksum of these bytes is {}", hex::encode(frame::checksum(payload)))));
    }
    end.map_err(|stop| wrong(stop.at + HEADER_BYTES, stop.why))?;
    // The limits of each kind are the decoder's.
    let mut decoder = Decoder::new(u32::from_le_bytes(magic));
    decoder.push(&[encode_frame(u32::from_le_bytes(magic), &Message::VersionAck), frame.to_vec()].concat());
    decoder.next().and_then(|_| decoder.next()).map(drop).map_err(CommandError::usage)
}

fn read_input(max_bytes: usize) -> Result<String> {
    let read = files::read_input(max_bytes as u64);
    read.and_then(|mut bytes| Ok(text::decode_in_place(&mut bytes)?))
        .map_err(|error| unreadable("standard input", &error))
}

#[derive(Debug, Serialize)]
pub(super) struct HeaderParts {
    hash: BlockHash,
    version: u32,
    version_hex: String,
    prev_block: BlockHash,
    merkle_root: MerkleRoot,
    time: u32,
    bits: String,
    /// `None` if the bits are not a valid target.
    target: Option<String>,
    nonce: u32,
    meets_target: bool,
}

impl HeaderParts {
    pub(super) fn of(header: &Header) -> Self {
        let hash = header.hash();
        let target = header.bits.to_target().ok();
        Self {
            hash,
            version: header.version,
            version_hex: format!("{:08x}", header.version),
            prev_block: header.prev_block,
            merkle_root: header.merkle_root,
            time: header.time,
            bits: header.bits.to_string(),
            target: target.map(|target| target.to_string()),
            nonce: header.nonce,
            meets_target: target.is_some_and(|target| target.is_met_by(&hash)),
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct BlockParts {
    hash: BlockHash,
    /// Encoded size in bytes.
    size: usize,
    header: HeaderParts,
    /// The root that was computed from the transactions.
    merkle_root: MerkleRoot,
    merkle_root_matches: bool,
    height: Option<Height>,
    transactions: Vec<TransactionParts>,
}

impl BlockParts {
    pub(super) fn of(block: &Block) -> Self {
        let merkle_root = block.merkle_root();
        Self {
            hash: block.hash(),
            size: block.encoded_size(),
            header: HeaderParts::of(&block.header),
            merkle_root,
            merkle_root_matches: merkle_root == block.header.merkle_root,
            height: block.transactions.first().and_then(Transaction::coinbase_height),
            transactions: block.transactions.iter().map(TransactionParts::of).collect(),
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct TransactionParts {
    txid: Txid,
    wtxid: Wtxid,
    version: u32,
    size: usize,
    coinbase: bool,
    inputs: Vec<InputParts>,
    outputs: Vec<OutputParts>,
    memo: String,
    memo_text: Option<String>,
}

#[derive(Debug, Serialize)]
struct InputParts {
    outpoint: OutPoint,
    /// The hash of the revealed policy, which must be the lock of the spent coin.
    lock: LockHash,
    witness: Witness,
}

#[derive(Debug, Serialize)]
struct OutputParts {
    index: u32,
    /// In notches.
    value: Amount,
    lock: LockHash,
}

impl TransactionParts {
    pub(super) fn of(transaction: &Transaction) -> Self {
        let memo = &transaction.memo;
        let text = std::str::from_utf8(memo).ok().filter(|text| !text.contains(is_misleading));
        Self {
            txid: transaction.txid(),
            wtxid: transaction.wtxid(),
            version: transaction.version,
            size: transaction.encoded_size(),
            coinbase: transaction.is_coinbase(),
            inputs: transaction
                .inputs
                .iter()
                .map(|input| InputParts {
                    outpoint: input.outpoint,
                    lock: input.witness.policy.hash(),
                    witness: input.witness.clone(),
                })
                .collect(),
            outputs: (0u32..)
                .zip(&transaction.outputs)
                .map(|(index, output)| OutputParts { index, value: output.value, lock: output.lock })
                .collect(),
            memo: hex::encode(memo),
            memo_text: text.filter(|text| !text.is_empty()).map(str::to_owned),
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct PolicyParts {
    policy: SpendingPolicy,
    lock: LockHash,
    addresses: BTreeMap<String, Address>,
    within_limits: bool,
    problem: Option<String>,
}

impl PolicyParts {
    pub(super) fn of(policy: &SpendingPolicy) -> Self {
        let lock = policy.hash();
        let limits = policy.check_limits();
        Self {
            policy: policy.clone(),
            lock,
            addresses: networks().map(|(name, prefix)| (name, Address::new(prefix, lock))).collect(),
            within_limits: limits.is_ok(),
            problem: limits.err().map(|error| error.to_string()),
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct AddressParts {
    address: Address,
    prefix: AddressPrefix,
    /// The built-in network with this prefix, if there is one.
    network: Option<String>,
    lock: LockHash,
}

impl AddressParts {
    pub(super) fn of(address: &Address) -> Self {
        let network = networks().find(|(_, prefix)| *prefix == address.prefix);
        Self {
            address: address.clone(),
            prefix: address.prefix.clone(),
            network: network.map(|(name, _)| name),
            lock: address.lock,
        }
    }
}

fn networks() -> impl Iterator<Item = (String, AddressPrefix)> {
    let built_in = [Params::mainnet(), Params::testnet(), Params::devnet()];
    built_in.into_iter().map(|params| (params.name, params.address_prefix))
}

#[derive(Serialize)]
struct Line {
    hash: BlockHash,
    prev: BlockHash,
    time: u32,
    bits: String,
    target: Option<String>,
    meets_target: bool,
}

#[derive(Serialize)]
struct Sums {
    count: u64,
    /// Whether each header builds on the one before it.
    linked: bool,
    chain_work: Work,
}

/// Reads headers from a file or from standard input. It prints nothing unless the whole input consists of headers.
fn inspect_headers(file: &Path) -> Result<()> {
    let is_input = file == Path::new("-");
    let name = if is_input { "standard input".to_owned() } else { file.display().to_string() };

    let content = if is_input {
        read_list(io::stdin().lock(), &name, |start| check_headers(start, None, &name))?
    } else {
        let length = file.metadata().ok().filter(Metadata::is_file).map(|metadata| metadata.len());
        let opened = File::open(file).map_err(|error| unreadable(&name, &error))?;
        read_list(opened, &name, |start| check_headers(start, length, &name))?
    };
    let bytes = raw(content, &name)?;

    let (headers, rest) = bytes.as_chunks::<{ Header::SIZE }>();
    if !rest.is_empty() {
        return Err(ends_within_header(&name));
    }
    list(headers, BufWriter::new(io::stdout().lock()))
}

/// Reads on only if `check_start` accepts the first bytes, so that a long wrong file does not fill the memory.
fn read_list(mut source: impl Read, name: &str, check_start: impl FnOnce(&[u8]) -> Result<()>) -> Result<Vec<u8>> {
    const START_BYTES: u64 = 4096;

    let mut start = Vec::new();
    source.by_ref().take(START_BYTES).read_to_end(&mut start).map_err(|error| unreadable(name, &error))?;
    check_start(&start)?;

    let mut content = Vec::new();
    text::read_limited(start.as_slice().chain(source), MAX_LIST_BYTES, &mut content)
        .map_err(|error| unreadable(name, &error))?;
    Ok(content)
}

/// Refuses a file by its start and its length. A pipe has no `length`.
fn check_headers(start: &[u8], length: Option<u64>, name: &str) -> Result<()> {
    let length = length.unwrap_or(0);
    if length > MAX_LIST_BYTES {
        return Err(unreadable(name, &text::too_large(MAX_LIST_BYTES)));
    }

    match hex_in(start).map(|digits| digits.chars().find(|sign| !sign.is_ascii_hexdigit())) {
        Some(Some(sign)) => Err(no_headers(name, format_args!("{sign:?} is not a hex digit"))),
        None if !length.is_multiple_of(Header::SIZE as u64) => Err(ends_within_header(name)),
        _ => Ok(()),
    }
}

/// The headers as bytes.
fn raw(content: Vec<u8>, name: &str) -> Result<Vec<u8>> {
    match hex_in(&content) {
        Some(digits) => encode::from_hex(&digits).map_err(|error| no_headers(name, error)),
        None => Ok(content),
    }
}

/// Raw headers never look like ASCII text: that must be hex, or it is another file.
fn hex_in(content: &[u8]) -> Option<String> {
    text::decode(content).ok().filter(|text| text.is_ascii()).map(|text| hex_digits(&text))
}

fn unreadable(name: &str, error: &io::Error) -> CommandError {
    CommandError::usage(format!("cannot read {name}: {error}"))
}

fn no_headers(name: &str, problem: impl Display) -> CommandError {
    CommandError::usage(format!("{name} has no headers in it, neither raw nor in hex: {problem}"))
}

fn ends_within_header(name: &str) -> CommandError {
    CommandError::usage(format!("{name} ends within a header: headers have {} bytes each", Header::SIZE))
}

fn list(headers: &[[u8; Header::SIZE]], mut output: impl Write) -> Result<()> {
    let mut sums = Sums { count: 0, linked: true, chain_work: Work::ZERO };
    let mut last: Option<BlockHash> = None;
    for bytes in headers {
        let header = Header::from_bytes(bytes);
        sums.count += 1;
        sums.linked &= last.is_none_or(|last| last == header.prev_block);
        sums.chain_work += header.bits.to_target().map_or(Work::ZERO, |target| target.work());
        let HeaderParts { hash, prev_block: prev, time, bits, target, meets_target, .. } = HeaderParts::of(&header);
        last = Some(hash);
        if !write_line(&mut output, &Line { hash, prev, time, bits, target, meets_target })? {
            return Ok(());
        }
    }
    write_line(&mut output, &sums).map(|_| ())
}

/// Writes a line. Returns false if nobody reads the output any more.
fn write_line(output: &mut impl Write, line: &impl Serialize) -> Result<bool> {
    let text = serde_json::to_string(line).map_err(CommandError::failure)?;
    is_still_read(writeln!(output, "{text}").and_then(|()| output.flush()))
}

fn is_still_read(written: io::Result<()>) -> Result<bool> {
    match written {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(CommandError::failure(format!("cannot write: {error}"))),
    }
}

/// Reads lines of `time_difference height_difference`, and prints a compact target for each. If a line is wrong, it
/// prints nothing.
fn inspect_next_bits(args: &NextBitsArgs) -> Result<()> {
    let anchor = target("--anchor-bits", &args.anchor_bits)?;
    let limit = target("--limit", &args.limit)?;
    if args.half_life == 0 || args.spacing == 0 {
        return Err(CommandError::usage("--half-life and --spacing must be at least 1"));
    }

    let name = "standard input";
    let mut bytes = read_list(io::stdin().lock(), name, |start| check_start_of_differences(start, name))?;
    let list = text::decode_in_place(&mut bytes).map_err(|error| unreadable(name, &error.into()))?;

    let next_bits = |Differences { time, height }| asert(anchor, args.spacing, args.half_life, time, height, limit);
    let answers = parse_differences(&list).map(|line| line.map(next_bits)).collect::<Result<Vec<_>>>()?;

    let mut output = BufWriter::new(io::stdout().lock());
    let written = answers.iter().try_for_each(|bits| writeln!(output, "{bits}")).and_then(|()| output.flush());
    is_still_read(written).map(drop)
}

/// How many seconds and blocks lie between the anchor and a block.
struct Differences {
    time: i64,
    height: i64,
}

impl Differences {
    fn parse(line: &str) -> Option<Differences> {
        let mut words = line.split_whitespace();
        let time = words.next()?.parse().ok()?;
        let height = words.next()?.parse().ok()?;
        words.next().is_none().then_some(Differences { time, height })
    }
}

fn parse_differences(list: &str) -> impl Iterator<Item = Result<Differences>> {
    let lines = (1u64..).zip(list.lines()).filter(|(_, line)| !line.trim().is_empty());
    lines.map(|(number, line)| {
        Differences::parse(line).ok_or_else(|| {
            CommandError::usage(format!("line {number} is not `time_difference height_difference`: {:?}", quoted(line)))
        })
    })
}

/// A list has no letters, so a start with one already has a wrong line.
fn check_start_of_differences(start: &[u8], name: &str) -> Result<()> {
    if !start.iter().any(u8::is_ascii_alphabetic) {
        return Ok(());
    }

    let list = text::decode(start).map_err(|error| unreadable(name, &error.into()))?;
    parse_differences(&list).try_for_each(|line| line.map(drop))
}

fn target(option: &str, text: &str) -> Result<Target> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let bits = u32::from_str_radix(digits, 16).map_err(|_| {
        CommandError::usage(format!("{option} must be a compact target such as 0x1d00ffff, not {text:?}"))
    })?;
    let target = CompactTarget::from_bits(bits).to_target();
    target.map_err(|error| CommandError::usage(format!("{option} {text}: {error}")))
}

#[cfg(test)]
mod tests;
