//! The questions. Each looks for a network in which it has a clear answer, and lets the simulator answer it.

use clap::ValueEnum;
use maud::{Markup, html};
use serde_json::{Value, json};
use tally_primitives::hash::MerkleRoot;
use tally_primitives::random::Random;
use tally_sim::play::{Action, Play, Story};
use tally_testnet_core::attack::Phase;
use tally_testnet_core::attack::formula::{probability, terms};
use tally_testnet_core::languages::Language;

use super::drawing;
use super::moment::{Moment, Payment};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Topic {
    /// Blocks, miners and forks
    Blocks,
    /// Payments and their confirmations
    Payments,
    /// Attackers and their chances
    Attacks,
}

pub struct Question {
    pub text: String,
    /// The network at the moment of the question.
    pub figure: Markup,
    pub answer: String,
    pub reason: String,
    /// The link to that moment. The network goes on to the answer.
    pub story: Story,
}

/// Networks that are tried for a question. About one in ten fits.
const MOST_TRIES: u32 = 2_000;

/// Two of five nodes are cut off from the others.
const FIRST_OF_OTHERS: usize = 2;
const SPLIT: &str = "partition-1..2";

type Ask = fn(&mut Asker, u64) -> Option<Question>;

impl Topic {
    pub const ALL: [Topic; 3] = [Topic::Blocks, Topic::Payments, Topic::Attacks];

    const fn questions(self) -> &'static [Ask] {
        match self {
            Topic::Blocks => &[Asker::luck, Asker::tip, Asker::mined_again, Asker::dropped_blocks],
            Topic::Payments => &[Asker::confirmations, Asker::two_views, Asker::double_spender],
            Topic::Attacks => &[Asker::chance, Asker::patience, Asker::hidden_chain],
        }
    }

    pub fn title(self, language: &Language) -> String {
        let key = match self {
            Topic::Blocks => "sheet.blocks",
            Topic::Payments => "sheet.payments",
            Topic::Attacks => "sheet.attacks",
        };
        language.say(key, &Value::Null)
    }
}

/// The questions of a sheet. The last one is always the same, with a network to take home. `None` if no network fits,
/// which does not happen in practice.
pub fn ask(topics: &[Topic], language: &'static Language, seed: u64) -> Option<Vec<Question>> {
    let mut asker = Asker { language, random: Random::new(seed) };
    let all = topics.iter().flat_map(|topic| topic.questions()).copied().chain([Asker::undone as Ask]);
    all.map(|ask| {
        (0..MOST_TRIES).find_map(|_| {
            // Short numbers make links that one can type.
            let seed = asker.random.between(1, 999);
            ask(&mut asker, seed)
        })
    })
    .collect()
}

struct Asker {
    language: &'static Language,
    random: Random,
}

/// A link to a small network without payments by chance, and at a constant difficulty: there the longest chain has the
/// most work.
fn small(seed: u64, rest: &str) -> String {
    format!("v1&seed={seed}&nodes=5&halflife=0&payments=0&{rest}")
}

impl Asker {
    fn say(&self, key: &str, values: Value) -> String {
        self.language.say(key, &values)
    }

    /// "A, B and C".
    fn list(&self, words: &[String]) -> String {
        match words {
            [] => String::new(),
            [word] => word.clone(),
            [first @ .., last] => self.say("sheet.list", json!({ "first": first.join(", "), "last": last })),
        }
    }

    fn letters(&self, blocks: &[usize]) -> String {
        self.list(&blocks.iter().map(|block| drawing::letter(*block)).collect::<Vec<_>>())
    }

    fn number(&mut self, low: u64, high: u64) -> u64 {
        self.random.between(low, high)
    }

    /// Two different people.
    fn couple(&mut self) -> [&'static str; 2] {
        const PEOPLE: [&str; 4] = ["alice", "bob", "carol", "dave"];
        let first = self.random.index(PEOPLE.len());
        let step = 1 + self.random.index(PEOPLE.len() - 1);
        [PEOPLE[first], PEOPLE[(first + step) % PEOPLE.len()]]
    }

