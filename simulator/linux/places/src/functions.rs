//! Makes one list of functions from Go's table, `.eh_frame` and the symbols.
//!
//! The tables are trusted in that order. Compilers write the first two, while anybody's assembly may call a table of
//! constants a function. Where two claims overlap, the weaker one is dropped or cut short.

use crate::eh_frame;
use crate::go::GoTable;
use crate::image::{Image, Section};
use crate::names::Name;
use crate::runtime::{is_go_runtime, is_runtime_symbol};
use crate::symbols::{Symbol, SymbolTable};
use elf::abi;
use std::ops::Range;

/// A function of an [`Executable`](crate::Executable). A breakpoint on its first byte is safe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Function {
    /// The offset of its entry in the file.
    pub offset: u64,
    /// Its length in bytes. In Go, this includes the padding that follows it.
    pub len: u64,
    /// Whether it is of Go's runtime or standard library. Where there are symbols, also whether it is of the standard
    /// library of Rust or C++, or of the start-up code of C. A standard function that only calls a closure does not
    /// count, because the user's code may be inlined in it.
    pub is_runtime: bool,
}

/// Where the name of a function is.
#[derive(Clone, Copy)]
enum Source {
    /// An index in Go's table.
    Go(usize),
    /// A position among the strings of `.symtab`.
    Static(u32),
    /// A position among the strings of `.dynsym`.
    Dynamic(u32),
}

pub(crate) struct Functions {
    /// Sorted by offset, without overlaps.
    pub(crate) list: Vec<Function>,
    /// Pairs of an index in `list` and a name, sorted by the index. A function's best name comes first.
    names: Vec<(usize, Source)>,
    pub(crate) go: Option<GoTable>,
    /// The folder of the sources of Go's standard library.
    pub(crate) go_root: String,
    static_symbols: SymbolTable,
    pub(crate) dynamic_symbols: SymbolTable,
}

impl Functions {
    pub(crate) fn read(image: &Image) -> Self {
        let go = GoTable::read(image);
        let mut functions = Self {
            list: Vec::new(),
            names: Vec::new(),
            go_root: go.as_ref().and_then(find_go_root).unwrap_or_default().to_owned(),
            go,
            static_symbols: SymbolTable::read(image, abi::SHT_SYMTAB),
            dynamic_symbols: SymbolTable::read(image, abi::SHT_DYNSYM),
        };
        let go: Vec<_> = functions.go.iter().flat_map(GoTable::list_functions).collect();
        let text = list_text(image);
        let symbols = functions.list_symbols(&text);

        let mut ranges = merge(Vec::new(), go.iter().map(|(_, range)| range.clone()).collect());
        ranges = merge(ranges, eh_frame::list_ranges(image));
        let trusted = symbols
            .iter()
            .filter(|&&(symbol, source)| functions.is_code(symbol, source));
        ranges = merge(ranges, trusted.map(|(symbol, _)| to_range(symbol)).collect());
        let data = symbols.iter().filter(|(symbol, _)| symbol.kind == abi::STT_OBJECT);
        let data = merge(Vec::new(), data.map(|(symbol, _)| to_range(symbol)).collect());
        for range in ranges.into_iter().filter_map(|range| cut_before(range, &data)) {
            functions.push(image, &text, &range);
        }

        let named = symbols.iter().filter(|(symbol, _)| symbol.kind == abi::STT_FUNC);
        let go_names = go.iter().map(|(index, range)| (range.start, Source::Go(*index)));
        functions.add_names(image, go_names.chain(named.map(|(it, source)| (it.address, *source))));
        functions
    }

    /// Returns the symbols that lie in code. Those that a user is more likely to know come first.
    fn list_symbols(&self, text: &[Range<u64>]) -> Vec<(Symbol, Source)> {
        let of_static = self.static_symbols.iter().map(|it| (it, Source::Static(it.name)));
        let of_dynamic = self.dynamic_symbols.iter().map(|it| (it, Source::Dynamic(it.name)));
        let mut symbols: Vec<_> = of_static.chain(of_dynamic).collect();
        symbols.retain(|(symbol, _)| text.iter().any(|it| it.contains(&symbol.address)));
        symbols.sort_by_key(|(symbol, _)| (symbol.address, symbol.is_local));
        symbols
    }

    /// Returns whether a symbol alone is reason enough to put breakpoints at its addresses.
    fn is_code(&self, symbol: Symbol, source: Source) -> bool {
        let name = self.resolve(source).raw();
        // V8 copies its built-in functions as data, and would copy a breakpoint with them. Go's linker has markers.
        let is_data = [
            "Builtins_",
            "v8_Default_embedded_blob",
            "go:",
            "runtime.text",
            "runtime.etext",
        ];
        symbol.kind == abi::STT_FUNC && !is_data.iter().any(|prefix| name.starts_with(prefix))
    }

