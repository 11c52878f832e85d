//! The library pays without the command line.

use std::fs;
use std::path::Path;

use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_rpc::client::Auth;
use tally_rpc::cookie_scope::CookieScope;
use tally_wallet_library::events::EventSink;
use tally_wallet_library::files::wallet_file::Closed;
use tally_wallet_library::payments::{OnlineWallet, Result, SyncOptions, Wallet};
use tally_wallet_library::sources::{Endpoint, Nodes, RpcNodes, Scope};
use tally_wallet_library::spending::{Consent, FoundOrder, Instruction, LockedWallet};

use super::support::{Network, Person, alice_and_bob};

fn pay(online: OnlineWallet, bob: Address, amount: Amount) -> Result<Txid> {
    let consent = Consent { is_given: true, is_dry_run: false };
    let mut wallet = LockedWallet::lock_and_sync(online, consent, SyncOptions::new(Scope::Coins))?;
    let instruction = Instruction::to(bob, amount);

    let order = match wallet.find_order(&instruction)? {
        FoundOrder::ToPay(order) => order,
        FoundOrder::AlreadySent(receipt) => return Ok(receipt.txid),
        FoundOrder::Question(_) => unreachable!("the owner has agreed beforehand"),
    };
    let plan = wallet.plan(instruction, order)?;
    let signed = wallet.sign(plan)?;
    let approved = wallet.approve(signed)?;
    let stored = wallet.store(approved)?;
    let sent = wallet.broadcast(stored)?;

    sent.unanswered.map_or(Ok(sent.signed.transaction.txid()), Err)
}

fn open(network: &Network, person: &Person) -> OnlineWallet {
    let [_, url, _, cookie, _, network_file] = network.place();
    let params = Params::from_toml(&fs::read_to_string(network_file).unwrap()).unwrap();
    let events = EventSink::new(drop);

    let endpoint = Endpoint { url, auth: Auth::CookieFile(cookie.into()), cookie_scope: CookieScope::Anywhere };
    let nodes = Nodes::Rpc(Box::new(RpcNodes::new(vec![endpoint], &params, events.clone(), |_| false)));
    let file = Closed::read(&person.file).unwrap().open(None).unwrap();
    OnlineWallet { wallet: Wallet::new(file, params, events, Default::default()).unwrap(), nodes }
}

#[test]
fn the_example_pays_once_until_it_is_reported() {
    let (network, alice, bob) = alice_and_bob(2);
    let address = open(&network, &bob).wallet.current_address().unwrap();
    let pay_bob = || pay(open(&network, &alice), address.clone(), "12.5".parse().unwrap()).unwrap().to_string();

    let first = pay_bob();
    assert_eq!(pay_bob(), first);
    assert_eq!(network.mempool(), [first.as_str()]);

    let mut online = open(&network, &alice);
    let mut synced = online.lock_and_sync(SyncOptions::new(Scope::Coins)).unwrap();
    let order = synced.book().orders()[0].id();
    synced.note_reported(&mut online.wallet, order).unwrap();
    drop((synced, online));

    assert_ne!(pay_bob(), first);
    network.mine(1);
    assert_eq!(bob.json(&["balance"])["confirmed"], 2_500_000_000_u64);
}

/// The example's own test has no node, so it only compiles.
#[test]
fn the_example_is_the_function_above() {
    let library = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../library/src/lib.rs")).unwrap();
    let lines = library.lines().map(|line| line.trim_start_matches("//!").trim());
    let example =
        Vec::from_iter(lines.skip_while(|line| !line.starts_with("fn pay(")).take_while(|line| *line != "```"));

    let this_file = Vec::from_iter(include_str!("library.rs").lines().map(str::trim));
    assert!(this_file.windows(example.len()).any(|lines| lines == example));
}
