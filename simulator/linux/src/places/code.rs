//! The files that a process has mapped as code, and the breakpoints in them.

use super::reached::Reached;
use crate::abi::PAGE_BYTES;
use crate::fs::address_space::{Mapping, list_mappings};
use crate::kernel::Kernel;
use crate::loops::MappedSpin;
use crate::thread::ThreadId;
use squall_base::plain;
use squall_places::{Executable, is_runtime_library};
use squall_tracer::{BREAKPOINT, Memory, Patch, Tracee};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

/// How much of a stack is searched for the addresses of callers.
const STACK_BYTES_MAX: usize = 2_048;
/// This much code must be as in the file, or the mapping has been replaced.
const COMPARED_BYTES: usize = 8;
/// Breakpoints are planted in pieces of at most this size.
const PIECE_BYTES_MAX: u64 = 1 << 20;

/// The names of their files, up to the first dot.
const VIRTUAL_MACHINES: [&str; 7] = ["libjvm", "libcoreclr", "libclrjit", "node", "nodejs", "libnode", "beam"];

/// An instruction, in whichever process has its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub file: usize,
    pub offset: u64,
}

#[derive(Clone)]
pub(super) struct CodeFile {
    pub path: String,
    pub executable: Arc<Executable>,
    /// Whether it is the runtime of a language. Its races are not the user's, and it would take most of the draws.
    pub is_runtime: bool,
    pub reached: Reached,
}

/// The code of one address space.
#[derive(Clone, Default)]
pub(crate) struct MappedCode {
    /// Whether no code has been mapped since the list was made. What is unmapped stays in it.
    is_complete: bool,
    segments: Vec<Segment>,
    /// The known spin loops that it has, or `None` if they must be looked for again.
    pub spins: Option<Rc<[MappedSpin]>>,
    /// Those of its fast paths.
    pub patches: Vec<Patch>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Segment {
    addresses: Range<u64>,
    /// The place of its first byte.
    pub start: Place,
}

impl MappedCode {
    /// Notes that a file is being mapped as code. That replaces the breakpoints of what was there.
    pub(crate) fn note_mapping(&mut self, addresses: Range<u64>) {
        self.is_complete = false;
        self.segments.retain(|it| !overlap(&it.addresses, &addresses));
    }

    pub(super) fn has_file(&self, file: usize) -> bool {
        self.segments.iter().any(|segment| segment.start.file == file)
    }

    pub(super) fn find_place(&self, address: u64) -> Option<Place> {
        let segment = self.segments.iter().find(|it| it.addresses.contains(&address))?;
        Some(Place {
            offset: segment.start.offset + (address - segment.addresses.start),
            ..segment.start
        })
    }
}

impl Segment {
    fn find_address(&self, place: Place) -> Option<u64> {
        let address = self.addresses.start + place.offset.checked_sub(self.start.offset)?;
        (place.file == self.start.file && self.addresses.contains(&address)).then_some(address)
    }

