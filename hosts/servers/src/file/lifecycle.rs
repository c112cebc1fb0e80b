//! How a process is checked and stopped: the keys `health`, `stop_signal` and `stop_grace`, with its image's defaults.

use super::braces::keep_as_text;
use super::layout::Layout;
use super::neighbours::read_command;
use super::section::{Result, Section, shown};
use super::{Command, File};
use simulator::{Duration, StopSignal};
use squall_base::quantity::parse_duration;
use squall_image::HealthCheck;
use toml::Value;

/// How long a process may take to shut down, unless its file says otherwise. Docker gives it as long.
pub(crate) const GRACE_PERIOD: Duration = Duration::from_millis(10_000);
const GRACE_PERIOD_MAX: std::time::Duration = std::time::Duration::from_hours(1);

/// That of one version of a process.
pub(crate) struct Lifecycle {
    pub health: Option<Command>,
    pub stop_signal: StopSignal,
    pub stop_grace: Duration,
}

/// `command` is the one that the section starts.
pub(super) fn read(section: &Section<'_>, command: &Command, file: &File, layout: &mut Layout) -> Result<Lifecycle> {
    let config = command.find_config();
    let check = config.and_then(|it| it.health_check.as_ref());
    Ok(Lifecycle {
        health: read_health(section, check, file, layout)?,
        stop_signal: read_signal(section, config.and_then(|it| it.stop_signal.as_deref()))?,
        stop_grace: read_grace(section)?,
    })
}

fn read_health(
    section: &Section<'_>,
    of_image: Option<&HealthCheck>,
    file: &File,
    layout: &mut Layout,
) -> Result<Option<Command>> {
    let mut read = |section: &Section<'_>| read_command(section, "health", file, layout, std::iter::empty()).map(Some);
    if section.table.contains_key("health") {
        return if section.text("health").trim().is_empty() {
            Ok(None)
        } else {
            read(section)
        };
    }
    // With `ready`, the user has said how to tell.
    let Some(check) = of_image.filter(|_| !section.table.contains_key("ready")) else {
        return Ok(None);
    };
    let words = shlex::try_join(check.words.iter().map(String::as_str)).expect("an image has no zero byte");
    let mut table = section.table.clone();
    table.insert("health".to_owned(), keep_as_text(&words).into());
    read(&section.with_table(&table)).or_else(|mistake| {
        let what = format!("the image's health check cannot run: {}", mistake.what);
        section.refuse(
            "image",
            what,
            "name another in `health`, or turn it off with health = \"\"",
        )
    })
}

fn read_signal(section: &Section<'_>, of_image: Option<&str>) -> Result<StopSignal> {
    let (key, text) = match (section.table.get("stop_signal"), of_image) {
        (Some(Value::String(text)), _) => ("stop_signal", text.clone()),
        (Some(number), _) => ("stop_signal", number.to_string()),
        (None, Some(text)) => ("image", text.to_owned()),
        (None, None) => return Ok(StopSignal::Term),
    };
    text.parse().or_else(|_| {
        let what = format!("the stop signal \"{}\" is no signal of Linux", shown(&text));
        section.refuse(
            key,
            what,
            "write its name or its number, as in stop_signal = \"SIGQUIT\"",
        )
    })
}

fn read_grace(section: &Section<'_>) -> Result<Duration> {
    if !section.table.contains_key("stop_grace") {
        return Ok(GRACE_PERIOD);
    }
    let text = section.text("stop_grace");
    match parse_duration(text) {
        Ok(grace) if grace <= GRACE_PERIOD_MAX => Ok(Duration(grace.as_nanos() as u64)),
        _ => {
            let what = format!("`stop_grace` cannot be \"{}\"", shown(text));
            section.refuse(
                "stop_grace",
                what,
                "write one number with its unit, such as \"90s\", of at most an hour",
            )
        }
    }
}
