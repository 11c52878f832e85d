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
//! **Loss.** A packet is lost with the probability p. The sender notices that by three duplicate acknowledgements,
//! sends the packet again, and halves its window. Then the window grows by one packet in each round trip (Reno, RFC
//! 5681). A tooth of this sawtooth rises from w/2 to w, and has 3w²/8 = 1/p packets. So the mean window is
//!
//! M = √(3 / 2p)
//!
//! and M packets arrive in each round trip, if the line can carry them (M. Mathis and others, "The macroscopic behavior
//! of the TCP congestion avoidance algorithm", 1997). This is an approximation: it assumes that losses come at equal
//! distances, and that no timeout is needed.
//!
//! A stream delivers its bytes in order, so a gap holds up all that follows: *head-of-line blocking*. If all share one
//! stream, a loss holds up the new block with a probability of about 1 − (1 − p)^M. On a stream of its own only its own
//! packets count: 1 − (1 − p)^min(n, M).
//!
//! Experiment: single packets on a simulated line, with the node's sizes but without its code, which leaves packets to
//! TCP and QUIC. Measured: all of the above.

use std::collections::VecDeque;

use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::random::Random;
use tally_wire::frame::MAX_PIECE_BYTES;

use crate::lab::{
    About, Axis, Comparison, Estimate, Figures, Lab, Plot, Row, Run, Series, Share, Uncertain, all_allow, happens,
    mean_of, whole,
};

/// The window cannot fill a faster line.
pub const MAX_MBIT: u32 = 30;

/// One way.
const DELAY_MICROS: u64 = 50_000;

/// A packet has 1,500 bytes with its headers.
const PACKET_BITS: u64 = 12_000;
const PAYLOAD_BYTES: u64 = 1_448;

/// In packets (RFC 6928).
const FIRST_WINDOW: u64 = 10;
/// The limit of flow control, as in the node's QUIC streams. All senders here have it, so they differ in nothing else.
const WINDOW: u64 = (384 << 10) / PAYLOAD_BYTES;

/// After this many packets the window is full.
const WARM_UP: u64 = 3 * WINDOW;

/// That many later packets must arrive before the sender believes that a packet is lost.
const DUPLICATE_ACKS: u8 = 3;
/// The wait for an acknowledgement that never comes (RFC 6298).
const TIMEOUT_MICROS: u64 = 1_000_000;

/// A connection with loss settles for about that many losses, and is then measured for as long.
const LOSSES: f64 = 12.0;
/// Limits that time if losses are rare.
const MAX_SETTLING_PACKETS: f64 = 50_000.0;
/// On a fast line, slow start takes longer than its packets: it is over after ten round trips.
const SLOW_START_MICROS: u64 = 10 * 2 * DELAY_MICROS;

/// How far the truth may be from the approximations about loss: the throughput, and the share of blocks that wait.
const THROUGHPUT_TOLERANCE: f64 = 0.2;
const HELD_UP_TOLERANCE: f64 = 0.5;
/// With more loss, timeouts are common. Mathis's formula is then only an upper limit.
const MAX_LOSS_OF_MATHIS: f64 = 0.01;

/// The plotted connection ends its first slow start at 64 KB (RFC 2001), so that its peak does not dwarf the sawtooth.
const PLOTTED_THRESHOLD: u64 = 65_535 / PAYLOAD_BYTES;
const PLOTTED_MICROS: u64 = 20_000_000;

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

impl Sender {
    /// Sends a new block of this many packets over a copy of the connection.
    fn deliver(self, connection: &Connection, packets: u64, came_at: u64, random: &mut Random) -> Delivery {
        let ahead = self.buffer + random.below(self.frame);
        connection.clone().deliver(ahead, packets, self.has_two_streams, came_at)
    }
}

