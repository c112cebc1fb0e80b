//! `squall fleet kubernetes`: an indexed Job with one shard per index, and a Job that merges the shards.

use crate::error::Done;
use crate::fleet::sharding::{JOB_TIME, ShardingArgs};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde_json::{Value, json};
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_base::{exit, program};
use squall_engine::verdict::FailureKind;

const EXAMPLES: &str = "\
Prints two Jobs for `kubectl apply`: one that runs a shard of the seeds per index, and a suspended one that merges the shards. The
image must have this program on its PATH and the scenario files at the paths given here. An evicted pod restarts and
does not count as failed. A failure found by the sweep is a result and does not restart the pod.

Examples:
  squall fleet kubernetes --seeds 0..1000000 --shards 200 --image registry/squall:1 --claim sweeps > jobs.json
  kubectl apply -f jobs.json
  kubectl wait --for=condition=complete --timeout=24h job/squall-sweep
  kubectl patch job squall-merge --patch '{\"spec\":{\"suspend\":false}}'";

/// The volume's mount path in the pods.
const VOLUME: &str = "/sweeps";

/// The maximum number of pods in one Job.
const SHARDS_MAX: u64 = 10_000;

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
    /// PersistentVolumeClaim that all pods write to
    #[arg(long, value_name = "CLAIM", value_parser = parse_name)]
    claim: String,
    /// Name for the Jobs (NAME-sweep and NAME-merge) and for the directory on the volume
    #[arg(long, value_name = "NAME", value_parser = parse_name, default_value = "squall")]
    name: String,
    /// Number of pods that run at the same time (default: all)
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    parallel: Option<u64>,
    /// Memory per pod, as a Kubernetes quantity
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity, default_value = "1Gi")]
    memory: String,
}

/// Parses a Kubernetes name: an RFC 1123 DNS label with room for a suffix.
fn parse_name(text: &str) -> Result<String, String> {
    const LENGTH_MAX: usize = 50;
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let ends_well = text.bytes().next().is_some_and(is_plain) && text.bytes().last().is_some_and(is_plain);
    if ends_well && text.len() <= LENGTH_MAX && text.bytes().all(|byte| is_plain(byte) || byte == b'-') {
        return Ok(text.to_owned());
    }
    Err(format!(
        "a name has at most {LENGTH_MAX} lowercase letters, digits and inner dashes"
    ))
}

fn parse_image(text: &str) -> Result<String, String> {
    let is_plain = !text.is_empty() && !text.contains(|c: char| c.is_whitespace() || c.is_control());
    is_plain
        .then(|| text.to_owned())
        .ok_or_else(|| "write the name of an image, as in registry/squall:1".to_owned())
}

/// Parses a Kubernetes memory quantity.
fn parse_quantity(text: &str) -> Result<String, String> {
    const UNITS: [&str; 8] = ["Ki", "Mi", "Gi", "Ti", "k", "M", "G", "T"];
    let digits = UNITS.iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or(text);
    let is_some = digits.parse::<u64>().is_ok_and(|number| number > 0);
    is_some
        .then(|| text.to_owned())
        .ok_or_else(|| "write a Kubernetes quantity, as in 1Gi or 512Mi".to_owned())
}

/// Runs `squall fleet kubernetes`.
pub(crate) fn kubernetes(args: &KubernetesArgs, global: &Global) -> Done {
    let whole = args.sharding.whole(global, str::to_owned)?;
    let shards = args.sharding.shards(&whole, SHARDS_MAX, JOB_TIME)?;
    let folder = format!("{VOLUME}/{}/{}-{shards}", args.name, whole.id);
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

impl KubernetesArgs {
    fn manifest(&self, what: &str, shards: u64, folder: &str) -> Value {
        let program = quote(self.program.as_deref().unwrap_or(program::name()));
        // Any verdict of a sweep means that the pod succeeded. A merge with a missing shard has failed.
        let done = |kinds: &[FailureKind]| {
            let codes = kinds.iter().map(|kind| format!("|{}", kind.exit_code()));
            format!("case $? in 0{}) exit 0;; *) exit 1;; esac", codes.collect::<String>())
        };
        let verdicts = [
            FailureKind::Safety,
            FailureKind::Panic,
            FailureKind::Liveness,
            FailureKind::NonDeterminism,
            FailureKind::Inconclusive,
        ];
        let sweep = format!(
            "shard={folder}/shard-$JOB_COMPLETION_INDEX\n{program} sweep {what} --shard auto --jobs 1 --progress plain --out \"$shard-$HOSTNAME\"\n{}",
            done(&verdicts)
        );
        let merge = format!(
            "{program} merge {folder}/shard-* --out {folder}/report\n{}",
            done(&verdicts[..4])
        );
        let jobs = json!({
            "completionMode": "Indexed",
            "completions": shards,
            "parallelism": self.parallel.unwrap_or(shards).min(shards),
            "backoffLimit": shards.saturating_mul(3),
        });
        let once = json!({ "suspend": true, "backoffLimit": 3 });
        json!({
            "apiVersion": "v1",
            "kind": "List",
            "items": [self.job("sweep", jobs, &sweep, shards), self.job("merge", once, &merge, shards)],
        })
    }

    fn job(&self, what: &str, mut spec: Value, script: &str, shards: u64) -> Value {
        // An eviction does not count as a failure.
        spec["podFailurePolicy"] = json!({
            "rules": [{ "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] }],
        });
        spec["template"] = json!({
            "spec": {
                "restartPolicy": "Never",
                "containers": [{
                    "name": what,
                    "image": self.image,
                    "command": ["sh", "-c", script],
                    "env": [{ "name": "SQUALL_SHARDS", "value": shards.to_string() }],
                    "resources": { "requests": { "cpu": "1", "memory": self.memory }, "limits": { "memory": self.memory } },
                    "volumeMounts": [{ "name": "sweeps", "mountPath": VOLUME }],
                }],
                "volumes": [{ "name": "sweeps", "persistentVolumeClaim": { "claimName": self.claim } }],
            },
        });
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
    fn an_image_has_a_name_and_memory_an_amount() {
        assert!(parse_image("registry/squall:1").is_ok() && parse_image("").is_err() && parse_image("a b").is_err());
        assert!(parse_quantity("512Mi").is_ok() && parse_quantity("1000000").is_ok());
        for wrong in ["", "lots", "1GiB", "0", "0Gi", "-1Gi"] {
            assert!(parse_quantity(wrong).is_err(), "{wrong}");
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
