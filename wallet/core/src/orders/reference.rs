//! A number does not identify an order: other wallets have the same numbers, and so does a restored backup.
//!
//! Two orders with the same number have the same reference once in 65,536 times.

use core::fmt;
use core::str::FromStr;

use tally_primitives::hash::Txid;
use tally_primitives::serde_as_text;

use super::{Book, Order, OrderId};

/// An order's number with the start of its first txid. Advice names an order in this way.
///
/// ```
/// use tally_wallet_core::orders::{OrderId, OrderRef};
///
/// let advised: OrderRef = "7-3fa9".parse()?;
/// assert_eq!(advised.id(), OrderId(7));
/// assert!(OrderRef::from(OrderId(7)).means(advised));
/// assert!(!advised.means("7-0c51".parse()?));
/// # Ok::<(), &str>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderRef {
    id: OrderId,
    /// `None` for a bare number.
    txid_prefix: Option<[u8; 2]>,
}

impl OrderRef {
    pub(super) fn new(id: OrderId, first: Txid) -> OrderRef {
        OrderRef { id, txid_prefix: const_hex::decode_to_array(&first.to_string()[..4]).ok() }
    }

    pub fn id(self) -> OrderId {
        self.id
    }

    /// Whether this is the reference of that order, or its bare number.
    pub fn means(self, order: OrderRef) -> bool {
        self == order || self == order.id.into()
    }
}

impl Order {
    pub fn reference(&self) -> OrderRef {
        let first = || self.attempts.first().map(|first| OrderRef::new(self.id, first.txid));
        self.reference.or_else(first).unwrap_or(self.id.into())
    }
}

impl Book {
    /// The reference of an open or finished order. It is a bare number if the book knows no more.
    pub fn reference(&self, id: OrderId) -> OrderRef {
        match self.order(id) {
            Ok(order) => order.reference(),
            Err(_) => self.find_outcome(id).map_or(id.into(), |outcome| outcome.order),
        }
    }
}

impl From<OrderId> for OrderRef {
    fn from(id: OrderId) -> OrderRef {
        OrderRef { id, txid_prefix: None }
    }
}

impl fmt::Display for OrderRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.txid_prefix {
            Some(prefix) => write!(f, "{}-{}", self.id, const_hex::encode(prefix)),
            None => self.id.fmt(f),
        }
    }
}

impl FromStr for OrderRef {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<OrderRef, Self::Err> {
        const PROBLEM: &str = "give an order's number, such as 7, or its whole reference, such as 7-3fa9";

        let mut parts = text.splitn(2, '-');
        let number = parts.next().and_then(|number| number.parse().ok()).ok_or(PROBLEM)?;
        let txid_prefix = parts.next().map(const_hex::decode_to_array).transpose().map_err(|_| PROBLEM)?;
        Ok(OrderRef { id: OrderId(number), txid_prefix })
    }
}

serde_as_text!(OrderRef);
