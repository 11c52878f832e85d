//! When does a new block wait on its way to a peer?
//!
//! The block has n packets. The line needs the time s for each, and D for the way. The sender may have only a *window*
//! of packets under way. Each acknowledgement makes room for one more.
//!
//! **A new connection.** The window begins with 10 packets, and grows by one with each acknowledgement, up to W. So it
//! doubles in each round trip: *slow start*. Round r begins at r (2D + s), after 10 (2^r − 1) packets. If a packets
//! are left then, the block cannot arrive before r (2D + s) + a s + D. It arrives at the latest of these times, which
//! looks like stairs.
//!
//! **Behind old blocks.** The window is full, and has more packets than the line. The others wait in a router, so a
//! packet needs W s − D. Before it leaves, the new block waits for B packets in the system's send buffer, and for the
//! rest of a frame of F packets that has begun. In the mean it arrives after
//!
//! (B + (F − 1) / 2 + n + W) s − D
//!
//! **Loss.** A packet is lost with the probability p, and is sent again when its acknowledgement is missing, W packets
//! later. A stream delivers its bytes in order, so a gap holds up all that follows: *head-of-line blocking*. If all
//! share one stream, a loss holds up the new block with the probability 1 − (1 − p)^W. On a stream of its own only its
//! own packets count: 1 − (1 − p)^min(n, W).
//!
//! Experiment: single packets on a simulated line, with the node's sizes but without its code, which leaves packets to
//! TCP and QUIC. The window does not shrink after a loss, as most real ones do. Measured: all of the above.

use std::collections::VecDeque;

use tally_node_core::input::Random;
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_wire::frame::MAX_PIECE_BYTES;

use crate::lab::{About, Axis, Estimate, Lab, Row, Run, Series, Share, Uncertain, all_allow, happens, whole};

/// The window cannot fill a faster line.
pub const MAX_MBIT: u32 = 30;

/// One way.
const DELAY_MICROS: u64 = 50_000;

/// A packet has 1,500 bytes with its headers.
const PACKET_BITS: u64 = 12_000;
const PAYLOAD_BYTES: u64 = 1_448;

/// In packets (RFC 6928).
const FIRST_WINDOW: u64 = 10;
/// The window of the node's QUIC streams. All senders here have it, so that they differ in nothing else.
const WINDOW: u64 = (384 << 10) / PAYLOAD_BYTES;

/// After this many packets the window is full.
const WARM_UP: u64 = 3 * WINDOW;

/// What a new block cannot overtake, in packets.
#[derive(Clone, Copy, Debug)]
struct Sender {
    /// What the system has accepted, but not sent.
    buffer: u64,
    /// Old blocks are written in parts of this size.
    frame: u64,
    has_two_streams: bool,
}

/// TCP as it is: Linux lets its send buffer grow to megabytes.
const PLAIN: Sender = Sender {
    buffer: 2_000_000 / PAYLOAD_BYTES,
    frame: (MAX_BLOCK_SIZE as u64).div_ceil(PAYLOAD_BYTES),
    has_two_streams: false,
};
/// With the node's `TCP_NOTSENT_LOWAT`.
const SHORT_BUFFER: Sender = Sender { buffer: (16 << 10) / PAYLOAD_BYTES, ..PLAIN };
const PIECES: Sender = Sender { frame: (MAX_PIECE_BYTES as u64).div_ceil(PAYLOAD_BYTES), ..SHORT_BUFFER };
/// QUIC chooses the stream again for each packet.
const STREAMS: Sender = Sender { buffer: 0, frame: 1, has_two_streams: true };
const SENDERS: [Sender; 4] = [PLAIN, SHORT_BUFFER, PIECES, STREAMS];

