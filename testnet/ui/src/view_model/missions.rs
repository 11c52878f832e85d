//! Missions: tasks for people who learn by doing. Each is a check on what the model knows, so it works in the same way
//! for real nodes and for simulated ones. Only what happened since the model was created counts.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value, json};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Amount;
use tally_testnet_core::attack::{AttackState, Verdict};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;

use super::ViewModel;
use super::tree::{Tree, TreeBlock};
use crate::model::{Event, MissionView, PaymentView};

pub struct Mission {
    pub name: &'static str,
    /// Whether it needs an attacker that only a simulated network has.
    pub is_simulated: bool,
    check: fn(&Facts, &Memory) -> Outcome,
}

impl Mission {
    const fn new(name: &'static str, check: fn(&Facts, &Memory) -> Outcome) -> Mission {
        Mission { name, is_simulated: false, check }
    }

    const fn simulated(name: &'static str, check: fn(&Facts, &Memory) -> Outcome) -> Mission {
        Mission { name, is_simulated: true, check }
    }

    /// The key of its text about the `task`, a `hint`, what is `missing`, or what was `done`. The last two have values.
    pub fn text(&self, about: &str) -> String {
        format!("mission.{}.{about}", self.name)
    }
}

/// The values for the text about what was done or, as an error, for the one about what is missing.
type Outcome = Result<Value, Value>;

/// The mission of this name.
pub fn find(name: &str) -> Option<&'static Mission> {
    MISSIONS.iter().find(|mission| mission.name == name)
}

/// All missions, the easiest first.
pub const MISSIONS: [Mission; 20] = [
    Mission::new("pay", pay),
    Mission::new("three_blocks", three_blocks),
    Mission::new("standstill", standstill),
    Mission::new("one_block", one_block),
    Mission::new("empty_block", empty_block),
    Mission::new("detour", detour),
    Mission::new("late_node", late_node),
    Mission::new("lone_node", lone_node),
    Mission::new("fork", fork),
    Mission::new("lasting_fork", lasting_fork),
    Mission::new("one_history", one_history),
    Mission::new("heal", heal),
    Mission::new("lost_and_found", lost_and_found),
    Mission::new("majority", majority),
    Mission::new("lucky_miner", lucky_miner),
    Mission::new("bob_loses", bob_loses),
    Mission::new("failed_attack", failed_attack),
    Mission::new("double_spend", double_spend),
    Mission::simulated("eclipse", eclipse),
    Mission::simulated("selfish", selfish),
];

/// Chains that are compared with each other.
const MOST_CHAINS: usize = 8;

/// What a check sees.
struct Facts<'a> {
    model: &'a ViewModel,
    /// What happened until then does not count.
    since_ms: u64,
    /// The nodes that run.
    running: Vec<usize>,
    /// Running nodes between which a way without cut links leads.
    groups: Vec<Vec<usize>>,
    /// The competing chains of the running nodes, each from its tip downwards. A node that is only late has none of its
    /// own.
    chains: Vec<Vec<&'a TreeBlock>>,
    /// Whether all running nodes are on the same chain.
    is_agreed: bool,
}

impl<'a> Facts<'a> {
    fn new(model: &'a ViewModel, since_ms: u64) -> Facts<'a> {
        let running = model.nodes.iter().filter(|node| node.running).map(|node| node.index).collect();
        let mut tips: Vec<&TreeBlock> = model.tips.keys().filter_map(|tip| model.tree.get(tip)).collect();
        tips.sort_by_key(|block| std::cmp::Reverse(block.view.height));
        let mut chains: Vec<Vec<&TreeBlock>> = Vec::new();
        for tip in &tips {
            if chains.len() < MOST_CHAINS && !chains.iter().any(|chain| contains(chain, tip)) {
                chains.push(model.tree.chain(&tip.view.hash).collect());
            }
        }
        // A tip that was not read yet may be on another chain.
        let is_agreed = chains.len() == 1 && tips.len() == model.tips.len();
        let mut facts = Facts { model, since_ms, running, groups: Vec::new(), chains, is_agreed };
        facts.groups = facts.find_groups();
        facts
    }

    fn find_groups(&self) -> Vec<Vec<usize>> {
        let connections = &self.model.connections;
        if !connections.all.iter().any(|connection| connection.cut) {
            return vec![self.running.clone()];
        }
        let mut left: std::collections::BTreeSet<usize> = self.running.iter().copied().collect();
        let mut groups = Vec::new();
        while let Some(first) = left.pop_first() {
            let mut group = vec![first];
            let mut next = 0;
            while let Some(node) = group.get(next).copied() {
                next += 1;
                for connection in connections.of[node].iter().map(|place| &connections.all[*place]) {
                    let other = connection.link.from + connection.link.to - node;
                    if !connection.cut && left.remove(&other) {
                        group.push(other);
                    }
                }
            }
            groups.push(group);
        }
        groups
    }

    fn is_fresh(&self, block: &TreeBlock) -> bool {
        block.view.seen_ms > self.since_ms
    }

    /// The payments that people made, and not chance.
    fn payments(&self) -> impl Iterator<Item = &'a PaymentView> {
        let payments = &self.model.payments;
        let since_ms = self.since_ms;
        payments.list.iter().filter(move |one| one.seen_ms >= since_ms && payments.is_wanted(&one.txid))
    }

