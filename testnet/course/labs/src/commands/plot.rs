//! The plots of the labs: lines for theories, dots with intervals for measurements. There is no background, so all
//! colours must be readable on white and on black.

use std::fmt::Write;

use maud::Render;

use crate::lab::{Axis, Plot, Point, Series};

pub const WIDTH: f64 = 720.0;
pub const HEIGHT: f64 = 440.0;
const LEFT: f64 = 70.0;
const RIGHT: f64 = 20.0;
const TOP: f64 = 40.0;
const BOTTOM: f64 = 56.0;
const LEGEND_LINE: f64 = 18.0;

/// Axes, grid and text.
pub const GREY: &str = "#808080";
pub const COLOURS: [&str; 4] = ["#1f8fd6", "#d9702b", "#2f9e5b", "#a05fc4"];

/// Marks are 1, 2 or 5 times a power of ten apart.
const STEPS: [f64; 3] = [1.0, 2.0, 5.0];
const MARKS: f64 = 6.0;

/// Converts values to positions in the drawing.
pub struct Scale {
    axis: Axis,
    low: f64,
    high: f64,
    from: f64,
    to: f64,
}

impl Scale {
    pub fn new(axis: Axis, values: impl Iterator<Item = f64>, from: f64, to: f64) -> Scale {
        let usable = values.filter(|value| value.is_finite() && (!axis.logarithmic || *value > 0.0));
        let (low, high) = usable.fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), v| (low.min(v), high.max(v)));
        let (low, high) = if low > high { (0.1, 1.0) } else { (low, high) };
        // Linear axes start at zero. There is a little space above the highest value.
        let (low, high) = if axis.logarithmic { (low * 0.8, high * 1.25) } else { (low.min(0.0), high * 1.05) };
        let high = if high > low { high } else { low + 1.0 };
        Scale { axis, low, high, from, to }
    }

    /// The position of a value. A value outside of the axis is drawn at its end.
    pub fn place(&self, value: f64) -> f64 {
        let part = if self.axis.logarithmic {
            (value.max(self.low) / self.low).ln() / (self.high / self.low).ln()
        } else {
            (value - self.low) / (self.high - self.low)
        };
        self.from + part.clamp(0.0, 1.0) * (self.to - self.from)
    }

    #[expect(clippy::cast_possible_truncation, reason = "a cast from f64 saturates, and an axis has few marks")]
    pub fn marks(&self) -> Vec<f64> {
        if self.axis.logarithmic {
            let tens = (self.low.log10().floor() as i32)..=(self.high.log10().ceil() as i32);
            let all = tens.flat_map(|exponent| STEPS.map(|step| step * 10f64.powi(exponent)));
            return all.filter(|mark| (self.low..=self.high).contains(mark)).collect();
        }
        let rough = (self.high - self.low) / MARKS;
        let ten = 10f64.powf(rough.log10().floor());
        let step = STEPS.into_iter().map(|step| step * ten).find(|step| *step >= rough).unwrap_or(10.0 * ten);
        let first = (self.low / step).ceil() as i64;
        let last = (self.high / step).floor() as i64;
        (first..=last).map(|number| number as f64 * step).collect()
    }
}

/// One or two plots, the second below the first.
pub fn draw(plots: &[Plot]) -> String {
    let titles: Vec<&str> = plots.iter().map(|plot| plot.title).collect();
    let mut svg = titled_opening(plots.len(), &titles.join(". "));
    for (place, plot) in plots.iter().enumerate() {
        let _ = writeln!(svg, "<g transform=\"translate(0 {})\">\n{}</g>", HEIGHT * place as f64, draw_one(plot));
    }
    svg + "</svg>\n"
}

fn draw_one(plot: &Plot) -> String {
    let points = || plot.series.iter().flat_map(|series| &series.points);
    let heights = points().flat_map(|point| [Some(point.y), point.interval.map(|(_, high)| high)]).flatten();
    let x = Scale::new(plot.x, points().map(|point| point.x), LEFT, WIDTH - RIGHT);
    let y = Scale::new(plot.y, heights, HEIGHT - BOTTOM, TOP);
    let mut svg = heading(plot.title);
    axes(&mut svg, &x, &y);
    let legend_top = legend_top(plot, &x, &y);
    for (number, series) in plot.series.iter().enumerate() {
        let colour = COLOURS[number % COLOURS.len()];
        if series.is_line {
            line(&mut svg, series, &x, &y, colour);
        } else {
            series.points.iter().for_each(|point| dot(&mut svg, point, &x, &y, colour));
        }
        legend(&mut svg, legend_top + LEGEND_LINE * number as f64, series, colour);
    }
    svg
}

/// A figure with its name, for [`draw_bars`].
pub struct Bar {
    pub name: String,
    /// From 0 to 1.
    pub length: f64,
    /// The figure as text.
    pub label: String,
    pub colour: &'static str,
}

/// Bars below each other. Each mark of the axis has its place, from 0 to 1, and its text.
pub fn draw_bars(title: &str, bars: &[Bar], marks: &[(f64, &str)]) -> String {
    let (left, bottom) = (290.0, HEIGHT - 30.0);
    let place = |part: f64| left + part.clamp(0.0, 1.0) * (WIDTH - 70.0 - left);
    let mut svg = begin(title);
    for (part, mark) in marks {
        rule(&mut svg, (place(*part), TOP), (place(*part), bottom), 0.25);
        text(&mut svg, (place(*part), bottom + 18.0), "middle", mark);
    }
    let step = (bottom - TOP) / bars.len() as f64;
    for (number, bar) in bars.iter().enumerate() {
        let middle = TOP + step * (number as f64 + 0.5);
        text(&mut svg, (left - 8.0, middle + 4.0), "end", &bar.name);
        rectangle(&mut svg, (left, middle - 8.0), (place(bar.length) - left + 1.0, 16.0), bar.colour);
        text(&mut svg, (place(bar.length) + 7.0, middle + 4.0), "start", &bar.label);
    }
    svg + "</svg>\n"
}

