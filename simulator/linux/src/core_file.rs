//! Writes a stopped process as an ELF core file (core(5)).
//!
//! Threads have their simulated IDs, which the C library has stored too. Only their general registers are written.
//! A core is sparse: a page of zeros is a hole, and of a file that the process has only read it has at most the header.

use crate::abi::PAGE_BYTES;
use crate::fs::address_space::{Mapping, list_mappings};
use crate::kernel::Kernel;
use crate::process::Process;
use crate::thread::State;
use squall_tracer::Tracee;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

const HEADER_BYTES: u64 = 64;
const SEGMENT_BYTES: u64 = 56;
const NT_FILE: u32 = 0x4649_4c45;
/// The sizes of `elf_prstatus` and `elf_prpsinfo`, and the places of the fields that a debugger reads.
const STATUS_BYTES: usize = 336;
const STATUS_TID_AT: usize = 32;
const STATUS_REGISTERS_AT: usize = 112;
const INFO_BYTES: usize = 136;
const INFO_PID_AT: usize = 24;
const INFO_NAME_AT: usize = 40;
const INFO_ARGUMENTS_AT: usize = 56;
/// The bits of `/proc/PID/pagemap` for a page in memory or in swap.
const IS_IN_USE: u64 = 0b11 << 62;
/// Its bit for a page that is still the file's, and not the process's own copy.
const IS_OF_FILE: u64 = 1 << 61;

impl Kernel {
    /// Writes `core.NAME.PID` for each process into a real folder. Returns each file's name and its executable.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn write_cores(&self, folder: &Path) -> io::Result<Vec<(String, String)>> {
        let mut written = Vec::new();
        for process in self
            .processes
            .list()
            .filter(|process| process.program.content.is_some())
        {
            let mut name = format!("core.{}.{}", process.name(), process.pid.number);
            // Each container has the same numbers.
            if let Some(job) = process.job.filter(|_| process.pid.is_in_container()) {
                name = format!("{name}.job{job}");
            }
            self.write_core(process, &File::create_new(folder.join(&name))?)?;
            written.push((name, process.program.path.clone()));
        }
        Ok(written)
    }

    fn write_core(&self, process: &Process, file: &File) -> io::Result<()> {
        let tracee = &self.threads[process.leader].tracee;
        let mut mappings = list_mappings(tracee);
        mappings.retain(|mapping| mapping.access.starts_with('r') && !mapping.path.starts_with("[vvar"));
        let notes = self.list_notes(process, &mappings)?;
        let notes_at = HEADER_BYTES + SEGMENT_BYTES * (mappings.len() as u64 + 1);
        let mut head = encode_header(mappings.len() as u16 + 1);
        head.extend(encode_segment(libc::PT_NOTE, 0, [notes_at, 0, notes.len() as u64, 0]));

        let mut end = (notes_at + notes.len() as u64).next_multiple_of(PAGE_BYTES);
        for mapping in &mappings {
            let stored = copy_mapping(tracee, mapping, file, end)?;
            let flags = [('r', libc::PF_R), ('w', libc::PF_W), ('x', libc::PF_X)];
            let flags = flags.iter().filter(|(letter, _)| mapping.access.contains(*letter));
            let addresses = &mapping.addresses;
            let fields = [end, addresses.start, stored, addresses.end - addresses.start];
            head.extend(encode_segment(libc::PT_LOAD, flags.map(|(_, flag)| flag).sum(), fields));
            end += stored;
        }
        head.extend(notes);
        file.write_all_at(&head, 0)?;
        file.set_len(end)
    }

    fn list_notes(&self, process: &Process, mappings: &[Mapping]) -> io::Result<Vec<u8>> {
        let mut notes = Vec::new();
        for (_, thread) in self.threads.list_of(process.pid) {
            if !matches!(thread.schedule.state(), State::Zombie) {
                let mut status = [0; STATUS_BYTES];
                put(&mut status[STATUS_TID_AT..], &thread.tid.number.to_le_bytes());
                let registers = thread.tracee.list_registers();
                put(&mut status[STATUS_REGISTERS_AT..], bytemuck::bytes_of(&registers));
                add_note(&mut notes, libc::NT_PRSTATUS as u32, &status);
            }
        }

        let mut info = [0; INFO_BYTES];
        put(&mut info[INFO_PID_AT..], &process.pid.number.to_le_bytes());
        put(
            &mut info[INFO_NAME_AT..INFO_ARGUMENTS_AT - 1],
            process.name().as_bytes(),
        );
        put(
            &mut info[INFO_ARGUMENTS_AT..INFO_BYTES - 1],
            &process.program.arguments.join(&b' '),
        );
        add_note(&mut notes, libc::NT_PRPSINFO as u32, &info);

        let real_id = self.threads[process.leader].tracee.id();
        let vector = std::fs::read(format!("/proc/{real_id}/auxv"))?;
        add_note(&mut notes, libc::NT_AUXV as u32, &vector);

        let of_files: Vec<&Mapping> = mappings.iter().filter(|mapping| is_of_real_file(mapping)).collect();
        let mut words = vec![of_files.len() as u64, PAGE_BYTES];
        let mut paths = Vec::new();
        for mapping in of_files {
            words.extend([
                mapping.addresses.start,
                mapping.addresses.end,
                mapping.offset / PAGE_BYTES,
            ]);
            paths.extend(mapping.path.bytes().chain([0]));
        }
        add_note(
            &mut notes,
            NT_FILE,
            &[bytemuck::cast_slice(&words), &paths[..]].concat(),
        );
        Ok(notes)
    }
}

