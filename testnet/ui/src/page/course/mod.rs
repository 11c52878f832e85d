//! The HTML of the course: what the page needs for teaching, and not for showing a network.

mod class;
mod demos;
mod lecture;
mod missions;

use maud::{Markup, html};

pub use self::class::question::content as question;
pub use self::missions::chosen as chosen_mission;

/// The views that take the place of the stage.
pub fn views() -> Markup {
    html! {
        (demos::first::views())
        (demos::tales::views())
        (missions::content())
        (class::content())
        (lecture::content())
    }
}
