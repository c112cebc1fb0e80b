//! Recognises a module that Go has built, and edits the parts of its standard library that WASI leaves unusable.
//!
//! - Go waits for signals in a goroutine that spins, and so never looks at standard input again. No signal ever comes,
//!   so the functions that wait are made to return at once.
//! - Package `net` is a network inside the process, and makes no call that a host could see. Its entry points are made
//!   to announce themselves, and then work as before.
//!
//! Functions are found by their names, so a module without names lacks these edits. All functions get shorter `jumps`.
//!
//! A Go program gets no signal, and its sockets reach only its own process.

use super::jumps;
use crate::guest::SocketUse;
use std::collections::BTreeMap;
use std::ops::Range;
use wasmparser::{BinaryReaderError, FunctionBody, KnownCustom, Name, NameSectionReader, Parser, Payload, TypeRef};

/// Go's linker writes `_` for all but letters, digits and dots: `net.(*Dialer).Dial` is `net.__Dialer_.Dial`.
const SIGNAL_WAITS: [&str; 2] = ["os_signal.loop", "os_signal.signalWaitUntilIdle"];

/// How the names of the entry points begin. HTTP's client is among them because it dials in another goroutine, whose
/// stack has no function of the user.
const SOCKET_CALLS: [(&str, SocketUse); 12] = [
    ("net.Listen", SocketUse::Listens),
    ("net.__ListenConfig_.Listen", SocketUse::Listens),
    ("net_http.__Server_.ListenAndServe", SocketUse::Listens),
    ("net.Dial", SocketUse::Sends),
    ("net.__Dialer_.Dial", SocketUse::Sends),
    ("net.__UDPConn_.WriteTo", SocketUse::Sends),
    ("net.__UDPConn_.WriteMsg", SocketUse::Sends),
    ("net_http.__Client_.", SocketUse::Sends),
    ("net_rpc.Dial", SocketUse::Sends),
    // These are what is left of the entry points that the compiler inlines.
    ("net.dial", SocketUse::Sends),
    ("net.__UDPConn_.writeTo", SocketUse::Sends),
    ("net.fakeConnect", SocketUse::Sends),
];

/// An announcement asks this function for no bytes, at an address that stands for the use. Every Go module imports it,
/// whereas a new import would renumber all functions.
const ANNOUNCER: &str = "random_get";

const CODE_SECTION: u8 = 10;
const END: u8 = 0x0b;
const CALL: u8 = 0x10;
const DROP: u8 = 0x1a;
const GLOBAL_GET: u8 = 0x23;
const GLOBAL_SET: u8 = 0x24;
const I32_CONST: u8 = 0x41;
const I32_ADD: u8 = 0x6a;

/// How a Go function returns: it pops its return address from the stack, whose pointer is global 0, and gives 0 to say
/// that its goroutine goes on.
const RETURN: [u8; 10] = [GLOBAL_GET, 0, I32_CONST, 8, I32_ADD, GLOBAL_SET, 0, I32_CONST, 0, END];

/// Returns the edited module, or `None` if Go has not built it. What is wrong with a malformed one is left to the
/// compiler to say.
pub(super) fn adapt(module: &[u8]) -> Option<Vec<u8>> {
    let outline = Outline::read(module).ok().filter(|outline| outline.is_go)?;
    let section = outline.code_section.clone()?;
    // Only the code section is rebuilt. It holds the number of bodies, and then each body after its size.
    let mut code = encode(outline.bodies.len());
    for (index, body) in (outline.imports..).zip(&outline.bodies) {
        let body = outline.edit(index, body).ok()?;
        code.extend(encode(body.len()));
        code.extend(body);
    }
    let size = encode(code.len());
    Some(
        [
            &module[..section.start],
            &[CODE_SECTION],
            &size,
            &code,
            &module[section.end..],
        ]
        .concat(),
    )
}

