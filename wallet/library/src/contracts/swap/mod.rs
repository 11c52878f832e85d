//! An atomic swap: two people exchange coins of two networks, and neither can keep both payments.
//!
//! The *initiator* makes a secret and pays first, into a contract that the *responder* can empty with the secret, and that the initiator can empty
//! after a time lock. The responder pays into the mirrored contract on the other network, under the same hash and with a shorter time lock. When the
//! initiator takes those coins, the secret is on the chain, and the responder takes the other coins with it.
//!
//! [`next_step`] decides from what the two chains show. It knows neither nodes nor wallets. Every transaction is written to the [`SwapState`]'s file
//! before it is sent, so a step can be repeated after a crash and nothing is paid twice.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash, PreimageHash, Txid};
use tally_primitives::keys::PublicKey;
use tally_primitives::params::Params;
use tally_primitives::spending::{Preimage, SpendingPolicy};
use tally_primitives::transaction::{DUST_LIMIT, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::policies::blocks_until;

use super::taking::{Deadline, Rival, Taking};
use super::{ContractError, ContractView, Setback, margin_blocks, replacement_pays};
use crate::files::armour::Kind;
use crate::files::state_file::{ContractState, Owner};
use crate::payments::{OnlineWallet, Result};
use crate::sources::Nodes;

pub const OFFER: Kind = Kind { title: "SWAP OFFER", version: 1 };
pub const ACCEPTANCE: Kind = Kind { title: "SWAP ACCEPTANCE", version: 1 };

/// Only this many coins of the contract are looked at for this side's payment: anybody can send coins.
const MAX_LOOKED_AT: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Knows the secret and pays first.
    Initiator,
    /// Pays second, on the other network.
    Responder,
}

impl Role {
    /// Orders what belongs to the initiator and to the responder so that this side's comes first, or back again.
    pub fn own_first<T>(self, [first, second]: [T; 2]) -> [T; 2] {
        if self == Role::Initiator { [first, second] } else { [second, first] }
    }
}

/// One of the two payments, as this side sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leg {
    /// This side's payment.
    Give,
    /// The partner's payment.
    Get,
}

impl Leg {
    pub fn other(self) -> Leg {
        if self == Leg::Give { Leg::Get } else { Leg::Give }
    }

    fn of<T>(self, [give, get]: [T; 2]) -> T {
        if self == Leg::Give { give } else { get }
    }
}

/// One of the two payments, as the initiator proposes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    pub genesis: BlockHash,
    pub amount: Amount,
    /// From this height the payer can take the payment back.
    pub refund_height: Height,
    /// The initiator's key on this network.
    pub key: PublicKey,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    pub hash: PreimageHash,
    pub first: Proposal,
    pub second: Proposal,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    pub offer: Offer,
    /// The responder's key on the first network.
    pub first_key: PublicKey,
    /// The responder's key on the second network.
    pub second_key: PublicKey,
}

impl Offer {
    /// Refuses payments that no node relays. A partner who accepted nothing in return would still have to pay.
    pub fn check_amounts(&self) -> Result<(), ContractError> {
        match self.first.amount.min(self.second.amount) {
            amount if amount < DUST_LIMIT => Err(ContractError::TooLittle { amount }),
            _ => Ok(()),
        }
    }
}

impl Acceptance {
    pub fn first_policy(&self) -> SpendingPolicy {
        contract(&self.offer, &self.offer.first, self.first_key, self.offer.first.key)
    }

    pub fn second_policy(&self) -> SpendingPolicy {
        contract(&self.offer, &self.offer.second, self.offer.second.key, self.second_key)
    }
}

/// `(receiver and hash(…)) or (payer and after(…))`.
fn contract(offer: &Offer, side: &Proposal, receiver: PublicKey, payer: PublicKey) -> SpendingPolicy {
    let both =
        |key, condition| SpendingPolicy::Threshold { required: 2, of: vec![SpendingPolicy::Key(key), condition] };
    SpendingPolicy::Threshold {
        required: 1,
        of: vec![
            both(receiver, SpendingPolicy::Preimage(offer.hash)),
            both(payer, SpendingPolicy::After(side.refund_height)),
        ],
    }
}

