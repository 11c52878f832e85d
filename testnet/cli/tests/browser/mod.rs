//! The control room in a real browser (Chromium without a window), with a real network. What the page shows is compared with what the nodes answer by RPC.
//!
//! Without a browser these tests are skipped with a message. With `TALLY_REQUIRE_BROWSER=1`, as in `.ci/run`, they fail instead.

mod attack;
mod blocks;
mod class;
mod explorer;
mod first;
mod languages;
mod lecture;
mod measure;
mod missions;
mod payments;
mod room;
mod rules;
mod scenes;
mod screens;
mod sight;
mod stage;
mod tabs;
mod tales;
mod webdriver;
