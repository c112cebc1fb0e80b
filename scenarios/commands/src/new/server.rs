//! `squall new server`: writes the folder `template/server`, which has a system file and the programs that it names.

use super::system::{is_kebab_case, write_folder};
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde_json::json;
use squall_base::{exit, plain, program};
use squall_engine::system::{self, binding::DECLARATION_SCHEMA};
use std::path::Path;

/// The system's name in the template, which the user's replaces.
const NAME: &str = "my-server";
/// The longest name that a system file may have.
const NAME_MAX: usize = 40;

/// The file from which editors complete and explain the keys.
const SCHEMA: &str = "squall-system.schema.json";

const FILES: [(&str, &str); 3] = [
    ("system.toml", include_str!("../../template/server/system.toml")),
    ("server.py", include_str!("../../template/server/server.py")),
    ("client.py", include_str!("../../template/server/client.py")),
];

/// Arguments of `squall new server`.
#[derive(Args, Debug)]
pub(super) struct ServerArgs {
    /// The name of the folder and the system: lower-case letters, digits and single hyphens
    name: String,
}

/// Runs `squall new server`.
pub(super) fn write_starter(ServerArgs { name }: &ServerArgs, global: &Global) -> Done {
    if !is_kebab_case(name) || name.len() > NAME_MAX || system::find(name).is_ok() {
        return Err(CliError::Usage(format!(
            "\"{}\" cannot be the name of a system: begin with a letter, use at most {NAME_MAX} lower-case letters, \
             digits and single hyphens, and take none from `{} list systems`",
            plain::line(name),
            program::name()
        )));
    }
    let mut files = FILES.map(|(path, text)| (path, text.replace(NAME, name))).to_vec();
    if let Some(make_schema) = DECLARATION_SCHEMA.get() {
        let (_, description) = &mut files[0];
        description.insert_str(0, &format!("#:schema ./{SCHEMA}\n"));
        files.push((SCHEMA, format!("{:#}\n", make_schema())));
    }
    write_folder(Path::new(name), &files)?;
    let paths: Vec<&str> = files.iter().map(|(path, _)| *path).collect();
    let written = json!({ "folder": name, "files": paths });
    output::result(global, &written, || {
        let program = program::name();
        format!("wrote {name}, which needs python3\ntry: {program} sweep --system {name}/system.toml\n")
    })?;
    Ok(exit::PASSED)
}
