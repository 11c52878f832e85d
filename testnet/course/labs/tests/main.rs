//! The commands around the labs, and the worksheets. The labs themselves run in `tests/system`.

mod all;
mod measure;
mod plot;
mod timings;
mod worksheet;
mod worlds;
