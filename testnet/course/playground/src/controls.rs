//! Carries out what the user does. The JSON is that of the control room's `POST /api/control`.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::json;
use tally_consensus::error::RuleId;
use tally_node_core::chain::ids::BlockIds;
use tally_node_core::chain::{Chain, ChainError};
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Timestamp;
use tally_sim::play::actions::{node_down, outside};
use tally_sim::play::settings::MAX_SHARE;
use tally_sim::play::{Done, Play};
use tally_sim::world::host::Host;
use tally_testnet_core::answer::{Answer, Obstacles, Pair, Payment, Verdict};
use tally_testnet_core::controls::{Action, read_amount};
use tally_testnet_core::refusal::Refusal;
use tally_ui::model;

/// One request may mine this many blocks.
const MOST_BLOCKS: u32 = 100;

/// Carries out a control. Those that a link cannot contain are made of others, or only ask.
pub(crate) fn carry_out(play: &mut Play, control: &Action) -> Result<Answer, Refusal> {
    match control {
        Action::Mine { node, blocks } => mine(play, node, blocks.unwrap_or(1)),
        Action::Restart { node } => {
            act(play, &Action::Kill { node: node.clone() })?;
            act(play, &Action::Start { node: node.clone() })
        }
        Action::Limit { node, rate } => {
            let share = share_of(play, *rate)?;
            act(play, &Action::Share { node: node.clone(), share })
        }
        Action::Sign { from, to, amount, by } => sign(play, from, to, amount, by.as_deref().unwrap_or(from)),
        Action::Check { transaction, output, to, amount } => {
            let receiver = play.people()[play.person_called(to)?].lock;
            let changed = model::change_payment(transaction, *output, receiver, read_amount(amount)?);
            check(play, changed.map_err(Refusal::unfit)?)
        }
        Action::Heal { a, b } if a.is_some() != b.is_some() => Err(Refusal::plain("refusal.one-end")),
        // How long messages take is a setting of the whole world.
        Action::Slow { .. } => Err(Refusal::unfit("single links of a simulated network cannot be slow")),
        _ => act(play, control),
    }
}

fn act(play: &mut Play, control: &Action) -> Result<Answer, Refusal> {
    let action = play.with_numbers(control)?;
    let done = play.act(action)?;
    let pair = |(a, b)| Pair { a: play.name_of(a), b: play.name_of(b) };
    Ok(match done {
        Done::Mined { hash, height } => Answer::Mined { node: String::new(), hash, height, blocks: 1 },
        Done::Paid { txid, fee } => {
            let nobody_mines = (0..play.settings().nodes).all(|node| play.hash_rate(node) <= 0.0);
            let obstacles = Obstacles { nobody_mines, attack_waits: false };
            Answer::Paid(Payment { txid: txid.to_string(), fee, obstacles, ..Payment::default() })
        }
        Done::Cut { links } => Answer::Cut { cut: links.into_iter().map(pair).collect() },
        Done::Healed { links } => Answer::Healed { healed: links.into_iter().map(pair).collect() },
        Done::Changed => Answer::Done {},
    })
}

fn mine(play: &mut Play, name: &str, blocks: u32) -> Result<Answer, Refusal> {
    if !(1..=MOST_BLOCKS).contains(&blocks) {
        return Err(outside("range.number-of-blocks", 1, MOST_BLOCKS));
    }
    let mut last = Answer::Done {};
    for _ in 0..blocks {
        last = act(play, &Action::Mine { node: name.to_owned(), blocks: None })?;
    }
    if let Answer::Mined { node, blocks: mined, .. } = &mut last {
        (*node, *mined) = (name.to_owned(), blocks);
    }
    Ok(last)
}

/// Has a person sign a payment from somebody, usually their own.
fn sign(play: &Play, from: &str, to: &str, amount: &str, by: &str) -> Result<Answer, Refusal> {
    let (payer, receiver) = (play.person_called(from)?, play.person_called(to)?);
    // The coins are locked to the payer's key.
    if play.people()[play.person_called(by)?].lock != play.people()[payer].lock {
        return Ok(Answer::NotSigned { refused: "no key of this wallet can sign it".to_owned() });
    }
    let payment = play.signed_payment(payer, receiver, read_amount(amount)?)?;
    Ok(model::describe_signed(&payment, play.people()[receiver].lock))
}