    fn name(person: &str) -> String {
        let (first, rest) = person.split_at(1);
        format!("{}{rest}", first.to_uppercase())
    }

    /// A table of payments, with the numbers that the picture has too.
    fn payments(&self, payments: &[Payment], with_coins: bool) -> Markup {
        let mut heading = vec!["", "sheet.payer", "sheet.receiver", "sheet.amount"];
        heading.extend(with_coins.then_some("sheet.coin"));
        let heading: Vec<String> = heading.into_iter().map(|key| self.heading(key)).collect();
        let rows = payments.iter().enumerate().map(|(place, payment)| {
            let Payment { from, to, amount, coin, .. } = payment;
            let mut row = vec![drawing::sign(place), Self::name(from), Self::name(to), amount.short()];
            row.extend(coin.filter(|_| with_coins).map(|coin| format!("{:.4}-{}", coin.txid.to_string(), coin.index)));
            row
        });
        drawing::table(&heading, rows.collect())
    }

    fn heading(&self, key: &str) -> String {
        if key.is_empty() { String::new() } else { self.say(key, Value::Null) }
    }

    fn luck(&mut self, seed: u64) -> Option<Question> {
        // Ten parts for four nodes.
        let mut shares = [1_u64; 4];
        (0..6).for_each(|_| shares[self.random.index(4)] += 1);
        let node = self.random.index(4);
        let all = shares.map(|share| (100 * share).to_string()).join(",");
        let moment = Moment::open(&format!("v1&seed={seed}&nodes=4&halflife=0&payments=0&shares={all}&at=60"))?;
        let rates: Vec<f64> = (0..4).map(|node| moment.play.hash_rate(node)).collect();
        let percent = (100.0 * rates[node] / rates.iter().sum::<f64>()).round();
        let nodes = (0..4).map(|node| self.say("sheet.node", json!({ "node": node + 1 })));
        let heading: Vec<String> = std::iter::once(self.heading("sheet.miner")).chain(nodes).collect();
        let shares_shown = (0..4).map(|node| moment.play.share(node).to_string());
        let row = std::iter::once(self.heading("sheet.hashrate")).chain(shares_shown).collect();
        Some(Question {
            text: self.say("sheet.luck", json!({ "node": node + 1 })),
            figure: drawing::table(&heading, vec![row]),
            answer: format!("{percent} %"),
            reason: self.say("sheet.luck.reason", json!({ "node": node + 1, "share": shares[node], "all": 10 })),
            story: moment.story,
        })
    }

    fn tip(&mut self, seed: u64) -> Option<Question> {
        let at = self.number(40, 60);
        let moment = Moment::open(&small(seed, &format!("do=9:{SPLIT}&at={at}")))?;
        moment.sides(FIRST_OF_OTHERS)?;
        let node = self.random.index(5);
        let tip = moment.tip(node)?;
        Some(Question {
            text: self.say("sheet.tip", json!({ "node": node + 1 })),
            figure: drawing::tree(&moment, self.language),
            answer: drawing::letter(tip),
            reason: self.say("sheet.tip.reason", json!({ "node": node + 1, "block": drawing::letter(tip) })),
            story: moment.story,
        })
    }

    fn mined_again(&mut self, seed: u64) -> Option<Question> {
        let at = self.number(40, 70);
        let moment = Moment::open(&small(seed, &format!("at={at}")))?;
        let chain = moment.chain_to(moment.tip(0)?);
        if moment.branches() > 1 {
            return None;
        }
        let changed = self.random.index(chain.len() - 2) + 1;
        let again = blocks_with_new_hashes(&moment, &chain, changed)?;
        Some(Question {
            text: self.say("sheet.again", json!({ "block": drawing::letter(chain[changed]) })),
            figure: drawing::tree(&moment, self.language),
            answer: self.say("sheet.again.answer", json!({ "n": again.len(), "blocks": self.letters(&again) })),
            reason: self.say("sheet.again.reason", json!({ "view": self.say("break.title", Value::Null) })),
            story: moment.story,
        })
    }

