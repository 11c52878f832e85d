//! Stops the race: for Enter, for the page, and before the attacker pays, publishes or gives up.
//!
//! The odds assume that publishing takes no time, and that nobody stops to read. Without a pause, the attacker could
//! lose after she has won, and the bill would miss blocks.
//!
//! While the attack holds `pause.lock`, the network's [owner](crate::owner) pauses the honest miners. This needs no
//! control room, and the system frees the lock if the attack is killed. The attack pauses the attacker's miner itself,
//! within milliseconds of the others. Mining has no memory, so the length of a pause favours neither side.

use std::time::{Duration, Instant};

use tally_process::files::{FileLock, open_lock_file};
use tally_testnet_core::attack::Phase;
use tally_testnet_core::state::Mining;

use super::{AttackContext, POLL_EVERY, Race};
use crate::files::{Error, Kind, Layout};
use crate::network::State;

/// After this time, the race goes on without a pause. For the end of a pause, it warns and keeps waiting.
const OWNER_LIMIT: Duration = Duration::from_secs(10);

/// Short, because in this time only one side mines.
const LOOK_EVERY: Duration = Duration::from_millis(5);

/// If no tip has changed for this time, the miners have submitted their last blocks.
const QUIET: Duration = Duration::from_millis(200);

/// How long those may take to reach all nodes. Across a cut link they never do.
const RELAY_LIMIT: Duration = Duration::from_secs(3);

impl Race<'_, '_> {
    /// Returns when both branches stand still, or when the time is over.
    pub(super) fn pause_miners(&mut self) -> Result<(), Error> {
        if self.pause_lock.is_some() {
            return Ok(());
        }

        let path = self.context.layout.pause_lock();
        let lock = FileLock::acquire(|| open_lock_file(&path), OWNER_LIMIT);
        self.pause_lock =
            Some(lock.map_err(|error| Error::new(Kind::Io, format!("cannot lock {}: {error}", path.display())))?);

        // She follows the merchant's miner. If she waited for a node that hangs, she would mine alone.
        self.are_miners_paused = wait_for_owner(self.context, || self.honest.merchants().is_paused())?;
        self.update_attackers_miner()?;
        if self.are_miners_paused {
            wait_for_owner(self.context, || self.honest.are_paused())?;
        }

        // The control room pauses the phones of a class.
        self.reporter.now.pacing.is_paused = true;
        self.reporter.sync()?;
        self.wait_for_last_blocks()
    }

    pub(super) fn resume_miners(&mut self) -> Result<(), Error> {
        if self.pause_lock.is_none() {
            return Ok(());
        }

        // A limit that was 0 before the pause stays so. Then only the owner can say that it has ended.
        self.pause_lock = None;
        let layout = self.context.layout;
        let have_resumed = || Ok(!self.honest.merchants().is_paused()? || has_pause_ended(layout)?);

        // While `up` is suspended, the honest miners stay paused. She would mine alone, and win with any share.
        if !wait_for_owner(self.context, have_resumed)? {
            self.context.screen.tell("The miners stay paused: `up` does not answer. After Ctrl-Z, type `fg` there.")?;
            while !wait_for_owner(self.context, have_resumed)? {
                layout.require_running()?;
            }
        }

        self.are_miners_paused = false;
        self.update_attackers_miner()?;

        self.reporter.now.pacing.is_paused = false;
        self.reporter.sync()
    }

    pub(super) fn update_attackers_miner(&mut self) -> Result<(), Error> {
        let speed = if self.is_racing && !self.are_miners_paused { self.reporter.pace.speed } else { 0.0 };
        self.attacker.set_hash_rate(self.attacker_rate * speed)
    }

    /// Waits for blocks that were found just before a miner stopped.
    pub(super) fn wait_for_last_blocks(&self) -> Result<(), Error> {
        let end = Instant::now() + RELAY_LIMIT;
        let mut before = Vec::new();
        loop {
            let mut tips = self.honest.tips()?;
            let is_relayed = tips.iter().all(|tip| tip.work == tips[0].work);
            tips.push(self.attacker.node.tip()?);

            if (is_relayed && tips == before) || Instant::now() >= end {
                return Ok(());
            }
            before = tips;
            self.context.interrupts.pause(QUIET)?;
        }
    }

    pub(super) fn has_lecturer(&self) -> bool {
        self.context.steps || self.context.screen.is_lesson()
    }

    /// In a lesson, pauses until somebody says that the next phase may begin.
    pub(in crate::attack) fn wait_for_lecturer(&mut self, next: Phase) -> Result<(), Error> {
        if self.has_lecturer() {
            self.pause_miners()?;
            if self.context.steps {
                self.wait_for_page(next)?;
            } else {
                self.reporter.now.pacing.waits_for_enter = Some(next);
                self.wait_for_enter(next)?;
            }
        }

        self.reporter.now.pacing.allow(next);
        self.reporter.sync()
    }

    fn wait_for_page(&mut self, next: Phase) -> Result<(), Error> {
        let before = self.reporter.pace.steps;
        self.reporter.now.pacing.waits_for = Some(next);
        self.poll_until(|race| Ok(race.reporter.pace.steps != before))
    }

    /// In a lesson it stays until Enter. A page that is opened in the meantime shows it too.
    pub(super) fn show_last_screen(&mut self) -> Result<(), Error> {
        self.reporter.now.pacing.waits_for_enter = self.context.screen.is_lesson().then_some(Phase::Done);
        let shown = self.show().and_then(|()| self.wait_for_enter(Phase::Done));

        self.reporter.now.pacing.waits_for_enter = None;
        shown.and(self.reporter.sync())
    }

    /// Returns at once outside of a lesson.
    fn wait_for_enter(&mut self, next: Phase) -> Result<(), Error> {
        let what = match next {
            Phase::Shipped => "Bob ships the goods",
            Phase::Publishing => "Alice publishes her chain",
            Phase::Done => "end, and stop everything that was started",
            _ => "Alice pays Bob, and her miner starts in private",
        };
        if self.context.screen.ask(what)? { self.poll_until(|race| race.context.screen.is_answered()) } else { Ok(()) }
    }

    /// Blocks of other miners, and blocks on demand, come during a pause too.
    fn poll_until(&mut self, is_over: impl Fn(&mut Self) -> Result<bool, Error>) -> Result<(), Error> {
        while !is_over(self)? {
            self.poll_tips()?;
            self.context.interrupts.pause(POLL_EVERY)?;
        }
        Ok(())
    }
}

/// The attack before this one may have been killed a moment ago.
pub(super) fn wait_for_end_of_earlier_pause(context: &mut AttackContext<'_>) -> Result<(), Error> {
    let layout = context.layout;
    wait_for_owner(context, || has_pause_ended(layout)).map(drop)
}

fn has_pause_ended(layout: &Layout) -> Result<bool, Error> {
    Ok(State::load(layout)?.is_none_or(|state| state.mining != Mining::HeldByAttack))
}

/// Returns false if the time is over.
fn wait_for_owner(context: &mut AttackContext<'_>, is_done: impl Fn() -> Result<bool, Error>) -> Result<bool, Error> {
    let mut waited = Duration::ZERO;
    while waited < OWNER_LIMIT {
        let started = Instant::now();
        (context.look_after)()?;
        if is_done()? {
            return Ok(true);
        }
        context.interrupts.pause(LOOK_EVERY)?;

        // A round in which the laptop slept must not use up the time: the owner has slept too.
        waited += started.elapsed().min(OWNER_LIMIT / 2);
    }
    Ok(false)
}
