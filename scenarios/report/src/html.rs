//! What the pages of a sweep and of a campaign share: the stylesheet, escaping, and the maps of pairs.

use squall_base::plain;
use squall_base::text::grouped;
use squall_engine::internal::pairs::{Kind, Pairs};
use squall_scenario::features::exclusion;
use std::fmt::Write as _;

/// The stylesheet of the report pages.
pub(crate) const STYLE: &str = include_str!("page.css");
/// Lets a browser use nothing but that stylesheet. After a change to it, a test prints its new hash.
pub(crate) const POLICY: &str = "default-src 'none'; style-src 'sha256-Y3dotPgTV+/fOZQvFY5vMblIFAj9eg//BhT3Y/+ZK5w='";

/// Three heat maps: features against each other, against fault classes and against those situations that
/// `applies` accepts.
pub(crate) fn pair_map(pairs: &Pairs, applies: &dyn Fn(&str) -> bool) -> String {
    let tables = Kind::ALL.map(|kind| pair_table(pairs, kind, applies)).concat();
    if tables.is_empty() {
        return tables;
    }
    format!(
        "<h2>Pairs of features</h2>\n<p class=\"soft\">A feature is a changed setting, or a kind of cluster or workload. \
         Only what occurred in some run is shown.</p>\n\
         <p class=\"soft key\">Runs with both, per million:<span class=\"h1\"></span>any<span class=\"h2\"></span>100\
         <span class=\"h3\"></span>1,000<span class=\"h4\"></span>10,000<span class=\"h5\"></span>100,000\
         <span class=\"never\"></span>none<span class=\"excluded\"></span>excluded</p>\n{tables}"
    )
}

/// A row for each feature, and a column for each name of `kind`.
fn pair_table(pairs: &Pairs, kind: Kind, applies: &dyn Fn(&str) -> bool) -> String {
    let is_shown = |name: &str| kind != Kind::Situation || applies(name);
    let columns: Vec<&str> = pairs.names(kind).filter(|name| is_shown(name)).collect();
    let shown = || pairs.pairs(kind).filter(|([_, other], _)| is_shown(other));
    let all = shown().count();
    if all == 0 {
        return String::new();
    }
    let reached = shown().filter(|(_, runs)| *runs > 0).count();
    let mut page = format!(
        "<div class=\"wide\"><table class=\"heat\"><thead><tr><th>with {}:<br>{} of {} pairs</th>",
        kind.plural(),
        grouped(reached as u64),
        grouped(all as u64)
    );
    page.extend(columns.iter().map(|column| format!("<th>{}</th>", escape(column))));
    page += "</tr></thead>\n";
    for feature in pairs.names(Kind::Feature) {
        let _ = write!(page, "<tr><th>{}</th>", escape(feature));
        page.extend(columns.iter().map(|other| pair_cell(pairs, feature, kind, other)));
        page += "</tr>\n";
    }
    page + "</table></div>\n"
}

fn pair_cell(pairs: &Pairs, feature: &str, kind: Kind, other: &str) -> String {
    let (runs, all) = (
        pairs.together(feature, kind, other),
        pairs.together(feature, Kind::Feature, feature),
    );
    let title = escape(other);
    let class = match (runs, exclusion(feature, other)) {
        (0, Some(reason)) => return format!("<td class=\"excluded\" title=\"{title}: {reason}\"></td>"),
        (0, None) => "never".to_owned(),
        _ => format!("h{}", pairs.per_million(runs).clamp(10, 100_000).ilog10()),
    };
    format!("<td class=\"{class}\" title=\"{title}: in {runs} of {all} runs\"></td>")
}

/// Renders a list of names, each with its meaning.
pub(crate) fn describe_names<'a>(names: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mut html = "<ul class=\"names\">\n".to_owned();
    for (name, about) in names {
        let _ = writeln!(html, "<li><code>{}</code> {}</li>", escape(name), escape(about));
    }
    html + "</ul>"
}

/// Escapes untrusted text for HTML or SVG.
pub(crate) fn escape(text: &str) -> String {
    html_escape::encode_quoted_attribute(&spell_out_forbidden(&plain::block(text))).into_owned()
}

/// Writes each character that XML 1.0 forbids as in `\u{fffe}`. Not even a character reference may stand for one.
pub(crate) fn spell_out_forbidden(text: &str) -> String {
    let mut allowed = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'.. => allowed.push(c),
            _ => allowed.extend(c.escape_unicode()),
        }
    }
    allowed
}

#[cfg(test)]
mod tests {
    use super::{POLICY, STYLE};
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use sha2::{Digest as _, Sha256};

    #[test]
    fn the_policy_allows_the_stylesheet_and_nothing_else() {
        let hash = STANDARD.encode(Sha256::digest(STYLE));
        assert_eq!(POLICY, format!("default-src 'none'; style-src 'sha256-{hash}'"));
    }
}
