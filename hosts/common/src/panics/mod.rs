//! Reads panics, uncaught exceptions and the reports of sanitizers from what a program has printed.
//!
//! A binary has none of Squall's code in it, so these are known only by the lines that its runtime prints. Some end one
//! thread or task, and are looked for in all output. Others end the process, and count only if it has ended in their
//! way: a logger may print the same lines for an error that the program has dealt with.
//!
//! Each runtime has a module. [`Output`] keeps the latest bytes of a log, and a [`Watch`] searches one as it grows.
//!
//! Squall reads panics and exceptions from a command's output, and from every process's standard error, even if that is
//! redirected. It misses those that a hook or a test runner prints in another form, and may miss one that is
//! interleaved with another thread's lines. Python prints nothing for a failed task until the task is freed. From
//! Python 3.13 on, and with `-c`, a script's top-level `print_exc` and `exit(1)` look like an uncaught exception.

mod c;
mod erlang;
pub mod go;
mod java;
mod node;
mod output;
pub mod python;
mod rust;
mod sanitizer;
mod watch;

pub use output::{GoPanics, Output};
pub use sanitizer::SanitizerReport;
pub use watch::{Report, Watch};

use squall_base::log_lines::is_runtime_error_of_rust;
use squall_base::names::portable_path;

/// Stands for a place that was not printed, or cannot be read. That is no reason to let the run pass.
const UNKNOWN_PLACE: &str = "unknown";
/// What the C library, C++ and the JVM say before they abort for a mistake of the program.
const ABORTS_OF_RUNTIMES: [&str; 14] = [
    "/include/c++/",
    "(): corrupted",
    "(): double free",
    "(): invalid",
    "(): unaligned",
    "buffer overflow detected",
    "corrupted double-linked list",
    "corrupted size vs. prev_size",
    "double free or corruption",
    "Fatal glibc error",
    "Fatal Python error",
    "has been detected by the Java Runtime",
    "pure virtual method called",
    "stack smashing detected",
];

/// The ways in which a runtime ends a process after a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// An exit with this code.
    Code(i32),
    /// `SIGABRT`.
    Abort,
}

/// A panic or an uncaught exception of any thread. The program may have survived it, as one with Tokio does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Panic {
    /// What it says.
    pub message: String,
    /// The file and the line. C++ prints neither for an exception, so that has its type.
    pub place: String,
    /// The class of an exception of Python.
    pub class: Option<String>,
    /// Who has raised it.
    pub origin: Origin,
    /// Whether it ends only a thread or a task, and so not the process by itself.
    pub is_of_thread: bool,
}

/// Who has raised a panic or an exception. An origin that can excuse a crash follows from the exception's class, and
/// never from its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The program or a library, as for an error that it cannot handle.
    Program,
    /// The runtime, for a mistake such as a null pointer or an index out of range.
    Runtime,
    /// An assertion of Python or Node.js, which no error of the network and no missing tool explains.
    Assertion,
    /// The runtime has not found a module or a class.
    MissingModule,
    /// An open connection has broken, and that has ended only the thread or the task of Python that served it.
    BrokenConnection,
    /// A connection could not be made or has failed, and that has ended a script of Python or Node.js.
    FailedConnection,
    /// A timeout, or an error with which a server may have answered. It is of the network if the process has used that.
    FailedRequest,
    /// A library, with a class that we do not know. It is of the network if a connection has just failed.
    Library,
    /// A script of Python or Node.js has written to a pipe without a reader. A program in C gets `SIGPIPE` there.
    BrokenPipe,
}

impl Panic {
    /// Returns a panic of Rust.
    pub fn of_rust(message: String, place: &str) -> Self {
        let is_of_runtime = is_runtime_error_of_rust(&message);
        // The path of a dependency or of the standard library differs between machines.
        Self::new(message, portable_path(place), is_of_runtime)
    }

    fn new(message: String, place: &str, is_of_runtime: bool) -> Self {
        Self {
            message,
            place: place.to_owned(),
            class: None,
            is_of_thread: false,
            origin: if is_of_runtime {
                Origin::Runtime
            } else {
                Origin::Program
            },
        }
    }
}

/// Returns whether a line may be the first of a panic that ends only a thread or a task.
fn may_begin_survived(line: &str) -> bool {
    rust::begins(line) || go::begins_of_handler(line) || python::begins_of_thread(line) || erlang::begins(line)
}

/// Reads such a panic from its first line on. Unless the process `is_quiet`, more lines may be about to come.
fn read_survived(lines: &[&str], is_quiet: bool) -> Option<Panic> {
    // The JVM and Erlang write a report in pieces, and nothing marks the last.
    let has_frame = lines.iter().any(|line| line.starts_with("\tat "));
    let panic = rust::read(lines)
        .or_else(|| go::read_of_handler(lines))
        .or_else(|| python::read_of_thread(lines))
        .or_else(|| java::read(lines).filter(|_| is_quiet || has_frame))
        .or_else(|| erlang::read(lines).filter(|_| is_quiet))?;
    let is_of_main = ["thread 'main'", "thread \"main\"", "escript: "]
        .iter()
        .any(|it| lines[0].contains(it));
    Some(Panic {
        is_of_thread: !is_of_main,
        ..panic
    })
}

/// Finds what has ended a process in this way, for all runtimes but Go. Of Python it finds only what has no traceback.
fn find_fatal(lines: &[&str], exit: Exit) -> Option<Panic> {
    match exit {
        // A handler of `exit` can change the code.
        Exit::Code(0) => node::find(lines),
        Exit::Code(_) => node::find(lines)
            .or_else(|| erlang::find_halt(lines))
            .or_else(|| python::find_syntax_error(lines)),
        Exit::Abort => c::find(lines),
    }
}

/// Returns whether `line` is how Python or Java, started with these `arguments`, reports that it lacks the module or
/// the class that it was to run. Neither looks for a file of that name, and neither prints a stack.
pub fn is_main_missing(arguments: &[Vec<u8>], line: &str) -> bool {
    let arguments: Vec<_> = arguments.iter().map(|it| String::from_utf8_lossy(it)).collect();
    let Some((program, rest)) = arguments.split_first() else {
        return false;
    };
    if file_name(program) == "java" {
        let class = line.strip_prefix("Caused by: java.lang.ClassNotFoundException: ");
        return rest.iter().any(|argument| Some(argument.as_ref()) == class);
    }
    // The options of the interpreter come before a script's name.
    let Some(option) = rest
        .iter()
        .take_while(|it| it.starts_with('-'))
        .position(|it| it == "-m")
    else {
        return false;
    };
    let module = rest.get(option + 1).map_or("", |it| it.as_ref());
    file_name(program).starts_with("python") && python::reports_missing_main(module, line)
}

/// Returns whether a runtime says in this line that it aborts for a mistake of the program.
pub fn is_abort_of_runtime(line: &str) -> bool {
    ABORTS_OF_RUNTIMES.iter().any(|words| line.contains(words))
}

/// Returns a path without its folders, which differ between machines.
fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Returns `a.rs:3` for `a.rs:3:5`.
fn remove_column(place: &str) -> Option<&str> {
    let (place, column) = place.rsplit_once(':')?;
    column.parse::<u32>().is_ok().then_some(place)
}