/// Everything that one side must not forget: the content of its state file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SwapState {
    pub role: Role,
    /// The path of the wallet that pays, relative to this file.
    pub give_wallet: PathBuf,
    /// The path of the wallet that receives.
    pub get_wallet: PathBuf,
    /// The confirmations that the partner's payment needs.
    pub confirmations: u32,
    /// The responder learns it from the chain.
    pub secret: Option<Preimage>,
    pub offer: Offer,
    pub acceptance: Option<Acceptance>,
    /// This side's payment into its contract.
    pub funding: Option<Transaction>,
    /// The transaction that takes the partner's coins.
    pub claim: Option<Transaction>,
    /// The transaction that takes this side's coins back.
    pub refund: Option<Transaction>,
}

impl ContractState for SwapState {
    const WHAT: &str = "a swap";

    fn keep(&mut self, known: &SwapState) {
        (self.give_wallet, self.get_wallet) = (known.give_wallet.clone(), known.get_wallet.clone());
        // The claim shows the secret to everybody. This must not be forgotten because a disk failed.
        self.claim = self.claim.take().or_else(|| known.claim.clone());
        self.secret = self.secret.or(known.secret);
    }
}

impl SwapState {
    /// This side's payment and the partner's.
    pub fn sides(&self) -> [&Proposal; 2] {
        self.role.own_first([&self.offer.first, &self.offer.second])
    }

    /// The policies of this side's payment and the partner's.
    pub fn policies(&self) -> Result<[SpendingPolicy; 2], ContractError> {
        let acceptance = self.acceptance.as_ref().ok_or(ContractError::NotAccepted)?;
        Ok(self.role.own_first([acceptance.first_policy(), acceptance.second_policy()]))
    }

    pub fn side(&self, leg: Leg) -> &Proposal {
        leg.of(self.sides())
    }

    pub fn policy(&self, leg: Leg) -> Result<SpendingPolicy, ContractError> {
        Ok(leg.of(self.policies()?))
    }

    pub fn wallet(&self, leg: Leg) -> &Path {
        leg.of([&self.give_wallet, &self.get_wallet])
    }

    /// This side should claim before this block of the partner's network, so that a block has the claim in time.
    pub fn claim_before(&self, get: &Params) -> Height {
        Height::new(self.side(Leg::Get).refund_height.get().saturating_sub(margin_blocks(get)))
    }

    /// Adopts the secret of another copy of this state, and its claim if that pays a higher fee.
    pub fn learn_claim(&mut self, other: &SwapState) {
        self.secret = self.secret.or(other.secret);

        let claims = self.claim.take().into_iter().chain(other.claim.clone());
        self.claim = claims.min_by_key(|claim| claim.outputs.first().map(|output| output.value));
    }

    /// Whether the partner may know the secret. A responder knows it only because the partner has revealed it.
    fn is_secret_out(&self) -> bool {
        self.claim.is_some() || (self.role == Role::Responder && self.secret.is_some())
    }

    /// What identifies the wallet that pays, and the one that receives.
    pub fn owners(&self) -> Result<[Owner; 2], ContractError> {
        let acceptance = self.acceptance.as_ref().ok_or(ContractError::NotAccepted)?;
        let Offer { first, second, .. } = &self.offer;
        let keys = match self.role {
            Role::Initiator => [first.key, second.key],
            Role::Responder => [acceptance.second_key, acceptance.first_key],
        };
        let [give, get] = self.sides();
        Ok([Owner { genesis: give.genesis, key: keys[0] }, Owner { genesis: get.genesis, key: keys[1] }])
    }

    /// What this side's payment has brought into the contract `give`, or will bring. `wallet bump --from-payment` can make it less than was
    /// agreed.
    pub fn paid(&self, give: &LockHash) -> Amount {
        let outputs = self.funding.iter().flat_map(|funding| &funding.outputs);
        let paid = outputs.filter(|output| output.lock == *give).map(|output| output.value).max();
        paid.unwrap_or(self.sides()[0].amount)
    }

