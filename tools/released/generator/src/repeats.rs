//! Takes out of a release's lists what the lists of an earlier release demand already.
//!
//! It compares the text of the lists, so the earlier releases need not be built again. Each release has its own short
//! names, so two lines are the same demand if they are equal once those are spelled as paths.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::path::Path;

/// Rewrites the lists in `folder` without the demands of the lists in the folders `earlier`.
pub fn remove(folder: &Path, earlier: &[String]) -> Result<(), Box<dyn Error>> {
    let mut known = BTreeSet::new();
    for other in earlier {
        known.extend(Release::read(Path::new(other))?.list_demands());
    }
    for list in Release::read(folder)?.without(&known) {
        fs::write(folder.join(&list.file), list.print())?;
    }
    Ok(())
}

/// A line of a list, or one path of an import, as it can be compared between releases.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Demand {
    /// An earlier list stands in for a later one only if it is compiled in the same builds.
    row: String,
    text: String,
}

struct Release {
    lists: Vec<List>,
    /// The path behind each short name.
    paths: BTreeMap<String, String>,
}

impl Release {
    /// Reads the lists that the table in the folder's `mod.rs` names.
    fn read(folder: &Path) -> Result<Self, Box<dyn Error>> {
        let mut lists = Vec::new();
        for row in read_text(&folder.join("mod.rs"))?.lines() {
            if row.contains(".rs\" if ") {
                let file = row.split('"').nth(1).expect("the row has a quotation mark");
                lists.push(List::parse(file, row, &read_text(&folder.join(file))?));
            }
        }
        Ok(Self::new(lists))
    }

    fn new(lists: Vec<List>) -> Self {
        let mut paths = BTreeMap::new();
        for line in lists.iter().flat_map(|list| &list.lines) {
            if let Line::Import(import) = line
                && import.short != "_"
            {
                paths.insert(import.short.clone(), import.path());
            }
        }
        Self { lists, paths }
    }

    fn list_demands(&self) -> Vec<Demand> {
        let mut demands = Vec::new();
        for list in &self.lists {
            demands.extend(list.lines.iter().map(|line| self.spell_out(list, line)));
        }
        demands
    }

    fn spell_out(&self, list: &List, line: &Line) -> Demand {
        let text = match line {
            Line::Import(import) => format!("{}use {}", import.condition, import.path()),
            Line::Check(check) => {
                let mut text = String::new();
                for word in split_words(check) {
                    match self.paths.get(word) {
                        // After `::`, a word is a part of a path and no short name.
                        Some(path) if !text.ends_with("::") => text.push_str(path),
                        // A function's number is its position in the whole list.
                        _ if is_fresh_name(word) => text.push('_'),
                        _ => text.push_str(word),
                    }
                }
                text
            }
        };
        Demand {
            row: list.row.clone(),
            text,
        }
    }

    /// Returns the lists with only the lines that are not `known`, and the imports that those need.
    fn without(&self, known: &BTreeSet<Demand>) -> Vec<List> {
        let mut needed_by_any = BTreeSet::new();
        for list in &self.lists {
            needed_by_any.extend(self.list_new_words(list, known));
        }
        let mut reduced = Vec::new();
        for list in &self.lists {
            let needed_here = self.list_new_words(list, known);
            let mut lines = Vec::new();
            for line in &list.lines {
                let is_needed = match line {
                    Line::Import(import) if import.short == "_" => false,
                    // The other lists see this name too.
                    Line::Import(import) if import.is_public => needed_by_any.contains(import.short.as_str()),
                    Line::Import(import) => needed_here.contains(import.short.as_str()),
                    Line::Check(_) => false,
                };
                if is_needed || !known.contains(&self.spell_out(list, line)) {
                    lines.push(line.clone());
                }
            }
            reduced.push(List {
                file: list.file.clone(),
                row: list.row.clone(),
                lines,
            });
        }
        reduced
    }

    /// Returns the words of the checks in `list` that are not `known`.
    fn list_new_words<'a>(&self, list: &'a List, known: &BTreeSet<Demand>) -> BTreeSet<&'a str> {
        let mut words = BTreeSet::new();
        for line in &list.lines {
            if let Line::Check(check) = line
                && !known.contains(&self.spell_out(list, line))
            {
                words.extend(split_words(check));
            }
        }
        words
    }
}

/// The file of one library.
struct List {
    file: String,
    /// Its row in `mod.rs`, which has the file's name and the features under which it is compiled.
    row: String,
    lines: Vec<Line>,
}

#[derive(Clone)]
enum Line {
    Import(Import),
    Check(String),
}

/// One path of a line such as `#[cfg(…)] pub use module::{name as short,…};`.
#[derive(Clone)]
struct Import {
    condition: String,
    is_public: bool,
    module: String,
    name: String,
    /// `_` if the import only checks the path.
    short: String,
}

impl Import {
    fn path(&self) -> String {
        format!("{}::{}", self.module, self.name)
    }
}

const HEADER: &str = "// What no earlier release's list has. Generated by `tools/released/add`; never edit it.\n\
    use super::*;\n";

