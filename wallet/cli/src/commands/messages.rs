//! `wallet sign-message` and `wallet verify-message`.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use tally_primitives::parsing::text::{self, BYTE_ORDER_MARK};
use tally_process::files::read_input;
use tally_wallet_core::keys::messages;

use super::Printed;
use crate::formats::UnreadableFile;
use crate::{Context, ProgramError, Result};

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
    let own = wallet.key_of(address.lock)?.ok_or_else(|| ProgramError::NotOurs { address: address.clone() })?;
    let signature = wallet.sign_message(own, &bytes_of(&options.message)?)?;
    Ok(Printed::new(context, &json!({ "address": address, "signature": signature }), &signature))
}

pub(crate) fn verify(context: &Context, options: &VerifyMessage) -> Result<Printed> {
    let address = context.request_in(options.address.trim())?.address;
    let message = bytes_of(&options.message)?;

    let verify = |message: &[u8]| messages::verify(&address, message, &options.signature);
    if let Err(error) = verify(&message) {
        let is_same_text = saved_forms(&message).iter().any(|form| verify(form.as_bytes()).is_ok());
        return Err(if is_same_text { ProgramError::OtherLineEnds { address } } else { error.into() });
    }

    let text = format!("The owner of {address} signed this message.");
    Ok(Printed::new(context, &json!({ "address": address, "valid": true }), text))
}

/// The same text as other editors and shells would pass it on.
fn saved_forms(message: &[u8]) -> Vec<String> {
    let Ok(text) = text::decode(message) else { return Vec::new() };
    let bare = text.trim_end_matches('\n');

    let endings = [text.clone(), bare.to_owned(), format!("{bare}\n")];
    let line_ends = endings.into_iter().flat_map(|text| [text.replace('\n', "\r\n"), text]);
    line_ends.flat_map(|text| [format!("{BYTE_ORDER_MARK}{text}"), text]).collect()
}

fn bytes_of(message: &str) -> Result<Vec<u8>> {
    if message != "-" {
        return Ok(message.as_bytes().to_vec());
    }
    Ok(read_input(MAX_MESSAGE_BYTES).map_err(|source| UnreadableFile { path: PathBuf::from("-"), source })?)
}