/// Asks the first node that runs whether it would accept a payment.
fn check(play: &Play, payment: Transaction) -> Result<Answer, Refusal> {
    let world = play.world();
    let running = (0..play.settings().nodes).find_map(|index| Some((index, world.node(index)?)));
    let (index, node) = running.ok_or_else(|| node_down(0))?;
    let now = play.began_at().saturating_add_millis(play.now_ms());
    let verdict = node.mempool().check(Arc::new(payment), node.chain(), now);
    Ok(Answer::Checked(Verdict { node: play.name_of(index), reason: verdict.err().map(|error| error.to_string()) }))
}

/// The share without a unit that stands for a hash rate.
fn share_of(play: &Play, rate: f64) -> Result<u32, Refusal> {
    let share = (rate / play.hashes_per_share()).round();
    if !(0.0..=f64::from(MAX_SHARE)).contains(&share) {
        return Err(Refusal::new("refusal.rate", json!({ "rate": rate.to_string() })));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "0 <= share <= MAX_SHARE")]
    let share = share as u32;
    Ok(share)
}

/// Changed blocks that are kept, because later ones build on them.
const DRAFTS_KEPT: usize = 100;

/// The blocks that the user changed and no node has refused, in the order in which they were offered. The nodes judge
/// them on copies of their chains, so the network itself stays as it is: what is tried here is not a part of the link.
#[derive(Clone, Debug, Default)]
pub struct Drafts(Vec<Arc<Block>>);

impl Drafts {
    /// Asks all running nodes about a changed block.
    pub(crate) fn offer(&mut self, play: &Play, block: Block) -> Answer {
        let block = Arc::new(block);
        let now = play.began_at().saturating_add_millis(play.now_ms());
        // Nodes with the same tip say the same.
        let mut known: BTreeMap<BlockHash, Option<String>> = BTreeMap::new();
        let mut verdicts = Vec::new();
        for index in 0..play.settings().nodes {
            let host = &play.world().hosts()[index];
            let Some(node) = host.node() else {
                continue;
            };
            let judge = || judge(host, node.chain(), &self.0, &block, now).err().map(|error| in_words(&error));
            let reason = known.entry(node.chain().tip().hash).or_insert_with(judge);
            verdicts.push(Verdict { node: play.name_of(index), reason: reason.clone() });
        }
        let is_refused = known.values().any(Option::is_some);
        if !is_refused && !self.0.contains(&block) {
            self.0.truncate(DRAFTS_KEPT - 1);
            self.0.push(block.clone());
        }
        Answer::Offered { hash: block.hash(), verdicts }
    }
}

/// Submits a block to a copy of a node's chain, after the other drafts.
fn judge(
    host: &Host,
    chain: &Chain,
    drafts: &[Arc<Block>],
    block: &Arc<Block>,
    now: Timestamp,
) -> Result<(), ChainError> {
    let mut copy = Chain::open(chain.params().clone(), Box::new(host.disk().clone()))?;
    for draft in drafts {
        // A node with another tip may refuse a draft. Then it also refuses the blocks on top of it.
        let _ = copy.stage_block(draft.clone(), Arc::new(BlockIds::of(draft)), now);
    }
    let hash = copy.stage_block(block.clone(), Arc::new(BlockIds::of(block)), now)?.hash;
    // If its chain has the most work, the block is connected, and all other rules are checked.
    let rejected = copy.activate()?.rejected.into_iter().find(|rejection| rejection.hash == hash);
    rejected.map_or(Ok(()), |rejection| Err(ChainError::Rule { hash, error: rejection.error }))
}

fn in_words(error: &ChainError) -> String {
    match error.rule_id() {
        Some(RuleId::Hdr04) => "it builds on a block that does not exist (HDR-04)".to_owned(),
        Some(rule) => format!("it breaks {}: {}", rule.code(), rule.text()),
        None => error.to_string(),
    }
}