    /// New blocks since a fork: those of the shorter side, and those of the longer one. `None` without a fork.
    fn fork(&self) -> Option<(usize, usize)> {
        let fresh = |one, other| own_part(one, other).filter(|block| self.is_fresh(block)).count();
        let mut longest = None;
        for one in &self.chains {
            for other in &self.chains {
                let (short, long) = (fresh(one, other), fresh(other, one));
                if 0 < short && short <= long {
                    longest = longest.max(Some((short, long)));
                }
            }
        }
        longest
    }

    /// Whether the best chain has another block at the height of this one. A block can also be missing there because
    /// it was read before any node reported it as its tip.
    fn has_rival(&self, hash: &BlockHash) -> bool {
        let tree = &self.model.tree;
        let height = tree.chain(hash).next().map(|block| block.view.height);
        tree.best_chain().any(|other| Some(other.view.height) == height && other.view.hash != *hash)
    }

    /// The verdict on the last attack.
    fn verdict(&self) -> Option<&'a Verdict> {
        let attack = self.model.attacks.double_spend.as_ref()?;
        attack.race.verdict().filter(|_| attack.started_ms >= self.since_ms)
    }
}

/// Whether a chain, from its tip downwards, has this block.
fn contains(chain: &[&TreeBlock], block: &TreeBlock) -> bool {
    let top = chain.first().map_or(0, |tip| tip.view.height.get());
    let place = top.checked_sub(block.view.height.get()).and_then(|place| chain.get(place as usize));
    place.is_some_and(|known| known.view.hash == block.view.hash)
}

