//! The source file and line of an address in Go code, and the calls that were inlined there.

use super::{Format, GoTable, Record};
use crate::bytes::Cursor;
use crate::image::Image;

/// `PCDATA_InlTreeIndex`: which of a function's tables of values gives the inlined call at each address.
const INLINE_INDEX: u32 = 2;
/// `FUNCDATA_InlTree`: which of a function's data lists its inlined calls.
const INLINE_TREE: usize = 3;
/// A damaged tree may have a cycle.
const INLINE_DEPTH_MAX: usize = 64;

/// A position in a function, which may have been inlined.
pub(crate) struct Frame<'a> {
    pub(crate) function: &'a str,
    pub(crate) file: &'a str,
    pub(crate) line: i32,
}

impl GoTable {
    /// Returns the source file of a function's first instruction.
    pub(crate) fn file(&self, index: usize) -> &str {
        let file = self.record(index).and_then(|record| self.find_file(&record, 0));
        file.unwrap_or_default()
    }

    /// Returns the frames at `distance` bytes from a function's entry, innermost first. Before Go 1.18 there is only
    /// one, with the line of the innermost inlined call.
    pub(crate) fn list_frames(&self, image: &Image, index: usize, mut distance: u64) -> Vec<Frame<'_>> {
        let mut frames = Vec::new();
        while frames.len() < INLINE_DEPTH_MAX
            && let Some(record) = self.record(index)
            && let Some(file) = self.find_file(&record, distance)
            && let Some(line) = self.find_value(record.lines, distance)
        {
            let inlined = self.find_inlined_call(image, &record, distance);
            let function = inlined.map_or(self.name(index), |(name, _)| name);
            frames.push(Frame { function, file, line });
            match inlined {
                Some((_, call)) => distance = call,
                None => break,
            }
        }
        frames
    }

    /// Returns the name of the inlined function, and the distance of an instruction that has the line of its call.
    fn find_inlined_call(&self, image: &Image, record: &Record, distance: u64) -> Option<(&str, u64)> {
        // The record's last byte counts the function's data. Their positions follow those of the tables of values.
        let data_count = Cursor::new(&self.bytes, record.end - 1).u8()?;
        if record.value_count <= INLINE_INDEX || usize::from(data_count) <= INLINE_TREE {
            return None;
        }
        let position_at = |index: usize| Cursor::new(&self.bytes, record.end + 4 * index).u32();
        let index = u64::try_from(self.find_value(position_at(INLINE_INDEX as usize)?, distance)?).ok()?;
        let tree = position_at(record.value_count as usize + INLINE_TREE)?;
        // The size of an `inlinedCall`, and the position of its fields `nameOff` and `parentPc`.
        let (len, fields) = if self.format == Format::Go120 {
            (16, 4)
        } else {
            (20, 12)
        };
        let call = image.read_at(self.func_data?.checked_add(u64::from(tree) + index * len)?, len);
        let mut call = Cursor::new(&call, fields);
        Some((self.name_at(call.u32()?)?, u64::from(call.u32()?)))
    }

    fn find_file(&self, record: &Record, distance: u64) -> Option<&str> {
        let number = usize::try_from(self.find_value(record.files, distance)?).ok()?;
        let position = Cursor::new(&self.bytes, self.units + 4 * (record.unit as usize + number)).u32()?;
        Cursor::new(&self.bytes, self.files + position as usize).string()
    }

    /// Looks a distance up in a table of values. Its pairs each give a change of the value, and for how many bytes of
    /// code the new value holds.
    fn find_value(&self, table: u32, distance: u64) -> Option<i32> {
        if table == 0 {
            return None;
        }
        let mut pairs = Cursor::new(&self.bytes, self.values + table as usize);
        let mut value = -1_i32;
        let mut end = 0_u64;
        while end <= distance {
            // Only the first change can be zero. Later, a zero ends the table.
            let change = pairs.varint().filter(|&change| change != 0 || end == 0)? as u32;
            // The lowest bit is the sign.
            value = value.wrapping_add((change >> 1) as i32 ^ -((change & 1) as i32));
            end = end.checked_add(pairs.varint()?)?;
        }
        Some(value)
    }
}
