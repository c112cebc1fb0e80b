//! `squall new server`: writes the folder `template/server`, which has a system file and the server that it names,
//! or a system file that is converted from a Compose project.

use super::system::{is_kebab_case, write_folder};
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde_json::json;
use squall_base::file_error::FileError;
use squall_base::{exit, plain, program};
use squall_run::binding::{COMPOSE_CONVERTER, DECLARATION_SCHEMA};
use squall_run::run::registry;
use squall_search::input::Input;
use std::path::{Path, PathBuf};

/// The system's name in the template, which the user's replaces.
const NAME: &str = "my-server";
/// The longest name that a system file may have.
const NAME_MAX: usize = 40;

const COMPOSE_BYTES_MAX: usize = 4 << 20;

/// The file from which editors complete and explain the keys.
const SCHEMA: &str = "squall-system.schema.json";

const FILES: [(&str, &str); 2] = [
    ("system.toml", include_str!("../../template/server/system.toml")),
    ("server.py", include_str!("../../template/server/server.py")),
];

/// Arguments of `squall new server`.
#[derive(Args, Debug)]
pub(super) struct ServerArgs {
    /// The name of the folder and the system: lower-case letters, digits and single hyphens
    #[arg(required_unless_present = "from")]
    name: Option<String>,
    /// Write only a system file, from the output of `docker compose config --format json`;
    /// NAME is then `my-server` by default
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
}

/// Runs `squall new server`.
pub(super) fn write_starter(ServerArgs { name, from }: &ServerArgs, global: &Global) -> Done {
    let name = name.as_deref().unwrap_or(NAME);
    if !is_kebab_case(name) || name.len() > NAME_MAX || registry::find(name).is_ok() {
        return Err(CliError::Usage(format!(
            "\"{}\" cannot be the name of a system: begin with a letter, use at most {NAME_MAX} lower-case letters, \
             digits and single hyphens, and take none from `{} list systems`",
            plain::line(name),
            program::name()
        )));
    }
    let (mut files, commands) = match from {
        Some(path) => {
            let (text, commands) = convert(name, path)?;
            (vec![(FILES[0].0, text)], Some(commands))
        }
        None => (
            FILES.map(|(path, text)| (path, text.replace(NAME, name))).to_vec(),
            None,
        ),
    };
    if let Some(make_schema) = DECLARATION_SCHEMA.get() {
        let (_, description) = &mut files[0];
        description.insert_str(0, &format!("#:schema ./{SCHEMA}\n"));
        files.push((SCHEMA, format!("{:#}\n", make_schema())));
    }
    write_folder(Path::new(name), &files)?;
    let paths: Vec<&str> = files.iter().map(|(path, _)| *path).collect();
    let mut written = json!({ "folder": name, "files": paths });
    if let Some(commands) = &commands {
        written["commands"] = json!(commands);
    }
    output::result(global, &written, || {
        let program = program::name();
        let sweep = format!("{program} sweep --system {name}/system.toml");
        let Some(commands) = &commands else {
            return format!("wrote {name}, which needs python3\ntry: {sweep}\n");
        };
        let lines: String = commands.iter().map(|it| format!("  {}\n", plain::line(it))).collect();
        format!(
            "wrote {name}/system.toml, whose TODO comments say what is left to do\n\
             save its images:\n{lines}then try: {sweep}\n"
        )
    })?;
    Ok(exit::PASSED)
}

/// Returns the system file for a Compose project, and the commands that save its images.
fn convert(name: &str, path: &Path) -> Result<(String, Vec<String>), CliError> {
    let convert = COMPOSE_CONVERTER.get().ok_or_else(|| {
        CliError::Usage("--from needs the program `squall` itself, on Linux with glibc on x86-64".to_owned())
    })?;
    let json = Input::open(path)?.read_without_marks("a Compose file", COMPOSE_BYTES_MAX)?;
    Ok(convert(name, &json).map_err(|what| FileError::bad(path, what))?)
}
