//! Finds out what `--program` names, and makes it ready to be started many times.
//!
//! A module runs in a sandbox, so any file may name one. A command can read the user's project, so it runs only if
//! the user has named it on the command line.

use crate::guest::wrapped::{self, Finding, Invocation};
use crate::guest::{BUILD, Boot, Guest, NATIVE, confinement, lockstep, native, wasm};
use sha2::{Digest as _, Sha256};
use squall_base::shell::quote;
use squall_base::{originals, plain};
use squall_engine::internal::machine::Identity;
use squall_run::binding;
use squall_scenario::scenario::NamedChoices;
use std::collections::{BTreeMap, VecDeque};
use std::io::Read as _;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

const MODULE_BYTES_MAX: u64 = 256 << 20;

/// The most further variants of a program that stay ready. Each of a command has idle processes of its own.
const VARIANTS_MAX: usize = 8;

type Loaded = Result<Arc<Source>, String>;

/// A program that has been compiled or tried out.
pub(crate) struct Source {
    pub sha256: String,
    /// The module or the command, and its arguments with the placeholders of `system.choices`.
    words: Vec<String>,
    /// The variant that was compiled or tried out.
    first: Arc<Variant>,
    /// The others, oldest first.
    variants: Mutex<VecDeque<Arc<Variant>>>,
}

/// A program with one value for each of its choices, ready to start.
pub(crate) struct Variant {
    words: Vec<String>,
    form: Form,
}

enum Form {
    Module(wasm::Module),
    Command(Arc<lockstep::Pool>),
    Wrapped(Arc<wrapped::Program>),
    Native(Box<native::Program>),
}

impl Source {
    /// Loads a program, once for the whole process. If it must be tried out, that is done with `choices` on `machine`.
    pub(crate) fn load(
        text: &str,
        is_native: bool,
        choices: &NamedChoices,
        machine: &Identity,
    ) -> Result<Arc<Self>, String> {
        static LOADED: Mutex<BTreeMap<(String, bool), Loaded>> = Mutex::new(BTreeMap::new());
        let key = (text.to_owned(), is_native);
        let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = loaded.get(&key) {
            return known.clone();
        }
        let source = Self::read(text, is_native, choices, machine)
            .map(Arc::new)
            .map_err(|what| {
                // The error names a command in full, but a module without its arguments, which cannot be at fault.
                let first = split(text).and_then(|words| words.into_iter().next());
                let module = first.filter(|first| is_module(Path::new(first)));
                format!("{}: {what}", plain::line(module.as_deref().unwrap_or(text)))
            });
        loaded.insert(key, source.clone());
        source
    }

    /// Compiles the module that `text` names, or tries out its command, and hashes its files.
    fn read(text: &str, is_native: bool, choices: &NamedChoices, machine: &Identity) -> Result<Self, String> {
        let words = split(text).ok_or("a quotation mark is not closed")?;
        let first = words.first().ok_or("no program is named")?;
        let filled = fill_arguments(&words, choices);
        note_files(&filled);
        let path = Path::new(first);
        if is_module(path) {
            if is_native {
                return Err("this is a WASI module, which Linux does not run: omit --native".to_owned());
            }
            let bytes = read_module(path)?;
            let form = Form::Module(wasm::Module::compile(&bytes, &filled[1..])?);
            let sha256 = format_hash(Sha256::new_with_prefix(&bytes));
            return Ok(Self::new(sha256, words, Variant { words: filled, form }));
        }
        // A command that comes from a scenario or a stored run, and not from the command line, is not trusted.
        if binding::find_given("program") != Some(text) {
            return Err(format!(
                "this is a command and no WASI module, so it could read your files; to allow that, add --program {}",
                plain::line(&quote(text))
            ));
        }
        // The hash must be the same for every draw, so it leaves out a file whose name has a placeholder.
        let sha256 = hash_files(&words);
        let form = if is_native {
            Form::Native(Box::new(native::Program::open(&to_command(&filled))?))
        } else {
            open_command(to_command(&filled), machine)?
        };
        Ok(Self::new(sha256, words, Variant { words: filled, form }))
    }

    fn new(sha256: String, words: Vec<String>, first: Variant) -> Self {
        Self {
            sha256,
            words,
            first: Arc::new(first),
            variants: Mutex::default(),
        }
    }

    /// Returns the program with the arguments of one run. It is neither compiled nor tried out again.
    pub(crate) fn choose(&self, choices: &NamedChoices) -> Result<Arc<Variant>, String> {
        let words = fill_arguments(&self.words, choices);
        if words == self.first.words {
            return Ok(Arc::clone(&self.first));
        }
        let variants = self.variants.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = variants.iter().find(|variant| variant.words == words) {
            return Ok(Arc::clone(known));
        }
        // Other threads must not wait while an interpreter starts.
        drop(variants);
        note_files(&words);
        let form = match &self.first.form {
            Form::Module(module) => Form::Module(module.with_arguments(&words[1..])),
            Form::Command(_) => Form::Command(lockstep::Pool::untried(resolve(to_command(&words))?)),
            Form::Wrapped(_) => Form::Wrapped(wrapped::open_untried(&to_command(&words))?),
            Form::Native(_) => Form::Native(Box::new(native::Program::open(&to_command(&words))?)),
        };
        let variant = Arc::new(Variant { words, form });
        let mut variants = self.variants.lock().unwrap_or_else(PoisonError::into_inner);
        if variants.len() == VARIANTS_MAX {
            variants.pop_front();
        }
        variants.push_back(Arc::clone(&variant));
        Ok(variant)
    }
}

impl Variant {
    pub(crate) fn is_lockstep(&self) -> bool {
        matches!(self.form, Form::Command(_))
    }

