//! The one declaration of each key of a system file.
//!
//! `section` checks a file against these tables, and `schema` makes the JSON Schema of them. To add a key, declare it
//! here, and take its value in `read`. A test then asks for its row in the manual.

use squall_scenario::scenario::MAX_NODES;

/// The names that are replaced in commands, as in `{node}`.
pub(crate) const NAMES: [&str; 4] = ["node", "number", "address", "here"];

pub(crate) const SCHEMA: &str = "squall-system/1";
pub(crate) const NAME_BYTES_MAX: usize = 40;
/// The most of `[[process]]`, and of `[[test]]`.
pub(crate) const SECTIONS_MAX: usize = 64;
/// A program has room for 128, with the built-in ones.
pub(super) const SITUATIONS_MAX: usize = 24;

/// The keys of a scenario that Squall fills in itself, or that no real servers can have.
pub(super) const RESERVED: [&str; 5] = [
    "system.name",
    "system.file",
    "system.images",
    "system.overrides",
    "cluster.spares",
];

#[derive(Clone, Copy)]
pub(super) struct Key {
    pub name: &'static str,
    pub form: Form,
    /// A valid value in TOML, which the remedy for a wrong or missing one shows.
    pub example: &'static str,
    /// What an editor says of it.
    pub about: &'static str,
    pub is_required: bool,
    /// Another key of its section, with which it is not required.
    pub unless: Option<&'static str>,
}

