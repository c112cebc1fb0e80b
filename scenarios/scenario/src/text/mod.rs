//! Whole files. `parse` applies overrides to a text and has `read` make a scenario of it, `write` goes the other way,
//! and `schema` describes the format. Each of the three makes one pass over the declarations in `keys`.

pub(crate) mod alternatives;
mod boots;
pub(crate) mod catalog;
pub(crate) mod choose;
pub(crate) mod derived;
pub(crate) mod feasible;
pub(crate) mod parse;
pub(crate) mod read;
pub(crate) mod rerated;
pub(crate) mod schema;
pub(crate) mod skip;
pub(crate) mod to_toml;
pub(crate) mod write;
