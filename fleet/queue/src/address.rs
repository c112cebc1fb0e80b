//! The address of a queue. No message from here shows a password.

use crate::database::Error;
use crate::tls::Tls;
use sqlx::postgres::PgConnectOptions;
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use url::Url;

/// The options that take effect, with their other spellings. The driver skips all others without a word.
const OPTIONS: &str = "sslmode ssl-mode sslrootcert ssl-root-cert ssl-ca sslcert ssl-cert sslkey ssl-key host hostaddr \
    port dbname user password application_name options statement-cache-capacity";

/// The options of `psql` that take no effect here, and without which a connection is as safe.
const HARMLESS_OPTIONS: &str = "connect_timeout keepalives keepalives_idle keepalives_interval keepalives_count \
    tcp_user_timeout client_encoding fallback_application_name target_session_attrs sslcompression sslsni";

/// The address of a queue: `postgres://USER@HOST/NAME`, `host=HOST user=USER dbname=NAME`, or the path of an SQLite
/// file. It is displayed without its password.
#[derive(Clone)]
pub struct Address {
    pub(crate) location: Location,
    warnings: Vec<String>,
}

#[derive(Clone)]
pub(crate) enum Location {
    Postgres(Box<PgConnectOptions>, Tls),
    Sqlite(PathBuf),
}

impl Address {
    /// The path, if this is an SQLite file.
    pub fn file(&self) -> Option<&Path> {
        match &self.location {
            Location::Sqlite(path) => Some(path),
            Location::Postgres(..) => None,
        }
    }

    /// A sentence about each setting that has no effect.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    fn from_url(url: &Url) -> Result<Self, Error> {
        let warnings = check_options(url)?;
        let tls = Tls::choose(url, &|name| std::env::var_os(name)?.into_string().ok())?;
        let options = PgConnectOptions::from_str(url.as_str());
        let options = options.map_err(|error| Error::BadAddress(error.to_string()))?;
        Ok(Self {
            location: Location::Postgres(Box::new(options), tls),
            warnings,
        })
    }
}

impl FromStr for Address {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let bad = |why: &str| Error::BadAddress(why.to_owned());
        let path = match text.split_once(':') {
            Some(("postgres" | "postgresql", rest)) if rest.starts_with("//") => {
                // Otherwise part of the password would be parsed as the host or database name, which errors display.
                let (place, query) = rest[2..].split_once('?').unwrap_or((&rest[2..], ""));
                let name = place.split_once(['/', '#']).map_or("", |(_, name)| name);
                if name.contains(['@', '=']) || query.contains('@') {
                    return Err(bad(
                        "the characters @ / ? # in a password must be percent-encoded, and `?` begins the options",
                    ));
                }
                // Such a piece may be the rest of a password, and the error about an unknown option displays it.
                if query.split('&').any(|pair| !pair.is_empty() && !pair.contains('=')) {
                    return Err(bad(
                        "each option needs a value, and & in a password must be percent-encoded",
                    ));
                }
                return Self::from_url(&Url::parse(text).map_err(|error| bad(&error.to_string()))?);
            }
            Some(("postgres" | "postgresql", _)) => return Err(bad("`//` must follow the scheme")),
            Some(("sqlite", path)) => path.strip_prefix("//").unwrap_or(path),
            _ if begins_with_option(text) => {
                let url = convert_pairs(text).ok_or_else(|| bad("write KEY=VALUE, and quote a value with spaces"))?;
                return Self::from_url(&url);
            }
            _ if text.contains("://") => return Err(bad("its scheme is not supported")),
            _ if looks_like_a_server(text) => return Err(bad("it is not a URL")),
            _ => text,
        };
        if path.is_empty() || path == ":memory:" {
            return Err(bad("it names no file"));
        }
        Ok(Self {
            location: Location::Sqlite(path.into()),
            warnings: Vec::new(),
        })
    }
}

