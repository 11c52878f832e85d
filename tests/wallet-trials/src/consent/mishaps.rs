//! What happens to the chain and to the wallet files between the owner's commands.

use std::fs;
use std::time::Duration;

use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::Output;
use tally_wallet_library::files::replace::FileLock;

use super::crowd;
use super::options::CommandLine;
use super::session::{FILES, Knowledge, Session};
use crate::node::{MATURITY, nobody};

/// The manual promises nothing after a reorg of this depth.
const FINAL_DEPTH: usize = 100;
/// A pruned node keeps 288 blocks, and deletes only whole files.
const PRUNED_DEPTH: usize = 320;

/// The state of the chain when all wallet files were copied.
#[derive(Clone)]
pub struct Backup {
    wallets: [Knowledge; 3],
    height: usize,
    tip: BlockHash,
}

impl Session {
    pub fn give_coins(&mut self, lock: LockHash) {
        let coins = ["3", "5", "8"].map(|value| Output { value: value.parse().expect("an amount"), lock });
        self.chain.mine_to(lock, &coins);
    }

    pub fn receive(&mut self, wallet: usize) {
        self.give_coins(self.locks[wallet]);
        self.chain.mine(MATURITY as usize);
    }

    /// A block may come between any two commands.
    pub fn perhaps_mine(&mut self) {
        if self.is_undisturbed() && self.numbers.once_in(16) {
            self.log("# A block");
            self.chain.mine(1);
        }
    }

    pub fn bury(&mut self) {
        if self.chain.is_pruned && self.numbers.once_in(2) {
            self.chain.mine(PRUNED_DEPTH);
            self.chain.restart();
        } else {
            self.chain.mine(FINAL_DEPTH + 1);
        }
    }

    pub fn set_clock(&mut self) {
        self.chain.clock_seconds = self.numbers.choose(&[-86_400, -86_400, -600, -30, 0, 3_000]);
    }

    /// Pays with a copy of the wallet that knows only the keys, and mines the payment.
    fn pay_with_copy(&mut self, wallet: usize, arguments: &str) -> Option<Txid> {
        self.copy(&format!("keys-{wallet}"), "laptop");
        self.copy("bob.toml", "laptop.toml");
        let _ = fs::remove_file(self.path("laptop.cache"));

        let rate = if self.chain.is_rush_hour() { crowd::RATE_ABOVE_ALL } else { 7 };
        let line = CommandLine::new(&format!("-w laptop send {arguments} --fee-rate={rate} --yes"));
        let txid = self.execute(&line).txid();
        self.chain.mine(1);
        txid
    }

    pub fn double_spend(&mut self, bill: usize) {
        let coin = self.last_sent(bill).and_then(|txid| self.chain.inputs(&txid).pop());
        let coins = coin.map(|coin| format!("--coins={coin}")).unwrap_or_default();
        let bill = &self.judge.bills[bill];
        let from = if bill.is_from_policy { "--from=savings" } else { "" };

        self.chain.restart();
        self.pay_with_copy(bill.wallet, &format!("{} 0.1 {coins} {from}", nobody(0)));
    }

    pub fn pay_otherwise(&mut self, bill: usize) {
        let from = self.numbers.choose(&["", "--from=savings"]);
        let txid = self.pay_with_copy(self.judge.bills[bill].wallet, &format!("{} 2.1 {from}", self.address_of(bill)));
        self.judge.bills[bill].substitutes.extend(txid);
    }

    pub fn reorganise(&mut self, bill: usize) {
        self.chain.rewind(self.chain.blocks.len() - 3);
        self.double_spend(bill);
        self.pay_otherwise(bill);
        self.chain.mine(2);
    }

    pub fn revive(&mut self) {
        self.chain.restart();
        let txids = self.unconfirmed();
        if !txids.is_empty() {
            self.chain.relay(&[self.numbers.choose(&txids)]);
        }
    }

    fn unconfirmed(&self) -> Vec<Txid> {
        let payments = self.chain.transactions.iter().filter(|(_, paid)| !paid.is_coinbase() && !crowd::has_made(paid));
        payments.map(|(txid, _)| *txid).filter(|txid| self.chain.height_of(txid).is_none()).collect()
    }

    pub fn back_up(&mut self) {
        for file in FILES {
            self.copy(file, &format!("{file}.backup"));
        }
        let height = self.chain.blocks.len();
        self.backup = Some(Backup { wallets: self.wallets.clone(), height, tip: self.chain.blocks[height - 1].hash });
    }

    pub fn restore_backup(&mut self, wallet: usize) {
        let Some(backup) = &self.backup else { return };
        self.wallets[wallet] = Knowledge { copy: self.wallets[wallet].copy + 1, ..backup.wallets[wallet].clone() };

        self.judge.allow_doubts(wallet);

        // A waiting command must not write over the restored file.
        let file = FILES[wallet];
        let _lock = FileLock::acquire(&self.path(file), Duration::from_secs(600)).expect("every command ends");
        self.copy(&format!("{file}.backup"), file);
        self.log(&format!("# {file} is restored"));
    }

    pub fn restore_keys(&mut self, wallet: usize) {
        self.wallets[wallet] = Knowledge { copy: self.wallets[wallet].copy + 1, ..Knowledge::default() };
        self.judge.allow_doubts(wallet);
        for bill in self.judge.bills.iter_mut().filter(|bill| bill.wallet == wallet) {
            bill.is_forgotten = true;
        }

        self.copy(&format!("keys-{wallet}"), FILES[wallet]);
        self.delete_cache(wallet);
    }

    pub fn delete_cache(&mut self, wallet: usize) {
        for ending in ["cache", "headers", "light"] {
            let _ = fs::remove_file(self.path(&format!("{}.{ending}", FILES[wallet])));
        }
    }

    /// Alice's wallet may lie outside the network's directory, and then stays as it is.
    pub fn replace_chain(&mut self) {
        let Some(Backup { height, tip, .. }) = self.backup else { return };
        let is_deep = self.chain.blocks.len() - height >= FINAL_DEPTH;
        if self.chain.blocks[height - 1].hash != tip || is_deep && self.chain.is_pruned {
            return;
        }

        self.chain.rewind(height);
        let keeps_first = !is_deep && self.numbers.once_in(2);
        for wallet in usize::from(keeps_first)..FILES.len() {
            self.restore_backup(wallet);
            self.delete_cache(wallet);
        }
    }

    /// The wallets send what they still want to, and miners confirm every transaction that they have ever seen and can.
    pub fn confirm_everything(&mut self) {
        self.log("# The end");
        self.chain.end_rush_hour();
        for file in FILES {
            self.ask(file, "balance");
        }
        for _ in 0..3 {
            self.chain.relay(&self.unconfirmed());
            self.chain.mine(1);
        }
        self.judge.check_payments(&self.chain, &[]);
    }
}
