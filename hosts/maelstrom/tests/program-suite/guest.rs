//! Builds a module from steps, which it takes in order after each boot. A step with an unexpected result logs the line
//! of the test that added it, and traps.
//!
//! | addresses | hold |
//! |---|---|
//! | 0 to 255 | results and arguments of the steps |
//! | 256 to 1023 | the data of `runtime.wat` |
//! | 1024 to 4095 | [`BUFFER`] |
//! | 4096 to 65535 | the steps' texts |
//! | 65536 to 131071 | a line of input |

use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::panic::Location;

/// Where calls put their results.
pub(crate) const RESULT: i64 = 0;
/// Where [`Guest::point_at`] describes a buffer.
pub(crate) const VECTOR: i64 = 128;
const SUBSCRIPTION: i64 = 160;
pub(crate) const BUFFER: i64 = 1_024;
const BUFFER_BYTES: i64 = 3_072;
const TEXTS: usize = 4_096;
/// Where [`Guest::grow`] adds memory, and so the first bad address without it.
pub(crate) const END: i64 = 131_072;

pub(crate) const MIB: i64 = 1 << 20;

/// The descriptor of `/`, and the first ones that are free.
pub(crate) const ROOT: i64 = 3;
pub(crate) const FIRST: i64 = 4;
pub(crate) const SECOND: i64 = 5;

/// The flags of [`Guest::open`]. The descriptor's own flags are shifted by 16 bits.
pub(crate) mod flag {
    pub(crate) const CREATE: i64 = 1;
    pub(crate) const DIRECTORY: i64 = 2;
    pub(crate) const EXCLUSIVE: i64 = 4;
    pub(crate) const TRUNCATE: i64 = 8;
    pub(crate) const APPEND: i64 = 1 << 16;
    pub(crate) const SYNC: i64 = 16 << 16;
    /// These are the rights that are withheld, shifted by 32 bits.
    pub(crate) const READ_ONLY: i64 = 64 << 32;
    pub(crate) const WRITE_ONLY: i64 = 2 << 32;
}

/// WASI's error numbers.
pub(crate) mod errno {
    pub(crate) const AGAIN: i64 = 6;
    pub(crate) const BADF: i64 = 8;
    pub(crate) const EXIST: i64 = 20;
    pub(crate) const FAULT: i64 = 21;
    pub(crate) const FBIG: i64 = 22;
    pub(crate) const INVAL: i64 = 28;
    pub(crate) const IO: i64 = 29;
    pub(crate) const ISDIR: i64 = 31;
    pub(crate) const MFILE: i64 = 33;
    pub(crate) const NOENT: i64 = 44;
    pub(crate) const NOTDIR: i64 = 54;
    pub(crate) const NOTEMPTY: i64 = 55;
    pub(crate) const NOTSUP: i64 = 58;
}

/// Returns the type of a parameter of a function of WASI.
fn find_type(function: &str, place: usize) -> &'static str {
    match (function, place) {
        ("clock_time_get" | "fd_seek" | "fd_filestat_set_size", 1)
        | ("fd_pread" | "fd_pwrite" | "fd_readdir", 3)
        | ("path_open", 5 | 6) => "i64",
        _ => "i32",
    }
}

#[derive(Clone, Default)]
pub(crate) struct Guest {
    imports: BTreeSet<String>,
    texts: Vec<u8>,
    code: String,
    loops: usize,
}

impl Guest {
    pub(crate) fn new() -> Self {
        let mut guest = Self::default();
        guest.import("fd_read", 4);
        guest.import("fd_write", 4);
        guest
    }

