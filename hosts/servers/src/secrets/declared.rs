//! Finds the secrets in the text of a system file.
//!
//! Nothing marks a value as secret, and to mask `true`, a path or the lines of a script would make a report useless. So
//! a secret is one of these:
//!
//! - the value of a variable, an option or a file of one line whose name says so, as `DB_PASSWORD`, `--requirepass` and
//!   `tls.key` do;
//! - any other such value that is one long word, and no path, address, option, number or plain word;
//! - the value of a request's header, unless that is a well-known harmless one;
//! - within any value: what is assigned to a name like `password`, the password of a URL, and a long word of letters
//!   and digits, such as a line of a PEM file.

use super::compile;
use super::credentials::{KEY, PASSWORD, PASSWORD_OF_URL};
use super::headers::{self, Kind};
use super::known::{KnownSecrets, PART_BYTES};
use percent_encoding::percent_decode_str;
use regex_lite::Regex;
use squall_base::shell;
use std::sync::LazyLock;

/// The fewest bytes of a secret if no name says that it is one.
const UNNAMED_BYTES_MIN: usize = 10;

/// The short options that take a password, each with the beginnings of the names of the programs that have it.
const SHORT_OPTIONS: [(&str, &[&str]); 3] = [
    ("-a", &["redis-", "valkey-", "keydb-"]),
    ("-p", &["mysql", "mariadb", "mongo", "sshpass", "cqlsh"]),
    ("-P", &["mosquitto_", "sqlcmd"]),
];

/// The ends of the names of secrets: those that mark a credential in any text, and some that in a log may be prose. A
/// bare `key` is not among them, because it means something else in most scripts.
static SECRET_NAME: LazyLock<String> = LazyLock::new(|| {
    let words = "pass|pwd?|token|credentials?|auth|salt|cookie";
    format!("(?i:{PASSWORD}|{words}|(?:{KEY}|(?:encryption|signing|master|license)[_.-]?key)(?:_base)?)")
});

/// Matches the name of a variable or a file that holds a secret.
static IS_SECRET_NAME: LazyLock<Regex> =
    LazyLock::new(|| compile(&format!(r"(?:{}|(?i:key))(?:\.\w+)?$", *SECRET_NAME)));

/// Matches the name of a long option that takes a secret.
static IS_SECRET_OPTION: LazyLock<Regex> = LazyLock::new(|| compile(&format!(r"^-[\w.-]*{}$", *SECRET_NAME)));

/// Matches a value that is never a secret as a whole: a path, a switch, a round number, or a number with a unit.
static IS_NEVER_SECRET: LazyLock<Regex> = LazyLock::new(|| {
    let kinds = [
        r"(?:\.{0,2}|~|\{here\})/[\w./:{}@-]*",
        r"(?i:false|enabled|disabled|required)",
        r"\d{1,4}000|\d{1,7}(?i:[num]?s|min|[hd]|[kmgt]i?b?|b)",
    ];
    compile(&format!("^(?:{})$", kinds.join("|")))
});

/// Matches a value that is ordinary unless its name says otherwise.
static IS_ORDINARY: LazyLock<Regex> = LazyLock::new(|| {
    let kinds = [
        // Several words, an option, a URL, or settings such as `app=debug`. The padding of Base64 is no setting.
        r".*\s.*|-.*|.*://.*|.*=[^=].*",
        // One word, a constant, or a number or date.
        r"[A-Z]?[a-z_]+|[A-Z_]+|[\d.,:TZ-]+[a-zA-Z]{0,3}",
        // Hosts, files, versions or relative paths: lower-case names with a dot, a port or a slash.
        r"[a-z\d_{}\[\]-]*[.:/,][a-z\d_{}\[\].:/,-]*",
        // A locale or a time zone.
        r"[a-z]{2}_[A-Z]{2}\..*|[A-Z][a-z]+/[A-Za-z_/]+",
    ];
    compile(&format!("^(?:{})$", kinds.join("|")))
});

