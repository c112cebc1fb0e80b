//! `squall fleet kubernetes`: an indexed Job with one shard per index, and a Job that merges the shards.
//!
//! With `--isolate`, a run may take three quarters of the pod's `--memory`, up to 4 GiB, so that it reaches its own
//! limit before the pod is killed.

use crate::error::{CliError, Done};
use crate::fleet::attempt::{HAS_ENDED, choose_arguments};
use crate::fleet::quantity::Quantity;
use crate::fleet::sharding::{JOB_TIME, ShardingArgs, short_hash};
use crate::shared::args::MEMORY_LEAST;
use crate::terminal::options::Global;
use crate::terminal::output;
use checker::internal::sort;
use clap::Args;
use serde_json::{Value, json};
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_base::{exit, program};
use squall_run::verdict::FailureKind;
use squall_search::sweep::isolate::Limits;

const EXAMPLES: &str = "\
Prints two Jobs for `kubectl apply`: one that runs a shard of the seeds per index, and a suspended one that merges the shards. The
image must have a shell, this program on its PATH, and the scenario files at the paths given here. The first Job completes when
all shards are stored, whatever they found. The second fails unless the sweep passed. Needs Kubernetes 1.29 or later.

Examples:
  squall fleet kubernetes --seeds 0..1000000 --shards 200 --image registry/squall:1 --claim sweeps > jobs.json
  kubectl apply -f jobs.json
  until kubectl get job squall-sweep -o 'jsonpath={.status.conditions[*].type}' |
    grep -qE 'Complete|Failed'; do sleep 30; done
  kubectl patch job squall-merge --patch '{\"spec\":{\"suspend\":false}}'";

/// The volume's mount path in the pods.
const VOLUME: &str = "/sweeps";

/// The maximum number of pods in one Job.
const SHARDS_MAX: u64 = 10_000;

/// How many times a shard or the merge is started again after its pod has failed.
const RETRIES: u64 = 3;

/// The exit codes of a shell that cannot run the program, or cannot find it.
const NO_PROGRAM: [u8; 2] = [126, 127];

/// Arguments of `squall fleet kubernetes`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct KubernetesArgs {
    #[command(flatten)]
    sharding: ShardingArgs,
    /// Container image that contains this program
    #[arg(long, value_name = "IMAGE", value_parser = parse_image)]
    image: String,
    /// Path of the program in the image (default: this program's name)
    #[arg(long, value_name = "FILE")]
    program: Option<String>,
    /// PersistentVolumeClaim that all pods write to; its access mode must be ReadWriteMany
    #[arg(long, value_name = "CLAIM", value_parser = parse_claim)]
    claim: String,
    /// Group that Kubernetes lets write to the volume (the pods' fsGroup), for an image whose user is not root
    #[arg(long, value_name = "GID", value_parser = clap::value_parser!(i32).range(0..))]
    fs_group: Option<i32>,
    /// Name for the Jobs (NAME-sweep and NAME-merge) and for the directory on the volume
    #[arg(long, value_name = "NAME", value_parser = parse_name, default_value = "squall")]
    name: String,
    /// Number of pods that run at the same time (default: all)
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    parallel: Option<u64>,
    /// Memory per pod, as a Kubernetes quantity; with --isolate, a run gets three quarters of it by default
    #[arg(long, value_name = "SIZE", value_parser = Quantity::parse, default_value = "1Gi")]
    memory: Quantity,
}

/// Returns whether `text` is a label of a DNS name (RFC 1123), whatever its length.
fn is_label(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    !text.is_empty() && text.bytes().all(is_plain) && !text.starts_with('-') && !text.ends_with('-')
}

/// Parses the name of the Jobs. With a suffix it becomes the pods' host name, which is one label.
fn parse_name(text: &str) -> Result<String, String> {
    const LENGTH_MAX: usize = 50;
    (is_label(text) && text.len() <= LENGTH_MAX)
        .then(|| text.to_owned())
        .ok_or_else(|| format!("a name has at most {LENGTH_MAX} lowercase letters, digits and inner dashes"))
}

