//! Measured figures, and how far chance may have moved them.
//!
//! A mean of a few runs is never exactly the theory's. An interval says where the true value lies with a given
//! confidence: the lab fails if the theory is outside.

pub const PRINTED_CONFIDENCE: f64 = 0.95;

/// The confidence of the interval that decides. A lab has several rows and many people run it, so no more than one row
/// in a thousand may fail by chance.
pub const DECIDING_CONFIDENCE: f64 = 0.999;

/// When a row passes that is a mean over independent runs.
pub const RULE: &str = "theory within the 99.9 % interval (Student's t over independent worlds)";

/// A figure that was measured, and is uncertain because of chance.
pub trait Uncertain {
    fn value(&self) -> f64;

    /// Where the true value lies with this confidence.
    fn interval(&self, confidence: f64) -> (f64, f64);

    fn printed(&self) -> (f64, f64) {
        self.interval(PRINTED_CONFIDENCE)
    }

    /// Whether chance explains the distance to the theory, with this confidence.
    fn allows_with(&self, theory: f64, confidence: f64) -> bool;

    fn allows(&self, theory: f64) -> bool {
        self.allows_with(theory, DECIDING_CONFIDENCE)
    }

    /// Puts the figure beside its theory, for [`all_allow`].
    fn against(self, theory: f64) -> Comparison<Self>
    where
        Self: Sized,
    {
        Comparison { theory, measured: self }
    }
}

/// A measured figure, and the value that its theory predicts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Comparison<Figure: ?Sized> {
    pub theory: f64,
    /// The last field, so that figures of different types fit in one list as `&Comparison<dyn Uncertain>`.
    pub measured: Figure,
}

/// Whether every figure of a row agrees with its theory. Together the figures fail by chance as seldom as a single one,
/// so each gets a wider interval (Bonferroni's correction).
pub fn all_allow(figures: &[&Comparison<dyn Uncertain>]) -> bool {
    let confidence = 1.0 - (1.0 - DECIDING_CONFIDENCE) / figures.len() as f64;
    figures.iter().all(|figure| figure.measured.allows_with(figure.theory, confidence))
}

/// The mean of one figure of each sample, if no interval is needed.
pub(crate) fn mean_of<S>(samples: &[S], figure: impl Fn(&S) -> f64) -> f64 {
    Estimate::over(samples, figure).mean
}

/// A mean of independent samples.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    pub mean: f64,
    /// The standard error of the mean.
    pub error: f64,
    /// The standard error that the theory expects: see [`Estimate::with_variance`].
    expected_error: f64,
    pub samples: usize,
}

impl Estimate {
    pub fn of(samples: &[f64]) -> Estimate {
        let count = samples.len() as f64;
        let mean = samples.iter().sum::<f64>() / count;
        let squares: f64 = samples.iter().map(|sample| (sample - mean) * (sample - mean)).sum();
        let error = if samples.len() > 1 { (squares / (count - 1.0) / count).sqrt() } else { f64::INFINITY };
        Estimate { mean, error, expected_error: 0.0, samples: samples.len() }
    }

    /// The mean of one figure of each sample.
    pub fn over<S>(samples: &[S], figure: impl Fn(&S) -> f64) -> Estimate {
        Estimate::of(&samples.iter().map(figure).collect::<Vec<_>>())
    }

    /// Adds what is known about the variance of one sample. Every figure that comes from counting needs this: a few
    /// counts are often equal, or lack the rare large one. They then seem to vary less than they do, and Student's
    /// interval alone would refute a true theory.
    pub fn with_variance(self, variance: f64) -> Estimate {
        Estimate { expected_error: (variance.max(0.0) / self.samples as f64).sqrt(), ..self }
    }

    fn reach(&self, error: f64, confidence: f64) -> f64 {
        error * student(confidence, self.samples.saturating_sub(1))
    }
}

impl Uncertain for Estimate {
    fn value(&self) -> f64 {
        self.mean
    }

    /// Student's, for samples that are normally distributed.
    fn interval(&self, confidence: f64) -> (f64, f64) {
        // Equal samples have no error but that of rounding.
        let are_equal = self.error < 1e-6 * self.expected_error;
        let reach = self.reach(if are_equal { self.expected_error } else { self.error }, confidence);
        (self.mean - reach, self.mean + reach)
    }

    fn allows_with(&self, theory: f64, confidence: f64) -> bool {
        (theory - self.mean).abs() <= self.reach(self.error.max(self.expected_error), confidence)
    }
}

/// How many of some independent trials succeeded. Without trials nothing is known: every theory fits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Share {
    pub hits: usize,
    pub trials: usize,
}