/// The start of a drawing, up to its title.
pub fn begin(title: &str) -> String {
    titled_opening(1, title) + &heading(title)
}

fn heading(title: &str) -> String {
    let mut svg = String::new();
    text(&mut svg, (LEFT, TOP - 18.0), "start", title);
    svg
}

pub fn rectangle(svg: &mut String, (left, top): (f64, f64), (width, height): (f64, f64), colour: &str) {
    let _ = writeln!(svg, "<path d=\"M{left:.1} {top:.1}h{width:.1}v{height}H{left:.1}z\" fill=\"{colour}\"/>");
}

/// Whether a file holds a drawing of this module.
pub fn is_drawing(content: &[u8]) -> bool {
    (1..=2).any(|plots| content.starts_with(opening(plots).as_bytes()))
}

/// The start of every drawing.
fn opening(plots: usize) -> String {
    let height = HEIGHT * plots as f64;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" \
         font-family=\"sans-serif\" font-size=\"13\" fill=\"{GREY}\">\n<title>"
    )
}

fn titled_opening(plots: usize, title: &str) -> String {
    format!("{}{}</title>\n", opening(plots), title.render().into_string())
}

fn axes(svg: &mut String, x: &Scale, y: &Scale) {
    for mark in x.marks() {
        let at = x.place(mark);
        rule(svg, (at, y.from), (at, y.to), 0.25);
        text(svg, (at, y.from + 18.0), "middle", &label(mark));
    }
    for mark in y.marks() {
        let at = y.place(mark);
        rule(svg, (x.from, at), (x.to, at), 0.25);
        text(svg, (x.from - 8.0, at + 4.0), "end", &label(mark));
    }
    rule(svg, (x.from, y.from), (x.to, y.from), 1.0);
    rule(svg, (x.from, y.from), (x.from, y.to), 1.0);
    text(svg, ((x.from + x.to) / 2.0, HEIGHT - 14.0), "middle", x.axis.label);
    let middle = (y.from + y.to) / 2.0;
    let _ = writeln!(
        svg,
        "<text x=\"18\" y=\"{middle:.1}\" text-anchor=\"middle\" transform=\"rotate(-90 18 {middle:.1})\">{}</text>",
        y.axis.label.render().into_string()
    );
}

fn line(svg: &mut String, series: &Series, x: &Scale, y: &Scale, colour: &str) {
    let places: Vec<String> =
        series.points.iter().map(|point| format!("{:.1},{:.1}", x.place(point.x), y.place(point.y))).collect();
    let _ = writeln!(
        svg,
        "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"1.5\"/>",
        places.join(" ")
    );
}

fn dot(svg: &mut String, point: &Point, x: &Scale, y: &Scale, colour: &str) {
    let (left, top) = (x.place(point.x), y.place(point.y));
    if let Some((low, high)) = point.interval {
        let (low, high) = (y.place(low), y.place(high));
        let _ = writeln!(
            svg,
            "<path d=\"M{left:.1} {low:.1}V{high:.1}M{:.1} {low:.1}h8M{:.1} {high:.1}h8\" stroke=\"{colour}\"/>",
            left - 4.0,
            left - 4.0
        );
    }
    let _ = writeln!(svg, "<circle cx=\"{left:.1}\" cy=\"{top:.1}\" r=\"3.5\" fill=\"{colour}\"/>");
}

/// The legend is in the upper left corner, unless it covers fewer points in the lower one.
fn legend_top(plot: &Plot, x: &Scale, y: &Scale) -> f64 {
    let height = LEGEND_LINE * plot.series.len() as f64;
    let covered = |top: f64| {
        let left = plot.series.iter().flat_map(|series| &series.points).filter(|point| x.place(point.x) < WIDTH / 2.0);
        left.filter(|point| (top - LEGEND_LINE..top + height).contains(&y.place(point.y))).count()
    };
    let (upper, lower) = (TOP + 12.0, HEIGHT - BOTTOM - height);
    if covered(lower) < covered(upper) { lower } else { upper }
}

fn legend(svg: &mut String, top: f64, series: &Series, colour: &str) {
    let left = LEFT + 16.0;
    if series.is_line {
        let _ = writeln!(svg, "<path d=\"M{left} {top}h22\" stroke=\"{colour}\" stroke-width=\"1.5\"/>");
    } else {
        let _ = writeln!(svg, "<circle cx=\"{}\" cy=\"{top}\" r=\"3.5\" fill=\"{colour}\"/>", left + 11.0);
    }
    text(svg, (left + 30.0, top + 4.0), "start", series.name);
}

fn rule(svg: &mut String, from: (f64, f64), to: (f64, f64), opacity: f64) {
    let _ = writeln!(
        svg,
        "<path d=\"M{:.1} {:.1}L{:.1} {:.1}\" stroke=\"{GREY}\" stroke-opacity=\"{opacity}\"/>",
        from.0, from.1, to.0, to.1
    );
}

pub fn text(svg: &mut String, at: (f64, f64), anchor: &str, text: &str) {
    let escaped = text.render().into_string();
    let _ = writeln!(svg, "<text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"{anchor}\">{escaped}</text>", at.0, at.1);
}

/// Without the digits that come from rounding errors.
fn label(value: f64) -> String {
    let rounded = (value * 1e6).round() / 1e6;
    format!("{rounded}")
}
