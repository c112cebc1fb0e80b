//! Keeps long clones out of the crates of systems.

/// A derived `Clone` is `#[inline]`, so each crate that instantiates the run loop would compile it again, with those of
/// all its fields. An implementation of this trait is compiled once, here.
pub(crate) trait CloneOutOfLine {
    fn clone_out_of_line(&self) -> Self;
}
