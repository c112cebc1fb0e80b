//! The keys of a `[[process]]`.

use super::command::{COMMAND, with_command};
use super::{AFTER, Form, Key, optional, pattern, required};
use squall_scenario::scenario::MAX_NODES;

pub(super) const PROCESS: &[Key] = &with_command::<26>(PROCESS_FIRST, COMMAND, PROCESS_LAST);

const PROCESS_FIRST: &[Key] = &[required(
    "name",
    Form::Name,
    r#""etcd""#,
    "the name of the process in stories, and a host name for all its nodes",
)];

const PROCESS_LAST: &[Key] = &[
    optional(
        "upgrade",
        Form::TextOr(UPGRADE),
        r#""{here}/v2/server --port 6379""#,
        "the command of the next version, or a table with its `image`; it has the process's other keys",
    ),
    optional(
        "nodes",
        Form::Nodes,
        r#"["n0", "n1"]"#,
        "the nodes that run the process; default all of `cluster.nodes`",
    ),
    optional(
        "replicas",
        Form::Count(MAX_NODES as u16),
        "2",
        "in place of `nodes`, how many nodes the process has for itself",
    ),
    optional(
        "hosts",
        Form::Names,
        r#"["api.pay.example"]"#,
        "more host names for all its nodes",
    ),
    pattern(
        "ready",
        "the line after which the process can serve; by default it is ready when it listens on a TCP port, and with \
         \"\" at once",
    ),
    optional(
        "health",
        Form::Text,
        r#""pg_isready -U postgres""#,
        "a command beside the process, in its container, that exits with 0 once it can serve; default the image's, and \
         none with \"\"",
    ),
    AFTER,
    optional(
        "stop_signal",
        Form::Variable,
        r#""SIGQUIT""#,
        "the signal that asks it to shut down; default the image's, or SIGTERM",
    ),
    optional(
        "stop_grace",
        Form::Text,
        r#""30s""#,
        "how long it may take to shut down before it is killed; default 10s",
    ),
    optional(
        "drains",
        Form::Flag,
        "true",
        "whether it answers each request that it has read before it exits on its stop signal",
    ),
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
            Form::TextOr(FUNCTION),
            r#""became leader""#,
            "a regular expression for a line that says that the situation is reached, or a table with a `function`",
        )),
        r#"{ failover = "switch-master" }"#,
        "up to 24 names for lines of output and functions, which reports count and faults can wait for",
    ),
];

const UPGRADE: &[Key] = &[
    optional(
        "image",
        Form::Text,
        r#""{here}/v2.tar""#,
        "the image of the next version; default the process's",
    ),
    Key {
        about: "its command; default the process's, or that of its image",
        ..COMMAND
    },
];

const FUNCTION: &[Key] = &[required(
    "function",
    Form::Text,
    r#""WAL.Save""#,
    "a function of the program or of one of its libraries, whose entry is the situation",
)];