/// Each finds a secret within a line, as its first group.
static WITHIN_LINE: LazyLock<[Regex; 7]> = LazyLock::new(|| {
    let name = &*SECRET_NAME;
    // `$`, `(` and `[` would make it code that finds a secret.
    let word = r#"([^\s"'$(\[,;&]+)"#;
    [
        // A line of a configuration, such as `requirepass VALUE` or `password: VALUE`.
        format!(r"^[\s-]*[\w.-]*{name}[\s:=]+{word}[,;\s]*(?:#.*)?$"),
        format!(r#"{name}["']?\s*[:=\s]\s*["']([^"'$]+)["']"#),
        format!(r#"{name}={word}(?:[\s"',;&]|$)"#),
        PASSWORD_OF_URL.to_owned(),
        // A user of Redis.
        r"\buser \S+ on\b.*? >([^\s'\x22]+)".to_owned(),
        // The address of a database, as Go's driver for MySQL takes it.
        r"\w:([^\s/:@$]+)@(?:tcp|unix)\(".to_owned(),
        format!(r#"(?:Bearer|Basic) {word}(?:["']|$)"#),
    ]
    .map(|pattern| compile(&pattern))
});

/// Finds the password in a `url`, even if a mistake has left `@` or `/` in it.
static PASSWORD_IN_URL: LazyLock<Regex> = LazyLock::new(|| compile(r"://[^/:@]*:(.+)@"));

/// Matches a word that is as long as a key in hexadecimal or Base64.
static LONG_WORD: LazyLock<Regex> = LazyLock::new(|| compile(r"[A-Za-z\d+/_-]{20,}=*"));

/// Matches a `{name}`. What stands for it is no secret.
static NAME_IN_BRACES: LazyLock<Regex> = LazyLock::new(|| compile(r"\{\w+\}"));

/// Adds the secrets of a system file. Text that is not TOML has none.
pub(super) fn add_all(text: &str, known: &mut KnownSecrets) {
    let file: toml::Table = text.parse().unwrap_or_default();
    // `[[process]]` and `[[test]]` are lists of tables, and `[client]` is one table.
    let mut sections = Vec::new();
    for value in file.values() {
        sections.extend(value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
    }
    // An `upgrade` may be a table with keys of its process.
    let upgrades: Vec<&toml::Value> = sections.iter().copied().filter_map(|it| it.get("upgrade")).collect();
    sections.extend(upgrades);
    // Signatures and stories show these anyway. With `POSTGRES_PASSWORD=postgres`, a mask would only give it away.
    let names: Vec<&str> = sections.iter().filter_map(|it| it.get("name")?.as_str()).collect();
    for section in &sections {
        for key in ["env", "files"] {
            for (name, value) in section.get(key).and_then(toml::Value::as_table).into_iter().flatten() {
                let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                let mask = format!("<{key}.{name}>");
                for secret in list_in_value(name, &value) {
                    add(secret, &mask, &names, known);
                }
                // A script holds commands.
                for line in value.lines().filter(|_| value.starts_with("#!")) {
                    for secret in list_in_command(line) {
                        add(&secret, &mask, &names, known);
                    }
                }
            }
        }
    }
    for url in sections.iter().filter_map(|section| section.get("url")?.as_str()) {
        for password in PASSWORD_IN_URL.captures_iter(url).filter_map(|groups| groups.get(1)) {
            let decoded = percent_decode_str(password.as_str()).decode_utf8_lossy();
            add(password.as_str(), "<url.password>", &names, known);
            add(&decoded, "<url.password>", &names, known);
        }
    }
    for (name, value) in sections.iter().copied().flat_map(list_headers) {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        for secret in list_in_header(name, &value) {
            add(secret, &format!("<headers.{name}>"), &names, known);
        }
    }
    // These come last, because a secret keeps its first mask, and the name of a variable says more.
    for section in &sections {
        for key in ["command", "upgrade", "health"] {
            let line = section.get(key).and_then(toml::Value::as_str).unwrap_or_default();
            for secret in list_in_command(line) {
                add(&secret, &format!("<{key}.secret>"), &names, known);
            }
        }
    }
}

fn add(secret: &str, mask: &str, names: &[&str], known: &mut KnownSecrets) {
    if may_be_secret(secret) && !names.contains(&secret) {
        for piece in NAME_IN_BRACES.split(secret) {
            known.add(piece, mask);
        }
    }
}

/// Returns the headers of a client's requests, or of an observer's request.
fn list_headers(section: &toml::Value) -> impl Iterator<Item = (&String, &toml::Value)> {
    let of_client = section
        .get("requests")
        .and_then(toml::Value::as_table)
        .into_iter()
        .flatten();
    let requests = of_client.map(|(_, request)| request).chain(section.get("request"));
    requests
        .filter_map(|request| request.get("headers")?.as_table())
        .flatten()
}

/// Returns the secrets in the value of a request's header.
fn list_in_header<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let mut secrets = list_within(value);
    match headers::classify(name) {
        Kind::Harmless => {}
        // The short text in `order-{id}` is part of an identifier, which stories must show.
        Kind::Identifier | Kind::Unknown if NAME_IN_BRACES.is_match(value) => {
            let pieces = NAME_IN_BRACES.split(value);
            secrets.extend(pieces.filter(|piece| piece.len() >= UNNAMED_BYTES_MIN));
        }
        Kind::Credential | Kind::Identifier | Kind::Unknown => {
            secrets.push(value);
            // A server may print only the last word of `Token VALUE`, or the value of one cookie.
            secrets.extend(value.split(';').filter_map(|part| part.rsplit([' ', '=']).next()));
        }
    }
    secrets
}

/// Returns the secrets in the value of a variable or a file.
fn list_in_value<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let mut secrets = Vec::new();
    let whole = value.trim();
    let is_named = IS_SECRET_NAME.is_match(name);
    if !whole.contains('\n') && (is_named || whole.len() >= UNNAMED_BYTES_MIN && !IS_ORDINARY.is_match(whole)) {
        secrets.push(whole);
    }
    for line in whole.lines().map(str::trim) {
        // The last line of a key may be short. The lines around it only say what kind of key it is.
        if is_named && !line.contains(char::is_whitespace) && !line.starts_with('#') {
            secrets.push(line);
        }
        secrets.extend(list_within(line));
    }
    secrets
}

/// Returns the secrets in a command line.
fn list_in_command(line: &str) -> Vec<String> {
    let mut secrets: Vec<String> = list_within(line).into_iter().map(str::to_owned).collect();
    for words in shell::list_commands(&shlex::split(line).unwrap_or_default(), &|_| false) {
        for (place, word) in words.iter().enumerate() {
            secrets.extend(list_in_argument(&words[..place], word).into_iter().map(str::to_owned));
        }
    }
    secrets
}

/// Returns the secrets in the word of a command that follows the words `before`.
fn list_in_argument<'a>(before: &[String], word: &'a str) -> Vec<&'a str> {
    let mut secrets = list_within(word);
    let (option, value) = match word.split_once('=') {
        Some((option, value)) if option.starts_with('-') => (option, value),
        _ if word.starts_with('-') => word.split_at_checked(2).unwrap_or_default(),
        _ => (before.last().map_or("", String::as_str), word),
    };
    // In a script, this is the name of a variable or a command that gives the secret.
    if value.starts_with(['$', '`']) {
        return secrets;
    }
    // In a script, `;` may stick to a command's last word.
    let value = value.trim_end_matches(';');
    if matches!(option, "-u" | "--user") {
        secrets.extend(value.split_once(':').map(|(_, password)| password));
    }
    // Most long arguments are the names of classes, modules and files. So one that no option marks must look random.
    let is_unnamed = value.len() >= UNNAMED_BYTES_MIN && !IS_ORDINARY.is_match(value) && looks_random(value);
    if takes_secret(option, before) || is_unnamed {
        secrets.push(value);
    }
    secrets
}

