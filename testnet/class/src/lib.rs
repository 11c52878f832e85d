//! The class: people's phones join the network that the control room shows. [`tally_class`] decides who is linked to whom; here are the connections. Phones
//! reach the control room's own server, or a [`relay`] that both sides call. So does the computer of a [`student`].

pub(crate) mod bridge;
mod join;
pub(crate) mod line;
mod link;
pub mod relay;
mod stranger;
pub mod student;

pub(crate) use bridge::{ClassBridge, ClassPlan};
pub(crate) use join::routes;
