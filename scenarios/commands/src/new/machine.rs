//! `squall new machine`: writes a crate from the folder `template/machine`, which `examples/my-machine` compiles and
//! tests.

use super::origin::OriginArgs;
use super::system::{Template, write_template};
use crate::error::Done;
use crate::terminal::options::Global;
use clap::Args;

/// Pairs a file's path with its text in the template.
macro_rules! source {
    ($path:literal) => {
        ($path, include_str!(concat!("../../template/machine/", $path)))
    };
}

const MACHINE: Template = Template {
    name: "my-machine",
    manifest: include_str!("../../template/machine/manifest.toml"),
    packages: &[
        ("raft-core", "raft-core"),
        ("raft-machine", "systems/raft-machine"),
        ("raft-server", "systems/raft-server"),
    ],
    profile: include_str!("../../template/machine/profile.toml"),
    files: &[
        (".gitignore", include_str!("../../template/gitignore")),
        source!("README.md"),
        source!("src/bin/server.rs"),
        source!("src/lib.rs"),
        source!("src/main.rs"),
        source!("src/simulation.rs"),
        source!("tests/faults.toml"),
        source!("tests/simulation.rs"),
    ],
    hint: "put your machine in src/lib.rs, and its requests and invariants in src/simulation.rs",
};

/// Arguments of `squall new machine`.
#[derive(Args, Debug)]
pub(super) struct MachineArgs {
    /// The name of the folder, the crate and the system: lower-case letters, digits and single hyphens
    name: String,
    #[command(flatten)]
    origin: OriginArgs,
}

/// Runs `squall new machine`.
pub(super) fn write_crate(args: &MachineArgs, global: &Global) -> Done {
    write_template(&MACHINE, &args.name, &args.origin, global)
}
