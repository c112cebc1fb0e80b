//! Finds functions in `.eh_frame`, the table for unwinding that `strip` leaves in a file.
//!
//! The table has a frame description entry (FDE) with the addresses of each function. Their encoding is in a common
//! information entry (CIE). See "Exception Frames" in the Linux Standard Base.

use crate::image::Image;
use gimli::{BaseAddresses, CieOrFde, EhFrame, LittleEndian, UnwindSection as _};
use std::ops::Range;

/// Returns the addresses of each FDE, up to the end of the table or to the first damage in it.
pub(crate) fn list_ranges(image: &Image) -> Vec<Range<u64>> {
    let Some(section) = image.find_section(".eh_frame") else {
        return Vec::new();
    };
    let bytes = image.read_section(&section.header);
    let table = EhFrame::new(&bytes, LittleEndian);
    let bases = BaseAddresses::default().set_eh_frame(section.header.sh_addr);
    let mut ranges = Vec::new();
    let mut entries = table.entries(&bases);
    while let Ok(Some(entry)) = entries.next() {
        // The FDE of a signal's trampoline begins one byte early, within the padding before the first instruction.
        if let CieOrFde::Fde(partial) = entry
            && let Ok(fde) = partial.parse(EhFrame::cie_from_offset)
            && !fde.is_signal_trampoline()
        {
            ranges.push(fde.initial_address()..fde.end_address());
        }
    }
    ranges
}