    /// Returns the module, which exits after its last step.
    pub(crate) fn build(&self) -> Vec<u8> {
        let imports: String = self.imports.iter().map(String::as_str).collect();
        let texts: String = self.texts.iter().map(|byte| format!("\\{byte:02x}")).collect();
        let (runtime, code, counters) = (include_str!("runtime.wat"), &self.code, " i32".repeat(self.loops));
        let module = format!(
            r#"(module {imports} (memory (export "memory") 2) {runtime} (data (i32.const {TEXTS}) "{texts}")
               (func $main (export "_start") (local{counters}) {code}))"#
        );
        wat::parse_str(module).unwrap()
    }

    /// Makes the host take the module for one that Go has built.
    pub(crate) fn posing_as_go(mut self) -> Self {
        self.add_text("_rt0_wasm_wasip1");
        self
    }

    /// Adds instructions.
    pub(crate) fn code(mut self, code: &str) -> Self {
        self.code += code;
        self.code += "\n";
        self
    }

    /// Repeats the steps that `add` adds.
    pub(crate) fn repeat(mut self, times: u32, add: impl FnOnce(Self) -> Self) -> Self {
        let counter = self.loops;
        self.loops += 1;
        let less = format!("(local.tee {counter} (i32.sub (local.get {counter}) (i32.const 1)))");
        add(self.code(&format!("(local.set {counter} (i32.const {times})) (loop"))).code(&format!("(br_if 0 {less}))"))
    }

    pub(crate) fn forever(self, add: impl FnOnce(Self) -> Self) -> Self {
        add(self.code("(loop")).code("(br 0))")
    }

    /// Answers one line of a client, or logs a line of anybody else.
    pub(crate) fn serve(self) -> Self {
        self.code("(call $serve)")
    }

    /// Becomes a correct node for the workload `echo`.
    pub(crate) fn echo(self) -> Self {
        self.forever(Self::serve)
    }

    pub(crate) fn trap(self) -> Self {
        self.code("(unreachable)")
    }

    pub(crate) fn exit(mut self, code: u8) -> Self {
        let import = r#"(import "wasi_snapshot_preview1" "proc_exit" (func $proc_exit (param i32)))"#;
        self.imports.insert(import.to_owned());
        self.code(&format!("(call $proc_exit (i32.const {code}))"))
    }

    pub(crate) fn grow(self, bytes: i64) -> Self {
        self.code(&format!("(drop (memory.grow (i32.const {})))", bytes >> 16))
    }

    /// Writes bytes of the memory to a descriptor, whatever comes of it.
    pub(crate) fn write_memory(self, descriptor: i64, at: i64, len: i64) -> Self {
        self.code(&format!(
            "(call $write (i32.const {descriptor}) (i32.const {at}) (i32.const {len}))"
        ))
    }

    pub(crate) fn print(mut self, descriptor: i64, bytes: impl AsRef<[u8]>) -> Self {
        let [at, len] = self.add_text(bytes);
        self.write_memory(descriptor, at, len)
    }

    pub(crate) fn say(self, line: &str) -> Self {
        self.print(1, format!("{line}\n"))
    }

    pub(crate) fn send(self, dest: &str, body: &Value) -> Self {
        self.say(&json!({ "src": "n0", "dest": dest, "body": body }).to_string())
    }

    pub(crate) fn log(self, line: &str) -> Self {
        self.print(2, format!("{line}\n"))
    }

    /// Logs the 64 bits at [`RESULT`] as a number.
    pub(crate) fn log_result(self) -> Self {
        self.code(&format!("(call $log_number (i64.load (i32.const {RESULT})))"))
    }

    pub(crate) fn store(self, at: i64, number: i64) -> Self {
        self.code(&format!("(i64.store (i32.const {at}) (i64.const {number}))"))
    }

    pub(crate) fn point_at(self, at: i64, len: i64) -> Self {
        self.store(VECTOR, len << 32 | at)
    }

    /// Calls a function of WASI, which must succeed.
    #[track_caller]
    pub(crate) fn call(self, function: &str, arguments: &[i64]) -> Self {
        self.fail(function, arguments, 0)
    }

    /// Calls a function of WASI, which must return this error number.
    #[track_caller]
    pub(crate) fn fail(mut self, function: &str, arguments: &[i64], errno: i64) -> Self {
        self.import(function, arguments.len());
        let write = |(place, argument)| format!(" ({}.const {argument})", find_type(function, place));
        let arguments: String = arguments.iter().enumerate().map(write).collect();
        let found = format!("(i64.extend_i32_u (call ${function}{arguments}))");
        self.expect(&found, errno, function)
    }

    /// Expects these 32 bits at an address.
    #[track_caller]
    pub(crate) fn expect_number(self, at: i64, number: i64) -> Self {
        self.expect(&format!("(i64.load32_u (i32.const {at}))"), number, "the number")
    }

    #[track_caller]
    pub(crate) fn expect_text(mut self, at: i64, text: &str) -> Self {
        let [other, len] = self.add_text(text);
        let found = format!("(call $are_equal (i32.const {at}) (i32.const {other}) (i32.const {len}))");
        self.expect(&format!("(i64.extend_i32_u {found})"), 1, "the comparison")
    }

    /// Logs a reading of the wall clock (0) or the monotonic one (1).
    #[track_caller]
    pub(crate) fn log_clock(self, clock: i64) -> Self {
        self.call("clock_time_get", &[clock, 0, RESULT]).log_result()
    }

    #[track_caller]
    pub(crate) fn sleep(self, nanoseconds: i64) -> Self {
        let on_monotonic_clock = self.store(SUBSCRIPTION + 16, 1).store(SUBSCRIPTION + 24, nanoseconds);
        on_monotonic_clock.call("poll_oneoff", &[SUBSCRIPTION, BUFFER, 1, RESULT])
    }

    /// Opens a path, which must get this descriptor.
    #[track_caller]
    pub(crate) fn open(self, path: &str, flags: i64, descriptor: i64) -> Self {
        self.fail_to_open(path, flags, 0).expect_number(RESULT, descriptor)
    }

    #[track_caller]
    pub(crate) fn fail_to_open(mut self, path: &str, flags: i64, errno: i64) -> Self {
        let [at, len] = self.add_text(path);
        let arguments = [
            ROOT,
            0,
            at,
            len,
            flags & 0xffff,
            !(flags >> 32),
            -1,
            flags >> 16 & 0xffff,
            RESULT,
        ];
        self.fail("path_open", &arguments, errno)
    }

    #[track_caller]
    pub(crate) fn close(self, descriptor: i64) -> Self {
        self.call("fd_close", &[descriptor])
    }

    /// Calls a function that takes a directory and a path, or two of each.
    #[track_caller]
    pub(crate) fn call_on(mut self, function: &str, paths: &[&str], errno: i64) -> Self {
        let places = paths.iter().map(|path| self.add_text(path));
        let arguments: Vec<i64> = places.flat_map(|[at, len]| [ROOT, at, len]).collect();
        self.fail(function, &arguments, errno)
    }

    #[track_caller]
    pub(crate) fn write(mut self, descriptor: i64, text: &str) -> Self {
        let [at, len] = self.add_text(text);
        let written = self
            .point_at(at, len)
            .call("fd_write", &[descriptor, VECTOR, 1, RESULT]);
        written.expect_number(RESULT, len)
    }

    /// Makes a file with this content, while no other is open.
    #[track_caller]
    pub(crate) fn create(self, path: &str, text: &str) -> Self {
        self.open(path, flag::CREATE, FIRST).write(FIRST, text).close(FIRST)
    }

    /// Expects all that an open file holds.
    #[track_caller]
    pub(crate) fn expect_content(self, descriptor: i64, text: &str) -> Self {
        let read = self.read_all(descriptor).expect_number(RESULT, text.len() as i64);
        read.expect_text(BUFFER, text)
    }

    /// Expects all that a file holds, while no other is open.
    #[track_caller]
    pub(crate) fn expect_file(self, path: &str, text: &str) -> Self {
        self.open(path, 0, FIRST).expect_content(FIRST, text).close(FIRST)
    }

    /// Logs `label=` and all that an open file holds.
    #[track_caller]
    pub(crate) fn log_content(self, label: &str, descriptor: i64) -> Self {
        let write = format!("(call $write (i32.const 2) (i32.const {BUFFER}) (i32.load (i32.const {RESULT})))");
        self.read_all(descriptor)
            .print(2, format!("{label}="))
            .code(&write)
            .log("")
    }

    #[track_caller]
    fn read_all(self, descriptor: i64) -> Self {
        self.point_at(BUFFER, BUFFER_BYTES)
            .call("fd_pread", &[descriptor, VECTOR, 1, 0, RESULT])
    }

    #[track_caller]
    fn expect(mut self, found: &str, expected: i64, what: &str) -> Self {
        let line = Location::caller().line();
        let [at, len] = self.add_text(format!("line {line}: {what} should give {expected}, not "));
        self.code(&format!(
            "(call $expect {found} (i64.const {expected}) (i32.const {at}) (i32.const {len}))"
        ))
    }

    /// Puts a text into the memory, and returns its address and its length.
    pub(crate) fn add_text(&mut self, text: impl AsRef<[u8]>) -> [i64; 2] {
        let at = TEXTS + self.texts.len();
        self.texts.extend(text.as_ref());
        [at as i64, text.as_ref().len() as i64]
    }

    fn import(&mut self, function: &str, parameters: usize) {
        let types: Vec<&str> = (0..parameters).map(|place| find_type(function, place)).collect();
        let signature = format!("(param {}) (result i32)", types.join(" "));
        let import = format!(r#"(import "wasi_snapshot_preview1" "{function}" (func ${function} {signature}))"#);
        self.imports.insert(import);
    }
}
