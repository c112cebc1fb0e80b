//! The keys of the fault `call`: those that select calls, and `do`.

use crate::keys::pass::Keys;
use crate::syntax::error::Result;
use simulator::internal::call::CallEffect;
use squall_base::names::intern;

/// Declares one of the keys that select calls.
pub(super) fn declare_selector(
    keys: &mut Keys<'_>,
    name: &'static str,
    selector: &mut Option<&'static str>,
    about: &'static str,
    example: &str,
) -> Result<()> {
    let given = keys.key(name, about).default_in_words("any").text(*selector, example)?;
    if let Some((text, _)) = given {
        *selector = Some(intern(text));
    }
    Ok(())
}

/// Declares `do`.
pub(super) fn declare_effect(keys: &mut Keys<'_>, effect: &mut Option<CallEffect>) -> Result<()> {
    let key = keys
        .key("do", "what becomes of the next such call")
        .default_in_words("each call gets each effect in turn, until the faults end");
    let has_value = effect.is_some() || key.given().is_some();
    let mut word = effect.map_or("", CallEffect::name);
    let words = CallEffect::ALL.map(CallEffect::name);
    key.written_if(has_value).one_of(&mut word, "", &words)?;
    *effect = CallEffect::from_name(word);
    Ok(())
}
