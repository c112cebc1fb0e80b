//! Every key of the format, declared once for the reader, the writer, the schema and the documentation.
//!
//! A declaration is one statement. It gives the key's name, its meaning, its field, its default and its bounds:
//!
//! ```text
//! keys.key("loss", "the share of messages that are dropped")
//!     .ratio(&mut network.loss_ppm, 0, 0..=WHOLE)?;
//! ```
//!
//! The function that holds it is called in three *passes*. The reader's pass sets the field from the file. The writer's
//! pass turns the field into a line. The third describes the key, for the JSON Schema, for `squall list settings` and
//! for the error about an unknown key. A check between keys concerns only the reader, so it asks `keys.reading()`.
//!
//! To add a key to a `[[fault]]`, see the header of `fault/mod.rs`. To add one to another section, give it a field in
//! `spec/sections.rs`, and declare it in its section's function. Stored runs do not name it, so if its default changes
//! them, give it a row in `former`.
//!
//! | module | owns |
//! |---|---|
//! | `pass`, `key`, `weights` | the passes, and what each does for each type of value |
//! | `top`, `system`, `world`, `time`, `workload`, `operator`, `fault`, `swarm`, `expect` | the declarations |
//! | `sections` | which functions declare the keys of which section |
//! | `retired` | the keys of earlier releases, which the reader ignores |
//! | `former` | the values of keys that a stored text does not name |
//! | `blank` | the scenario that the reader starts from |
//! | `form` | the description of a key |

pub(crate) mod blank;
pub(crate) mod expect;
pub(crate) mod fault;
pub(crate) mod form;
pub(crate) mod former;
pub(crate) mod key;
pub(crate) mod operator;
pub(crate) mod pass;
pub(crate) mod retired;
pub(crate) mod sections;
pub(crate) mod swarm;
pub(crate) mod system;
pub(crate) mod time;
pub(crate) mod top;
pub(crate) mod weights;
pub(crate) mod workload;
pub(crate) mod world;
