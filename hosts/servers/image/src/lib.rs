//! Reads container images: OCI layouts and archives, and both layouts of `docker save`. It pulls nothing, needs no
//! root, and is no stable interface. `docs/reference/images.md` is its manual.
//!
//! An image's names, links and modes exist only in memory and in an index. The real machine gets nothing but plain
//! folders and regular files, under paths that have been resolved already. So no entry can reach outside the cache.
//!
//! Each module uses only those above it.
//!
//! | module | what it owns |
//! |---|---|
//! | `error` | why an image is refused, and the limits |
//! | `digest`, `compression`, `stream` | hashing, decompressing and bounding a stream |
//! | `source` | the files of a layout, in a folder or in an archive |
//! | `config`, `manifest` | what an image runs, and finding its configuration and layers |
//! | `tree`, `layer` | the files of an image, and applying a layer to them |
//! | `index` | the form in which the cache keeps that tree |
//! | `cache` | unpacking once, whoever else does so or is killed |
//! | `user` | the IDs that a name of a user stands for |
//!
//! On other systems than Linux, the crate is empty.

#![cfg(target_os = "linux")]
#![warn(unreachable_pub)]

mod cache;
mod compression;
mod config;
mod digest;
mod error;
mod index;
mod layer;
mod manifest;
mod source;
mod stream;
mod tree;
mod user;

pub use cache::{Cache, Image};
pub use config::{Config, HealthCheck};
pub use error::ImageError;
pub use user::User;
