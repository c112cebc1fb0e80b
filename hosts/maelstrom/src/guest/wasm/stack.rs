//! Says where a running module is, by the user's own functions rather than those of the language's library.

use squall_base::plain;
use wasmtime::WasmBacktrace;

const FUNCTIONS_SHOWN: usize = 4;
const NAME_BYTES_MAX: usize = 100;

/// The first parts of the paths of Go's standard packages. `go` is left out, since it also begins `go.etcd.io`.
const GO_LIBRARY: &str = "archive bufio bytes cmp compress container context crypto database encoding errors expvar \
    flag fmt hash html internal io iter log maps math mime net os path reflect regexp runtime slices sort strconv \
    strings sync syscall text time type unicode unique vendor weak";
const RUST_LIBRARY: &str = "__rustc alloc core dlmalloc hashbrown panic_abort std wasi wasip1";

/// The names of the functions on a stack, from the innermost.
#[derive(Debug, Default)]
pub(super) struct Stack(Vec<String>);

impl Stack {
    pub(super) fn new(trace: &WasmBacktrace) -> Self {
        let mut symbols: Vec<&str> = trace.frames().iter().filter_map(|frame| frame.func_name()).collect();
        symbols.dedup();
        Self(symbols.into_iter().map(demangle).collect())
    }

    pub(super) fn has_own_function(&self) -> bool {
        self.0.iter().any(|name| is_own(name))
    }

    /// Returns words such as " in `main.post`, called from `main.retry`", or none if the module has no names.
    pub(super) fn describe_place(&self) -> String {
        let mut shown: Vec<&String> = self.0.iter().filter(|name| is_own(name)).collect();
        // Third-party packages pass for the user's own. Drop the innermost frames if they would crowd out Go's `main`.
        if let Some(main) = shown.iter().position(|name| name.starts_with("main.")) {
            shown.drain(..main.saturating_sub(FUNCTIONS_SHOWN / 2));
        }
        // If all frames are the library's, the innermost is better than none.
        if shown.is_empty() {
            shown.extend(self.0.first());
        }
        let mut text = String::new();
        for name in shown.into_iter().take(FUNCTIONS_SHOWN) {
            text += if text.is_empty() { " in " } else { ", called from " };
            text += &quote(name);
        }
        text
    }

    /// Returns the user's call into the library, such as "`net.Dial` in `main.gossip`".
    pub(super) fn describe_call(&self) -> String {
        match self.0.iter().position(|name| is_own(name)) {
            Some(own @ 1..) => quote(&self.0[own - 1]) + &self.describe_place(),
            _ => quote(self.0.first().map_or("net", String::as_str)),
        }
    }
}

/// Returns the name of a Rust or Go function as its source spells it.
fn demangle(symbol: &str) -> String {
    if let Ok(name) = rustc_demangle::try_demangle(symbol) {
        return format!("{name:#}");
    }
    // Go's linker has turned `main.(*Node).run` into `main.__Node_.run`.
    if let Some((package, rest)) = symbol.split_once(".__")
        && let Some((receiver, method)) = rest.split_once("_.")
    {
        return format!("{package}.(*{receiver}).{method}");
    }
    symbol.to_owned()
}

/// Returns whether a function is outside the standard libraries of Rust and Go.
fn is_own(name: &str) -> bool {
    if let Some((path, _)) = name.split_once("::") {
        // A method of a trait begins like `<&T as core::fmt::Debug>`.
        let root = path.rsplit(['<', '&', ' ']).next();
        return !RUST_LIBRARY.split(' ').any(|known| Some(known) == root);
    }
    // A name without a package is assembly or C.
    let root = name.split(['.', '_']).next();
    name.contains('.') && root != Some("") && !GO_LIBRARY.split(' ').any(|known| Some(known) == root)
}

fn quote(name: &str) -> String {
    format!("`{}`", plain::shorten(name, NAME_BYTES_MAX))
}
