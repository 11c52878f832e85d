//! Plans a transaction that several people sign. It gets an order only when it is finished and sent.

use tally_primitives::units::Height;
use tally_wallet_core::keys::Keychain;
use tally_wallet_core::orders::{OrderError, SendRequest};
use tally_wallet_core::plan::{DEFAULT_MAX_FEE, FeeLimit, Payment, Request};

use super::coins::Funds;
use super::conflicts::Conflicts;
use super::pricing::{Price, PricedPayment, Pricing};
use super::warnings::NewTransaction;
use super::{Instruction, Warning};
use crate::payments::partial::{OpenCoins, PartialInput, PartialTransaction, open_coins};
use crate::payments::{OnlineWallet, Result, SyncOptions};

pub struct PartialPlan {
    pub partial: PartialTransaction,
    pub payment: Payment,
    pub price: Price,
    /// That of the next block, for time locks.
    pub height: Height,
    pub held_back: Option<Warning>,
    /// About drafts that spend the same coins.
    pub warnings: Vec<Warning>,
}

impl OnlineWallet {
    /// Syncs, and plans from the instruction's payees, memo, policy and fee. The fee is enough for the `way` of spending
    /// with this number, or else for every way that is open.
    pub fn plan_partial(
        &mut self,
        instruction: &Instruction,
        way: Option<usize>,
        options: SyncOptions<'_>,
    ) -> Result<PartialPlan> {
        let terms = instruction.terms(&self.wallet.params);
        let policy = instruction.policy(&self.wallet)?.cloned();
        let synced = self.sync(SyncOptions { plain_send: Some(&terms), ..options })?;
        let OnlineWallet { wallet, nodes } = self;

        // As with every payment, a cancelled one that is made again or corrected must arrive only once.
        if let Some(order) = synced.review().failed_cancellation(&terms) {
            return Err(synced.with_reference(OrderError::PaidAfterAll { order }));
        }
        let conflicts = Conflicts::of(&synced, &SendRequest { terms: terms.clone(), ..SendRequest::default() }, None);

        let replaced = synced.payments_of(&conflicts.orders());
        let Funds { height: tip, coins, withheld } = Funds::find(wallet, &synced, nodes, policy.as_ref(), &replaced)?;
        let change = policy.clone().map_or_else(|| wallet.account.policy(wallet.own_path(Keychain::Change)), Ok)?;

        // The policies of the wallet's own coins differ only in their keys.
        let OpenCoins { coins, input_size } = open_coins(coins, &change, way, tip.next())?;

        let pricing = Pricing::ask(instruction.fee, nodes)?;
        let limit = FeeLimit::UpTo(instruction.fee.max_fee.unwrap_or(DEFAULT_MAX_FEE));
        let request = Request {
            recipients: terms.recipients.clone(),
            memo: instruction.memo.clone().into_bytes(),
            input_size,
            ..Request::all_to(change.hash(), pricing.usual().rate, limit)
        };
        let planned = conflicts.plan(self, &synced, pricing, request, &coins);
        let PricedPayment { payment, price } = planned.map_err(|error| error.with_withheld(withheld))?;

        let OnlineWallet { wallet, nodes } = self;
        let mut inputs = Vec::new();
        for coin in &payment.spent {
            inputs.push(PartialInput::of(coin, policy.clone().map_or_else(|| wallet.account.policy(coin.path), Ok)?));
        }
        let coins = Vec::from_iter(inputs.iter().map(|input| input.outpoint));
        let genesis = wallet.params.genesis_hash();
        let memo = instruction.memo.clone().into_bytes();

        Ok(PartialPlan {
            partial: PartialTransaction::new(genesis, inputs, payment.outputs.clone(), memo)?,
            height: tip.next(),
            held_back: price.held_back(&payment, nodes).map(Warning::HeldBack),
            warnings: NewTransaction { order: None, terms: &terms, coins: &coins }.drafts_with_its_coins(&synced, &[]),
            payment,
            price,
        })
    }
}
