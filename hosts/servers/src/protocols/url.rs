//! The `url` of a built-in client.

use percent_encoding::percent_decode_str;
use squall_base::plain;
use ureq_proto::http::Uri;

const FORM: &str = "write SCHEME://USER:PASSWORD@HOST:PORT/PATH, where all but the scheme and the host are optional. \
                    Write a special character of a password as %40 and so on";
const USE_PROGRAM: &str = "the built-in clients speak redis://, http:// and postgres://, without TLS. For anything \
                           else, name a client program in `command`";

/// What is wrong with a URL, or with a part of a request.
#[derive(Debug)]
pub(crate) struct Flaw {
    pub what: String,
    pub remedy: &'static str,
}

impl Flaw {
    pub(super) fn new(what: impl Into<String>, remedy: &'static str) -> Self {
        let what = what.into();
        Self { what, remedy }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    Http,
    Redis,
    Postgres,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Url {
    pub protocol: Protocol,
    /// Empty if the URL has none.
    pub user: String,
    pub password: Option<String>,
    pub host: String,
    pub port: u16,
    /// Without a final slash. For HTTP it comes before each request's path, and otherwise it names a database.
    pub path: String,
}

impl Url {
    /// Reads a URL whose names have been replaced. No message repeats it, since it may have a password.
    pub(crate) fn parse(text: &str) -> Result<Self, Flaw> {
        let Some((scheme, _)) = text.split_once("://") else {
            return Err(Flaw::new("the URL has no scheme", USE_PROGRAM));
        };
        let (protocol, usual_port) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (Protocol::Http, 80),
            "redis" | "valkey" => (Protocol::Redis, 6379),
            "postgres" | "postgresql" => (Protocol::Postgres, 5432),
            _ => {
                let what = format!("no built-in client speaks {}://", plain::shorten(scheme, 20));
                return Err(Flaw::new(what, USE_PROGRAM));
            }
        };
        if text.contains(['{', '}']) {
            let remedy = "a URL can have {node}, {number}, {address} and the names of `system.choices`. Put the \
                          values of an operation into its request";
            return Err(Flaw::new("nothing replaces a name in braces in the URL", remedy));
        }
        let uri: Uri = text
            .parse()
            .map_err(|error| Flaw::new(format!("the URL cannot be read: {error}"), FORM))?;
        check_query(protocol, uri.query())?;
        let authority = uri.authority().map_or("", |it| it.as_str());
        let (login, place) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (user, password) = login.split_once(':').map_or((login, None), |(a, b)| (a, Some(b)));
        let host = uri.host().unwrap_or_default();
        // `Uri` takes a port that is no number for none.
        let port = if place == host {
            Some(usual_port)
        } else {
            uri.port_u16()
        };
        let Some(port @ 1..) = port.filter(|_| !host.is_empty() && !text.contains('#')) else {
            return Err(Flaw::new("the URL has no valid host and port", FORM));
        };
        let url = Self {
            protocol,
            user: decode(user),
            password: password.map(decode),
            host: host.to_owned(),
            port,
            path: uri.path().trim_end_matches('/').to_owned(),
        };
        if protocol == Protocol::Redis && !url.database().bytes().all(|byte| byte.is_ascii_digit()) {
            let remedy = "write its number, as in redis://{node}:6379/2";
            return Err(Flaw::new("the path of the URL is no database of Redis", remedy));
        }
        Ok(url)
    }

    /// Returns the name of the database, which may be empty.
    pub(super) fn database(&self) -> String {
        decode(self.path.trim_start_matches('/'))
    }
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn check_query(protocol: Protocol, query: Option<&str>) -> Result<(), Flaw> {
    match (protocol, query) {
        // URLs that are copied from an application often have these, which allow a connection without TLS.
        (_, None) | (Protocol::Postgres, Some("sslmode=disable" | "sslmode=allow" | "sslmode=prefer")) => Ok(()),
        (Protocol::Http, _) => Err(Flaw::new("the URL has a query", "put it into each request")),
        (_, Some(query)) if query.contains("ssl") => Err(Flaw::new("the URL asks for TLS", USE_PROGRAM)),
        _ => Err(Flaw::new("a built-in client takes no options in its URL", FORM)),
    }
}