#[derive(Clone, Copy, Debug)]
pub struct LineLab {
    pub mbit: u32,
    /// The share of lost packets, in the experiments with loss.
    pub loss: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sample {
    new_connection: Delivery,
    /// Behind old blocks, with each [`Sender`].
    plain: Delivery,
    short_buffer: Delivery,
    pieces: Delivery,
    streams: Delivery,
    /// With loss, on one stream and on two.
    pieces_with_loss: Delivery,
    streams_with_loss: Delivery,
    /// Means over time, with loss.
    window: f64,
    mbit: f64,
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
        rule: "the stairs fit exactly, and the waits are within the 99.9 % interval (Student's t); with loss, the throughput is within 20 % of Mathis's formula, and the shares of held-up blocks within 50 % of theirs (above 1 % loss, the throughput may be lower and the shares are not judged)",
        title: "When a new block waits",
        x: Axis::logarithmic("size of the new block, in kilobytes"),
        y: Axis::linear("milliseconds until it has arrived"),
    };

    fn experiment(&self, kilobytes: &u32, run: Run) -> Sample {
        let (packets, mut random) = (packets(f64::from(*kilobytes)), run.random());
        let new = Connection::new(self.packet_micros(), 0.0, WINDOW, random.next_u64());
        let mut full = new.clone();
        (0..WARM_UP).for_each(|_| full.send(Content::Old));

        let micros = self.settling_micros();
        let mut lossy = Connection::new(self.packet_micros(), self.loss, WINDOW, random.next_u64());
        lossy.send_until(micros);
        let (acknowledged, window_micros) = (lossy.acknowledged, lossy.window_micros);
        lossy.send_until(2 * micros);

        Sample {
            new_connection: STREAMS.deliver(&new, packets, 0, &mut random),
            plain: PLAIN.deliver(&full, packets, full.now, &mut random),
            short_buffer: SHORT_BUFFER.deliver(&full, packets, full.now, &mut random),
            pieces: PIECES.deliver(&full, packets, full.now, &mut random),
            streams: STREAMS.deliver(&full, packets, full.now, &mut random),
            pieces_with_loss: PIECES.deliver(&lossy, packets, 2 * micros, &mut random),
            streams_with_loss: STREAMS.deliver(&lossy, packets, 2 * micros, &mut random),
            window: (lossy.window_micros - window_micros) / micros as f64,
            mbit: mbit((lossy.acknowledged - acknowledged) as f64, micros as f64),
        }
    }

