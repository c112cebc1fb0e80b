//! The one declaration of each key of a system file.
//!
//! `section` checks a file against these tables, and `schema` makes the JSON Schema of them. To add a key, declare it
//! here, and take its value in `read`. The manual's tables are generated from the schema.

mod client;
mod command;
mod process;

use client::{CLIENT, EFFECT};
pub(super) use command::list_command_keys;
use command::{COMMAND, with_command};
use process::PROCESS;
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
pub(super) const RESERVED: [&str; 6] = [
    "system.name",
    "system.file",
    "system.images",
    "system.overrides",
    "system.follow_up",
    "cluster.spares",
];

#[derive(Clone, Copy)]
pub(super) struct Key {
    pub name: &'static str,
    pub form: Form,
    /// A valid value in TOML, which the remedy for a wrong or missing one shows.
    pub example: &'static str,
    /// What an editor and the manual say of it.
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
    /// A text, or a table with these keys.
    TextOr(&'static [Key]),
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
    /// A list of names, as of processes or of hosts.
    Names,
    /// A list of a server's answers, each a text or a number.
    Answers,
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
        r#"the format of this file, "squall-system/1""#,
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
        "whether commands can read only {here}, their installations and the system directories; default true",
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
        "the built-in client or the program that carries out each request of `system.workload`",
    ),
    optional(
        "effect",
        Form::Sections(EFFECT),
        r#"[{ name = "shipped", url = "redis://queue", request = "LRANGE shipped 0 -1" }]"#,
        "what must follow from a request of the workload `effects`, and how to observe it",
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
    "the number of nodes, whose host names are n0, n1 and so on; those of `replicas` are added",
)];

const TEST: &[Key] = &with_command::<14>(TEST_FIRST, COMMAND, TEST_LAST);

const TEST_FIRST: &[Key] = &[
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
        "`setup`: once, in the boot; `faults`: from the start of the run; `end`: once, after the faults and the other \
         tests, in the order of the file",
    ),
];

const TEST_LAST: &[Key] = &[
    AFTER,
    optional(
        "copies",
        Form::Count(64),
        "3",
        "in the phase `faults`, how many copies run at once; default 1",
    ),
    optional(
        "repeat",
        Form::Flag,
        "true",
        "in the phase `faults`, whether the test is started again after each exit, until the faults end",
    ),
];

const AFTER: Key = optional(
    "after",
    Form::Names,
    r#"["db", "migrate"]"#,
    "the processes that must be ready, and the tests of `setup` that must have passed, before its first start",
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
