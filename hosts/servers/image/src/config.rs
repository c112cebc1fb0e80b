//! An image's configuration: see "Image Configuration" in the OCI image specification. Docker's has the same fields.

use crate::digest::Digest;
use crate::error::{ImageError, Result, shorten};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use std::collections::BTreeMap;
use std::time::Duration;

/// What an image runs, and how.
#[derive(Debug)]
#[non_exhaustive]
pub struct Config {
    /// The words before the command.
    pub entrypoint: Vec<String>,
    /// The rest of the command line.
    pub command: Vec<String>,
    /// The environment variables.
    pub variables: Vec<(String, String)>,
    /// The working directory, which is absolute.
    pub directory: String,
    /// The signal that stops it, as the image spells it: `SIGQUIT`, `QUIT`, `3` or `SIGRTMIN+3`.
    pub stop_signal: Option<String>,
    /// Its health check, unless it has none or has turned that of its base image off.
    pub health_check: Option<HealthCheck>,
    /// `USER` or `USER:GROUP`, as names or numbers. It is empty for root.
    pub(crate) user: String,
    pub(crate) volumes: Vec<String>,
    /// The digests of the layers after decompression, from the lowest on.
    pub(crate) diff_ids: Vec<Digest>,
}

/// An image's `HEALTHCHECK`. What the image leaves to the runtime is `None`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HealthCheck {
    /// A program and its arguments. For `CMD-SHELL` they begin with the image's shell.
    pub words: Vec<String>,
    /// The pause between two checks.
    pub interval: Option<Duration>,
    /// How long one check may take.
    pub timeout: Option<Duration>,
    /// For how long after the start a failure does not count.
    pub start_period: Option<Duration>,
    /// After how many failures in a row the container is unhealthy.
    pub retries: Option<u32>,
}

/// The times are nanoseconds, and 0 stands for the default.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct StoredCheck {
    test: Option<Vec<String>>,
    interval: Option<u64>,
    timeout: Option<u64>,
    start_period: Option<u64>,
    retries: Option<u32>,
}

impl StoredCheck {
    fn convert(self, shell: Option<Vec<String>>) -> Option<HealthCheck> {
        let test = self.test?;
        let words = match test.split_first()? {
            (_, []) => return None,
            (kind, words) if kind == "CMD" => words.to_vec(),
            (kind, words) if kind == "CMD-SHELL" => {
                let shell = shell.filter(|words| !words.is_empty());
                [&shell.unwrap_or_else(|| vec!["/bin/sh".into(), "-c".into()]), words].concat()
            }
            // Docker runs no check for `NONE`, or for a kind that it does not know.
            _ => return None,
        };
        let [interval, timeout, start_period] = [self.interval, self.timeout, self.start_period]
            .map(|time| time.filter(|time| *time > 0).map(Duration::from_nanos));
        Some(HealthCheck {
            words,
            interval,
            timeout,
            start_period,
            retries: self.retries.filter(|retries| *retries > 0),
        })
    }
}

#[derive(Deserialize)]
struct Document {
    architecture: String,
    os: String,
    config: Option<Execution>,
    rootfs: RootFs,
}

/// Docker writes `null` for what is not set.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Execution {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    working_dir: Option<String>,
    user: Option<String>,
    stop_signal: Option<String>,
    healthcheck: Option<StoredCheck>,
    shell: Option<Vec<String>>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
}

#[derive(Deserialize)]
struct RootFs {
    #[serde(rename = "type")]
    kind: String,
    diff_ids: Option<Vec<String>>,
}

pub(crate) fn parse_json<T: DeserializeOwned>(bytes: &[u8], part: &str) -> Result<T> {
    serde_json::from_slice(bytes)
        .map_err(|error| ImageError::Damaged(format!("{part}: {}", shorten(&error.to_string()))))
}

pub(crate) fn require_platform(os: &str, architecture: &str) -> Result<()> {
    if os == "linux" && matches!(architecture, "amd64" | "x86_64") {
        return Ok(());
    }
    Err(ImageError::OtherPlatform(shorten(&format!("{os}/{architecture}"))))
}

impl Config {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self> {
        let document: Document = parse_json(bytes, "its configuration")?;
        require_platform(&document.os, &document.architecture)?;
        if document.rootfs.kind != "layers" {
            let what = format!("its `rootfs` has the type \"{}\"", shorten(&document.rootfs.kind));
            return Err(ImageError::Unsupported(what));
        }
        let execution = document.config.unwrap_or_default();
        let mut variables: Vec<(String, String)> = Vec::new();
        for variable in execution.env.unwrap_or_default() {
            if let Some((name, value)) = variable.split_once('=').filter(|(name, _)| !name.is_empty()) {
                variables.retain(|(earlier, _)| earlier != name);
                variables.push((name.to_owned(), value.to_owned()));
            }
        }
        let directory = execution.working_dir.unwrap_or_default();
        let diff_ids = document.rootfs.diff_ids.unwrap_or_default();
        let mut entrypoint = execution.entrypoint.unwrap_or_default();
        // This is how a Dockerfile takes the entry point of its base image away.
        if entrypoint == [""] {
            entrypoint.clear();
        }
        let config = Self {
            entrypoint,
            command: execution.cmd.unwrap_or_default(),
            variables,
            directory: format!("/{}", squall_fs::normalize(&directory).join("/")),
            stop_signal: execution.stop_signal.filter(|name| !name.is_empty()),
            health_check: execution.healthcheck.and_then(|it| it.convert(execution.shell)),
            user: execution.user.unwrap_or_default(),
            volumes: execution.volumes.unwrap_or_default().into_keys().collect(),
            diff_ids: diff_ids.iter().map(|id| Digest::parse(id)).collect::<Result<_>>()?,
        };
        let of_variables = config.variables.iter().flat_map(|(name, value)| [name, value]);
        let of_check = config.health_check.iter().flat_map(|check| &check.words);
        let words = config.entrypoint.iter().chain(&config.command).chain(of_check);
        let texts = words.chain(of_variables).chain(&config.volumes).chain([&directory]);
        if texts.into_iter().any(|text| text.contains('\0')) {
            return Err(ImageError::Damaged("its configuration has a zero byte".to_owned()));
        }
        Ok(config)
    }
}
