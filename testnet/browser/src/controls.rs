//! Carries out what the user does. The JSON is that of the control room's `POST /api/control`, with a few more actions that only a simulated network has.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};
use tally_consensus::error::RuleId;
use tally_node_core::chain::ids::BlockIds;
use tally_node_core::chain::{Chain, ChainError};
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Timestamp};
use tally_sim::play::actions::node_down;
use tally_sim::play::settings::MAX_SHARE;
use tally_sim::play::{Action, Done, Play};
use tally_sim::world::host::Host;
use tally_stage::languages::Said;
use tally_stage::model::{self, Action as Control};
use tally_stage::refusal::Refusal;

use crate::inside;

/// One request may mine this many blocks.
const MOST_BLOCKS: u32 = 100;

/// Actions that real networks do not have.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum Further {
    /// Starts a miner who withholds blocks.
    Selfish {
        /// Its share of the whole hash rate, between 0 and 1.
        share: f64,
    },
    /// The selfish miner gives up.
    StopSelfish {},
    /// Surrounds a node with peers of an attacker.
    Eclipse { node: String },
    /// The surrounded node finds honest peers again.
    EndEclipse {},
    /// Sets the hash rate of a node, as a number without a unit. 100 is usual.
    Share { node: String, share: u32 },
}

const FURTHER: [&str; 5] = ["selfish", "stop_selfish", "eclipse", "end_eclipse", "share"];

/// A control, as the page sends it.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    Usual(Control),
    Further(Further),
}

impl Request {
    pub(crate) fn read(request: Value) -> Result<Request, Refusal> {
        let is_further = request["action"].as_str().is_some_and(|name| FURTHER.contains(&name));
        let read = if is_further {
            serde_json::from_value(request).map(Request::Further)
        } else {
            serde_json::from_value(request).map(Request::Usual)
        };
        read.map_err(Refusal::unreadable)
    }
}

/// Carries out a control, and returns the fields of its answer.
pub(crate) fn carry_out(play: &mut Play, request: &Request) -> Result<Value, Refusal> {
    match request {
        Request::Usual(control) => usual(play, control),
        Request::Further(further) => {
            let action = match further {
                Further::Selfish { share } => Action::Selfish { share_percent: percent("range.share", *share)? },
                Further::StopSelfish {} => Action::StopSelfish,
                Further::Eclipse { node } => Action::Eclipse { victim: node_of(play, node)? },
                Further::EndEclipse {} => Action::EndEclipse,
                Further::Share { node, share } => Action::Share { node: node_of(play, node)?, share: *share },
            };
            act(play, action)
        }
    }
}

fn usual(play: &mut Play, control: &Control) -> Result<Value, Refusal> {
    let action = match control {
        Control::Mine { node, blocks } => return mine(play, node, blocks.unwrap_or(1)),
        Control::Restart { node } => {
            let node = node_of(play, node)?;
            play.act(Action::Kill { node })?;
            Action::Start { node }
        }
        Control::Pay { from, to, amount, node } => Action::Pay {
            from: person_of(play, from)?,
            to: person_of(play, to)?,
            amount: amount_of(amount)?,
            node: node.as_deref().map(|node| node_of(play, node)).transpose()?,
        },
        Control::Limit { node, rate } => {
            let node = node_of(play, node)?;
            Action::Share { node, share: share_of(play, *rate)? }
        }
        Control::Cut { a, b } => Action::Cut { a: node_of(play, a)?, b: node_of(play, b)? },
        Control::Heal { a: Some(a), b: Some(b) } => Action::Heal { a: node_of(play, a)?, b: node_of(play, b)? },
        Control::Heal { a: None, b: None } => Action::HealAll,
        Control::Heal { .. } => return Err(Refusal::plain("refusal.one-end")),
        Control::Partition { side } => {
            Action::Partition { side: side.iter().map(|node| node_of(play, node)).collect::<Result<_, _>>()? }
        }
        Control::Kill { node } => Action::Kill { node: node_of(play, node)? },
        Control::Start { node } => Action::Start { node: node_of(play, node)? },
        Control::Upgrade { node } => Action::Upgrade { node: node_of(play, node)? },
        Control::MineWrong { node } => Action::MineWrong { node: node_of(play, node)? },
        Control::Attack { share, confirmations, steps } => Action::Attack {
            share_percent: percent("range.share", *share)?,
            confirmations: *confirmations,
            steps: *steps,
        },
        Control::GoOn {} => Action::GoOn,
        Control::StopAttack {} => Action::StopAttack,
        Control::Speed { factor } => Action::Speed { percent: percent("range.speed-factor", *factor)? },
        Control::Sign { from, to, amount, by } => return sign(play, from, to, amount, by.as_deref().unwrap_or(from)),
        Control::Check { transaction, output, to, amount } => {
            let receiver = play.people()[person_of(play, to)?].lock;
            let changed = model::change_payment(transaction, *output, receiver, amount_of(amount)?);
            return check(play, changed.map_err(Refusal::unfit)?);
        }
        Control::Ask { .. }
        | Control::Answer { .. }
        | Control::Coins { .. }
        | Control::Lock { .. }
        | Control::Tap { .. }
        | Control::Arm { .. }
        | Control::Mute { .. }
        | Control::Cheat { .. } => {
            return Err(Refusal::unfit("a simulated network has no class"));
        }
        // How long messages take is a setting of the whole world.
        Control::Slow { .. } => {
            return Err(Refusal::unfit("single links of a simulated network cannot be slow"));
        }
        // This changes nothing in the network, and is answered elsewhere.
        Control::Offer { .. } => return Ok(json!({})),
    };
    act(play, action)
}

