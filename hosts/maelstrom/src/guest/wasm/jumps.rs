//! Turns the forward jumps of a Go function into direct branches.
//!
//! WebAssembly has no `goto`, so Go wraps a function's body in a loop that begins with a table of all its labels:
//!
//! ```text
//! loop
//!   block block block
//!     local.get 0  br_table …
//!   end  (label 0: code)
//!   end  (label 1: code)
//!   end  (label 2: code)
//! end
//! ```
//!
//! Each jump sets local 0 to its label and goes round the loop, which costs a check of the fuel and an indirect branch.
//! But the block that ends at a later label is still open, so a jump there can simply leave that block. Both ways lead
//! to the same instruction with the same locals, whichever compiler has made the code.

use wasmparser::{BinaryReaderError, BlockType, FunctionBody, Operator};

/// A loop that begins by branching on a local.
struct Dispatch {
    /// How many blocks enclose the loop.
    depth: usize,
    local: u32,
    /// For each label, how many blocks enclose the one that ends at it.
    labels: Vec<usize>,
    /// How many blocks have been open all the time since the table.
    still_open: usize,
}

/// What the latest instructions amount to.
#[derive(Clone, Copy)]
enum Seen {
    Other,
    /// A loop that so many blocks enclose has begun, and after it nothing but blocks.
    LoopHead(usize),
    /// After that, a local was read.
    Selector(usize, u32),
    Constant(i32),
    /// A local was set to a constant.
    Assignment(u32, i32),
}

/// Returns the bytes of a function's body with its forward jumps made direct. Their length stays the same.
pub(super) fn shorten(body: &FunctionBody<'_>) -> Result<Vec<u8>, BinaryReaderError> {
    let mut bytes = body.as_bytes().to_vec();
    let mut reader = body.get_operators_reader()?;
    let mut dispatch: Option<Dispatch> = None;
    let mut seen = Seen::Other;
    let mut open = 0;
    while !reader.eof() {
        let start = (reader.original_position() - body.range().start) as usize;
        let operator = reader.read()?;
        match (&operator, seen) {
            (Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. }, _) => open += 1,
            // Other kinds of block are not followed, and Go has none.
            (Operator::Try { .. } | Operator::TryTable { .. }, _) => break,
            (Operator::End, _) => {
                // The function's own `end` closes no block.
                open -= usize::from(open > 0);
                if let Some(dispatch) = &mut dispatch {
                    dispatch.still_open = dispatch.still_open.min(open);
                }
            }
            (Operator::BrTable { targets }, Seen::Selector(depth, local)) => {
                let mut labels = Vec::new();
                for target in targets.targets() {
                    labels.push(open.saturating_sub(target? as usize + 1));
                }
                dispatch = Some(Dispatch {
                    depth,
                    local,
                    labels,
                    still_open: open,
                });
            }
            (Operator::Br { relative_depth }, Seen::Assignment(local, label)) => {
                let target = open.checked_sub(*relative_depth as usize + 1);
                let dispatch = dispatch
                    .as_ref()
                    .filter(|it| Some(it.depth) == target && it.local == local);
                if let Some(block) = dispatch.and_then(|it| it.find_open_block(label)) {
                    let end = (reader.original_position() - body.range().start) as usize;
                    overwrite_number(&mut bytes[start + 1..end], open - 1 - block);
                }
            }
            _ => {}
        }
        seen = seen.then(&operator, open);
    }
    Ok(bytes)
}

impl Dispatch {
    /// Returns the depth of the block that ends at `label`, if that lies within the loop and has not ended yet.
    fn find_open_block(&self, label: i32) -> Option<usize> {
        let block = *self.labels.get(usize::try_from(label).ok()?)?;
        (self.depth < block && block < self.still_open).then_some(block)
    }
}

impl Seen {
    /// Takes in the next instruction, after which `open` blocks are open.
    fn then(self, operator: &Operator<'_>, open: usize) -> Self {
        match (self, operator) {
            // A block with a type would take values from a branch.
            (
                _,
                Operator::Loop {
                    blockty: BlockType::Empty,
                },
            ) => Self::LoopHead(open - 1),
            (
                Self::LoopHead(_),
                Operator::Block {
                    blockty: BlockType::Empty,
                },
            ) => self,
            (Self::LoopHead(depth), Operator::LocalGet { local_index }) => Self::Selector(depth, *local_index),
            (_, Operator::I32Const { value }) => Self::Constant(*value),
            (Self::Constant(value), Operator::LocalSet { local_index }) => Self::Assignment(*local_index, value),
            _ => Self::Other,
        }
    }
}

/// Replaces a number in unsigned LEB128 by a smaller one, which is padded to the same length.
fn overwrite_number(bytes: &mut [u8], mut number: usize) {
    let last = bytes.len() - 1;
    for (place, byte) in bytes.iter_mut().enumerate() {
        let more = if place < last { 0x80 } else { 0 };
        *byte = (number & 0x7f) as u8 | more;
        number >>= 7;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wasmparser::BinaryReader;

    const END: u8 = 0x0b;

    /// Sets a local to a label, and branches. The depth takes two bytes.
    fn jump(local: u8, label: u8, depth: u8) -> Vec<u8> {
        vec![0x41, label, 0x21, local, 0x0c, 0x80 | depth, 0]
    }

    /// A function with three labels, and this code at the first two.
    fn function(first: &[u8], second: &[u8]) -> Vec<u8> {
        let head = [
            0, 0x03, 0x40, 0x02, 0x40, 0x02, 0x40, 0x02, 0x40, 0x20, 0, 0x0e, 3, 0, 1, 2, 2,
        ];
        [&head[..], &[END], first, &[END], second, &[END, END, END]].concat()
    }

    fn shortened(bytes: &[u8]) -> Vec<u8> {
        shorten(&FunctionBody::new(BinaryReader::new(bytes, 0))).unwrap()
    }

    #[test]
    fn a_forward_jump_leaves_the_block_that_ends_at_its_label() {
        let within_if = |jump: Vec<u8>| [&[0x20, 1, 0x04, 0x40], &jump[..], &[END]].concat();
        assert_eq!(
            shortened(&function(&jump(0, 2, 2), &within_if(jump(0, 2, 2)))),
            function(&jump(0, 2, 1), &within_if(jump(0, 2, 1)))
        );
    }

    #[test]
    fn other_branches_stay() {
        let in_new_block = [&[0x02, 0x40], &jump(0, 1, 2)[..], &[END]].concat();
        for second in [
            jump(0, 0, 1),
            jump(0, 1, 1),
            jump(0, 3, 1),
            jump(1, 2, 1),
            jump(0, 2, 2),
            in_new_block,
        ] {
            let bytes = function(&[], &second);
            assert_eq!(shortened(&bytes), bytes, "{second:?}");
        }
    }
}