/// Refuses an unknown option, which may be a misspelt demand for safety. Returns a warning for each harmless one.
fn check_options(url: &Url) -> Result<Vec<String>, Error> {
    let mut warnings = Vec::new();
    for (name, value) in url.query_pairs() {
        if name.starts_with("options[") || is_in(OPTIONS, &name) {
            continue;
        }
        let is_optional = is_in("channel_binding gssencmode", &name) && is_in("prefer disable", &value);
        if !is_optional && !is_in(HARMLESS_OPTIONS, &name) {
            return Err(Error::BadSetting(format!(
                "the option `{name}` is not supported; check its spelling, or leave it out"
            )));
        }
        warnings.push(format!("the option `{name}` is not supported, and is ignored"));
    }
    Ok(warnings)
}

fn is_in(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known == word)
}

fn begins_with_option(text: &str) -> bool {
    let name = text.split_once('=').map(|(name, _)| name.trim());
    name.is_some_and(|name| is_in(OPTIONS, name) || is_in(HARMLESS_OPTIONS, name))
}

/// Converts libpq's `host=db password = 'it\'s'` to a URL with the same options. Returns `None` if it is malformed.
fn convert_pairs(text: &str) -> Option<Url> {
    let mut url = Url::parse("postgres:///").expect("this is a URL");
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=')?;
        let name = Some(name.trim_end()).filter(|name| !name.contains(char::is_whitespace))?;
        let (value, after) = split_value(after.trim_start())?;
        url.query_pairs_mut().append_pair(name, &value);
        rest = after.trim_start();
    }
    Some(url)
}

/// Returns the value with which `text` begins, and what follows it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let quoted = text.strip_prefix('\'');
    let mut characters = quoted.unwrap_or(text).chars();
    let mut value = String::new();
    loop {
        match characters.next() {
            None if quoted.is_some() => return None,
            None => break,
            Some('\\') => value.extend(characters.next()),
            Some('\'') if quoted.is_some() => break,
            Some(space) if quoted.is_none() && space.is_whitespace() => break,
            Some(other) => value.push(other),
        }
    }
    Some((value, characters.as_str()))
}

/// Returns whether a string without a scheme was meant for a server, and so must not be displayed or used as a file
/// name.
fn looks_like_a_server(text: &str) -> bool {
    let has_login = text.split_once('@').is_some_and(|(login, _)| login.contains(':'));
    has_login || ["host=", "dbname=", "password="].iter().any(|key| text.contains(key))
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.location {
            Location::Sqlite(path) => path.display().fmt(f),
            Location::Postgres(options, _) => {
                let (user, host, port) = (options.get_username(), options.get_host(), options.get_port());
                let name = options.get_database().unwrap_or(user);
                write!(f, "postgres://{user}@{host}:{port}/{name}")
            }
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_option_is_refused_and_a_harmless_one_is_warned_of() {
        let parse = |query: &str| Address::from_str(&format!("postgres://me:secret@host/db?{query}"));
        assert!(parse("sslmode=require&options[a]=b").unwrap().warnings().is_empty());
        assert!(parse("connect_timeout=5").unwrap().warnings()[0].contains("`connect_timeout`"));
        for query in ["sslmod=verify-full", "channel_binding=require", "sslcrl=revoked.pem"] {
            assert!(matches!(parse(query), Err(Error::BadSetting(_))), "{query}");
        }
    }

    #[test]
    fn pairs_are_read_as_libpq_reads_them() {
        let url = convert_pairs(r"host=db  password = 'it\'s a b' user=a\ b").unwrap();
        let values: Vec<_> = url.query_pairs().map(|(_, value)| value).collect();
        assert_eq!(values, ["db", "it's a b", "a b"]);
        for malformed in [
            "host=db password='open",
            "password=two words",
            "password=two words user=me",
        ] {
            let error = Address::from_str(malformed).unwrap_err().to_string();
            assert!(!error.contains("open") && !error.contains("words"), "{error}");
        }
    }
}