    fn dropped_blocks(&mut self, seed: u64) -> Option<Question> {
        let at = self.number(40, 60);
        let mut moment = Moment::open(&small(seed, &format!("do=9:{SPLIT},{}:heal&at={at}", at + 1)))?;
        let [one_side, other_side] = moment.sides(FIRST_OF_OTHERS)?;
        if one_side.len() == other_side.len() {
            return None;
        }
        moment.agree_later()?;
        let dropped: Vec<usize> = (0..moment.blocks.len()).filter(|block| !moment.follows(0, *block)).collect();
        Some(Question {
            text: self.say("sheet.dropped", Value::Null),
            figure: drawing::tree(&moment, self.language),
            answer: self.letters(&dropped),
            reason: self.say("sheet.dropped.reason", Value::Null),
            story: moment.story,
        })
    }
}

/// The blocks whose hashes change if somebody changes a payment in one of them.
fn blocks_with_new_hashes(moment: &Moment, chain: &[usize], changed: usize) -> Option<Vec<usize>> {
    let known = moment.play.world().node(0)?.chain();
    let mut again = Vec::new();
    let mut before = None;
    for (place, block) in chain.iter().enumerate() {
        let old = moment.blocks[*block].hash;
        let mut header = *known.header(&old)?;
        header.prev_block = before.unwrap_or(header.prev_block);
        if place == changed {
            header.merkle_root = MerkleRoot::ZERO;
        }
        if header.hash() != old {
            again.push(*block);
        }
        before = Some(header.hash());
    }
    Some(again)
}

impl Asker {
    fn confirmations(&mut self, seed: u64) -> Option<Question> {
        let ([from, to], amount, at) = (self.couple(), self.number(2, 60), self.number(50, 80));
        let moment = Moment::open(&small(seed, &format!("do=9:pay-{from}-{to}-{amount}&at={at}")))?;
        let block = moment.blocks.iter().position(|block| !block.payments.is_empty())?;
        let confirmations = moment.confirmations(0, 0);
        if moment.branches() > 1 || confirmations < 2 {
            return None;
        }
        let (from, to) = (Self::name(from), Self::name(to));
        Some(Question {
            text: self.say("sheet.confirmations", json!({ "from": from, "to": to, "amount": amount })),
            figure: drawing::tree(&moment, self.language),
            answer: confirmations.to_string(),
            reason: self.say("sheet.confirmations.reason", json!({ "block": drawing::letter(block) })),
            story: moment.story,
        })
    }

    fn two_views(&mut self, seed: u64) -> Option<Question> {
        let (amount, at) = (self.number(2, 60), self.number(50, 70));
        let moment = Moment::open(&small(seed, &format!("do=9:{SPLIT},9:pay-alice-bob-{amount}&at={at}")))?;
        moment.sides(FIRST_OF_OTHERS)?;
        let (one, other) = (self.random.index(2), 2 + self.random.index(3));
        let seen = moment.confirmations(one, 0);
        let unseen = moment.confirmations(other, 0);
        if seen < 1 {
            return None;
        }
        let nodes = json!({ "one": one + 1, "other": other + 1, "seen": seen, "unseen": unseen, "amount": amount });
        Some(Question {
            text: self.say("sheet.views", nodes.clone()),
            figure: drawing::tree(&moment, self.language),
            answer: self.say("sheet.views.answer", nodes.clone()),
            reason: self.say("sheet.views.reason", nodes),
            story: moment.story,
        })
    }

