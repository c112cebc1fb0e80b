//! `squall fleet slurm`: a job array, and a job that merges the shards.
//!
//! The path of `--out` can have no backslash.

use crate::error::{CliError, Done};
use crate::fleet::attempt::{HAS_ENDED, choose_arguments};
use crate::fleet::sharding::{FleetSweep, JOB_TIME, ShardingArgs};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde_json::json;
use squall_base::file_error::FileError;
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_base::{exit, program};
use squall_search::error::LoadError;
use squall_search::input::open_file;
use squall_search::store::draft::Draft;
use squall_search::store::files;
use std::path::{Path, PathBuf};
use std::process::Command;

const EXAMPLES: &str = "\
Writes two job scripts into the directory: an array that runs one shard per job, and a job that merges the shards once
all have ended, successfully or not. If resubmitted, the array runs only what is missing. All nodes must share the
directory. The jobs run copies of this program and of the scenario files, which are made in the directory now.

Examples:
  squall fleet slurm --seeds 0..1000000 --out /shared/night              writes the scripts and says how to submit them
  squall fleet slurm storm --seeds 0..1000000 --shards 64 --out /shared/night --submit
  squall fleet slurm --seeds 0..10000 --out d --option partition=ci --option time=1:00:00";

/// Slurm's default array size limit, not counting index 0.
const SHARDS_MAX: u64 = 1_000;

/// Arguments of `squall fleet slurm`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SlurmArgs {
    #[command(flatten)]
    sharding: ShardingArgs,
    /// Directory for the scripts, the shards and the report; all nodes must see it at this path
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// An sbatch option without its dashes, as in partition=ci; sbatch gets the value as it is; may be repeated
    #[arg(long, value_name = "NAME=VALUE")]
    option: Vec<String>,
    /// Stop starting shards after this many distinct failure signatures; 0 for no limit
    #[arg(long, value_name = "N", default_value_t = 0)]
    max_fail: u32,
    /// Submit the scripts with sbatch
    #[arg(long)]
    submit: bool,
}

/// Runs `squall fleet slurm`.
pub(crate) fn slurm(args: &SlurmArgs, global: &Global) -> Done {
    if let Some(what) = args.option.iter().find_map(|option| wrong(option)) {
        return Err(CliError::Usage(what));
    }
    let out = std::path::absolute(&args.out).unwrap_or_else(|_| args.out.clone());
    // A backslash anywhere in the name of a log makes Slurm leave `%a` as it is.
    let is_unfit = |c: char| c.is_control() || c == '\\';
    let Some(out_text) = out.to_str().filter(|text| !text.contains(is_unfit)) else {
        return Err(CliError::Usage(format!(
            "--out {out:?}: Slurm needs a path that is one line of UTF-8 without a backslash; choose another directory"
        )));
    };
    let whole = args.sharding.whole(global, args.sharding.limits())?;
    // A new sample would split the seeds differently and invalidate the existing shards.
    let shards = match shards_before(&args.out, &whole.id).filter(|_| args.sharding.shards.is_none()) {
        Some(shards) => shards,
        None => args.sharding.shards(&whole, SHARDS_MAX, JOB_TIME)?,
    };
    files::create_folder(&args.out.join("log"))?;
    let inputs = out.join(&whole.id);
    let arguments = copy_scenarios(&whole, &inputs)?;
    let jobs = Jobs {
        program: quote(&copy_program(&inputs)?.display().to_string()),
        out: out_text,
        id: &format!("{}-{shards}", whole.id),
        options: &args.option,
    };
    let (array, after) = (out.join("sweep.sbatch"), out.join("merge.sbatch"));
    for (path, text) in [
        (&array, jobs.array(shards, &arguments, args.max_fail)),
        (&after, jobs.merge()),
    ] {
        Draft::create(path)?.write(|file| file.write_all(text.as_bytes()))?;
    }
    let scripts = [&array, &after].map(|path| path.display().to_string());
    let submitted = args.submit.then(|| submit(&array, &after)).transpose()?;
    let told = json!({
        "schema": "squall-fleet/1",
        "jobs": shards,
        "scripts": scripts,
        "submitted": submitted,
        "report": out.join("report"),
    });
    output::result(global, &told, || match &submitted {
        None => {
            let [array, after] = scripts.map(|path| quote(&path));
            let extent = format!("{} for {}", counted(shards, "job"), whole.extent());
            let first = format!("id=$(sbatch --parsable {array} | cut -d ';' -f 1)");
            format!("{extent}\n\n{first}\nsbatch --dependency=afterany:$id {after}\n")
        }
        Some([id, merge]) => {
            let jobs = counted(shards, "job");
            format!("submitted: array {id} of {jobs}, and {merge} to merge them\n")
        }
    })?;
    let report = out.join("report/report.html");
    output::notice(global, &format_args!("the report will be {}", report.display()));
    Ok(exit::PASSED)
}

