//! The control room in a real browser (Chromium without a window), with a real network. What the page shows is compared with what the nodes answer by RPC.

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
mod presses;
mod room;
mod rules;
mod scenes;
mod screens;
mod stage;
mod tabs;
mod tales;
mod views;