impl List {
    fn parse(file: &str, row: &str, source: &str) -> Self {
        let mut lines = Vec::new();
        for line in source.strip_prefix(HEADER).unwrap_or(source).lines() {
            match parse_imports(line) {
                Some(imports) => lines.extend(imports.into_iter().map(Line::Import)),
                None => lines.push(Line::Check(line.into())),
            }
        }
        Self {
            file: file.into(),
            row: row.into(),
            lines,
        }
    }

    fn print(&self) -> String {
        let mut printed: Vec<String> = Vec::new();
        for line in &self.lines {
            match line {
                Line::Import(import) => print_import(import, &mut printed),
                Line::Check(check) => printed.push(format!("{check}\n")),
            }
        }
        format!("{HEADER}{}", printed.concat())
    }
}

/// Adds an import to the last line if that is of the same module, and otherwise begins a line.
fn print_import(import: &Import, printed: &mut Vec<String>) {
    let keyword = if import.is_public { "pub use" } else { "use" };
    let head = format!("{}{keyword} {}::{{", import.condition, import.module);
    let part = if import.name == import.short {
        import.name.clone()
    } else {
        format!("{} as {}", import.name, import.short)
    };
    match printed.last_mut() {
        Some(last) if last.starts_with(&head) => last.insert_str(last.len() - "};\n".len(), &format!(",{part}")),
        _ => printed.push(format!("{head}{part}}};\n")),
    }
}

/// Returns `None` if the line is no import.
fn parse_imports(line: &str) -> Option<Vec<Import>> {
    // A condition has no space but its last character.
    let condition_len = if line.starts_with('#') { line.find(' ')? + 1 } else { 0 };
    let (condition, statement) = line.split_at(condition_len);
    let public = statement.strip_prefix("pub ");
    let (module, parts) = public.unwrap_or(statement).strip_prefix("use ")?.split_once("::{")?;
    let mut imports = Vec::new();
    for part in parts.strip_suffix("};")?.split(',') {
        let (name, short) = part.split_once(" as ").unwrap_or((part, part));
        imports.push(Import {
            condition: condition.into(),
            is_public: public.is_some(),
            module: module.into(),
            name: name.into(),
            short: short.into(),
        });
    }
    Some(imports)
}

/// Splits a line into identifiers and the text between them.
fn split_words(line: &str) -> impl Iterator<Item = &str> {
    let chunks = line.as_bytes().chunk_by(|a, b| is_in_word(*a) == is_in_word(*b));
    chunks.map(|chunk| str::from_utf8(chunk).expect("the line is split only beside ASCII"))
}

fn is_in_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

fn is_fresh_name(word: &str) -> bool {
    word.strip_prefix('_')
        .is_some_and(|number| number.parse::<u32>().is_ok())
}

fn read_text(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROW: &str = r#"a_items "a.rs" if "a";"#;

    /// Returns what stays of the list `later`, whose row is `row`, after the list `earlier`.
    fn reduce(earlier: &str, row: &str, later: &str) -> String {
        let earlier = Release::new(vec![List::parse("a.rs", ROW, earlier)]);
        let later = Release::new(vec![List::parse("a.rs", row, later)]);
        let reduced = later.without(&earlier.list_demands().into_iter().collect());
        reduced[0].print().replace(HEADER, "")
    }

    #[test]
    fn a_demand_is_repeated_whatever_its_number_and_its_short_names() {
        let earlier = "pub use a::{Id};\nfn _1(a:Id){a::f(a)}\n";
        let later = "pub use a::{Id as a_Id};\nfn _7(a:a_Id){a::f(a)}\n";
        assert_eq!(reduce(earlier, ROW, later), "");
    }

    #[test]
    fn a_short_name_that_has_another_path_makes_another_demand() {
        let earlier = "pub use a::{Id};\nfn _1(a:Id){a::f(a)}\n";
        let later = "pub use a::b::{Id};\nfn _1(a:Id){a::f(a)}\n";
        assert_eq!(reduce(earlier, ROW, later), later);
    }

    #[test]
    fn a_new_demand_keeps_only_the_old_imports_that_it_needs() {
        let earlier = "pub use a::{Id,Key};\nuse a::{m as _};\n";
        let later = "pub use a::{Id,Key,New};\nuse a::{m as _,n as _};\nfn _2(a:Id,_:u8){a::g(a)}\n";
        let stays = "pub use a::{Id,New};\nuse a::{n as _};\nfn _2(a:Id,_:u8){a::g(a)}\n";
        assert_eq!(reduce(earlier, ROW, later), stays);
    }

    #[test]
    fn a_demand_stays_if_it_is_now_made_in_other_builds() {
        let list = "use a::{m as _};\nfn _1(){a::f()}\n";
        assert_eq!(reduce(list, r#"a_items "a.rs" if "a" | "b";"#, list), list);
        let with_feature = "#[cfg(feature=\"a-x\")] use a::{m as _};\n#[cfg(feature=\"a-x\")] fn _1(){a::f()}\n";
        assert_eq!(reduce(with_feature, ROW, list), list);
    }
}
