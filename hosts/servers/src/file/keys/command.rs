//! The keys that a process, the client and a test all have.

use super::{Form, Key, optional, required};

/// All of them, in the order of the manual.
const ALL: [Key; 9] = [COMMAND, IMAGE, DIRECTORY, ENV, FILES, VOLUMES, HOSTNAME, USER, INIT];

/// Returns their names.
pub(in crate::file) fn list_command_keys() -> [&'static str; ALL.len()] {
    ALL.map(|key| key.name)
}

/// Returns the `N` keys of a section that has those of a command between its own. `command` is its form of that key.
pub(super) const fn with_command<const N: usize>(before: &[Key], command: Key, after: &[Key]) -> [Key; N] {
    let mut keys = [command; N];
    let (first, rest) = keys.split_at_mut(before.len());
    let (of_command, last) = rest.split_at_mut(ALL.len());
    first.copy_from_slice(before);
    of_command.copy_from_slice(&ALL);
    of_command[0] = command;
    // With a wrong `N`, this does not compile.
    last.copy_from_slice(after);
    keys
}

pub(super) const COMMAND: Key = Key {
    unless: Some("image"),
    ..required(
        "command",
        Form::Text,
        r#""redis-server --port 6379""#,
        "a program and its arguments, split into words as a shell would; no shell runs it, so use `sh -c` for a pipe",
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
    "the working directory and `PWD`: {here}, a path from there, or a directory to create on its disk; default /",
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
    "environment variables; it inherits none of yours, but has HOME=/ and a usual PATH",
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
    "durable files on its disk before its first start, by path; one that begins with #! is executable",
);

const VOLUMES: Key = optional(
    "volumes",
    Form::Entries(&optional(
        "PATH",
        Form::Text,
        r#""data""#,
        "the name of a volume, in which {node} is replaced; a path that begins with {here}; or tmpfs",
    )),
    r#"{ "/var/lib/data" = "data" }"#,
    "what is mounted over the image's own files; commands that name the same volume share it",
);
const HOSTNAME: Key = optional(
    "hostname",
    Form::Text,
    r#""web-{number}""#,
    "the host name that the command sees as its own; default that of its node",
);
const USER: Key = optional(
    "user",
    Form::Variable,
    r#""postgres""#,
    "the user in its image, as NAME, ID or either with :GROUP; default that of the image",
);
const INIT: Key = optional(
    "init",
    Form::Flag,
    "true",
    "whether process 1 in its image is an init, which passes signals on to the command and reaps orphans",
);
