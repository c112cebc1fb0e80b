//! The loops that a run is told of, and their text.
//!
//! A loop is named by what stays the same in another seed, in a shrunk run, and with other addresses.

use std::fmt;
use std::str::FromStr;

/// The highest value of [`Spin::patience`].
pub(super) const PATIENCE_MAX: u32 = 2;

/// The loops that are an input of a run. As text, they are words with commas between them, so that no
/// report breaks the text into lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownLoops(Vec<KnownLoop>);

/// One of them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KnownLoop(pub(super) Kind);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// Such as `app+0x11a4/488b0548c0740290`, with `/round=1a2b3c4d`, `/patience=1` or `/counts` after it.
    Spin(Spin),
    /// Such as `app@17`. A thread of that program sees a slow clock between its call with that number and its next.
    Calibration { program: String, calls: u64 },
}

/// A spin loop.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Spin {
    /// The [name](name_file) of the file that has its code. It is empty for generated code.
    pub(super) file: String,
    /// Where in that file the instruction lies that the loop passes in each round. For generated code, the address.
    pub(super) offset: u64,
    /// The code there. Another build or a JIT compiler may have put other code at the place.
    pub(super) code: [u8; 8],
    /// In an interpreter, all loops pass the same instructions. This [hash](super::rounds) tells them apart.
    pub(super) round: Option<u32>,
    /// How long to look for that round, in a thread that runs other loops first.
    pub(super) patience: u32,
    /// Whether the loop reads what another thread could be meant to change.
    pub(super) polls: bool,
}

/// A word that names no loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadLoop(pub String);

/// Returns the last part of a path, with only such characters as need no quotes.
pub(super) fn name_file(path: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or_default();
    name.replace(|it: char| !it.is_ascii_alphanumeric() && !matches!(it, '.' | '-'), "_")
}

impl Spin {
    pub(super) fn is_same_loop(&self, other: &Self) -> bool {
        (&self.file, self.offset, self.code, self.round) == (&other.file, other.offset, other.code, other.round)
    }

    fn parse(word: &str) -> Option<Self> {
        let mut parts = word.split('/');
        let (file, offset) = parts.next()?.split_once("+0x")?;
        let code = parts.next().filter(|code| code.len() == 16)?;
        let mut spin = Self {
            file: Some(name_file(file)).filter(|name| name == file)?,
            offset: u64::from_str_radix(offset, 16).ok()?,
            code: u64::from_str_radix(code, 16).ok()?.to_be_bytes(),
            round: None,
            patience: 0,
            polls: true,
        };
        for part in parts {
            match part.split_once('=') {
                Some(("round", hash)) => spin.round = Some(u32::from_str_radix(hash, 16).ok()?),
                Some(("patience", level)) => spin.patience = level.parse().ok().filter(|it| *it <= PATIENCE_MAX)?,
                None if part == "counts" => spin.polls = false,
                _ => return None,
            }
        }
        Some(spin)
    }
}

impl KnownLoops {
    /// Adds a loop. The result does not depend on the order in which loops are added.
    pub fn add(&mut self, new: KnownLoop) {
        self.0.push(new);
        // Of two entries for one loop, the more patient one comes first, and stays.
        self.0.sort_unstable_by(|one, other| other.cmp(one));
        self.0.dedup_by(|one, other| match (&one.0, &other.0) {
            (Kind::Spin(one), Kind::Spin(other)) => one.is_same_loop(other),
            (one, other) => one == other,
        });
    }

    /// Returns all of them.
    pub fn list(&self) -> &[KnownLoop] {
        &self.0
    }

    pub(super) fn list_spins(&self) -> impl Iterator<Item = &Spin> {
        self.0.iter().filter_map(|known| match &known.0 {
            Kind::Spin(spin) => Some(spin),
            Kind::Calibration { .. } => None,
        })
    }

    pub(super) fn has_calibration(&self, path: &str, calls_made: u64) -> bool {
        self.0.iter().any(|known| match &known.0 {
            Kind::Calibration { program, calls } => *calls == calls_made && *program == name_file(path),
            Kind::Spin(_) => false,
        })
    }
}

impl FromStr for KnownLoops {
    type Err = BadLoop;

    fn from_str(text: &str) -> Result<Self, BadLoop> {
        let mut loops = Self::default();
        for word in text.split(',').map(str::trim).filter(|word| !word.is_empty()) {
            let kind = match word.split_once('@') {
                Some((program, calls)) => parse_calibration(program, calls),
                None => Spin::parse(word).map(Kind::Spin),
            };
            loops.add(KnownLoop(kind.ok_or_else(|| BadLoop(word.to_owned()))?));
        }
        Ok(loops)
    }
}

fn parse_calibration(program: &str, calls: &str) -> Option<Kind> {
    Some(Kind::Calibration {
        program: Some(name_file(program)).filter(|name| name == program)?,
        calls: calls.parse().ok()?,
    })
}

impl fmt::Display for KnownLoops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<String> = self.0.iter().map(KnownLoop::to_string).collect();
        f.write_str(&words.join(","))
    }
}

impl fmt::Display for KnownLoop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let spin = match &self.0 {
            Kind::Spin(spin) => spin,
            Kind::Calibration { program, calls } => return write!(f, "{program}@{calls}"),
        };
        write!(
            f,
            "{}+{:#x}/{:016x}",
            spin.file,
            spin.offset,
            u64::from_be_bytes(spin.code)
        )?;
        if let Some(round) = spin.round {
            write!(f, "/round={round:08x}")?;
        }
        if spin.patience > 0 {
            write!(f, "/patience={}", spin.patience)?;
        }
        if !spin.polls {
            f.write_str("/counts")?;
        }
        Ok(())
    }
}
