//! The keys of a `[[process]]`.

use super::command::{COMMAND, DIRECTORY, ENV, FILES, HOSTNAME, IMAGE, USER, VOLUMES};
use super::{AFTER, Form, Key, optional, pattern, required};

pub(super) const PROCESS: &[Key] = &[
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
    VOLUMES,
    HOSTNAME,
    USER,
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
