//! A class of phones in one process: the real nodes and wallets, and the real class between them.

use std::collections::{BTreeMap, BTreeSet};

use tally_class_core::words::{self, Entry, VERSION};
use tally_class_core::{Class, Command, Config, End, Output};
use tally_phone::phone::NotPaid;
use tally_phone::view::{Fraud, LineView, Trouble, View};
use tally_phone::{Out, Phone, Start};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::Target;
use tally_primitives::units::Amount;

const TICK_MS: u64 = 100;

struct Tab {
    phone: Phone,
    browser: Browser,
}

/// What outlives the page.
#[derive(Clone, Default)]
struct Browser {
    blocks: Vec<(BlockHash, Vec<u8>)>,
    remembered: String,
}

/// The lecturer has no nodes here, so everything hops from phone to phone.
struct Lesson {
    class: Class,
    network: String,
    tabs: BTreeMap<u64, Tab>,
    now_ms: u64,
}

fn network() -> String {
    let limit =
        Target::from_be_bytes([[0, 0x1f].as_slice(), &[0xff; 30]].concat().try_into().expect("32 bytes")).to_compact();
    Params { limit, coinbase_maturity: 2, spacing_seconds: 5, half_life_seconds: Some(200), ..Params::devnet() }
        .to_toml()
}

impl Lesson {
    fn new(phones: u64) -> Lesson {
        let config = Config { seats: 50, hashes_per_second: 500, network: network(), ..Config::default() };
        let class = Class::new(config, Vec::new());
        let date = u64::from(Params::devnet().genesis_time) * 1_000 + 1_000_000;
        let mut lesson = Lesson { class, network: network(), tabs: BTreeMap::new(), now_ms: date };
        for number in 0..phones {
            lesson.open(number, Browser::default());
        }
        lesson.until("all have peers", |lesson| lesson.tabs.values().all(|tab| tab.phone.view().peers > 0));
        lesson
    }

    /// Loads the page on a phone, which may have something of an earlier time.
    fn open(&mut self, number: u64, browser: Browser) {
        self.load(number, browser);
        self.connect(number);
    }

    /// The same without a connection.
    fn load(&mut self, number: u64, browser: Browser) {
        let entropy = [u8::try_from(number).expect("a small number"); 16];
        let trusted = browser.blocks.last().map(|(hash, _)| *hash);
        let (network, remembered) = (self.network.clone(), browser.remembered.clone());
        let start = Start { network, date_ms: self.now_ms, entropy, remembered, seed: number, trusted };
        let mut phone = Phone::new(&start, self.now_ms).expect("it starts");
        browser.blocks.iter().for_each(|(_, block)| phone.restore(block, self.now_ms));
        self.tabs.insert(number, Tab { phone, browser });
    }

    /// Closes the page. What was to be done after the last exchange is lost.
    fn close(&mut self, number: u64) -> Browser {
        self.class.handle_disconnected(number);
        self.tabs.remove(&number).expect("it is open").browser
    }

    fn connect(&mut self, number: u64) {
        let (key, name) = (format!("a long secret of {number}"), format!("phone {number}"));
        let hello = words::Phone::Hello { version: VERSION, key, name };
        self.class.handle_text(self.now_ms, number, &serde_json::to_string(&hello).expect("JSON"));
    }

    /// Lets some time pass.
    fn pass(&mut self) {
        self.now_ms += TICK_MS;
        self.class.tick(self.now_ms);
        let here = serde_json::to_string(&words::Phone::Here {}).expect("JSON");
        let awake: Vec<u64> = self.tabs.keys().copied().collect();
        for number in awake {
            self.class.handle_text(self.now_ms, number, &here);
            let now_ms = self.now_ms;
            self.tab(number).phone.tick(now_ms, 0);
        }
        self.exchange();
    }

    fn tab(&mut self, number: u64) -> &mut Tab {
        self.tabs.get_mut(&number).expect("it is open")
    }

    /// Delivers until nobody says anything more.
    fn exchange(&mut self) {
        loop {
            let mut is_quiet = true;
            for (number, tab) in &mut self.tabs {
                while let Some(out) = tab.phone.poll_output() {
                    is_quiet = false;
                    match out {
                        Out::Say(said) => {
                            self.class.handle_text(self.now_ms, *number, &serde_json::to_string(&said).expect("JSON"));
                        }
                        Out::Frame(frame) => self.class.handle_frame(self.now_ms, *number, &frame),
                        Out::Keep(hash, block) => tab.browser.blocks.push((hash, block)),
                        Out::Remember(text) => tab.browser.remembered = text,
                    }
                }
            }
            while let Some(one) = self.class.poll_output() {
                let now_ms = self.now_ms;
                match one {
                    Output::Say { to, text } if self.tabs.contains_key(&to) => {
                        self.tab(to).phone.handle_message(now_ms, serde_json::from_str(&text).expect("JSON"));
                    }
                    Output::Send { to, frame } if self.tabs.contains_key(&to) => {
                        self.tab(to).phone.handle_frame(now_ms, &frame)
                    }
                    _ => {}
                }
                is_quiet = false;
            }
            if is_quiet {
                return;
            }
        }
    }

