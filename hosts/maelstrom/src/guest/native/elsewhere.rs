//! Stands in for `native` where there is no simulated Linux.

use super::{Boot, Guest};

#[derive(Clone, Default)]
pub(crate) struct Starter;

/// None is ever made.
pub(crate) struct Program(std::convert::Infallible);

impl Program {
    pub(crate) fn open(_: &[String]) -> Result<Self, String> {
        Err("--native needs Linux with glibc on x86-64. Elsewhere, run Squall in a virtual machine or in CI".to_owned())
    }

    pub(crate) fn start(&self, _: Boot) -> Box<dyn Guest> {
        match self.0 {}
    }
}