    fn double_spender(&mut self, seed: u64) -> Option<Question> {
        // Alice and Carol have their nodes on one side, and Bob and Dave on the other.
        let (spender, honest) = if self.random.chance(1, 2) { ("alice", "carol") } else { ("carol", "alice") };
        let [a, b, c, d] = [0; 4].map(|_| self.number(2, 60));
        let payments = format!("9:pay-{honest}-bob-{a},9:pay-{spender}-bob-{b},9:pay-{honest}-dave-{c}");
        let rest = format!("do=9:{SPLIT},{payments},9:pay-{spender}-dave-{d}-4&at={}", self.number(50, 70));
        let moment = Moment::open(&small(seed, &rest))?;
        moment.sides(FIRST_OF_OTHERS)?;
        let coins: Vec<_> = moment.payments.iter().map(|payment| payment.coin).collect::<Option<_>>()?;
        let is_double = |(place, coin)| coins[..place].contains(coin);
        let second = coins.iter().enumerate().position(is_double)?;
        let first = coins.iter().position(|coin| *coin == coins[second])?;
        let name = Self::name(moment.payments[second].from);
        let (one, other) = (drawing::sign(first), drawing::sign(second));
        Some(Question {
            text: self.say("sheet.spender", Value::Null),
            figure: html! { (drawing::tree(&moment, self.language)) (self.payments(&moment.payments, true)) },
            reason: self.say("sheet.spender.reason", json!({ "name": name, "one": one, "other": other })),
            answer: name,
            story: moment.story,
        })
    }

    fn undone(&mut self, seed: u64) -> Option<Question> {
        let [a, b, c] = [0; 3].map(|_| self.number(2, 60));
        let at = self.number(65, 85);
        let payments = format!("5:pay-dave-carol-{a},30:{SPLIT},31:pay-alice-bob-{b},31:pay-alice-carol-{c}-4");
        let mut moment = Moment::open(&small(seed, &format!("do={payments},{}:heal&at={at}", at + 1)))?;
        let [one_side, other_side] = moment.sides(FIRST_OF_OTHERS)?;
        let block_of = |payment| moment.blocks.iter().position(|block| block.payments.contains(&payment));
        let blocks = [block_of(0)?, block_of(1)?, block_of(2)?];
        let is_in = |side: &[usize]| blocks.map(|block| side.contains(&block));
        // Payment 1 is safe: its block came before the split.
        let is_as_told = is_in(&one_side) == [false, true, false] && is_in(&other_side) == [false, false, true];
        if one_side.len() == other_side.len() || !is_as_told {
            return None;
        }
        moment.agree_later()?;
        let is_undone = |payment: &usize| moment.confirmations(0, *payment) == 0 && !moment.waits(0, *payment);
        let undone: Vec<usize> = (0..3).filter(is_undone).collect();
        let [undone] = undone[..] else { return None };
        let Payment { from, to, .. } = moment.payments[undone];
        Some(Question {
            text: self.say("sheet.undone", Value::Null),
            figure: html! { (drawing::tree(&moment, self.language)) (self.payments(&moment.payments, false)) },
            answer: drawing::sign(undone),
            reason: self.say("sheet.undone.reason", json!({ "from": Self::name(from), "to": Self::name(to) })),
            story: moment.story,
        })
    }
}

/// How many of a thousand attacks succeed.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a probability is from 0 to 1")]
fn successes(percent: u32, confirmations: u32) -> u32 {
    (1_000.0 * probability(&terms(f64::from(percent) / 100.0, confirmations, None))).round() as u32
}

impl Asker {
    /// An attack as it begins, for those who want to see one.
    fn attack(seed: u64, percent: u32, confirmations: u32) -> Option<Story> {
        Some(Moment::open(&small(seed, &format!("do=9:attack-{percent}-{confirmations}&at=10")))?.story)
    }