    #[track_caller]
    fn until(&mut self, what: &str, is_so: impl Fn(&Lesson) -> bool) {
        for _ in 0..10_000 {
            if is_so(self) {
                return;
            }
            self.pass();
        }
        panic!("{what}: never");
    }

    fn tips(&self, of: impl IntoIterator<Item = u64>) -> BTreeSet<BlockHash> {
        of.into_iter().map(|number| self.tabs[&number].phone.view().tip).collect()
    }

    fn height(&self, number: u64) -> u32 {
        self.tabs[&number].phone.view().height.get()
    }

    fn balance(&self, number: u64) -> Amount {
        self.tabs[&number].phone.balance()
    }
}

fn tally(amount: u64) -> Amount {
    Amount::from_tally(amount).expect("a small amount")
}

#[test]
fn phones_mine_and_pay_each_other() {
    let mut lesson = Lesson::new(5);
    lesson.until("everybody has found a block", |lesson| lesson.tabs.values().all(|tab| tab.phone.view().found > 0));
    lesson.until("they agree", |lesson| lesson.tips(0..5).len() == 1);
    lesson.until("money can be spent", |lesson| lesson.balance(1) >= tally(50));
    let view = lesson.tabs[&0].phone.view();
    assert_eq!(view.people, ["phone 1", "phone 2", "phone 3", "phone 4"]);
    assert!(view.blocks[0].miner.as_deref().is_some_and(|miner| miner.starts_with("phone ")), "{view:?}");

    let now_ms = lesson.now_ms;
    lesson.tab(1).phone.pay("nobody", tally(1), now_ms).expect_err("nobody has this name");
    lesson.until("it pays", |_| true);
    let paid = (0..1_000).find_map(|_| {
        lesson.pass();
        let now_ms = lesson.now_ms;
        lesson.tab(1).phone.pay("phone 0", tally(7), now_ms).ok()
    });
    paid.expect("its reward is mature");
    lesson.until("the payment is in a block", |lesson| {
        let lines = lesson.tabs[&0].phone.view().lines;
        lines
            .iter()
            .any(|line| line.other.as_deref() == Some("phone 1") && line.amount == tally(7) && line.height.is_some())
    });
    let lines = lesson.tabs[&1].phone.view().lines;
    assert!(lines.iter().any(|line| line.other.as_deref() == Some("phone 0") && !line.is_income), "{lines:?}");
}

#[test]
fn halves_write_two_histories_and_agree_when_they_meet() {
    let mut lesson = Lesson::new(6);
    lesson.class.handle_command(0, Command::Partition((0..3).map(End::Seat).collect()));
    let height = lesson.height(0);
    lesson.until("each half has blocks of its own", |lesson| {
        let has_grown = |number| lesson.height(number) > height + 2;
        has_grown(0) && has_grown(5) && lesson.tips(0..3).len() == 1 && lesson.tips(3..6).len() == 1
    });
    assert_eq!(lesson.tips(0..6).len(), 2);
    lesson.class.handle_command(0, Command::HealAll);
    lesson.until("there is one history", |lesson| lesson.tips(0..6).len() == 1);
}

#[test]
fn a_page_that_is_loaded_again_continues_from_what_it_kept() {
    let mut lesson = Lesson::new(3);
    lesson.until("there are blocks", |lesson| lesson.height(2) >= 5);
    let (height, balance) = (lesson.height(2), lesson.balance(2));
    let browser = lesson.close(2);
    lesson.load(2, browser);
    assert_eq!((lesson.height(2), lesson.balance(2)), (height, balance), "without any peer");
    let browser = lesson.close(2);

    lesson.until("the others go on", |lesson| lesson.height(0) >= height + 3);
    lesson.open(2, browser);
    assert!(lesson.height(2) >= height);
    lesson.until("it catches up", |lesson| lesson.tips(0..3).len() == 1 && lesson.height(2) >= height + 3);
    assert_eq!(lesson.class.seats().all.len(), 3, "it has its old seat");
}

#[test]
fn an_ordered_block_comes_at_once() {
    let mut lesson = Lesson::new(2);
    let height = lesson.height(0);
    lesson.class.handle_command(0, Command::MineNow(1));
    lesson.until("it is there", |lesson| lesson.height(0) > height && lesson.height(1) > height);
    assert!(lesson.tabs[&1].phone.view().found > 0);
}

