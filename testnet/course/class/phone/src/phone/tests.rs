use std::sync::Arc;

use tally_class_core::words::ToPhone;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::Target;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Timestamp};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::plan::{FeeLimit, Parents, Recipient, Request, SendAmount, key_input, plan};

use super::{Phone, Start};

const ENTROPY: [u8; 16] = [7; 16];
const SOMEBODY: LockHash = LockHash::from_bytes([9; 32]);

fn params() -> Params {
    let easy = [[0, 0x1f].as_slice(), &[0xff; 30]].concat().try_into().expect("32 bytes");
    Params { limit: Target::from_be_bytes(easy).to_compact(), coinbase_maturity: 2, ..Params::devnet() }
}

fn tally(amount: u64) -> Amount {
    Amount::from_tally(amount).expect("a small amount")
}

/// A phone without a class, whose blocks come on demand.
struct Alone {
    phone: Phone,
    now_ms: u64,
}

impl Alone {
    fn new() -> Alone {
        let date_ms = u64::from(Params::devnet().genesis_time) * 1_000 + 1_000_000;
        let (network, remembered) = (params().to_toml(), String::new());
        let start = Start { network, date_ms, entropy: ENTROPY, remembered, seed: 1, trusted: None };
        Alone { phone: Phone::new(&start, date_ms).expect("it starts"), now_ms: date_ms }
    }

    fn mine(&mut self, blocks: u32) {
        let height = self.phone.view().height.get() + blocks;
        while self.phone.view().height.get() < height {
            self.now_ms += 1_000;
            self.phone.handle_message(self.now_ms, ToPhone::MineNow {});
            self.phone.tick(self.now_ms, 0);
        }
    }

    fn submit(&mut self, payment: Transaction) {
        let now = Timestamp::from_millis(self.now_ms);
        self.phone.node.submit_transaction(now, Arc::new(payment)).expect("it is valid");
        self.phone.settle(now);
    }
}

/// The same words in `wallet`: the change of each payment goes to the next change address.
struct Laptop {
    account: Account,
    addresses: Addresses,
    coin: OwnedCoin,
}

impl Laptop {
    fn pay(&mut self, amount: Amount, phone: &Phone) -> Transaction {
        let index = if self.coin.path.keychain == Keychain::Change { self.coin.path.index + 1 } else { 0 };
        let path = KeyPath { keychain: Keychain::Change, index };
        let change_to = self.addresses.lock(path).expect("a lock");
        let request = Request {
            recipients: vec![Recipient { to: SOMEBODY, amount: SendAmount::Exactly(amount) }],
            rate: FeeRate::from_notches_per_byte(2),
            memo: Vec::new(),
            change_to,
            limit: FeeLimit::Usual,
            must_spend: Vec::new(),
            input_size: key_input(),
            parents: Parents::default(),
        };
        let payment = plan(&request, std::slice::from_ref(&self.coin)).expect("it has enough");
        let payment = payment.sign(&self.account, &phone.node.chain().genesis_hash()).expect("its keys");
        let change = (0..).zip(&payment.outputs).find(|(_, output)| output.lock == change_to).expect("change");
        let outpoint = OutPoint { txid: payment.txid(), index: change.0 };
        self.coin = OwnedCoin { outpoint, value: change.1.value, lock: change_to, path, ..self.coin.clone() };
        payment
    }
}

#[test]
fn a_phone_finds_what_a_wallet_left() {
    let mut alone = Alone::new();
    alone.mine(3);
    let params = params();
    let account = Account::derive(
        &Words::from_entropy(&ENTROPY).expect("words").seed(""),
        CoinType::from(&params.address_prefix),
    );
    let account = account.expect("an account");
    let addresses = Addresses::new(&account, params.address_prefix.clone());
    let own = alone.phone.store.coins_under(|lock| *lock == alone.phone.wallet.lock());
    let (outpoint, coin) = own.into_iter().min_by_key(|(_, coin)| coin.height).expect("a reward");
    let path = KeyPath { keychain: Keychain::Receive, index: 0 };
    let (value, lock, height) = (coin.output.value, coin.output.lock, Some(coin.height));
    let coin = OwnedCoin { outpoint, value, lock, path, height, coinbase: coin.coinbase, spent_by: None };
    let mut laptop = Laptop { account, addresses, coin };

    let rest = |phone: &Phone, coin: &OwnedCoin| phone.balance().checked_sub(coin.value).expect("the coin is a part");
    let mut others = rest(&alone.phone, &laptop.coin);
    // More change addresses than a wallet looks at from the first one.
    for payments in 1..=25 {
        let payment = laptop.pay(tally(1), &alone.phone);
        alone.submit(payment);
        assert_eq!(rest(&alone.phone, &laptop.coin), others, "after {payments} payments");
        if payments % 5 == 0 {
            alone.mine(1);
            others = rest(&alone.phone, &laptop.coin);
        }
    }
    let lines = alone.phone.view().lines;
    let expenses: Vec<Amount> = lines.iter().filter(|line| !line.is_income).map(|line| line.amount).collect();
    assert_eq!(expenses, [tally(1); 25], "the change is no payment");
    // All but the last reward, which is not mature: this needs the coin at the last change address.
    let somebody = Address::new(params.address_prefix, SOMEBODY).to_string();
    let amount = alone.phone.balance().checked_sub(tally(52)).expect("enough");
    alone.phone.pay(&somebody, amount, alone.now_ms).expect("the phone has all keys");
    assert!(alone.phone.balance() < tally(52));
}
