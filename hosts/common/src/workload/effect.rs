//! One `[[effect]]`: how often it may happen, and by when. `effects` is the workload that checks it.

use checker::internal::effects::{Count, CountError, Rule};
use simulator::Duration;
use squall_base::quantity::parse_duration;

/// The first part of each signature.
pub(super) const PROPERTY: &str = "effect";

/// The usual `within`. Queues often deliver a message again after up to this long.
const WITHIN: Duration = Duration::from_millis(30_000);
const WITHIN_MAX: Duration = Duration::from_millis(3_600_000);
const NAME_BYTES_MAX: usize = 64;

/// Something that must follow from a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    /// Its name in signatures, and in the request `observe`.
    pub name: String,
    /// How often it may happen.
    pub rule: Rule,
    /// How long it may take once the faults are over, and how long it is watched for duplicates.
    pub within: Duration,
}

/// The keys of an `[[effect]]` that make its rule, as the user has written them. An integer is given by its digits.
#[derive(Clone, Copy, Debug, Default)]
#[expect(missing_docs, reason = "each is the key of that name")]
pub struct EffectKeys<'a> {
    pub name: &'a str,
    pub ok: Option<&'a str>,
    pub refused: Option<&'a str>,
    pub unknown: Option<&'a str>,
    pub within: Option<&'a str>,
}

/// Why a key of an `[[effect]]` is not valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EffectError {
    /// The key, such as `within`.
    pub key: &'static str,
    /// What is wrong.
    pub what: String,
    /// What to write.
    pub remedy: String,
}

impl EffectError {
    fn new(key: &'static str, text: &str, remedy: String) -> Self {
        let text = squall_base::plain::shorten(text, NAME_BYTES_MAX);
        let what = format!("the `{key}` of an effect cannot be \"{text}\"");
        Self { key, what, remedy }
    }
}

impl Effect {
    /// Reads an effect, and fills in the defaults. The caller sees to it that no two have one name.
    ///
    /// # Errors
    /// Names the first key that is not valid.
    pub fn read(keys: EffectKeys<'_>) -> Result<Self, EffectError> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if !(1..=NAME_BYTES_MAX).contains(&keys.name.len()) || !keys.name.bytes().all(is_plain) {
            let remedy = format!("use up to {NAME_BYTES_MAX} letters, digits, `-` and `_`, as in \"shipped\"");
            return Err(EffectError::new("name", keys.name, remedy));
        }
        Ok(Self {
            name: keys.name.to_owned(),
            rule: Rule::new(
                read_count("ok", keys.ok)?,
                read_count("refused", keys.refused)?,
                read_count("unknown", keys.unknown)?,
            ),
            within: keys.within.map_or(Ok(WITHIN), read_within)?,
        })
    }
}

fn read_count(key: &'static str, text: Option<&str>) -> Result<Option<Count>, EffectError> {
    let Some(text) = text else { return Ok(None) };
    let count = text.parse().map(Some);
    count.map_err(|error: CountError| EffectError::new(key, text, error.to_string()))
}

fn read_within(text: &str) -> Result<Duration, EffectError> {
    let within = parse_duration(text).map_err(|remedy| EffectError::new("within", text, remedy))?;
    match u64::try_from(within.as_nanos()) {
        Ok(within) if within <= WITHIN_MAX.0 => Ok(Duration(within)),
        _ => Err(EffectError::new("within", text, "write at most \"1h\"".to_owned())),
    }
}

/// Returns the longest that the observations of `effects` take, unless a fault delays them.
pub(super) fn measure_watch(effects: &[Effect]) -> Duration {
    effects
        .iter()
        .map(|effect| effect.within)
        .max()
        .unwrap_or(Duration::ZERO)
}