/// The blocks of a chain that another one does not have.
fn own_part<'a>(chain: &'a [&'a TreeBlock], other: &'a [&'a TreeBlock]) -> impl Iterator<Item = &'a TreeBlock> {
    chain.iter().copied().take_while(|block| !contains(other, block))
}

/// What the checks need to know about the past.
#[derive(Clone, Debug, Default)]
struct Memory {
    /// Blocks for which somebody asked: the last one of each order, and their number.
    ordered: VecDeque<(BlockHash, u32)>,
    /// The number of cut links, and since when.
    cut: (usize, u64),
    /// The heights of nodes when they went down.
    down: BTreeMap<usize, u32>,
    /// The node that has missed the most blocks and has them now, and their number.
    late: (usize, u32),
    /// The tips of the halves of a split network.
    split: Vec<BlockHash>,
    /// The most blocks that a half lost when the network was whole again.
    dropped: usize,
    /// Payments whose block was dropped, and the height at that time.
    lost: BTreeMap<Txid, u32>,
    /// The height at which such a payment was in a block again.
    found: Option<u32>,
    /// The miner with more than half of the hash rate, and the height since it has that.
    leader: Option<(usize, u32)>,
    /// The miner with by far the lowest hash rate, and the height since it has that.
    slowest: Option<(usize, u32)>,
}

const ORDERS_KEPT: usize = 10;

impl Memory {
    fn follow(&mut self, facts: &Facts, now_ms: u64) {
        let cut = facts.model.connections.all.iter().filter(|connection| connection.cut).count();
        if cut != self.cut.0 {
            self.cut = (cut, now_ms);
        }
        self.follow_nodes(facts);
        self.follow_halves(facts);
        self.follow_payments(facts);
        let rates = rates(facts);
        // The height stays as long as it is the same miner.
        if self.leader.map(|(node, _)| node) != leader(&rates) {
            self.leader = leader(&rates).map(|node| (node, facts.model.tree.height()));
        }
        if self.slowest.map(|(node, _)| node) != slowest(&rates) {
            self.slowest = slowest(&rates).map(|node| (node, facts.model.tree.height()));
        }
    }

    fn follow_nodes(&mut self, facts: &Facts) {
        let best = facts.model.tree.best().map(|block| block.view.hash);
        for node in &facts.model.nodes {
            let height = node.height.map_or(0, |height| height.get());
            if !node.running {
                self.down.entry(node.index).or_insert(height);
            } else if node.tip == best
                && let Some(before) = self.down.remove(&node.index)
                && height.saturating_sub(before) > self.late.1
            {
                self.late = (node.index, height - before);
            }
        }
    }

    fn follow_halves(&mut self, facts: &Facts) {
        if facts.groups.len() > 1 {
            if facts.fork().is_some() {
                self.split = facts.chains.iter().filter_map(|chain| Some(chain.first()?.view.hash)).collect();
            }
        } else if facts.is_agreed {
            let tree = &facts.model.tree;
            for tip in std::mem::take(&mut self.split) {
                let half: Vec<&TreeBlock> = tree.chain(&tip).collect();
                self.dropped = self.dropped.max(own_part(&half, &facts.chains[0]).count());
            }
        }
    }

    fn follow_payments(&mut self, facts: &Facts) {
        for payment in facts.payments().filter(|payment| !payment.blocks.is_empty()) {
            match payment.height {
                Some(height) if self.lost.remove(&payment.txid).is_some() => self.found = Some(height.get()),
                None if facts.is_agreed && payment.blocks.iter().all(|hash| facts.has_rival(hash)) => {
                    self.lost.entry(payment.txid).or_insert(facts.model.tree.height());
                }
                _ => {}
            }
        }
    }

    fn is_ordered(&self, tree: &Tree, block: &TreeBlock) -> bool {
        let mut orders = self.ordered.iter();
        orders.any(|(last, count)| tree.chain(last).take(*count as usize).any(|one| one.view.hash == block.view.hash))
    }
}

/// The hash rates of the running miners.
fn rates(facts: &Facts) -> Vec<(usize, f64)> {
    let nodes = facts.model.nodes.iter().filter(|node| node.running);
    nodes.filter_map(|node| Some((node.index, node.limit.filter(|limit| *limit > 0.0)?))).collect()
}

fn leader(rates: &[(usize, f64)]) -> Option<usize> {
    let all: f64 = rates.iter().map(|(_, rate)| rate).sum();
    rates.iter().find(|(_, rate)| rates.len() > 1 && *rate > all / 2.0).map(|(node, _)| *node)
}

/// The miner that has at most half of the hash rate of any other.
fn slowest(rates: &[(usize, f64)]) -> Option<usize> {
    let (node, least) = rates.iter().min_by(|one, other| one.1.total_cmp(&other.1))?;
    let mut others = rates.iter().filter(|(other, _)| other != node);
    (rates.len() > 1 && others.all(|(_, rate)| *rate >= 2.0 * least)).then_some(*node)
}

/// The progress of all missions.
#[derive(Clone, Debug, Default)]
pub(super) struct Missions {
    /// In the order of [`MISSIONS`]; empty before the first look.
    pub(super) views: Vec<MissionView>,
    memory: Memory,
    since_ms: u64,
}

impl Missions {
    /// Returns the missions about which there is news.
    fn look(&mut self, facts: &Facts, now_ms: u64) -> Vec<MissionView> {
        self.memory.follow(facts, now_ms);
        let mut news = Vec::new();
        for (place, mission) in MISSIONS.iter().enumerate() {
            let known = self.views.get(place);
            if known.is_some_and(|view| view.done_ms.is_some()) {
                continue;
            }
            let (done_ms, text_said) = match (mission.check)(facts, &self.memory) {
                Ok(values) => (Some(now_ms), LocalizedMessage::new(mission.text("done"), values)),
                Err(values) => (None, LocalizedMessage::new(mission.text("missing"), values)),
            };
            if known.is_some_and(|view| view.text_said == text_said) {
                continue;
            }
            let view = MissionView { name: mission.name.to_owned(), done_ms, text: text_said.to_string(), text_said };
            news.push(view.clone());
            match self.views.get_mut(place) {
                Some(known) => *known = view,
                None => self.views.push(view),
            }
        }
        news
    }
}

impl ViewModel {
    /// Checks the missions. [`ViewModel::drain`] does it too, so this is only for networks that run for long between
    /// two calls of that.
    pub fn check_missions(&mut self, now_ms: u64) {
        // Those who only watch cannot do anything.
        if self.setup.network.watched || self.opened_ms == 0 {
            return;
        }
        if self.changes.chain {
            self.payments.follow(&self.tree);
        }
        let mut missions = std::mem::take(&mut self.missions);
        let facts = Facts::new(self, missions.since_ms.max(self.opened_ms));
        let news = missions.look(&facts, now_ms);
        self.missions = missions;
        news.into_iter().for_each(|mission| self.changes.push(Event::Mission { mission }));
    }

    /// What happens until then does not count for missions. Call it if others have caused that.
    pub fn missions_begin_after(&mut self, ms: u64) {
        self.missions.since_ms = ms + 1;
    }

    /// Lets people solve these missions again, such as after a lecture has solved them. What has happened so far counts
    /// for no mission any more.
    pub fn reopen_missions(&mut self, names: &[String], now_ms: u64) -> Result<(), Refusal> {
        if let Some(unknown) = names.iter().find(|name| find(name).is_none()) {
            return Err(Refusal::about("refusal.mission", unknown));
        }
        for view in self.missions.views.iter_mut().filter(|view| names.contains(&view.name)) {
            view.done_ms = None;
        }
        self.missions.memory = Memory::default();
        self.missions_begin_after(now_ms);
        self.check_missions(now_ms);
        Ok(())
    }

    /// Call this when the user acts: what follows counts for missions.
    pub fn user_acts(&mut self, now_ms: u64) {
        self.missions.since_ms = self.missions.since_ms.min(now_ms);
    }

    /// Call this when a node has found blocks because somebody asked for them. The last one has this hash.
    pub fn ordered(&mut self, last: BlockHash, count: u32) {
        let orders = &mut self.missions.memory.ordered;
        orders.truncate(ORDERS_KEPT - 1);
        orders.push_front((last, count));
    }
}

fn result(is_done: bool, values: Value) -> Outcome {
    if is_done { Ok(values) } else { Err(values) }
}

/// The same for a mission that counts blocks. Until it is done, only their number matters.
fn counted(is_done: bool, blocks: impl Into<Value>, values: Value) -> Outcome {
    if is_done { Ok(values) } else { Err(json!({ "blocks": blocks.into() })) }
}

/// "Alice" for "alice".
fn person(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

fn tally(amount: Amount) -> Value {
    amount.short().parse::<f64>().map_or(Value::Null, |amount| json!(amount))
}

fn pay(facts: &Facts, _: &Memory) -> Outcome {
    let nodes = facts.running.len();
    for payment in facts.payments() {
        let is_known = payment.nodes.len() >= nodes || !payment.blocks.is_empty();
        if let (Some(from), Some(to), Some(amount)) = (&payment.from, &payment.to, payment.amount)
            && is_known
            && from != to
        {
            return Ok(json!({ "from": person(from), "to": person(to), "amount": tally(amount), "nodes": nodes }));
        }
    }
    Err(json!({}))
}

const DEEP: u32 = 3;

fn three_blocks(facts: &Facts, _: &Memory) -> Outcome {
    let blocks =
        facts.payments().filter_map(|payment| Some(facts.model.tree.height() + 1 - payment.height?.get())).max();
    let blocks = blocks.unwrap_or(0);
    result(blocks >= DEEP, json!({ "blocks": blocks }))
}

fn standstill(facts: &Facts, _: &Memory) -> Outcome {
    let nodes = facts.running.len();
    // An attack's pause does not count.
    let is_held = facts.model.attacks.double_spend.as_ref().is_some_and(AttackState::holds_miners);
    let is_still = (facts.model.speed <= 0.0 && !is_held) || rates(facts).is_empty();
    let waits = |payment: &PaymentView| payment.blocks.is_empty() && payment.nodes.len() == nodes;
    result(is_still && nodes > 0 && facts.payments().any(waits), json!({ "nodes": nodes }))
}

const TOGETHER: usize = 3;

fn one_block(facts: &Facts, _: &Memory) -> Outcome {
    let inside = |block: &BlockHash| facts.payments().filter(|payment| payment.blocks.contains(block)).count();
    let payments = facts.payments().flat_map(|payment| &payment.blocks).map(inside).max().unwrap_or(0);
    result(payments >= TOGETHER, json!({ "payments": payments }))
}

fn empty_block(facts: &Facts, memory: &Memory) -> Outcome {
    for (last, _) in &memory.ordered {
        if let Some(block) = facts.model.tree.get(last)
            && block.is_complete()
            && block.view.transactions == 1
        {
            return Ok(json!({ "height": block.view.height }));
        }
    }
    Err(json!({}))
}

fn detour(facts: &Facts, memory: &Memory) -> Outcome {
    let (links, since_ms) = memory.cut;
    let is_whole = facts.groups.len() == 1 && facts.is_agreed && facts.model.tips.len() == 1;
    match facts.model.tree.best() {
        Some(tip) if links > 0 && is_whole && facts.is_fresh(tip) && tip.view.seen_ms > since_ms => {
            Ok(json!({ "height": tip.view.height, "links": links }))
        }
        _ => Err(json!({ "links": links })),
    }
}

const MISSED: u32 = 3;

fn late_node(_: &Facts, memory: &Memory) -> Outcome {
    let (node, blocks) = memory.late;
    counted(blocks >= MISSED, blocks, json!({ "node": node + 1, "blocks": blocks }))
}

fn lone_node(facts: &Facts, _: &Memory) -> Outcome {
    let is_new = facts.model.tree.best().is_some_and(|block| facts.is_fresh(block));
    let mut loneliest = (0, 0);
    for group in &facts.groups {
        if let [node] = group[..]
            && facts.groups.len() > 1
            && is_new
        {
            let height = facts.model.nodes[node].height.map_or(0, |height| height.get());
            loneliest = loneliest.max((facts.model.tree.height().saturating_sub(height), node));
        }
    }
    let (blocks, node) = loneliest;
    counted(blocks >= MISSED, blocks, json!({ "node": node + 1, "blocks": blocks }))
}

fn fork(facts: &Facts, _: &Memory) -> Outcome {
    let (short, long) = facts.fork().ok_or(json!({}))?;
    Ok(json!({ "blocks": short, "more": long }))
}

const LASTS: usize = 3;

fn lasting_fork(facts: &Facts, _: &Memory) -> Outcome {
    let (short, long) = facts.fork().filter(|_| facts.groups.len() > 1).unwrap_or_default();
    counted(short >= LASTS, short, json!({ "blocks": short, "more": long }))
}

fn one_history(facts: &Facts, _: &Memory) -> Outcome {
    for one in &facts.chains {
        for other in &facts.chains {
            // A chain without a block of its own is only late.
            if own_part(one, other).next().is_none() {
                continue;
            }
            for payment in facts.payments() {
                let blocks: Vec<_> = payment.blocks.iter().filter_map(|hash| facts.model.tree.get(hash)).collect();
                let is_in = |chain| blocks.iter().any(|block| contains(chain, block));
                if is_in(one) && !is_in(other) {
                    return Ok(json!({ "height": blocks[0].view.height }));
                }
            }
        }
    }
    Err(json!({}))
}

fn heal(_: &Facts, memory: &Memory) -> Outcome {
    result(memory.dropped > 0, json!({ "blocks": memory.dropped }))
}

fn lost_and_found(_: &Facts, memory: &Memory) -> Outcome {
    memory.found.map(|height| json!({ "height": height })).ok_or(json!({}))
}

/// Of so many blocks, a miner with more than half of the hash rate should find more than half.
const COUNTED: usize = 10;

/// The blocks of the best chain above a height, the newest first.
fn blocks_since<'a>(facts: &Facts<'a>, height: u32) -> impl Iterator<Item = &'a TreeBlock> {
    let blocks = facts.model.tree.best_chain().take_while(move |block| block.view.height.get() > height);
    let since_ms = facts.since_ms;
    blocks.filter(move |block| block.view.seen_ms > since_ms)
}

fn majority(facts: &Facts, memory: &Memory) -> Outcome {
    let (node, since) = memory.leader.ok_or(json!({ "blocks": 0 }))?;
    let name = &facts.model.nodes[node].name;
    let last: Vec<&TreeBlock> = blocks_since(facts, since).take(COUNTED).collect();
    let blocks = last.iter().filter(|block| block.view.miner.as_ref() == Some(name)).count();
    let is_done = last.len() == COUNTED && blocks > COUNTED / 2;
    counted(is_done, blocks, json!({ "node": node + 1, "blocks": blocks }))
}

fn lucky_miner(facts: &Facts, memory: &Memory) -> Outcome {
    let (node, since) = memory.slowest.ok_or(json!({}))?;
    let name = &facts.model.nodes[node].name;
    let is_hers =
        |block: &&TreeBlock| block.view.miner.as_ref() == Some(name) && !memory.is_ordered(&facts.model.tree, block);
    let blocks: Vec<&TreeBlock> = blocks_since(facts, since).collect();
    let pair = blocks.windows(2).find(|pair| pair.iter().all(is_hers)).ok_or(json!({}))?;
    let rates = rates(facts);
    let all: f64 = rates.iter().map(|(_, rate)| rate).sum();
    let own = rates.iter().find(|(miner, _)| *miner == node).map_or(0.0, |(_, rate)| *rate);
    Ok(json!({ "node": node + 1, "height": pair[0].view.height, "percent": percent(own / all) }))
}

/// A share between 0 and 1 in percent, with one digit after the point.
fn percent(share: f64) -> f64 {
    (share * 1000.0).round() / 10.0
}

const BOB: &str = "bob";

fn bob_loses(facts: &Facts, memory: &Memory) -> Outcome {
    let is_attacked = facts.verdict().is_some_and(|verdict| verdict.double_spent);
    let lost = facts.payments().any(|payment| {
        let is_bobs = payment.to.as_deref() == Some(BOB) && payment.from.as_deref() != Some(BOB);
        // The nodes take a payment back whose block was dropped, unless its coin was spent elsewhere. After another
        // block they have had the time for that.
        let is_over = memory.lost.get(&payment.txid).is_some_and(|height| facts.model.tree.height() > *height);
        let mut versions = facts.payments().filter(|other| other.first_txid() == payment.first_txid());
        is_bobs && is_over && versions.all(|version| version.nodes.is_empty() && version.height.is_none())
    });
    result(is_attacked || lost, json!({}))
}

fn failed_attack(facts: &Facts, _: &Memory) -> Outcome {
    let failed = facts.verdict().filter(|verdict| !verdict.double_spent).ok_or(json!({}))?;
    Ok(json!({ "own": failed.attacker_blocks, "honest": failed.honest_blocks }))
}

fn double_spend(facts: &Facts, _: &Memory) -> Outcome {
    let verdict = facts.verdict().filter(|verdict| verdict.double_spent).ok_or(json!({ "blocks": 0 }))?;
    let blocks = u64::from(verdict.confirmations_seen);
    let values = json!({ "blocks": blocks, "own": verdict.attacker_blocks, "honest": verdict.honest_blocks });
    counted(blocks >= DEEP.into(), blocks, values)
}

const BELIEVED: u32 = 2;

fn eclipse(facts: &Facts, _: &Memory) -> Outcome {
    let siege = facts.model.attacks.eclipse.as_ref().filter(|siege| siege.started_ms >= facts.since_ms);
    let (blocks, honest) = siege.map_or((0, 0), |siege| (siege.confirmations, siege.honest_blocks));
    counted(blocks >= BELIEVED, blocks, json!({ "blocks": blocks, "honest": honest }))
}

/// With fewer blocks, her share would say little.
const MEASURED: u32 = 100;

fn selfish(facts: &Facts, _: &Memory) -> Outcome {
    let pool = facts.model.attacks.selfish.as_ref().filter(|pool| pool.started_ms >= facts.since_ms);
    let Some(pool) = pool else {
        return Err(json!({ "blocks": 0, "percent": 0, "share": 0 }));
    };
    let blocks = pool.own_blocks + pool.others_blocks;
    let part = f64::from(pool.own_blocks) / f64::from(blocks.max(1));
    let values = json!({ "blocks": blocks, "percent": percent(part), "share": percent(pool.share) });
    result(blocks >= MEASURED && part > pool.share, values)
}

#[cfg(test)]
mod tests;
