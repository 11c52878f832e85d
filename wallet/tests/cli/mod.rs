//! The real program against an imitated node: what it prints, what it sends, and how it fails.

mod bad_input;
mod changes;
mod crashes;
mod files;
mod first_hour;
mod gaps;
mod gone;
mod http;
mod keys;
mod labels;
mod mempool;
mod mishaps;
mod names;
mod neighbours;
mod node;
mod nodes;
mod payments;
mod policies;
mod records;
mod replacing;
mod run;
mod safety;
mod saved;
mod sweeping;
mod waiting;
mod way_out;
