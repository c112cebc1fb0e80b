//! The exceptions that end a thread of the JVM.

use super::{Origin, Panic};

/// The ends of the names of the classes that the JVM and its collections throw for a mistake of the program.
const RUNTIME_ERRORS: [&str; 12] = [
    "ArithmeticException",
    "ArrayStoreException",
    "BufferOverflowException",
    "BufferUnderflowException",
    "ClassCastException",
    "ConcurrentModificationException",
    "IndexOutOfBoundsException",
    "NegativeArraySizeException",
    "NoSuchElementException",
    "NullPointerException",
    "OutOfMemoryError",
    "StackOverflowError",
];

const MISSING_CLASSES: [&str; 2] = ["java.lang.ClassNotFoundException: ", "java.lang.NoClassDefFoundError: "];

/// Reads `Exception in thread "NAME" CLASS: MESSAGE`, with frames such as `at pkg.Store.put(Store.java:12)`.
pub(super) fn read(lines: &[&str]) -> Option<Panic> {
    const LIBRARY: [&str; 4] = ["java.", "javax.", "jdk.", "sun."];
    let (_thread, message) = lines[0].strip_prefix("Exception in thread \"")?.split_once("\" ")?;
    // The message may go on in further lines.
    let frames = lines[1..].iter().take(24).filter_map(|line| {
        let (method, place) = line.strip_prefix("\tat ")?.rsplit_once('(')?;
        Some((method, place.strip_suffix(')')?))
    });
    let frames: Vec<(&str, &str)> = frames.collect();
    let mut own = frames
        .iter()
        .filter(|(method, _)| !LIBRARY.iter().any(|it| method.starts_with(it)));
    let place = match own.next().or(frames.first()) {
        // Without information for debuggers, it is `Unknown Source`.
        Some((method, place)) => Some(*place).filter(|it| it.contains(':')).unwrap_or(method),
        None => message.split(':').next()?,
    };
    // Executors and frameworks wrap the exception that they have caught.
    let own_lines = lines[1..]
        .iter()
        .take_while(|line| !line.starts_with("Exception in thread "));
    let cause = own_lines.filter_map(|line| line.strip_prefix("Caused by: ")).last();
    let is_mistake = is_of_runtime(message) || cause.is_some_and(is_of_runtime);
    let mut panic = Panic::new(message.to_owned(), place, is_mistake);
    if !is_mistake && MISSING_CLASSES.iter().any(|class| message.starts_with(class)) && !is_of_initializer(message) {
        panic.origin = Origin::MissingModule;
    }
    Some(panic)
}

/// The JVM also throws `NoClassDefFoundError` for a class that is there, but whose initializer has crashed.
fn is_of_initializer(message: &str) -> bool {
    message.contains(": Could not initialize class ")
}

fn is_of_runtime(message: &str) -> bool {
    let class = message.split(':').next().unwrap_or(message);
    RUNTIME_ERRORS.iter().any(|name| class.ends_with(name))
}

/// Returns whether a line is the first of an exception's stack, such as `java.io.IOException: No snapshot found`.
pub(super) fn names_exception(line: &str) -> bool {
    let line = line.strip_prefix("Caused by: ").unwrap_or(line);
    let class = line.split(": ").next().unwrap_or(line);
    class.contains('.')
        && !class.contains(char::is_whitespace)
        && (class.ends_with("Exception") || class.ends_with("Error"))
}