/// Returns the shard count of the sweep `id` if it was already started in this directory.
fn shards_before(out: &Path, id: &str) -> Option<u64> {
    let names = std::fs::read_dir(out)
        .ok()?
        .filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    names
        .filter_map(|name| name.strip_prefix(id)?.strip_prefix('-')?.parse().ok())
        .max()
}

/// Copies this program into `inputs`, where no later build replaces it, and returns the copy's path.
fn copy_program(inputs: &Path) -> Result<PathBuf, CliError> {
    let original = std::env::current_exe().map_err(LoadError::NoProcess)?;
    let folder = inputs.join("bin");
    let copy = folder.join(program::name());
    // The directory's name depends on the build, so a file there is this program, and jobs may be running it.
    if !copy.exists() {
        files::create_folder(&folder)?;
        Draft::create(&copy)?.copy(&mut open_file(&original)?)?;
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        // Whoever may read the copy may run it.
        let allowed = std::fs::metadata(&copy).and_then(|file| match file.permissions().mode() {
            mode if mode & 0o100 != 0 => Ok(()),
            mode => std::fs::set_permissions(&copy, std::fs::Permissions::from_mode(mode | (mode & 0o444) >> 2)),
        });
        allowed.map_err(|error| FileError::Unwritable {
            path: copy.clone(),
            error,
        })?;
    }
    Ok(copy)
}

/// Writes the scenarios that came from files into `inputs`, as they were read. Returns the arguments that sweep them.
fn copy_scenarios(whole: &FleetSweep, inputs: &Path) -> Result<String, CliError> {
    if whole.subjects.iter().all(|subject| subject.file().is_none()) {
        return Ok(whole.arguments.clone());
    }
    let mut arguments = String::new();
    for (number, subject) in (1_u64..).zip(&whole.subjects) {
        let mut name = subject.name.clone();
        if subject.file().is_some() {
            // Files of different directories may have the same name.
            let folder = inputs.join(format!("scenario-{number}"));
            let stem = Path::new(&name).file_stem().unwrap_or_default();
            let copy = folder.join(format!("{}.toml", stem.display()));
            files::create_folder(&folder)?;
            Draft::create(&copy)?.write(|file| file.write_all(subject.scenario.to_toml().as_bytes()))?;
            name = copy.display().to_string();
        }
        arguments += &(quote(&name) + " ");
    }
    Ok(arguments + &whole.options)
}

/// Submits the array and the merge job, and returns both job IDs.
fn submit(array: &Path, after: &Path) -> Result<[String; 2], CliError> {
    let id = sbatch(array, None)?;
    let merge = sbatch(after, Some(&id)).map_err(|error| {
        let script = quote(&after.display().to_string());
        CliError::Usage(format!(
            "{error}; the array was submitted as job {id}: `sbatch --dependency=afterany:{id} {script}` adds the job \
             that merges it, and `scancel {id}` cancels it"
        ))
    })?;
    Ok([id, merge])
}

/// Validates an sbatch option and returns the problem, if any.
fn wrong(option: &str) -> Option<String> {
    const OWN: [&str; 3] = ["array", "output", "job-name"];
    let name = option.split('=').next().unwrap_or_default();
    let is_name = name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    if !is_name || option.contains(char::is_control) {
        return Some(format!(
            "--option {option:?}: write NAME=VALUE in one line, as in partition=ci"
        ));
    }
    // sbatch accepts the beginning of a name.
    let own = OWN.iter().find(|own| own.starts_with(name))?;
    Some(format!("--option {name}: the scripts set --{own} themselves"))
}

