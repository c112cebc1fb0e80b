//! The `[client]` and the observer of each `[[effect]]`. Either is a command, or requests to a `url`.

use super::command::{Command, Names};
use super::keys::list_command_keys;
use super::section::{Mistake, Result, Section, shown};
use super::volumes::Volumes;
use crate::protocols::{self, Answers, Filling, OBSERVE, Operation, Protocol, Request, Url, Yield};
use serde_json::json;
use squall_hosting::workload::effects::{Effect, EffectKeys};
use squall_scenario::scenario::{NamedChoices, nearest};
use toml::Value;

pub(crate) enum Client {
    Program(Box<Command>),
    /// Each request with the name of its operation.
    Builtin(Vec<(String, Request)>),
}

/// What lists the identifiers for which an effect has happened.
pub(crate) enum Observer {
    Command(Box<ObserverCommand>),
    Request(Box<Request>),
}

pub(crate) struct ObserverCommand {
    /// Its dotted path in the system file.
    pub key: String,
    pub command: Command,
}

impl Client {
    pub(crate) fn find_command(&self) -> Option<&Command> {
        match self {
            Self::Program(command) => Some(command),
            Self::Builtin(_) => None,
        }
    }

    pub(crate) fn list_requests(&self) -> &[(String, Request)] {
        match self {
            Self::Program(_) => &[],
            Self::Builtin(requests) => requests,
        }
    }

    pub(crate) fn find_request(&self, name: &str) -> Option<&Request> {
        let (_, request) = self.list_requests().iter().find(|(own, _)| own == name)?;
        Some(request)
    }

    /// Checks that a built-in client can carry out a workload. A scenario may have another than the file.
    pub(super) fn check_workload(&self, workload: &str, has_cas: bool, choices: &str) -> Result<()> {
        let Self::Builtin(requests) = self else { return Ok(()) };
        let Some(operations) = protocols::list_operations(workload) else {
            let what = format!("no built-in client can carry out the workload `{workload}`");
            return refuse("client.url", what, "name a client program in `command`");
        };
        let names: Vec<&str> = operations.iter().map(|operation| operation.name).collect();
        if let Some((name, request)) = requests.iter().find(|(name, _)| !names.contains(&name.as_str())) {
            let what = format!("the workload `{workload}` has no operation `{name}`");
            return refuse(&request.key, what, &format!("its operations are {}", names.join(", ")));
        }
        for operation in operations.iter().filter(|operation| has_cas || operation.name != "cas") {
            let Some(request) = self.find_request(operation.name) else {
                let what = format!("the workload `{workload}` needs `requests.{}`", operation.name);
                let remedy = format!("add what the client sends for it{}", describe_values(operation));
                return refuse("client.url", what, &remedy);
            };
            check_operation(request, operation, choices)?;
        }
        Ok(())
    }
}

impl Observer {
    pub(crate) fn find_command(&self) -> Option<&Command> {
        match self {
            Self::Command(observer) => Some(&observer.command),
            Self::Request(_) => None,
        }
    }

    pub(crate) fn find_request(&self) -> Option<&Request> {
        match self {
            Self::Command(_) => None,
            Self::Request(request) => Some(request),
        }
    }
}

/// Returns whether a section has a `url` with its `requests`, and not a command.
pub(super) fn is_builtin(section: &Section<'_>, requests: &str) -> Result<bool> {
    let has = |key: &str| section.table.contains_key(key);
    let example = match requests {
        "requests" => "requests.read = \"SMEMBERS set\"",
        _ => "request = \"SMEMBERS set\"",
    };
    let remedy = format!("write url = \"redis://{{node}}:6379\" and {example}, or else name a program in `command`");
    match (
        has("url"),
        has(requests),
        list_command_keys().into_iter().find(|key| has(key)),
    ) {
        (true, true, None) => Ok(true),
        (true, _, Some(key)) => {
            let what = format!("`{key}` is for a program, but `url` chooses a built-in client");
            section.refuse(key, what, "remove one of them")
        }
        (true, false, None) => section.refuse("url", format!("`url` needs `{requests}`"), &remedy),
        (false, true, _) => section.refuse(requests, format!("`{requests}` needs a `url`"), &remedy),
        (false, false, _) if has("command") || has("image") => Ok(false),
        (false, false, _) => section.refuse("command", "this section lacks `command` or `url`".to_owned(), &remedy),
    }
}

