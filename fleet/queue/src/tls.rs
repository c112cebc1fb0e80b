//! What the TLS settings of an address mean. The rules are those of libpq, and so of `psql`.
//!
//! Where libpq would go on with less than the user gave, this refuses: a root certificate that is named must exist, and
//! a server whose certificate is refused is not tried again without TLS.

use crate::database::Error;
use sqlx::postgres::PgSslMode;
use std::net::IpAddr;
use std::path::Path;
use url::Url;

/// The variables with which `psql` may demand more than is supported here.
const UNSUPPORTED_VARIABLES: [&str; 6] = [
    "PGREQUIRESSL",
    "PGREQUIREAUTH",
    "PGSERVICE",
    "PGSSLCRL",
    "PGSSLCRLDIR",
    "PGSSLMINPROTOCOLVERSION",
];

/// Looks up an environment variable.
type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The TLS settings of a connection. Files are given by their contents, in PEM.
#[derive(Clone)]
pub(crate) struct Tls {
    pub(crate) mode: PgSslMode,
    /// The only authorities to trust. Without them, only `verify-full` checks anything, against the public ones.
    pub(crate) roots: Option<Vec<u8>>,
    /// The client's certificates and its key.
    pub(crate) identity: Option<(Vec<u8>, Vec<u8>)>,
    /// Where to connect, if the host's name serves only to check its certificate.
    pub(crate) hostaddr: Option<IpAddr>,
}

/// The places where a setting may be: the address, the environment, and `~/.postgresql`, in that order.
struct Sources<'a> {
    url: &'a Url,
    environment: Environment<'a>,
}

impl Tls {
    pub(crate) fn choose(url: &Url, environment: Environment<'_>) -> Result<Self, Error> {
        refuse_unsupported(environment)?;
        let sources = Sources { url, environment };
        let root = sources.find(&["sslrootcert", "ssl-root-cert", "ssl-ca"], "PGSSLROOTCERT");
        let is_public = root.as_deref() == Some("system");
        let mode = match sources.find(&["sslmode", "ssl-mode"], "PGSSLMODE") {
            Some(name) => parse_mode(&name)?,
            None if is_public => PgSslMode::VerifyFull,
            None => PgSslMode::Prefer,
        };
        let hostaddr = sources.find(&["hostaddr"], "PGHOSTADDR").filter(|it| !it.is_empty());
        let hostaddr = hostaddr.map(|it| it.parse()).transpose();
        let mut tls = Self {
            mode,
            roots: None,
            identity: None,
            hostaddr: hostaddr.map_err(|_| refuse("`hostaddr` or PGHOSTADDR is no IP address"))?,
        };
        // Anybody can get a certificate from a public authority, so only the name in it says anything.
        if is_public && !matches!(mode, PgSslMode::VerifyFull) {
            return Err(refuse("sslrootcert=system needs sslmode=verify-full"));
        }
        if matches!(mode, PgSslMode::Disable) {
            return Ok(tls);
        }
        if !is_public {
            tls.roots = sources.read("sslrootcert", root, "root.crt")?;
        }
        if tls.roots.is_none() && matches!(mode, PgSslMode::VerifyCa) {
            return Err(refuse(
                "sslmode=verify-ca needs a root certificate: add sslrootcert=FILE",
            ));
        }
        if tls.roots.is_some() && sources.find_in_home("root.crl").is_some() {
            return Err(refuse(
                "~/.postgresql/root.crl exists, and revocation lists are not supported",
            ));
        }
        let certificate = sources.find(&["sslcert", "ssl-cert"], "PGSSLCERT");
        if let Some(certificate) = sources.read("sslcert", certificate, "postgresql.crt")? {
            let key = sources.find(&["sslkey", "ssl-key"], "PGSSLKEY");
            let key = sources.read("sslkey", key, "postgresql.key")?;
            let key = key.ok_or_else(|| refuse("the client's certificate has no key: add sslkey=FILE"))?;
            tls.identity = Some((certificate, key));
        }
        Ok(tls)
    }
}