#[derive(Clone, Copy, Debug)]
pub struct LineLab {
    pub mbit: u32,
    /// The share of lost packets, in the experiments with loss.
    pub loss: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    new_connection: Delivery,
    behind_old_blocks: [Delivery; 4],
    /// With loss, on one stream and on two.
    lossy: [Delivery; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Delivery {
    /// Until the peer can read the whole block.
    micros: u64,
    /// Whether it had to wait for a packet that was sent again.
    is_held_up: bool,
}

impl Lab for LineLab {
    /// Kilobytes of the new block.
    type Point = u32;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "line",
        parameter: "kilobytes",
        quantity: "milliseconds until a new block has arrived over a new connection",
        rule: "the stairs fit exactly, waits within the 99.9 % interval (Student's t), and losses by the binomial distribution",
        title: "When a new block waits",
        x: Axis::logarithmic("size of the new block, in kilobytes"),
        y: Axis::linear("milliseconds until it has arrived"),
    };

    fn experiment(&self, kilobytes: &u32, run: Run) -> Sample {
        let (packets, mut random) = (packets(f64::from(*kilobytes)), run.random());
        let mut send =
            |sender, after, loss| Wire::new(self.packet_micros(), loss).deliver(sender, after, packets, &mut random);
        Sample {
            new_connection: send(STREAMS, 0, 0.0),
            behind_old_blocks: SENDERS.map(|sender| send(sender, WARM_UP, 0.0)),
            lossy: [PIECES, STREAMS].map(|sender| send(sender, WARM_UP, self.loss)),
        }
    }

    fn row(&self, kilobytes: &u32, samples: &[Sample]) -> Row {
        let packets = packets(f64::from(*kilobytes));
        // Whole microseconds add up without rounding, so an exact theory fits exactly.
        let stairs = Estimate::over(samples, |sample| sample.new_connection.micros as f64);
        let waits =
            [0, 1, 2, 3].map(|one| Estimate::over(samples, |sample| sample.behind_old_blocks[one].micros as f64));
        let theories = SENDERS.map(|sender| self.behind_old_blocks(sender, packets));
        let mut figures: Vec<(&dyn Uncertain, f64)> = vec![(&stairs, self.slow_start(packets))];
        figures.extend(waits.iter().zip(theories).map(|(wait, theory)| (wait as &dyn Uncertain, theory)));
        let held = [0, 1].map(|one| Share::over(samples, |sample| sample.lossy[one].is_held_up));
        let risks = [WINDOW, packets.min(WINDOW)].map(|count| 1.0 - (1.0 - self.loss).powf(count as f64));
        let pass = all_allow(&figures) && held[0].is_credible(risks[0]) && held[1].is_credible(risks[1]);
        let lossy = [0, 1].map(|one| Estimate::over(samples, |sample| sample.lossy[one].micros as f64).mean);
        let measured = Estimate { mean: stairs.mean / 1e3, error: stairs.error / 1e3, ..stairs };
        Row::new(f64::from(*kilobytes), &measured, self.slow_start(packets) / 1e3, pass).with([
            ("plain_ms", waits[0].mean / 1e3),
            ("plain_theory", theories[0] / 1e3),
            ("short_buffer_ms", waits[1].mean / 1e3),
            ("short_buffer_theory", theories[1] / 1e3),
            ("pieces_ms", waits[2].mean / 1e3),
            ("pieces_theory", theories[2] / 1e3),
            ("streams_ms", waits[3].mean / 1e3),
            ("streams_theory", theories[3] / 1e3),
            ("pieces_held_up", held[0].value()),
            ("pieces_held_up_theory", risks[0]),
            ("streams_held_up", held[1].value()),
            ("streams_held_up_theory", risks[1]),
            ("pieces_with_loss_ms", lossy[0] / 1e3),
            ("streams_with_loss_ms", lossy[1] / 1e3),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let largest = rows.iter().map(|row| row.at).fold(1.0, f64::max);
        let stairs = (1..=packets(largest)).flat_map(|packets| {
            let kilobytes = |packets: u64| ((packets * PAYLOAD_BYTES) as f64 / 1e3).max(1.0);
            [packets - 1, packets].map(|edge| (kilobytes(edge), self.slow_start(packets) / 1e3))
        });
        vec![
            Series { name: "over a new connection", ..Series::measured(rows) },
            Series::line("theory of slow start", stairs),
            Series::more(rows, "plain_ms", "behind old blocks, with plain TCP", false),
            Series::more(rows, "pieces_ms", "the same with a short buffer and pieces", false),
        ]
    }
}

fn packets(kilobytes: f64) -> u64 {
    (whole(kilobytes * 1e3) as u64).div_ceil(PAYLOAD_BYTES)
}

impl LineLab {
    fn packet_micros(self) -> u64 {
        PACKET_BITS / u64::from(self.mbit)
    }

    /// Microseconds over a new connection, by the formula above.
    fn slow_start(self, packets: u64) -> f64 {
        let (mut left, mut window, mut begin, mut latest) = (packets, FIRST_WINDOW, 0, 0);
        while left > 0 {
            latest = latest.max(begin + left * self.packet_micros() + DELAY_MICROS);
            left = left.saturating_sub(window);
            window = WINDOW.min(2 * window);
            begin += 2 * DELAY_MICROS + self.packet_micros();
        }
        latest as f64
    }

    /// Microseconds behind old blocks, by the formula above.
    fn behind_old_blocks(self, sender: Sender, packets: u64) -> f64 {
        let ahead = (sender.buffer + packets + WINDOW) as f64 + (sender.frame - 1) as f64 / 2.0;
        ahead * self.packet_micros() as f64 - DELAY_MICROS as f64
    }
}

/// What a packet is to the new block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    Own,
    /// It comes earlier in the same stream.
    Before,
    Unrelated,
}

#[derive(Clone, Copy, Debug)]
struct Packet {
    content: Content,
    arrives_at: u64,
    is_lost: bool,
}

/// The line as the sender sees it. Times are in microseconds.
struct Wire {
    packet_micros: u64,
    loss: f64,
    now: u64,
    /// When the router's queue will be empty.
    free_at: u64,
    window: u64,
    under_way: VecDeque<Packet>,
}

impl Wire {
    fn new(packet_micros: u64, loss: f64) -> Wire {
        Wire { packet_micros, loss, now: 0, free_at: 0, window: FIRST_WINDOW, under_way: VecDeque::new() }
    }

    /// Sends old blocks. The new block comes after this many of their packets.
    fn deliver(mut self, sender: Sender, after: u64, packets: u64, random: &mut Random) -> Delivery {
        let old = if sender.has_two_streams { Content::Unrelated } else { Content::Before };
        let (mut buffer, mut frame_left) = (VecDeque::new(), random.below(sender.frame));
        let (mut sent, mut unwritten, mut unsent, mut came_at) = (0, 0, packets, 0);
        while unsent > 0 {
            if sent == after {
                (unwritten, came_at) = (packets, self.now);
            }
            // The node writes while the system accepts more. It prefers the new block, but only between two frames.
            while buffer.len() as u64 <= sender.buffer {
                if frame_left == 0 && unwritten > 0 {
                    unwritten -= 1;
                    buffer.push_back(Content::Own);
                } else {
                    frame_left = (frame_left + sender.frame - 1) % sender.frame;
                    buffer.push_back(old);
                }
            }
            let Some(content) = buffer.pop_front() else { break };
            while let Some(lost) = self.wait_for_room() {
                self.transmit(lost, random);
            }
            self.transmit(content, random);
            sent += 1;
            unsent -= u64::from(content == Content::Own);
        }
        let without_loss = self.free_at + DELAY_MICROS;
        let mut complete_at = without_loss;
        // More old blocks follow, while the gaps are filled.
        while self.under_way.iter().any(|packet| packet.is_lost && packet.content != Content::Unrelated) {
            let content = self.wait_for_room().unwrap_or(Content::Unrelated);
            self.transmit(content, random);
            if content != Content::Unrelated {
                complete_at = self.free_at + DELAY_MICROS;
            }
        }
        Delivery { micros: complete_at - came_at, is_held_up: complete_at > without_loss }
    }

    /// Waits until the window has room. Returns a packet whose acknowledgement has not come.
    fn wait_for_room(&mut self) -> Option<Content> {
        if (self.under_way.len() as u64) < self.window {
            return None;
        }
        let oldest = self.under_way.pop_front()?;
        self.now = oldest.arrives_at + DELAY_MICROS;
        self.window = WINDOW.min(self.window + 1);
        oldest.is_lost.then_some(oldest.content)
    }

    fn transmit(&mut self, content: Content, random: &mut Random) {
        self.free_at = self.free_at.max(self.now) + self.packet_micros;
        let is_lost = happens(self.loss, random);
        self.under_way.push_back(Packet { content, arrives_at: self.free_at + DELAY_MICROS, is_lost });
    }
}
