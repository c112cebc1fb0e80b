//! Gives a program the same addresses in each run, on a machine that does not let us turn ASLR off.
//!
//! Docker's default profile forbids that flag of `personality`, and even glibc's `mkstemp` draws its names from an
//! address. So a new program is moved, before its first instruction, to where Linux puts it without ASLR. From then on
//! the tracer chooses the address of each mapping, from the top down as Linux does. Which large mappings Linux
//! aligns depends on its version and on the file system, so those may lie elsewhere than without ASLR.

use crate::tracee::{Call, Tracee};
use crate::vdso;
use std::io;
use std::ops::Range;
use std::sync::LazyLock;

pub(crate) const PAGE_BYTES: u64 = 4_096;
const HUGE_PAGE_BYTES: u64 = 2 << 20;
/// The usual `vm.mmap_min_addr`.
const MAPPINGS_START: u64 = 64 << 10;
/// Without ASLR, a position-independent program begins at the first, and the stack ends at the last.
const PROGRAM_START: u64 = 0x5555_5555_4000;
pub(crate) const MAPPINGS_END: u64 = 0x7fff_f7ff_f000;
const STACK_END: u64 = 0x7fff_ffff_f000;
/// With ASLR, such a program lies in this range, and its dynamic loader above it.
pub(crate) const OF_PROGRAM: Range<u64> = 0x5555_0000_0000..0x6600_0000_0000;
/// mremap(2) refuses ranges that overlap, so each part goes here first. A new program has nothing there.
const STAGING: u64 = 0x2000_0000_0000;
const STAGING_BYTES: u64 = 1 << 40;

const MOVE: u64 = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;

static IS_RANDOM: LazyLock<bool> = LazyLock::new(|| {
    const QUERY: libc::c_ulong = 0xffff_ffff;
    // SAFETY: The calls take only numbers, and the last undoes the second.
    unsafe {
        let before = libc::personality(QUERY);
        let is_refused = before == -1 || libc::personality((before | libc::ADDR_NO_RANDOMIZE) as libc::c_ulong) == -1;
        if !is_refused {
            libc::personality(before as libc::c_ulong);
        }
        is_refused
    }
});

/// Returns whether the tracer must choose the addresses. `mmap` and `mremap` must then not be
/// [untraced](crate::Filter::untraced).
pub fn chooses_addresses() -> bool {
    *IS_RANDOM
}

/// A part of a new program that has been moved.
#[derive(Clone, Debug)]
pub(crate) struct Moved {
    from: Range<u64>,
    to: u64,
}

struct Mapping {
    addresses: Range<u64>,
    name: String,
}

impl Tracee {
    /// Returns where something lies now that Linux had put at `address` when it started the program.
    pub fn find_moved(&self, address: u64) -> u64 {
        let moved = self.moved.iter().find(|it| it.from.contains(&address));
        moved.map_or(address, |it| it.to + (address - it.from.start))
    }

