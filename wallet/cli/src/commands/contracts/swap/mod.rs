//! `wallet swap`: an atomic swap, one step at a time. The offer and its acceptance are here; the steps that follow from what
//! the two chains show are in `steps.rs`.

mod steps;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use steps::{SwapProgress, next};
use tally_primitives::keys::PublicKey;
use tally_primitives::spending::Preimage;
use tally_primitives::units::Amount;
use tally_process::shell;
use tally_process::tally::examples_in;
use tally_wallet_library::contracts::deadlines::KeptSwap;
use tally_wallet_library::contracts::swap::{
    ACCEPTANCE, Acceptance, Chain, OFFER, Offer, Proposal, Role, SwapState, blocks_needed, check_time,
};
use tally_wallet_library::contracts::{ContractError, ContractView, usual_lock};
use tally_wallet_library::files::armour;
use tally_wallet_library::files::state_file::{StateFile, check_free, relative};
use tally_wallet_library::payments::OnlineWallet;

use crate::commands::partial::read_text;
use crate::commands::policy::random_preimage;
use crate::commands::{Printed, sent_in};
use crate::person::file_or_person;
use crate::{Context, Result, prompt};

#[derive(Debug, Subcommand)]
#[command(after_help = "\
Alice has coins of one network, and Bob has coins of another. Each locks them in an HTLC.

Alice offers:
  wallet --wallet a1 swap offer swap.alice --other-wallet a2 --give 10 --get 25 > offer
Bob accepts:
  wallet --wallet b2 swap accept swap.bob --other-wallet b1 offer > acceptance
Alice reads his answer:
  wallet swap begin swap.alice acceptance
Both repeat this until it says that the swap is over:
  wallet swap next swap.…

You cannot lose coins if you use one of your wallets often enough: at least once in the time that each step names. \
Commands such as `balance` claim and refund too.")]
pub enum SwapCommand {
    /// Offer a swap, and print the message for the partner
    Offer(OfferSwap),
    /// Accept a partner's offer, and print the message for them
    Accept(AcceptSwap),
    /// Read the partner's acceptance
    Begin(BeginSwap),
    /// Check both networks and take the next step: pay, claim, or refund
    Next(NextSwap),
}