fn takes_secret(option: &str, before: &[String]) -> bool {
    let Some((_, programs)) = SHORT_OPTIONS.iter().find(|(short, _)| *short == option) else {
        // `--no-password` has no value.
        return IS_SECRET_OPTION.is_match(option) && !option.starts_with("--no-");
    };
    let mut names = before.iter().filter_map(|word| word.rsplit('/').next());
    names.any(|name| programs.iter().any(|program| name.starts_with(program)))
}

/// Returns the secrets that are part of a line.
fn list_within(line: &str) -> Vec<&str> {
    let mut secrets = Vec::new();
    for pattern in &*WITHIN_LINE {
        let found = pattern.captures_iter(line).filter_map(|groups| groups.get(1));
        secrets.extend(found.map(|it| it.as_str()));
    }
    let words = LONG_WORD.find_iter(line).map(|it| it.as_str());
    secrets.extend(words.filter(|word| looks_random(word)));
    secrets
}

fn may_be_secret(value: &str) -> bool {
    // Base64 may begin with a slash, as a path does.
    !IS_NEVER_SECRET.is_match(value) || value.len() > PART_BYTES && looks_random(value)
}

/// Returns whether a word changes between digits, capitals and small letters far more often than a name or a path does.
fn looks_random(word: &str) -> bool {
    let is_change = |pair: &&[u8]| {
        let (before, after) = (pair[0], pair[1]);
        let is_within_word = before.is_ascii_alphanumeric() && after.is_ascii_alphanumeric();
        is_within_word && before.is_ascii_digit() != after.is_ascii_digit()
            || before.is_ascii_lowercase() && after.is_ascii_uppercase()
    };
    let changes = word.as_bytes().windows(2).filter(is_change).count();
    word.contains(|it: char| it.is_ascii_digit()) && changes * 5 >= word.len()
}