pub(super) fn read_requests(section: &Section<'_>, choices: &str) -> Result<Client> {
    let known = protocols::list_request_names();
    let table = section.find_section("requests").expect("the section has requests");
    let mut requests = Vec::new();
    for name in table.table.keys() {
        if !known.contains(&name.as_str()) {
            let remedy = match nearest(name, &known) {
                Some(meant) => format!("did you mean `{meant}`?"),
                None => format!("the operations are {}", known.join(", ")),
            };
            let what = format!("no built-in client has an operation `{}`", shown(name));
            return table.refuse(name, what, &remedy);
        }
        requests.push((name.clone(), read_request(section, &table, name, choices)?));
    }
    Ok(Client::Builtin(requests))
}

pub(super) fn read_observer(section: &Section<'_>, choices: &str) -> Result<Observer> {
    let request = read_request(section, section, "request", choices)?;
    check_operation(&request, &OBSERVE, choices)?;
    Ok(Observer::Request(Box::new(request)))
}

pub(super) fn read_effect(section: &Section<'_>, earlier: &[Effect]) -> Result<Effect> {
    let name = section.text("name");
    if earlier.iter().any(|other| other.name == name) {
        return section.refuse("name", format!("two effects are called \"{name}\""), "rename one");
    }
    let [ok, refused, unknown, within] =
        ["ok", "refused", "unknown", "within"].map(|key| section.table.get(key).map(spell));
    let keys = EffectKeys {
        name,
        ok: ok.as_deref(),
        refused: refused.as_deref(),
        unknown: unknown.as_deref(),
        within: within.as_deref(),
    };
    Effect::read(keys).or_else(|error| section.refuse(error.key, error.what, &error.remedy))
}

/// Reads the request at `key` of `parent`. `section` has its URL.
fn read_request(section: &Section<'_>, parent: &Section<'_>, key: &str, choices: &str) -> Result<Request> {
    let mut request = Request {
        key: parent.path_of(key),
        url_key: section.path_of("url"),
        url: section.text("url").to_owned(),
        send: parent.text(key).to_owned(),
        ..Request::default()
    };
    let url = parse_url(&request, choices)?;
    let Some(table) = parent.find_section(key) else {
        return Ok(request);
    };
    let find_text = |key: &str| table.table.get(key).map(spell);
    let mut of_http = ["headers", "body", "pointer"].into_iter();
    if let Some(key) = of_http.find(|key| url.protocol != Protocol::Http && table.table.contains_key(*key)) {
        return table.refuse(key, format!("only a request of HTTP has `{key}`"), "remove it");
    }
    request.send = table.text("send").to_owned();
    request.body = find_text("body");
    request.pointer = find_text("pointer");
    if request
        .pointer
        .as_ref()
        .is_some_and(|it| !it.is_empty() && !it.starts_with('/'))
    {
        let remedy = "begin each step with a slash, as in \"/node/value\" or \"/items/*/id\"";
        return table.refuse("pointer", "this is no JSON pointer".to_owned(), remedy);
    }
    let headers = table.find_section("headers").into_iter().flat_map(|it| it.table);
    request.headers = headers.map(|(name, value)| (name.clone(), spell(value))).collect();
    request.is_base64 = table.flag("base64");
    request.refused = read_answers(&table, "refused", url.protocol)?;
    request.missing = read_answers(&table, "missing", url.protocol)?;
    request.mismatch = read_answers(&table, "mismatch", url.protocol)?;
    Ok(request)
}