impl Share {
    /// Counts the samples for which something is true.
    pub fn over<S>(samples: &[S], is_hit: impl Fn(&S) -> bool) -> Share {
        Share { hits: samples.iter().filter(|sample| is_hit(sample)).count(), trials: samples.len() }
    }

    /// Adds up one share of each sample.
    pub fn total<S>(samples: &[S], share: impl Fn(&S) -> Share) -> Share {
        let hits = samples.iter().map(|sample| share(sample).hits).sum();
        Share { hits, trials: samples.iter().map(|sample| share(sample).trials).sum() }
    }

    pub fn count(&mut self, is_hit: bool) {
        self.hits += usize::from(is_hit);
        self.trials += 1;
    }

    /// Whether the theory makes neither this number of hits or more, nor this number or fewer, too improbable. This is
    /// the binomial distribution itself, with [`DECIDING_CONFIDENCE`]. It also holds for few trials, for which an
    /// interval is too narrow on one side.
    pub fn is_credible(&self, theory: f64) -> bool {
        self.is_credible_with(theory, DECIDING_CONFIDENCE)
    }

    fn is_credible_with(&self, theory: f64, confidence: f64) -> bool {
        if theory <= 0.0 || theory >= 1.0 {
            return self.hits == if theory <= 0.0 { 0 } else { self.trials };
        }
        let odds = (theory / (1.0 - theory)).ln();
        let mut log = self.trials as f64 * (1.0 - theory).ln();
        let (mut fewer, mut more) = (0.0, 0.0);
        for hits in 0..=self.trials {
            let probability = log.exp();
            fewer += if hits <= self.hits { probability } else { 0.0 };
            more += if hits >= self.hits { probability } else { 0.0 };
            log += odds + ((self.trials - hits) as f64 / (hits + 1) as f64).ln();
        }
        fewer.min(more) >= (1.0 - confidence) / 2.0
    }
}

impl Uncertain for Share {
    fn value(&self) -> f64 {
        if self.trials == 0 { 0.0 } else { self.hits as f64 / self.trials as f64 }
    }

    /// One hit is outside of the interval if far less than one was expected, although it may be no surprise.
    fn allows_with(&self, theory: f64, confidence: f64) -> bool {
        let (low, high) = self.interval(confidence);
        (low..=high).contains(&theory) || self.is_credible_with(theory, confidence)
    }

    /// The score interval (E. B. Wilson, "Probable inference, the law of succession, and statistical inference", 1927),
    /// which is good near 0 and 1 too.
    fn interval(&self, confidence: f64) -> (f64, f64) {
        if self.trials == 0 {
            return (0.0, 1.0);
        }
        let (trials, share) = (self.trials as f64, self.value());
        // Student's t with very many degrees of freedom is the normal distribution.
        let squared = student(confidence, 2_000).powi(2) / trials;
        let middle = (share + squared / 2.0) / (1.0 + squared);
        let reach = (share * (1.0 - share) * squared + squared * squared / 4.0).sqrt() / (1.0 + squared);
        // At the ends both terms are equal except for the last bit.
        let low = if self.hits == 0 { 0.0 } else { (middle - reach).max(0.0) };
        let high = if self.hits == self.trials { 1.0 } else { (middle + reach).min(1.0) };
        (low, high)
    }
}

/// How many standard errors Student's t distribution stays within, with this confidence and this many degrees of
/// freedom.
pub fn student(confidence: f64, freedom: usize) -> f64 {
    if freedom == 0 {
        return f64::INFINITY;
    }
    let (mut low, mut high) = (0.0, 1e4);
    for _ in 0..80 {
        let middle = (low + high) / 2.0;
        if within(middle, freedom) < confidence {
            low = middle;
        } else {
            high = middle;
        }
    }
    (low + high) / 2.0
}

/// The probability that |t| is at most this: with the angle θ = atan(t/√ν), a finite sum (Abramowitz and Stegun 26.7.3
/// and 26.7.4).
fn within(t: f64, freedom: usize) -> f64 {
    let angle = (t / (freedom as f64).sqrt()).atan();
    let (sine, cosine) = angle.sin_cos();
    let odd = freedom % 2 == 1;
    if freedom == 1 {
        return 2.0 * angle / core::f64::consts::PI;
    }
    let mut term = if odd { cosine } else { 1.0 };
    let mut sum = term;
    let mut next = if odd { 3 } else { 2 };
    while next < freedom {
        term *= cosine * cosine * (next - 1) as f64 / next as f64;
        sum += term;
        next += 2;
    }
    if odd { 2.0 / core::f64::consts::PI * (angle + sine * sum) } else { sine * sum }
}