    fn chance(&mut self, seed: u64) -> Option<Question> {
        let percent = 20 + 10 * u32::try_from(self.random.index(3)).ok()?;
        let confirmations = 1 + u32::try_from(self.random.index(4)).ok()?;
        let right = successes(percent, confirmations);
        // What others would have, or the same one against a merchant with other patience.
        let mut choices = [right, successes(percent, confirmations + 4), 10 * percent, 10 * (100 - percent)];
        choices.sort_unstable();
        if choices.windows(2).any(|pair| pair[1] < pair[0] + 25) {
            return None;
        }
        let place = choices.iter().position(|choice| *choice == right)?;
        let values = json!({ "percent": percent, "n": confirmations });
        Some(Question {
            text: self.say("sheet.chance", values.clone()),
            figure: drawing::choices(&choices.iter().map(u32::to_string).collect::<Vec<_>>()),
            answer: format!("{}  ({right})", drawing::choice(place)),
            reason: self.say("sheet.chance.reason", values),
            story: Self::attack(seed, percent, confirmations)?,
        })
    }

    fn patience(&mut self, seed: u64) -> Option<Question> {
        const MOST: u32 = 10;
        let weak_percent = 10;
        let strong_percent = 15 + 5 * u32::try_from(self.random.index(2)).ok()?;
        let percents = [weak_percent, strong_percent];
        let risk = [5, 10, 20][self.random.index(3)];
        let needed =
            percents.map(|percent| (1..=MOST).find(|confirmations| successes(percent, *confirmations) <= risk));
        let [Some(one), Some(other)] = needed else { return None };
        let mut heading = vec![self.say("sheet.waited", Value::Null)];
        heading.extend((1..=MOST).map(|confirmations| confirmations.to_string()));
        let rows = percents.map(|percent| {
            std::iter::once(format!("{percent} %"))
                .chain((1..=MOST).map(|confirmations| successes(percent, confirmations).to_string()))
                .collect()
        });
        let values = json!({ "one": weak_percent, "other": strong_percent, "risk": risk, "few": one, "many": other });
        Some(Question {
            text: self.say("sheet.patience", values.clone()),
            figure: drawing::table(&heading, rows.to_vec()),
            answer: self.say("sheet.patience.answer", values.clone()),
            reason: self.say("sheet.patience.reason", values),
            story: Self::attack(seed, strong_percent, other)?,
        })
    }

    fn hidden_chain(&mut self, seed: u64) -> Option<Question> {
        let confirmations = 1 + self.random.index(2);
        let link = small(seed, &format!("do=9:attack-60-{confirmations}-steps"));
        let story = attack_before_its_end(Play::open(&link.parse().ok()?).ok()?)?;
        let mut moment = Moment::open(&story.to_string())?;
        if moment.branches() != 2 {
            return None;
        }
        moment.play.run_until(story.look_at_ms + 10_000);
        let verdict = moment.play.attack()?.race.verdict().cloned().filter(|verdict| verdict.double_spent)?;
        let values = json!({ "n": verdict.reorg_depth, "after": moment.confirmations(0, 0) });
        Some(Question {
            text: self.say("sheet.hidden", values.clone()),
            figure: drawing::tree(&moment, self.language),
            answer: self.say("sheet.hidden.answer", values.clone()),
            reason: self.say("sheet.hidden.reason", values),
            story: moment.story,
        })
    }
}

/// Lets an attack go on until its chain is ahead, but still hidden. All miners pause there. Afterwards the story goes
/// on.
fn attack_before_its_end(mut play: Play) -> Option<Story> {
    const MOST_SECONDS: u64 = 120;
    for second in 10..MOST_SECONDS {
        play.run_until(1_000 * second);
        match play.attack()?.pacing.waits_for {
            Some(Phase::Publishing) => {
                let mut story = play.story();
                story.actions.push((1_000 * (second + 1), Action::GoOn {}));
                return Some(story);
            }
            Some(_) => drop(play.act(Action::GoOn {}).ok()?),
            None => {}
        }
    }
    None
}
