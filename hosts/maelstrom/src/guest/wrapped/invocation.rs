//! Recognises a command that starts Python or Node.js, and puts a wrapper in the place of its script. The wrapper is
//! our own code in that language, which runs the script with simulated clocks and randomness.

use serde_json::json;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;
use std::process::Command;

/// Programs that choose an environment, as in `uv run python node.py`.
pub(super) const MANAGERS: [&str; 4] = ["pdm", "pipenv", "poetry", "uv"];

/// Programs that run the first of their words that is no option, number or variable, as in `timeout 60 ./node.py`.
const PREFIXES: [&str; 7] = ["env", "nice", "nohup", "stdbuf", "taskset", "time", "timeout"];

/// The options with which Node.js runs code before, or in place of, that of a wrapper. Each has a value.
const EARLY_OPTIONS: [&str; 7] = [
    "-e",
    "--eval",
    "-r",
    "--require",
    "--import",
    "--loader",
    "--experimental-loader",
];

/// The modules of each wrapper. One may import only those before it.
const PYTHON: [(&str, &str); 12] = [
    ("link", include_str!("../../../wrappers/python/link.py")),
    ("scheduler", include_str!("../../../wrappers/python/scheduler.py")),
    ("clocks", include_str!("../../../wrappers/python/clocks.py")),
    ("threads", include_str!("../../../wrappers/python/threads.py")),
    ("streams", include_str!("../../../wrappers/python/streams.py")),
    ("semaphores", include_str!("../../../wrappers/python/semaphores.py")),
    ("hashes", include_str!("../../../wrappers/python/hashes.py")),
    ("entropy", include_str!("../../../wrappers/python/entropy.py")),
    ("machine", include_str!("../../../wrappers/python/machine.py")),
    ("guard", include_str!("../../../wrappers/python/guard.py")),
    ("program", include_str!("../../../wrappers/python/program.py")),
    ("server", include_str!("../../../wrappers/python/server.py")),
];
const JAVASCRIPT: [(&str, &str); 11] = [
    ("link", include_str!("../../../wrappers/javascript/link.js")),
    ("clocks", include_str!("../../../wrappers/javascript/clocks.js")),
    ("timers", include_str!("../../../wrappers/javascript/timers.js")),
    ("entropy", include_str!("../../../wrappers/javascript/entropy.js")),
    ("machine", include_str!("../../../wrappers/javascript/machine.js")),
    ("files", include_str!("../../../wrappers/javascript/files.js")),
    ("guard", include_str!("../../../wrappers/javascript/guard.js")),
    ("streams", include_str!("../../../wrappers/javascript/streams.js")),
    ("snapshot", include_str!("../../../wrappers/javascript/snapshot.js")),
    ("modules", include_str!("../../../wrappers/javascript/modules.js")),
    ("loop", include_str!("../../../wrappers/javascript/loop.js")),
];

/// The module that is added for a rehearsal, and that then takes charge.
const PYTHON_REHEARSAL: &str = include_str!("../../../wrappers/python/rehearsal.py");
const JAVASCRIPT_REHEARSAL: &str = include_str!("../../../wrappers/javascript/rehearsal.js");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Python,
    JavaScript,
}

impl Language {
    /// Recognises an interpreter by its file name, with any version, such as `/usr/bin/python3.12`.
    fn of_interpreter(word: &str) -> Option<Self> {
        match file_name(word).trim_end_matches(|it: char| it.is_ascii_digit() || it == '.') {
            "python" => Some(Self::Python),
            "node" | "nodejs" => Some(Self::JavaScript),
            _ => None,
        }
    }

    /// Returns whether an option of the interpreter has its value in the next word.
    fn takes_value(self, option: &str) -> bool {
        match self {
            Self::Python => matches!(option, "-W" | "-X" | "--check-hash-based-pycs"),
            Self::JavaScript => matches!(
                option,
                "-C" | "--conditions"
                    | "--disable-warning"
                    | "--env-file"
                    | "--env-file-if-exists"
                    | "--localstorage-file"
                    | "--title"
                    | "--unhandled-rejections"
            ),
        }
    }
}

