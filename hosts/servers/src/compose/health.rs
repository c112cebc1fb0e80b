//! Turns a health check into a test. Docker runs the check inside the container, but a test runs on another machine. So
//! only a check that can be pointed at a host name is carried over.

const LOCAL_HOSTS: [&str; 4] = ["localhost", "127.0.0.1", "0.0.0.0", "[::1]"];

/// Clients that call their own machine by default, each with the variable that names another and its value.
const BY_VARIABLE: [(&str, &str, &str); 5] = [
    ("pg_isready", "PGHOST", "HOST"),
    ("psql", "PGHOST", "HOST"),
    ("mysqladmin", "MYSQL_HOST", "HOST"),
    ("mysql", "MYSQL_HOST", "HOST"),
    ("etcdctl", "ETCDCTL_ENDPOINTS", "HOST:2379"),
];
/// The same, each with its option.
const BY_OPTION: [(&str, &str); 4] = [
    ("redis-cli", "-h"),
    ("valkey-cli", "-h"),
    ("mongosh", "--host"),
    ("mongo", "--host"),
];

/// A health check that another machine can make.
pub(super) struct Probe {
    /// It tries until it succeeds.
    pub words: Vec<String>,
    pub variable: Option<(&'static str, String)>,
}

impl Probe {
    pub(super) fn new(check: &[String], host: &str) -> Option<Self> {
        let mut words = check.to_vec();
        // The name of the client is the first word of the command, or of its script.
        let is_script = matches!(check, [shell, option, _] if shell == "sh" && option == "-c");
        let first = words[if is_script { 2 } else { 0 }]
            .split_whitespace()
            .next()?
            .to_owned();
        let client = first.rsplit('/').next()?;
        let mut variable = None;
        if words
            .iter()
            .any(|word| LOCAL_HOSTS.iter().any(|local| word.contains(local)))
        {
            for word in &mut words {
                *word = LOCAL_HOSTS
                    .iter()
                    .fold(word.clone(), |word, local| word.replace(local, host));
            }
        } else if let Some((_, name, value)) = BY_VARIABLE.iter().find(|(known, ..)| *known == client) {
            variable = Some((*name, value.replace("HOST", host)));
        } else if let Some((_, option)) = BY_OPTION.iter().find(|(known, _)| *known == client) {
            if is_script {
                words[2] = words[2].replacen(&first, &format!("{first} {option} {host}"), 1);
            } else {
                words.splice(1..1, [(*option).to_owned(), host.to_owned()]);
            }
        } else {
            return None;
        }
        let retry = ["sh", "-c", "until \"$@\"; do sleep 1; done", "sh"].map(str::to_owned);
        words.splice(..0, retry);
        Some(Self { words, variable })
    }
}