    fn row(&self, kilobytes: &u32, samples: &[Sample]) -> Row {
        let packets = packets(f64::from(*kilobytes));

        // Whole microseconds add up without rounding, so an exact theory fits exactly.
        let stairs = Estimate::over(samples, |sample| sample.new_connection.micros as f64);
        let stairs = stairs.against(self.slow_start(packets));

        let plain = self.wait(PLAIN, packets, samples, |sample| sample.plain);
        let short_buffer = self.wait(SHORT_BUFFER, packets, samples, |sample| sample.short_buffer);
        let pieces = self.wait(PIECES, packets, samples, |sample| sample.pieces);
        let streams = self.wait(STREAMS, packets, samples, |sample| sample.streams);

        let throughput = self.throughput(samples);
        let pieces_held_up = Share::over(samples, |sample| sample.pieces_with_loss.is_held_up)
            .against(self.risk_of_loss(self.mean_window()));
        let streams_held_up = Share::over(samples, |sample| sample.streams_with_loss.is_held_up)
            .against(self.risk_of_loss(self.mean_window().min(packets as f64)));

        let pass = if self.loss <= MAX_LOSS_OF_MATHIS {
            all_allow(&[
                &stairs,
                &plain,
                &short_buffer,
                &pieces,
                &streams,
                &roughly(throughput, THROUGHPUT_TOLERANCE),
                &roughly(pieces_held_up, HELD_UP_TOLERANCE),
                &roughly(streams_held_up, HELD_UP_TOLERANCE),
            ])
        } else {
            all_allow(&[&stairs, &plain, &short_buffer, &pieces, &streams, &at_most(throughput, THROUGHPUT_TOLERANCE)])
        };

        Row::exact(f64::from(*kilobytes), stairs.measured.mean / 1e3, stairs.theory / 1e3, pass).with([
            ("plain_ms", plain.measured.mean / 1e3),
            ("plain_theory", plain.theory / 1e3),
            ("short_buffer_ms", short_buffer.measured.mean / 1e3),
            ("short_buffer_theory", short_buffer.theory / 1e3),
            ("pieces_ms", pieces.measured.mean / 1e3),
            ("pieces_theory", pieces.theory / 1e3),
            ("streams_ms", streams.measured.mean / 1e3),
            ("streams_theory", streams.theory / 1e3),
            ("pieces_held_up", pieces_held_up.measured.value()),
            ("pieces_held_up_theory", pieces_held_up.theory),
            ("streams_held_up", streams_held_up.measured.value()),
            ("streams_held_up_theory", streams_held_up.theory),
            ("pieces_with_loss_ms", mean_of(samples, |sample| sample.pieces_with_loss.micros as f64) / 1e3),
            ("streams_with_loss_ms", mean_of(samples, |sample| sample.streams_with_loss.micros as f64) / 1e3),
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

    fn second_plot(&self, run: Run) -> Option<Plot> {
        let mut connection = Connection::new(self.packet_micros(), self.loss, PLOTTED_THRESHOLD, run.seed);
        let mut windows = vec![(0.0, connection.window)];
        while connection.now < PLOTTED_MICROS {
            let before = connection.window;
            connection.fill_window();
            connection.wait_for_acknowledgement();
            if connection.window.floor() != before.floor() || connection.now >= PLOTTED_MICROS {
                windows.extend([before, connection.window].map(|window| (connection.now as f64 / 1e6, window.floor())));
            }
        }
        let mean = [0, PLOTTED_MICROS].map(|micros| (micros as f64 / 1e6, self.mean_window()));
        Some(Plot {
            title: "The congestion window of one connection that loses packets",
            x: Axis::linear("seconds"),
            y: Axis::linear("window, in packets"),
            series: vec![Series::line("window", windows), Series::line("mean by Mathis's formula", mean)],
        })
    }

    fn figures(&self, _: &[Row], samples: &[Sample]) -> Figures {
        vec![
            ("window_with_loss", mean_of(samples, |sample| sample.window)),
            ("window_with_loss_theory", self.mean_window()),
            ("mbit_with_loss", mean_of(samples, |sample| sample.mbit)),
            ("mbit_with_loss_theory", self.mathis_mbit()),
        ]
    }
}

/// Compares a figure with the nearest value that an approximate theory allows.
fn roughly<F: Uncertain>(figure: Comparison<F>, tolerance: f64) -> Comparison<F> {
    let Comparison { measured, theory } = figure;
    let nearest = measured.value().clamp(theory * (1.0 - tolerance), theory * (1.0 + tolerance));
    measured.against(nearest)
}

/// The same for a theory that is only an upper limit.
fn at_most<F: Uncertain>(figure: Comparison<F>, tolerance: f64) -> Comparison<F> {
    let Comparison { measured, theory } = figure;
    let nearest = measured.value().min(theory * (1.0 + tolerance));
    measured.against(nearest)
}

/// The throughput without the packets' headers.
fn mbit(packets: f64, micros: f64) -> f64 {
    packets * (8 * PAYLOAD_BYTES) as f64 / micros
}

fn packets(kilobytes: f64) -> u64 {
    (whole(kilobytes * 1e3) as u64).div_ceil(PAYLOAD_BYTES)
}

impl LineLab {
    /// The microseconds that a sender's block needs behind old blocks. `delivery` finds that block in a sample.
    fn wait(
        self,
        sender: Sender,
        packets: u64,
        samples: &[Sample],
        delivery: fn(&Sample) -> Delivery,
    ) -> Comparison<Estimate> {
        // The rest of a frame is evenly distributed.
        let variance = ((sender.frame.pow(2) - 1) * self.packet_micros().pow(2)) as f64 / 12.0;
        let micros = Estimate::over(samples, |sample| delivery(sample).micros as f64).with_variance(variance);
        micros.against(self.behind_old_blocks(sender, packets))
    }

    /// The Mbit/s of a connection with loss.
    fn throughput(self, samples: &[Sample]) -> Comparison<Estimate> {
        // Each tooth of the sawtooth is about one independent sample, and deviates by about half of the mean.
        let variance = self.mathis_mbit().powi(2) / LOSSES / 4.0;
        Estimate::over(samples, |sample| sample.mbit).with_variance(variance).against(self.mathis_mbit())
    }

    /// The probability that at least one of this many packets is lost.
    fn risk_of_loss(self, packets: f64) -> f64 {
        1.0 - (1.0 - self.loss).powf(packets)
    }

    fn packet_micros(self) -> u64 {
        PACKET_BITS / u64::from(self.mbit)
    }

    /// M in the formula above, unless flow control allows less.
    fn mean_window(self) -> f64 {
        (1.5 / self.loss.abs()).sqrt().min(WINDOW as f64)
    }

    /// The mean time from one packet to the next: M in a round trip, unless the line is slower.
    fn micros_with_loss(self) -> f64 {
        ((2 * DELAY_MICROS + self.packet_micros()) as f64 / self.mean_window()).max(self.packet_micros() as f64)
    }

    fn mathis_mbit(self) -> f64 {
        mbit(1.0, self.micros_with_loss())
    }

    fn settling_micros(self) -> u64 {
        let packets = if self.loss > 0.0 { LOSSES / self.loss } else { 0.0 };
        let micros = packets.clamp(WARM_UP as f64, MAX_SETTLING_PACKETS) * self.micros_with_loss();
        SLOW_START_MICROS.max(whole(micros) as u64)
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

/// Which block a packet belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    /// Old blocks that were written before the new one.
    Old,
    New,
    /// Old blocks that were written after it.
    Later,
}

#[derive(Clone, Copy, Debug)]
struct Packet {
    content: Content,
    arrives_at: u64,
    is_lost: bool,
    /// Acknowledgements of packets that were sent after this one.
    duplicate_acks: u8,
}

/// A sender with Reno's congestion control. Each acknowledgement names its packet, as with selective acknowledgements
/// (SACK) and in QUIC. Times are in microseconds.
#[derive(Clone)]
struct Connection {
    packet_micros: u64,
    loss: f64,
    random: Random,
    now: u64,
    /// When the router's queue will be empty.
    free_at: u64,
    /// The congestion window, and its size at the end of slow start.
    window: f64,
    threshold: f64,
    /// Packets that arrive until then left before the window last shrank, so they do not change it again.
    recovers_until: u64,
    under_way: VecDeque<Packet>,
    /// Lost packets that wait for room in the window after a timeout.
    timed_out: VecDeque<Content>,
    /// When the last packet of the old blocks, and of the new block, arrives.
    old_arrive_at: u64,
    new_arrives_at: u64,
    /// Sums since the start: packets, and the window over time.
    acknowledged: u64,
    window_micros: f64,
}

impl Connection {
    fn new(packet_micros: u64, loss: f64, threshold: u64, seed: u64) -> Connection {
        Connection {
            packet_micros,
            loss,
            random: Random::new(seed),
            now: 0,
            free_at: 0,
            window: FIRST_WINDOW as f64,
            threshold: threshold as f64,
            recovers_until: 0,
            under_way: VecDeque::new(),
            timed_out: VecDeque::new(),
            old_arrive_at: 0,
            new_arrives_at: 0,
            acknowledged: 0,
            window_micros: 0.0,
        }
    }

    /// Sends the packets that are ahead of a new block, and then the block.
    fn deliver(mut self, ahead: u64, packets: u64, has_own_stream: bool, came_at: u64) -> Delivery {
        (0..ahead).for_each(|_| self.send(Content::Old));
        (0..packets).for_each(|_| self.send(Content::New));
        let without_gap = self.new_arrives_at;
        let is_needed = |content: Content| content == Content::New || (content == Content::Old && !has_own_stream);
        // More old blocks follow, while the gaps are filled.
        while self.under_way.iter().any(|packet| packet.is_lost && is_needed(packet.content))
            || self.timed_out.iter().copied().any(is_needed)
        {
            self.send(Content::Later);
        }
        let complete_at = self.new_arrives_at.max(if has_own_stream { 0 } else { self.old_arrive_at });
        Delivery { micros: complete_at - came_at, is_held_up: complete_at > without_gap }
    }

    /// Sends old blocks until the first acknowledgement after this time.
    fn send_until(&mut self, end: u64) {
        while self.now < end {
            self.fill_window();
            self.wait_for_acknowledgement();
        }
    }

    fn fill_window(&mut self) {
        while self.has_room() {
            self.transmit(Content::Old);
        }
    }

    fn send(&mut self, content: Content) {
        while !self.has_room() {
            self.wait_for_acknowledgement();
        }
        self.transmit(content);
    }

    /// Whether a further packet may leave. Packets that have timed out take the room first.
    fn has_room(&mut self) -> bool {
        while (self.under_way.len() + 1) as f64 <= self.window {
            let Some(content) = self.timed_out.pop_front() else { return true };
            self.transmit(content);
        }
        false
    }

    fn wait_for_acknowledgement(&mut self) {
        let Some(gaps) = self.under_way.iter().position(|packet| !packet.is_lost) else {
            // Nothing will come. After the timeout, slow start begins again with one packet.
            self.advance_to(self.now + TIMEOUT_MICROS);
            self.halve_window();
            self.window = 1.0;
            self.timed_out.extend(self.under_way.drain(..).map(|packet| packet.content));
            return;
        };
        let arrives_at = self.under_way[gaps].arrives_at;
        self.under_way.remove(gaps);
        self.advance_to(arrives_at + DELAY_MICROS);
        self.acknowledged += 1;
        if gaps == 0 && arrives_at > self.recovers_until {
            // Slow start, or congestion avoidance: one packet more for a whole window of acknowledgements.
            let growth = if self.window < self.threshold { 1.0 } else { 1.0 / self.window };
            self.window = (self.window + growth).min(WINDOW as f64);
        }
        self.under_way.range_mut(..gaps).for_each(|packet| packet.duplicate_acks += 1);
        // Fast retransmit.
        while let Some(lost) = self.under_way.pop_front_if(|packet| packet.duplicate_acks >= DUPLICATE_ACKS) {
            if lost.arrives_at > self.recovers_until {
                self.halve_window();
            }
            self.transmit(lost.content);
        }
    }

    fn halve_window(&mut self) {
        self.threshold = (self.window / 2.0).max(2.0);
        self.window = self.threshold;
        self.recovers_until = self.free_at + DELAY_MICROS;
    }

    fn advance_to(&mut self, time: u64) {
        self.window_micros += self.window * (time - self.now) as f64;
        self.now = time;
    }

    fn transmit(&mut self, content: Content) {
        self.free_at = self.free_at.max(self.now) + self.packet_micros;
        let arrives_at = self.free_at + DELAY_MICROS;
        match content {
            Content::Old => self.old_arrive_at = arrives_at,
            Content::New => self.new_arrives_at = arrives_at,
            Content::Later => {}
        }
        let is_lost = happens(self.loss, &mut self.random);
        self.under_way.push_back(Packet { content, arrives_at, is_lost, duplicate_acks: 0 });
    }
}
