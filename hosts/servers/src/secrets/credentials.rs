//! Finds credentials by their place in a text, whatever their value and their length.

use super::clues::Clues;
use super::{MASK, compile, headers};
use regex_lite::Regex;
use squall_engine::checker::internal::sort;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::LazyLock;

/// The ends of the names under which a password stands.
pub(super) const PASSWORD: &str = r"(?:password|passwd|passphrase|requirepass|masterauth|primaryauth|secret|[_.-]pwd)";
const PASSWORD_CLUES: &[&str] = &["pass", "rauth", "yauth", "secret", "pwd"];
/// The names of keys that are credentials.
pub(super) const KEY: &str = "(?:api|access|secret|private)[_.-]?key";
/// Names that may also hold a count, or the token of a lock.
const TOKEN: &str = r"\b(?:pass|token)|(?:access|auth|refresh|id|api|session|vault|consul|security|private)[_-]?token";
/// Those of [`KEY`] and [`TOKEN`].
const TOKEN_CLUES: &[&str] = &["pass", "token", "_key", "-key", ".key", "ikey", "skey", "tkey", "ekey"];
/// Its group is the password in `scheme://user:password@host`.
pub(super) const PASSWORD_OF_URL: &str = r"://[^\s/:@]*:([^\s/@]+)@";

/// Where a text comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A log or an error, in which a line such as `auth failed` is prose.
    Output,
    /// A message of a protocol.
    Packet,
}

/// What must hold of a match for it to be a credential.
#[derive(Clone, Copy)]
enum Demand {
    Nothing,
    /// It is no number, such as a fencing token or the count in `pass=3`.
    NoNumber,
    /// It is neither a number nor a word, such as the one in `wrong password: expected another`.
    NoProse,
}

/// Finds a credential, as the first group of its pattern that has matched.
struct Rule {
    /// A match has one of these.
    words: &'static [&'static str],
    clues: Clues,
    /// It has this too.
    other_clue: Option<Clues>,
    pattern: Regex,
    demand: Demand,
}

static IN_ANY_TEXT: LazyLock<Vec<Rule>> = LazyLock::new(|| {
    let word = r#"([^\s"'\\,;&)}]+)"#;
    // A text may end before the closing quote, and JSON within JSON has a backslash before each quote.
    let quoted = r#"\\?["']?\s*(?:=>|[:=])\s*b?(?:"((?:[^"\\]|\\.)+)|\\"([^"\\]+)|'([^']+))"#;
    let scheme = r#"\\?["']?\s*[:=]\s*\\?["']?(?:basic|bearer|token|apikey|negotiate) +"#;
    let token = format!("(?:{KEY}|{TOKEN})");
    let option = format!(r#"--[\w-]*{PASSWORD} +([^\s"'-][^\s"']*)"#);
    // As in SQL's `CREATE ROLE` and `ALTER USER`.
    let in_sql = r"(?:password|identified by)\s+e?'((?:[^']|'')+)";
    vec![
        Rule::new(PASSWORD_CLUES, &format!("{PASSWORD}{quoted}"), Demand::Nothing),
        Rule::new(PASSWORD_CLUES, &format!("{PASSWORD}={word}"), Demand::Nothing),
        Rule::new(PASSWORD_CLUES, &format!("{PASSWORD}: +{word}"), Demand::NoProse),
        Rule::new(PASSWORD_CLUES, &option, Demand::Nothing),
        // Redis quotes a line of its configuration that it cannot read.
        Rule::new(
            PASSWORD_CLUES,
            &format!("(?:requirepass|masterauth) +{word}"),
            Demand::NoProse,
        ),
        Rule::new(TOKEN_CLUES, &format!("{token}{quoted}"), Demand::NoNumber),
        Rule::new(TOKEN_CLUES, &format!("{token}={word}"), Demand::NoNumber),
        Rule::new(TOKEN_CLUES, &format!("{token}: +{word}"), Demand::NoProse),
        Rule::new(&["authoriz"], &format!("authorization{scheme}{word}"), Demand::Nothing),
        Rule {
            // Logs are full of URLs, and binary packets of `@`.
            other_clue: Some(Clues::new(&["://"])),
            ..Rule::new(&["@"], PASSWORD_OF_URL, Demand::Nothing)
        },
        Rule::new(&["password", "identified"], in_sql, Demand::Nothing),
    ]
});

/// These apply only to the messages of a packet, of which each is a line.
static IN_PACKET: LazyLock<Vec<Rule>> = LazyLock::new(|| {
    let starts: [(&[&str], &str); 4] = [
        // Redis. A password may have spaces, so the name of a user before it is masked too.
        (&["auth"], r"^(?:(?:hello|migrate) .*? auth2?|auth) +"),
        (&["setuser"], r"^acl setuser \S+ .*?[<>#!]"),
        (
            PASSWORD_CLUES,
            r"\b(?:requirepass|(?:master|primary)auth|(?:auth|sentinel|file)-pass) +",
        ),
        // The login of POP3, FTP and IRC.
        (&["pass "], r"^(?-i:PASS) +"),
    ];
    let rules = starts.map(|(clues, start)| Rule::new(clues, &format!(r"{start}([^\r\n]+)"), Demand::Nothing));
    Vec::from(rules)
});

/// Matches what stands for no value, or is masked already.
static IS_PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    let kinds = [
        r#"(?:(?i:true|false|null|none|nil|yes|no)|""|\*+)$"#,
        // The name of a variable.
        r"\$?\{\w*\}?$|\$[A-Z_]+$",
        r"<(?:env|files|command|upgrade|health|headers)\.|<credential>",
    ];
    compile(&format!("^(?:{})", kinds.join("|")))
});

