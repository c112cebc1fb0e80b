//! Reads the JSON of `docker compose config`. Compose has resolved anchors, variables and short forms by then.

use serde_json::{Map, Value};
use squall_base::{plain, quantity};
use squall_engine::checker::internal::sort;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::time::Duration;

const MAKE_JSON: &str = "make it with `docker compose config --format json > compose.json`";

pub(super) struct Project {
    /// It begins the names of the images that Compose builds.
    pub name: String,
    pub services: Vec<Service>,
    /// The whole document, with the definitions of volumes, configs and secrets.
    pub top: Value,
}

pub(super) struct Service {
    pub name: String,
    /// All its keys, without those that are `null`.
    pub keys: Map<String, Value>,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    /// A variable without a value would be taken from the user's shell.
    pub variables: Vec<(String, Option<String>)>,
    pub needs: Vec<(String, Condition)>,
    pub replicas: u64,
    /// The command of its health check. It is empty if the service turns off that of its image.
    pub health_check: Option<Vec<String>>,
    pub stop_grace: Option<Duration>,
    /// The words of its command and its variables, in which each other service is looked for.
    words: OnceCell<BTreeSet<String>>,
}

/// What a service waits for in another.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

/// Returns a scalar as text. Compose writes each `$` twice, so that its output is a valid input again.
pub(super) fn to_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.replace("$$", "$")),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

pub(super) fn is_true(value: &Value) -> bool {
    *value == true || value == "true"
}

pub(super) fn read(json: &str) -> Result<Project, String> {
    let top: Value = serde_json::from_str(json).map_err(|error| format!("it is not JSON ({error}): {MAKE_JSON}"))?;
    let Some(entries) = top["services"].as_object().filter(|it| !it.is_empty()) else {
        return Err(format!("it has no `services`: {MAKE_JSON}"));
    };
    let mut services = Vec::new();
    for (name, keys) in entries {
        let service = Service::read(name, keys);
        let explain = |what| format!("the service \"{}\" {what}: {MAKE_JSON}", plain::line(name));
        services.push(service.map_err(explain)?);
    }
    sort::by(&mut services, &|one, other| one.name.cmp(&other.name));
    Ok(Project {
        name: to_text(&top["name"]).unwrap_or_default(),
        services,
        top,
    })
}

impl Service {
    fn read(name: &str, keys: &Value) -> Result<Self, String> {
        let mut keys = keys.as_object().ok_or("is no object")?.clone();
        keys.retain(|_, value| !value.is_null());
        let has_image = keys.get("image").is_some_and(Value::is_string) || keys.contains_key("build");
        if !has_image && !keys.contains_key("provider") {
            return Err("has neither `image` nor `build`".to_owned());
        } else if has_zero_byte(&Value::Object(keys.clone())) {
            return Err("has a zero byte, which no program can be given".to_owned());
        }
        let invalid = |key: &str| format!("has an invalid `{key}`");
        let words = |key: &str| {
            keys.get(key)
                .map(|it| read_words(it).ok_or_else(|| invalid(key)))
                .transpose()
        };
        let check = keys.get("healthcheck").unwrap_or(&Value::Null);
        let health_check = match &check["test"] {
            _ if is_true(&check["disable"]) => Some(Vec::new()),
            Value::Null => None,
            test => Some(read_health_check(test).ok_or_else(|| invalid("healthcheck"))?),
        };
        Ok(Self {
            name: name.to_owned(),
            entrypoint: words("entrypoint")?,
            command: words("command")?,
            variables: keys
                .get("environment")
                .map_or(Some(Vec::new()), read_variables)
                .ok_or_else(|| invalid("environment"))?,
            needs: keys
                .get("depends_on")
                .map_or(Some(Vec::new()), read_needs)
                .ok_or_else(|| invalid("depends_on"))?,
            replicas: read_replicas(&keys).ok_or_else(|| invalid("replicas"))?,
            health_check,
            stop_grace: keys
                .get("stop_grace_period")
                .map(|it| read_duration(it).ok_or_else(|| invalid("stop_grace_period")))
                .transpose()?,
            words: OnceCell::new(),
            keys,
        })
    }

    pub(super) fn get(&self, key: &str) -> &Value {
        self.keys.get(key).unwrap_or(&Value::Null)
    }

    pub(super) fn text(&self, key: &str) -> Option<String> {
        to_text(self.get(key))
    }

    /// Returns the entries of a key that is a list.
    pub(super) fn list(&self, key: &str) -> &[Value] {
        self.get(key).as_array().map_or(&[], Vec::as_slice)
    }

    /// Returns the settings of its networks.
    pub(super) fn list_networks(&self) -> impl Iterator<Item = &Value> {
        self.get("networks").as_object().into_iter().flat_map(Map::values)
    }