/// Parses the name of a claim, which is a DNS subdomain.
fn parse_claim(text: &str) -> Result<String, String> {
    const LENGTH_MAX: usize = 253;
    (text.split('.').all(is_label) && text.len() <= LENGTH_MAX)
        .then(|| text.to_owned())
        .ok_or_else(|| {
            format!("a claim's name has at most {LENGTH_MAX} lowercase letters, digits, and inner dashes and dots")
        })
}

fn parse_image(text: &str) -> Result<String, String> {
    let is_plain = !text.is_empty() && !text.contains(|c: char| c.is_whitespace() || c.is_control());
    is_plain
        .then(|| text.to_owned())
        .ok_or_else(|| "write the name of an image, as in registry/squall:1".to_owned())
}

/// Runs `squall fleet kubernetes`.
pub(crate) fn kubernetes(args: &KubernetesArgs, global: &Global) -> Done {
    let whole = args.sharding.whole(global, args.fit_limits()?)?;
    let shards = args.sharding.shards(&whole, SHARDS_MAX, JOB_TIME)?;
    // The pods run the image's build, which need not be this one.
    let id = short_hash(&format!("{} {} {:?}", whole.id, args.image, args.program));
    let folder = format!("{VOLUME}/{}/{id}-{shards}", args.name);
    let manifest = args.manifest(&whole.arguments, shards, &folder);
    output::notice(
        global,
        &format_args!("{} for {}", counted(shards, "job"), whole.extent()),
    );
    output::result(global, &manifest, || format!("{manifest:#}\n"))?;
    output::notice(
        global,
        &format_args!("the report will be in {folder}/report, on the volume"),
    );
    Ok(exit::PASSED)
}

/// Keeps Kubernetes from replacing `$(NAME)` and `$$` in words that [`quote`] has made.
///
/// A `$` in such a word is inside single quotes, and these are closed and opened again after it. Doubling it would do
/// for Kubernetes, but then the script could not be tried in a plain shell.
fn protect_dollars(words: &str) -> String {
    words.replace('$', "$''")
}

/// Returns the script of a shard's pod. It succeeds if the shard's results are on the volume, whatever they are.
///
/// All attempts at an index have the same host name, so each takes the next free number. One that finds the shard
/// complete still resumes it: that runs no seed, and refuses the journal of another build.
fn write_sweep_script(program: &str, what: &str, folder: &str) -> String {
    let choose = choose_arguments(&format!("{} --shard auto", protect_dollars(what)));
    format!(
        r#"{HAS_ENDED}
give_up() {{ echo "the results of this shard are not stored in {folder}" >&2; exit "$1"; }}
mkdir -p {folder} || give_up 1
shard={folder}/shard-$JOB_COMPLETION_INDEX
attempt=1
until mkdir "$shard-$attempt" 2>/dev/null; do
    [ -d "$shard-$attempt" ] || {{ echo "$shard-$attempt cannot be created" >&2; give_up 1; }}
    attempt=$((attempt + 1))
done
folder=$shard-$attempt
{choose}
# Only this shell is told of an eviction.
trap 'kill $!; wait $!; exit 143' TERM
{program} "$@" &
wait $!
code=$?
has_ended "$folder/journal.jsonl" && exit 0
[ $code != 0 ] || code=1
give_up $code
"#
    )
}

/// Returns the script of the pod that merges. It ends as `merge` does, but fails if a pass leaves no report.
fn write_merge_script(program: &str, folder: &str) -> String {
    format!(
        r#"rm -f {folder}/report/results.json || exit 1
{program} merge {folder}/shard-* --out {folder}/report || exit
[ -s {folder}/report/results.json ]
"#
    )
}