fn is_of_real_file(mapping: &Mapping) -> bool {
    mapping.path.starts_with('/') && !mapping.path.ends_with(" (deleted)")
}

/// Copies a mapping to `file` from `start` on, and returns how many bytes it takes there.
fn copy_mapping(tracee: &Tracee, mapping: &Mapping, file: &File, start: u64) -> io::Result<u64> {
    let first_page = mapping.addresses.start / PAGE_BYTES;
    let mut pages = mapping.addresses.end / PAGE_BYTES - first_page;
    let is_of_file = is_of_real_file(mapping);
    // Runtimes reserve gigabytes. What they have never touched stays a hole.
    let mut uses = vec![IS_IN_USE; pages as usize];
    if mapping.path != "[vdso]" {
        let map = File::open(format!("/proc/{}/pagemap", tracee.id()));
        // Where that file cannot be read, all pages are looked at.
        _ = map.and_then(|map| map.read_exact_at(bytemuck::cast_slice_mut(&mut uses), first_page * 8));
    }
    if is_of_file {
        // A debugger reads unchanged pages from their file, as with the default `coredump_filter` of core(5). The first
        // page has the build ID. The tracer's breakpoints make copies of the pages of code, which do not count.
        let has_own_copy = uses.iter().any(|it| it & IS_IN_USE != 0 && it & IS_OF_FILE == 0);
        if !mapping.access.contains('w') && (mapping.access.contains('x') || !has_own_copy) {
            pages = u64::from(mapping.offset == 0);
        }
        uses = vec![IS_IN_USE; pages as usize];
    }
    let mut page = [0; PAGE_BYTES as usize];
    for (offset, _) in (0..)
        .step_by(page.len())
        .zip(uses)
        .filter(|(_, it)| it & IS_IN_USE != 0)
    {
        if tracee
            .memory()
            .read(mapping.addresses.start + offset, &mut page)
            .is_ok()
            && page != [0; _]
        {
            file.write_all_at(&page, start + offset)?;
        }
    }
    Ok(pages * PAGE_BYTES)
}

/// Copies as many of the bytes as fit.
fn put(place: &mut [u8], bytes: &[u8]) {
    let len = bytes.len().min(place.len());
    place[..len].copy_from_slice(&bytes[..len]);
}

fn add_note(notes: &mut Vec<u8>, kind: u32, content: &[u8]) {
    let name_bytes = 5;
    notes.extend(bytemuck::bytes_of(&[name_bytes, content.len() as u32, kind]));
    notes.extend(b"CORE\0\0\0\0");
    notes.extend(content);
    notes.resize(notes.len().next_multiple_of(4), 0);
}

/// Returns an `Elf64_Ehdr` that is followed by this many segments, and has no sections.
fn encode_header(segments: u16) -> Vec<u8> {
    let mut header = b"\x7fELF\x02\x01\x01".to_vec();
    header.resize(libc::EI_NIDENT, 0);
    header.extend(bytemuck::bytes_of(&[libc::ET_CORE, libc::EM_X86_64]));
    header.extend(libc::EV_CURRENT.to_le_bytes());
    // The entry point, the places of the segments and of the sections, and the flags.
    header.extend(bytemuck::bytes_of(&[0, HEADER_BYTES, 0]));
    header.extend([0; 4]);
    header.extend(bytemuck::bytes_of(&[
        HEADER_BYTES as u16,
        SEGMENT_BYTES as u16,
        segments,
        0,
        0,
        0,
    ]));
    header
}

/// Returns an `Elf64_Phdr`.
fn encode_segment(kind: u32, flags: u32, [offset, address, stored, len]: [u64; 4]) -> Vec<u8> {
    let alignment = if kind == libc::PT_LOAD { PAGE_BYTES } else { 4 };
    let words = [offset, address, 0, stored, len, alignment];
    [bytemuck::bytes_of(&[kind, flags]), bytemuck::bytes_of(&words)].concat()
}
