//! Parses a line of Plume's text: `r(key,value,session,transaction)` or `w(…)`.

use crate::formats::edn::{Form, number_or_symbol};

pub(crate) struct Access<'t> {
    pub(crate) is_write: bool,
    pub(crate) key: Form<'t>,
    pub(crate) value: Form<'t>,
    pub(crate) session: Form<'t>,
    pub(crate) transaction: Form<'t>,
}

pub(crate) fn parse_access(line: &str) -> Option<Access<'_>> {
    let (name, rest) = line.trim().split_once('(')?;
    let mut parts = rest.strip_suffix(')')?.split(',').map(str::trim);
    let mut next = || {
        let is_integer = |part: &&str| part.parse::<i128>().is_ok();
        parts.next().filter(is_integer).map(number_or_symbol)
    };
    let access = Access {
        is_write: ["r", "w"].iter().position(|own| name.eq_ignore_ascii_case(own))? == 1,
        key: next()?,
        value: next()?,
        session: next()?,
        transaction: next()?,
    };
    parts.next().is_none().then_some(access)
}
