//! Labs that somebody watches: they measure a little at a time, and the figures approach the theory's curve while more
//! is measured.
//!
//! Each lab here asks the same question as the one of the same name, with the same experiment and the same theory. One
//! value can be set, for which a page shows a slider. A part takes about a tenth of a second in a browser, so that the
//! page never waits for long.

use tally_testnet_core::attack::formula::{Race, Rule};

use crate::lab::{About, Effort, Estimate, Lab, Point, Run, Series, Uncertain, whole};
use crate::simulated::double_spend::{DoubleSpend, nakamoto};
use crate::simulated::latency::{self, Latency};
use crate::simulated::partition::{self, Partition};
use crate::simulated::selfish::{self, Selfish};

/// After this many parts the intervals are narrower than a dot on the screen.
pub const MAX_PARTS: usize = 2_000;

/// In one part: races for each number of confirmations, blocks for each share of the hash rate, and blocks.
const RACES: u64 = 2_000;
const SELFISH_BLOCKS: u64 = 40_000;
const LATENCY_BLOCKS: u64 = 60;

const CONFIRMATIONS: u32 = 10;
const POOL_SHARES: [f64; 9] = [0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45];

/// The value that can be set.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Setting {
    pub name: &'static str,
    pub label: &'static str,
    pub least: f64,
    pub most: f64,
    pub step: f64,
    /// What most people want to see first.
    pub usual: f64,
}

/// The labs, in the order of a menu.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    DoubleSpend,
    Selfish,
    Latency,
    Partition,
}

/// What a page needs of a lab.
struct Watched {
    about: About,
    setting: Setting,
    /// Where it is measured, on the x-axis.
    places: Vec<f64>,
    /// Whether a part measures all places. Worlds with real nodes take so long that a part measures only one.
    is_quick: bool,
    /// The theory's curve for a value of the setting, and others to compare it with.
    theory: fn(f64) -> Vec<Series>,
    /// What one run finds with a value of the setting, at one of the places.
    sample: fn(f64, f64, Run) -> f64,
}

impl Question {
    pub const ALL: [Question; 4] = [Question::DoubleSpend, Question::Selfish, Question::Latency, Question::Partition];

    pub fn named(name: &str) -> Option<Question> {
        Question::ALL.into_iter().find(|question| question.about().lab == name)
    }

    pub fn about(self) -> About {
        self.watched().about
    }

    pub fn setting(self) -> Setting {
        self.watched().setting
    }

    fn watched(self) -> Watched {
        match self {
            Question::DoubleSpend => watch_double_spend(),
            Question::Selfish => watch_selfish(),
            Question::Latency => watch_latency(),
            Question::Partition => watch_partition(),
        }
    }
}

fn watch_double_spend() -> Watched {
    const fn race(share: f64) -> Race {
        Race { share, rule: Rule::Strict, premined: 0 }
    }
    let label = "the attacker's share of the hash rate";
    Watched {
        about: DoubleSpend::ABOUT,
        setting: Setting { name: "share", label, least: 0.05, most: 0.45, step: 0.05, usual: 0.3 },
        places: (1..=CONFIRMATIONS).map(f64::from).collect(),
        is_quick: true,
        theory: |share| {
            let places = || (0..=CONFIRMATIONS).map(|z| (z, f64::from(z)));
            vec![
                Series::line("theory", places().map(|(z, x)| (x, race(share).success(z)))),
                Series::line("Nakamoto 2008", places().map(|(z, x)| (x, nakamoto(share, z)))),
            ]
        },
        sample: |share, confirmations, run| {
            let confirmations = rounded(confirmations);
            DoubleSpend { race: race(share), trials: RACES }.experiment(&confirmations, run).value()
        },
    }
}

fn watch_selfish() -> Watched {
    let label = "the share of the others that mines on the pool's block in a tie";
    Watched {
        about: Selfish::ABOUT,
        setting: Setting { name: "gamma", label, least: 0.0, most: 1.0, step: 0.1, usual: 0.0 },
        places: POOL_SHARES.to_vec(),
        is_quick: true,
        theory: |gamma| selfish::curves(gamma).into(),
        sample: |gamma, share, run| Selfish { gamma, blocks: SELFISH_BLOCKS }.experiment(&share, run),
    }
}

