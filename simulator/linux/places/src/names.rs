//! Turns the names in a file's tables into names for people.
//!
//! A name has three forms. The *raw* form is in the table. The *shown* form is demangled, as in
//! `<kv::Store<T> as kv::Api>::put` or `wal.(*WAL).Save`. The *plain* form is for comparing, and has only the path:
//! `kv::Store::put` or `wal.WAL.Save`.

/// A raw name.
#[derive(Clone, Copy)]
pub(crate) enum Name<'a> {
    Go(&'a str),
    /// Of C, C++ or Rust.
    Symbol(&'a str),
}

impl<'a> Name<'a> {
    pub(crate) fn raw(self) -> &'a str {
        let (Self::Go(raw) | Self::Symbol(raw)) = self;
        raw
    }

    pub(crate) fn show(self) -> String {
        match self {
            // The linker escapes the dots in the last element of a package's path.
            Self::Go(raw) => cut_brackets(raw, '[', ']').replace("%2e", "."),
            Self::Symbol(raw) => {
                let (name, suffix) = demangle(raw);
                name + suffix
            }
        }
    }

    /// Returns the shown form without the suffix of a clone.
    pub(crate) fn show_original(self) -> String {
        match self {
            Self::Go(_) => self.show(),
            Self::Symbol(raw) => demangle(raw).0,
        }
    }

    /// Returns whether the compiler has split this code off a function. A call of the function may never get there.
    pub(crate) fn is_fragment(self) -> bool {
        let Self::Symbol(raw) = self else {
            return false;
        };
        // Rust's legacy mangling writes `::` within a type as two dots.
        !raw.contains("..") && raw.split('.').skip(1).any(|it| it == "cold" || it == "part")
    }
}

/// Returns a symbol's demangled name, and the suffix that the compiler gave to a clone, such as `.constprop.0`.
fn demangle(symbol: &str) -> (String, &str) {
    // The version, as in `memcpy@@GLIBC_2.14`.
    let symbol = symbol.split('@').next().unwrap_or_default();
    if let Ok(name) = rustc_demangle::try_demangle(symbol) {
        // The alternate form leaves out the hash.
        return (format!("{name:#}"), "");
    }
    let (name, suffix) = symbol.split_at(symbol.find('.').unwrap_or(symbol.len()));
    (demangle_cpp(name).unwrap_or_else(|| name.to_owned()), suffix)
}

#[cfg(feature = "decoder")]
fn demangle_cpp(symbol: &str) -> Option<String> {
    // The demangler would take a C function called `f` for the type `float`.
    symbol.strip_prefix("_Z")?;
    let options = cpp_demangle::DemangleOptions::new().no_params().no_return_type();
    let symbol = cpp_demangle::Symbol::new(symbol.as_bytes()).ok()?;
    symbol.demangle_with_options(&options).ok()
}

#[cfg(not(feature = "decoder"))]
fn demangle_cpp(_symbol: &str) -> Option<String> {
    None
}

/// Returns the plain form of a shown name, or of a name that a user has written.
pub(crate) fn to_plain(shown: &str) -> String {
    // The signs of an operator are no brackets.
    let (path, operator) = shown.split_at(find_operator(shown).unwrap_or(shown.len()));
    let path = unwrap_implementation(&path.replace("->", ""));
    let path = cut_brackets(&cut_brackets(&path, '<', '>'), '[', ']');
    // Go writes `(*WAL).Save`, and the generic arguments of Rust leave their `::` behind.
    let path = path.replace(['(', '*', ')', '&'], "").replace("::::", "::");
    if operator.is_empty() {
        return path.trim_end_matches("::").to_owned();
    }
    path + operator
}

/// Returns where the name of a C++ operator begins, such as `operator<<`.
pub(crate) fn find_operator(shown: &str) -> Option<usize> {
    let start = shown.rfind("operator")?;
    let is_whole = start == 0 || shown[..start].ends_with("::");
    let has_sign = shown[start + "operator".len()..].starts_with(|it| "<>=!+-*/%&|^~[( ".contains(it));
    (is_whole && has_sign).then_some(start)
}

/// Replaces Rust's `<TYPE>`, `<TYPE as TRAIT>` and `<impl TRAIT for TYPE>` in a path by the type.
fn unwrap_implementation(path: &str) -> String {
    let start = if path.starts_with('<') {
        Some(0)
    } else {
        path.find("<impl ")
    };
    let Some((before, rest)) = start.map(|start| path.split_at(start)) else {
        return path.to_owned();
    };
    let inside = cut_brackets(&rest[1..], '<', '>');
    let Some((implementation, after)) = inside.split_once('>') else {
        return path.to_owned();
    };
    let subject = implementation.split(" as ").next().unwrap_or_default();
    let subject = subject.rsplit(' ').next().unwrap_or_default();
    format!("{before}{subject}{after}")
}

/// Removes each pair of brackets with its content. A closing bracket without a partner stays.
fn cut_brackets(text: &str, open: char, close: char) -> String {
    let mut kept = String::new();
    let mut depth = 0_usize;
    for letter in text.chars() {
        if letter == open {
            depth += 1;
        } else if depth == 0 {
            kept.push(letter);
        } else if letter == close {
            depth -= 1;
        }
    }
    kept
}