/// Income from phone 1, as phone 0 shows it.
fn income(lesson: &Lesson) -> Vec<Amount> {
    let lines = lesson.tabs[&0].phone.view().lines.into_iter();
    let is_from = |line: &LineView| line.other.as_deref() == Some("phone 1") && line.height.is_some();
    lines.filter(is_from).map(|line| line.amount).collect()
}

#[test]
fn a_payment_without_a_connection_arrives_after_a_reload() {
    let mut lesson = Lesson::new(3);
    lesson.until("there is money", |lesson| lesson.balance(1) >= tally(150) && lesson.tips(0..3).len() == 1);
    // Its class is out of reach, and the page does not know it yet.
    let now_ms = lesson.now_ms;
    lesson.class.handle_disconnected(1);
    lesson.tab(1).phone.handle_disconnected(now_ms);
    let before = lesson.balance(1);
    lesson.tab(1).phone.pay("phone 0", tally(7), now_ms).expect("it has money");
    let out = Vec::from_iter(std::iter::from_fn(|| lesson.tab(1).phone.poll_output()));
    let Some(Out::Remember(written)) = out.first() else { panic!("nothing is written down: {out:?}") };
    let trouble = |lesson: &Lesson| lesson.tabs[&1].phone.view().lines[0].trouble;
    assert_eq!(trouble(&lesson), Some(Trouble::Unsent));
    let after = lesson.balance(1);
    assert!(after < before.checked_sub(tally(7)).expect("it had more"));

    let blocks = lesson.close(1).blocks;
    lesson.load(1, Browser { blocks, remembered: written.clone() });
    lesson.tab(1).phone.tick(now_ms, 0);
    assert_eq!((lesson.balance(1), trouble(&lesson)), (after, Some(Trouble::Unsent)), "the page was loaded again");
    lesson.connect(1);
    lesson.until("it arrives", |lesson| income(lesson) == [tally(7)]);
    // What it remembers is older than the block with the payment.
    let browser = Browser { remembered: written.clone(), ..lesson.close(1) };
    lesson.open(1, browser);
    let height = lesson.height(0);
    lesson.until("there are more blocks", |lesson| lesson.height(0) >= height + 3 && lesson.tips(0..3).len() == 1);
    assert_eq!(income(&lesson), [tally(7)], "it is paid once");
}

#[test]
fn the_rest_can_be_spent_at_once() {
    let mut lesson = Lesson::new(2);
    lesson.until("there is money", |lesson| lesson.balance(1) >= tally(150) && lesson.tips(0..2).len() == 1);
    let now_ms = lesson.now_ms;
    // Two blocks may be too new: 100 TALLY and fees.
    let most = lesson.balance(1).checked_sub(tally(110)).expect("it has more");
    let phone = &mut lesson.tab(1).phone;
    let height = phone.view().height;
    phone.pay("phone 0", most, now_ms).expect("it has as much");
    for _ in 0..3 {
        phone.pay("phone 0", tally(1), now_ms).expect("the rest is its own");
    }
    assert_eq!(phone.view().height, height, "no block was needed");
    lesson.until("all arrive", |lesson| income(lesson).len() == 4);
}

#[test]
fn a_phone_learns_its_new_name() {
    let mut lesson = Lesson::new(2);
    lesson.until("they know each other", |lesson| lesson.tabs.values().all(|tab| tab.phone.view().people.len() == 1));
    let person = Entry { name: "phone 0".to_owned(), lock: LockHash::from_bytes([9; 32]) };
    lesson.class.handle_command(0, Command::Others(vec![person]));
    lesson.until("the name belongs to somebody else", |lesson| lesson.tabs[&0].phone.view().name == "phone 0 2");
    assert_eq!(lesson.tabs[&1].phone.view().people, ["phone 0", "phone 0 2"]);
}

impl Lesson {
    /// A class whose miners have paused, and in which phone 0 can spend money.
    fn paused(phones: u64) -> Lesson {
        let mut lesson = Lesson::new(phones);
        lesson.class.handle_command(0, Command::Speed(0));
        lesson.exchange();
        (0..4).for_each(|_| lesson.mine(0));
        lesson.until("they agree, and know each other", |lesson| {
            let knows_all = |tab: &Tab| tab.phone.view().people.len() + 1 == lesson.tabs.len();
            lesson.tips(0..phones).len() == 1 && lesson.tabs.values().all(knows_all)
        });
        lesson
    }

