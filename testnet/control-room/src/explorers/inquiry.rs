//! Asks the nodes which of them know more than one node's page. The room's own model cannot say that, because it keeps
//! only the latest blocks and payments, and cannot search.
//!
//! All nodes are asked at the same time. A node that does not answer in time is left out.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use tally_net::network::NodeState;
use tally_net::nodes::client_with;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_process::threads::in_parallel;
use tally_rpc::chain::{ChainTip, ChainTipStatus};
use tally_rpc::client::{Client, ClientError};
use tally_ui::model::NodeView;

use super::leads::Leads;
use super::{local_explorer, request_to_node};
use crate::hub::Hub;

/// For each request to a node. An open page reports a silent node after two seconds.
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// How long readers share an answer, unless the room observes a change. Open pages ask once a second.
const SHARED_FOR: Duration = Duration::from_secs(1);

/// `/forks` lists that many of a node's highest branches.
const MAX_BRANCHES: usize = 100;

#[derive(Clone, PartialEq)]
pub(super) enum Question {
    /// Which nodes know a branch that this node does not?
    Forks { node: String },
    /// Which nodes have the page that this node has not found?
    Page { node: String, path: String },
}

/// The inquiries that run, and the latest results.
#[derive(Default)]
pub(super) struct Inquiries(Mutex<Vec<Arc<Inquiry>>>);

struct Inquiry {
    question: Question,
    observed: Vec<Observed>,
    result: OnceLock<Finished>,
}

struct Finished {
    leads: Leads,
    at: Instant,
}

/// What the room knows of a node that answers. If it changes, earlier results may be wrong.
#[derive(Clone, PartialEq)]
struct Observed {
    node: NodeState,
    tip: Option<BlockHash>,
    mempool: u64,
}

impl Inquiries {
    /// Blocks until the nodes have answered. `token` opens their explorers.
    pub(super) fn answer(&self, hub: &Hub, question: Question, token: Option<&str>) -> Leads {
        let inquiry = self.join(question, observe(hub));
        let finished = inquiry.result.get_or_init(|| Finished { leads: inquiry.ask(hub, token), at: Instant::now() });
        finished.leads.clone()
    }

    fn join(&self, question: Question, observed: Vec<Observed>) -> Arc<Inquiry> {
        let mut inquiries = lock(&self.0);
        inquiries.retain(|inquiry| inquiry.result.get().is_none_or(|finished| finished.at.elapsed() < SHARED_FOR));

        if let Some(same) = inquiries.iter().find(|other| other.question == question && other.observed == observed) {
            return Arc::clone(same);
        }
        let inquiry = Arc::new(Inquiry { question, observed, result: OnceLock::new() });
        inquiries.push(Arc::clone(&inquiry));
        inquiry
    }
}

fn observe(hub: &Hub) -> Vec<Observed> {
    let nodes = hub.nodes().into_iter().enumerate().filter(|(_, node)| local_explorer(node).is_ok());

    hub.with(|model, _| {
        let observed = nodes.filter_map(|(index, node)| {
            let &NodeView { tip, mempool, .. } = model.node(index).filter(|view| view.answers)?;
            Some(Observed { node, tip, mempool })
        });
        observed.collect()
    })
}

impl Inquiry {
    fn ask(&self, hub: &Hub, token: Option<&str>) -> Leads {
        let (Question::Forks { node } | Question::Page { node, .. }) = &self.question;
        let nodes = self.observed.iter().map(|observed| observed.node.clone());
        let (own, others): (Vec<_>, Vec<_>) = nodes.partition(|other| other.name == *node);

        match &self.question {
            Question::Forks { .. } => own.first().and_then(|own| compare_forks(hub, own, &others)).unwrap_or_default(),
            Question::Page { path, .. } => {
                Leads { with_page: nodes_with_page(&others, path, token), ..Leads::default() }
            }
        }
    }
}

/// The names of the nodes whose explorers have a page, such as `block/7` or `search?q=1e6f`. `token` opens closed ones.
pub fn nodes_with_page(nodes: &[NodeState], path: &str, token: Option<&str>) -> Vec<String> {
    let names = in_parallel(nodes, |node| {
        let url = format!("http://{}/{path}", local_explorer(node).ok()?);
        let status = request_to_node(&url, token, TIME_LIMIT).call().ok()?.status();

        // A search redirects to what it has found.
        (status.is_success() || status.is_redirection()).then(|| node.name.clone())
    });
    names.into_iter().flatten().collect()
}

fn compare_forks(hub: &Hub, own: &NodeState, others: &[NodeState]) -> Option<Leads> {
    let client = impatient_client(hub, own)?;
    let tips = client.chain_tips().ok()?;
    let active = active_tip(&tips)?;
    let others = in_parallel(others, |node| Branches::read(hub, node, active));

    let mut known = KnownBlocks {
        client,
        answers: tips.iter().map(|tip| (tip.hash, true)).collect(),
        deadline: Instant::now() + TIME_LIMIT,
    };
    let mut leads = Leads::default();
    for other in others.into_iter().flatten() {
        if other.diverging_tip.is_some_and(|tip| known.lacks(tip)) {
            leads.on_other_branch.push(other.node.clone());
        }
        if other.forks.into_iter().any(|tip| known.lacks(tip)) {
            leads.with_other_forks.push(other.node);
        }
    }
    Some(leads)
}

fn impatient_client(hub: &Hub, node: &NodeState) -> Option<Client> {
    let mut client = client_with(&node.reachable()?, (hub.auth)(&node.name));
    client.limit_calls(TIME_LIMIT);
    Some(client)
}

fn active_tip(tips: &[ChainTip]) -> Option<&ChainTip> {
    tips.iter().find(|tip| tip.status == ChainTipStatus::Active)
}

/// The branches of another node.
struct Branches {
    node: String,
    /// Its active tip, unless that continues the chain of the page's node.
    diverging_tip: Option<BlockHash>,
    /// The tips of its other branches, highest first.
    forks: Vec<BlockHash>,
}

impl Branches {
    /// `own` is the active tip of the page's node.
    fn read(hub: &Hub, node: &NodeState, own: &ChainTip) -> Option<Branches> {
        let client = impatient_client(hub, node)?;
        let mut tips = client.chain_tips().ok()?;
        tips.sort_by_key(|tip| Reverse(tip.height));

        let active = active_tip(&tips)?;
        let is_ahead = active.height > own.height && client.block_hash(own.height).ok()? == own.hash;

        let forks = tips.iter().filter(|tip| tip.is_fork(active.height));

        Some(Branches {
            node: node.name.clone(),
            diverging_tip: (!is_ahead).then_some(active.hash),
            forks: forks.map(|tip| tip.hash).take(MAX_BRANCHES).collect(),
        })
    }
}

/// The blocks that the page's node knows. Another node's tip may be in the middle of one of its branches.
struct KnownBlocks {
    client: Client,
    answers: BTreeMap<BlockHash, bool>,
    deadline: Instant,
}

impl KnownBlocks {
    /// False if the node does not say in time.
    fn lacks(&mut self, hash: BlockHash) -> bool {
        let is_known = self.answers.entry(hash).or_insert_with(|| {
            Instant::now() >= self.deadline || !matches!(self.client.header(&hash), Err(ClientError::Rpc(_)))
        });
        !*is_known
    }
}