fn act(play: &mut Play, action: Action) -> Result<Value, Refusal> {
    let done = play.act(action)?;
    let pairs = |links: &[(usize, usize)]| -> Vec<Value> {
        links.iter().map(|(a, b)| json!({ "a": play.name_of(*a), "b": play.name_of(*b) })).collect()
    };
    Ok(match done {
        Done::Mined { hash, height } => json!({ "hash": hash, "height": height, "blocks": 1 }),
        Done::Paid { txid, fee } => {
            // Without a word, a payment that no miner confirms would look lost.
            let nobody_mines = (0..play.settings().nodes).all(|node| play.hash_rate(node) <= 0.0);
            json!({ "txid": txid, "fee": fee, "nobody_mines": nobody_mines })
        }
        Done::Cut { links } => json!({ "cut": pairs(&links) }),
        Done::Healed { links } => json!({ "healed": pairs(&links) }),
        Done::Changed => json!({}),
    })
}

fn mine(play: &mut Play, name: &str, blocks: u32) -> Result<Value, Refusal> {
    if !(1..=MOST_BLOCKS).contains(&blocks) {
        return Err(outside("range.number-of-blocks", 1, MOST_BLOCKS));
    }
    let node = node_of(play, name)?;
    let mut last = json!({});
    for _ in 0..blocks {
        last = act(play, Action::Mine { node })?;
    }
    last["node"] = json!(name);
    last["blocks"] = json!(blocks);
    Ok(last)
}

/// Has a person sign a payment from somebody, usually their own.
fn sign(play: &Play, from: &str, to: &str, amount: &str, by: &str) -> Result<Value, Refusal> {
    let (payer, receiver) = (person_of(play, from)?, person_of(play, to)?);
    // The coins are locked to the payer's key.
    if play.people()[person_of(play, by)?].lock != play.people()[payer].lock {
        return Ok(json!({ "refused": "no key of this wallet can sign it" }));
    }
    let payment = play.signed_payment(payer, receiver, amount_of(amount)?)?;
    Ok(model::describe_signed(&payment, play.people()[receiver].lock))
}

/// Asks the first node that runs whether it would accept a payment.
fn check(play: &Play, payment: Transaction) -> Result<Value, Refusal> {
    let world = play.world();
    let running = (0..play.settings().nodes).find_map(|index| Some((index, world.node(index)?)));
    let (index, node) = running.ok_or_else(|| node_down(0))?;
    let now = play.began_at().saturating_add_millis(play.now_ms());
    let verdict = node.mempool().check(Arc::new(payment), node.chain(), now);
    Ok(json!({ "node": play.name_of(index), "reason": verdict.err().map(|error| error.to_string()) }))
}

fn amount_of(text: &str) -> Result<Amount, Refusal> {
    text.parse().map_err(|_| Refusal::new("refusal.amount", json!({ "text": format!("{text:?}") })))
}

/// The number of a node, from its name.
fn node_of(play: &Play, name: &str) -> Result<usize, Refusal> {
    let nodes = play.settings().nodes;
    let number = name.strip_prefix("node-").and_then(|number| number.parse::<usize>().ok());
    let node = number.and_then(|number| number.checked_sub(1)).filter(|node| *node < nodes);
    node.ok_or_else(|| Refusal::new("refusal.node-name", json!({ "name": format!("{name:?}"), "nodes": nodes })))
}

fn person_of(play: &Play, name: &str) -> Result<usize, Refusal> {
    let people = play.people();
    people.iter().position(|person| person.name == name).ok_or_else(|| {
        let known: Vec<&str> = people.iter().map(|person| person.name).collect();
        Refusal::new("refusal.person-name", json!({ "name": format!("{name:?}"), "known": known.join(", ") }))
    })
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

fn outside(what: &'static str, low: u32, high: u32) -> Refusal {
    Refusal::new("refusal.limits", json!({ "what": Said::plain(what), "low": low, "high": high }))
}

/// A share between 0 and 1 in percent.
fn percent(what: &'static str, share: f64) -> Result<u32, Refusal> {
    if !(0.0..=1.0).contains(&share) {
        return Err(outside(what, 0, 1));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "0 <= share <= 1")]
    let percent = (share * 100.0).round() as u32;
    Ok(percent)
}

/// Changed blocks that are kept, because later ones build on them.
const DRAFTS_KEPT: usize = 100;

/// The blocks that the user changed and no node has refused, in the order in which they were offered. The nodes judge them on copies of their chains, so
/// the network itself stays as it is: what is tried here is not a part of the link.
#[derive(Clone, Debug, Default)]
pub struct Drafts(Vec<Arc<Block>>);

impl Drafts {
    /// Asks all running nodes about a block that `change` makes from this one.
    pub(crate) fn offer(
        &mut self,
        play: &Play,
        original: &BlockHash,
        change: impl FnOnce(Block) -> Result<Block, String>,
    ) -> Result<Value, Refusal> {
        let changed = change(Block::clone(&*inside::find_block(play.world(), original)?));
        let block = Arc::new(changed.map_err(Refusal::unfit)?);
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
            verdicts.push(json!({ "node": play.name_of(index), "reason": reason }));
        }
        let is_refused = known.values().any(Option::is_some);
        if !is_refused && !self.0.contains(&block) {
            self.0.truncate(DRAFTS_KEPT - 1);
            self.0.push(block.clone());
        }
        Ok(json!({ "ok": true, "hash": block.hash(), "verdicts": verdicts }))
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