#[derive(Debug, Args)]
pub struct OfferSwap {
    /// New file that will remember the swap, including its secret
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// Your wallet on the other network, with its nodes in the settings beside it
    #[arg(long, value_name = "FILE")]
    pub other_wallet: PathBuf,
    /// Amount to pay from this wallet
    #[arg(long, value_name = "AMOUNT")]
    pub give: Amount,
    /// Amount to get in the other wallet
    #[arg(long, value_name = "AMOUNT")]
    pub get: Amount,
    /// Time lock of the partner's HTLC, in blocks of the other network [default: about 12 hours]
    #[arg(long, value_name = "BLOCKS")]
    pub lock: Option<u32>,
    /// Confirmations that the partner's HTLC needs, or a cancellation of yours
    #[arg(long, value_name = "BLOCKS", default_value_t = 6)]
    pub confirmations: u32,
    /// Do not ask about a long time lock or a small amount
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub struct AcceptSwap {
    /// New file that will remember the swap
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The partner's offer; `-` is standard input
    #[arg(value_name = "OFFER")]
    pub offer: PathBuf,
    /// Your wallet on the network where the partner pays, with its nodes in the settings beside it
    #[arg(long, value_name = "FILE")]
    pub other_wallet: PathBuf,
    /// Confirmations that the partner's HTLC needs, or a cancellation of yours
    #[arg(long, value_name = "BLOCKS", default_value_t = 6)]
    pub confirmations: u32,
    /// Do not ask before accepting
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub struct BeginSwap {
    /// File that remembers the swap
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The partner's acceptance; `-` is standard input
    #[arg(value_name = "ACCEPTANCE")]
    pub acceptance: PathBuf,
}

#[derive(Debug, Args)]
pub struct NextSwap {
    /// File that remembers the swap
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The second of your two wallets, if it has moved; --wallet names the first
    #[arg(long, value_name = "FILE")]
    pub other_wallet: Option<PathBuf>,
    /// Do not ask before paying
    #[arg(long, short)]
    pub yes: bool,
    /// Check again every SECONDS until the swap is over, even if disks or nodes fail [default: check once]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600), requires = "yes")]
    pub every: Option<u64>,
}

/// The default time lock of the second payment: each side has half a day.
const LOCK_SECONDS: u32 = 12 * 60 * 60;
/// The same for networks where blocks are made on demand.
const LOCK_BLOCKS: u32 = 50;

/// Takes the place of a key until the owner has agreed. Unused keys make it harder to restore the wallet from its words.
const NO_KEY: PublicKey = PublicKey::from_bytes([0; 32]);

pub(crate) fn run(context: &Context, command: &SwapCommand) -> Result<Printed> {
    let for_partner = |message: String| Printed::new(context, &json!({ "message": message }), message.trim_end());
    let progress = match command {
        SwapCommand::Offer(options) => return offer(context, options).map(for_partner),
        SwapCommand::Accept(options) => return accept(context, options).map(for_partner),
        SwapCommand::Begin(options) => begin(options)?,
        SwapCommand::Next(options) => next(context, options)?,
    };
    let done = sent_in(progress.txid.filter(|_| ["paid", "claimed", "refunding"].contains(&progress.step)));
    Ok(Printed { done, ..Printed::new(context, &progress, examples_in(&progress.message)) })
}

/// A chain before there is a contract: only its height matters.
fn bare_chain(online: &mut OnlineWallet) -> Result<Chain> {
    let tip = online.height()?;
    Ok(Chain::new(&online.wallet.params, ContractView { tip, ..ContractView::default() }))
}

fn both_wallets(context: &Context, other: &Path) -> Result<[OnlineWallet; 2]> {
    let wallets = [context.online()?, context.for_wallet(other)?.online()?];
    if wallets[0].wallet.params.genesis_hash() == wallets[1].wallet.params.genesis_hash() {
        return Err(ContractError::OneNetwork.into());
    }
    wallets.iter().try_for_each(OnlineWallet::check_can_sign)?;
    Ok(wallets)
}

fn offer(context: &Context, options: &OfferSwap) -> Result<String> {
    check_free(&options.state)?;
    let mut wallets = both_wallets(context, &file_or_person(&options.other_wallet, &context.notices)?)?;
    let [give, get] = &mut wallets;
    let (first, second) = (bare_chain(give)?, bare_chain(get)?);
    let second_lock = options.lock.unwrap_or(usual_lock(&get.wallet.params, LOCK_SECONDS, LOCK_BLOCKS));
    // Twice the time, because some of it passes before the second payment is made.
    let first_lock = blocks_needed(second_lock.saturating_mul(2), &first, &second);
    let secret = random_preimage()?;
    let proposal = |online: &OnlineWallet, amount, chain: &Chain, lock| Proposal {
        genesis: online.wallet.params.genesis_hash(),
        amount,
        refund_height: chain.view.tip.next().saturating_add(lock),
        key: NO_KEY,
    };
    let mut offer = Offer {
        hash: secret.hash(),
        first: proposal(give, options.give, &first, first_lock),
        second: proposal(get, options.get, &second, second_lock),
    };
    offer.check_amounts()?;
    check_time(&offer, &first, &second)?;
    let risks = risks(&offer, Role::Initiator, &mut wallets)?;
    prompt::accept_risks(&context.notices, &risks, options.yes, "nothing was offered")?;
    let [give, get] = &mut wallets;
    (offer.first.key, offer.second.key) = (give.wallet.new_policy_key()?, get.wallet.new_policy_key()?);
    let state = new_state(Role::Initiator, &wallets, (&options.state, options.confirmations), offer, Some(secret));
    let file = StateFile::create(&options.state, state)?;
    context.notices.say(terms(&file.state, wallets.each_ref()));
    context.notices.say(format_args!(
        "{} holds the secret of this swap: keep the file until the swap is over.",
        file.path.display()
    ));
    context.notices.say("Send the partner the following message, and pass the answer to `wallet swap begin`.\n");
    Ok(armour::write(OFFER, &file.state.offer))
}

fn new_state(
    role: Role,
    [give, get]: &[OnlineWallet; 2],
    (file, confirmations): (&Path, u32),
    offer: Offer,
    secret: Option<Preimage>,
) -> SwapState {
    SwapState {
        role,
        give_wallet: relative(&give.wallet.file.path, file),
        get_wallet: relative(&get.wallet.file.path, file),
        confirmations,
        secret,
        offer,
        acceptance: None,
        funding: None,
        claim: None,
        refund: None,
    }
}

fn accept(context: &Context, options: &AcceptSwap) -> Result<String> {
    check_free(&options.state)?;
    let offer: Offer = armour::read(OFFER, &read_text(&options.offer)?).map_err(ContractError::from)?;
    offer.check_amounts()?;
    let mut wallets = both_wallets(context, &file_or_person(&options.other_wallet, &context.notices)?)?;
    let [give, get] = &mut wallets;
    let mismatch = |what| Err(ContractError::Mismatch { what }.into());
    if offer.first.genesis != get.wallet.params.genesis_hash() {
        return mismatch("first network");
    }
    if offer.second.genesis != give.wallet.params.genesis_hash() {
        return mismatch("second network");
    }
    let own_chain = bare_chain(give)?;
    check_time(&offer, &bare_chain(get)?, &own_chain)?;
    // The partner has chosen this lock, so `--yes` is no consent to it.
    if let Some(risk) = give.long_lock(offer.second.amount, offer.second.refund_height, own_chain.view.tip) {
        return Err(ContractError::LockTooLong { risk }.into());
    }

    let place = (options.state.as_path(), options.confirmations);
    let mut state = new_state(Role::Responder, &wallets, place, offer.clone(), None);
    context.notices.say(terms(&state, wallets.each_ref()));
    risks(&offer, Role::Responder, &mut wallets)?.iter().for_each(|text| context.notices.warning(text));
    prompt::agree("Accept it?", options.yes, "nothing was accepted")?;
    let [give, get] = &mut wallets;
    let acceptance =
        Acceptance { offer, first_key: get.wallet.new_policy_key()?, second_key: give.wallet.new_policy_key()? };
    state.acceptance = Some(acceptance.clone());
    let file = StateFile { path: options.state.clone(), state };

    // Later this wallet may be locked, and no command waits for it.
    get.wallet.file.update(&get.wallet.swap_to_keep(&KeptSwap::new(&file, None, &get.wallet.params)))?;
    let file = StateFile::create(&file.path, file.state)?;
    context.notices.say(format_args!(
        "Send the partner the following message. Then continue with `wallet swap next {}`.\n",
        shell::word(&file.path)
    ));
    Ok(armour::write(ACCEPTANCE, &acceptance))
}

fn begin(options: &BeginSwap) -> Result<SwapProgress> {
    let mut file: StateFile<SwapState> = StateFile::open(&options.state)?;
    if file.state.role != Role::Initiator {
        return Err(ContractError::WrongSide { who: "side that made the offer" }.into());
    }
    let acceptance: Acceptance =
        armour::read(ACCEPTANCE, &read_text(&options.acceptance)?).map_err(ContractError::from)?;
    if acceptance.offer != file.state.offer {
        return Err(ContractError::Mismatch { what: "offer" }.into());
    }
    // Earlier versions did not refuse their own offers.
    acceptance.offer.check_amounts()?;
    if file.state.acceptance.as_ref().is_some_and(|known| *known != acceptance) {
        return Err(ContractError::Mismatch { what: "first answer" }.into());
    }
    file.state.acceptance = Some(acceptance);
    file.save()?;
    let message = format!("Agreed. Continue with `wallet swap next {}`, which pays.", shell::word(&file.path));
    Ok(SwapProgress::new("agreed", None, message))
}

fn terms(state: &SwapState, [give, get]: [&OnlineWallet; 2]) -> String {
    let [own, partners] = state.sides();
    let (order, until, when) = match state.role {
        // After that the wallet no longer shows the secret: its claim might be confirmed after the partner's refund.
        Role::Initiator => {
            ("You pay first.", state.claim_before(&get.wallet.params), "after that the partner could take both")
        }
        Role::Responder => ("The partner pays first.", partners.refund_height, "the partner cannot take them earlier"),
    };
    format!(
        "You give  {:>17} TALLY of {}; if the swap fails, you can take them back from block {}\n\
         You get   {:>17} TALLY of {}, to be taken before block {} ({when})\n{order}",
        own.amount, give.wallet.params.name, own.refund_height, partners.amount, get.wallet.params.name, until,
    )
}

/// How this side could lose money even if everybody keeps to the terms.
fn risks(offer: &Offer, role: Role, [give, get]: &mut [OnlineWallet; 2]) -> Result<Vec<String>> {
    let contracts = Acceptance { offer: offer.clone(), first_key: NO_KEY, second_key: NO_KEY };
    let [own, partners] = role.own_first([&offer.first, &offer.second]);
    let [own_policy, partners_policy] = role.own_first([contracts.first_policy(), contracts.second_policy()]);
    let tip = give.height()?;
    let mut risks = Vec::new();
    risks.extend(give.long_lock(own.amount, own.refund_height, tip));
    risks.extend(give.small_amount(own.amount, &own_policy)?);
    risks.extend(get.small_amount(partners.amount, &partners_policy)?);
    Ok(risks)
}
