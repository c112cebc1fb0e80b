//! Finds the name of the function that an instruction calls, and tells from it what the call does.

use crate::functions::Functions;
use crate::image::{Image, Target};
use crate::names::{Name, to_plain};
use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind};

/// The beginnings of the plain names of locks and atomic operations.
const ATOMIC_PREFIXES: &str = "pthread_mutex_ pthread_rwlock_ pthread_spin_ pthread_cond_ sem_ mtx_ cnd_ \
    atomic_ sync_fetch_ gthread_mutex_ gthread_recursive_mutex_ glibcxx_rwlock_ \
    sync. sync/atomic. internal/sync. \
    core::sync::atomic:: std::sys::sync:: parking_lot::raw_ parking_lot::condvar:: \
    std::atomic std::__atomic std::condition_variable std::lock_guard:: std::scoped_lock:: std::shared_lock:: \
    std::unique_lock::";
/// The names of methods that take or give a lock, of whichever type.
const LOCK_METHODS: &str = "lock unlock try_lock lock_shared unlock_shared try_lock_shared";
/// The types of Rust of which every method but a constructor takes or gives a lock.
const LOCK_TYPES: &str = "Mutex RwLock Condvar";
/// The ends of the names of functions that only set a lock up or tear it down.
const SET_UP_SUFFIXES: [&str; 4] = ["_init", "_destroy", "::new", ".init"];

/// The beginnings of the plain names of functions that only fail, grow the stack, find thread-local storage or serve
/// Go's write barrier.
const IGNORED_PREFIXES: &str = "runtime.morestack runtime.panic runtime.goPanic runtime.gopanic \
    runtime.throw runtime.fatal runtime.gcWriteBarrier gcWriteBarrier runtime.wbMove runtime.wbZero \
    core::panicking:: std::panicking::begin_panic core::option::unwrap_failed core::option::expect_failed \
    core::result::unwrap_failed core::slice::index::slice_ core::str::slice_error_fail core::cell::panic_ \
    alloc::alloc::handle_alloc_error alloc::raw_vec::handle_error alloc::raw_vec::capacity_overflow rust_probestack \
    std::__throw_ std::terminate cxa_throw Unwind_Resume stack_chk_fail assert_fail tls_get_addr";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Callee {
    Atomic,
    /// A hold before this call would show no race.
    Ignored,
    Other,
}

/// Judges the target of a call or a jump.
pub(super) fn judge(image: &Image, functions: &Functions, instruction: &Instruction) -> Callee {
    let name = if instruction.op0_kind() == OpKind::NearBranch64 {
        let target = instruction.near_branch_target();
        find_local(image, functions, target).or_else(|| find_in_got(image, functions, find_plt_slot(image, target)?))
    } else if instruction.is_ip_rel_memory_operand() {
        find_in_got(image, functions, instruction.ip_rel_memory_address())
    } else {
        None
    };
    name.map_or(Callee::Other, judge_name)
}

/// Judges the function whose address is in a slot of the GOT.
pub(super) fn judge_slot(image: &Image, functions: &Functions, slot: u64) -> Callee {
    find_in_got(image, functions, slot).map_or(Callee::Other, judge_name)
}

fn find_local<'a>(image: &Image, functions: &'a Functions, address: u64) -> Option<Name<'a>> {
    let offset = image.to_offset(address)?;
    let index = functions
        .find(offset)
        .filter(|&index| functions.list[index].offset == offset)?;
    functions.name(index).filter(|name| !name.is_fragment())
}

fn find_in_got<'a>(image: &Image, functions: &'a Functions, slot: u64) -> Option<Name<'a>> {
    if !image.is_in_got(slot) {
        return None;
    }
    match image.find_target(slot)? {
        Target::Local(address) => find_local(image, functions, address),
        Target::Symbol(index) => {
            let symbols = &functions.dynamic_symbols;
            Some(Name::Symbol(symbols.string(symbols.get(index)?.name)))
        }
    }
}

/// Returns the slot of the GOT through which a stub of the PLT jumps.
fn find_plt_slot(image: &Image, stub: u64) -> Option<u64> {
    let mut sections = image.sections.iter();
    sections.find(|it| it.addresses().contains(&stub) && it.is_plt())?;
    let decoder = Decoder::try_with_ip(64, image.code_at_address(stub), stub, DecoderOptions::NONE).ok()?;
    // `endbr64` may come first, and with the linker mold also a `mov`.
    let jump = decoder.into_iter().take(3).find(|it| it.mnemonic() == Mnemonic::Jmp)?;
    jump.is_ip_rel_memory_operand().then(|| jump.ip_rel_memory_address())
}

fn judge_name(name: Name<'_>) -> Callee {
    let shown = name.show_original();
    // libc++ has its names in an inline namespace, and glibc has aliases that begin with underscores.
    let plain = to_plain(&shown).replace("std::__1::", "std::");
    let plain = plain.trim_start_matches('_');
    if plain == "abort" || IGNORED_PREFIXES.split(' ').any(|prefix| plain.starts_with(prefix)) {
        return Callee::Ignored;
    }
    let mut path = plain.rsplit("::");
    let method = path.next().unwrap_or_default();
    let is_lock_method = path.next().is_some_and(|owner| {
        LOCK_METHODS.split(' ').any(|it| it == method) || LOCK_TYPES.split(' ').any(|it| it == owner)
    });
    // The last two are the same function, as different versions of Rust name it.
    let is_drop = matches!(method, "drop" | "drop_glue" | "drop_in_place");
    let drops_guard = is_drop && shown.contains("Guard<") && (shown.contains("Mutex") || shown.contains("RwLock"));
    let has_prefix = ATOMIC_PREFIXES.split(' ').any(|prefix| plain.starts_with(prefix));
    let is_set_up = SET_UP_SUFFIXES.iter().any(|suffix| plain.ends_with(suffix));
    if (has_prefix || is_lock_method || drops_guard) && !is_set_up {
        Callee::Atomic
    } else {
        Callee::Other
    }
}
