//! Finds the names in braces that nothing replaces, although the user probably expects that.
//!
//! Programs have braces of their own, so this is a guess, and leads only to a warning. A name is suspect if it is
//! nearly a known one, or what other tools call one. It is let pass if its place shows that the program reads it.

use super::command::read_words;
use super::escape::escape;
use super::keys::NAMES;
use super::section::{Mistake, Section, shown};
use squall_scenario::scenario::nearest;
use std::path::Path;

/// What users write for each name, in lower case and without `_` and `-`.
const SYNONYMS: [(&str, &str); 4] = [
    ("node", "host hostname nodename self machine"),
    (
        "number",
        "id nodeid index idx num nodenum nodenumber nodeindex serverid myid ordinal",
    ),
    (
        "address",
        "ip addr ipaddr ipaddress nodeip hostip nodeaddr nodeaddress myip",
    ),
    ("here", "dir folder cwd pwd"),
];
/// Words that are one letter or two away from a name, and no typos.
const OTHER_WORDS: &str = "code mode name none note nodes hero there where were member numbers addresses";
const CODE_EXTENSIONS: &str = "py js mjs cjs ts rb pl php lua awk jq go rs java kt c cc cpp cs erl ex exs tcl";
const INTERPRETERS: &str = "python node nodejs deno bun ruby perl php lua awk gawk mawk jq escript elixir tclsh";

/// A name that nothing replaces, unless a scenario has a choice that is called so.
pub(super) struct Stray {
    pub name: String,
    pub mistake: Mistake,
}

/// A text in which names are replaced.
struct Text {
    /// Its key, as a dotted path from the section.
    key: String,
    /// How a message calls it.
    title: String,
    text: String,
    /// Whether it is or holds code in a language other than the shell's.
    is_code: bool,
}

/// Looks through the `command`, `env` and `files` of a section. `choices` is the text of `system.choices`.
pub(super) fn find_strays(section: &Section<'_>, choices: &str) -> Vec<Stray> {
    let mut known = NAMES.to_vec();
    known.extend(choices.split_whitespace().filter_map(|list| list.split('=').next()));
    let owner = section
        .table
        .get("name")
        .and_then(toml::Value::as_str)
        .unwrap_or("the client");
    let mut strays: Vec<Stray> = Vec::new();
    for text in list_texts(section) {
        let path = section.path_of(&text.key);
        for (start, _) in text.text.match_indices('{') {
            let rest = &text.text[start + 1..];
            let name = &rest[..rest.find(|it| !is_of_word(it) && it != '-').unwrap_or(rest.len())];
            if rest[name.len()..].starts_with('}')
                && !strays.iter().any(|it| it.name == name && it.mistake.path == path)
                && let Some(meant) = guess_meant(name, &known)
                && !is_for_program(&text, start, name)
            {
                let mistake = Mistake {
                    path: path.clone(),
                    what: format!("nothing replaces {{{}}} in {} of {owner}", shown(name), text.title),
                    remedy: format!(
                        "did you mean {{{}}}? If not, the program gets it as it is",
                        shown(meant)
                    ),
                };
                let name = name.to_owned();
                strays.push(Stray { name, mistake });
            }
        }
    }
    strays
}

/// Returns what a system file must say for a program to get `text` as it is, without a warning.
pub(crate) fn keep_as_text(text: &str) -> String {
    let is_special = |name: &str| nearest(name, &NAMES).is_some() || guess_meant(name, &NAMES).is_some();
    escape(text, |name| NAMES.contains(&name) || is_special(name)).into_owned()
}

fn list_arguments(key: &str, words: &[String]) -> Vec<Text> {
    let mut texts = Vec::new();
    for (index, word) in words.iter().enumerate().skip(1) {
        // Such as `python3 -c CODE` and `sh -c 'python3 -c CODE'`. The other arguments are plain values.
        let follows_option = ["-c", "-e", "-p", "--eval"].contains(&&*words[index - 1]);
        let is_code = follows_option && words[..index].iter().any(|it| is_interpreter(it)) || embeds_code(word);
        if !is_filter(&words[0]) {
            texts.push(Text {
                key: key.to_owned(),
                title: format!("the {key}"),
                text: word.clone(),
                is_code,
            });
        }
    }
    texts
}

fn list_texts(section: &Section<'_>) -> Vec<Text> {
    let words = read_words(section, "command").unwrap_or_default();
    let mut texts = list_arguments("command", &words);
    for key in ["upgrade", "health"] {
        if section.table.contains_key(key) {
            texts.extend(list_arguments(key, &read_words(section, key).unwrap_or_default()));
        }
    }
    for (table, kind) in [("env", "variable"), ("files", "file")] {
        let entries = section.table.get(table).and_then(toml::Value::as_table);
        for (key, value) in entries.into_iter().flatten() {
            let text = value.as_str().unwrap_or_default();
            let extension = Path::new(key).extension().unwrap_or_default().to_string_lossy();
            let first_line = text.lines().next().filter(|line| line.starts_with("#!"));
            let is_run = words
                .windows(2)
                .any(|pair| is_interpreter(&pair[0]) && pair[1].ends_with(key));
            let is_code = has(CODE_EXTENSIONS, &extension)
                || first_line.is_some_and(|line| line.split(' ').any(is_interpreter))
                || is_run
                || embeds_code(text);
            texts.push(Text {
                key: format!("{table}.{key}"),
                title: format!("the {kind} \"{}\"", shown(key)),
                text: text.to_owned(),
                is_code,
            });
        }
    }
    texts
}