fn read_answers(table: &Section<'_>, key: &str, protocol: Protocol) -> Result<Answers> {
    let listed = table.table.get(key).and_then(Value::as_array).into_iter().flatten();
    let answers: Vec<String> = listed.map(|answer| spell(answer).trim().to_owned()).collect();
    for answer in &answers {
        let status = answer.split(' ').next().and_then(|word| word.parse::<u16>().ok());
        let (what, remedy) = match (protocol, status) {
            _ if answer.trim_matches('*').is_empty() => ("would match any answer", "write the first words of one"),
            (Protocol::Http, Some(200..500)) | (Protocol::Redis | Protocol::Postgres, _) => continue,
            (Protocol::Http, Some(500..600)) => (
                "is an error of the server, after which the outcome is always unknown",
                "remove it: a server or a proxy may fail after the request has had its effect",
            ),
            (Protocol::Http, _) => (
                "is no answer of HTTP",
                "begin it with its status, as in 404 or \"200 false\"",
            ),
        };
        return table.refuse(key, format!("\"{}\" {what}", shown(answer)), remedy);
    }
    Ok(Answers(answers))
}

/// Checks that a request can express an operation.
fn check_operation(request: &Request, operation: &Operation, choices: &str) -> Result<()> {
    let Operation { name, values, yields } = operation;
    if let Some(value) = values.iter().find(|value| !request.has_value(value)) {
        let remedy = format!("write it where the server expects it{}", describe_values(operation));
        return refuse(
            &request.key,
            format!("the request for `{name}` lacks {{{value}}}"),
            &remedy,
        );
    }
    let is_cas = *yields == Yield::Comparison;
    // Without it, each failed comparison would pass for a success.
    if is_cas && request.mismatch.0.is_empty() {
        let remedy = "write a table such as { send = \"…\", mismatch = [412] }. Other examples are [0] for a script \
                      of Redis, and [\"UPDATE 0\"] for PostgreSQL";
        let what = "`cas` needs `mismatch`, the answers that mean that the key has another value".to_owned();
        return refuse(&request.key, what, remedy);
    }
    let lists = [
        ("mismatch", &request.mismatch, is_cas),
        ("missing", &request.missing, is_cas || yields.is_read()),
    ];
    if let Some((key, ..)) = lists.iter().find(|(_, list, fits)| !list.0.is_empty() && !fits) {
        let what = format!("`{name}` has no use for `{key}`");
        return refuse(
            &format!("{}.{key}", request.key),
            what,
            "remove it, or list those answers under `refused`",
        );
    }
    let filling = Filling {
        body: &values.iter().map(|value| (*value, json!(1))).collect(),
        values,
        fill_names: &|text| fill_names(text, choices),
    };
    let checked = protocols::check(request, &filling, &parse_url(request, choices)?);
    checked.or_else(|flaw| refuse(&request.key, flaw.what, flaw.remedy))
}

fn parse_url(request: &Request, choices: &str) -> Result<Url> {
    Url::parse(&fill_names(&request.url, choices)).or_else(|flaw| refuse(&request.url_key, flaw.what, flaw.remedy))
}

/// Replaces the names as on the first node, with the first of each choice.
fn fill_names(text: &str, choices: &str) -> String {
    let names = Names {
        node: "n0".to_owned(),
        number: 1,
        address: "198.18.0.1".to_owned(),
        here: "/",
        choices: &NamedChoices::default(),
        listed: choices,
        volumes: &Volumes::default(),
    };
    names.fill(text)
}

fn describe_values(operation: &Operation) -> String {
    let values: Vec<String> = operation.values.iter().map(|name| format!("{{{name}}}")).collect();
    if values.is_empty() {
        return String::new();
    }
    format!(": `{}` must send {}", operation.name, values.join(", "))
}

