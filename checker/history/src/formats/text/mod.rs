//! Values and names as text, before any of them has a meaning in a history.

pub(super) mod form;
pub(super) mod grammar;
pub(super) mod json;
pub(super) mod name;
pub(super) mod nearest;
pub(super) mod tone;
