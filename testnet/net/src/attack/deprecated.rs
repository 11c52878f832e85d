//! Aliases and wrappers that keep released names working. The attack uses none of them.

#![expect(deprecated, reason = "these items name each other")]

use super::{AttackContext, AttackNetworkConfig, AttackReporter, Outcome};
use crate::files::{Error, Layout};
use crate::network::Programs;
use crate::terminal::Interrupts;
use crate::testnet::Testnet;

#[deprecated(note = "the type is `AttackNetworkConfig`")]
pub type Make = AttackNetworkConfig;

#[deprecated(note = "the type is `AttackReporter`")]
pub type Record<'a> = AttackReporter<'a>;

#[deprecated(note = "the type is `AttackContext`")]
pub type Setting<'a> = AttackContext<'a>;

#[deprecated(note = "the function is `attack::run`")]
pub fn run(setting: Setting<'_>) -> Result<Outcome, Error> {
    super::run(setting)
}

#[deprecated(note = "`AttackNetworkConfig::start` returns a `Testnet`")]
pub struct OwnNetwork {
    pub layout: Layout,
    testnet: Testnet,
}

impl OwnNetwork {
    pub fn start(make: &Make, keep: bool, programs: &Programs, interrupts: &Interrupts) -> Result<OwnNetwork, Error> {
        let testnet = make.start(keep, programs, interrupts)?;
        Ok(OwnNetwork { layout: testnet.layout.clone(), testnet })
    }

    pub fn check(&mut self) -> Result<(), Error> {
        self.testnet.supervisor().check(None)
    }
}