impl Sources<'_> {
    fn find(&self, names: &[&str], variable: &str) -> Option<String> {
        let options = self.url.query_pairs().filter(|(name, _)| names.contains(&&**name));
        let given = options.last().map(|(_, value)| value.into_owned());
        given.or_else(|| (self.environment)(variable))
    }

    fn find_in_home(&self, name: &str) -> Option<std::path::PathBuf> {
        let home = (self.environment)("HOME")?;
        Some(Path::new(&home).join(".postgresql").join(name)).filter(|path| path.exists())
    }

    /// Reads the file that is `given` for an option, or else the `usual` one if that exists.
    fn read(&self, option: &str, given: Option<String>, usual: &str) -> Result<Option<Vec<u8>>, Error> {
        let path = match given.filter(|it| !it.is_empty()) {
            // A variable may have the text in place of a path. No error must show a key.
            Some(text) if text.trim_start().starts_with("-----BEGIN") => return Ok(Some(text.into_bytes())),
            Some(path) => Some(path.into()),
            None => self.find_in_home(usual),
        };
        let Some(path) = path else { return Ok(None) };
        let read = std::fs::read(&path).map(Some);
        read.map_err(|error| refuse(&format!("{option}: {} cannot be read: {error}", path.display())))
    }
}

fn parse_mode(name: &str) -> Result<PgSslMode, Error> {
    Ok(match name {
        "disable" => PgSslMode::Disable,
        // The two reach the same servers. The driver would never use TLS under `allow`.
        "allow" | "prefer" => PgSslMode::Prefer,
        "require" => PgSslMode::Require,
        "verify-ca" => PgSslMode::VerifyCa,
        "verify-full" => PgSslMode::VerifyFull,
        _ => {
            return Err(refuse(
                "`sslmode` or PGSSLMODE names no mode; write disable, allow, prefer, require, verify-ca or verify-full",
            ));
        }
    })
}

fn refuse_unsupported(environment: Environment<'_>) -> Result<(), Error> {
    let is_set = |name: &&str| environment(name).is_some_and(|value| !value.is_empty());
    let is_required = |name: &&str| environment(name).is_some_and(|value| value == "require");
    let demand = UNSUPPORTED_VARIABLES.into_iter().find(is_set);
    match demand.or_else(|| ["PGCHANNELBINDING", "PGGSSENCMODE"].into_iter().find(is_required)) {
        Some(name) => Err(refuse(&format!("the variable {name} is not supported; unset it"))),
        None => Ok(()),
    }
}

fn refuse(why: &str) -> Error {
    Error::BadSetting(why.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choose(query: &str, variables: &[(&str, &str)]) -> Result<Tls, Error> {
        let url = Url::parse(&format!("postgres://host/db?{query}")).unwrap();
        Tls::choose(&url, &|name| {
            let (_, value) = variables.iter().find(|(known, _)| *known == name)?;
            Some((*value).to_owned())
        })
    }

    #[test]
    fn what_would_check_less_than_was_asked_for_is_refused() {
        for query in [
            "sslmode=verify_full",
            "sslmode=verify-ca",
            "sslmode=require&sslrootcert=missing.pem",
            "sslmode=verify-ca&sslrootcert=system",
        ] {
            assert!(choose(query, &[]).is_err(), "{query}");
        }
        assert!(choose("", &[("PGSSLMODE", "verifyfull")]).is_err());
        assert!(choose("", &[("PGCHANNELBINDING", "require")]).is_err());
        assert!(choose("sslmode=require", &[("PGSSLMODE", "verifyfull")]).is_ok());
    }

    #[test]
    fn the_root_comes_from_the_address_or_the_environment_or_the_home() {
        let home = tempfile::tempdir().unwrap();
        let home = home.path().to_str().unwrap();
        std::fs::create_dir(format!("{home}/.postgresql")).unwrap();
        for name in ["option", "variable", ".postgresql/root.crt"] {
            std::fs::write(format!("{home}/{name}"), name).unwrap();
        }
        let variable = format!("{home}/variable");
        let variables = [("HOME", home), ("PGSSLROOTCERT", &variable)];
        let read_root = |query: &str, count: usize| choose(query, &variables[..count]).unwrap().roots;
        assert_eq!(read_root(&format!("sslrootcert={home}/option"), 2).unwrap(), b"option");
        assert_eq!(read_root("", 2).unwrap(), b"variable");
        assert_eq!(read_root("", 1).unwrap(), b".postgresql/root.crt");
        assert_eq!(read_root("sslrootcert=system", 2), None);
    }
}
