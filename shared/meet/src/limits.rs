//! Sizes, times and limits.

/// Contacts in a bucket, and in an answer: Kademlia's *k*. IPv4 and IPv6 are counted apart.
pub const BUCKET_SIZE: usize = 8;

/// Contacts of one network in a bucket, and among the closest of a look-up. Identities cost only computing, but addresses
/// in many networks cost money.
pub const MAX_PER_GROUP: usize = 2;

/// Questions of a look-up that are open at the same time: Kademlia's *α*.
pub(crate) const PARALLEL_QUESTIONS: usize = 3;

/// Questions of a whole look-up. A network of 100,000 nodes needs about 15.
pub(crate) const MAX_QUESTIONS: usize = 32;

/// After this many contacts of one teller have failed, a look-up ignores its other ones.
pub(crate) const MAX_FALSE_CONTACTS: usize = 3;

/// The size of every message. It is more than all knocks that a message can cause, with their IP headers. So a liar who
/// names a victim's address sends more bytes than the victim gets.
pub const MESSAGE_BYTES: usize = 1_200;

/// Knocks at an address that should be public, and the pause between them.
pub(crate) const PUBLIC_KNOCKS: (u32, u64) = (2, 750);

/// Knocks of a meeting, and the pause between them. The first ones are lost while the other router is still closed.
pub(crate) const MEETING_KNOCKS: (u32, u64) = (12, 250);

/// How many of them the waiting side sends with a low TTL, and that TTL. These knocks open its own routers and die on the way.
/// A plain Linux router remembers a packet that it did not expect, and would then give the caller another port.
pub(crate) const LOW_TTL_KNOCKS: (u32, u8) = (4, 4);

/// How long a node waits for an answer after its first knock.
pub(crate) const KNOCK_PATIENCE_MS: u64 = 3_250;

/// Knocks of strangers that a node answers at once, and the time in which one more is allowed.
pub const ANSWERS: (u64, u64) = (1_000, 1);

/// Connections that others may keep with a meeting point.
pub const MAX_TALKS: usize = 512;

/// The same for one network. A class behind one router fits in.
pub const MAX_TALKS_PER_GROUP: usize = 48;

/// Messages on one connection at once, and the time in which one more is allowed. More end the connection.
pub const MESSAGES: (u64, u64) = (256, 50);

/// Requests to meet from one network at once, and the time in which one more is allowed.
pub const MEETINGS_PER_GROUP: (u64, u64) = (32, 1_000);

/// Offers to one waiting node at once, and the time in which one more is allowed. One network cannot use them up for long.
pub const OFFERS: (u64, u64) = (64, 250);

/// How long an answer may take.
pub(crate) const ANSWER_PATIENCE_MS: u64 = 5_000;

/// How long a whole search may take.
pub(crate) const SEARCH_PATIENCE_MS: u64 = 20_000;

/// Meeting points that a search tries, one after the other.
pub(crate) const MAX_MEETINGS: usize = 4;

/// A connection that nobody waits on ends after this long without a message.
pub(crate) const IDLE_MS: u64 = 20_000;

/// Public peers at which a node waits, and which it asks first, in each address family.
pub const MAX_ANCHORS: usize = 3;

/// The first and the longest pause before a node knocks at such a peer again.
pub(crate) const ANCHOR_PAUSE_MS: (u64, u64) = (1_000, 60_000);

/// How often a node tries the second address that an anchor has named, until it answers. All these knocks together are
/// fewer bytes than the message.
pub(crate) const SECOND_ADDRESS_TRIES: u32 = 4;

/// In each address family, a node also waits at this many public nodes that are closest to its identity.
pub const CLOSEST_MEETING_POINTS: usize = 3;

/// The first and the longest pause before it looks for closer ones.
pub(crate) const REFRESH_PAUSE_MS: (u64, u64) = (30_000, 600_000);