/// The values that a key takes.
#[derive(Clone, Copy)]
pub(super) enum Form {
    Text,
    /// One of these texts.
    Word(&'static [&'static str]),
    /// A text that can be a host name, and a part of a signature or a path.
    Name,
    /// A regular expression.
    Pattern,
    /// A regular expression, or a table with these keys.
    PatternOr(&'static [Key]),
    /// A text, or a number or a flag that stands for its spelling.
    Variable,
    /// The text of a file.
    Content,
    /// `false` by default.
    Flag,
    /// A number from 1 to this, and 1 by default.
    Count(u16),
    /// A list of the names of nodes, which is not empty.
    Nodes,
    /// A list of the names of processes and tests.
    Steps,
    /// A table whose keys the user names. Each is like this key.
    Entries(&'static Key),
    /// A `[section]` with these keys.
    Section(&'static [Key]),
    /// Any number of `[[section]]` with these keys.
    Sections(&'static [Key]),
    /// A section that a scenario has too, and whose keys the reader of scenarios checks. These are narrower here.
    OfScenario(&'static [Key]),
}

pub(super) const TOP: &[Key] = &[
    required(
        "schema",
        Form::Word(&[SCHEMA]),
        r#""squall-system/1""#,
        "the format of this file",
    ),
    required("name", Form::Name, r#""etcd""#, "the system's name"),
    optional(
        "about",
        Form::Text,
        r#""Three members of etcd.""#,
        "a description of the system",
    ),
    optional(
        "confine_reads",
        Form::Flag,
        "false",
        "whether commands can read only {here}, their installations and the system's folders; true by default",
    ),
    optional(
        "process",
        Form::Sections(PROCESS),
        r#"[{ name = "etcd", command = "etcd" }]"#,
        "a server, which runs on some or all nodes",
    ),
    optional(
        "client",
        Form::Section(CLIENT),
        r#"{ command = "python3 {here}/client.py" }"#,
        "the program that carries out each request of `system.workload`",
    ),
    optional(
        "test",
        Form::Sections(TEST),
        r#"[{ name = "audit", phase = "end", command = "./audit.sh" }]"#,
        "a program that exits with 0 if all is well",
    ),
    optional(
        "cluster",
        Form::OfScenario(CLUSTER),
        "{ nodes = 3 }",
        "the nodes, and how long they take to replace a leader",
    ),
    of_scenario("system", "the workload, what the servers claim, and their machines"),
    of_scenario("time", "how long the faults and the recovery may last"),
    of_scenario("network", "the latency and the faults of every link"),
    of_scenario(
        "disk",
        "how long a sync takes, and what a crash does to unsynced writes",
    ),
    of_scenario("clock", "how far the nodes' clocks differ"),
    of_scenario("workload", "how many clients there are, and how busy"),
    of_scenario("recovery", "the deadlines after the faults"),
    of_scenario("expect", "what must hold, and the failures that are known"),
];

const CLUSTER: &[Key] = &[optional(
    "nodes",
    Form::Count(MAX_NODES as u16),
    "3",
    "the number of nodes, whose host names are n0, n1 and so on",
)];

const PROCESS: &[Key] = &[
    required(
        "name",
        Form::Name,
        r#""etcd""#,
        "the name of the process in stories, and a host name for all its nodes",
    ),
    COMMAND,
    IMAGE,
    optional(
        "upgrade",
        Form::Text,
        r#""{here}/v2/server --port 6379""#,
        "the command of the next version, for rolling upgrades; it has the same `directory`, `env` and `files`",
    ),
    optional(
        "nodes",
        Form::Nodes,
        r#"["n0", "n1"]"#,
        "the nodes that run the process; default all",
    ),
    DIRECTORY,
    ENV,
    FILES,
    pattern(
        "ready",
        "the line after which the process can serve; by default it is ready when it listens on a TCP port, and with \
         \"\" at once",
    ),
    AFTER,
    optional(
        "supervised",
        Form::Flag,
        "true",
        "whether the process is started again when it exits; otherwise an exit fails the run",
    ),
    optional(
        "dependency",
        Form::Flag,
        "true",
        "whether the process is not under test, as a database that the application uses",
    ),
    optional(
        "fixture",
        Form::Flag,
        "true",
        "whether the process is a dependency that is never stopped, paused or crashed, as a mock",
    ),
    pattern("leader", "a line that says that its node has become the leader"),
    pattern("follower", "a line that says that its node has become a follower"),
    optional(
        "situations",
        Form::Entries(&optional(
            "NAME",
            Form::PatternOr(FUNCTION),
            r#""became leader""#,
            "a regular expression for a line that says that the situation is reached, or a table with a `function`",
        )),
        r#"{ failover = "switch-master" }"#,
        "names for lines and functions, which reports count and faults can wait for",
    ),
];

const FUNCTION: &[Key] = &[required(
    "function",
    Form::Text,
    r#""WAL.Save""#,
    "a function of the program or of one of its libraries, whose entry is the situation",
)];

const CLIENT: &[Key] = &[COMMAND, IMAGE, DIRECTORY, ENV, FILES];

const TEST: &[Key] = &[
    required(
        "name",
        Form::Name,
        r#""audit""#,
        "the name of the test in stories and signatures",
    ),
    required(
        "phase",
        Form::Word(&["setup", "faults", "end"]),
        r#""faults""#,
        "when the test runs: once the servers are ready, under the faults, or after them",
    ),
    COMMAND,
    IMAGE,
    DIRECTORY,
    ENV,
    FILES,
    AFTER,
    optional(
        "copies",
        Form::Count(64),
        "3",
        "in the phase `faults`, how many copies run at once",
    ),
    optional(
        "repeat",
        Form::Flag,
        "true",
        "in the phase `faults`, whether the test is started again after each exit",
    ),
];

const COMMAND: Key = Key {
    unless: Some("image"),
    ..required(
        "command",
        Form::Text,
        r#""redis-server --port 6379""#,
        "a program and its arguments, which no shell reads; {node}, {number}, {address} and {here} are replaced",
    )
};
const IMAGE: Key = optional(
    "image",
    Form::Text,
    r#""{here}/redis.tar""#,
    "a container image to run in: an OCI layout or archive, or the output of `docker save`, as PATH or PATH:TAG",
);
const DIRECTORY: Key = optional(
    "directory",
    Form::Text,
    r#""{here}""#,
    "the working directory of the command: {here}, a folder in it, or one on the simulated disk; default /",
);
const AFTER: Key = optional(
    "after",
    Form::Steps,
    r#"["db", "migrate"]"#,
    "the processes that must be ready, and the tests of `setup` that must have passed, before its first start",
);
const ENV: Key = optional(
    "env",
    Form::Entries(&optional(
        "NAME",
        Form::Variable,
        r#""value""#,
        "the value of the variable",
    )),
    r#"{ NAME = "value" }"#,
    "the environment variables of the command",
);
const FILES: Key = optional(
    "files",
    Form::Entries(&optional(
        "PATH",
        Form::Content,
        r#""port 7000""#,
        "the text of the file",
    )),
    r#"{ "app.conf" = "port 7000" }"#,
    "files that are written to the command's disk before its first start",
);

const fn optional(name: &'static str, form: Form, example: &'static str, about: &'static str) -> Key {
    Key {
        name,
        form,
        example,
        about,
        is_required: false,
        unless: None,
    }
}

const fn required(name: &'static str, form: Form, example: &'static str, about: &'static str) -> Key {
    Key {
        is_required: true,
        ..optional(name, form, example, about)
    }
}

const fn pattern(name: &'static str, about: &'static str) -> Key {
    optional(name, Form::Pattern, r#""became leader""#, about)
}

const fn of_scenario(name: &'static str, about: &'static str) -> Key {
    optional(name, Form::OfScenario(&[]), r#"{ key = "value" }"#, about)
}