/// Returns the use that a call of [`ANNOUNCER`] with these arguments announces.
pub(super) fn read_announcement(address: u64, len: u64) -> Option<SocketUse> {
    [SocketUse::Listens, SocketUse::Sends]
        .into_iter()
        .find(|usage| len == 0 && address == *usage as u64)
}

/// What the edits need to know of a module.
#[derive(Default)]
struct Outline<'a> {
    is_go: bool,
    /// The number of imported functions, which is the index of the first body.
    imports: usize,
    announcer: Option<usize>,
    /// With the section's header.
    code_section: Option<Range<usize>>,
    bodies: Vec<FunctionBody<'a>>,
    names: BTreeMap<usize, &'a str>,
}

impl<'a> Outline<'a> {
    /// Finds a module's functions, their names, and whether it has Go's runtime.
    fn read(module: &'a [u8]) -> Result<Self, BinaryReaderError> {
        let mut outline = Self::default();
        let mut previous_end = 0;
        for payload in Parser::new(0).parse_all(module) {
            let payload = payload?;
            if let Some((id, content)) = payload.as_section() {
                if id == CODE_SECTION {
                    // `content` leaves out the section's header, which begins where the previous section ends.
                    outline.code_section = Some(previous_end..content.end as usize);
                }
                previous_end = content.end as usize;
            }
            match payload {
                Payload::ImportSection(section) => {
                    for import in section.into_imports() {
                        let import = import?;
                        // Imported functions are numbered first, so their count so far is the index of this one.
                        if import.name == ANNOUNCER {
                            outline.announcer = Some(outline.imports);
                        }
                        outline.imports += usize::from(matches!(import.ty, TypeRef::Func(_)));
                    }
                }
                Payload::CodeSectionEntry(body) => outline.bodies.push(body),
                Payload::CustomSection(section) => {
                    if let KnownCustom::Name(names) = section.as_known() {
                        outline.read_names(names)?;
                    }
                }
                Payload::DataSection(section) => {
                    let range = section.range();
                    outline.is_go = has_go_runtime(&module[range.start as usize..range.end as usize]);
                }
                _ => {}
            }
        }
        Ok(outline)
    }

    fn read_names(&mut self, section: NameSectionReader<'a>) -> Result<(), BinaryReaderError> {
        for part in section {
            if let Name::Function(functions) = part? {
                for function in functions {
                    let function = function?;
                    self.names.insert(function.index as usize, function.name);
                }
            }
        }
        Ok(())
    }

    /// Returns the new body of function number `index`: one that returns at once, one that first announces its use of a
    /// socket, or one that does the same as before.
    fn edit(&self, index: usize, body: &FunctionBody<'_>) -> Result<Vec<u8>, BinaryReaderError> {
        let name = self.names.get(&index).copied().unwrap_or_default();
        let start = body.get_binary_reader_for_operators()?.original_position() - body.range().start;
        let shortened = jumps::shorten(body)?;
        let (locals, instructions) = shortened.split_at(start as usize);
        if SIGNAL_WAITS.contains(&name) {
            return Ok([locals, &RETURN].concat());
        }
        if let Some((_, usage)) = SOCKET_CALLS.iter().find(|(prefix, _)| name.starts_with(prefix))
            && let Some(announcer) = self.announcer
        {
            // This puts `random_get(usage, 0)` before the function's own instructions, and drops its result.
            let call = [I32_CONST, *usage as u8, I32_CONST, 0, CALL];
            return Ok([locals, &call, &encode(announcer), &[DROP], instructions].concat());
        }
        Ok(shortened)
    }
}

/// Looks for a name from the table with which Go prints stacks. Unlike the sections that name the compiler, no tool can
/// strip it.
fn has_go_runtime(data: &[u8]) -> bool {
    memchr::memmem::find(data, b"_rt0_wasm_wasip1").is_some()
}

/// Writes a number as unsigned LEB128.
fn encode(mut number: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}
