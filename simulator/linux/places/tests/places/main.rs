//! Compiles small programs, and reads their functions, names and places.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod assembly;
mod c;
mod files;
mod lab;
mod languages;