    /// Finds this side's payment in its contract, also if a fee bump or another copy of the state file has made it.
    /// Returns whether the state has changed.
    pub fn adopt_payment(&mut self, give: &ContractView, nodes: &mut Nodes) -> Result<bool> {
        let known = self.funding.as_ref().map(Transaction::txid);
        if give.unspent.iter().any(|coin| Some(coin.outpoint.txid) == known) {
            return Ok(false);
        }

        let mut coins = Vec::from_iter(&give.unspent);
        coins.sort_by_key(|coin| (coin.spent.value, coin.outpoint.txid));
        for coin in coins.into_iter().rev().take(MAX_LOOKED_AT) {
            let other = nodes.raw_transaction(&coin.outpoint.txid)?;
            let is_payment = match &self.funding {
                Some(funding) => replacement_pays(funding, &other, &give.lock).is_some(),
                None => coin.spent.value >= self.sides()[0].amount,
            };
            if is_payment {
                self.funding = Some(other);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The secret of a hash, if somebody has taken coins of the contract with it.
pub fn revealed(hash: &PreimageHash, view: &ContractView) -> Option<Preimage> {
    view.spent_by.iter().find_map(|(by, _)| revealed_by(hash, &view.lock, by))
}

/// The secret of a hash, if `by` has taken coins of the contract with it. Secrets in other inputs do not count: the transaction can be a refund,
/// to which the partner has added a coin of their own under the same hash.
fn revealed_by(hash: &PreimageHash, contract: &LockHash, by: &Transaction) -> Option<Preimage> {
    let mut taken = by.inputs.iter().map(|input| &input.witness).filter(|witness| witness.policy.hash() == *contract);
    taken.find_map(|witness| witness.preimages.iter().find(|preimage| preimage.hash() == *hash).copied())
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chain {
    pub view: ContractView,
    /// 0 if blocks are made on demand.
    pub spacing_seconds: u32,
    /// The half-life of the difficulty, if it adjusts.
    pub half_life_seconds: Option<u32>,
    /// A transaction is confirmed within this many blocks, with certainty.
    pub margin: u32,
}

impl Chain {
    pub fn new(params: &Params, view: ContractView) -> Chain {
        let Params { spacing_seconds, half_life_seconds, .. } = *params;
        Chain { view, spacing_seconds, half_life_seconds, margin: margin_blocks(params) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SwapStep {
    Fund,
    Claim(Preimage),
    Refund,
    Wait(SwapWait),
    /// Both sides have their coins.
    Done,
    Refunded,
    /// Nothing was paid, and now it is too late to begin.
    Expired,
    /// This side's payment was cancelled before it was confirmed.
    Cancelled,
    /// The partner took one payment and the other one back: this side was too late.
    Lost,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SwapWait {
    /// The partner's payment needs more confirmations.
    PartnersPayment,
    /// This side's payment was sent, but no node knows it, and now it is too late to begin.
    OwnPayment,
    /// A coin that this side's payment spends does not exist now.
    LostPayment,
    /// The owner cancels this side's payment with this transaction.
    Cancellation(Txid),
    /// The partner must take the coins, which reveals the secret.
    PartnersClaim,
    /// This side's time lock must end. The partner will not accept the payment, because it is less than was agreed.
    Underpaid,
    /// This side's time lock must end.
    RefundHeight,
    Confirmation,
}

/// How many blocks the first time lock needs when `second_left` blocks are left of the second one: the same time, and twice the margin, so that a
/// responder who learns the secret at the last moment can still use it. The first chain may run faster in the meantime, and the second one slower. So
/// there must be enough time for the hash rate of the first to double, and of the second to halve.
pub fn blocks_needed(second_left: u32, first: &Chain, second: &Chain) -> u32 {
    let same_time = match (first.spacing_seconds, second.spacing_seconds) {
        (0, _) | (_, 0) => second_left,
        (first_spacing, second_spacing) => {
            let seconds = u64::from(second_left) * u64::from(second_spacing);
            // At twice the hash rate ASERT lets a chain run ahead of its schedule by one half-life, and no further.
            let drift = |chain: &Chain| chain.half_life_seconds.map_or(seconds, u64::from);
            let seconds = seconds.saturating_add(drift(first)).saturating_add(drift(second));
            u32::try_from(seconds.div_ceil(u64::from(first_spacing))).unwrap_or(u32::MAX)
        }
    };
    same_time.saturating_add(2 * first.margin)
}

/// How long only this side can take the partner's payment.
pub fn claim_deadline(state: &SwapState, get: &Chain) -> Deadline {
    let left = blocks_until(state.sides()[1].refund_height, get.view.tip);
    Deadline { left, window: 2 * get.margin }
}

/// Takes the partner's payment, also against their unconfirmed refund. `None` if the contract lacks it.
pub fn plan_claim(state: &SwapState, get: &Chain, secret: Preimage) -> Option<Taking> {
    let view = &get.view;
    let amount = state.sides()[1].amount;
    let contested = view.contested_payment(amount).map(|(coin, rival)| (coin, Some(Rival::Theirs(*rival))));
    let (coin, rival) = view.payment(amount).map(|coin| (coin, None)).or(contested)?;

    let deadline = Some(claim_deadline(state, get));
    Some(Taking { coins: vec![coin.clone()], rival, preimage: Some(secret), deadline, tip: view.tip })
}

impl OnlineWallet {
    /// This side's unconfirmed claim, and what a replacement with a higher fee takes.
    pub fn waiting_claim(&mut self, state: &SwapState, get: &Chain) -> Result<Option<(Transaction, Taking)>> {
        let Some((claim, taking)) = self.own_waiting(&get.view)? else { return Ok(None) };

        let preimage = revealed(&state.offer.hash, &get.view);
        let deadline = Some(claim_deadline(state, get));
        Ok(Some((claim, Taking { preimage, deadline, ..taking })))
    }
}

/// `give` is the chain of this side's payment, `get` that of the partner's.
pub fn next_step(state: &SwapState, give: &Chain, get: &Chain) -> SwapStep {
    let [own, partners] = state.sides();
    let hash = &state.offer.hash;
    let is_shown = revealed(hash, &get.view).is_some();
    // Only the payment counts. Taking a smaller coin of the contract does not end the swap.
    if is_shown && get.view.payment(partners.amount).is_none() {
        return match depth(state, &get.view, true) {
            0 => SwapStep::Wait(SwapWait::Confirmation),
            _ => SwapStep::Done,
        };
    }
    let paid = state.paid(&give.view.lock);
    let can_refund = give.view.tip.next() >= own.refund_height;
    let is_taken = revealed(hash, &give.view).is_some();
    if !give.view.spent_by.is_empty() && !is_taken {
        return match depth(state, &give.view, false) {
            0 => SwapStep::Wait(SwapWait::Confirmation),
            // Somebody has sent more coins later.
            _ if can_refund && !give.view.to_take_back(paid).is_empty() => SwapStep::Refund,
            _ => SwapStep::Refunded,
        };
    }
    let secret = state.secret.or_else(|| revealed(hash, &give.view));
    if is_taken || is_shown || state.is_secret_out() {
        // The secret is public (here a responder learns it). However late it is, this side must claim now. The partner may be taking the coins back
        // already, but until that is confirmed, the higher fee wins.
        let is_within_reach =
            get.view.payment(partners.amount).is_some() || get.view.contested_payment(partners.amount).is_some();
        match secret {
            Some(secret) if is_within_reach => return SwapStep::Claim(secret),
            _ if is_taken && depth(state, &get.view, false) > 0 => return SwapStep::Lost,
            // Nobody has taken the partner's coins back, so a node that does not show them is behind.
            _ if is_taken => return SwapStep::Wait(SwapWait::PartnersPayment),
            _ => {}
        }
    }
    // A payment of zero never counts.
    let is_there = partners.amount >= DUST_LIMIT && get.view.funds(state.confirmations) >= partners.amount;
    // Smaller coins are not this side's payment: anybody can send them.
    if give.view.payment(paid).is_none() {
        match give.view.setback {
            Some(Setback::Cancelled) => return SwapStep::Cancelled,
            Some(Setback::Cancelling(by)) => return SwapStep::Wait(SwapWait::Cancellation(by)),
            Some(Setback::Lost) => return SwapStep::Wait(SwapWait::LostPayment),
            None => {}
        }
        return match may_begin(state, give, get) {
            // A forgotten payment can come back, and then the partner can take it.
            false if state.funding.is_some() => SwapStep::Wait(SwapWait::OwnPayment),
            false => SwapStep::Expired,
            true if state.role == Role::Responder && !is_there => SwapStep::Wait(SwapWait::PartnersPayment),
            true => SwapStep::Fund,
        };
    }
    let left = blocks_until(partners.refund_height, get.view.tip);
    match (state.role, secret) {
        (_, Some(secret)) if may_reveal(state, get) => SwapStep::Claim(secret),
        _ if can_refund => SwapStep::Refund,
        _ if paid < own.amount => SwapStep::Wait(SwapWait::Underpaid),
        (Role::Initiator, _) if left >= get.margin => SwapStep::Wait(SwapWait::PartnersPayment),
        (Role::Initiator, _) => SwapStep::Wait(SwapWait::RefundHeight),
        (Role::Responder, _) if left > 0 && blocks_until(own.refund_height, give.view.tip) > 0 => {
            SwapStep::Wait(SwapWait::PartnersClaim)
        }
        (Role::Responder, _) => SwapStep::Wait(SwapWait::RefundHeight),
    }
}

/// The next step on the partner's chain while this side's chain cannot be seen: claiming coins must not wait for the other network's node.
pub fn claim_step(state: &SwapState, get: &Chain) -> Option<SwapStep> {
    let secret = state.secret?;
    let (view, partners) = (&get.view, state.sides()[1]);
    let is_shown = revealed(&state.offer.hash, view).is_some();
    let is_there = view.payment(partners.amount).is_some();
    if is_shown && !is_there {
        return (depth(state, view, true) == 0).then_some(SwapStep::Wait(SwapWait::Confirmation));
    }
    let is_out = is_shown || state.is_secret_out();
    let may_show = state.funding.is_some() && may_reveal(state, get);
    let is_within_reach = is_there || view.contested_payment(partners.amount).is_some();
    (is_within_reach && (is_out || may_show)).then_some(SwapStep::Claim(secret))
}

/// Whether the initiator may begin her claim. Revealing the secret later than this could lose both payments.
fn may_reveal(state: &SwapState, get: &Chain) -> bool {
    state.role == Role::Initiator
        && get.view.funds(state.confirmations) >= state.side(Leg::Get).amount.max(DUST_LIMIT)
        && claim_deadline(state, get).left >= get.margin
}

/// Whether this side's payment is in its contract, and the time lock has ended.
pub(super) fn can_refund(state: &SwapState, give: &Chain) -> bool {
    let view = &give.view;
    view.tip.next() >= state.side(Leg::Give).refund_height && view.payment(state.paid(&view.lock)).is_some()
}

/// The next step on this side's chain while the partner's chain cannot be seen. A responder without the secret cannot
/// have claimed, and his refund must not wait for the other network's node either.
pub fn refund_step(state: &SwapState, give: &Chain) -> Option<SwapStep> {
    if revealed(&state.offer.hash, &give.view).is_some() {
        return None;
    }
    if !give.view.spent_by.is_empty() {
        return (depth(state, &give.view, false) == 0).then_some(SwapStep::Wait(SwapWait::Confirmation));
    }
    (state.role == Role::Responder && state.secret.is_none() && can_refund(state, give)).then_some(SwapStep::Refund)
}

/// A step that cannot wait for the swap's own command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UrgentStep {
    Claim(Preimage),
    /// The claim is unconfirmed, and may need a higher fee.
    BumpClaim,
    Refund,
    /// The refund is unconfirmed, and may need a higher fee.
    BumpRefund,
}

impl UrgentStep {
    /// The payment whose coins it takes.
    pub fn leg(self) -> Leg {
        match self {
            UrgentStep::Claim(_) | UrgentStep::BumpClaim => Leg::Get,
            UrgentStep::Refund | UrgentStep::BumpRefund => Leg::Give,
        }
    }
}

/// The next step, if it is urgent. A chain is `None` if its node does not answer. The `state` must have the secret only
/// if that is out.
pub(super) fn urgent_step(state: &SwapState, give: Option<&Chain>, get: Option<&Chain>) -> Option<UrgentStep> {
    let step = match (give, get) {
        (Some(give), Some(get)) => next_step(state, give, get),
        (Some(give), None) => refund_step(state, give)?,
        (None, Some(get)) => claim_step(state, get)?,
        (None, None) => return None,
    };

    let has_claimed = get.is_some_and(|get| revealed(&state.offer.hash, &get.view).is_some());
    match step {
        SwapStep::Claim(secret) => Some(UrgentStep::Claim(secret)),
        // With her secret, the initiator would claim instead.
        SwapStep::Refund if get.is_some_and(|get| may_reveal(state, get)) => None,
        SwapStep::Refund => Some(UrgentStep::Refund),
        SwapStep::Wait(SwapWait::Confirmation) if has_claimed => Some(UrgentStep::BumpClaim),
        SwapStep::Wait(SwapWait::Confirmation) => Some(UrgentStep::BumpRefund),
        _ => None,
    }
}

/// The confirmations of what has ended the swap for this side: its claim, its refund, or its loss. 0 while it is open,
/// as far as these chains show.
pub(super) fn ending_depth(state: &SwapState, give: Option<&Chain>, get: Option<&Chain>) -> u32 {
    // Only the payment counts. Taking a smaller coin of a contract does not end the swap.
    let taken = |chain: Option<&Chain>, amount, with_secret| match chain.map(|chain| &chain.view) {
        Some(view) if view.payment(amount).is_none() && view.contested_payment(amount).is_none() => {
            depth(state, view, with_secret)
        }
        _ => 0,
    };
    let paid = give.map_or(Amount::ZERO, |give| state.paid(&give.view.lock));
    let expected = state.side(Leg::Get).amount;

    // The partner can take this side's payment while this side takes a smaller coin back.
    let is_taken = give.is_some_and(|give| revealed(&state.offer.hash, &give.view).is_some());
    let refunded = if is_taken { 0 } else { taken(give, paid, false) };
    let claimed = taken(get, expected, true);
    let lost = taken(give, paid, true).min(taken(get, expected, false));
    claimed.max(refunded).max(lost)
}

/// The confirmations of the transactions that have taken coins with the secret, or of those that have taken them back; 0 if there are none.
fn depth(state: &SwapState, view: &ContractView, with_secret: bool) -> u32 {
    let is_one = |by| revealed_by(&state.offer.hash, &view.lock, by).is_some() == with_secret;
    let depths = view.spent_by.iter().filter(|(by, _)| is_one(by)).map(|(_, depth)| *depth);
    depths.min().unwrap_or(0)
}

/// Whether the time locks leave enough time for a swap that begins now.
fn may_begin(state: &SwapState, give: &Chain, get: &Chain) -> bool {
    let [first, second] = state.role.own_first([give, get]);
    check_time(&state.offer, first, second).is_ok()
}

/// Refuses time locks that would let one side take both payments.
pub fn check_time(offer: &Offer, first: &Chain, second: &Chain) -> Result<(), ContractError> {
    let first_left = blocks_until(offer.first.refund_height, first.view.tip);
    let second_left = blocks_until(offer.second.refund_height, second.view.tip);
    let too_little = |problem| Err(ContractError::TooLittleTime { problem });
    if second_left < 2 * second.margin {
        let needed = 2 * second.margin;
        return too_little(format!("the second HTLC is locked for {second_left} more blocks; {needed} are needed"));
    }
    let needed = blocks_needed(second_left, first, second);
    if first_left < needed {
        return too_little(format!("the first HTLC is locked for {first_left} more blocks; {needed} are needed"));
    }
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests;
