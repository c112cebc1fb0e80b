//! The results of a campaign: of one night, and of all nights so far.

pub mod night;
pub mod page;

use squall_base::text::layout::Layout;
use squall_search::night::outlook::Outlook;

/// Renders a campaign's estimates for the terminal.
pub(super) fn render_outlook(outlook: &Outlook, layout: Layout) -> String {
    match outlook.sentences().as_slice() {
        [] => String::new(),
        sentences => layout.label("unseen", sentences),
    }
}
