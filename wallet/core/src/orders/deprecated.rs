//! The released names of items that have other names.

use super::{Order, Review, SendRequest};

// A type alias would break `use News::Gone`.
#[deprecated(note = "use `StatusChange`")]
pub use super::StatusChange as News;

#[deprecated(note = "use `SendRequest`")]
pub type Wish = SendRequest;

impl Review<'_> {
    #[doc(hidden)]
    #[deprecated(note = "use `request_of`")]
    pub fn wish_of(&self, order: &Order) -> SendRequest {
        self.request_of(order)
    }
}