    /// Moves the parts of a program that has not run yet.
    pub(crate) fn fix_layout(&mut self) -> io::Result<()> {
        let [mut program, mut loader, mut vdso, mut stack] = [const { Vec::new() }; 4];
        // A program that is not position-independent stays, and has its heap behind it.
        let mut heap = None;
        let mut vvar_bytes = 0;
        for Mapping { addresses, name } in self.list_mappings()? {
            match name.as_str() {
                "[stack]" => stack.push(addresses),
                "[vdso]" => vdso.push(addresses),
                // Only the vDSO's own code reads these pages, and that is replaced. They cannot be moved.
                _ if name.starts_with("[vvar") => {
                    let len = addresses.end - addresses.start;
                    vvar_bytes += len;
                    self.inject(Call::new(libc::SYS_munmap, &[addresses.start, len]))?;
                }
                _ if addresses.start == vdso::CLOCK_PAGE || addresses.start >= STACK_END => {}
                _ if addresses.start < OF_PROGRAM.start => heap = Some(addresses.end),
                _ if addresses.start < OF_PROGRAM.end => program.push(addresses),
                _ => loader.push(addresses),
            }
        }
        let loader_start = MAPPINGS_END - measure(&loader);
        let heap = heap.unwrap_or(PROGRAM_START + measure(&program).max(PAGE_BYTES));
        let vdso_start = loader_start - measure(&vdso);
        let parts = [
            (PROGRAM_START, &program),
            (loader_start, &loader),
            (vdso_start, &vdso),
            (STACK_END - measure(&stack), &stack),
        ];
        let mut staged = Vec::new();
        for (index, (target, part)) in (0..).zip(parts) {
            for from in part {
                let distance = from.start - part[0].start;
                let stage = STAGING + index * STAGING_BYTES + distance;
                match self.move_mapping(from.clone(), stage) {
                    Ok(()) => staged.push((from.clone(), stage, target + distance)),
                    // A sealed vDSO stays, which matters to hardly any program.
                    Err(_) if vdso.contains(from) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        for (from, stage, to) in staged {
            self.move_mapping(stage..stage + (from.end - from.start), to)?;
            self.moved.push(Moved { from, to });
        }
        // Their room stays taken, so that the libraries come to lie where they would without ASLR.
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
        self.inject(Call::new(
            libc::SYS_mmap,
            &[vdso_start - vvar_bytes, vvar_bytes, 0, flags, u64::MAX],
        ))?;
        self.registers.rip = self.find_moved(self.registers.rip);
        self.registers.rsp = self.find_moved(self.registers.rsp);
        self.has_fixed_layout = true;
        self.set_heap(heap)
    }

    fn move_mapping(&mut self, from: Range<u64>, to: u64) -> io::Result<()> {
        let len = from.end - from.start;
        let result = self.inject(Call::new(libc::SYS_mremap, &[from.start, len, len, MOVE, to]))?;
        if result < 0 {
            return Err(io::Error::from_raw_os_error(-result as i32));
        }
        if from.contains(&self.syscall_at) {
            self.syscall_at = to + (self.syscall_at - from.start);
        }
        Ok(())
    }

    /// Sets where `brk` begins. That needs no privilege, but a kernel may lack the option, and the heap then stays.
    fn set_heap(&mut self, heap: u64) -> io::Result<()> {
        let stack = self.registers.rsp;
        // A `struct prctl_mm_map` has the bounds of the code, the data and the heap, the stack, and the bounds of the
        // arguments and the variables. Its last two words leave the auxiliary vector and the executable as they are.
        let mut bounds = [stack; 13];
        bounds[..6].copy_from_slice(&[heap - PAGE_BYTES, heap, heap, heap, heap, heap]);
        bounds[11..].copy_from_slice(&[0, u64::from(u32::MAX) << 32]);
        self.memory()
            .write(vdso::SCRATCH, bounds.map(u64::to_ne_bytes).as_flattened())?;
        let arguments = [
            libc::PR_SET_MM as u64,
            libc::PR_SET_MM_MAP as u64,
            vdso::SCRATCH,
            size_of_val(&bounds) as u64,
        ];
        self.inject(Call::new(libc::SYS_prctl, &arguments)).map(drop)
    }

    /// Carries out the call at which the thread has stopped, if Linux would choose an address in it.
    pub(crate) fn finish_mapping_call(&mut self) -> io::Result<()> {
        let call = self.read_call();
        if self.has_fixed_layout && self.is_at_call && [libc::SYS_mmap, libc::SYS_mremap].contains(&call.number) {
            let result = self.inject(call)?;
            self.answer(result);
        }
        Ok(())
    }

    /// Returns the call with an address of our choice, if Linux would choose one. A bad call stays as bad as it is.
    pub(crate) fn choose_address(&self, mut call: Call) -> io::Result<Call> {
        let [address, len, new_len, flags, _, offset] = call.arguments;
        let flags = flags as i32;
        let is_placed = libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE | libc::MAP_32BIT | libc::MAP_HUGETLB;
        match call.number {
            _ if !self.has_fixed_layout => {}
            libc::SYS_mmap if flags & is_placed == 0 => {
                let taken = self.list_mappings()?;
                let hint = address - address % PAGE_BYTES;
                let end = hint.saturating_add(len);
                let chosen = if hint >= MAPPINGS_START && end <= MAPPINGS_END && is_free(&taken, hint..end) {
                    Some(hint)
                } else if flags & libc::MAP_ANONYMOUS == 0 {
                    find_room_for_file(&taken, len, offset)
                } else if hint == 0 && len.is_multiple_of(HUGE_PAGE_BYTES) {
                    find_aligned_room(&taken, len, 0)
                } else {
                    find_room(&taken, len)
                };
                // Linux would ignore a mere hint if there is no room for its own alignment.
                if let Some(chosen) = chosen {
                    call.arguments[0] = chosen;
                    call.arguments[3] |= libc::MAP_FIXED as u64;
                }
            }
            libc::SYS_mremap if flags == libc::MREMAP_MAYMOVE && new_len > len && new_len < STACK_END => {
                let taken = self.list_mappings()?;
                let [end, new_end] = [len, new_len].map(|it| address.saturating_add(it.next_multiple_of(PAGE_BYTES)));
                if !is_free(&taken, end..new_end)
                    && let Some(room) = find_room(&taken, new_len)
                {
                    call.arguments[3] = MOVE;
                    call.arguments[4] = room;
                }
            }
            _ => {}
        }
        Ok(call)
    }

    /// Returns the mappings in the order of their addresses.
    fn list_mappings(&self) -> io::Result<Vec<Mapping>> {
        let text = std::fs::read(format!("/proc/{}/maps", self.id))?;
        let parse = |line: &str| {
            Some(Mapping {
                addresses: crate::copy::parse_addresses(line)?,
                name: line.splitn(6, ' ').nth(5).unwrap_or_default().trim_start().to_owned(),
            })
        };
        Ok(String::from_utf8_lossy(&text).lines().filter_map(parse).collect())
    }
}

/// Returns the bytes from the start of the first mapping of a part to the end of its last.
fn measure(part: &[Range<u64>]) -> u64 {
    part.first()
        .zip(part.last())
        .map_or(0, |(first, last)| last.end - first.start)
}

fn is_free(taken: &[Mapping], wanted: Range<u64>) -> bool {
    let overlaps = |it: &Mapping| it.addresses.start < wanted.end && wanted.start < it.addresses.end;
    wanted.is_empty() || !taken.iter().any(overlaps)
}

/// Linux aligns the mapping of a file if that covers a whole huge page.
fn find_room_for_file(taken: &[Mapping], len: u64, offset: u64) -> Option<u64> {
    let before_huge_page = offset.wrapping_neg() % HUGE_PAGE_BYTES;
    if len >= before_huge_page + HUGE_PAGE_BYTES {
        return find_aligned_room(taken, len, offset);
    }
    find_room(taken, len)
}

/// Returns an address that lies within its huge page as `offset` does, like Linux's `thp_get_unmapped_area`.
fn find_aligned_room(taken: &[Mapping], len: u64, offset: u64) -> Option<u64> {
    let highest = find_room(taken, len.checked_add(HUGE_PAGE_BYTES)?)? + HUGE_PAGE_BYTES;
    Some(highest - highest.wrapping_sub(offset) % HUGE_PAGE_BYTES)
}

/// Returns the highest address below [`MAPPINGS_END`] with room for `len` bytes.
fn find_room(taken: &[Mapping], len: u64) -> Option<u64> {
    let len = len.checked_next_multiple_of(PAGE_BYTES)?;
    let mut end = MAPPINGS_END;
    for Mapping { addresses, .. } in taken.iter().rev() {
        if addresses.end <= end.checked_sub(len)? {
            break;
        }
        end = end.min(addresses.start);
    }
    end.checked_sub(len).filter(|start| *start >= MAPPINGS_START)
}
