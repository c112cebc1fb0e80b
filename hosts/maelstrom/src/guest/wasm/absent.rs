//! Stands in for `wasm` in a build without wasmtime.

use super::{Boot, Guest};

/// None is ever made.
pub(crate) struct Module(std::convert::Infallible);

impl Module {
    pub(crate) fn compile(_: &[u8], _: &[String]) -> Result<Self, String> {
        let remedy = "add `--features programs` to your `cargo install`, or build an executable and add --native";
        Err(format!("this build cannot run WASI modules: {remedy}"))
    }

    pub(crate) fn with_arguments(&self, _: &[String]) -> Self {
        match self.0 {}
    }

    pub(crate) fn start(&self, _: Boot) -> Box<dyn Guest> {
        match self.0 {}
    }
}