/// A word with Python's `-m` or `-c`. Short options can be joined, as in `-um pkg` and `-mpkg`.
struct PythonTarget<'a> {
    /// The dash, and any options before the mode.
    flags: &'a str,
    /// `m` or `c`.
    mode: &'a str,
    /// Empty if the value is the next word.
    value: &'a str,
}

impl<'a> PythonTarget<'a> {
    fn parse(option: &'a str) -> Option<Self> {
        // After `W`, `X` or a second dash, an `m` or a `c` is only a letter of a value or of a long option.
        let at = 1 + option[1..].find(['m', 'c', 'W', 'X', '-'])?;
        let (flags, rest) = option.split_at(at);
        let (mode, value) = rest.split_at(1);
        matches!(mode, "m" | "c").then_some(Self { flags, mode, value })
    }
}

/// A command line, divided where the wrapper goes.
#[derive(Clone)]
pub(crate) struct Invocation {
    pub(super) language: Language,
    /// The interpreter, with any launcher before it.
    pub(super) interpreter: Vec<String>,
    /// The interpreter's options.
    options: Vec<String>,
    /// Those of [`EARLY_OPTIONS`], with their values. They never reach the interpreter.
    pub(super) early: Vec<(String, String)>,
    /// The script, or Python's `-m` or `-c` and its value, and then the node's arguments.
    target: Vec<String>,
}

impl Invocation {
    pub(crate) fn recognise(command: &[String]) -> Option<Self> {
        // The first line decides before the name does, since a script may well be called `node`.
        Self::divide_script(command, 0)
            .or_else(|| Self::divide(command))
            .or_else(|| Self::divide_script(command, count_prefix(command)))
    }

    /// Divides a command whose word at `place` is a script, as if its interpreter stood before that word.
    fn divide_script(command: &[String], place: usize) -> Option<Self> {
        let interpreter = find_interpreter(command.get(place)?)?;
        Self::divide(&[&command[..place], &interpreter, &command[place..]].concat())
    }

    /// Divides a command after the interpreter's options: `uv run python -u node.py 3` before `node.py`. Returns `None`
    /// if it starts neither Python nor Node.js, or names nothing to run.
    fn divide(words: &[String]) -> Option<Self> {
        // The interpreter is the first word, unless a launcher such as `uv` comes before it.
        let mut place = count_prefix(words);
        let first = file_name(words.first()?);
        if first == "env" || MANAGERS.contains(&first) {
            place = words.iter().position(|word| Language::of_interpreter(word).is_some())?;
        }
        let language = Language::of_interpreter(words.get(place)?)?;
        let interpreter = words[..=place].to_vec();
        let mut options = Vec::new();
        let mut rest = words[place + 1..].iter().cloned().peekable();
        let mut early = Vec::new();
        let mut target = Vec::new();
        while let Some(option) = rest.next_if(|word| word.starts_with('-')) {
            if option == "--" {
                break;
            }
            // `-m` and `-c` name what to run, and so end the interpreter's options.
            if language == Language::Python
                && let Some(PythonTarget { flags, mode, value }) = PythonTarget::parse(&option)
            {
                // In `-um pkg`, the `-u` is still an option of the interpreter.
                if flags != "-" {
                    options.push(flags.to_owned());
                }
                target.push(format!("-{mode}"));
                target.push(if value.is_empty() {
                    rest.next()?
                } else {
                    value.to_owned()
                });
                break;
            }
            let name = option.split_once('=').map_or(option.as_str(), |(name, _)| name);
            if language == Language::JavaScript && EARLY_OPTIONS.contains(&name) {
                let joined = option.get(name.len() + 1..).map(str::to_owned);
                early.push((name.to_owned(), joined.or_else(|| rest.next())?));
                continue;
            }
            let takes_value = language.takes_value(&option);
            options.push(option);
            if takes_value {
                options.push(rest.next()?);
            }
        }
        target.extend(rest);
        (!target.is_empty() || !early.is_empty()).then_some(Self {
            language,
            interpreter,
            options,
            early,
            target,
        })
    }