    /// Plants breakpoints at those of the sorted `offsets` that it has.
    fn plant(&self, memory: Memory<'_>, executable: &Executable, offsets: &[u64]) {
        let to_address = |offset: &u64| {
            self.find_address(Place {
                offset: *offset,
                ..self.start
            })
        };
        let found: Vec<(u64, u64)> = offsets.iter().filter_map(|it| Some((to_address(it)?, *it))).collect();
        for piece in found.chunk_by(|one, next| one.0 / PIECE_BYTES_MAX == next.0 / PIECE_BYTES_MAX) {
            let first = piece[0].0;
            let end = self.addresses.end.min(piece[piece.len() - 1].0 + COMPARED_BYTES as u64);
            let mut code = vec![0; (end - first) as usize];
            if memory.read(first, &mut code).is_err() {
                continue;
            }
            for (address, offset) in piece {
                let here = &mut code[(address - first) as usize..];
                // `munmap` is not intercepted, so the address may hold data by now.
                if !is_same_code(here, executable.code_at(*offset)) {
                    continue;
                }
                here[0] = BREAKPOINT;
                if piece.len() == 1 {
                    _ = memory.patch_byte(*address, BREAKPOINT);
                }
            }
            if piece.len() > 1 {
                _ = memory.patch(first, &code);
            }
        }
    }
}

/// Returns whether a file is a runtime with a JIT compiler. Some copy their own code, and would copy a breakpoint too.
fn is_virtual_machine(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    VIRTUAL_MACHINES.contains(&name.split('.').next().unwrap_or_default())
}

fn is_same_code(mapped: &[u8], of_file: &[u8]) -> bool {
    let mut pairs = mapped.iter().zip(of_file).take(COMPARED_BYTES);
    !of_file.is_empty() && pairs.all(|(mapped, own)| mapped == own || *mapped == BREAKPOINT)
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

impl Kernel {
    /// Gives the code that a thread's process has mapped since the last call its breakpoints.
    pub(super) fn find_new_code(&mut self, id: ThreadId) {
        let process = &self.processes[self.threads[id].pid];
        // Until its `execve`, the first process of a job is a copy of Squall.
        if process.space.code.borrow().is_complete || process.program.content.is_none() {
            return;
        }
        let space = Rc::clone(&process.space);
        space.code.borrow_mut().is_complete = true;
        // Only code that is as its file has it gets breakpoints, and from now on no call is answered in the process.
        for patch in &space.code.borrow().patches {
            patch.undo(self.threads[id].tracee.memory());
        }
        for mapping in list_mappings(&self.threads[id].tracee)
            .into_iter()
            .filter(Mapping::is_code_of_file)
        {
            let Some(file) = self.find_code_file(&mapping.path) else {
                continue;
            };
            let start = Place {
                file,
                offset: mapping.offset,
            };
            if space.code.borrow().find_place(mapping.addresses.start) == Some(start) {
                continue;
            }
            let segment = Segment {
                addresses: mapping.addresses,
                start,
            };
            let mut offsets = self.list_watched_entries(id, file);
            offsets.extend(self.places.holds.list_ambushes(file));
            let file = &self.places.files[file];
            if self.places.drawing.is_some() {
                offsets.extend(file.list_unreached_entries());
            }
            offsets.sort_unstable();
            segment.plant(self.threads[id].tracee.memory(), &file.executable, &offsets);
            let segments = &mut space.code.borrow_mut().segments;
            segments.retain(|it| !overlap(&it.addresses, &segment.addresses));
            segments.push(segment);
        }
    }

    fn find_code_file(&mut self, path: &str) -> Option<usize> {
        let files = &mut self.places.files;
        if let Some(known) = files.iter().position(|file| file.path == path) {
            return Some(known);
        }
        files.push(CodeFile {
            path: path.to_owned(),
            executable: Executable::open(path)?,
            is_runtime: is_runtime_library(path) || is_virtual_machine(path),
            reached: Reached::default(),
        });
        Some(files.len() - 1)
    }

    /// Plants a breakpoint in each process that has the place.
    pub(super) fn plant(&self, place: Place) {
        let executable = &self.places.files[place.file].executable;
        for process in self.processes.list() {
            let memory = self.threads[process.leader].tracee.memory();
            for segment in &process.space.code.borrow().segments {
                if segment.start.file == place.file {
                    segment.plant(memory, executable, &[place.offset]);
                }
            }
        }
    }

    /// Returns the place at an address of a thread's process.
    pub(super) fn find_place(&self, id: ThreadId, address: u64) -> Option<Place> {
        let process = &self.processes[self.threads[id].pid];
        process.space.code.borrow().find_place(address)
    }

    /// Returns where a thread is, and the code to which the top of its stack points, without that of any runtime.
    ///
    /// To unwind would take the tables of DWARF. Some of these are only left over from earlier calls.
    pub(super) fn list_frames(&self, id: ThreadId) -> impl Iterator<Item = Place> {
        let tracee = &self.threads[id].tracee;
        let top = tracee.stack_pointer();
        let mut stack = vec![0_u64; STACK_BYTES_MAX / 8];
        if tracee.memory().read(top, bytemuck::cast_slice_mut(&mut stack)).is_err() {
            // The stack ends with this page.
            stack.truncate((PAGE_BYTES - top % PAGE_BYTES) as usize / 8);
            _ = tracee.memory().read(top, bytemuck::cast_slice_mut(&mut stack));
        }
        let code = self.processes[self.threads[id].pid].space.code.borrow();
        // A return address lies behind its call, and so may belong to the next line or function.
        let calls = stack.into_iter().map(|word| word.wrapping_sub(1));
        let addresses = std::iter::once(tracee.instruction_pointer()).chain(calls);
        let places = addresses.filter_map(move |address| code.find_place(address));
        places.filter(|place| self.places.files[place.file].is_own(place.offset))
    }

    /// Returns the innermost of those.
    pub(super) fn find_own_frame(&self, id: ThreadId) -> Option<Place> {
        self.list_frames(id).next()
    }

    pub(super) fn describe_place(&self, place: Place) -> String {
        plain::line(&self.places.files[place.file].executable.describe(place.offset)).to_string()
    }

    /// Returns the names of the processes with code that is in no real file, as that of a JIT compiler is.
    pub fn list_processes_with_generated_code(&self) -> Vec<String> {
        let is_generated =
            |it: &Mapping| it.access.contains('x') && !it.is_code_of_file() && !it.path.starts_with("[v");
        let mut names = Vec::new();
        for process in self.processes.list().filter(|it| it.program.content.is_some()) {
            let mappings = list_mappings(&self.threads[process.leader].tracee);
            let patches = &process.space.code.borrow().patches;
            let generated = mappings.into_iter().filter(is_generated);
            let mut pages = generated.flat_map(|it| it.addresses.step_by(PAGE_BYTES as usize));
            if pages.any(|page| patches.iter().all(|patch| patch.stub != page)) {
                names.push(process.name());
            }
        }
        names
    }
}

impl CodeFile {
    /// Returns whether an offset is in a function, and not in one of a runtime or a standard library.
    fn is_own(&self, offset: u64) -> bool {
        let function = || self.executable.find_function(offset);
        !self.is_runtime && function().is_some_and(|index| !self.executable.functions()[index].is_runtime)
    }
}

/// Describes the instruction at an address: its function, and its file and line if they are known.
pub(crate) fn describe_address(tracee: &Tracee, address: u64) -> String {
    look_up(tracee, address, Executable::describe)
}

pub(crate) fn name_function_at(tracee: &Tracee, address: u64) -> String {
    look_up(tracee, address, Executable::name_function)
}

fn look_up(tracee: &Tracee, address: u64, describe: fn(&Executable, u64) -> String) -> String {
    let mut mappings = list_mappings(tracee).into_iter().filter(Mapping::is_code_of_file);
    let found = mappings.find(|it| it.addresses.contains(&address)).and_then(|it| {
        let offset = it.offset + (address - it.addresses.start);
        Some(describe(&*Executable::open(&it.path)?, offset))
    });
    found.map_or_else(|| "generated code".to_owned(), |name| plain::line(&name).to_string())
}
