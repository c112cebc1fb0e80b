//! Names the function at an address of a real process, so that two crashes of one program can be told apart.

use crate::fs::address_space::{Mapping, list_mappings};
use squall_places::Executable;
use squall_tracer::Tracee;

/// How far up the stack a caller is looked for.
const STACK_WORDS_MAX: u64 = 512;

/// Returns the paths of the files that a process has mapped.
pub(super) fn list_files(tracee: &Tracee) -> Vec<String> {
    list_mappings(tracee).into_iter().map(|mapping| mapping.path).collect()
}

/// Returns the function that has an instruction, or else the name of its file, or else `unknown`. For a function of the
/// C library it returns the caller, if the `stack` shows one.
pub(super) fn name_function(tracee: &Tracee, address: u64, stack: u64) -> String {
    let mut code = list_mappings(tracee);
    code.retain(Mapping::is_code_of_file);
    let find = |address: u64| Some((code.iter().find(|it| it.addresses.contains(&address))?, address));
    let Some(innermost) = find(address) else {
        return "unknown".to_owned();
    };
    // To unwind would take the tables of DWARF. The first word that points to the program's code is nearly as good.
    let words = (0..STACK_WORDS_MAX).map_while(|place| read_word(tracee, stack + 8 * place));
    let mut frames = std::iter::once(innermost).chain(words.filter_map(find));
    let (mapping, address) = frames
        .find(|(mapping, _)| !is_of_c_library(&mapping.path))
        .unwrap_or(innermost);
    let offset = mapping.offset + (address - mapping.addresses.start);
    let symbol = Executable::open(&mapping.path).and_then(|file| file.find_symbol(offset));
    symbol.unwrap_or_else(|| mapping.path.rsplit('/').next().unwrap_or_default().to_owned())
}

pub(crate) fn read_word(tracee: &Tracee, address: u64) -> Option<u64> {
    let mut bytes = [0; 8];
    tracee.memory().read(address, &mut bytes).ok()?;
    Some(u64::from_ne_bytes(bytes))
}

fn is_of_c_library(path: &str) -> bool {
    ["/libc.so", "/libstdc++.so", "/ld-linux"]
        .iter()
        .any(|name| path.contains(name))
}
