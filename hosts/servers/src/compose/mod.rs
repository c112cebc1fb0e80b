//! Converts a Compose project into a system file, for `squall new server --from`. A service becomes a `[[process]]`, or
//! a test of `setup` if another waits for its end. `docs/reference/compose.md` says which key becomes which.
//!
//! | module | what it owns |
//! |---|---|
//! | `project`, `aliases` | reading the JSON of `docker compose config` |
//! | `plan` | what concerns several services: their names, nodes and images |
//! | `service`, `hosts`, `volumes` | the keys of one section |
//! | `other_keys` | a comment for each key that is not carried over |
//! | `section` | writing TOML and comments |

mod aliases;
mod archives;
mod hosts;
mod names;
mod other_keys;
mod plan;
mod project;
mod section;
mod service;
mod volumes;

use crate::file::{SCHEMA, SECTIONS_MAX};
use plan::Plans;
use section::Section;
use squall_scenario::scenario::{MAX_NODES, MAX_TEXT};

/// Leaves room for the line that names the schema.
const FILE_BYTES_MAX: usize = MAX_TEXT / 4 - 256;

const SETTINGS: &str = "
[system]
# What confirmed writes survive: true (power cuts), \"kill\", \"stop\" (a gentle one) or false.
# durable = true

[time]
# How long a start may take, in simulated time. After a crash, PostgreSQL can need over a minute.
settle = \"3m\"
";

const LAST_COMMENT: &str = "
# TODO: say what must hold. Add a test that fails unless it exits with 0, or a [client]: see
# docs/reference/system-file.md. Mark a service that is not under test with `dependency = true`, and a mock with
# `fixture = true`.
# [[test]]
# name = \"audit\"
# phase = \"end\"                          # or \"setup\", or \"faults\"
# command = \"{here}/audit\"
";

/// Returns the system file, and the commands that save its images in the folder `system`.
pub(crate) fn convert(system: &str, json: &str) -> Result<(String, Vec<String>), String> {
    let project = &project::read(json)?;
    let too_large = |what: &str| {
        format!("it has {what} than a system file can: name only some services to `docker compose config`")
    };
    if project.services.len() > SECTIONS_MAX {
        return Err(too_large("more services"));
    } else if project.services.iter().any(|it| it.replicas > MAX_NODES.into()) {
        return Err(too_large("more containers"));
    }
    let plans = Plans::new(project)?;
    if plans.count_nodes() > MAX_NODES.into() {
        return Err(too_large("more containers"));
    } else if plans.count_nodes() == 0 {
        return Err("none of its services stays up: a system file needs a server".to_owned());
    }

    let mut top = Section("# Converted from a Compose project, as docs/reference/compose.md describes.\n".to_owned());
    top.set("schema", SCHEMA);
    top.set("name", system);
    if plans.shared_nodes > 0 {
        top.set("cluster.nodes", plans.shared_nodes as i64);
    }
    other_keys::write_project(&mut top, project);
    let mut text = top.0 + SETTINGS;
    let mut mounts = volumes::Mounts::new(&plans);
    for plan in &plans.all {
        text += &service::write(plan, &plans, &mut mounts).0;
    }
    text += LAST_COMMENT;
    if text.len() > FILE_BYTES_MAX {
        return Err(too_large("more text"));
    }
    Ok((text, plans.archives.list_commands(system)))
}