    fn mine(&mut self, number: u8) {
        let height = self.height(number.into());
        self.class.handle_command(0, Command::MineNow(number.into()));
        self.until("the block is there", |lesson| lesson.height(number.into()) > height);
    }

    fn pay(&mut self, number: u64, to: &str, amount: Amount) -> Result<Txid, NotPaid> {
        let now_ms = self.now_ms;
        self.tab(number).phone.pay(to, amount, now_ms)
    }

    fn view(&self, number: u64) -> View {
        self.tabs[&number].phone.view()
    }
}

#[test]
fn a_payment_says_why_it_fails() {
    let mut lesson = Lesson::paused(2);
    let view = lesson.view(0);
    assert_eq!((view.balance.checked_sub(view.spendable), view.matures_in), (Some(tally(50)), Some(1)));
    assert_eq!(lesson.pay(0, "phone 2", tally(1)), Err(NotPaid::Nobody));
    assert_eq!(lesson.pay(0, "phone 1", view.spendable), Err(NotPaid::TooMuch));
    assert_eq!(lesson.pay(0, "phone 1", "0.00000001".parse().expect("an amount")), Err(NotPaid::TooLittle));
    lesson.pay(0, " Phone 1", tally(1)).expect("capitals make no difference");
}

#[test]
fn a_reorg_says_what_it_has_cost() {
    let mut lesson = Lesson::paused(2);
    let before = lesson.view(0);
    lesson.class.handle_command(0, Command::Partition(BTreeSet::from([End::Seat(0)])));
    lesson.exchange();
    let txid = lesson.pay(0, "phone 1", tally(7)).expect("it has money");
    [0, 1, 1].into_iter().for_each(|number| lesson.mine(number));
    let own = lesson.view(0).last_found.expect("its block");
    assert_eq!((own.payments, lesson.view(0).found), (1, before.found + 1));
    lesson.class.handle_command(0, Command::HealAll);
    lesson.until("the payment reaches the other side", |lesson| lesson.view(1).waiting == 1);

    let view = lesson.view(0);
    let reorg = view.reorg.expect("its history had less work");
    assert_eq!(
        (reorg.fork, reorg.depth, reorg.own, Some(reorg.rewards)),
        (before.height, 1, vec![own.height], own.reward)
    );
    assert_eq!((reorg.dropped, reorg.adopted.len(), reorg.payments), (vec![own], 2, vec![txid]));
    assert_eq!((view.lines[0].txid, view.lines[0].height, view.found), (txid, None, before.found));
    let browser = lesson.close(0);
    lesson.load(0, browser);
    assert_eq!(lesson.view(0).found, before.found, "the page was loaded again");
}

#[test]
fn a_double_spend_names_both_receivers() {
    let mut lesson = Lesson::paused(3);
    let without_payment = lesson.tabs[&0].browser.clone();
    lesson.pay(0, "phone 1", tally(7)).expect("it has money");
    lesson.until("it waits everywhere", |lesson| (0..3).all(|number| lesson.view(number).waiting == 1));
    lesson.close(0);
    lesson.load(0, without_payment);
    let address = lesson.view(2).address.to_string();
    lesson.pay(0, &address, tally(7)).expect("it has forgotten the first one");
    lesson.connect(0);
    lesson.until("it is refused", |lesson| lesson.view(1).caught > 0 && lesson.class.refusers() > 0);
    let [payer, kept, refused] = ["phone 0", "phone 1", "phone 2"].map(|name| Some(name.to_owned()));
    assert_eq!(lesson.view(1).catches[0].fraud, Fraud::Twice { payer, kept, refused });

    lesson.mine(0);
    lesson.until("the other one is in a block", |lesson| lesson.tips(0..3).len() == 1);
    let line = lesson.view(1).lines.remove(0);
    assert_eq!((line.amount, line.is_income, line.trouble), (tally(7), true, Some(Trouble::Lost)));
}

#[test]
fn each_tap_shows_its_best_try() {
    let mut lesson = Lesson::paused(2);
    lesson.class.handle_command(0, Command::Taps(true));
    lesson.class.handle_command(0, Command::Speed(1_000));
    lesson.exchange();
    for _ in 0..20 {
        let (before, now_ms) = (lesson.view(0), lesson.now_ms);
        lesson.tab(0).phone.tap(now_ms);
        (0..10).for_each(|_| lesson.pass());
        let view = lesson.view(0);
        let round = view.round.expect("it has tried");
        assert_eq!(Some(round.number), before.round.map(|last| last.number + 1));
        let is_found = view.height > before.height;
        assert_eq!(round.best.to_string() <= round.target, is_found, "{round:?}");
        assert!(if is_found { round.best == view.tip } else { round.tries == 250 }, "{round:?}");
    }
}
