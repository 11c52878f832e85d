//! A rush hour. The page draws its queue, but the crowd's payments must not push those of people out of the list.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;

use super::ViewModel;
use crate::model::{CrowdView, Event};

#[derive(Clone, Debug, Default)]
pub(super) struct Crowd {
    pub(super) view: Option<CrowdView>,
    /// Those of the last rush hour, which makes about 2,000. A reorg may bring any of them back into a mempool.
    payments: BTreeSet<Txid>,
}

impl ViewModel {
    pub fn set_crowd(&mut self, view: Option<CrowdView>) {
        if self.crowd.view != view {
            self.crowd.view.clone_from(&view);
            self.changes.push(Event::Crowd { crowd: view });
        }
    }

    /// Call this before a node gets these payments.
    pub fn hide_crowd_payments(&mut self, txids: impl IntoIterator<Item = Txid>) {
        self.crowd.payments.extend(txids);
    }

    /// Call this before a new rush hour.
    pub fn forget_crowd_payments(&mut self) {
        self.crowd.payments.clear();
    }

    /// Whether a rush hour is on, and this is a person's payment that is not listed yet.
    pub fn is_new_in_rush_hour(&self, txid: &Txid) -> bool {
        let is_listed = self.payments.list.iter().any(|payment| payment.txid == *txid);
        self.crowd.view.is_some() && !self.is_crowd_payment(txid) && !is_listed
    }

    pub fn is_crowd_payment(&self, txid: &Txid) -> bool {
        self.crowd.payments.contains(txid)
    }
}
