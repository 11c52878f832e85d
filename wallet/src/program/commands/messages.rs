//! `wallet sign-message` and `wallet verify-message`.

use std::io;
use std::path::PathBuf;

use clap::Args;
use serde_json::json;

use super::Printed;
use crate::files::replace::read_limited;
use crate::keys::messages;
use crate::program::formats::UnreadableFile;
use crate::program::{Context, ProgramError, Result};

#[derive(Debug, Args)]
pub struct SignMessage {
    /// The address of this wallet that signs
    pub address: String,
    /// The message; `-` is standard input
    pub message: String,
}

#[derive(Debug, Args)]
pub struct VerifyMessage {
    /// The address that should have signed
    pub address: String,
    /// The message; `-` is standard input
    pub message: String,
    /// The signature, as `wallet sign-message` prints it
    pub signature: String,
}

/// The longest message that is read from standard input.
const MAX_MESSAGE_BYTES: u64 = 1 << 20;

pub(crate) fn sign(context: &Context, options: &SignMessage) -> Result<Printed> {
    let mut wallet = context.open()?;
    let address = context.address_in(&options.address, &wallet.params)?;
    let path = wallet.path_of(&address.lock)?.ok_or_else(|| ProgramError::NotOurs { address: address.clone() })?;
    let key = wallet.account.secret_key(path)?;
    let signature = messages::sign(&key, &bytes_of(&options.message)?);
    Ok(Printed::new(context, &json!({ "address": address, "signature": signature }), &signature))
}

pub(crate) fn verify(context: &Context, options: &VerifyMessage) -> Result<Printed> {
    let address = context.request_in(options.address.trim())?.address;
    messages::verify(&address, &bytes_of(&options.message)?, &options.signature)?;
    let text = format!("The owner of {address} signed this message.");
    Ok(Printed::new(context, &json!({ "address": address, "valid": true }), text))
}

fn bytes_of(message: &str) -> Result<Vec<u8>> {
    if message != "-" {
        return Ok(message.as_bytes().to_vec());
    }
    let bytes = read_limited(io::stdin().lock(), MAX_MESSAGE_BYTES);
    Ok(bytes.map_err(|source| UnreadableFile { path: PathBuf::from("-"), source })?.to_vec())
}