    /// Returns the command that starts the node without a wrapper.
    pub(crate) fn to_words(&self) -> Vec<String> {
        let mut words = [self.interpreter.as_slice(), &self.options].concat();
        for (option, value) in &self.early {
            words.extend([option.clone(), value.clone()]);
        }
        words.extend(self.target.iter().cloned());
        words
    }

    /// Returns the command that starts the wrapper.
    pub(super) fn to_command(&self) -> Command {
        match self.language {
            Language::Python => self.wrap(&PYTHON),
            Language::JavaScript => self.wrap(&JAVASCRIPT),
        }
    }

    /// Returns the command that starts a rehearsal.
    pub(super) fn to_rehearsal(&self) -> Command {
        let (modules, rehearsal) = match self.language {
            Language::Python => (PYTHON.as_slice(), PYTHON_REHEARSAL),
            Language::JavaScript => (JAVASCRIPT.as_slice(), JAVASCRIPT_REHEARSAL),
        };
        let mut command = self.wrap(&[modules, &[("rehearsal", rehearsal)]].concat());
        command.env("SQUALL_EARLY", json!(self.early).to_string());
        command
    }

    /// Returns a command that loads these modules. Their source travels in the environment, so no file is left behind.
    fn wrap(&self, modules: &[(&str, &str)]) -> Command {
        let mut command = Command::new(&self.interpreter[0]);
        command
            .args(&self.interpreter[1..])
            .args(&self.options)
            .env("TZ", "UTC");
        match self.language {
            Language::Python => {
                command.args(["-c", include_str!("../../../wrappers/python/bootstrap.py")]);
            }
            Language::JavaScript => {
                // Reading these certificates takes longer than the rest of the start, and a node has no sockets.
                command.env_remove("NODE_EXTRA_CA_CERTS");
                // Node.js warns once in a process, and processes are reused, so only the first run would log it.
                // The stack that SIGINT prints tells where a node is stuck.
                command.args(["--no-warnings", "--trace-sigint"]);
                command.args(["--experimental-vm-modules", "--experimental-import-meta-resolve"]);
                command.args(["-e", include_str!("../../../wrappers/javascript/bootstrap.js"), "--"]);
            }
        }
        command
            .args(&self.target)
            .env("SQUALL_WRAPPER", json!(modules).to_string());
        command
    }
}

/// Counts the words before the program in a command such as `env NAME=value nice -n 5 ./node.py`.
pub(super) fn count_prefix(command: &[String]) -> usize {
    let is_prefix = |word: &String| PREFIXES.contains(&file_name(word));
    if !command.first().is_some_and(is_prefix) {
        return 0;
    }
    let words = command.iter().take_while(|word| {
        let is_number = word.trim_end_matches(['s', 'm', 'h']).parse::<f64>().is_ok();
        is_prefix(word) || is_number || word.starts_with('-') || word.contains('=')
    });
    words.count()
}

pub(super) fn file_name(word: &str) -> &str {
    word.rsplit_once('/').map_or(word, |(_, name)| name)
}

/// Returns the words that run a script: those after its `#!`, or else the usual interpreter for its extension.
fn find_interpreter(script: &str) -> Option<Vec<String>> {
    let path = Some(Path::new(script)).filter(|path| path.is_file())?;
    let mut line = String::new();
    BufReader::new(std::fs::File::open(path).ok()?.take(4096))
        .read_line(&mut line)
        .ok()?;
    if let Some(words) = line.strip_prefix("#!") {
        return shlex::split(words.trim());
    }
    match path.extension()?.to_str()? {
        "py" => Some(vec!["python3".to_owned()]),
        "js" | "cjs" | "mjs" | "ts" | "cts" | "mts" => Some(vec!["node".to_owned()]),
        _ => None,
    }
}
