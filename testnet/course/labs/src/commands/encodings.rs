//! `testnet lab encodings`: adds the speed to what [`crate::simulated::encodings`] finds, and draws the bytes as
//! strips.

use std::collections::BTreeSet;
use std::hint::black_box;
use std::ops::Range;

use clap::Args as ClapArgs;
use tally_net::files::Error;
use tally_primitives::hash::sha256d;
use tally_primitives::transaction::Transaction;

use super::measure::{OutputArgs, on_all_cores};
use super::plot::{self, COLOURS, GREY, HEIGHT, WIDTH};
use super::timings::seconds_each;
use crate::lab::{Drawing, LabReport, Row};
use crate::simulated::encodings::{Encoding, NewField, compressed_size, random_parts, usual_payment};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet lab encodings
  testnet lab encodings --seed 7 --json     another payment")]
pub struct EncodingsArgs {
    /// Seed of the payment's coin, amount and recipient
    #[arg(long, value_name = "S", default_value_t = 1)]
    pub seed: u64,
    #[command(flatten)]
    pub output: OutputArgs,
}

const TITLE: &str = "One payment in four formats. Marks: where one change gives a second encoding";

/// A payment in one format.
struct Written {
    encoding: Encoding,
    bytes: Vec<u8>,
    /// The other encodings that the format allows.
    others: BTreeSet<Vec<u8>>,
    /// How many others the library accepts.
    accepted: usize,
}

pub(super) fn run(args: &EncodingsArgs) -> Result<(), Error> {
    args.output.check()?;
    let payment = usual_payment(args.seed);
    let all: Vec<Written> = on_all_cores("encodings", Encoding::ALL.len(), args.output.json, |index| {
        Written::new(Encoding::ALL[index], &payment)
    });

    let random: usize = random_parts(&payment).iter().map(|(_, part)| part.len()).sum();
    let report = LabReport {
        lab: "encodings",
        seed: args.seed,
        parameter: "encoding",
        quantity: "encodings of one payment that the format allows, found by small changes of its bytes",
        rule: "Tallystick's format has one encoding, each of the others has more, and every format reads back the payment that it wrote".to_owned(),
        rows: all.iter().map(|written| written.row(&payment)).collect(),
        figures: vec![("random_bytes", random as f64)],
        drawing: Drawing::Svg(draw(&all, &payment)),
    };
    let examples: Vec<String> = all.iter().filter_map(Written::example).collect();
    args.output.finish_with(&report, &examples)
}

/// The time that some work takes, in whole nanoseconds.
fn nanoseconds<T>(work: impl FnMut() -> T) -> f64 {
    (seconds_each(100, work) * 1e9).round()
}

impl Written {
    fn new(encoding: Encoding, payment: &Transaction) -> Written {
        let bytes = encoding.write(payment);

        let mut others = encoding.accepted_changes(payment);
        let accepted = others.len();
        others.retain(|other| encoding.is_same_value(&bytes, other));

        Written { encoding, bytes, others, accepted }
    }

    fn row(&self, payment: &Transaction) -> Row {
        let Written { encoding, bytes, others, accepted } = self;
        let is_ours = *encoding == Encoding::Tallystick;
        let theory = if is_ours { 1.0 } else { f64::INFINITY };

        let has_one_encoding = others.is_empty();
        let count_fits = if is_ours { has_one_encoding } else { !has_one_encoding };
        let reads_back = encoding.read(bytes).as_ref() == Some(payment);

        Row::named_exact(encoding.name(), 1.0 + others.len() as f64, theory, count_fits && reads_back).with([
            ("library_accepts", 1.0 + *accepted as f64),
            ("bytes", bytes.len() as f64),
            ("compressed", compressed_size(bytes) as f64),
            ("write_ns", nanoseconds(|| encoding.write(black_box(payment)))),
            ("read_ns", nanoseconds(|| encoding.read(black_box(bytes)))),
            ("skips_a_new_field", f64::from(encoding.read_new_field(payment) == NewField::Dropped)),
        ])
    }

    /// The first byte at which another encoding differs.
    fn difference(&self, other: &[u8]) -> usize {
        self.bytes.iter().zip(other).take_while(|(own, other)| own == other).count()
    }

    /// One of the encodings that only add bytes, and the hashes of both.
    fn example(&self) -> Option<String> {
        let other = self.others.iter().find(|other| other.len() > self.bytes.len())?;
        let at = self.difference(other);
        let added = hex::encode(&other[at..at + other.len() - self.bytes.len()]);
        let [old, new] = [&self.bytes, other].map(|bytes| hex::encode(&sha256d(bytes)[..4]));
        Some(format!(
            "{}: add {added} after {at} bytes, and the same payment has the hash {new}… instead of {old}…",
            self.encoding.name()
        ))
    }

    /// Where a part of the payment stands: as it is, or in hex.
    fn find(&self, part: &[u8]) -> Option<Range<usize>> {
        [part.to_vec(), hex::encode(part).into_bytes()].into_iter().find_map(|wanted| {
            let start = self.bytes.windows(wanted.len()).position(|window| window == wanted)?;
            Some(start..start + wanted.len())
        })
    }
}

fn draw(all: &[Written], payment: &Transaction) -> String {
    let (left, parts) = (70.0, random_parts(payment));
    let longest = all.iter().map(|written| written.bytes.len()).max().unwrap_or(1);
    let width = |bytes: usize| bytes as f64 * (WIDTH - left - 20.0) / longest as f64;
    // The last parts are the locks, which share a colour.
    let colour = |number: usize| COLOURS[number.min(COLOURS.len() - 1)];
    let mut svg = plot::begin(TITLE);
    for (place, written) in all.iter().enumerate() {
        let top = 80.0 + 85.0 * place as f64;
        let found = if written.others.is_empty() {
            "one encoding".to_owned()
        } else {
            format!("{} encodings found", written.others.len() + 1)
        };
        plot::text(
            &mut svg,
            (left, top - 8.0),
            "start",
            &format!("{}: {} bytes, {found}", written.encoding.name(), written.bytes.len()),
        );
        plot::rectangle(&mut svg, (left, top), (width(written.bytes.len()), 30.0), GREY);
        for (number, range) in
            parts.iter().enumerate().filter_map(|(number, (_, part))| Some((number, written.find(part)?)))
        {
            plot::rectangle(&mut svg, (left + width(range.start), top), (width(range.len()), 30.0), colour(number));
        }
        for at in written.others.iter().map(|other| written.difference(other)).collect::<BTreeSet<usize>>() {
            plot::rectangle(&mut svg, (left + width(at), top + 33.0), (1.5, 9.0), "#e03131");
        }
    }
    let named = parts.iter().take(COLOURS.len()).enumerate().map(|(number, (name, _))| (*name, colour(number)));
    for (number, (name, colour)) in named.chain([("numbers, lengths, names", GREY)]).enumerate() {
        let left = left + 100.0 * number as f64;
        plot::rectangle(&mut svg, (left, HEIGHT - 32.0), (14.0, 14.0), colour);
        plot::text(&mut svg, (left + 20.0, HEIGHT - 20.0), "start", name);
    }
    svg + "</svg>\n"
}