/// Returns a text, or the spelling of a number or a flag.
fn spell(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn refuse<T>(path: &str, what: String, remedy: &str) -> Result<T> {
    Err(Mistake {
        path: path.to_owned(),
        what,
        remedy: remedy.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::read;

    /// Returns the error for a file whose line 8 begins `text`.
    fn find_error(workload: &str, text: &str) -> String {
        let text = format!(
            "schema = 'squall-system/1'\nname = 'a'\nsystem.workload = '{workload}'\n\
             [[process]]\nname = 'a'\ncommand = 'true'\n[client]\n{text}\n"
        );
        let checked = read("a.toml", &text).and_then(|file| file.check_requests(workload, text.contains(".cas")));
        checked.err().unwrap_or_else(|| panic!("accepted:\n{text}"))
    }

    #[track_caller]
    fn assert_error(workload: &str, text: &str, line: usize, words: &str) {
        let error = find_error(workload, text);
        let has_place = error.starts_with(&format!("a.toml:{line}:"));
        assert!(
            has_place && error.contains(words),
            "no line {line} with `{words}` in:\n{error}"
        );
    }

    #[test]
    fn a_url_that_cannot_work_has_its_place_and_a_remedy() {
        for (url, words) in [
            ("https://n0", "without TLS"),
            ("mysql://n0", "client program in `command`"),
            ("n0:6379", "no scheme"),
            ("postgres://n0/db?sslmode=require", "asks for TLS"),
            ("redis://n0:port", "no valid host and port"),
            ("redis://n0:70000", "no valid host and port"),
            ("redis://n0/jobs", "write its number"),
            ("redis://{nod}", "nothing replaces"),
            ("http://n0/?a=1", "put it into each request"),
        ] {
            assert_error(
                "unique-ids",
                &format!("url = '{url}'\nrequests.generate = 'GET /'"),
                8,
                words,
            );
        }
    }

    #[test]
    fn a_request_that_cannot_work_has_its_place_and_a_remedy() {
        for (scheme, add, words) in [
            ("redis", "'SADD set {elemnt}'", "lacks {element}"),
            ("redis", "\"SADD 'set {element}\"", "quotation mark"),
            ("redis", "'SADD set {element}; WAIT 1 0'", "one command"),
            (
                "redis",
                "{ send = 'SADD set {element}', body = '' }",
                "only a request of HTTP",
            ),
            (
                "redis",
                "{ send = 'SADD set {element}', refused = ['*'] }",
                "any answer",
            ),
            (
                "redis",
                "{ send = 'SADD set {element}', refused = 'ERR' }",
                "must be a list",
            ),
            (
                "redis",
                "{ send = 'SADD set {element}', missing = [0] }",
                "no use for `missing`",
            ),
            ("http", "'/set/{element}'", "a method and a path"),
            ("http", "{ send = 'PUT /{element}', refused = [503] }", "always unknown"),
            ("http", "{ send = 'PUT /{element}', refused = ['false'] }", "its status"),
            ("http", "{ send = 'PUT /{element}', pointer = 'a.b' }", "with a slash"),
            (
                "http",
                "{ send = 'PUT /{element}', headers = { 'a b' = 1 } }",
                "invalid",
            ),
        ] {
            let text = format!("url = '{scheme}://n0'\nrequests.add = {add}\nrequests.read = 'GET /'");
            assert_error("g-set", &text, 9, words);
        }
    }

    #[test]
    fn the_requests_must_be_those_of_the_workload() {
        let of_keys = "requests.read = 'GET {key}'\nrequests.write = 'SET {key} {value}'";
        let with_cas = format!("requests.cas = 'CAS {{key}} {{from}} {{to}}'\n{of_keys}");
        for (workload, requests, line, words) in [
            ("g-set", "requests.read = 'GET a'", 8, "needs `requests.add`"),
            ("g-set", "requests.raed = 'GET a'", 9, "did you mean `read`?"),
            ("g-set", of_keys, 10, "its operations are add, read"),
            ("g-set", "", 8, "`url` needs `requests`"),
            ("g-set", "command = 'true'", 9, "remove one of them"),
            ("lin-kv", &with_cas, 9, "needs `mismatch`"),
            ("kafka", of_keys, 8, "client program"),
        ] {
            assert_error(workload, &format!("url = 'redis://n0'\n{requests}"), line, words);
        }
    }

    #[test]
    fn an_effect_needs_a_name_of_its_own_and_one_observer() {
        for (keys, line, words) in [
            ("url = 'redis://n0'", 11, "`url` needs `request`"),
            ("request = 'GET a'", 11, "needs a `url`"),
            ("ok = 'many'\ncommand = 'true'", 11, "cannot be \"many\""),
            (
                "command = 'true'\n[[effect]]\nname = 'a'\ncommand = 'true'",
                13,
                "two effects",
            ),
        ] {
            let text = format!("command = 'true'\n[[effect]]\nname = 'a'\n{keys}");
            assert_error("effects", &text, line, words);
        }
    }
}
