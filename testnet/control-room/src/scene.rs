//! Undoes what a scene of the page has changed, when it ends or its last page closes. A closed page cannot do this
//! itself. Changes that the user makes in the meantime stay. A restore ends the scene, and nothing is undone: the saved
//! state counts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tally_net::files::{Error, Kind};
use tally_net::network::saved::restore::{Reply, Request};
use tally_net::owner::{Desired, DesiredLink};
use tally_net::testnet::Outcome;
use tally_primitives::sync::lock;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;
use tally_testnet_core::topology::{Link, node_name};

use crate::controls::Controls;

/// How long a scene waits for a page that reloads or reconnects.
const RELOAD_LIMIT: Duration = Duration::from_secs(5);

/// The same while a browser is loading the page, which takes long on a slow machine.
const LOADING_LIMIT: Duration = Duration::from_secs(60);

/// A random number that each page chooses when it loads.
pub type PageId = u32;

#[derive(Default)]
pub struct Scene {
    pages: Mutex<Pages>,
    /// Locked while a control changes the settings, so that each change has one author.
    changes: Mutex<Changes>,
}

impl Scene {
    /// A browser has asked for the page. It may continue the scene.
    pub fn expect_page(&self) {
        lock(&self.pages).is_loading = true;
    }

    /// The page counts as open until the result is dropped.
    pub fn connect(self: &Arc<Scene>, page: PageId) -> OpenPage {
        let mut pages = lock(&self.pages);
        pages.open.push(page);
        if std::mem::take(&mut pages.is_loading) {
            pages.deserted_since = None;
        }

        OpenPage { scene: Arc::clone(self), page }
    }

    pub fn join(&self, page: PageId) {
        let Pages { open, playing, deserted_since, is_stale, .. } = &mut *lock(&self.pages);
        playing.retain(|other| open.contains(other));
        playing.insert(page);
        *deserted_since = None;
        *is_stale = false;
    }

    /// No scene changes or undoes anything during the restore.
    pub fn restore(&self, controls: &Controls, request: &Request) -> Result<Reply, Error> {
        let mut changes = lock(&self.changes);
        let chain = controls.hub.chain();
        let reply = controls.restore(request);

        if controls.hub.chain() != chain {
            *changes = Changes::default();
            lock(&self.pages).is_stale = true;
        }
        reply
    }

    pub fn leave(&self, page: PageId, controls: &Controls) {
        lock(&self.pages).playing.remove(&page);
        self.undo_if_deserted(controls, Duration::ZERO);
    }

    /// Notices that the last page has closed. Call it regularly.
    pub fn tick(&self, controls: &Controls) {
        let limit = if lock(&self.pages).is_loading { LOADING_LIMIT } else { RELOAD_LIMIT };
        self.undo_if_deserted(controls, limit);
    }

    /// Carries out a control of the scene or of the user.
    pub fn run(&self, controls: &Controls, action: &Action, is_of_scene: bool) -> Result<Outcome, Error> {
        if is_of_scene && lock(&self.pages).is_stale {
            return Err(Error::new(
                Kind::Conflict,
                "the scene has ended, because the network has gone back to a saved state",
            ));
        }

        let changes_links =
            matches!(action, Action::Cut { .. } | Action::Slow { .. } | Action::Heal { .. } | Action::Partition { .. });
        if !changes_links && !matches!(action, Action::Speed { .. } | Action::Attack { .. }) {
            return if is_of_scene { run_for_scene(controls, action) } else { controls.run(action) };
        }

        let mut changes = lock(&self.changes);
        let before = controls.net.status().desired;
        let outcome = controls.run(action);
        let after = controls.net.status().desired;

        if is_of_scene {
            changes.record(&before, &after);
            changes.has_attacked |= matches!(outcome, Ok(Outcome { answer: Answer::Attack { .. }, .. }));
        } else if outcome.is_ok() {
            changes.overrule(action, &before, &after);
        }
        outcome
    }

    fn undo_if_deserted(&self, controls: &Controls, limit: Duration) {
        let mut changes = lock(&self.changes);
        if !lock(&self.pages).is_deserted_for(limit, Instant::now()) {
            return;
        }

        for action in std::mem::take(&mut *changes).undo() {
            // The attack may be over already.
            let _ = run_for_scene(controls, &action);
        }
    }
}

fn run_for_scene(controls: &Controls, action: &Action) -> Result<Outcome, Error> {
    match action {
        Action::StopAttack {} => controls.stop_own_attack().map(Outcome::from),
        _ => controls.run(action),
    }
}

pub struct OpenPage {
    scene: Arc<Scene>,
    page: PageId,
}

impl Drop for OpenPage {
    fn drop(&mut self) {
        let open = &mut lock(&self.scene.pages).open;
        if let Some(index) = open.iter().position(|page| *page == self.page) {
            open.swap_remove(index);
        }
    }
}

#[derive(Default)]
struct Pages {
    /// One entry for each connection. A page that reconnects may have two.
    open: Vec<PageId>,
    playing: BTreeSet<PageId>,
    deserted_since: Option<Instant>,
    is_loading: bool,
    /// Whether no scene has begun since the last restore. Controls of an earlier one may still be on their way.
    is_stale: bool,
}

impl Pages {
    fn is_deserted_for(&mut self, limit: Duration, now: Instant) -> bool {
        if self.open.iter().any(|page| self.playing.contains(page)) {
            self.deserted_since = None;
            return false;
        }
        now.duration_since(*self.deserted_since.get_or_insert(now)) >= limit
    }
}

/// The earlier value of each setting that the scene has changed.
#[derive(Default)]
struct Changes {
    speed: Option<f64>,
    links: BTreeMap<Link, DesiredLink>,
    has_attacked: bool,
}

impl Changes {
    fn record(&mut self, before: &Desired, after: &Desired) {
        if before.speed.total_cmp(&after.speed).is_ne() {
            self.speed.get_or_insert(before.speed);
        }

        for (link, setting) in &before.links {
            if after.links.get(link) != Some(setting) {
                self.links.entry(*link).or_insert(*setting);
            }
        }
        self.links.retain(|link, setting| after.links.get(link) != Some(setting));
    }

    /// A setting that the user has chosen is not the scene's any more.
    fn overrule(&mut self, action: &Action, before: &Desired, after: &Desired) {
        match action {
            Action::Speed { .. } => self.speed = None,
            Action::Attack { .. } => self.has_attacked = false,
            Action::Heal { a: None, b: None } => self.links.clear(),
            _ => self.links.retain(|link, _| before.links.get(link) == after.links.get(link)),
        }
    }

    fn undo(self) -> Vec<Action> {
        let mut actions = Vec::from_iter(self.has_attacked.then_some(Action::StopAttack {}));

        for (link, DesiredLink { is_cut, delay, .. }) in self.links {
            let a = || node_name(link.to);
            let b = || node_name(link.from);
            actions.push(if is_cut {
                Action::Cut { a: a(), b: b() }
            } else {
                Action::Heal { a: Some(a()), b: Some(b()) }
            });
            actions.extend((!delay.is_zero()).then(|| Action::Slow { a: a(), b: b(), seconds: delay.as_secs_f64() }));
        }

        actions.extend(self.speed.map(|factor| Action::Speed { factor }));
        actions
    }
}

#[cfg(test)]
mod tests;