/// Returns the policy that ends a Job at once on any of `codes`, because a retry would end the same way.
fn fail_job_on(codes: impl Iterator<Item = u8>) -> Value {
    let mut codes: Vec<u8> = codes.chain([exit::USAGE]).chain(NO_PROGRAM).collect();
    // The API refuses them in any other order.
    sort::ascending(&mut codes);
    json!({
        "rules": [
            // An eviction does not count as a failure. The first rule that matches decides.
            { "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] },
            { "action": "FailJob", "onExitCodes": { "operator": "In", "values": codes } },
        ],
    })
}

impl KubernetesArgs {
    /// Returns the limits of an isolated run. It must reach its own limit of memory before the pod does, or the whole
    /// pod is killed and no seed is named.
    fn fit_limits(&self) -> Result<Option<Limits>, CliError> {
        let Some(mut limits) = self.sharding.limits() else {
            return Ok(None);
        };
        let pod = &self.memory;
        if !self.sharding.has_run_memory() {
            // The rest is for the sweep itself. Jobs are given the limit in whole MiB.
            limits.memory = limits.memory.min((pod.bytes / 4 * 3) >> 20 << 20).max(MEMORY_LEAST);
        }
        if limits.memory >= pod.bytes {
            return Err(CliError::Usage(format!(
                "a run may take {} MiB, which leaves nothing of the pod's {}: raise --memory, or lower --run-memory",
                limits.memory >> 20,
                pod.text
            )));
        }
        Ok(Some(limits))
    }

    fn manifest(&self, what: &str, shards: u64, folder: &str) -> Value {
        let program = protect_dollars(&quote(self.program.as_deref().unwrap_or(program::name())));
        let verdicts = [
            FailureKind::Safety,
            FailureKind::Panic,
            FailureKind::Liveness,
            FailureKind::NonDeterminism,
            FailureKind::Inconclusive,
            FailureKind::Harness,
        ];
        let sweep = json!({
            "completionMode": "Indexed",
            "completions": shards,
            "parallelism": self.parallel.unwrap_or(shards).min(shards),
            // A shard that keeps failing neither uses up the retries of the others nor stops them.
            "backoffLimitPerIndex": RETRIES,
            "podFailurePolicy": fail_job_on(std::iter::empty()),
        });
        let merge = json!({
            "suspend": true,
            "backoffLimit": RETRIES,
            "podFailurePolicy": fail_job_on(verdicts.into_iter().map(FailureKind::exit_code)),
        });
        json!({
            "apiVersion": "v1",
            "kind": "List",
            "items": [
                self.job("sweep", sweep, &write_sweep_script(&program, what, folder), shards),
                self.job("merge", merge, &write_merge_script(&program, folder), shards),
            ],
        })
    }

    fn job(&self, what: &str, mut spec: Value, script: &str, shards: u64) -> Value {
        let memory = &self.memory.text;
        spec["template"] = json!({
            "spec": {
                "restartPolicy": "Never",
                "containers": [{
                    "name": what,
                    "image": self.image,
                    "command": ["sh", "-c", script],
                    "env": [{ "name": "SQUALL_SHARDS", "value": shards.to_string() }],
                    "resources": { "requests": { "cpu": "1", "memory": memory }, "limits": { "memory": memory } },
                    "volumeMounts": [{ "name": "sweeps", "mountPath": VOLUME }],
                }],
                "volumes": [{ "name": "sweeps", "persistentVolumeClaim": { "claimName": self.claim } }],
            },
        });
        if let Some(group) = self.fs_group {
            // Otherwise every pod would walk through all files of the volume before it starts.
            let context = json!({ "fsGroup": group, "fsGroupChangePolicy": "OnRootMismatch" });
            spec["template"]["spec"]["securityContext"] = context;
        }
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": { "name": format!("{}-{what}", self.name) },
            "spec": spec,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_has_a_name() {
        assert!(parse_image("registry/squall:1").is_ok() && parse_image("").is_err() && parse_image("a b").is_err());
    }

    #[test]
    fn a_claim_is_a_subdomain_of_dns() {
        assert!(parse_claim("my.claim").is_ok() && parse_claim(&"a".repeat(253)).is_ok());
        for wrong in ["", ".a", "a..b", "a.-b", "A", &"a".repeat(254)] {
            assert!(parse_claim(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_name_is_a_label_of_dns() {
        assert_eq!(parse_name("night-7"), Ok("night-7".to_owned()));
        for wrong in ["", "-a", "a-", "A", "a_b", "a.b", &"a".repeat(51)] {
            assert!(parse_name(wrong).is_err(), "{wrong}");
        }
    }
}