    /// Starts a copy of the program.
    pub(crate) fn start(&self, boot: Boot) -> Box<dyn Guest> {
        match &self.form {
            Form::Module(module) => module.start(boot),
            Form::Command(pool) => Box::new(pool.start(&boot)),
            Form::Wrapped(program) => Box::new(program.start(&boot)),
            Form::Native(program) => program.start(boot),
        }
    }
}

/// Fills in all words but the first: no choice decides which module or command is started.
fn fill_arguments(words: &[String], choices: &NamedChoices) -> Vec<String> {
    let mut filled = words.to_vec();
    for argument in &mut filled[1..] {
        *argument = choices.fill(argument);
    }
    filled
}

/// A bare name is looked up in `PATH`, which is not what somebody means who names a file.
fn to_command(words: &[String]) -> Vec<String> {
    let mut command = words.to_vec();
    if Path::new(&words[0]).is_file() && !words[0].contains('/') {
        command[0] = format!("./{}", words[0]);
    }
    command
}

/// Chooses how to run a command. An ordinary node in Python or JavaScript gets a wrapper that simulates its clocks. Any
/// other must speak lock-step: it is told the time with each line, and says when it is done with it.
fn open_command(command: Vec<String>, machine: &Identity) -> Result<Form, String> {
    confinement::require()?;
    let Some(invocation) = Invocation::recognise(&command) else {
        return lockstep::Pool::open(command).map(Form::Command);
    };
    let invocation = invocation.resolve()?;
    match wrapped::examine(&invocation, machine)? {
        Finding::Ordinary(program) => Ok(Form::Wrapped(program)),
        Finding::Lockstep => lockstep::Pool::open(invocation.to_words()).map(Form::Command),
    }
}

/// Returns a command in lock-step as [`open_command`] starts it.
fn resolve(command: Vec<String>) -> Result<Vec<String>, String> {
    match Invocation::recognise(&command) {
        Some(invocation) => Ok(invocation.resolve()?.to_words()),
        None => Ok(command),
    }
}

/// Splits a program into words as a shell would, unless all of it is the name of a file.
fn split(text: &str) -> Option<Vec<String>> {
    if Path::new(text).is_file() {
        Some(vec![text.to_owned()])
    } else {
        shlex::split(text)
    }
}

fn is_module(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "wasm") || read_start(path).starts_with(b"\0asm")
}

/// Returns the program that is `given` in place of a `stored` one, and whether their arguments differ. A module that is
/// given without any keeps the stored ones.
pub(crate) fn keep_arguments(given: &str, stored: &str) -> (String, bool) {
    let words = split(given).unwrap_or_default();
    let stored = split(stored).unwrap_or_default();
    match (&words[..], stored.get(1..).unwrap_or_default()) {
        ([module], arguments @ [_, ..]) if is_module(Path::new(module)) => {
            let words: Vec<String> = [module].into_iter().chain(arguments).map(|word| quote(word)).collect();
            (words.join(" "), false)
        }
        (_, arguments) => (given.to_owned(), words.get(1..).unwrap_or_default() != arguments),
    }
}

/// Returns the first bytes of a regular file, or none. A pipe or a device might never end.
fn read_start(path: &Path) -> Vec<u8> {
    let mut start = Vec::new();
    if let Some(Ok(file)) = path.is_file().then(|| std::fs::File::open(path)) {
        let _ = file.take(4).read_to_end(&mut start);
    }
    start
}

/// Reads a module. If the file is something else, its first bytes tell the user what.
fn read_module(path: &Path) -> Result<Vec<u8>, String> {
    let unread = |error| format!("cannot be read ({error}); name the module with --program, or build it: {BUILD}");
    let file = std::fs::metadata(path).map_err(unread)?;
    if !file.is_file() || file.len() > MODULE_BYTES_MAX {
        return Err(format!(
            "a module is a regular file of at most 256 MiB; build one: {BUILD}"
        ));
    }
    let bytes = std::fs::read(path).map_err(unread)?;
    let what = match bytes.as_slice() {
        // WebAssembly's magic number is followed by a version, and by 0 for a module or 1 for a component.
        [0, b'a', b's', b'm', 1, 0, 0, 0, ..] => return Ok(bytes),
        [0, b'a', b's', b'm', _, _, 1, 0, ..] => "a component, not a module for WASI preview 1",
        // Linux, macOS and Windows.
        [0x7f, b'E', b'L', b'F', ..] | [0xcf, 0xfa, 0xed, 0xfe, ..] | [b'M', b'Z', ..] => {
            return Err(format!(
                "this is a native executable, not a WebAssembly module; build one: {BUILD}. {NATIVE}"
            ));
        }
        [b'!', b'<', b'a', b'r', b'c', b'h', b'>', ..] => "an archive, which Go makes of a package other than `main`",
        _ => "not a WebAssembly module",
    };
    Err(format!("this is {what}; build one: {BUILD}"))
}

/// Notes every file that a command names as an input, so that no output destroys it.
fn note_files(words: &[String]) {
    for word in words {
        originals::note_input(Path::new(word));
        // A name may also be part of a word, as in `--config=peers.json` or `sh -c 'exec ./node'`.
        for part in word.split([' ', '=', ';']) {
            originals::note_input(Path::new(part));
        }
    }
}

/// Hashes those words of a command that name files, such as its script. What those import is not covered.
fn hash_files(words: &[String]) -> String {
    let mut hash = digest_io::IoWrapper(Sha256::new());
    for word in words.iter().filter(|word| Path::new(word).is_file()) {
        if let Ok(mut file) = std::fs::File::open(word) {
            let _ = std::io::copy(&mut file, &mut hash);
        }
    }
    format_hash(hash.0)
}

fn format_hash(hash: Sha256) -> String {
    hex::encode(hash.finalize())
}