impl Demand {
    fn is_met_by(self, value: &str) -> bool {
        let is_number = value.bytes().all(|byte| byte.is_ascii_digit());
        let is_word = value
            .trim_end_matches(['.', ':'])
            .bytes()
            .all(|byte| byte.is_ascii_alphabetic());
        match self {
            Self::Nothing => true,
            Self::NoNumber => !is_number,
            Self::NoProse => !is_number && !is_word,
        }
    }
}

impl Rule {
    fn new(clues: &'static [&'static str], pattern: &str, demand: Demand) -> Self {
        Self {
            words: clues,
            clues: Clues::new(clues),
            other_clue: None,
            pattern: compile(&format!("(?im){pattern}")),
            demand,
        }
    }
}

/// Rules out most texts in one pass. Each match of each rule has one of these.
fn has_stem(lower_case: &[u8]) -> bool {
    lower_case.windows(3).any(|it| {
        matches!(
            it,
            b"pas" | b"aut" | b"sec" | b"pwd" | b"tok" | b"key" | b"ide" | b"etu" | b"://"
        )
    })
}

/// Returns the rules that may match a text.
fn list_rules(lower_case: &[u8], origin: Origin) -> impl Iterator<Item = &'static Rule> {
    let of_packet = IN_PACKET.iter().filter(move |_| origin == Origin::Packet);
    // Rules with the same clues stand together, and need one search.
    let mut last = (&[][..], false);
    IN_ANY_TEXT.iter().chain(of_packet).filter(move |rule| {
        if last.0 != rule.words {
            last = (rule.words, rule.clues.occur_in(lower_case));
        }
        last.1 && rule.other_clue.iter().all(|clue| clue.occur_in(lower_case))
    })
}

/// Returns whether the bytes of a packet may have a credential.
pub(super) fn has_clue(bytes: &[u8]) -> bool {
    let lower_case = bytes.to_ascii_lowercase();
    headers::has_stem(&lower_case) || has_stem(&lower_case) && list_rules(&lower_case, Origin::Packet).next().is_some()
}

/// Returns where the credentials of a text are, by their starts. They may overlap.
pub(super) fn find(text: &str, origin: Origin) -> Vec<Range<usize>> {
    let lower_case = text.as_bytes().to_ascii_lowercase();
    let mut found = Vec::new();
    if origin == Origin::Packet {
        found = headers::find_credentials(text);
        found.retain(|range| !IS_PLACEHOLDER.is_match(&text[range.clone()]));
    }
    if !has_stem(&lower_case) {
        return found;
    }
    for rule in list_rules(&lower_case, origin) {
        for groups in rule.pattern.captures_iter(text) {
            if let Some(value) = groups.iter().skip(1).flatten().next()
                && rule.demand.is_met_by(value.as_str())
                && !IS_PLACEHOLDER.is_match(value.as_str())
            {
                found.push(value.range());
            }
        }
    }
    sort::by_any_key(&mut found, |range| range.start);
    found
}

pub(super) fn mask(text: Cow<'_, str>, origin: Origin) -> Cow<'_, str> {
    let found = find(&text, origin);
    if found.is_empty() {
        return text;
    }
    let mut masked = String::new();
    let mut done = 0;
    for range in found {
        if range.start >= done {
            masked += &text[done..range.start];
            masked += MASK;
        }
        done = done.max(range.end);
    }
    Cow::Owned(masked + &text[done..])
}