/// Formats an `#SBATCH` line from `NAME` or `NAME=VALUE`.
///
/// sbatch splits such a line at spaces and ends it at `#`. Unlike a shell, it reads a backslash as an escape inside
/// both kinds of quotes.
fn format_directive(option: &str) -> String {
    let is_special = |c: char| c.is_whitespace() || "#'\"\\".contains(c);
    match option.split_once('=') {
        Some((name, value)) if value.contains(is_special) => {
            let value = value.replace('\\', r"\\").replace('"', r#"\""#);
            format!("#SBATCH --{name}=\"{value}\"\n")
        }
        _ => format!("#SBATCH --{option}\n"),
    }
}

fn sbatch(script: &Path, after: Option<&str>) -> Result<String, CliError> {
    let mut command = Command::new("sbatch");
    command.arg("--parsable");
    if let Some(id) = after {
        command.arg(format!("--dependency=afterany:{id}"));
    }
    let answer = command.arg(script).output().map_err(|error| {
        CliError::Usage(format!(
            "`sbatch` cannot be started ({error}): is Slurm installed here?"
        ))
    })?;
    if !answer.status.success() {
        let said = String::from_utf8_lossy(&answer.stderr).trim().to_owned();
        return Err(CliError::Usage(format!("sbatch refused {}: {said}", script.display())));
    }
    // In a multi-cluster setup, the cluster name follows the ID.
    let id = String::from_utf8_lossy(&answer.stdout);
    Ok(id.trim().split(';').next().unwrap_or_default().to_owned())
}

/// The parameters shared by the job scripts.
struct Jobs<'a> {
    /// The copy of this program, quoted for the shell.
    program: String,
    out: &'a str,
    /// The subdirectory of `out` for this sweep's shards.
    id: &'a str,
    options: &'a [String],
}

impl Jobs<'_> {
    fn head(&self, name: &str, log: &str, more: &[String]) -> String {
        let own = [
            format!("job-name={}-{name}", program::name()),
            format!("output={}/log/{log}", self.out.replace('%', "%%")),
            "ntasks=1".to_owned(),
        ];
        let options = own.iter().chain(more).chain(self.options);
        "#!/bin/bash\n".to_owned() + &options.map(|option| format_directive(option)).collect::<String>()
    }

    /// Renders the array script, which runs one shard per job.
    fn array(&self, shards: u64, what: &str, max_fail: u32) -> String {
        let (Self { program, id, .. }, out) = (self, quote(self.out));
        let more = [
            format!("array=1-{shards}"),
            "cpus-per-task=1".to_owned(),
            "requeue".to_owned(),
            // The log of an earlier attempt says why it ended.
            "open-mode=append".to_owned(),
        ];
        let head = self.head("sweep", "%a.log", &more);
        let limit = match max_fail {
            0 => String::new(),
            _ => format!(
                r#"signatures=$(find {out}/{id}/shard-*/failures -mindepth 1 -maxdepth 1 -printf '%f\n' 2>/dev/null | sort -u | wc -l)
if [ "$signatures" -ge {max_fail} ]; then echo "not run: the sweep has reached --max-fail {max_fail}"; exit 0; fi
"#
            ),
        };
        let choose = choose_arguments(&format!(r#"{what} --shard "$SLURM_ARRAY_TASK_ID/{shards}""#));
        format!(
            r#"{head}
{HAS_ENDED}
shard={out}/{id}/shard-$SLURM_ARRAY_TASK_ID
for journal in "$shard"-*/journal.jsonl; do
    if has_ended "$journal"; then exit 0; fi
done
{limit}folder=$shard-$SLURM_JOB_ID-${{SLURM_RESTART_COUNT:-0}}
mkdir -p "$folder" || exit 1
{choose}
exec {program} "$@"
"#
        )
    }

    fn merge(&self) -> String {
        let (Self { program, id, .. }, out) = (self, quote(self.out));
        let head = self.head("merge", "merge.log", &[]);
        format!("{head}\nexec {program} merge {out}/{id}/shard-* --out {out}/report\n")
    }
}

#[cfg(test)]
mod tests {
    use super::wrong;

    #[test]
    fn an_option_of_sbatch_has_a_name_and_is_not_one_of_the_scripts_own() {
        assert_eq!(
            (wrong("partition=ci"), wrong("exclusive"), wrong("mem-per-cpu=1G")),
            (None, None, None)
        );
        for option in ["", "=", "--x", "array=1-1", "arr=1-1", "time=1\n2", "A=1"] {
            assert!(wrong(option).is_some(), "{option:?}");
        }
    }
}