    /// Adds a function, unless a breakpoint at its entry might do harm.
    fn push(&mut self, image: &Image, text: &[Range<u64>], range: &Range<u64>) {
        let Some(offset) = image.to_offset(range.start) else {
            return;
        };
        let len = range.end - range.start;
        let Some(code) = image.code_at_offset(offset).get(..len as usize) else {
            return;
        };
        // The tracer would confuse a breakpoint with `int3`, and cannot step over `syscall`. Zeros are no code.
        let is_unfit = matches!(code, [0xcc, ..] | [0x0f, 0x05, ..] | [0, 0, ..]);
        let is_in_text = text.iter().any(|it| it.start <= range.start && range.end <= it.end);
        // Only in a damaged file do offsets have another order than addresses.
        let is_in_order = self.list.last().is_none_or(|last| last.offset + last.len <= offset);
        if !is_unfit && is_in_text && is_in_order {
            let is_runtime = range.start == image.entry;
            self.list.push(Function {
                offset,
                len,
                is_runtime,
            });
        }
    }

    /// Gives each name to the function that begins at its address.
    fn add_names(&mut self, image: &Image, names: impl Iterator<Item = (u64, Source)>) {
        for (address, source) in names {
            if let Some(offset) = image.to_offset(address)
                && let Ok(index) = self.list.binary_search_by_key(&offset, |it| it.offset)
                && !self.resolve(source).raw().is_empty()
            {
                self.names.push((index, source));
            }
        }
        self.names.sort_by_key(|&(index, _)| index);
        // A Go function needs no symbol. That would only repeat the name, with `.abi0` or its type arguments.
        self.names
            .dedup_by(|later, first| later.0 == first.0 && matches!(first.1, Source::Go(_)));
        for &(index, source) in &self.names {
            self.list[index].is_runtime |= match (source, &self.go) {
                (Source::Go(at), Some(go)) => is_go_runtime(go.name(at), go.file(at), &self.go_root),
                _ => is_runtime_symbol(self.resolve(source).raw()),
            };
        }
    }

    fn resolve(&self, source: Source) -> Name<'_> {
        match source {
            Source::Go(index) => Name::Go(self.go.as_ref().map_or("", |go| go.name(index))),
            Source::Static(position) => Name::Symbol(self.static_symbols.string(position)),
            Source::Dynamic(position) => Name::Symbol(self.dynamic_symbols.string(position)),
        }
    }

    /// Returns the index of the function that contains an offset.
    pub(crate) fn find(&self, offset: u64) -> Option<usize> {
        let index = self.list.partition_point(|it| it.offset <= offset).checked_sub(1)?;
        let function = &self.list[index];
        (offset - function.offset < function.len).then_some(index)
    }

    fn find_source(&self, function: usize) -> Option<Source> {
        let first = self.names.partition_point(|&(index, _)| index < function);
        let &(index, source) = self.names.get(first)?;
        (index == function).then_some(source)
    }

    pub(crate) fn name(&self, function: usize) -> Option<Name<'_>> {
        self.find_source(function).map(|source| self.resolve(source))
    }

    /// Returns Go's table and the function's index in it, for a Go function.
    pub(crate) fn find_in_go(&self, function: usize) -> Option<(&GoTable, usize)> {
        match self.find_source(function)? {
            Source::Go(index) => Some((self.go.as_ref()?, index)),
            Source::Static(_) | Source::Dynamic(_) => None,
        }
    }

    /// Returns all names, aliases too, each with the index of its function.
    pub(crate) fn list_names(&self) -> impl Iterator<Item = (usize, Name<'_>)> {
        self.names.iter().map(|&(index, source)| (index, self.resolve(source)))
    }
}

/// Returns the addresses of the sections of code, without the PLT.
fn list_text(image: &Image) -> Vec<Range<u64>> {
    let sections = image.sections.iter();
    let text = sections.filter(|it| it.header.sh_flags & u64::from(abi::SHF_EXECINSTR) != 0 && !it.is_plt());
    text.map(Section::addresses).collect()
}

fn find_go_root(go: &GoTable) -> Option<&str> {
    let (index, _) = go
        .list_functions()
        .find(|&(index, _)| go.name(index) == "runtime.main")?;
    go.file(index).strip_suffix("runtime/proc.go")
}

fn to_range(symbol: &Symbol) -> Range<u64> {
    symbol.address..symbol.address.saturating_add(symbol.len)
}

/// Adds weaker claims to ranges that are sorted and have no overlaps. The result is such a list again.
fn merge(mut ranges: Vec<Range<u64>>, mut weaker: Vec<Range<u64>>) -> Vec<Range<u64>> {
    weaker.retain(|range| !range.is_empty());
    weaker.sort_by_key(|range| range.start);
    let mut added: Vec<Range<u64>> = Vec::new();
    for range in weaker {
        if added.last().is_none_or(|last| last.end <= range.start) {
            added.extend(cut_before(range, &ranges));
        }
    }
    ranges.append(&mut added);
    ranges.sort_by_key(|range| range.start);
    ranges
}

/// Ends a range where the next of some sorted ranges begins. Returns `None` if it begins within one of them.
fn cut_before(range: Range<u64>, others: &[Range<u64>]) -> Option<Range<u64>> {
    match others.get(others.partition_point(|other| other.end <= range.start)) {
        Some(next) if next.start <= range.start => None,
        Some(next) => Some(range.start..range.end.min(next.start)),
        None => Some(range),
    }
}