fn has(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known == word)
}

fn is_of_word(it: char) -> bool {
    it.is_ascii_alphanumeric() || it == '_'
}

/// Returns the name of a program without its folder and its version, as `python` for `/usr/bin/python3.12`.
fn strip_program(word: &str) -> &str {
    let name = word.rsplit(['/', '(', '|', '`']).next().unwrap_or_default();
    name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.')
}

fn is_interpreter(word: &str) -> bool {
    has(INTERPRETERS, strip_program(word))
}

/// In the languages of these, a lone word in braces is a whole program.
fn is_filter(word: &str) -> bool {
    has("awk gawk mawk jq yq", strip_program(word))
}

/// Returns whether a script for the shell hands code to an interpreter, by an option or a here-document.
fn embeds_code(text: &str) -> bool {
    text.lines().any(|line| {
        let mut after = line.split_whitespace().skip_while(|word| !is_interpreter(word));
        after.any(|word| ["-c", "-e", "--eval"].contains(&word) || word.starts_with("<<"))
    })
}

fn guess_meant<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    // One letter is near to any short choice, and a number is a count in a regular expression.
    if known.contains(&name) || name.len() < 2 || name.starts_with(|it: char| it.is_ascii_digit()) {
        return None;
    }
    let plain = name.to_lowercase().replace(['_', '-'], "");
    match SYNONYMS.iter().find(|(_, synonyms)| has(synonyms, &plain)) {
        Some((meant, _)) => Some(meant),
        None => nearest(name, known).filter(|meant| !NAMES.contains(meant) || !has(OTHER_WORDS, &plain)),
    }
}

/// Returns whether the braces at `start` belong to the syntax of the program that reads the text.
fn is_for_program(Text { text, is_code, .. }: &Text, start: usize, name: &str) -> bool {
    let line = text[..start].rsplit('\n').next().unwrap_or_default();
    let stem = line.trim_end_matches(is_of_word);
    // The shell's `${x}`, curl's `%{x}`, Ruby's `#{x}`, a template's `{{x}}`, and Perl's `$hash{x}` and `$it->{x}`.
    let has_sigil = line.ends_with(['%', '#', '@', '\\', '{']) || stem.ends_with('$') || line.ends_with("->");
    let is_comment = line.trim_start().starts_with("//") || line.trim_start().starts_with("# ");
    let is_of_xargs = text.contains(&format!("-I{{{name}}}")) || text.contains(&format!("-I {{{name}}}"));
    let is_of_filter = line
        .rsplit(['|', ';'])
        .next()
        .unwrap_or_default()
        .split(' ')
        .any(is_filter);
    // A route names a collection before its parameter, as in `/users/{id}`. In code, any path may be a route.
    let is_in_path = line.ends_with('/') && !line.ends_with("//");
    let is_route = is_in_path && (*is_code || line.ends_with("s/") && ["id", "name"].contains(&name));
    has_sigil || is_comment || is_of_xargs || is_of_filter || is_route || *is_code && is_variable(text, line, name)
}

/// Returns whether code has a variable or a key `name`. `line` is what stands before the braces on their line.
fn is_variable(code: &str, line: &str, name: &str) -> bool {
    // In `host = "{host}"` the variable gets its value from the braces. An f-string has a letter before its quote.
    let target = line
        .strip_suffix(['"', '\''])
        .and_then(|it| it.trim_end().strip_suffix('='));
    if target.is_some_and(|target| target.trim_end().rsplit(|it| !is_of_word(it)).next() == Some(name)) {
        return false;
    }
    let is_formatted = ["f\"", "f'"].iter().any(|opening| {
        let mut openings = line.match_indices(opening);
        openings.any(|(start, _)| !line[..start].ends_with(is_of_word))
    });
    // Outside a string, JavaScript has `{id}` for an object and `const {id} = row`.
    let is_object =
        line.trim_end().ends_with(['(', ',', '[']) || ["const ", "let ", "return "].iter().any(|it| line.ends_with(it));
    let mut uses = code
        .match_indices(name)
        .map(|(start, _)| (&code[..start], &code[start + name.len()..]));
    is_formatted
        || is_object && line.matches(['"', '\'']).count().is_multiple_of(2)
        || uses.any(|(before, after)| {
            !before.ends_with(|it| is_of_word(it) || it == '{') && !after.starts_with(is_of_word)
        })
}
