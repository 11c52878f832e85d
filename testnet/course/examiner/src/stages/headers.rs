//! Stage 2: which headers can be right, before any block is there. A node shows that it believes a header by asking for
//! its block.

use tally_consensus::RuleId;
use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::CompactTarget;
use tally_wire::Message;
use tally_wire::limits::MAX_HEADERS;

use super::{Answered, Question, about, question};
use crate::chain::{Chain, now};
use crate::exam::{After, Exam, Problem, wrong};

/// Eleven headers have a median, and one more makes it move.
const HEIGHT: u32 = 12;

pub const QUESTIONS: &[Question] = &[
    question("it asks for the blocks of good headers", |exam| {
        let chain = exam.chain.grown(HEIGHT);
        exam.believes(&chain, "headers of a good chain")
    }),
    question("it asks for what follows after 2,000 headers", long),
    about(RuleId::Hdr03, "blocks that come too early get harder", |exam| {
        let chain = exam.chain.grown_every(1, HEIGHT);
        exam.believes(&chain, "headers a second apart, each with the bits that the difficulty rule asks for")
    }),
    about(RuleId::Hdr03, "blocks that come too late get easier again", |exam| {
        let chain = exam.chain.grown_every(1, HEIGHT - 4).grown_every(17, 4);
        exam.believes(&chain, "eight headers a second apart, then four 17 seconds apart, with the right bits")
    }),
    about(RuleId::Hdr01, "it refuses a header without work", |exam| {
        exam.doubts("whose hash is above its target", |chain| {
            let mut block = chain.header_with(|_| {});
            chain.search(&mut block.header, false);
            block
        })
    }),
    about(RuleId::Hdr02, "it refuses bits that are easier than the network's limit", |exam| {
        exam.doubts("with the bits 0x2100ffff", |chain| bits(chain, 0x2100_ffff))
    }),
    about(RuleId::Hdr02, "it refuses bits that are another spelling of a target", |exam| {
        exam.doubts("with the bits 0x21007fff", |chain| bits(chain, 0x2100_7fff))
    }),
    about(RuleId::Hdr03, "it refuses bits that are easier than the difficulty rule asks for", |exam| {
        let early = exam.chain.grown_every(1, HEIGHT);
        exam.doubts_after(early, "with the network's limit as bits, on a chain ahead of its schedule", |chain| {
            bits(chain, chain.params.limit.to_bits())
        })
    }),
    about(RuleId::Hdr04, "it forgives a header whose parent is unknown", stranger),
    about(RuleId::Hdr05, "it refuses the median of the last eleven times", |exam| {
        exam.doubts("with the median of the last eleven headers' times", |chain| {
            chain.header_with(|header| header.time = chain.median_time())
        })
    }),
    about(RuleId::Hdr05, "it uses the later of the two middle times", |exam| {
        let chain = exam.chain.grown(5);
        exam.doubts_after(chain, "with the later one of the two middle times of six headers", |chain| {
            chain.header_with(|header| header.time = chain.median_time())
        })
    }),
    about(RuleId::Hdr06, "it refuses a time that is more than two hours ahead", |exam| {
        exam.doubts("from two hours and ten minutes ahead", |chain| {
            chain.header_with(|header| header.time = now() + MAX_SECONDS_AHEAD + 600)
        })
    }),
    about(RuleId::Hdr07, "it refuses other top bits than 001 in the version", |exam| {
        exam.doubts("with version 1", |chain| chain.header_with(|header| header.version = 1))
    }),
];

fn bits(chain: &Chain, bits: u32) -> Block {
    chain.header_with(|header| header.bits = CompactTarget::from_bits(bits))
}

impl Exam {
    /// Shows headers, of which the student's node must ask for the last block.
    fn believes(&mut self, chain: &Chain, sent: &str) -> Answered {
        let mut peer = self.call_with(chain)?;
        peer.show(chain);
        peer.await_request(chain.tip()).after(sent, "GetData for the blocks, up to the last one")?;
        self.chain = chain.clone();
        Ok(())
    }

    fn doubts(&mut self, what: &str, make: fn(&Chain) -> Block) -> Answered {
        let chain = self.chain.grown(HEIGHT);
        self.doubts_after(chain, what, make)
    }

    /// Shows a chain that ends with a wrong header. The student's node must not ask for its block, but for that of a
    /// good one that another peer shows later.
    fn doubts_after(&mut self, chain: Chain, what: &str, make: fn(&Chain) -> Block) -> Answered {
        let bad = make(&chain);
        let sent = format!("{} good headers and one {what}", chain.height());
        let mut hostile = self.call()?;
        hostile.show(&chain.with(bad.clone()));
        hostile.settle().after(&sent, "your node refuses the last one, and goes on or hangs up")?;
        // Those who ask for one block at a time come to the wrong one only now.
        hostile.settle().after(&sent, "your node refuses the last one, and goes on or hangs up")?;
        if hostile.was_asked_for(bad.hash()) {
            return Err(wrong(&sent, "GetData for the block of the wrong header", "your node refuses the header"));
        }
        drop(hostile);
        self.believes(&chain.grown(1), &format!("{sent}; then, on a new connection, only good ones"))
    }
}

fn long(exam: &mut Exam) -> Answered {
    if !exam.is_program() {
        let why = "a node that runs already would wait for the blocks forever: start it by its program";
        return Err(Problem::NotAsked(why.to_owned()));
    }
    let chain = exam.chain.grown(u32::try_from(MAX_HEADERS).unwrap_or(u32::MAX) + 10);
    let last = chain.blocks()[MAX_HEADERS].hash();
    let mut peer = exam.call()?;
    peer.show(&chain);
    let continued = |message: &Message| match message {
        Message::GetHeaders { locator, .. } if locator.first() == Some(&last) => Some(()),
        _ => None,
    };
    peer.expect(continued)
        .after("2,000 headers, the most that fit", "GetHeaders whose locator begins with the last of them")
}

fn stranger(exam: &mut Exam) -> Answered {
    let mut peer = exam.call()?;
    let orphan = exam.chain.header_with(|header| header.prev_block = BlockHash::from_bytes([9; 32])).header;
    peer.send(&Message::Headers(vec![orphan].into()));
    let (sent, expected) = ("a header with an unknown parent, then a ping", "a pong: it may have overtaken its parent");
    peer.settle().after(sent, expected)?;
    if let Some(why) = &peer.hung {
        return Err(wrong(sent, why, expected));
    }
    Ok(())
}