    /// Returns the texts of a key that is a list, or one text.
    pub(super) fn list_texts(&self, key: &str) -> Vec<String> {
        self.list(key)
            .iter()
            .chain([self.get(key)])
            .filter_map(to_text)
            .collect()
    }

    /// Returns whether Compose starts a container for it. A `provider` is a program that Compose calls instead.
    pub(super) fn has_container(&self) -> bool {
        self.replicas > 0 && !self.keys.contains_key("provider")
    }

    /// Returns the service whose network it joins, as a sidecar does.
    pub(super) fn find_network_owner(&self) -> Option<&str> {
        self.get("network_mode").as_str()?.strip_prefix("service:")
    }

    /// Returns whether its command or its variables have a host name as a whole word.
    pub(super) fn mentions(&self, host: &str) -> bool {
        self.words.get_or_init(|| self.list_words()).contains(host)
    }

    fn list_words(&self) -> BTreeSet<String> {
        let arguments = self.entrypoint.iter().chain(&self.command).flatten();
        let texts = arguments.chain(self.variables.iter().filter_map(|(_, value)| value.as_ref()));
        let words = texts.flat_map(|text| text.split(|it: char| !it.is_ascii_alphanumeric() && !"-_.".contains(it)));
        words.map(str::to_owned).collect()
    }
}

fn has_zero_byte(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains('\0'),
        Value::Array(values) => values.iter().any(has_zero_byte),
        Value::Object(entries) => entries
            .iter()
            .any(|(key, value)| key.contains('\0') || has_zero_byte(value)),
        _ => false,
    }
}

fn read_replicas(keys: &Map<String, Value>) -> Option<u64> {
    let of_deploy = keys.get("deploy").and_then(|deploy| deploy.get("replicas"));
    match of_deploy.filter(|count| !count.is_null()).or(keys.get("scale")) {
        Some(count) => to_text(count)?.parse().ok(),
        None => Some(1),
    }
}

fn read_words(value: &Value) -> Option<Vec<String>> {
    match value {
        Value::Array(words) => words.iter().map(to_text).collect(),
        _ => shlex::split(&to_text(value)?),
    }
}

fn read_variables(value: &Value) -> Option<Vec<(String, Option<String>)>> {
    let mut variables: Vec<(String, Option<String>)> = Vec::new();
    if let Value::Object(entries) = value {
        for (name, value) in entries {
            variables.push((name.clone(), if value.is_null() { None } else { Some(to_text(value)?) }));
        }
    } else {
        for entry in value.as_array()? {
            let text = to_text(entry)?;
            let (name, value) = text
                .split_once('=')
                .map_or((&*text, None), |(name, it)| (name, Some(it)));
            variables.retain(|(earlier, _)| earlier != name);
            variables.push((name.to_owned(), value.map(str::to_owned)));
        }
    }
    variables
        .iter()
        .all(|(name, _)| !name.is_empty() && !name.contains('='))
        .then_some(variables)
}

fn read_needs(value: &Value) -> Option<Vec<(String, Condition)>> {
    let Value::Object(entries) = value else {
        let names = value.as_array()?.iter();
        return names.map(|name| Some((to_text(name)?, Condition::Started))).collect();
    };
    let needs = entries.iter().map(|(name, how)| match how["condition"].as_str() {
        Some("service_healthy") => (name.clone(), Condition::Healthy),
        Some("service_completed_successfully") => (name.clone(), Condition::Completed),
        _ => (name.clone(), Condition::Started),
    });
    Some(needs.collect())
}

fn read_health_check(test: &Value) -> Option<Vec<String>> {
    let in_shell = |script: String| vec!["/bin/sh".to_owned(), "-c".to_owned(), script];
    if test.is_string() {
        return to_text(test).map(in_shell);
    }
    match read_words(test)?.split_first()? {
        (kind, _) if kind == "NONE" => Some(Vec::new()),
        (kind, words @ [_, ..]) if kind == "CMD" => Some(words.to_vec()),
        (kind, words @ [_, ..]) if kind == "CMD-SHELL" => Some(in_shell(words.join(" "))),
        _ => None,
    }
}

/// Reads a duration as Go writes it, such as `1m30.5s`.
fn read_duration(value: &Value) -> Option<Duration> {
    let text = to_text(value).filter(|it| !it.is_empty())?;
    let mut rest = &*text;
    let mut sum = Duration::ZERO;
    while !rest.is_empty() {
        let unit = rest.find(char::is_alphabetic)?;
        let length = rest[unit..].find(|it: char| it.is_ascii_digit());
        let (part, others) = rest.split_at(length.map_or(rest.len(), |it| unit + it));
        sum = sum.checked_add(quantity::parse_duration(part).ok()?)?;
        rest = others;
    }
    Some(sum)
}