fn watch_latency() -> Watched {
    let x = |ratio: u64| ratio as f64 / 1_000.0;
    Watched {
        about: Latency::ABOUT,
        setting: Setting { name: "miners", label: "equal miners", least: 2.0, most: 30.0, step: 1.0, usual: 20.0 },
        places: latency::DELAYS_PER_MILLE.map(x).to_vec(),
        is_quick: false,
        theory: |miners| latency::curves(whole(miners.round())).into(),
        sample: |miners, ratio, run| {
            let delay_per_mille = rounded(ratio * 1_000.0).into();
            latency::lost(whole(miners.round()), delay_per_mille, LATENCY_BLOCKS, run.seed)
        },
    }
}

fn watch_partition() -> Watched {
    let label = "miners on the larger side, out of ten";
    Watched {
        about: Partition::ABOUT,
        setting: Setting { name: "majority", label, least: 5.0, most: 9.0, step: 1.0, usual: 7.0 },
        places: partition::LENGTHS.map(f64::from).to_vec(),
        is_quick: false,
        theory: |majority| {
            let lost = |length| partition::blocks_lost(whole(majority.round()), length).mean;
            vec![Series::curve("theory", Partition::ABOUT.x, 0.0, 45.0, lost)]
        },
        sample: |majority, length, run| {
            partition::split(whole(majority.round()), rounded(length), run.seed).blocks_lost.into()
        },
    }
}

/// The whole number that a value on the x-axis stands for.
fn rounded(x: f64) -> u32 {
    u32::try_from(whole(x.round())).unwrap_or(u32::MAX)
}

/// A place on the x-axis, with a sample from each part that measured there.
#[derive(Clone, Debug)]
struct Place {
    x: f64,
    samples: Vec<f64>,
}

impl Place {
    fn point(&self) -> Point {
        let mean = Estimate::of(&self.samples);
        // One sample says nothing about how far chance may have moved it.
        let interval = (self.samples.len() > 1).then(|| mean.printed());
        Point { x: self.x, y: mean.value(), interval }
    }
}

#[derive(Clone, Debug)]
pub struct LiveLab {
    pub question: Question,
    /// The chosen value of [`Question::setting`].
    pub value: f64,
    effort: Effort,
    places: Vec<Place>,
    parts: usize,
}

impl LiveLab {
    /// A lab in which nothing has been measured yet. A value outside the setting's limits becomes the nearest limit.
    pub fn new(question: Question, value: f64, seed: u64) -> LiveLab {
        let Watched { setting: Setting { least, most, usual, .. }, places, .. } = question.watched();
        let value = if value.is_nan() { usual } else { value.clamp(least, most) };
        LiveLab {
            question,
            value,
            effort: Effort { seed, worlds: 1 },
            places: places.into_iter().map(|x| Place { x, samples: Vec::new() }).collect(),
            parts: 0,
        }
    }

    pub fn parts(&self) -> usize {
        self.parts
    }

    pub fn theory(&self) -> Vec<Series> {
        (self.question.watched().theory)(self.value)
    }

    pub fn measure(&mut self) {
        let Watched { is_quick, sample, .. } = self.question.watched();
        let count = self.places.len();
        let indices = if is_quick { 0..count } else { self.parts % count..self.parts % count + 1 };

        for index in indices {
            let run = self.effort.run(self.parts * count + index);
            let place = &mut self.places[index];
            place.samples.push(sample(self.value, place.x, run));
        }
        self.parts += 1;
    }

    /// The means of all samples so far, with intervals. Places without a sample are left out.
    pub fn measured(&self) -> Series {
        let known = self.places.iter().filter(|place| !place.samples.is_empty());
        Series { name: "measured", points: known.map(Place::point).collect(), is_line: false }
    }
}
